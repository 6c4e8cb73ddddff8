"""The health check `registry`: whether the schema registry answers, and accepts writes."""

from __future__ import annotations

from typing import Final

from logctl.admin.contexts.session import Session
from logctl.admin.health.causes.hooks import HealthReader
from logctl.admin.health.causes.services import ServiceCode
from logctl.admin.health.findings import FindingSeverity, HealthFinding
from logctl.admin.nodes.cluster_view import ClusterView
from logctl.services.registry.admin.connection import registry_of
from logctl.services.registry.plugin import REGISTRY

_CONFLICT_HINT: Final = (
    "records with that id are decoded with the last of these schemas; delete the other version permanently, register "
    "its schema again, and restart its producers"
)


def registry_findings(session: Session, view: ClusterView, *, is_named: bool) -> list[HealthFinding]:
    """Return findings for failing writes and for ids given twice. Raises if the registry does not answer."""
    registry = registry_of(session)
    registry.config(None)
    refusal, conflicts = registry.problems()
    problems = [(sentence, _CONFLICT_HINT, ServiceCode.WRONG_DATA) for sentence in conflicts]
    if refusal is not None:
        problems.insert(0, (f"writes fail: {refusal.message}", refusal.hint, ServiceCode.WRITES_FAIL))
    return [
        HealthFinding(REGISTRY.name, FindingSeverity.WARNING, REGISTRY.title, sentence, hint, code=code)
        for sentence, hint, code in problems
    ]


HEALTH_READER: Final = HealthReader(registry_findings)
