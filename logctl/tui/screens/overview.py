"""The first view: causes that need attention, traffic and lag over time, brokers, busiest topics and lagging groups."""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from contextlib import suppress
from functools import lru_cache
from heapq import nlargest
from typing import TYPE_CHECKING, Final

from logctl.admin.journal.listing import description_of
from logctl.admin.lag.listing import TIME_LAG_COLUMN
from logctl.admin.listings.columns import Column, count, frequency, plain, size
from logctl.admin.listings.units import NOT_READ, count_text, size_text
from logctl.admin.listings.wording import counted
from logctl.admin.topics.listing import SIZED
from logctl.admin.topics.service_topics import is_service_state
from logctl.admin.topics.usage_listing import retained_ms
from logctl.common.errors import AccessDenied
from logctl.tui.charts.sparklines import lag_trend_column, writes_trend_column
from logctl.tui.control.actions import ONE, Action, opens_row
from logctl.tui.control.muting import mute_actions
from logctl.tui.data.cluster_state import (
    INFO,
    RECOVERING,
    count_incidents,
    has_unchecked,
    is_problem,
    muted_incidents,
    other_counts,
    plain_cause,
    shown_causes,
    state_of,
)
from logctl.tui.data.collect import Item, PolledSource, ReadItems
from logctl.tui.data.sources import CHANGES, HEALTH, LAG, PRODUCE_RATE, all_items, read_rows, topic_names
from logctl.tui.data.trends import GROUP_LAG, TOPIC_WRITES, Trend
from logctl.tui.panes.overview import OverviewCharts
from logctl.tui.screens.audit import UNDO, change_style, change_time
from logctl.tui.screens.brokers import broker_remedies, broker_state_column, load_columns
from logctl.tui.screens.causes import cause_columns, incident_rows, remedy_actions, title_cells
from logctl.tui.screens.groups import STUCK_RECORD
from logctl.tui.view import ResourceView
from logctl.tui.widgets.columns import ALERT, ESSENTIAL, MUTED, WARNING, TableColumn, figure, listed
from logctl.tui.widgets.header import seconds_text
from logctl.tui.widgets.rate_columns import broker_rate_columns, topic_rate_columns
from logctl.tui.widgets.styled import Line
from logctl.tui.widgets.verdicts import group_rank, lag_state, verdict_style

if TYPE_CHECKING:
    from textual.widget import Widget

    from logctl.admin.contexts.session import Session
    from logctl.tui.charts.drawing import ChartSet

_SIZE: Final = listed(next(column for column in SIZED.columns if column.title == "SIZE"))
_ROWS_MAX: Final = 30
_TREND_FROM_CELLS: Final = 56

_EXPLAIN: Final = Action(
    "overview.explain", "Explain", lambda dashboard, items: dashboard.open("causes", row=items[0]["name"]), "d|y", ONE
)
_ACTIONS: Final = {
    "broker": (opens_row("overview.broker", "Open the broker", lambda item: ("brokers", ""), at_row=True),),
    "topic": (opens_row("overview.topic", "Open the topic", lambda item: ("messages", item["name"]), "enter|m"),),
    "group": (opens_row("overview.group", "Open the group", lambda item: ("lag", item["name"])), STUCK_RECORD),
    "change": (opens_row("overview.change", "Open the change", lambda item: ("audit", ""), at_row=True), UNDO),
}
"""By the `panel` of a row."""
_NEXT_PANEL: Final = Action("overview.panel", "Next panel", lambda dashboard, items: dashboard.turn(1), "tab")


def _read_topic_figures(session: Session, visible: Sequence[str]) -> ReadItems:
    """Size and retention. `visible` also has the rows of the other panels."""
    from logctl.admin.topics.figures import FigureMeter, retention_text

    topics = sorted(set(visible).intersection(topic_names(session))) if visible else []
    if not topics:
        return ReadItems(())
    sizes: Mapping[str, Item] = {}
    with suppress(AccessDenied):
        sizes = read_rows(session, "topic size", topics=topics).by_name
    return ReadItems(
        [
            {
                "name": figures.name,
                "retention": retention_text(figures._asdict()),
                "cleanup_policy": figures.cleanup_policy,
                "retention_ms": figures.retention_ms,
                "size_bytes": _SIZE.value(sizes[figures.name]) if figures.name in sizes else None,
            }
            for figures in FigureMeter().look(session.cluster, topics, session.deadline)
        ]
    )


_TOPIC_FIGURES: Final = PolledSource(
    "figures of busy topics", 15.0, _read_topic_figures, of_window=True, state=all_items
)


class Overview(ResourceView):
    name = "overview"
    title = "Overview"
    framed = False
    has_charts = True
    filter_refusal = "not on the overview; press 2 for topics, or 3 for groups"
    actions = (_EXPLAIN, _NEXT_PANEL)
    _usual_group: str | None = None

    def sources(self) -> Sequence[PolledSource]:
        return (HEALTH, PRODUCE_RATE, LAG, CHANGES, _TOPIC_FIGURES)

    def actions_for(self, item: Item | None) -> Sequence[Action]:
        if item is None:
            return (_NEXT_PANEL,)
        if "panel" in item:
            return (
                *_ACTIONS[item["panel"]],
                *(broker_remedies(item) if item["panel"] == "broker" else ()),
                _NEXT_PANEL,
            )
        if item["kind"] == "moving":
            return opens_row("overview.moves", "Show the progress", lambda item: ("reassignments", "")), _NEXT_PANEL
        if item["severity"] == "good":
            return _EXPLAIN._replace(key="enter|d|y", hint=False), _NEXT_PANEL
        return (
            *(remedy_actions(item) or [_EXPLAIN._replace(name="overview.open", key="enter", hint=False)]),
            _EXPLAIN,
            *mute_actions(item),
            _NEXT_PANEL,
        )

    def command(self) -> str:
        return "logctl cluster health"

    def body(self) -> Widget:
        from logctl.tui.widgets.overview_body import OverviewBody, OverviewPanels, TablePanel

        def table(
            title: str,
            source: PolledSource,
            columns: Callable[[int], Sequence[TableColumn]],
            items: Callable[[], Sequence[Item]],
            empty: str,
        ) -> TablePanel:
            return TablePanel(lambda: self._title(title, source), columns, items, lambda: self._notice(source, empty))

        panels = OverviewPanels(
            TablePanel(
                self._causes_title, lambda width: self.columns(), self.items, self.store.waiting_text, True, self.faulty
            ),
            table("Brokers", HEALTH, self._broker_columns, self._brokers, "brokers not recorded")._replace(
                title=self._brokers_title, counts_hidden=True
            ),
            table(
                "Busiest topics",
                PRODUCE_RATE,
                self._topic_columns,
                self._topics,
                "no topics; press 2, then n, to add one",
            ),
            table("Groups furthest behind", LAG, self._group_columns, self._groups, "no consumer groups")._replace(
                title=self._groups_title
            ),
            table("Recent changes", CHANGES, _change_columns, self._changes, "no changes logged")._replace(
                title=self._changes_title
            ),
        )
        return OverviewBody(panels, self)

    def _title(self, title: str, source: PolledSource) -> Line:
        """With the age of rows that are no longer current."""
        age_s = self.store.age_s(source.name)
        if age_s is None or not self.store.is_stale(source):
            return [(title, "")]
        return [(title, ""), (f"  {seconds_text(age_s)} old", ALERT)]

    def _notice(self, source: PolledSource, empty: str) -> str:
        reading = self.store.reading(source.name)
        if reading.error is not None:
            return reading.error.message
        if reading.value is None or reading.value.facts.get("records_per_s", 0) is None:
            return "reading…"
        return next(iter(reading.value.errors.values()), empty)

    # -- causes --------------------------------------------------------------------------------------------------------

    def columns(self) -> Sequence[TableColumn]:
        return cause_columns(self.store)

    def layout_key(self) -> int:
        return title_cells(self.store)

    def items(self) -> Sequence[Item]:
        causes = incident_rows(self.store)
        if self.store.reading(HEALTH.name).value is None:
            return causes
        if (moves := self.store.fact(HEALTH.name, "moves")) and self.store.reading(HEALTH.name).error is None:
            topics = ", ".join(sorted({move["topic"] for move in moves}))
            if moved := self.store.fact(HEALTH.name, "moved_bytes"):
                topics += f": {size_text(moved[0])} of {size_text(moved[1])} copied"
            causes.append(plain_cause("moving", INFO, f"Moving {counted(len(moves), 'partition')}", topics))
        title = "All causes are muted; see :muted" if muted_incidents(self.store) else "The health checks passed"
        return causes or [plain_cause("sound", "good", title, "")]

    def detail(self, item: Item, width: int) -> None:
        """The panels have rows of several kinds, and no pane."""

    def faulty(self, item: Item) -> bool:
        return is_problem(item)

    def _causes_title(self) -> Line:
        """Return the number of problems, and the numbers of recoveries, notes and muted causes."""
        rows, muted = self.items(), len(muted_incidents(self.store))
        if problems := count_incidents(filter(is_problem, rows)):
            title = counted(problems, "problem")
        elif has_unchecked(self.store):
            title = "Unchecked"
        elif any(state_of(row) == RECOVERING for row in rows):
            title = "Recovering"
        elif any(cause["kind"] == "not-permitted" for cause in shown_causes(self.store)):
            title = "No problems in the permitted checks"
        else:
            title = "No new problems" if muted else "No problems" if rows else "Health"
        return [(title, ""), *((f"  {text}", MUTED) for text in other_counts(rows, muted))]

    # -- charts --------------------------------------------------------------------------------------------------------

    def charts(self, item: Item) -> ChartSet:
        return self._charts_of(item).shown()

    def detail_sources(self, item: Item) -> Sequence[PolledSource]:
        return self._charts_of(item).sources()

    def _charts_of(self, item: Item) -> OverviewCharts:
        """A row without a group has the group that is furthest behind. Among groups that keep up, that place changes
        with every commit, so the chart stays with its group until another group is clearly worse."""
        first, kept = next(iter(self._groups()), None), self.store.item(LAG.name, self._usual_group or "")
        if not (first and kept) or group_rank(first)[0] > group_rank(kept)[0]:
            self._usual_group = first["name"] if first else None
        return OverviewCharts.of_row(self.store, item, self._usual_group)

    # -- tables --------------------------------------------------------------------------------------------------------

    def _brokers_title(self) -> Line:
        """With the partitions that lack a replica or a leader."""
        title, counts = self._title("Brokers", HEALTH), []
        for fact, role in (("under_replicated", WARNING), ("offline", ALERT)):
            if (number := self.store.fact(HEALTH.name, fact)) is not None and not self.store.is_stale(HEALTH):
                counts.append((f"  {number:,} {fact.replace('_', '-')}", role if number else MUTED))
        return [*title, ("  partitions:", MUTED), *counts] if counts else title

    def _brokers(self) -> Sequence[Item]:
        """Brokers that are down come first."""
        brokers = self.store.fact(HEALTH.name, "broker_figures") or ()
        unknown = {"state": "unknown", "controller": False} if self.store.is_stale(HEALTH) else {}
        rows = [{**broker, **unknown, "panel": "broker"} for broker in brokers]
        return rows if len(rows) <= 3 else sorted(rows, key=lambda broker: broker["state"] == "running")

    def _broker_columns(self, width: int) -> Sequence[TableColumn]:
        return [
            listed(plain("NODE", "id", number=True)),
            broker_state_column(),
            listed(plain("ADDRESS", "address", spare=3)),
            listed(plain("RACK", "rack", spare=4)),
            *broker_rate_columns(self.store, (0, 1)),
            *load_columns(self._brokers, max(4, min(20, (width - 104) // 4))),
            listed(Column("CONTROLLER", lambda item: "yes" if item["controller"] else "", spare=2)),
        ]

    def _topics(self) -> Sequence[Item]:
        return _busiest(self.store.value(PRODUCE_RATE.name), self.store.trend(TOPIC_WRITES))

    def _topic_columns(self, width: int) -> Sequence[TableColumn]:
        return [
            listed(plain("TOPIC", "name"))._replace(least=14),
            *topic_rate_columns(self.store, (0, 1)),
            listed(frequency("WRITES", "records_per_s", spare=1)),
            writes_trend_column(self.store, spare=2),
            figure(size("SIZE", "size_bytes", spare=3), self.store, _TOPIC_FIGURES.name, missing=NOT_READ),
            figure(
                plain("RETENTION", "retention", spare=4)._replace(key=retained_ms),
                self.store,
                _TOPIC_FIGURES.name,
                missing=NOT_READ,
            ),
        ]

    def _groups(self) -> Sequence[Item]:
        return _furthest_behind(self.store.value(LAG.name))

    def _groups_title(self) -> Line:
        title, total = self._title("Groups furthest behind", LAG), self.store.trend(GROUP_LAG).newest()
        if not total or self.store.is_stale(LAG):
            return title
        return [
            *title,
            (f"  total lag {count_text(round(total))}{'+' * bool(self.store.value(LAG.name).errors)}", MUTED),
        ]

    def _group_columns(self, width: int) -> Sequence[TableColumn]:
        return [
            listed(plain("GROUP", "name"))._replace(least=10),
            listed(count("LAG", "total_lag")),
            lag_trend_column(self.store, verdict_style, spare=ESSENTIAL if width >= _TREND_FROM_CELLS else 1),
            listed(TIME_LAG_COLUMN._replace(spare=2)),
            listed(Column("VERDICT", lag_state, spare=ESSENTIAL), verdict_style),
        ]

    def _changes_title(self) -> Line:
        title = self._title("Recent changes", CHANGES)
        if self.store.fact(CHANGES.name, "shared") is False:
            return [*title, ("  this machine only", MUTED)]
        return [*title, ("  incomplete", ALERT)] if self.store.fact(CHANGES.name, "complete") is False else title

    def _changes(self) -> Sequence[Item]:
        return [{**change, "panel": "change"} for change in self.store.items(CHANGES.name)[:_ROWS_MAX]]


@lru_cache(maxsize=1)
def _busiest(rates: ReadItems, trend: Trend) -> Sequence[Item]:
    unmeasured: list[Item] = [
        {"name": name, "records_per_s": None} for name in rates.facts.get("unmeasured_topics", ())
    ]
    listed_topics = rates.items or unmeasured
    topics = [
        topic for topic in listed_topics if not (topic["name"].startswith("__") or is_service_state(topic["name"]))
    ]
    busiest = nlargest(_ROWS_MAX, topics, key=lambda topic: trend.weights.get(topic["name"], 0))
    return [{**topic, "panel": "topic"} for topic in busiest]


@lru_cache(maxsize=1)
def _furthest_behind(groups: ReadItems) -> Sequence[Item]:
    return [{**group, "panel": "group"} for group in nlargest(_ROWS_MAX, groups.items, key=group_rank)]


def _change_columns(width: int) -> Sequence[TableColumn]:
    return [
        listed(Column("WHEN", change_time, key=lambda change: change["at"]), lambda change: MUTED),
        listed(plain("STATE", "state"), change_style),
        listed(Column("WHAT", description_of, prose=True, field="description")),
        listed(plain("BY", "by", spare=1), lambda change: MUTED),
    ]


VIEW = Overview
