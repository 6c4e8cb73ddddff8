"""The application: one view at a time, the line for commands and filters, and the dialogs of changes.

Readings arrive from worker threads as messages and are put into the store; the shown view takes its rows from there.
Several that arrive together repaint once.
"""

from __future__ import annotations

import os
import signal
from collections.abc import Callable, Mapping, Sequence
from functools import partial
from pathlib import Path
from typing import TYPE_CHECKING, Any, ClassVar, Final

from textual import events
from textual._context import active_message_pump
from textual.app import App, ComposeResult
from textual.binding import Binding, BindingType
from textual.message import Message
from textual.widget import Widget

from logctl.admin.listings.wording import counted
from logctl.common.advice import selected_cluster
from logctl.common.errors import LogctlError, UsageError
from logctl.common.system import console
from logctl.tui.charts.keys import with_chart_actions
from logctl.tui.command_line import complete_command, run_command
from logctl.tui.control.actions import Action
from logctl.tui.control.global_actions import ACTIONS
from logctl.tui.control.job_list import JobChanged, JobList
from logctl.tui.control.key_hints import hint_targets
from logctl.tui.control.navigation import Navigation, VisitedView
from logctl.tui.control.performing import perform, press
from logctl.tui.data.collect import Collector, Item, PolledSource, Reading
from logctl.tui.data.sources import HEALTH, LAG, PRODUCE_RATE
from logctl.tui.data.store import ReadingStore
from logctl.tui.data.time_window import TimeWindow
from logctl.tui.terminal.typed_keys import KeyFollowed, TypedEvent, TypedKeys
from logctl.tui.themes import chosen_theme
from logctl.tui.view import Page, ResourceView, view_class
from logctl.tui.views import tab_number
from logctl.tui.widgets.header import ClusterLabel, cluster_label, header_line
from logctl.tui.widgets.lines_view import ClickableLine, ClickTarget, LinesView
from logctl.tui.widgets.prompt import COMMAND, FILTER, Prompt
from logctl.tui.widgets.status_line import StatusLine, StatusNotice
from logctl.tui.widgets.tab_line import numbered_tabs
from logctl.tui.widgets.table import ItemTable
from logctl.tui.widgets.view_frame import ViewFrame, page_number

if TYPE_CHECKING:
    from textual.driver import Driver

    from logctl.admin.changes.registry import RegisteredChange
    from logctl.tui.data.cluster import ShownCluster
    from logctl.tui.menu.menu_screen import MenuScreen

_STYLE_SHEETS: Final = ("theme.tcss", "dialogs/dialogs.tcss", "records/records.tcss")
_RESTING_S: Final = 0.15
"""The sources of the detail pane are read once the cursor has rested for this long."""
_BACKGROUND_INTERVAL_S: Final = 15.0
"""Of the sources of the overview's charts while another view is shown."""


class ReadingDelivered(Message):
    """A source was read."""

    def __init__(self, reading: Reading) -> None:
        self.reading = reading
        super().__init__()


class DashboardApp(App[None], inherit_bindings=False):
    """`cluster`: None for a replay, which changes nothing. `collector` reads it and delivers to `take`."""

    CSS_PATH = [Path(__file__).parent / name for name in _STYLE_SHEETS]  # noqa: RUF012 - absolute, for subclasses
    ENABLE_COMMAND_PALETTE = False
    HORIZONTAL_BREAKPOINTS = [(0, "-narrow"), (70, "-broad")]  # noqa: RUF012 - Textual declares them so
    VERTICAL_BREAKPOINTS = [(0, "-short"), (18, "-tall")]  # noqa: RUF012
    BINDINGS: ClassVar[list[BindingType]] = [Binding("ctrl+c", "quit", show=False, priority=True)]
    waits_for = "connecting"
    """Shown until the first answer."""
    mode_title = ""
    mode_actions: Sequence[Action] = ()
    """Actions of every view in a replay or the demo, and their heading in the help."""

    def __init__(
        self,
        cluster: ShownCluster | None,
        collector_of: Callable[[Callable[[Reading], None]], Collector],
        store: ReadingStore | None = None,
        first: tuple[str, str] = ("overview", ""),
        driver_class: type[Driver] | None = None,
    ) -> None:
        # Without `ansi_color`, Textual turns the terminal's default colours into black on black for NO_COLOR.
        super().__init__(driver_class=driver_class, ansi_color=True if "NO_COLOR" in os.environ else None)
        theme = chosen_theme()
        self.register_theme(theme)
        self.theme = theme.name
        self.cluster = cluster
        self.store = store or ReadingStore()
        self.collector: Collector = collector_of(self.take)
        self.jobs = JobList(self)
        self.wanted_context = ""
        """The context whose cluster is to be shown as soon as it answers (`switching`)."""
        self.view: ResourceView = view_class(first[0])(self.store, first[1])
        self.navigation: Navigation = Navigation(self._here, self._go)
        self.filter_text = ""
        self.faults_only = False
        self.internal = False
        self.wide = False
        self.view_entered: Callable[[str], object] = str
        """Is called with the view's name."""
        self.frame = ViewFrame(self._open_page)
        self.table: ItemTable | None = None
        """The table with the cursor; None where the view has no table."""
        self.helped: tuple[str, Sequence[Action]] = ("", ())
        """Title and actions of the view from which the help was opened."""
        self._tables: list[ItemTable] = []
        """The first has the view's rows."""
        self._entered: ResourceView | None = None
        self._unread: set[str] = set()
        """The view's sources that have delivered nothing since it was entered."""
        self._top, self._tabs = LinesView(id="top"), ClickableLine(id="tabs")
        self._status = StatusLine(self.refresh_frame)
        self._prompt = Prompt(partial(complete_command, self))
        self._more_sources: Sequence[PolledSource] = ()
        self._detail_names: set[str] = set()
        self._menu: MenuScreen | None = None
        self._refresh_wanted = False
        self._layout_key: object = None
        self._mounted = False
        self._typed = TypedKeys(self, self._handle_typed)

    # -- layout --------------------------------------------------------------------------------------------------------

    def compose(self) -> ComposeResult:
        yield from (self._top, self._tabs, self.frame, self._prompt, self._status)

    def on_load(self) -> None:
        selected_cluster.set(self)  # the tasks of all widgets inherit this

    def flags_for(self, words: Sequence[str]) -> list[str]:
        """Return the flags with which an advised command reaches the cluster that is shown now."""
        return self.cluster.flags_for(words) if self.cluster else []

    async def on_mount(self) -> None:
        self._mounted = True
        self._tell_store()
        self.set_interval(1.0, self._tick)
        await self._enter()

    def _tell_store(self) -> None:
        """Give the views what they need to know of the shown cluster."""
        self.store.is_read_only = bool(self.refusal_of_changes)
        self.store.shown_command = str if self.cluster is None else self.cluster.shown_command

    def on_resize(self) -> None:
        self.call_after_refresh(self.refresh_soon)

    def _tick(self) -> None:
        """Ages count up, and a reading becomes overdue, without a new reading."""
        if not (self.is_headless or os.isatty(0)):
            signal.raise_signal(signal.SIGTERM)  # without SIGHUP, Textual would read the closed terminal in a loop
        if self.view.framed or not any(map(self.store.is_stale, self.view.sources())):
            self._refresh_header()
        else:
            self.refresh_soon()

    # -- views ---------------------------------------------------------------------------------------------------------

    def open(self, view: str, argument: str = "", row: str | None = None) -> None:
        """Show another view, with the cursor on the item named `row`; `back` returns here."""
        self.navigation.open(VisitedView(view, argument, row=row))

    def _open_page(self, page: Page) -> None:
        self.navigation.open_page(VisitedView(page.view, page.argument))

    def turn(self, step: int) -> None:
        """Go to the next panel or page, or with -1 to the previous."""
        pages = self.view.pages()
        panels = [table for table in self._tables if table.region.height]
        if pages:
            self._open_page(pages[(page_number(self.view) + step) % len(pages)])
        elif self.table in panels:
            panels[(panels.index(self.table) + step) % len(panels)].focus()

    def on_descendant_focus(self, event: events.DescendantFocus) -> None:
        if event.widget in self._tables and event.widget is not self.table:
            self._activate(event.widget)
            self.refresh_frame()

    def _activate(self, active: ItemTable | None) -> None:
        self.table = active
        for table in self._tables:
            table.show_cursor(table is active)

    def toggle_help(self) -> None:
        if self.view.name == "help":
            self.back()
        else:
            self.open("help")

    def back(self) -> None:
        """Return to the view before."""
        self.navigation.back()

    def escape(self) -> None:
        """Clear the charts' cursor, then the filter, then the marks; without these, return to the view before."""
        table = self.table
        if self.view.has_charts and self.store.window.cursor_s is not None:
            self.show_window(TimeWindow(self.store.window.span_s))
        elif self.filter_text:
            self.set_filter("")
        elif table is not None and table.marks:
            table.unmark()
            self.refresh_frame()
        else:
            self.back()

    def show_window(self, window: TimeWindow) -> None:
        """Give all charts another span or cursor."""
        self.store.window = window
        self.refresh_frame()

    def leave(self) -> None:
        """Return to the view before; from the first one, quit."""
        if self.navigation.history:
            self.back()
        else:
            self.call_later(self.action_quit)

    def _here(self) -> VisitedView:
        table = self._tables[0] if self._tables else None
        row = table.current["name"] if table is not None and table.current is not None else None
        order = (table.sorted_by, table.is_tree) if table else ((None, False), False)
        return VisitedView(self.view.name, self.view.argument, self.filter_text, row, *order)

    def _go(self, place: VisitedView) -> bool:
        """Whether there is such a view."""
        helped = self.view.title, self._view_actions()
        try:
            self.view = view_class(place.view)(self.store, place.argument)
        except LogctlError as error:
            self.say_error(error)
            return False
        self.helped = helped
        self.table, self._tables = None, []
        self.filter_text = place.filter
        self.call_later(self._enter, place)
        return True

    async def _enter(self, place: VisitedView | None = None) -> None:
        """Put the body of the view on the screen, and read what it needs."""
        view = self.view
        if view is self._entered:
            return  # two views were opened before the first was shown
        self._entered, self._detail_names = view, set()
        self.view_entered(view.name)
        self._unread = {source.name for source in view.sources()}
        body = view.body() or ItemTable(id="table")
        with self.batch_update():
            await self.frame.body.remove_children()
            await self.frame.body.mount(body)
            if view is not self.view:
                return
            self._tables = [body] if isinstance(body, ItemTable) else list(body.query(ItemTable))
            self._activate(next(iter(self._tables), None))
            (self.table or body).focus()
            if self.table is not None:
                title, descending = place.sorted_by if place and place.sorted_by[0] else view.sorted_by
                self.table.sort(title, descending=descending)
                self.show_rows(columns=True)
                if place is not None and place.is_tree:
                    self.table.show_as_tree(is_tree=True)
                if place is not None and place.row is not None:
                    self.table.go_to_name(place.row)
            self._watch()
            self.refresh_frame()
        self.call_after_refresh(self.refresh_soon)  # the sizes are known then

    def show_rows(self, *, columns: bool = False) -> None:
        if not self._tables:
            return
        table, view = self._tables[0], self.view
        items: Sequence[Item] = view.items()
        if not self.internal:
            items = [item for item in items if not view.internal(item)]
        if self.faults_only and not view.filter_refusal:
            items = [item for item in items if view.faulty(item)]
        layout_key = view.layout_key()
        columns, self._layout_key = columns or layout_key != self._layout_key, layout_key
        shown = [one for one in view.columns() if self.wide or not one.wide] if columns else None
        if columns:
            table.hidden_columns = [column for column in view.columns() if column.wide and not self.wide]
        table.show(items, shown)
        if columns:
            try:
                table.filter(self.filter_text)
            except UsageError as error:  # the view no longer has the column
                self.set_filter("")
                self.say(f"the filter was cleared: {error.message}", error=True)

    # -- readings ------------------------------------------------------------------------------------------------------

    def take(self, reading: Reading) -> None:
        """Called by worker threads."""
        if self._mounted:
            self.post_message(ReadingDelivered(reading))
        else:
            self.store.put(reading)

    def on_reading_delivered(self, message: ReadingDelivered) -> None:
        before = self.store.reading(message.reading.source)
        self.store.put(message.reading)
        is_first = message.reading.source in self._unread
        self._unread.discard(message.reading.source)
        if is_first or message.reading.value is not before.value or message.reading.error is not before.error:
            self.refresh_soon()
        if before.error is not None and message.reading.error is None and not self.collector.frozen:
            self.collector.retry_failed()

    def refresh_soon(self) -> None:
        """Show what is in the store, once for all that arrives together."""
        if not self._refresh_wanted:
            self._refresh_wanted = True
            self.call_next(self._refresh)

    def _refresh(self) -> None:
        self._refresh_wanted = False
        if not self._is_shown:
            return
        self.show_rows()
        self._prompt.complete_again()
        if self._menu is not None and self._menu.is_mounted:
            self._menu.refresh_from_store()
        for body in self.frame.body.children:
            if body.has_class("live"):
                body.refresh_from_store()  # type: ignore[attr-defined]
        for table in self._tables:
            is_stream = self.view.framed and table.parent is not self.frame.body  # records and query results
            table.is_loading = is_stream or bool(self._unread)
        self.refresh_frame()

    @property
    def _is_shown(self) -> bool:
        """False between two views, and while the application ends."""
        return self._entered is self.view and self._prompt.is_attached

    def refresh_frame(self) -> None:
        """Repaint what depends on the cursor or the data, apart from the rows."""
        if not self._is_shown:
            return
        self._refresh_header()
        active = tab_number(self.navigation.drilled_views())
        tabs = enumerate(numbered_tabs(active, self.size.width))
        self._tabs.show_targets([ClickTarget(tab, partial(self.navigation.open_tab, number)) for number, tab in tabs])
        switches = (("faults only", self.faults_only), ("all columns", self.wide))
        modes = [*([f"/{self.filter_text}"] if self.filter_text else ()), *(name for name, on in switches if on)]
        self.frame.show(self.view, self.table, modes)
        if (names := {source.name for source in self._detail_sources()}) != self._detail_names:
            self._detail_names = names
            self.set_timer(_RESTING_S, partial(self._cursor_rests, names))
        self.collector.choose_rows(
            [item["name"] for table in self._tables for item in table.window],
            {source: rows for table in self._tables for source, rows in table.coverage.wanted.items()},
        )
        if self._status.notice is None:
            self._status.show_targets(hint_targets(self, self.size.width - 2))

    def _refresh_header(self) -> None:
        label = cluster_label(self.cluster) if self.cluster is not None else ClusterLabel(self.title)
        label = label._replace(modes=(*label.modes, *filter(None, [self.sub_title])), waiting_text=self.waits_for)
        self._top.show([header_line(label, self.store, (*self.view.sources(), HEALTH)[0], self.size.width)])

    def on_item_table_moved(self) -> None:
        self.refresh_frame()

    def on_item_table_rearranged(self) -> None:
        self.refresh_frame()

    def _cursor_rests(self, detail_names: set[str]) -> None:
        if self._is_shown and detail_names == self._detail_names:
            self._watch()

    def on_item_table_opened(self) -> None:
        press(self, "enter")

    @property
    def current_row(self) -> Item | None:
        return None if self.table is None else self.table.current

    # -- keys and commands ---------------------------------------------------------------------------------------------

    def _view_actions(self) -> Sequence[Action]:
        own = self.view.actions_for(self.current_row)
        return with_chart_actions(own, self.store, hint=not self.view.framed) if self.view.has_charts else own

    def actions(self) -> list[Action]:
        """What can be done here: the view's actions, then those of every view. A key runs the first that has it."""
        return [*self._view_actions(), *self.mode_actions, *ACTIONS]

    async def on_event(self, event: events.Event) -> None:
        if isinstance(event, TypedEvent) and not event.is_forwarded and getattr(event, "key", "") != "ctrl+c":
            self.view.key_pressed()
            self._typed.put(event)
        else:
            await super().on_event(event)

    async def _handle_typed(self, event: TypedEvent) -> None:
        await super().on_event(event)

    def on_key_followed(self, message: KeyFollowed) -> None:
        message.arrived.set()

    def on_key(self, event: events.Key) -> None:
        if len(self.screen_stack) > 1 or self._prompt.has_class("open"):
            return
        if press(self, event.character if event.is_printable and event.character != " " else event.key):
            event.stop()
            event.prevent_default()

    def open_menu(self) -> None:
        """Show all actions for the selection, and read their present values while the menu is open."""
        from logctl.tui.menu.entries import ActionMenu
        from logctl.tui.menu.menu_screen import MenuScreen

        menu = ActionMenu(self.view, self.current_row, self.marked_rows, self.refusal_of_changes)
        if not menu.entries():
            self.say("nothing that has actions is selected")
            return
        self._menu = MenuScreen(menu)
        self.push_screen(self._menu, self._menu_closed)
        self.also_read(menu.sources())

    def _menu_closed(self, answer: None) -> None:
        self._menu = None
        self.also_read(())

    @property
    def marked_rows(self) -> Sequence[Item]:
        return self.table.chosen if self.table is not None and self.table.marks else ()

    @property
    def refusal_of_changes(self) -> str:
        return "a replayed recording is read-only" if self.cluster is None else self.cluster.refusal

    def also_read(self, sources: Sequence[PolledSource]) -> None:
        """Read these sources of a menu or a completion, in place of the earlier ones."""
        self._more_sources = sources
        self._watch()

    def _watch(self) -> None:
        """Read what the header, the view, its detail pane and the completion need. Charts that were shown go on."""
        charted = [source for source in (PRODUCE_RATE, LAG) if self.store.reading(source.name).value is not None]
        background = [source._replace(interval_s=_BACKGROUND_INTERVAL_S) for source in charted]
        self.collector.watch([*background, HEALTH, *self._more_sources, *self._detail_sources(), *self.view.sources()])

    def _detail_sources(self) -> Sequence[PolledSource]:
        """Return nothing before the first rows are shown, so that the past does not delay them."""
        is_shown = self.frame.shows_detail or not self.view.framed
        return self.view.detail_sources(self.current_row) if self.current_row and is_shown else ()

    def on_prompt_changed(self, message: Prompt.Changed) -> None:
        self.set_filter(message.text)

    def set_filter(self, text: str, *, is_entered: bool = False) -> bool:
        """Return whether the filter could be read. The rows stay as they are otherwise."""
        if not self._tables:
            return True
        try:
            self._tables[0].filter(text, is_entered=is_entered)
        except UsageError as error:
            self.say(error.with_hint(), error=True)
            return False
        self._status.clear_notice()
        self.filter_text = text
        self.refresh_frame()
        return True

    def on_prompt_entered(self, message: Prompt.Entered) -> None:
        if message.sign == FILTER and not self.set_filter(message.text, is_entered=True):
            self._prompt.open(FILTER, message.text)  # a click may have taken the focus
            return
        self._close_prompt()
        if message.sign == COMMAND:
            run_command(self, message.text, message.chosen)

    def on_prompt_left(self, message: Prompt.Left) -> None:
        if message.sign == FILTER:
            self.set_filter("")
        self._close_prompt()

    def _close_prompt(self) -> None:
        self._prompt.close()
        self.also_read(())
        for widget in [self.table] if self.table is not None else self.frame.body.children:
            widget.focus()

    def prompt(self, sign: str) -> None:
        """Open the line for a command or a filter."""
        self._prompt.open(sign, self.filter_text if sign == FILTER else "")

    # -- for actions ---------------------------------------------------------------------------------------------------

    def do(self, action: Action, items: Sequence[Item] | None = None) -> None:
        """Perform an action with the items, by default with the chosen rows."""
        perform(self, action, items)

    def say(self, sentence: str, *, error: bool = False) -> None:
        """Show a sentence in place of the key hints for some seconds."""
        self._status.show_notice(StatusNotice(sentence, error))

    def say_error(self, error: LogctlError) -> None:
        self.say(error.with_hint(), error=True)

    def recording_failed(self, sentence: str) -> None:
        """Nothing more can be recorded."""
        self.sub_title = ""
        self.say(sentence, error=True)

    def copy(self, text: str) -> None:
        """Put the text on the clipboard of the operator's terminal (OSC 52), also over SSH."""
        self.copy_to_clipboard(text)
        self.say(f"copied: {text}")

    def show(self, title: str, lines: Sequence[str]) -> None:
        """Show a text on a page of its own."""
        from logctl.tui.dialogs.text_screen import TextScreen

        self.push_screen(TextScreen(title, lines))

    def change(self, change: RegisteredChange, arguments: Mapping[str, Any]) -> None:
        """Open the form of a change with these arguments filled in."""
        from logctl.tui.forms.opening import open_form

        open_form(self, change, arguments)

    def review(self, change: RegisteredChange, arguments: Mapping[str, Any]) -> None:
        """Open the preview of a change whose arguments are complete."""
        from logctl.tui.forms.opening import review

        review(self, change, arguments)

    def on_job_changed(self, message: JobChanged) -> None:
        self.jobs.refresh(message.job)

    def show_cluster(self, cluster: ShownCluster) -> None:
        """Show another cluster from now on, in the last view that fits any cluster."""
        self.collector.watch(())
        self.collector.close()
        self.call_later(self._begin_with, cluster)  # after the readings that are on their way

    def _begin_with(self, cluster: ShownCluster) -> None:
        self.cluster = cluster
        self.sub_title = ""  # a recording is of one cluster, and ends here
        self.collector = Collector(cluster.connect, self.take)
        self.store.clear()
        self.store.pace, self.store.is_paused = self.collector.pace, False
        self._tell_store()
        self.jobs.publish()
        self.navigation.start_again()

    def copy_to_clipboard(self, text: str) -> None:
        console.copy_to_local_clipboard(text)
        super().copy_to_clipboard(text)

    def shell_command(self, *commands: str) -> str:
        """A pipeline of these commands, each with the flags that name the shown cluster."""
        return " | ".join(self.cluster.command_line(command) if self.cluster else command for command in commands)

    def _handle_exception(self, error: Exception) -> None:
        """End the application with the error, unless the error comes from a widget that was mounting when the operator
        quit. Textual then gives the widget no children, but still sends Mount."""
        source = active_message_pump.get(self)
        is_mounting = isinstance(source, Widget) and not source.is_mounted
        is_ending = self._exit or not self.is_running
        if not (is_ending and is_mounting):
            super()._handle_exception(error)

    def _fatal_error(self) -> None:
        """Textual would print every local variable, unmasked records among them. `run_to_end` raises instead."""
        self._close_messages_no_wait()

    def run_to_end(self) -> None:
        """Run until the operator quits. Raises the exception that ended the application."""
        self.run()
        if self._exception is not None:
            raise self._exception

    async def action_quit(self) -> None:
        running = [job for job in self.jobs if not job.state.over]
        if running and not (self._status.notice and self._status.notice.confirms_quit):
            text = f"quit again to exit and interrupt {counted(len(running), 'running job')}"
            self._status.show_notice(StatusNotice(text, is_error=True, confirms_quit=True))
            return
        self.jobs.interrupt(running)
        self.collector.close()
        self.exit()
