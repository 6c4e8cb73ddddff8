"""A view: what one screen shows and what can be done there. Nothing here draws.

A module in `screens` defines one as VIEW, and `views` lists it. Its rows are the items of its first source; columns of
further sources are found by the item's name (`columns.figure`), so that names appear before their figures.
"""

from __future__ import annotations

from collections.abc import Sequence
from importlib import import_module
from typing import TYPE_CHECKING, ClassVar, NamedTuple

from logctl.admin.listings.units import UNKNOWN
from logctl.common.errors import UsageError
from logctl.tui.charts.drawing import ChartSet
from logctl.tui.data.collect import Item, PolledSource
from logctl.tui.data.store import ReadingStore
from logctl.tui.views import VIEWS
from logctl.tui.widgets.columns import TableColumn
from logctl.tui.widgets.styled import Line, labelled, side_by_side, width_of

if TYPE_CHECKING:
    from textual.widget import Widget

    from logctl.tui.control.actions import Action

_FIELD_CELLS = 36


class PaneTable(NamedTuple):
    """A small table in the detail pane, the most important row first. `total`: of all rows, if more exist."""

    columns: Sequence[TableColumn]
    items: Sequence[Item]
    total: int = 0


class Detail(NamedTuple):
    """The content of the pane that follows the cursor. Lines that do not fit are cut."""

    title: str
    lines: Sequence[Line]
    tables: Sequence[PaneTable] = ()
    is_text_first: bool = False
    """Charts get only the room that the lines leave."""


class Page(NamedTuple):
    """A tab among the views of one resource."""

    label: str
    view: str
    argument: str = ""


class ResourceView:
    """One of the screens. `argument`: what it is about, such as the topic whose partitions are listed."""

    name: ClassVar[str]
    """As it is typed after ':'."""
    title: ClassVar[str]
    actions: ClassVar[Sequence[Action]] = ()
    """The first that takes one item and has no key but enter opens an item."""
    sorted_by: ClassVar[tuple[str | None, bool]] = (None, False)
    """The title of the column that it is sorted by at first, and whether the largest comes first."""
    needs: ClassVar[str] = ""
    """What the argument names, where the view cannot do without: 'group'."""
    local: ClassVar[bool] = False
    """Whether it shows what is on this machine, so that its shell command names no cluster."""
    framed: ClassVar[bool] = True
    """False where the body draws frames of its own."""
    has_charts: bool = False
    leads_menu: ClassVar[bool] = False
    """Whether the menu has the view's actions before those of the row's topic or group."""
    filter_refusal: ClassVar[str] = ""
    """Why the rows cannot be filtered; empty where they can."""

    def __init__(self, store: ReadingStore, argument: str = "") -> None:
        """Raises UsageError for an argument that is missing or means nothing."""
        if self.needs and not argument:
            hint = f"type :{self.name} {self.needs.upper()}"
            raise UsageError(f"no {self.needs} was named for the {self.name} view", hint)
        self.store = store
        self.argument = argument

    @property
    def heading(self) -> str:
        """What the screen is about, in the breadcrumbs."""
        return f"{self.title} {self.argument}".rstrip()

    def extents(self) -> Sequence[str]:
        """Which part of the data the rows come from, for the title: forms from the longest to the shortest."""
        return ()

    def sources(self) -> Sequence[PolledSource]:
        """What is read while the view is shown; the first has the rows."""
        return ()

    def columns(self) -> Sequence[TableColumn]:
        raise NotImplementedError

    def layout_key(self) -> object:
        """A value that changes when the data calls for other columns."""
        return None

    def items(self) -> Sequence[Item]:
        """The rows, in their usual order."""
        sources = self.sources()
        return self.store.items(sources[0].name) if sources else ()

    def faulty(self, item: Item) -> bool:
        """Whether 'faults only' keeps the item."""
        return False

    def internal(self, item: Item) -> bool:
        """Whether the item is the cluster's own, which is hidden at first."""
        return bool(item.get("internal"))

    def argument_for(self, item: Item) -> str:
        """What names the item where another view is about it."""
        return str(item["name"])

    def details(self, item: Item) -> Item:
        """All that is known of the item, for a page of its own."""
        found = [self.store.item(source.name, item["name"]) or {} for source in self.sources()]
        return {name: value for one in [item, *found] for name, value in one.items()}

    def actions_for(self, item: Item | None) -> Sequence[Action]:
        """The actions while the cursor is on the item."""
        return self.actions

    def detail(self, item: Item, width: int) -> Detail | None:
        """The pane for the item under the cursor, by default with each column that has a value; None hides the pane."""
        name, *columns = self.columns()
        filled = [column for column in columns if column.text(item) not in ("", UNKNOWN)]
        fields = [(column.title.lower(), [(column.text(item), column.style(item))]) for column in filled]
        return Detail(name.text(item), field_lines(fields, width))

    def charts(self, item: Item) -> ChartSet:
        """The charts for the item under the cursor, in a view that `has_charts`."""
        return ChartSet()

    def detail_sources(self, item: Item) -> Sequence[PolledSource]:
        """What is read for the detail pane and the charts while the cursor rests on the item."""
        return ()

    def summary(self) -> Sequence[Line]:
        """Lines above the table."""
        return ()

    def pages(self) -> Sequence[Page]:
        """The views of the same resource, this view among them."""
        return ()

    def notice(self) -> str:
        """A sentence in place of rows, where there are none."""
        return f"there are no {self.title.lower()}"

    def key_pressed(self) -> None:
        """Called when a key arrives, before its action."""

    def command(self) -> str:
        """The shell's command that shows the same."""
        return ""

    def body(self) -> Widget | None:
        """A widget of its own in place of the table."""
        return None


def field_lines(fields: Sequence[tuple[str, str | Line]], width: int) -> list[Line]:
    """Labelled values for a detail pane: short fields side by side, then long fields wrapped."""
    count = max(1, min(3, width // _FIELD_CELLS))
    label_cells = max((len(label) for label, _ in fields), default=0)
    fields = [(label.ljust(label_cells), value) for label, value in fields]
    is_short = [width_of(line) <= width // count - 2 for line in labelled(fields)]
    short = labelled([field for field, fits in zip(fields, is_short, strict=True) if fits])
    long = labelled([field for field, fits in zip(fields, is_short, strict=True) if not fits], width)
    rows = -(-len(short) // count)
    return [*side_by_side([short[index * rows : (index + 1) * rows] for index in range(count)], width), *long]


def named(word: str) -> str | None:
    """The name of the view that a word means: its name or an alias."""
    for name, entry in VIEWS.items():
        if word == name or word in entry.aliases:
            return name
    return None


def view_class(name: str) -> type[ResourceView]:
    """The class of a view. Raises UsageError for a name that no view has."""
    found = named(name)
    if found is None:
        raise UsageError(f"the dashboard has no view {name!r}", f"choose from: {', '.join(VIEWS)}")
    view: type[ResourceView] = import_module(f"logctl.tui.screens.{VIEWS[found].module}").VIEW
    return view
