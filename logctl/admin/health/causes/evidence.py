"""The data from which causes are worked out, and the findings that no cause has explained yet."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Mapping, Sequence
from types import MappingProxyType
from typing import TYPE_CHECKING, Final, NamedTuple

from logctl.admin.groups.unread_count import count_unread
from logctl.admin.health.causes.model import LEVELS, Cause, Level
from logctl.admin.health.findings import HealthFinding, HealthThresholds
from logctl.admin.listings.cells import subject_text
from logctl.admin.listings.wording import counted, join_names
from logctl.admin.nodes.cluster_view import ClusterView
from logctl.admin.partitions.unread import UnreadCount
from logctl.wire.generations import was_recovered_between

if TYPE_CHECKING:
    from logctl.admin.groups.dead_letters import DeadLetterTopic
    from logctl.admin.groups.lag_figures import GroupLag, PartitionLag
    from logctl.admin.groups.offset_expiry import OffsetExpiry
    from logctl.admin.health.causes.growth import Growth
    from logctl.admin.health.causes.mutes import Mute
    from logctl.admin.health.disk_forecast.levels import Course
    from logctl.admin.journal.history import JournalledPlan
    from logctl.admin.lag.quotas import ReachedQuota
    from logctl.admin.lag.verdict import LagVerdict
    from logctl.admin.past_changes.model import ClusterChange
    from logctl.common.errors import LogctlError
    from logctl.common.node_description import LocalNode
    from logctl.local.node_faults import NodeFault

Judged = tuple["PartitionLag", "LagVerdict"]
GROUPS: Final = "consumer groups"
WAITS: Final = "waits of late groups"
"""Keys of `Evidence.unread`."""


class LocalRetention(NamedTuple):
    """Of a tiered topic; -1 is no limit. `uploads`: False once they are stopped. `is_stuck`: uploads fail or are
    stalled, where that was read. `copy_lag_*`: the size and age that a segment waits for before its upload."""

    retention_ms: int = -1
    retention_bytes: int = -1
    uploads: bool = True
    is_stuck: bool = False
    copy_lag_ms: int = 0
    copy_lag_bytes: int = -1

    @property
    def frees_space(self) -> bool:
        return self.uploads and not self.is_stuck


class RetentionRules(NamedTuple):
    """The settings of a topic that decide when records are deleted; -1 is no limit. `newest_ms`: the timestamp of
    the topic's newest record, where it was read. `local`: None unless the topic is tiered. `limit_age_ms`: for how long
    a monitor has seen the present size limit."""

    deletes: bool = True
    retention_ms: int = -1
    retention_bytes: int = -1
    segment_bytes: int = 1 << 30
    delete_delay_ms: int = 60_000
    check_interval_ms: int = 300_000
    newest_ms: int | None = None
    local: LocalRetention | None = None
    limit_age_ms: int = 0
    segment_ms: int = 604_800_000
    compacts: bool = False

    @property
    def disk_limit_bytes(self) -> int:
        """The limit of a replica on disk. Local retention removes only uploaded segments."""
        return self.local.retention_bytes if self.local and self.local.frees_space else self.retention_bytes

    @property
    def delay_ms(self) -> int:
        """The longest time until an expired segment frees its space."""
        return self.check_interval_ms + self.delete_delay_ms


class Backlog(NamedTuple):
    """The partitions on which a group does not keep up. `quota`: the quota that holds the group back."""

    group: str
    members: int
    partitions: tuple[Judged, ...]
    quota: ReachedQuota | None = None
    unmeasured: tuple[PartitionLag, ...] = ()
    """All partitions of the group that may hold records, and whose lag is unknown."""
    is_committing: bool = False
    """The group is reading some partition."""
    low_quota: ReachedQuota | None = None
    """A quota below the writes, which the stalled group is not known to use up."""
    total_lag: int | None = None
    """The lag of the whole group, including the partitions in which the group keeps up."""
    is_fully_scaled: bool = False
    """Each partition has a member of its own."""
    grace_s: float = 0.0
    """For how much longer the group's standstill may be a pause in one of its first cycles."""

    def unread(self, judged: Sequence[Judged]) -> UnreadCount:
        """Count the unread records of these partitions, and of the group's unmeasured partitions."""
        return count_unread([*(entry for entry, _ in judged if not entry.is_unmeasured), *self.unmeasured])


class Onset(NamedTuple):
    """When a group's backlog began. `is_minimum`: the backlog may be older. `burst_records`: of the burst of writes
    that began the backlog, or 0."""

    at_ms: int
    is_minimum: bool = False
    burst_records: int = 0


class HotKey(NamedTuple):
    """The key with this share of a hot partition's newest records. The record at `offset` has that key."""

    offset: int
    share: float


class Silence(NamedTuple):
    """Since when a topic has had no write. `is_minimum`: the last write may be older."""

    since_ms: int
    is_minimum: bool = False


class ProducerQuota(NamedTuple):
    """The default producer_byte_rate of clients. `set_ms`: when a journalled change set the rate, if recently."""

    rate: float
    set_ms: int | None = None
    origin: str = "from this machine"


class EmergencyLimits(NamedTuple):
    """A short retention that an operator set on a topic. `former`: the values before; None for an inherited value."""

    set_ms: int
    settings: Mapping[str, str]
    former: Mapping[str, str | None]
    origin: str = "from this machine"


class Evidence(NamedTuple):
    """`complete`: all health checks ran, so causes without a check are wanted too. `growth`: by broker and log
    directory. `local`: the cluster's nodes on this machine, and `faults`: why they are down; `machines`: the node ids
    in the context's inventory. `emptied`: the nodes on this machine that have lost their log directory.
    `lost_majority`: what to do if those nodes are too many to start again.
    `has_groups`: the lag of the groups could be read. `unassigned_groups`: share and streams groups whose members get
    no work. `dead_letter_topics`: by share group."""

    view: ClusterView
    findings: Sequence[HealthFinding]
    now_ms: int
    limits: HealthThresholds = HealthThresholds()
    complete: bool = True
    backlogs: Sequence[Backlog] = ()
    growth: Mapping[tuple[int, str], Growth] = MappingProxyType({})
    retention: Mapping[str, RetentionRules] = MappingProxyType({})
    partition_bytes: Mapping[tuple[str, int], int] = MappingProxyType({})
    local: Mapping[int, LocalNode] = MappingProxyType({})
    suspended: frozenset[int] = frozenset()
    machines: frozenset[int] = frozenset()
    faults: Mapping[int, NodeFault] = MappingProxyType({})
    producer_quota: ProducerQuota | None = None
    emptied: Mapping[int, LocalNode] = MappingProxyType({})
    lost_majority: str = ""
    mutes: Mapping[str, Mute] = MappingProxyType({})
    unread: Mapping[str, LogctlError] = MappingProxyType({})
    """Why data is missing, by a plural noun such as 'consumer groups'."""
    all_read_ms: int | None = None
    """The time of the last round in which nothing was unread."""
    has_groups: bool = True
    is_single_run: bool = False
    """No watcher will take a further sample."""
    emergency_limits: Mapping[str, EmergencyLimits] = MappingProxyType({})
    unassigned_groups: Sequence[GroupLag] = ()
    dead_letter_topics: Mapping[str, DeadLetterTopic] = MappingProxyType({})
    share_groups: Sequence[GroupLag] = ()
    offset_expiries: Mapping[str, OffsetExpiry] = MappingProxyType({})
    checked_groups: frozenset[str] = frozenset()
    """The groups whose offsets, ends and retention were all read."""
    listed_groups: frozenset[str] = frozenset()
    reset_groups: frozenset[str] = frozenset()
    """The groups whose consumers have not shown since an operator's reset that they work."""
    described_groups: Sequence[GroupLag] = ()
    growing_groups: frozenset[str] = frozenset()
    """The groups whose lag is higher than in one of the last samples."""
    previous_causes: Sequence[Cause] = ()
    unfinished_work: Sequence[Cause] = ()
    onsets: Mapping[str, Onset] = MappingProxyType({})
    plans: Sequence[JournalledPlan] = ()
    """The team's changes, while a quota holds a group back."""
    quota_changes: Sequence[ClusterChange] = ()
    """By any tool."""
    silences: Mapping[str, Silence] = MappingProxyType({})
    """Of the topics that have a limit in `limits.max_silence_ms`, and of the steady topics that have gone silent."""
    hot_keys: Mapping[tuple[str, int], HotKey] = MappingProxyType({})
    disk_alarms: Mapping[tuple[int, str], Course] = MappingProxyType({})
    """By broker and log directory, the future of the volumes that are full within a week."""


class Unexplained:
    """The findings of a view; each cause takes out the findings that it explains."""

    def __init__(self, findings: Iterable[HealthFinding]) -> None:
        self.findings = list(findings)

    def take(self, explains: Callable[[HealthFinding], bool]) -> list[HealthFinding]:
        taken: list[HealthFinding] = []
        left: list[HealthFinding] = []
        for finding in self.findings:
            (taken if explains(finding) else left).append(finding)
        self.findings = left
        return taken

    def take_check(self, *checks: str) -> list[HealthFinding]:
        """The findings of these checks, except those that report a check that could not run."""
        return self.take(lambda finding: finding.check in checks and finding.obstacle is None)


PARTITION_FAULTS: Final = {
    "offline-partitions": "without a leader",
    "under-min-isr": "below min.insync.replicas",
    "at-min-isr": "at min.insync.replicas",
    "under-replicated": "under-replicated",
    "internal-topics": "with fewer replicas than configured",
}
"""The checks that report one finding per topic, with the state of the partitions."""


def severity_of(findings: Iterable[HealthFinding], at_least: Level = "info") -> Level:
    return min((at_least, *(finding.severity.value for finding in findings)), key=LEVELS.index)


def extent_of(findings: Iterable[HealthFinding]) -> int:
    """Count the affected partitions, and each finding that is not about partitions."""
    return sum(finding.partitions or 1 for finding in findings)


def by_check(findings: Iterable[HealthFinding]) -> dict[str, list[HealthFinding]]:
    grouped: dict[str, list[HealthFinding]] = {}
    for finding in findings:
        grouped.setdefault(finding.check, []).append(finding)
    return grouped


def effects_of(findings: Sequence[HealthFinding]) -> list[str]:
    """The findings as a few lines, however many topics they concern."""
    effects = []
    for check, found in by_check(finding for finding in findings if finding.obstacle is None).items():
        if check in PARTITION_FAULTS:
            effects.append(f"{partitions_text(found)}: {topics_text(found)}")
        else:
            effects += [finding_text(finding) for finding in found[:3]]
            if len(found) > 3:
                effects.append(f"not shown: {counted(len(found) - 3, 'more finding')} of health check '{check}'")
    skipped = dict.fromkeys(finding.check for finding in findings if finding.obstacle is not None)
    return effects + ([f"health checks that could not run: {', '.join(skipped)}"] if skipped else [])


def partitions_text(findings: Sequence[HealthFinding]) -> str:
    """The findings of one check in PARTITION_FAULTS: '78 partitions under-replicated'."""
    count = sum(finding.partitions for finding in findings)
    return f"{counted(count, 'partition')} {PARTITION_FAULTS[findings[0].check]}"


def topics_text(findings: Iterable[HealthFinding]) -> str:
    """Internal topics come last."""
    names = sorted((finding.name for finding in findings), key=lambda name: name.startswith("__"))
    return join_names(names)


def finding_text(finding: HealthFinding) -> str:
    return finding.sentence if finding.subject == "cluster" else f"{subject_text(finding.subject)}: {finding.sentence}"


def outside_recovered_quorum(view: ClusterView) -> set[int]:
    """Return the fenced brokers that run, but do not fetch the metadata log of a quorum that was recovered."""
    quorum = view.quorum
    if quorum is None or not was_recovered_between(0, quorum.leader_epoch):
        return set()
    return set(view.storage_faults.running_fenced) - {node.node_id for node in (*quorum.voters, *quorum.observers)}
