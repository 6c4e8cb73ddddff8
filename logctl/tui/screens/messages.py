"""The records of a topic. They are read beside the screen (`browsing`), and not at intervals."""

from __future__ import annotations

import os
import threading
from collections.abc import Callable, Sequence
from functools import partial
from typing import TYPE_CHECKING, Final, cast

from logctl.admin.listings.wording import counted
from logctl.client.positions import parse_position
from logctl.common.errors import LogctlError, UsageError
from logctl.tui.control.actions import NOTHING, ONE, SOME, Action, Dashboard
from logctl.tui.data.collect import Item, PolledSource, Reading, ReadItems
from logctl.tui.records.range_texts import REST_KEY, no_match_text, range_titles
from logctl.tui.records.record_address import parse_address
from logctl.tui.records.record_rows import record_columns
from logctl.tui.screens.causes import skip_actions
from logctl.tui.screens.topic_page import TopicPage, summary_source
from logctl.tui.view import Detail
from logctl.tui.widgets.columns import TableColumn

if TYPE_CHECKING:
    from textual.widget import Widget

    from logctl.admin.contexts.session import Session
    from logctl.admin.records.browse import BrowsedRecord
    from logctl.admin.records.text import Forms
    from logctl.tui.app import DashboardApp
    from logctl.tui.data.store import ReadingStore
    from logctl.tui.records.browsing import TopicBrowsing

_POSITIONS = (
    "type 'end'       to read the last records",
    "type '-1000'     to read the last 1000 records",
    "type 'beginning' to read the first records",
    "type '42'        to read every partition from offset 42 on",
    "type '10m ago'   to read from 10 minutes ago; units s, m, h",
    "type '2026-01-31T12:00:00Z' to read from that time on",
)


def _browsing(dashboard: Dashboard) -> TopicBrowsing:
    """Raises UsageError where nothing is browsed."""
    found = cast("Messages", dashboard.view).browsing
    if found is None:
        raise UsageError("no topic is open in this view")
    return found


def _on_browsing(run: Callable[[TopicBrowsing], None]) -> Callable[[Dashboard, Sequence[Item]], None]:
    return lambda dashboard, items: run(_browsing(dashboard))


def _records(items: Sequence[Item]) -> list[BrowsedRecord]:
    return [item["record"] for item in items]


def _seek(dashboard: Dashboard, items: Sequence[Item]) -> None:
    from logctl.tui.dialogs.ask_screen import AskScreen

    browsing = _browsing(dashboard)

    def take(text: str, is_confirmed: bool) -> str:
        browsing.start(text)
        return ""

    cast("DashboardApp", dashboard).push_screen(AskScreen("Read from", _POSITIONS, take, parse_position))


def _older(browsing: TopicBrowsing) -> None:
    if browsing.page.held and browsing.page.is_first:
        raise UsageError("there are no older records to show")
    browsing.older()


def _search_rest(browsing: TopicBrowsing) -> None:
    if browsing.terms is None:
        raise UsageError("there is no search to continue", "press / to search")
    browsing.search_rest()


def _search_help(dashboard: Dashboard, items: Sequence[Item]) -> None:
    from logctl.admin.records import masks
    from logctl.admin.records.search import matching as search

    rules = [line[4:] for line in (masks.__doc__ or "").splitlines() if line.startswith("    ")]
    lines = [*search.explained(), "", "Rules that mask record data (--mask, or logctl.mask in the context):", *rules]
    dashboard.show("Search, after '/'", lines)


def _open(dashboard: Dashboard, items: Sequence[Item]) -> None:
    from logctl.tui.records.record_screen import RecordScreen
    from logctl.tui.widgets.prompt import Prompt

    app, browsing = cast("DashboardApp", dashboard), _browsing(dashboard)
    table = app.table
    assert table is not None
    shown = list(table.shown)
    first = next((index for index, item in enumerate(shown) if item is table.current), 0)

    def filter_by(term: str) -> None:
        app.post_message(Prompt.Changed(f"{app.filter_text} {term}".strip()))

    def closed(result: tuple[int, bool] | None) -> None:
        index, edits = result or (first, False)
        if index != first:
            table.go_to_name(shown[index]["name"])
        if edits:
            app.do(_EDIT._replace(run=lambda dashboard, items: _edit(dashboard, [shown[index]])))

    screen = RecordScreen(
        browsing.topic, _records(shown), first, browsing.decoder, _whole(app, browsing), browsing.terms, filter_by
    )
    app.push_screen(screen, closed)


def _whole(app: DashboardApp, browsing: TopicBrowsing) -> Callable[[BrowsedRecord], BrowsedRecord]:
    """Reads a record again where it was cut, with a connection of its own."""

    def whole(one: BrowsedRecord) -> BrowsedRecord:
        if not one.is_cut:
            return one
        assert app.cluster is not None
        with app.cluster.connect() as session:
            return browsing.whole(session, one)

    return whole


def _copy(dashboard: Dashboard, items: Sequence[Item]) -> None:
    from logctl.tui.records.record_copies import json_lines

    cast("DashboardApp", dashboard).copy_to_clipboard(json_lines(_browsing(dashboard).topic, _records(items)))
    dashboard.say(
        f"copied {len(items)} records to the clipboard as JSON lines"
        if len(items) > 1
        else f"copied record {items[0]['name']} to the clipboard as JSON"
    )


def _export(dashboard: Dashboard, items: Sequence[Item]) -> None:
    from logctl.tui.dialogs.ask_screen import AskScreen

    app, browsing = cast("DashboardApp", dashboard), _browsing(dashboard)
    table = app.table
    assert table is not None
    records = _records(items if table.marks else table.shown)

    def take(path: str, is_confirmed: bool) -> str:
        if os.path.lexists(os.path.expanduser(path)) and not is_confirmed:
            return "the export file exists; press enter again to replace it"
        whole = _whole(app, browsing)
        _in_thread(app, lambda: _exported(path, browsing.topic, records, whole, is_confirmed))
        return ""

    lines = ["The export file gets one JSON line per record, in the format of `record produce --json`."]
    title = f"Export {counted(len(records), 'marked record' if table.marks else 'shown record')}"
    app.push_screen(AskScreen(title, lines, take, text=f"{browsing.topic}.jsonl"))


def _exported(
    path: str,
    topic: str,
    records: Sequence[BrowsedRecord],
    whole: Callable[[BrowsedRecord], BrowsedRecord],
    replace: bool,
) -> str:
    from logctl.tui.records.record_copies import export

    return f"wrote {counted(export(path, topic, records, whole, replace=replace), 'record')} to {path}"


def _in_thread(app: DashboardApp, work: Callable[[], str]) -> None:
    """Work beside the screen, and say what came of it."""

    def run() -> None:
        try:
            sentence, failed = work(), False
        except LogctlError as error:
            sentence, failed = error.message, True
        if sentence:
            app.call_from_thread(app.say, sentence, error=failed)

    threading.Thread(target=run, name="read records", daemon=True).start()


def _new(dashboard: Dashboard, items: Sequence[Item]) -> None:
    from logctl.tui.records.write_actions import write_new

    write_new(cast("DashboardApp", dashboard), _browsing(dashboard))


def _edit(dashboard: Dashboard, items: Sequence[Item]) -> None:
    from logctl.tui.records.write_actions import edit_and_resend

    app, browsing, browsed = cast("DashboardApp", dashboard), _browsing(dashboard), items[0]["record"]

    def read_whole() -> str:
        whole = _whole(app, browsing)(browsed)
        app.call_from_thread(edit_and_resend, app, browsing, whole)
        return ""

    if browsed.is_cut and not browsed.is_masked:
        _in_thread(app, read_whole)
    else:
        edit_and_resend(app, browsing, browsed)


def _produce(dashboard: Dashboard, items: Sequence[Item]) -> None:
    from logctl.tui.records.write_actions import write_copy

    write_copy(cast("DashboardApp", dashboard), _browsing(dashboard), items[0]["record"])


def _choose_column(dashboard: Dashboard, items: Sequence[Item]) -> None:
    from logctl.tui.records.column_screen import ColumnScreen, suggested_fields

    app, view = cast("DashboardApp", dashboard), cast("Messages", dashboard.view)

    def toggle(field: str | None) -> None:
        if field:
            fields = view.fields
            _show_fields(app, [name for name in fields if name != field] if field in fields else [*fields, field])

    app.push_screen(ColumnScreen(view.fields, suggested_fields(items[0]) if items else {}), toggle)


def _show_fields(dashboard: Dashboard, fields: Sequence[str]) -> None:
    view = cast("Messages", dashboard.view)
    _browsing(dashboard).show_fields(fields)
    view.store.put(Reading(f"columns of {view.topic}", ReadItems((), facts={"fields": list(fields)})))
    cast("DashboardApp", dashboard).show_rows(columns=True)


def _choose_formats(dashboard: Dashboard, items: Sequence[Item]) -> None:
    from logctl.admin.records.topic_formats import with_choices
    from logctl.tui.dialogs.ask_screen import AskScreen

    view, browsing = cast("Messages", dashboard.view), _browsing(dashboard)
    before = browsing.format.forms

    present = [f"{part}={form}" for part, form in before._asdict().items()]

    def chosen(text: str) -> Forms:
        return with_choices(before, [choice for choice in text.split() if choice not in present])

    def take(text: str, is_confirmed: bool) -> str:
        forms = chosen(text)
        browsing.show_as(forms)
        view.store.put(Reading(f"formats of {view.topic}", ReadItems((), facts={"forms": list(forms)})))
        return ""

    lines = [
        "Formats: string, short, int, long, float, double, msgpack, cbor.",
        f"To keep a format, set logctl.format={view.topic}:key=long in the context.",
    ]
    cast("DashboardApp", dashboard).push_screen(AskScreen("Formats", lines, take, chosen, " ".join(present)))


def _read_ends(topic: str, partition: int | None, session: Session, visible: Sequence[str]) -> ReadItems:
    """Return the end offsets of the partitions that have a leader."""
    from logctl.client.positions import ranges

    cluster = session.cluster
    [described] = cluster.refresh(session.deadline, [topic]).topics
    numbers = [entry.partition_index for entry in described.partitions if entry.leader_id >= 0]
    places = [(topic, number) for number in numbers if partition in (None, number)]
    held = ranges(cluster, places, False, session.deadline)
    return ReadItems((), facts={"ends": [[number, span.end] for (_, number), span in held.items()]})


def _open_settings(dashboard: Dashboard, items: Sequence[Item]) -> None:
    dashboard.open("configs", cast("Messages", dashboard.view).topic)


_WRITES: Final = ("record", "produce")
_EDIT: Final = Action("messages.edit", "Edit and resend", _edit, "e", ONE, _WRITES)


class Messages(TopicPage):
    name = "messages"
    title = "Records"
    needs = "topic"
    actions = (
        Action("messages.open", "Open", _open, "enter|d|y", ONE),
        Action("messages.seek", "Go to", _seek, "t", NOTHING),
        Action("messages.follow", "Follow", _on_browsing(lambda browsing: browsing.follow()), "f"),
        Action("messages.columns", "Columns", _choose_column, "T"),
        Action("messages.new", "New", _new, "n", NOTHING, _WRITES),
        _EDIT,
        Action("messages.older", "Older records", _on_browsing(_older), "O", hint=False),
        Action("messages.newer", "Newer records", _on_browsing(lambda browsing: browsing.newer()), "N", hint=False),
        Action("messages.rest", "Search the rest", _on_browsing(_search_rest), REST_KEY, hint=False),
        Action("messages.export", "Export", _export, "ctrl+e", SOME),
        Action("messages.copy", "Copy as JSON", _copy, "c", SOME),
        Action("messages.produce", "Copy record to a topic", _produce, "K", ONE, _WRITES),
        Action("messages.no-columns", "Reset the columns", lambda app, items: _show_fields(app, ()), "", hint=False),
        Action("messages.formats", "Formats", _choose_formats, "#", hint=False),
        Action("messages.configs", "Settings", _open_settings, "s", hint=False),
        Action("messages.stop", "Stop reading", _on_browsing(lambda browsing: browsing.stop()), "x", hint=False),
        Action("messages.again", "Reload records", _on_browsing(lambda browsing: browsing.again()), "r", hint=False),
        Action("messages.search-help", "Search syntax", _search_help, "I", hint=False),
    )

    def __init__(self, store: ReadingStore, argument: str = "") -> None:
        super().__init__(store, argument)
        self.topic, self.partition, self.offset = parse_address(argument)
        self.browsing: TopicBrowsing | None = None
        self.width = 80
        """Of the table."""
        self.pending_key = ""
        """Is pressed once the first page is read, because a new record takes the format of the last record."""

    @property
    def fields(self) -> Sequence[str]:
        """The operator's columns; they are kept for each topic while its cluster is shown."""
        return self.store.fact(f"columns of {self.topic}", "fields") or ()

    @property
    def forms(self) -> Forms | None:
        """The formats that the operator chose; they are kept like the columns."""
        from logctl.admin.records.text import Forms

        chosen = self.store.fact(f"formats of {self.topic}", "forms")
        return Forms(*chosen) if chosen else None

    @property
    def _ends_source(self) -> PolledSource:
        name = f"end offsets of {self.topic}:{'all' if self.partition is None else self.partition}"
        return PolledSource(name, 3.0, partial(_read_ends, self.topic, self.partition))

    @property
    def arrived(self) -> int:
        """How many offsets were written since the shown records were read."""
        ends = dict(self.store.fact(self._ends_source.name, "ends") or ())
        return 0 if self.browsing is None else self.browsing.arrived(ends)

    @property
    def summary_topic_id(self) -> str | None:
        """In hexadecimal, as the summary above the records has read it last."""
        return (self.store.item(summary_source(self.topic).name, self.topic) or {}).get("topic_id")

    def sources(self) -> Sequence[PolledSource]:
        return summary_source(self.topic), self._ends_source

    def columns(self) -> Sequence[TableColumn]:
        return record_columns(self.width, self.fields, with_partition=self.partition is None)

    def items(self) -> Sequence[Item]:
        return () if self.browsing is None else self.browsing.items

    def actions_for(self, item: Item | None) -> Sequence[Action]:
        skips = () if item is None else skip_actions(self.store, self.topic, item["partition"], item["offset"])
        return (*skips, *super().actions_for(item))

    def detail(self, item: Item, width: int) -> Detail | None:
        from logctl.tui.records.record_detail import record_detail

        terms = self.browsing.terms if self.browsing else None
        return record_detail(item, width, terms.marks if terms else ())

    def key_pressed(self) -> None:
        if self.browsing is not None:
            self.browsing.key_pressed()

    def extents(self) -> Sequence[str]:
        return () if self.browsing is None else range_titles(self.browsing)

    def notice(self) -> str:
        browsing = self.browsing
        if browsing is None or (browsing.is_running and not browsing.page.is_followed):
            return "reading…"
        if browsing.error is not None:
            return self._refusal(browsing.error)
        if browsing.terms is not None:
            return no_match_text(browsing)
        if browsing.page.offline:
            return "no records found; partitions without a leader could not be read"
        if any(held.end > held.first for held in browsing.page.held.values()):
            return "there are no records in this range of offsets"
        return f"{'the topic' if self.partition is None else 'the partition'} has no records"

    def _refusal(self, error: LogctlError) -> str:
        if error.kafka_name == "TOPIC_AUTHORIZATION_FAILED":
            return f"not permitted: reading records needs the read permission on topic {self.topic}"
        return error.with_hint()

    def command(self) -> str:
        from logctl.tui.records.record_commands import page_command

        return "" if self.browsing is None else page_command(self.browsing)

    def body(self) -> Widget | None:
        from logctl.tui.records.records_pane import RecordsPane

        return RecordsPane(self)


VIEW = Messages
