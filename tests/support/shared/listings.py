"""The listings of all commands, and made-up items for them."""

from __future__ import annotations

import itertools
import types
from collections.abc import Iterator
from typing import Annotated, Any, Literal, Union, get_args, get_origin, get_type_hints, is_typeddict

from logctl.admin.listings.listing import Listing
from tools.cli_page import whole_app


def listings() -> Iterator[tuple[str, Listing]]:
    def walk(command: Any, path: tuple[str, ...]) -> Iterator[tuple[str, Listing]]:
        if (listing := getattr(command.callback, "listing", None)) is not None:
            yield " ".join(path), listing
        for name, one in getattr(command, "commands", {}).items():
            yield from walk(one, (*path, name))

    return walk(whole_app(), ())


LISTINGS = dict(listings())


class Maker:
    """Makes items from their types; `leaves` is what was put where."""

    def __init__(self, text: str = "text") -> None:
        self.leaves: dict[str, Any] = {}
        self._numbers = itertools.count(1)
        self._text = text

    def make(self, hint: Any, path: str = "") -> Any:
        origin, arguments = get_origin(hint), get_args(hint)
        if origin is Annotated:
            return self.make(arguments[0], path)
        if is_typeddict(hint):
            hints = get_type_hints(hint, include_extras=True)
            return {name: self.make(of, f"{path}.{name}") for name, of in hints.items()}
        if origin is list:
            return [self.make(arguments[0], path)]
        if origin is dict:
            return {self.make(str, path): self.make(arguments[1], path)}
        if origin in (Union, types.UnionType):
            return self.make(next(one for one in arguments if one is not type(None)), path)
        return self.leaves.setdefault(path, self._leaf(hint)) if hint is not bool else True

    def _leaf(self, hint: Any) -> Any:
        number = next(self._numbers)
        if get_origin(hint) is Literal:
            return get_args(hint)[0]
        return {int: 1_700_000_000_000 + number, float: 1_700_000 + number + 0.5}.get(hint, f"{self._text}{number}z")
