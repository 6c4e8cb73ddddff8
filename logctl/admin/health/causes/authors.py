"""Finds who made a change, in this machine's journal or the team's.

The team's entries are claims. They only explain a state that was read from the cluster, and never raise a warning.
"""

from __future__ import annotations

import math
import time
from collections.abc import Sequence
from contextlib import suppress
from datetime import datetime
from typing import TYPE_CHECKING, Final, NamedTuple

if TYPE_CHECKING:
    from logctl.admin.journal.history import JournalledPlan
    from logctl.admin.past_changes.model import ClusterChange
    from logctl.client.routing import Cluster

_DAY_MS: Final = 86_400_000


class QuotaChange(NamedTuple):
    """A journalled change of one limit. `is_alone`: the plan changed nothing else."""

    record: JournalledPlan
    at_ms: int
    rate: float | None
    is_lowered: bool
    is_alone: bool


class PlanReader:
    """Parses the journal again only when it has changed."""

    def __init__(self) -> None:
        self._version: object = None
        self._plans: list[JournalledPlan] = []

    def read(self, cluster: Cluster, *, of_team: bool = True) -> list[JournalledPlan]:
        """Return the plans for this cluster or for no cluster, the oldest first: the same list until the journal
        changes. Makes no request unless `of_team`. Raises LogctlError, OSError."""
        from logctl.admin.journal.journal import Journal
        from logctl.admin.journal.journals import journal_to_read, journal_version

        version = cluster.cluster_id, journal_version(cluster if of_team else None)
        if version != self._version and (of_team or self._plans or Journal().path.exists()):
            from logctl.admin.journal.history import read_history

            records = read_history(journal_to_read(cluster, whole=True) if of_team else Journal()).records
            self._plans = [record for record in records if record.cluster_id in (cluster.cluster_id, None)]
        self._version = version
        return self._plans


def last_quota_change(
    plans: Sequence[JournalledPlan], entity: list[dict[str, str | None]], limit: str
) -> QuotaChange | None:
    """Return the last change of an entity's limit that the cluster accepted."""
    for record in reversed(plans):
        for number in record.done:
            with suppress(LookupError, TypeError, ValueError):
                step = record.document["steps"][number]
                if step["action"] == "quota.change" and step["arguments"]["entity"] == entity:
                    limits = step["arguments"]["limits"]
                    former = step["undo"]["arguments"]["limits"][limit] if step.get("undo") else limits[limit]
                    is_lowered = (limits[limit] or math.inf) < (former or math.inf)
                    is_alone = len(record.document["steps"]) == len(limits) == 1
                    return QuotaChange(record, planned_ms(record), limits[limit], is_lowered, is_alone)
    return None


def last_unplanned_change(
    changes: Sequence[ClusterChange], plans: Sequence[JournalledPlan], quota: str, limit: str, rate: float
) -> ClusterChange | None:
    """Return the last change of a quota's limit, if that change set this rate and no plan made the change."""
    from logctl.admin.past_changes.authors import authors_of

    own = [change for change in changes if (change.name, change.field) == (quota, limit)]
    is_present = bool(own) and float(own[-1].new or math.inf) == rate
    return own[-1] if is_present and authors_of(own, plans)[-1] is None else None


def planned_ms(record: JournalledPlan) -> int:
    """Return when a plan was made. Raises ValueError."""
    return int(datetime.fromisoformat(record.at).timestamp() * 1000)


def origin_text(record: JournalledPlan) -> str:
    """Return the words that follow 'set'."""
    return f"by {record.by}" if record.is_foreign else "from this machine"


def moment_text(at_ms: int, now_ms: int) -> str:
    """Return 'at 11:05Z', or 'on 2026-01-31' for a time that is more than a day away."""
    return time.strftime("at %H:%MZ" if abs(now_ms - at_ms) < _DAY_MS else "on %Y-%m-%d", time.gmtime(at_ms / 1000))
