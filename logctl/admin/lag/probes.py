"""The requests that explain a lag: earlier commits and end offsets, quotas, and faults of the cluster itself.

They need further rights, so each may fail. A failure never makes a verdict better: the verdict takes more samples, or
lacks its explanation.
"""

from __future__ import annotations

from collections.abc import Collection, Mapping, Sequence
from contextlib import suppress
from typing import TYPE_CHECKING, Final, NamedTuple

from logctl.admin.groups.commit_pattern import PAST_S, present_logs, recent_logs
from logctl.admin.groups.lag_figures import GroupLag
from logctl.admin.groups.whole_topics import is_unstarted
from logctl.admin.lag.declared import allowed_delays
from logctl.client.admin.coordinator_faults import OFFSETS_TOPIC
from logctl.client.deadline import Deadline, now_ms
from logctl.client.positions import TopicPartition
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
_AGES_S: Final = (*range(PAST_S, 600, -40), *range(600, 180, -20), *range(180, 0, -10), 5)
_EARLIER_BYTES: Final = 2 << 20
"""Both are for each partition of the offsets topic."""
_TIMEOUT_S: Final = 5.0


class EarlierEnds(NamedTuple):
    times_ms: Sequence[int]
    ends: dict[TopicPartition, list[int]]


class ProbedAhead(NamedTuple):
    """What was read before the model asked for it. `logs`: of the groups in `asked`."""

    asked: frozenset[str]
    logs: dict[str, GroupLog]
    earlier: EarlierEnds


def past_times_ms(present_ms: int) -> list[int]:
    """Return the times at which the past of a group is rebuilt."""
    return [present_ms - round(age_s * 1000) for age_s in _AGES_S]


class ClusterProbes:
    """Reads from the cluster within a part of the time that is left for one sample. `delays_s`: the allowed delays, if
    the caller has read them."""

    def __init__(
        self,
        cluster: Cluster,
        deadline: Deadline,
        ahead: ProbedAhead | None = None,
        delays_s: Mapping[str, float] | None = None,
    ) -> None:
        self._cluster, self._ahead, self._delays_s = cluster, ahead, delays_s
        self.broker_count = len(cluster.brokers)
        self._limit = deadline.at_most(deadline.left_s * 0.75)

    @property
    def _deadline(self) -> Deadline:
        """Return the time for one read, which leaves time for the next read if a broker does not answer."""
        return self._limit.at_most(min(_TIMEOUT_S, self._limit.left_s * 0.6))

    def read_ahead(self, lags: Sequence[GroupLag]) -> ProbedAhead | None:
        """In a reading without timeouts, read what a first sample needs whatever its ages are: the logs of lagging
        groups, and the earlier ends of those without members."""
        reading = self._cluster.reading
        lagging = [lag for lag in lags if any(entry.lag or is_unstarted(entry) for entry in lag.partitions)]
        if reading is None or reading.has_timeouts or not lagging:
            return None
        logs, earlier = together(
            self._cluster,
            lambda: self.recent_logs([lag.group for lag in lagging]),
            lambda: self.earlier_ends([lag for lag in lagging if not lag.group.members], now_ms()),
        )
        asked = frozenset(logs if reading.has_timeouts else (lag.group.name for lag in lagging))
        return ProbedAhead(asked, logs, earlier)

    def recent_logs(self, groups: Collection[Group]) -> dict[str, GroupLog]:
        """Return the groups' newest records in the offsets topic."""
        ahead = self._ahead
        if ahead and all(group.name in ahead.asked for group in groups):
            return ahead.logs
        return recent_logs(self._cluster, _member_ids(groups), self._deadline)

    def earlier_logs(self, groups: Collection[Group], times_ms: Sequence[int]) -> dict[str, GroupLog]:
        """Return more of the groups' records, at least those near some of these times."""
        return present_logs(self._cluster, _member_ids(groups), times_ms, self._deadline, _EARLIER_BYTES)

    def earlier_ends(self, lags: Sequence[GroupLag], present_ms: int) -> EarlierEnds:
        """Return where the partitions of these groups ended at the times of the past."""
        from logctl.admin.timeline.end_search import ends_at

        times_ms, known = self._ahead.earlier if self._ahead else (past_times_ms(present_ms), {})
        rows = (row for lag in lags for row in lag.partitions if row[:2] not in known)
        edges = {row[:2]: (row.start or 0, row.end) for row in rows if row.end is not None}
        return EarlierEnds(times_ms, known | ends_at(self._cluster, edges, times_ms, self._deadline))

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
