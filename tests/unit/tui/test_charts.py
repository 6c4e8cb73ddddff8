"""The dashboard's charts: their data, their drawing, their cursor, and their share of a pane."""

import pytest
from hypothesis import given
from hypothesis import strategies as st

from logctl.admin.listings.columns import plain
from logctl.admin.listings.order import in_order
from logctl.tui.charts.drawing import BYTES_PER_SECOND, PER_SECOND, RECORDS, Chart, ChartSet, Curve
from logctl.tui.charts.keys import moved_cursor
from logctl.tui.charts.marks import CHANGE, ONSET, TimeMark, mark_lines, time_marks
from logctl.tui.charts.pasts import continued
from logctl.tui.charts.sparklines import sparkline
from logctl.tui.data.collect import Reading, ReadItems
from logctl.tui.data.series import Series
from logctl.tui.data.store import ReadingStore
from logctl.tui.data.time_window import SPANS_S, TimeWindow
from logctl.tui.data.trends import GROUP_LAG, SPAN_S, Trend
from logctl.tui.panes.layout import pane_lines, pane_table_lines
from logctl.tui.panes.overview import OverviewCharts
from logctl.tui.screens.groups import GroupsView
from logctl.tui.view import Detail, PaneTable
from logctl.tui.widgets.columns import listed
from logctl.tui.widgets.styled import width_of

NOON_S = 43_200
RISING = Chart("Lag", RECORDS, [Curve(Series([NOON_S - 900, NOON_S - 600, NOON_S], [0, 0, 6000]), "lag")])


def texts(lines):
    return ["".join(text for text, _ in line).rstrip() for line in lines]


def table(rows, total=0):
    return PaneTable([listed(plain("NAME", "name"))], [{"name": f"row {n}"} for n in range(rows)], total)


def test_a_chart_has_a_round_scale_a_time_axis_and_a_mark_where_the_line_rises():
    jump = Series([NOON_S - 900, NOON_S - 600, NOON_S - 599, NOON_S], [0, 0, 6000, 6000])
    chart = Chart("Lag", RECORDS, [Curve(jump, "lag")])
    heading, *plot, axis, times = texts(chart.lines(TimeWindow(), [TimeMark(NOON_S - 600, CHANGE, "")], 67, 10))
    assert heading == "Lag  6,000"
    assert [row.split()[0] for row in plot if "┤" in row] == ["6k", "4k", "2k", "0"]
    assert times.split() == ["11:50", "11:55", "12:00"]
    assert axis.index(CHANGE) == times.index(":50") == plot[-1].rindex("⠤")


def test_the_cursor_reads_the_value_of_its_time():
    heading, top, *_, times = texts(RISING.lines(TimeWindow(cursor_s=NOON_S - 300), (), 67, 10))
    assert heading == "Lag  3,000  at 11:55:00Z"
    assert top.index("│") == times.index(":55")


def test_a_short_peak_survives_the_span_of_a_day():
    chart = Chart("Lag", RECORDS, [Curve(Series(range(1, 100), [500 * (n == 50) for n in range(99)]), "lag")])
    assert texts(chart.lines(TimeWindow(86_400), (), 40, 5))[1].split()[0] == "500"


@pytest.mark.slow
@given(
    st.lists(st.none() | st.floats(0, 1e12), max_size=30),
    st.sampled_from([RECORDS, PER_SECOND, BYTES_PER_SECOND]),
    st.sampled_from(SPANS_S),
    st.integers(20, 220),
    st.integers(1, 60),
    st.integers(0, 7),
)
def test_a_pane_fits_its_room(values, unit, span_s, width, height, count):
    series = Series([NOON_S + 40 * n for n in range(len(values))], values)
    chart = Chart("x" * 50, unit, [Curve(series, "writes", "writes"), Curve(series, "reads", "reads")])
    charts = ChartSet([chart] * count, [TimeMark(NOON_S, CHANGE, "y" * 300)] * count)
    detail = Detail("", [[("text", "")]] * count, [table(len(values))] * count)
    lines = pane_lines(detail, charts, TimeWindow(span_s, NOON_S), width, height)
    assert len(lines) <= height
    assert all(width_of(line) <= width for line in lines)


def test_the_charts_of_a_tall_pane_are_stacked_and_fill_the_pane():
    lines = texts(pane_lines(Detail("", []), ChartSet([RISING, RISING]), TimeWindow(), 196, 40))
    assert (len(lines), lines[0], lines[20]) == (40, "Lag  6,000", "Lag  6,000")


def test_a_time_within_the_axis_moves_beside_a_mark():
    assert "11:50◆" in texts(RISING.lines(TimeWindow(), [TimeMark(NOON_S - 600, CHANGE, "")], 40, 5))[-1]


def test_a_table_counts_the_rows_that_it_leaves_out():
    assert texts(pane_table_lines(table(12, 40), 20, 4)) == ["NAME", "row 0", "row 1", "and 38 more"]
    assert texts(pane_table_lines(table(3), 20, 4))[-1] == "row 2"


def test_own_reads_fill_the_gaps_of_the_past_and_continue_it():
    past, own = Series([0, 10, 20, 30, 40], [1, None, 3, 4, None]), Series([25, 35, 45], [9, 5, 6])
    assert past.filled_with(own) == ([0, 10, 20, 30, 35, 45], [1, None, 3, 4, 5, 6])


@pytest.mark.slow
@given(st.lists(st.dictionaries(st.sampled_from("ab"), st.integers(0, 2)), min_size=1, max_size=40))
def test_a_trend_gives_back_what_was_read(reads):
    trend = Trend(GROUP_LAG)
    for number, lags in enumerate(reads):
        rows = [{"name": name, "total_lag": lag} for name, lag in lags.items()]
        trend.add(Reading("lag", ReadItems(rows), 60.0 * number), 0)
    recent = range(len(reads))[-int(SPAN_S // 60) :]
    assert [trend.series("a").at(60.0 * number) for number in recent] == [reads[number].get("a") for number in recent]


def test_a_pause_of_the_dashboard_is_a_gap():
    trend = Trend(GROUP_LAG)
    for at_s in (0, 10, 400):
        trend.add(Reading("lag", ReadItems([{"name": "a", "total_lag": 7}]), at_s), 0)
    assert [trend.series("a").at(at_s) for at_s in (5, 200, 400)] == [7, None, 7]


@pytest.mark.parametrize(
    ("values", "line"),
    [([1000, 2000, 3000, 4000], "⡠⠊"), ([1000, 1020, 990, 1000], "⣀⣀"), ([None, None, 0, 0], " ⣀"), ([None] * 2, " ")],
    ids=["a rise", "noise", "a gap", "nothing known"],
)
def test_a_sparkline_shows_the_shape(values, line):
    assert sparkline(values) == line


def test_the_cursor_stops_at_each_mark_and_leaves_at_the_present():
    window, marks, stops_s = TimeWindow(), [TimeMark(NOON_S - 7, CHANGE, "")], []
    for direction in (-1, -1, -1, 1, 1, 1):
        window = moved_cursor(window, NOON_S + 5, marks, direction)
        stops_s.append(window.cursor_s and window.cursor_s - NOON_S)
    assert stops_s == [0, -7, -30, -7, 0, None]
    assert moved_cursor(window, NOON_S + 500, marks, -1, to_mark=True).cursor_s == NOON_S - 7


def test_the_change_at_the_onset_is_listed_before_newer_changes():
    marks = [TimeMark(NOON_S, CHANGE, "quota"), TimeMark(NOON_S + 9, ONSET, "lag"), TimeMark(NOON_S + 500, CHANGE, "")]
    assert texts(mark_lines(marks, None, 60, 2)) == ["◆ 12:00:00Z quota", "▲ 12:00:09Z lag  and 1 more mark"]


def test_a_burst_just_before_the_first_own_read_keeps_its_records():
    past, own = Series([0, 10, 20], [5, 5, 1005]), Series([18, 21, 30], [5, 5, 5])
    assert continued(past, own).means([0, 30]) == (pytest.approx(5 + 10_000 / 30),)


def test_repeated_stops_and_other_changes_do_not_hide_the_quota():
    store = ReadingStore(lambda: NOON_S + 600)
    change = {"at": "1970-01-01T12:00:00Z", "state": "done", "by": "ana"}
    changes = [change | {"name": name, "title": f"limit {name}", "affects": [f"client {name}"]} for name in "ba"]
    store.put(Reading("changes", ReadItems(changes), NOON_S))
    stops = [[(NOON_S + 4 + 20 * number) * 1000, "S", "stalled"] for number in range(20)]
    marks = time_marks(store, {"events": stops, "onsets": [[(NOON_S + 5) * 1000, ""]]}, "client a".__eq__)
    assert texts(mark_lines(marks, None, 80, 3)) == [
        "◆ 12:00:00Z limit a, by ana",
        "S 12:00:04Z stalled (first of 20)",
        "▲ 12:00:05Z lag began to grow about then  and 2 more marks",
    ]
    chart = Chart("Lag", RECORDS, [Curve(Series([NOON_S + 600], [1]), "lag")])
    assert "◆▲" in texts(chart.lines(TimeWindow(), marks, 40, 5))[-1]


@pytest.mark.parametrize("until_s", [60, 65])
def test_the_records_and_bytes_of_bursts_are_means_of_one_period(until_s):
    store = ReadingStore(lambda: NOON_S + until_s)
    for at_s in range(NOON_S, NOON_S + until_s + 1, 5):
        records, size = (200, 0) if at_s % 10 else (0, 1000)
        facts = {"bytes_in_per_s": size, "broker_figures": [{"name": "node-1", "bytes_in_per_s": size}]}
        store.put(Reading("produce rate", ReadItems([{"name": "orders", "records_per_s": records}]), at_s))
        store.put(Reading("health", ReadItems((), facts=facts), at_s))
    heading = texts(OverviewCharts(store, "", None).shown().charts[0].lines(TimeWindow(), (), 90, 10))[0]
    assert heading.startswith("All writes  100/s")
    assert heading.endswith("in 500 B/s  30 s mean")


def test_a_stalled_group_is_listed_before_a_busy_group():
    store, lags = (
        ReadingStore(),
        [("quiet", "ok", 1), ("busy", "ok", 9000), ("late", "warning", 9), ("stuck", "stalled", 3)],
    )
    rows = [{"name": name, "verdict": verdict, "total_lag": lag} for name, verdict, lag in lags]
    store.put(Reading("lag", ReadItems(rows), NOON_S))
    title, descending = GroupsView.sorted_by
    [column] = [column for column in GroupsView(store).columns() if column.title == title]
    assert in_order(rows, column.rank, descending) == rows[::-1]
