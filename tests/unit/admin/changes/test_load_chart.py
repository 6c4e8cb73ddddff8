"""The bars of each broker's load."""

from logctl.admin.changes.consequence import BROKER_CHART, BROKER_LOAD, note
from logctl.admin.changes.load_chart import load_chart
from logctl.admin.changes.preview import consequence_lines, lines_text


def load(broker, before, after, rate=1 << 20):
    units = {"replicas": 1, "leaders": 1, "bytes": 1, "disk_share": 0.01}
    units |= {"bytes_per_second": rate, "led_bytes_per_second": rate}
    times = {"before": before, "after": after}
    return {"id": broker} | {f"{name}_{when}": units[name] * times[when] for name in units for when in times}


def test_three_measures_fit_a_preview_of_80_columns_in_ascii():
    assert load_chart([load(1, 80, 50), load(2, 20, 50)], 75, True) == [
        "BROKER  DISK                 WRITES MiB/s           AS LEADER MiB/s",
        "     1  ####---.. 80% > 50%  ######--- 80.0 > 50.0  ######--- 80.0 > 50.0",
        "     2  ##++..... 20% > 50%  ##++++... 20.0 > 50.0  ##++++... 20.0 > 50.0",
        "# stays  + added  - removed",
    ]


def test_many_idle_brokers_show_the_extremes_of_their_counts():
    titles, *rows, legend = load_chart([load(node, node, 90 if node == 7 else 20, 0) for node in range(1, 41)], 75)
    assert titles.split() == ["BROKER", "DISK", "REPLICAS", "LEADERS"]
    assert [row.split()[0] for row in rows] == ["1", "7", "40"]
    assert "40 brokers" in legend


def test_only_a_terminal_gets_bars_in_place_of_rows():
    lines = consequence_lines([note(BROKER_LOAD, "row"), note(BROKER_CHART, "rates", brokers=[load(1, 8, 5)])], "")
    assert lines_text(lines).split() == ["row"]
    assert lines_text(lines, 80).split()[0] == "BROKER"


def test_a_move_of_no_bytes_and_no_traffic_has_a_chart_only_on_request():
    empty = load(1, 8, 5, rate=0) | {"bytes_before": 0, "bytes_after": 0}
    entries = [note(BROKER_LOAD, "row"), note(BROKER_CHART, "method", brokers=[empty])]
    assert lines_text(consequence_lines(entries, ""), 80).split() == ["row"]
    assert "BROKER" in lines_text(consequence_lines(entries), 80)


def test_a_chart_names_its_gaps_always_and_its_method_on_request():
    entries = [note(BROKER_CHART, "method; gap", brokers=[load(1, 8, 5)], gaps=["gap"])]
    assert lines_text(consequence_lines(entries, ""), 80).endswith("removed\n  gap\n")
    assert lines_text(consequence_lines(entries), 80).endswith("removed\n  method; gap\n")
