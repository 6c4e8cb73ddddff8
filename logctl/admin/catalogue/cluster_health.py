"""Check the health of a cluster."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from enum import StrEnum
from typing import TYPE_CHECKING, Annotated, Any, TypedDict

from logctl.admin.catalogue.read_registry import ItemFact, Poll, Repeat, SnapshotFact, read
from logctl.admin.changes.arguments import Argument
from logctl.admin.health.causes.listing import HEALTH, Health, cause_summary, health_item, repeats_finding
from logctl.admin.health.causes.model import SERVICE_KINDS, Cause
from logctl.common.errors import UsageError
from logctl.common.unused_options import warn_of_unused

if TYPE_CHECKING:
    from logctl.admin.contexts.session import Session
    from logctl.admin.nodes.cluster_view import ClusterView


class HealthFacts(TypedDict):
    check: Annotated[str, "name of the check in `logctl cluster health`"]
    severity: Annotated[str, "severity of the finding: critical, warning or info"]
    subject: str
    sentence: str
    hint: str
    offered: Annotated[bool, "false if the finding only says that the cluster does not offer the check"]
    has_cause: Annotated[bool, "whether the finding is a fault that `causes` reports under its root cause"]


def _health_facts(view: ClusterView) -> Sequence[Mapping[str, Any]]:
    """A check that is not permitted is a warning here, so that no condition passes on a check that did not run."""
    from logctl.admin.health.checks import judge
    from logctl.admin.health.findings import FindingSeverity
    from logctl.admin.health.monitor import HealthReport

    judged = list(judge(view))
    findings = [found._replace(severity=FindingSeverity.WARNING) if found.missing_right else found for found in judged]
    entries = health_item(HealthReport(view, findings), [])["findings"]
    return [
        {**entry, "offered": not finding.is_not_offered, "has_cause": finding.serious}
        for entry, finding in zip(entries, judged, strict=True)
    ]


def _causes_of_brokers(item: Mapping[str, Any]) -> list[Cause]:
    """A service that is down must not stop a playbook that checks the causes before it changes brokers."""
    return [cause for cause in item["causes"] if cause["kind"] not in SERVICE_KINDS]


class KnownCauseFacts(Cause):
    summary: Annotated[str, "the title and the detail in one line"]
    repeats_finding: Annotated[bool, "whether a finding of the fact `health` says the same"]


def _known_causes(item: Health) -> list[KnownCauseFacts]:
    from logctl.admin.health.checks import CHECKS

    findings = [finding for finding in item["findings"] if finding["check"] in CHECKS]
    return [
        {**cause, "summary": cause_summary(cause), "repeats_finding": repeats_finding(cause, findings)}
        for cause in _causes_of_brokers(item)
    ]


class FailLevel(StrEnum):
    WARNING = "warning"


@read(
    HEALTH,
    example="--wait --timeout 2m\n--without rack=b\n--watch 30s --max-silence orders=10m --notify env:CHAT_URL",
    watch=Repeat(),
    all_contexts=True,
    fact=[
        SnapshotFact("health", HealthFacts, None, _health_facts),
        ItemFact("causes", Cause, _causes_of_brokers),
        ItemFact("known_causes", KnownCauseFacts, _known_causes, may_be_partial=True),
    ],
)
def health(
    session: Session,
    checks: Annotated[tuple[str, ...], Argument("Names of the health checks to run. Default: all.", "CHECK")] = (),
    *,
    without: Annotated[
        tuple[str, ...],
        Argument("Tell only whether these nodes, or the brokers of this rack, can stop now.", "ID|rack=NAME"),
    ] = (),
    wait: Annotated[
        bool, Argument("Repeat the checks until the cluster is healthy, or the nodes can stop, or --timeout expires.")
    ] = False,
    full: Annotated[
        int,
        Argument(
            "Disk usage in percent at which a volume counts as nearly full. From 85 up, a volume with ample room for "
            "the cluster's data is only noted.",
            "PERCENT",
        ),
    ] = 85,
    transaction_age: Annotated[
        str, Argument("Report transactions that block read_committed consumers and are at least this old.", "DURATION")
    ] = "5m",
    max_silence: Annotated[
        tuple[str, ...],
        Argument(
            "Report stopped producers: warn if this topic, or a topic that matches this pattern, has had no write for "
            "so long, as in orders=10m.",
            "TOPIC=DURATION",
        ),
    ] = (),
    fail_on: Annotated[
        FailLevel | None, Argument("Also exit with code 1 for any problem that is not muted, such as a stalled group.")
    ] = None,
) -> Poll:
    """Check the health of the cluster: partitions, replicas, controller, quorum, brokers, volumes, moves, transactions.

    Problems are grouped by root cause, such as a broker that is down, with commands that help to fix each cause. To
    list every problem, add -o wide or name the checks.

    Details:
    Use --watch to estimate when a volume will be full. Each run builds on the earlier runs on this machine, so a late
    group stays a warning until it has caught up. Groups and uneven brokers change the exit code only with --fail-on.
    The checks `registry` and `connect` run if the cluster has such a service, `sql` if it has SQL definitions, `mirror`
    if it is the target of a mirror, and `tier` if it has tiered storage.

    Exits with 0 if the cluster is healthy, 1 if it is degraded or critical, and 4 if you lack the ACLs for a check that
    you named (with --fail-on, for any check) or the consumer groups could not be read. With --wait, exits with 6 if the
    cluster does not become healthy in time.

    --without makes the check that precedes a restart, and needs no access to the machines. It exits with 0 if the nodes
    can stop together, 1 if they cannot, and 4 if topics, settings or the quorum could not be seen. With --wait it exits
    with 6 at the timeout, and with 1 at once if the replicas, settings or voters never allow the stop.
    """
    from logctl.admin.health.causes.rounds import HealthRounds
    from logctl.admin.health.causes.silent_topics import silence_limits
    from logctl.admin.health.findings import HealthThresholds
    from logctl.common.durations import parse_duration_s

    if without:
        from logctl.admin.health.without import StopCheck

        if checks or max_silence or fail_on:
            other = "named checks" if checks else "--max-silence" if max_silence else "--fail-on"
            raise UsageError(f"--without cannot be combined with {other}", "run health once for each question")
        given = {"--full": full != 85, "--transaction-age": transaction_age != "5m"}
        warn_of_unused(session.front_end.warn, "with --without", given)
        return StopCheck(without, waits=wait).look
    if not 0 < full <= 100:
        raise UsageError(f"--full {full}: expected a percentage from 1 to 100")
    if fail_on and session.watched:
        raise UsageError("--fail-on sets the exit code of a single run", "leave out --watch or --fail-on")
    if checks and max_silence:
        raise UsageError("--max-silence cannot be combined with named checks", "leave out the checks' names")
    if checks and "open-transactions" not in checks:
        given = {"--transaction-age": transaction_age != "5m"}
        warn_of_unused(session.front_end.warn, "without the check open-transactions", given)
    limits = HealthThresholds(
        full_share=full / 100,
        transaction_ms=round(parse_duration_s(transaction_age) * 1000),
        max_silence_ms=silence_limits(max_silence),
    )
    return HealthRounds(checks, limits, waits=wait, fails_on_warning=fail_on is not None).look
