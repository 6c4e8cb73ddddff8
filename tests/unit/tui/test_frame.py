"""What every view shares: tabs, pages, the detail pane, help, the mouse, and commands with the cluster's flags."""

from types import SimpleNamespace

import pytest
from support.replayed import replayed
from support.waiting import wait_until
from textual.events import Resize
from textual.geometry import Size

from logctl.admin.contexts.target import ClusterTarget, resolve_connection
from logctl.common.errors import UsageError
from logctl.tui.control.commands import completions, parsed
from logctl.tui.control.global_actions import ACTIONS
from logctl.tui.control.switching import SecretScreen
from logctl.tui.data.cluster import ShownCluster
from logctl.tui.dialogs.ask_screen import AskScreen
from logctl.tui.dialogs.text_screen import TextScreen
from logctl.tui.sql.statement_screen import StatementScreen
from logctl.tui.themes import chosen_theme
from logctl.tui.view import named
from logctl.tui.widgets.columns import shortened

pytestmark = pytest.mark.slow

SMALL = (80, 24)


def click_on(dash, text, times=1):
    lines = dash.wait_for(text).splitlines()
    y = next(y for y, line in enumerate(lines) if text in line)
    dash.click(lines[y].index(text), y, times)


def test_tabs_rows_titles_and_hints_follow_the_mouse():
    with replayed("overview", size=SMALL) as dash:
        click_on(dash, "3 Groups")
        click_on(dash, "NAME")
        dash.wait_for("NAME↑")
        assert [row["NAME"] for row in dash.rows()] == sorted(row["NAME"] for row in dash.rows())
        click_on(dash, "shipping", times=2)
        click_on(dash, "Members")
        dash.wait_for("Members of shipping")
        click_on(dash, "? help")
        dash.wait_for("Every view")


def test_a_dialog_settles_at_the_last_of_two_waiting_sizes():
    def resize_twice():
        for size in (Size(40, 10), Size(*SMALL)):
            dash.app.screen.post_message(Resize(size, size))
            dash.app.screen.call_later(list)  # keeps Textual from merging the two events

    with replayed("topics", size=SMALL) as dash:
        dash._on_loop(lambda: dash.app.push_screen(TextScreen("Note", ["a line"])))
        dash.wait_for("a line")
        dash._on_loop(resize_twice)
        assert len(dash.text().splitlines()) == SMALL[1]


@pytest.mark.parametrize(("key", "hint"), [("a", "esc close"), ("d", "esc back")])
def test_a_click_on_the_hint_or_beside_a_dialog_without_input_closes_the_dialog(key, hint):
    with replayed("groups", size=SMALL) as dash:
        dash.wait_for("keeping up")
        for close in (lambda: click_on(dash, hint), lambda: dash.click(0, 0)):
            dash.press(key)
            dash.wait_for(hint)
            dash.click(40, 12)
            assert len(dash.app.screen_stack) == 2
            close()
            dash.wait_until(lambda: len(dash.app.screen_stack) == 1, "the dialog to close")


@pytest.mark.parametrize(("key", "hint"), [("a", "esc close"), ("d", "esc back")])
def test_a_dialog_without_input_has_the_key_that_quits(key, hint):
    with replayed("groups", size=SMALL) as dash:
        dash.wait_for("keeping up")
        dash.press(key)
        dash.wait_for(hint)
        dash.burst("Q")
        wait_until(lambda: dash.app.return_code == 0, "the end of the dashboard")


def test_only_a_click_on_the_hint_closes_a_dialog_with_input():
    with replayed("groups", size=SMALL) as dash:
        for make in (lambda: AskScreen("File", (), str), lambda: StatementScreen(""), lambda: SecretScreen("Password")):
            dash.app.call_later(lambda make=make: dash.app.push_screen(make()))
            dash.wait_for("esc cancel")
            dash.click(0, 0)
            click_on(dash, "esc cancel")
            dash.wait_until_gone("esc cancel")


@pytest.mark.parametrize(("sign", "kept"), [("/", "ship"), (":", "")])
def test_keys_work_after_a_click_on_a_row_while_a_line_is_typed(sign, kept):
    with replayed("groups", size=SMALL) as dash:
        dash.wait_for("keeping up")
        dash.type(f"{sign}ship")
        dash.wait_for(f"{sign}ship")
        dash.click(5, 4)
        dash.wait_until(lambda: not dash.app._prompt.has_class("open"), "the line to close")
        assert dash.app.filter_text == kept
        dash.press("?")
        dash.wait_for("Every view")


def test_tab_goes_from_panel_to_panel_and_enter_opens_the_row():
    with replayed("overview", size=SMALL) as dash:
        dash.wait_for("Groups furthest behind")
        dash.press("shift+tab")
        group = dash.rows()[0]["GROUP"]
        dash.press("enter")
        dash.wait_for(f"Lag of {group}")
        dash.press("escape")
        dash.wait_for("Groups furthest behind")


def test_the_detail_pane_follows_the_cursor_and_can_be_hidden():
    with replayed("groups", size=SMALL) as dash:
        dash.wait_for("keeping up")
        first, second, *_ = (row["NAME"] for row in dash.rows())
        dash.wait_for(f"╭─ {first} ")
        dash.press("j")
        dash.wait_for(f"╭─ {second} ")
        dash.press("v")
        dash.wait_until_gone(f"╭─ {second} ")


def test_help_is_one_page_with_the_usable_keys_of_the_view_first():
    with replayed("brokers", size=(120, 24)) as dash:
        dash.wait_for("running")
        dash.press("?")
        screen = dash.wait_for("Shortcuts that change the cluster are hidden")
        assert screen.index("log directories") < screen.index("Every view")
        assert "drain" not in screen
        dash.press("?")
        assert "balance" not in dash.wait_for("Brokers  3")


def test_colon_q_quits_and_the_view_of_quotas_keeps_its_released_alias():
    assert parsed("q", completions("q", ACTIONS)[0].text, ACTIONS).name == "quit"
    assert named("q") == "quotas"


def test_views_that_are_opened_in_a_burst_end_at_the_last():
    with replayed("overview", size=SMALL) as dash:
        dash.burst(*"2345163")
        wait_until(lambda: dash.app.view.name == "groups", "the last view")
        dash.wait_for("keeping up")


def test_the_flags_of_the_cluster_precede_a_double_dash():
    target = ClusterTarget("127.0.0.1:1")
    cluster = ShownCluster(target, resolve_connection(target))
    assert cluster.command_line("logctl group lag -- --odd") == "logctl group lag -b 127.0.0.1:1 -- --odd"


def test_a_sentence_loses_the_middle_of_a_long_name_before_its_end():
    assert (
        shortened("Group fraud-detection-realtime-scoring-blue is stalled", 36)
        == "Group fraud-det…ring-blue is stalled"
    )


def test_an_unknown_theme_is_named(monkeypatch):
    monkeypatch.setenv("LOGCTL_THEME", "neon")
    with pytest.raises(UsageError, match="LOGCTL_THEME=neon: there is no such theme"):
        chosen_theme()


def test_an_action_never_takes_a_marked_row_that_the_filter_hides():
    with replayed("topics", size=SMALL) as dash:
        dash.wait_for("orders")
        dash.burst("/", *"orders", "enter", "space", "/", "ctrl+u", *"clicks", "enter")
        dash.wait_until(lambda: "/clicks" in dash.text().splitlines()[2], "the filter in the title")
        assert "marked" not in dash.text().splitlines()[2]
        assert [row["name"] for row in dash.app.table.chosen] == ["clicks"]


def test_a_change_takes_names_behind_the_colon():
    opened = []
    dashboard = SimpleNamespace(change=lambda change, arguments: opened.append((change.name, arguments)))
    parsed("topic delete events old-events", None, ACTIONS).run(dashboard, [])
    assert opened == [("topic delete", {"topics": ["events", "old-events"]})]


def test_a_change_with_a_name_wins_over_a_completion_that_only_contains_its_words():
    text = "topic delete old"
    [completion] = completions(text, ACTIONS)
    assert completion.text != "topic delete"
    assert parsed(text, completion.text, ACTIONS).changes == ("topic", "delete")


@pytest.mark.parametrize("panel", range(5))
def test_every_panel_of_the_overview_has_details(panel):
    with replayed("overview", size=(140, 40)) as dash:
        dash.wait_for("keeping up")
        dash.press(*["tab"] * panel, "d")
        assert "since_ms" not in dash.text()
        assert dash.app.is_running
