"""What to do about running moves that wait for a stopped broker. Pure."""

from __future__ import annotations

from collections.abc import Collection, Iterable
from typing import Final, NamedTuple

from logctl.admin.listings.wording import with_noun
from logctl.admin.moves.balance.waves import ReplicaMove
from logctl.admin.partitions.partitions import place_text
from logctl.common.advice import Command

_NAMED_IN_COMMAND: Final = 20


class StoppedBrokers(NamedTuple):
    """The brokers that running moves wait for, and the ways to go on. Both are empty if no move waits."""

    brokers: tuple[int, ...] = ()
    advice: str = ""


def awaited_brokers(move: ReplicaMove, running: Collection[int]) -> list[int]:
    """Return the stopped brokers that a running move waits for: its sources if it has no leader, and its
    destinations."""
    return [broker for broker in (*(move.before if move.leader < 0 else ()), *move.adding) if broker not in running]


def stopped_brokers(moves: Iterable[ReplicaMove], running: Collection[int]) -> StoppedBrokers:
    """Return the brokers that the running moves wait for. A cancellation is advised only for partitions with a leader,
    because it does not bring back the records of a stopped source."""
    waiting = [move for move in moves if awaited_brokers(move, running)]
    if not (brokers := sorted({broker for move in waiting for broker in awaited_brokers(move, running)})):
        return StoppedBrokers()
    advice = f"start {with_noun('broker', brokers)}, and the cluster continues the reassignment"
    if led := [move for move in waiting if move.leader >= 0]:
        names = [place_text(move.place) for move in led]
        if len(names) > _NAMED_IN_COMMAND:
            names = [*dict.fromkeys(move.place[0] for move in led)]
        returns_to_stopped = any(broker not in running for move in led for broker in move.before)
        flag = ["--allow", "broker-down"] if returns_to_stopped else []
        separator = ["--"] if any(name.startswith("-") for name in names) else []
        advice += f"; or keep the former replicas with {Command(t'reassign cancel {flag} {separator} {names}')}"
    return StoppedBrokers(tuple(brokers), advice)
