"""Forms and jobs on the screen, against a real node."""

from __future__ import annotations

import asyncio
import re
import subprocess
import sys
import threading

import pytest
from support.allowances import NO_LOGINS
from support.clients.committed import Committed
from support.clusters.node import running_node
from support.command_runner import run_command
from support.dashboard import dashboard
from support.waiting import wait_until
from textual import events

from logctl.admin.changes.registry import changes, find
from logctl.admin.contexts.target import ClusterTarget, resolve_connection
from logctl.common.system import shell_words
from logctl.tui.control.jobs import JobState
from logctl.tui.data.cluster import ShownCluster
from logctl.tui.dialogs.ask_screen import AskScreen
from logctl.tui.forms.opening import form_of
from logctl.tui.forms.reset_form import ResetForm
from logctl.tui.view import view_class
from logctl.tui.views import VIEWS

ESCAPES = "t\x1b]0;TITLE\x1b\\z\x1b[2J[b]x"
GROUPS = [ESCAPES, '--it\'s "two" [b]words']
SMALL = (80, 24)
AUTHORIZER = {
    "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
    "super.users": "User:ANONYMOUS",
}


@pytest.fixture(scope="module")
def node(tmp_path_factory):
    with running_node(tmp_path_factory.mktemp("node"), AUTHORIZER) as running:
        yield running


@pytest.fixture
def run(node):
    """Runs a command on a node with the topic orders, which has ten records, and the user alice."""

    def run(*words: str, stdin: bytes = b""):
        done = run_command(*words, "-b", node.address, stdin=stdin)
        assert done.code == 0, done.err
        return done

    if "orders" not in run("topic", "list").out:
        run("topic", "create", "orders", "--config", "cleanup.policy=compact,delete", "-y")
        run("record", "produce", "orders", "--key", "k", stdin=b"1\n" * 10)
        run("user", "create", "alice", "--password", "-", "-y", stdin=b"sesame\n")
    return run


def open_form(dash, name: str, /, **arguments) -> str:
    dash.app.call_later(dash.app.change, find(*name.split(maxsplit=1)), arguments)
    return dash.wait_for("enter review")


def click_on(dash, text: str) -> None:
    lines = dash.wait_for(text).splitlines()
    y = max(y for y, line in enumerate(lines) if text in line)
    dash.click(lines[y].index(text) + 1, y)


def assert_inert(screen: str) -> None:
    assert "".join(screen.split("\n")).isprintable()


@pytest.mark.parametrize(
    ("opening", "typed", "effect", "listed"),
    [
        ("6n", "al\t\t10MiB", "produce: no limit → 10 MiB/s", ("quota", "10 MiB/s")),
        ("5n", "al\t\t\tor\tr", "User:alice: read, describe on topic orders", ("acl", "read")),
    ],
    ids=["quota", "ACL"],
)
def test_a_duty_takes_at_most_15_keys_from_the_overview(node, run, opening, typed, effect, listed):
    keys = [*opening, *("tab" if key == "\t" else key for key in typed), "enter", "y"]
    assert len(keys) <= 15
    with dashboard(node.address, "overview", size=SMALL) as dash:
        before = ""
        for key in keys:
            if key == "tab" and before in ("l", "r"):
                dash.wait_for("tab complete")
            elif key in ("enter", "y"):
                dash.wait_for(effect if key == "enter" else "y go ahead")
            dash.press(key)
            before = key
        if listed[0] == "quota":
            dash.wait_for("Allow quota-without-logins?")
            dash.press("a")
        dash.wait_for(": done")
    [row] = [line for line in run(listed[0], "list").out.splitlines() if "alice" in line]
    assert listed[1] in row


@pytest.mark.parametrize("group", GROUPS, ids=["escapes", "flag"])
def test_a_form_and_its_pasted_command_change_exactly_the_named_group(node, run, group):
    committed = Committed(node.address, group)
    committed.put("orders", {0: 4})
    with dashboard(node.address, "groups") as dash:
        open_form(dash, "group reset", groups=[group], to_latest=True)
        assert_inert(dash.wait_for("lag 6 -> 0"))
        dash.press("enter")
        assert "skips 6 records" in dash.wait_for("y go ahead")
        dash.press("v")
        assert_inert(dash.wait_for("~ offsets.orders-0: 4 -> 10"))
        dash.press("y")
        result = dash.wait_for("changed group")
        assert_inert(result)
        assert "[b]" in result.partition("changed group")[2]
        command = dash.app.jobs[0].command
    assert committed.look() == {0: 10}
    committed.put("orders", {0: 4})
    confirming = f'logctl() {{ {sys.executable} -m logctl "$1" "$2" -y "${{@:3}}"; }}'
    subprocess.run(["bash", "-c", f"{confirming}; {command}"], check=True, capture_output=True)
    assert committed.look() == {0: 10}


@pytest.mark.parametrize(
    ("name", "given"),
    [
        ("topic create", {"topics": ["-a"], "partitions": 2, "config": {"cleanup.policy": "compact,delete"}}),
        ("quota set", {"user": "--", "client": GROUPS[1], "limits": {"producer_byte_rate": "1 MiB"}}),
        ("acl grant", {"deny_principal": ["User:CN=a b,O=c"], "operation": ["read", "delete"], "group": GROUPS}),
        ("acl preset consumer", {"principal": ["User:a"], "topic": ["*"], "group": ["-y"]}),
        ("group reset", {"groups": ["-b"], "topic": ["orders:0"], "to_offset": 3}),
        ("config set", {"topic": ["orders"], "settings": {"retention.ms": "1d 12h"}}),
    ],
    ids=lambda value: value if isinstance(value, str) else "",
)
def test_the_shown_command_has_the_plan_of_the_form(node, run, name, given):
    form = form_of(find(*name.split(maxsplit=1)), given)
    task, arguments = form.request(form.initial)
    cluster = ShownCluster(ClusterTarget(node.address), resolve_connection(ClusterTarget(node.address)))
    with cluster.connect() as session:
        steps = task.maker(arguments, "")(session).plan.document()["steps"]
    words = shell_words.split(cluster.command_line(task.command_line(arguments)))[1:]
    verb = len(name.split())
    pasted = run_command(*words[:verb], "--dry-run", "-o", "json", NO_LOGINS, *words[verb:])
    assert pasted.code == 0, pasted.err
    assert pasted.json["steps"] == steps != []


def test_the_details_and_forms_of_every_view_show_names_as_text(node, run):
    Committed(node.address, ESCAPES).put("orders", {0: 0})
    run("acl", "grant", "--principal", f"User:A{ESCAPES}", "--operation", "read", "--group", ESCAPES, "-y")
    run("quota", "set", "request_percentage=50", "--client", ESCAPES, "-y")
    with_rows = {"groups": "", "lag": ESCAPES, "acls": "", "quotas": "", "configs": f"group {ESCAPES}"}
    with_rows |= dict.fromkeys(("topics", "partitions", "brokers", "users", "compaction"), "")
    assert with_rows.keys() <= VIEWS.keys()
    with dashboard(node.address, "jobs") as dash:
        for view, about in with_rows.items():
            dash.app.call_later(dash.app.open, view, about)
            dash.wait_until(lambda view=view: dash.app.view.name == view and dash.app.view.items(), f"rows of {view}")
            rows = dash.app.view.items()
            row = next((row for row in rows if "TITLE" in str(row)), rows[0])
            dash.wait_until(lambda: dash.app.current_row, "a selected row")
            if view == "topics":
                dash.app.call_later(dash.app.table.go_to_name, "orders")
                dash.wait_for("(no members)")  # the readers arrive after the rows
            dash.press("d")
            assert_inert(dash.wait_for("c copy"))
            dash.burst("escape")
            dash.wait_until(lambda: len(dash.app.screen_stack) == 1, "the details to close")
            for action in view_class(view).actions:
                if action.changes and action.takes and action.changes != ("record", "produce"):
                    dash.app.call_later(action.run, dash.app, [row])
                    assert_inert(dash.wait_for("$ logctl "))
                    dash.burst("escape")
                    dash.wait_until(lambda: len(dash.app.screen_stack) == 1, "the panel to close")


def test_every_form_fits_a_small_terminal_and_shows_its_values_as_text(node):
    with dashboard(node.address, "jobs", size=SMALL) as dash:
        for change in changes():
            if change.fields:
                texts = {str: ESCAPES, tuple: [ESCAPES], dict: {ESCAPES: ESCAPES}}
                open_form(dash, change.name, **{one.name: texts.get(one.type) for one in change.fields[:3]})
                screen = dash.wait_for(" Review ")
                assert_inert(screen)
                assert "7 Jobs" in screen.splitlines()[1], change.name
                dash.burst("escape")
                dash.wait_until_gone("enter review")


def test_the_title_of_a_form_spells_its_noun_as_the_manual_does(node):
    with dashboard(node.address, "jobs") as dash:
        assert " ACL revoke " in open_form(dash, "acl revoke")


def test_a_reset_names_the_members_of_a_group_and_can_remove_them(node, run):
    consume = [sys.executable, "-m", "logctl", "record", "consume", "orders", "--group", "live", "--follow"]
    Committed(node.address, "live").put("orders", {0: 10})
    with subprocess.Popen([*consume, "-b", node.address], stdout=subprocess.DEVNULL) as consumer:
        try:
            with dashboard(node.address, "jobs") as dash:
                open_form(dash, "group reset", groups=["live"])
                dash.wait_for("live has 1 member: stop its consumers")
                dash.burst("tab", "y")
                dash.wait_for("group live loses 1 member")
                dash.press("enter")
                assert "reads 10 records again, lag 0 -> 10" in dash.wait_for("y go ahead")
        finally:
            consumer.kill()


def test_the_forms_of_topics_show_defaults_and_sizes(node, run):
    with dashboard(node.address, "jobs") as dash:
        open_form(dash, "topic create", topics=["new"], partitions=6)
        screen = dash.wait_for(effect := "new topic new: 6 partitions, 1 replica, keeps records for 7")
        assert "7 d (the brokers' default retention)" in screen
        dash.press("enter")
        assert effect in dash.wait_for("y go ahead")
        dash.press("escape")
        open_form(dash, "compact trigger", topics=["orders"])
        assert "cannot be compacted yet" not in dash.wait_for("not compacted yet: 100%")


def test_a_password_is_masked_repeated_and_accepted(node, run):
    with dashboard(node.address, "users", size=SMALL) as dash:
        open_form(dash, "user create", name="bob")
        dash.burst(*"sesame", "enter")
        dash.wait_for("the repeated password is missing: type the password again")
        dash.burst(*"sesamo", "enter")
        assert "sesam" not in dash.wait_for("the two passwords differ")
        dash.burst("backspace", "e", "enter")
        assert "sesam" not in dash.wait_for("y go ahead")
        dash.press("y")
        dash.wait_for("user create: done")
    assert "bob" in run("user", "list").out


def test_a_switch_takes_space_y_and_n_and_further_fields_open_on_request(node, run):
    with dashboard(node.address, "jobs") as dash:
        assert "Internal" not in open_form(dash, "topic delete", topics=["orders"], if_exists=None)
        for key, wait in (("y", dash.wait_for), ("n", dash.wait_until_gone), ("space", dash.wait_for)):
            dash.burst(key)
            wait("orders --if-exists")
        dash.burst("ctrl+o", "x", "shift+tab", "n")
        dash.wait_for("Internal")
        dash.wait_for("delete orders --topic x ")


def test_a_change_is_made_with_the_mouse_alone(node, run):
    with dashboard(node.address, "jobs", size=SMALL) as dash:
        open_form(dash, "acl grant", principal=["User:mouse"])
        for text in ("○ cluster", "□ alter ", "□ describe "):
            click_on(dash, text)
        dash.wait_for("User:mouse: alter, describe on the cluster")
        for text in ("Review", "Go ahead", "Undo", "Cancel"):
            click_on(dash, f" {text} ")
        dash.wait_until_gone("esc cancel")
    assert run("acl", "list", "--principal", "User:mouse").out.count("cluster") >= 2


@pytest.mark.parametrize("size", [(60, 15), SMALL, (140, 40)], ids=str)
def test_fields_and_buttons_stay_in_place_when_the_effect_arrives(node, run, monkeypatch, size):
    may_end = threading.Event()
    monkeypatch.setattr(ResetForm, "effect", lambda *_: may_end.wait(30) and [[("a long effect", "")]] * 30)

    def places(screen):
        return [y for y, line in enumerate(screen.splitlines()) if "○" in line or "Review" in line]

    with dashboard(node.address, "jobs", size=size) as dash:
        open_form(dash, "group reset", groups=["a"])
        before = places(dash.wait_for("planning…"))
        may_end.set()
        assert places(dash.wait_for("a long effect")) == before != []


def test_the_effect_of_earlier_values_is_never_shown_as_current(node, run, monkeypatch):
    started, may_end = threading.Semaphore(0), threading.Semaphore(0)

    def effect(self, session, request, width):
        started.release()
        assert may_end.acquire(timeout=30)
        return [[(f"effect of {list(request.arguments)[-1]}", "")]]

    monkeypatch.setattr(ResetForm, "effect", effect)
    with dashboard(node.address, "jobs") as dash:
        open_form(dash, "group reset", groups=["a"])
        assert started.acquire(timeout=30)
        dash.press("right")
        may_end.release()
        assert started.acquire(timeout=30)
        assert "effect of" not in dash.wait_for("--to-latest")
        may_end.release()
        dash.wait_for("effect of to_latest")
        dash.press("left")
        assert "effect of" not in dash.wait_for("--to-earliest")
        may_end.release()


def test_a_long_preview_scrolls_between_its_status_and_its_keys(node):
    with dashboard(node.address, "jobs", size=SMALL) as dash:
        dash.app.call_later(dash.app.review, find("topic", "create"), {"topics": [f"t{n}" for n in range(200)]})
        assert "t199" not in dash.wait_for("y go ahead")
        dash.press("v")
        dash.wait_for("v less")
        dash.press("end")
        screen = dash.wait_for("topic t199")
        assert "nothing has been changed yet" in screen
        assert "y go ahead" in screen


def test_escape_while_planning_is_a_cancellation(node):
    with dashboard(node.address, "jobs") as dash:
        node.pause()
        try:
            dash.app.call_later(dash.app.review, find("topic", "create"), {"topics": ["never"]})
            dash.wait_for("topic create: planning")
            dash.press("escape")
            dash.wait_for("the operation was cancelled; nothing was changed")
        finally:
            node.resume()
        assert [row["STATE"] for row in dash.rows()] == ["cancelled"]


def test_input_that_arrived_before_the_preview_does_not_confirm_it(node, run):
    run("topic", "create", "kept", "-y")
    with dashboard(node.address, "jobs", size=SMALL) as dash:
        early = [events.Key("y", "y"), events.Key("enter", None)]
        dash.app.call_later(dash.app.review, find("topic", "delete"), {"topics": ["kept"]})
        lines = dash.wait_for(" Go ahead ").splitlines()
        y = next(y for y, line in enumerate(lines) if " Go ahead " in line)

        double_click = [
            kind(None, 4, y, 0, 0, 1, False, False, False) for kind in [events.MouseDown, events.MouseUp] * 2
        ]
        double_click[0].time = early[0].time
        for event in (*early, *double_click):
            dash.app.post_message(event)
        dash.press("c")
        dash.wait_for("copied")
        assert dash.app.jobs[0].state is JobState.READY
        dash.burst("y")
        dash.wait_for("topic delete: done")


def test_typing_replaces_the_preset_text_and_an_early_enter_answers_no_question(node):
    taken = []

    def take(text, is_confirmed):
        taken.append((text, is_confirmed))
        return "" if is_confirmed else "the file exists"

    with dashboard(node.address, "jobs") as dash:
        dash.app.call_later(lambda: dash.app.push_screen(AskScreen("Export", [], take, text="preset")))
        dash.wait_for("preset")
        for event in [events.Key("a", "a"), events.Key("enter", None), events.Key("enter", None)]:
            dash.app.post_message(event)
        dash.wait_for("the file exists")
        dash.press("end")
        assert taken == [("a", False)]
        dash.press("enter")
        dash.wait_until_gone("Export")
    assert taken == [("a", False), ("a", True)]


def test_a_field_shows_only_the_name_that_is_submitted(node, run):
    Committed(node.address, "billing").put("orders", {0: 0})
    with dashboard(node.address, "jobs", size=SMALL) as dash:
        open_form(dash, "acl preset consumer", principal=["User:alice"], topic=["orders"])
        dash.press("down", "down", "b", "i")
        dash.wait_for("tab complete")
        dash.press("end")
        assert re.search(r"Group +bi ", dash.wait_for("--group bi "))
        dash.wait_for("no group bi exists yet")
        dash.press("tab")
        dash.wait_for("--group billing")
        assert "exists yet" not in dash.wait_for("on group billing")


@pytest.mark.parametrize("turns", [0, 1, 2, 4, 8, 16])
def test_the_application_can_end_while_a_form_is_being_mounted(node, turns):
    async def open_and_quit(app):
        app.change(find("acl", "grant"), {})
        app.push_screen(AskScreen("Export", [], lambda text, is_confirmed: ""))
        app.review(find("topic", "create"), {"topics": ["never"]})
        for _ in range(turns):
            await asyncio.sleep(0)
        app.jobs[0].cancel()
        app.exit()

    with dashboard(node.address, "jobs") as dash:
        dash.app.call_later(open_and_quit, dash.app)
        wait_until(lambda: dash.app.return_code is not None, "the application to end")
    assert dash.app.return_code == 0
