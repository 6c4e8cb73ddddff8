"""When a replica checks the objects of remote segments (`segment_check.py`): before it removes its own copy, and on
request (RepairRemoteSegment)."""

from __future__ import annotations

from collections.abc import Callable
from functools import partial
from typing import TYPE_CHECKING, NamedTuple

from logctl.engine.broker.tiering.local_copy import LocalCopy
from logctl.engine.broker.tiering.segment_check import OtherRecords, SegmentCheck
from logctl.engine.log.disk import DiskFault

if TYPE_CHECKING:
    from logctl.common.errors import LogctlError
    from logctl.engine.broker.tiering.partition import TieredPartition
    from logctl.tier.segment import RemoteSegment

Checked = Callable[["LogctlError | None"], None]
"""Gets None when sound objects were read."""


class RequestedRepair(NamedTuple):
    repair_id: int
    is_done: bool = False
    error: LogctlError | None = None


class ObjectChecks:
    """Of one replica."""

    def __init__(self, partition: TieredPartition) -> None:
        self._partition = partition
        self._requested: RequestedRepair | None = None

    def check(self, segment: RemoteSegment, done: Checked, *, is_requested: bool = False) -> None:
        """Start a job that checks the segment and repairs it. The replica's log must be open."""
        tier, replica = self._partition.tier, self._partition.replica
        try:
            copy = LocalCopy(replica.log, segment)
        except DiskFault as fault:
            done(fault)
            return
        check = SegmentCheck(tier.store, copy, tier.store_check(), is_thorough=is_requested)
        ended = partial(self._ended, check, done)
        tier.checks.submit(check.run, ended, ended)

    def _ended(self, check: SegmentCheck, done: Checked, error: LogctlError | None) -> None:
        partition, tier = self._partition, self._partition.tier
        if check.repaired:
            tier.deletion.note_repair(check.segment)
        if check.repaired and error is None:
            tier.log_event(f"{check.repaired}. It was uploaded again from the local log of {partition.key.name}")
        if isinstance(error, OtherRecords):
            partition.uploader.note_conflict(error)
        done(error)

    def request(self, repair_id: int, segment: RemoteSegment) -> RequestedRepair:
        """The state of the repair with this id. One repair runs at a time, and the first call after that starts it."""
        if self._requested is None or (self._requested.repair_id != repair_id and self._requested.is_done):
            self._requested = RequestedRepair(repair_id)
            self.check(segment, partial(self._repaired, repair_id, segment), is_requested=True)
        return self._requested if self._requested.repair_id == repair_id else RequestedRepair(repair_id)

    def _repaired(self, repair_id: int, segment: RemoteSegment, error: LogctlError | None) -> None:
        partition, self._requested = self._partition, RequestedRepair(repair_id, True, error)
        if error is None:
            if partition.unreadable is not None and partition.unreadable[0] == segment:
                partition.tier.remote_reader.note_success(partition, partition.unreadable[1])
            partition.removal_fault.retry_ms = 0
            partition.wake()
