"""The deletion of a user whom the brokers list in super.users."""

import pytest
from support.fakes.assessed import warnings_of

from logctl.admin.changes.snapshot import Snapshot
from logctl.admin.users.users import EVERY, LOGIN_SETTINGS, DeleteUser


@pytest.mark.parametrize(("name", "warns"), [("admin", True), ("app", False)])
def test_the_deletion_of_a_super_user_has_a_warning(name, warns):
    states = {
        EVERY: {"users": {name: {"mechanisms": {"SCRAM-SHA-512": 4096}}}},
        LOGIN_SETTINGS: {"super_users": ["User:admin"]},
    }
    deletion = DeleteUser(name)
    plan = deletion.plan(Snapshot(states={resource: states[resource] for resource in deletion.wants().resources}))
    assert (len(plan.steps), len(warnings_of(plan))) == (1, warns)
