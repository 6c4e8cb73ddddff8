"""The title of an incident in the room that a line has. The words give way; the name and the extent stay."""

from __future__ import annotations

import re
import time
from typing import Final

from rich.cells import cell_len

from logctl.admin.listings.text import neutral
from logctl.tui.data.cluster_state import ACTIVE, INFO, state_of
from logctl.tui.data.collect import Item
from logctl.tui.widgets.columns import shortened
from logctl.tui.widgets.header import seconds_text

_SHORT_PHRASES: Final = {
    "is held back by a quota": "throttled",
    "is delayed by a burst": "burst-delayed",
    "is stalled before its first commit": "no commit",
    "is stalled and keeps restarting": "restarts",
    "may be stalled": "stalled?",
    "keeps rebalancing": "rebalances",
    "keeps reading the same records": "loops",
    "is falling behind": "slow",
    "stays behind": "behind",
    "exceeds its allowed delay": "overdue",
    "has no members": "stopped",
    "has a full window": "window full",
    "has lost unread records": "data loss",
    "may lose unread records": "risks loss",
    "will lose its offsets": "offsets expire",
    "may lose its offsets": "may expire",
    "gets many records again": "redelivers",
    "does not read": "omits",
    "has a compaction trigger's settings": "has trigger settings",
    " is ": " ",
}
_WATCHED_MS: Final = 60_000
"""A problem whose beginning is unknown gets an age once it has been watched for this long."""


def problem_title(incident: Item, now_s: float, width: int | None = None) -> str:
    """Return the title with the age and the extent, in the longest form that fits the width."""
    title, extent, age, period = neutral(incident["title"]), "", "", ""
    if incident.get("ended_ms"):
        period = f"{_clock_text(incident['began_ms'])}-{_clock_text(incident['ended_ms'])} "
    elif state_of(incident) == ACTIVE:
        extent = f", {incident['extent_text']}" if incident.get("extent_text") else ""
        age = _age_text(incident, now_s * 1000)
    else:
        period = f"{state_of(incident)}: "
    if width is None:
        return period + title + age + extent
    name = neutral(incident["subject"].partition(" ")[2])
    bare = title if not name or name.isdigit() else re.sub(rf"^\w+( group)? (?={re.escape(name)} )", "", title)
    short, short_age = _abridged(bare, name), age.replace(" for", "").replace("at least ", "≥")
    tight_age = re.sub(r" (\w)\w*$", r"\1", short_age)
    for form in (title + age, bare + age, short + age, short + short_age, short + tight_age, short):
        if cell_len(text := period + form + extent) <= width:
            return text
    return _with_fewer_words(short, name, width - cell_len(extent)) + extent


def _abridged(title: str, name: str) -> str:
    start = title.find(name) + len(name) if name in title else 0
    phrase = title[start:]
    for long, short in _SHORT_PHRASES.items():
        phrase = phrase.replace(long, short)
    return title[:start] + phrase


def _with_fewer_words(title: str, name: str, width: int) -> str:
    """Drop the last words until the title fits. The name is shortened only if no word would follow the name."""
    kept = title
    while cell_len(kept) + (kept != title) > width:
        kept = kept.rpartition(" ")[0]
        if not kept or (name and name in title and f"{name} " not in kept):
            return shortened(title, max(1, width))
    return title if kept == title else f"{kept}…"


def _age_text(incident: Item, now_ms: float) -> str:
    since_ms, is_minimum = incident["since_ms"], incident.get("may_be_older", False)
    if since_ms is None:
        since_ms, is_minimum = incident.get("began_ms", now_ms), True
        if incident["severity"] == INFO or now_ms - since_ms < _WATCHED_MS:
            return ""
    return f" for {'at least ' if is_minimum else ''}{seconds_text(max(0, now_ms - since_ms) / 1000)}"


def _clock_text(time_ms: int) -> str:
    return time.strftime("%H:%M", time.localtime(time_ms / 1000))
