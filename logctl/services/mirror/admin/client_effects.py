"""How the markers in a copy change other clients' searches by time: `mirror verify` and `mirror failover`.

Theory of operation
-------------------
Releases up to 0.8.0 wrote copies in transactions. Their markers lie in the gaps that the offset map leaves on the
target, and bear the time of the copy.

A search by time lands early where the target answers with an offset in a gap, and the source with a later record. Both
answers grow with the time. Between two times, the difference is therefore at most the source's later answer minus the
target's earlier answer. Each round halves the interval with the largest such limit, in all partitions at once.
"""

from __future__ import annotations

from collections.abc import Collection, Iterator, Mapping
from itertools import pairwise
from typing import Final, NamedTuple

from logctl.admin.changes.consequence import Consequence, unknown, warning
from logctl.admin.changes.operation import Plan
from logctl.admin.contexts.session import Session
from logctl.admin.listings.wording import counted, join_names
from logctl.admin.records.sample import Span, glance
from logctl.client.admin.partition_offsets import spots_at
from logctl.client.deadline import Deadline, now_ms
from logctl.client.positions import Range, TopicPartition, list_offsets, ranges
from logctl.client.routing import Cluster
from logctl.common.advice import Command
from logctl.common.errors import LogctlError
from logctl.services.mirror.admin.finding import kept_source, read_mirror
from logctl.services.mirror.model.definition import MirrorDefinition
from logctl.services.mirror.model.offset_map import Accuracy, OffsetTranslator
from logctl.services.mirror.model.progress import CopyPosition
from logctl.wire.primitives import ZERO_UUID

_ROUNDS: Final = 16
_TOPICS_NAMED: Final = 5


def failover_consequences(plan: Plan, session: Session) -> Iterator[Consequence]:
    """Yield the effects on the clients that a failover sends to the target."""
    for step in plan.steps:
        if step.action == "mirror.move_groups":
            definition = read_mirror(session.cluster, step.arguments["mirror"], session.deadline).definition
            is_lost = step.arguments["source_lost"]
            source = None if is_lost else kept_source(session, definition, step.arguments["source"]).cluster
            yield from client_effects(source, session.cluster, definition, None, session.deadline)


def client_effects(
    source: Cluster | None,
    target: Cluster,
    definition: MirrorDefinition,
    topics: Collection[str] | None,
    deadline: Deadline,
) -> Iterator[Consequence]:
    """Yield the effects in the copies of these source topics, or of all. `source` is None for a lost source. What
    cannot be measured before the deadline is named as unknown."""
    if topics is not None and not topics:
        return
    try:
        copies = _Copies(target, definition, topics, deadline)
        yield from _time_effect(copies, source, deadline)
    except LogctlError as error:
        yield unknown(f"the copies' searches by time were not compared with the source's: {error.message}")


class _Copy(NamedTuple):
    """A partition of the target, with its last stable offset as the end of `held`."""

    source_partition: TopicPartition
    position: CopyPosition
    held: Range


class _Copies:
    """The target's partitions that the offset map describes."""

    def __init__(
        self, target: Cluster, definition: MirrorDefinition, topics: Collection[str] | None, deadline: Deadline
    ) -> None:
        self.target, self.translator = target, OffsetTranslator(target, definition.name)
        self.translator.refresh(deadline)
        positions = {
            (definition.target_topic(topic), number): ((topic, number), position)
            for (topic, number), position in self.translator.positions().items()
            if topics is None or topic in topics
        }
        topic_ids = {partition: position.target_topic_id for partition, (_, position) in positions.items()}
        held = ranges(target, _existing(target, topic_ids, deadline), True, deadline)
        self.partitions = {key: _Copy(*positions[key], span) for key, span in held.items() if span.first < span.end}

    def gaps(self, copy: _Copy) -> Iterator[Range]:
        """Yield the offsets before, between and after the copied records, in order. A gap may be empty."""
        start = copy.held.first
        for run in self.translator.runs(copy.source_partition):
            if run.target_offset + run.length > start:
                yield Range(start, max(start, run.target_offset))
                start = run.target_offset + run.length
        yield Range(start, max(start, copy.held.end))


def _existing(cluster: Cluster, topic_ids: Mapping[TopicPartition, bytes], deadline: Deadline) -> list[TopicPartition]:
    """Return the partitions whose topics were neither deleted nor created again."""
    topics = cluster.refresh(deadline, sorted({topic for topic, _ in topic_ids})).topics
    present = {(topic.name, entry.partition_index): topic.topic_id for topic in topics for entry in topic.partitions}
    return [
        partition
        for partition, topic_id in topic_ids.items()
        if partition in present and (present[partition] == topic_id or ZERO_UUID in (present[partition], topic_id))
    ]


def _by_size(counts: Mapping[str, int]) -> dict[str, int]:
    return dict(sorted(counts.items(), key=lambda entry: (-entry[1], entry[0])))


def _topics_text(topics: Collection[str]) -> str:
    return f"topic{'s' * (len(topics) > 1)} {join_names(topics, _TOPICS_NAMED)}"


class _Answers(NamedTuple):
    """Where both clusters land for a time, as source offsets. `early`: by how many records the target is early."""

    target: int
    source: int
    early: int


def _time_effect(copies: _Copies, source: Cluster | None, deadline: Deadline) -> Iterator[Consequence]:
    first_markers = {}
    for partition, copy in copies.partitions.items():
        gap = next((gap for gap in copies.gaps(copy) if gap.first < gap.end), None)
        if gap is not None and gap.end < min(copy.held.end, copy.position.target_offset):
            first_markers[partition] = gap
    if not first_markers:
        return
    topics: Mapping[str, int | None]
    if source is None:
        topics, amount = dict.fromkeys(_early_topics(copies, first_markers, deadline)), ""
    else:
        topics = counts = _early_records(copies, first_markers, source, deadline)
        amount = f", by up to {counted(max(counts.values(), default=0), 'record')} in a partition"
    if topics:
        names = [name if count is None or len(topics) == 1 else f"{name} ({count:,})" for name, count in topics.items()]
        yield warning(
            "time-search-early",
            f"other clients' searches by time (offsetsForTimes) land earlier than on the source in "
            f"{_topics_text(names)}{amount}",
            f"start such clients at offsets, or set their group with {Command('group reset --to-datetime TIME')}",
            topics=topics,
        )


def _early_records(
    copies: _Copies, partitions: Collection[TopicPartition], source: Cluster, deadline: Deadline
) -> dict[str, int]:
    """Return, by topic, the largest number of records by which a search was seen to land early."""
    topic_ids = {copy.source_partition: copy.position.source_topic_id for copy in copies.partitions.values()}
    existing = set(_existing(source, topic_ids, deadline))
    compared = [partition for partition in partitions if copies.partitions[partition].source_partition in existing]
    oldest = spots_at(copies.target, compared, 0, True, deadline)
    for error in oldest.failures.values():
        raise error
    answers: dict[TopicPartition, dict[int, _Answers]] = {partition: {} for partition in compared}

    def ask(times_ms: Mapping[TopicPartition, int]) -> None:
        for partition, answer in _ask_both(copies, source, times_ms, deadline).items():
            answers[partition][times_ms[partition]] = answer

    ask({partition: max(0, record.timestamp_ms) for partition, record in oldest.found.items()})
    ask({partition: max(0, copies.partitions[partition].position.timestamp_ms) + 1 for partition in compared})
    ask(dict.fromkeys(compared, now_ms()))
    for _ in range(_ROUNDS):
        times_ms = {key: time_ms for key, known in answers.items() if (time_ms := _next_time_ms(known)) is not None}
        if not times_ms or deadline.left_s < deadline.timeout_s / 4:
            break
        ask(times_ms)
    counts: dict[str, int] = {}
    for (topic, _), known in answers.items():
        if early := max(answer.early for answer in known.values()):
            counts[topic] = max(early, counts.get(topic, 0))
    return _by_size(counts)


def _next_time_ms(known: Mapping[int, _Answers]) -> int | None:
    """Return the middle of the interval that can hold the largest difference; None if no larger one is possible."""
    limit, middle_ms = max(
        (
            (known[later].source - known[earlier].target, (earlier + later) // 2)
            for earlier, later in pairwise(sorted(known))
            if later - earlier > 1
        ),
        default=(0, 0),
    )
    return middle_ms if limit > max(answer.early for answer in known.values()) else None


def _ask_both(
    copies: _Copies, source: Cluster, times_ms: Mapping[TopicPartition, int], deadline: Deadline
) -> dict[TopicPartition, _Answers]:
    source_times_ms = {copies.partitions[key].source_partition: time_ms for key, time_ms in times_ms.items()}
    source_offsets = list_offsets(source, source_times_ms, True, deadline)
    answers = {}
    for partition, offset in list_offsets(copies.target, times_ms, True, deadline).items():
        copy = copies.partitions[partition]
        end = copy.position.source_offset
        on_source = end if (answer := source_offsets[copy.source_partition]) < 0 else min(end, answer)
        on_target, next_copied = _landing(copies, copy, offset)
        early = 0
        if next_copied is not None and (wanted := copies.translator.translate(copy.source_partition, on_source)):
            early = max(0, min(on_source - on_target, wanted.offset - next_copied))  # either side has gaps
        answers[partition] = _Answers(on_target, on_source, early)
    return answers


def _landing(copies: _Copies, copy: _Copy, offset: int) -> tuple[int, int | None]:
    """Return the source offset of the first copied record from the target's answer on. If the answer is in a gap before
    that record, also return the record's target offset."""
    back = copies.translator.translate_back(copy.source_partition, offset) if offset >= 0 else None
    if back is None or back.offset >= copy.position.source_offset:
        return copy.position.source_offset, None
    forth = copies.translator.translate(copy.source_partition, back.offset)
    is_in_gap = forth is not None and back.accuracy is Accuracy.EXACT and forth.offset > offset
    return back.offset, forth.offset if forth and is_in_gap else None


def _early_topics(copies: _Copies, first_markers: Mapping[TopicPartition, Range], deadline: Deadline) -> list[str]:
    """Without the source: return the topics in which a search for a time after a record lands on a marker before that
    record. The first record after the first marker is tried, and the last record."""
    spans = {
        partition: Span(gap.end, copies.partitions[partition].held.end) for partition, gap in first_markers.items()
    }
    samples, failures = glance(copies.target, spans, deadline)
    for error in failures.values():
        raise error
    first = {key: sample.records[0][:2] for key, sample in samples.items() if sample.records}
    positions = {partition: copies.partitions[partition].position for partition in first_markers}
    last = {key: (position.target_offset, position.timestamp_ms) for key, position in positions.items()}
    topics = set()
    for records in (first, last):
        times_ms = {partition: max(0, timestamp_ms) + 1 for partition, (_, timestamp_ms) in records.items()}
        for partition, offset in list_offsets(copies.target, times_ms, True, deadline).items():
            next_copied = _landing(copies, copies.partitions[partition], offset)[1]
            if next_copied is not None and next_copied <= records[partition][0]:
                topics.add(partition[0])
    return sorted(topics)
