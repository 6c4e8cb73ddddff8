"""Reads and writes records, with the selection, the formats and the checks of `record consume` and `record produce`."""

from __future__ import annotations

import base64
import json
import time
from collections.abc import Generator, Iterable, Iterator, Mapping, Sequence
from contextlib import closing, suppress
from contextvars import copy_context
from dataclasses import dataclass
from typing import TYPE_CHECKING, Any, Final, Literal, Self, cast

from logctl.admin.changes.consequence_classes import allowed_kinds
from logctl.admin.contexts.session import Session
from logctl.admin.record_io.decision import RecordWork, report, work_decision
from logctl.admin.runner import refuse
from logctl.api.commands import Commands
from logctl.api.messages import Messages, hints_in_tracebacks
from logctl.api.sessions import Sessions
from logctl.api.values import OMITTED, Duration, File, Files, Names, Numbers, Time, plain_value, selection
from logctl.common.errors import Cancelled, Declined, LogctlError, PartialFailure, UsageError

if TYPE_CHECKING:
    from logctl.admin.record_io.reads import ReadRequest, RecordRead
    from logctl.admin.records.loading.encoders import Encoder
    from logctl.admin.records.loading.load import Load
    from logctl.admin.records.text import Parsed
    from logctl.client.producing.producer import Producer

type Format = Literal["string", "short", "int", "long", "float", "double", "msgpack", "cbor"]
type Loadable = Record | Mapping[str, Any] | bytes | str

_FORMATS: Final = ("string", "short", "int", "long", "float", "double", "msgpack", "cbor")
_PIECE_RECORDS: Final = 500
_PAUSE_S: Final = 0.2
"""An iterator that takes longer for a record has paused, so that record is sent at once."""


@dataclass(frozen=True, slots=True)
class Record:
    """A record that was read, or that is to be written.

    `key` and `value` are bytes or None; where a format or a schema has decoded them, they hold the text that the shell
    prints. `headers` has pairs of a name and bytes or None. A record that was read also has its `topic`, `partition`,
    `offset` and `timestamp_ms`, and `is_masked` if a masking rule has changed it.
    """

    value: bytes | None
    key: bytes | None = None
    headers: Sequence[tuple[str, bytes | None]] = ()
    timestamp_ms: int | None = None
    partition: int | None = None
    topic: str = ""
    offset: int | None = None
    is_masked: bool = False


@dataclass(frozen=True)
class Produced:
    """The result of `record.produce`. `count`: the acknowledged records. `offsets`: the first and the last offset in
    each partition that was written. `warnings` are those that the shell prints."""

    count: int
    offsets: Mapping[int, tuple[int, int]]
    warnings: tuple[str, ...]


class Records(Iterator[Record]):
    """An iterator over the records of `record.consume`, for use in a `with` statement.

    A group commits a record when the next one is requested, or when the iterator is closed. If the `with` block raises,
    the last record is not committed. After the last record, the iterator raises `PartialFailure` if the shell would
    exit with 4.
    """

    def __init__(self, sessions: Sessions, request: ReadRequest, allowed: frozenset[str]) -> None:
        self._messages, self._context = Messages(), copy_context()
        self._group = request.group
        self._run: RecordRead | None = None
        self._batch: Iterator[Record] = iter(())
        self._last: Record | None = None
        """The record that the caller has now."""
        self._batches = self._read(sessions, request, allowed)
        self._context.run(next, self._batches)

    def __enter__(self) -> Self:
        return self

    def __exit__(self, kind: type[BaseException] | None, *_: object) -> None:
        self._close(is_processed=kind is None)

    def __del__(self) -> None:
        with suppress(LogctlError):
            self._close(is_processed=False)

    def __next__(self) -> Record:
        while (record := next(self._batch, None)) is None:
            self._last = None
            self._batch = self._context.run(next, self._batches)
        self._last = record
        return record

    @property
    def warnings(self) -> tuple[str, ...]:
        """The warnings so far."""
        return tuple(self._messages.warnings)

    def close(self) -> None:
        """End the read. A group commits the records that were returned, and is left."""
        self._close(is_processed=True)

    @hints_in_tracebacks()
    def _close(self, *, is_processed: bool) -> None:
        last, self._last, self._batch = self._last, None, iter(())
        if self._run and last and last.partition is not None and last.offset is not None:
            self._run.consumer.done[last.topic, last.partition] = last.offset + is_processed
        self._context.run(self._batches.close)

    def _read(self, sessions: Sessions, request: ReadRequest, allowed: frozenset[str]) -> Generator[Iterator[Record]]:
        """Yield no records once the read is open, and then the records of each batch."""
        from logctl.admin.record_io.group_reads import permit_group_read
        from logctl.admin.record_io.reads import RecordRead, prepare_read
        from logctl.admin.records.masked_record import reversible
        from logctl.client.consuming.consumer import Delivered

        with sessions.open(self._messages) as opened:
            session = opened._replace(allowed=allowed)
            read = prepare_read(session, request)
            if read.group is not None:
                permit_group_read(session, read.group, _permit, has_filters=request.has_filters)
            has_masks = read.decoding is not None and read.decoding.selection.reading.masked is not None
            with closing(run := RecordRead(session, read)):
                run.open()
                self._run = run
                yield iter(())
                for event in run.events():
                    if not isinstance(event, Delivered):
                        self._messages.warn(event.sentence)
                        continue
                    topic, number, records = event
                    yield (
                        Record(
                            one.value,
                            one.key,
                            one.headers,
                            one.timestamp,
                            number,
                            topic,
                            one.offset,
                            hasattr(one, "is_masked"),
                        )
                        for one in (map(reversible, records) if has_masks else records)
                    )
            if read.decoding is not None:
                for sentence in read.decoding.selection.result_notes(run.matched > 0):
                    self._messages.warn(sentence)
            run.finish()
            if read.topics.is_partial:
                raise PartialFailure("some of the matching topics could not be read", self._messages.warnings)


class RecordIo(Commands):
    """The generated class of the noun `record` inherits these methods, which are not in the catalogue."""

    @hints_in_tracebacks()
    def consume(
        self,
        topics: Names,
        *,
        partition: Numbers = OMITTED,
        from_: Time | int = "beginning",
        to: Time | int | None = None,
        offsets: Names = OMITTED,
        max_messages: int | None = None,
        newest: int | None = None,
        group: str | None = None,
        follow: bool = False,
        idle: Duration | None = None,
        key: Names = OMITTED,
        key_regex: str | None = None,
        grep: str | None = None,
        header: Names = OMITTED,
        search: str | None = None,
        tombstones: bool = False,
        invert: bool = False,
        skip_unreadable: bool = False,
        key_format: Format | Literal["auto"] | None = None,
        value_format: Format | Literal["auto"] | None = None,
        decode: bool = False,
        decode_key: bool = False,
        schema_file: File | None = None,
        key_schema_file: File | None = None,
        proto_path: Files = OMITTED,
        avro_json: bool = False,
        isolation: Literal["read_committed", "read_uncommitted"] = "read_committed",
        allow: Names = (),
    ) -> Records:
        """Return an iterator over the committed records that the arguments select, with the context's masks."""
        from logctl.admin.partitions.partitions import common_partitions, parse_partition_numbers
        from logctl.admin.record_io.reads import ReadRequest

        words = (
            [str(partition)]
            if isinstance(partition, int)
            else map(str, selection("partition", cast("Names", partition)))
        )
        numbers = [number for word in words for number in parse_partition_numbers(word, f"partition {word}")]
        names, chosen = common_partitions(selection("topics", topics), numbers)
        if isinstance(idle, int | float):
            raise UsageError(f"idle: the number {idle} has no unit", "give a timedelta, or a text such as '30s'")
        formats = {"key": key_format, "value": value_format}
        request = ReadRequest(
            list(names),
            partitions=chosen or (),
            start=str(plain_value("from_", from_)),
            stop=None if to is None else str(plain_value("to", to)),
            offsets=",".join(selection("offsets", offsets)) or None,
            at_most=max_messages,
            newest=newest,
            group=group,
            follow=follow,
            idle=plain_value("idle", idle),
            committed=_one_of("isolation", isolation, ("read_committed", "read_uncommitted")) == "read_committed",
            keys=tuple(selection("key", key)),
            key_regex=key_regex,
            grep=grep,
            headers=tuple(selection("header", header)),
            search=search,
            tombstones=tombstones,
            invert=invert,
            skips_unreadable=skip_unreadable,
            formats={
                part: _one_of(f"{part}_format", form, (*_FORMATS, "auto")) for part, form in formats.items() if form
            },
            by_id=tuple(part for part, flag in (("key", decode_key), ("value", decode)) if flag),
            schema_files=plain_value("schema_file", {"key": key_schema_file, "value": schema_file}),
            proto_path=tuple(selection("proto_path", proto_path)),
            avro_json=avro_json,
        )
        for name, text in ("group", group), ("search", search):
            if text == "":
                raise UsageError(f"the argument `{name}` is empty", "give the argument a value, or omit it")
        return Records(self._sessions, request, _allowed(allow))

    @hints_in_tracebacks()
    def produce(
        self,
        topic: str,
        records: Iterable[Loadable],
        *,
        create: bool = False,
        partition: int | None = None,
        partitioner: str | None = None,
        as_new: bool = False,
        find_keys: bool | None = None,
        key_format: Format | None = None,
        value_format: Format | None = None,
        encode: bool = False,
        encode_key: bool = False,
        subject: str | None = None,
        key_subject: str | None = None,
        schema_version: int | None = None,
        key_schema_version: int | None = None,
        schema_id: int | None = None,
        key_schema_id: int | None = None,
        message: str | None = None,
        key_message: str | None = None,
        schema_file: File | None = None,
        key_schema_file: File | None = None,
        proto_path: Files = OMITTED,
        avro_json: bool = False,
        compression: Literal["none", "gzip", "snappy", "lz4", "zstd"] = "none",
        allow: Names = (),
    ) -> Produced:
        """Write records at once, and return when all in-sync replicas have them.

        A record is a `Record`, a dictionary with the fields of `record consume -o json`, or a value as bytes or text. A
        list or tuple is checked whole before its first record is sent, and any other iterable like a pipe. Raises
        `Declined` for a harm that `allow` does not name, and `PartialFailure` if only some records were written.
        """
        from logctl.admin.record_io.loads import PermittedLoad, load_checks, permit_load
        from logctl.admin.records.key_placement import partitioner_choice
        from logctl.admin.records.loading.encoders import Encoding, SchemaFlags, StyleFlags
        from logctl.admin.records.loading.key_routing import KeyOptions
        from logctl.client.deadline import now_ms
        from logctl.client.producing.producer import ProduceOptions, Producer

        if isinstance(records, Record | Mapping | bytes | str):
            raise UsageError("`records` is a single record", "put the record in a list")
        if isinstance(records, Records) and records._group is not None:
            hint = "use `record.copy` with `group`, which commits together with the copies"
            raise UsageError(f"group {records._group} would commit records that are not written yet", hint)
        if partition is not None and partitioner is not None:
            raise UsageError("`partition` cannot be combined with `partitioner`")
        files = plain_value("schema_file", [key_schema_file, schema_file])
        of_keys = SchemaFlags("key", encode_key, key_subject, key_schema_version, key_schema_id, key_message, files[0])
        of_values = SchemaFlags("value", encode, subject, schema_version, schema_id, message, files[1])
        style = StyleFlags(avro_json, None, tuple(selection("proto_path", proto_path)))
        formats = (
            key_format and _one_of("key_format", key_format, _FORMATS),
            value_format and _one_of("value_format", value_format, _FORMATS),
        )
        codec = _one_of("compression", compression, ("none", "gzip", "snappy", "lz4", "zstd"))
        messages, is_whole = Messages(), isinstance(records, Sequence)
        with self._sessions.open(messages) as opened:
            session = opened._replace(allowed=_allowed(allow))
            encoding = Encoding((of_keys, of_values), style, formats, is_json=True)
            encoding = encoding.with_usual_schemas(session, topic, has_keys=True)
            encoder, keys_as = encoding.encoder(session, topic)
            keys = KeyOptions(partition, partitioner_choice(session, partitioner), find_keys, as_new, keys_as)
            lines = _lines(records, [flags.part for flags in encoding.schemas if flags.is_given], encoder)
            checks = load_checks(session, topic, encoding, as_new=as_new)
            if is_whole:
                checks.see(whole := list(lines))
                lines = iter(whole)
            permit_load(session, checks, _permit, create=create, is_whole=is_whole)
            options = ProduceOptions(compression=codec, timeout_s=session.timeout_s, input_unit="record")
            producer = Producer(session.cluster, topic, options, now_ms)
            producer.open(session.deadline, partition)
            load = PermittedLoad(session, checks, is_whole, _permit).begin(
                producer, keys, lambda *_: _refuse_cancelled(session)
            )
            _send(session, load, producer, lines)
        return Produced(producer.tally.acknowledged, dict(producer.tally.offsets), tuple(messages.warnings))


def _one_of(name: str, value: str, choices: Sequence[str]) -> str:
    if value not in choices:
        raise UsageError(f"{name}: {value!r} is not one of {', '.join(choices)}")
    return value


def _allowed(allow: Names) -> frozenset[str]:
    return allowed_kinds([allow] if isinstance(allow, str) else allow)


def _permit(session: Session, work: RecordWork) -> Session:
    refuse(work_decision(session, work), way_to_allow=lambda kinds: f"to proceed anyway, pass allow={kinds!r}")
    report(session, work.consequences)
    return session


def _refuse_cancelled(session: Session) -> None:
    if session.deadline.cancelled:
        raise Cancelled("the load was cancelled")


def _send(session: Session, load: Load, producer: Producer, lines: Iterator[tuple[Parsed, int]]) -> None:
    """Send the records, also those before an error of the iterator or a refusal, which is then raised."""
    from logctl.admin.records.loading.load import raise_failures, stopped_by

    piece: list[tuple[Parsed, int]] = []

    def hand_over() -> None:
        taken, piece[:] = piece[:], []
        if taken:
            load.take(taken)

    try:
        try:
            asked_s = time.monotonic()
            for line in lines:
                piece.append(line)
                if (has_paused := time.monotonic() - asked_s > _PAUSE_S) or len(piece) >= _PIECE_RECORDS:
                    _refuse_cancelled(session)
                    hand_over()
                if has_paused:
                    load.pause()
                asked_s = time.monotonic()
        finally:
            try:
                hand_over()
            finally:
                load.end()
                producer.flush()
    except (Declined, UsageError) as error:
        raise stopped_by(error, producer.tally) from None
    load.report()
    raise_failures(producer.tally)


def _lines(
    records: Iterable[Loadable], encoded: Sequence[str], encoder: Encoder | None
) -> Iterator[tuple[Parsed, int]]:
    """Yield each record in its encoding, with its number from 1 on. Raises UsageError."""
    for number, record in enumerate(records, 1):
        parsed = _parsed(record, number, encoded)
        yield parsed if encoder is None else encoder(parsed, number), number


def _parsed(given: Loadable, number: int, encoded: Sequence[str]) -> Parsed:
    """Return a record as the line of an export. Decoded parts go through that line, which names their encodings."""
    from logctl.admin.records.loading.json_lines import WholeRecord, parse_json
    from logctl.admin.records.text import Parsed, as_json
    from logctl.wire import records as wire

    if isinstance(given, bytes | str):
        return Parsed(wire.NewRecord(None, given.encode() if isinstance(given, str) else bytes(given)))
    if isinstance(given, Mapping):
        try:
            line = json.dumps(_with_base64(given), allow_nan=False).encode()
        except (TypeError, ValueError) as error:
            raise UsageError(f"record {number} is not JSON: {error}") from None
        return parse_json(line, number, encoded) or Parsed(wire.NewRecord(None, None))
    if not isinstance(given, Record):
        raise UsageError(
            f"record {number} has the type {type(given).__name__}", "give a Record, a dict, bytes or a str"
        )
    parts = given.key, given.value, *(data for _, data in given.headers)
    if not all(isinstance(data, bytes | None) for data in parts):
        raise UsageError(f"record {number} has a key, value or header that is not bytes", "call encode() on a text")
    timestamp = wire.NO_TIMESTAMP if given.timestamp_ms is None else given.timestamp_ms
    record = wire.NewRecord(given.key, given.value, tuple(given.headers), timestamp)
    for part in ("key", "value"):
        if type(data := getattr(given, part)) not in (bytes, type(None)):
            decoded = wire.Record(0, 0, None, None, ())._replace(**{part: data})
            parsed = parse_json(as_json("", 0, decoded), number, encoded)
            read: dict[str, Any] = {part: parsed and getattr(parsed.record, part)}
            record = record._replace(**read)
    whole = WholeRecord(record, given.partition)
    whole.source_topic, whole.is_masked = given.topic, given.is_masked
    return whole


def _with_base64(fields: Mapping[str, Any]) -> dict[str, Any]:
    """Return the fields of a record or a header with bytes as a JSON line has them."""
    line = dict(fields)
    for part in ("key", "value"):
        if isinstance(data := line.get(part), bytes):
            line |= {part: base64.b64encode(data).decode(), f"{part}_encoding": "base64"}
    headers = line.get("headers")
    if isinstance(headers, Mapping):
        headers = [{"key": name, "value": value} for name, value in headers.items()]
    if isinstance(headers, list | tuple):
        line["headers"] = [_with_base64(header) if isinstance(header, Mapping) else header for header in headers]
    return line
