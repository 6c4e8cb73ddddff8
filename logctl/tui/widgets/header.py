"""The first line of every view: the cluster, its health, the running job and the age of the data."""

from __future__ import annotations

import re
from collections.abc import Sequence
from typing import Final, NamedTuple

from rich.cells import cell_len

from logctl.admin.listings.text import neutral
from logctl.admin.listings.units import duration_text
from logctl.admin.listings.wording import counted
from logctl.tui.data.cluster import ShownCluster
from logctl.tui.data.cluster_state import (
    CRITICAL,
    INFO,
    NO_ANSWER,
    RECOVERING,
    REFUSED_LOGIN,
    count_incidents,
    current_incidents,
    has_unchecked,
    is_muted,
    is_problem,
    muted_incidents,
    shown_causes,
    state_of,
)
from logctl.tui.data.collect import Item, PolledSource
from logctl.tui.data.sources import HEALTH
from logctl.tui.data.store import ReadingStore
from logctl.tui.widgets.columns import ACCENT, ALERT, GOOD, MUTED, STRONG, WARNING, shortened
from logctl.tui.widgets.styled import COLOUR, REVERSED, Line, Span, bar, cut, padded, width_of

_JOB_BAR_CELLS: Final = 10
_JOB_TITLE_CELLS: Final = 18
_BAND_CELLS_MIN: Final = 11
_LATE_INTERVALS: Final = 1.5
"""A round of checks waits several seconds for each dead broker; the last verdict is in doubt by then."""
_AGE_FROM_CELLS: Final = 56
_BRACKETS: Final = re.compile(r" \([^()]*\)$")


class ClusterLabel(NamedTuple):
    """`role`: of the name. `modes`: such as 'read-only'. `waiting_text`: shown until the first answer."""

    name: str
    role: str = ACCENT
    modes: Sequence[str] = ()
    waiting_text: str = "connecting"


def cluster_label(cluster: ShownCluster) -> ClusterLabel:
    """A guarded cluster is red, other contexts have their own colour."""
    role = ALERT if cluster.guarded else f"{COLOUR}{cluster.colour}" if cluster.colour else ACCENT
    return ClusterLabel(cluster.label, role, ("read-only",) if cluster.refusal else ())


def header_line(label: ClusterLabel, store: ReadingStore, source: PolledSource, width: int) -> Line:
    """`source`: of the view's rows. In a narrow terminal the counts go first, then the band is shortened."""
    name = shortened(neutral(label.name), width // 4)
    left: list[Span] = [(f" {name} ", f"{label.role} {STRONG} {REVERSED}")]
    modes = [(f" {mode}", STRONG) for mode in label.modes]
    right = [
        *modes,
        *_job(store, width),
        *([("  ", ""), _age(store, source)] if width >= _AGE_FROM_CELLS else ()),
        (" ", ""),
    ]
    room = width - width_of(right)
    band_cells = max(_BAND_CELLS_MIN, room - width_of(left) - 2)
    band, role = _band(store, label.waiting_text, band_cells)
    left.append((f" {shortened(neutral(band), band_cells)} ", role))
    counts = _counts(store)
    while counts and width_of(left) + len(f"  {' · '.join(counts)}") > room:
        counts.pop()
    left.append((f"  {' · '.join(counts)}" if counts else "", ""))
    return [*padded(left, max(room, width_of(left))), *right]


def _band(store: ReadingStore, waiting_text: str, cells: int) -> Span:
    """Return the verdict with the first cause, or with the number of problems if that cause does not fit."""
    causes = [cause for cause in shown_causes(store) if cause["severity"] != INFO and not is_muted(cause)]
    verdict = store.fact(HEALTH.name, "verdict")
    if causes and causes[0]["kind"] == NO_ANSWER:
        age_s = store.age_s(HEALTH.name)
        span = "" if age_s is None else f" for {seconds_text(age_s)}"
        return f"NO ANSWER from brokers{span}", f"{ALERT} {REVERSED}"
    if causes and causes[0]["kind"] == REFUSED_LOGIN:
        return "LOGIN REFUSED", f"{ALERT} {REVERSED}"
    if verdict is None:
        return waiting_text, MUTED
    if not causes and store.is_overdue(HEALTH, _LATE_INTERVALS):
        return "WAITING for brokers", f"{WARNING} {STRONG} {REVERSED}"
    is_unchecked = has_unchecked(store)
    if not (causes or is_unchecked) and any(state_of(incident) == RECOVERING for incident in current_incidents(store)):
        return "RECOVERING", f"{ACCENT} {STRONG} {REVERSED}"
    if not causes and verdict == "healthy":
        word, role = ("UNCHECKED", WARNING) if is_unchecked else ("HEALTHY", GOOD)
        return word, f"{role} {STRONG} {REVERSED}"
    word = "ATTENTION" if verdict == "healthy" else verdict.upper()
    word += " (unchecked)" if causes and causes[0].get("unchecked_since_ms") else ""
    title = f"  {_BRACKETS.sub('', causes[0]['title'])}" if causes else "  (muted)" if muted_incidents(store) else ""
    if cell_len(word + title) > cells and (problems := count_incidents(filter(is_problem, current_incidents(store)))):
        title = f"  {counted(problems, 'problem')}"
    return word + title, f"{ALERT if verdict == CRITICAL else WARNING} {STRONG} {REVERSED}"


def _counts(store: ReadingStore) -> list[str]:
    reading = store.reading(HEALTH.name)
    if reading.value is None or store.is_stale(HEALTH):
        return []
    facts = reading.value.facts
    known = facts.get("broker_figures", ())
    running = sum(broker["state"] == "running" for broker in known)
    brokers = f"{running} of {len(known)} brokers" if running < len(known) else counted(facts["brokers"], "broker")
    topics = facts.get("listed_topics", facts["topics"])  # older recordings count internal topics too
    return [brokers, counted(topics, "topic"), counted(facts["partitions"], "partition")]


def _job(store: ReadingStore, width: int) -> Line:
    """The newest running job."""
    running = [job for job in store.items("jobs") if job["state"] == "running"]
    if not running:
        return ()
    title = running[0]["title"] if len(running) == 1 else counted(len(running), "job")
    shown = cut([(title, "")], _JOB_TITLE_CELLS if width >= 100 else _JOB_TITLE_CELLS // 2)
    return [("  ", ""), *shown, (" ", ""), *_progress(running[0], _JOB_BAR_CELLS if width >= 100 else 6)]


def _progress(job: Item, cells: int) -> Line:
    share, left_ms = job.get("share"), job.get("left_ms")
    if share is None:
        return [("running", ACCENT)]
    return [*bar(share, cells), (f" {share:.0%}" + ("" if left_ms is None else f" {seconds_text(left_ms / 1000)}"), "")]


def _age(store: ReadingStore, source: PolledSource) -> Span:
    age_s = store.age_s(source.name)
    if store.is_paused:
        return (" paused " if age_s is None else f" paused, {seconds_text(age_s)} old "), f"{WARNING} {REVERSED}"
    if age_s is None:
        return ("reading" if store.reading(source.name).error is None else "not read"), MUTED
    if store.is_stale(source):
        return f"{seconds_text(age_s)} old", ALERT
    return f"{seconds_text(age_s)} ago", MUTED


def seconds_text(duration_s: float) -> str:
    """A duration that counts up or down on the screen, in its largest unit: '42 s', '3 min'."""
    return f"{int(duration_s)} s" if duration_s < 60 else " ".join(duration_text(duration_s * 1000).split()[:2])
