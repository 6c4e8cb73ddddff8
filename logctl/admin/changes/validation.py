"""Has the cluster check a plan's steps without carrying them out."""

from __future__ import annotations

from logctl.admin.changes.consequence import NOT_VALIDATED, Consequence, warning
from logctl.admin.changes.events import ItemFailed
from logctl.admin.changes.executor import validate
from logctl.admin.changes.operation import Plan
from logctl.admin.changes.state_check import Remaining
from logctl.admin.contexts.session import Session
from logctl.client.validation import unvalidated_sentence
from logctl.common.errors import AccessDenied


def validate_plan(plan: Plan, session: Session, left: Remaining | None = None) -> tuple[Consequence, ...]:
    """Raise the first error with which the cluster would refuse a step. Returns a warning if a step was not checked."""
    cluster = session.cluster
    cluster.skipped_validation = ""
    for event in validate(plan, session, left):
        if not isinstance(event, ItemFailed):
            continue
        # A reviewer's login often may only read, and another login will make the change.
        if not (cluster.is_read_only and isinstance(event.error, AccessDenied)):
            raise event.error
        cluster.skipped_validation = "validation needs the right to make the change, which this user lacks"
    return (warning(NOT_VALIDATED, unvalidated_sentence(cluster)),) if cluster.skipped_validation else ()
