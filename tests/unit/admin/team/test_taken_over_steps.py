"""A shared plan shows no secret of an undo, and hides no state between its steps."""

import json
from types import SimpleNamespace

import pytest
from support.forged_entries import planned, setting, step, turn

from logctl.admin.changes.operation import Plan, Step
from logctl.admin.changes.snapshot import Partition, Resource, Snapshot, Topic
from logctl.admin.journal.privacy import published
from logctl.admin.journal.review import reviewed
from logctl.client.admin.configs import Config, Entity
from logctl.common.errors import Declined, StalePlan

SEEN = Snapshot(
    topics={"a": Topic("a", bytes(16), False, (Partition(0, 1, 0, (1,), (1,), ()),), {})},
    settings={
        Entity("topic", "a"): tuple(
            Config(name, "1000", "default", False, False, False, "long", None, ())
            for name in ("retention.ms", "segment.ms")
        )
    },
)
SHORTEN, LIFT, ROLL = (
    Step("config.change", "", setting("a", *edit))
    for edit in (("retention.ms", "1"), ("retention.ms", "-1"), ("segment.ms", "5"))
)
DELETE = Step("topic.delete", "", {"name": "a"})


def review(*steps):
    return reviewed(SimpleNamespace(plan_id="p"), Plan("", steps=steps), SEEN)[0]


@pytest.mark.parametrize("steps", [(SHORTEN, LIFT), (SHORTEN, ROLL, LIFT), (ROLL, DELETE), (DELETE, ROLL)])
def test_a_step_that_overwrites_an_earlier_step_is_refused(steps):
    with pytest.raises(Declined, match="twice"):
        review(*steps)


def test_steps_may_change_different_settings_of_one_topic():
    assert len(review(SHORTEN, ROLL).steps) == 2


def test_the_undo_of_an_unset_secret_is_published_without_the_secret():
    undo = step("config.change", **setting("a", "plugin.access.key", "hunter2")) | {"sentence": "set hunter2"}
    entry = published(*turn(planned(step("config.change", undo, **setting("a", "plugin.access.key", None)))))
    assert entry["plan"]["steps"][0]["undo"]
    assert "hunter2" not in json.dumps(entry)


def test_the_policy_of_a_later_topic_of_the_same_name_is_not_restored():
    with pytest.raises(StalePlan):
        review(Step("log.restore_policy", "", {"name": "a", "id": "another", "own": {"retention.ms": "1"}}))


def test_a_trim_keeps_the_topic_id_that_its_author_saw():
    seen = SEEN._replace(states={Resource("log", "a:0"): {"start": 0, "end": 5, "size_bytes": 5, "id": "later"}})
    trim = Step("log.trim", "", {"cuts": [["a", 0, 1]], "id": "earlier"})
    plan, _ = reviewed(SimpleNamespace(plan_id="p"), Plan("", steps=(trim,)), seen)
    assert [entry.arguments for entry in plan.steps] == [trim.arguments]


@pytest.mark.parametrize(("groups", "count"), [("empty", 1), ("none", 0)])
def test_groups_are_still_started_in_partitions_that_the_author_has_added(groups, count):
    growth = {"name": "a", "first": 0, "total": 1, "assignment": [], "start_groups": groups}
    assert len(review(Step("topic.add_partitions", "", growth)).steps) == count
