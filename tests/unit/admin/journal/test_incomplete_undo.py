"""An undo that cannot bring a value or a topic back says so, and does not end as a success."""

from types import SimpleNamespace

import pytest
from support.fakes.fixed_results import fix_results, setting

from logctl.admin.changes.operation import Change, Plan, Step
from logctl.admin.changes.snapshot import Resource, Snapshot, Topic
from logctl.admin.journal.shared_actions import AUTHOR_SAVES
from logctl.admin.journal.undo import UndoPlan
from logctl.admin.journal.unrecorded import unrecorded_settings
from logctl.client.admin.configs import Entity
from logctl.common.errors import OperationFailed, PartialFailure, StalePlan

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


@pytest.mark.parametrize("is_of_state_files", [True, False])
def test_the_advice_to_restore_names_the_steps_that_stay_in_effect(is_of_state_files):
    undo = UndoPlan(SimpleNamespace(is_of_state_files=is_of_state_files))
    deletion, other = Step("topic.delete", "", {}), Step("topic.create", "", {}, about=(Resource("topic", "made"),))
    hint = undo._other_steps_hint([deletion, other])
    assert ("topic made" in hint, "state files" in hint) == (True, is_of_state_files)
    assert undo._other_steps_hint([deletion]) == ""
