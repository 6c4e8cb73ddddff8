"""A verification that sees a value which is neither the old nor the wanted one."""

import pytest
from support.fakes import fake_resources
from support.sessions import session_of
from unit.admin.changes.test_executor import RED, WHITE, cluster

from logctl.admin.changes import other_values
from logctl.admin.changes.action import action_facts
from logctl.admin.changes.events import ChangeOverwritten, ItemDone, Verified, Waiting
from logctl.admin.changes.executor import execute
from logctl.admin.changes.operation import Change, Plan, Step
from logctl.admin.changes.snapshot import Resource, Snapshot
from logctl.admin.runner import run_health_checks
from logctl.client.deadline import Deadline

__all__ = ["cluster"]
BLUE = {"colour": "blue"}


def verified(cluster, monkeypatch, readings, *, lasting_s=0.0, sets_at_once=True):
    """Paint a toy, which the verification then sees in these states. Returns the verified state."""
    monkeypatch.setattr(other_values, "LASTING_S", lasting_s)
    monkeypatch.setattr(fake_resources.paint.facts, "sets_at_once", sets_at_once)
    readings = iter(readings)
    for event in execute(fake_resources.painting("a"), session_of(cluster, Deadline(20)), run_health_checks):
        if isinstance(event, ItemDone | Waiting):
            fake_resources.painted["a"] = next(readings)
        elif isinstance(event, Verified):
            return event.seen
    return None


@pytest.mark.parametrize(("other", "present"), [(BLUE, BLUE), (None, {})], ids=["another value", "deleted"])
def test_another_clients_change_ends_the_verification(cluster, monkeypatch, other, present):
    with pytest.raises(ChangeOverwritten) as ended:
        verified(cluster, monkeypatch, [WHITE, other])
    assert ended.value.present == present


@pytest.mark.parametrize(
    ("first", "options"),
    [
        pytest.param(WHITE, {}, id="a broker shows the old value"),
        pytest.param(BLUE, {"lasting_s": 600}, id="a broker shows a replaced value for a moment"),
        pytest.param(BLUE, {"sets_at_once": False}, id="the action passes through other values"),
    ],
)
def test_a_late_result_is_waited_for(cluster, monkeypatch, first, options):
    assert verified(cluster, monkeypatch, [first, RED], **options) == RED


@pytest.mark.parametrize("name", ["replicas.move", "group.set_offsets", "partition.elect", "log.trim"])
def test_states_that_change_by_themselves_are_not_judged(name):
    assert not action_facts(name).sets_at_once


def test_settings_are_compared_by_meaning_and_one_by_one(monkeypatch):
    monkeypatch.setattr(other_values, "LASTING_S", 0.0)
    topic = Resource("topic", "t")
    change = Change(topic, {"configs": {"a": "1", "b": "1", "c": "1"}}, {"configs": {"a": "2", "b": "2", "c": "2"}})
    seen = Snapshot(states={topic: {"configs": {"a": "1", "b": "2.0", "c": "3", "d": "3"}}}, types={"b": "double"})
    others = other_values.OtherValues(Plan("", (change,), (Step("config.change", "", {}),)))
    assert others.overwritten(change, seen).present == {"c": "3"}
