"""One step of a rolling operation: check the cluster, replace a node's process, and wait until the node is in sync.

Theory of operation
-------------------
Restarts, upgrades and changes of the engine differ only in their `NodeService`, which replaces the process.

Before the stop the live cluster is checked, because a plan may be resumed hours later; `stop_obstacles.py` has the
rules. Metadata lists a killed broker as in sync until its session ends, so a broker counts only if it answers, and a
voter only if it fetches.

For the same reason other brokers cannot confirm that a node is back. The node itself is asked: both engines serve
clients only after they have registered and were unfenced, so its metadata is newer than the end of the old process. A
connection that was opened before the restart must have been closed, which shows that the restarted service is this
broker.
"""

from __future__ import annotations

from collections.abc import Collection, Generator, Mapping, Sequence
from contextlib import suppress
from typing import Final, NamedTuple, NotRequired, Protocol, TypedDict

from logctl.admin.changes.consequence import Consequence, warning
from logctl.admin.changes.events import Event, Progressed
from logctl.admin.changes.guard import allow_hint
from logctl.admin.changes.hidden_topics import HiddenTopics, read_hidden_topics
from logctl.admin.changes.snapshot import Topic, topic_from
from logctl.admin.listings.wording import counted
from logctl.admin.nodes.cluster_view import ClusterView, look
from logctl.admin.nodes.stop_obstacles import (
    Obstacle,
    hidden_topic_gaps,
    is_worth_waiting,
    partition_obstacles,
    quorum_gap,
    quorum_obstacles,
    unread_settings_gap,
    worst_first,
)
from logctl.admin.topics.min_isr import min_isr_for_checks
from logctl.client.admin.cluster import broker_metadata, probe_brokers
from logctl.client.admin.partitions import under_way
from logctl.client.admin.quorum import Quorum, describe_quorum
from logctl.client.connection.link import Address, Link, NotOffered
from logctl.client.deadline import Backoff, Deadline, wait_until
from logctl.client.description import description_of
from logctl.client.routing import Cluster, NeedsKRaft
from logctl.common.advice import Command
from logctl.common.errors import DeadlineExceeded, Declined, LogctlError, OperationFailed, Unreachable

NODE_TIMEOUT_S: Final = 600.0
"""A node's unit may take 300 s to stop, and its start may have to recover large logs."""
_REQUEST_S: Final = 10.0
_VOTER_LAG_MS: Final = 10_000
_PATIENCE_S: Final = 5.0
"""How long a broker may take to answer a probe, and a voter to fetch. A voter that runs fetches twice a second."""
OUTAGE: Final = "outage"
"""The kind of harm that --blocking allows."""


class NodeService(Protocol):
    """Runs one node, on this machine or on another one. The methods raise LogctlError."""

    def prepare(self, deadline: Deadline) -> bool:
        """Do what needs no stop. Returns False if an interrupted run has replaced the process already."""

    def is_running(self) -> bool: ...

    def restart(self, deadline: Deadline) -> None:
        """Stop the node if it runs, and start a new process."""

    def check_alive(self) -> None:
        """Raises OperationFailed if the new process has ended."""


class RollingArguments(TypedDict):
    """What every step of a rolling operation has: the node, and the `RollingOptions`."""

    node_id: int
    blocking: NotRequired[bool]
    timeout_s: NotRequired[float | None]


class RollingOptions(NamedTuple):
    """`blocking`: stop a node even if clients are interrupted. `timeout_s`: the longest time without progress for a
    node; None leaves the choice to the step."""

    blocking: bool = False
    timeout_s: float | None = None

    @classmethod
    def of(cls, arguments: RollingArguments, allowed: Collection[str] = ()) -> RollingOptions:
        """Return the options of a step. `allowed`: the kinds of harm that the session allows."""
        timeout_s = arguments.get("timeout_s")
        return cls(
            bool(arguments.get("blocking")) or OUTAGE in allowed, None if timeout_s is None else float(timeout_s)
        )

    @property
    def allowed(self) -> frozenset[str]:
        return frozenset([OUTAGE] if self.blocking else [])


# -- what a stop would block -------------------------------------------------------------------------------------------


def outages(obstacles: Mapping[int, list[Obstacle]], verb: str = "restarts") -> tuple[Consequence, ...]:
    """Return the obstacles to each node's stop as warnings. The first warning has the advice for all."""
    found = [(node, obstacle) for node, of_node in obstacles.items() for obstacle in of_node]
    advice = "; ".join(dict.fromkeys(obstacle.hint for _, obstacle in found if obstacle.hint))
    return tuple(
        warning(OUTAGE, f"while node {node} {verb}, {obstacle.sentence}", "" if number else advice, node=node)
        for number, (node, obstacle) in enumerate(found)
    )


def quorum_of(cluster: Cluster, deadline: Deadline) -> Quorum | None:
    """None for a cluster that does not report a quorum."""
    try:
        return describe_quorum(cluster, deadline)
    except NotOffered:
        return None


class RollingFacts(NamedTuple):
    """What decides about a stop, besides the partitions. `minimum`: min.insync.replicas by topic. `members`: the
    running brokers, the brokers with replicas, and the voters. `down`: the members that are no running brokers.
    `silent`: the listed brokers that do not answer. `gaps`: what could not be read."""

    controller: int
    minimum: Mapping[str, int]
    voters: frozenset[int] = frozenset()
    lagging_voters: frozenset[int] = frozenset()
    members: frozenset[int] = frozenset()
    observers: frozenset[int] = frozenset()
    hidden: HiddenTopics = HiddenTopics()
    down: frozenset[int] = frozenset()
    silent: frozenset[int] = frozenset()
    gaps: tuple[Obstacle, ...] = ()

    def obstacles(
        self, node_ids: Collection[int], topics: Mapping[str, Topic], *, may_pause: bool = False
    ) -> list[Obstacle]:
        """Return what stands in the way of stopping these nodes together, the worst first. `may_pause`: accept that
        one or two voters have no majority meanwhile, because they could otherwise never restart."""
        stopping = frozenset(node_ids)
        voters = frozenset() if may_pause and len(self.voters) < 3 else self.voters
        return worst_first(
            [
                *partition_obstacles(stopping, topics, self.minimum, self.silent, self.down),
                *quorum_obstacles(stopping, voters, self.lagging_voters),
                *hidden_topic_gaps(stopping - self.down, self.hidden),
                *self.gaps,
            ]
        )

    def turn(self, node_id: int, is_running: bool) -> tuple[bool, bool]:
        """A sort key: nodes that are down come first, and the active controller last."""
        return is_running, node_id == self.controller

    def restart_warnings(self, running: Mapping[int, bool], topics: Mapping[str, Topic]) -> tuple[Consequence, ...]:
        """Return the warnings for restarts of the nodes of `running`; those that are down are started first."""
        down = {node_id for node_id, is_running in running.items() if not is_running}
        expected = {name: _with_in_sync(topic, down) for name, topic in topics.items()} if down else topics
        facts = self._replace(lagging_voters=self.lagging_voters - down)
        found = {node: facts.obstacles([node], expected, may_pause=True) for node in running if node not in down}
        return *outages(found), *self._quorum_warnings(found)

    def stop_warnings(self, node_ids: Sequence[int], topics: Mapping[str, Topic]) -> tuple[Consequence, ...]:
        """Return the warnings for nodes that stop in this order, and stay down. A node gets the obstacles that its
        stop adds."""
        found: dict[int, list[Obstacle]] = {}
        earlier: list[Obstacle] = []
        for number, node_id in enumerate(node_ids, 1):
            obstacles = self.obstacles(node_ids[:number], topics)
            found[node_id], earlier = [obstacle for obstacle in obstacles if obstacle not in earlier], obstacles
        return outages(found, "is stopped")

    def _quorum_warnings(self, stopped: Collection[int]) -> list[Consequence]:
        if len(self.voters) > 2 or len(self.members) < 2 or self.voters.isdisjoint(stopped):
            return []
        message = (
            f"the metadata quorum has {counted(len(self.voters), 'voter')}: while a voter restarts, no partition "
            "leader is elected and no topic can be changed"
        )
        return [warning("quorum-pauses", message, voters=sorted(self.voters))]

    def name(self, node_id: int) -> str:
        return f"node {node_id}{', the active controller' if node_id == self.controller else ''}"


def _with_in_sync(topic: Topic, brokers: set[int]) -> Topic:
    partitions = (
        partition._replace(isr=tuple({*partition.isr, *brokers.intersection(partition.replicas)}))
        for partition in topic.partitions
    )
    return topic._replace(partitions=tuple(partitions))


def rolling_facts(cluster: Cluster, deadline: Deadline) -> RollingFacts:
    """Return the facts for a plan, which trusts the metadata. Raises the error of a quorum that the cluster offers to
    describe, but does not."""
    facts = _broker_facts(cluster, look(cluster, deadline, ("topics",)), deadline)
    try:
        return _with_quorum(facts, describe_quorum(cluster, deadline), cluster.brokers)
    except NotOffered as error:
        return _without_quorum(facts, error)


def _broker_facts(cluster: Cluster, view: ClusterView, deadline: Deadline) -> RollingFacts:
    holders = {node for topic in view.topics.values() for partition in topic.partitions for node in partition.replicas}
    minimum, members = min_isr_for_checks(cluster, view.topics, deadline), frozenset({*view.brokers, *holders})
    hidden, down = read_hidden_topics(cluster, view.topics, deadline), (members | view.fenced).difference(view.brokers)
    return RollingFacts(view.controller_id, minimum, members=members, hidden=hidden, down=down)


def _with_quorum(facts: RollingFacts, quorum: Quorum, brokers: Collection[int]) -> RollingFacts:
    if quorum.leader_id is None:
        return _without_quorum(facts, OperationFailed("no controller is active", "start the voters that are down"))
    voters = frozenset(voter.node_id for voter in quorum.voters)
    return facts._replace(
        controller=quorum.leader_id,
        voters=voters,
        lagging_voters=frozenset(voter.node_id for voter in quorum.voters if (voter.behind_ms or 0) > _VOTER_LAG_MS),
        members=facts.members | voters,
        observers=frozenset(observer.node_id for observer in quorum.observers),
        down=facts.down | voters.difference(brokers),
    )


def _without_quorum(facts: RollingFacts, error: LogctlError) -> RollingFacts:
    """With ZooKeeper, any broker can become the controller, so no broker is needed for a majority."""
    return facts if isinstance(error, NeedsKRaft) else facts._replace(gaps=(*facts.gaps, quorum_gap(error)))


class QuorumWatch:
    """Finds the nodes that have caught up with the quorum's leader since the first description of its epoch."""

    def __init__(self) -> None:
        self._first: Quorum | None = None

    def caught_up(self, quorum: Quorum) -> set[int]:
        if self._first is None or self._first.leader_epoch != quorum.leader_epoch:
            self._first = quorum
        since_ms = next((voter.caught_up_ms for voter in self._first.voters if voter.node_id == quorum.leader_id), None)
        replicas = (*quorum.voters, *quorum.observers)
        if since_ms is None:  # before Apache Kafka 3.3
            found = {replica.node_id for replica in replicas if (replica.end_offset or 0) >= self._first.high_watermark}
        else:
            found = {replica.node_id for replica in replicas if (replica.caught_up_ms or 0) > since_ms}
        return found if quorum.leader_id is None else found | {quorum.leader_id}


class LiveCluster(NamedTuple):
    """A cluster in which only those nodes count that have just shown that they run. `racks`: of each registered
    broker."""

    facts: RollingFacts
    topics: Mapping[str, Topic]
    racks: Mapping[int, str | None]

    def obstacles(self, node_ids: Collection[int], *, may_pause: bool = False) -> list[Obstacle]:
        """Return what stands in the way of stopping these nodes now. Sends no request."""
        return self.facts.obstacles(node_ids, self.topics, may_pause=may_pause)


def live_cluster(cluster: Cluster, deadline: Deadline) -> LiveCluster:
    """Read what decides whether nodes can stop now; one reading serves any set of nodes. A quorum that cannot be read
    is a gap. Raises Unreachable and DeadlineExceeded."""
    view = look(cluster, deadline, ("topics", "fenced"))
    silent = frozenset(probe_brokers(cluster, view.brokers, _share(deadline)).missing)
    facts = _broker_facts(cluster, view, deadline)._replace(silent=silent)
    if unread := view.topics.keys() - facts.minimum.keys():
        is_lasting = not description_of(cluster, deadline).is_standard
        facts = facts._replace(gaps=(unread_settings_gap(unread, is_lasting=is_lasting),))
    try:
        facts = _with_fetching_voters(cluster, facts, view.brokers, deadline)
    except LogctlError as error:
        facts = _without_quorum(facts, error)
    topics = view.topics
    partitions = (partition for topic in topics.values() for partition in topic.partitions)
    if not facts.gaps and any(len(partition.isr) < len(partition.replicas) for partition in partitions):
        with suppress(LogctlError):  # moves only tell a lasting obstacle from one that passes
            moves = under_way(cluster, None, _share(deadline))
            topics = {name: topic.with_moves(moves) for name, topic in topics.items()}
    racks = {node_id: broker.rack for node_id, broker in {**view.fenced_brokers, **view.brokers}.items()}
    return LiveCluster(facts, topics, racks)


def _share(deadline: Deadline) -> Deadline:
    """Return the deadline of a request that may stay unanswered, which leaves time for the next requests."""
    return deadline.at_most(min(_PATIENCE_S, deadline.left_s / 2))


def _with_fetching_voters(
    cluster: Cluster, facts: RollingFacts, brokers: Collection[int], deadline: Deadline
) -> RollingFacts:
    """Add the quorum, in which a voter lags unless it fetches now. Voters that are known to be down are not awaited."""
    watch, absent, latest = QuorumWatch(), facts.down | facts.silent, facts

    def has_heard_all() -> bool:
        nonlocal latest
        quorum = describe_quorum(cluster, _share(deadline))
        reported = _with_quorum(facts, quorum, brokers)
        latest = reported._replace(lagging_voters=reported.voters - watch.caught_up(quorum))
        return latest.lagging_voters <= absent | reported.lagging_voters

    wait_until(has_heard_all, _share(deadline), 0.1)
    return latest


def wait_until_safe(cluster: Cluster, node_id: int, deadline: Deadline, verb: str = "restarts") -> None:
    """Raises Declined if the stop would still interrupt clients at the deadline, or as soon as waiting cannot help."""
    backoff = Backoff()
    while True:
        live = live_cluster(cluster, Deadline(deadline.timeout_s, whole=deadline))
        if not (obstacles := live.obstacles([node_id], may_pause=True)):
            return
        if deadline.expired or not is_worth_waiting(obstacles):
            found = outages({node_id: obstacles}, verb)
            hint = f"{found[0].advice}; {allow_hint([OUTAGE])}"
            raise Declined("; ".join(entry.message for entry in found), hint)
        backoff.pause(deadline)


# -- the step ----------------------------------------------------------------------------------------------------------


def roll_node(
    cluster: Cluster, node_id: int, service: NodeService, options: RollingOptions, deadline: Deadline
) -> Generator[Event]:
    """Raises Declined before the stop, and OperationFailed or DeadlineExceeded for a node that does not come back."""
    patience = Deadline(options.timeout_s or deadline.timeout_s, whole=deadline)
    try:
        must_restart = service.prepare(patience)
        stops = must_restart and service.is_running()
        deadline.renew()
        if stops and not options.blocking:
            wait_until_safe(cluster, node_id, deadline)
        deadline.renew()
        rejoin = _Rejoin(cluster, node_id, deadline, was_running=stops)
        yield Progressed("replica", 0, len(rejoin.partitions))
        if must_restart:
            old = _connection(cluster, rejoin.address, deadline) if stops else None
            patience.renew()
            service.restart(patience)
            deadline.renew()
            if old is not None and _connection(cluster, rejoin.address, deadline) is old:
                raise OperationFailed(
                    f"broker {node_id} was not restarted: its connections stayed open while the systemd unit "
                    "restarted, so that unit does not seem to run this broker",
                    f"check `node_id` and `service` in the inventory entry for broker {node_id}; "
                    "no further node was stopped",
                )
        patience.renew()
        yield from rejoin.wait(service, patience)
    finally:
        deadline.renew()


def _connection(cluster: Cluster, address: Address | None, deadline: Deadline) -> Link | None:
    """The connection on which a broker has just answered; None if the broker does not answer."""
    if address is None:
        return None
    try:
        broker_metadata(cluster, address, (), deadline.at_most(_REQUEST_S))
    except LogctlError:
        return None
    return cluster.client.connection(address)


class _Rejoin:
    """The return of a node. `partitions`: those that it must be in sync with; for a node that is down, all of its."""

    def __init__(self, cluster: Cluster, node_id: int, deadline: Deadline, *, was_running: bool) -> None:
        view = look(cluster, deadline, ("topics",))
        self._cluster, self._node_id = cluster, node_id
        self._watch = QuorumWatch()
        self.address = view.brokers[node_id].address if node_id in view.brokers else None
        self.partitions = {
            (topic.name, partition.number)
            for topic in view.topics.values()
            for partition in topic.partitions
            if node_id in (partition.isr if was_running and self.address else partition.replicas)
            if was_running or partition.leader is not None
        }
        self._is_broker = self.address is not None or bool(self.partitions)

    def wait(self, service: NodeService, deadline: Deadline) -> Generator[Event]:
        """The deadline is renewed whenever more replicas are in sync."""
        backoff, best, total = Backoff(), 0, len(self.partitions)
        while True:
            service.check_alive()
            try:
                behind = self._replicas_behind(deadline.at_most(_REQUEST_S)) if self._is_broker else 0
                yield Progressed("replica", total - behind, total)
                if total - behind > best:
                    best = total - behind
                    deadline.renew()
                if not behind and self._follows_quorum(deadline.at_most(_REQUEST_S)):
                    return
                lagging = "the node's metadata log is behind the quorum leader"
                reason = f"{counted(behind, 'replica')} not in sync" if behind else lagging
            except LogctlError as error:
                reason = error.message
            backoff.pause(deadline)
            if deadline.expired:
                raise DeadlineExceeded(
                    f"node {self._node_id} is not back in sync, and made no progress for {deadline.timeout_s:g} s: "
                    f"{reason}",
                    f"no further node was stopped; check {Command('cluster health')} and the log of node "
                    f"{self._node_id}, then continue with the other nodes: {Command('audit resume')}",
                )

    def _replicas_behind(self, deadline: Deadline) -> int:
        """By the node's own metadata, without partitions that were deleted or moved away meanwhile."""
        self._cluster.refresh(deadline)
        address = self._cluster.address(self._node_id)
        metadata = broker_metadata(self._cluster, address, None, deadline)
        if self._node_id not in metadata.brokers:
            raise Unreachable(f"broker {self._node_id} is fenced")
        return sum(
            (topic.name, partition.number) in self.partitions
            for topic in map(topic_from, metadata.topics)
            for partition in topic.partitions
            if self._node_id in partition.replicas and self._node_id not in partition.isr
        )

    def _follows_quorum(self, deadline: Deadline) -> bool:
        quorum = quorum_of(self._cluster, deadline)
        if quorum is None:
            return self._is_broker or self._node_id in self._cluster.refresh(deadline).brokers
        if self._is_broker and all(voter.node_id != self._node_id for voter in quorum.voters):
            return True
        return self._node_id in self._watch.caught_up(quorum)
