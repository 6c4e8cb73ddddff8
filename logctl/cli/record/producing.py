"""The work of `record produce`: input into the producer, progress, and the account of what became of the records."""

from __future__ import annotations

import sys
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from typing import TYPE_CHECKING, Final

from logctl.admin.contexts.session import Session
from logctl.admin.listings.units import duration_text
from logctl.admin.listings.wording import counted
from logctl.admin.records.key_placement import quoted_key, replacement_warning
from logctl.admin.records.numbers import number_text
from logctl.admin.records.text import LineRun
from logctl.cli.record import input as intake
from logctl.cli.record.key_routing import KeyRouter
from logctl.cli.record.source import InputStopped, Reading, Records, Source
from logctl.cli.shell import output
from logctl.cli.shell.exits import Exit
from logctl.cli.shell.throttling import announcer
from logctl.client.deadline import Deadline, now_ms
from logctl.client.producing.producer import ProduceOptions, Producer, Tally
from logctl.client.routing import Cluster
from logctl.common.advice import Command
from logctl.common.errors import LogctlError, OperationFailed, PartialFailure, UsageError
from logctl.common.files.text import STDIN
from logctl.schemas.codecs.id_headers import may_have_schema_id

if TYPE_CHECKING:
    from logctl.wire.records import Headers, NewRecord

_RECENT_MS: Final = 60_000
"""Younger timestamps are not worth a request for the topic's retention."""
_SETTINGS_TIMEOUT_S: Final = 3.0
_TOMBSTONE_PATIENCE_S: Final = 1.0
"""Held tombstones wait so long for more input, because each search for keys reads the whole topic."""
_CONTINUING_HINT: Final = (
    "loading the whole input again would write those records twice: remove the lines before the invalid line, apart "
    "from a header row, and load the rest"
)


def produce(session: Session, topic: str, options: ProduceOptions, source: Source) -> int:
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
                "the cluster may delete these records at once; to keep them, run "
                f"{Command(t'config set --topic {topic} retention.ms=-1')}"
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
    oldest_ms: int | None = None
    id_warning = source.id_warning
    checks_export = source.plain.timestamp < 0  # --timestamp gives plain lines a timestamp
    meter = intake.Meter(source.files)
    is_typed = STDIN in source.files and sys.stdin.isatty()  # a progress line would overwrite the typed text

    def send_waiting() -> None:
        router.release()
        producer.flush()

    def take(records: Records) -> None:
        nonlocal oldest_ms, id_warning, checks_export
        if id_warning is not None and (first := _first_value(records)) is not None:
            if not may_have_schema_id(*first):
                _warn(producer, progress, id_warning)
            id_warning = None
        if checks_export and (exported := _exported(records)):
            checks_export = False
            _warn(producer, progress, lambda: replacement_warning(cluster, producer.topic, exported))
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

    source.read(
        Reading(interrupts, meter, take, lambda: _TOMBSTONE_PATIENCE_S if router.is_holding else 0.0, send_waiting)
    )
    return None if source.as_new else oldest_ms


def _warn(producer: Producer, progress: output.Progress, look_up: Callable[[], str]) -> None:
    """Print the warning that `look_up` finds with requests of its own, if any."""
    producer.flush()  # a request that times out would close the connection of a batch on its way
    if warning := look_up():
        progress.clear()
        output.warn(warning)


def _exported(records: Records) -> list[NewRecord]:
    """Return the records whose lines have a timestamp, or a partition and a value."""
    if isinstance(records, LineRun):
        return []
    return [
        record
        for (record, partition), _ in records
        if record.timestamp >= 0 or (partition is not None and record.value is not None)
    ]


def _first_value(records: Records) -> tuple[bytes, Headers] | None:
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
