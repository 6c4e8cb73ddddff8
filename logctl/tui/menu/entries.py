"""The entries of the menu: the registered actions of the selected subject, then the other actions of the view."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Final, NamedTuple

from logctl.admin.changes.registry import changes_of
from logctl.admin.changes.risk import Risk
from logctl.admin.listings.wording import counted
from logctl.tui.control.actions import NOTHING, ONE, SOME, Action
from logctl.tui.data.collect import Item, PolledSource
from logctl.tui.menu.present import PresentValue, shared_obstacles, subject_state
from logctl.tui.menu.subject import subject_of, subjects_of
from logctl.tui.screens.acls import ACLS
from logctl.tui.view import ResourceView, view_class

_SPARE_KEYS: Final = "123456789"
_MENU_KEYS: Final = ("", "enter", "escape")
"""The menu has its own use for these keys."""
_ENDING_KEYS: Final = ("ctrl+d", "x")
"""These keys delete or stop something in every view."""


class MenuEntry(NamedTuple):
    """`key` is empty when the digits have run out. `items` are given to the action."""

    key: str
    action: Action
    items: Sequence[Item]
    present: PresentValue


class ActionMenu:
    """The selection is that of the moment when the menu opened, whatever the rows do behind the menu. `row` is under
    the cursor. `refusal`: why nothing may be changed, or empty."""

    def __init__(self, view: ResourceView, row: Item | None, marked: Sequence[Item], refusal: str) -> None:
        # A mark on one row selects that row, wherever the cursor is.
        row = marked[0] if len(marked) == 1 else row
        self._view, self._row, self._marked, self._refusal = view, row, marked, refusal
        self._subjects = subjects_of(view, marked or [row])
        # On the overview, enter leads to a page that the subject's entries offer too.
        skipped = ("tab", "enter") if self._subjects and view.name == "overview" else ("tab",)
        self._view_actions = [action for action in view.actions_for(row) if action.shown_key not in skipped]
        is_listed = bool(self._subjects) and view.name in (self._subjects[0].list_view, "overview")
        self._marks_lead = bool(marked) and not is_listed
        """Whether the view's own actions come first: marked partitions are meant, and not their whole topic."""

    @property
    def title(self) -> str:
        if self._marks_lead:
            return f"{self._view.heading}: {counted(len(self._marked), 'marked row')}"
        if not self._subjects:
            return self._view.heading
        kind, name = self._subjects[0]
        return counted(len(self._subjects), f"marked {kind}") if self._subjects[1:] else f"{kind.capitalize()} {name}"

    def sources(self) -> Sequence[PolledSource]:
        """Return the sources of the present values."""
        if self._subjects[1:]:
            return (ACLS,)
        return subject_state(self._subjects[0], self._view.store).sources if self._subjects else ()

    def first_choice(self, entries: Sequence[MenuEntry]) -> MenuEntry:
        """Return the entry for the cursor: the first that applies and destroys nothing. With several marks, an entry
        that takes them all is preferred."""

        def rank(entry: MenuEntry) -> tuple[bool, bool]:
            takes_marks = entry.action.takes == SOME and len(entry.items) == len(self._marked) > 1
            return not entry.present.applies, not takes_marks

        return next((entry for entry in sorted(entries, key=rank) if not _is_destructive(entry.action)), entries[0])

    def entries(self) -> list[MenuEntry]:
        """An action keeps its key, unless an earlier entry has that key. An action without a key gets a digit. A key
        that deletes in the view means the same in the menu, so the subject's action with that key comes last."""
        of_subjects, of_view = self._of_subjects(), [self._of_view(action) for action in self._view_actions]
        view_leads = self._marks_lead or self._view.leads_menu
        entries, others = (of_view, of_subjects) if view_leads else (of_subjects, of_view)
        known = {word for entry in entries for word in (entry.action.name, entry.action.title)}
        entries += [entry for entry in others if known.isdisjoint(entry.action[:2])]
        own = {action.key: action.name for action in self._view_actions if action.key in _ENDING_KEYS}
        displaced = [entry for entry in entries if own.get(entry.action.key, entry.action.name) != entry.action.name]
        entries = [entry for entry in entries if entry not in displaced] + [*map(self._with_subject, displaced)]
        taken, digits = set(_MENU_KEYS), iter(_SPARE_KEYS)
        for index, entry in enumerate(entries):
            key = next((key for key in entry.action.key.split("|") if key not in taken), None) or next(digits, "")
            taken.add(key)
            entries[index] = entry._replace(key=key, present=self._obstacle(entry) or entry.present)
        return entries

    def _with_subject(self, entry: MenuEntry) -> MenuEntry:
        kind = self._subjects[0].kind
        return entry._replace(action=entry.action._replace(title=f"{entry.action.title} the {kind}"))

    def _of_subjects(self) -> list[MenuEntry]:
        if not self._subjects:
            return []
        subject = self._subjects[0]
        actions = [action for action in view_class(subject.list_view).actions if action.takes != NOTHING]
        if self._subjects[1:]:
            return self._of_several(actions)
        _, row, values = subject_state(subject, self._view.store)
        items = [{**row, **self._row} if self._row and subject.list_view == self._view.name else row]
        scope = f"(whole {subject.kind} {subject.name})" if self._marks_lead else ""
        return [MenuEntry("", action, items, _scoped(values.get(action.name), scope)) for action in actions]

    def _of_several(self, actions: Sequence[Action]) -> list[MenuEntry]:
        current, rows = subject_of(self._view, self._row), [subject.bare_row for subject in self._subjects]
        obstacles = shared_obstacles(self._subjects, self._view.store)
        every = counted(len(rows), f"{'whole ' * self._marks_lead}{self._subjects[0].kind}")

        def entry(action: Action) -> MenuEntry:
            scope = f"(only {current.kind} {current.name})" if current and action.takes == ONE else f"({every})"
            items = action.rows(current.bare_row if current else None, rows)
            return MenuEntry("", action, items, _scoped(obstacles.get(action.name), scope))

        return [entry(action) for action in actions]

    def _of_view(self, action: Action) -> MenuEntry:
        items = action.rows(self._row, self._marked)
        scope = "in this view" if action.takes == NOTHING else "marked rows" if items[1:] else "selected row"
        return MenuEntry("", action, items, PresentValue(f"({scope})" if self._subjects or self._marked else ""))

    def _obstacle(self, entry: MenuEntry) -> PresentValue | None:
        reason = entry.action.refusal_of_rows(len(self._marked if entry.items[1:] else entry.items))
        if entry.action.changes is not None and self._refusal:
            reason = "; ".join(filter(None, (reason or entry.present.text, self._refusal)))
        return PresentValue(reason, applies=False) if reason else None


def _scoped(value: PresentValue | None, scope: str) -> PresentValue:
    """Return the scope, if there is one, in place of the present value of an action that applies."""
    return PresentValue(scope) if value is None or (scope and value.applies) else value


def _is_destructive(action: Action) -> bool:
    """Return whether the action may delete or stop something. An edit does nothing until a value is typed."""
    if action.key in _ENDING_KEYS:
        return True
    if action.changes is None or action.shown_key == "e":
        return False
    noun, verb = action.changes
    change = changes_of(noun).get(verb)
    return change is None or change.risk is Risk.DESTRUCTIVE
