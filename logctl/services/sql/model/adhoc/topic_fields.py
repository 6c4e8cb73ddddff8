"""The fields of a topic's values, from schemas and from JSON, and the columns that an ad-hoc query needs of them.

SQL ignores case in names, so spellings that differ only by case are one field. A name then means the same whichever
records an ad-hoc query reads, and however the query spells the name.
"""

from __future__ import annotations

from collections.abc import Collection, Iterable
from typing import Any, Final, NamedTuple

from logctl.common.errors import UsageError
from logctl.services.sql.model.adhoc.shapes import MOST_SPELLINGS, FieldShape, NumberText, folded, is_plain_name
from logctl.services.sql.model.continuous.plan import SqlColumn
from logctl.services.sql.model.database import quote_text

MOST_FIELDS: Final = 1000
RECORD_COLUMNS: Final = {
    "_partition": "INTEGER",
    "_offset": "BIGINT",
    "_timestamp": "TIMESTAMP",
    "_key": "VARCHAR",
    "_value": "VARCHAR",
    "_headers": "MAP(VARCHAR, VARCHAR)",
    "_header_list": "STRUCT(name VARCHAR, value VARCHAR)[]",
}
_IN_STAR: Final = ("_partition", "_offset", "_timestamp", "_key")
_EXAMPLES: Final = {"BIGINT": NumberText("0"), "DOUBLE": NumberText("0.0"), "BOOLEAN": True, "VARCHAR": ""}
"""Where the type of a schema cannot be relied on, inference starts from a value of that type."""


class FieldColumn(NamedTuple):
    """`field`: the first spelling seen in the records. `spellings`: all of them; the first with a value counts.
    `is_from_schema`: the type is a schema's, and not inferred."""

    name: str
    type: str
    field: str
    spellings: tuple[str, ...]
    is_from_schema: bool = False


class TopicFields:
    """`names` and `needs_all`: as in AdhocSyntax."""

    def __init__(self, topic: str, names: Collection[str], needs_all: bool) -> None:
        self.topic = topic
        self.shapes: dict[str, FieldShape] = {}
        self.needs_all = needs_all
        self.has_too_many = False
        """There are more than MOST_FIELDS fields; further ones are noted only if the query names them."""
        self.spellings: dict[str, str] = {}
        """The field of each spelling."""
        self.doubled: dict[str, tuple[int, int]] = {}
        """For a field, the partition and offset of a record that has values under two spellings."""
        self._alike: dict[bytes, list[str]] = {}
        self._names = frozenset(names)
        self.lower_names = frozenset(name.lower() for name in names)
        self._schema_types: dict[str, str | None] = {}
        self._has_plain_json = False

    def observe(self, document: dict[str, Any], place: tuple[int, int]) -> None:
        with_value = set()
        for spelling, value in document.items():
            if (field := self._field_of(spelling)) is not None and value is not None:
                self.shapes[field].observe(value, place)
                if field in with_value:
                    self.doubled.setdefault(field, place)
                with_value.add(field)

    def observe_schema(self, columns: Iterable[SqlColumn], place: tuple[int, int]) -> None:
        """The type of a field on which schemas differ is inferred."""
        for column in columns:
            if (field := self._field_of(column.name)) is not None:
                self.shapes[field].observe(_EXAMPLES.get(column.type), place)
                is_same = self._schema_types.get(field, column.type) == column.type
                self._schema_types[field] = column.type if is_same else None

    def observe_plain_json(self) -> None:
        """JSON text may not fit the types of the schemas: it has none, or was not validated."""
        self._has_plain_json = True

    @property
    def is_all_from_schemas(self) -> bool:
        return not self._has_plain_json and all(self._schema_types.get(field) for field in self.shapes)

    def _field_of(self, spelling: str) -> str | None:
        """Notes a new spelling or field. None for a field beyond MOST_FIELDS."""
        if spelling in self.spellings:
            return self.spellings[spelling]
        if folded(spelling) not in self._alike:
            if len(self.shapes) >= MOST_FIELDS and spelling.lower() not in self.lower_names:
                self.has_too_many = True
                return None
            self.shapes[spelling] = FieldShape()
        alike = self._alike.setdefault(folded(spelling), [])
        if len(alike) <= MOST_SPELLINGS:
            alike.append(spelling)
            self.spellings[spelling] = alike[0]
        return alike[0]

    def all_columns(self) -> list[FieldColumn]:
        """A field whose name is empty, or is that of a record's column, gets a number."""
        taken, names = set(RECORD_COLUMNS), {}
        for field in self.shapes:
            if is_plain_name(field) and field.lower() not in RECORD_COLUMNS:
                names[field] = field
                taken.add(field.lower())
        columns = []
        for field, shape in self.shapes.items():
            name, number = names.get(field, ""), 0
            while field not in names and (not name or name.lower() in taken):
                number += 1
                name = "{}_{}".format(field.replace("\0", ""), number)
            taken.add(name.lower())
            schema_type = None if self._has_plain_json else self._schema_types.get(field)
            spellings = tuple(sorted(self._alike[folded(field)], reverse=True))
            columns.append(FieldColumn(name, schema_type or shape.sql_type, field, spellings, schema_type is not None))
        return columns

    def needed_columns(self) -> list[FieldColumn]:
        """Raises UsageError."""
        if self.needs_all and self.has_too_many:
            raise UsageError(
                f"the values of topic {self.topic} have more than {MOST_FIELDS:,} different fields",
                "name the columns instead of SELECT *, or select _value (the whole record value)",
            )
        needed = [column for column in self.all_columns() if self.needs_all or column.name.lower() in self.lower_names]
        for column in needed:
            if len(column.spellings) > MOST_SPELLINGS:
                raise UsageError(
                    f"topic {self.topic} has more than {MOST_SPELLINGS} spellings of the field {column.field!r} "
                    "that differ only by case",
                    "to match a field's name case-sensitively, read it from the record value: "
                    f"SELECT _value ->> {quote_text(column.field)}",
                )
        return needed

    def record_columns(self) -> list[str]:
        """Those of RECORD_COLUMNS that the query needs. `*` has `_value` only if there are no fields."""
        in_star = (*_IN_STAR, *(() if self.shapes else ("_value",))) if self.needs_all else ()
        return [name for name in RECORD_COLUMNS if name in self.lower_names or name in in_star]

    def unseen_names(self) -> list[str]:
        """Names in the query that are no column so far: aliases, other tables' columns, or fields yet to come."""
        known = {*RECORD_COLUMNS, *(column.name.lower() for column in self.all_columns())}
        return sorted({name.lower(): name for name in sorted(self._names) if name.lower() not in known}.values())

    def remarks(self) -> list[str]:
        """About the needed columns whose name or type may surprise."""
        columns = self.all_columns()
        needed = [column for column in columns if self.needs_all or column.name.lower() in self.lower_names]
        needed_names = {name.lower() for column in needed for name in (column.field, column.name)} | self.lower_names
        remarks = [
            f"field {column.field!r} is read as column {column.name}, because the field's name is ambiguous in SQL"
            for column in columns
            if column.name != column.field and column.field.lower() in needed_names
        ]
        for column in needed:
            remarks += self._spelling_remarks(column)
            remarks += [] if column.is_from_schema else self.shapes[column.field].remarks(column.name)
        return [f"topic {self.topic}: {remark}" for remark in remarks]

    def order_remarks(self, names: Collection[str], has_time_with_offset: bool) -> list[str]:
        """About text whose order may surprise. The arguments are as for `FieldShape.order_remarks`."""
        return [
            f"topic {self.topic}: {remark}"
            for column in self.all_columns()
            if not column.is_from_schema
            for remark in self.shapes[column.field].order_remarks(column.name, names, has_time_with_offset)
        ]

    def _spelling_remarks(self, column: FieldColumn) -> list[str]:
        if len(column.spellings) == 1:
            return []
        remark = f"the fields {', '.join(map(repr, column.spellings))} differ only by case and are read as one column"
        if (place := self.doubled.get(column.field)) is not None:
            remark += (
                f"; some records have values in several of these fields (partition {place[0]}, offset {place[1]}), "
                "and only the value of the first listed field is used"
            )
        return [f"{remark}; read a single field with _value ->> {quote_text(column.spellings[-1])}"]
