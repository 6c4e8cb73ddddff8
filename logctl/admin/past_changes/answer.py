"""The answer of `cluster changes`: the changes of a period, their source, and what the source cannot show."""

from __future__ import annotations

import textwrap
from collections.abc import Iterable, Iterator, Sequence
from functools import partial
from itertools import compress
from typing import TYPE_CHECKING, Final

from logctl.admin.listings.listing import View
from logctl.admin.listings.wording import counted
from logctl.admin.past_changes.authors import authors_of
from logctl.admin.past_changes.folding import folded
from logctl.admin.past_changes.listing import CHANGES, ListedChange, clock_text, line_text, listed_change, span_text
from logctl.admin.past_changes.selection import ChangeFilter
from logctl.admin.past_changes.sources import Reading

if TYPE_CHECKING:
    from logctl.admin.journal.history import JournalledPlan

_FEWEST_ROWS: Final = 8
_NARROWEST: Final = 30


def changes_view(
    reading: Reading, wanted: ChangeFilter, plans: Iterable[JournalledPlan], cluster_id: str | None
) -> View:
    """Return the listing. Authors are found among all changes, so that a filter cannot move a plan to another."""
    history = reading.history
    changes = sorted(history.changes, key=lambda change: change.at_ms)
    chosen = [wanted.accepts(change) for change in changes]
    authors = authors_of(changes, plans if any(chosen) else ())
    items = list(map(listed_change, compress(changes, chosen), compress(authors, chosen), strict=True))
    since = [since_ms for kind, since_ms in history.since_ms.items() if not wanted.kinds or kind in wanted.kinds]
    known_ms = max(since, default=None)
    headline = _headline(len(items), wanted, known_ms, reading)
    notes = list(_notes(reading, wanted, known_ms, items))
    view = CHANGES.view(items, cluster_id=cluster_id, source=reading.source, known_since_ms=known_ms)
    return view._replace(
        reported_errors=reading.unread,
        picture=partial(_picture, headline, items, notes),
        footnotes=[headline, *notes],
        observed=(headline, notes),
    )


def _headline(count: int, wanted: ChangeFilter, known_ms: int | None, reading: Reading) -> str:
    history = reading.history
    end_ms = wanted.until_ms or (
        max(history.seen_ms.values(), default=0) if reading.source == "stored-states" else None
    )
    if not count and not history.is_whole and (known_ms is None or (end_ms is not None and known_ms >= end_ms)):
        return "The changes of this period are unknown."
    since_ms = max(wanted.since_ms, known_ms or 0)
    which = "matching change" if wanted.topics or wanted.principals or wanted.kinds else "change"
    is_cut = since_ms > wanted.since_ms > 0 and not reading.history.is_whole
    found = counted(count, which) if count else f"No {which}"
    period = (
        f"from {clock_text(since_ms)} to {clock_text(wanted.until_ms)}"
        if wanted.until_ms
        else f"since {clock_text(since_ms)}"
    )
    return f"{found} {period}{'; earlier changes are unknown' if is_cut else ''}."


def _notes(
    reading: Reading, wanted: ChangeFilter, known_ms: int | None, items: Sequence[ListedChange]
) -> Iterator[str]:
    reach = "the cluster's creation" if reading.history.is_whole else clock_text(known_ms) if known_ms else "no time"
    if reading.source == "stored-states":
        yield f"Source: the states that this machine has stored, back to {reach}."
        yield f"The metadata log was not read: {reading.obstacle}. A copy of it can be read with --folder."
    else:
        is_short = (known_ms or 0) > wanted.since_ms > 0 and not reading.history.is_whole
        remedy = " The controllers' metadata.max.retention.bytes and .ms limit that reach." if is_short else ""
        yield f"Source: the metadata log of {reading.place}, back to {reach}.{remedy}"
    if reading.source == "stored-states" or any(item["after_ms"] is not None for item in items):
        yield (
            "A comparison of two states gives an interval for a time, and misses a reverted change and a new password. "
            "Each listing of changes stores a state, and so do a watch of health and the dashboard."
        )
    for name, error in reading.unread.items():
        yield f"Not seen: {name}: {error.message}."
    if reading.store_failure:
        yield f"This run was not stored: {reading.store_failure}."


def _picture(
    headline: str, items: Sequence[ListedChange], notes: Sequence[str], width: int, height: int, is_ascii: bool
) -> list[list[tuple[str, str]]]:
    """Return the headline, the newest lines that fit the terminal, and the notes."""
    footer = [[(row, "axis")] for note in notes for row in textwrap.wrap(note, width)]
    lines = folded(items)
    room = max(_FEWEST_ROWS, height - len(footer) - 6)
    indent = max((len(span_text(line["at_ms"], line["after_ms"])) for line in lines[-room:]), default=0) + 2
    rows: list[list[tuple[str, str]]] = []
    while lines and len(rows) + len(more := _rows_of(lines[-1], indent, width)) <= max(room, len(more)):
        rows[:0] = more
        lines.pop()
    if lines:
        rows.insert(0, [(f"{counted(len(lines), 'earlier line')} left out; -o wide lists every change", "axis")])
    return [[(headline, "title")], [], *rows, *([[]] if rows else ()), *footer]


def _rows_of(line: ListedChange, indent: int, width: int) -> list[list[tuple[str, str]]]:
    text = line_text(line)
    parts = textwrap.wrap(
        text, max(_NARROWEST, width - indent), break_on_hyphens=False, max_lines=4, placeholder=" ..."
    )
    time = span_text(line["at_ms"], line["after_ms"])
    return [[(f"{'' if number else time:{indent}}", "axis"), (part, "")] for number, part in enumerate(parts)]
