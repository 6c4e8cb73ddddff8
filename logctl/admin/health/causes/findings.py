"""Causes that restate the findings of one health check, with a remedy where there is one."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from pathlib import PurePath
from typing import Final

from logctl.admin.health.causes.disk_remedies import uncompactable_topics
from logctl.admin.health.causes.evidence import (
    PARTITION_FAULTS,
    Evidence,
    Unexplained,
    by_check,
    effects_of,
    extent_of,
    finding_text,
    partitions_text,
    severity_of,
    topics_text,
)
from logctl.admin.health.causes.model import Cause, Remedy, brokers_text, cause, change_remedy, read_remedy
from logctl.admin.health.causes.settings import size_setting
from logctl.admin.health.findings import HealthFinding
from logctl.admin.health.partition_checks import SpareCode, wanted_factors
from logctl.admin.listings.units import duration_text, rate_text
from logctl.admin.listings.wording import counted, join_names, with_noun
from logctl.admin.nodes.cluster_view import ClusterView, missing
from logctl.common.advice import Command
from logctl.common.errors import AccessDenied, LogctlError, Unreachable

_TITLES: Final = {
    "damaged-logs": "A log has damaged records",
    "differing-settings": "Brokers have different settings",
    "group-coordinators": "Some groups have no coordinator",
    "lagging-quorum": "Observers lag behind the metadata quorum",
    "mixed-builds": "Nodes run different builds",
    "offline-log-dirs": "A log directory accepts no writes",
    "rack-spread": "Replicas use fewer racks than possible",
    "slow-log-dirs": "A slow disk delays writes",
    "stray-folders": "Records were dropped from a log",
    "stuck-moves": "A reassignment is stuck",
    "unequal-replicas": "Partitions have unequal replica counts",
}
_LATE: Final = (
    "a broker that has just started catches up by itself; "
    "if replicas stay out of sync, check their broker's log, disk and network"
)
_UNREAD_MS: Final = 90_000
_FEW: Final = 4
_NAMED: Final = 10
_REPLICATION: Final = ("offline-partitions", "under-min-isr", "under-replicated", "at-min-isr")


def throttle_causes(evidence: Evidence, unexplained: Unexplained) -> Iterator[Cause]:
    found = unexplained.take_check("forgotten-throttles")
    if found:
        throttles = evidence.view.throttles
        rate = "replicas marked as throttled, no rate" if throttles.slowest is None else rate_text(throttles.slowest)
        brokers = "all brokers" if throttles.every_broker else brokers_text(throttles.brokers)
        where = counted(len(throttles.topics), "topic") if throttles.topics else brokers
        yield cause(
            "throttle-left",
            severity_of(found),
            "cluster",
            "A replication throttle is left over",
            f"a throttle ({rate}) is set on {where}, but no reassignment is running",
            hint="remove the replication throttle: it slows later reassignments and the recovery of lagging brokers",
            effects=effects_of(found),
            remedies=[change_remedy("remove the throttles", "reassign throttle clear", everything=True)],
        )


def single_replica_causes(evidence: Evidence, unexplained: Unexplained) -> Iterator[Cause]:
    if found := unexplained.take_check("single-replicas"):
        yield cause(
            "other",
            severity_of(found),
            "cluster",
            f"{counted(len(found), 'topic')} with one replica",
            f"the cluster's default is {evidence.view.default_factor} replicas; topics: {topics_text(found)}",
            hint="add replicas: the records of these topics are lost with the disk of one broker",
            remedies=[_add_replicas(evidence.view)],
            variant="single-replicas",
            extent=len(found),
        )


def spare_replica_causes(evidence: Evidence, unexplained: Unexplained) -> Iterator[Cause]:
    """Yield a warning for the replicated topics that cannot lose a broker. One replica may be meant, and is a note."""
    if found := unexplained.take(lambda finding: finding.code is SpareCode.ALL_NEEDED):
        topics = with_noun("topic", [finding.name for finding in found], _NAMED)
        first = evidence.view.topics[found[0].name].with_moves(evidence.view.moves)
        yield cause(
            "other",
            "warning",
            "cluster",
            f"{counted(len(found), 'topic')} cannot lose a broker",
            f"one stopped broker blocks writes with acks=all to {topics}",
            hint="keep min.insync.replicas below the replication factor: lower the setting, or add replicas"
            + (f"; {Command('cluster health no-spare-replica')} lists all topics" if len(found) > _NAMED else ""),
            remedies=[
                change_remedy(
                    f"lower the setting of {first.name}",
                    "config set",
                    topic=[first.name],
                    settings={"min.insync.replicas": str(first.replication_factor - 1)},
                )
            ],
            variant="no-spare-replica",
            extent=len(found),
        )


def certificate_causes(evidence: Evidence, unexplained: Unexplained) -> Iterator[Cause]:
    found = unexplained.take_check("expiring-certificates")
    if found:
        days = evidence.view.certificate_days
        left_ms = max(0, int(min(days.values()) * 24)) * 3_600_000
        yield cause(
            "certificate-expiring",
            severity_of(found),
            "cluster",
            f"Certificate expires in {duration_text(left_ms) if left_ms else 'under 1 h'}",
            f"clients will refuse TLS connections to {brokers_text(days)}",
            hint=found[0].hint,
            effects=effects_of(found),
            remedies=[read_remedy("renew the certificates", _renewal(evidence))],
        )


def _renewal(evidence: Evidence) -> list[str]:
    """Return the command that renews the certificates. Those of local nodes lie beside their log directories."""
    if evidence.machines:
        return ["node", "renew-certificates"]
    folder = next((str(PurePath(node.log_dir).with_name("tls")) for node in evidence.local.values()), "DIR")
    return ["tls", "init", "--replace", "--dir", folder]


def compaction_causes(evidence: Evidence, unexplained: Unexplained) -> Iterator[Cause]:
    found = unexplained.take_check("uncompacted-logs")
    if found:
        failed = evidence.view.uncompacted
        topics = sorted({name.partition(" ")[0].rpartition("-")[0] for name in failed})
        retried = sorted(set(topics) - uncompactable_topics(evidence))
        yield cause(
            "uncompacted-log",
            severity_of(found),
            f"topic {topics[0]}" if len(topics) == 1 else "cluster",
            f"Cannot compact {join_names(topics, 2)}",
            f"compaction failed in {counted(len(failed), 'log')}: {next(iter(failed.values()))}",
            hint=found[0].hint if retried else "free space on the full disk first: compaction needs room for a segment",
            effects=effects_of(found),
            remedies=[change_remedy("retry the compaction", "compact trigger", topics=retried)] if retried else [],
            extent=len(failed),
        )


def permission_causes(unexplained: Unexplained) -> Iterator[Cause]:
    found = unexplained.take(lambda finding: bool(finding.missing_right))
    if found:
        checks = by_check(found)
        yield cause(
            "not-permitted",
            "info",
            "cluster",
            f"{counted(len(checks), 'health check')} not permitted",
            f"missing permissions: {', '.join(sorted({finding.missing_right for finding in found}))}",
            hint=f"ask an administrator for the missing ACLs ({Command('acl grant')}); until then the health checks "
            "that need them are skipped",
            effects=[_needed_right(denied) for denied in checks.values()],
        )


def _needed_right(denied: Sequence[HealthFinding]) -> str:
    """Say which right a check needs, and for which topics if it has judged the others."""
    topics = [finding.name for finding in denied if finding.subject.startswith("topic ")]
    purpose = f" to judge {with_noun('topic', topics)}" if topics else ""
    return f"health check '{denied[0].check}' needs {denied[0].missing_right}{purpose}"


def unread_causes(evidence: Evidence, down: set[int]) -> Iterator[Cause]:
    """Yield a cause for each kind of data that could not be read: a note if a missing right or a broker that is down
    explains the failure or the data was read a short time ago, and otherwise a warning."""
    is_brief = evidence.all_read_ms is not None and evidence.now_ms - evidence.all_read_ms < _UNREAD_MS
    for name, error in evidence.unread.items():
        is_denied = isinstance(error, AccessDenied)
        advice = "ask an administrator for the missing ACLs" if is_denied else "try again with a longer --timeout"
        yield cause(
            "not-permitted" if is_denied else "other",
            "info" if is_denied or down or is_brief else "warning",
            "cluster",
            f"Not all {name} were checked",
            error.message,
            hint=_stall_hint(evidence.view, error) or error.hint or advice,
            variant=f"unread {name}",
        ) | {"unchecked_since_ms": None if is_denied else evidence.all_read_ms or evidence.now_ms}


def _stall_hint(view: ClusterView, error: LogctlError) -> str:
    """Return the likely cause of a connection error during a stall, whose own hint would blame TLS or the port."""
    for stall in view.storage_faults.stalls:
        if isinstance(error, Unreachable) and stall.node_id in view.brokers and not stall.is_on_probation:
            return f"broker {stall.node_id} closes its connections while its disk is stalled; check again afterwards"
    return ""


def other_causes(evidence: Evidence, unexplained: Unexplained) -> Iterator[Cause]:
    """Every serious finding that is left, merged by check."""
    skipped = unexplained.take(lambda finding: finding.serious and finding.obstacle is not None)
    replication = unexplained.take_check(*_REPLICATION)
    failed_dirs = unexplained.take_check("offline-log-dirs")
    if failed_dirs:
        yield _of_check(evidence, failed_dirs, replication)
    elif replication and (blocked := _blocked_by_moves(evidence.view, replication)):
        yield _blocking_move(evidence.view, replication, blocked)
    elif replication:
        yield _replication(evidence.view, replication)
    for check, found in by_check(unexplained.take(lambda finding: finding.serious)).items():
        yield from _by_remedy(evidence, found) if check == "damaged-logs" else [_of_check(evidence, found)]
    if skipped:
        title = f"{counted(len(by_check(skipped)), 'health check')} could not run"
        detail = skipped[0].obstacle.message if skipped[0].obstacle else ""
        hint, effects = skipped[0].hint, effects_of(skipped)
        yield cause("other", "warning", "cluster", title, detail, hint=hint, effects=effects, variant="skipped")


def _by_remedy(evidence: Evidence, found: Sequence[HealthFinding]) -> Iterator[Cause]:
    """One cause for each hint, for a check whose hints apply only to their own subjects."""
    by_hint: dict[str, list[HealthFinding]] = {}
    for finding in found:
        by_hint.setdefault(finding.hint, []).append(finding)
    for alike in by_hint.values():
        yield _of_check(evidence, alike) | {"name": f"other {alike[0].check} {alike[0].subject}"}


def _blocked_by_moves(view: ClusterView, found: Sequence[HealthFinding]) -> list[str]:
    """The partitions below min.insync.replicas, if they lack only replicas that a move is adding."""
    if any(finding.check in ("offline-partitions", "under-replicated") for finding in found):
        return []
    return [
        f"{name}:{entry.number}"
        for name, minimum in sorted(view.min_isr.items())
        for entry in view.topics[name].partitions
        if (name, entry.number) in view.moves and len(entry.isr) < min(minimum, len(entry.replicas))
    ]


def _blocking_move(view: ClusterView, found: Sequence[HealthFinding], blocked: list[str]) -> Cause:
    faster = [_raise_throttle(view.throttles.slowest)] if view.throttles.slowest else []
    return cause(
        "other",
        severity_of(found),
        "cluster",
        f"Reassignment blocks {counted(len(blocked), 'partition')}",
        f"writes with acks=all fail until the reassigned replicas are in sync; topics: {topics_text(found)}",
        hint="let the reassignment finish: the replicas that it adds raise the required number of in-sync replicas "
        "(up to min.insync.replicas) before they have caught up",
        effects=effects_of(found),
        remedies=[*faster, change_remedy("cancel the reassignment", "reassign cancel", partitions=blocked)],
        variant="blocking move",
        extent=len(blocked),
    )


def _raise_throttle(bytes_per_s: int) -> Remedy:
    return change_remedy("raise the throttle", "reassign throttle set", rate=size_setting(4 * bytes_per_s))


def _replication(view: ClusterView, found: Sequence[HealthFinding]) -> Cause:
    """Replicas that are out of sync although their brokers run."""
    checks = by_check(found)
    worst = next(checks[check] for check in _REPLICATION if check in checks)
    partitions = (entry for topic in view.topics.values() for entry in topic.partitions)
    lagging = {broker for entry in partitions for broker in missing(entry)} & view.brokers.keys()
    flag, hint = (
        ("--offline", _no_leader_hint()) if worst[0].check == "offline-partitions" else ("--under-replicated", _LATE)
    )
    return cause(
        "other",
        severity_of(found),
        "cluster",
        partitions_text(worst),
        (f"replicas on {brokers_text(lagging)} are out of sync: " if lagging else "") + topics_text(worst),
        hint=hint,
        effects=map(finding_text, found) if len(found) <= _FEW else effects_of(found),
        remedies=[read_remedy("list the partitions", ["partition", "list", flag])],
        variant="replication",
        extent=extent_of(found),
    )


def _of_check(evidence: Evidence, found: Sequence[HealthFinding], effects: Sequence[HealthFinding] = ()) -> Cause:
    first = found[0]
    is_per_topic = first.check in PARTITION_FAULTS
    return cause(
        "other",
        severity_of([*found, *effects]),
        first.subject if len(found) == 1 else "cluster",
        partitions_text(found) if is_per_topic else _TITLES.get(first.check, f"Health check {first.check} failed"),
        topics_text(found) if is_per_topic else finding_text(first),
        hint=first.hint,
        effects=effects_of([*found[1:], *effects]) if not is_per_topic else (),
        remedies=_remedies(evidence.view, first),
        extent=extent_of(found),
    ) | {"name": f"other {first.check}"}


def _remedies(view: ClusterView, finding: HealthFinding) -> list[Remedy]:
    if finding.check == "stuck-moves":
        status = read_remedy("show the reassignments", ["reassign", "status"])
        written = sum(move.rest.bytes_per_s for move in view.move_progress.moves) if view.move_progress else 0
        faster = [_raise_throttle(max(view.throttles.slowest, written // 2))] if view.throttles.slowest else []
        cancel = change_remedy("cancel the reassignments", "reassign cancel")
        return [status, *faster, cancel]
    if finding.check == "rack-spread":
        return [change_remedy("spread the replicas over the racks", "reassign execute", repair_racks=True)]
    if finding.check == "differing-settings":
        first, second, *_ = (str(brokers[0]) for brokers in view.differing_settings[0].brokers.values())
        return [read_remedy("compare the brokers' settings", ["config", "diff", "--broker", first, "--broker", second])]
    if finding.check == "slow-log-dirs":
        return [read_remedy("list the log directories", ["logdir", "list"])]
    if finding.check == "mixed-builds":
        return [read_remedy("list the nodes' builds", ["node", "list", "-o", "wide"])]
    if finding.check == "unequal-replicas":
        factor = {finding.name: str(view.topics[finding.name].most_replicas)}
        return [change_remedy(f"add replicas to {finding.name}", "reassign execute", replication_factor=factor)]
    if finding.check == "internal-topics":
        return [_add_replicas(view)]
    return []


def _add_replicas(view: ClusterView) -> Remedy:
    """Return the one remedy for all topics with too few replicas. Topics that had one replica need leaders too."""
    factors = {name: str(factor) for name, factor in wanted_factors(view).items()}
    leaders = {"leaders": True} if factors.keys() - view.factors.keys() else {}
    label = f"add replicas to {join_names(list(factors), 3)}"
    return change_remedy(label, "reassign execute", replication_factor=factors, **leaders)


def _no_leader_hint() -> str:
    return (
        "no replica catches up without a leader: restore the last in-sync replica, or accept lost records with "
        f"{Command('partition elect --unclean --all')}"
    )
