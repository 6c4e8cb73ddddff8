"""Sources that read the cluster's past for the charts, as `group history` and `topic history` do.

A past is an item with `times_s` and a list for each figure. It is read again only when it has aged, and the later the
more CPU time it took. An idle group's past is kept longest. In between, the dashboard's own reads continue it
(`trends`).
"""

from __future__ import annotations

import time
from collections.abc import Callable, Iterable, Sequence
from contextlib import suppress
from functools import partial
from itertools import groupby
from operator import itemgetter
from typing import TYPE_CHECKING, Final

from logctl.common.errors import LogctlError
from logctl.tui.data.collect import Item, PolledSource, ReadItems
from logctl.tui.data.series import Series
from logctl.tui.data.sources import LAG, reasons
from logctl.tui.data.store import ReadingStore
from logctl.tui.data.trends import GROUP_LAG, SPAN_S, TOTAL

if TYPE_CHECKING:
    from logctl.admin.contexts.session import Session
    from logctl.admin.timeline.points import OffsetHistory

LAG_PASTS: Final = "past of the shown groups"
_CHECK_S: Final = 5.0
_KEPT_S: Final = (30.0, 600.0)
"""The shortest and the longest time until a past is read again. A costly or idle past is kept longer."""
_KEPT_PER_CPU_S: Final = 2000
"""Of the source's own thread, which leaves out the reads that run together in other threads."""
_KEPT_SPAN_SHARE: Final = 0.02
_PATIENCE_S: Final = 30.0
_SPARKLINE_STEP_MS: Final = 45_000
_SPARKLINE_BYTES: Final = 1 << 20
_SPARKLINES_S: Final = 1.5


def past_series(store: ReadingStore, source: str, name: str, field: str) -> Series:
    """Return a figure of a past, which is empty until that past has been read."""
    past = store.item(source, name)
    return Series(past["times_s"], past[field]) if past else Series()


def group_past(store: ReadingStore, group: str) -> PolledSource:
    """Return the source of a group's `lag`, `writes`, `reads` and `events` in the charts' span."""
    read, idle_state = partial(_read_group, group), partial(_idle_state, store, group)
    return _source(store, f"group {group}", store.window.span_s, read, idle_state=idle_state)


def _idle_state(store: ReadingStore, name: str) -> str:
    """Return a text that stays equal while nothing happens to a group; '' for a busy group, or one that may stall."""
    group = store.item(LAG.name, name)
    if not group or group["produce_rate"] or group["commit_rate"] or (group["member_count"] and group["total_lag"]):
        return ""
    offsets = [row["committed"] for row in group["partitions"]]
    return str([group["state"], group["member_count"], group["total_lag"], offsets])


def topic_past(store: ReadingStore, topic: str) -> PolledSource:
    """Return the source of a topic's `writes` in the charts' span."""
    return _source(store, f"topic {topic}", store.window.span_s, partial(_read_topic, topic))


def cluster_past(store: ReadingStore, span_s: float) -> PolledSource:
    """Return the source of the `writes` to the cluster (TOTAL), to each written topic, and to each leader."""
    return _source(store, "the cluster", span_s, _read_cluster, _KEPT_S[1])


def led_by(broker: int) -> str:
    """Return the name, in the cluster's past, of the partitions that a broker led when that past was read."""
    return f"led by {broker}"


def lag_pasts(store: ReadingStore) -> PolledSource:
    """Return the source of a coarse `lag` of each group in the window, which is read once."""
    return PolledSource(LAG_PASTS, _CHECK_S, partial(_read_shown_groups, store), of_window=True)


def _source(
    store: ReadingStore,
    subject: str,
    span_s: float,
    read: Callable[[Session, int], ReadItems],
    kept_s: float = 0.0,
    idle_state: Callable[[], str] = lambda: "",
) -> PolledSource:
    name = f"past of {subject}, {span_s:g} s"

    def read_if_aged(session: Session, visible: Sequence[str]) -> ReadItems:
        state = idle_state()
        is_idle = state and state == store.fact(name, "idle_state") and not store.value(name).errors
        if time.time() < (store.fact(name, "idle_until_s" if is_idle else "kept_until_s") or 0):
            return store.value(name)
        cpu_s = time.thread_time()
        found = read(session.until(session.deadline.at_least(_PATIENCE_S)), round(span_s * 1000))
        least_s = 0.0 if found.errors else max(kept_s, _KEPT_SPAN_SHARE * span_s)
        keep_s = min(_KEPT_S[1], max(_KEPT_S[0], least_s, _KEPT_PER_CPU_S * (time.thread_time() - cpu_s)))
        kept = {"kept_until_s": time.time() + keep_s, "idle_until_s": time.time() + _KEPT_S[1], "idle_state": state}
        return ReadItems(found.items, found.errors, {**found.facts, **kept})

    return PolledSource(name, _CHECK_S, read_if_aged)


def _read_group(group: str, session: Session, length_ms: int) -> ReadItems:
    from logctl.admin.groups.group_history import group_history
    from logctl.admin.listings.period import Period

    history = group_history(session.cluster, group, Period(length_ms), session.deadline)
    return ReadItems([_past(group, history)], reasons(history.failures))


def _read_topic(topic: str, session: Session, length_ms: int) -> ReadItems:
    from logctl.admin.listings.period import Period
    from logctl.admin.timeline.history import topic_history

    history = topic_history(session.cluster, [topic], Period(length_ms), session.deadline)
    return ReadItems([_past(topic, history)], reasons(history.failures))


def _read_cluster(session: Session, length_ms: int) -> ReadItems:
    from logctl.admin.timeline.cluster_writes import cluster_writes

    writes = cluster_writes(session.cluster, length_ms, session.deadline)
    times_s = [at_ms / 1000 for at_ms in writes.times_ms]
    parts = {topic: list(places) for topic, places in groupby(sorted(writes.rates), itemgetter(0))}
    parts[TOTAL] = list(writes.rates)
    led = session.cluster.by_leader(writes.rates)
    parts |= {led_by(broker): list(led.get(broker, ())) for broker in session.cluster.brokers}
    items = [{"name": name, "times_s": times_s, "writes": _rounded(writes.total(parts[name]))} for name in parts]
    failure = "the past writes leave out the partitions that could not be read"
    return ReadItems(items, {} if writes.is_complete else {"cluster": failure})


def _read_shown_groups(store: ReadingStore, session: Session, visible: Sequence[str]) -> ReadItems:
    from logctl.admin.groups.group_history import group_history
    from logctl.admin.listings.period import Period

    known, groups = store.value(LAG_PASTS), store.value(LAG.name).by_name
    if store.trend(GROUP_LAG).is_full:
        return known
    added: dict[str, Item] = {}
    period, end_s = Period(round(SPAN_S * 1000), step_ms=_SPARKLINE_STEP_MS), time.monotonic() + _SPARKLINES_S
    for name in visible:
        if name in groups and name not in known.by_name and time.monotonic() < end_s:
            added[name] = {"name": name, "times_s": [], "lag": []}
            with suppress(LogctlError):  # the chart of the selected group gives the reason
                history = group_history(session.cluster, name, period, session.deadline, max_bytes=_SPARKLINE_BYTES)
                added[name] = _past(name, history)
    return ReadItems([*known.items, *added.values()]) if added else known


def _past(name: str, history: OffsetHistory) -> Item:
    from logctl.admin.timeline.onsets import lag_onsets
    from logctl.admin.timeline.picture import MARKS
    from logctl.admin.timeline.words import explanation

    points = history.points
    events = [[event.at_ms, MARKS[event.kind], f"{event.kind}: {event.detail}"] for event in history.events]
    gaps = dict.fromkeys(gap.reason for gap in history.gaps if gap.reason != "first-commit")
    return {
        "name": name,
        "times_s": [point.at_ms / 1000 for point in points],
        "lag": [point.lag for point in points],
        "writes": _rounded(point.produce_rate for point in points),
        "reads": _rounded(point.commit_rate for point in points),
        "events": events,
        "onsets": [list(onset) for onset in lag_onsets(history)],
        "topics": sorted({topic for topic, _ in history.timeline.places}),
        "notes": [*(f"gap (░): {explanation(reason)[0]}" for reason in gaps), *history.notes],
    }


def _rounded(rates: Iterable[float | None]) -> list[float | None]:
    return [rate and round(rate, 4) for rate in rates]
