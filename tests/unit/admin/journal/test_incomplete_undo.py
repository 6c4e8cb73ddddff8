"""An undo that cannot bring a value or a topic back says so, and does not end as a success."""

from types import SimpleNamespace

import pytest
from support.fakes.fixed_results import fix_results, setting
from unit.admin.journal.test_plans_undo import record

from logctl.admin.changes.operation import SAVE_FIRST, Change, Plan, Step, Undo
from logctl.admin.changes.snapshot import Partition, Resource, Snapshot, Topic
from logctl.admin.journal import review
from logctl.admin.journal import undo as undoing
from logctl.admin.journal.shared_actions import AUTHOR_SAVES
from logctl.admin.journal.undo import UndoPlan
from logctl.admin.journal.unrecorded import unrecorded_settings
from logctl.client.admin.configs import Entity
from logctl.common.errors import OperationFailed, PartialFailure, StalePlan, UsageError

TOPIC, MS = Resource("topic", "t"), "retention.ms"
OLD, NEW = (Topic("t", bytes([number]) * 16, False, ()) for number in (1, 2))


@pytest.mark.parametrize(
    ("verified", "in_force", "if_unread", "is_reported"),
    [
        ({}, "5", False, True),
        ({}, "9", True, False),
        ({MS: "5"}, "5", True, False),
        ({}, None, True, True),
        ({}, None, False, False),
    ],
)
def test_a_value_that_was_never_seen_as_an_override_cannot_be_restored(verified, in_force, if_unread, is_reported):
    plan = Plan("", (Change(TOPIC, {"configs": {MS: None}}, {"configs": {MS: "5"}}),))
    seen = Snapshot(settings={Entity(*TOPIC): (setting(MS, default=in_force),)} if in_force else {})
    found = unrecorded_settings(plan, {TOPIC: {"configs": verified}}, seen, if_unread=if_unread)
    assert len(list(found)) == is_reported


def foreign_undo(monkeypatch, topic, *other_steps):
    """Return the undo of another machine's deletion of a saved topic; `topic` has that name now."""
    deletion = Step("topic.delete", "", {"name": "t", "id": OLD.id_text, AUTHOR_SAVES: True})
    fix_results(monkeypatch, UndoPlan, _sent_steps=[deletion], _saved_hint="", _reversed=Plan("", steps=other_steps))
    seen = Snapshot(topics={"t": topic} if topic else {})
    return UndoPlan(SimpleNamespace(plan_id="id"))._without_restores(Plan(""), seen)


@pytest.mark.parametrize(("topic", "error"), [(None, OperationFailed), (NEW, StalePlan)])
def test_a_deletion_on_another_machine_cannot_be_undone(monkeypatch, topic, error):
    with pytest.raises(error):
        foreign_undo(monkeypatch, topic)


@pytest.mark.parametrize(("topic", "left_out", "is_partial"), [(None, 1, True), (NEW, 1, False), (OLD, 0, False)])
def test_the_other_steps_are_undone_and_a_missing_topic_makes_that_partial(monkeypatch, topic, left_out, is_partial):
    undo = foreign_undo(monkeypatch, topic, Step("config.change", "", {}))
    assert (len(undo.not_undone), isinstance(undo.refusal, PartialFailure)) == (left_out, is_partial)


def test_the_review_of_another_machines_plan_keeps_the_undo_partial(monkeypatch):
    due = foreign_undo(monkeypatch, None, Step("config.change", "", {}))
    fix_results(monkeypatch, UndoPlan, _without_restores=due)
    fix_results(monkeypatch, review, claimed_plan=Plan(""), reviewed=(Plan("", steps=due.steps), None))
    monkeypatch.setattr(review, "with_claimed_author", lambda plan, _: plan)
    undo = UndoPlan(SimpleNamespace(plan_id="id", is_foreign=True)).plan(Snapshot())
    assert (type(undo.refusal), len(undo.not_undone)) == (PartialFailure, 1)


@pytest.mark.parametrize("is_of_state_files", [True, False])
def test_the_advice_to_restore_names_the_steps_that_stay_in_effect(is_of_state_files):
    undo = UndoPlan(SimpleNamespace(is_of_state_files=is_of_state_files))
    deletion, other = Step("topic.delete", "", {}), Step("topic.create", "", {}, about=(Resource("topic", "made"),))
    hint = undo._other_steps_hint([deletion, other])
    assert ("topic made" in hint, "state files" in hint) == (True, is_of_state_files)
    assert undo._other_steps_hint([deletion]) == ""


@pytest.mark.parametrize(
    "change",
    [
        Change(Resource("broker", "1"), {"configs": {MS: None}}, {"configs": {MS: "5"}}),
        Change(TOPIC, None, {"configs": {MS: "5"}}),
        Change(TOPIC, {"configs": {MS: "5"}}, None),
        Change(TOPIC, {"configs": {MS: "5"}}, {"configs": {MS: None}}),
    ],
)
def test_only_a_value_that_was_set_on_an_existing_topic_can_be_unrecorded(change):
    verified = {change.resource: {"configs": {}}}
    assert list(unrecorded_settings(Plan("", (change,)), verified, Snapshot(), if_unread=True)) == []


@pytest.mark.parametrize(
    ("step", "state", "needs_restore"),
    [
        (Step("topic.delete", "", {"name": "t", AUTHOR_SAVES: True}), {0: "done"}, True),
        (Step("topic.delete", "", {"name": "t", SAVE_FIRST: "store"}), {0: "begun"}, True),
        (Step("topic.delete", "", {"name": "t", AUTHOR_SAVES: True}), {}, False),
        (Step("topic.delete", "", {"name": "t"}), {0: "done"}, False),
        (Step("records.delete", "", {"name": "t", AUTHOR_SAVES: True}), {0: "done"}, False),
    ],
)
def test_only_a_begun_deletion_of_a_saved_topic_is_left_to_a_restore(monkeypatch, step, state, needs_restore):
    fix_results(monkeypatch, undoing, hooks=[])
    monkeypatch.setattr(UndoPlan, "_reversed", lambda _, plan, __: plan)
    plan = Plan("", (Change(TOPIC, {}, None),), (step,))
    undo = UndoPlan(record(plan, state))._without_restores(plan, Snapshot())
    assert (not undo.changes, isinstance(undo.refusal, PartialFailure)) == (needs_restore, needs_restore)


@pytest.mark.parametrize(
    ("step", "hint"),
    [
        (Step("topic.delete", "", {}), "restore"),
        (Step("records.delete", "", {SAVE_FIRST: "store"}), "restore"),
        (Step("config.change", "", {}), ""),
    ],
)
def test_a_restore_is_advised_only_for_deleted_records(monkeypatch, step, hint):
    fix_results(monkeypatch, undoing, hooks=[SimpleNamespace(restore_hint=lambda *_: "restore")])
    assert UndoPlan(None)._saved_hint([step]) == hint


def test_the_undo_of_a_grown_topic_restores_its_settings_and_leaves_its_partitions():
    change = Change(TOPIC, {"partitions": 1, "configs": {MS: "9"}}, {"partitions": 2, "configs": {MS: "5"}})
    back = Undo("config.change", "back", {"kind": "topic", "name": "t", "changes": {MS: "9"}})
    steps = (
        Step("topic.add_partitions", "grow", {"name": "t"}, about=(TOPIC,)),
        Step("config.change", "set", {**back.arguments, "changes": {MS: "5"}}, about=(TOPIC,), undo=back),
    )
    partitions = tuple(Partition(number, 1, 0, (1,), (1,), ()) for number in (0, 1))
    seen = Snapshot("c", topics={"t": OLD._replace(partitions=partitions, configs={MS: "5"})})
    undo = UndoPlan(record(Plan("grow", (change,), steps, cluster_id="c"), {0: "done", 1: "done"})).plan(seen)
    assert [step.sentence for step in undo.steps] == ["back"]
    assert ([change.after for change in undo.changes], len(undo.not_undone)) == ([{"configs": {MS: "9"}}], 1)


def test_a_plan_of_another_copy_of_the_data_folder_is_not_undone(monkeypatch):
    fix_results(monkeypatch, undoing, made_on_copy=lambda _: True)
    with pytest.raises(UsageError, match="another copy"):
        UndoPlan(record(Plan("edit", cluster_id="c"), {})).plan(Snapshot("c"))
