"""The health check `connect`: failed connectors and tasks, and their causes."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from enum import Enum, auto
from typing import Any, Final

from logctl.admin.causes.evidence import Unexplained
from logctl.admin.causes.model import Cause, cause, change_remedy, positional, read_remedy
from logctl.admin.contexts.session import Session
from logctl.admin.nodes.findings import HealthFinding, Severity
from logctl.admin.nodes.health import ClusterView
from logctl.admin.wording import counted
from logctl.services.connect.plugin import CONNECT

_CONNECTORS_SHOWN: Final = 10


class ConnectCode(Enum):
    CONNECTOR_FAILED = auto()


def connector_findings(session: Session, view: ClusterView, *, is_named: bool) -> list[HealthFinding]:
    """Return a finding for each failed connector. Only their settings are read, to mask secrets in the stack traces."""
    from logctl.services.connect.admin.rest import ConnectApi
    from logctl.services.connect.admin.status import read_connectors

    api = ConnectApi(session)
    expanded = api.get("/connectors?expand=status", object)
    names = None  # workers before Apache Kafka 2.3 return only names
    if isinstance(expanded, dict):
        names = [name for name, entry in expanded.items() if _has_failed(entry)]
    hint = "Connect does not restart failed connectors or tasks: fix the cause, then restart the connector"
    code = ConnectCode.CONNECTOR_FAILED
    return [
        HealthFinding(CONNECT.name, Severity.WARNING, f"connector {connector.name}", connector.cause, hint, code=code)
        for connector in read_connectors(api, names).values()
        if connector.failures
    ]


def _has_failed(entry: Any) -> bool:
    status = (entry.get("status") if isinstance(entry, dict) else None) or {}
    instances = (status.get("connector") or {}, *(status.get("tasks") or ()))
    return any(instance.get("state") == "FAILED" for instance in instances)


def connector_causes(unexplained: Unexplained) -> Iterator[Cause]:
    """Yield a cause for each failed connector, or one cause for many. Pure."""
    failed = unexplained.take(lambda finding: finding.code is ConnectCode.CONNECTOR_FAILED)
    if len(failed) > _CONNECTORS_SHOWN:
        yield _many_connectors(failed)
    else:
        yield from map(_connector_cause, failed)


def _connector_cause(finding: HealthFinding) -> Cause:
    name = finding.name
    remedies = [
        change_remedy("restart the failed connectors and tasks", "connector restart", connectors=[name], failed=True),
        read_remedy("describe the connector", ["connector", "describe", *positional(name)]),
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
