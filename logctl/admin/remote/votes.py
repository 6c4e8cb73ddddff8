"""Gives an installed controller its vote in a running quorum: the observer and the actions of `vote`.

A voter is a node together with its log directory, whose id exists only once the machine is formatted. So the resource
is the machine, and its state is whether the quorum has a voter with the machine's node id and directory id.
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import Final, NotRequired, TypedDict

from logctl.admin.changes.action import action
from logctl.admin.changes.events import Outcomes
from logctl.admin.changes.operation import Change, Risk, Step, Undo
from logctl.admin.changes.resource_kinds import ResourceKind
from logctl.admin.changes.snapshot import ObservedStates, Resource, State
from logctl.admin.contexts.inventory import RemoteHost
from logctl.admin.contexts.session import Session
from logctl.admin.nodes.voters import VoterArguments, add_voter, remove_voter
from logctl.admin.remote.machines import machines_of
from logctl.admin.remote.services import host_named
from logctl.admin.remote.survey import survey_of
from logctl.client.admin.quorum import describe_quorum
from logctl.client.deadline import Backoff, Deadline
from logctl.client.routing import Cluster
from logctl.common.advice import Command
from logctl.common.errors import LogctlError, OperationFailed

_KIND: Final = "vote"


class VoteArguments(TypedDict):
    node: str
    node_id: NotRequired[int]
    listeners: list[str]


def vote_step(host: RemoteHost, listener: str) -> tuple[Change, Step]:
    resource = Resource(_KIND, host.name)
    arguments = VoteArguments(node=host.name, node_id=int(host.node_id or 0), listeners=[listener])
    undo = Undo(remove_vote.name, f"remove node {host.node_id} from the quorum's voters", arguments, Risk.DISRUPTIVE)
    sentence = f"add node {host.node_id} on {host.name} to the quorum's voters, at {listener}"
    step = Step(add_vote.name, sentence, arguments, Risk.SAFE, (resource,), undo)
    return Change(resource, {"votes": False}, {"votes": True}), step


def _identity(session: Session, name: str) -> VoterArguments:
    with machines_of(session) as nodes:
        host = host_named(nodes, name)
        node_id = -1 if host.node_id is None else host.node_id
        return {"node_id": node_id, "directory_id": survey_of(nodes, host).directory_id, "listeners": []}


def _voting_directory(cluster: Cluster, node_id: int, deadline: Deadline) -> str | None:
    voters = describe_quorum(cluster, deadline).voters
    return next((voter.directory_id for voter in voters if voter.node_id == node_id), None)


def _is_observer(cluster: Cluster, directory_id: str | None, deadline: Deadline) -> bool:
    return any(observer.directory_id == directory_id for observer in describe_quorum(cluster, deadline).observers)


def observe_votes(session: Session, names: tuple[str, ...]) -> ObservedStates:
    states: dict[str, State] = {}
    for name in names:
        identity = _identity(session, name)
        voting = _voting_directory(session.cluster, identity["node_id"], session.deadline)
        states[name] = {"votes": voting is not None and voting == identity["directory_id"]}
    return ObservedStates(states, {})


@action("vote.add")
def add_vote(session: Session, arguments: VoteArguments, dry: bool) -> Outcomes:
    """Replaces the vote of a lost directory too. The node may be doing the same, so refusals are tried again."""
    cluster, deadline = session.cluster, session.deadline
    if dry:
        return {}
    name = arguments["node"]
    voter: VoterArguments = {**_identity(session, name), "listeners": arguments["listeners"]}
    if voter["directory_id"] is None:
        raise OperationFailed(
            f"{name} cannot become a quorum voter: its log directories are not formatted",
            f"run {Command(t'node stop {name}')}, and repeat {Command('node install')}",
        )
    deadline.renew()
    backoff = Backoff()
    while (voting := _voting_directory(cluster, voter["node_id"], deadline)) != voter["directory_id"]:
        if voting is None:
            outcomes = add_voter(session, voter, False)
        elif _is_observer(cluster, voter["directory_id"], deadline):
            outcomes = remove_voter(session, {**voter, "directory_id": voting}, False)
        else:  # a repeated installation restores only a vote that the node still has
            outcomes = {Resource(_KIND, name): OperationFailed(f"the node on {name} does not follow the quorum")}
        backoff.pause(deadline)
        if deadline.left_s < deadline.timeout_s / 2:
            _raise_refusal(name, outcomes)
    return {Resource(_KIND, name): None}


def _raise_refusal(name: str, outcomes: Mapping[Resource, LogctlError | None]) -> None:
    for error in filter(None, outcomes.values()):
        hint = (
            f"the node on {name} must run as a controller: restart the node if its roles have changed, and repeat "
            f"{Command('node install')}"
        )
        raise OperationFailed(error.message, hint)


@action("vote.remove")
def remove_vote(session: Session, arguments: VoteArguments, dry: bool) -> Outcomes:
    if dry:
        return {}
    [error] = remove_voter(session, _identity(session, arguments["node"]), False).values()
    return {Resource(_KIND, arguments["node"]): error}


VOTE_KIND: Final = ResourceKind("vote", actions=(add_vote, remove_vote), observe=observe_votes)
