"""The users that a new cluster begins with: their passwords, from flags or from client properties."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from pathlib import Path

from logctl.common.errors import UsageError
from logctl.common.files.properties import read
from logctl.security.sasl.jaas import parse
from logctl.security.secret_sources import is_reference, resolve_nonempty
from logctl.security.secrets import Secret


def from_flags(texts: Sequence[str], ask: Callable[[str], str]) -> dict[str, Secret]:
    """Of texts like `admin=file:PATH`; `ask` is for `prompt:`. Raises UsageError."""
    found = {}
    for text in texts:
        name, _, place = text.partition("=")
        if not name or not is_reference(place):
            raise UsageError(
                f"--user {name}: expected a user name, '=' and where to read the password, such as file:PATH",
                "write --user NAME=file:PATH",
            )
        found[name] = resolve_nonempty(place, f"the password of {name}", ask)
    return found


def from_properties(path: Path) -> dict[str, Secret]:
    """The user whose login is in a file of client properties. Raises UsageError."""
    options = parse(next(one.value for one in read(str(path)) if one.name == "sasl.jaas.config")).options
    return {options["username"]: Secret(options["password"])}
