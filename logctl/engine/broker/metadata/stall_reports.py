"""The stalled disks that nodes have reported to this node (`partitions/stall_watch.py`)."""

from __future__ import annotations

from collections.abc import Callable
from typing import TYPE_CHECKING, Final

if TYPE_CHECKING:
    from logctl.wire.messages.report_stalled_disks import ReportStalledDisksRequest

_VALID_MS: Final = 2000


class StallReports:
    """A report expires unless its node repeats it."""

    def __init__(self, log_event: Callable[[str, str], None]) -> None:
        self._log_event = log_event
        self._reports: dict[int, tuple[ReportStalledDisksRequest, int]] = {}

    def add(self, report: ReportStalledDisksRequest, now_ms: int, *, is_own: bool) -> None:
        """Keep the report, and log a new stall: the sender's own log file may lie on the stalled disk."""
        if not report.log_dirs:
            return
        if not (is_own or report.is_on_probation or report.node_id in self.stalled(now_ms)):
            self._log_event("disk", f"The disk of {' and '.join(report.log_dirs)} on node {report.node_id} has stalled")
        self._reports[report.node_id] = report, now_ms

    def current(self, now_ms: int) -> list[ReportStalledDisksRequest]:
        return [report for report, received_ms in self._reports.values() if now_ms - received_ms < _VALID_MS]

    def stalled(self, now_ms: int) -> set[int]:
        return {report.node_id for report in self.current(now_ms) if not report.is_on_probation}

    def on_probation(self, now_ms: int) -> set[int]:
        return {report.node_id for report in self.current(now_ms) if report.is_on_probation}
