"""Charts over time."""

import random

import pytest

from logctl.admin.timeline.chart import Line, TimeChart
from logctl.admin.timeline.points import history_of
from logctl.admin.timeline.views import history_view
from logctl.cli.shell.output import Layout, lay_out


def drawn(chart, width, height, **options):
    return ["".join(text for text, _ in row).rstrip() for row in chart.rows(width, height, **options)]


def test_a_chart_has_a_round_scale_a_gap_a_mark_and_a_cursor():
    line = Line("lag", "lag", [None, 0, 0, 1900, 1900])
    chart = TimeChart("Lag", range(60_000, 300_001, 60_000), [line], [(180_000, "S")], cursor_ms=280_000)
    assert drawn(chart, 32, 8) == [
        "Lag",
        "   2k ┤░░░░░░            ╭──────",
        "      │░░░░░░          ╭─╯   ┊",
        "   1k ┤░░░░░░         ╭╯     ┊",
        "      │░░░░░░       ╭─╯      ┊",
        "    0 ┤░░░░░░───────╯        ┊",
        "      └──────┬─────S─────┬──────",
        "           00:02       00:04",
    ]


@pytest.mark.parametrize("seed", range(40))
def test_any_figures_fit_their_space_also_in_ascii(seed):
    chance = random.Random(seed)
    count, step_ms, scale = chance.choice((2, 13, 500)), 10 ** chance.randint(2, 9), 10 ** chance.randint(-5, 12)
    lines = [Line(n, "lag", [chance.choice((None, 0, chance.random() * scale)) for _ in range(count)]) for n in "ab"]
    width, height = chance.randint(20, 200), chance.randint(5, 30)
    rows = drawn(TimeChart("T", range(0, count * step_ms, step_ms), lines), width, height, is_ascii=True)
    assert len(rows) <= height
    assert all(len(row) <= width and row.isascii() for row in rows)


@pytest.mark.parametrize(("variables", "line"), [({}, "\x1b[35m──"), ({"NO_COLOR": "1", "LC_ALL": "C"}, "0 +--")])
def test_only_a_terminal_gets_the_charts(variables, line, capsys, monkeypatch):
    history = history_of([0, 5000, 10_000], {("orders", 0): [0, 10, 20]}, {("orders", 0): [0, 10, 15]}, None)
    view = history_view(history, None, "billing\x07")
    lay_out(view, Layout())
    assert capsys.readouterr().out.split()[:4] == ["TIME", "LAG", "WRITES", "READS"]
    for name, value in (
        {"NO_COLOR": "", "LC_ALL": "", "TERM": "xterm", "COLUMNS": "80", "LINES": "24"} | variables
    ).items():
        monkeypatch.setenv(name, value)
    monkeypatch.setattr("sys.stdout.isatty", lambda: True)
    lay_out(view, Layout())
    shown = capsys.readouterr().out
    assert line in shown
    assert "\x07" not in shown
