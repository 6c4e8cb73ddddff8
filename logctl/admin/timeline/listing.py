"""The listings of `group history` and `topic history`."""

from __future__ import annotations

from typing import Annotated, TypedDict

from logctl.admin.listings.columns import Column, count, frequency, plain
from logctl.admin.listings.listing import Listing, OfCluster
from logctl.admin.listings.units import count_text
from logctl.admin.timeline.words import EventKind, GapReason


class TopicPoint(TypedDict):
    name: Annotated[str, "the same as time"]
    time: Annotated[str, "the point's time, as ISO 8601 in UTC"]
    time_ms: Annotated[int, "the point's time, in ms since 1970"]
    produce_rate: Annotated[float | None, "records written a second in the step up to this time, by record time"]
    gaps: Annotated[list[GapReason], "why figures of this point are null"]


class GroupPoint(TopicPoint):
    lag: Annotated[int | None, "the records between the committed offsets and the ends at this time"]
    lag_is_minimum: Annotated[bool, "whether the lag leaves out partitions that had records but no commit"]
    commit_rate: Annotated[float | None, "records committed a second since the last point with known offsets"]
    events: Annotated[list[EventKind], "the kinds of events in the step up to this time"]
    events_or_earlier: Annotated[list[EventKind], "the kinds of events in this step or at an unknown earlier time"]


class HistoryGap(TypedDict):
    since: Annotated[str, "the time of the first point that lacks a figure"]
    until: Annotated[str, "the time of the last such point"]
    reason: GapReason
    message: str
    remedy: str | None


class HistoryEvent(TypedDict):
    time: str
    time_ms: int
    kind: EventKind
    detail: str


class OfHistory(OfCluster):
    topics: list[str]
    step_ms: int
    gaps: list[HistoryGap]
    notes: Annotated[list[str], "what the figures leave out"]
    events: list[HistoryEvent]


class OfGroupHistory(OfHistory):
    group: str


def lag_text(lag: int | None, is_minimum: bool) -> str:
    """Format a lag, with a plus sign if the real lag may be higher."""
    return count_text(lag) + ("+" if is_minimum else "")


_LAG = count("LAG", "lag")._replace(
    cell=lambda point: lag_text(point["lag"], point["lag_is_minimum"]), is_minimum=lambda point: point["lag_is_minimum"]
)
_LAG_BOUND = Column("LAG-BOUND", lambda point: "minimum" if point["lag_is_minimum"] else None, wide=True)
_EVENTS = Column(
    "EVENTS",
    lambda point: (
        ",".join([*(f"{kind} (or earlier)" for kind in point["events_or_earlier"]), *point["events"]]) or None
    ),
)
_TIME, _WRITES = plain("TIME", "time"), frequency("WRITES", "produce_rate")
_LAST = plain("GAPS", "gaps"), plain("TIME-MS", "time_ms", number=True, wide=True)

TOPIC_HISTORY = Listing("points", TopicPoint, (_TIME, _WRITES, *_LAST), also=OfHistory)
GROUP_HISTORY = Listing(
    "points",
    GroupPoint,
    (_TIME, _LAG, _WRITES, frequency("READS", "commit_rate"), _EVENTS, *_LAST, _LAG_BOUND),
    also=OfGroupHistory,
)
