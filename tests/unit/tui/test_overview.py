"""Header and overview, drawn from given readings: an incident is named, and nothing stale looks current."""

import pytest
from hypothesis import given
from hypothesis import strategies as st
from rich.cells import cell_len
from support.dashboard import Dashboard

from logctl.admin.health.causes.model import change_remedy, read_remedy, set_aside_remedy
from logctl.admin.listings.text import neutral
from logctl.admin.records.produce_rate import ProduceMeter
from logctl.common.errors import AccessDenied, Unreachable
from logctl.tui.app import DashboardApp
from logctl.tui.data.cluster_state import plain_cause, shown_causes
from logctl.tui.data.collect import Collector, Reading, ReadItems
from logctl.tui.data.sources import HEALTH, LAG, PRODUCE_RATE
from logctl.tui.data.store import ReadingStore
from logctl.tui.data.trends import GROUP_LAG, TOPIC_WRITES
from logctl.tui.panes.layout import LEAST_CHART_LINES
from logctl.tui.screens.causes import remedy_actions
from logctl.tui.screens.messages import Messages
from logctl.tui.screens.overview import Overview
from logctl.tui.screens.readers import reader_item
from logctl.tui.views import tab_number
from logctl.tui.widgets.columns import fitted
from logctl.tui.widgets.header import ClusterLabel, header_line
from logctl.tui.widgets.overview_body import panel_heights
from logctl.tui.widgets.problem_text import problem_title
from logctl.tui.widgets.styled import bar_text, width_of, wrapped
from logctl.tui.widgets.tab_line import numbered_tabs

DOWN = plain_cause("broker-down", "critical", "Broker 2 is down (2 of 3 up)", "8 partitions under-replicated")
STALLED = plain_cause("group-stalled", "critical", "Group fraud is stalled", "orders:4 is at offset 18,204")
NOT_PERMITTED = plain_cause("not-permitted", "info", "8 health checks not permitted", "")
LONG_NAME = "payments-settlement-reconciler-eu-west-1"
RESET = ("group", "reset")


class Clock:
    now_s = 1000.0

    def __call__(self):
        return self.now_s


@pytest.fixture
def clock():
    return Clock()


@pytest.fixture
def store(clock):
    return ReadingStore(clock)


def put_health(store, verdict="healthy", causes=(), findings=(), states=("running",) * 3):
    facts = {"verdict": verdict, "brokers": states.count("running"), "topics": 42, "partitions": 5078}
    facts |= {"broker_figures": [{"state": state} for state in states], "causes": causes}
    store.put(Reading(HEALTH.name, ReadItems(findings, facts=facts), store.now_s()))


def put_rate(store, rate):
    value = ReadItems([{"name": "orders", "records_per_s": rate}], facts={"records_per_s": rate})
    store.put(Reading(PRODUCE_RATE.name, value, store.now_s()))


def fail(store, source, error=None):
    store.put(store.reading(source.name)._replace(error=error or Unreachable("connection refused")))


def text_of(line):
    return "".join(text for text, _ in line)


def header(store, width=120):
    return text_of(header_line(ClusterLabel("prod"), store, HEALTH, width))


@pytest.mark.parametrize(
    ("verdict", "causes", "band"),
    [
        ("healthy", [], " HEALTHY   3 brokers · 42 topics · 5,078 partitions"),
        ("healthy", [NOT_PERMITTED], " HEALTHY "),
        ("healthy", [STALLED | {"muted_until_ms": 1}], " HEALTHY "),
        ("degraded", [DOWN | {"muted_until_ms": 1}], " DEGRADED  (muted) "),
        ("healthy", [STALLED], " ATTENTION  Group fraud is stalled "),
        ("degraded", [DOWN, STALLED], " DEGRADED  Broker 2 is down "),
    ],
)
def test_the_header_names_the_first_cause(store, verdict, causes, band):
    put_health(store, verdict, causes)
    assert band in header(store)


def test_the_header_counts_the_brokers_that_run(store):
    put_health(store, "degraded", [DOWN], states=("running", "down", "running"))
    assert "2 of 3 brokers" in header(store)


@pytest.mark.parametrize("has_failed", [True, False], ids=["the read failed", "the read hangs"])
def test_a_silent_cluster_is_not_healthy(store, clock, has_failed):
    put_health(store)
    clock.now_s += 42
    if has_failed:
        fail(store, HEALTH)
    assert "NO ANSWER from brokers for 42 s" in header(store)
    assert "HEALTHY" not in header(store)
    assert "3 brokers" not in header(store)
    assert [cause["title"] for cause in shown_causes(store)] == ["No broker answers"]


def test_a_late_round_of_checks_puts_the_verdict_in_doubt(store, clock):
    put_health(store)
    clock.now_s += 8
    assert "WAITING" in header(store)


def test_the_verdict_is_whole_in_the_narrowest_terminal(store):
    put_health(store, "healthy", [STALLED])
    line = header_line(ClusterLabel("127.0.0.1:29100", modes=["read-only"]), store, HEALTH, 40)
    assert " ATTENTION" in text_of(line)
    assert width_of(line) == 40


def test_the_headline_counts_problems_and_leaves_out_muted_and_ended_causes(store):
    overview, note = Overview(store), plain_cause("group-stopped", "info", "Group a has no members", "")
    headlines = []
    muted, ended = STALLED | {"muted_until_ms": 1}, DOWN | {"state": "resolved"}
    for causes in ([ended], [note], [DOWN, muted, note]):
        put_health(store, causes=causes)
        headlines.append((text_of(overview._causes_title()), [row["severity"] for row in overview.items()]))
    assert headlines == [
        ("No problems", ["good"]),
        ("No problems  1 note", ["info"]),
        ("1 problem  1 note  1 muted", ["critical", "info"]),
    ]


@pytest.mark.parametrize(("cells", "titles"), [(50, ["CAUSE", "REMEDY"]), (70, ["CAUSE"])])
def test_the_remedy_has_room_at_80_columns_unless_a_name_needs_the_room(store, cells, titles):
    columns, _ = fitted(Overview(store).columns(), {"CAUSE": cells, "DETAIL": 90, "REMEDY": 60}, 74)
    assert [column.title for column in columns] == titles


@pytest.mark.parametrize(
    "title",
    [
        "Group {} is held back by a quota",
        "Group {} is stalled before its first commit",
        "Group {} does not read 12 partitions",
        "Group {} is unsubscribed from {}",
        "Streams group {} is not ready (unchecked)",
        "Topic {} keeps deleting new records",
        "Cannot compact {}",
    ],
)
def test_a_title_keeps_its_name_and_extent(title):
    row = STALLED | {"subject": f"group {LONG_NAME}", "title": title.replace("{}", LONG_NAME)}
    row |= {"extent_text": "lag 1,234,567", "since_ms": 0, "may_be_older": True}
    for width in range(70, 160):
        text = problem_title(row, 600, width)
        assert (len(text) <= width, LONG_NAME in text, text.endswith("lag 1,234,567")) == (True, True, True), text
    assert "for at least 10 min" in text


@pytest.mark.slow
def test_problems_fit_their_lines_and_their_counts_add_up(monkeypatch):
    shared = {"remedies": [read_remedy("look closer", ["group", "members"])], "extent_text": "lag 4,452"}
    names = [f"{LONG_NAME[:-1]}{number}" for number in range(10)]
    rows = [
        STALLED | shared | {"name": name, "subject": f"group {name}", "title": f"Group {name} is held back by a quota"}
        for name in names
    ]
    merged = plain_cause("group-stopped", "info", "7 more groups have no members", "")
    store = ReadingStore()
    put_health(store, causes=[*rows, NOT_PERMITTED, merged], states=())
    monkeypatch.setattr(Collector, "watch", lambda collector, sources: None)
    monkeypatch.setattr(ReadingStore, "is_stale", lambda store, source: False)
    app = DashboardApp(None, lambda take: Collector(None, take))
    app.take(store.reading(HEALTH.name))
    dash = Dashboard(app, (80, 24))
    dash.start()
    try:
        screen = dash.wait_for(f"{names[0]} throttled, lag 4,452")
        assert "ATTENTION  10 problems" in screen
        assert "10 problems  8 notes" in screen
        dash.wait_for(f" {18 - screen.count('lag 4,452')} more")
        dash.resize(140, 40)
        assert dash.wait_for("→ look closer").count("→ look closer") == 1
    finally:
        dash.stop()


def test_the_record_of_a_stalled_group_has_the_key_that_skips_it(store):
    show = read_remedy("show", ["record", "consume"], {"topic": "orders", "partition": 4, "offset": 80})
    skip = change_remedy("skip", "group reset", groups=["fraud"], topic=["orders:4"], to_offset=81)
    stalled = {**STALLED, "remedies": [show, set_aside_remedy("orders", 4, 80), skip]}
    assert {action.changes: action.key for action in remedy_actions(stalled)[1:]} == {
        RESET: "h",
        ("record", "copy"): "H",
    }
    put_health(store, causes=[stalled])
    view = Messages(store, "orders:4@80")
    keys = [
        [action.key for action in view.actions_for({"partition": 4, "offset": offset}) if action.changes == RESET]
        for offset in (80, 81)
    ]
    assert keys == [["h"], []]
    assert {action.key: action.changes for action in view.actions_for(show["record"])}["H"] == ("record", "copy")


def test_groups_of_unknown_lag_come_last(store):
    groups = [("orphan", None, None), ("busy", "ok", 692), ("new", None, 7), ("late", "stalled", 1)]
    store.put(Reading(LAG.name, ReadItems([{"name": n, "verdict": v, "total_lag": lag} for n, v, lag in groups]), 1.0))
    assert [group["name"] for group in Overview(store)._groups()] == ["late", "busy", "new", "orphan"]


def test_groups_that_cannot_be_read_have_no_total_lag(store):
    store.put(Reading(LAG.name, ReadItems([], {"broker 1": "connection refused"}), store.now_s()))
    assert store.trend(GROUP_LAG).newest() is None


def test_a_reader_is_not_ok_while_a_lagging_partition_has_no_verdict():
    def partition(number, verdict, lag):
        known = {"topic": "orders", "partition": number, "verdict": verdict, "lag": lag, "reason": ""}
        return known | dict.fromkeys(("member", "time_lag_ms", "commit_rate"))

    group = {"name": "fraud", "state": "Stable", "partitions": [partition(0, "ok", 0), partition(1, None, 140)]}
    assert reader_item(group, "orders")["verdict"] is None


def test_a_paused_dashboard_shows_its_age_and_no_fault(store, clock):
    put_health(store)
    store.is_paused = True
    clock.now_s += 120
    assert "paused, 2 min old" in header(store)
    assert "NO ANSWER" not in header(store)


def test_a_refused_login_is_not_called_silence(store):
    fail(store, HEALTH, AccessDenied("wrong password"))
    assert "LOGIN REFUSED" in header(store)


@pytest.mark.parametrize("width", [60, 80, 140])
def test_the_header_has_room_for_a_running_job_beside_a_long_cause(store, width):
    put_health(store, "critical", [{**STALLED, "title": f"Group {'x' * 200} is stalled"}])
    job = {"name": "1", "title": "reassign execute", "state": "running", "share": 0.62, "left_ms": 40_000}
    store.put(Reading("jobs", ReadItems([job]), store.now_s()))
    assert "62% 40 s" in header(store, width)
    assert "CRITICAL" in header(store, width)
    assert cell_len(header(store, width)) == width


def test_a_recording_without_causes_has_the_dead_broker_first(store):
    def finding(check, subject):
        return {"name": subject, "check": check, "severity": "warning", "subject": subject, "sentence": "", "hint": ""}

    findings = [
        *(finding("under-replicated", f"topic t{n}") for n in range(20)),
        finding("missing-brokers", "broker 2"),
    ]
    put_health(store, "degraded", None, findings)
    assert [cause["title"] for cause in shown_causes(store)] == [
        "broker 2: missing-brokers",
        "under-replicated: 20 findings",
    ]


def test_the_chart_has_a_gap_while_the_cluster_does_not_answer(store, clock):
    for rate in (70, 73, None, None, 0, 80):
        clock.now_s += 2
        fail(store, PRODUCE_RATE) if rate is None else put_rate(store, rate)
    assert store.trend(TOPIC_WRITES).series().values == [70, 73, None, None, 0, 80]


def test_topics_are_listed_before_their_rates_are_known(store):
    first = ReadItems([], facts={"records_per_s": None, "unmeasured_topics": ["orders", "payments"]})
    store.put(Reading(PRODUCE_RATE.name, first, store.now_s()))
    view = Overview(store, "")
    assert [(topic["name"], topic["records_per_s"]) for topic in view._topics()] == [
        ("orders", None),
        ("payments", None),
    ]
    put_rate(store, 7)
    assert [(topic["name"], topic["records_per_s"]) for topic in view._topics()] == [("orders", 7)]


def test_a_trend_starts_again_when_a_replay_goes_back(store, clock):
    for now_s, lag in ((1000, 5), (1005, 9), (990, 2)):
        store.put(Reading(LAG.name, ReadItems([{"name": "billing", "total_lag": lag}]), now_s))
    assert store.trend(GROUP_LAG).series("billing").values == [2]


def test_the_produce_rate_is_the_growth_of_the_ends():
    seconds = iter([10.0, 12.0, 14.0])
    meter = ProduceMeter(clock=lambda: next(seconds))
    meter.take({("orders", 0): 100, ("clicks", 0): 5}, whole=True)
    assert meter.rate().total is None
    meter.take({("orders", 0): 140, ("clicks", 0): 7}, whole=True)
    assert meter.rate().by_topic == {"orders": 20.0, "clicks": 1.0}
    meter.take({("orders", 0): 140}, whole=False)
    assert meter.rate().total == 1.0


def test_a_busy_partition_is_still_asked_after_a_pause_of_its_producer():
    meter, quiet, busy = ProduceMeter(busiest=1), ("quiet", 0), ("busy", 0)
    for ends in ({quiet: 0, busy: 0}, {quiet: 1, busy: 500}, {busy: 900}, {busy: 900}, {quiet: 2, busy: 900}):
        meter.take(ends, whole=quiet in ends)
    assert list(meter.growing) == [busy]


@given(st.integers(3, 80), st.integers(0, 50), st.integers(0, 200))
def test_the_panels_fill_the_height_and_causes_always_have_a_row(height, causes, brokers):
    heights = panel_heights(height, causes, brokers)
    assert sum(heights) == height
    assert heights.causes >= 3
    assert all(lines == 0 or lines >= 3 for lines in heights)


def test_every_panel_but_the_changes_fits_80x24_with_three_causes():
    assert all(panel_heights(21, 3, 3)[:4])


@pytest.mark.parametrize("causes", range(7))
def test_the_charts_have_a_line_for_their_marks_at_80x24(causes):
    assert panel_heights(21, causes, 3).charts > LEAST_CHART_LINES


@pytest.mark.parametrize("active", range(9))
@pytest.mark.parametrize("width", [40, 80, 140])
def test_every_tab_has_its_number_on_the_screen(active, width):
    tabs = numbered_tabs(active, width)
    assert sum(map(width_of, tabs)) <= width
    assert [text_of(tab).split()[0] for tab in tabs] == list("123456789")


def test_drilling_down_stays_in_its_tab():
    assert tab_number(["overview", "groups", "lag", "messages"]) == 2
    assert tab_number(["overview", "messages"]) == 1
    assert tab_number(["overview"]) == 0
    assert tab_number(["contexts"]) == 8


def test_only_a_whole_share_fills_a_bar():
    assert [bar_text(share, 4) for share in (0, 0.01, 0.99, 1)] == ["────", "━───", "━━━─", "━━━━"]


@pytest.mark.slow
@given(st.lists(st.text(max_size=40), max_size=4), st.integers(4, 50), st.integers(0, 12))
def test_wrapped_text_fits_and_loses_nothing(texts, width, indent):
    line = [(text, "") for text in texts]
    lines = wrapped(line, width, indent)
    assert all(width_of(part) <= width for part in lines)
    assert neutral("".join(map(text_of, lines))).replace(" ", "") == neutral("".join(texts)).replace(" ", "")


def test_enter_starts_the_step_that_the_row_shows(store):
    done = change_remedy("slow down", "quota set", limits={"producer_byte_rate": "1MiB"}, client_defaults=True)
    limit = change_remedy("limit", "config set", topic=["orders"], settings={"retention.ms": "1m"})
    remedies = [done | {"is_done": True, "is_offered": False}, read_remedy("show", ["logdir", "list"]), limit]
    incident, view = DOWN | {"remedies": remedies, "progress": "", "detail": "the reason"}, Overview(store)
    assert view.columns()[-1].text(incident) == "1 step done → limit"
    assert [(action.key, action.title) for action in view.actions_for(incident)[:2]] == [
        ("enter", "limit"),
        ("h", "show"),
    ]
    assert view.columns()[-1].text(incident | {"remedies": remedies[:2]}).endswith("the reason")


@pytest.mark.slow
@pytest.mark.parametrize("is_same_row", [False, True])
def test_enter_does_not_start_the_remedy_that_took_the_place_of_another(monkeypatch, is_same_row):
    def health(*causes):
        store = ReadingStore()
        put_health(store, "critical", causes)
        return store.reading(HEALTH.name)

    down = DOWN | {"remedies": [change_remedy("start broker 2", "node start", nodes=[2])]}
    stalled = STALLED | {"remedies": [change_remedy("delete the group", "group delete", groups=["fraud"])]}
    monkeypatch.setattr("logctl.tui.widgets.table._NOTICE_S", 1e9)
    monkeypatch.setattr(Collector, "watch", lambda collector, sources: None)
    app, started = DashboardApp(None, lambda deliver: Collector(None, deliver), first=("causes", "")), []
    app.do = lambda action: started.append(action.title)
    app.take(health(down, stalled))
    dash = Dashboard(app, (80, 24))
    dash.start()
    try:
        dash.wait_for("Broker 2 is down")
        app.take(health(stalled | {"name": down["name"], "meaning": ["delete"]} if is_same_row else stalled))
        dash.wait_until_gone("Broker 2 is down")
        dash.press("enter")
        dash.wait_for("press enter again for: delete the group")
        assert started == []
        dash.press("enter")
        assert started == ["delete the group"]
    finally:
        dash.stop()


def test_a_new_worst_cause_takes_the_selection(monkeypatch):
    def deliver(*causes):
        store = ReadingStore()
        put_health(store, "degraded", causes, states=())
        app.take(store.reading(HEALTH.name))

    monkeypatch.setattr(Collector, "watch", lambda collector, sources: None)
    app = DashboardApp(None, lambda take: Collector(None, take))
    deliver(STALLED, NOT_PERMITTED)
    dash = Dashboard(app, (80, 24))
    dash.start()
    try:
        dash.wait_for("1 problem")
        dash.press("j")
        deliver(DOWN, STALLED, NOT_PERMITTED)
        dash.wait_for("2 problems")
        assert app.current_row == DOWN
        dash.press("j")
        deliver(DOWN, STALLED)
        dash.wait_until_gone("not permitted")
        assert app.current_row == STALLED
    finally:
        dash.stop()


def test_unread_groups_are_neither_healthy_nor_recovering(store):
    unread = plain_cause("other", "info", "Not all consumer groups were checked", "")
    put_health(store, causes=[unread | {"unchecked_since_ms": 1}])
    assert "UNCHECKED" in header(store)
    put_health(store, causes=[STALLED | {"unchecked_since_ms": 1}])
    assert "ATTENTION (unchecked)  Group fraud is stalled" in header(store)
    put_health(store)
    recovering = STALLED | {"state": "recovering", "is_note": False, "is_unchecked": True}
    store.reading(HEALTH.name).value.facts["incidents"] = [recovering]
    assert "UNCHECKED" in header(store)


def test_a_slow_round_after_quick_rounds_is_not_silence(store, clock):
    for took_s in (12.0, 0.1, 0.1):
        store.put(Reading(HEALTH.name, ReadItems(()), store.now_s(), took_s=took_s))
    clock.now_s += HEALTH.interval_s + 12
    assert not store.is_stale(HEALTH)
