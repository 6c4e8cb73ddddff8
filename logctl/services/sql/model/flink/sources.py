"""A stream or table as a table of Flink's Kafka connector, with only the fields that the query uses."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Final, NamedTuple

from logctl.services.sql.model.continuous.plan import SqlColumn, SqlRelation
from logctl.services.sql.model.flink.known_parts import refuse_unknown_parts
from logctl.services.sql.model.flink.spellings import FieldSpellings
from logctl.services.sql.model.flink.syntax import (
    cast,
    epoch_ms,
    flink_name,
    flink_text,
    flink_type,
    from_stored,
    interval,
    options_clause,
    stored_type,
    unsupported,
)
from logctl.services.sql.model.ksql import type_rules

OWN_PREFIX: Final = "_logctl_"
KEY_FIELD: Final = f"{OWN_PREFIX}key"
VALUE_FIELD: Final = f"{OWN_PREFIX}value"
EVENT_TIME: Final = f"{OWN_PREFIX}event_time"
PROCESSING_TIME: Final = f"{OWN_PREFIX}processing_time"
_METADATA_TYPES: Final = {"partition": "INT", "offset": "BIGINT", "timestamp": "TIMESTAMP_LTZ(3)"}


class TopicReading(NamedTuple):
    """`start_offsets`: by partition; None for the earliest. `end_offsets`: None follows the topic. `is_strict`: an
    unreadable record fails the job."""

    values: FieldSpellings = FieldSpellings()
    keys: FieldSpellings = FieldSpellings()
    start_offsets: Mapping[int, int] | None = None
    end_offsets: Mapping[int, int] | None = None
    group_id: str | None = None
    is_strict: bool = False


def check_formats(relation: SqlRelation) -> None:
    """Raises UsageError."""
    if relation.value_format != "JSON":
        raise unsupported(f"the value format {relation.value_format} of the {relation.kind.lower()} {relation.name}")
    if relation.key_columns and relation.key_format not in ("KAFKA", "JSON"):
        raise unsupported(f"the key format {relation.key_format} of the {relation.kind.lower()} {relation.name}")
    refuse_unknown_parts(relation)
    for column in relation.columns:
        if column.name.lower().startswith(OWN_PREFIX):
            raise unsupported(f"the column name {column.name}", f"use a column name without the prefix {OWN_PREFIX}")


def key_field_type(relation: SqlRelation) -> str:
    """Flink reads and writes every key as one field. Its format `raw` equals the format KAFKA."""
    if not relation.key_columns or relation.window_size_ms is not None:
        return "BYTES"
    return flink_type(stored_type(relation.key_columns[0].type)) if relation.key_format == "KAFKA" else "STRING"


def declared_time_ms(value: str, type_: str, pattern: str | None) -> str:
    """Return the milliseconds since 1970 that the value of a timestamp column gives."""
    return value if type_ == "BIGINT" else epoch_ms(cast(_instant(value, type_, pattern), "TIMESTAMP"))


def _instant(value: str, type_: str, pattern: str | None) -> str:
    if type_ == "VARCHAR":
        return f"TO_TIMESTAMP_LTZ({value}, {flink_text(pattern or '')}, 'UTC')"
    return f"CAST({value} AS TIMESTAMP_LTZ(3))" if type_ == "TIMESTAMP" else f"TO_TIMESTAMP_LTZ({value}, 3)"


class FlinkSource:
    """Ask for the expressions first, and then for the `definition`. `name`: of Flink's table.

    `as_versions`: each record of a table is a row, and a tombstone has NULL in VALUE_FIELD. Otherwise Flink reads a
    table as a changelog, in which a deletion has the time of the deleted row."""

    def __init__(self, name: str, relation: SqlRelation, reading: TopicReading, *, as_versions: bool = False) -> None:
        """Raises UsageError, as do all methods."""
        check_formats(relation)
        if relation.window_size_ms is not None:
            raise unsupported(f"reading the {relation.kind.lower()} {relation.name}, which has windowed keys,")
        self.name = name
        self.relation = relation
        self._reading = reading
        self._as_versions = as_versions
        self._is_changelog = relation.kind == "TABLE" and not as_versions
        self._fields: dict[str, str] = {VALUE_FIELD: "STRING"} if as_versions else {}
        self._derived: dict[str, str] = {}
        self._watermark = ""
        if relation.kind == "TABLE":
            self.key()

    def column(self, name: str) -> str:
        """The value of a column of the relation, or of ROWTIME, ROWPARTITION or ROWOFFSET."""
        if column := next((column for column in self.relation.columns if column.name == name), None):
            return from_stored(self._key_column(column) if column.is_key else self._value_column(column), column.type)
        if name == "ROWTIME":
            return self._row_time_ms()
        return self.metadata({"ROWPARTITION": "partition", "ROWOFFSET": "offset"}[name])

    def metadata(self, name: str) -> str:
        self._derived[OWN_PREFIX + name] = f"{_METADATA_TYPES[name]} METADATA FROM '{name}' VIRTUAL"
        return OWN_PREFIX + name

    def key(self) -> str:
        self._fields[KEY_FIELD] = key_field_type(self.relation)
        return KEY_FIELD

    def event_time(self, delay_ms: int) -> str:
        """ROWTIME as Flink's time attribute, with a watermark that far behind it. A null would fail the job."""
        times = [] if self.relation.timestamp_column is None else [self._declared_time()]
        times += [self.metadata("timestamp")] if not times or self._as_versions else []
        self._derived[EVENT_TIME] = f"AS COALESCE({', '.join(times)}, TO_TIMESTAMP_LTZ(0, 3))"
        self._watermark = f"WATERMARK FOR {EVENT_TIME} AS {EVENT_TIME} - {interval(delay_ms)}"
        return EVENT_TIME

    def processing_time(self) -> str:
        self._derived[PROCESSING_TIME] = "AS PROCTIME()"
        return PROCESSING_TIME

    def definition(self, connection: Mapping[str, str]) -> str:
        fields = self._fields if self._fields.keys() - {KEY_FIELD} else {**self._fields, f"{OWN_PREFIX}none": "INT"}
        lines = [f"{flink_name(name)} {rest}" for name, rest in (*fields.items(), *self._derived.items())]
        lines += [self._watermark] if self._watermark else []
        lines += [f"PRIMARY KEY ({KEY_FIELD}) NOT ENFORCED"] if self._is_changelog else []
        body = ",\n  ".join(lines)
        return f"CREATE TEMPORARY TABLE {self.name} (\n  {body}\n) {options_clause({**self._options(), **connection})}"

    def _options(self) -> dict[str, str]:
        reading, is_table = self._reading, self._is_changelog
        options = {"connector": "upsert-kafka" if is_table else "kafka", "topic": self.relation.topic}
        options["value.format"] = "raw" if self._as_versions else "json"
        if not self._as_versions:
            options["value.json.ignore-parse-errors"] = str(not reading.is_strict).lower()
        if KEY_FIELD in self._fields:
            options |= {"key.format": "raw", "value.fields-include": "EXCEPT_KEY"}
            options |= {} if is_table else {"key.fields": KEY_FIELD}
        if not is_table and reading.start_offsets is None:
            options["scan.startup.mode"] = "earliest-offset"
        elif not is_table:
            options["scan.startup.mode"] = "specific-offsets"
            options["scan.startup.specific-offsets"] = _offsets_text(reading.start_offsets or {})
        if reading.end_offsets is not None:
            options["scan.bounded.mode"] = "specific-offsets"
            options["scan.bounded.specific-offsets"] = _offsets_text(reading.end_offsets)
        elif not is_table:
            options["scan.topic-partition-discovery.interval"] = "30s"
        if reading.group_id is not None:
            options["properties.group.id"] = reading.group_id
        options["properties.allow.auto.create.topics"] = "false"
        return options | {"properties.isolation.level": "read_committed"}

    def _row_time_ms(self) -> str:
        name = self.relation.timestamp_column
        if name is None:
            return epoch_ms(cast(self.metadata("timestamp"), "TIMESTAMP"))
        return declared_time_ms(self.column(name), self._type_of(name), self.relation.timestamp_format)

    def _type_of(self, name: str) -> str:
        return next(column.type for column in self.relation.columns if column.name == name)

    def _declared_time(self) -> str:
        name = self.relation.timestamp_column or ""
        return _instant(self.column(name), self._type_of(name), self.relation.timestamp_format)

    def _key_column(self, column: SqlColumn) -> str:
        if self.relation.key_format == "KAFKA":
            return self.key()
        names = self._reading.keys.likely(column.name) if len(self.relation.key_columns) > 1 else []
        return _json_scalar(self.key(), names, column, "a JSON record key")

    def _value_column(self, column: SqlColumn) -> str:
        spellings, type_ = self._reading.values, stored_type(column.type)
        others = {other.name for other in self.relation.value_columns if other is not column}
        names = [name for name in spellings.likely(column.name) if name not in others]
        if self._as_versions:
            return _json_scalar(VALUE_FIELD, names, column, "a joined table")
        below = spellings.below(column.name, type_)
        self._fields |= dict.fromkeys(names, _spelled_type(type_, below, is_single=False))
        return _first_of([_declared_value(flink_name(name), type_, below) for name in names])


def _json_scalar(document: str, names: list[str], column: SqlColumn, place: str) -> str:
    """The field with one of the names; without names, the document itself."""
    if type_rules.is_nested(column.type) or column.type == "BLOB":
        raise unsupported(f"the column {column.name} of the type {type_rules.ksql_type_name(column.type)} in {place}")
    if any(char in column.name for char in "\"'\\"):
        raise unsupported(f"a column name with a quote or a backslash ({column.name}) in {place}")
    paths = [f'$["{name}"]' for name in names] or ["$"]
    text = _first_of([f"JSON_VALUE({document}, {flink_text(path)})" for path in paths])
    return f"TRY_CAST({text} AS {flink_type(stored_type(column.type))})"


def _offsets_text(offsets: Mapping[int, int]) -> str:
    return ";".join(f"partition:{partition},offset:{offset}" for partition, offset in sorted(offsets.items()))


def _first_of(values: list[str]) -> str:
    return values[0] if len(values) == 1 else f"COALESCE({', '.join(values)})"


def _spelled_type(type_: str, spellings: FieldSpellings, *, is_single: bool) -> str:
    """A STRUCT gets a field for each likely spelling. Inside arrays and maps Flink SQL cannot merge such fields."""
    declared, family = flink_type(type_), type_rules.family(type_)
    if family in ("ARRAY", "MAP"):
        element = _spelled_type(type_rules.element_type(type_), spellings, is_single=True)
        return f"ARRAY<{element}>" if family == "ARRAY" else f"MAP<STRING, {element}>"
    if family != "STRUCT":
        return declared
    fields: dict[str, str] = {}
    for name, part in type_rules.struct_fields(type_).items():
        names = (spellings.seen(name) or [name]) if is_single else spellings.likely(name)
        if is_single and len(names) > 1:
            raise unsupported(f"a JSON field spelled both {names[0]!r} and {names[1]!r} inside an array or a map")
        fields |= dict.fromkeys(names, _spelled_type(part, spellings.below(name, part), is_single=is_single))
    return f"ROW<{', '.join(f'{flink_name(name)} {part}' for name, part in fields.items())}>"


def _declared_value(sql: str, type_: str, spellings: FieldSpellings) -> str:
    """A value of the `_spelled_type` with the declared field names."""
    if type_rules.family(type_) != "STRUCT":
        return cast(sql, type_) if "STRUCT" in type_ else sql
    fields = (
        _first_of([_declared_value(f"{sql}.{flink_name(one)}", part, spellings.below(name, part)) for one in names])
        for name, part in type_rules.struct_fields(type_).items()
        for names in [spellings.likely(name)]
    )
    return f"CASE WHEN {sql} IS NOT NULL THEN {cast('ROW(' + ', '.join(fields) + ')', type_)} END"
