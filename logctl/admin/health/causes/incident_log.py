"""Follows the incidents of one cluster from round to round, and describes them as rows."""

from __future__ import annotations

from collections.abc import Sequence
from contextlib import suppress
from functools import partial
from typing import Any, Final

from logctl.admin.health.causes.authors import PlanReader
from logctl.admin.health.causes.evidence import Evidence
from logctl.admin.health.causes.incidents import (
    ACTIVE,
    OUT_OF_SYNC,
    RECOVERING,
    RESOLVED,
    HealthRound,
    Incident,
    MeasuredRecovery,
    advance,
    meaning,
)
from logctl.admin.health.causes.made_changes import MadeChange, ended_ms, made_change
from logctl.admin.health.causes.model import UNCHECKED_MARK, UNDO, Cause
from logctl.admin.health.causes.recovery import measure_recovery
from logctl.admin.journal.history import DONE, HANDED_OVER
from logctl.admin.listings.units import duration_text
from logctl.admin.nodes.cluster_view import ClusterView, missing
from logctl.admin.plugins import plugins
from logctl.client.routing import Cluster
from logctl.common.errors import LogctlError

_TITLES: Final[dict[str, tuple[str, ...]]] = {
    "broker-down": ("{Subject} is back", "{Subject} was down"),
    "disk-filling": ("Disk of {subject} is recovering", "Disk of {subject} was filling"),
    "group-stalled": ("{Subject} is recovering", "{Subject} was stalled"),
    "group-window-full": ("{Subject} is recovering", "{Subject} had a full window"),
    "group-not-ready": ("{Subject} is recovering", "{Subject} was not ready"),
    "group-stopped": ("{Subject} is recovering", "{Subject} had no members"),
    **{
        kind: check.incident_titles
        for plugin in plugins()
        if (check := plugin.check) and check.incident_titles
        for kind in check.cause_kinds
    },
}
"""Kind of cause -> its title while recovering, and when resolved."""


class IncidentLog:
    """Reads the journal, which ticks off the steps, only while a problem has a remedy that changes the cluster."""

    def __init__(self) -> None:
        self._incidents: list[Incident] = []
        self._plans = PlanReader()
        self._journal_state: object = None
        self._changes: list[MadeChange] = []
        self._has_running_plan = False

    def add(self, evidence: Evidence, causes: Sequence[Cause], cluster: Cluster | None = None) -> list[dict[str, Any]]:
        """Take the next round, and return a row for each incident. Without a cluster, no step is ticked."""
        if self._is_catching_up(evidence.view, causes):
            causes = [cause for cause in causes if cause["name"] != OUT_OF_SYNC]
        if cluster is not None:
            with suppress(LogctlError, OSError):
                self._read_changes(cluster, of_team=not evidence.view.silent)
        health = HealthRound(evidence.now_ms, causes, partial(self._recovery, evidence), self._changes)
        self._incidents = advance(self._incidents, health)
        return [incident_row(incident) for incident in self._incidents]

    def add_silence(self, cause: Cause, now_ms: int) -> None:
        """Take a round in which no broker answered."""
        self._incidents = advance(self._incidents, HealthRound(now_ms, [cause], lambda incident: None))

    def _recovery(self, evidence: Evidence, incident: Incident) -> MeasuredRecovery | None:
        """Measure a recovery. A remedy takes effect before its plan ends, so a running plan gets one more round to be
        named as the remedy."""
        recovery = measure_recovery(evidence, incident)
        is_early = self._has_running_plan and incident.state == ACTIVE
        return recovery._replace(is_complete=False) if recovery and is_early else recovery

    def _is_catching_up(self, view: ClusterView, causes: Sequence[Cause]) -> bool:
        """Whether only brokers that have just returned are out of sync: that is their recovery, and no new incident."""
        if not any(cause["name"] == OUT_OF_SYNC and cause["severity"] != "critical" for cause in causes):
            return False
        ongoing = [incident.cause for incident in self._incidents if incident.state != RESOLVED]
        returned = {cause["subject"] for cause in ongoing if cause["kind"] == "broker-down"}
        partitions = (partition for topic in view.topics.values() for partition in topic.partitions)
        lagging = {f"broker {broker}" for partition in partitions for broker in missing(partition)}
        return bool(lagging) and lagging <= returned and all(cause["name"] != OUT_OF_SYNC for cause in ongoing)

    def _read_changes(self, cluster: Cluster, *, of_team: bool) -> None:
        ongoing = [incident for incident in self._incidents if incident.state != RESOLVED and not incident.is_note]
        commands = {command for incident in ongoing for step in incident.steps if (command := step.remedy["change"])}
        self._has_running_plan = False
        if not commands:
            return
        plans = self._plans.read(cluster, of_team=of_team)
        self._has_running_plan = any(plan.running for plan in plans)
        if self._journal_state == (plans, commands):
            return
        self._journal_state, self._changes = (plans, commands), []
        since_ms = min(incident.seen_ms for incident in ongoing)
        for plan in plans:
            with suppress(LogctlError, ValueError, AttributeError):  # another machine may have written any state
                if plan.state in (DONE, HANDED_OVER) and ended_ms(plan) >= since_ms:
                    self._changes.append(made_change(plan, commands - {UNDO}))


def incident_row(incident: Incident) -> dict[str, Any]:
    """Return the cause with the incident's name, state, times, progress and steps, as JSON. A step that was never done
    and no longer applies is left out. `meaning` changes when a key of the row may start another remedy."""
    steps = [step for step in incident.steps if step.is_offered or step.done_by]
    cause, done = incident.cause, sorted(step.done_by for step in incident.steps if step.done_by)
    left = "" if incident.left_ms is None else f", {duration_text(max(1, incident.left_ms // 1000) * 1000)} left"
    return {
        **cause,
        "name": incident.name,
        "cause_name": cause["name"],
        "title": _title(incident),
        "state": incident.state,
        "is_unchecked": incident.is_unchecked,
        "is_note": incident.is_note,
        "began_ms": cause["since_ms"] or incident.seen_ms,
        "ended_ms": incident.ended_ms,
        "progress": "cannot be checked now" if incident.is_unchecked else incident.progress + left,
        "resolved_by": list(dict.fromkeys(change.title for change in done)),
        "remedies": [
            {**step.remedy, "is_offered": step.is_offered, "is_done": step.done_by is not None} for step in steps
        ],
        "meaning": [" ".join(meaning(step.remedy)) for step in steps if not step.done_by],
    }


def _title(incident: Incident) -> str:
    cause, subject = incident.cause, incident.cause["subject"]
    if incident.state == ACTIVE:
        return cause["title"]
    if cause["kind"] == "broker-down" and subject == "cluster":
        return "No broker answered"
    last_title = cause["title"].removesuffix(UNCHECKED_MARK)
    if incident.is_unchecked:
        return f"Unchecked: {last_title}"
    if incident.is_note or cause["kind"] not in _TITLES or " " not in subject:
        return f"Ended: {last_title}"
    recovering, resolved = _TITLES[cause["kind"]]
    title = recovering if incident.state == RECOVERING else resolved
    return title.format(subject=subject, Subject=subject[0].upper() + subject[1:])
