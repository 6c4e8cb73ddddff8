"""The work of `record produce`: input into the producer, progress, and the account of what became of the records."""

from __future__ import annotations

import sys
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from typing import Final, NamedTuple

from logctl.admin.contexts.session import Session
from logctl.admin.listings.wording import counted
from logctl.admin.record_io.loads import PermittedLoad
from logctl.admin.records.loading.key_routing import KeyOptions
from logctl.admin.records.loading.load import raise_failures, stopped_by
from logctl.admin.records.text import Records
from logctl.cli.record import input as intake
from logctl.cli.record.source import InputStopped, Reading, Source
from logctl.cli.shell import output
from logctl.cli.shell.exits import Exit
from logctl.cli.shell.throttling import announcer
from logctl.client.deadline import Deadline
from logctl.client.producing.producer import ProduceOptions, Producer, Tally
from logctl.client.routing import Cluster
from logctl.common.errors import Declined, LogctlError, OperationFailed, PartialFailure, UsageError
from logctl.common.files.text import STDIN

_SETTINGS_TIMEOUT_S: Final = 3.0
_CONTINUING_HINT: Final = (
    "loading the whole input again would write those records twice: remove the lines before the invalid line, apart "
    "from a header row, and load the rest"
)


class Feed(NamedTuple):
    """An input that may be written."""

    source: Source
    permitted: PermittedLoad
    keys: KeyOptions

    def send(self, producer: Producer, interrupts: intake.Interrupts, progress: output.Progress) -> None:
        """Hand all records to the producer; also those before an invalid line or a refusal, which is raised."""
        source, session = self.source, self.permitted.session
        meter = intake.Meter(source.files)
        is_typed = STDIN in source.files and sys.stdin.isatty()  # a progress line would overwrite the typed text

        def below_progress(show: Callable[[str], None]) -> Callable[[str], None]:
            def shown(sentence: str) -> None:
                progress.clear()
                show(sentence)

            return shown

        def show_search(read: int, total: int) -> None:
            if interrupts.pending:
                raise KeyboardInterrupt
            if progress.due():
                progress.show_line(f"finding the keys of tombstones: {read:,} of about {total:,} records read")

        def take(records: Records) -> None:
            load.take(records)
            if not is_typed and progress.due():
                rate = producer.tally.acknowledged / progress.elapsed_s
                read = "" if meter.share is None else f", {meter.share:.0%} of the input read"
                progress.show_line(f"producing: {_count_text(producer)}, {rate:,.0f} records/s{read}")

        front_end = session.front_end._replace(warn=below_progress(output.warn), note=below_progress(output.note))
        permitted = self.permitted._replace(session=session._replace(front_end=front_end))
        load = permitted.begin(producer, self.keys, show_search)
        try:
            source.read(Reading(interrupts, meter, take, lambda: load.patience_s, load.pause))
        except UsageError, InputStopped, Declined:
            load.end()
            raise
        load.end()
        load.report()


def produce(session: Session, topic: str, options: ProduceOptions, feed: Feed) -> int:
    producer = Producer(session.cluster, topic, options, lambda: int(time.time() * 1000))
    producer.open(session.deadline, feed.keys.partition)
    progress = progress_of(session, producer)
    error: LogctlError | None = None
    with intake.Interrupts() as interrupts:
        try:
            try:
                feed.send(producer, interrupts, progress)
            except (UsageError, InputStopped, Declined) as complaint:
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
    if isinstance(error, Declined) and not producer.tally.taken:
        raise error
    output.note(_summary(topic, producer.tally, options.acks))
    if isinstance(error, Declined):
        raise stopped_by(error, producer.tally)
    if isinstance(error, UsageError) and producer.tally.acknowledged:
        written = f"{counted(producer.tally.acknowledged, 'record')} before it, and none after it"
        message = f"producing stopped at an invalid input line: {'sent' if options.acks == 0 else 'wrote'} {written}"
        raise PartialFailure(message, [error.message], "; ".join(filter(None, (error.hint, _CONTINUING_HINT))))
    if error is not None:
        raise error
    raise_failures(producer.tally)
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
    """The progress line of an opened producer."""
    progress = output.Progress()
    session.cluster.client.on_throttle = announcer(progress, lambda: _count_text(producer))
    return progress


def _count_text(producer: Producer) -> str:
    return f"{producer.tally.acknowledged:,} records {'sent' if producer.acks == 0 else 'acknowledged'}"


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
