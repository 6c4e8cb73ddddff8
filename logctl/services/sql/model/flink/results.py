"""The values of a result on their way through the gateway, whose JSON would round decimals: each travels as text."""

from __future__ import annotations

import json
from base64 import b64decode
from collections.abc import Callable, Sequence
from datetime import date, datetime
from decimal import Decimal
from typing import Any, Final

from logctl.services.sql.model.continuous.plan import SqlColumn
from logctl.services.sql.model.flink.syntax import unsupported
from logctl.services.sql.model.ksql import type_rules

_READERS: Final[dict[str, Callable[[Any], Any]]] = {
    "BOOLEAN": lambda value: str(value).upper() == "TRUE",
    "INTEGER": int,
    "BIGINT": int,
    "HUGEINT": int,
    "DOUBLE": float,
    "DECIMAL": Decimal,
    "VARCHAR": str,
    "BLOB": b64decode,
    "DATE": date.fromisoformat,
    "TIMESTAMP": datetime.fromisoformat,
}


def as_text(sql: str, type_: str) -> str:
    """The expression that `parse_value` reads. Raises UsageError."""
    for inner in type_rules.inner_types(type_):
        if not type_rules.is_nested(inner) and type_rules.family(inner) not in _READERS:
            raise unsupported(f"a result column of the type {inner}")
    if type_rules.is_nested(type_):
        return f"JSON_STRING({sql})"
    return f"TO_BASE64({sql})" if type_ == "BLOB" else f"CAST({sql} AS STRING)"


def parse_value(text: str | None, type_: str) -> Any:
    if text is not None and type_rules.is_nested(type_):
        return _typed(json.loads(text, parse_float=str), type_)
    return _typed(text, type_)


def _typed(value: Any, type_: str) -> Any:
    if value is None:
        return None
    match family := type_rules.family(type_):
        case "ARRAY":
            return [_typed(element, type_rules.element_type(type_)) for element in value]
        case "MAP":
            return {name: _typed(element, type_rules.element_type(type_)) for name, element in value.items()}
        case "STRUCT":
            fields = type_rules.struct_fields(type_).items()  # ad-hoc queries have their names in lower case
            return {name: _typed(value.get(name, value.get(name.lower())), part) for name, part in fields}
    return _READERS[family](value)


class FlinkChangelog:
    """Turns Flink's changes into the rows of a push query. A row has the texts of `columns`, and then those that
    identify it. A row that is taken back and not replaced becomes a tombstone: nulls in all but the key columns."""

    def __init__(self, columns: Sequence[SqlColumn]) -> None:
        self._columns = columns
        self._taken_back: Sequence[str | None] | None = None

    def rows(self, changes: Sequence[tuple[str, Sequence[str | None]]]) -> list[tuple[Any, ...]]:
        """A replacement may be on the next page, so only a call without changes ends the wait for one."""
        rows, count = [], len(self._columns)
        for kind, fields in changes:
            is_added = kind in ("INSERT", "UPDATE_AFTER")
            if self._taken_back is not None and not (is_added and self._taken_back[count:] == fields[count:]):
                rows.append(self._row(self._taken_back, is_tombstone=True))
            self._taken_back = None if is_added else fields
            if is_added:
                rows.append(self._row(fields, is_tombstone=False))
        if not changes and self._taken_back is not None:
            rows.append(self._row(self._taken_back, is_tombstone=True))
            self._taken_back = None
        return rows

    def _row(self, fields: Sequence[str | None], *, is_tombstone: bool) -> tuple[Any, ...]:
        return tuple(
            None if is_tombstone and not column.is_key else parse_value(text, column.type)
            for column, text in zip(self._columns, fields, strict=False)
        )
