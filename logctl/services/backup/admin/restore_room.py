"""Compares the size of a restore with the free space of the brokers."""

from __future__ import annotations

from collections.abc import Collection, Iterator

from logctl.admin.changes.consequence import Consequence, warning
from logctl.admin.contexts.session import Session
from logctl.admin.listings.units import size_text
from logctl.admin.moves.capacities import Brokers, by_file_system
from logctl.admin.moves.facts import reported_log_dirs, volumes_of
from logctl.client.admin.log_dirs import BrokerLogDir


def room_warnings(session: Session, needed_bytes: int) -> Iterator[Consequence]:
    """Yield a warning if the bytes of all replicas exceed the free space that the brokers report together."""
    if not needed_bytes:
        return
    session.deadline.renew()
    free = free_bytes(reported_log_dirs(session.cluster, session.deadline, {}), session.cluster.brokers)
    session.deadline.renew()
    if free is not None and needed_bytes > free:
        message = (
            f"the restore writes up to {size_text(needed_bytes)} with all replicas, but the brokers report "
            f"{size_text(free)} of free space; a full disk also stops the producers of other topics"
        )
        advice = "first free some space, or restore into another cluster"
        yield warning("restore-fills-disks", message, advice, needed_bytes=needed_bytes, free_bytes=free)


def free_bytes(log_dirs: Collection[BrokerLogDir], brokers: Brokers) -> int | None:
    """Return the free space of all volumes, or None unless every broker reports it. A shared volume counts once."""
    groups = by_file_system(volumes_of(log_dirs), brokers)
    if not groups or brokers.keys() - {entry.broker for group in groups for entry in group}:
        return None
    return sum(min(entry.usable_bytes or 0 for entry in group) for group in groups)
