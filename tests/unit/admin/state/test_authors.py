"""Which journalled change is the author of a present value."""

from types import SimpleNamespace

import pytest

from logctl.admin.changes.drift import Difference
from logctl.admin.changes.operation import STATE_FILES_TITLE, Change
from logctl.admin.changes.snapshot import Resource
from logctl.admin.journal.history import JournalledPlan, StepRecord
from logctl.admin.state.authors import Authors

TOPIC, USER = Resource("topic", "t"), Resource("user", "u")
LOGIN, NO_LOGIN = {"mechanisms": {"SCRAM-SHA-256": 4096}}, {"mechanisms": {"SCRAM-SHA-256": None}}


def journalled(at, *changes, state="done", release="0.8.0", title="change", **step):
    step = {"action": "change", "arguments": {}, "about": []} | step
    document = {"title": title, "steps": [step], "changes": [one.resource._asdict() for one in changes]}
    record = JournalledPlan(at, {"at": at, "release": release, "plan": document})
    record.steps[0] = StepRecord(state)
    record.plan = lambda: SimpleNamespace(steps=[SimpleNamespace(about=())], changes=changes)
    return record


def authors(*plans):
    found = Authors(SimpleNamespace(cluster=None), [TOPIC, USER])
    found._plans, found._adoptions = list(plans), {}
    return found


def id_of(record):
    return record and record.plan_id


@pytest.mark.parametrize(
    ("states", "author"),
    [
        ([(None, LOGIN)], None),
        ([(LOGIN, LOGIN)], "0"),
        ([(LOGIN, {"mechanisms": {"SCRAM-SHA-256": None, "SCRAM-SHA-512": 4096}})], "0"),
        ([(LOGIN, NO_LOGIN)], None),
        ([(LOGIN, None)], None),
        ([(LOGIN, None), (None, LOGIN)], "1"),
    ],
)
def test_a_password_is_replaced_only_for_a_user_that_has_existed(states, author):
    plans = (journalled(str(at), Change(USER, *pair)) for at, pair in enumerate(states))
    assert id_of(authors(*plans).of_password(USER)) == author


def test_a_deletion_counts_until_a_journalled_creation():
    deletion, creation = journalled("1", Change(TOPIC, {}, None)), journalled("2", Change(TOPIC, None, {}))
    assert authors(deletion).of_deletion(TOPIC) is deletion
    assert authors(deletion, creation).of_deletion(TOPIC) is None


RESTORE = {"arguments": {"interim_configs": {}, "topic": {"name": "t", "configs": {"x": "1"}}}}
COLLEAGUES = {"action": "backup-topic.restore", "about": [{"kind": "topic", "name": "t"}]}


@pytest.mark.parametrize(
    ("step", "field", "present", "is_author"),
    [
        (RESTORE, "x", "1", True),
        (RESTORE, "x", "2", False),
        (RESTORE, "y", None, True),
        (RESTORE, "y", "1", False),
        (RESTORE, "exists", None, False),
        (RESTORE | {"state": "failed"}, "x", "1", False),
        (RESTORE | {"release": ""}, "x", "1", False),
        (COLLEAGUES, "y", None, True),
        (COLLEAGUES | {"action": "topic.trim"}, "y", None, False),
        (COLLEAGUES | {"about": [{"kind": "group", "name": "t"}]}, "y", None, False),
    ],
)
def test_a_restore_is_the_author_of_the_settings_that_it_set_or_left_out(step, field, present, is_author):
    assert bool(authors(journalled("1", **step)).of(Difference(TOPIC, field, present, "9"))) is is_author


def test_a_setting_that_another_tool_removed_has_no_author():
    found = authors(journalled("1", Change(TOPIC, {}, {"configs": {"x": "1"}})))
    assert found.of(Difference(TOPIC, "x", None, "1")) is None


@pytest.mark.parametrize(("field", "release", "is_hotfix"), [("x", "", True), ("x", "0.8.0", False), ("y", "", False)])
def test_another_tools_change_of_a_value_that_release_0_6_0_applied_is_a_hotfix(field, release, is_hotfix):
    change = Change(TOPIC, {}, {"configs": {"x": "1"}})
    found = authors(journalled("1", change, release=release, title=f"{STATE_FILES_TITLE}owner shop"))
    assert found.is_earlier_hotfix(Difference(TOPIC, field, "2", "1", "shop")) is is_hotfix
