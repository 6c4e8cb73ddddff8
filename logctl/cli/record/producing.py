"""The work of `record produce`: input into the producer, progress, and the account of what became of the records."""

from __future__ import annotations

import re
import sys
import time
from collections.abc import Callable, Iterable, Iterator
from contextlib import contextmanager, suppress
from functools import cache
from typing import TYPE_CHECKING, Final, NamedTuple

from logctl.admin.contexts.session import Session
from logctl.admin.listings.units import duration_text
from logctl.admin.listings.wording import counted
from logctl.admin.records.key_placement import PartitionerChoice, quoted_key, replacement_warning
from logctl.admin.records.numbers import number_text
from logctl.admin.records.text import LineFormat, LineRun, Parsed, SchemaMisfit
from logctl.cli.record import input as intake
from logctl.cli.record.key_routing import KeyRouter
from logctl.cli.shell import output
from logctl.cli.shell.confirm import check_allowed
from logctl.cli.shell.exits import Exit
from logctl.cli.shell.throttling import announcer
from logctl.client.deadline import Deadline, now_ms
from logctl.client.producing.producer import ProduceOptions, Producer, Tally
from logctl.client.routing import Cluster
from logctl.common.errors import LogctlError, OperationFailed, PartialFailure, UsageError
from logctl.common.files.text import STDIN, source_name
from logctl.schemas.codecs.id_headers import may_have_schema_id

if TYPE_CHECKING:
    from logctl.cli.record.csv_input import CsvFile
    from logctl.wire.records import Headers, NewRecord

_RECENT_MS: Final = 60_000
"""Younger timestamps are not worth a request for the topic's retention."""
_SETTINGS_TIMEOUT_S: Final = 3.0
_TOMBSTONE_PATIENCE_S: Final = 1.0
"""Held tombstones wait so long for more input, because each search for keys reads the whole topic."""
_EXPORTS: Final = {
    "json": rb'\{"topic": ?"[^"]+", ?"partition": ?\d+, ?"offset": ?\d+,.*"key": ?.*"(value|payload)": ?',
    "csv": rb'"?topic"?([,;\t])"?partition"?\1"?offset"?\1"?timestamp"?\1"?key"?\1"?value\b',
}
"""How the first line of an export begins, by the export's format."""
_EXPORT_START_BYTES: Final = 4096
_CONTINUING_HINT: Final = (
    "loading the whole input again would write those records twice: remove the lines before the invalid line, apart "
    "from a header row, and load the rest"
)
_CELLS_HINT: Final = (
    "the cells of a table are strings: give --json-column NAME for each column of numbers or booleans, and "
    "--null-value '' to make empty cells null"
)


class InputStopped(Exception):
    """The schema of a line could not be fetched. The records before the line are still written."""

    def __init__(self, cause: LogctlError) -> None:
        self.cause = cause


class Source(NamedTuple):
    """Where records come from and how a line is read. `document`: the lines are text to be understood, and no
    payloads. `encode`: applies the schemas to the record of a line. `parse` None: `plain` reads the lines.
    `finds_keys`: as for `KeyRouter`. `key_format`: how messages show a key. `only_line` replaces the files.
    `csv` makes the reader of a CSV file from the file's name. `id_warning` returns the warning for values without a
    schema id; None where none is wanted. `as_new`: records do not keep the partitions and timestamps of their lines."""

    files: tuple[str, ...]
    parse: Callable[[bytes, int], Parsed | None] | None
    partition: int | None
    whole: bool
    plain: LineFormat
    document: bool = False
    encode: Callable[[Parsed, int], Parsed] | None = None
    finds_keys: bool | None = None
    key_format: str = "string"
    only_line: bytes | None = None
    csv: Callable[[str], CsvFile] | None = None
    choice: PartitionerChoice = PartitionerChoice()
    id_warning: Callable[[], str] | None = None
    as_new: bool = False

    def records(
        self, interrupts: intake.Interrupts, meter: intake.Meter, patience_s: Callable[[], float]
    ) -> Iterator[LineRun | list[tuple[Parsed, int]] | None]:
        """Records with the number of their line, in runs or lists; None when nothing is waiting."""
        if self.only_line is not None:
            yield from self._encoded(self._parsed([self.only_line], 0), "--value", 0)
            return
        number = 0
        for name in self.files:
            with intake.opened(name) as descriptor:
                first = number
                if self.whole:
                    number += 1
                    value = intake.whole(descriptor, interrupts, source_name(name))
                    meter.read_bytes += len(value)
                    if not interrupts.pending:
                        yield [(self._whole(value, name), number)]
                    continue
                if self.csv is not None:
                    file = self.csv(source_name(name))
                    for piece in intake.pieces(descriptor, interrupts, patience_s):
                        meter.read_bytes += len(piece or b"")
                        yield from [None] if piece is None else self._encoded(file.records(piece), name, first)
                    number += file.line_count
                    continue
                groups = intake.lines(
                    descriptor, interrupts, name=source_name(name), document=self.document, patience_s=patience_s
                )
                for lines in _without_last_blank(groups, cache(self._is_refused)):
                    if lines is None:
                        yield None
                        continue
                    if number == first and not (self.parse is None and _warn_if_export(lines[0], name)):
                        _warn_if_csv(lines[0], self.plain.separator, name)
                    run = self.plain.parse_run(lines) if self.parse is None and self.encode is None else None
                    if run:
                        yield LineRun(run, number + 1)
                    else:
                        yield from self._encoded(self._parsed(lines, number - first), name, first)
                    number += len(lines)
                    meter.read_bytes += sum(map(len, lines)) + len(lines)

    def _is_refused(self, line: bytes) -> bool:
        try:
            parsed = self.plain.parse(line, 0) if self.parse is None else None
            if parsed is not None and self.encode is not None:
                self.encode(parsed, 0)
        except UsageError:
            return True
        return False

    def _whole(self, value: bytes, name: str) -> Parsed:
        record = self.plain.whole(value)
        try:
            return record if self.encode is None else self.encode(record, 1)
        except UsageError as error:
            raise UsageError(error.reason, where=source_name(name)) from None

    def _parsed(self, lines: list[bytes], before: int) -> Iterator[tuple[Parsed, int]]:
        """Yield the records of the lines with their numbers. `before`: the number of earlier lines in the file."""
        parse = self.parse or self.plain.parse
        for number, line in enumerate(lines, before + 1):
            if (record := parse(line, number)) is not None:
                yield record, number

    def _encoded(
        self, records: Iterable[tuple[Parsed, int]], name: str, first: int
    ) -> Iterator[list[tuple[Parsed, int]]]:
        """Yield the encoded records as one list; those before a malformed line are handed over before its error is
        raised. `first`: how many lines the files before this one had."""
        encode, number = self.encode, 0
        parsed: list[tuple[Parsed, int]] = []
        try:
            for record, number in records:
                parsed.append((record if encode is None else encode(record, number), first + number))
        except UsageError as error:
            if self.csv and isinstance(error, SchemaMisfit) and not error.hint:
                error.hint = _CELLS_HINT
            raise UsageError(f"{source_name(name)}, {error.message}", error.hint) if first else error from None
        except LogctlError as error:
            line_name = f"line {number} of {source_name(name)}"
            error.message = f"{line_name} was not produced, because encoding it with a schema failed: {error.message}"
            raise InputStopped(error) from None
        finally:
            yield parsed


def _warn_if_export(line: bytes, name: str) -> bool:
    """Warn if a first line that is read as plain text belongs to an export of records. Return whether it does."""
    start = line[:_EXPORT_START_BYTES].removeprefix(b"\xef\xbb\xbf")
    form = next((form for form, pattern in _EXPORTS.items() if re.match(pattern, start)), None)
    if form is not None:
        output.warn(
            f"{source_name(name)} looks like the output of `record consume -o {form}`, but its lines are written as "
            f"plain text; to load the exported keys, values and headers, give --{form}"
        )
    return form is not None


def _warn_if_csv(line: bytes, separator: bytes | None, name: str) -> None:
    """Warn if --key-separator splits a CSV file, or a first line with a quoted key."""
    if separator not in (b",", b";", b"\t"):
        return
    if name.lower().endswith((".csv", ".tsv")) or (line.startswith(b'"') and b'"' + separator in line):
        output.warn(
            f"{source_name(name)} looks like CSV, but --key-separator keeps quotation marks and writes a header row as "
            "a record; to read a table with a header row, give --csv --key-column NAME instead"
        )


def _without_last_blank(
    groups: Iterator[list[bytes] | None], is_refused: Callable[[bytes], bool]
) -> Iterator[list[bytes] | None]:
    """Yield the groups of lines without the invalid empty or blank lines at the end of the input."""
    held: list[bytes] = []
    for lines in groups:
        if lines is None:
            yield None
            continue
        end = len(lines)
        while end and not lines[end - 1].strip() and is_refused(lines[end - 1]):
            end -= 1
        if end:
            yield held + lines[:end] if held or end < len(lines) else lines
            held = []
        held = held or lines[end : end + 1]  # the first invalid line stops the input, so one stands for all


def produce(session: Session, topic: str, options: ProduceOptions, source: Source) -> int:
    check_allowed(session, "record.produce", f"write records to topic {topic}", topic=topic)
    producer = Producer(session.cluster, topic, options, lambda: int(time.time() * 1000))
    producer.open(session.deadline, source.partition)
    progress = progress_of(session, producer)
    error: LogctlError | None = None
    with intake.Interrupts() as interrupts:
        try:
            try:
                feed(session.cluster, producer, source, interrupts, progress)
            except (UsageError, InputStopped) as complaint:
                error = complaint.cause if isinstance(complaint, InputStopped) else complaint
            if interrupts.pending:
                progress.clear()
                output.note("interrupted: waiting for pending records to be acknowledged; Ctrl-C again to stop")
            producer.flush()
        except LogctlError as failure:
            error = failure
        except KeyboardInterrupt:
            pass
    progress.clear()
    producer.abandon()
    output.note(_summary(topic, producer.tally, options.acks))
    if isinstance(error, UsageError) and producer.tally.acknowledged:
        written = f"{counted(producer.tally.acknowledged, 'record')} before it, and none after it"
        message = f"producing stopped at an invalid input line: {'sent' if options.acks == 0 else 'wrote'} {written}"
        raise PartialFailure(message, [error.message], "; ".join(filter(None, (error.hint, _CONTINUING_HINT))))
    if error is not None:
        raise error
    _raise_failures(producer.tally)
    return Exit.INTERRUPTED if interrupts.pending else Exit.DONE


@contextmanager
def explaining_closed_topic(cluster: Cluster, topic: str) -> Iterator[None]:
    """Replace the hint of a failure if the topic is closed, as far as the user may read the settings."""
    try:
        yield
    except (OperationFailed, PartialFailure) as error:
        from logctl.admin.configs.closing_marker import marker_of
        from logctl.client.admin.configs import TopicSettings, topic_settings

        with suppress(LogctlError):
            settings = topic_settings(cluster, [topic], Deadline(_SETTINGS_TIMEOUT_S)).get(topic)
            if isinstance(settings, TopicSettings) and (marker := marker_of(settings.values)):
                error.hint = marker.explanation(topic)
        raise


def progress_of(session: Session, producer: Producer) -> output.Progress:
    """The progress line of an opened producer. Reports a topic that was created for the producer."""
    if producer.created is not None:
        near = f"; did you mean {' or '.join(producer.created)}?" if producer.created else ""
        output.note(f"topic {producer.topic} did not exist, and the cluster created it{near}")
    progress = output.Progress()
    session.cluster.client.on_throttle = announcer(progress, lambda: _count_text(producer))
    return progress


def _count_text(producer: Producer) -> str:
    return f"{producer.tally.acknowledged:,} records {'sent' if producer.acks == 0 else 'acknowledged'}"


def feed(
    cluster: Cluster, producer: Producer, source: Source, interrupts: intake.Interrupts, progress: output.Progress
) -> None:
    """Hand all records of the input to the producer; also those before an invalid line, whose error is raised."""
    router = KeyRouter(
        cluster, producer, source.finds_keys, progress, lambda: interrupts.pending, source.choice, as_new=source.as_new
    )
    try:
        oldest_ms = _route(cluster, router, producer, source, interrupts, progress)
    except UsageError, InputStopped:
        router.release()
        raise
    router.release()
    progress.clear()
    router.report(lambda key: _key_text(key, source.key_format))
    if oldest_ms is not None and (age_ms := now_ms() - oldest_ms) > _RECENT_MS:
        _warn_if_expired(cluster, producer.topic, age_ms)


def _warn_if_expired(cluster: Cluster, topic: str, age_ms: int) -> None:
    """Warn if the topic's retention deletes records of this age, as far as the user may read the settings."""
    from logctl.client.admin.configs import TopicSettings, topic_settings

    with suppress(LogctlError):
        settings = topic_settings(cluster, [topic], Deadline(_SETTINGS_TIMEOUT_S)).get(topic)
        values = settings.values if isinstance(settings, TopicSettings) else {}
        expires = (
            "delete" in values.get("cleanup.policy", "") and values.get("message.timestamp.type") != "LogAppendTime"
        )
        if expires and 0 <= (retention_ms := int(values.get("retention.ms", -1))) < age_ms:
            output.warn(
                f"some timestamps are older than the retention of topic {topic} ({duration_text(retention_ms)}), so "
                f"the cluster may delete these records at once; to keep them, run "
                f"`logctl config set --topic {topic} retention.ms=-1`"
            )


def _key_text(key: bytes, form: str) -> str:
    with suppress(KeyError, ValueError):  # no format of numbers, or a JSON record with an encoding of its own
        return number_text(key, form)
    return quoted_key(key)


def _route(
    cluster: Cluster,
    router: KeyRouter,
    producer: Producer,
    source: Source,
    interrupts: intake.Interrupts,
    progress: output.Progress,
) -> int | None:
    """Pass the input to the router, and return the oldest timestamp that a record keeps."""
    oldest_ms, id_warning = None, source.id_warning
    checks_export = source.plain.timestamp < 0  # --timestamp gives plain lines a timestamp
    meter = intake.Meter(source.files)
    is_typed = STDIN in source.files and sys.stdin.isatty()  # a progress line would overwrite the typed text
    for records in source.records(interrupts, meter, lambda: _TOMBSTONE_PATIENCE_S if router.is_holding else 0.0):
        if records is None:
            router.release()
            producer.flush()
            continue
        if id_warning is not None and (first := _first_value(records)) is not None:
            if not may_have_schema_id(*first):
                producer.flush()  # a request that times out would close the connection of a batch on its way
                if warning := id_warning():
                    progress.clear()
                    output.warn(warning)
            id_warning = None
        if checks_export and (exported := _exported(records)):
            checks_export = False
            producer.flush()
            if warning := replacement_warning(cluster, producer.topic, exported):
                progress.clear()
                output.warn(warning)
        if isinstance(records, LineRun):
            router.add_run(records, source.partition)
            oldest_ms = source.plain.timestamp if source.plain.timestamp >= 0 else None
        else:
            for (record, named), line in records:
                router.add(record, line, source.partition, named)
                if record.timestamp >= 0 and (oldest_ms is None or record.timestamp < oldest_ms):
                    oldest_ms = record.timestamp
        if not is_typed and progress.due():
            rate = producer.tally.acknowledged / progress.elapsed_s
            read = "" if meter.share is None else f", {meter.share:.0%} of the input read"
            progress.show_line(f"producing: {_count_text(producer)}, {rate:,.0f} records/s{read}")
    return None if source.as_new else oldest_ms


def _exported(records: LineRun | list[tuple[Parsed, int]]) -> list[NewRecord]:
    """Return the records whose lines have a timestamp, or a partition and a value."""
    if isinstance(records, LineRun):
        return []
    return [
        record
        for (record, partition), _ in records
        if record.timestamp >= 0 or (partition is not None and record.value is not None)
    ]


def _first_value(records: LineRun | list[tuple[Parsed, int]]) -> tuple[bytes, Headers] | None:
    """Return the first value that is not null, with its record's headers."""
    if isinstance(records, LineRun):
        return next(((value, records.records.headers) for value in records.records.values if value is not None), None)
    return next(((record.value, record.headers) for (record, _), _ in records if record.value is not None), None)


def _summary(topic: str, tally: Tally, acks: int) -> str:
    verb = "sent, unacknowledged," if acks == 0 else "acknowledged"
    said = [f"{tally.acknowledged:,} {'record' if tally.acknowledged == 1 else 'records'} {verb} in topic {topic}"]
    if offsets := offsets_text(tally):
        said.append(offsets)
    for count, what in ((tally.failed, "refused"), (tally.unknown, "of unknown outcome"), (tally.unsent, "not sent")):
        if count:
            said.append(f"- {count:,} {what}")
    return " ".join(said)


def offsets_text(tally: Tally) -> str:
    """The offsets written; empty for more than a few partitions."""
    ranges = [
        f"partition {number}: offsets {first} to {last}" for number, (first, last) in sorted(tally.offsets.items())
    ]
    return f"({'; '.join(ranges)})" if 0 < len(ranges) <= 4 else ""


def _raise_failures(tally: Tally) -> None:
    if not tally.failed:
        return
    more = [] if tally.failed <= len(tally.failures) else ["..."]
    if tally.acknowledged:
        raise PartialFailure(
            f"{tally.failed:,} of {tally.taken:,} records were refused and not produced", tally.failures + more
        )
    raise OperationFailed("; ".join(tally.failures[:3] + more))
