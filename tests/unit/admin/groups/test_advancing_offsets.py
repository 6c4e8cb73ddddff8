"""Which commits since the preview make a reset stale."""

from contextlib import nullcontext

import pytest

from logctl.admin.changes.operation import Change, Plan, Step
from logctl.admin.changes.snapshot import Resource, Snapshot
from logctl.admin.changes.state_check import refuse_stale
from logctl.common.errors import StalePlan

BILLING, OTHER = Resource("group", "billing"), Resource("group", "other")
BEFORE = {"t-0": 5, "t-1": 5}


@pytest.mark.parametrize(
    ("removes_members", "group", "offsets", "is_stale"),
    [
        pytest.param(True, BILLING, {"t-0": 9, "t-1": 5}, False, id="one partition advances"),
        pytest.param(True, BILLING, {"t-0": 9, "t-1": 4}, True, id="an advance does not hide a rewind"),
        pytest.param(True, BILLING, {"t-0": 9}, True, id="an advance does not hide a deleted offset"),
        pytest.param(False, BILLING, {"t-0": 9, "t-1": 5}, True, id="the members are not removed"),
        pytest.param(True, OTHER, {"t-0": 9, "t-1": 5}, True, id="another group advances"),
    ],
)
def test_only_the_members_that_are_removed_may_advance(removes_members, group, offsets, is_stale):
    changes = tuple(Change(one, {"offsets": BEFORE}, {"offsets": dict.fromkeys(BEFORE, 0)}) for one in (BILLING, OTHER))
    step = Step("group.set_offsets", "", {"remove_members": removes_members}, about=(BILLING,))
    states = {change.resource: change.before for change in changes} | {group: {"offsets": offsets}}
    with pytest.raises(StalePlan) if is_stale else nullcontext():
        refuse_stale(Plan("", changes, (step,)), Snapshot(states=states))
