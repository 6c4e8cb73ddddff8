"""Removes a node permanently: its replicas, its vote, its process, its registration and its directory, in this order.

Theory of operation
-------------------
Each is a step of one plan, and steps without an undo come last. Nothing is begun while the node holds
replicas, unless they are to be drained; a step that would strand replicas looks again, since new topics may have been
placed on the node meanwhile.

    replicas.move    only with drain: to the brokers that stay (draining says where)
    voter.add        where the node votes and an even number of voters would be left: an observer takes its place
    voter.remove     where the node votes
    node.stop        where its directory lies on this machine: in order, so that it hands over what it leads
    broker.forget    UnregisterBroker, once it is fenced
    node.set-aside   the directory is renamed, and the node is removed from the folder's settings; nothing is deleted

A node on another machine that no inventory lists is drained and loses its vote; then it must be stopped there, and the
same command goes on. The same holds after any interruption: steps that are done are not repeated.

With ZooKeeper a broker has no vote, and its registration ends with its process: draining is all there is to do.
"""

from __future__ import annotations

import shlex
from pathlib import Path
from typing import NamedTuple, TypedDict

from logctl.admin.changes.action import action
from logctl.admin.changes.consequence import Consequence, warning
from logctl.admin.changes.operation import Change, Plan, Risk, Step, merge_plans
from logctl.admin.changes.snapshot import ObservedStates, Resource, Snapshot, SnapshotRequest, State, observe
from logctl.admin.contexts.session import Session
from logctl.admin.moves.drain import ALL_REPLICAS, as_drain, refuse_hidden_replicas, replicas_on
from logctl.admin.moves.goals import MoveGoal
from logctl.admin.moves.held import held_by, offline_advice, offline_sentence
from logctl.admin.moves.limits import MoveLimits
from logctl.admin.moves.reassign import Reassign
from logctl.admin.moves.reassignments import MOVES
from logctl.admin.moves.schedule import resources_for
from logctl.admin.nodes.voters import (
    KRAFT_VERSION,
    QUORUM,
    addition,
    rack_warnings,
    refuse_fixed_voters,
    refuse_minority,
    removal,
    staying_voters,
    successor,
    tolerance,
    voter,
)
from logctl.client.admin.cluster import unregister_broker
from logctl.client.capabilities import need
from logctl.client.connection.link import Address, NotOffered
from logctl.client.deadline import Deadline, wait_until
from logctl.client.routing import Cluster
from logctl.common.advice import Command
from logctl.common.errors import DeadlineExceeded, Declined, LogctlError, OperationFailed
from logctl.common.node_description import LocalNode
from logctl.local import local_cluster, local_nodes


class BrokerArguments(TypedDict):
    node_id: int


class LocalNodeArguments(BrokerArguments):
    log_dir: str
    folder: str


class LocalNodeFolder(NamedTuple):
    """A node of this machine: its log directory, and the data folder that it belongs to."""

    log_dir: str
    folder: str


class Decommission(NamedTuple):
    """Take a node out of the cluster for good. `drain`: move its replicas away first. `here`: where it lies, if on
    this machine. With `only_drain` it stays, and holds nothing. `is_listed`: the inventory lists its machine, and
    `remote/machine_decommission.py` adds the steps there. `warnings`: about the command's options; they are
    text, because the digest by which an interrupted plan is found covers all fields."""

    node_id: int
    drain: bool = False
    here: LocalNodeFolder | None = None
    only_drain: bool = False
    pace: MoveLimits = MoveLimits()
    is_listed: bool = False
    if_exists: bool = False
    warnings: tuple[str, ...] = ()

    def check(self) -> None:
        self.pace.check()

    def wants(self) -> SnapshotRequest:
        mine = (_directory(self.here.log_dir),) if self.here else ()
        asks = (QUORUM, voter(self.node_id), KRAFT_VERSION)
        moves = resources_for(self.pace) if self.drain else (MOVES,)
        resources = *moves, _broker(self.node_id), *(() if self.only_drain else asks), *mine
        return ALL_REPLICAS._replace(resources=resources)

    def plan(self, snapshot: Snapshot) -> Plan:
        for failure in snapshot.failures.values():
            if not isinstance(failure, NotOffered):
                raise failure
        title = f"drain node {self.node_id}" if self.only_drain else f"decommission node {self.node_id}"
        if not (self.is_listed or self.if_exists):
            self._refuse_strangers(snapshot)
        refuse_hidden_replicas([self.node_id], snapshot)
        parts = [self._drained(snapshot)]
        if not (self.only_drain or snapshot.uses_zookeeper):
            parts += [self._voteless(snapshot), *self._gone(snapshot)]
        plan = as_drain(merge_plans(title, parts), [self.node_id])
        if plan.steps or not self.only_drain:
            plan = plan.with_consequences(warning("options-doubtful", text) for text in self.warnings)
        if not plan.steps:
            return plan._replace(notes=() if self.is_listed else (self._nothing(snapshot),))
        if not self.only_drain:
            plan = plan.with_consequences((*self._what_remains(snapshot), *self._lost_address(snapshot)))
        return plan._replace(notes=())

    def _refuse_strangers(self, snapshot: Snapshot) -> None:
        if self._broker(snapshot) or self._vote(snapshot) or self._own(snapshot) or held_by(self.node_id, snapshot):
            return
        if snapshot.uses_zookeeper and not self.only_drain:
            return  # a broker that was drained and stopped leaves no trace
        known = {*snapshot.brokers, *map(int, (snapshot.states.get(QUORUM) or {}).get("voters", ()))}
        raise OperationFailed(
            f"node {self.node_id} is not in the cluster", f"known nodes: {', '.join(map(str, sorted(known)))}"
        )

    def _broker(self, snapshot: Snapshot) -> State:
        return snapshot.states.get(_broker(self.node_id))

    def _vote(self, snapshot: Snapshot) -> State:
        return snapshot.states.get(voter(self.node_id))

    def _own(self, snapshot: Snapshot) -> State:
        """Its directory on this machine, while it is a node's."""
        seen = snapshot.states.get(_directory(self.here.log_dir)) if self.here else None
        return seen if seen is not None and seen["in_use"] else None

    # -- the parts -----------------------------------------------------------------------------------------------------

    def _drained(self, snapshot: Snapshot) -> Plan:
        mine = replicas_on(self.node_id, snapshot)
        if mine and not self.drain:
            raise Declined(
                f"node {self.node_id} holds {mine}",
                "add --drain to move the replicas to the remaining brokers first",
            )
        goal = MoveGoal(drain=(self.node_id,)) if mine else None  # without a goal, only leftover throttles are removed
        if goal and not self.only_drain and (lost := goal.offline(snapshot)):
            repair = f"{Command(t'node drain {self.node_id}')} repairs any other partitions of the node"
            raise Declined(offline_sentence(lost), f"{offline_advice(lost)}; {repair}")
        return Reassign(goal, self.pace).plan(snapshot._replace(failures={}))

    def _voteless(self, snapshot: Snapshot) -> Plan:
        known = self._vote(snapshot)
        if known is None:
            return Plan("")
        refuse_fixed_voters(snapshot)
        quorum = snapshot.states[QUORUM] or {}
        refuse_minority(quorum, self.node_id)
        steps = [removal(self.node_id, known)]
        heir = successor(quorum, self.node_id, snapshot.brokers)
        if heir is not None:
            steps.insert(0, addition(heir["node_id"], heir["directory_id"], heir["listeners"]))
        changes, in_order = zip(*steps, strict=True)
        voters = {*staying_voters(quorum, self.node_id), heir["node_id"]} if heir else ()
        return Plan("", changes, in_order, consequences=rack_warnings(voters, snapshot.brokers))

    def _gone(self, snapshot: Snapshot) -> tuple[Plan, ...]:
        """Stop and unregister the node and set its directory aside, as far as that is possible from this machine."""
        broker, own = self._broker(snapshot), self._own(snapshot)
        parts = []
        if self.here is not None and own is not None:
            stop = Step(
                stop_node.name, f"stop node {self.node_id}", self._arguments(), Risk.DISRUPTIVE, (self._directory,)
            )
            parts.append(Plan("", (), (stop,)))
        if broker is not None and not self._elsewhere(snapshot):
            sentence = f"unregister broker {self.node_id}"
            arguments: BrokerArguments = {"node_id": self.node_id}
            step = Step(forget_broker.name, sentence, arguments, Risk.DISRUPTIVE, (_broker(self.node_id),))
            before = {"host": broker["host"], "port": broker["port"]}
            parts.append(Plan("", (Change(_broker(self.node_id), before, None),), (step,)))
        if self.here is not None and own is not None:
            sentence = f"rename log directory {self.here.log_dir} to take it out of use, keeping its files"
            step = Step(set_aside.name, sentence, self._arguments(), Risk.SAFE, (self._directory,))
            parts.append(Plan("", (Change(self._directory, {"in_use": True}, {"in_use": False}),), (step,)))
        return tuple(parts)

    @property
    def _directory(self) -> Resource:
        assert self.here is not None
        return _directory(self.here.log_dir)

    def _arguments(self) -> LocalNodeArguments:
        assert self.here is not None
        return {"node_id": self.node_id, "log_dir": self.here.log_dir, "folder": self.here.folder}

    # -- words ---------------------------------------------------------------------------------------------------------

    def _elsewhere(self, snapshot: Snapshot) -> bool:
        """Whether the node runs where logctl cannot stop it."""
        return not self.is_listed and self._own(snapshot) is None and self.node_id in snapshot.brokers

    def _what_remains(self, snapshot: Snapshot) -> tuple[Consequence, ...]:
        """Return the warnings about what the operator has to do afterwards."""
        if snapshot.uses_zookeeper:
            stop = f"stop broker {self.node_id} once it is drained: with ZooKeeper, brokers need not be unregistered"
            return (warning("node-remains", stop),) if self.node_id in snapshot.brokers and not self.is_listed else ()
        found: tuple[Consequence, ...] = ()
        quorum = snapshot.states.get(QUORUM) or {"voters": {}}
        is_voter = str(self.node_id) in quorum["voters"]
        if is_voter and not self.is_listed and successor(quorum, self.node_id, snapshot.brokers) is None:
            place = shlex.split(local_nodes.data_flag(Path(self.here.folder))) if self.here else []
            more = f"run {Command(t'node join --voter {place}')} to add a voter"
            found = tolerance(len(quorum["voters"]) - 1, more)
        if self._broker(snapshot) is None and held_by(self.node_id, snapshot):
            reason = "the cluster does not list the broker (Apache Kafka before 4.0 does not list stopped brokers)"
            found = (*found, warning("node-remains", f"broker {self.node_id} will not be unregistered: {reason}"))
        if self._elsewhere(snapshot):
            host = snapshot.brokers[self.node_id].address.host
            stop = (
                f"node {self.node_id} runs on {host} and cannot be stopped from this machine: stop the node, then "
                "repeat the command"
            )
            found = (*found, warning("node-remains", stop))
        return found

    def _lost_address(self, snapshot: Snapshot) -> tuple[Consequence, ...]:
        """Return the warning that clients can no longer bootstrap from the broker, with the addresses that remain."""
        addresses = {node_id: broker.address for node_id, broker in sorted(snapshot.brokers.items())}
        address = addresses.pop(self.node_id, None)
        if address is None and (stopped := self._broker(snapshot)):
            address = Address(stopped["host"], stopped["port"])
        if address is None or not addresses:
            return ()
        remaining = ",".join(map(str, addresses.values()))
        message = (
            f"the address {address} of node {self.node_id} goes away: applications, contexts and -b options that name "
            "only this address can no longer connect"
        )
        return (warning("address-lost", message, f"give them bootstrap.servers={remaining}", address=str(address)),)

    def _nothing(self, snapshot: Snapshot) -> str:
        if self.only_drain:
            return f"node {self.node_id} holds no replicas"
        if snapshot.uses_zookeeper:
            state = (
                "stop the broker now"
                if self.node_id in snapshot.brokers
                else "the broker is not running, so nothing is left to do"
            )
            return f"broker {self.node_id} holds no replicas, and with ZooKeeper it need not be unregistered; {state}"
        if self.node_id not in snapshot.brokers:
            return f"node {self.node_id} is not in the cluster"
        host = snapshot.brokers[self.node_id].address.host
        raise Declined(
            f"node {self.node_id} holds no replicas, but runs on {host} and cannot be stopped from this machine",
            f"stop the node on its host, then run {Command(t'node decommission {self.node_id}')} to unregister it"
            + ("" if self.here else "; if the node is on this machine, give the --data folder it was started with"),
        )


def _broker(node_id: int) -> Resource:
    return Resource("broker", str(node_id))


def _directory(log_dir: str) -> Resource:
    return Resource("node", log_dir)


# -- looking -----------------------------------------------------------------------------------------------------------


def observe_directories(session: Session, names: tuple[str, ...]) -> ObservedStates:
    """The log directories of nodes of this machine, by path: is there a node's under that name?"""
    return ObservedStates({name: {"in_use": local_cluster.identity_of(Path(name)) is not None} for name in names}, {})


# -- doing -------------------------------------------------------------------------------------------------------------


@action("node.stop", removes_node=True)
def stop_node(session: Session, arguments: LocalNodeArguments, dry: bool) -> dict[Resource, LogctlError | None]:
    """The action that stops a node of this machine in order; one that does not run is stopped."""
    log_dir, node_id = str(arguments["log_dir"]), int(arguments["node_id"])
    if dry:
        return {}
    refuse_while_it_holds(session, node_id)
    _refuse_another_node(session.cluster, Path(log_dir), node_id)
    node = local_nodes.describe(Path(log_dir))
    if node.pid is not None and node.pid <= 0:
        raise Declined(
            f"the log directory of node {node_id} is locked by a process whose id cannot be found",
            "stop the node on the host or in the container where it runs",
        )
    if node.is_running:
        local_nodes.stop(node, session.deadline.left_s)
        _wait_for_the_process(node, session.deadline)
    return {_directory(log_dir): None}


def _wait_for_the_process(node: LocalNode, deadline: Deadline) -> None:
    """Apache Kafka lets its directory go a moment before it ends."""
    if not wait_until(lambda: not local_nodes.describe(Path(node.log_dir)).is_running, deadline):
        raise DeadlineExceeded(
            f"node {node.node_id} (process {node.pid}) is still shutting down",
            f"repeat the command once the process of node {node.node_id} has exited",
        )


@action("broker.forget", apis=("UnregisterBroker",), removes_node=True)
def forget_broker(session: Session, arguments: BrokerArguments, dry: bool) -> dict[Resource, LogctlError | None]:
    """The action that unregisters a broker. It waits until a broker that has just stopped is fenced, because a running
    broker must stay registered."""

    cluster, deadline = session.cluster, session.deadline
    need(cluster, "UnregisterBroker", deadline)
    node_id = int(arguments["node_id"])
    if dry:
        return {}
    refuse_while_it_holds(session, node_id)
    wait_until_fenced(session, node_id)
    return {_broker(node_id): unregister_broker(cluster, node_id, deadline)}


def wait_until_fenced(session: Session, node_id: int) -> None:
    """Wait until the cluster no longer lists a broker that was stopped. Raises DeadlineExceeded."""
    cluster, deadline = session.cluster, session.deadline
    if not wait_until(lambda: node_id not in cluster.refresh(deadline).brokers, deadline):
        raise DeadlineExceeded(
            f"broker {node_id} is still running", "stop the broker, then repeat the command to decommission it"
        )


@action("node.set-aside", removes_node=True)
def set_aside(session: Session, arguments: LocalNodeArguments, dry: bool) -> dict[Resource, LogctlError | None]:
    """The action that renames the directory of a removed node, and removes the node from the folder's settings."""
    log_dir, folder, node_id = Path(arguments["log_dir"]), Path(arguments["folder"]), int(arguments["node_id"])
    if dry:
        return {}
    if local_nodes.describe(log_dir).is_running:
        return {
            _directory(str(log_dir)): OperationFailed(
                f"node {node_id} was started again during its decommission",
                f"stop node {node_id}, and repeat the decommission",
            )
        }
    _refuse_another_node(session.cluster, log_dir, node_id)
    local_cluster.forget(folder, node_id)
    local_cluster.set_aside(log_dir)
    return {_directory(str(log_dir)): None}


def _refuse_another_node(cluster: Cluster, log_dir: Path, node_id: int) -> None:
    """The plan may have been saved to a file, and the directory may belong to another node by now."""
    found = local_cluster.identity_of(log_dir)
    if found is not None and found != {"cluster_id": cluster.cluster_id, "node_id": node_id}:
        raise OperationFailed(
            f"{log_dir} belongs to node {found['node_id']} of cluster {found['cluster_id']}, not to node {node_id} of "
            "the connected cluster",
            f"the log directory was not changed; run {Command('node decommission')} again to make a new plan",
        )


def refuse_while_it_holds(session: Session, node_id: int) -> None:
    if mine := replicas_on(node_id, observe(session, ALL_REPLICAS)):
        raise Declined(
            f"node {node_id} was assigned new replicas during the decommission: {mine}",
            f"run {Command(t'node decommission {node_id} --drain')} to move all of the node's replicas to other "
            "brokers",
        )
