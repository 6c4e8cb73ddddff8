"""Moves of a job that ends early: those that go on after the job was stopped, and those that were cancelled."""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from typing import TYPE_CHECKING

from logctl.admin.changes.events import GateRefusal, ItemFailed, StepLeftOut
from logctl.admin.listings.units import rate_text
from logctl.admin.listings.wording import counted

if TYPE_CHECKING:
    from logctl.admin.contexts.session import Session
    from logctl.client.positions import TopicPartition


def moves_left(session: Session, partitions: Iterable[TopicPartition], waiting: int) -> tuple[list[str], str]:
    """The names of the partitions that still move, and the job's status. `waiting`: how many partitions are in waves
    that have not begun. Raises LogctlError."""
    from logctl.admin.moves.monitor import MoveMonitor
    from logctl.admin.partitions.partitions import place_text

    seen = MoveMonitor().look(session.cluster, session.deadline, list(partitions))
    names = [place_text(move.rest.place) for move in seen.moves]
    still = f"{counted(len(names), 'partition')} still move{'s' * (len(names) == 1)}"
    moving = still if names else "none of its partitions is moving"
    throttle = f", throttled to {rate_text(seen.throttle_bytes_per_s)}" if seen.throttle_bytes_per_s else ""
    later = f"; {counted(waiting, 'partition')} will move only if you resume this job" if waiting else ""
    return names, f"stopped tracking the reassignment; {moving}{throttle}{later}"


def cancelled_moves(failures: Sequence[ItemFailed]) -> int:
    """How many moves another job or client has cancelled; 0 if anything else has failed too."""
    from logctl.admin.moves.reassignments import MoveCancelled

    errors = [failure.error for failure in failures if not isinstance(failure.error, GateRefusal | StepLeftOut)]
    return len(errors) if all(isinstance(error, MoveCancelled) for error in errors) else 0
