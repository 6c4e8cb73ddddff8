"""The requests that explain a lag: earlier commits, quotas, and faults of the cluster itself.

They need further rights, so each may fail. A failure never makes a verdict better: the verdict takes more samples, or
lacks its explanation.
"""

from __future__ import annotations

from collections.abc import Collection
from contextlib import suppress
from typing import TYPE_CHECKING, Final, NamedTuple

from logctl.client.admin.coordinator_faults import OFFSETS_TOPIC
from logctl.client.admin.partition_offsets import OffsetAndTimestamp, spots_at
from logctl.client.deadline import Deadline, now_ms
from logctl.client.positions import TopicPartition
from logctl.client.routing import Cluster
from logctl.common.errors import LogctlError

if TYPE_CHECKING:
    from logctl.admin.groups.commit_times import RecentCommits
    from logctl.admin.quotas.quotas import Quota
    from logctl.client.admin.quotas import ObservedRate
    from logctl.security.quotas import Names

CONSUMER_RATE: Final = "consumer_byte_rate"
_TIMEOUT_S: Final = 5.0
_AHEAD_MAX_AGE_S: Final = 1.0
"""With older commits, a group would seem to have stood still for longer than it has."""


class ProbedAhead(NamedTuple):
    """What was read before the model asked for it: the commits of the groups in `asked`."""

    asked: frozenset[str]
    commits: dict[str, RecentCommits]
    lifetime: Deadline


class ClusterProbes:
    """Reads from the cluster within a part of the time that is left for one sample."""

    def __init__(self, cluster: Cluster, deadline: Deadline, ahead: ProbedAhead | None = None) -> None:
        self._cluster, self._ahead = cluster, ahead
        self.broker_count = len(cluster.brokers)
        self._deadline = deadline.at_most(min(_TIMEOUT_S, deadline.left_s / 2))

    def read_ahead(self, groups: Collection[str]) -> ProbedAhead | None:
        """In a reading without timeouts, read the groups' commits for a later `recent_commits`."""
        reading = self._cluster.reading
        if reading is None or reading.has_timeouts or not groups:
            return None
        commits = self.recent_commits(groups)
        return ProbedAhead(frozenset(commits if reading.has_timeouts else groups), commits, Deadline(_AHEAD_MAX_AGE_S))

    def recent_commits(self, groups: Collection[str]) -> dict[str, RecentCommits]:
        from logctl.admin.groups.commit_times import recent_commits

        if (ahead := self._ahead) and ahead.asked.issuperset(groups) and not ahead.lifetime.expired:
            return ahead.commits
        return recent_commits(self._cluster, groups, self._deadline)

    def first_written(
        self, places: Collection[TopicPartition], since_ms: int
    ) -> dict[TopicPartition, OffsetAndTimestamp]:
        """Return the first record since that time, for the partitions that have such a record."""
        with suppress(LogctlError):
            spots = spots_at(self._cluster, places, since_ms, True, self._deadline).found
            return {place: spot for place, spot in spots.items() if spot.offset >= 0 and spot.timestamp_ms <= now_ms()}
        return {}

    def consumer_quotas(self) -> list[Quota]:
        from logctl.admin.quotas.quotas import list_quotas

        with suppress(LogctlError):
            return [quota for quota in list_quotas(self._cluster, self._deadline) if CONSUMER_RATE in quota.limits]
        return []

    def quota_usage(self, names: Names) -> ObservedRate | None:
        from logctl.client.admin.quotas import quota_usage

        with suppress(LogctlError):
            return quota_usage(self._cluster, names, self._deadline)[0].get(CONSUMER_RATE)
        return None

    def outages(self, groups: Collection[str]) -> dict[str, str]:
        """Return, by group, why the cluster refuses the group's commits or the records that its consumers write."""
        from logctl.client.admin.storage import describe_damage

        with suppress(LogctlError):
            addresses = {broker: self._cluster.address(broker) for broker in self._cluster.brokers}
            for broker, response in describe_damage(self._cluster, addresses, self._deadline).answers.items():
                if any(log_dir.is_full for log_dir in response.log_dirs):
                    return dict.fromkeys(groups, f"the disk of broker {broker} is full")
            return dict.fromkeys(self._below_min_isr(groups), f"topic {OFFSETS_TOPIC} has too few in-sync replicas")
        return {}

    def _below_min_isr(self, groups: Collection[str]) -> list[str]:
        from logctl.client.admin.configs import topic_configs
        from logctl.wire.offsets_topic import partition_for

        topics = self._cluster.lookup(self._deadline, [OFFSETS_TOPIC]).topics
        partitions = [partition for topic in topics for partition in topic.partitions]
        if not (shrunk := [entry for entry in partitions if len(entry.isr_nodes) < len(entry.replica_nodes)]):
            return []
        described, _ = topic_configs(self._cluster, [OFFSETS_TOPIC], self._deadline, ["min.insync.replicas"])
        needed = max((int(entry.value or 1) for entry in described.get(OFFSETS_TOPIC, ())), default=1)
        refusing = {entry.partition_index for entry in shrunk if len(entry.isr_nodes) < needed}
        return [group for group in groups if partition_for(group, len(partitions)) in refusing]
