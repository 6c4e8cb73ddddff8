"""The sentences that name the range of a topic that is shown or was searched, and the keys that reach the rest."""

from __future__ import annotations

import time
from typing import TYPE_CHECKING, Final

from logctl.admin.listings.text import neutral
from logctl.admin.listings.units import iso_time
from logctl.admin.listings.wording import counted
from logctl.client.positions import PositionKind
from logctl.tui.records.record_rows import short_time

if TYPE_CHECKING:
    from logctl.admin.records.browse import RecordPage
    from logctl.tui.records.browsing import TopicBrowsing

REST_KEY: Final = "*"
_MINUTES_END: Final = len("2026-01-31T12:00")


def range_titles(browsing: TopicBrowsing) -> list[str]:
    """Return the range of the page for the title, in forms from the longest to the shortest."""
    page, is_search = browsing.page, browsing.terms is not None
    if not page.offset_count:
        return []
    share, partitions = _share(page, is_search), _partitions(browsing)
    verb = "" if not is_search else "searching: " if browsing.is_searching else "searched "
    state = ", page full" if is_search and page.is_full else ""
    start = _start(page)
    return [
        f"{verb}{share} {_unit(page)}{start or _first_offsets(page)} in {partitions}{state}",
        f"{verb}{share}{start}, {partitions}{state}",
        f"{verb}{share}{start}{state}",
        f"{share}{start}{state}",
        *([f"{share}{state}"] if page.start is None else []),
    ]


def no_match_text(browsing: TopicBrowsing) -> str:
    """Return the sentence in place of the rows of a search."""
    page, search = browsing.page, browsing.terms
    assert search is not None
    if not page.held:
        return f"the search was stopped before any record was read; press {REST_KEY} to search all records"
    share = _share(page, is_search=True)
    share = f"the {share}" if share.startswith(("newest", "oldest")) else share
    searched = f"{share} {_unit(page)}{_start(page)} in {_partitions(browsing)}"
    subject = "no examined record" if page.progress.unexamined else "no record"
    rest = f"press {REST_KEY} to search the other {page.unsearched:,}" if page.unsearched else ""
    parts = [f"{subject} matches the search for {search.description} among {searched}", rest]
    parts += browsing.no_match_notes()
    return "; ".join([*filter(None, parts), "esc clears the search"])


def status_parts(browsing: TopicBrowsing, arrived: int = 0) -> list[str]:
    """Return the state of the reading, with the keys that go on. `arrived`: the offsets written since the read."""
    page, done = browsing.page, browsing.page.progress
    if browsing.search_fault:
        return [neutral(browsing.search_fault)]
    if browsing.error is not None:
        said = [browsing.error.message, browsing.error.hint] if browsing.items else []
        return [neutral(part) for part in (*said, "press r to retry") if part]
    parts = [browsing.notice, *page.notices[-1:]]
    if page.offline:
        parts.append(f"{counted(len(page.offline), 'offline partition')} not read")
    if browsing.terms is not None:
        parts += _search_parts(browsing, arrived)
    elif arrived:
        parts.append(f"about {counted(arrived, 'new record')} not shown, press f to follow")
        parts.append("" if page.is_first and page.is_last else _where(page))
    elif page.records and not browsing.is_running:
        parts.append(_where(page))
    if browsing.is_following and not browsing.is_searching:
        parts.append("following new records; press f to stop")
    elif browsing.is_running:
        parts.append("reading records; press x to stop")
    if done.unexamined:
        parts.append(f"{counted(done.unexamined, 'record')} not examined: {done.reason}")
    parts.append(browsing.binary_warning)
    if browsing.masks:
        parts.append(f"masked: {' '.join(browsing.masks)}")
    return [neutral(part) for part in parts if part]


def _search_parts(browsing: TopicBrowsing, arrived: int) -> list[str]:
    page, matched = browsing.page, browsing.page.progress.matched
    parts = [f"{matched:,} {'match' if matched == 1 else 'matches'}" if page.held else ""]
    if matched > len(page.records):
        keys = [key for key, is_end in (("O for older", page.is_first), ("N for newer", page.is_last)) if not is_end]
        parts.append(f"{len(page.records):,} listed, press {', '.join(keys)}")
    if browsing.is_searching:
        return parts
    if page.unsearched:
        parts.append(f"press {REST_KEY} to search the other {page.unsearched + arrived:,}")
    elif arrived:
        parts.append(f"about {counted(arrived, 'new record')} not searched, press {REST_KEY}")
    return parts


def _where(page: RecordPage) -> str:
    if page.is_first and page.is_last:
        return "all readable records" if page.offline else "all records"
    if page.is_last:
        return "newest records shown; press O for older ones"
    return "oldest records shown; press N for newer ones" if page.is_first else "press O for older records, N for newer"


def _share(page: RecordPage, is_search: bool) -> str:
    """Return how many of the partitions' offsets are covered, such as 'newest 600 of 9,000'."""
    covered = page.progress.covered if is_search else page.listed_offsets
    if covered >= page.offset_count:
        return f"all {page.offset_count:,}"
    side = "" if _start(page) else "newest " if page.is_last else "oldest " if page.is_first else ""
    return f"{side}{covered:,} of {page.offset_count:,}"


def _unit(page: RecordPage) -> str:
    """Return 'offsets' if compaction or transactions have left offsets without records in the range."""
    noun = "record" if page.progress.records >= page.progress.covered else "offset"
    return noun if page.offset_count == 1 else f"{noun}s"


def _start(page: RecordPage) -> str:
    """Return the time or the offset at which the page begins, unless an end of the topic describes the range."""
    if page.is_first or not page.unsearched:
        return ""
    if page.start is not None and page.start.kind is PositionKind.TIME:
        return f" from {_time_text(page.start.value)}"
    return "" if page.is_last and page.start is None else _first_offsets(page)


def _time_text(time_ms: int) -> str:
    """Return the time in UTC, as the table has it, but with the time of day also in another year."""
    text = short_time(time_ms, int(time.time() * 1000))
    return text if ":" in text else f"{iso_time(time_ms)[:_MINUTES_END]}Z"


def _first_offsets(page: RecordPage) -> str:
    if page.is_first or not page.unsearched:
        return ""
    least, most = min(page.low.values()), max(page.low.values())
    return f" from offset {least:,}" if least == most else f" from offsets {least:,} to {most:,}"


def _partitions(browsing: TopicBrowsing) -> str:
    page = browsing.page
    if browsing.partition is not None:
        return f"partition {browsing.partition}"
    if page.offline:
        return f"{len(page.held):,} of {len(page.held) + len(page.offline):,} partitions"
    return counted(len(page.held), "partition")
