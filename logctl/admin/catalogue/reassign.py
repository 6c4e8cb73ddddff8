"""Reassignments: for a goal or from a file, their way back, and their throttles."""

from __future__ import annotations

from collections.abc import Mapping
from typing import TYPE_CHECKING, Annotated, Literal

from logctl.admin.catalogue.move_arguments import (
    PER_BROKER,
    Allow,
    Batch,
    PerBroker,
    Pinned,
    Places,
    Throttle,
    Tolerance,
)
from logctl.admin.changes.arguments import Argument
from logctl.admin.changes.registry import change
from logctl.admin.changes.risk import Risk
from logctl.errors import UsageError

if TYPE_CHECKING:
    from logctl.admin.changes.operation import Operation, Unresolved

Pairs = Mapping[str, str] | None


@change(risk=Risk.DISRUPTIVE, example={"drain": ["4"], "throttle": "50MiB"})
def execute(
    file: Annotated[
        str | None,
        Argument(
            "In place of a goal: JSON of `reassign plan` or Apache's script.",
            "FILE",
            also=("--reassignment-json-file",),
        ),
    ] = None,
    *,
    balance: Annotated[
        Literal["bytes", "replicas", "rate"] | None, Argument("Give each broker its share of this; rate: of writes.")
    ] = None,
    drain: Annotated[tuple[str, ...], Argument("Move all replicas off this broker.", "BROKER")] = (),
    replace: Annotated[
        Pairs, Argument("Move all replicas of a broker, also a dead one, to another.", "BROKER=NEW")
    ] = None,
    replication_factor: Annotated[Pairs, Argument("Give a topic so many replicas.", "TOPIC=N")] = None,
    repair_racks: Annotated[bool, Argument("Spread each partition evenly over the racks.")] = False,
    leaders: Annotated[bool, Argument("Give each broker its share of the preferred leaders.")] = False,
    tolerance: Tolerance = 5,
    pin: Pinned = (),
    exclude: Annotated[tuple[str, ...], Argument("A broker that neither gives nor takes.", "BROKER")] = (),
    throttle: Throttle = "auto",
    per_broker: PerBroker = PER_BROKER,
    batch: Batch = None,
    allow: Allow = (),
) -> Operation:
    """Move replicas for a goal, or as a file says: in waves, throttled, until all are in sync.

    Goals can be combined. --timeout is how long nothing may arrive. After Ctrl-C the cluster finishes the wave; the
    same command, or `logctl audit resume`, does the rest and removes the throttles. Replaces kafka-reassign-partitions
    --execute.
    """
    from logctl.admin.moves.goals import MoveGoal
    from logctl.admin.moves.limits import pace_of
    from logctl.admin.moves.reassign import Reassign
    from logctl.admin.moves.reassignment_files import read_reassignment

    replaced = {_number(old, "--replace"): _number(new, "--replace") for old, new in (replace or {}).items()}
    factors = {topic: _number(count, "--replication-factor") for topic, count in (replication_factor or {}).items()}
    drained, excluded = _brokers(drain, "--drain"), _brokers(exclude, "--exclude")
    goal = MoveGoal(balance, drained, replaced, factors, repair_racks, leaders, tolerance, pin, excluded)
    limits = pace_of(throttle, batch, per_broker, allow)
    if file is None:
        return Reassign(goal, limits)
    if goal != MoveGoal():
        raise UsageError("the file says which partitions go where", "leave out the goal, or the file")
    return Reassign(None, limits, read_reassignment(file), f"reassign as in {file}")


def _number(text: str, option: str) -> int:
    if not (text.isascii() and text.strip().isdigit() and len(text) <= 10):
        raise UsageError(f"{option}: {text!r} is not a whole number")
    return int(text)


def _brokers(texts: tuple[str, ...], option: str) -> tuple[int, ...]:
    return tuple(_number(part, option) for text in texts for part in text.split(","))


@change(risk=Risk.DISRUPTIVE, example={})
def cancel(partitions: Places = (), *, allow: Allow = ()) -> Operation:
    """Cancel running reassignments, all if none is named, and remove the throttles that logctl has set for them.

    Refused while an original replica is down or not in sync. Waves that have ended stay; `logctl reassign rollback`
    moves them back. Replaces kafka-reassign-partitions --cancel.
    """
    from logctl.admin.moves.cancel import CancelMoves
    from logctl.admin.topics.partitions import parse_places

    return CancelMoves(parse_places(partitions) if partitions else None, allow)


@change(risk=Risk.DISRUPTIVE, example={"reassignment": "last"})
def rollback(
    reassignment: Annotated[str, Argument("A file of `reassign plan`, an id of `reassign list`, or last.", "PLAN")],
    *,
    throttle: Throttle = "auto",
    per_broker: PerBroker = PER_BROKER,
    batch: Batch = None,
    allow: Allow = (),
) -> Unresolved:
    """Give partitions the replicas that they had before a reassignment, whether it has ended or not."""
    from logctl.admin.moves.limits import pace_of
    from logctl.admin.moves.reassign import RollBack

    return RollBack(reassignment, pace_of(throttle, batch, per_broker, allow))


@change(verb="throttle set", example={"rate": "100MiB"})
def set_throttle(rate: Annotated[str, Argument("What each broker may send and take a second.", "RATE")]) -> Unresolved:
    """Change the throttle of a running move, also for its later waves."""
    from logctl.admin.moves.limits import parse_rate
    from logctl.admin.moves.throttle_changes import ChangeThrottleRate

    return ChangeThrottleRate(parse_rate(rate))


@change(verb="throttle clear", example={})
def clear_throttles(
    *, everything: Annotated[bool, Argument("Every throttle, also of others and in use.", option="--all")] = False
) -> Operation | Unresolved:
    """Remove the throttles that interrupted runs have left; what was set before them comes back."""
    from logctl.admin.moves.throttle_changes import RemoveLeftovers, RemoveThrottles

    return RemoveThrottles() if everything else RemoveLeftovers()
