"""The plans of one cluster, for commands that continue other work or clean up after it."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Final

from logctl.admin.journal.history import DONE, JournalledPlan, read_history
from logctl.admin.journal.journal import Journal
from logctl.admin.journal.journals import journal_to_read
from logctl.client.routing import Cluster
from logctl.common.errors import LogctlError

LEASE_ADVICE: Final = "if that process was killed, repeat the command in 15 seconds, when its lease has expired"


def cluster_plans(cluster: Cluster, *, whole: bool = False) -> list[JournalledPlan]:
    """Return this machine's plans and the team's unfinished plans, the oldest first. `whole`: all plans of the team."""
    return plans_in(journal_to_read(cluster, whole=whole), cluster.cluster_id, whole=whole)


def readable_plans(cluster: Cluster) -> Iterator[JournalledPlan]:
    """Yield all plans of the cluster, and warn if the journal cannot be read."""
    try:
        journal = journal_to_read(cluster, whole=True)
        if journal.fault:
            cluster.warn_operator(f"the changes of other operators may be missing: {journal.fault}")
        yield from plans_in(journal, cluster.cluster_id, whole=True)
    except (LogctlError, OSError) as error:
        cluster.warn_operator(f"the journalled changes are left out: {error}")


def plans_in(journal: Journal, cluster_id: str | None, *, whole: bool = False) -> list[JournalledPlan]:
    """Return the cluster's plans. Unless `whole`, a plan that the team has closed is left out if it looks unfinished,
    because its end may be in the team's history alone."""
    return [
        record
        for record in read_history(journal).records
        if record.cluster_id == cluster_id
        and (whole or record.running or record.outcome == DONE or not record.is_closed)
    ]
