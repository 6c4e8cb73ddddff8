"""The WITH clause of CREATE."""

from __future__ import annotations

import re
from typing import Final, NamedTuple, cast, get_args

from logctl.common.errors import UsageError
from logctl.services.sql.model.continuous.plan import DataFormat
from logctl.services.sql.model.ksql.format_properties import FORMAT_PROPERTIES, format_options
from logctl.services.sql.model.ksql.refusals import name_hint, refusal
from logctl.services.sql.model.ksql.statements import TextPosition, WithProperties
from logctl.services.sql.model.ksql.tokens import TokenCursor

_SUPPORTED: Final = (
    *("KAFKA_TOPIC", "VALUE_FORMAT", "KEY_FORMAT", "FORMAT", "PARTITIONS", "REPLICAS"),
    *("TIMESTAMP", "TIMESTAMP_FORMAT", "WINDOW_TYPE", "WINDOW_SIZE", "RETENTION_MS"),
    *FORMAT_PROPERTIES,
)
_HINTS: Final = {
    "KEY": "Mark the key column in the column list with KEY or PRIMARY KEY.",
    "CLEANUP_POLICY": "Set the topic's cleanup.policy with the command `config set`, not in the SQL statement.",
}
_MAX_COUNTS: Final = {"PARTITIONS": 2**31 - 1, "REPLICAS": 2**15 - 1, "RETENTION_MS": 2**63 - 1}


class _Property(NamedTuple):
    text: str
    position: TextPosition


def take_properties(cursor: TokenCursor) -> WithProperties:
    position = cursor.position
    given: dict[str, _Property] = {}
    if cursor.take("WITH"):
        cursor.enclosed(lambda: _read_property(cursor, given))
    if "FORMAT" in given and given.keys() & {"KEY_FORMAT", "VALUE_FORMAT"}:
        message = "The property FORMAT sets both the key and the value format: leave out KEY_FORMAT and VALUE_FORMAT."
        raise refusal(given["FORMAT"].position, message)
    if "TIMESTAMP_FORMAT" in given and "TIMESTAMP" not in given:
        message = "TIMESTAMP_FORMAT needs the property TIMESTAMP, which names the timestamp column."
        raise refusal(given["TIMESTAMP_FORMAT"].position, message)
    if topic := given.get("KAFKA_TOPIC"):
        check_topic_name(topic.text, topic.position)
    return WithProperties(
        topic=topic.text if topic else None,
        key_format=_data_format(given.get("KEY_FORMAT", given.get("FORMAT"))),
        value_format=_data_format(given.get("VALUE_FORMAT", given.get("FORMAT"))),
        partitions=_count(given, "PARTITIONS"),
        replicas=_count(given, "REPLICAS"),
        timestamp_column=_column_name(given["TIMESTAMP"].text) if "TIMESTAMP" in given else None,
        timestamp_format=given["TIMESTAMP_FORMAT"].text if "TIMESTAMP_FORMAT" in given else None,
        window_size_ms=_window_size_ms(given.get("WINDOW_TYPE"), given.get("WINDOW_SIZE")),
        has_sessions="WINDOW_TYPE" in given and given["WINDOW_TYPE"].text.upper() == "SESSION",
        retention_ms=_retention_ms(given),
        key_options=format_options(given, "KEY"),
        value_options=format_options(given, "VALUE"),
        position=position,
    )


def check_topic_name(topic: str, position: TextPosition) -> None:
    if not re.fullmatch(r"[A-Za-z0-9._-]{1,249}", topic) or topic in (".", ".."):
        hint = "Set KAFKA_TOPIC to at most 249 letters, digits, dots, underscores and hyphens."
        raise refusal(position, f"{topic[:260]!r} is not a valid topic name.", hint)


def _read_property(cursor: TokenCursor, given: dict[str, _Property]) -> None:
    position = cursor.position
    name = (cursor.take_string() or cursor.expect_name("a property")).upper()
    if name not in _SUPPORTED:
        hint = _HINTS.get(name, f"The supported WITH properties are {', '.join(_SUPPORTED)}.")
        raise refusal(position, f"The property {name} is not supported in the WITH clause.", hint)
    if name in given:
        raise refusal(position, f"The property {name} is given twice in the WITH clause.")
    cursor.expect("=")
    position = cursor.position
    text = cursor.take_string()
    if text is None and name == "WRAP_SINGLE_VALUE":
        text = cursor.expect_any("TRUE", "FALSE")
    if text is None and name.endswith("_SCHEMA_ID"):
        text = str(cursor.expect_integer("the id of a schema"))
    if text is None:
        if name not in _MAX_COUNTS:
            cursor.fail_expecting(f"the value of {name} in single quotes")
        text = "-" * (name == "RETENTION_MS" and cursor.take("-")) + str(cursor.expect_integer("a positive number"))
    given[name] = _Property(text, position)


def _data_format(given: _Property | None) -> DataFormat | None:
    if given is None:
        return None
    if given.text.upper() not in get_args(DataFormat):
        hint = name_hint(given.text, get_args(DataFormat), "formats")
        raise refusal(given.position, f"The serialization format {given.text!r} is not supported.", hint)
    return cast(DataFormat, given.text.upper())


def _count(given: dict[str, _Property], name: str) -> int | None:
    if name not in given:
        return None
    text, position = given[name]
    if not re.fullmatch("[0-9]{1,19}", text) or not 1 <= int(text) <= _MAX_COUNTS[name]:
        raise refusal(position, f"The property {name} must be a number from 1 to {_MAX_COUNTS[name]}.")
    return int(text)


def _retention_ms(given: dict[str, _Property]) -> int | None:
    """As in retention.ms, -1 sets no limit."""
    return -1 if "RETENTION_MS" in given and given["RETENTION_MS"].text == "-1" else _count(given, "RETENTION_MS")


def _column_name(text: str) -> str:
    is_quoted = len(text) > 2 and text[0] == text[-1] and text[0] in '`"'
    return text[1:-1].replace(text[0] * 2, text[0]) if is_quoted else text.upper()


def _window_size_ms(kind: _Property | None, size: _Property | None) -> int | None:
    if kind and kind.text.upper() == "SESSION":
        if size is not None:
            raise refusal(size.position, "WINDOW_SIZE cannot be set for sessions, whose keys hold their start and end.")
        return None
    if kind and kind.text.upper() not in ("TUMBLING", "HOPPING"):
        hint = "Set WINDOW_TYPE to 'TUMBLING', 'HOPPING' or 'SESSION'."
        raise refusal(kind.position, f"WINDOW_TYPE {kind.text!r} is not supported.", hint)
    if kind is None or size is None:
        if alone := kind or size:
            raise refusal(alone.position, "WINDOW_TYPE and WINDOW_SIZE must be given together.")
        return None
    try:
        cursor = TokenCursor(size.text)
        size_ms = cursor.expect_duration_ms()
        if size_ms > 0 and cursor.is_at_end:
            return size_ms
    except UsageError:
        pass
    hint = "Write WINDOW_SIZE like '30 SECONDS'."
    raise refusal(size.position, f"WINDOW_SIZE {size.text!r} is not a duration.", hint)
