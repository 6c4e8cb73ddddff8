"""What is typed after ':': a view with what it is about ('partitions orders'), or an action by its words.

Names are completed from the rows of the view that lists them, which are read while the line is open.
"""

from __future__ import annotations

from collections.abc import Sequence
from functools import cache
from itertools import islice
from typing import Final, NamedTuple

from logctl.common.errors import UsageError
from logctl.tui.control.actions import NOTHING, Action, changes, registered
from logctl.tui.data.store import ReadingStore
from logctl.tui.view import ResourceView, named, view_class
from logctl.tui.views import VIEWS
from logctl.tui.widgets.prompt import Match

_NAMES_AT_MOST: Final = 100
_QUIT: Final = ("q", "q!")
"""As in vi and k9s."""


def parsed(text: str, chosen: str | None, actions: Sequence[Action]) -> Action | tuple[str, str] | None:
    """An action, or a view with its argument; None for an empty line. `chosen`: the completion on which the cursor was,
    which counts where the text itself means nothing. Raises UsageError."""
    words = text.split(maxsplit=1)
    if not words:
        return None
    if text.strip() in _QUIT:
        text = "quit"
    takes_name = " " in text.lstrip() and named(words[0]) is not None
    known = _all(actions)
    for typed in (chosen, text.strip()) if chosen and takes_name else (text.strip(), chosen or ""):
        if typed and (meaning := _meaning(typed, known)) is not None:
            return meaning
    raise UsageError(f"{text!r} is not a dashboard view or action", "press ? to list the views and actions")


def _meaning(typed: str, known: Sequence[Action]) -> Action | tuple[str, str] | None:
    for action in known:
        if typed in (action.name, action.title):
            return action
    if (view := named(typed.split()[0])) is not None:
        return view, typed.partition(" ")[2].strip()
    for action in known:
        if action.changes is not None and typed.startswith(f"{action.name} "):
            return _with_names(action, action.changes, typed.split()[len(action.name.split()) :])
    return None


def _with_names(action: Action, change: tuple[str, str], names: Sequence[str]) -> Action:
    """The change with its first argument filled in. Raises UsageError."""
    from logctl.admin.changes.registry import find

    field = next((field for field in find(*change).fields if field.positional), None)
    if field is None or any(name.startswith("-") for name in names) or (field.type is not tuple and len(names) > 1):
        raise UsageError(
            f"the command `:{action.name}` does not accept the arguments typed after it",
            f"type `:{action.name}` without arguments to enter them in a form",
        )
    arguments = {field.name: list(names) if field.type is tuple else names[0]}
    return changes(action.name, action.title, change, lambda items: arguments, takes=NOTHING)


def completions(text: str, actions: Sequence[Action]) -> list[Match]:
    """What the text may mean: views first, then actions, those that begin with it before those that contain it."""
    wanted = text.strip().lower()
    if not wanted:
        return [Match(name, entry.about) for name, entry in VIEWS.items()]
    known = [Match(name, entry.about) for name, entry in VIEWS.items()]
    known += [Match(action.name, action.title) for action in _all(actions)]
    short = [Match(name, entry.about) for name, entry in VIEWS.items() if wanted in entry.aliases]
    short = [Match("quit", "Quit")] if wanted in _QUIT else short
    begin = [match for match in known if match.text.startswith(wanted)]
    words = wanted.split()
    contain = [match for match in known if all(word in f"{match.text} {match.about}".lower() for word in words)]
    return list({match.text: match for match in [*short, *begin, *contain]}.values())


class NameCompletion(NamedTuple):
    """What a view is about is being typed: `typed` of a name that `lister` lists, behind `before`."""

    before: str
    typed: str
    lister: ResourceView

    @classmethod
    def of(cls, text: str, store: ReadingStore) -> NameCompletion | None:
        """None where the text does not name a view and a blank, or the view takes no name."""
        word, blank, rest = text.lstrip().partition(" ")
        view = named(word) if blank else None
        if view is None:
            return None
        rest = rest.lstrip()
        for before, lister in sorted(VIEWS[view].named_in.items(), reverse=True):
            if rest.startswith(before):
                return cls(f"{word} {before}", rest.removeprefix(before).rstrip(), view_class(lister)(store))
        return None

    def matches(self) -> list[Match]:
        """The name that is typed, those that begin with it, and those that contain it."""
        items = self.lister.items()
        names = [self.lister.argument_for(item) for item in items if not self.lister.internal(item)]
        begin = sorted(name for name in names if name.startswith(self.typed))
        contain = (name for name in names if self.typed in name and not name.startswith(self.typed))
        return [Match(f"{self.before}{name}") for name in islice((*begin, *contain), _NAMES_AT_MOST)]


def _all(actions: Sequence[Action]) -> list[Action]:
    own = {action.name for action in actions}
    return [*actions, *(action for action in _registered() if action.name not in own)]


@cache
def _registered() -> tuple[Action, ...]:
    return tuple(registered())
