"""Brokers that are down, stalled disks, and a metadata quorum at risk."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator, Sequence
from typing import Final, NamedTuple

from logctl.admin.health.causes.evidence import (
    PARTITION_FAULTS,
    Evidence,
    Unexplained,
    effects_of,
    outside_recovered_quorum,
    severity_of,
)
from logctl.admin.health.causes.model import (
    Cause,
    Remedy,
    brokers_text,
    cause,
    change_remedy,
    read_remedy,
    start_remedy,
)
from logctl.admin.health.findings import FindingSeverity, HealthFinding
from logctl.admin.listings.wording import counted, join_names
from logctl.admin.nodes.cluster_view import ClusterView, missing, unanswered
from logctl.admin.nodes.damage import LogDirFault
from logctl.client.connection.cluster_identity import OtherCluster
from logctl.client.connection.dial import AdvertisedUnreachable
from logctl.common.advice import Command
from logctl.common.errors import AccessDenied, LogctlError
from logctl.security.route import TunnelDown

_NOT_EFFECTS: Final = ("quorum-voters", "no-preferred-leader")


class _Damage(NamedTuple):
    """By broker that is down: its topics, and its partitions that lack a replica or a leader. As in the checks, a
    partition can count as both. `lagging`: the topics that also have a running replica out of sync, which no broker
    that is down explains."""

    topics: dict[int, set[str]]
    under_replicated: Counter[int]
    offline: Counter[int]
    lagging: set[str]


def down_brokers(view: ClusterView) -> set[int]:
    """The brokers that are fenced, hold replicas without being listed, or are listed and do not answer."""
    holding = set[int]().union(*{entry.replicas for topic in view.topics.values() for entry in topic.partitions})
    silent = {broker for broker, error in view.silent.items() if unanswered(error)}
    return ((holding | view.fenced) - view.brokers.keys() - {-1}) | silent


def broker_causes(evidence: Evidence, down: set[int], unexplained: Unexplained) -> Iterator[Cause]:
    """One cause for each broker that is down. A finding about a topic is an effect of each of its brokers."""
    if not down:
        return
    if errors := _advertised_errors(evidence.view):
        yield _no_route(evidence.view, errors, unexplained)
        down = down - evidence.view.brokers.keys()
    view, damage = evidence.view, _damage(evidence.view, down)
    held = set().union(*damage.topics.values()) - damage.lagging
    of_topics = _take_of_topics(unexplained, held)
    shared = unexplained.take(lambda finding: _follows_from_outage(finding, view, down))
    lost_quorum = any(map(_is_quorum_loss, unexplained.findings))
    for broker in sorted(down):
        own = _take_own(unexplained, broker)
        found = [finding for finding in of_topics if finding.name in damage.topics[broker]] + own + shared
        shared = []
        if found or evidence.complete:
            yield _broker_down(evidence, broker, down, damage, found, lost_quorum)


def stall_causes(evidence: Evidence, unexplained: Unexplained) -> Iterator[Cause]:
    """Yield a cause for each node with a stalled disk, unless its broker is down and has a cause already."""
    for stall in evidence.view.storage_faults.stalls:
        if found := _take_own(unexplained, stall.node_id, ("node",)):
            damage = _damage(evidence.view, {stall.node_id})
            found += _take_of_topics(unexplained, damage.topics[stall.node_id] - damage.lagging)
            yield cause(
                "other",
                severity_of(found),
                f"node {stall.node_id}",
                f"Node {stall.node_id} {'had' if stall.is_on_probation else 'has'} a stalled disk",
                stall.sentence,
                hint=stall.hint,
                effects=effects_of([finding for finding in found if finding.sentence != stall.sentence]),
                variant="stalled disk",
            )


def _take_of_topics(unexplained: Unexplained, topics: set[str]) -> list[HealthFinding]:
    return unexplained.take(lambda finding: _is_about_replicas(finding) and finding.name in topics)


def _advertised_errors(view: ClusterView) -> list[LogctlError]:
    """Return each broker's error if no advertised address can be reached, although a broker has given this view."""
    errors: list[LogctlError] = [
        error for _, error in sorted(view.silent.items()) if isinstance(error, AdvertisedUnreachable)
    ]
    return errors if len(errors) == len(view.brokers) else []


def _no_route(view: ClusterView, errors: Sequence[LogctlError], unexplained: Unexplained) -> Cause:
    """Return the one cause for all checks that failed for want of a route to the brokers."""
    subjects = {f"broker {broker}" for broker in view.brokers}
    unexplained.take(
        lambda finding: (
            finding.subject in subjects
            or finding.check == "group-coordinators"
            or (finding.obstacle is not None and unanswered(finding.obstacle))
        )
    )
    return cause(
        "broker-down",
        "critical",
        "cluster",
        "No advertised address is reachable from here",
        f"the bootstrap address answers and lists {counted(len(errors), 'running broker')}, which cannot be checked",
        hint=errors[0].hint,
        effects=[error.message for error in errors],
        variant="route",
    )


def _take_own(unexplained: Unexplained, node_id: int, nouns: Sequence[str] = ("broker", "node")) -> list[HealthFinding]:
    subjects = [f"{noun} {node_id}" for noun in nouns]
    return unexplained.take(lambda finding: finding.subject in subjects and finding.check not in _NOT_EFFECTS)


def _damage(view: ClusterView, down: set[int]) -> _Damage:
    damage = _Damage({broker: set() for broker in down}, Counter(), Counter(), set())
    for name, topic in view.topics.items():
        for entry in topic.partitions:
            gone = down.intersection(entry.replicas)
            is_offline = entry.leader is None or entry.leader in down
            for broker in gone:
                damage.topics[broker].add(name)
                damage.offline[broker] += is_offline
                damage.under_replicated[broker] += not is_offline or len(entry.isr) < len(entry.replicas)
            if len(entry.isr) < len(entry.replicas) and not (gone and is_offline):
                move = view.moves.get((name, entry.number))
                if not down.issuperset(missing(entry, move.adding if move else ())):
                    damage.lagging.add(name)
    return damage


def _is_about_replicas(finding: HealthFinding) -> bool:
    return finding.check == "group-coordinators" or finding.check in PARTITION_FAULTS.keys() - {"internal-topics"}


def _follows_from_outage(finding: HealthFinding, view: ClusterView, down: set[int]) -> bool:
    """A check that got no answer, or a reassignment whose target or whose only sources are down."""
    if finding.obstacle is not None:
        return finding.serious and finding.subject == "cluster" and not isinstance(finding.obstacle, AccessDenied)
    if finding.check != "stuck-moves" or not finding.serious:
        return False
    topic, _, number = finding.name.rpartition("-")
    move = view.moves[topic, int(number)]
    sources = set(move.replicas) - set(move.adding)
    return not down.isdisjoint(move.adding) or bool(sources and sources <= down)


def _is_quorum_loss(finding: HealthFinding) -> bool:
    return finding.check == "controller" and finding.severity is FindingSeverity.CRITICAL


def _broker_down(
    evidence: Evidence, broker: int, down: set[int], damage: _Damage, found: Sequence[HealthFinding], lost_quorum: bool
) -> Cause:
    view = evidence.view
    total, offline = len(view.brokers.keys() | down), damage.offline[broker]
    detail = f"{counted(damage.under_replicated[broker], 'partition')} under-replicated, "
    state = "offline" if down.isdisjoint(view.brokers) else "unreachable"  # a silent broker may still serve others
    detail += f"{offline:,} {state}" if offline else "none offline"
    if offline and not damage.under_replicated[broker]:
        detail = f"{counted(offline, 'partition')} {state}"
    refusing = sum(finding.partitions for finding in found if finding.check == "under-min-isr")
    if refusing and not offline:
        detail = (
            f"{counted(refusing, 'partition')} refusing writes, {damage.under_replicated[broker]:,} under-replicated"
        )
    if not damage.topics[broker]:
        detail = f"broker {broker} holds no replicas"
    if error := _route_error(evidence, broker):
        leaders = sum(entry.leader == broker for topic in view.topics.values() for entry in topic.partitions)
        detail = f"{error.message}; the cluster lists the broker as running, with {counted(leaders, 'leader')}"
    if stall := view.storage_faults.stall_of(broker):
        detail = f"{stall.sentence}; {detail}"
    elif (fault := evidence.faults.get(broker)) and fault.full_volume:
        detail = f"{fault.full_volume}; {detail}"
    elif _log_dir_fault(view, broker):
        detail = f"a log directory is offline; {detail}"
    return cause(
        "broker-down",
        "critical" if offline or lost_quorum else severity_of(found, "warning"),
        f"broker {broker}",
        f"Broker {broker} {_state(evidence, broker)} ({total - len(down)} of {total} up)",
        detail,
        hint=_start_hint(evidence, broker),
        effects=effects_of([finding for finding in found if finding.check != "missing-brokers"]),
        remedies=_start_remedies(evidence, broker, down) + _drain_remedies(evidence, broker, down, damage),
        since_ms=_last_fetch_ms(view, broker),
        extent=1 + offline + refusing,
    )


def _route_error(evidence: Evidence, broker: int) -> LogctlError | None:
    """Return the error of a listed broker that this machine never reached, unless the broker has a known fault."""
    node, error = evidence.local.get(broker), evidence.view.silent.get(broker)
    if evidence.view.storage_faults.stall_of(broker):
        return None
    may_run = node is None or (node.is_running and node.state == "running" and broker not in evidence.suspended)
    return error if may_run and isinstance(error, AdvertisedUnreachable | TunnelDown) else None


def _log_dir_fault(view: ClusterView, broker: int) -> LogDirFault | None:
    return next((fault for fault in view.storage_faults.log_dirs if fault.broker == broker and not fault.is_full), None)


def _state(evidence: Evidence, broker: int) -> str:
    node = evidence.local.get(broker)
    if broker in evidence.suspended:
        return "is suspended"
    if evidence.view.storage_faults.stall_of(broker):
        return "has a stalled disk"
    if broker in evidence.view.storage_faults.running_fenced:
        return "is fenced"
    if _route_error(evidence, broker):
        return "does not answer"
    if node is not None and node.is_running:
        return {"starting": "is starting", "stopping": "is stopping"}.get(node.state, "is not serving")
    return "does not answer" if node is None and broker in evidence.view.brokers else "is down"


def _fenced_hint(evidence: Evidence, node_id: int) -> str:
    if node_id in outside_recovered_quorum(evidence.view):
        return (
            "the node runs, but does not follow this recovered quorum. If the node was recovered with another "
            "--survivor, the node belongs to a second cluster with the same id: stop all nodes, and run "
            f"{Command('cluster quorum-recover --config FILE --survivor NODE')} with the same NODE on every machine. "
            "Otherwise read the node's log"
        )
    return "the node runs, but the controller has fenced its broker: read the node's log for the reason"


def _start_hint(evidence: Evidence, node_id: int) -> str:
    if isinstance(error := evidence.view.silent.get(node_id), OtherCluster):
        return error.with_hint()
    node = evidence.local.get(node_id)
    if node is not None and node_id in evidence.suspended:
        return f"process {node.pid} is suspended (SIGSTOP): resume the process with `kill -CONT {node.pid}`"
    if fault := evidence.view.storage_faults.stall_of(node_id) or _log_dir_fault(evidence.view, node_id):
        return fault.hint
    if node is None and node_id in evidence.view.storage_faults.running_fenced:
        return _fenced_hint(evidence, node_id)
    if node_id in evidence.faults:
        return evidence.faults[node_id].hint
    if (error := _route_error(evidence, node_id)) and node_id not in evidence.machines:
        return error.hint
    if node is not None:
        not_joined = f"the node's process {node.pid} runs, but has not joined the cluster"
        action = not_joined if node.is_running else "start the node"
        return f"{action}; the node's log file is {node.diary}" if node.diary else action
    if node_id in evidence.emptied:
        return evidence.lost_majority or (
            f"the node's log directory {evidence.emptied[node_id].log_dir} is missing or empty: mount its volume; "
            "if the data is lost for good, start the node with an empty log directory, and it copies its replicas again"
        )
    if node_id in evidence.machines:
        return (
            f"read the node's log with {Command(t'node logs {node_id}')}, then run {Command(t'node start {node_id}')}"
        )
    if node_id in evidence.view.brokers:
        return f"check that the broker runs, and that {evidence.view.brokers[node_id].address} is reachable"
    if evidence.view.refused_commands:
        return "if a vendor hosts the cluster, check its status page or ask its support; otherwise start the broker"
    return (
        "start the node on its machine, or remove it permanently with "
        f"{Command(t'node decommission {node_id} --drain')}"
    )


def _startable(evidence: Evidence, node_id: int) -> bool:
    return node_id in evidence.local and (node_id in evidence.suspended or not evidence.local[node_id].is_running)


def _start_remedies(evidence: Evidence, broker: int, down: set[int]) -> list[Remedy]:
    if evidence.view.storage_faults.stall_of(broker):
        return []
    if broker in evidence.emptied and not evidence.lost_majority:
        start = start_remedy(f"start broker {broker} with an empty log directory", [broker])
        if not evidence.emptied[broker].is_running:
            return [start]
        label = f"if the log directory is lost for good, first stop broker {broker}"
        return [read_remedy(label, ["node", "stop", str(broker)]), start]
    if not _startable(evidence, broker):
        if broker not in evidence.machines:
            return []
        log = read_remedy(f"show the log of node {broker}", ["node", "logs", str(broker)])
        return [log] if broker in evidence.view.brokers else [log, start_remedy(f"start broker {broker}", [broker])]
    verb = "resume" if broker in evidence.suspended else "start"
    remedies = [start_remedy(f"{verb} broker {broker}", [broker])]
    every = [node_id for node_id in sorted(down) if _startable(evidence, node_id)]
    if len(every) > 1:
        remedies.insert(0, start_remedy(f"start {brokers_text(every)}", every))
    return remedies


def _drain_remedies(evidence: Evidence, broker: int, down: set[int], damage: _Damage) -> list[Remedy]:
    """Only where each partition has a leader to copy from and a running broker to move to."""
    view = evidence.view
    factor = max((view.topics[name].with_moves(view.moves).most_replicas for name in damage.topics[broker]), default=0)
    if damage.offline[broker] or not 0 < factor <= len(view.brokers.keys() - down) or broker in view.brokers:
        return []
    return [change_remedy(f"move broker {broker}'s replicas to other brokers", "reassign execute", drain=[str(broker)])]


def _last_fetch_ms(view: ClusterView, broker: int) -> int | None:
    replicas = (*view.quorum.voters, *view.quorum.observers) if view.quorum else ()
    return max((entry.fetched_ms for entry in replicas if entry.node_id == broker and entry.fetched_ms), default=None)


def quorum_causes(evidence: Evidence, unexplained: Unexplained) -> Iterator[Cause]:
    """The faults of the quorum that are more than a broker that is down."""
    quorum = evidence.view.quorum
    voters = {f"node {voter.node_id}": voter.node_id for voter in quorum.voters} if quorum else {}
    leaderless = unexplained.take(_is_quorum_loss)
    late = unexplained.take(lambda finding: finding.check == "lagging-quorum" and finding.subject in voters)
    layout = unexplained.take(lambda finding: finding.check == "quorum-voters" and _is_fault(finding))
    found = [*leaderless, *late, *layout]
    if not found:
        return
    late_ids = [voters[finding.subject] for finding in late]
    if leaderless and "quorum" in evidence.view.unseen and unanswered(evidence.view.unseen["quorum"]):
        title = "The controller does not answer"
        detail = "no controller is active, or the brokers still pass requests to a controller that hangs"
    elif leaderless:
        title = "No active controller"
        detail = "leader elections and metadata changes stop until a majority of the quorum's voters runs"
    elif late:
        title = f"Quorum at risk: {'voter' if len(late) == 1 else 'voters'} {join_names(late_ids)} behind"
        behind = "1 voter is" if len(late) == 1 else f"{len(late)} voters are"
        detail = f"metadata changes need {len(voters) // 2 + 1} of {len(voters)} voters in sync; {behind} behind"
    else:
        title, detail = "Quorum at risk", layout[0].sentence
    dead = [node_id for node_id in (evidence.local if leaderless else late_ids) if _startable(evidence, node_id)]
    remedies = [start_remedy(f"start node{'s' if len(dead) > 1 else ''} {join_names(dead, 5)}", dead)] if dead else []
    yield cause(
        "quorum-at-risk",
        severity_of(found),
        "cluster",
        title,
        detail,
        hint=found[0].hint,
        effects=effects_of(found),
        remedies=[*remedies, *([] if leaderless else [read_remedy("show the quorum", ["cluster", "quorum"])])],
        extent=len(found),
    )


def _is_fault(finding: HealthFinding) -> bool:
    return finding.serious and finding.obstacle is None
