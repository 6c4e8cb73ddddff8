"""The short retention that the remedy for a filling volume sets, which deletes new records until it is taken back."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping
from contextlib import suppress
from typing import TYPE_CHECKING, Any, Final

from logctl.admin.configs.losses import SHORT_RETENTION_MS, future_loss_text
from logctl.admin.health.causes.authors import PlanReader, origin_text, planned_ms
from logctl.admin.health.causes.evidence import EmergencyLimits, Evidence, RetentionRules
from logctl.admin.health.causes.model import Cause, Remedy, cause, change_remedy
from logctl.admin.health.causes.retention import read_retention
from logctl.admin.health.causes.settings import duration_setting, size_setting
from logctl.client.deadline import Deadline
from logctl.client.routing import Cluster

if TYPE_CHECKING:
    from logctl.admin.journal.history import JournalledPlan

MIN_AGE_MS: Final = 60_000
"""The lowest retention.ms that a remedy offers."""
_SETTINGS: Final = frozenset({"retention.ms", "retention.bytes", "segment.bytes"})
_RECENT_MS: Final = 7 * 86_400_000
"""Limits that have stayed for longer are taken to be intended."""
_RECHECK_MS: Final = 60_000


class EmergencyLimitReader:
    """Reads the journal when it has changed, and once a minute the settings of the topics that it names."""

    def __init__(self) -> None:
        self._reader = PlanReader()
        self._plans: list[JournalledPlan] = []
        self._checked_ms = 0
        self._limits: dict[str, EmergencyLimits] = {}

    def read(self, cluster: Cluster, evidence: Evidence, deadline: Deadline) -> Mapping[str, EmergencyLimits]:
        """Return the limits that are in force, by topic. The team's journal is read only while a topic with a backlog
        or on a filling volume has a short retention, or while limits are in force. Raises LogctlError, OSError."""
        limits, now_ms = self._limits, evidence.now_ms
        is_short = any(MIN_AGE_MS <= rules.retention_ms < SHORT_RETENTION_MS for rules in evidence.retention.values())
        plans = self._reader.read(cluster, of_team=is_short or bool(limits))
        if plans is not self._plans:
            limits = _journalled(plans)
        elif now_ms - self._checked_ms < _RECHECK_MS:
            return limits
        recent = [topic for topic, limit in limits.items() if now_ms - limit.set_ms < _RECENT_MS]
        retention = read_retention(cluster, recent, deadline) if recent else {}
        self._limits = {topic: left for topic, rules in retention.items() if (left := _in_force(limits[topic], rules))}
        self._plans, self._checked_ms = plans, now_ms
        return self._limits


def _journalled(plans: Iterable[JournalledPlan]) -> dict[str, EmergencyLimits]:
    """Return the last change of each topic that has the form of the remedy."""
    limits = {}
    for record in plans:
        with suppress(LookupError, TypeError, ValueError):
            [step] = record.document["steps"]
            if _is_remedy(step):
                settings, former = step["arguments"]["changes"], step["undo"]["arguments"]["changes"]
                if not record.is_foreign or _only_lowers(settings, former):
                    limit = EmergencyLimits(planned_ms(record), settings, former, origin_text(record))
                    limits[step["arguments"]["name"]] = limit
    return limits


def _only_lowers(settings: Mapping[str, str], former: Mapping[str, str | None]) -> bool:
    """Return whether no former value is lower, so that another machine's claim cannot make a remedy delete more."""
    return not any(former[name] is not None and 0 <= int(former[name] or 0) < int(settings[name]) for name in settings)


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


def longer_retention(evidence: Evidence, topic: str, unread_age_ms: int | None = None) -> list[Remedy]:
    """Return the remedies that raise each limit of a topic that has deleted unread records. A retention of three times
    the unread records' age is long enough."""
    if topic in evidence.emergency_limits:
        return restoring_remedies(topic, evidence.emergency_limits[topic])
    rules, longer = evidence.retention.get(topic), {}
    is_ample = rules is not None and unread_age_ms is not None and rules.retention_ms >= 3 * unread_age_ms
    if rules and rules.deletes and rules.retention_ms >= 0 and not is_ample:
        longer["retention.ms"] = duration_setting(max(3 * rules.retention_ms, SHORT_RETENTION_MS))
    if rules and rules.deletes and rules.retention_bytes >= 0:
        longer["retention.bytes"] = size_setting(3 * rules.retention_bytes)
    label = f"extend the retention of {topic}"
    return [change_remedy(label, "config set", topic=[topic], settings=longer)] if longer else []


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
            f"a short retention is still in force (set {limits.origin}): new records are deleted {loss}",
            hint="if the limits were set to free a disk, take all of them back once the space is free",
            remedies=restoring_remedies(topic, limits),
            since_ms=limits.set_ms,
            variant="short retention",
        )
