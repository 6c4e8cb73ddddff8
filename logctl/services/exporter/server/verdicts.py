"""The metrics of the verdicts on groups."""

from __future__ import annotations

from collections import Counter
from collections.abc import Mapping, Sequence

from logctl.admin.groups.whole_topics import is_unstarted
from logctl.admin.health.causes.backlogs import backlogs_of
from logctl.admin.health.causes.evidence import RetentionRules
from logctl.admin.health.causes.expiry import expiry_threats
from logctl.admin.lag.model import JudgedGroup
from logctl.common.metrics.exposition import Family
from logctl.services.exporter.model.names import family


def verdict_families(
    groups: Sequence[JudgedGroup], retention: Mapping[str, RetentionRules], now_ms: int
) -> list[Family]:
    verdicts, progress = family("logctl_consumergroup_verdict"), family("logctl_consumergroup_progress")
    catch_up, quotas = family("logctl_consumergroup_catch_up_seconds"), family("logctl_consumergroup_quota_limited")
    unstarted = family("logctl_consumergroup_partitions_without_commit")
    lost = family("logctl_consumergroup_lost_records")
    uncommitted: Counter[tuple[str, str]] = Counter()
    deleted: Counter[tuple[str, str]] = Counter()
    for lag, verdict, partitions, quota, *_ in groups:
        name = lag.group.name
        if verdict.word:
            verdicts.add(1, name, verdict.word)
        if verdict.progress:
            progress.add(1, name, verdict.progress)
        catch_up.add(verdict.catch_up_s and round(verdict.catch_up_s, 3), name)
        quotas.add(1 if quota else None, name)
        for entry, of_partition in zip(lag.partitions, partitions, strict=True):
            if entry.committed is None and is_unstarted(entry):
                uncommitted[name, entry.topic] += 1
            if of_partition.word == "expired":
                deleted[name, entry.topic] += entry.lost
    unstarted.rows += uncommitted.items()
    lost.rows += deleted.items()
    return [verdicts, progress, catch_up, quotas, unstarted, lost, _expiry_family(groups, retention, now_ms)]


def _expiry_family(groups: Sequence[JudgedGroup], retention: Mapping[str, RetentionRules], now_ms: int) -> Family:
    expiry = family("logctl_consumergroup_expiry_seconds")
    for backlog in backlogs_of(groups):
        threats = reversed(expiry_threats(backlog, retention, {}, now_ms))
        for topic, left_ms in {threat.topic: threat.left_ms for threat in threats if threat.is_confirmed}.items():
            expiry.add(round((left_ms or 0) / 1000), backlog.group, topic)
    return expiry
