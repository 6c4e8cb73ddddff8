"""Partitions: which of them are moving, and what is wrong with them.

A partition that is being moved has the coming replicas among its replicas already. They are not counted as missing:
otherwise every move would look like an outage (KIP-455).

`FAULTS` are what an operator should look at, as `cluster health` sees it: of a topic with fewer replicas than
min.insync.replicas no more can be in sync than there are, which is what brokers go by too, and a partition of which
nothing is missing is not one loss away from anything it was not made for. `FILTERS` are those of kafka-topics, to the
letter: there the setting is taken as it is.
"""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterable, Mapping, Sequence
from typing import Final, NamedTuple

from logctl.admin.changes.snapshot import Partition, Snapshot, topics_of
from logctl.client.deadline import Deadline
from logctl.client.names import unknown_topics
from logctl.client.positions import TopicPartition, by_topic
from logctl.client.routing import Cluster, PartitionReassignment
from logctl.common.advice import Command
from logctl.common.errors import LogctlError, OperationFailed, UsageError
from logctl.common.patterns import is_pattern, matches

STILL: Final = PartitionReassignment()


def settled_replicas(partition: Partition, move: PartitionReassignment = STILL) -> tuple[int, ...]:
    """Return the partition's replicas, without those that a reassignment is adding."""
    if not move.adding:
        return partition.replicas
    return tuple(broker for broker in partition.replicas if broker not in move.adding)


def partitions_now(
    cluster: Cluster, places: Iterable[TopicPartition], deadline: Deadline
) -> tuple[dict[TopicPartition, Partition], dict[str, LogctlError]]:
    """Those of the partitions that exist, and why others could not be looked at, by name."""
    wanted = dict.fromkeys(places)
    topics, failures = topics_of(cluster, cluster.refresh(deadline, by_topic(wanted)))
    every = {(name, one.number): one for name, topic in topics.items() for one in topic.partitions}
    return (
        {place: every[place] for place in wanted if place in every},
        {place_text(place): failures[place[0]] for place in wanted if place[0] in failures},
    )


def named_partitions(snapshot: Snapshot, places: Mapping[str, Sequence[int] | None]) -> dict[TopicPartition, Partition]:
    """Return these partitions of each topic, None for all of them. Raises OperationFailed for a topic or partition that
    does not exist, and the error that kept a topic from being observed."""
    named = {}
    for name, numbers in places.items():
        snapshot.raise_failure(name)
        if name not in snapshot.topics:
            raise unknown_topics([name], snapshot.names)
        there = {partition.number: partition for partition in snapshot.topics[name].partitions}
        for number in there if numbers is None else numbers:
            if number not in there:
                hint = f"the topic's partition count is {len(there)}; numbering starts at 0"
                raise OperationFailed(f"topic {name} has no partition {number}", hint)
            named[name, number] = there[number]
    return named


# -- faults ----------------------------------------------------------------------------------------------------------


class ObservedPartition(NamedTuple):
    """A partition with what it takes to judge it. `min_isr` None: not asked for. `live`: the brokers there are."""

    partition: Partition
    move: PartitionReassignment
    min_isr: int | None
    live: Collection[int]


def _offline(seen: ObservedPartition) -> bool:
    return seen.partition.leader is None or seen.partition.leader not in seen.live


def _under_replicated(seen: ObservedPartition) -> bool:
    return not set(settled_replicas(seen.partition, seen.move)).issubset(seen.partition.isr)


def _attainable(seen: ObservedPartition) -> int | None:
    return None if seen.min_isr is None else min(seen.min_isr, len(settled_replicas(seen.partition, seen.move)))


def _under_min_isr(seen: ObservedPartition) -> bool:
    least = _attainable(seen)
    return least is not None and len(seen.partition.isr) < least


def _at_min_isr(seen: ObservedPartition) -> bool:
    return len(seen.partition.isr) == _attainable(seen) and _under_replicated(seen)


def _no_preferred_leader(seen: ObservedPartition) -> bool:
    partition = seen.partition
    return bool(partition.replicas) and partition.leader is not None and partition.leader != partition.replicas[0]


def _too_few(seen: ObservedPartition) -> bool:
    return len(seen.partition.isr) < len(settled_replicas(seen.partition, seen.move))


def _under_setting(seen: ObservedPartition) -> bool:
    return seen.min_isr is not None and (seen.partition.leader is None or len(seen.partition.isr) < seen.min_isr)


def _at_setting(seen: ObservedPartition) -> bool:
    return len(seen.partition.isr) == seen.min_isr


OFFLINE: Final = "offline"
UNDER_REPLICATED: Final = "under-replicated"
UNDER_MIN_ISR: Final = "under-min-isr"
AT_MIN_ISR: Final = "at-min-isr"
NO_PREFERRED_LEADER: Final = "no-preferred-leader"

FAULTS: Final[Mapping[str, Callable[[ObservedPartition], bool]]] = {
    OFFLINE: _offline,
    UNDER_REPLICATED: _under_replicated,
    UNDER_MIN_ISR: _under_min_isr,
    AT_MIN_ISR: _at_min_isr,
    NO_PREFERRED_LEADER: _no_preferred_leader,
}
"""What can be wrong with a partition, the worst first."""

FILTERS: Final[Mapping[str, Callable[[ObservedPartition], bool]]] = {
    OFFLINE: _offline,
    UNDER_REPLICATED: _too_few,
    UNDER_MIN_ISR: _under_setting,
    AT_MIN_ISR: _at_setting,
}
"""The same by the definition of kafka-topics."""


def faults(seen: ObservedPartition) -> tuple[str, ...]:
    """Return the names of the partition's faults, the worst first."""
    partition = seen.partition
    if (
        partition.leader in seen.live
        and partition.replicas[:1] == (partition.leader,)
        and len(partition.isr) == len(partition.replicas)
    ):
        return ()  # most partitions
    return tuple(name for name, holds in FAULTS.items() if holds(seen))


# -- naming ----------------------------------------------------------------------------------------------------------


def place_text(place: TopicPartition) -> str:
    """Format a partition as 'orders:3'. No topic name contains a colon."""
    return f"{place[0]}:{place[1]}"


def parse_place(text: str) -> TopicPartition:
    """Parse the partition that `place_text` wrote. Raises UsageError."""
    [(topic, numbers)] = parse_places([text]).items()
    if numbers is None or len(numbers) != 1:
        message = f"expected a topic with exactly one partition number, but got {text!r}"
        raise UsageError(message, "write the partition as TOPIC:PARTITION")
    return topic, numbers[0]


def parse_places(texts: Collection[str]) -> dict[str, tuple[int, ...] | None]:
    """Parse ['orders', 'payments:0,2'] as the partitions of each topic, None for all of them. Raises UsageError."""
    partitions: dict[str, tuple[int, ...] | None] = {}
    for text in texts:
        topic, colon, numbers = text.partition(":")
        if not topic:
            raise UsageError(f"{text!r} has no topic", "write partitions as TOPIC:0 or TOPIC:0,2")
        before, named = partitions.get(topic, ()), parse_partition_numbers(numbers, text) if colon else None
        partitions[topic] = None if before is None or named is None else tuple(dict.fromkeys([*before, *named]))
    return partitions


def places_with_option(texts: Collection[str], numbers: Collection[int]) -> dict[str, tuple[int, ...] | None]:
    """As `parse_places`, with the numbers of --partition for the topics that have none. Raises UsageError if a topic
    has other numbers."""
    for text in texts if numbers else ():
        [own] = parse_places([text]).values()
        if own is not None and set(own) != set(numbers):
            option = f"--partition {','.join(map(str, numbers))}"
            raise UsageError(f"{text} and {option} name different partitions", "name the partitions in one place only")
    return {topic: own or tuple(dict.fromkeys(numbers)) or None for topic, own in parse_places(texts).items()}


def common_partitions(texts: Collection[str], numbers: Collection[int]) -> tuple[list[str], tuple[int, ...] | None]:
    """Return the topics and their partitions, None for all, for a command that takes the same partitions of every
    topic. Raises UsageError as `places_with_option`, and if the topics have different partitions."""
    places = places_with_option(texts, numbers)
    if len({frozenset(own or ()) for own in places.values()}) > 1:
        raise UsageError(
            f"this command takes the same partitions of every topic, but got {' '.join(texts)}",
            "run the command once for each topic",
        )
    return list(places), next(iter(places.values()), tuple(dict.fromkeys(numbers)) or None)


def select_places(
    places: Mapping[str, tuple[int, ...] | None], existing: Collection[TopicPartition], others: Collection[int] = ()
) -> list[TopicPartition]:
    """Return the existing partitions that `places` selects; its topics may be shell patterns. Of any other topic, the
    partitions `others` are selected, or all. Raises UsageError if a listed topic lacks a partition that is named."""
    wanted: dict[str, set[int] | None] = {}
    found: dict[str, set[int]] = {name: set() for name in places}
    patterns = list(filter(is_pattern, places))
    for topic, numbers in by_topic(existing).items():
        names = [name for name in patterns if matches(topic, [name])] + [topic] * (topic in places)
        lists = [places[name] for name in names] or [tuple(others)]
        wanted[topic] = {number for own in lists for number in own or ()} if all(lists) else None
        for name in names:
            found[name].update(numbers)
    for name, own in places.items():
        if found[name] and set(own or ()) != set(others) and (absent := sorted(set(own or ()) - found[name])):
            raise UsageError(
                f"topic {name} has no partition {absent[0]}", f"list the partitions with {Command('partition list')}"
            )
    return [place for place in existing if place[1] in (wanted[place[0]] or place[1:])]


def parse_partition_numbers(text: str, whole: str) -> list[int]:
    """Parse '0,2'. Raises UsageError that quotes `whole`."""
    parts = [part.strip() for part in text.split(",")]
    if not all(part.isascii() and part.isdigit() and len(part) < 10 for part in parts):
        raise UsageError(f"{whole!r} has an invalid partition number", "write partitions as TOPIC:0 or TOPIC:0,2")
    return [int(part) for part in parts]


def parse_assignment(text: str | None) -> tuple[tuple[int, ...], ...]:
    """Parse '1:2,2:3' as the replicas of each partition, as kafka-topics takes it; none for None. Raises UsageError."""
    if text is None:
        return ()
    try:
        assignment = tuple(tuple(int(broker) for broker in part.split(":")) for part in text.split(","))
    except ValueError:
        raise UsageError(
            f"--replica-assignment {text}: separate broker ids with ':' and partitions with ',', as in 1:2,2:3"
        ) from None
    for number, replicas in enumerate(assignment):
        if len(set(replicas)) != len(replicas):
            raise UsageError(f"--replica-assignment {text}: partition {number} names a broker twice")
        if len(replicas) != len(assignment[0]):
            raise UsageError(f"--replica-assignment {text}: every partition needs the same number of replicas")
    return assignment
