"""The partitions of a snapshot, with their replicas before and after the reassignments that are in progress."""

from __future__ import annotations

from collections import Counter
from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from typing import Any, NamedTuple

from logctl.admin import wording
from logctl.admin.changes.snapshot import Partition, Snapshot
from logctl.admin.moves.reassignments import MOVES
from logctl.admin.topics.partitions import place_text, unknown_partition
from logctl.admin.wording import counted
from logctl.client.names import unknown_topics
from logctl.client.positions import TopicPartition
from logctl.common.errors import Declined, OperationFailed

_NAMED_AT_MOST = 5
Moving = Mapping[str, Mapping[str, Any]]
"""Reassignments in progress, from `moves.observe_moves`."""


class HeldPartition(NamedTuple):
    """A partition that a broker has a replica of. `settled`: its replicas before a reassignment that is in progress;
    `target`: its replicas afterwards."""

    place: TopicPartition
    partition: Partition
    settled: tuple[int, ...]
    target: tuple[int, ...]

    @property
    def is_moving(self) -> bool:
        return self.settled != self.target

    @property
    def lagging(self) -> tuple[int, ...]:
        """The replicas of before that are not in sync."""
        return tuple(broker for broker in self.settled if broker not in self.partition.isr)


def chosen_partitions(snapshot: Snapshot, places: Mapping[str, Sequence[int] | None]) -> list[HeldPartition]:
    """These partitions by topic, None for all of one. Raises OperationFailed for one that does not exist."""
    if missing := [name for name in places if name not in snapshot.topics]:
        raise unknown_topics(missing, snapshot.names)
    every = {one.place: one for one in every_partition(snapshot, snapshot.states.get(MOVES) or {})}
    chosen = []
    for name, numbers in places.items():
        count = len(snapshot.topics[name].partitions)
        for number in numbers or range(count):
            if number >= count:
                raise unknown_partition(name, number, count)
            chosen.append(every[name, number])
    return chosen


def refuse_unknown(node: int, snapshot: Snapshot) -> None:
    """Raises OperationFailed for a broker that is not there, and what kept the cluster from being looked at."""
    snapshot.raise_any_failure()
    refuse_stopped([node], snapshot.brokers)


def refuse_stopped(brokers: Iterable[int], running: Collection[int]) -> None:
    """Raises OperationFailed for the first of the brokers that is not running."""
    for broker in brokers:
        if broker not in running:
            known = ", ".join(map(str, sorted(running)))
            raise OperationFailed(f"broker {broker} is not running or does not exist", f"running brokers: {known}")


def held_by(node: int, snapshot: Snapshot, moving: Moving) -> list[HeldPartition]:
    """Every partition that the broker holds or is to hold, in order."""
    return [one for one in every_partition(snapshot, moving) if node in one.partition.replicas]


def every_partition(snapshot: Snapshot, moving: Moving) -> list[HeldPartition]:
    """All partitions that were looked at, in order."""
    return list(_all(snapshot, moving))


def _all(snapshot: Snapshot, moving: Moving) -> Iterator[HeldPartition]:
    for name, topic in sorted(snapshot.topics.items()):
        for one in topic.partitions:
            move = moving.get(place_text((name, one.number)), {"adding": (), "removing": ()})
            if unlisted := [broker for broker in move["adding"] if broker not in one.replicas]:
                # A broker's metadata can be older than the controller's list of reassignments.
                one = one._replace(replicas=(*one.replicas, *unlisted))
            settled = tuple(broker for broker in one.replicas if broker not in move["adding"])
            target = tuple(broker for broker in one.replicas if broker not in move["removing"])
            yield HeldPartition((name, one.number), one, settled, target)


def refuse_leaderless(held: list[HeldPartition]) -> None:
    """Raises Declined: no replica has the records to copy."""
    stuck = [place_text(one.place) for one in held if one.partition.leader is None]
    if stuck:
        raise Declined(
            f"{counted(len(stuck), 'partition')} without a leader cannot be copied to other brokers: {listed(stuck)}",
            "start the brokers that hold the offline partitions, or delete those partitions' topics if not needed",
        )


def summary(held: list[HeldPartition]) -> str:
    """'12 replicas of 2 topics: orders (8), payments (4)'."""
    by_topic = Counter(one.place[0] for one in held)
    names = [f"{name} ({count})" for name, count in sorted(by_topic.items())]
    return f"{counted(len(held), 'replica')} of {counted(len(by_topic), 'topic')}: {listed(names)}"


def listed(names: Iterable[str]) -> str:
    """The first few, and how many more there are."""
    return wording.listed(names, _NAMED_AT_MOST)
