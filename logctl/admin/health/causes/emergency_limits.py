"""The short retention that the remedy for a filling volume sets, which deletes new records until it is taken back."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from contextlib import suppress
from datetime import datetime
from typing import Any, Final

from logctl.admin.changes.journal import Journal
from logctl.admin.configs.losses import SHORT_RETENTION_MS, future_loss_text
from logctl.admin.health.causes.evidence import EmergencyLimits, Evidence, RetentionRules
from logctl.admin.health.causes.model import Cause, Remedy, cause, change_remedy
from logctl.admin.health.causes.retention import read_retention
from logctl.client.deadline import Deadline
from logctl.client.routing import Cluster

MIN_AGE_MS: Final = 60_000
"""The lowest retention.ms that a remedy offers."""
_SETTINGS: Final = frozenset({"retention.ms", "retention.bytes", "segment.bytes"})
_RECENT_MS: Final = 7 * 86_400_000
"""Limits that have stayed for longer are taken to be intended."""
_RECHECK_MS: Final = 60_000


class EmergencyLimitReader:
    """Reads the journal when it has changed, and once a minute the settings of the topics that it names."""

    def __init__(self) -> None:
        self._journal_state: object = None
        self._checked_ms = 0
        self._limits: dict[str, EmergencyLimits] = {}

    def read(self, cluster: Cluster, now_ms: int, deadline: Deadline) -> Mapping[str, EmergencyLimits]:
        """Return the limits that are in force, by topic. Raises OSError if there is no journal."""
        journal, limits = Journal(), self._limits
        state = journal.path.stat().st_size, cluster.cluster_id
        if state != self._journal_state:
            limits = _journalled(journal, cluster.cluster_id)
        elif now_ms - self._checked_ms < _RECHECK_MS:
            return limits
        recent = [topic for topic, limit in limits.items() if now_ms - limit.set_ms < _RECENT_MS]
        retention = read_retention(cluster, recent, deadline) if recent else {}
        self._limits = {topic: left for topic, rules in retention.items() if (left := _in_force(limits[topic], rules))}
        self._journal_state, self._checked_ms = state, now_ms
        return self._limits


def _journalled(journal: Journal, cluster_id: str | None) -> dict[str, EmergencyLimits]:
    """Return the last change of each topic that has the form of the remedy."""
    limits = {}
    for entry in filter(None, journal.entries()):
        with suppress(LookupError, TypeError, ValueError):
            [step] = entry["plan"]["steps"]
            if entry["plan"]["cluster_id"] == cluster_id and _is_remedy(step):
                set_ms = int(datetime.fromisoformat(entry["at"]).timestamp() * 1000)
                topic, former = step["arguments"]["name"], step["undo"]["arguments"]["changes"]
                limits[topic] = EmergencyLimits(set_ms, step["arguments"]["changes"], former)
    return limits


def _is_remedy(step: Mapping[str, Any]) -> bool:
    changes = step["arguments"]["changes"]
    if step["action"] != "config.change" or step["arguments"]["kind"] != "topic" or not _SETTINGS.issuperset(changes):
        return False
    age_ms, former_ms = int(changes["retention.ms"]), int(step["undo"]["arguments"]["changes"]["retention.ms"] or -1)
    return MIN_AGE_MS <= age_ms < SHORT_RETENTION_MS and not 0 <= former_ms <= age_ms


def _in_force(limits: EmergencyLimits, rules: RetentionRules) -> EmergencyLimits | None:
    """Return the limits without the settings that have changed since; None if the rest deletes nothing."""
    present = {
        "retention.ms": rules.retention_ms,
        "retention.bytes": rules.retention_bytes,
        "segment.bytes": rules.segment_bytes,
    }
    settings = {name: value for name, value in limits.settings.items() if value == str(present[name]) != "-1"}
    return limits._replace(settings=settings) if rules.deletes and settings.keys() - {"segment.bytes"} else None


def restoring_remedies(topic: str, limits: EmergencyLimits) -> list[Remedy]:
    """Return the changes that take the limits back. Unlike an undo, they also apply after one limit was raised."""
    former = {name: value for name in limits.settings if (value := limits.former.get(name)) is not None}
    inherited = [name for name in limits.settings if name not in former]
    remedies = []
    if former:
        remedies.append(change_remedy(f"restore {', '.join(former)}", "config set", topic=[topic], settings=former))
    if inherited:
        remedies.append(
            change_remedy(f"remove {', '.join(inherited)}", "config unset", topic=[topic], settings=inherited)
        )
    return remedies


def emergency_limit_causes(evidence: Evidence) -> Iterator[Cause]:
    for topic, limits in evidence.emergency_limits.items():
        loss = future_loss_text({name: int(value) for name, value in limits.settings.items()})
        yield cause(
            "other",
            "info",
            f"topic {topic}",
            f"Topic {topic} keeps deleting new records",
            f"a short retention is still in force (set from this machine): new records are deleted {loss}",
            hint="if the limits were set to free a disk, take all of them back once the space is free",
            remedies=restoring_remedies(topic, limits),
            since_ms=limits.set_ms,
            variant="short retention",
        )
