"""A newcomer's first minutes in the demo at 80x24: the six duties, the texts that guide them, and all actions."""

import os
import re
import shlex
from contextlib import contextmanager

import pytest
from support.command_runner import run_command
from support.dashboard import dashboard
from support.waiting import wait_until

from logctl.admin.changes.guard import GuardVerdict
from logctl.sandbox.demo.cluster import demo_cluster
from logctl.tui.control.jobs import JobState
from logctl.tui.dialogs.job_text import refusal_of
from logctl.tui.forms.form_screen import FormScreen
from logctl.tui.view import view_class
from logctl.tui.views import VIEWS

ARGUMENTS = {"topic": "orders", "group": "shipping", "subject": "reviews-value", "mirror": "warehouse"}
WITH_ROWS = (
    "topics", "partitions", "readers", "topic-acls", "configs", "compaction", "tiers", "transactions", "groups", "lag",
    "members", "acls", "users", "quotas", "clients", "subjects", "queries", "mirrors", "audit", "logdirs", "brokers",
)  # fmt: skip
WAITING = re.compile("(reading|planning|checking)…")


@contextmanager
def opened(view, features=None):
    """Open a view of a new demo. `features`: the view whose services are started first."""
    with demo_cluster() as demo:
        demo.wait()
        if features:
            demo.add_features(features)
            demo.wait_for_features()
        with dashboard(demo.addresses, view, size=(80, 24)) as dash:
            yield demo, dash


def shell(demo, command):
    done = run_command(*shlex.split(command), "-b", demo.addresses, "-o", "csv", env=dict(os.environ))
    assert done.code == 0, done.err
    return done.out


def go(dash, view, row=""):
    dash.burst(":", *view, "enter")
    dash.wait_until(lambda: dash.app.view.name == view.split()[0] and dash.app.current_row, f"rows in {view}")
    if row:
        dash.burst("/", *row, "enter")
        dash.wait_until(lambda: row in (dash.app.current_row or {}).get("name", ""), f"the row {row}")


def review(dash, effect):
    """Check the form's effect and command, and open the preview."""
    dash.wait_for("Effect")  # the view behind the form may have the same words
    screen = dash.wait_for(effect)
    assert ("Effect" in screen, "$ logctl" in screen, " -b " in screen) == (True, True, False)
    dash.press("enter")


def confirm(dash, harm=""):
    dash.wait_for("y go ahead")
    assert " -b " in dash.app.jobs[-1].command  # which `c` copies
    dash.press("y")
    if harm:
        dash.wait_for(f"Allow {harm}?")
        dash.press("a")
    dash.wait_for(": done")
    dash.press("enter")


def on_row(dash, name):
    dash.wait_until(lambda: (dash.app.current_row or {}).get("name") == name, f"the cursor on {name}")


def test_each_duty_succeeds_with_its_defaults():
    with opened("topics") as (demo, dash):
        go(dash, "topics", "orders")
        dash.burst("n", *"invoices")
        review(dash, "new topic invoices")
        confirm(dash)
        on_row(dash, "invoices")  # the filter would have hidden the new topic

        go(dash, "topics", "archive")
        dash.press("M")
        dash.wait_for("To brokers")
        dash.type("1,2,3")
        dash.press("tab")
        dash.type("3")
        review(dash, "archive")
        confirm(dash)
        assert "archive,1,3" in shell(demo, "topic list archive")

        go(dash, "quotas")
        dash.burst("n", *"zoe", "tab", "tab", *"1MiB")
        review(dash, "producer_byte_rate")
        confirm(dash, "quota-without-logins")
        on_row(dash, "user=zoe")

        go(dash, "topics", "orders")
        dash.burst("A", *"zoe")
        review(dash, "User:zoe")
        confirm(dash)
        assert "User:zoe" in shell(demo, "acl list --topic orders")

        go(dash, "compaction", "inventory")
        dash.press("X")
        dash.wait_for("a later record has the same key")
        confirm(dash)
        assert "before" in dash.app.jobs[-1].status

        go(dash, "groups", "billing")
        dash.wait_for("lag began to grow")
        dash.wait_for("change the quota of client-id billing-1")


def test_marked_acls_are_revoked_exactly_and_a_record_is_written_from_the_menu():
    with opened("acls", "acls") as (demo, dash):
        marked = ("allow User:checkout write on topic orders", "allow User:checkout create on topic payments")
        dash.wait_for("User:checkout")
        before = {row["name"] for row in dash.app.table.shown}
        dash._on_loop(lambda: dash.app.table.mark(list(marked)))
        dash.press("ctrl+d")
        confirm(dash)
        dash.wait_until(lambda: {row["name"] for row in dash.app.table.shown} == before - {*marked}, "the revocation")

        go(dash, "topics", "orders")
        dash.press("a")
        dash.wait_for("Write a record")
        dash.press("1")
        dash.wait_for("Write a new record")
        dash.burst(*"mine", "tab", *"a=b", "tab", *"[1,", "ctrl+j", *"2]", "enter")
        dash.wait_for("y go ahead")
        dash.press("y")
        dash.wait_for("wrote record")
        assert '"[1,2]",a=b' in shell(demo, "record consume orders --key mine")

        dash.burst("enter", "1", "/")
        assert "Busiest topics" in dash.wait_for("not on the overview")


def guiding_lines(screen):
    """Return the header, the tabs, the titles of frames, and the hints."""
    lines = screen.splitlines()
    return [*lines[:2], *(line for line in lines if "╭─" in line or "╰─" in line), lines[-1]]


def with_argument(view):
    return f"{view} {ARGUMENTS[needs]}" if (needs := view_class(view).needs) else view


def changes_here(dash):
    return [action for action in dash.app.view.actions_for(dash.app.current_row) if action.changes]


def close_dialogs(dash):
    while len(dash.app.screen_stack) > 1:
        dash.press("escape")


def test_no_hint_title_or_key_is_cut_off():
    cut = []
    with opened("topics", "*") as (_, dash):
        for view in (view for view in VIEWS if view_class(view).needs in ("", *ARGUMENTS)):
            dash.burst(":", *with_argument(view), "enter")
            dash.wait_until(lambda view=view: dash.app.view.name == view, view)
            dash.wait_until(lambda view=view: view not in WITH_ROWS or dash.app.current_row, f"rows in {view}")
            dash._on_loop(dash.app._status.clear_notice)
            screen = dash.wait_for("? help")
            assert "9 More" in screen
            cut += guiding_lines(screen)
            for action in changes_here(dash):
                dash._on_loop(lambda action=action: dash.app.do(action))
                form = dash._on_loop(lambda: dash.app.screen)
                if not isinstance(form, FormScreen):
                    close_dialogs(dash)
                    continue
                dash.wait_for("esc cancel")
                for _ in form.form.initial:
                    cut += guiding_lines(dash.text())
                    cut += ("".join(text for text, _ in line) for line in form._help_view.lines)
                    dash.press("down")
                close_dialogs(dash)
    assert sorted({line for line in cut if "…" in WAITING.sub("", line)}) == []


def outcome_of(dash, action):
    """Perform the action with its defaults, and return the error of a change that failed after its confirmation."""
    count = len(dash.app.jobs)
    dash._on_loop(lambda: dash.app.do(action))
    if isinstance(dash._on_loop(lambda: dash.app.screen), FormScreen):
        dash.wait_for("esc cancel")
        dash.press("enter")
    error = None
    for job in dash.app.jobs[count:]:
        wait_until(lambda job=job: job.state is not JobState.PLANNING, f"the plan of {action.name}")
        if job.state is JobState.READY and not refusal_of(job):
            job.go(job.decision.name if job.decision.verdict is GuardVerdict.ASK_NAME else None)
            if action.name == "users.delete":  # the demo's users have ACLs
                wait_until(lambda job=job: job.state is JobState.ALLOWING, "the question about the user's access")
            else:
                wait_until(lambda job=job: job.state.over, f"the end of {action.name}", 180)
            error = job.error and job.error.message
    close_dialogs(dash)
    return error


@pytest.mark.parametrize("view", WITH_ROWS)
def test_every_action_succeeds_or_is_refused_before_its_confirmation(view):
    features = {"tiers", "transactions", "acls", "users", "topic-acls", "subjects", "queries", "mirrors"}
    with opened("jobs", view if view in features else None) as (_, dash):
        go(dash, with_argument(view))
        actions = sorted(changes_here(dash), key=lambda action: action.key in ("ctrl+d", "x"))
        errors = {action.name: outcome_of(dash, action) for action in actions}
    assert {name: error for name, error in errors.items() if error} == {}
