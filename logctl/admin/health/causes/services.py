"""Health checks of the cluster's services and of its remote storage, and the causes that all services share.

These checks are not among `nodes.checks.CHECKS`, so no gate of a change or playbook depends on a service. An HTTP
service is checked if its address is known; the check of another service decides for itself, from the view of the
cluster. A service that ran on this machine for the cluster is reported if it has died, has failed to start or has a
problem.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence
from enum import Enum, auto
from typing import TYPE_CHECKING, Final

from logctl.admin.contexts.service_kinds import KINDS, LocalServiceDown
from logctl.admin.contexts.services import find_service, service_of
from logctl.admin.contexts.session import Session
from logctl.admin.health.causes.evidence import Unexplained
from logctl.admin.health.causes.hooks import HealthReader
from logctl.admin.health.causes.model import Cause, Level, cause, read_remedy
from logctl.admin.health.checks import CHECKS
from logctl.admin.health.findings import FindingSeverity, HealthFinding, HealthThresholds, not_permitted
from logctl.admin.health.monitor import HealthMonitor, HealthReport
from logctl.admin.nodes.cluster_view import ClusterView, look
from logctl.admin.nodes.reuse import Reuse
from logctl.admin.plugins import ServiceCheck, ServiceKind, declaration, plugins
from logctl.client.deadline import Deadline, now_ms
from logctl.client.routing import Cluster
from logctl.common.errors import AccessDenied, Cancelled, LogctlError, UsageError

if TYPE_CHECKING:
    from logctl.local.services import LocalService

_TIER: Final = ServiceCheck("tier", "remote storage", "logctl.admin.health.causes.tier")
SERVICE_CHECKS: Final = {check.name: check for check in (*(plugin.check for plugin in plugins()), _TIER) if check}
_PATIENCE_S: Final = 5.0
_LEAST_S: Final = 2.0
"""A service gets this long even if the brokers have used up the time."""
START_MS: Final = 120_000
"""A service that takes longer to start is reported."""


class ServiceCode(Enum):
    """The codes that the findings of all services share. A service whose finding has no code does not answer."""

    LOCAL_DOWN = auto()
    LOCAL_PROBLEM = auto()
    WRITES_FAIL = auto()
    WRONG_DATA = auto()
    STARTING = auto()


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

    def look(self, session: Session) -> HealthReport:
        """Raises when no broker can be reached, and NoService for a named check whose service is not known."""
        cluster, deadline = session.cluster, session.deadline
        if self.broker_checks:
            report = self._monitor.look(cluster, deadline)
        else:
            report = HealthReport(look(cluster, deadline, ()), [])
        findings, ran = list(report.findings), []
        for name in (name for name in self._named or SERVICE_CHECKS if name in SERVICE_CHECKS):
            share = deadline.at_most(_PATIENCE_S) if deadline.left_s >= _LEAST_S else Deadline(_LEAST_S)
            found = _findings(SERVICE_CHECKS[name], session.until(share), report.view, is_named=bool(self._named))
            if found is not None:
                findings += _allowing_for_start(found, cluster, SERVICE_CHECKS[name])
                ran.append(name)
            elif self._named and name in KINDS:
                service_of(session.until(share), KINDS[name])
        self.checks = self._named or [*self.broker_checks, *ran]
        return report._replace(
            findings=sorted(findings, key=lambda finding: list(FindingSeverity).index(finding.severity))
        )


def _findings(
    check: ServiceCheck, session: Session, view: ClusterView, *, is_named: bool
) -> list[HealthFinding] | None:
    """Return the findings of the check, or None if the cluster has no such service. The fault of a local service is
    reported even if another instance answers."""
    local = _local_findings(session.cluster, check)

    def read() -> list[HealthFinding] | None:
        return declaration(check.module, HealthReader).findings(session, view, is_named=is_named)

    try:
        findings = _http_findings(session, KINDS[check.name], read) if check.name in KINDS else read()
    except LocalServiceDown as error:
        return local or [HealthFinding(check.name, FindingSeverity.WARNING, check.title, error.message, error.hint)]
    return (local or None) if findings is None else local + findings


def _allowing_for_start(findings: list[HealthFinding], cluster: Cluster, check: ServiceCheck) -> list[HealthFinding]:
    """Turn the finding that a service does not answer into a note while a local instance is starting."""
    from logctl.local.services import all_services

    is_starting = bool(findings) and any(
        (service.kind, service.state, service.cluster_id) == (check.name, "starting", cluster.cluster_id)
        and not service.problem
        and now_ms() - service.started_ms < START_MS
        for service in all_services()
    )
    return [
        starting_finding(check.name, check.title)
        if is_starting and (finding.subject, finding.code, finding.obstacle) == (check.title, None, None)
        else finding
        for finding in findings
    ]


def starting_finding(check: str, subject: str) -> HealthFinding:
    return HealthFinding(check, FindingSeverity.INFO, subject, "the service is starting", code=ServiceCode.STARTING)


def _http_findings(
    session: Session, kind: ServiceKind, read: Callable[[], list[HealthFinding] | None]
) -> list[HealthFinding] | None:
    """Call `read` if the service's address is known, and turn its errors into findings."""
    try:
        return None if find_service(session, kind) is None else read()
    except Cancelled, LocalServiceDown:
        raise
    except AccessDenied as error:
        title = f"the {kind.title}"
        return [not_permitted(kind.name, kind.title, f"{title} health check", error, f"a login for {title}")]
    except LogctlError as error:
        obstacle = error if isinstance(error, UsageError) else None
        sentence = f"the {kind.title} health check could not run: {error.message}" if obstacle else error.message
        return [HealthFinding(kind.name, FindingSeverity.WARNING, kind.title, sentence, error.hint, obstacle=obstacle)]


def _local_findings(cluster: Cluster, check: ServiceCheck) -> list[HealthFinding]:
    from logctl.local.services import all_services

    return [
        _local_finding(service)
        for service in all_services()
        if service.kind == check.name
        and (service.problem or not service.is_running)
        and service.cluster_id is not None
        and service.cluster_id == cluster.cluster_id
    ]


def _local_finding(service: LocalService) -> HealthFinding:
    from logctl.admin.contexts.local_services import restart_hint

    subject, code = f"service {service.name}", ServiceCode.LOCAL_DOWN
    forget = f"remove the service from this machine's service list with `logctl service stop {service.name}`"
    if service.state == "died":
        sentence, hint = f"the local service named {service.name} has died", restart_hint(service)
    elif service.state == "failed":
        sentence = f"the local service named {service.name} has failed to start: {service.problem}"
        hint = f"{service.advice}, or {forget}"
    else:
        sentence, hint = f"the local {subject} has a problem: {service.problem}", service.advice or ""
        code = ServiceCode.LOCAL_PROBLEM
    return HealthFinding(service.kind, FindingSeverity.WARNING, subject, sentence, hint, code=code)


def service_causes(unexplained: Unexplained) -> Iterator[Cause]:
    """Yield the causes that the checks work out themselves, then a cause for each other finding of a service. Pure."""
    for check in SERVICE_CHECKS.values():
        has_findings = any(finding.check == check.name for finding in unexplained.findings)
        if has_findings and (causes := declaration(check.module, HealthReader).causes):
            yield from causes(unexplained)
    for finding in unexplained.take(_is_of_service):
        yield _service_cause(finding, SERVICE_CHECKS[finding.check])


def is_service_silent(findings: Sequence[HealthFinding], kind: str) -> bool:
    """Return whether the service whose check reports causes of this kind is down or does not answer."""
    checks = {check.name for check in SERVICE_CHECKS.values() if kind in check.cause_kinds}
    codes = (None, ServiceCode.LOCAL_DOWN)
    return any(finding.check in checks and finding.serious and finding.code in codes for finding in findings)


def _is_of_service(finding: HealthFinding) -> bool:
    """The counts of a query's late and unreadable records are information, and have no cause."""
    return finding.check in SERVICE_CHECKS and (finding.serious or finding.obstacle is not None)


def _service_cause(finding: HealthFinding, check: ServiceCheck) -> Cause:
    if finding.obstacle is not None:
        level: Level = "warning" if finding.serious else "info"
        title, error = f"The {check.title} was not checked", finding.obstacle
        return cause("service-unchecked", level, finding.subject, title, error.message, hint=error.hint)
    remedy = read_remedy("list this machine's logctl services", ["service", "list"])
    has_problem, cannot_write = finding.code is ServiceCode.LOCAL_PROBLEM, finding.code is ServiceCode.WRITES_FAIL
    is_local = has_problem or finding.code is ServiceCode.LOCAL_DOWN
    if is_local:
        remedy = read_remedy(f"show the log of {finding.subject}", ["service", "logs", finding.name])
    has_problem = has_problem or finding.code is ServiceCode.WRONG_DATA
    state = "refuses writes" if cannot_write else "has a problem" if has_problem else "does not answer"
    title = f"The {check.title} {state}"
    if check.name not in KINDS and is_local:  # another instance may do the work
        instance = f"{check.title[0].upper()}{check.title[1:]} instance {finding.name}"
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
