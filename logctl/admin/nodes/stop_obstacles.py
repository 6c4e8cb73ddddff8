"""Judges what stands in the way of stopping a set of nodes. Pure.

Theory of operation
-------------------
Restarts, stops and `cluster health --without` all decide here; `rolling.py` reads the facts.

A partition needs min.insync.replicas replicas in sync, but never more than it has. A stop must leave that many. It must
also spare the running replicas of a partition that has too few already, because writes return only when they have
caught up. The quorum needs a majority of voters that follow the leader.

An obstacle is *lasting* if it remains with every node running and in sync, so that waiting cannot remove it. A *gap* is
an obstacle that stands for something unseen: a stop with a gap is unknown, never safe.
"""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Collection, Iterable, Mapping
from collections.abc import Set as AbstractSet
from types import MappingProxyType
from typing import Final, Literal, NamedTuple

from logctl.admin.changes.hidden_topics import HiddenTopics, hidden_text
from logctl.admin.changes.snapshot import Partition, Topic
from logctl.admin.listings.wording import counted, with_noun
from logctl.admin.topics.min_isr import UNREADABLE
from logctl.client.connection.link import NotOffered
from logctl.common.errors import AccessDenied, LogctlError

ObstacleKind = Literal[
    "offline", "unwritable", "below-minimum", "no-majority", "unseen-settings", "unseen-topics", "unseen-quorum"
]
StopVerdict = Literal["safe", "wait", "never", "unknown"]

_WORST_FIRST: Final[tuple[StopVerdict, ...]] = ("never", "wait", "unknown")
_OF_PARTITIONS: Final[dict[ObstacleKind, str]] = {
    "offline": "would be unavailable for reads and writes",
    "unwritable": "will refuse writes with acks=all",
    "below-minimum": "would stay below min.insync.replicas, and keep refusing writes with acks=all",
    "unseen-settings": "may refuse writes (this user cannot read the topics' min.insync.replicas)",
}
_WAIT_HINT: Final = "start the nodes that are down, and wait until they have caught up"
_RIGHTS_HINT: Final = "the check before a stop needs the rights `describe` and `describe-configs` on the node's topics"
_MINIMUM_HINT: Final = "add replicas on other brokers to the affected topics, or lower their min.insync.replicas"
_LASTING_HINTS: Final[dict[ObstacleKind, str]] = {
    "offline": "add replicas on other brokers to the affected topics",
    "unwritable": _MINIMUM_HINT,
    "below-minimum": _MINIMUM_HINT,
    "no-majority": "stop fewer voters at once, or add voters",
    "unseen-settings": _RIGHTS_HINT,
}


class Obstacle(NamedTuple):
    """One reason not to stop the nodes. `partitions`: how many are affected, by topic."""

    kind: ObstacleKind
    is_lasting: bool
    sentence: str
    hint: str
    partitions: Mapping[str, int] = MappingProxyType({})

    @property
    def is_gap(self) -> bool:
        return self.kind.startswith("unseen-")

    @property
    def verdict(self) -> StopVerdict:
        return "unknown" if self.is_gap else "never" if self.is_lasting else "wait"


def verdict_of(obstacles: Iterable[Obstacle]) -> StopVerdict:
    """Return the verdict on a stop. A known outage outweighs a gap."""
    found = {obstacle.verdict for obstacle in obstacles}
    return next((verdict for verdict in _WORST_FIRST if verdict in found), "safe")


def worst_first(obstacles: Iterable[Obstacle]) -> list[Obstacle]:
    return sorted(obstacles, key=lambda obstacle: _WORST_FIRST.index(obstacle.verdict))


def is_worth_waiting(obstacles: Collection[Obstacle]) -> bool:
    """Return whether an obstacle may go by itself, and none rules the stop out."""
    return verdict_of(obstacles) != "never" and not all(obstacle.is_lasting for obstacle in obstacles)


def partition_obstacles(
    stopping: AbstractSet[int],
    topics: Mapping[str, Topic],
    minimum: Mapping[str, int],
    silent: AbstractSet[int] = frozenset(),
    down: AbstractSet[int] = frozenset(),
) -> list[Obstacle]:
    """Return an obstacle for each way in which partitions suffer from the stop of these brokers. `silent`: brokers that
    may be listed as in sync, but do not answer. `down`: brokers whose stop changes nothing, because they do not run."""
    running = stopping - down
    found: dict[tuple[ObstacleKind, bool], Counter[str]] = defaultdict(Counter)
    for name, topic in topics.items():
        least = minimum.get(name, 1)
        for partition in topic.partitions:
            if not running.isdisjoint(partition.replicas) and (harm := _harm(partition, least, running, silent)):
                found[harm, harm == "unseen-settings" or _is_lasting(topic, partition, least, stopping)][name] += 1
    return [
        Obstacle(
            kind,
            is_lasting,
            f"{counted(counts.total(), 'partition')} of {_topics_text(counts)} {effect}",
            _LASTING_HINTS[kind] if is_lasting else _WAIT_HINT,
            counts,
        )
        for kind, effect in _OF_PARTITIONS.items()
        for is_lasting in (True, False)
        if (counts := found.get((kind, is_lasting)))
    ]


def _topics_text(names: Iterable[str]) -> str:
    return with_noun("topic", sorted(names, key=lambda name: (name.startswith("_"), name)), 5)


def _harm(
    partition: Partition, minimum: int, stopping: AbstractSet[int], silent: AbstractSet[int]
) -> ObstacleKind | None:
    """Return what the stop does to the partition now."""
    loses_member = not stopping.isdisjoint(partition.isr)
    if partition.leader is None and not loses_member:
        return None  # no replica catches up without a leader
    in_sync = [broker for broker in partition.isr if broker in stopping or broker not in silent]
    left = sum(broker not in stopping for broker in in_sync)
    if loses_member and not left:
        return "offline"
    if minimum == UNREADABLE:
        return "unseen-settings"
    needed = min(minimum, len(partition.replicas))
    if left >= needed:
        return None
    return "unwritable" if len(in_sync) >= needed else "below-minimum"


def _is_lasting(topic: Topic, partition: Partition, minimum: int, stopping: AbstractSet[int]) -> bool:
    """Return whether the partition needs these brokers even once its move has ended and all replicas are in sync."""
    settled = {*partition.replicas}.difference((topic.leaving or {}).get(partition.number, ()))
    return len(settled - stopping) < max(1, min(minimum, len(settled)))


def has_majority(voters: AbstractSet[int], running: AbstractSet[int]) -> bool:
    return 2 * len(voters & running) > len(voters)


def quorum_obstacles(stopping: AbstractSet[int], voters: AbstractSet[int], lagging: AbstractSet[int]) -> list[Obstacle]:
    """Return an obstacle unless a majority of the voters stays. `lagging`: the voters that are down or behind."""
    staying = voters - stopping
    if not voters or has_majority(voters, staying - lagging):
        return []
    if is_lasting := not has_majority(voters, staying):
        reason = f"it needs {len(voters) // 2 + 1} of {counted(len(voters), 'voter')}, and keeps {len(staying)}"
    else:
        reason = f"ids of the voters that are down or behind: {', '.join(map(str, sorted(staying & lagging)))}"
    hint = _LASTING_HINTS["no-majority"] if is_lasting else _WAIT_HINT
    return [Obstacle("no-majority", is_lasting, f"the metadata quorum would have no majority ({reason})", hint)]


def hidden_topic_gaps(stopping: AbstractSet[int], hidden: HiddenTopics) -> list[Obstacle]:
    """Return a gap if these running brokers hold, or may hold, topics that the user may not describe."""
    if names := {name for broker in stopping for name in hidden.on(broker)}:
        return [Obstacle("unseen-topics", True, f"{hidden_text(len(names))} may be unavailable", _RIGHTS_HINT)]
    if any(map(hidden.may_be_on, stopping)):
        sentence = "topics that the current user is not authorized to describe may be unavailable"
        return [Obstacle("unseen-topics", True, sentence, _RIGHTS_HINT)]
    return []


def unread_settings_gap(topics: Collection[str], *, is_lasting: bool) -> Obstacle:
    """Return the gap of topics without a reported min.insync.replicas. Kafka omits it for a moment after a topic's
    creation, and some vendors always do."""
    sentence = f"{_topics_text(topics)} may refuse writes (the cluster has not reported min.insync.replicas)"
    return Obstacle("unseen-settings", is_lasting, sentence, "" if is_lasting else "repeat the check")


def quorum_gap(error: LogctlError) -> Obstacle:
    """Return the gap of a quorum that could not be described."""
    hint = error.hint
    if isinstance(error, AccessDenied):
        hint = "the check before a stop needs the right `describe` on the cluster"
    elif isinstance(error, NotOffered):
        hint = "check the controllers with the cluster's own tools"
    sentence = f"the metadata quorum may lose its majority ({error.message})"
    return Obstacle("unseen-quorum", isinstance(error, AccessDenied | NotOffered), sentence, hint)
