"""The partitions of a snapshot, with their replicas before and after the reassignments that are in progress."""

from __future__ import annotations

from collections import Counter
from collections.abc import Collection, Iterable, Mapping, Sequence
from typing import NamedTuple

from logctl.admin.changes.snapshot import Partition, Snapshot
from logctl.admin.listings import wording
from logctl.admin.listings.wording import counted
from logctl.admin.moves.reassignments import MOVES
from logctl.admin.partitions.partitions import named_partitions, place_text
from logctl.client.names import unknown_topics
from logctl.client.positions import TopicPartition
from logctl.client.routing import refusal
from logctl.common.advice import Command
from logctl.common.errors import Declined, OperationFailed
from logctl.wire.errors import TOPIC_AUTHORIZATION_FAILED

_NAMED_AT_MOST = 5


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
    """Return the partitions of `places`, in which None stands for a whole topic. Raises OperationFailed for a partition
    that does not exist."""
    refuse_missing_topics(places, snapshot)
    every = {one.place: one for one in every_partition(snapshot)}
    return [every[place] for place in named_partitions(snapshot, places)]


def refuse_missing_topics(names: Iterable[str], snapshot: Snapshot) -> None:
    """Raises AccessDenied for a hidden topic, and OperationFailed for a topic that does not exist."""
    if missing := [name for name in names if name not in snapshot.topics]:
        if missing[0] in snapshot.hidden.brokers:
            raise refusal(f"topic {missing[0]}", TOPIC_AUTHORIZATION_FAILED)
        raise unknown_topics(missing, snapshot.names or tuple(snapshot.topics))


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


def held_by(node: int, snapshot: Snapshot) -> list[HeldPartition]:
    """Return every partition that the broker holds or is to hold, in order."""
    return [one for one in every_partition(snapshot) if node in one.partition.replicas]


def every_partition(snapshot: Snapshot) -> list[HeldPartition]:
    """Return all partitions that were looked at, in order, with the reassignments of the snapshot's MOVES."""
    moving, partitions = snapshot.states.get(MOVES) or {}, []
    for name, topic in sorted(snapshot.topics.items()):
        for one in topic.partitions:
            if not (move := moving and moving.get(place_text((name, one.number)))):
                partitions.append(HeldPartition((name, one.number), one, one.replicas, one.replicas))
                continue
            if unlisted := [broker for broker in move["adding"] if broker not in one.replicas]:
                # A broker's metadata can be older than the controller's list of reassignments.
                one = one._replace(replicas=(*one.replicas, *unlisted))
            settled = tuple(broker for broker in one.replicas if broker not in move["adding"])
            target = tuple(broker for broker in one.replicas if broker not in move["removing"])
            partitions.append(HeldPartition((name, one.number), one, settled, target))
    return partitions


def refuse_leaderless(held: list[HeldPartition]) -> None:
    """Raises Declined: no replica has the records to copy."""
    if offline := [one for one in held if one.partition.leader is None]:
        raise Declined(offline_sentence(offline), offline_advice(offline))


def offline_sentence(offline: Sequence[HeldPartition]) -> str:
    names = first_names(place_text(one.place) for one in offline)
    return f"{counted(len(offline), 'partition')} without a leader cannot be copied to other brokers: {names}"


def offline_advice(offline: Sequence[HeldPartition]) -> str:
    """Return the ways to give partitions a leader again."""
    ways = ["delete their topics"]
    if any(len(one.settled) == 1 for one in offline):
        ways.insert(0, "start those brokers with empty disks")
    if any(len(one.settled) > 1 for one in offline):
        ways.insert(0, f"elect an out-of-sync replica with {Command('partition elect --unclean')}")
    return (
        f"start the brokers that hold the offline partitions ({Command('partition list --offline')}); to give up "
        f"their records instead, {', or '.join(ways)}"
    )


def summary(held: list[HeldPartition]) -> str:
    """Return a text such as '12 replicas of 2 topics: orders (8), payments (4)'."""
    by_topic = Counter(one.place[0] for one in held)
    names = [f"{name} ({count})" for name, count in sorted(by_topic.items())]
    return f"{counted(len(held), 'replica')} of {counted(len(by_topic), 'topic')}: {first_names(names)}"


def first_names(names: Iterable[str]) -> str:
    """Return the first few names, and how many more there are."""
    return wording.join_names(names, _NAMED_AT_MOST)
