"""Runs the active controller's elections by log comparison: when a broker is unfenced, and periodically."""

from __future__ import annotations

from collections.abc import Callable
from typing import TYPE_CHECKING, Any, Final

from logctl.engine.controller.decision import Controller, Decision
from logctl.engine.controller.election_rules import ElectionRules
from logctl.engine.controller.leader_election import RECOVERING
from logctl.engine.controller.log_reports import LogReports

if TYPE_CHECKING:
    from logctl.engine.broker.metadata.metadata_log import MetadataLog

_INTERVAL_MS: Final = 100
_PARTITIONS_PER_MS: Final = 10
"""With many waiting partitions the interval grows, so that comparisons take a bounded share of the controller."""
_RUNNING_MS: Final = 3000
"""A node counts as running for so long after it has fetched the metadata log."""


class LogElections:
    """Holds the reports that this node has received in its current term as the controller."""

    def __init__(self, metadata: MetadataLog, log_event: Callable[[str, str], None]) -> None:
        self._metadata = metadata
        self._log_event = log_event
        self._reports = LogReports()
        self._quorum_epoch = -1
        self._due_ms = 0

    @property
    def reports(self) -> LogReports:
        if self._quorum_epoch != self._metadata.epoch:
            self._quorum_epoch, self._reports = self._metadata.epoch, LogReports()
        return self._reports

    def next_deadline_ms(self) -> int | None:
        return self._due_ms if self.reports else None

    def elect(self, controller: Controller) -> Decision[None]:
        """Decide the elections that are possible now."""
        return Decision(self._records(ElectionRules(controller)), None)

    def added_to(self, decision: Decision[Any], controller: Controller) -> Decision[Any]:
        """Add the elections that a decision makes possible, so that a broker is unfenced and leads in one step."""
        if not decision.records or not self.reports:
            return decision
        elections = self._records(ElectionRules(controller).after(decision.records))
        return Decision([*decision.records, *elections], decision.response)

    def _records(self, rules: ElectionRules) -> list[Any]:
        now_ms = self._metadata.clock()
        records = self.reports.elect(rules, self._running_nodes(now_ms), now_ms)
        self._due_ms = now_ms + _INTERVAL_MS + len(self.reports) // _PARTITIONS_PER_MS
        if records:
            message = f"Electing leaders for {len(records)} partition(s) after comparing the replicas' logs"
            if unclean := sum(record.leader_recovery_state == RECOVERING for record in records):
                message += f"; in {unclean} of them no replica is proven to have every committed record"
            self._log_event("controller", message)
        return records

    def _running_nodes(self, now_ms: int) -> set[int]:
        raft = self._metadata.raft
        voters = {
            voter
            for voter in raft.voters
            if (progress := raft.progress_of(voter)) and now_ms - progress.fetched_ms <= _RUNNING_MS
        }
        return {raft.node_id, *voters, *(node_id for node_id, _ in raft.observers(now_ms, _RUNNING_MS))}
