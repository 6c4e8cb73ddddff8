"""Stores which direct changes the state files have adopted, by declaring the same value in a successful apply.

An adoption names one field and one change. It therefore depends on no clock, and covers neither the files that were
left out of the apply nor a change that was made after the planning.
"""

from __future__ import annotations

from typing import Final

from logctl.admin.changes.operation import Adoption, Plan
from logctl.admin.contexts.session import Session
from logctl.admin.journal.declarations import DeclarationStore
from logctl.common.errors import LogctlError

ADOPTIONS: Final = DeclarationStore(
    "adoptions", lambda entry: Adoption(str(entry["name"]), str(entry["plan_id"])), outage_name="adoptions"
)


def record_adoptions(plan: Plan, session: Session) -> None:
    """Store the adoptions. A failure is only a warning, because the apply has succeeded."""
    cluster = session.cluster
    try:
        if plan.state_files and plan.state_files.adoptions and not cluster.is_read_only:
            ADOPTIONS.add(cluster, plan.state_files.adoptions)
    except LogctlError as error:
        cluster.warn_operator(f"direct changes that the state files declare still count as hotfixes: {error.message}")
