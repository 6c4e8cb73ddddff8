"""The boundaries of the gates, and the rules that protect a running move."""

from types import SimpleNamespace
from unittest.mock import Mock

import pytest
from support.fakes import move_snapshots
from support.fakes.fixed_results import fix_results

from logctl.admin.changes.operation import Plan, Step
from logctl.admin.changes.snapshot import Partition, Snapshot, Topic
from logctl.admin.moves import auto_throttle, gates, journalled, leftovers, wave_run
from logctl.admin.moves.balance.waves import ReplicaMove
from logctl.admin.moves.held import HeldPartition
from logctl.admin.moves.limits import MoveLimits
from logctl.admin.moves.monitor import SeenReplicas
from logctl.admin.moves.reassignments import TargetReplicas
from logctl.admin.moves.schedule import schedule
from logctl.admin.topics.min_isr import UNREADABLE

PLACE = ("orders", 0)
UNDER_WAY = {PLACE: SimpleNamespace(adding=(3,))}


def moving(isr):
    """Return a partition that moves from brokers 1 and 2 to brokers 1 and 3."""
    return Partition(0, isr[0], 0, (1, 3, 2), isr, ())


@pytest.mark.parametrize(
    ("isr", "running", "closed"),
    [((1, 2), {1, 2}, []), ((1, 3), {1, 3}, ["broker-down"]), ((1, 3), {1, 2, 3}, ["under-replicated"])],
)
def test_a_cancellation_needs_every_original_replica_running_and_in_sync(isr, running, closed):
    partition = HeldPartition(PLACE, moving(isr), (1, 2), (1, 3))
    assert [gate.kind for gate in gates.cancel_gates([partition], running)] == closed


@pytest.mark.parametrize(
    ("after", "min_isr", "is_refused", "blocks_writes"),
    [
        ((1,), 1, False, False),
        ((1,), 2, True, False),
        ((1,), UNREADABLE, True, False),
        ((1, 3), UNREADABLE, False, False),
        ((1, 3), 2, False, False),
        ((1, 3), 3, False, True),
        ((2, 1), 3, False, False),
    ],
)
def test_a_move_of_two_replicas_is_held_to_min_isr(after, min_isr, is_refused, blocks_writes):
    arguments = [ReplicaMove(PLACE, (1, 2), after, 1)], {"orders": min_isr}
    assert (any(gates.min_isr_gate(*arguments)), any(gates.blocked_writes(*arguments))) == (is_refused, blocks_writes)


@pytest.mark.parametrize(
    ("before", "after", "is_refused"),
    [((1, 3), (2, 3), False), ((1, 3), (1, 2), True), ((1, 3), (1,), False), ((1, 9), (1, 2), True)],
)
def test_a_move_keeps_its_racks_and_an_unknown_rack_counts(before, after, is_refused):
    assert any(gates.rack_gates([ReplicaMove(PLACE, before, after, 1)], {1: "a", 2: "a", 3: "b"}, {})) == is_refused


@pytest.mark.parametrize(("rate", "adapts", "is_refused"), [(100, False, True), (101, False, False), (1, True, False)])
def test_a_fixed_throttle_must_exceed_the_write_rate(rate, adapts, is_refused):
    seen = move_snapshots.snapshot((1,), isr=(1,), write_rates={("a", 0): 100})
    assert any(schedule([TargetReplicas(("a", 0), (2,))], seen, MoveLimits(rate, adapts=adapts)).closed) == is_refused


@pytest.mark.parametrize(
    ("isr", "target", "is_cancelled"), [((1, 3), [1, 4], True), ((3,), [1, 4], False), ((1, 2), [3, 4], False)]
)
def test_a_superseded_move_is_cancelled_only_with_an_original_replica_in_sync(monkeypatch, isr, target, is_cancelled):
    alter = Mock(return_value=({}, ()))
    monkeypatch.setattr(wave_run, "under_way", lambda *_: UNDER_WAY)
    monkeypatch.setattr(wave_run, "partitions_now", lambda *_: ({PLACE: moving(isr)}, {}))
    monkeypatch.setattr(wave_run, "alter_reassignments", alter)
    wave_run._WaveRun(Mock(), {"partitions": [[*PLACE, target]]})._cancel_superseded()
    assert [call.args[1] for call in alter.call_args_list] == [{PLACE: None}] * is_cancelled


@pytest.mark.parametrize(("isr", "lagging"), [((1, 2), 0), ((1,), 1)])
def test_a_new_replica_is_no_strain(monkeypatch, isr, lagging):
    topic = Topic("orders", bytes(16), False, (moving(isr),))
    monkeypatch.setattr(auto_throttle, "topics_of", lambda *_: ({"orders": topic}, {}))
    monkeypatch.setattr(auto_throttle, "under_way", lambda *_: UNDER_WAY)
    monkeypatch.setattr(auto_throttle, "probe_brokers", Mock())
    assert auto_throttle.measure_strain(Mock(), [], Mock()).lagging == lagging


@pytest.mark.parametrize(
    ("cancelled", "is_running", "ends"), [([0, 1], False, True), ([0], False, False), ([0, 1], True, False)]
)
def test_a_throttle_stays_while_a_move_or_a_process_needs_it(cancelled, is_running, ends):
    claim = leftovers.OpenClaim(SimpleNamespace(places=[PLACE, ("orders", 1)]), is_running, is_needed=True)
    states = {leftovers.MOVES: {"orders:0": {}, "orders:1": {}}, leftovers.CLAIMS: {"claims": [claim]}}
    places = [("orders", number) for number in cancelled]
    assert leftovers.claims_ending_with(places, Snapshot(states=states)) == [claim] * ends
    assert (claim.is_left_over, claim._replace(is_needed=False).is_left_over) == (False, not is_running)


@pytest.mark.parametrize(
    ("leader", "running", "down"), [(1, {1, 2, 3}, []), (1, {1, 2}, ["3"]), (-1, {2, 3}, ["1"]), (-1, {1, 2, 3}, [])]
)
def test_the_obstacle_of_a_move_names_only_brokers_that_are_down(leader, running, down):
    obstacle = SeenReplicas(0, running, {}, ()).obstacle(ReplicaMove(PLACE, (1, 2), (1, 3), leader))
    assert ([word for word in obstacle.split() if word.isdigit()], "down" in obstacle) == (down, bool(down))


@pytest.mark.parametrize(
    ("done", "moving_now", "warns"), [({0}, {}, True), (set(), {}, False), ({0}, UNDER_WAY, False)]
)
def test_resuming_warns_if_it_restarts_a_move_that_was_really_cancelled(monkeypatch, done, moving_now, warns):
    cancellation = Plan("", steps=(Step("move.cancel", "", {"partitions": [PLACE]}),))
    records = [Mock(plan_id="move"), Mock(plan_id="cancel", done=done, plan=lambda: cancellation)]
    fix_results(
        monkeypatch, journalled, cluster_plans=records, under_way=moving_now, targets_of_plan=[Mock(place=PLACE)]
    )
    assert bool(journalled.restart_warnings(records[0], Plan(""), None, None)) == warns
