"""Gives the exporter's readings to the model of groups, and turns its verdicts into metrics."""

from __future__ import annotations

from collections import Counter
from collections.abc import Mapping, Sequence

from logctl.admin.groups.lag.measure import GroupLag
from logctl.admin.groups.lag.model import JudgedGroup
from logctl.admin.groups.lag.reading import consumer_lag, owners_of
from logctl.admin.groups.whole_topics import is_unstarted, with_other_partitions
from logctl.admin.health.causes.backlogs import backlogs_of
from logctl.admin.health.causes.evidence import RetentionRules
from logctl.admin.health.causes.expiry import expiry_threats
from logctl.client.admin.group_kinds import SHARE
from logctl.client.admin.partition_offsets import Edges
from logctl.common.metrics.exposition import Family
from logctl.services.exporter.model.names import family
from logctl.services.exporter.server.group_offsets import GroupCommits, GroupLags


def sample_of(commits: GroupCommits, lags: GroupLags, counts: Counter[str], ends: Edges) -> list[GroupLag]:
    """Return the groups as `group lag` samples them. `counts`: the number of partitions of each selected topic."""
    existing = {(topic, number) for topic, count in counts.items() for number in range(count)}
    sample = list(lags.shares)
    for name, topics in lags.by_group.items():
        group, offsets = commits.groups[name], commits.offsets[name]
        if group.kind != SHARE:
            entries = {topic: [row for row in offsets[topic] if row.partition < counts[topic]] for topic in topics}
            sample.append(consumer_lag(group, entries, owners_of(group), ends, existing, ()))
    return [with_other_partitions(lag, counts, ends) for lag in sample]


def verdict_families(
    groups: Sequence[JudgedGroup], retention: Mapping[str, RetentionRules], now_ms: int
) -> list[Family]:
    verdicts, progress = family("logctl_consumergroup_verdict"), family("logctl_consumergroup_progress")
    catch_up, quotas = family("logctl_consumergroup_catch_up_seconds"), family("logctl_consumergroup_quota_limited")
    unstarted = family("logctl_consumergroup_partitions_without_commit")
    lost = family("logctl_consumergroup_lost_records")
    for lag, verdict, partitions, quota in groups:
        name = lag.group.name
        if verdict.word:
            verdicts.add(1, name, verdict.word)
        if verdict.progress:
            progress.add(1, name, verdict.progress)
        catch_up.add(verdict.catch_up_s and round(verdict.catch_up_s, 3), name)
        quotas.add(1 if quota else None, name)
        for topic, count in Counter(entry.topic for entry in filter(is_unstarted, lag.partitions)).items():
            unstarted.add(count, name, topic)
        deleted: Counter[str] = Counter()
        for entry, of_partition in zip(lag.partitions, partitions, strict=True):
            if of_partition.word == "expired":
                deleted[entry.topic] += entry.lost
        for topic, count in deleted.items():
            lost.add(count, name, topic)
    return [verdicts, progress, catch_up, quotas, unstarted, lost, _expiry_family(groups, retention, now_ms)]


def _expiry_family(groups: Sequence[JudgedGroup], retention: Mapping[str, RetentionRules], now_ms: int) -> Family:
    expiry = family("logctl_consumergroup_expiry_seconds")
    for backlog in backlogs_of(groups):
        threats = reversed(expiry_threats(backlog, retention, {}, now_ms))
        for topic, left_ms in {threat.topic: threat.left_ms for threat in threats if threat.is_confirmed}.items():
            expiry.add(round((left_ms or 0) / 1000), backlog.group, topic)
    return expiry
