"""Moving partitions to named brokers, and cancelling that: which steps are planned."""

from __future__ import annotations

import json
from typing import Any
from unittest.mock import Mock

import pytest
from support.fakes.move_snapshots import gated

from logctl.admin.changes.plan_files import plan_from
from logctl.admin.changes.registry import find
from logctl.admin.changes.snapshot import Partition, Resource, Snapshot, Topic
from logctl.admin.moves.cancel import CancelMoves
from logctl.admin.moves.consequences import cancelled_move_consequences
from logctl.admin.moves.facts import DISKS, MIN_ISR, WRITE_RATES, room_bytes
from logctl.admin.moves.goals import MoveGoal
from logctl.admin.moves.leftovers import UNCLAIMED
from logctl.admin.moves.limits import MoveLimits
from logctl.admin.moves.move_partitions import MovePartitions
from logctl.admin.moves.plan_listing import PLANNED, summary_lines
from logctl.admin.moves.reassignment_files import read_targets
from logctl.admin.moves.reassignments import MOVES
from logctl.admin.moves.report import report_of
from logctl.admin.moves.schedule import schedule
from logctl.admin.moves.throttle_access import THROTTLE_ACCESS
from logctl.admin.moves.throttles import RATES, REPLICAS
from logctl.admin.runner import resolved
from logctl.client.admin.configs import Config, Entity
from logctl.client.admin.log_dirs import BrokerLogDir
from logctl.client.connection.client import parse_addresses
from logctl.client.routing import ClusterBroker
from logctl.common.errors import Declined, OperationFailed, StalePlan, UsageError

[WHERE] = parse_addresses("far:9092")
MOVING = {"a:1": {"adding": [3], "removing": [2]}}


def snapshot(moving: dict[str, Any] | None = None) -> Snapshot:
    replicas = [(1, 2), (2, 1, 3) if moving else (2, 1)]
    partitions = tuple(Partition(number, ids[0], 0, ids, ids, ()) for number, ids in enumerate(replicas))
    brokers = {node: ClusterBroker(node, WHERE, None) for node in (1, 2, 3)}
    unset = {Entity("broker", str(node)): dict.fromkeys(RATES) for node in brokers}
    states = {MOVES: moving or {}, UNCLAIMED: {"settings": unset | {Entity("topic", "a"): dict.fromkeys(REPLICAS)}}}
    return Snapshot("cluster", brokers, {"a": Topic("a", bytes(16), False, partitions)}, states=states)


def test_each_broker_leads_as_many_of_the_partitions() -> None:
    [step] = MovePartitions({"a": None}, (3, 1)).plan(snapshot()).steps
    assert step.arguments == {"partitions": [["a", 0, [3, 1]], ["a", 1, [1, 3]]], "elects": True}
    assert step.undo is not None
    assert step.undo.arguments == {"partitions": [["a", 0, [1, 2]], ["a", 1, [2, 1]]], "elects": True}


def test_a_throttle_is_set_before_the_first_lot_and_removed_after_the_last() -> None:
    plan = MovePartitions({"a": None}, (3, 1), pace=MoveLimits(50 << 20, 1)).plan(snapshot())
    assert [step.action for step in plan.steps] == [
        "throttles.set", "replicas.move", "replicas.move", "throttles.restore",
    ]  # fmt: skip


def test_a_partition_that_is_there_already_is_not_moved() -> None:
    plan = MovePartitions({"a": (0,)}, (1, 2)).plan(snapshot())
    assert (plan.steps, plan.notes) == ((), ("a:0: the replicas are already on the target brokers",))


@pytest.mark.parametrize(
    ("places", "brokers", "message"),
    [
        ({"b": None}, (1,), "topic b does not exist"),
        ({"b": (0,)}, (1,), "topic b does not exist"),
        ({"a": (2,)}, (1,), "topic a has no partition 2"),
        ({"a": (0,)}, (1, 9), "broker 9 is not running"),
    ],
)
def test_what_does_not_exist_is_refused(places: Any, brokers: tuple[int, ...], message: str) -> None:
    with pytest.raises(OperationFailed, match=message):
        gated(MovePartitions(places, brokers).plan(snapshot()), snapshot())


def test_a_file_of_kafka_reassign_partitions_is_read() -> None:
    text = '{"version": 1, "partitions": [{"topic": "a", "partition": 0, "replicas": [3, 2], "log_dirs": ["any"]}]}'
    plan = MovePartitions({}, listed=read_targets(text, "moves.json")).plan(snapshot())
    assert plan.steps[0].arguments == {"partitions": [["a", 0, [3, 2]]], "elects": True}
    with pytest.raises(UsageError, match=r"moves.json, partitions\[0\]: `replicas` is missing"):
        read_targets('{"partitions": [{"topic": "a", "partition": 0}]}', "moves.json")


@pytest.mark.parametrize(
    ("arguments", "message"),
    [
        ({"partitions": ["a:0"]}, "no target brokers"),
        ({"to": "1"}, "no partition was named"),
        ({"partitions": ["a:0"], "to": "1;2"}, "'1;2' is not a list of broker ids"),
        ({"partitions": ["a:0"], "to": "1,1"}, "a broker is named twice in the replica list: 1,1"),
    ],
)
def test_arguments_that_make_no_move_are_refused(arguments: dict[str, Any], message: str) -> None:
    with pytest.raises(UsageError, match=message):
        find("reassign", "move").operation(arguments).check()


def test_a_cancellation_names_the_new_replicas_that_it_deletes() -> None:
    [consequence] = cancelled_move_consequences(CancelMoves().plan(snapshot(MOVING)), None)
    assert (consequence.kind, consequence.fields) == ("copies-discarded", {"replicas": 1, "brokers": [3]})
    shrinking = CancelMoves().plan(snapshot({"a:1": {"adding": [], "removing": [2]}}))
    assert list(cancelled_move_consequences(shrinking, None)) == []


def test_only_what_moves_is_cancelled() -> None:
    plan = CancelMoves({"a": None}).plan(snapshot(MOVING))
    [change], [step] = plan.changes, plan.steps
    assert (change.resource, change.after) == (Resource("move", "a:1"), None)
    assert step.arguments == {"partitions": [["a", 1]], "allowed": []}
    assert step.undo is not None
    assert step.undo.arguments == {"partitions": [["a", 1, [1, 3]]]}
    assert CancelMoves({"a": (0, 1)}).plan(snapshot(MOVING)).notes == ("no reassignment to cancel for: a:0",)
    assert CancelMoves({"a": (0,)}).plan(snapshot(MOVING)).steps == ()
    assert CancelMoves().plan(snapshot()).notes == ("no selected partition is being reassigned",)


def execute(seen, **arguments):
    operation = find("reassign", "execute").operation(arguments)
    operation.check()
    return gated(operation.plan(seen), seen)


def with_state(resource, **fields):
    return snapshot()._replace(states={**snapshot().states, resource: fields})


def with_topic_b(*replicas, isr):
    other = Topic("b", bytes(16), False, (Partition(0, replicas[0], 0, replicas, isr, ()),))
    return snapshot()._replace(topics={**snapshot().topics, "b": other})


def disk(broker, usable_bytes, path="/data", cordoned=False):
    return BrokerLogDir(broker, path, 1000, usable_bytes, cordoned, ())


DRAIN = {"drain": ["2"]}
ONE_RACK = {**snapshot().brokers, 1: ClusterBroker(1, WHERE, "x")}


@pytest.mark.parametrize(
    ("gate", "seen", "goal", "sentence"),
    [
        ("under-replicated", with_topic_b(1, 3, isr=(1,)), DRAIN, "under-replicated: b:0"),
        ("broker-down", with_topic_b(1, 9, isr=(1,)), DRAIN, "are down: 9"),
        ("moving", with_state(MOVES, **{"c:0": {}}), DRAIN, "another reassignment is running for c:0"),
        ("moving", snapshot(MOVING), {"drain": ["3"]}, "another reassignment is running for a:1"),
        ("racks", snapshot()._replace(brokers=ONE_RACK), DRAIN, "broker.rack is not set on brokers 2, 3"),
        ("min-isr", with_state(MIN_ISR, min_isr={"a": 2}), {"replication_factor": ["a=1"]}, "min.insync.replicas"),
        ("min-isr", with_state(MIN_ISR, min_isr={"a": -1}), {"replication_factor": ["a=1"]}, "user cannot read"),
        (
            "disk",
            with_state(DISKS, log_dirs=[disk(3, 150)], sizes={("a", 0): 51}),
            DRAIN,
            "51 B of replicas for broker 3",
        ),
        (
            "slow-throttle",
            with_state(WRITE_RATES, write_rates={("a", 0): 1 << 20}),
            DRAIN | {"throttle": "2MiB"},
            "one broker needs 2.0 MiB/s",
        ),
    ],
)
def test_a_gate_refuses_with_its_override(gate, seen, goal, sentence):
    with pytest.raises(Declined, match=sentence) as refusal:
        execute(seen, **goal)
    assert refusal.value.hint.endswith(f"add --allow {gate}")
    allowed = execute(seen, **goal, allow=[gate])
    assert allowed.steps
    assert refusal.value.kinds == [gate]
    assert allowed.consequences == refusal.value.harms


def test_replacing_a_dead_broker_needs_no_override():
    plan = execute(with_topic_b(1, 9, isr=(1,)), replace=["9=3"], throttle="none")
    assert (plan.steps[0].arguments["partitions"], plan.consequences) == ([["b", 0, [1, 3]]], ())


def with_racks(seen, fenced_racks):
    racks = {1: "a", 2: "b", 3: "a"}
    brokers = {node: ClusterBroker(node, WHERE, rack) for node, rack in racks.items()}
    return seen._replace(brokers=brokers, states={**seen.states, DISKS: {"fenced_racks": fenced_racks}})


@pytest.mark.parametrize(
    ("fenced_racks", "sentence"), [({9: "b"}, "would be in fewer racks"), ({}, "does not report the rack of a stopped")]
)
def test_the_rack_of_a_dead_broker_counts(fenced_racks, sentence):
    seen = with_racks(with_topic_b(1, 9, isr=(1,)), fenced_racks)
    with pytest.raises(Declined, match=sentence):
        execute(seen, replace=["9=3"], throttle="none")
    assert execute(seen, replace=["9=2"], throttle="none").consequences == ()


def test_a_dead_broker_is_replaced_within_its_rack():
    seen = with_racks(with_topic_b(1, 9, isr=(1,)), {9: "a"})
    assert execute(seen, replace=["9=3"], throttle="none").consequences == ()


def test_a_cancellation_warns_of_the_order_of_replicas():
    [warning] = CancelMoves().plan(snapshot(MOVING)).consequences
    assert (warning.kind, warning.fields) == ("replica-order", {"partitions": ["a:1"]})
    assert CancelMoves().plan(snapshot({"a:1": {"adding": [3], "removing": []}})).consequences == ()


def test_an_automatic_throttle_begins_above_what_is_written():
    plan = execute(with_state(WRITE_RATES, write_rates={("a", 0): 20 << 20}), **DRAIN)
    assert plan.steps[0].arguments["claim"]["bytes_per_s"] == 51 << 20


def test_the_summary_shows_the_spread_and_does_not_repeat_the_copied_bytes():
    seen = with_state(DISKS, sizes={("a", 0): 2 << 20, ("a", 1): 1 << 20})
    assert execute(seen, **DRAIN, throttle="1MiB", per_broker=1).summary == (
        "the cluster reports no disk capacities, so all brokers have equal shares",
        "before: brokers differ most in topic a, by 2 replicas and 1 leader",
        "after: the selected topics are spread evenly over the brokers that may hold them",
    )


def test_pinned_topics_and_cordoned_or_excluded_brokers_stay():
    assert execute(snapshot(), balance="replicas").steps
    assert not execute(snapshot(), balance="replicas", pin=["?"]).steps
    assert not execute(snapshot(), balance="replicas", exclude=["3"]).steps
    assert not execute(with_state(DISKS, log_dirs=[disk(3, 900, cordoned=True)]), balance="replicas").steps


def test_directories_on_one_volume_have_its_room_once():
    assert room_bytes([disk(1, 500), disk(1, 501, "/other")]) == {1: 400}


@pytest.mark.parametrize(
    ("arguments", "message"),
    [
        ({}, "no reassignment goal was named"),
        ({"balance": "bytes", "tolerance": 101}, "percentage from 0 to 100"),
        ({"balance": "bytes"}, "does not report the sizes"),
        ({"drain": ["two"]}, "'two' is not a whole number"),
        ({"drain": ["7"]}, "broker 7 is not running and holds no replica"),
        (DRAIN | {"exclude": ["2"]}, "broker 2 is named twice"),
        (DRAIN | {"pin": ["aa"]}, "topic aa does not exist"),
        (DRAIN | {"allow": ["all"]}, "no kind of harm"),
        (DRAIN | {"throttle": "fast"}, "fast: not a valid rate"),
        (DRAIN | {"file": "moves.json"}, "cannot be combined with options that compute"),
    ],
)
def test_a_goal_that_cannot_be_is_refused(arguments, message):
    with pytest.raises((UsageError, OperationFailed), match=message):
        execute(snapshot(), **arguments)


@pytest.mark.parametrize("encoding", ["utf-8", "utf-8-sig", "utf-16"])
def test_a_file_that_is_out_of_date_is_refused(tmp_path, encoding):
    text = '{"partitions": [\r\n{"topic": "a", "partition": 0, "replicas": [1, 3], "from": [2, 3]}]} \r\n'
    (tmp_path / "moves").write_text(text, encoding=encoding)
    with pytest.raises(StalePlan, match="a:0 was expected to have the replica list 2,3, but has 1,2"):
        execute(snapshot(), file=str(tmp_path / "moves"))


TWINS = [
    ("node drain", {"node": 2}),
    ("node drain", {"node": 2, "cordon": True}),
    ("node fill", {"node": 3}),
    ("reassign move", {"partitions": ["a:0"], "to": "1,3"}),
    ("topic alter", {"topic": "a", "replication_factor": 3}),
]


def planned(command, seen, **arguments):
    cordon = Config("cordoned.log.dirs", "*", "broker", True, False, False, "list", "", ())
    seen = seen._replace(settings={Entity("broker", "2"): (cordon,)})
    session = Mock()
    session.cluster.refresh.return_value = seen
    return gated(resolved(find(*command.split()).operation(arguments), session).plan(seen), seen)


@pytest.mark.parametrize(("command", "arguments"), TWINS)
def test_every_command_that_copies_replicas_has_the_gates_and_the_throttle(command, arguments):
    busy = with_state(MOVES, **{"c:0": {}})
    with pytest.raises(Declined, match="another reassignment is running") as refusal:
        planned(command, busy, **arguments)
    assert refusal.value.hint.endswith("add --allow moving")
    first, wave, last = planned(command, busy, **arguments, allow=["moving"]).steps
    assert (first.action, wave.arguments["throttle"]["adapts"]) == ("throttles.set", True)
    assert (wave.arguments["checks_room"], last.action) == (True, "throttles.restore")


@pytest.mark.parametrize(("command", "arguments"), TWINS)
def test_the_default_throttle_is_not_among_the_listed_changes_but_a_plan_file_keeps_it(command, arguments):
    plan = planned(command, snapshot(), **arguments)
    document = json.loads(json.dumps(plan.without_implied_changes().document()))
    assert {change["kind"] for change in document["changes"]} == {"replicas"}
    assert plan_from(document, "plan.json").changes == plan.changes
    asked = planned(command, snapshot(), **arguments, throttle="auto").without_implied_changes()
    assert asked.changes[-1].resource.kind == "throttles"


@pytest.mark.parametrize(("command", "arguments"), TWINS)
@pytest.mark.parametrize(("denied", "subject"), [({"brokers": True}, "brokers"), ({"topics": {"a", "z"}}, "topic a")])
def test_only_the_default_throttle_is_dropped_where_it_is_not_permitted(command, arguments, denied, subject):
    seen = with_state(THROTTLE_ACCESS, **denied)
    plan = planned(command, seen, **arguments)
    assert [(step.action, "throttle" in step.arguments) for step in plan.steps] == [("replicas.move", False)]
    assert (
        f"without a throttle, because this user may not change the settings of {subject};"
        in plan.consequences[0].sentence
    )
    assert planned(command, seen, **arguments, throttle="auto").steps[0].action == "throttles.set"


def test_a_denied_topic_that_does_not_move_leaves_the_default_throttle():
    plan = planned("node drain", with_state(THROTTLE_ACCESS, topics={"z"}), node=2)
    [only_warning] = plan.warnings
    assert (plan.steps[0].action, only_warning.endswith("--cordon")) == ("throttles.set", True)


def test_only_the_same_command_continues_a_plan():
    def request(command, arguments):
        return planned(command, snapshot(), **arguments, throttle="auto").steps[1].arguments["request"]

    requests = [request(*twin) for twin in TWINS]
    assert requests == [request(*twin) for twin in TWINS]
    assert len(set(requests)) == len(TWINS)


def test_topic_alter_refuses_fewer_replicas_than_min_isr_and_options_without_effect():
    with pytest.raises(Declined, match=r"fewer replicas than min\.insync\.replicas"):
        planned("topic alter", with_state(MIN_ISR, min_isr={"a": 2}), topic="a", replication_factor=1)
    with pytest.raises(UsageError, match="apply only with --replication-factor"):
        planned("topic alter", snapshot(), topic="a", partitions=3, throttle="1MiB")


@pytest.mark.parametrize(
    ("command", "arguments"),
    [
        ("reassign cancel", {}),
        ("reassign execute", {"drain": ["2"], "throttle": "none", "allow": ["moving"]}),
        ("reassign execute", {"repair_racks": True}),
        ("node fill", {"node": 1}),
    ],
)
def test_a_throttle_from_another_journal_is_named_as_staying(command, arguments):
    seen = snapshot(MOVING)
    seen.states[UNCLAIMED]["settings"][Entity("broker", "3")] = dict.fromkeys(RATES, "512000")
    assert any("throttle on broker 3 stays" in warning for warning in planned(command, seen, **arguments).warnings)


def test_one_plan_takes_bytes_and_write_rates():
    operation = find("reassign", "execute").operation({"balance": "bytes,rate", "throttle": "none"})
    assert WRITE_RATES in operation.wants().resources
    seen = with_state(DISKS, sizes={("a", 0): 9, ("a", 1): 9})
    assert operation.plan(seen).title == "balance bytes and rate"


def reports_on_unequal_disks():
    """Return the report of a balance by bytes, and the report of the same moves without a goal, as from a file."""
    partitions = tuple(Partition(at, at % 3 + 1, 0, (at % 3 + 1,), (at % 3 + 1,), ()) for at in range(12))
    log_dirs = [BrokerLogDir(node, "/data", node << 30, node << 30, False, ()) for node in (1, 2, 3)]
    seen = with_state(DISKS, log_dirs=log_dirs, sizes={("a", at): 10 for at in range(12)})
    seen = seen._replace(topics={"a": Topic("a", bytes(16), False, partitions)})
    goal = MoveGoal("bytes")
    targets, planned = goal.targets(seen)
    moves = schedule(targets, seen, MoveLimits())
    return report_of("goal", moves, planned, goal), report_of("file", moves, None, MoveGoal())


def test_plans_and_files_compare_topics_with_the_same_shares_by_capacity():
    for report in reports_on_unequal_disks():
        assert summary_lines(report)[:2] == (
            "before: topic a is the least even: broker 1 holds 4 replicas for a share of 2.0 by capacity",
            "after: the selected topics are spread evenly over the brokers that may hold them",
        )


def test_a_balance_says_that_it_moves_replicas_for_even_topics():
    assert "evens the replicas of 1 topic (a)" in " ".join(reports_on_unequal_disks()[0]["notes"])
    seen = with_state(DISKS, sizes={("a", 0): 10, ("a", 1): 10})
    assert "evens the replicas of 1 topic (a)" in " ".join(execute(seen, balance="bytes").summary)


@pytest.mark.parametrize("is_terminal", [True, False])
def test_the_summary_is_wrapped_only_on_a_terminal(monkeypatch, is_terminal):
    monkeypatch.setenv("COLUMNS", "80")
    monkeypatch.setattr("sys.stdout.isatty", lambda: is_terminal)
    lines = PLANNED.nested.headline(reports_on_unequal_disks()[0]).splitlines()
    assert (max(map(len, lines)) <= 80) is is_terminal
