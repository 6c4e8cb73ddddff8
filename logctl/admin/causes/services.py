"""Health checks of the cluster's schema registry, Connect cluster, SQL service, mirrors and remote storage.

These checks are not among `nodes.checks.CHECKS`, so no gate of a change or playbook depends on a service. A service is
checked only if its address is known, or if it ran on this machine for the cluster and has died, has failed to
start or reports a problem. Continuous queries are checked if the cluster lists the topic of their definitions,
mirrors if it lists their state topics, and remote storage if it lists the metadata topic or a broker has a store.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from typing import TYPE_CHECKING, Any, Final

from logctl.admin.causes.evidence import Unexplained
from logctl.admin.causes.model import Cause, Level, cause, change_remedy, read_remedy
from logctl.admin.causes.tier import TIER_CHECK, has_tier, tier_findings
from logctl.admin.changes.snapshot import topics_of
from logctl.admin.contexts.service_kinds import CONNECT, REGISTRY, LocalServiceDown, ServiceKind
from logctl.admin.contexts.services import find_service, service_of
from logctl.admin.listings.cells import counted
from logctl.admin.nodes.checks import CHECKS, HealthFinding, HealthThresholds, Severity
from logctl.admin.nodes.health import look
from logctl.admin.nodes.health_monitor import HealthMonitor, HealthReport
from logctl.admin.nodes.reuse import Reuse
from logctl.admin.wording import NEEDS_RIGHT
from logctl.client.deadline import Deadline
from logctl.client.routing import Cluster
from logctl.common.errors import AccessDenied, Cancelled, LogctlError, UsageError
from logctl.services.mirror.admin.health import MIRROR_CHECK, mirror_findings
from logctl.services.mirror.model.names import mirror_names
from logctl.services.sql.admin.health import SQL_CHECK, query_findings
from logctl.services.sql.model.definitions import DEFINITIONS_TOPIC

if TYPE_CHECKING:
    from logctl.local.services import LocalService
    from logctl.services.connect.admin.status import Connector

_SQL: Final = ServiceKind(SQL_CHECK, "SQL service", prefix="", example_url="")
"""The service has no address: it reports through a topic."""
_MIRROR: Final = ServiceKind(MIRROR_CHECK, "mirror service", prefix="", example_url="")
_TIER: Final = ServiceKind(TIER_CHECK, "remote storage", prefix="", example_url="")
SERVICE_CHECKS: Final = {
    "registry": REGISTRY, "connect": CONNECT, SQL_CHECK: _SQL, MIRROR_CHECK: _MIRROR, TIER_CHECK: _TIER,
}  # fmt: skip
_PATIENCE_S: Final = 5.0
_LEAST_S: Final = 2.0
"""A service gets this long even if the brokers have used up the time."""
_CONNECTOR: Final = "connector "
_LOCAL: Final = "service "
_HAS_PROBLEM: Final = " has a problem: "
_NO_WRITES: Final = "writes fail: "
_CONNECTORS_SHOWN: Final = 10


class HealthWithServices:
    """Makes the named checks of brokers and services, or all. Raises UsageError for a check that does not exist."""

    def __init__(self, names: Sequence[str], limits: HealthThresholds, reuse: Reuse | None = None) -> None:
        for name in names:
            if name not in CHECKS and name not in SERVICE_CHECKS:
                valid = ", ".join((*CHECKS, *SERVICE_CHECKS))
                raise UsageError(f"there is no health check {name!r}", f"valid checks: {valid}")
        self._named = list(dict.fromkeys(names))
        self.broker_checks = [name for name in self._named or CHECKS if name in CHECKS]
        self._monitor = HealthMonitor(self.broker_checks, limits, reuse=reuse)
        self.checks = self._named or self.broker_checks
        """The checks that ran in the last round."""

    def look(self, cluster: Cluster, deadline: Deadline) -> HealthReport:
        """Raises when no broker can be reached, and NoService for a named check whose service is not known."""
        if self.broker_checks:
            report = self._monitor.look(cluster, deadline)
        else:
            report = HealthReport(look(cluster, deadline, ()), [])
        findings, ran = list(report.findings), []
        for name in (name for name in self._named or SERVICE_CHECKS if name in SERVICE_CHECKS):
            share = deadline.at_most(_PATIENCE_S) if deadline.left_s >= _LEAST_S else Deadline(_LEAST_S)
            if name == SQL_CHECK:
                found = _sql_findings(cluster, report, share, is_named=bool(self._named))
            elif name == MIRROR_CHECK:
                found = _mirror_findings(cluster, report, share, is_named=bool(self._named))
            elif name == TIER_CHECK:
                found = _tier_findings(cluster, report, share, is_named=bool(self._named))
            else:
                found = _findings(cluster, SERVICE_CHECKS[name], share)
            if found is not None:
                findings += found
                ran.append(name)
            elif self._named:
                service_of(cluster, SERVICE_CHECKS[name], share)
        self.checks = self._named or [*self.broker_checks, *ran]
        return report._replace(findings=sorted(findings, key=lambda finding: list(Severity).index(finding.severity)))


def _findings(cluster: Cluster, kind: ServiceKind, deadline: Deadline) -> list[HealthFinding] | None:
    """None: the cluster has no such service. The fault of a local service is reported even if another answers."""
    local = _local_findings(cluster, kind)
    try:
        found = _check(cluster, kind, deadline)
    except LocalServiceDown as error:
        return local or [HealthFinding(kind.name, Severity.WARNING, kind.title, error.message, error.hint)]
    return (local or None) if found is None else local + found


def _sql_findings(
    cluster: Cluster, report: HealthReport, deadline: Deadline, *, is_named: bool
) -> list[HealthFinding] | None:
    """None: the cluster has no definitions that the user may read. Finding that out costs no request."""
    has_definitions = is_named or DEFINITIONS_TOPIC in report.view.topics
    local = _local_findings(cluster, _SQL)
    found = query_findings(cluster, deadline, is_named=is_named) if has_definitions else None
    return (local or None) if found is None else local + found


def _mirror_findings(
    cluster: Cluster, report: HealthReport, deadline: Deadline, *, is_named: bool
) -> list[HealthFinding] | None:
    """None: no mirror copies to the cluster. Finding that out costs no request, unless the check is named."""
    topics = [topic.name for topic in cluster.refresh(deadline, None).topics] if is_named else report.view.topics
    names, local = mirror_names(topics), _local_findings(cluster, _MIRROR)
    if not (names or local or is_named):
        return None
    return local + mirror_findings(cluster, names, deadline, is_named=is_named)


def _tier_findings(
    cluster: Cluster, report: HealthReport, deadline: Deadline, *, is_named: bool
) -> list[HealthFinding] | None:
    """None: the cluster has no tiered storage. Finding that out costs no request, unless the check is named."""
    if not is_named and not has_tier(report.view):
        return None
    topics = topics_of(cluster, cluster.refresh(deadline, None))[0] if is_named else report.view.topics
    return tier_findings(cluster, topics, deadline, is_named=is_named)


def _check(cluster: Cluster, kind: ServiceKind, deadline: Deadline) -> list[HealthFinding] | None:
    try:
        if find_service(cluster, kind, deadline) is None:
            return None
        if kind is CONNECT:
            return [_failure(connector) for connector in _failed_connectors(cluster, deadline)]
        from logctl.services.registry.admin.client import registry_of

        registry = registry_of(cluster, deadline)
        registry.config(None)
        if (problem := registry.write_problem()) is None:
            return []
        return [HealthFinding(kind.name, Severity.WARNING, kind.title, _NO_WRITES + problem.message, problem.hint)]
    except (Cancelled, LocalServiceDown):
        raise
    except AccessDenied as error:
        sentence = f"the {kind.title} health check is not permitted: {error.message}"
        right = f"a login for the {kind.title}"
        return [HealthFinding(kind.name, Severity.INFO, kind.title, sentence, NEEDS_RIGHT + right, 0, error, right)]
    except LogctlError as error:
        obstacle = error if isinstance(error, UsageError) else None
        sentence = f"the {kind.title} health check could not run: {error.message}" if obstacle else error.message
        return [HealthFinding(kind.name, Severity.WARNING, kind.title, sentence, error.hint, obstacle=obstacle)]


def _local_findings(cluster: Cluster, kind: ServiceKind) -> list[HealthFinding]:
    from logctl.local.services import all_services

    return [
        HealthFinding(kind.name, Severity.WARNING, _LOCAL + service.name, *_local_fault(service))
        for service in all_services()
        if service.kind == kind.name
        and (service.problem or not service.is_running)
        and service.cluster_id is not None
        and service.cluster_id == cluster.cluster_id
    ]


def _local_fault(service: LocalService) -> tuple[str, str]:
    """The message and the hint."""
    from logctl.admin.contexts.local_services import restart_hint

    subject = f"the local service {service.name}"
    forget = f"remove the service from this machine's service list with `logctl service stop {service.name}`"
    if service.state == "died":
        return f"the local service named {service.name} has died", restart_hint(service)
    if service.state == "failed":
        message = f"the local service named {service.name} has failed to start: {service.problem}"
        return message, f"{service.advice}, or {forget}"
    return f"{subject}{_HAS_PROBLEM}{service.problem}", service.advice or ""


def _failed_connectors(cluster: Cluster, deadline: Deadline) -> list[Connector]:
    """Settings are read only of failed connectors, to mask their secrets in the stack traces."""
    from logctl.services.connect.admin.rest import ConnectApi
    from logctl.services.connect.admin.status import read_connectors

    api = ConnectApi(cluster, deadline)
    expanded = api.get("/connectors?expand=status", object)
    names = None  # workers before Apache Kafka 2.3 return only names
    if isinstance(expanded, dict):
        names = [name for name, entry in expanded.items() if _has_failed(entry)]
    return [connector for connector in read_connectors(api, names).values() if connector.failures]


def _has_failed(entry: Any) -> bool:
    status = (entry.get("status") if isinstance(entry, dict) else None) or {}
    instances = (status.get("connector") or {}, *(status.get("tasks") or ()))
    return any(instance.get("state") == "FAILED" for instance in instances)


def _failure(connector: Connector) -> HealthFinding:
    hint = "Connect does not restart failed connectors or tasks: fix the cause, then restart the connector"
    return HealthFinding(CONNECT.name, Severity.WARNING, _CONNECTOR + connector.name, connector.cause, hint)


def service_causes(unexplained: Unexplained) -> Iterator[Cause]:
    """Pure."""
    failed = unexplained.take(lambda finding: finding.check == CONNECT.name and finding.subject.startswith(_CONNECTOR))
    if len(failed) > _CONNECTORS_SHOWN:
        yield _many_connectors(failed)
    else:
        yield from map(_connector_cause, failed)
    for finding in unexplained.take(_is_of_service):
        yield _service_cause(finding, SERVICE_CHECKS[finding.check])


def _is_of_service(finding: HealthFinding) -> bool:
    """The counts of a query's late and unreadable records are information, and have no cause."""
    return finding.check in SERVICE_CHECKS and (finding.serious or finding.obstacle is not None)


def _connector_cause(finding: HealthFinding) -> Cause:
    name = finding.subject.removeprefix(_CONNECTOR)
    remedies = [
        change_remedy("restart the failed connectors and tasks", "connector restart", connectors=[name], failed=True),
        read_remedy("describe the connector", ["connector", "describe", *(["--"] if name[0] == "-" else []), name]),
    ]
    title = f"Connector {name} has failed"
    return cause(
        "connector-failed", "warning", finding.subject, title, finding.sentence, hint=finding.hint, remedies=remedies
    )


def _many_connectors(failed: Sequence[HealthFinding]) -> Cause:
    effects = [f"{finding.subject}: {finding.sentence}" for finding in failed]
    return cause(
        "connector-failed",
        "warning",
        CONNECT.title,
        f"{counted(len(failed), 'connector')} have failed",
        effects[0],
        hint=failed[0].hint,
        effects=effects[1:],
        remedies=[
            change_remedy("restart the failed connectors and tasks", "connector restart", failed=True),
            read_remedy("list the connectors", ["connector", "list"]),
        ],
    )


def _service_cause(finding: HealthFinding, kind: ServiceKind) -> Cause:
    if finding.obstacle is not None:
        level: Level = "warning" if finding.serious else "info"
        title, error = f"The {kind.title} was not checked", finding.obstacle
        return cause("service-unchecked", level, finding.subject, title, error.message, hint=error.hint)
    remedy = read_remedy("list this machine's logctl services", ["service", "list"])
    if finding.subject.startswith(_LOCAL):
        remedy = read_remedy(
            f"show the log of {finding.subject}", ["service", "logs", finding.subject.removeprefix(_LOCAL)]
        )
    has_problem = finding.sentence.startswith(f"the local {finding.subject}{_HAS_PROBLEM}")
    cannot_write = finding.sentence.startswith(_NO_WRITES)
    state = "refuses writes" if cannot_write else "has a problem" if has_problem else "does not answer"
    title = f"The {kind.title} {state}"
    if kind in (_SQL, _MIRROR) and finding.subject.startswith(_LOCAL):  # another instance may do the work
        instance = f"{kind.title[0].upper()}{kind.title[1:]} instance {finding.subject.removeprefix(_LOCAL)}"
        title = f"{instance} {state if has_problem else 'is down'}"
    return cause(
        "service-problem" if has_problem or cannot_write else "service-down",
        "warning",
        finding.subject,
        title,
        finding.sentence,
        hint=finding.hint,
        remedies=[remedy],
    )
