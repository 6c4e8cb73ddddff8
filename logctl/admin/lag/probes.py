"""The requests that explain a lag: earlier commits and end offsets, quotas, and faults of the cluster itself.

They need further rights, so each may fail. A failure never makes a verdict better: the verdict takes more samples, or
lacks its explanation.
"""

from __future__ import annotations

from collections.abc import Collection, Mapping, Sequence
from contextlib import suppress
from typing import TYPE_CHECKING, Final

from logctl.admin.groups.lag_figures import GroupLag
from logctl.admin.lag.declared import allowed_delays
from logctl.admin.lag.past import GroupPast
from logctl.client.admin.coordinator_faults import OFFSETS_TOPIC
from logctl.client.admin.group_kinds import SHARE
from logctl.client.deadline import Deadline
from logctl.client.routing import Cluster
from logctl.common.errors import LogctlError

if TYPE_CHECKING:
    from logctl.admin.lag.past_reading import PastReading
    from logctl.admin.quotas.quotas import Quota
    from logctl.admin.timeline.group_log import GroupLog
    from logctl.client.admin.quotas import ObservedRate
    from logctl.security.quotas import Names

CONSUMER_RATE: Final = "consumer_byte_rate"
_TIMEOUT_S: Final = 5.0


class ClusterProbes:
    """Reads from the cluster within a part of the time that is left for one sample. `delays_s`: the allowed delays, if
    the caller has read them. `ahead`: the result of `read_ahead` for the same sample. `is_thorough`,
    `of_faults`: as in `PastReading.run`."""

    def __init__(
        self,
        cluster: Cluster,
        deadline: Deadline,
        delays_s: Mapping[str, float] | None = None,
        ahead: PastReading | None = None,
        is_thorough: bool = False,
        of_faults: bool = False,
    ) -> None:
        self._cluster, self._delays_s, self._ahead = cluster, delays_s, ahead
        self._is_thorough, self._of_faults = is_thorough, of_faults
        self.broker_count = len(cluster.brokers)
        self._limit = deadline.at_most(deadline.left_s * 0.75)

    @property
    def _deadline(self) -> Deadline:
        """Return the time for one read, which leaves time for the next read if a broker does not answer."""
        return self._limit.at_most(min(_TIMEOUT_S, self._limit.left_s * 0.6))

    def read_ahead(self, lags: Sequence[GroupLag]) -> PastReading | None:
        """In a reading, begin to read the pasts of a few lagging groups, before their ages are known."""
        lagging = [lag for lag in lags if any(row.may_lag for row in lag.partitions)]
        if self._cluster.reading is None or not lagging:
            return None
        from logctl.admin.lag.past_reading import PastReading, are_few

        if not are_few(lagging):
            return None
        reading = PastReading(self._cluster)
        reading.begin([lag for lag in lagging if lag.group.kind != SHARE], self._deadline)
        return reading

    def pasts(
        self, prompt: Sequence[GroupLag], late: Sequence[GroupLag]
    ) -> tuple[dict[str, GroupLog], dict[str, GroupPast]]:
        """Return the newest commits of the prompt groups, and the pasts of the late groups, if they can be read."""
        if not (prompt or late):
            return {}, {}
        from logctl.admin.lag.past_reading import PastReading

        reading, self._ahead = self._ahead or PastReading(self._cluster), None
        limit = self._limit.at_most(self._limit.left_s * 0.8)
        reading.run(
            prompt, late, limit, lambda: self._deadline, is_thorough=self._is_thorough, of_faults=self._of_faults
        )
        return reading.logs, reading.pasts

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
