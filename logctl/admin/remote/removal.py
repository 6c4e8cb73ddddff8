"""Checks the removal of installed nodes (`audit undo` of a first installation) against their cluster.

While other nodes run, a node with replicas or a vote is not removed. Removing all running nodes stops the cluster, and
only needs a confirmation. So does the removal from a cluster that does not answer, such as one that never started.
"""

from __future__ import annotations

from typing import Final, NamedTuple

from logctl.admin.changes.consequence import warning
from logctl.admin.changes.operation import Plan, Risk
from logctl.admin.changes.snapshot import Snapshot, observe_topics
from logctl.admin.contexts.inventory import RemoteHost, inventory, select
from logctl.admin.contexts.session import Session
from logctl.admin.moves.drain import ALL_REPLICAS, replicas_on
from logctl.admin.nodes.listening import has_listening_server
from logctl.admin.nodes.voters import ALIVE_MS
from logctl.client.admin.quorum import Quorum, describe_quorum
from logctl.client.deadline import Deadline
from logctl.client.routing import Cluster
from logctl.common.advice import Command
from logctl.common.errors import DeadlineExceeded, Declined, LogctlError, Unreachable

UNINSTALL: Final = "machine.uninstall"
_ANSWER_S: Final = 10.0


class _Members(NamedTuple):
    """`quorum` is the failure if the voters could not be read."""

    snapshot: Snapshot
    quorum: Quorum | LogctlError

    @property
    def running(self) -> set[int]:
        voters = self.quorum.voters if isinstance(self.quorum, Quorum) else ()
        alive = (voter.node_id for voter in voters if voter.behind_ms is not None and voter.behind_ms <= ALIVE_MS)
        return {*self.snapshot.brokers, *alive}

    def refuse_needed(self, host: RemoteHost, *, keeps_vote: bool = True) -> None:
        """Raises Declined if the node has replicas or a vote."""
        node_id = int(host.node_id or 0)
        holds = [replicas] if (replicas := replicas_on(node_id, self.snapshot)) else []
        if keeps_vote and isinstance(self.quorum, Quorum) and node_id in {item.node_id for item in self.quorum.voters}:
            holds.insert(0, "a vote in the quorum")
        refused = f"node {node_id} on {host.name} cannot be removed"
        if holds:
            raise Declined(
                f"{refused} from the running cluster: it has {' and '.join(holds)}",
                f"run {Command(t'node decommission {node_id} --drain')} first",
            )
        if isinstance(self.quorum, LogctlError):
            hint = (
                "either start a majority of the metadata quorum's voters, or stop all nodes; "
                f"then repeat the removal of node {node_id}"
            )
            raise Declined(f"{refused}: the list of quorum voters cannot be read: {self.quorum.message}", hint)


def _members(cluster: Cluster, deadline: Deadline) -> _Members | None:
    """Return the cluster's members, or None if the cluster does not answer. Raises AccessDenied."""
    if not has_listening_server(cluster):
        return None
    try:
        snapshot = observe_topics(cluster, ALL_REPLICAS, deadline.at_most(_ANSWER_S))
    except Unreachable, DeadlineExceeded:
        return None
    finally:
        deadline.renew()
    try:
        return _Members(snapshot, describe_quorum(cluster, deadline.at_most(_ANSWER_S)))
    except LogctlError as error:
        return _Members(snapshot, error)
    finally:
        deadline.renew()


def checked_removal(plan: Plan, session: Session) -> Plan:
    """Return the plan with its effect on the cluster in the preview. Raises Declined for a node that the cluster
    needs."""
    if all(step.action != UNINSTALL for step in plan.steps):
        return plan
    known = inventory(session.context)[1]
    names = select(known, [step.arguments["node"] for step in plan.steps if step.action == UNINSTALL])
    ids = {int(known[name].node_id or 0) for name in names}
    members = _members(session.cluster, session.deadline)
    if members is not None and plan.cluster_id not in (None, members.snapshot.cluster_id):
        members = None
    is_shrinking = members is not None and bool(members.running - ids)
    if members is None:
        unchecked = (
            f"the cluster did not answer, so the nodes to remove ({', '.join(names)}) may still have replicas or "
            "be quorum voters"
        )
        plan = plan.with_consequences([warning("removal-unchecked", unchecked, machines=list(names))])
    elif is_shrinking:
        unvoted = {step.arguments["node"] for step in plan.steps if step.action == "vote.remove"}
        for name in names:
            members.refuse_needed(known[name], keeps_vote=name not in unvoted)
    else:
        plan = plan._replace(summary=(*plan.summary, "the whole cluster stops; its data stays on the machines"))
    steps = (  # journals of earlier releases have this step as safe
        step._replace(risk=Risk.DISRUPTIVE, arguments={**step.arguments, "checks_cluster": is_shrinking})
        if step.action == UNINSTALL
        else step
        for step in plan.steps
    )
    return plan._replace(steps=tuple(steps))


def refuse_needed_node(cluster: Cluster, host: RemoteHost, deadline: Deadline) -> None:
    """Directly before the removal: the node may have got replicas since the preview. Raises Declined."""
    if members := _members(cluster, deadline):
        members.refuse_needed(host)
