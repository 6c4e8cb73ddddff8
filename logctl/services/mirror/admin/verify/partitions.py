"""Compares the partitions of a mirror one after the other, and makes a row of each."""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from contextlib import suppress
from typing import TYPE_CHECKING, Final, NamedTuple

from logctl.admin.contexts.session import Session
from logctl.admin.listings.wording import counted
from logctl.client.admin.repartitions import purged_partitions
from logctl.client.deadline import Deadline
from logctl.client.positions import Range, TopicPartition, ranges
from logctl.client.routing import Cluster, refusal
from logctl.common.advice import Command
from logctl.common.errors import Cancelled, LogctlError, NotFound, OperationFailed, Unreachable
from logctl.services.mirror.admin.finding import FoundMirror
from logctl.services.mirror.admin.partition_progress import LogBounds
from logctl.services.mirror.admin.verify.comparison import ComparisonCounts, compare_partition
from logctl.services.mirror.admin.verify.differences import RecordDifference
from logctl.services.mirror.admin.verify.fetching import FetchedLog
from logctl.services.mirror.admin.verify.groups import MissingOffset
from logctl.services.mirror.admin.verify.listing import CopyVerdict, VerifiedCopy
from logctl.services.mirror.admin.verify.spans import CopyMaps, MappedCopy
from logctl.services.mirror.admin.verify.tails import CopiedBack, ForeignRecords, first_record, tail_records
from logctl.services.mirror.admin.verify.verdict import uncompared_reasons, worst
from logctl.services.mirror.admin.verify.waiting import is_copying
from logctl.wire import errors

if TYPE_CHECKING:
    from logctl.services.mirror.admin.record_schemas import SchemaIdCheck

_NO_TOPIC_ID: Final = bytes(16)


class VerifiedMirror(NamedTuple):
    """What was read before the comparison. `bounds`: the source's logs when the verification began.
    `schema_ids`: None without --schemas, or why the registries could not be compared."""

    mirror: FoundMirror
    maps: CopyMaps
    bounds: Mapping[TopicPartition, LogBounds]
    copied_back: CopiedBack
    missing_offsets: Mapping[TopicPartition, Sequence[MissingOffset]]
    schema_ids: SchemaIdCheck | LogctlError | None = None


class _HeldTopic(NamedTuple):
    """A topic on one side, with the log start and the last stable offset of each partition that it has."""

    side: str
    cluster: Cluster
    name: str
    topic_id: bytes
    held: dict[TopicPartition, Range]

    def check(self, number: int, copied_id: bytes) -> None:
        """Raises OperationFailed unless the partition is the one that the offset map describes."""
        hint = f"run {Command('mirror status')} to see the state of the mirrored topics"
        if not self.held:
            raise NotFound(f"topic {self.name} does not exist on the {self.side} cluster", hint)
        if _NO_TOPIC_ID not in (copied_id, self.topic_id) and copied_id != self.topic_id:
            raise OperationFailed(f"topic {self.name} was deleted and created again on the {self.side} cluster", hint)
        if (self.name, number) not in self.held:
            raise OperationFailed(f"topic {self.name} has no partition {number} on the {self.side} cluster")


def _held_topic(side: str, cluster: Cluster, name: str, deadline: Deadline) -> _HeldTopic:
    """A topic that does not exist has no partitions."""
    [found] = cluster.refresh(deadline, (name,)).topics
    if found.error_code == errors.UNKNOWN_TOPIC_OR_PARTITION:
        return _HeldTopic(side, cluster, name, _NO_TOPIC_ID, {})
    if found.error_code:
        raise refusal(f"topic {name} on the {side} cluster", found.error_code)
    held = ranges(cluster, [(name, number) for number in range(len(found.partitions))], True, deadline)
    return _HeldTopic(side, cluster, name, found.topic_id, held)


def empty_row(mirror: FoundMirror, topic: str, number: int | None) -> VerifiedCopy:
    """Return the row of a partition, or of a whole topic, of which nothing was compared."""
    return {
        "name": topic if number is None else f"{topic}-{number}",
        "mirror": mirror.name,
        "topic": topic,
        "target_topic": mirror.definition.target_topic(topic),
        "partition": number,
        "verdict": "equal",
        "equal": 0,
        "different": 0,
        "expired": 0,
        "expired_on_target": 0,
        "compacted": 0,
        "unmapped": 0,
        "lag": None,
        "skipped": 0,
        "first_difference": None,
        "unmoved_groups": [],
        "problem": None,
    }


def lower(row: VerifiedCopy, verdict: CopyVerdict, problem: str) -> VerifiedCopy:
    """Give the row the verdict with its problem, unless the row's verdict is as bad."""
    if worst([row["verdict"], verdict]) != row["verdict"]:
        row["verdict"], row["problem"] = verdict, problem
    return row


def _add_difference(row: VerifiedCopy, number: int, difference: RecordDifference, records: int, problem: str) -> None:
    row["different"] += records
    row["first_difference"] = row["first_difference"] or {
        "kind": difference.kind,
        "partition": number,
        "source_offset": difference.source_offset,
        "target_offset": difference.target_offset,
        "fields": list(difference.fields),
    }
    lower(row, "differs", problem)


def _add_counts(row: VerifiedCopy, number: int, counts: ComparisonCounts, skipped: int) -> None:
    row["equal"], row["compacted"], row["unmapped"] = counts.equal, counts.compacted, counts.unmapped
    row["expired"], row["expired_on_target"], row["skipped"] = counts.expired, counts.expired_on_target, skipped
    if (difference := counts.first_difference) is not None:
        problem = difference.sentence
        if skipped and difference.kind == "missing":  # the map does not show which offsets were given up
            problem += f"; the cause may be the {counted(skipped, 'offset')} skipped by `mirror resume`"
        _add_difference(row, number, difference, counts.different, problem)
    elif reasons := uncompared_reasons(row):
        lower(row, "partly-compared", reasons)


class PartitionVerifier:
    """An error concerns one partition. Once a cluster is unreachable, no further partition is tried."""

    def __init__(
        self, source: Cluster, session: Session, verified: VerifiedMirror, show: Callable[[str], None], partitions: int
    ) -> None:
        self.failures: dict[str, LogctlError] = {}
        self._source, self._session, self._verified, self._show = source, session, verified, show
        self._mirror = verified.mirror
        self._is_failed_over = verified.mirror.control.phase.is_failed_over
        self._is_copying = is_copying(verified.mirror.control)
        self._foreign = ForeignRecords(session.cluster, verified.mirror.definition)
        self._partitions, self._begun = partitions, 0
        self._unreachable: Unreachable | None = None
        self._purged: set[TopicPartition] = set()
        with suppress(LogctlError):  # the check of the groups reports a coordinator that fails
            firsts = {partition: bounds.first for partition, bounds in verified.bounds.items()}
            self._purged = purged_partitions(source, firsts, self._deadline())

    def verify_topic(self, topic: str, numbers: Sequence[int]) -> list[VerifiedCopy]:
        target_topic = self._mirror.definition.target_topic(topic)
        try:
            if self._unreachable is not None:
                raise self._unreachable
            copies = {number: self._verified.maps.of((topic, number)) for number in numbers}
            source = _held_topic("source", self._source, topic, self._deadline())
            source.check(0, _NO_TOPIC_ID)
            target = _held_topic("target", self._session.cluster, target_topic, self._deadline())
            if any(copies.values()):
                target.check(0, _NO_TOPIC_ID)
        except LogctlError as error:
            self._begun += len(numbers)
            return [self._failed((topic, number), topic, error) for number in numbers]
        rows = []
        for number, copy in copies.items():
            self._begun += 1
            try:
                rows.append(self._verify_partition(source, target, number, copy))
            except LogctlError as error:
                rows.append(self._failed((topic, number), f"{topic}-{number}", error))
        return rows

    def _deadline(self) -> Deadline:
        return self._session.deadline.at_least(self._session.timeout_s)

    def _verify_partition(
        self, source: _HeldTopic, target: _HeldTopic, number: int, copy: MappedCopy | None
    ) -> VerifiedCopy:
        if self._unreachable is not None:
            raise self._unreachable
        partition, row = (source.name, number), empty_row(self._mirror, source.name, number)
        source.check(number, _NO_TOPIC_ID if copy is None else copy.position.source_topic_id)
        first, end = source.held[partition]
        copied = (first, 0) if copy is None else (copy.span.source_end, copy.span.target_end)
        row["lag"] = max(0, end - copied[0])

        def report(offset: int) -> None:
            if self._session.deadline.cancelled:
                raise Cancelled("the verification of the mirrored records was stopped")
            share = min(1.0, max(0, offset - first) / max(1, copied[0] - first))
            self._show(f"partition {self._begun:,} of {self._partitions:,}: {source.name}:{number}, {share:.0%}")

        report(first)
        originals = self._log(source, number, report)
        copies = self._log(target, number, lambda offset: None) if (target.name, number) in target.held else None
        if copy is not None:
            target.check(number, copy.position.target_topic_id)
            assert copies is not None
            counts = compare_partition(originals, copies, copy.runs, copy.span, has_other_writers=self._is_failed_over)
            _add_counts(row, number, counts, copy.position.skipped)
            self._check_schema_ids(row, copies, copy.span.target_end, lambda: report(copied[0]))
        if not self._is_failed_over and (stop := self._mirror.control.stop_of(partition)) is not None:
            lower(row, "incomplete", f"copying has stopped: {stop.problem}")
        else:
            self._check_source_tail(row, originals, copy, copied)
            if not self._is_failed_over:
                self._check_target_tail(row, partition, copies, copied)
        for missing in self._verified.missing_offsets.get(partition, ()):
            row["unmoved_groups"].append(missing.group)
            lower(row, "incomplete", missing.problem)
        if partition in self._purged and row["problem"] is None:
            row["problem"] = f"offsets before {first} not compared: Kafka Streams has processed and purged them"
        return row

    def _check_schema_ids(self, row: VerifiedCopy, log: FetchedLog, end: int, on_turn: Callable[[], None]) -> None:
        check, span = self._verified.schema_ids, (log.held.first, min(end, log.held.end))
        if isinstance(check, LogctlError):
            lower(row, "partly-compared", f"the records' schema ids are not checked: {check.message}")
        elif check is not None:
            unresolved = check.of_partition(log.cluster, log.partition, span, row["topic"], log.timeout_s, on_turn)
            if sentences := unresolved.sentences():
                verdict: CopyVerdict = "differs" if unresolved.different else "incomplete"
                lower(row, verdict, f"copied records cannot be decoded: {'; '.join(sentences)}")

    def _check_source_tail(
        self, row: VerifiedCopy, log: FetchedLog, copy: MappedCopy | None, copied: tuple[int, int]
    ) -> None:
        """Records that have arrived since the verification began count only as lag."""
        partition, start = log.partition, copied[0]
        bounds = self._verified.bounds.get(partition) or LogBounds(_NO_TOPIC_ID, *log.held, log.held.end)
        end = self._verified.copied_back.own_end(partition, bounds.stable)
        if self._is_failed_over and (tail := tail_records(log, start, end)) is not None:
            problem = (
                f"the source has {counted(tail.records, 'record')} from offset {tail.first_offset} on that the mirror "
                "did not copy: they were written after the failover, or given up by it"
            )
            difference = RecordDifference("missing", tail.first_offset, copied[1])
            _add_difference(row, partition[1], difference, tail.records, problem)
        elif not self._is_failed_over and (offset := first_record(log, start, end)) is not None:
            problem = f"the source's records from offset {offset} on are not copied yet"
            problem += "" if self._is_copying else ", and no instance of the mirror is copying"
            lower(row, "incomplete", problem if copy else "the mirror has copied no record to the target cluster")
        if start < min(bounds.first, end) and not bounds.is_purged:
            problem = f"the source deleted offsets {start} to {bounds.first - 1} before they were copied"
            lower(row, "incomplete", problem)
        if max(start, bounds.stable) < self._verified.copied_back.own_end(partition, bounds.end):
            problem = f"an open transaction on the source holds back the records from offset {bounds.stable} on"
            lower(row, "partly-compared" if self._is_copying else "incomplete", problem)

    def _check_target_tail(
        self, row: VerifiedCopy, partition: TopicPartition, log: FetchedLog | None, copied: tuple[int, int]
    ) -> None:
        if log is None:
            lower(row, "incomplete", "the partition does not exist on the target cluster")
            return
        offset = self._foreign.first_foreign(partition, log, Range(copied[1], log.held.end), self._deadline())
        if offset is not None:
            problem = f"the target has records from offset {offset} on that the mirror did not write"
            tail = tail_records(log, offset, log.held.end)
            difference = RecordDifference("extra", copied[0], offset)
            _add_difference(row, partition[1], difference, tail.records if tail else 1, problem)

    def _log(self, topic: _HeldTopic, number: int, on_fetch: Callable[[int], None]) -> FetchedLog:
        place = topic.name, number
        return FetchedLog(topic.cluster, place, topic.side, topic.held[place], self._session.timeout_s, on_fetch)

    def _failed(self, partition: TopicPartition, name: str, error: LogctlError) -> VerifiedCopy:
        if isinstance(error, Cancelled):
            raise error
        if error is not self._unreachable:
            self.failures[name] = error
        if isinstance(error, Unreachable):
            self._unreachable = error
        return lower(empty_row(self._mirror, *partition), "unknown", error.message)
