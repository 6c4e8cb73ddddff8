"""The requests that explain a lag: earlier commits and end offsets, quotas, and faults of the cluster itself.

They need further rights, so each may fail. A failure never makes a verdict better: the verdict takes more samples, or
lacks its explanation.
"""

from __future__ import annotations

from collections.abc import Collection, Mapping, Sequence
from contextlib import suppress
from typing import TYPE_CHECKING, Final

from logctl.admin.groups.commit_pattern import PAST_S, present_logs, recent_logs
from logctl.admin.groups.lag_figures import GroupLag
from logctl.admin.lag.declared import allowed_delays
from logctl.admin.lag.past import GroupPast
from logctl.client.admin.coordinator_faults import OFFSETS_TOPIC
from logctl.client.deadline import Deadline, now_ms
from logctl.client.reading import together
from logctl.client.routing import Cluster
from logctl.common.errors import LogctlError

if TYPE_CHECKING:
    from logctl.admin.quotas.quotas import Quota
    from logctl.admin.timeline.group_log import GroupLog
    from logctl.client.admin.group_kinds import Group
    from logctl.client.admin.quotas import ObservedRate
    from logctl.security.quotas import Names

CONSUMER_RATE: Final = "consumer_byte_rate"
_AGES_S: Final = (PAST_S, 980, 780, 620, 500, 400, 330, 270, 220, 180, 150, 120, 100, 80, 60, 45, 30, 20, 10)
_PAST_BYTES: Final = 48 << 20
"""For each partition of the offsets topic."""
_TIMEOUT_S: Final = 5.0


def past_times_ms(present_ms: int) -> list[int]:
    """Return the times at which the earlier ends of a late group are searched."""
    return [present_ms - round(age_s * 1000) for age_s in _AGES_S]


class ClusterProbes:
    """Reads from the cluster within a part of the time that is left for one sample. `delays_s`: the allowed delays, if
    the caller has read them."""

    def __init__(
        self,
        cluster: Cluster,
        deadline: Deadline,
        delays_s: Mapping[str, float] | None = None,
    ) -> None:
        self._cluster, self._delays_s = cluster, delays_s
        self.broker_count = len(cluster.brokers)
        self._limit = deadline.at_most(deadline.left_s * 0.75)

    @property
    def _deadline(self) -> Deadline:
        """Return the time for one read, which leaves time for the next read if a broker does not answer."""
        return self._limit.at_most(min(_TIMEOUT_S, self._limit.left_s * 0.6))

    def pasts(
        self, prompt: Sequence[GroupLag], late: Sequence[GroupLag]
    ) -> tuple[dict[str, GroupLog], dict[str, GroupPast]]:
        """Return the newest commits of the prompt groups, and the pasts of the late groups, if they can be read."""
        from logctl.admin.timeline.end_search import ends_at

        cluster, times_ms = self._cluster, past_times_ms(now_ms())
        edges = {row[:2]: (row.start or 0, row.end) for lag in late for row in lag.partitions if row.end is not None}
        recent, logs, ends = together(
            cluster,
            lambda: recent_logs(cluster, _member_ids([lag.group for lag in prompt]), self._deadline),
            lambda: present_logs(
                cluster, _member_ids([lag.group for lag in late]), times_ms[:1], self._limit, _PAST_BYTES
            ),
            lambda: ends_at(cluster, edges, times_ms, self._deadline),
        )
        is_whole = {name: bool(log.spans) and log.spans[-1][0] <= times_ms[1] for name, log in logs.items()}
        return recent, {name: GroupPast(log, times_ms, ends, not is_whole[name]) for name, log in logs.items()}

    def allowed_delays(self) -> Mapping[str, float]:
        return allowed_delays(self._cluster) if self._delays_s is None else self._delays_s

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


def _member_ids(groups: Collection[Group]) -> dict[str, frozenset[str]]:
    return {group.name: frozenset(member.member_id for member in group.members) for group in groups}
