"""`mirror verify`: compares the partitions of a mirror one after the other, and sums up the results.

The positions are read first and the logs afterwards, so the mirror may run meanwhile. --timeout limits each wait
without progress, and not the whole comparison.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from typing import Final, NamedTuple, get_args

from logctl.admin.contexts.session import Session
from logctl.admin.listings.listing import ReadOutcome, View
from logctl.admin.wording import counted
from logctl.client.deadline import Deadline
from logctl.client.positions import Range, TopicPartition, by_topic, ranges
from logctl.client.routing import Cluster, refusal
from logctl.common.errors import Cancelled, LogctlError, OperationFailed, Unreachable
from logctl.common.patterns import matches, require_matches
from logctl.services.mirror.admin.finding import FoundMirror, find_mirror, open_source
from logctl.services.mirror.admin.partition_progress import known_partitions
from logctl.services.mirror.admin.verify_comparison import ComparisonCounts, compare_partition
from logctl.services.mirror.admin.verify_fetching import FetchedLog
from logctl.services.mirror.admin.verify_listing import VERIFIED_COPIES, CopyVerdict, VerifiedCopy, not_compared
from logctl.services.mirror.admin.verify_spans import CopyMaps, MappedCopy
from logctl.services.mirror.model.selection import is_selected
from logctl.wire import errors

_VERDICTS: Final = get_args(CopyVerdict)
_NO_TOPIC_ID: Final = bytes(16)


def verify_mirror(
    session: Session, name: str | None, source: str | None, patterns: Sequence[str], *, by_partition: bool, strict: bool
) -> View:
    mirror = find_mirror(session, name)
    with open_source(session, mirror.definition, source) as opened, session.front_end.progress() as show:
        maps = CopyMaps(opened.cluster, session.cluster, mirror.definition, session.deadline)
        topics = by_topic(_partitions(opened, mirror, maps, patterns))
        verifier = _MirrorVerifier(opened.cluster, session, mirror, maps, show, sum(map(len, topics.values())))
        rows = [verifier.verify_topic(topic, numbers) for topic, numbers in topics.items()]
    session.deadline.renew()
    items = [row for topic in rows for row in topic] if by_partition else list(map(_summed, rows))
    view = VERIFIED_COPIES.view(items, verifier.failures)
    return view._replace(outcome=_outcome(items, strict), empty=f"mirror {mirror.name} has no topics")


def _partitions(source: Session, mirror: FoundMirror, maps: CopyMaps, patterns: Sequence[str]) -> list[TopicPartition]:
    """With the partitions that the mirror should copy, but has not begun. Raises for a pattern without a match."""
    found = known_partitions(mirror, maps.positions())
    if not mirror.control.phase.is_failed_over:
        for topic in source.cluster.refresh(source.deadline, None).topics:
            if not topic.is_internal and is_selected(mirror.definition, topic.name):
                found.update((topic.name, number) for number in range(len(topic.partitions)))
    topics = {topic for topic, _ in found}
    hint = f"list the mirror's topics with `logctl mirror status {mirror.name}`"
    for sentence in require_matches(patterns, topics, f"topic of mirror {mirror.name}", hint=hint):
        source.cluster.warn_operator(sentence)
    return sorted(partition for partition in found if not patterns or matches(partition[0], patterns))


def _outcome(items: Sequence[VerifiedCopy], strict: bool) -> ReadOutcome:
    verdicts = {item["verdict"] for item in items}
    if "differs" in verdicts or (strict and (verdicts != {"equal"} or any(item["lag"] for item in items))):
        return "failed"
    return "pending" if "incomplete" in verdicts and "unknown" not in verdicts else "ok"


class _HeldTopic(NamedTuple):
    """A topic on one side, with the log start and the last stable offset of each partition that it has."""

    side: str
    cluster: Cluster
    name: str
    topic_id: bytes
    held: dict[TopicPartition, Range]

    def check(self, number: int, copied_id: bytes) -> None:
        """Raises OperationFailed unless the partition is the one that the offset map describes."""
        if _NO_TOPIC_ID not in (copied_id, self.topic_id) and copied_id != self.topic_id:
            raise OperationFailed(
                f"topic {self.name} was deleted and created again on the {self.side} cluster",
                "run `logctl mirror status` to see the state of the mirrored topics",
            )
        if (self.name, number) not in self.held:
            raise OperationFailed(f"topic {self.name} has no partition {number} on the {self.side} cluster")


def _held_topic(side: str, cluster: Cluster, name: str, deadline: Deadline) -> _HeldTopic:
    [found] = cluster.refresh(deadline, (name,)).topics
    if found.error_code == errors.UNKNOWN_TOPIC_OR_PARTITION:
        hint = "run `logctl mirror status` to see the state of the mirrored topics"
        raise OperationFailed(f"topic {name} does not exist on the {side} cluster", hint)
    if found.error_code:
        raise refusal(f"topic {name} on the {side} cluster", found.error_code)
    held = ranges(cluster, [(name, number) for number in range(len(found.partitions))], True, deadline)
    return _HeldTopic(side, cluster, name, found.topic_id, held)


class _MirrorVerifier:
    """An error concerns one partition. Once a cluster is unreachable, no further partition is tried."""

    def __init__(
        self,
        source: Cluster,
        session: Session,
        mirror: FoundMirror,
        maps: CopyMaps,
        show: Callable[[str], None],
        partitions: int,
    ) -> None:
        self.failures: dict[str, LogctlError] = {}
        self._source, self._session, self._mirror, self._maps, self._show = source, session, mirror, maps, show
        self._partitions, self._begun = partitions, 0
        self._unreachable: Unreachable | None = None

    def verify_topic(self, topic: str, numbers: Sequence[int]) -> list[VerifiedCopy]:
        target_topic = self._mirror.definition.target_topic(topic)
        try:
            if self._unreachable is not None:
                raise self._unreachable
            copies = {number: self._maps.of((topic, number)) for number in numbers}
            source = target = _held_topic("source", self._source, topic, self._deadline())
            if any(copies.values()):
                target = _held_topic("target", self._session.cluster, target_topic, self._deadline())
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
        partition = source.name, number
        source.check(number, _NO_TOPIC_ID if copy is None else copy.position.source_topic_id)
        first, end = source.held[partition]
        if copy is None:
            row = self._row(partition, ComparisonCounts(), end - first)
            if end > first and row["verdict"] == "equal":
                row["verdict"], row["problem"] = "incomplete", "the mirror has copied no record to the target cluster"
            return row
        target.check(number, copy.position.target_topic_id)

        def report(offset: int) -> None:
            if self._session.deadline.cancelled:
                raise Cancelled("the verification of the mirrored records was stopped")
            share = min(1.0, max(0, offset - first) / max(1, copy.span.source_end - first))
            self._show(f"partition {self._begun:,} of {self._partitions:,}: {source.name}:{number}, {share:.0%}")

        report(first)
        counts = compare_partition(
            self._log(source, number, report),
            self._log(target, number, lambda offset: None),
            copy.runs,
            copy.span,
            has_other_writers=self._mirror.control.phase.is_failed_over,
        )
        return self._row(partition, counts, max(0, end - copy.span.source_end), copy.position.skipped)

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
        row = self._row(partition, ComparisonCounts(), None)
        row["verdict"], row["problem"] = "unknown", error.message
        return row

    def _row(self, place: TopicPartition, counts: ComparisonCounts, lag: int | None, skipped: int = 0) -> VerifiedCopy:
        row: VerifiedCopy = {
            "name": f"{place[0]}-{place[1]}",
            "mirror": self._mirror.name,
            "topic": place[0],
            "target_topic": self._mirror.definition.target_topic(place[0]),
            "partition": place[1],
            "verdict": "equal",
            "equal": counts.equal,
            "different": counts.different,
            "expired": counts.expired,
            "compacted": counts.compacted,
            "unmapped": counts.unmapped,
            "lag": lag,
            "skipped": skipped,
            "first_difference": None,
            "problem": None,
        }
        control = self._mirror.control
        status = None if control.phase.is_failed_over else control.partitions.get(place)
        if (found := counts.first_difference) is not None:
            row["verdict"], row["problem"] = "differs", found.sentence
            if skipped and found.kind == "missing":  # the map does not show which offsets were given up
                row["problem"] = (
                    f"{found.sentence}; the cause may be the {counted(skipped, 'offset')} skipped by `mirror resume`"
                )
            row["first_difference"] = {
                "kind": found.kind,
                "partition": place[1],
                "source_offset": found.source_offset,
                "target_offset": found.target_offset,
                "fields": list(found.fields),
            }
        elif status is not None and status.stop is not None:
            row["verdict"], row["problem"] = "incomplete", f"copying has stopped: {status.stop.problem}"
        elif not_compared(row) or skipped:
            row["verdict"], row["problem"] = "partly-compared", _reasons(row)
        return row


def _reasons(row: VerifiedCopy) -> str:
    reasons = [
        (row["expired"], "record", "not compared: removed by retention from the source or the target"),
        (row["compacted"], "record", "not compared: removed by compaction from the source or the target"),
        (row["unmapped"], "record", "not compared: too old for the mirror to match source and target offsets"),
        (row["skipped"], "source offset", "never copied: skipped by `mirror resume`"),
    ]
    return "; ".join(f"{counted(number, noun)} {reason}" for number, noun, reason in reasons if number)


def _summed(rows: Sequence[VerifiedCopy]) -> VerifiedCopy:
    """The row of a topic, with the problem of its worst partition."""
    total = min(rows, key=lambda row: _VERDICTS.index(row["verdict"])).copy()
    for field in ("equal", "different", "expired", "compacted", "unmapped", "skipped"):
        total[field] = sum(row[field] for row in rows)
    lags = [row["lag"] for row in rows]
    total["lag"] = None if None in lags else sum(lag or 0 for lag in lags)
    if total["verdict"] == "partly-compared":
        total["problem"] = _reasons(total)
    elif total["problem"] is not None:
        total["problem"] = f"partition {total['partition']}: {total['problem']}"
    total["name"], total["partition"] = total["topic"], None
    return total
