"""What clients and the metadata quorum lose while nodes restart, and after nodes or voters leave.

An outage that a restart would cause is a warning of the planner (`nodes/rolling.py`).
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator
from typing import Final

from logctl.admin.changes.consequence import Consequence, Severity, note, notes_only, warning
from logctl.admin.changes.operation import Plan
from logctl.admin.changes.snapshot import SnapshotRequest, observe, topics_of
from logctl.admin.contexts.session import Session
from logctl.admin.listings.wording import counted, join_names
from logctl.admin.nodes.voters import QUORUM, tolerance
from logctl.admin.topics.min_isr import UNREADABLE, min_isr_for_checks
from logctl.client.admin.configs import Entity, describe_each

_RESTARTS: Final = ("restart.node", "service.restart", "engine.switch", "program.replace")
_DEPARTURES: Final = ("node.stop", "unit.disable", "broker.forget")
_DEFAULT_FACTOR: Final = "default.replication.factor"


@notes_only
def restart_consequences(plan: Plan, session: Session) -> Iterator[Consequence]:
    """Yield, for each running broker that restarts, the partitions that get another leader, and those whose writes
    stop if a second broker fails meanwhile."""
    nodes = [int(step.arguments["node_id"]) for step in plan.steps if step.action in _RESTARTS]
    if not nodes:
        return
    cluster = session.cluster
    topics, _ = topics_of(cluster, cluster.refresh(session.deadline, None))
    minimum = min_isr_for_checks(cluster, topics, session.deadline)
    led, exposed = Counter[int | None](), Counter[int]()
    for name, topic in topics.items():
        for partition in topic.partitions:
            led[partition.leader] += len(partition.isr) > 1
            if minimum.get(name, UNREADABLE) != UNREADABLE and len(partition.isr) - 1 == minimum[name]:
                exposed.update(partition.isr)
    for node in dict.fromkeys(nodes):
        parts = [f"hands over the leadership of {counted(led[node], 'partition')}"] if led[node] else []
        if exposed[node]:
            parts.append(f"meanwhile a second failure can stop the writes to {counted(exposed[node], 'partition')}")
        if parts:
            fields = {"node": node, "leaders_moved": led[node], "partitions_without_reserve": exposed[node]}
            yield Consequence("node-restarts", Severity.NOTE, "; ".join(parts), fields, label=f"Node {node}")


def departure_consequences(plan: Plan, session: Session) -> Iterator[Consequence]:
    """Yield the brokers that stay, and whether they are enough for new topics."""
    leaving = {int(step.arguments["node_id"]) for step in plan.steps if step.action in _DEPARTURES}
    staying = sorted(session.cluster.refresh(session.deadline, ()).brokers.keys() - leaving) if leaving else []
    if not staying:
        return
    broker = Entity("broker", str(staying[0]))
    configs = describe_each(session.cluster, [broker], session.deadline, [_DEFAULT_FACTOR]).answers.get(broker, ())
    factor = next((int(config.value) for config in configs if config.value and config.value.isdecimal()), None)
    message = f"the cluster is left with {counted(len(staying), 'running broker')} ({join_names(staying, 10)})"
    if factor is not None and factor > len(staying):
        message += f": with {_DEFAULT_FACTOR}={factor}, a new topic is refused unless it asks for fewer replicas"
        yield warning("brokers-left", message, f"lower {_DEFAULT_FACTOR}, or add a broker", brokers=staying)
    else:
        yield note("brokers-left", message, brokers=staying)


def voter_consequences(plan: Plan, session: Session) -> Iterator[Consequence]:
    """Yield the voters afterwards and how many of them may fail, and the election that the leader's removal causes."""
    steps = [step for step in plan.steps if step.action in ("voter.add", "vote.add", "voter.remove")]
    quorum = observe(session, SnapshotRequest(resources=(QUORUM,))).states.get(QUORUM) if steps else None
    if not quorum:
        return
    alive = {int(node): bool(voter["alive"]) for node, voter in quorum["voters"].items()}
    for step in steps:
        if step.action != "voter.remove":
            alive[int(step.arguments["node_id"])] = True
        else:
            alive.pop(int(step.arguments["node_id"]), None)
    voters, down = sorted(alive), sorted(node for node, is_alive in alive.items() if not is_alive)
    reserve = max(0, (len(voters) - 1) // 2 - len(down))
    message = f"the metadata quorum then has {counted(len(voters), 'voter')} ({join_names(voters, 10)})"
    if down:
        message += f"; with {join_names(down, 10)} down or behind, {reserve or 'no'} more may fail"
    elif not tolerance(len(voters)):
        message += f", of which {reserve} may fail"
    severity = Severity.WARNING if down and not reserve else Severity.NOTE
    yield Consequence("quorum-tolerance", severity, message, {"voters": voters, "down": down, "may_fail": reserve})
    if (leader := quorum["leader"]) is not None and leader not in alive:
        message = f"node {leader} is the active controller: metadata cannot change until another voter is elected"
        yield note("controller-changes", message, node=leader)
