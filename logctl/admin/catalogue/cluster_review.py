"""Review a cluster for risks."""

from __future__ import annotations

from typing import TYPE_CHECKING, Annotated, Any

from logctl.admin.catalogue.cluster_health import FailLevel
from logctl.admin.catalogue.read_registry import SessionFact, read
from logctl.admin.changes.arguments import Argument
from logctl.admin.listings.listing import View
from logctl.admin.review.findings import ReviewFinding
from logctl.admin.review.listing import REVIEW

if TYPE_CHECKING:
    from logctl.admin.contexts.session import Session


def _findings(session: Session) -> list[Any]:
    """Return the findings. Unread data does not fail a playbook, because the findings name what is unchecked."""
    from logctl.admin.review.report import review_view

    return list(review_view(session).items)


@read(
    REVIEW,
    example="--fail-on warning\nsingle-replicas broad-acls",
    all_contexts=True,
    fact=SessionFact("review", ReviewFinding, _findings),
)
def review(
    session: Session,
    checks: Annotated[tuple[str, ...], Argument("Names of the checks to run. Default: all.", "CHECK")] = (),
    *,
    fail_on: Annotated[
        FailLevel | None, Argument("Exit with code 1 for a warning or a critical finding that is not muted.")
    ] = None,
) -> View:
    """Find risky settings, replica layouts, ACLs and quotas, and topics that break the site's rules.

    The worst findings come first, each with its evidence and the command that mends it. The review changes nothing.
    Name a check to see all of its commands; -o wide lists all affected names.

    Details:
    `logctl cluster mute` sets a finding aside. Exits with 0 whatever is found, unless --fail-on is given. Exits with 4
    if data could not be read, or if you lack the ACLs for a check that you named (with --fail-on, for any check).
    """
    from logctl.admin.review.report import review_view

    return review_view(session, checks, fails_on_warning=fail_on is not None)
