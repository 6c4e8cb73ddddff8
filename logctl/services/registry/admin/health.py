"""The health check `registry`: whether the schema registry answers, and accepts writes."""

from __future__ import annotations

from logctl.admin.causes.services import ServiceCode
from logctl.admin.contexts.session import Session
from logctl.admin.nodes.findings import FindingSeverity, HealthFinding
from logctl.admin.nodes.health import ClusterView
from logctl.services.registry.admin.connection import registry_of
from logctl.services.registry.plugin import REGISTRY


def registry_findings(session: Session, view: ClusterView, *, is_named: bool) -> list[HealthFinding]:
    """Return a finding if writes fail. Raises the client's error if the registry does not answer."""
    registry = registry_of(session)
    registry.config(None)
    if (problem := registry.write_problem()) is None:
        return []
    sentence, code = f"writes fail: {problem.message}", ServiceCode.WRITES_FAIL
    return [HealthFinding(REGISTRY.name, FindingSeverity.WARNING, REGISTRY.title, sentence, problem.hint, code=code)]
