"""Measures how far the cluster has recovered from a cause that is no longer reported."""

from __future__ import annotations

from typing import Final

from logctl.admin.health.causes.brokers import down_brokers
from logctl.admin.health.causes.evidence import Evidence
from logctl.admin.health.causes.incidents import Incident, MeasuredRecovery
from logctl.admin.health.causes.services import is_service_silent
from logctl.admin.listings.units import rate_text
from logctl.admin.listings.wording import counted
from logctl.common.errors import AccessDenied

_CALM_MS: Final = 15_000
"""A cause must stay away for this long: a restarted task, for example, may fail again."""
_DISK_CALM_MS: Final = 60_000
_FAR_FROM_FULL: Final = 0.6
"""Of the threshold. A volume that is this empty, and whose room lasts for `_ROOM_LASTS_S`, needs no calm period."""
_ROOM_LASTS_S: Final = 6 * 3600
_OPEN_LIMIT_MS: Final = 15 * 60_000
"""How long a volume that only a quota protects waits for the limit on its topic."""
_CATCH_UP_MS: Final = 5 * 60_000
"""A group that reads again for this long has recovered, even if it is still behind."""


def measure_recovery(evidence: Evidence, incident: Incident) -> MeasuredRecovery | None:
    """Return the recovery, or None if the evidence lacks the data that would show the cause."""
    kind, (noun, _, name) = incident.cause["kind"], incident.cause["subject"].partition(" ")
    gone_for_ms = evidence.now_ms - (incident.gone_ms or evidence.now_ms)
    if kind == "broker-down":
        return _of_broker(evidence, int(name)) if noun == "broker" else MeasuredRecovery(True)
    if kind == "disk-filling":
        return _of_disk(evidence, incident, int(name), gone_for_ms)
    if kind.startswith("group-"):
        has_gaps = any(not isinstance(error, AccessDenied) for error in evidence.unread.values())
        if has_gaps or not evidence.has_groups:
            return None
        return MeasuredRecovery(True) if kind == "group-offsets-expiring" else _of_group(evidence, name, gone_for_ms)
    if any(finding.serious and finding.obstacle is not None for finding in evidence.findings):
        return None
    if is_service_silent(evidence.findings, kind):
        return None
    return MeasuredRecovery(gone_for_ms >= _CALM_MS, "the health checks pass again")


def _of_broker(evidence: Evidence, broker: int) -> MeasuredRecovery:
    view = evidence.view
    held = in_sync = 0
    for name, topic in view.topics.items():
        for partition in topic.partitions:
            move = view.moves.get((name, partition.number))
            if broker in partition.replicas and not (move and broker in move.adding):
                held += 1
                in_sync += broker in partition.isr
    return MeasuredRecovery(in_sync == held, f"{in_sync:,} of {counted(held, 'partition')} in sync", held - in_sync)


def _of_disk(evidence: Evidence, incident: Incident, broker: int, gone_for_ms: int) -> MeasuredRecovery | None:
    view = evidence.view
    if broker not in view.brokers and broker not in down_brokers(view):
        return MeasuredRecovery(True, f"broker {broker} has left the cluster")
    directories = view.log_dirs.get(broker, ())
    directory = next((entry for entry in directories if incident.cause["name"].endswith(f" {entry.path}")), None)
    if directory is None and broker in view.log_dirs:
        return MeasuredRecovery(True, f"broker {broker} no longer uses the log directory")
    if directory is None or directory.used_share is None:
        return None
    growth = evidence.growth.get((broker, directory.path))
    progress = f"{directory.used_share:.0%} full"
    is_safe = False
    if growth is not None:
        rate = max(growth.volume_rate, sum(growth.topic_rates.values()))
        is_far_from_full = directory.used_share <= _FAR_FROM_FULL * evidence.limits.full_share
        is_safe = is_far_from_full and rate * _ROOM_LASTS_S <= (directory.usable_bytes or 0)
        is_growing = growth.steady_s and growth.volume_rate > 0
        progress += f", grows by {rate_text(growth.volume_rate)}" if is_growing else ", not growing"
    limits = [step for step in incident.steps if step.remedy["change"] == "config set"]
    lacks_limit = any(step.is_offered for step in limits) and not any(step.done_by for step in limits)
    if lacks_limit and evidence.producer_quota is not None and gone_for_ms < _OPEN_LIMIT_MS:
        return MeasuredRecovery(False, f"{progress}; only the producer quota protects the disk", needs_steps=True)
    return MeasuredRecovery(is_safe or gone_for_ms >= _DISK_CALM_MS, progress, needs_steps=lacks_limit)


def _of_group(evidence: Evidence, group: str, gone_for_ms: int) -> MeasuredRecovery | None:
    backlog = next((backlog for backlog in evidence.backlogs if backlog.group == group), None)
    behind = [judged for judged in backlog.partitions if judged[1].progress != "delayed"] if backlog else []
    if backlog is None or not behind:
        return MeasuredRecovery(gone_for_ms >= _CALM_MS, "no partition falls behind")
    if any(verdict.word == "expired" for _, verdict in behind):
        return None  # the loss hides whether the group is still slow or stalled
    unread = backlog.unread(behind)
    is_reading = all(verdict.commit_rate for _, verdict in behind)
    return MeasuredRecovery(is_reading and gone_for_ms >= _CATCH_UP_MS, unread.text, unread.known)
