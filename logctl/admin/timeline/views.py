"""Turns a history into the view that the shell and the API show."""

from __future__ import annotations

from functools import partial

from logctl.admin.listings.listing import View
from logctl.admin.listings.units import iso_time
from logctl.admin.listings.wording import join_names
from logctl.admin.timeline.listing import GROUP_HISTORY, TOPIC_HISTORY, GroupPoint, HistoryEvent, HistoryGap, TopicPoint
from logctl.admin.timeline.picture import picture, remarks
from logctl.admin.timeline.points import Gap, OffsetHistory, Point
from logctl.admin.timeline.words import explanation


def history_view(history: OffsetHistory, cluster_id: str | None, group: str | None = None) -> View:
    """Return the view of a group's history, or else of a topic's."""
    topics = sorted({topic for topic, _ in history.timeline.places})
    also = {
        "cluster_id": cluster_id,
        "topics": topics,
        "step_ms": history.step_ms,
        "gaps": [_gap(gap) for gap in history.gaps],
        "notes": list(history.notes),
        "events": [
            HistoryEvent(time=iso_time(e.at_ms), time_ms=e.at_ms, kind=e.kind, detail=e.detail) for e in history.events
        ],
    }
    if group is None:
        subject = f"Topic {join_names(topics)}"
        view = TOPIC_HISTORY.view([_topic_point(point) for point in history.points], history.failures, **also)
    else:
        subject = f"Group {group} on {join_names(topics)}"
        points = [_group_point(point, history) for point in history.points]
        view = GROUP_HISTORY.view(points, history.failures, group=group, **also)
    changes = [f"changed at {iso_time(e.at_ms)}: {e.detail}" for e in history.events if e.kind == "changed"]
    footnotes = [*changes, *remarks(history)]
    return view._replace(observed=history, footnotes=footnotes, picture=partial(picture, subject, history))


def _topic_point(point: Point) -> TopicPoint:
    time, rate = iso_time(point.at_ms), _rounded(point.produce_rate)
    return {"name": time, "time": time, "time_ms": point.at_ms, "produce_rate": rate, "gaps": list(point.gaps)}


def _group_point(point: Point, history: OffsetHistory) -> GroupPoint:
    after_ms = point.at_ms - history.step_ms
    kinds = dict.fromkeys(
        (event.kind, event.is_exact) for event in history.events if after_ms < event.at_ms <= point.at_ms
    )
    return {
        **_topic_point(point),
        "lag": point.lag,
        "lag_is_minimum": point.lag_is_minimum,
        "commit_rate": _rounded(point.commit_rate),
        "events": [kind for kind, is_exact in kinds if is_exact],
        "events_or_earlier": [kind for kind, is_exact in kinds if not is_exact],
    }


def _gap(gap: Gap) -> HistoryGap:
    message, remedy = explanation(gap.reason)
    since, until = iso_time(gap.from_ms), iso_time(gap.until_ms)
    return {"since": since, "until": until, "reason": gap.reason, "message": message, "remedy": remedy}


def _rounded(rate: float | None) -> float | None:
    return None if rate is None else round(rate, 6)
