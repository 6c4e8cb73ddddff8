"""Gives a running mirror the time to copy what the source held when a verification began."""

from __future__ import annotations

from collections.abc import Callable, Mapping

from logctl.admin.contexts.session import Session
from logctl.admin.listings.wording import counted
from logctl.client.deadline import Backoff, Deadline
from logctl.client.positions import TopicPartition
from logctl.client.routing import Cluster
from logctl.common.errors import Cancelled
from logctl.services.mirror.admin.backlog import first_with_records
from logctl.services.mirror.admin.finding import FoundMirror
from logctl.services.mirror.admin.partition_progress import LogBounds, running_statuses
from logctl.services.mirror.admin.verify.groups import GroupCheck, MissingOffset
from logctl.services.mirror.admin.verify.spans import CopyMaps
from logctl.services.mirror.model.control import ControlReader, MirrorControl


def is_copying(control: MirrorControl) -> bool:
    return not control.phase.is_failed_over and any(not status.away for status in running_statuses(control))


def wait_for_mirror(
    session: Session,
    source: Cluster,
    mirror: FoundMirror,
    bounds: Mapping[TopicPartition, LogBounds],
    maps: CopyMaps,
    groups: GroupCheck,
    show: Callable[[str], None],
) -> tuple[MirrorControl, list[MissingOffset]]:
    """Wait up to the timeout until the records within `bounds` and the groups' offsets are copied, and refresh `maps`.
    Returns the mirror's last state, and the offsets that are still missing. Stopped partitions are not awaited."""
    patience, backoff, reader = Deadline(session.timeout_s), Backoff(), ControlReader(session.cluster, mirror.name)
    missing: list[MissingOffset] | None = None
    while True:
        deadline = session.deadline.at_least(session.timeout_s)
        control = reader.read(deadline)
        maps.refresh(deadline)
        missing = groups.read(deadline) if missing is None or missing else missing
        if patience.expired or not is_copying(control):
            return control, missing
        spans = {
            partition: (start, held.stable)
            for partition, held in bounds.items()
            if (start := held.copy_start(maps.position(partition))) < held.stable and not control.stop_of(partition)
        }
        late = {offset.group for offset in missing if offset.is_pending and not control.stop_of(offset.partition)}
        if late:
            show(f"waiting until the mirror has copied the offsets of {counted(len(late), 'group')}")
        elif first_with_records(source, spans, deadline) or bounds.keys() - control.partitions.keys():
            show("waiting until the mirror has copied the source's present records")
        else:
            return control, missing
        backoff.pause(patience)
        if session.deadline.cancelled:
            raise Cancelled("the verification of the mirrored records was stopped")
