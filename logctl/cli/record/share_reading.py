"""Prints records as a member of a share group, and acknowledges each record once it has arrived in the output.

The number of records in a fetch follows the speed of the output, and is 1 while the output is slow. A slow worker
therefore holds no record that other members could handle, and an early end uses up one delivery. An idle reader takes
its first record at once, however slow it is, so a fetch asks for at most what the output has just taken quickly.

A released record comes again at once. A run that releases and does not wait for records therefore keeps its locks, and
releases by closing its sessions: it uses one delivery of each record, not all.
"""

from __future__ import annotations

import time
from collections import Counter, deque
from collections.abc import Callable, Sequence
from contextlib import suppress
from typing import TYPE_CHECKING, Final, NamedTuple

from logctl.admin.groups.dead_letters import TOPIC_SETTING, dead_letter_topics
from logctl.admin.listings.wording import counted
from logctl.admin.record_io.group_reads import permit_group_read
from logctl.admin.record_io.reads import PreparedRead
from logctl.admin.records.masked_record import MASKED_EXPORT, MaskedRecord
from logctl.admin.records.text import CountedRecord, Undecodable
from logctl.cli.record.confirmed_output import ConfirmedOutput
from logctl.cli.record.input import Interrupts
from logctl.cli.record.output import Printed, check_stdout_open
from logctl.cli.shell import output
from logctl.cli.shell.confirm import permit
from logctl.cli.shell.exits import Exit
from logctl.cli.shell.streams import OutputLost, ReaderGone
from logctl.client.admin.configs import Entity, describe_settings
from logctl.client.admin.offsets import StartOffset, fetch_start_offsets
from logctl.client.consuming.consumer import ConsumeOptions, Delivered
from logctl.client.consuming.read_errors import partition_text
from logctl.client.consuming.share_consumer import FailedAcknowledgement, LockedRecord, ShareConsumer
from logctl.client.consuming.share_session import ShareOutcome
from logctl.client.deadline import Deadline
from logctl.client.positions import TopicPartition
from logctl.common.advice import Command
from logctl.common.errors import (
    AccessDenied,
    DeadlineExceeded,
    LogctlError,
    OperationFailed,
    PartialFailure,
    UsageError,
)

if TYPE_CHECKING:
    from logctl.admin.contexts.session import Session

RecordText = Callable[[LockedRecord], bytes | None]
"""Returns the output for a record, or None to reject the record."""

_MOST_RECORDS: Final = 500
_FETCH_WORTH_S: Final = 0.5
"""A fetch asks for what the output takes in this time. Records wait no longer for their acknowledgement."""
_SLOW_RECORD_S: Final = 0.02
"""An output is slow if it takes longer than this for a record."""
_LINGER_S: Final = 2.0
"""How long a read without --follow waits for unfinished records. A leader that loads a group's state has none."""
_START_SETTING: Final = "share.auto.offset.reset"
_LIMIT_SETTING: Final = "share.delivery.count.limit"
_OUTCOME_WORDS: Final = {
    ShareOutcome.ACCEPT: "accepted",
    ShareOutcome.REJECT: "rejected",
    ShareOutcome.RELEASE: "released",
}


class ShareChoice(NamedTuple):
    """The group, and how its records are acknowledged."""

    group: str
    releases: bool = False
    rejects: bool = False
    rejects_undecodable: bool = False

    @property
    def outcome(self) -> ShareOutcome:
        """Of the records that were written."""
        return ShareOutcome.RELEASE if self.releases else ShareOutcome.REJECT if self.rejects else ShareOutcome.ACCEPT


class FetchSize:
    """The number of records to ask for. See the module's text."""

    def __init__(self) -> None:
        self.records = 1
        self._quick_records = 0

    def note_output(self, count: int, duration_s: float) -> None:
        record_s = max(duration_s / count, 1e-9)
        self._quick_records = 0 if record_s > _SLOW_RECORD_S else self._quick_records + count
        self.records = max(1, min(self._quick_records, int(_FETCH_WORTH_S / record_s), _MOST_RECORDS))


class ShareReading:
    """One run as a member. Of `options`, the end (`stop`, `idle_s`, `at_most`) and `wants_topic` apply."""

    def __init__(self, session: Session, choice: ShareChoice, topics: Sequence[str], options: ConsumeOptions) -> None:
        self.handled = 0
        """The records that have arrived in the output, or were rejected instead."""
        self.unfinished = 0
        """The group's reported lag when a read without --follow found no more records."""
        self.interrupts = Interrupts(termination=True)
        self._session = session
        self._outcome = choice.outcome
        self._releases_at_end = choice.releases and options.stop is not None
        self._options = options
        is_endless = options.stop is None and options.idle_s is None
        self._consumer = ShareConsumer(
            session.cluster,
            choice.group,
            topics,
            session.timeout_s,
            wants_topic=options.wants_topic,
            is_endless=is_endless,
        )
        self._partitions: list[TopicPartition] = []
        self._output = ConfirmedOutput()
        self._refused = self._unknown = 0
        self._outcomes = Counter[ShareOutcome]()
        """Of the handled records, without the failed acknowledgements."""
        self._waiting: deque[LockedRecord] = deque()
        """The acquired records that have not arrived in the output."""

    def run(self, text_of: RecordText, head: bytes = b"") -> None:
        """Read until the options or a signal end the run. Raises the errors of the consumer and of the output."""
        session, consumer = self._session, self._consumer
        self._partitions = consumer.check(session.deadline)
        notes = self._start_notes()
        if kind := self._output.destination.unconfirmed_kind:
            notes.append(
                f"stdout is a {kind} that does not report what was read: records count as "
                f"{_OUTCOME_WORDS[self._outcome]} once they are written, even if the reader never gets them"
            )
        if self._output.destination.may_be_powershell and self._options.at_most is None:
            notes.append(
                f"in a pipeline of PowerShell, which reads ahead, records count as {_OUTCOME_WORDS[self._outcome]} "
                "before the next command gets them; limit their number with -n"
            )
        self._output.add(head)
        with self.interrupts:
            while self._output.is_busy and not self.interrupts.pending:
                self._output.advance()
            try:
                if self._options.at_most != 0 and not self.interrupts.pending:
                    consumer.heartbeat()
                    for sentence in notes:
                        output.note(sentence)
                    self._read(text_of)
            except (ReaderGone, OutputLost) as error:
                self._explain_early_end(
                    "the output was closed" if isinstance(error, ReaderGone) else "the output failed"
                )
                if isinstance(error, ReaderGone):
                    self.check_acknowledged()
                raise
            finally:
                consumer.close()
            if self._waiting:
                self._explain_early_end("interrupted")

    def check_acknowledged(self) -> None:
        """Raises if records were written whose acknowledgement failed."""
        group = self._consumer.group
        hint = f"run {Command(t'group lag {group}')} to see what the group has not finished"
        if self._refused:
            message = f"{counted(self._refused, 'record')} could not be acknowledged, and may be delivered again"
            if self._refused == self.handled:
                raise OperationFailed(message, hint)
            raise PartialFailure(message, [], hint)
        if self._unknown:
            raise DeadlineExceeded(f"the acknowledgement of {counted(self._unknown, 'record')} got no answer", hint)

    # -- reading -------------------------------------------------------------------------------------------------------

    def _read(self, text_of: RecordText) -> None:
        consumer, at_most = self._consumer, self._options.at_most
        size, quiet_since_s, assigned_s = FetchSize(), time.monotonic(), time.monotonic()
        while not self.interrupts.pending and self.handled != at_most:
            self._output.check_reader()
            left = None if at_most is None else at_most - self.handled
            records = consumer.poll(min(size.records, left or size.records))[:left]
            began_s = time.monotonic()
            if records:
                self._write(records, text_of)
                size.note_output(len(records), time.monotonic() - began_s)
            elif consumer.empty_rounds:
                size = FetchSize()
            if consumer.assignment:
                assigned_s = time.monotonic()
            elif began_s - assigned_s > self._session.timeout_s:
                self._check_unassigned()
            if not consumer.empty_rounds:
                quiet_since_s = time.monotonic()
            elif self._has_ended(began_s - quiet_since_s):
                return

    def _check_unassigned(self) -> None:
        group = self._consumer.group
        if self._options.stop is not None or self._options.idle_s is not None:
            raise OperationFailed(
                f"share group {group} assigned no partition to this member within {self._session.timeout_s:g} s",
                f"run {Command(t'group members {group}')} to see the assignments, or add --follow to wait",
            )
        self._session.cluster.warn_operator(f"share group {group} has assigned no partition to this member; waiting")

    def _has_ended(self, quiet_s: float) -> bool:
        """Whether the read ends, now that the leaders have had no record for `quiet_s`."""
        if self._options.stop is None:
            return self._options.idle_s is not None and quiet_s >= self._options.idle_s
        starts = self._start_offsets() or {}
        lags = [starts[partition].lag if partition in starts else None for partition in self._partitions]
        self.unfinished = max(0, sum(filter(None, lags)) - (self.handled if self._releases_at_end else 0))
        if None not in lags and not self.unfinished:
            return True
        self._consumer.heartbeat()
        return quiet_s >= _LINGER_S and self._consumer.empty_rounds > 0

    def _write(self, records: list[LockedRecord], text_of: RecordText) -> None:
        """Acknowledge what arrives, also if the output fails or a record cannot be turned into text."""
        waiting = self._waiting = deque(records)
        outcomes: deque[ShareOutcome] = deque()
        arrived: list[tuple[LockedRecord, ShareOutcome]] = []
        failure = None
        for locked in records:
            try:
                data = text_of(locked)
            except LogctlError as error:
                failure = error
                break
            outcomes.append(ShareOutcome.REJECT if data is None else self._outcome)
            self._output.add(data or b"")
        due = Deadline(_FETCH_WORTH_S)
        try:
            while self._output.is_busy and not self.interrupts.pending:
                if self._output.advance():
                    arrived.append((waiting.popleft(), outcomes.popleft()))
                if due.expired:
                    self._acknowledge(arrived)
                    due.renew()
                for failed in self._consumer.keep_alive():
                    sentence = f"{partition_text(failed.partition)}: the locks were not renewed: {failed.error.message}"
                    self._session.cluster.warn_operator(sentence)
        finally:
            self._acknowledge(arrived)
        if failure is not None:
            raise failure

    def _acknowledge(self, arrived: list[tuple[LockedRecord, ShareOutcome]]) -> None:
        """Empties `arrived`. Raises AccessDenied."""
        outcomes, arrived[:] = arrived[:], []
        self.handled += len(outcomes)
        self._outcomes.update(outcome for _, outcome in outcomes)
        if self._releases_at_end:
            outcomes = [(locked, outcome) for locked, outcome in outcomes if outcome is not ShareOutcome.RELEASE]
        for failed in self._consumer.acknowledge(outcomes):
            places = {(failed.partition, offset) for offset in failed.offsets}
            self._outcomes.subtract(
                outcome for locked, outcome in outcomes if (locked.partition, locked.record.offset) in places
            )
            if isinstance(failed.error, DeadlineExceeded):
                self._unknown += len(failed.offsets)
            else:
                self._refused += len(failed.offsets)
            sentence = f"{_records_text(failed)}: written, but not acknowledged: {failed.error.message}"
            if isinstance(failed.error, AccessDenied):
                raise AccessDenied(sentence, failed.error.hint)
            self._session.front_end.warn(sentence)

    def _explain_early_end(self, cause: str) -> None:
        """Say what became of the acquired records. Closing the consumer releases the waiting records."""
        limit = self._setting(_LIMIT_SETTING) if self._waiting else None
        exhausted = [locked for locked in self._waiting if limit and locked.delivery_count >= int(limit)]
        returning = [locked for locked in self._waiting if not limit or locked.delivery_count < int(limit)]
        counts = self._outcomes + Counter({ShareOutcome.RELEASE: len(returning)})
        totals = [
            f"{counted(counts[outcome], 'record')} {word}"
            for outcome, word in _OUTCOME_WORDS.items()
            if counts[outcome] or outcome is self._outcome
        ]
        if exhausted:
            totals.append(f"{counted(len(exhausted), 'record')} at the delivery limit")
        output.note(f"{cause}: {', '.join(totals)}")
        if exhausted:
            self._session.front_end.warn(
                f"unread after delivery {limit} of {limit}, and {self._exhausted_fate()}: {_places_text(exhausted)}"
            )
        if returning:
            used = max(locked.delivery_count for locked in returning)
            fate = "comes again" if limit else f"comes again unless that was its last by {_LIMIT_SETTING}"
            output.note(
                f"each released record has used a delivery (the most used: {used}{f' of {limit}' if limit else ''}), "
                f"and {fate}: {_places_text(returning)}"
            )
        if self._waiting:
            output.note("hint: -n acquires only that number of records")

    def _exhausted_fate(self) -> str:
        """Return what the group does with a record that is released at its delivery limit."""
        session, group = self._session, self._consumer.group
        if not (topic := self._setting(TOPIC_SETTING)):
            return "archived, so never delivered again"
        checked = dead_letter_topics(session.cluster, [group], Deadline(session.timeout_s)).get(group)
        if checked and checked.fault:
            return f"archived without a dead letter, because {checked.explained()[0]}"
        return f"passed to dead-letter topic {topic}"

    # -- where the group stands ----------------------------------------------------------------------------------------

    def _start_offsets(self) -> dict[TopicPartition, StartOffset] | None:
        """Returns None if the cluster does not report them."""
        consumer, failures = self._consumer, dict[str, LogctlError]()
        with suppress(LogctlError):
            deadline = Deadline(self._session.timeout_s)
            return fetch_start_offsets(consumer.coordinators, [consumer.group], failures, deadline).get(consumer.group)
        return None

    def _setting(self, name: str) -> str | None:
        """Returns a setting of the group, or None: a member needs no right to read the settings."""
        with suppress(LogctlError, ValueError):
            entity, deadline = Entity("group", self._consumer.group), Deadline(self._session.timeout_s)
            [setting] = describe_settings(self._session.cluster, entity, deadline, [name])
            return setting.value
        return None

    def _start_notes(self) -> list[str]:
        """Returns what to say if the group may pass over records, because it begins to read a partition at its end.

        Apache Kafka stores a start offset only with the first acknowledgement. Until then the group starts at the end
        again whenever it has been without members, so an empty partition needs the note too."""
        starts = self._start_offsets()
        if starts is None:
            return []
        new: dict[str, list[str]] = {}
        for topic, number in self._partitions:
            if (topic, number) not in starts or starts[topic, number].offset < 0:
                new.setdefault(topic, []).append(str(number))
        if not new or (start := self._setting(_START_SETTING)) not in ("latest", None):
            return []
        counts, group = Counter(topic for topic, _ in self._partitions), self._consumer.group
        places = [name if len(new[name]) == counts[name] else f"{name}:{','.join(new[name])}" for name in sorted(new)]
        unless = "" if start else f", unless its {_START_SETTING} says otherwise"
        topics = [word for place in places for word in ("--topic", place)]
        reset = Command(t"group reset {group} {topics} --to-earliest")
        return [
            f"share group {group} has no start offset in {', '.join(places)}, and starts after the last record"
            f"{unless}; on Apache Kafka every run starts there again, until a record is acknowledged",
            (
                f"hint: to skip no record, stop the members and run {reset}; before a group's first read, "
                f"{Command(t'config set --group GROUP {_START_SETTING}=earliest')} does the same"
            ),
        ]


def _places_text(records: Sequence[LockedRecord]) -> str:
    """Return 'jobs:0 offsets 3-5, 9; jobs:1 offset 2'."""
    runs: dict[TopicPartition, list[list[int]]] = {}
    for partition, offset in sorted((locked.partition, locked.record.offset) for locked in records):
        if (of_partition := runs.setdefault(partition, [])) and of_partition[-1][-1] == offset - 1:
            of_partition[-1].append(offset)
        else:
            of_partition.append([offset])
    return "; ".join(
        f"{topic}:{number} offset{'s' * (sum(map(len, of_partition)) > 1)} "
        + ", ".join(f"{run[0]}-{run[-1]}" if run[1:] else str(run[0]) for run in of_partition)
        for (topic, number), of_partition in runs.items()
    )


def _records_text(failed: FailedAcknowledgement) -> str:
    first, last = failed.offsets[0], failed.offsets[-1]
    offsets = f"offset {first}" if first == last else f"{len(failed.offsets)} records from offset {first} to {last}"
    return f"{partition_text(failed.partition)}, {offsets}"


def consume_shared(session: Session, choice: ShareChoice, read: PreparedRead, printed: Printed) -> int | None:
    """Run `record consume --share-group`, and return the exit code."""
    topics, options, decoding = read.topics.names, read.options, read.decoding
    if choice.rejects_undecodable and not (decoding and any(map(decoding.selection.reading.decodes, topics))):
        raise UsageError("--reject-undecodable has nothing to decode", "add --decode, --schema-file or --value-format")
    check_stdout_open(choice.group)
    reading = ShareReading(permit_group_read(session, choice.group, permit).renewed(), choice, topics, options)
    awaits_masked = printed.is_export

    def text_of(locked: LockedRecord) -> bytes | None:
        nonlocal awaits_masked
        record = locked.record
        if decoding is not None:
            record = decoding.selection.prepared(locked.partition[0], record)
            for warning in decoding.warnings(Delivered(*locked.partition, [record])):
                output.warn(warning)
        if choice.rejects_undecodable and any(isinstance(data, Undecodable) for data in (record.key, record.value)):
            return None
        if awaits_masked and isinstance(record, MaskedRecord):
            awaits_masked = False
            output.warn(MASKED_EXPORT)
        return printed.write(*locked.partition, [CountedRecord.of(record, locked.delivery_count)])

    reading.run(text_of, printed.head)
    if reading.interrupts.pending:
        return Exit.INTERRUPTED
    reading.check_acknowledged()
    if decoding is not None:
        decoding.finish()
    if options.stop is not None and reading.handled != options.at_most:
        _explain_end(reading, choice.group, options.at_most)
    return None


def _explain_end(reading: ShareReading, group: str, at_most: int | None) -> None:
    if reading.unfinished:
        output.note(
            f"share group {group} has {counted(reading.unfinished, 'unfinished record')} that this member cannot "
            "acquire now: add --follow to wait"
        )
    elif at_most is not None:
        output.note(
            f"read {counted(reading.handled, 'record')} of {at_most:,} requested: add --follow to wait for more"
        )
