"""The targets that Confluent's parsers find for a `$ref` that the specification does not resolve."""

from __future__ import annotations

from collections.abc import Iterator
from functools import cached_property
from typing import Any
from urllib.parse import quote

from logctl.schemas.json_schema.drafts import pointer_below


class LooseReferences:
    """`uri` names the `document` from within any of its subschemas."""

    def __init__(self, document: Any, uri: str) -> None:
        self._document = document
        self._uri = uri

    def spellings(self, reference: str) -> Iterator[str]:
        """Yields the references to try instead."""
        base, _, fragment = reference.partition("#")
        if fragment.startswith("/"):
            older = "/definitions/" + fragment.removeprefix("/$defs/") if fragment.startswith("/$defs/") else fragment
            for pointer in (fragment, older, older.replace("+", " "), "" if fragment == "/" else fragment):
                yield f"{base or self._uri}#{pointer}"
        if reference in self._pointers:
            yield f"{self._uri}#{quote(self._pointers[reference])}"

    @cached_property
    def _pointers(self) -> dict[str, str]:
        """The place of each id and anchor, in the spelling of any draft."""
        pointers: dict[str, str] = {}
        pending = [("", self._document)]
        while pending:
            pointer, value = pending.pop()
            if isinstance(value, dict):
                for keyword, prefix in (("$id", ""), ("id", ""), ("$anchor", "#")):
                    if isinstance(value.get(keyword), str):
                        pointers[prefix + value[keyword]] = pointer
            members = value.items() if isinstance(value, dict) else enumerate(value)
            if len(pointer) < 1000:
                pending += [
                    (pointer_below(pointer, key), inner) for key, inner in members if isinstance(inner, dict | list)
                ]
        return pointers
