"""The health check `connect`: failed connectors and tasks, and their causes."""

from __future__ import annotations

import re
from collections.abc import Iterator, Sequence
from enum import Enum, auto
from typing import TYPE_CHECKING, Any, Final, cast

from logctl.admin.contexts.session import Session
from logctl.admin.health.causes.evidence import Unexplained
from logctl.admin.health.causes.hooks import HealthReader
from logctl.admin.health.causes.model import Cause, cause, change_remedy, positional, read_remedy, set_aside_remedy
from logctl.admin.health.findings import FindingSeverity, HealthFinding
from logctl.admin.listings.wording import counted
from logctl.admin.nodes.cluster_view import ClusterView
from logctl.services.connect.plugin import CONNECT

if TYPE_CHECKING:
    from logctl.services.connect.admin.failed_record import RecordFailure

_CONNECTORS_SHOWN: Final = 10


class ConnectCode(Enum):
    CONNECTOR_FAILED = auto()


def connector_findings(session: Session, view: ClusterView, *, is_named: bool) -> list[HealthFinding]:
    """Return a finding for each failed connector. Only their settings are read, to mask secrets in the stack traces."""
    from logctl.services.connect.admin.failed_record import record_failure
    from logctl.services.connect.admin.rest import ConnectApi
    from logctl.services.connect.admin.status import read_connectors

    api = ConnectApi(session)
    expanded = api.get("/connectors?expand=status", object)
    names = None  # workers before Apache Kafka 2.3 return only names
    if isinstance(expanded, dict):
        names = [name for name, entry in expanded.items() if _has_failed(entry)]
    failed = [connector for connector in read_connectors(api, names).values() if connector.failures]
    hint = "Connect does not restart failed connectors or tasks: fix the cause, then restart the connector"
    finding = HealthFinding(CONNECT.name, FindingSeverity.WARNING, "", "", hint, code=ConnectCode.CONNECTOR_FAILED)
    return [
        finding._replace(
            subject=f"connector {connector.name}",
            sentence=connector.cause,
            evidence=record_failure(api, connector, len(view.brokers)) if len(failed) <= _CONNECTORS_SHOWN else None,
        )
        for connector in failed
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
    name, failure = finding.name, cast("RecordFailure | None", finding.evidence)
    if failure is not None and not failure.is_passed:
        return _record_cause(finding, failure)
    remedies = [
        change_remedy("restart the failed connectors and tasks", "connector restart", connectors=[name], failed=True),
        read_remedy("describe the connector", ["connector", "describe", *positional(name)]),
    ]
    title = f"Connector {name} has failed"
    return cause(
        "connector-failed", "warning", finding.subject, title, finding.sentence, hint=finding.hint, remedies=remedies
    )


def _record_cause(finding: HealthFinding, failure: RecordFailure) -> Cause:
    """A restart is no remedy here: the task would read the same record again."""
    name, position = finding.name, failure.position
    hint = "a restarted task fails on the same record: set a dead letter topic, or correct the converter"
    remedies, detail = [read_remedy("describe the connector", ["connector", "describe", *positional(name)])], ""
    if position is not None:
        topic, number, offset = position["topic"], position["partition"], position["offset"]
        detail = f"cannot convert {topic}:{number} offset {offset:,}; "
        words = ["record", "consume", "--partition", str(number), "--from", str(offset), "-n", "1", *positional(topic)]
        remedies = [read_remedy("show the record", words, position)]
        if failure.preceding:
            hint += (
                f"; skipping the record would also skip {counted(failure.preceding, 'undelivered record')} before it"
            )
        else:
            hint += "; or skip the record, and then restart the connector"
            target = {"groups": [failure.group], "topic": [f"{topic}:{number}"], "to_offset": offset + 1}
            remedies.append(set_aside_remedy(topic, number, offset))
            remedies.append(change_remedy("skip the record", "group reset", **target))
    dead_letters = f"dlq-{re.sub(r'[^A-Za-z0-9._-]', '-', name)}"[:249]
    settings = {
        "errors.tolerance": "all",
        "errors.deadletterqueue.topic.name": dead_letters,
        "errors.deadletterqueue.topic.replication.factor": str(max(1, min(3, failure.brokers))),
        "errors.deadletterqueue.context.headers.enable": "true",
    }
    label = f"send such records to the dead letter topic {dead_letters}"
    remedies.append(change_remedy(label, "connector set", connector=name, settings=settings))
    title, detail = f"Connector {name} has failed on a record", detail + finding.sentence
    return cause("connector-failed", "warning", finding.subject, title, detail, hint=hint, remedies=remedies)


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


HEALTH_READER: Final = HealthReader(connector_findings, connector_causes)
