"""The health checks of the controller and its quorum. Pure."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Final

from logctl.admin.health.findings import (
    CLUSTER,
    FindingSeverity,
    HealthFinding,
    HealthThresholds,
    finding_of,
    not_made,
)
from logctl.admin.listings.wording import counted
from logctl.admin.nodes.cluster_view import ClusterView, unanswered
from logctl.admin.nodes.voters import rack_warnings
from logctl.client.admin.quorum import Quorum, QuorumReplica
from logctl.client.connection.link import NotOffered
from logctl.client.routing import NeedsKRaft
from logctl.common.advice import Command


def active_controller(view: ClusterView, limits: HealthThresholds) -> Iterator[HealthFinding]:
    failure = view.unseen.get("quorum")
    hint = "start a majority of the controllers: metadata changes and leader elections need an active controller"
    if view.has_logctl_nodes:
        hint += ". If the disks of a majority are lost for good, see `logctl cluster quorum-recover --help`"
    if isinstance(failure, NeedsKRaft):
        hint = "check that the brokers reach ZooKeeper: metadata changes and leader elections need a controller"
        yield finding_of(FindingSeverity.INFO, CLUSTER, "this cluster uses ZooKeeper, whose own health is not checked")
    if view.quorum is not None:
        if view.quorum.leader_id is None:
            yield finding_of(FindingSeverity.CRITICAL, CLUSTER, "there is no active controller", hint)
    elif failure is None or isinstance(failure, NotOffered):
        if view.controller_id < 0:
            yield finding_of(FindingSeverity.CRITICAL, CLUSTER, "there is no active controller", hint)
        elif view.controller_id in view.silent and unanswered(view.silent[view.controller_id]):
            sentence = f"the active controller does not answer: {view.silent[view.controller_id].message}"
            yield finding_of(FindingSeverity.CRITICAL, f"broker {view.controller_id}", sentence, hint)
    elif failure.kafka_name in _NO_LEADER or (unanswered(failure) and _is_silence_conclusive(view)):
        yield finding_of(FindingSeverity.CRITICAL, CLUSTER, f"no controller answers: {failure.message}", hint)
    else:
        yield not_made("quorum", failure)


def _is_silence_conclusive(view: ClusterView) -> bool:
    """Return whether the controller had enough time to answer, or a broker is missing as well."""
    return "quorum" not in view.rushed or bool(view.fenced) or any(map(unanswered, view.silent.values()))


_NO_LEADER: Final = ("NOT_LEADER_OR_FOLLOWER", "LEADER_NOT_AVAILABLE", "NOT_CONTROLLER", "BROKER_NOT_AVAILABLE")


def lagging_quorum(view: ClusterView, limits: HealthThresholds) -> Iterator[HealthFinding]:
    if view.quorum is None:
        return
    quorum = view.quorum
    late = [one for one in quorum.voters if _late(one, limits)]
    needed = len(quorum.voters) // 2 + 1
    severity = FindingSeverity.WARNING
    hint = _REACHES_LEADER
    if len(quorum.voters) - len(late) < needed:
        severity = FindingSeverity.CRITICAL
        hint = f"check the lagging voters: metadata changes need {needed} of {len(quorum.voters)} voters to be in sync"
    for one in late:
        yield finding_of(severity, f"node {one.node_id}", f"the metadata quorum voter {_how_late(one)}", hint)
    level = {one.node_id for one in (*quorum.voters, *quorum.observers) if not _late(one, limits)}
    for one in quorum.observers:
        # The leader lists a directory for minutes after its node has lost it.
        if one.node_id not in level and _late(one, limits):
            # Another check reports brokers that are gone.
            here = FindingSeverity.WARNING if one.node_id in view.brokers else FindingSeverity.INFO
            sentence = f"the metadata quorum observer {_how_late(one)}, so its metadata may be stale"
            yield finding_of(here, f"node {one.node_id}", sentence, f"{_REACHES_LEADER}, unless it was decommissioned")


def quorum_voters(view: ClusterView, limits: HealthThresholds) -> Iterator[HealthFinding]:
    """Voters that are gone, and sets of voters that tolerate fewer failures than they could."""
    if view.quorum is None:
        return
    quorum = view.quorum
    for one in quorum.voters:
        back = [seen for seen in quorum.observers if seen.node_id == one.node_id and _is_newer(seen, one)]
        if back:
            sentence = (
                f"the quorum lists the voter with directory id {one.directory_id}, but the node now has directory id "
                f"{back[0].directory_id}; its metadata log directory may have been formatted again"
            )
            yield finding_of(
                FindingSeverity.WARNING, f"node {one.node_id}", sentence, _replace_vote(quorum, one.node_id)
            )
    count, nodes = len(quorum.voters), {one.node_id for one in (*quorum.voters, *quorum.observers)} | {*view.brokers}
    if count < _ENOUGH_VOTERS <= len(nodes):
        sentence = f"{counted(count, 'voter')} in the metadata quorum: one failed voter stops all metadata changes"
        yield finding_of(FindingSeverity.WARNING, CLUSTER, sentence, _more_voters(view, quorum))
    elif count and count % 2 == 0:
        may_fail = f"it tolerates {counted(count // 2 - 1, 'failed voter')}, the same as a quorum of {count - 1}"
        sentence = f"{count} voters in the metadata quorum: {may_fail}"
        yield finding_of(FindingSeverity.INFO, CLUSTER, sentence, _more_voters(view, quorum))
    for crowded in rack_warnings([voter.node_id for voter in quorum.voters], view.brokers):
        hint = (
            f"give a controller in another rack a vote with {Command('cluster quorum-add')}, then run `quorum-remove`"
        )
        yield finding_of(FindingSeverity.INFO, CLUSTER, crowded.message, hint)


_ENOUGH_VOTERS: Final = 3


def _is_newer(observer: QuorumReplica, voter: QuorumReplica) -> bool:
    """Does the node follow with a directory that is ahead of the one it votes from?"""
    if observer.directory_id in (None, voter.directory_id) or observer.caught_up_ms is None:
        return False
    return voter.caught_up_ms is None or observer.caught_up_ms > voter.caught_up_ms


def _replace_vote(quorum: Quorum, node_id: int) -> str:
    at = quorum.addresses.get(node_id, "CONTROLLER://HOST:PORT")
    return (
        "a node run by logctl updates its directory id in the quorum once it has caught up; for other nodes, run "
        f"{Command(t'cluster quorum-remove {node_id}')}, then {_adding(node_id, at)}"
    )


def _adding(node_id: int, listeners: str) -> Command:
    return Command(t"cluster quorum-add {node_id} --listener {listeners.split(', ')[0]}")


def _more_voters(view: ClusterView, quorum: Quorum) -> str:
    voters = {one.node_id for one in quorum.voters}
    for one in quorum.observers:
        at = quorum.addresses.get(one.node_id)
        if at and one.node_id not in voters and one.node_id in view.brokers:
            return f"run {_adding(one.node_id, at)} to add a voter"
    return (
        f"start another controller and add it as a voter: use {Command('node join --voter')}, or give a machine of "
        f"the inventory the role controller and run {Command('node install')}"
    )


_REACHES_LEADER: Final = "check that the node is running and can reach the quorum leader"


def _late(one: QuorumReplica, limits: HealthThresholds) -> bool:
    if one.behind_ms is not None:
        return one.behind_ms > limits.behind_ms
    return one.behind_records is None or one.behind_records > limits.behind_records


def _how_late(one: QuorumReplica) -> str:
    if one.behind_ms is not None:
        return f"is {one.behind_ms / 1000:.0f} s behind the quorum leader"
    if one.behind_records is not None:
        return f"is {one.behind_records:,} records behind the quorum leader"
    return "has not yet fetched from the current quorum leader"
