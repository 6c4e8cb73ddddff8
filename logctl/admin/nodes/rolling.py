"""One step of a rolling operation: check the cluster, replace a node's process, and wait until the node is in sync.

Theory of operation
-------------------
Restarts, upgrades and changes of the engine differ only in their `NodeService`, which replaces the process.

Before the stop the live cluster is checked, because a plan may be resumed hours later: no partition may lose its last
in-sync replica or fall below min.insync.replicas, and a majority of the voters must stay. Metadata lists a killed
broker as in sync until its session ends, so a broker counts only if it answers, and a voter only if it fetches.

For the same reason other brokers cannot confirm that a node is back. The node itself is asked: both engines serve
clients only after they have registered and were unfenced, so its metadata is newer than the end of the old process. A
connection that was opened before the restart must have been closed, which shows that the restarted service is this
broker.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Collection, Generator, Mapping, Sequence
from typing import Final, NamedTuple, NotRequired, Protocol, TypedDict

from logctl.admin.changes.consequence import Consequence, warning
from logctl.admin.changes.events import Event, Progressed
from logctl.admin.changes.guard import allow_hint
from logctl.admin.changes.hidden_topics import HiddenTopics, hidden_text, read_hidden_topics
from logctl.admin.changes.snapshot import Topic, topic_from
from logctl.admin.listings.wording import counted, with_noun
from logctl.admin.nodes.cluster_view import look
from logctl.admin.topics.min_isr import UNREADABLE, min_isr_for_checks
from logctl.client.admin.cluster import broker_metadata, probe_brokers
from logctl.client.admin.quorum import Quorum, describe_quorum
from logctl.client.connection.link import Address, Link, NotOffered
from logctl.client.deadline import Backoff, Deadline
from logctl.client.routing import Cluster
from logctl.common.advice import Command
from logctl.common.errors import DeadlineExceeded, Declined, LogctlError, OperationFailed, Unreachable

NODE_TIMEOUT_S: Final = 600.0
"""A node's unit may take 300 s to stop, and its start may have to recover large logs."""
_REQUEST_S: Final = 10.0
_VOTER_LAG_MS: Final = 10_000
OUTAGE: Final = "outage"
"""The kind of harm that --blocking allows."""
_OUTAGE_HINT: Final = "start the nodes that are down, or add replicas to the affected topics"
_RIGHTS_HINT: Final = "the check before a stop needs the rights `describe` and `describe-configs` on the node's topics"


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


class _Unchecked(str):
    """A sentence about partitions that the user lacks the rights to check."""


def blocked_by(
    node_id: int, topics: Mapping[str, Topic], minimum: Mapping[str, int], silent: Collection[int] = ()
) -> list[str]:
    """Sentences about the partitions that do not work as before while the node is down. `silent`: brokers that may be
    listed as in sync, but do not answer."""
    offline: Counter[str] = Counter()
    unwritable: Counter[str] = Counter()
    unknown: Counter[str] = Counter()
    for name, topic in topics.items():
        for partition in topic.partitions:
            if node_id not in partition.isr:
                continue
            left = [broker for broker in partition.isr if broker != node_id and broker not in silent]
            if not left:
                offline[name] += 1
            elif minimum.get(name) == UNREADABLE:
                unknown[name] += 1
            elif len(left) < min(minimum.get(name, 1), len(partition.replicas)):
                unwritable[name] += 1
    effects = []
    if offline:
        effects.append(f"{_partitions_text(offline)} would be unavailable for reads and writes")
    if unwritable:
        effects.append(f"{_partitions_text(unwritable)} will refuse writes with acks=all")
    if unknown:
        reason = "this user cannot read the topics' min.insync.replicas"
        effects.append(_Unchecked(f"{_partitions_text(unknown)} may refuse writes ({reason})"))
    return effects


def _partitions_text(found: Counter[str]) -> str:
    return f"{counted(found.total(), 'partition')} of {with_noun('topic', sorted(found), 5)}"


def _unchecked(hidden: list[str]) -> list[str]:
    return [_Unchecked(f"{hidden_text(len(hidden))} may be unavailable")] if hidden else []


def majority_lost(node_id: int, voters: Collection[int], caught_up: Collection[int]) -> list[str]:
    """A sentence if no majority stays without the node. One or two voters never have: they get a warning."""
    absent = sorted(set(voters) - {node_id, *caught_up})
    if node_id not in voters or len(voters) < 3 or 2 * (len(voters) - 1 - len(absent)) > len(voters):
        return []
    return [
        "the metadata quorum would have no majority "
        f"(ids of the voters that are down or behind: {', '.join(map(str, absent))})"
    ]


def outages(effects: Mapping[int, list[str]], verb: str = "restarts") -> tuple[Consequence, ...]:
    """Return the effects of each node's stop as warnings. The first warning has the advice for all."""
    found = [(node, text) for node, texts in effects.items() for text in texts]
    advice = "; ".join(
        dict.fromkeys(_RIGHTS_HINT if isinstance(text, _Unchecked) else _OUTAGE_HINT for _, text in found)
    )
    return tuple(
        warning(OUTAGE, f"while node {node} {verb}, {text}", "" if number else advice, node=node)
        for number, (node, text) in enumerate(found)
    )


def quorum_of(cluster: Cluster, deadline: Deadline) -> Quorum | None:
    """None for a cluster that does not report a quorum."""
    try:
        return describe_quorum(cluster, deadline)
    except NotOffered:
        return None


class RollingFacts(NamedTuple):
    """What a plan needs besides the partitions. `minimum`: min.insync.replicas by topic. `members`: the running
    brokers, the brokers with replicas, and the voters."""

    controller: int
    minimum: Mapping[str, int]
    voters: frozenset[int] = frozenset()
    lagging_voters: frozenset[int] = frozenset()
    members: frozenset[int] = frozenset()
    observers: frozenset[int] = frozenset()
    hidden: HiddenTopics = HiddenTopics()

    def turn(self, node_id: int, is_running: bool) -> tuple[bool, bool]:
        """A sort key: nodes that are down come first, and the active controller last."""
        return is_running, node_id == self.controller

    def restart_warnings(self, running: Mapping[int, bool], topics: Mapping[str, Topic]) -> tuple[Consequence, ...]:
        """Return the warnings for restarts of the nodes of `running`; those that are down are started first."""
        down = {node_id for node_id, is_running in running.items() if not is_running}
        expected = {name: _with_in_sync(topic, down) for name, topic in topics.items()} if down else topics
        caught_up = (self.voters - self.lagging_voters) | down
        effects = {
            node_id: blocked_by(node_id, expected, self.minimum)
            + _unchecked(self.hidden.on(node_id))
            + majority_lost(node_id, self.voters, caught_up)
            for node_id in running
            if node_id not in down
        }
        return *outages(effects), *self._quorum_warnings(effects)

    def stop_warnings(self, node_ids: Sequence[int], topics: Mapping[str, Topic]) -> tuple[Consequence, ...]:
        """Return the warnings for nodes that stop in this order, and stay down."""
        effects = {}
        for number, node_id in enumerate(node_ids):
            down = set(node_ids[:number])
            effects[node_id] = blocked_by(node_id, topics, self.minimum, down) + _unchecked(self.hidden.on(node_id))
            effects[node_id] += majority_lost(node_id, self.voters, self.voters - self.lagging_voters - down)
            if node_id in self.voters and len(self.voters) < 3:
                effects[node_id].append("the metadata quorum would have no majority")
        return outages(effects, "is stopped")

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
    view = look(cluster, deadline, ("topics",))
    holders = {node for topic in view.topics.values() for partition in topic.partitions for node in partition.replicas}
    minimum, members = min_isr_for_checks(cluster, view.topics, deadline), frozenset({*view.brokers, *holders})
    hidden, quorum = read_hidden_topics(cluster, view.topics, deadline), quorum_of(cluster, deadline)
    if quorum is None or quorum.leader_id is None:
        return RollingFacts(view.controller_id, minimum, members=members, hidden=hidden)
    voters = frozenset(voter.node_id for voter in quorum.voters)
    lagging = frozenset(voter.node_id for voter in quorum.voters if (voter.behind_ms or 0) > _VOTER_LAG_MS)
    observers = frozenset(observer.node_id for observer in quorum.observers)
    return RollingFacts(quorum.leader_id, minimum, voters, lagging, members | voters, observers, hidden)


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


def _effects_now(cluster: Cluster, node_id: int, watch: QuorumWatch, deadline: Deadline) -> list[str]:
    view = look(cluster, deadline, ("topics",))
    others = [broker for broker in view.brokers if broker != node_id]
    silent = probe_brokers(cluster, others, deadline.at_most(_REQUEST_S)).missing if others else {}
    effects = blocked_by(node_id, view.topics, min_isr_for_checks(cluster, view.topics, deadline), silent)
    effects += _unchecked(read_hidden_topics(cluster, view.topics, deadline).on(node_id))
    if (quorum := quorum_of(cluster, deadline)) is not None:
        effects += majority_lost(node_id, {voter.node_id for voter in quorum.voters}, watch.caught_up(quorum))
    return effects


def wait_until_safe(cluster: Cluster, node_id: int, deadline: Deadline, verb: str = "restarts") -> None:
    """Raises Declined if the stop would still interrupt clients at the deadline."""
    watch, backoff = QuorumWatch(), Backoff()
    while effects := _effects_now(cluster, node_id, watch, Deadline(deadline.timeout_s, whole=deadline)):
        if deadline.expired:
            found = outages({node_id: effects}, verb)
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
