"""Stores which direct changes the state files have adopted, by declaring the same value in a successful apply.

An adoption names one field and one change. It therefore depends on no clock, and covers neither the files that were
left out of the apply nor a change that was made after the planning.
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import Final

from logctl.admin.changes.operation import Adoption
from logctl.admin.changes.team.declarations import DeclarationStore
from logctl.client.routing import Cluster
from logctl.common.errors import LogctlError

ADOPTIONS: Final = DeclarationStore(
    "adoptions", lambda entry: Adoption(str(entry["name"]), str(entry["plan_id"])), outage_name="adoptions"
)


def record_adoptions(cluster: Cluster, adoptions: Sequence[Adoption]) -> None:
    """Store the adoptions. A failure is only a warning, because the apply has succeeded."""
    try:
        ADOPTIONS.add(cluster, adoptions)
    except LogctlError as error:
        cluster.warn_operator(f"direct changes that the state files declare still count as hotfixes: {error.message}")
