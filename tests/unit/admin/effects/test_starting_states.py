"""The states from which a step and its undo are judged."""

from unittest.mock import MagicMock

import pytest
from support.fakes.assessed import assessed

from logctl.admin.changes.operation import Change, Plan, Risk, Step, Undo
from logctl.admin.changes.snapshot import Partition, Resource, Snapshot, Topic
from logctl.admin.effects.forecast import TopicForecast
from logctl.admin.effects.topic_reader import TopicReader
from logctl.client.admin.configs import Config, Entity, Layer


@pytest.mark.parametrize(("after", "risk"), [(None, Risk.SAFE), ({"offsets": {}}, Risk.DISRUPTIVE)])
def test_an_undo_is_judged_by_the_state_that_the_plan_leaves(after, risk):
    undo = Undo("group.set_offsets", "", {"group": "g", "type": "classic", "offsets": [["a", 0, 5]]})
    step = Step("group.set_offsets", "", {"group": "g", "offsets": [["a", 0, None]]}, undo=undo)
    plan = Plan("", (Change(Resource("group", "g"), {"offsets": {"a-0": 5}}, after),), (step,))
    assert assessed(plan).steps[0].undo.risk is risk


@pytest.mark.parametrize(("own", "shared", "risk"), [("500", "100", Risk.DESTRUCTIVE), ("100", "500", Risk.SAFE)])
@pytest.mark.parametrize("value", ["300", None])
def test_a_brokers_own_retention_overrides_that_of_all_brokers(own, shared, risk, value):
    name = "log.retention.ms"
    layers = Layer(name, own, "broker"), Layer(name, shared, "all brokers")
    seen = Snapshot(settings={Entity("broker", "1"): [Config(*layers[0], False, False, False, "long", None, layers)]})
    step = Step("config.change", "", {"kind": "broker", "name": "1", "changes": {name: value}})
    assert assessed(Plan("", steps=(step,)), seen).risk is risk


def test_replicas_that_are_leaving_do_not_count_towards_the_replication_factor():
    partitions = Partition(0, 1, 0, (1, 2, 3), (1, 2), ()), Partition(1, 1, 0, (1, 2), (1, 2), ())
    topic = Topic("a", bytes(16), False, partitions, leaving={0: (1,)})
    seen = Snapshot(topics={"a": topic}, settings={Entity("topic", "a"): ()})
    forecast = TopicForecast(TopicReader(MagicMock(), seen), complete=True)
    step = Step("replicas.move", "", {"partitions": [["a", 1, [1, 2, 3]]]})
    forecast.prepare([step])
    [transition] = forecast.advance(step)
    assert (transition.after.replicas, transition.after.replication_factor) == ({0: (2, 3), 1: (1, 2, 3)}, 2)


def test_a_brokers_new_retention_outlasts_the_edit_of_another_setting():
    name = "log.retention.ms"
    layer = Layer(name, "100", "broker")
    seen = Snapshot(settings={Entity("broker", "1"): [Config(*layer, False, False, False, "long", None, (layer,))]})
    edits = {name: "500"}, {"message.max.bytes": "2000000"}, {name: "300"}
    steps = tuple(Step("config.change", "", {"kind": "broker", "name": "1", "changes": edit}) for edit in edits)
    risks = [step.risk for step in assessed(Plan("", steps=steps), seen).steps]
    assert risks == [Risk.SAFE, Risk.SAFE, Risk.DESTRUCTIVE]
