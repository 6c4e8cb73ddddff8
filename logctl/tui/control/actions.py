"""What the operator can do: the one registry behind keys, footer, help, palette and completion.

An action of a screen takes the items chosen there: the marked ones, or the one under the cursor. One that changes the
cluster names its change in `admin/changes/registry`, which makes its form, its plan and its shell command; where
nothing may be changed, footer and help leave it out, and its key names the reason.

A letter has one meaning in all views: `tests/unit/tui/test_actions.py` lists the meanings. A rare action needs no key.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping, Sequence
from functools import partial
from typing import TYPE_CHECKING, Any, Final, NamedTuple, Protocol

from logctl.tui.control.marked_arguments import marked_arguments
from logctl.tui.data.collect import Item

if TYPE_CHECKING:
    from logctl.admin.changes.registry import RegisteredChange
    from logctl.tui.data.store import ReadingStore
    from logctl.tui.view import ResourceView


class Dashboard(Protocol):
    """What actions may ask of the application."""

    store: ReadingStore
    view: ResourceView

    @property
    def marked_rows(self) -> Sequence[Item]:
        """The marked rows that the filter shows."""

    def open(self, view: str, argument: str = "", row: str | None = None) -> None:
        """Show another view, with the cursor on the item named `row`."""

    def back(self) -> None:
        """Return to the view before."""

    def turn(self, step: int) -> None:
        """Go to the next panel or page, or with -1 to the previous."""

    def shell_command(self, *commands: str) -> str:
        """A pipeline of these commands, each with the flags that name the shown cluster."""

    def change(self, change: RegisteredChange, arguments: Mapping[str, Any]) -> None:
        """Open the form of a change with these arguments filled in."""

    def review(self, change: RegisteredChange, arguments: Mapping[str, Any]) -> None:
        """Open the preview of a change whose arguments are complete."""

    def copy(self, text: str) -> None:
        """Put the text on the clipboard of the operator's terminal."""

    def show(self, title: str, lines: Sequence[str]) -> None:
        """Show a text on a page of its own."""

    def say(self, sentence: str, *, error: bool = False) -> None:
        """Show a sentence for some seconds."""


Run = Callable[[Dashboard, Sequence[Item]], None]

NOTHING: Final = 0
ONE: Final = 1
SOME: Final = 2
"""How many items an action takes."""


class Action(NamedTuple):
    """`name`: stable, 'topics.delete'. `key`: as a person types it, or ctrl+x; empty for one that only the palette has.
    `changes`: the noun and verb of the change that it makes; ('audit', 'undo') takes one back. `hint`: whether the
    footer shows it."""

    name: str
    title: str
    run: Run
    key: str = ""
    takes: int = NOTHING
    changes: tuple[str, str] | None = None
    hint: bool = True

    @property
    def shown_key(self) -> str:
        return self.key.partition("|")[0].replace("escape", "esc")

    @property
    def label(self) -> str:
        """The title behind a key. An abbreviation such as ACLs keeps its capitals."""
        return self.title if self.title[1:2].isupper() else self.title[:1].lower() + self.title[1:]

    def rows(self, current: Item | None, marked: Sequence[Item]) -> Sequence[Item]:
        """Return the marked rows, or else the row under the cursor. An action that only shows a row ignores marks."""
        if marked and (self.takes != ONE or self.changes):
            return marked
        return () if current is None else [current]

    def refusal_of_rows(self, count: int) -> str:
        """Return why the action cannot take that many rows; empty if it can."""
        if self.takes != NOTHING and not count:
            return "select a row first"
        return f"takes one row, and {count:,} are marked" if self.takes == ONE and count > 1 else ""


def opens(name: str, title: str, view: str, key: str = "", of: str = "name", *, hint: bool = True) -> Action:
    """Shows another view for the item under the cursor; `of` is the field that the view takes as its argument."""
    return Action(name, title, lambda dashboard, items: dashboard.open(view, str(items[0][of])), key, ONE, hint=hint)


def opens_row(
    name: str, title: str, target: Callable[[Item], tuple[str, str]], key: str = "enter", *, at_row: bool = False
) -> Action:
    """Shows the view and argument that `target` gives for the item. `at_row`: with the cursor on the same item."""

    def run(dashboard: Dashboard, items: Sequence[Item]) -> None:
        dashboard.open(*target(items[0]), row=items[0]["name"] if at_row else None)

    return Action(name, title, run, key, ONE)


def changes(
    name: str,
    title: str,
    change: tuple[str, str],
    arguments: Callable[[Sequence[Item]], Mapping[str, Any]] = lambda items: {},
    key: str = "",
    takes: int = SOME,
    *,
    hint: bool = True,
    review: bool = False,
) -> Action:
    """Makes a registered change; `arguments` are what the chosen items say about it. One that is None is left to the
    operator: it stands among the first of the form, and the cursor is put there. `review`: the arguments are
    complete, so the preview opens instead of the form."""

    def run(dashboard: Dashboard, items: Sequence[Item]) -> None:
        from logctl.admin.changes.registry import find

        show = dashboard.review if review else dashboard.change
        show(find(*change), arguments(items))

    return Action(name, title, run, key, takes, change, hint)


def names(argument: str) -> Callable[[Sequence[Item]], Mapping[str, Any]]:
    """The arguments of a change that takes the names of the chosen items."""
    return lambda items: {argument: [item["name"] for item in items]}


def registered() -> Iterator[Action]:
    """An action for every listed change. Its form has only the marked rows filled in."""
    from logctl.admin.changes.registry import changes as every_change

    for one in every_change():
        if not one.replaced_by:
            yield Action(one.name, one.summary, partial(_open_form, one), changes=(one.noun, one.verb), hint=False)


def _open_form(change: RegisteredChange, dashboard: Dashboard, items: Sequence[Item]) -> None:
    dashboard.change(change, marked_arguments(change, dashboard.view.name, dashboard.marked_rows))
