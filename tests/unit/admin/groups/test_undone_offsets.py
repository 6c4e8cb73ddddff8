"""The undo of a reset: offsets whose records are gone, and groups that have members again."""

from types import SimpleNamespace

import pytest
from support.fakes.fixed_results import fix_results

from logctl.admin.changes.operation import Change, Plan, Step
from logctl.admin.changes.snapshot import Resource, Snapshot
from logctl.admin.contexts.session import ClusterTarget
from logctl.admin.groups import log_starts, overwritten
from logctl.admin.groups.changes import set_offsets
from logctl.admin.groups.committed import key
from logctl.client.admin.group_kinds import SHARE
from logctl.common.errors import OperationFailed

GROUP, FIRST, SECOND = Resource("group", "g"), key(("t", 0)), key(("t", 1))


def setting_offsets(group, *offsets, **arguments):
    rows = [["t", number, offset] for number, offset in enumerate(offsets)]
    return Step(set_offsets.name, "", {"group": group, "offsets": rows, **arguments})


@pytest.mark.parametrize(("undoes", "first", "epochs"), [("id", 10, {SECOND: 1}), (None, 9, {FIRST: 1, SECOND: 1})])
def test_only_an_undo_raises_deleted_offsets_to_the_log_start(monkeypatch, undoes, first, epochs):
    fix_results(monkeypatch, log_starts, logs_of=({("t", n): SimpleNamespace(first=10) for n in range(3)}, {}))
    others = (setting_offsets("current", 10), Step("topic.create", "", {}))
    steps = (setting_offsets("g", 9, 11, None, 5, leader_epochs={FIRST: 1, SECOND: 1}), *others)
    changes = (Change(GROUP, {}, {"offsets": {FIRST: 9, SECOND: 11}}), Change(Resource("topic", "g"), None, {"a": 1}))
    plan = log_starts.with_readable_offsets(Plan("", changes, steps, undoes=undoes), None)
    assert plan.steps == (setting_offsets("g", first, 11, None, 5, leader_epochs=epochs), *others)
    assert [change.after for change in plan.changes] == [{"offsets": {FIRST: first, SECOND: 11}}, {"a": 1}]
    assert len(plan.consequences) == bool(undoes)


@pytest.mark.parametrize(
    ("before", "seen", "is_refused", "has_command"),
    [
        ({FIRST: 1, SECOND: 5}, {}, True, True),
        ({FIRST: 1, SECOND: 5}, {"type": SHARE}, False, False),
        ({FIRST: 5}, {"reads": [SECOND]}, True, True),
        ({FIRST: 5}, {"reads": [FIRST]}, False, False),
        ({FIRST: None}, {}, True, False),
        (None, {}, True, False),
    ],
)
def test_members_prevent_an_undo_unless_it_only_deletes_offsets_that_they_do_not_read(
    monkeypatch, before, seen, is_refused, has_command
):
    fix_results(monkeypatch, overwritten, is_live=True)
    after = {"offsets": {FIRST: 5, SECOND: 5}}
    snapshot = Snapshot(states={GROUP: {**after, "type": "classic", "reads": [], **seen}})
    arguments = [Change(GROUP, before and {"offsets": before}, after)], snapshot, ClusterTarget()
    if is_refused:
        with pytest.raises(OperationFailed) as refused:
            overwritten.refuse_late_undo(*arguments)
        assert ("--remove-members" in refused.value.hint) is has_command
    else:
        overwritten.refuse_late_undo(*arguments)
