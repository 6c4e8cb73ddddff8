"""How the records of a topic spell their JSON fields. KSQL matches field names in any case, and Flink exactly."""

from __future__ import annotations

import json
from collections.abc import Iterable
from typing import Any, Final

from logctl.services.sql.model.ksql import type_rules

_MAX_DEPTH: Final = 32


class FieldSpellings:
    """The names that were seen at one place of the documents, and the same for the values below each name."""

    def __init__(self, payloads: Iterable[bytes | None] = ()) -> None:
        self._names: dict[str, dict[str, None]] = {}
        self._children: dict[str, FieldSpellings] = {}
        for payload in payloads:
            try:
                self._take(json.loads(payload or b"null"), 0)
            except ValueError, RecursionError:
                continue

    def _take(self, value: Any, depth: int) -> None:
        if depth > _MAX_DEPTH:
            return
        if isinstance(value, list):
            for element in value:
                self._take(element, depth + 1)
        elif isinstance(value, dict):
            for name, field in value.items():
                self._names.setdefault(name.upper(), {})[name] = None
                if isinstance(field, list | dict):
                    self._children.setdefault(name.upper(), FieldSpellings())._take(field, depth + 1)

    def seen(self, name: str) -> list[str]:
        return list(self._names.get(name.upper(), ()))

    def likely(self, name: str) -> list[str]:
        """The spellings that were seen, the declared one, and that in lower and upper case."""
        return list(dict.fromkeys([name, *self.seen(name), name.lower(), name.upper()]))

    def below(self, name: str, type_: str) -> FieldSpellings:
        """The spellings of the STRUCT fields in the value of the field `name`, which has this type."""
        found = self._children.get(name.upper(), FieldSpellings())
        while (family := type_rules.family(type_)) in ("ARRAY", "MAP"):
            found = found._of_all_values() if family == "MAP" else found
            type_ = type_rules.element_type(type_)
        return found

    def _of_all_values(self) -> FieldSpellings:
        merged = FieldSpellings()
        for child in self._children.values():
            merged._merge(child)
        return merged

    def _merge(self, other: FieldSpellings) -> None:
        for upper, names in other._names.items():
            self._names.setdefault(upper, {}).update(names)
        for upper, child in other._children.items():
            self._children.setdefault(upper, FieldSpellings())._merge(child)
