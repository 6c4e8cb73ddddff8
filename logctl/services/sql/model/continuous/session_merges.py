"""Finds the session of each record of a step, in the order of arrival, and the sessions that each record replaces.

A session closes when the gap and the grace period have passed after its last record. So a record *reaches* back from
its ROWTIME by the gap, but not to a session that had closed when it arrived. A session is a union of overlapping spans
from reach to ROWTIME.

A record is *overdue* if a session of that record alone would have closed already. Such a record joins the session that
was open at its arrival and began at most the gap after it. Without such a session, the record is late.

An *item* is the number of a record in the step, or a negative number for a stored session. When sessions merge, the
largest takes copies of the others' items, so an item is copied a logarithmic number of times.
"""

from __future__ import annotations

from bisect import bisect_left, bisect_right, insort
from collections import defaultdict
from collections.abc import Iterator
from dataclasses import dataclass
from operator import attrgetter
from typing import Final

_REACH: Final = attrgetter("reach_ms")
_END: Final = attrgetter("end_ms")
_ROWS: Final = attrgetter("rows")


@dataclass(slots=True)
class _Session:
    """`members`: each item, with the item at which it joined. `is_absorbed`: a larger session has taken the items."""

    reach_ms: int
    start_ms: int
    end_ms: int
    rows: int
    members: list[tuple[int, int]]
    is_absorbed: bool = False

    @property
    def last_item(self) -> int:
        return self.members[-1][0]


class SessionMerges:
    """Add the stored sessions first, and then the records."""

    def __init__(self, gap_ms: int) -> None:
        self.late = 0
        self._gap_ms = gap_ms
        self._open: defaultdict[int, list[_Session]] = defaultdict(list)
        """By group, in the order of time."""
        self._sessions: list[_Session] = []
        self._replacements: list[tuple[int, int]] = []

    def add_session(self, group: int, item: int, reach_ms: int, start_ms: int, end_ms: int, rows: int) -> None:
        session = _Session(reach_ms, start_ms, end_ms, rows, [(item, item)])
        self._sessions.append(session)
        insort(self._open[group], session, key=_END)

    def add_record(self, group: int, item: int, reach_ms: int, time_ms: int) -> None:
        sessions = self._open[group]
        first, end = (
            bisect_left(sessions, reach_ms, key=_END),
            bisect_right(sessions, max(time_ms, reach_ms), key=_REACH),
        )
        reached = sessions[first:end]
        if time_ms < reach_ms and not (reached and reached[0].start_ms <= time_ms + self._gap_ms):
            self.late += 1
            return
        if not reached:
            self.add_session(group, item, reach_ms, time_ms, time_ms, 1)
            return
        merged = max(reached, key=_ROWS)
        self._replacements += [(session.last_item, item) for session in reached]
        for session in reached:
            if session is not merged:
                session.is_absorbed = True
                merged.members += [(member, item) for member, _ in session.members]
                merged.rows += session.rows
                merged.start_ms = min(merged.start_ms, session.start_ms)
        merged.members.append((item, item))
        merged.rows += 1
        merged.reach_ms, merged.start_ms = min(reached[0].reach_ms, reach_ms), min(merged.start_ms, time_ms)
        merged.end_ms = max(reached[-1].end_ms, time_ms)
        sessions[first:end] = [merged]

    def members(self, *, merges_updates: bool) -> Iterator[tuple[int, int, int, bool]]:
        """Yield the session's number, the item, its place and whether the session remains, for the changed sessions."""
        for number, session in enumerate(self._sessions):
            if session.last_item >= 0 and not (merges_updates and session.is_absorbed):
                for item, place in session.members:
                    yield number, item, place, not session.is_absorbed

    def replacements(self, *, merges_updates: bool) -> list[tuple[int, int]]:
        """Return pairs of items: the session that ended with the first is replaced by the update of the second."""
        if not merges_updates:
            return self._replacements
        remaining = (session for session in self._sessions if session.last_item >= 0 and not session.is_absorbed)
        return [(item, session.last_item) for session in remaining for item, _ in session.members if item < 0]
