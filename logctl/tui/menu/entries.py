"""The entries of the menu: the registered actions of the selected subject, then the other actions of the view."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Final, NamedTuple

from logctl.tui.control.actions import NOTHING, ONE, Action
from logctl.tui.data.collect import Item, PolledSource
from logctl.tui.menu.present import PresentValue, subject_state
from logctl.tui.menu.subject import subject_of
from logctl.tui.view import ResourceView, view_class

_SPARE_KEYS: Final = "123456789"
_MENU_KEYS: Final = ("", "enter", "escape")
"""The menu has its own use for these keys."""


class MenuEntry(NamedTuple):
    """`key` is empty when the digits have run out. `items` are given to the action."""

    key: str
    action: Action
    items: Sequence[Item]
    present: PresentValue


class ActionMenu:
    """The selection is that of the moment when the menu opened, whatever the rows do behind the menu. `chosen`: the
    marked rows, or the row under the cursor. `refusal`: why nothing may be changed, or empty."""

    def __init__(self, view: ResourceView, row: Item | None, chosen: Sequence[Item], refusal: str) -> None:
        self._view, self._chosen, self._refusal = view, chosen, refusal
        # A mark on one row selects that row, wherever the cursor is.
        self._subject = subject_of(view, chosen[0] if chosen else None)
        # On the overview, enter leads to a page that the subject's entries offer too.
        skipped = ("tab", "enter") if self._subject and view.name == "overview" else ("tab",)
        self._view_actions = [action for action in view.actions_for(row) if action.shown_key not in skipped]
        self._is_listed = self._subject is not None and self._subject.list_view == view.name

    @property
    def title(self) -> str:
        if self._subject is None:
            return self._view.heading
        if self._is_listed and len(self._chosen) > 1:
            return f"{len(self._chosen):,} marked {self._subject.list_view}"
        return f"{self._subject.kind.capitalize()} {self._subject.name}"

    def sources(self) -> Sequence[PolledSource]:
        """Return the sources of the present values."""
        return subject_state(self._subject, self._view.store).sources if self._subject else ()

    def entries(self) -> list[MenuEntry]:
        """An action keeps its key, unless an earlier entry has that key. An action without a key gets a digit."""
        entries = self._of_subject()
        known = {word for entry in entries for word in (entry.action.name, entry.action.title)}
        entries += [self._of_view(action) for action in self._view_actions if known.isdisjoint(action[:2])]
        taken, digits = set(_MENU_KEYS), iter(_SPARE_KEYS)
        for index, entry in enumerate(entries):
            key = next((key for key in entry.action.key.split("|") if key not in taken), None) or next(digits, "")
            taken.add(key)
            entries[index] = entry._replace(key=key, present=self._obstacle(entry) or entry.present)
        return entries

    def _of_subject(self) -> list[MenuEntry]:
        if self._subject is None:
            return []
        actions = [action for action in view_class(self._subject.list_view).actions if action.takes != NOTHING]
        if self._is_listed and len(self._chosen) > 1:
            return [MenuEntry("", action, self._chosen, PresentValue()) for action in actions]
        _, row, values = subject_state(self._subject, self._view.store)
        items = [{**row, **self._chosen[0]} if self._is_listed else row]
        return [MenuEntry("", action, items, values.get(action.name, PresentValue())) for action in actions]

    def _of_view(self, action: Action) -> MenuEntry:
        scope = "in this view" if action.takes == NOTHING else "marked rows" if self._chosen[1:] else "selected row"
        return MenuEntry("", action, self._chosen, PresentValue(f"({scope})" if self._subject else ""))

    def _obstacle(self, entry: MenuEntry) -> PresentValue | None:
        if entry.action.changes is not None and self._refusal:
            return PresentValue("; ".join(filter(None, (entry.present.text, self._refusal))), applies=False)
        if entry.action.takes != NOTHING and not entry.items:
            return PresentValue("no row is selected", applies=False)
        if entry.action.takes == ONE and len(entry.items) > 1:
            return PresentValue(f"takes one row, and {len(entry.items):,} are marked", applies=False)
        return None
