"""The type of a column, parsed from DuckDB's text. Pure."""

from __future__ import annotations

import re
from collections.abc import Iterator, Sequence
from typing import Final, NamedTuple

from logctl.common.errors import UsageError
from logctl.services.sql.model.continuous.plan import SqlColumn

INTEGER_BITS: Final = {"INTEGER": 32, "BIGINT": 64}
TEMPORAL: Final = ("DATE", "TIME", "TIMESTAMP")
CLOCK_TYPES: Final = ("TIME", "TIMESTAMP")
_SCALARS: Final = ("BOOLEAN", *INTEGER_BITS, "DOUBLE", "VARCHAR", "BLOB", *TEMPORAL)
_TOKEN: Final = re.compile(r'"(?:[^"]|"")*"|\w+|\[\]|\S')


class ColumnType(NamedTuple):
    """`kind`: a scalar's name, DECIMAL, ARRAY, MAP or STRUCT. `members`: the type of an array's items or of a map's
    values, or the types of the fields in `names`.

    The other fields describe a registered schema. `has_connect_form`: as Kafka Connect has them, a MAP is an array of
    records with `key` and `value`, and a date or time is a number. `required`: the fields that need a value.
    `null_filled`: the other fields without a default. `defaulted`: the fields that take their default for a null.
    `has_microseconds`: a time can be finer than milliseconds. `base64_scale`: the scale of a decimal that Connect may
    write as base64. `union_names`: in lower case, Connect's names for a union's branches or a message's oneofs, and
    the oneofs' own names."""

    kind: str
    members: tuple[ColumnType, ...] = ()
    names: tuple[str, ...] = ()
    precision: int = 0
    scale: int = 0
    has_connect_form: bool = False
    required: tuple[str, ...] = ()
    null_filled: tuple[str, ...] = ()
    defaulted: tuple[str, ...] = ()
    has_microseconds: bool = False
    base64_scale: int | None = None
    union_names: tuple[str, ...] = ()

    @property
    def is_nested(self) -> bool:
        return self.kind in ("ARRAY", "MAP", "STRUCT")

    def fields(self) -> Iterator[tuple[str, ColumnType]]:
        return zip(self.names, self.members, strict=True)

    def walk(self) -> Iterator[ColumnType]:
        """Yield this type and all types inside it."""
        yield self
        for member in self.members:
            yield from member.walk()

    def __str__(self) -> str:
        if self.kind == "DECIMAL":
            return f"DECIMAL({self.precision},{self.scale})"
        if self.kind == "ARRAY":
            return f"{self.members[0]}[]"
        if self.kind == "MAP":
            return f"MAP(VARCHAR, {self.members[0]})"
        if self.kind == "STRUCT":
            fields = ", ".join('"' + name.replace('"', '""') + f'" {member}' for name, member in self.fields())
            return f"STRUCT({fields})"
        return self.kind


def row_type(columns: Sequence[SqlColumn]) -> ColumnType:
    """A STRUCT with a field for each column."""
    types = tuple(parse_type(column.type) for column in columns)
    return ColumnType("STRUCT", types, tuple(column.name for column in columns))


def with_map_entries(column_type: ColumnType) -> ColumnType:
    """Return the type with each map in Connect's form."""
    members = tuple(map(with_map_entries, column_type.members))
    return column_type._replace(members=members, has_connect_form=column_type.kind == "MAP")


def with_connect_times(column_type: ColumnType) -> ColumnType:
    """Return the type with each date and time in Connect's form."""
    members = tuple(map(with_connect_times, column_type.members))
    return column_type._replace(members=members, has_connect_form=column_type.kind in TEMPORAL)


def parse_type(text: str) -> ColumnType:
    """Raises UsageError for a type that streams and tables do not have."""
    tokens = _TOKEN.findall(text)[::-1]
    try:
        parsed = _take_type(tokens)
        if tokens:
            raise ValueError(text)
    except ValueError, IndexError:
        hint = f"cast the column to {', '.join(_SCALARS)}, DECIMAL, ARRAY, MAP or STRUCT"
        raise UsageError(f"a stream or table cannot have a column of the type {text}", hint) from None
    return parsed


def _take_type(tokens: list[str]) -> ColumnType:
    kind = tokens.pop().upper()
    if kind == "DECIMAL":
        _, precision, _, scale, _ = (tokens.pop() for _ in range(5))
        parsed = ColumnType(kind, precision=int(precision), scale=int(scale))
    elif kind == "MAP":
        if [tokens.pop().upper() for _ in range(3)] != ["(", "VARCHAR", ","]:
            raise ValueError(kind)
        parsed = ColumnType(kind, (_take_type(tokens),))
        tokens.pop()
    elif kind == "STRUCT":
        names, members = [], []
        while tokens.pop() != ")":
            name = tokens.pop()
            names.append(name[1:-1].replace('""', '"') if name.startswith('"') else name)
            members.append(_take_type(tokens))
        parsed = ColumnType(kind, tuple(members), tuple(names))
    elif kind in _SCALARS:
        parsed = ColumnType(kind)
    else:
        raise ValueError(kind)
    while tokens and tokens[-1] == "[]":
        tokens.pop()
        parsed = ColumnType("ARRAY", (parsed,))
    return parsed
