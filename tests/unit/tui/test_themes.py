"""Highlights in each theme, and the terminal's answer about its background."""

from __future__ import annotations

import random
import re
from itertools import pairwise

import pytest
from rich.color import Color
from support.replayed import replayed

from logctl.tui.terminal.background import AnswerFilter
from logctl.tui.themes import follow_background
from logctl.tui.widgets.columns import ACCENT, ALERT, GOOD, WARNING
from logctl.tui.widgets.lines_view import RoleStyles
from logctl.tui.widgets.styled import REVERSED

ANSWERS = {"\x1b]11;rgb:ffff/ffff/dddd\x1b\\": [True], "\x1b]11;rgb:00/2b/36\x07": [False], "\x1b]11;\x07": []}


@pytest.mark.parametrize("answer", ANSWERS)
def test_the_answer_is_removed_from_the_keys_however_it_is_split(answer):
    chance = random.Random(1)
    for _ in range(200):
        before, after = ("".join(chance.choices(["j", "\x1b", "\x1b[A", "]", "1", "\\"], k=3)) for _ in range(2))
        text, heard = before + answer + after, []
        places = [0, *sorted(chance.sample(range(len(text)), 5)), len(text)]
        answers = AnswerFilter(heard.append)
        keys = "".join(answers.keys_of(text[start:end]) for start, end in pairwise(places))
        assert (keys + answers.release(), heard) == (before + after, ANSWERS[answer])


def test_esc_is_a_key_on_a_terminal_that_never_answers():
    answers = AnswerFilter(print)
    assert (answers.keys_of("j\x1b"), answers.may_hold_key, answers.release()) == ("j", True, "\x1b")


def luminance(colour):
    red, green, blue = ((share / 255) ** 2.2 for share in colour.get_truecolor())
    return 0.2126 * red + 0.7152 * green + 0.0722 * blue + 0.05


@pytest.mark.slow
def test_highlights_are_readable_in_each_theme_and_a_selected_trend_is_within_the_bar():
    def highlights(theme):
        dash._on_loop(lambda: setattr(dash.app, "theme", theme))
        dash.text()
        styles = RoleStyles(dash.app.table)
        return dash._on_loop(lambda: [styles[f"{role} {REVERSED}"] for role in (WARNING, ALERT, GOOD, ACCENT)])

    with replayed("groups", size=(140, 12)) as dash:
        dash.wait_for("keeping up")
        row = dash._on_loop(lambda: dash.app.table.render_line(1))
        assert [bool(part.style.reverse) for part in row if re.search("[⠁-⣿]", part.text)] == [True]
        dash._on_loop(lambda: follow_background(dash.app, is_light=True))
        warning = highlights("ansi-light")[0]
        assert (warning.bgcolor, warning.color) == (Color.parse("black"), Color.parse("yellow"))
        for theme in ("textual-dark", "textual-light", "solarized-light"):
            for style in highlights(theme):
                darker, lighter = sorted(map(luminance, (style.color, style.bgcolor)))
                assert lighter / darker >= 4.5
