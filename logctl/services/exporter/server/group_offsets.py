"""The selected groups with their committed offsets, as a sample of their lag."""

from __future__ import annotations

from collections import Counter
from collections.abc import Mapping, Sequence
from types import MappingProxyType
from typing import NamedTuple

from logctl.admin.changes.snapshot import Topic
from logctl.admin.groups.dead_letters import DeadLetterTopic, dead_letter_topics
from logctl.admin.groups.groups import GroupSelection, owners_of, select_groups, unknown_group
from logctl.admin.groups.lag_figures import GroupLag
from logctl.admin.groups.lag_reading import consumer_lag, describe_listed
from logctl.admin.groups.share_lag import share_lag
from logctl.admin.groups.stored_offsets import StoredOffsets, positions_of
from logctl.admin.groups.streams_status import TopologyStatus, read_statuses
from logctl.admin.groups.whole_topics import with_other_partitions
from logctl.client.admin.group_kinds import SHARE, Group, topics_read
from logctl.client.admin.partition_offsets import Edges
from logctl.client.admin.share_windows import NO_REPORT, ShareReport, share_reports
from logctl.client.coordinators import Coordinators
from logctl.client.deadline import Deadline
from logctl.client.routing import Cluster
from logctl.common.errors import LogctlError
from logctl.services.exporter.model.scope import NameFilter


class GroupCommits(NamedTuple):
    """`offsets` lacks the groups whose offsets could not be read."""

    groups: Mapping[str, Group]
    offsets: Mapping[str, StoredOffsets]
    failures: Mapping[str, LogctlError]
    reports: Mapping[str, ShareReport] = MappingProxyType({})
    dead_letter_topics: Mapping[str, DeadLetterTopic] = MappingProxyType({})
    statuses: Mapping[str, Sequence[TopologyStatus]] = MappingProxyType({})


def read_commits(cluster: Cluster, names: NameFilter, deadline: Deadline) -> GroupCommits:
    """Raises when no broker lists its groups."""
    coordinators = Coordinators(cluster)
    listed, failures = select_groups(coordinators, GroupSelection(), deadline)
    wanted = {name: group for name, group in listed.items() if names.accepts(name)}
    described = describe_listed(coordinators, wanted, deadline)
    failures.update(described.failures)
    if described.unknown:  # deleted since the listing, which is no failure, or of a type that cannot be described
        again, _ = select_groups(coordinators, GroupSelection(), deadline)
        existing = {name: group for name, group in again.items() if group is not None}
        failures.update((name, unknown_group(name, existing)) for name in described.unknown if name in existing)
    groups = described.groups
    offsets = positions_of(coordinators, groups, failures, deadline)
    shares = [name for name in offsets if groups[name].kind == SHARE]
    reports, statuses = share_reports(cluster, shares, deadline), read_statuses(cluster, groups, deadline)
    return GroupCommits(groups, offsets, failures, reports, dead_letter_topics(cluster, shares, deadline), statuses)


def sample_of(
    commits: GroupCommits, topics: Mapping[str, Topic], ends: Edges, subscribed_only: bool = False
) -> list[GroupLag]:
    """Return the groups as `group lag` samples them. Offsets of other topics than `topics`, and of partitions that no
    longer exist, are left out. `subscribed_only`: as `ExportScope` has it."""
    counts = Counter({name: len(topic.partitions) for name, topic in topics.items()})
    existing = {(topic, number) for topic, count in counts.items() for number in range(count)}
    sample = []
    for name, offsets in sorted(commits.offsets.items()):
        group = commits.groups[name]
        subscribed = topics_read(group) if subscribed_only and group.members else None
        chosen = {
            topic: [entry for entry in entries if entry.partition < count]
            for topic, entries in offsets.items()
            if (count := counts[topic]) and (subscribed is None or topic in subscribed)
        }
        if group.kind == SHARE:
            lag = share_lag(group, chosen, commits.reports.get(name, NO_REPORT), ends)
        else:
            lag = consumer_lag(group, chosen, owners_of(group), ends, existing, ())
        sample.append(with_other_partitions(lag, counts, ends))
    return sample
