"""Actions of every view: moving, marking, sorting, filtering, copying and leaving."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from typing import TYPE_CHECKING, Final, cast

from logctl.tui.control.actions import ONE, SOME, Action, Dashboard
from logctl.tui.data.collect import Item
from logctl.tui.panes.fields import field_lines
from logctl.tui.panes.layout import pane_table_lines
from logctl.tui.views import TABS

if TYPE_CHECKING:
    from logctl.tui.app import DashboardApp
    from logctl.tui.widgets.table import ItemTable

_DETAIL_CELLS: Final = 64


def _app(run: Callable[[DashboardApp], object]) -> Callable[[Dashboard, Sequence[Item]], None]:
    return lambda dashboard, items: cast(None, run(cast("DashboardApp", dashboard)))


def _table(run: Callable[[ItemTable], object]) -> Callable[[Dashboard, Sequence[Item]], None]:
    """Does nothing where the view has no table."""

    def act(app: DashboardApp) -> None:
        if app.table is not None:
            before = app.table.current
            run(app.table)
            if app.table.current is before:  # a moved cursor refreshes the frame by itself
                app.call_next(app.refresh_frame)

    return _app(act)


def _sort(step: int) -> Callable[[ItemTable], None]:
    """Sort by the next column, or the one before."""

    def run(table: ItemTable) -> None:
        titles = [None, *(column.title for column in table.columns if column.is_known())]
        title, _ = table.sorted_by
        place = titles.index(title) if title in titles else 0
        chosen = titles[(place + step) % len(titles)]
        number = any(column.title == chosen and column.number for column in table.columns)
        table.sort(chosen, descending=number)

    return run


def _flip(table: ItemTable) -> None:
    title, descending = table.sorted_by
    table.sort(title, descending=not descending)


def _mark(table: ItemTable) -> None:
    table.mark()
    table.move(1)


def _toggle(attribute: str, *, columns: bool = False) -> Callable[[DashboardApp], None]:
    def run(app: DashboardApp) -> None:
        setattr(app, attribute, not getattr(app, attribute))
        app.show_rows(columns=columns)
        app.refresh_soon()

    return run


def _pace(factor: float) -> Callable[[DashboardApp], None]:
    def run(app: DashboardApp) -> None:
        app.store.pace = app.collector.pace = min(64.0, max(0.25, app.collector.pace * factor))
        app.say(f"refresh interval: {app.collector.pace:g} times the default")

    return run


def _freeze(app: DashboardApp) -> None:
    app.collector.freeze(not app.collector.frozen)
    app.store.is_paused = app.collector.frozen
    app.refresh_soon()


def _copy_name(dashboard: Dashboard, items: Sequence[Item]) -> None:
    dashboard.copy("\n".join(str(item["name"]) for item in items))


def _copy_command(app: DashboardApp) -> None:
    command = app.view.command() if app.view.local else app.shell_command(app.view.command())
    if command:
        app.copy(command)
    else:
        app.say("this view has no equivalent shell command")


def _toggle_detail(app: DashboardApp) -> None:
    app.frame.shows_detail = not app.frame.shows_detail
    app.refresh_soon()


def _toggle_tree(app: DashboardApp) -> None:
    if (table := app.table) is None or not table.columns[0].has_names:
        app.say("this view has no names to fold")
        return
    table.show_as_tree(is_tree=not table.is_tree)
    app.refresh_frame()


def _tab(number: int) -> Action:
    return Action(
        f"tab-{number + 1}",
        f"Tab {TABS[number].label}",
        _app(lambda app: app.navigation.open_tab(number)),
        str(number + 1),
        hint=False,
    )


def _details(dashboard: Dashboard, items: Sequence[Item]) -> None:
    detail = dashboard.view.detail(items[0], _DETAIL_CELLS)
    drawn = [] if detail is None else [*detail.lines, ()]
    for table in detail.tables if detail else ():
        drawn += [*pane_table_lines(table, _DETAIL_CELLS), ()] if table.items else []
    pane = ["".join(text for text, _ in line).rstrip() for line in drawn]
    dashboard.show(str(items[0]["name"]), [*pane, *field_lines(dashboard.view.details(items[0]))])


ACTIONS: Final[Sequence[Action]] = (
    Action("actions", "Actions", _app(lambda app: app.open_menu()), "a"),
    Action("go", "Command", _app(lambda app: app.prompt(":")), ":|ctrl+p"),
    Action("filter", "Filter", _app(lambda app: app.prompt("/")), "/"),
    Action("back", "Back", _app(lambda app: app.escape()), "escape|[", hint=False),
    Action("leave", "Previous view, or quit if there is none", _app(lambda app: app.leave()), "q", hint=False),
    Action("forward", "Forward", _app(lambda app: app.navigation.forward()), "]", hint=False),
    Action("details", "Show all fields of the row", _details, "d|y|enter", ONE, hint=False),
    Action("down", "Next row", _table(lambda table: table.move(1)), "j|down", hint=False),
    Action("up", "Previous row", _table(lambda table: table.move(-1)), "k|up", hint=False),
    Action("page-down", "Scroll down", _table(lambda table: table.move(table.lines)), "pagedown|ctrl+f", hint=False),
    Action("page-up", "Scroll up", _table(lambda table: table.move(-table.lines)), "pageup|ctrl+u", hint=False),
    Action("first", "First row", _table(lambda table: table.go_to(0)), "g|home", hint=False),
    Action("last", "Last row", _table(lambda table: table.go_to(table.row_count)), "G|end", hint=False),
    Action("mark", "Mark the row", _table(_mark), "space", hint=False),
    Action(
        "mark-all",
        "Mark all table rows shown, for an action",
        _table(lambda table: table.mark([one["name"] for one in table.shown])),
        "V",
        hint=False,
    ),
    Action("unmark", "Unmark all", _table(lambda table: table.unmark()), hint=False),
    Action("sort-next", "Sort by the next column", _table(_sort(1)), ">", hint=False),
    Action("sort-before", "Sort by the previous column", _table(_sort(-1)), "<", hint=False),
    Action("sort-flip", "Reverse the sort order", _table(_flip), "o", hint=False),
    Action("faults", "Show only unhealthy table rows", _app(_toggle("faults_only")), "z", hint=False),
    Action("internal", "Show or hide internal topics and groups", _app(_toggle("internal")), "i", hint=False),
    Action("wide", "Show or hide extra columns", _app(_toggle("wide", columns=True)), "w", hint=False),
    Action("tree", "Show names as a tree, or as a list", _app(_toggle_tree), "Y", hint=False),
    Action("refresh", "Refresh now", _app(lambda app: app.collector.read_now()), "r", hint=False),
    Action("freeze", "Pause or resume refreshing", _app(_freeze), "p", hint=False),
    Action("slower", "Refresh the data half as often", _app(_pace(2)), "-", hint=False),
    Action("faster", "Refresh the data twice as often", _app(_pace(0.5)), "+", hint=False),
    Action("copy", "Copy the selected rows' names", _copy_name, "c", SOME, hint=False),
    Action("copy-command", "Copy the equivalent logctl command", _app(_copy_command), "C", hint=False),
    Action("detail-pane", "Show or hide the detail pane", _app(_toggle_detail), "v", hint=False),
    Action("next-page", "Next panel or page", _app(lambda app: app.turn(1)), "tab", hint=False),
    Action("previous-page", "Previous panel or page", _app(lambda app: app.turn(-1)), "shift+tab", hint=False),
    *map(_tab, range(len(TABS))),
    Action("help", "Help", _app(lambda app: app.toggle_help()), "?"),
    Action("quit", "Quit", _app(lambda app: app.call_later(app.action_quit)), "Q|ctrl+q", hint=False),
)
