"""The state of a whole cluster at one time, for the checks, and which parts of it could not be fetched.

Theory of operation
-------------------
A `ClusterView` is put together from parts, each of which costs a request or one round to all brokers:

    topics     Metadata of everything: leaders, replicas, replicas in sync
    min_isr    min.insync.replicas, of those topics alone that lack a replica in sync
    minimums   min.insync.replicas of all topics, in a cluster with several brokers
    moves      ListPartitionReassignments
    log_dirs   DescribeLogDirs of every broker at once
    coordinators  DescribeGroups of each leader of __consumer_offsets: partitions that it has not loaded
    quorum     DescribeQuorum
    fenced     DescribeCluster, which also lists brokers that are registered and not serving
    factors    the replication factors that brokers are configured to create internal topics with
    throttles  settings that hold back replication
    listeners  settings of the listeners of every broker
    settings   settings that should be equal on all brokers, and are not
    compaction DescribeCompaction of every broker: logs that cannot be compacted, with the reason. Not an API of Apache
               Kafka, whose clusters have nothing here
    damage     DescribeDamage of every broker: logs with records that cannot be read, and log directories that do not
               work. Fenced brokers are asked too. Only logctl has this API
    transactions  ListOffsets of all partitions; where the last stable offset is behind, the transaction at that offset
    builds     DescribeBuild of every broker and, through the brokers, of the other voters. Only logctl has this API
    closed     settings of all topics, and denying ACLs: what stopped restores and deletions have left
    tiers      settings of all topics, only in a cluster with the metadata topic of tiered storage. No check needs them

`look` asks for the parts that are wanted. A part that could not be had is in `unseen` with its reason, a broker that
did not answer in `silent`, a topic that the user may not read in `denied_topics`; nothing is left out without a reason.
No part may use up the whole deadline: a broker that does not answer takes a few seconds. A single run reads most parts
together (parts_ahead.py).

With `reuse`, a view takes over those parts of the `earlier` view that change slowly and cost much, unless brokers have
come or gone, replicas are moving, or the part showed a fault that the operator may be fixing.
"""

from __future__ import annotations

import time
from collections.abc import Callable, Iterable, Mapping
from contextlib import suppress
from types import MappingProxyType
from typing import TYPE_CHECKING, Any, Final, NamedTuple

from logctl.admin.changes.snapshot import Topic, topics_of
from logctl.admin.journal.team_topics import TEAM_TOPICS, discover_in
from logctl.admin.moves.throttles import NO_THROTTLES, REPLICAS, Throttles, replication_throttles
from logctl.admin.nodes.certificate_expiry import expiring_certificates
from logctl.admin.nodes.damage import StorageFaults, read_storage_faults
from logctl.admin.nodes.open_listeners import open_listeners
from logctl.admin.nodes.parts_ahead import PartReader, PartsAhead
from logctl.admin.nodes.refused_advice import refused_commands
from logctl.admin.nodes.reuse import Reuse
from logctl.admin.nodes.shared_settings import DifferingSetting, differing_settings, read_shared_settings
from logctl.admin.partitions.partitions import partitions_now
from logctl.admin.topics.min_isr import min_isr_for_checks
from logctl.admin.topics.tier_status import TopicTier, tiered_topics
from logctl.admin.transactions.blocking import BlockingTransaction, blocking_transactions
from logctl.client.admin.builds import NodeBuild, node_builds
from logctl.client.admin.cluster import fenced_brokers, probe_brokers
from logctl.client.admin.configs import broker_settings, topic_configs
from logctl.client.admin.coordinator_faults import (
    OFFSETS_TOPIC,
    TRANSACTIONS_TOPIC,
    CoordinatorFault,
    group_coordinator_faults,
)
from logctl.client.admin.log_dirs import BrokerLogDir, log_dirs_by_broker
from logctl.client.admin.partitions import under_way
from logctl.client.admin.quorum import Quorum, describe_quorum
from logctl.client.capabilities import need
from logctl.client.connection.link import NotOffered
from logctl.client.deadline import Deadline
from logctl.client.description import description_of
from logctl.client.positions import TopicPartition
from logctl.client.routing import Cluster, ClusterBroker, PartitionReassignment
from logctl.common.errors import AccessDenied, DeadlineExceeded, LogctlError, OperationFailed, Unreachable
from logctl.common.idle_backoff import FOR_FIGURES, FOR_SETTINGS
from logctl.tier.names import METADATA_TOPIC, SWITCH_SETTING

if TYPE_CHECKING:
    from logctl.admin.moves.monitor import RunningMoves
    from logctl.admin.restoring.left_closed import ClosedTopic

_PATIENCE_S: Final = 5.0
_CONCLUSIVE_S: Final = 3.0
_PROBE_S: Final = 1.0
_BROKERS_SHARE: Final = 0.75
"""Each part that waits for a silent broker halves the time, and a controller that is asked too late looks absent."""
_FACTORS: Final = {
    "offsets.topic.replication.factor": "__consumer_offsets",
    "transaction.state.log.replication.factor": "__transaction_state",
    "share.coordinator.state.topic.replication.factor": "__share_group_state",
    "rlmm.config.remote.log.metadata.topic.replication.factor": METADATA_TOPIC,
}
"""The setting of a broker -> the internal topic that is created with it."""
_METADATA_FACTOR: Final = 3
_DEFAULT_FACTOR: Final = "default.replication.factor"


class ClusterView(NamedTuple):
    """A cluster at one moment. `taken_s`: when, on a clock that only runs forward."""

    cluster_id: str | None
    controller_id: int
    brokers: Mapping[int, ClusterBroker]
    topics: Mapping[str, Topic] = MappingProxyType({})
    min_isr: Mapping[str, int] = MappingProxyType({})
    moves: Mapping[TopicPartition, PartitionReassignment] = MappingProxyType({})
    log_dirs: Mapping[int, tuple[BrokerLogDir, ...]] = MappingProxyType({})
    quorum: Quorum | None = None
    fenced: frozenset[int] = frozenset()
    factors: Mapping[str, int] = MappingProxyType({})
    default_factor: int = 1
    throttles: Throttles = NO_THROTTLES
    uncompacted: Mapping[str, str] = MappingProxyType({})
    open_listeners: Mapping[int, tuple[str, ...]] = MappingProxyType({})
    coordinator_faults: Mapping[CoordinatorFault, list[int]] = MappingProxyType({})
    certificate_days: Mapping[int, float] = MappingProxyType({})
    """The days left, of each broker that shows this client a certificate which expires soon."""
    unseen: Mapping[str, LogctlError] = MappingProxyType({})
    silent: Mapping[int, LogctlError] = MappingProxyType({})
    taken_s: float = 0.0
    transactions: tuple[BlockingTransaction, ...] = ()
    differing_settings: tuple[DifferingSetting, ...] = ()
    has_remote_storage: bool = False
    """A broker's settings enable tiered storage. They are read with the listeners."""
    tiers: Mapping[str, TopicTier | None] = MappingProxyType({})
    """The settings of tiered topics; None for a topic whose settings cannot be read."""
    storage_faults: StorageFaults = StorageFaults()
    fenced_brokers: Mapping[int, ClusterBroker] = MappingProxyType({})
    is_between_waves: bool = False
    """Nothing moves, but the throttles belong to a reassignment that is starting, running or has only just ended."""
    builds: Mapping[int, NodeBuild] = MappingProxyType({})
    controllers_without_build: tuple[int, ...] = ()
    """Separate controllers of which no build can be had, because they or the brokers lack the API."""
    move_progress: RunningMoves | None = None
    """Measured by `HealthMonitor`, which compares views."""
    rushed: frozenset[str] = frozenset()
    """The unseen parts whose time limit was too short to show that a node does not answer."""
    refused_commands: tuple[str, ...] = ()
    has_logctl_nodes: bool = False
    closed_topics: tuple[ClosedTopic, ...] = ()
    denied_min_isr: Mapping[str, LogctlError] = MappingProxyType({})
    denied_transactions: Mapping[str, LogctlError] = MappingProxyType({})
    throttled_followers: Mapping[str, str] = MappingProxyType({})
    """The setting follower.replication.throttled.replicas of the topics in `min_isr`."""
    minimums: Mapping[str, int] = MappingProxyType({})

    def denied_topics(self, part: str) -> Mapping[str, LogctlError]:
        """Return the refusal of each topic that this part leaves out for want of a right."""
        return {"min_isr": self.denied_min_isr, "transactions": self.denied_transactions}.get(part, {})

    @property
    def are_moves_denied(self) -> bool:
        """Whether the user may not list reassignments. `HealthMonitor` then puts presumed moves into `moves`."""
        return isinstance(self.unseen.get("moves"), AccessDenied)

    @property
    def unreachable(self) -> set[int]:
        """The listed brokers that do not answer. `silent` also has the brokers that are slow or deny the request."""
        return {broker for broker, error in self.silent.items() if unanswered(error)}


LONG_TRANSACTION_MS: Final = 300_000
PARTS: Final = (
    "topics", "min_isr", "moves", "log_dirs", "quorum", "fenced", "factors", "throttles", "listeners", "compaction",
    "coordinators", "certificates", "transactions", "settings", "damage", "builds", "closed", "minimums",
)  # fmt: skip
RIGHTS: Final = dict.fromkeys(PARTS, "Describe on the cluster") | {
    "min_isr": "DescribeConfigs on the under-replicated topics",
    **dict.fromkeys(("closed", "minimums"), "DescribeConfigs on the topics"),
    "coordinators": "Describe on the groups",
    "transactions": "Read on the topics with open transactions",
    **dict.fromkeys(("factors", "throttles", "listeners", "settings"), "DescribeConfigs on the cluster"),
}
"""Part -> the right that it takes."""
_SETTINGS_REUSE: Final = 1000
_REUSED: Final = {
    "log_dirs": ("log_dirs", 150),
    "coordinators": ("coordinator_faults", _SETTINGS_REUSE),
    "factors": ("factors default_factor", _SETTINGS_REUSE),
    "throttles": ("throttles", _SETTINGS_REUSE),
    "listeners": ("open_listeners has_remote_storage", _SETTINGS_REUSE),
    "settings": ("differing_settings", _SETTINGS_REUSE),
    "compaction": ("uncompacted", _SETTINGS_REUSE),
    "transactions": ("transactions denied_transactions", 150),
    "closed": ("closed_topics", _SETTINGS_REUSE),
    "minimums": ("minimums", _SETTINGS_REUSE),
    "damage": ("storage_faults", 150),
    "builds": ("builds controllers_without_build", _SETTINGS_REUSE),
}
"""Part that changes slowly -> its fields, and the multiple of its CPU time for which it is reused."""


class PartitionCounts(NamedTuple):
    """How many partitions of a cluster or a topic have a fault."""

    offline: int = 0
    under_replicated: int = 0
    under_min_isr: int = 0


def faulty_topics(view: ClusterView) -> dict[str, PartitionCounts]:
    """The topics that have partitions without a leader, without a replica in sync, or with fewer of them than writes
    take."""
    found = {}
    for name, topic in view.topics.items():
        offline = under_replicated = under_min_isr = 0
        min_isr = view.min_isr.get(name, 0)
        for one in topic.partitions:
            if one.isr == one.replicas and one.leader is not None and not min_isr:
                continue
            move = view.moves.get((name, one.number))
            offline += one.leader is None
            under_replicated += bool(missing(one, move.adding if move is not None else ()))
            under_min_isr += len(one.isr) < min_isr
        if offline or under_replicated or under_min_isr:
            found[name] = PartitionCounts(offline, under_replicated, under_min_isr)
    return found


def partition_counts(view: ClusterView) -> PartitionCounts:
    """Of the whole cluster."""
    return PartitionCounts(*map(sum, zip(*faulty_topics(view).values(), strict=True)))


def was_cut_short(view: ClusterView, earlier: ClusterView, deadline: Deadline) -> bool:
    """Whether requests failed in a new way, so close to the deadline that they had less time than usual."""
    now, before = ({(part, unanswered(error)) for part, error in seen.unseen.items()} for seen in (view, earlier))
    failed = now - before or view.silent.keys() - earlier.silent.keys()
    available_s = time.monotonic() - view.taken_s + deadline.left_s
    return bool(failed) and deadline.left_s < _PATIENCE_S and available_s < 2 * _PATIENCE_S


def look(
    cluster: Cluster,
    deadline: Deadline,
    parts: Iterable[str] = PARTS,
    *,
    earlier: ClusterView | None = None,
    clock: Callable[[], float] = time.monotonic,
    reuse: Reuse | None = None,
) -> ClusterView:
    """Look at the parts of the cluster that are wanted. Raises only when no broker can be reached."""
    wanted = frozenset(parts)
    metadata = cluster.refresh(deadline, None if "topics" in wanted else ())
    if "topics" in wanted:
        discover_in(cluster, metadata)
    topics, _ = topics_of(cluster, metadata)
    view = ClusterView(metadata.cluster_id, metadata.controller_id, metadata.brokers, topics, taken_s=clock())
    view = view._replace(
        refused_commands=refused_commands(cluster, deadline), has_logctl_nodes=cluster.offers("DescribeDamage")
    )
    unseen: dict[str, LogctlError] = {}
    reuse = reuse or Reuse()
    of_brokers = deadline.at_most(deadline.left_s * _BROKERS_SHARE) if "quorum" in wanted else deadline
    readers = {part: read for part, read in _ASKS.items() if part in wanted}
    ahead = PartsAhead(readers)
    for part in readers:
        fields, factor = _REUSED.get(part, ("", 0))
        if earlier is not None and reuse.is_fresh(part, view.taken_s) and _still_holds(part, earlier, view):
            view = view._replace(**{field: getattr(earlier, field) for field in fields.split()})
            if part == "closed" and view.closed_topics:
                with suppress(LogctlError):
                    view = _with_closed(cluster, view, of_brokers.at_most(min(_PATIENCE_S, of_brokers.left_s / 2)))
            continue
        limit = deadline if part in ("quorum", "moves", "builds") else of_brokers
        limit = limit.at_most(min(_PATIENCE_S, limit.left_s / 2))
        before_bytes = cluster.client.traffic_bytes
        try:
            with reuse.reading(part, view.taken_s, factor):
                view = ahead.add(part, cluster, view, limit)
        except LogctlError as error:
            unseen[part] = error
            if unanswered(error) and limit.timeout_s < _CONCLUSIVE_S:
                view = view._replace(rushed=view.rushed | {part})
        else:
            read_bytes = cluster.client.traffic_bytes - before_bytes
            budget = FOR_SETTINGS if factor == _SETTINGS_REUSE else FOR_FIGURES
            reuse.keep_if_idle(part, view.taken_s, _idle_state(part, view), read_bytes, budget)
        if part == "log_dirs" and not view.unreachable:
            ahead.read_rest(cluster, view, deadline)
    view = view._replace(unseen=unseen)
    if "moves" in unseen and earlier is not None:
        view = view._replace(moves=_unchanged_moves(earlier, view))
    if "moves" in wanted and "moves" not in unseen:
        with suppress(LogctlError):
            limit = deadline.at_most(min(_PATIENCE_S, deadline.left_s / 2))
            view = _without_ended_moves(cluster, view, limit)
            view = _with_throttle_owner(cluster, view, earlier, limit)
    return view


def _unchanged_moves(earlier: ClusterView, view: ClusterView) -> dict[TopicPartition, PartitionReassignment]:
    """Return the earlier moves whose partitions are unchanged, so that their new replicas do not count as lagging."""
    unchanged = {
        (name, partition.number)
        for name in {name for name, _ in earlier.moves} & earlier.topics.keys() & view.topics.keys()
        for partition, before in zip(view.topics[name].partitions, earlier.topics[name].partitions, strict=False)
        if partition == before
    }
    return {place: move for place, move in earlier.moves.items() if place in unchanged}


def _without_ended_moves(cluster: Cluster, view: ClusterView, deadline: Deadline) -> ClusterView:
    """Read again the partitions that lag on running brokers and do not move. The moves are listed after the metadata,
    so the new replicas of a move that has ended in between would count as out of sync."""
    lagging = {
        (name, partition.number)
        for name, topic in view.topics.items()
        for partition in topic.partitions
        if len(partition.isr) < len(partition.replicas)
        and (name, partition.number) not in view.moves
        and not view.brokers.keys().isdisjoint(missing(partition))
    }
    if not lagging or view.silent:
        return view
    current, topics = partitions_now(cluster, lagging, deadline)[0], dict(view.topics)
    for name in {name for name, _ in current}:
        partitions = (current.get((name, partition.number), partition) for partition in topics[name].partitions)
        topics[name] = topics[name]._replace(partitions=tuple(partitions))
    return view._replace(topics=topics)


def _with_throttle_owner(
    cluster: Cluster, view: ClusterView, earlier: ClusterView | None, deadline: Deadline
) -> ClusterView:
    """Tell the throttles of a running reassignment from those that are left over. Only the journal knows of further
    waves; a reassignment outside the journal has until the next look to start, or to remove its throttles."""
    if view.moves or not any(view.throttles):
        return view
    from logctl.admin.moves.leftovers import is_throttling

    is_new = earlier is not None and "throttles" not in earlier.unseen and not any(earlier.throttles)
    if is_new or (earlier is not None and earlier.moves) or is_throttling(cluster):
        return view._replace(is_between_waves=True)
    if view.silent:
        return view
    return view._replace(throttles=replication_throttles(cluster, view.throttles.topics, deadline))  # may be gone now


def _idle_state(part: str, view: ClusterView) -> object:
    """Return what must stay equal for a part to count as idle; None for a part that is read in every round."""
    if part == "log_dirs":  # other programs change a volume's free space all the time
        return [entry._replace(usable_bytes=None) for entries in view.log_dirs.values() for entry in entries]
    return [getattr(view, field) for field in _REUSED[part][0].split()] if part in _REUSED else None


def _still_holds(part: str, earlier: ClusterView, view: ClusterView) -> bool:
    if earlier.brokers != view.brokers or (earlier.moves and part not in ("closed", "minimums")) or earlier.silent:
        return False
    blocked = any(transaction.is_older_than(LONG_TRANSACTION_MS) for transaction in earlier.transactions)
    faults = {
        "coordinators": earlier.coordinator_faults or earlier.topics != view.topics,
        "throttles": any(earlier.throttles),
        "compaction": earlier.uncompacted,
        "transactions": blocked,
        "settings": earlier.differing_settings,
    }
    return not faults.get(part)


def _with_min_isr(cluster: Cluster, view: ClusterView, deadline: Deadline) -> ClusterView:
    """Only of topics that lack a replica: of the others none can be below what it must have."""
    names = [
        name
        for name, topic in view.topics.items()
        if any(missing(one) for one in topic.partitions if one.isr != one.replicas)
    ]
    if not names:
        return view
    need(cluster, "DescribeConfigs", deadline)
    described, refused = topic_configs(cluster, names, deadline, ["min.insync.replicas", REPLICAS[1]])
    for error in refused.values():
        if not isinstance(error, AccessDenied):
            raise error
    values = [(name, entry.name, entry.value) for name, entries in described.items() for entry in entries]
    return view._replace(
        min_isr={name: int(value) for name, setting, value in values if value and setting == "min.insync.replicas"},
        throttled_followers={name: value for name, setting, value in values if value and setting == REPLICAS[1]},
        denied_min_isr={name: error for name, error in refused.items() if name not in TEAM_TOPICS},
    )


def _with_minimums(cluster: Cluster, view: ClusterView, deadline: Deadline) -> ClusterView:
    """Reads nothing where the setting has no effect, or while a listed broker is silent."""
    is_ignored = description_of(cluster, deadline).topic_setting("min.insync.replicas").obstacle
    if len(view.brokers) < 2 or view.unreachable or is_ignored or not cluster.offers("DescribeConfigs"):
        return view
    return view._replace(minimums=min_isr_for_checks(cluster, view.topics, deadline))


def missing(partition: Any, adding: Iterable[int] = ()) -> list[int]:
    """The replicas that are not in sync, without those that a move is only adding."""
    return [one for one in partition.replicas if one not in partition.isr and one not in adding]


def _with_moves(cluster: Cluster, view: ClusterView, deadline: Deadline) -> ClusterView:
    return view._replace(moves=under_way(cluster, None, deadline))


def _with_log_dirs(cluster: Cluster, view: ClusterView, deadline: Deadline) -> ClusterView:
    need(cluster, "DescribeLogDirs", deadline)
    log_dirs, silent = log_dirs_by_broker(cluster, dict.fromkeys(view.brokers), deadline)
    return view._replace(log_dirs=log_dirs, silent=_probed(cluster, silent, deadline))


def _probed(cluster: Cluster, failures: Mapping[int, LogctlError], deadline: Deadline) -> Mapping[int, LogctlError]:
    """Send a cheap request to the brokers that did not answer. A broker that answers now is not down."""
    late = [broker for broker, error in failures.items() if unanswered(error)]
    if not late:
        return failures
    fault, hint = "closed the connection", "repeat the command, and read the broker's log if the error remains"
    if deadline.expired:
        fault, hint = "did not answer in time", "the broker or this machine is busy: raise --timeout"
    running, silent = probe_brokers(cluster, late, Deadline(_PROBE_S, whole=deadline))
    serving = {broker: OperationFailed(f"broker {broker} runs, but {fault}", hint) for broker in running}
    return {**failures, **(silent if deadline.timeout_s < _PROBE_S else {}), **serving}


def _with_coordinators(cluster: Cluster, view: ClusterView, deadline: Deadline) -> ClusterView:
    if OFFSETS_TOPIC not in view.topics:
        return view
    leaders = {partition.number: partition.leader for partition in view.topics[OFFSETS_TOPIC].partitions}
    faults = group_coordinator_faults(cluster, leaders, view.unreachable, deadline, must_answer=True)
    return view._replace(coordinator_faults=faults)


def _with_quorum(cluster: Cluster, view: ClusterView, deadline: Deadline) -> ClusterView:
    return view._replace(quorum=describe_quorum(cluster, deadline))


def _with_fenced(cluster: Cluster, view: ClusterView, deadline: Deadline) -> ClusterView:
    brokers = fenced_brokers(cluster, deadline)
    return view._replace(fenced=frozenset(brokers), fenced_brokers=brokers)


def _with_factors(cluster: Cluster, view: ClusterView, deadline: Deadline) -> ClusterView:
    """Of the internal topics that exist. Where brokers are configured differently, the highest factor counts."""
    wanted = {setting: topic for setting, topic in _FACTORS.items() if topic in view.topics}
    partitions = (partition for topic in view.topics.values() for partition in topic.partitions)
    if len(view.brokers) > 1 and any(len(partition.replicas) == 1 for partition in partitions):
        wanted[_DEFAULT_FACTOR] = _DEFAULT_FACTOR
    if not wanted:
        return view
    try:
        described = broker_settings(cluster, deadline, wanted, view.unreachable)
    except LogctlError:
        if wanted.keys() == {_DEFAULT_FACTOR}:  # serves only a note, whose lack must not fail a check
            return view
        raise
    factors: dict[str, int] = {}
    for configs in described.values():
        for one in configs:
            if one.name in wanted and one.value:
                topic = wanted[one.name]
                factors[topic] = max(int(one.value), factors.get(topic, 0))
    listed = {wanted.get(one.name) for configs in described.values() for one in configs}
    if METADATA_TOPIC in view.topics and METADATA_TOPIC not in listed:  # brokers list no defaults of plug-ins
        factors[METADATA_TOPIC] = _METADATA_FACTOR
    return view._replace(default_factor=factors.pop(_DEFAULT_FACTOR, 1), factors=factors)


def _with_throttles(cluster: Cluster, view: ClusterView, deadline: Deadline) -> ClusterView:
    return view._replace(throttles=replication_throttles(cluster, view.topics, deadline))


def _with_listeners(cluster: Cluster, view: ClusterView, deadline: Deadline) -> ClusterView:
    described = broker_settings(cluster, deadline, None, view.unreachable)
    found = {broker: open_listeners({one.name: one.value for one in configs}) for broker, configs in described.items()}
    switches = (one.value for configs in described.values() for one in configs if one.name == SWITCH_SETTING)
    return view._replace(open_listeners=found, has_remote_storage="true" in switches)


def _with_settings(cluster: Cluster, view: ClusterView, deadline: Deadline) -> ClusterView:
    if len(view.brokers) < 2:
        return view
    settings = read_shared_settings(cluster, deadline, view.unreachable)
    return view._replace(differing_settings=differing_settings(settings))


def _with_certificates(cluster: Cluster, view: ClusterView, deadline: Deadline) -> ClusterView:
    return view._replace(certificate_days=expiring_certificates(cluster, view.brokers, deadline))


def _with_compaction(cluster: Cluster, view: ClusterView, deadline: Deadline) -> ClusterView:
    if not cluster.offers("DescribeCompaction"):
        return view
    from logctl.admin.compaction.compaction import compaction_status

    found = compaction_status(cluster, (), deadline, only_reported=True)
    for broker in view.brokers.keys() - view.unreachable:
        if (error := found.failures.get(f"broker {broker}")) and not isinstance(error, NotOffered):
            raise error
    failed = ((one.place, one.broker, one.failure) for one in found.replicas if one.failure)
    return view._replace(
        uncompacted={f"{topic}-{number} on broker {node}": why for (topic, number), node, why in failed}
    )


def _with_damage(cluster: Cluster, view: ClusterView, deadline: Deadline) -> ClusterView:
    if not cluster.offers("DescribeDamage"):
        return view
    answering = view.brokers.keys() - view.unreachable
    faults = read_storage_faults(cluster, answering, view.fenced_brokers, view.topics, deadline)
    return view._replace(storage_faults=faults)


def _with_builds(cluster: Cluster, view: ClusterView, deadline: Deadline) -> ClusterView:
    """Nodes that do not answer are left out, because other checks report them."""
    voters = {voter.node_id for voter in view.quorum.voters} if view.quorum else set()
    builds, unknown = node_builds(cluster, (view.brokers.keys() | voters) - view.unreachable - view.fenced, deadline)
    for error in unknown.values():
        if isinstance(error, AccessDenied) and not builds:
            raise error
    without_api = tuple(node_id for node_id, error in unknown.items() if isinstance(error, NotOffered))
    return view._replace(builds=builds, controllers_without_build=without_api)


def _with_transactions(cluster: Cluster, view: ClusterView, deadline: Deadline) -> ClusterView:
    """A cluster without __transaction_state never had a transaction, but a user may not see internal topics."""
    is_unused = OFFSETS_TOPIC in view.topics and TRANSACTIONS_TOPIC not in view.topics
    if is_unused or not cluster.offers("DescribeProducers"):
        return view
    answering = view.brokers.keys() - view.unreachable
    led = {
        name: [partition.number for partition in topic.partitions if partition.leader in answering]
        for name, topic in view.topics.items()
    }
    now_ms = int(time.time() * 1000)
    found, denied = blocking_transactions(cluster, led, now_ms, deadline, identify=not view.unreachable)
    return view._replace(transactions=found, denied_transactions=denied)


def _with_closed(cluster: Cluster, view: ClusterView, deadline: Deadline) -> ClusterView:
    """Search all topics, or check only those of a reused search again. Reads nothing while a listed broker is silent,
    because a shared journal could use up the time."""
    if view.unreachable or not cluster.offers("DescribeConfigs"):
        return view
    from logctl.admin.restoring.left_closed import topics_left_closed

    known = {topic.name for topic in view.closed_topics}
    topics = {name: view.topics[name] for name in known & view.topics.keys()} if known else view.topics
    return view._replace(closed_topics=topics_left_closed(cluster, topics, deadline))


def _with_tiers(cluster: Cluster, view: ClusterView, deadline: Deadline) -> ClusterView:
    """The log directories also list a metadata topic that the user may not describe."""
    directories = (directory for directories in view.log_dirs.values() for directory in directories)
    held = (replica.topic for directory in directories for replica in directory.replicas)
    if METADATA_TOPIC not in view.topics and METADATA_TOPIC not in held:
        return view
    refused: dict[str, LogctlError] = {}
    tiered = tiered_topics(cluster, sorted(view.topics), deadline, refused)
    return view._replace(tiers={**dict.fromkeys(refused), **tiered})


_ASKS: Final[dict[str, PartReader]] = {
    "min_isr": _with_min_isr,
    "log_dirs": _with_log_dirs,
    "coordinators": _with_coordinators,
    "fenced": _with_fenced,
    "factors": _with_factors,
    "throttles": _with_throttles,
    "listeners": _with_listeners,
    "settings": _with_settings,
    "certificates": _with_certificates,
    "compaction": _with_compaction,
    "damage": _with_damage,
    "transactions": _with_transactions,
    "closed": _with_closed,
    "minimums": _with_minimums,
    "tiers": _with_tiers,
    "quorum": _with_quorum,
    "moves": _with_moves,
    "builds": _with_builds,
}
"""What a broker knows by itself comes first: a question that it passes on to a controller which is silent keeps the
answers behind it waiting."""


def log_dir_paths(view: ClusterView) -> list[str]:
    return [directory.path for directories in view.log_dirs.values() for directory in directories]


def unanswered(error: LogctlError) -> bool:
    """Whether no broker answered, as opposed to a refusal."""
    return isinstance(error, Unreachable | DeadlineExceeded)


def active_controller(view: ClusterView) -> int:
    """The leader of the metadata quorum: brokers of Apache Kafka name any broker as the controller."""
    if view.quorum is None:
        return view.controller_id
    return -1 if view.quorum.leader_id is None else view.quorum.leader_id
