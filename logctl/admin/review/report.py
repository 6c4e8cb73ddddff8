"""Runs a review, and decides its outcome."""

from __future__ import annotations

from collections.abc import Sequence

from logctl.admin.contexts.session import Session
from logctl.admin.listings.listing import View
from logctl.admin.review.checks import CHECKS, gaps_of, judge, known
from logctl.admin.review.findings import is_problem
from logctl.admin.review.listing import REVIEW, review_lines
from logctl.admin.review.reading import read_facts
from logctl.client.connection.link import NotOffered
from logctl.common.errors import AccessDenied, OperationFailed


def review_view(session: Session, names: Sequence[str] = (), *, fails_on_warning: bool = False) -> View:
    """Return the findings of the named checks, or of all. A missing right is an error only for a named check or with
    `fails_on_warning`, and what the cluster does not offer never is. Raises UsageError for an unknown check."""
    checks = known(names)
    facts = read_facts(session, {part for name in checks for part in CHECKS[name].parts})
    findings = judge(facts, checks)
    gaps = {part: facts.gaps[part] for name in checks for part in gaps_of(facts, name)}
    for found in findings:
        if found["unchecked"] and "rule" in found["fields"]:
            gaps[found["fields"]["rule"]] = OperationFailed(found["detail"], found["hint"])
    excused = (NotOffered,) if names or fails_on_warning else (NotOffered, AccessDenied)
    distinct = {error.message: part for part, error in reversed(gaps.items()) if not isinstance(error, excused)}
    errors = {part: gaps[part] for part in distinct.values()}
    has_failed = fails_on_warning and any(map(is_problem, findings))
    view = REVIEW.view(findings, {} if has_failed else errors, cluster_id=facts.view.cluster_id, checks=checks)
    return view._replace(
        outcome="failed" if has_failed else "ok",
        reported_errors=errors,
        lines=review_lines(findings, len(checks), in_full=bool(names)),
    )
