"""The changes that may explain a history: the plans of the journal, and what other tools have changed."""

from __future__ import annotations

from collections.abc import Callable
from typing import Final

from logctl.admin.contexts.session import Session
from logctl.admin.journal.cluster_plans import readable_plans
from logctl.admin.listings.text import neutral
from logctl.admin.past_changes.authors import authors_of
from logctl.admin.past_changes.folding import folded
from logctl.admin.past_changes.listing import clock_text, listed_change
from logctl.admin.past_changes.model import ClusterChange
from logctl.admin.past_changes.recent import recent_changes
from logctl.admin.timeline.changes import related_changes, resource_of
from logctl.admin.timeline.events import GroupEvent
from logctl.admin.timeline.points import OffsetHistory

_BEGINNINGS: Final = (("broker", "joined", None), ("topic", "created", None), ("feature", "changed", None))
"""The kind, action and former value of changes that disturb no client."""


def with_changes(
    session: Session, history: OffsetHistory, is_related: Callable[[str], bool], begin_ms: int = 0
) -> OffsetHistory:
    """Return the history with an event for each plan of its period that may affect a related resource, and for each
    such change that no plan made. A change that is known only by an interval is dated at the interval's end.
    `begin_ms`: when the group began."""

    def applies(change: ClusterChange) -> bool:
        resource = resource_of(change.kind, change.name, change.action == "created")
        is_earlier = change.kind in ("acl", "broker") and change.at_ms < begin_ms
        if is_earlier or (change.kind, change.action, change.old) in _BEGINNINGS:
            return False
        return first_ms <= change.at_ms and change.earliest_ms <= last_ms and (not resource or is_related(resource))

    first_ms, last_ms, plans = history.points[0].at_ms, history.points[-1].at_ms, list(readable_plans(session.cluster))
    events = [
        GroupEvent(at_ms, "changed", neutral(text))
        for at_ms, text in related_changes(plans, is_related, begin_ms)
        if first_ms <= at_ms <= last_ms
    ]
    recent = list(filter(applies, recent_changes(session)))
    unplanned = [one for one, plan in zip(recent, authors_of(recent, plans), strict=True) if plan is None]
    for line in folded([listed_change(change, None) for change in unplanned]):
        after = "" if line["after_ms"] is None else f", at some time after {clock_text(line['after_ms'])}"
        events.append(GroupEvent(min(line["at_ms"], last_ms), "changed", neutral(line["summary"] + after), not after))
    return history._replace(events=sorted([*events, *history.events], key=lambda event: event.at_ms))
