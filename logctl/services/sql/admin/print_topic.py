"""PRINT: the records of a topic as text, decoded and masked as in the dashboard."""

from __future__ import annotations

import threading
from collections.abc import Iterator
from contextlib import closing, suppress
from datetime import datetime, timedelta
from itertools import count
from typing import TYPE_CHECKING, Final

from logctl.admin.contexts.record_settings import record_settings
from logctl.admin.records.decoding import PayloadDecoder, is_text
from logctl.admin.records.numbers import number_text
from logctl.admin.records.record_view import record_view
from logctl.client.consuming.consumer import ConsumeOptions, Consumer, Delivered
from logctl.client.positions import BEGINNING, END
from logctl.common.errors import AccessDenied, OperationFailed, UsageError
from logctl.common.files import exact_json
from logctl.services.sql.admin.answer import SqlAnswer, SqlOptions, SqlRow
from logctl.services.sql.admin.definitions.new_queries import existing_topic
from logctl.services.sql.admin.definitions.store import read_definitions
from logctl.services.sql.admin.masking import MASKED_WHOLE, masking_rules
from logctl.services.sql.model.continuous.plan import SqlColumn, SqlRelation
from logctl.services.sql.model.formats.rules import WINDOW_BYTES
from logctl.services.sql.model.ksql.statements import PrintStatement
from logctl.wire.records import Record

if TYPE_CHECKING:
    from logctl.admin.contexts.session import Session

_COLUMNS: Final = (
    SqlColumn("ROWTIME", "TIMESTAMP"),
    SqlColumn("KEY", "VARCHAR"),
    SqlColumn("VALUE", "VARCHAR"),
    SqlColumn("PARTITION", "INTEGER"),
    SqlColumn("OFFSET", "BIGINT"),
)
_NUMBER_FORMATS: Final = {"INTEGER": "int", "BIGINT": "long", "DOUBLE": "double"}
_FROM_THE_END: Final = "waiting for new records; PRINT ... FROM BEGINNING also shows the existing records"


class _PrintStopped(Exception):
    """Ends the wait for records."""


def print_topic(session: Session, statement: PrintStatement, options: SqlOptions) -> SqlAnswer:
    """Return the committed records. The start offsets are fixed when this returns."""
    if options.engine == "flink":
        raise UsageError("PRINT does not run on Flink", "leave out --engine flink")
    settings = record_settings(session.target, session.connection_settings)
    view = record_view(*settings._replace(masks=masking_rules(session, options))).connect(session)
    existing_topic(session, statement.topic)
    texts = _RecordTexts(view.decoder, _relation_over(session, statement.topic))
    from_beginning, numbers, stopped = statement.from_beginning or options.from_beginning, count(), threading.Event()
    reading = ConsumeOptions(
        BEGINNING if from_beginning else END,
        None,
        at_most=statement.limit,
        committed=True,
        timeout_s=session.timeout_s,
        keep=lambda record: next(numbers) % statement.interval == 0,
        rewinds=True,
    )
    consumer = Consumer(session.cluster, [statement.topic], reading)
    notices = [] if from_beginning else [_FROM_THE_END]

    def check_stop() -> None:
        """The consumer gives no batch while it waits, so a worker thread cannot see that the process is ending."""
        is_cancelled = stopped.is_set() or (options.cancelled and options.cancelled.is_set())
        if is_cancelled or not threading.main_thread().is_alive():
            raise _PrintStopped

    def row(partition: int, stored: Record) -> SqlRow:
        record = view.decoder.described(stored if view.masked is None else view.masked(stored))
        key = texts.key(record.key, is_masked=record.key != stored.key)
        return _time(record.timestamp), key, texts.value(record.value), partition, record.offset

    def batches() -> Iterator[list[SqlRow]]:
        yield []
        with suppress(_PrintStopped), closing(consumer):
            for event in consumer.read():
                if isinstance(event, Delivered):
                    yield [row(event.partition, record) for record in event.records]
                elif options.strict:
                    raise OperationFailed(event.sentence, "leave out --strict to continue")
                else:
                    notices.append(event.sentence)
                    yield []

    consumer.on_turn = check_stop
    consumer.open(session.deadline)
    return SqlAnswer(_COLUMNS, batches(), notices, on_cancel=stopped.set, is_endless=True)


def _relation_over(session: Session, topic: str) -> SqlRelation | None:
    """Without the definitions, numbers and windows are shown as bytes."""
    with suppress(AccessDenied):
        relations = read_definitions(session.cluster, session.deadline).relations.values()
        return next((relation for relation in relations if relation.topic == topic), None)
    return None


def _time(timestamp_ms: int) -> datetime | None:
    with suppress(OverflowError):
        return datetime(1970, 1, 1) + timedelta(milliseconds=timestamp_ms) if timestamp_ms >= 0 else None
    return None


class _RecordTexts:
    """`relation`: a stream or table over the topic. It shows which parts are numbers, and whether keys have windows."""

    def __init__(self, decoder: PayloadDecoder, relation: SqlRelation | None) -> None:
        self._decoder = decoder
        self._window_bytes = relation.window_bytes if relation else 0
        self._key_type = self._value_type = ""
        if relation and relation.key_format == "KAFKA" and relation.key_columns:
            self._key_type = relation.key_columns[0].type
        if relation and relation.value_format == "KAFKA" and relation.value_columns:
            self._value_type = relation.value_columns[0].type

    def key(self, data: bytes | None, *, is_masked: bool) -> str | None:
        """A windowed key is written as `[key@start/end]`, with `-` for an end that the key does not hold."""
        if data is None or is_masked or not 0 < self._window_bytes <= len(data):
            return self._text(data, "" if is_masked else self._key_type)
        key, start = data[: -self._window_bytes], int.from_bytes(data[-WINDOW_BYTES:], signed=True)
        end = data[-self._window_bytes : -WINDOW_BYTES]
        return f"[{self._text(key, self._key_type)}@{start}/{int.from_bytes(end, signed=True) if end else '-'}]"

    def value(self, data: bytes | None) -> str | None:
        return self._text(data, self._value_type)

    def _text(self, data: bytes | None, type_: str) -> str | None:
        if data is None:
            return None
        if type_ in _NUMBER_FORMATS and data != MASKED_WHOLE:
            with suppress(ValueError):
                return number_text(data, _NUMBER_FORMATS[type_])
        if self._decoder.has_schema(data):
            with suppress(ValueError, RecursionError):
                return exact_json.compact(self._decoder.exact(data))
        return data.decode() if is_text(data, len(data)) else f"0x{data.hex()}"
