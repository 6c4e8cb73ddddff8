"""Screens in several sizes and themes, drawn from a recording."""

from __future__ import annotations

import pytest
from rich.cells import cell_len
from support.replayed import replayed

SHOWN = {"overview": "All writes", "groups": "stopped", "partitions": "orders:0"}
"""View -> a text that the screen has when everything is read."""


@pytest.mark.slow
@pytest.mark.parametrize("size", [(80, 24), (120, 40), (200, 60)], ids=str)
@pytest.mark.parametrize("name", SHOWN)
def test_a_screen_fits_its_terminal(name, size):
    with replayed(name, size=size) as dash:
        lines = dash.wait_for(SHOWN[name]).splitlines()
    assert len(lines) == size[1]
    assert {cell_len(line) for line in lines} == {size[0]}
    assert "? help" in lines[-1]


def test_the_lag_has_room_at_80_columns():
    with replayed("groups", size=(80, 24)) as dash:
        screen = dash.wait_for("stopped")
        [reports] = [row for row in dash.rows() if row["NAME"] == "reports"]
    assert reports["LAG"] in screen
    assert {"LAG", "TIME-LAG", "VERDICT"} <= reports.keys()


@pytest.mark.slow
@pytest.mark.parametrize("theme", ["textual-dark", "textual-light", "ansi-dark", "ansi-light"])
def test_a_theme_shows_the_same_text(theme):
    with replayed("groups", theme=theme) as dash:
        assert "stopped" in dash.wait_for("keeping up")


def test_without_colour_the_terminal_keeps_its_colours_and_the_cursor_shows(monkeypatch):
    monkeypatch.setenv("NO_COLOR", "1")
    with replayed("groups") as dash:
        dash.wait_for("keeping up")
        line = dash.app.table.render_line(1)
        assert all(segment.style.reverse for segment in line if segment.text.strip())
        styles = dash.styles()
    assert any(style.reverse for style in styles)
    assert all(colour is None or colour.is_default for style in styles for colour in (style.color, style.bgcolor))
