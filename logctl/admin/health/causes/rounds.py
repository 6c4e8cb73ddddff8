"""The rounds of `cluster health`: each runs the checks, works out the causes, and decides the outcome."""

from __future__ import annotations

from collections.abc import Sequence

from logctl.admin.contexts.session import Session
from logctl.admin.health.causes.evidence import WAITS, Evidence
from logctl.admin.health.causes.listing import HEALTH, folded, health_item
from logctl.admin.health.causes.model import Cause, is_unchecked, needs_attention
from logctl.admin.health.causes.monitor import CauseMonitor
from logctl.admin.health.causes.services import HealthWithServices, ServiceCode
from logctl.admin.health.findings import HealthThresholds
from logctl.admin.health.monitor import HealthReport
from logctl.admin.listings.listing import ReadOutcome, View
from logctl.admin.nodes.cluster_view import was_cut_short
from logctl.client.deadline import Backoff, Deadline
from logctl.client.reading import one_reading
from logctl.common.collector import collector_paused
from logctl.common.errors import AccessDenied, DeadlineExceeded, LogctlError, Unreachable

_CAUSES_S = 5.0
"""The time for reading the groups after a wait has used up the timeout."""


class HealthRounds:
    """Runs the named checks, or all. Raises UsageError for a check that does not exist."""

    def __init__(self, checks: Sequence[str], limits: HealthThresholds, *, waits: bool, fails_on_warning: bool) -> None:
        self._has_named_checks = bool(checks)
        self._waits = waits
        self._fails_on_warning = fails_on_warning
        self._monitor = HealthWithServices(checks, limits)
        self._causes = CauseMonitor(self._monitor.broker_checks, limits, keeps_rounds=True)

    def look(self, session: Session) -> View:
        """Read a round. The view's `observed` is the round's evidence."""
        report, causes = self._read(session)
        outcome, unread = self._outcome(report, causes), _unread(report, self._causes.evidence)
        denied = {found.check: found.obstacle for found in report.findings if found.missing_right and found.obstacle}
        errors = denied if self._has_named_checks else {} if self._waits else unread
        if self._fails_on_warning and (evidence := self._causes.evidence):  # a missing right may hide a warning
            errors = unread = {**unread, **denied, **evidence.unread}
            causes = [
                {**cause, "unchecked_since_ms": evidence.now_ms} if cause["kind"] == "not-permitted" else cause
                for cause in causes
            ]
        item = health_item(report, self._monitor.checks, causes, self._causes.observed_ms)
        self._note_first_round(session)
        view = HEALTH.view([item], errors if outcome == "ok" else {}, cluster_id=report.view.cluster_id)
        shown = view if self._has_named_checks else folded(view, report.findings)
        return shown._replace(outcome=outcome, reported_errors=unread, observed=self._causes.evidence)

    def _read(self, session: Session) -> tuple[HealthReport, list[Cause]]:
        repeats = self._waits or session.watched
        with collector_paused(unless=repeats), one_reading(session.cluster, unless=repeats):
            report = _until_healthy(self._monitor, session) if self._waits else self._monitor.look(session)
            if self._waits and session.deadline.left_s < _CAUSES_S and not session.deadline.cancelled:
                session = session.until(Deadline(_CAUSES_S))
            return report, self._causes.causes(session, report)

    def _note_first_round(self, session: Session) -> None:
        """Print what is unknown in a single run without an earlier round, if a group lags."""
        store, evidence = self._causes.store, self._causes.evidence
        is_alone = store and (store.failure or not self._causes.observed_ms)
        if store and is_alone and evidence and evidence.backlogs and not session.watched:
            session.front_end.note(
                f"{store.failure or 'no earlier run is stored'}, so the waits of groups come from timestamps and "
                "recent commits; earlier warnings and topics that have gone silent are unknown"
            )

    def _outcome(self, report: HealthReport, causes: Sequence[Cause]) -> ReadOutcome:
        """Return the outcome. Unread data has its own exit code, and so does not count as a warning."""
        if self._waits and not _is_settled(report):
            return "pending"
        has_warning = any(needs_attention(cause) and not is_unchecked(cause) for cause in causes)
        return "failed" if report.verdict != "healthy" or (self._fails_on_warning and has_warning) else "ok"


def _unread(report: HealthReport, evidence: Evidence | None) -> dict[str, LogctlError]:
    """Return the checks and the data that could not be read for another reason than a missing right. A group that
    may be late counts only with --fail-on, as a late group does."""
    checks = {finding.check: finding.obstacle for finding in report.findings if finding.serious and finding.obstacle}
    others = evidence.unread.items() if evidence else ()
    return checks | {name: error for name, error in others if name != WAITS and not isinstance(error, AccessDenied)}


def _is_settled(report: HealthReport) -> bool:
    """Return whether the cluster is healthy and none of its services is still starting."""
    return report.verdict == "healthy" and all(finding.code is not ServiceCode.STARTING for finding in report.findings)


def _until_healthy(monitor: HealthWithServices, session: Session) -> HealthReport:
    """Repeat the checks until the cluster is healthy or time is up, also while the cluster is unreachable."""
    backoff = Backoff()
    report: HealthReport | None = None
    with session.front_end.progress() as show:
        while True:
            try:
                newest = monitor.look(session)
                is_conclusive = report is None or not was_cut_short(newest.view, report.view, session.deadline)
                if is_conclusive or newest.verdict == "healthy":
                    report = newest
            except Unreachable, DeadlineExceeded:
                if report is None and session.deadline.expired:
                    raise
            if report is not None and (_is_settled(report) or session.deadline.expired):
                return report
            awaited = f"health problems to clear ({len(report.findings)} found)" if report else "the cluster to respond"
            show(f"waiting for {awaited}, {session.deadline.left_s:.0f} s left")
            backoff.pause(session.deadline)
