"""The topology of a streams group, and what follows from the topology and the topics that exist.

A member sends the topology when it joins. `configure` derives the partition counts of the internal topics from those of
the source topics, in Apache Kafka's order, so that both engines expect the same counts:

1. a repartition topic without a count of its own gets the largest count among the inputs of its writer;
2. repartition topics that are joined with other topics get the count of those topics;
3. a changelog topic gets a partition for each task of its subtopology.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from enum import IntEnum
from typing import Final, NoReturn

from logctl.wire import errors
from logctl.wire.errors import WireError
from logctl.wire.messages.streams_group_heartbeat import Status, Subtopology, TopicInfo
from logctl.wire.offsets_topic import java_hash

_NAMED_TOPICS: Final = 3


class StreamsStatusCode(IntEnum):
    """The status codes of a heartbeat's response."""

    STALE_TOPOLOGY = 0
    MISSING_SOURCE_TOPICS = 1
    INCORRECTLY_PARTITIONED_TOPICS = 2
    MISSING_INTERNAL_TOPICS = 3
    SHUTDOWN_APPLICATION = 4
    ASSIGNMENT_DELAYED = 5
    MISSING_CLIENT_TAGS = 6

    def saying(self, detail: str) -> Status:
        return Status(self.value, detail)


class GroupTopology:
    """`subtopologies` are by id. `readers` has the subtopology that reads each source and repartition topic.
    `required_topics` are the sorted names of the topics that must exist before tasks are assigned."""

    def __init__(self, epoch: int, subtopologies: Sequence[Subtopology]) -> None:
        self.epoch = epoch
        self.as_sent = list(subtopologies)
        self.subtopologies = {part.subtopology_id: part for part in _in_apache_order(subtopologies)}
        parts = self.subtopologies.values()
        self.readers = {name: part.subtopology_id for part in parts for name in inputs_of(part)}
        changelogs = (topic.name for part in parts for topic in part.state_changelog_topics)
        self.required_topics = sorted({*self.readers, *changelogs})

    def __eq__(self, other: object) -> bool:
        if not isinstance(other, GroupTopology):
            return NotImplemented
        return self.epoch == other.epoch and self.subtopologies == other.subtopologies

    __hash__ = None  # type: ignore[assignment]

    def __repr__(self) -> str:
        return f"GroupTopology({self.epoch}, {list(self.subtopologies.values())})"


@dataclass(frozen=True, slots=True)
class ConfiguredTopology:
    """`task_counts` are by subtopology, `partition_counts` by internal topic. No task is assigned while there is an
    `obstacle`; `missing_topics` are the internal topics to create then."""

    task_counts: Mapping[str, int] = field(default_factory=dict)
    partition_counts: Mapping[str, int] = field(default_factory=dict)
    missing_topics: tuple[TopicInfo, ...] = ()
    obstacle: tuple[StreamsStatusCode, str] | None = None


class _WrongCount(Exception):
    """A topic has a partition count that the topology cannot use."""


def inputs_of(part: Subtopology) -> list[str]:
    """Return the source and repartition topics that a subtopology reads."""
    return [*part.source_topics, *(topic.name for topic in part.repartition_source_topics)]


def topics_named(parts: Iterable[Subtopology]) -> list[str]:
    """Return every topic that the subtopologies name, once."""
    names: list[str] = []
    for part in parts:
        names += part.source_topics + part.repartition_sink_topics
        names += (topic.name for topic in _internal_topics(part))
    return list(dict.fromkeys(names))


def check_topology(epoch: int, parts: Sequence[Subtopology]) -> None:
    """Refuse a topology that is wrong whatever topics exist. Raises WireError."""
    if epoch < 0:
        _refuse_malformed(f"The topology epoch is {epoch}, but must not be negative.")
    if len({part.subtopology_id for part in parts}) < len(parts):
        _refuse_malformed("Two subtopologies have the same id.")
    for part in parts:
        for topic in part.state_changelog_topics:
            if topic.partitions:
                _refuse(
                    f"Changelog topic {topic.name} must have an undefined partition count, but it is set to "
                    f"{topic.partitions}."
                )
        for topic in part.repartition_source_topics:
            if topic.partitions < 0:
                _refuse_malformed(
                    f"Repartition topic {topic.name} has the negative partition count {topic.partitions}."
                )
        for joined in part.copartition_groups:
            places = (
                (joined.source_topics, len(part.source_topics)),
                (joined.repartition_source_topics, len(part.repartition_source_topics)),
            )
            if not all(0 <= index < size for indexes, size in places for index in indexes):
                _refuse_malformed(f"A copartition group of subtopology {part.subtopology_id} names an unlisted topic.")


def configure(topology: GroupTopology, existing: Mapping[str, int]) -> ConfiguredTopology:
    """Return the tasks and internal topics of a topology. `existing` has the partition counts of the required topics
    that exist. Raises WireError STREAMS_INVALID_TOPOLOGY if no count follows for a topic."""
    parts = list(topology.subtopologies.values())
    absent = sorted({name for part in parts for name in part.source_topics if name not in existing})
    if absent:
        detail = f"Source topics {_summary(absent)} are missing."
        return ConfiguredTopology(obstacle=(StreamsStatusCode.MISSING_SOURCE_TOPICS, detail))
    try:
        return _configure(parts, existing)
    except _WrongCount as wrong:
        return ConfiguredTopology(obstacle=(StreamsStatusCode.INCORRECTLY_PARTITIONED_TOPICS, str(wrong)))


def _configure(parts: list[Subtopology], existing: Mapping[str, int]) -> ConfiguredTopology:
    fixed = {
        topic.name: topic.partitions for part in parts for topic in part.repartition_source_topics if topic.partitions
    }
    planned = _repartition_counts(parts, fixed, existing)
    repartition_topics = {topic.name for part in parts for topic in part.repartition_source_topics}
    for joined in _copartition_groups(parts):
        counts = {name: existing.get(name) or planned[name] for name in joined}
        followers = [name for name in joined if name in repartition_topics]
        count = _common_count(counts, followers, {name: existing.get(name) or planned[name] for name in fixed})
        for name in followers:
            if name in fixed and counts[name] != count:
                raise _WrongCount(
                    f"Number of partitions [{counts[name]}] of repartition topic [{name}] doesn't match number of "
                    f"partitions [{count}] of the source topic."
                )
            planned[name] = count
    task_counts = {}
    for part in parts:
        if not inputs_of(part):
            _refuse(f"No source topics found for subtopology {part.subtopology_id}")
        count = task_counts[part.subtopology_id] = max(existing.get(name) or planned[name] for name in inputs_of(part))
        planned.update((topic.name, count) for topic in part.state_changelog_topics)
    internal = {topic.name: topic for part in parts for topic in _internal_topics(part)}
    counts = {name: internal[name].partitions or planned[name] for name in sorted(internal)}
    for name, count in counts.items():
        if existing.get(name, count) != count:
            raise _WrongCount(
                f"Existing topic {name} has different number of partitions: expected {count}, found {existing[name]}"
            )
    missing = tuple(with_count(internal[name], count) for name, count in counts.items() if name not in existing)
    if not missing:
        return ConfiguredTopology(task_counts, counts)
    detail = f"Internal topics are missing: {_summary([topic.name for topic in missing])}"
    return ConfiguredTopology(task_counts, counts, missing, (StreamsStatusCode.MISSING_INTERNAL_TOPICS, detail))


def with_count(topic: TopicInfo, partitions: int) -> TopicInfo:
    return TopicInfo(topic.name, partitions, topic.replication_factor, topic.topic_configs)


def _repartition_counts(parts: list[Subtopology], fixed: dict[str, int], existing: Mapping[str, int]) -> dict[str, int]:
    counts = dict(fixed)
    writers = parts
    while writers:
        undecided = []
        for part in writers:
            known = [counts[topic.name] for topic in part.repartition_source_topics if topic.name in counts]
            known += (existing[name] for name in part.source_topics)
            sinks = [name for name in part.repartition_sink_topics if name not in counts]
            if known:
                counts.update(dict.fromkeys(sinks, max(known)))
            elif sinks:
                undecided.append(part)
        if len(undecided) == len(writers):
            _refuse(
                "Failed to compute number of partitions for all repartition topics. There may be loops in the "
                "topology that cannot be resolved."
            )
        writers = undecided
    if any(topic.name not in counts for part in parts for topic in part.repartition_source_topics):
        _refuse(
            "Failed to compute number of partitions for all repartition topics, because a repartition source topic is "
            "never used as a sink topic."
        )
    return counts


def _copartition_groups(parts: list[Subtopology]) -> Iterator[list[str]]:
    for part in parts:
        for joined in part.copartition_groups:
            names = {part.source_topics[index] for index in joined.source_topics}
            names.update(part.repartition_source_topics[index].name for index in joined.repartition_source_topics)
            if names:
                yield sorted(names)


def _common_count(counts: dict[str, int], followers: list[str], fixed: dict[str, int]) -> int:
    """Return the partition count for topics that are joined. The source topics among them decide. Without any, the
    fixed repartition topics decide: as in Apache Kafka, those of the whole topology."""
    sources = {name: count for name, count in counts.items() if name not in followers}
    deciding = set((sources or fixed).values())
    if len(deciding) > 1:
        listed = ", ".join(f"{name}={count}" for name, count in (sources or counts).items())
        raise _WrongCount(f"Following topics do not have the same number of partitions: [{{{listed}}}]")
    return max(deciding or counts.values())


def _internal_topics(part: Subtopology) -> list[TopicInfo]:
    return part.repartition_source_topics + part.state_changelog_topics


def _in_apache_order(parts: Sequence[Subtopology]) -> list[Subtopology]:
    """Return subtopologies in the order of a Java HashMap of their ids. The count of a repartition topic depends on
    which inputs of its writer were decided before, so another order could refuse topics that Apache Kafka created."""
    buckets = 16
    while len(parts) > buckets * 3 // 4:
        buckets *= 2

    def bucket(part: Subtopology) -> int:
        code = java_hash(part.subtopology_id)
        return (code ^ code >> 16) % buckets

    return sorted(parts, key=bucket)


def _summary(names: Sequence[str]) -> str:
    more = len(names) - _NAMED_TOPICS
    return ", ".join(names[:_NAMED_TOPICS]) + (f" and {more} additional topics" if more > 0 else "")


def _refuse(message: str) -> NoReturn:
    raise WireError(errors.STREAMS_INVALID_TOPOLOGY, message)


def _refuse_malformed(message: str) -> NoReturn:
    """For a topology that Kafka Streams cannot produce. The code is that of Apache Kafka, which has no check."""
    raise WireError(errors.UNKNOWN_SERVER_ERROR, message)
