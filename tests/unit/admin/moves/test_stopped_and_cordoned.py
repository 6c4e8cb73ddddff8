"""Moves that meet a stopped or a cordoned broker, and the leaders at the end of a move."""

from types import SimpleNamespace
from unittest.mock import Mock

import pytest

from logctl.admin.changes.operation import Change, Plan, Risk, Step, Undo
from logctl.admin.changes.skipped import skipped_changes, without_skipped
from logctl.admin.changes.snapshot import DISPLACED, Resource, Snapshot, SnapshotRequest
from logctl.admin.changes.state_check import remaining
from logctl.admin.moves import undo_throttle
from logctl.admin.moves.balance.waves import ReplicaMove
from logctl.admin.moves.cordons import CORDON_SETTING
from logctl.admin.moves.facts import room_bytes
from logctl.admin.moves.journalled import listed_state
from logctl.admin.moves.leftovers import OpenClaim, restoration
from logctl.admin.moves.owned_throttles import ThrottleClaim
from logctl.admin.moves.stopped_brokers import _NAMED_IN_COMMAND, stopped_brokers
from logctl.admin.partitions.cordoned import cordoned_brokers
from logctl.client.admin.configs import Entity
from logctl.client.admin.log_dirs import BrokerLogDir

BROKER, REPLICAS = Resource("broker", "4"), Resource("replicas", "a:0")
MOVED = Change(REPLICAS, {"brokers": [1, 4]}, {"brokers": [1, 2]})
CORDON = Step("config.change", "cordon", {}, about=(BROKER,))


def wave(before, after, **options):
    back = Undo("replicas.move", "back", {"partitions": [["a", 0, before]]})
    return Step("replicas.move", "move", {"partitions": [["a", 0, after]], **options}, about=(REPLICAS,), undo=back)


@pytest.mark.parametrize(
    ("leader", "running", "brokers", "command"),
    [
        (1, (1, 2, 4), (), None),
        (1, (1, 4), (), None),
        (1, (1, 2), (4,), "`logctl reassign cancel a:0`"),
        (1, (1,), (4,), "`logctl reassign cancel --allow broker-down a:0`"),
        (-1, (4,), (1, 2), None),
    ],
)
def test_the_advice_names_the_awaited_brokers_and_a_cancellation_that_passes(leader, running, brokers, command):
    found = stopped_brokers([ReplicaMove(("a", 0), (1, 2), (4, 1), leader)], running)
    assert found.brokers == brokers
    assert found.advice.endswith(command) if command else "cancel" not in found.advice


def test_the_moves_of_a_drain_are_due_without_the_cordon_of_a_stopped_broker():
    cordon = Change(BROKER, {"configs": {CORDON_SETTING: None}}, {"configs": {CORDON_SETTING: "*"}})
    wants = SnapshotRequest(settings=(Entity(*BROKER),))
    plan, session = Plan("", (cordon, MOVED), (CORDON, wave([1, 4], [1, 2])), wants=wants), Mock()
    session.cluster.refresh.return_value.brokers = {1, 2}
    plan = without_skipped(plan, skipped_changes(plan, session))
    assert plan.wants.settings == ()
    assert plan.warnings[0].startswith("broker 4 is down, so its cordon is skipped")
    assert remaining(plan, (), Snapshot(states={REPLICAS: MOVED.before})).steps == (1,)


def test_an_undo_lifts_the_cordon_before_its_moves_and_elects(monkeypatch):
    monkeypatch.setattr(undo_throttle, "with_default_throttle", lambda plan, session: plan)
    lift = Change(BROKER, {"configs": {CORDON_SETTING: "*"}}, {"configs": {CORDON_SETTING: None}})
    undo = Plan("", (MOVED, lift), (wave([1, 2], [1, 4]), CORDON), undoes="x")
    first, second = undo_throttle.completed_undo(undo, Mock()).steps
    assert (first, second.arguments["elects"]) == (CORDON, True)


@pytest.mark.parametrize(("state", "due"), [({DISPLACED: True}, (0,)), ({}, ())])
def test_a_wave_that_ended_unattended_is_resumed_for_its_election(state, due):
    plan = Plan("", (MOVED,), (wave([1, 4], [2, 1], elects=True),))
    assert remaining(plan, (), Snapshot(states={REPLICAS: {"brokers": [1, 2], **state}}), begun=(0,)).steps == due


def test_a_cordoned_broker_has_the_room_of_its_volumes():
    fields = dict.fromkeys(BrokerLogDir._fields) | {"replicas": (), "total_bytes": 1000, "usable_bytes": 900}
    log_dirs = [BrokerLogDir(**fields | {"broker": broker, "cordoned": broker == 4}) for broker in (1, 4)]
    assert cordoned_brokers(log_dirs) == {4}
    assert room_bytes(log_dirs)[4] == room_bytes(log_dirs)[1]


def test_an_interrupted_reassignment_is_listed_as_cancelled_or_undone():
    def record(state, step):
        return SimpleNamespace(state=state, steps={0: None}, plan=lambda: Plan("", steps=(step,)))

    fill = record("interrupted", wave([1, 2], [1, 4]))
    cancel = record("done", Step("move.cancel", "cancel", {"partitions": [["a", 0]]}))
    assert listed_state(fill, [record("failed", wave([1, 4], [1, 2]))]) == "interrupted"
    assert listed_state(fill, [cancel]) == "cancelled"
    assert listed_state(fill, [cancel, record("done", wave([2, 1], [1, 2]))]) == "undone"


@pytest.mark.parametrize(
    ("places", "arguments"),
    [
        ([("-a", 0), ("b", 0)], "-- -a:0 b:0"),
        ([("a", number) for number in range(_NAMED_IN_COMMAND + 1)], "a"),
    ],
)
def test_the_advised_cancellation_is_a_short_and_valid_command(places, arguments):
    moves = [ReplicaMove(place, (0,), (4,), 0) for place in places]
    assert stopped_brokers(moves, [0]).advice.endswith(f"`logctl reassign cancel {arguments}`")


def test_a_move_that_can_go_on_is_not_advised_for_cancellation():
    moves = [ReplicaMove(("a", 0), (0, 3), (0, 4), 0), ReplicaMove(("b", 0), (0,), (1,), 0)]
    found = stopped_brokers(moves, [0, 1])
    assert (found.brokers, found.advice.endswith(" a:0`")) == ((4,), True)


def test_a_reassignment_is_undone_only_when_all_its_begun_partitions_are_back():
    def record(state, begun, *steps):
        return SimpleNamespace(state=state, steps=begun, plan=lambda: Plan("", steps=steps))

    back = Undo("replicas.move", "back", {"partitions": [["b", 0, [1]]]})
    steps = wave([1, 2], [1, 4]), Step("replicas.move", "move", {"partitions": [["b", 0, [4]]]}, undo=back)
    later = [record("done", [0], wave([1, 4], [1, 2]))]
    assert listed_state(record("interrupted", [0], *steps), later) == "undone"
    assert listed_state(record("interrupted", [0, 1], *steps), later) == "interrupted"


@pytest.mark.parametrize(
    ("foreign", "earlier_rate", "risk"),
    [("a plan", "1", Risk.DISRUPTIVE), ("a plan", None, Risk.SAFE), (None, "1", Risk.SAFE)],
)
def test_only_a_rate_from_another_machines_plan_makes_the_removal_of_throttles_risky(foreign, earlier_rate, risk):
    claim = ThrottleClaim(1000, {}, {"1": {"leader.replication.throttled.rate": earlier_rate}}, {}, plan_id="p")
    assert [step.risk for step in restoration([OpenClaim(claim, False, False, (), foreign)]).steps] == [risk]
