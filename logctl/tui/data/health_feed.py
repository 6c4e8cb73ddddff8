"""The health of the shown cluster as `cluster health --watch` reports it, but from shared samples of the groups."""

from __future__ import annotations

from logctl.admin.contexts.session import Session
from logctl.admin.health.causes.evidence import Evidence
from logctl.admin.health.causes.listing import health_item
from logctl.admin.health.causes.monitor import CauseMonitor
from logctl.admin.health.causes.services import HealthWithServices
from logctl.admin.health.causes.shared_samples import SharedSampler
from logctl.admin.health.findings import HealthThresholds
from logctl.tui.data.collect import Item


class HealthFeed:
    def __init__(self, sampler: SharedSampler) -> None:
        self._health = HealthWithServices((), HealthThresholds())
        self._causes = CauseMonitor(self._health.broker_checks, sampler=sampler)

    def read(self, session: Session) -> tuple[Item, Evidence]:
        """Return the cluster's row, and the data behind its causes."""
        report = self._health.look(session)
        causes = self._causes.causes(session, report)
        assert self._causes.evidence is not None
        return health_item(report, self._health.checks, causes), self._causes.evidence
