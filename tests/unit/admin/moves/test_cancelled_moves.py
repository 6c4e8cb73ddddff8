"""What the commands advise after the moves of a throttled reassignment were cancelled."""

from types import SimpleNamespace
from unittest.mock import Mock

import pytest
from support.fakes.fixed_results import fix_results
from support.fakes.move_snapshots import gated, snapshot

from logctl.admin.changes.account import ChangeAccount
from logctl.admin.changes.events import ItemFailed
from logctl.admin.changes.operation import Change, Plan, Step
from logctl.admin.changes.snapshot import Resource, Snapshot
from logctl.admin.journal.history import DONE, FAILED
from logctl.admin.moves import consequences, journalled
from logctl.admin.moves.cancel import CancelMoves
from logctl.admin.moves.grid import GridMove
from logctl.admin.moves.leftovers import CLAIMS, OpenClaim, claims_among
from logctl.admin.moves.owned_throttles import ThrottleClaim
from logctl.admin.moves.reassignments import MoveCancelled
from logctl.admin.moves.throttle_changes import RemoveLeftovers
from logctl.client.admin.configs import Entity
from logctl.common.errors import OperationFailed

CLEAR = "`logctl reassign throttle clear`"


def test_a_throttle_left_by_cancelled_moves_is_cleared_and_not_resumed():
    account, down = ChangeAccount(Plan(""), Mock()), OperationFailed("down")
    down.stopped_brokers = (3,)
    account.add(ItemFailed(Resource("replicas", "a:0"), MoveCancelled("cancelled")))
    assert account.how_to_go_on().startswith("start the cancelled moves again")
    account.add(ItemFailed(Resource("throttles", "rates"), down))
    hint = account.how_to_go_on()
    assert hint == f"after the start of broker 3, remove the throttle of the cancelled moves with {CLEAR}"


def test_a_cancellation_names_the_throttle_that_the_running_plan_cannot_remove():
    claim = OpenClaim(ThrottleClaim(1, {"a": [0]}, {}, {}, plan_id="p"), True, True, ("3",))
    plan = CancelMoves()._restoration(Snapshot(states={CLAIMS: {"claims": [claim]}}), [Mock(place=("a", 0))])
    [warning] = plan.consequences
    assert not plan.steps
    assert warning.message.startswith("broker 3 ")
    assert CLEAR in warning.advice


@pytest.mark.parametrize(("order", "moving", "count"), [(1, [], 1), (-1, [], 0), (1, [("a", 0)], 0)])
def test_a_resume_warns_of_moves_that_were_cancelled_later_and_still_rest(monkeypatch, order, moving, count):
    due = Plan("", steps=(Step("replicas.move", "move", {"partitions": [["a", 0, [3]]]}),))
    cancel = Plan("", steps=(Step("move.cancel", "cancel", {"partitions": [["a", 0]]}),))
    records = [SimpleNamespace(plan_id="p"), SimpleNamespace(plan_id="c", done=[0], plan=lambda: cancel)]
    monkeypatch.setattr(journalled, "cluster_plans", Mock(return_value=records[::order]))
    monkeypatch.setattr(journalled, "under_way", Mock(return_value=moving))
    warnings = journalled.restart_warnings(records[0], due, Mock(), Mock())
    assert [warning.fields["partitions"] for warning in warnings] == [["a:0"]] * count


def test_clear_finds_the_throttle_of_a_restarted_broker_after_a_failed_removal(monkeypatch):
    claim = ThrottleClaim(1000, {"a": [0]}, {broker: {"rate": None} for broker in "13"}, {})
    steps = [{"action": f"throttles.{verb}", "arguments": {"claim": claim._asdict()}} for verb in ("set", "restore")]
    states = {0: Mock(state=DONE), 1: Mock(state=FAILED)}
    record = Mock(
        plan_id="p", document={"steps": steps}, steps=states, step=states.get, is_foreign=False, running=False
    )
    now = {Entity("broker", "1"): {"rate": None}, Entity("broker", "3"): {"rate": "1000"}}
    monkeypatch.setattr(ThrottleClaim, "settings", Mock(return_value=now))
    monkeypatch.setattr(ThrottleClaim, "is_needed", Mock(return_value=False))
    snapshot = Snapshot(states={CLAIMS: {"claims": claims_among([record], Mock(), Mock())}})
    [step] = RemoveLeftovers().plan(snapshot).steps
    assert ThrottleClaim(**step.arguments["claim"]).restored(now)[Entity("broker", "3")] == {"rate": None}


@pytest.mark.parametrize(("settled", "copied_bytes"), [((1, 2), 0), ((2, 3), 100)])
def test_an_undo_forecasts_no_copy_for_a_move_that_it_only_cancels(monkeypatch, settled, copied_bytes):
    place = ("a", 0)
    partition = SimpleNamespace(place=place, settled=settled, partition=SimpleNamespace(leader=2))
    fix_results(
        monkeypatch, consequences, grid_moves=[(move := GridMove(place, (2, 3), (1, 2)))], observe=None,
        every_partition=[partition], facts_of=SimpleNamespace(sizes={place: 100}, min_isr={}), with_min_isr=None,
        targets_in=[place], placement_consequences=(), disk_consequences=(),
    )  # fmt: skip
    change = Change(consequences.held(place), {"brokers": move.before}, {"brokers": move.after})
    undo = Plan("", (change,), (Step("replicas.move", "move", {}),), undoes="p")
    [copies] = consequences.moved_replica_consequences(undo, Mock())
    assert copies.fields["copied_bytes"] == copied_bytes


@pytest.mark.parametrize(("cordoned", "count"), [(2, 1), (1, 0)])
def test_a_cancellation_warns_of_the_cordon_of_the_broker_that_was_being_drained(cordoned, count):
    log_dirs = [Mock(broker=broker, failure=None, cordoned=broker == cordoned) for broker in (1, 2, 3)]
    seen = snapshot((1, 3, 2), moving=["a:0"], log_dirs=log_dirs)
    plan = gated(CancelMoves().plan(seen), seen)
    assert [entry.fields["brokers"] for entry in plan.consequences if entry.kind == "cordon-stays"] == [[2]] * count
