"""The registry of actions: every one can be reached, is explained, and is refused where nothing may be changed."""

from __future__ import annotations

from collections import Counter

import pytest

from logctl.admin.changes.registry import changes, find
from logctl.tui.charts.keys import CHART_ACTIONS
from logctl.tui.control.actions import registered
from logctl.tui.control.commands import completions, parsed
from logctl.tui.control.global_actions import ACTIONS
from logctl.tui.recordings import replay
from logctl.tui.screens.causes import REMEDY_KEYS
from logctl.tui.view import view_class
from logctl.tui.views import VIEWS

OWN = [(name, action) for name in VIEWS for action in view_class(name).actions]
EVERY = [("", action) for action in ACTIONS] + OWN
WITHOUT_FORM = {("audit", "undo"), ("audit", "resume"), ("record", "produce")}
"""Commands of the shell that change something and are no registered changes."""
TAKEN_BY_TERMINALS = {"ctrl+a", "ctrl+b", "ctrl+h", "ctrl+i", "ctrl+m", "ctrl+s", "ctrl+z"}
MEANINGS = {
    "a": "actions", "A": "grant", "b": "balance execute", "B": "rollback", "c": "copy", "C": "copy-command",
    "d": "details explain open", "D": "drain", "e": "edit alter change set register", "E": "elect", "f": "follow",
    "F": "failover", "g": "first", "G": "last", "h": "remedy", "H": "remedy", "i": "internal",
    "I": "logdirs traces messages show search-help account", "j": "down", "k": "up",
    "K": "clone clone-offsets grant-like produce", "l": "lag readers groups", "L": "quota throttle",
    "m": "messages record topic", "M": "move", "n": "new create apply enable grant move register", "N": "newer",
    "o": "sort-flip", "O": "older", "p": "freeze play", "P": "partitions", "q": "leave", "Q": "quit",
    "r": "refresh again", "R": "reset", "s": "configs", "S": "sql result", "t": "seek span", "T": "columns",
    "u": "undo", "U": "start resume", "v": "detail-pane", "V": "mark-all", "w": "wide", "W": "members clients",
    "x": "stop abort remove-members", "X": "trigger", "y": "details explain open", "Y": "tree",
    "z": "faults", "Z": "pause",
}  # fmt: skip
"""Letter -> the last part of the names of its actions: the words that the nouns have for the letter's one meaning."""


@pytest.mark.slow
@pytest.mark.parametrize(("view", "action"), EVERY, ids=lambda one: getattr(one, "name", one) or "everywhere")
def test_an_action_has_a_key_that_arrives_or_a_command(view, action):
    keys = set(filter(None, action.key.split("|")))
    assert action.title
    assert not all(key in TAKEN_BY_TERMINALS or key.startswith("f1") for key in keys) or not keys
    here = [*(view_class(view).actions if view else ()), *ACTIONS]
    assert parsed(action.name, None, here) is action


@pytest.mark.parametrize("view", VIEWS)
def test_a_key_means_one_thing_in_a_view(view):
    keys = Counter(key for action in view_class(view).actions for key in action.key.split("|") if key)
    assert [key for key, count in keys.items() if count > 1] == []


def test_a_letter_has_one_meaning_in_all_views():
    actions = [*(action for _, action in EVERY), *replay.ACTIONS, *CHART_ACTIONS]
    uses = {(key, action.name.rpartition(".")[2]) for action in actions for key in action.key.split("|")}
    uses |= {(key, "remedy") for key in REMEDY_KEYS}
    letters = {(key, verb) for key, verb in uses if len(key) == 1 and key.isalpha()}
    assert {(key, verb) for key, verb in letters if verb not in MEANINGS.get(key, "").split()} == set()


def test_every_registered_change_is_an_action_and_can_be_completed():
    names = {change.name for change in changes() if not change.replaced_by}
    assert {action.name for action in registered()} == names
    for name in names:
        assert name in [match.text for match in completions(name, ACTIONS)]


@pytest.mark.parametrize(("view", "action"), [pair for pair in OWN if pair[1].changes], ids=lambda one: str(one)[:30])
def test_an_action_that_changes_names_its_change(view, action):
    assert action.changes in WITHOUT_FORM or find(*action.changes).name
