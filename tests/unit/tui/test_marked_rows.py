"""Every change that takes several resources takes all marked rows, and no action takes only the first."""

from __future__ import annotations

from unittest.mock import Mock

import pytest

from logctl.admin.changes.registry import changes, find
from logctl.tui.control.actions import ONE, SOME, registered
from logctl.tui.control.marked_arguments import marked_arguments
from logctl.tui.control.performing import perform
from logctl.tui.data.store import ReadingStore
from logctl.tui.forms.opening import form_of
from logctl.tui.forms.present_values import present_text
from logctl.tui.view import view_class
from logctl.tui.views import VIEWS

ACTIONS = {action.name: action for view in VIEWS for action in view_class(view).actions}
VIEW_OF = {
    "TOPIC": "topics", "GROUP": "groups", "NODE": "brokers", "CONNECTOR": "connectors", "QUERY": "queries",
    "SUBJECT": "subjects", "User:NAME": "users",
}  # fmt: skip
"""The placeholder of an argument -> the view whose rows the argument names."""


def row(number):
    """Return a row of any view, in which `number` is part of all that identifies the row."""
    return {
        **dict.fromkeys(("name", "member", "topic", "resource_name", "client_id", "user"), f"row{number}"),
        **dict.fromkeys(("id", "partition", "version", "start_offset"), number),
        **dict.fromkeys(("group", "mirror", "connector", "subject", "entity_name", "value", "state"), "page"),
        **dict.fromkeys(("sensitive", "failed", "deleted", "bytes_in_per_s", "bytes_out_per_s"), False),
        "entity_kind": "topic", "resource_type": "topic", "pattern_type": "literal", "permission": "allow",
        "principal": "User:ann", "host": "*", "operation": "read", "replicas": [number], "needs_decision": True,
        "credentials": [{"mechanism": "SCRAM-SHA-256"}], "quotas": [], "limits": {},
        "entity": [{"type": "user", "name": f"row{number}"}],
    }  # fmt: skip


def performed(action, marked, view=""):
    app = Mock(current_row=row(703), marked_rows=marked, refusal_of_changes="", store=ReadingStore())
    app.review, app.view.name = app.change, view
    perform(app, action)
    return app


def requested(app, **typed):
    form = form_of(*app.change.call_args.args)
    return form.request({**form.initial, **typed}).arguments


def named(takes):
    return [name for name, action in ACTIONS.items() if action.takes == takes and action.changes]


@pytest.mark.parametrize("name", [name for name in named(SOME) if name != "acls.revoke"])  # has no form
def test_all_marked_rows_reach_one_request(name):
    app = performed(ACTIONS[name], [row(701), row(702)])
    app.change.assert_called_once()
    assert [number in str(requested(app)) for number in ("701", "702", "703")] == [True, True, False]


def test_a_change_takes_one_row_only_if_the_shell_takes_no_list_of_such_rows():
    def fills_a_list(action):
        return any(
            field.type is tuple and "701" in str(call.args[1].get(field.name))
            for call in performed(action, [row(701)]).change.call_args_list
            for field in call.args[0].fields
        )

    limited = [name for name in named(ONE) if not name.startswith(("audit.", "messages."))]
    # One grant for several ACLs would give each principal the rights of the others.
    assert [name for name in limited if fills_a_list(ACTIONS[name])] == ["acls.grant-like"]


def test_with_several_marks_a_change_of_one_row_is_refused_and_a_page_opens_for_the_cursor():
    for action in (action._replace(run=Mock()) for action in ACTIONS.values() if action.takes == ONE):
        app = performed(action, [row(701), row(702)])
        if action.changes:
            action.run.assert_not_called()
            assert "takes one row, and 2 are marked" in app.say.call_args.args[0]
        else:
            action.run.assert_called_once_with(app, [row(703)])


def test_a_change_that_is_opened_by_name_takes_the_marked_rows():
    actions, marked = {action.name: action for action in registered()}, [{"name": f"r{n}", "id": n} for n in (701, 702)]
    without = set()
    for change in (change for change in changes() if not change.replaced_by):
        kinds = {field.about.value.partition("[")[0] for field in change.fields if field.type is tuple}
        for view in (VIEW_OF[kind] for kind in kinds & VIEW_OF.keys()):
            request = str(requested(performed(actions[change.name], marked, view)))
            if not ("701" in request and "702" in request):
                without.add(change.name)
    # New topics have no rows, and marks do not say which topics are an application's input.
    assert without == {"topic create", "stream reset", "acl preset streams"}


def test_marked_partitions_do_not_stand_for_their_topics():
    rows = [{"name": "a:0", "partition": 0}]
    assert marked_arguments(find("logdir", "move"), "partitions", rows) == {"partitions": ["a:0"]}
    assert marked_arguments(find("topic", "delete"), "partitions", rows) == {}


def test_the_values_of_the_first_row_are_not_proposed_for_the_others():
    marked, typed = [row(701), row(702)], {"max.compaction.lag.ms": "1h"}
    assert "to" not in requested(performed(ACTIONS["partitions.move"], marked))
    assert requested(performed(ACTIONS["compaction.change"], marked), **typed)["settings"] == typed


def test_present_values_that_differ_are_counted():
    assert present_text("topic", ["1 d", "1 d"]) == "now 1 d"
    assert present_text("topic", ["1 d", "7 d", "7 d"]) == "differs: 7 d (2 topics), 1 d"
