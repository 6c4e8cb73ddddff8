"""Which changes are compared with state files, and with earlier changes that another tool has reverted."""

from types import SimpleNamespace
from unittest.mock import Mock

import pytest
from support.fakes.fixed_results import fix_results, fixed_session

from logctl.admin.changes.operation import Change, Plan
from logctl.admin.changes.snapshot import Resource
from logctl.admin.effects import managed_values
from logctl.admin.journal import changed_since
from logctl.admin.team.field_values import changed_values

CHANGE = Change(Resource("topic", "t"), {"configs": {"retention.ms": "9"}}, {"configs": {"retention.ms": "5"}})
PLAN = Plan("", (CHANGE,))


@pytest.mark.parametrize(
    ("plan", "kinds"),
    [
        (PLAN, ["declared-in-file", "reverted-before"]),
        (PLAN._replace(undoes="id"), ["declared-in-file"]),
        (PLAN._replace(stored_in="journal"), ["declared-in-file"]),
        (Plan("", (CHANGE, Change(Resource("mirror", "of topic t"), {}, {}))), ["declared-in-file"]),
        (Plan("", (CHANGE, Change(Resource("records", "of topic t"), {}, {}))), []),
    ],
)
def test_only_a_direct_change_is_a_repetition_and_a_restore_need_not_follow_a_file(monkeypatch, plan, kinds):
    [(_, field, _, _)] = changed_values(CHANGE)
    owner = SimpleNamespace(declared=[field], values={field: "9"}, owner="shop", file="shop.yaml", other_owners=())
    earlier = Mock(cluster_id="here", is_of_state_files=False, undone_by=None, plan=lambda: PLAN)
    earlier.document = {"changes": [{"name": "other"}, {"name": "t"}]}
    owners = SimpleNamespace(error=None, of=lambda _: owner)
    fix_results(monkeypatch, managed_values, read_owners=owners, read_history=SimpleNamespace(records=[earlier]))
    fix_results(monkeypatch, changed_since, changed_since=[{"name": "t", "field": field}])
    assert [entry.kind for entry in managed_values.managed_value_consequences(plan, fixed_session())] == kinds
