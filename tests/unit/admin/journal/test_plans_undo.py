"""What is left of a plan, and its undo: from the plan, what is known of its steps, and what is seen now."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

import pytest
from support.fakes import fake_resources

from logctl.admin.changes.operation import Change, Plan, Risk, Step, Undo
from logctl.admin.changes.reversibility import irreversible_steps
from logctl.admin.changes.snapshot import Partition, Resource, Snapshot, State, Topic
from logctl.admin.changes.state_check import ChangeState, Remaining, remaining, standing_of
from logctl.admin.compaction.cleaner_settings import TEMPORARY
from logctl.admin.groups.operations import plan_offset_change
from logctl.admin.journal.history import JournalledPlan
from logctl.admin.journal.undo import UndoPlan
from logctl.admin.moves.reassignments import MOVES
from logctl.admin.nodes.demote import DemoteNode
from logctl.common.errors import OperationFailed, StalePlan, UsageError
from logctl.security.secrets import HIDDEN, Secret

A, B, C = (Resource("toy", name) for name in "abc")
RED, WHITE, BLUE = ({"colour": colour} for colour in ("red", "white", "blue"))


@pytest.fixture(autouse=True)
def _wall(monkeypatch: pytest.MonkeyPatch) -> None:
    fake_resources.wall(monkeypatch)


def seen(**states: State) -> Snapshot:
    return Snapshot("scripted", states={Resource("toy", name): state for name, state in states.items()})


def record(plan: Plan, states: Mapping[int, str], verified: Mapping[Resource, State] | None = None) -> JournalledPlan:
    """The journal's account of a plan: what became of each step, and what was seen."""
    found = JournalledPlan("1ngc", {"plan": plan.document()})
    errors = {"done": [None], "failed": [{"message": "no"}], "partly done": [None, {"message": "no"}]}
    for number, state in states.items():
        found.add({"event": "begun", "step": number})
        if state in errors:
            found.add({"event": "outcome", "step": number, "outcomes": [{"error": one} for one in errors[state]]})
    found.verified.update(verified or {})
    return found


# -- standing ----------------------------------------------------------------------------------------------------------

TWO = Change(A, {"n": 1, "configs": {"x": "1", "y": None}}, {"n": 2, "configs": {"x": "2", "y": "2"}})


@pytest.mark.parametrize(
    ("change", "now", "standing"),
    [
        (Change(A, WHITE, RED), RED, ChangeState.DONE),
        (Change(A, WHITE, RED), WHITE, ChangeState.OPEN),
        (Change(A, WHITE, RED), BLUE, ChangeState.MOVED),
        (Change(A, WHITE, RED), None, ChangeState.MOVED),
        (Change(A, None, RED), None, ChangeState.OPEN),
        (Change(A, None, RED), BLUE, ChangeState.MOVED),
        (Change(A, WHITE, None), None, ChangeState.DONE),
        (Change(A, {"key": HIDDEN}, {"key": HIDDEN}), {"key": HIDDEN}, ChangeState.EITHER),
        (TWO, {"n": 1, "configs": {"x": "1"}}, ChangeState.OPEN),
        (TWO, {"n": 2, "configs": {"x": "1"}}, ChangeState.BETWEEN),
        (TWO, {"n": 1, "configs": {"x": "2"}}, ChangeState.BETWEEN),
        (TWO, {"n": 1, "configs": {"x": "3"}}, ChangeState.MOVED),
        (TWO, {"n": 3, "configs": {"x": "2", "y": "2"}}, ChangeState.MOVED),
    ],
)
def test_a_change_stands_as_it_was_as_wanted_or_elsewhere(change: Change, now: State, standing: ChangeState) -> None:
    assert standing_of(change, now) is standing


def test_only_open_steps_are_left() -> None:
    plan = fake_resources.painting("a", "b", "c")
    assert remaining(plan, (), seen(a=RED, b=WHITE, c=WHITE)) == Remaining((1, 2), frozenset({A}))
    assert remaining(plan, (0,), seen(a=WHITE, b=RED, c=WHITE)) == Remaining((0, 2), frozenset({B}), frozenset({0}))
    assert remaining(plan, (), seen(a=RED, b=RED, c=RED)).steps == ()


def test_the_journal_decides_where_the_state_cannot() -> None:
    step = Step("toy.paint", "x", {}, about=(A,))
    half = Plan("two steps", (TWO,), (step, step))
    assert remaining(half, (0,), seen(a={"n": 2, "configs": {"x": "1"}})).steps == (1,)
    blind = Plan("a secret", (Change(A, {"key": HIDDEN}, {"key": HIDDEN}),), (step,))
    assert remaining(blind, (), seen(a={"key": HIDDEN})).steps == (0,)
    assert remaining(blind, (0,), seen(a={"key": HIDDEN})) == Remaining((), frozenset({A}), frozenset({0}))


def test_a_changed_resource_is_reported_with_both_states() -> None:
    with pytest.raises(StalePlan) as stale:
        remaining(fake_resources.painting("a", "b"), (), seen(a=BLUE, b=None))
    assert stale.value.message == (
        "toy a has changed since the plan was made: colour was white and is now blue; "
        "toy b has changed since the plan was made: the resource no longer exists"
    )


def test_what_may_not_be_looked_at_is_not_taken_for_gone() -> None:
    denied = OperationFailed("toy a: not allowed")
    with pytest.raises(OperationFailed, match="not allowed"):
        remaining(fake_resources.painting("a"), (), seen()._replace(failures={"a": denied}))


# -- undo --------------------------------------------------------------------------------------------------------------


def test_the_last_step_is_undone_first_and_only_done_steps_are() -> None:
    plan = fake_resources.painting("a", "b", "c")
    back = UndoPlan(record(plan, {0: "done", 1: "begun", 2: "failed"})).plan(seen(a=RED, b=RED, c=WHITE))
    assert [step.sentence for step in back.steps] == ["paint b white", "paint a white"]
    assert back.changes == (Change(B, RED, WHITE), Change(A, RED, WHITE))
    assert (back.warnings, back.title) == ((), "undo 1ngc: paint the toys")
    assert back.steps[0].undo == Undo("toy.paint", "paint b red", {"name": "b", "colour": "red"})


def test_a_step_that_was_begun_but_not_done_needs_no_undo() -> None:
    plan = fake_resources.painting("a", "b")
    back = UndoPlan(record(plan, {0: "done", 1: "begun"})).plan(seen(a=RED, b=WHITE))
    assert [step.sentence for step in back.steps] == ["paint a white"]
    nothing = UndoPlan(record(plan, {0: "begun"})).plan(seen(a=WHITE, b=WHITE))
    assert (nothing.steps, nothing.notes) == ((), ("plan 1ngc has nothing to undo: none of its steps is in effect",))


def test_only_changed_resources_are_undone() -> None:
    back = UndoPlan(record(fake_resources.painting("a", "b"), {0: "done"})).plan(seen(a=RED, b=BLUE))
    assert [change.resource for change in back.changes] == [A]


def test_steps_without_an_undo_are_named_and_the_others_undone() -> None:
    plan = fake_resources.painting("a", "b")
    plan = plan._replace(steps=(plan.steps[0], plan.steps[1]._replace(undo=None)))
    back = UndoPlan(record(plan, {0: "done", 1: "done"})).plan(seen(a=RED, b=RED))
    assert [step.sentence for step in back.steps] == ["paint a white"]
    assert [change.resource for change in back.changes] == [A]
    assert back.warnings == ('cannot undo "paint b red": this step of the plan is irreversible',)
    with pytest.raises(
        OperationFailed, match="1ngc cannot be undone: paint b red: this step of the plan is irreversible"
    ):
        UndoPlan(record(plan, {1: "done"})).plan(seen(a=WHITE, b=RED))


def test_a_secret_that_was_there_cannot_be_put_back() -> None:
    plan = fake_resources.painting("a")
    hidden = Undo("toy.paint", "paint a as it was", {"name": "a", "colour": Secret("canary")})
    plan = plan._replace(steps=(plan.steps[0]._replace(undo=hidden),))
    with pytest.raises(OperationFailed, match="the value to restore is a secret, which is not kept"):
        UndoPlan(record(plan, {0: "done"})).plan(seen(a=RED))


def test_a_destructive_undo_has_no_undo() -> None:
    plan = fake_resources.painting("a")
    bad = plan.steps[0].undo
    assert bad is not None
    plan = plan._replace(steps=(plan.steps[0]._replace(undo=bad._replace(risk=Risk.DESTRUCTIVE)),))
    [step] = UndoPlan(record(plan, {0: "done"})).plan(seen(a=RED)).steps
    assert (step.risk, step.undo) == (Risk.DESTRUCTIVE, None)


def test_what_was_made_again_under_the_same_name_is_not_what_the_plan_made() -> None:
    plan = fake_resources.painting("a")
    plan = plan._replace(changes=(Change(A, None, RED),))
    recorded = record(plan, {0: "done"}, {A: {**RED, "id": "1"}})
    same: dict[str, Any] = {**RED, "id": "1", "size": 7}
    assert UndoPlan(recorded).plan(seen(a=same)).changes == (Change(A, {**RED, "id": "1"}, None),)
    with pytest.raises(StalePlan, match="toy a has changed since the plan was made: id was 1 and is now 2"):
        UndoPlan(recorded).plan(seen(a={**RED, "id": "2"}))


def test_another_cluster_is_refused() -> None:
    with pytest.raises(UsageError, match="plan 1ngc was made for cluster scripted, but the connected cluster is other"):
        UndoPlan(record(fake_resources.painting("a"), {0: "done"})).plan(seen(a=RED)._replace(cluster_id="other"))


def test_partitions_that_were_added_before_a_crash_are_not_added_again() -> None:
    before, after = {"partitions": 1, "configs": {"x": None}}, {"partitions": 2, "configs": {"x": "1"}}
    steps = Step("topic.add_partitions", "grow", {"name": "orders", "total": 2}), Step("config.change", "set", {})
    orders = Resource("topic", "orders")
    plan = Plan("alter", (Change(orders, before, after),), steps)
    assert remaining(plan, (), Snapshot(states={orders: before})).steps == (0, 1)
    assert remaining(plan, (), Snapshot(states={orders: before | {"partitions": 2}})).steps == (1,)


def test_the_temporary_settings_of_a_killed_trigger_do_not_make_its_plan_stale() -> None:
    own = {"configs": dict.fromkeys(TEMPORARY)}
    change = Change(Resource("compaction", "prices"), own, own)
    assert standing_of(change, {"configs": TEMPORARY}) is ChangeState.BETWEEN
    assert standing_of(change, {"configs": TEMPORARY | {"segment.ms": "20000"}}) is ChangeState.MOVED


def test_the_undo_of_a_reset_names_the_offsets_that_it_deletes() -> None:
    group = {"type": "classic", "state": "Empty", "members": [], "offsets": {"orders-0": 1}}
    change, step = plan_offset_change("billing", group, {("orders", 0): 4, ("orders", 1): 4}, "reset")
    now = Snapshot(states={change.resource: group | change.after})
    [back] = UndoPlan(record(Plan("reset", (change,), (step,)), {0: "done"})).plan(now).changes
    assert back.after["offsets"] == {"orders-0": 1, "orders-1": None}


def test_an_undone_undo_keeps_the_preferred_leader_that_was_chosen_after_the_move() -> None:
    change = Change(Resource("replicas", "orders:0"), {"brokers": [1, 2]}, {"brokers": [2, 3]})
    back = Undo("replicas.move", "move back", {"partitions": [["orders", 0, [1, 2]]]})
    move = Step("replicas.move", "move", {"partitions": [["orders", 0, [3, 2]]]}, undo=back)
    demoted = Snapshot(states={change.resource: {"brokers": [2, 3], "replicas": [2, 3]}})
    [step] = UndoPlan(record(Plan("move", (change,), (move,)), {0: "done"})).plan(demoted).steps
    assert step.undo.arguments["partitions"] == [["orders", 0, [2, 3]]]


@pytest.mark.parametrize(("leader", "returns"), [(3, True), (2, False)])
def test_the_undo_of_a_demotion_warns_only_if_the_leader_does_not_return(leader: int, returns: bool) -> None:
    topic = Topic("a", bytes(16), False, (Partition(0, leader, 0, (3, 1, 2), (1, 2, 3), ()),))
    before = Snapshot("scripted", brokers=dict.fromkeys((1, 2, 3)), topics={"a": topic}, states={MOVES: {}})
    plan = DemoteNode(3).plan(before)
    after = Snapshot("scripted", states={change.resource: change.after for change in plan.changes})
    back = UndoPlan(record(plan, {0: "done", 1: "done"})).plan(after)
    assert [step.arguments["partitions"] for step in back.steps] == [[["a", 0, [3, 1, 2]]]]
    assert [change.resource.kind for change in back.changes] == ["replicas"]
    assert (not back.warnings, not back.not_undone, not irreversible_steps(plan)) == (returns,) * 3
