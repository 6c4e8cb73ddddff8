"""Changes of the voters of the metadata quorum while it runs (KIP-853).

Theory of operation
-------------------
Where voters are kept in the metadata log (kraft.version 1), a node that follows as an observer becomes a voter with
AddRaftVoter, and a voter stops voting with RemoveRaftVoter. A voter is known by its node and by the directory that
holds its copy: a node that comes back with an empty directory is another voter, and must not vote in place of the first
one.

    AddVoter(4)       the directory comes from the leader's list of observers; no node reports the
                      listeners of an observer, so they must be given
    RemoveVoter(4)    refused where fewer voters than a majority of the rest would be left alive

Both are looked at as `quorum` (one resource, everything that the leader reports) and changed as `voter 4`: its
directory and its listeners, or None where the node has no vote. One at a time: the quorum takes no second change before
the first is committed.
"""

from __future__ import annotations

from collections.abc import Collection, Mapping, Sequence
from typing import Any, Final, NamedTuple, TypedDict

from logctl.admin.changes.action import action
from logctl.admin.changes.consequence import Consequence, warning
from logctl.admin.changes.operation import Change, Plan, Risk, Step, Undo
from logctl.admin.changes.resource_kinds import ResourceKind
from logctl.admin.changes.snapshot import ObservedStates, Resource, Snapshot, SnapshotRequest, State
from logctl.admin.contexts.session import Session
from logctl.admin.listings.wording import counted
from logctl.client.admin.quorum import Quorum, QuorumReplica, add_raft_voter, describe_quorum, remove_raft_voter
from logctl.client.capabilities import need
from logctl.client.routing import ClusterBroker
from logctl.common.advice import Command
from logctl.common.errors import Declined, LogctlError, OperationFailed, UsageError
from logctl.wire.primitives import uuid_from_text

KRAFT_VERSION: Final = Resource("feature", "kraft.version")
Brokers = Mapping[int, ClusterBroker]
_SAFE_COUNT: Final = 3
"""The fewest voters, and the fewest racks, of which one may fail."""
QUORUM: Final = Resource("quorum", "metadata")
ALIVE_MS: Final = 10_000
"""A voter that has not been caught up for longer than this counts as gone."""
_UPGRADE: Final = Command("cluster feature-upgrade kraft.version=1")


class VoterArguments(TypedDict):
    node_id: int
    directory_id: str | None
    listeners: list[str]


def voter(node_id: int) -> Resource:
    return Resource("voter", str(node_id))


class AddVoter(NamedTuple):
    """Have a node that follows the metadata log vote in it. `listeners`: its controller listeners, as
    'CONTROLLER://host:9093'. `directory_id` is needed only where the node follows with several directories."""

    node_id: int
    listeners: tuple[str, ...]
    directory_id: str | None = None

    def check(self) -> None:
        """Raises UsageError."""
        if not self.listeners:
            raise UsageError(
                f"no controller listener was given for node {self.node_id}",
                "give --config with the node's server.properties, or --listener CONTROLLER://HOST:PORT",
            )
        for text in self.listeners:
            parse_listener(text)
        if self.directory_id is not None:
            _parse_directory(self.directory_id)

    def wants(self) -> SnapshotRequest:
        return SnapshotRequest(resources=(QUORUM, voter(self.node_id), KRAFT_VERSION))

    def plan(self, snapshot: Snapshot) -> Plan:
        self.check()
        refuse_fixed_voters(snapshot)
        title = f"add node {self.node_id} to the quorum voters"
        quorum, known = snapshot.states[QUORUM] or {}, snapshot.states[voter(self.node_id)]
        if known is not None and self._is_meant(known, quorum):
            return Plan(title, notes=(f"node {self.node_id} is already a voter",))
        if known is not None:
            raise OperationFailed(
                f"node {self.node_id} is already a voter with another directory id, {known['directory_id']}",
                f"remove the old voter first: {Command(t'cluster quorum-remove {self.node_id}')}",
            )
        follower = self._follower(quorum)
        change, step = addition(self.node_id, follower["directory_id"], self.listeners)
        return Plan(title, (change,), (step,), consequences=_warnings(quorum, follower), wants=self.wants())

    def _is_meant(self, known: Mapping[str, Any], quorum: Mapping[str, Any]) -> bool:
        """Is the voter the one to be added? It is not when it has gone and the node is back with an empty directory."""
        if self.directory_id is not None:
            return bool(self.directory_id == known["directory_id"])
        back = any(one["node_id"] == self.node_id and one["alive"] for one in quorum["observers"])
        return bool(quorum["voters"][str(self.node_id)]["alive"]) or not back

    def _follower(self, quorum: Mapping[str, Any]) -> Mapping[str, Any]:
        """The observer that is meant, as the leader sees it. Raises OperationFailed."""
        found = [one for one in quorum["observers"] if one["node_id"] == self.node_id]
        if self.directory_id is not None:
            found = [one for one in found if one["directory_id"] == self.directory_id]
        alive = [one for one in found if one["alive"]]
        if len(alive) == 1 and alive[0]["directory_id"] is not None:
            return alive[0]  # type: ignore[no-any-return]  # a plain value of a snapshot
        if len(alive) > 1:
            named = ", ".join(str(one["directory_id"]) for one in alive)
            raise OperationFailed(
                f"node {self.node_id} is a quorum observer with several directory ids: {named}",
                "choose one of the node's directory ids with --directory-id",
            )
        if found and not alive:
            raise OperationFailed(
                f"node {self.node_id} has not caught up with the quorum leader in the last {ALIVE_MS // 1000} s",
                f"start node {self.node_id}, wait until it catches up with the quorum leader, and repeat the command",
            )
        raise OperationFailed(
            f"node {self.node_id} is not fetching the metadata log"
            + (f" with directory id {self.directory_id}" if self.directory_id else ""),
            f"set controller.quorum.bootstrap.servers on node {self.node_id}, and start the node; {_look()}",
        )


class RemoveVoter(NamedTuple):
    """Take a node's vote away. It goes on following the metadata log while it runs."""

    node_id: int
    directory_id: str | None = None

    def check(self) -> None:
        """Raises UsageError."""
        if self.directory_id is not None:
            _parse_directory(self.directory_id)

    def wants(self) -> SnapshotRequest:
        return SnapshotRequest(resources=(QUORUM, voter(self.node_id), KRAFT_VERSION))

    def plan(self, snapshot: Snapshot) -> Plan:
        self.check()
        snapshot.raise_any_failure()
        title = f"remove node {self.node_id} from the quorum's voters"
        known = snapshot.states[voter(self.node_id)]
        if known is None or self.directory_id not in (None, known["directory_id"]):
            return Plan(title, notes=(self._has_none(known),))
        refuse_fixed_voters(snapshot)
        quorum = snapshot.states[QUORUM] or {}
        refuse_minority(quorum, self.node_id)
        change, step = removal(self.node_id, known)
        warnings = tolerance(len(quorum["voters"]) - 1)
        return Plan(title, (change,), (step,), consequences=warnings, wants=self.wants())

    def _has_none(self, known: State) -> str:
        if known is None:
            return f"node {self.node_id} is not a voter"
        return f"voter {self.node_id} has directory id {known['directory_id']}, not the given id"


def addition(node_id: int, directory_id: str, listeners: Sequence[str]) -> tuple[Change, Step]:
    """The change and the step that give a vote to a node that follows with that directory."""
    arguments = VoterArguments(node_id=node_id, directory_id=directory_id, listeners=list(listeners))
    back = Undo(remove_voter.name, f"remove node {node_id} from the quorum's voters", arguments, Risk.DISRUPTIVE)
    sentence = f"add node {node_id} to the quorum's voters, at {', '.join(listeners)}"
    step = Step(add_voter.name, sentence, arguments, Risk.SAFE, (voter(node_id),), back)
    return Change(voter(node_id), None, {"directory_id": directory_id}), step


def removal(node_id: int, known: Mapping[str, Any]) -> tuple[Change, Step]:
    """The change and the step that take the vote of a voter away, which is `known` as it is observed."""
    arguments = VoterArguments(node_id=node_id, directory_id=known["directory_id"], listeners=[*known["listeners"]])
    back = Undo(add_voter.name, f"make node {node_id} a voter again", arguments) if known["listeners"] else None
    sentence = f"remove node {node_id} from the quorum's voters"
    step = Step(remove_voter.name, sentence, arguments, Risk.DISRUPTIVE, (voter(node_id),), back)
    return Change(voter(node_id), {"directory_id": known["directory_id"]}, None), step


def refuse_fixed_voters(snapshot: Snapshot) -> None:
    """Raises what kept us from looking, and OperationFailed where voters are fixed by the nodes' settings."""
    snapshot.raise_any_failure()
    feature = snapshot.states[KRAFT_VERSION]
    if feature is None or feature["level"] < 1:
        able = feature is not None and (feature["highest"] or 0) >= 1
        raise OperationFailed(
            "the voters of this cluster are fixed by controller.quorum.voters (kraft.version 0)",
            f"run {_UPGRADE} to allow adding and removing voters"
            if able
            else "first upgrade the nodes to Apache Kafka 4.1 or later, which can raise kraft.version",
        )


def refuse_minority(quorum: Mapping[str, Any], node_id: int) -> None:
    """Raises Declined where the voters that are left would have no majority alive, and OperationFailed if that is
    unknown because there is no leader."""
    if quorum["leader"] is None:
        raise OperationFailed("the metadata quorum has no leader now, so its voters cannot be changed", _look())
    rest = {name: one for name, one in quorum["voters"].items() if name != str(node_id)}
    alive = sorted(int(name) for name, one in rest.items() if one["alive"])
    if not rest:
        raise Declined(f"node {node_id} is the only voter, and the metadata quorum needs at least one")
    needed = len(rest) // 2 + 1
    if len(alive) < needed:
        gone = ", ".join(sorted(rest.keys() - set(map(str, alive))))
        raise Declined(
            f"without node {node_id} the quorum would lose its majority: it needs {needed} of {len(rest)} voters "
            f"alive and has {len(alive)}; ids of the down or lagging voters: {gone}",
            f"first start the down or lagging voters (node ids: {gone}), or remove one of them from the quorum",
        )


def _warnings(quorum: Mapping[str, Any], follower: Mapping[str, Any]) -> tuple[Consequence, ...]:
    behind = follower["behind_records"] or 0
    sentence = f"node {follower['node_id']} is {behind:,} metadata records behind, and must catch up to become a voter"
    late = (warning("voter-behind", sentence, records=behind),) if behind > 1000 else ()
    return (*late, *tolerance(len(quorum["voters"]) + 1))


def successor(quorum: Mapping[str, Any], node_id: int, running: Brokers) -> Mapping[str, Any] | None:
    """Return the observer that should replace a leaving voter, if an even number of voters would be left. The observer
    must run, keep up and report its controller listener. The rack with the fewest voters is preferred."""
    staying = staying_voters(quorum, node_id)
    if not staying or len(staying) % 2:
        return None
    able = [
        one
        for one in quorum["observers"]
        if one["node_id"] in running
        and str(one["node_id"]) not in quorum["voters"]
        and one["alive"]
        and one["listeners"]
        and one["directory_id"]
    ]
    # The leader lists an earlier directory of a node for some minutes.
    return min(
        able,
        key=lambda one: (voters_in_rack(one["node_id"], staying, running), one["node_id"], one["behind_ms"] or 0),
        default=None,
    )


def staying_voters(quorum: Mapping[str, Any], leaving: int) -> set[int]:
    return {*map(int, quorum["voters"])} - {leaving}


def voters_in_rack(node_id: int, voters: Collection[int], brokers: Brokers) -> int:
    """Count the voters in a node's rack. Only running brokers report a rack."""
    rack = brokers[node_id].rack if node_id in brokers else None
    return sum(voter in brokers and brokers[voter].rack == rack for voter in voters) if rack else 0


def rack_warnings(voters: Collection[int], brokers: Brokers) -> tuple[Consequence, ...]:
    """Return a warning if the loss of one rack stops the quorum, although there are racks enough to avoid that."""
    racks = {broker.rack for broker in brokers.values() if broker.rack}
    if len(voters) < _SAFE_COUNT or len(racks) < _SAFE_COUNT:
        return ()
    crowded = max(voters, key=lambda voter: voters_in_rack(voter, voters, brokers))
    count = voters_in_rack(crowded, voters, brokers)
    if 2 * count < len(voters):
        return ()
    message = (
        f"with {count} of {len(voters)} voters in rack {brokers[crowded].rack}, its loss stops the metadata quorum"
    )
    return (warning("voters-in-one-rack", message, rack=brokers[crowded].rack),)


def tolerance(voters: int, advice: str = "") -> tuple[Consequence, ...]:
    """Return a warning if the quorum will have one voter or an even number of voters."""
    may_fail = (voters - 1) // 2
    if voters == 1:
        message = "the metadata quorum will have one voter: while that voter is down, metadata cannot change"
    elif voters % 2 == 0:
        tolerated = "no voter" if may_fail == 0 else counted(may_fail, "voter")
        needs = f"the metadata quorum needs {voters // 2 + 1} of {voters} voters"
        message = f"{needs}: {tolerated} may fail, the same as in a quorum of {counted(voters - 1, 'voter')}"
    else:
        return ()
    return (warning("voter-count", message, advice, voters=voters),)


# -- words -----------------------------------------------------------------------------------------------------------


def parse_listener(text: str) -> tuple[str, str, int]:
    """'CONTROLLER://host:9093' as name, host and port. Raises UsageError."""
    name, scheme, rest = text.partition("://")
    host, _, port = rest.rpartition(":")
    if not (scheme and name and host and port.isascii() and port.isdigit() and 0 < int(port) < 65536):
        raise UsageError(
            f"listener {text!r} is not in the form NAME://HOST:PORT",
            "write a listener such as CONTROLLER://10.0.0.4:9093",
        )
    return name, host.strip("[]"), int(port)


def _parse_directory(text: str | None) -> bytes:
    try:
        return uuid_from_text(text or "")
    except ValueError as wrong:
        raise UsageError(str(wrong), _look()) from None


# -- looking -----------------------------------------------------------------------------------------------------------


def observe_quorum(session: Session, names: tuple[str, ...]) -> ObservedStates:
    """Everything that the leader reports: {"leader", "voters": {"1": {...}}, "observers": [{...}]}, each with its
    directory and whether it keeps up."""
    quorum = describe_quorum(session.cluster, session.deadline)
    state = {
        "leader": quorum.leader_id,
        "voters": {str(one.node_id): _seen(one, quorum) for one in quorum.voters},
        "observers": [_seen(one, quorum) for one in quorum.observers],
    }
    return ObservedStates(dict.fromkeys(names, state), {})


def observe_voters(session: Session, names: tuple[str, ...]) -> ObservedStates:
    """Each voter by its node's id, as {"directory_id", "listeners"}; a node without a vote does not exist."""
    quorum = describe_quorum(session.cluster, session.deadline)
    states: dict[str, State] = {
        str(one.node_id): {"directory_id": one.directory_id, "listeners": _listeners(quorum, one.node_id)}
        for one in quorum.voters
        if str(one.node_id) in names
    }
    return ObservedStates(states, {})


def _seen(one: QuorumReplica, quorum: Quorum) -> dict[str, Any]:
    return {
        "node_id": one.node_id,
        "directory_id": one.directory_id,
        "alive": one.node_id == quorum.leader_id or (one.behind_ms is not None and one.behind_ms <= ALIVE_MS),
        "behind_records": one.behind_records,
        "behind_ms": one.behind_ms,
        "listeners": _listeners(quorum, one.node_id),
    }


def _listeners(quorum: Quorum, node_id: int) -> list[str]:
    text = quorum.addresses.get(node_id, "")
    return text.split(", ") if text else []


# -- doing -----------------------------------------------------------------------------------------------------------


@action("voter.add", apis=("AddRaftVoter",), needed_nodes=lambda arguments: [int(arguments["node_id"])])
def add_voter(session: Session, arguments: VoterArguments, dry: bool) -> dict[Resource, LogctlError | None]:
    """Give a node a vote once the node has caught up. Kafka has no dry run for this request."""

    need(session.cluster, "AddRaftVoter", session.deadline)
    node_id = int(arguments["node_id"])
    listeners = [parse_listener(text) for text in arguments["listeners"]]
    if dry:
        return {}
    directory_id = _parse_directory(arguments["directory_id"])
    return {voter(node_id): add_raft_voter(session.cluster, node_id, directory_id, listeners, session.deadline)}


@action("voter.remove", apis=("RemoveRaftVoter",))
def remove_voter(session: Session, arguments: VoterArguments, dry: bool) -> dict[Resource, LogctlError | None]:
    """The action that takes a vote away. The guard looks again: a voter may have gone since it was planned."""

    need(session.cluster, "RemoveRaftVoter", session.deadline)
    node_id = int(arguments["node_id"])
    directory_id = _parse_directory(arguments["directory_id"])
    state = observe_quorum(session, ("now",)).states["now"] or {}
    if str(node_id) in state["voters"]:
        refuse_minority(state, node_id)
    return {} if dry else {voter(node_id): remove_raft_voter(session.cluster, node_id, directory_id, session.deadline)}


QUORUM_KIND: Final = ResourceKind("quorum", observe=observe_quorum)


def _look() -> str:
    return f"run {Command('cluster quorum -o wide')} to list the voters and observers"
