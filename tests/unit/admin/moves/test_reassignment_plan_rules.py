"""What a plan of a reassignment refuses, spares, warns of and can undo."""

from contextlib import nullcontext
from unittest.mock import Mock

import pytest
from support.fakes.assessed import assessed
from support.fakes.fixed_results import fix_results, offline_session
from support.fakes.move_snapshots import A0, A1, B0, claim, decided, gated, snapshot, warned_kinds

from logctl.admin.changes.consequence import warning
from logctl.admin.changes.guard import HarmRefused
from logctl.admin.changes.operation import Plan, Risk, Step
from logctl.admin.changes.topic_transition import TopicState, TopicTransition
from logctl.admin.journal.history import DONE, FAILED, INTERRUPTED, UNKNOWN
from logctl.admin.moves import (
    consequences,
    continuation,
    facts,
    gates,
    journalled,
    outlook,
    reassign,
    undo_throttle,
)
from logctl.admin.moves.balance.waves import ReplicaMove
from logctl.admin.moves.cancel import CancelMoves
from logctl.admin.moves.goals import MoveGoal
from logctl.admin.moves.leader_transfer import TransferLeader
from logctl.admin.moves.leftovers import OpenClaim
from logctl.admin.moves.limits import GATES, MoveLimits, parse_rate
from logctl.admin.moves.log_dir_moves import MoveBetweenLogDirs
from logctl.admin.moves.move_partitions import MovePartitions
from logctl.admin.moves.reassignment_files import read_reassignment, read_targets, write_reassignment
from logctl.admin.moves.reassignments import TargetReplicas
from logctl.admin.moves.schedule import resources_for, schedule, with_wave_arguments
from logctl.admin.moves.step_check import with_gates
from logctl.admin.moves.throttle_changes import RemoveLeftovers
from logctl.admin.topics.disk_room import FULL_SHARE
from logctl.client.admin.log_dirs import BrokerLogDir, LogDirReplica
from logctl.client.connection.link import NotOffered
from logctl.common.errors import AccessDenied, Declined, LogctlError, OperationFailed, StalePlan, UsageError

STRICT = MoveLimits(allowed=())


def scheduled(seen, replicas=(1, 3), origin=(), limits=STRICT):
    return schedule([TargetReplicas(A0, replicas, origin)], seen, limits)


def disk(broker=1, free=500, path="/x", sizes=(), **fields):
    replicas = tuple(LogDirReplica("a", number, size, 0, False) for number, size in enumerate(sizes))
    return BrokerLogDir(broker, path, 1000, free, False, replicas)._replace(**fields)


def moving_step(*replicas):
    return Step("replicas.move", "", {"partitions": [[*A0, replicas]]})


@pytest.mark.parametrize(
    ("seen", "replicas", "origin", "closed"),
    [
        (snapshot(), (1, 3), (2, 1), []),
        (snapshot(isr=(1,)), (1, 3), (), []),
        (snapshot(isr=(1,)), (2, 3), (), ["under-replicated"]),
        (snapshot((1, 2, 4), isr=(1,)), (1, 2, 3), (), ["under-replicated"]),
        (snapshot((1, 9), isr=(1,)), (3, 9), (), ["broker-down"]),
        (snapshot(isr=(1,), down=[2]), (1, 3), (), []),
        (snapshot(moving=["a:0"]), (3, 1), (1, 2), []),
        (snapshot(moving=["a:0"]), (1, 2), (1, 3), []),
        (snapshot(moving=["a:0"]), (1, 4), (), ["moving"]),
        (snapshot(moving=["a:0", "b:0"]), (1, 3), (), ["moving"]),
        (snapshot(moving=["a:0"], isr=(1,)), (1, 3), (), []),
        (snapshot(moving=["a:0"], isr=(1,)), (1, 4), (1, 3), ["under-replicated"]),
        (snapshot((1, 2, 9), moving=["a:0"], isr=(1,)), (1, 4), (), ["moving", "broker-down", "under-replicated"]),
        (snapshot(claims=[OpenClaim(claim(), True, False)]), (1, 3), (), ["moving"]),
        (snapshot(claims=[OpenClaim(claim(), False, False)]), (1, 3), (), []),
        (snapshot(log_dirs=[disk(3)], sizes={A0: 400}), (1, 3), (), []),
        (snapshot(log_dirs=[disk(3), disk(4, 499)], sizes={A0: 400}), (3, 4), (), ["disk"]),
        (snapshot((1, 2, 3), min_isr={"a": 2, "b": 3}), (1, 2), (), []),
        (snapshot((1, 2, 3), min_isr={"a": 3, "b": 1}), (1, 2), (), ["min-isr"]),
    ],
)
def test_a_move_closes_exactly_the_gates_of_its_dangers(seen, replicas, origin, closed):
    assert [gate.kind for gate in scheduled(seen, replicas, origin).closed] == closed


@pytest.mark.parametrize("gate", GATES)
def test_allowing_the_other_gates_does_not_open_a_gate(gate):
    plan = scheduled(snapshot(), limits=STRICT).plan("")
    with pytest.raises(HarmRefused) as refused:
        decided(with_gates(plan, [warning(name, name) for name in GATES], {*GATES} - {gate}))
    assert refused.value.kinds == [gate]


def test_a_single_broker_without_a_rack_closes_the_gate():
    assert any(gates.rack_gates([], {1: "a", 2: "b", 3: None}, {}))


def test_the_throttle_is_measured_against_the_busiest_wave():
    seen, targets = snapshot(write_rates={A1: 40 << 20}), [TargetReplicas(at, (1, 3)) for at in (A0, A1, B0)]
    with pytest.raises(Declined, match="never finishes"):
        gated(schedule(targets, seen, MoveLimits(1 << 20, 1, allowed=())).plan(""), seen)
    assert schedule(targets, seen, MoveLimits(1 << 20, 1, adapts=True)).claim().bytes_per_s > 40 << 20
    assert {facts.WRITE_RATES, facts.MIN_ISR, facts.DISKS} <= {*resources_for(MoveLimits(1))}


@pytest.mark.parametrize(
    ("seen", "origin", "error"),
    [
        (snapshot(isr=()), (), Declined),
        (snapshot(down=[4]), (), OperationFailed),
        (snapshot(), (1, 2, 3), StalePlan),
        (snapshot(), (1,), StalePlan),
        (snapshot(moving=["a:0"]), (1, 2), StalePlan),
        (snapshot(move_obstacle="hosted"), (), NotOffered),
        (snapshot(throttle_obstacle="hosted"), (), NotOffered),
    ],
)
def test_no_override_permits_an_impossible_or_outdated_move(seen, origin, error):
    targets = [TargetReplicas(A0, (3, 4), origin), TargetReplicas(A1, (2, 1))]
    with pytest.raises(error):
        gated(schedule(targets, seen, MoveLimits(9, allowed=GATES)).plan(""), seen)


def test_a_dropped_or_tiny_throttle_is_a_warning():
    dropped = scheduled(snapshot(throttle_obstacle="hosted"), limits=MoveLimits(1 << 30, adapts=True))
    assert warned_kinds(dropped.plan("")) == ["unthrottled"]
    assert warned_kinds(scheduled(snapshot(), limits=MoveLimits(50)).plan("")) == ["small-throttle"]


def test_a_move_and_its_undo_are_disruptive_throttled_and_check_the_room():
    plan = scheduled(snapshot((2, 1), moving=["a:0"]), limits=MoveLimits(900, allowed=("racks",))).plan("")
    first, move, last = assessed(plan).steps
    assert move.risk is move.undo.risk is Risk.DISRUPTIVE
    assert move.undo.arguments == move.arguments | {"partitions": [["a", 0, [2, 1]]]}
    assert (move.arguments["checks_room"], [*move.arguments["throttle"]["rates"]]) == (True, ["1", "2", "3"])
    assert (first.undo.action, last.undo.action, first.arguments["replaces"]) == (last.action, first.action, False)
    assert plan.changes[0][1:] == ({"brokers": [1, 2]}, {"brokers": [1, 3]})
    assert journalled.targets_of_plan(plan) == (TargetReplicas(A0, (1, 3), (2, 1)),)


@pytest.mark.parametrize(
    ("operation", "lifted"),
    [
        (CancelMoves({"a": (0,)}), ["left", "first"]),
        (CancelMoves(), ["left", "first", "second"]),
        (CancelMoves({"b": None}), ["left"]),
        (CancelMoves(keeps_throttles=True), []),
        (RemoveLeftovers(), ["left"]),
        (MovePartitions({"a": (0,)}, (1, 3)), ["left", "first"]),
        (MoveBetweenLogDirs(1, {}, None, None, ()), ["left"]),
    ],
)
def test_only_throttles_that_are_no_longer_needed_are_lifted(operation, lifted):
    claims = [OpenClaim(claim(name, number), False, True) for number, name in enumerate(["first", "second", "log dir"])]
    claims += [OpenClaim(claim("left"), False, False), OpenClaim(claim("running"), True, False)]
    steps = operation.plan(snapshot(moving=["a:0", "a:1"], claims=claims, log_dirs=[disk()])).steps
    assert [step.arguments["claim"]["plan_id"] for step in steps if step.action == "throttles.restore"] == lifted


def test_a_cancellation_is_disruptive_gated_and_takes_only_the_named_topic():
    seen = snapshot(moving=["a:0", "b:0"], isr=(1,))
    [step] = assessed(CancelMoves({"b": None}).plan(seen)).steps
    assert (step.arguments["partitions"], step.risk, step.undo.risk) == ([["b", 0]], Risk.DISRUPTIVE, Risk.DISRUPTIVE)
    with pytest.raises(Declined, match="out-of-sync"):
        gated(CancelMoves().plan(seen), seen)


@pytest.mark.parametrize(
    "operation",
    [CancelMoves(), MovePartitions({"a": None}, (1, 3)), reassign.Reassign(MoveGoal(drain=(2,))), reassign.FillNode(3)],
)
def test_nothing_is_planned_while_a_topic_is_unreadable(operation):
    with pytest.raises(AccessDenied):
        operation.plan(snapshot()._replace(failures={"c": AccessDenied("denied")}))


@pytest.mark.parametrize(
    "operation",
    [
        CancelMoves({}),
        CancelMoves(allowed=["disk", "all"]),
        MoveLimits(at_once=0, per_broker=1),
        MoveLimits(at_once=1, per_broker=0),
        MoveGoal(factors={"a": 0}),
        MoveGoal(factors={"*": 2}),
        MoveGoal(to_brokers=(1,)),
        MoveGoal(drain=(3,), replace={2: 3}),
        MoveGoal(topics=("a",), to_brokers=(1, 1)),
        MoveGoal(topics=("a",), to_brokers=(1,), excluded=(1,)),
        MoveGoal(topics=("a",), factors={"b": 1}),
        MoveGoal("bytes", tolerance_percent=-1),
        MoveBetweenLogDirs(1, {"a": None}, None, None, ()),
        MoveBetweenLogDirs(1, {}, "/x", None, ()),
    ],
)
def test_a_contradictory_or_empty_request_is_refused(operation):
    with pytest.raises(UsageError):
        operation.check()


def test_a_throttle_is_at_least_one_byte_a_second():
    assert parse_rate("1") == 1
    with pytest.raises(UsageError):
        parse_rate("0")


@pytest.mark.parametrize(
    ("goal", "seen", "reason"),
    [
        (MoveGoal("replicas", excluded=(9,)), snapshot(), "check the id"),
        (MoveGoal(factors={"a": 1, "b": 5}), snapshot(), "number of running brokers"),
        (MoveGoal(drain=(2,)), snapshot(isr=()), "without a leader"),
        (MoveGoal(factors={"a": 3}), snapshot(isr=()), "without a leader"),
        (MoveGoal(topics=("*",), to_brokers=(3, 4)), snapshot((1, 2, 3)), "needs 3 brokers"),
        (MoveGoal(topics=("a",), to_brokers=(3, 4)), snapshot(down=[4]), "not running"),
        (MoveGoal(topics=("a",), to_brokers=(3, 4)), snapshot(log_dirs=[disk(4, cordoned=True)]), "accepts no new"),
        (MoveGoal("replicas", topics=("a",), pinned=("a*",)), snapshot(), "--pin keeps"),
    ],
)
def test_an_unreachable_goal_is_refused(goal, seen, reason):
    with pytest.raises(LogctlError, match=reason):
        goal.targets(seen)


@pytest.mark.parametrize("in_sync", [1, 2])
def test_a_lower_factor_keeps_the_replica_in_sync_and_spares_pinned_topics(in_sync):
    targets, _ = MoveGoal(topics=("*",), pinned=("b",), factors={"*": 1}).targets(snapshot(isr=(in_sync,)))
    assert ([target.place for target in targets], targets[0].replicas) == ([A0, A1], (in_sync,))


def test_a_cordoned_broker_is_not_filled():
    with pytest.raises(OperationFailed, match="accepts no new replicas"):
        reassign.FillNode(3).plan(snapshot(log_dirs=[disk(3, cordoned=True)]))


@pytest.mark.parametrize("seen", [snapshot(isr=(1,)), snapshot(moving=["a:0"])])
def test_a_new_leader_must_be_in_sync_and_stay(seen):
    with pytest.raises(Declined, match="no in-sync replica of partition a:0"):
        TransferLeader({"a": None}, 2).plan(seen)


def test_only_usable_directories_give_room_and_the_largest_replica_gives_the_size():
    log_dirs = [disk(1, 50, sizes=[3]), disk(2, cordoned=True, sizes=[9]), disk(3, failure=OperationFailed("offline"))]
    log_dirs += [disk(4, 900, cordoned=True), disk(4, sizes=[5]), disk(4, total_bytes=2000)]
    assert facts.room_bytes(log_dirs) == {1: -50, 2: 400, 4: 700}  # the cordon of a whole broker may be lifted
    assert (facts.MoveFacts(log_dirs).closed_brokers, facts._sizes(log_dirs)) == ({2, 3}, {A0: 9})


def test_a_planned_min_isr_replaces_the_present_value():
    transition = TopicTransition(None, TopicState("a", own={"min.insync.replicas": "3"}), None)
    seen = facts.with_min_isr(snapshot(min_isr={"a": 1, "b": 2}), Plan("", transitions=(transition,)))
    assert facts.facts_of(seen).min_isr == {"a": 3, "b": 2}


def test_a_log_directory_must_be_open_and_have_room_for_all_replicas():
    def steps(**target):
        seen = snapshot(
            log_dirs=[disk(sizes=[200, 200]), disk(path="/y", **target), disk(2, 900, "/y")], sizes={A0: 200, A1: 200}
        )
        return decided(assessed(MoveBetweenLogDirs(1, {"a": None}, "/y", 900, ()).plan(seen))).steps

    _, move, _ = steps()
    assert move.risk is move.undo.risk is Risk.DISRUPTIVE
    assert move.undo.arguments["replicas"] == [["a", 0, "/x"], ["a", 1, "/x"]]
    for target in {"free": 499}, {"free": 100}, {"cordoned": True}, {"failure": OperationFailed("offline")}:
        with pytest.raises(LogctlError, match=r"no room|not a usable"):
            steps(**target)


@pytest.mark.parametrize(
    ("target", "count"),
    [({}, 1), ({"free": 100}, 0), ({"cordoned": True}, 0), ({"failure": OperationFailed("offline")}, 0)],
)
def test_levelling_fills_only_open_directories_with_room(target, count):
    seen = snapshot(log_dirs=[disk(sizes=[200, 200]), disk(path="/y", **target)])
    assert len(MoveBetweenLogDirs(1, {}, None, None, ()).plan(seen).steps) == count


@pytest.mark.parametrize(
    ("steps", "moving", "undoes", "error"),
    [
        ([moving_step(1, 9)], [], None, OperationFailed),
        ([Step("throttles.set", "", {}), moving_step(1, 9), Step("process.start", "", {})], [], None, OperationFailed),
        ([moving_step(1, 9), Step("replicas.move", "", {"partitions": [[*A1, [1]]]})], [], None, OperationFailed),
        ([Step("process.start", "", {}), moving_step(1, 9)], [], None, None),
        ([moving_step(1, 3)], ["a:0"], None, OperationFailed),
        ([moving_step(2, 4)], [], "id", Declined),
        ([moving_step(1, 2)], ["a:0"], None, None),
        ([moving_step(1, 2)], ["a:0"], "id", Declined),
    ],
)
def test_an_earlier_plan_neither_copies_nor_returns_to_a_stopped_broker(steps, moving, undoes, error):
    seen = snapshot(down=[2, 3], moving=moving)
    with pytest.raises(error) if error else nullcontext():
        gated(Plan("", steps=tuple(steps), undoes=undoes), seen)


@pytest.mark.parametrize(
    ("states", "now", "continues"),
    [
        ([DONE, INTERRUPTED], snapshot(), True),
        ([UNKNOWN], snapshot(), True),
        ([FAILED], snapshot(), False),
        ([INTERRUPTED, DONE], snapshot(), False),
        ([INTERRUPTED], snapshot(down=[4]), False),
        ([INTERRUPTED], snapshot()._replace(topics=dict.fromkeys("ab", snapshot().topics["a"])), False),
    ],
)
def test_only_the_last_plan_is_continued_and_only_on_an_unchanged_cluster(monkeypatch, states, now, continues):
    operation = continuation.ContinuableMoves(MovePartitions({"a": None}, (1, 3), pace=MoveLimits(900)))
    records = [Mock(state=state, is_foreign=False, document=operation.plan(snapshot()).document()) for state in states]
    fix_results(monkeypatch, continuation, reassignments_of=records, observe=now)
    assert bool(operation.interrupted(offline_session())) == continues
    records[-1].is_foreign, records[-1].running = True, False
    assert operation.interrupted(offline_session()) is None


def test_a_rollback_needs_every_origin_and_expects_the_replicas_that_the_move_left(monkeypatch):
    targets, record = [TargetReplicas(at, (1, 3), (2, 1)) for at in (A0, B0)], Mock(is_foreign=False)
    calls = fix_results(monkeypatch, reassign, find_reassignment=("plan", targets, record), deleted_partitions={B0})
    back = reassign.RollBack("last", STRICT).resolve(offline_session())
    [wave] = (
        step.arguments for step in back.plan(snapshot((1, 3), isr=(1, 3))).steps if step.action == "replicas.move"
    )
    assert (wave["partitions"], wave["allowed"], wave["factor_topics"]) == ([["a", 0, [2, 1]]], [], ["a"])
    with pytest.raises(StalePlan):
        back.plan(snapshot((1, 4), isr=(1, 4)))
    assert (record.refuse_unsettled.called, calls.find_reassignment.call_args.kwargs) == (True, {"for_rollback": True})
    targets.append(TargetReplicas(A1, (1, 3)))
    with pytest.raises(UsageError, match="original replicas"):
        reassign.RollBack("last", STRICT).resolve(offline_session())


def test_a_file_keeps_the_origin_in_its_order(tmp_path):
    write_reassignment(path := str(tmp_path / "moves"), [ReplicaMove(A0, (2, 0), (3, 1), 2)])
    assert read_reassignment(path) == (TargetReplicas(A0, (3, 1), (2, 0)),)


@pytest.mark.parametrize("replicas", ["[]", "[1, 1]", "[1, -1]", "[2, true]", '[1, 2], "log_dirs": ["/x"]'])
def test_a_file_with_a_faulty_replica_list_is_refused(replicas):
    with pytest.raises(UsageError):
        read_targets(f'{{"partitions": [{{"topic": "a", "partition": 0, "replicas": {replicas}}}]}}', "moves")


@pytest.mark.parametrize(
    ("other", "claims", "is_throttled"),
    [((2, 1), [], True), ((1, 3), [], False), ((2, 1), [OpenClaim(claim(), True, True)], False)],
)
def test_an_undo_that_only_adds_replicas_is_throttled_once(monkeypatch, other, claims, is_throttled):
    fix_results(monkeypatch, undo_throttle, observe=snapshot(claims=claims))
    undo = schedule([TargetReplicas(A0, (1, 2, 3)), TargetReplicas(A1, other)], snapshot(), STRICT).plan("")
    undo = undo_throttle.with_default_throttle(undo, None)
    assert ["throttle" in step.arguments for step in undo.steps] == ([False, True, False] if is_throttled else [False])
    assert len(undo_throttle.completed_undo(undo._replace(undoes="id"), None).steps) == len(undo.steps)


@pytest.mark.parametrize(
    ("new", "minimum", "stated", "severity"),
    [
        (2, 1, "a", "NOTE"),
        (1, 1, "a", "NOTE"),
        (2, 2, "a", "WARNING"),
        (1, 2, "a", "WARNING"),
        (2, 1, "b", "WARNING"),
        (4, 4, "b", "NOTE"),
    ],
)
def test_fewer_replicas_are_a_warning_if_unasked_or_without_a_spare(new, minimum, stated, severity):
    move = ReplicaMove(A0, (1, 2, 3), (1, 2, 3, 4)[:new], 1)
    [found] = outlook.placement_consequences([move], snapshot(min_isr={"a": minimum}), [stated])
    assert found.severity.name == severity


@pytest.mark.parametrize(("missing", "severity"), [(0, "WARNING"), (1, "NOTE")])
def test_a_disk_that_becomes_full_is_a_warning(missing, severity):
    [found] = outlook.fullest_disk([("x", [disk()], 1), ("y", [disk(free=1000)], round(FULL_SHARE * 1000) - missing)])
    assert (found.fields["disk"], found.severity.name) == ("y", severity)


@pytest.mark.parametrize(("sizes", "copied"), [({A0: 5, A1: 7}, 17), ({A0: 5}, None)])
def test_a_reordering_among_the_moves_hides_no_consequence(monkeypatch, sizes, copied):
    seen = snapshot(sizes=sizes, min_isr={"a": 3}, log_dirs=[disk(3), disk(4, 600)])
    fix_results(monkeypatch, consequences, observe=seen)
    plan = schedule(map(TargetReplicas, (A0, A1, B0), [(3, 4), (3,), (2, 1)], strict=False), seen, MoveLimits()).plan(
        ""
    )
    found = {entry.kind: entry for entry in consequences.moved_replica_consequences(plan, None)}
    assert {found[kind].severity.name for kind in ("writes-blocked", "fewer-replicas")} == {"WARNING"}
    assert (found["replicas-copied"].fields["copied_bytes"], found["fullest-disk"].fields["disk"]) == (
        copied,
        "broker 3",
    )


@pytest.mark.parametrize(
    ("arguments", "allowed", "is_refused"),
    [
        ({}, (), True),
        ({}, ("fewer-replicas",), False),
        ({"factor_topics": ["a"]}, (), False),
        ({"undoes": "id"}, (), False),
    ],
)
def test_a_move_lowers_a_replication_factor_only_on_request(monkeypatch, arguments, allowed, is_refused):
    fix_results(monkeypatch, consequences, observe=(seen := snapshot()))
    plan = schedule([TargetReplicas(A0, (1,))], seen, MoveLimits(allowed=allowed)).plan("")
    plan = plan._replace(steps=with_wave_arguments(plan.steps, **arguments))
    with pytest.raises(HarmRefused, match="replication factor 2 -> 1") if is_refused else nullcontext():
        decided(plan.with_estimates([*consequences.moved_replica_consequences(plan, None)]))
