"""Moves whose brokers have stopped or were cordoned after the plan was made."""

from contextlib import nullcontext
from types import SimpleNamespace

import pytest
from support.fakes.move_snapshots import gated, snapshot

from logctl.admin.changes import consequence
from logctl.admin.changes.guard import HarmRefused
from logctl.admin.changes.operation import Change, Plan, Step
from logctl.admin.changes.skipped import reporting_skipped
from logctl.admin.changes.snapshot import Resource, SnapshotRequest
from logctl.admin.moves.cordons import CORDON_SETTING
from logctl.client.admin.log_dirs import BrokerLogDir
from logctl.common.errors import OperationFailed


def stored(*replicas, **fields):
    return Plan("", steps=(Step("replicas.move", "", {"partitions": [["b", 0, replicas]]}),), **fields)


@pytest.mark.parametrize("origin", [{"stored_in": "file"}, {"undoes": "id"}])
def test_a_stored_plan_begins_no_move_to_a_stopped_broker(origin):
    with pytest.raises(OperationFailed, match="broker 3") as refused:
        gated(stored(1, 3, **origin), snapshot(down=(3,)))
    assert ("the original command" in refused.value.hint) == ("stored_in" in origin)
    assert gated(stored(1, 3, **origin), snapshot(down=(4,))).steps


@pytest.mark.parametrize(
    ("cordoned", "is_lifted", "is_refused"), [(3, False, True), (3, True, False), (1, False, False)]
)
def test_new_replicas_for_a_broker_that_stays_cordoned_are_refused(cordoned, is_lifted, is_refused):
    lift = Change(Resource("broker", "3"), {"configs": {CORDON_SETTING: "*"}}, {"configs": {CORDON_SETTING: None}})
    seen = snapshot(log_dirs=[BrokerLogDir(cordoned, "/x", None, None, True, ())])
    with pytest.raises(HarmRefused, match="cordoned") if is_refused else nullcontext():
        assert gated(stored(1, 3, changes=(lift,) * is_lifted), seen).steps


def test_an_undo_reports_the_cordon_of_a_stopped_broker_as_not_undone():
    undo = SimpleNamespace(
        wants=SnapshotRequest, plan=lambda _: Plan("", consequences=consequence.not_undone(["other"]))
    )
    plan = reporting_skipped(undo, {Resource("broker", "3"): consequence.warning("cordon-skipped", "down")}).plan(None)
    assert [(entry.kind, entry.message) for entry in plan.consequences] == [
        ("not-undone", "other"),
        ("not-undone", "down"),
    ]
