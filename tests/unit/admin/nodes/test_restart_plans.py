"""What restarts of nodes would block, and in which order they happen; what a new broker gets."""

from __future__ import annotations

import pytest
from support.fakes.move_snapshots import decided, warned_kinds

from logctl.admin.changes.guard import HarmRefused
from logctl.admin.changes.snapshot import Partition, Resource, Snapshot, Topic
from logctl.admin.moves.facts import DISKS
from logctl.admin.moves.goals import MoveGoal
from logctl.admin.moves.held import every_partition
from logctl.admin.moves.reassign import FillNode
from logctl.admin.moves.reassignments import MOVES, TargetReplicas
from logctl.admin.nodes.demote import DemoteNode
from logctl.admin.nodes.restart import RestartNodes
from logctl.admin.nodes.rolling import QuorumWatch, RollingFacts, RollingOptions
from logctl.admin.topics.min_isr import UNREADABLE
from logctl.client.admin.quorum import Quorum, QuorumReplica
from logctl.client.connection.client import parse_addresses
from logctl.client.routing import ClusterBroker
from logctl.common.errors import Declined, OperationFailed
from logctl.common.node_description import LocalNode

[WHERE] = parse_addresses("far:9092")


def topic(name: str, *replicas: tuple[int, ...], missing: int = 0) -> Topic:
    """A topic with its partitions' brokers; `missing` is in sync with none."""
    partitions = [
        Partition(number, held[0], 0, held, tuple(one for one in held if one != missing), ())
        for number, held in enumerate(replicas)
    ]
    return Topic(name, bytes(16), False, tuple(partitions))


def snapshot(*topics: Topic, racks: dict[int, str | None] | None = None) -> Snapshot:
    racks = racks or dict.fromkeys((1, 2, 3))
    brokers = {node: ClusterBroker(node, WHERE, rack) for node, rack in racks.items()}
    return Snapshot("cluster", brokers, {one.name: one for one in topics})


def shares(broker: int, seen: Snapshot) -> list[TargetReplicas]:
    return MoveGoal("replicas", fill=broker).targets(seen)[0]


def node(node_id: int) -> LocalNode:
    return LocalNode(node_id, "cluster", f"/data/node-{node_id}", "running", 100 + node_id, started_ms=7)


def blocked_by(node_id: int, topics: dict[str, Topic], minimum: dict[str, int], silent=()) -> list[str]:
    facts = RollingFacts(1, minimum, silent=frozenset(silent))
    return [obstacle.sentence for obstacle in facts.obstacles([node_id], topics)]


def test_a_reassignment_keeps_its_new_replica_while_the_metadata_is_older() -> None:
    moving = {MOVES: {"a:0": {"adding": [3], "removing": [1]}}}
    [held] = every_partition(snapshot(topic("a", (1, 2)))._replace(states=moving))
    assert (held.settled, held.target) == ((1, 2), (2, 3))


def test_a_partition_with_another_replica_in_sync_is_not_blocked() -> None:
    assert blocked_by(1, {"a": topic("a", (1, 2, 3))}, {"a": 2}) == []


def test_partitions_are_blocked_that_have_no_other_replica_or_too_few() -> None:
    topics = {"a": topic("a", (1,), (2,), (1, 3), missing=3), "b": topic("b", (1, 2, 3), missing=3)}
    assert blocked_by(1, topics, {"a": 1, "b": 2}) == [
        "1 partition of topic a would be unavailable for reads and writes",  # for good
        "1 partition of topic a would be unavailable for reads and writes",  # until broker 3 is back
        "1 partition of topic b will refuse writes with acks=all",
    ]


def test_a_topic_whose_settings_cannot_be_read_may_be_blocked() -> None:
    assert blocked_by(1, {"a": topic("a", (1, 2, 3))}, {"a": UNREADABLE}) == [
        "1 partition of topic a may refuse writes (this user cannot read the topics' min.insync.replicas)"
    ]


@pytest.mark.parametrize(
    ("minimum", "names_rights", "names_replicas"),
    [({"a": UNREADABLE}, True, False), ({"a": 3}, False, True), ({"a": UNREADABLE, "b": 3}, True, True)],
)
def test_a_check_that_cannot_run_asks_for_rights(minimum, names_rights, names_replicas) -> None:
    topics = {name: topic(name, (1, 2, 3)) for name in minimum}
    harms = RollingFacts(1, minimum).restart_warnings({1: True}, topics)
    assert {harm.kind for harm in harms} == {"outage"}
    assert ("describe-configs" in harms[0].advice, "add replicas" in harms[0].advice) == (names_rights, names_replicas)


def test_a_restart_that_blocks_something_is_refused_unless_that_is_accepted() -> None:
    restart = RestartNodes((node(1),), "/data", RollingFacts(1, {"a": 1}))
    with pytest.raises(
        Declined, match="while node 1 restarts, 1 partition of topic a would be unavailable for reads and writes"
    ):
        decided(restart.plan(snapshot(topic("a", (1,)))))
    plan = restart._replace(options=RollingOptions(blocking=True)).plan(snapshot(topic("a", (1,))))
    assert warned_kinds(decided(plan)) == ["outage"]
    [change] = plan.changes
    assert change.resource == Resource("restart", "1@7@/data/node-1")


def test_a_broker_that_does_not_answer_is_not_counted_as_in_sync() -> None:
    assert blocked_by(1, {"a": topic("a", (1, 2, 3))}, {"a": 2}, silent={3}) == [
        "1 partition of topic a will refuse writes with acks=all"
    ]


def test_a_node_that_is_down_counts_as_in_sync_only_if_the_plan_starts_it() -> None:
    facts = RollingFacts(1, {"a": 2}, voters=frozenset({1, 2, 3}), lagging_voters=frozenset({3}))
    topics = {"a": topic("a", (1, 2, 3), missing=3)}
    assert facts.restart_warnings({3: False, 2: True, 1: True}, topics) == ()
    unwritable, no_majority = facts.restart_warnings({2: True}, topics)
    assert unwritable.kind == no_majority.kind == "outage"
    assert unwritable.message.endswith("refuse writes with acks=all")
    assert no_majority.message.endswith("no majority (ids of the voters that are down or behind: 3)")


@pytest.mark.parametrize(
    ("voters", "caught_up", "is_lost"),
    [({1, 2, 3}, {2, 3}, False), ({1, 2, 3}, {1, 2}, True), ({2, 3, 4}, {2, 3}, False), ({1}, {1}, False),
     ({1, 2, 3, 4}, {2, 3}, True), ({1, 2, 3, 4, 5}, {2, 3, 4}, False)],
)  # fmt: skip
def test_a_voter_is_stopped_only_while_a_majority_stays(voters: set[int], caught_up: set[int], is_lost: bool) -> None:
    facts = RollingFacts(1, {}, frozenset(voters), frozenset(voters - caught_up))
    assert bool(facts.obstacles([1], {}, may_pause=True)) == is_lost


def test_a_restart_of_the_only_voter_has_a_warning() -> None:
    facts = RollingFacts(1, {}, voters=frozenset({1}), members=frozenset({1, 2}))
    assert facts.restart_warnings({2: True}, {}) == ()
    assert [entry.kind for entry in facts.restart_warnings({1: True}, {})] == ["quorum-pauses"]


def test_a_voter_counts_only_after_it_has_fetched_again() -> None:
    def quorum(epoch: int, *caught_up_ms: int) -> Quorum:
        voters = tuple(QuorumReplica(node, None, 9, at_ms, at_ms) for node, at_ms in enumerate(caught_up_ms, 1))
        return Quorum(1, epoch, 9, voters, (), {})

    watch = QuorumWatch()
    assert watch.caught_up(quorum(1, 1000, 999, 999)) == {1}
    assert watch.caught_up(quorum(1, 1600, 1500, 999)) == {1, 2}
    assert watch.caught_up(quorum(2, 2000, 1900, 1900)) == {1}


def test_a_new_broker_gets_its_share_from_those_that_hold_the_most() -> None:
    seen = snapshot(topic("a", (1, 2), (2, 1), (1, 2)), topic("b", (1, 2), (2, 1), (1, 2)))
    found = {f"{one.place[0]}:{one.place[1]}": one.replicas for one in shares(3, seen)}
    assert found == {"a:0": (3, 1), "b:0": (3, 1), "a:1": (2, 3), "b:1": (2, 3)}
    assert FillNode(1).plan(seen).notes == ("broker 1 already has an even share of the cluster's replicas",)


def test_a_new_broker_gets_its_share_of_the_bytes_with_its_share_of_the_replicas() -> None:
    sizes = {("a", number): 1000 if number >= 6 else 0 for number in range(12)}
    seen = snapshot(topic("a", *[(1,), (2,)] * 6))._replace(states={DISKS: {"sizes": sizes}})
    assert sorted(sizes[target.place] for target in shares(3, seen)) == [0, 0, 1000, 1000]


def test_filling_a_broker_moves_nothing_between_the_others() -> None:
    assert [target.replicas for target in shares(3, snapshot(topic("a", *[(1,)] * 6)))] == [(3,), (3,)]


def test_replicas_in_different_racks_stay_in_different_racks() -> None:
    seen = snapshot(topic("a", (1, 2), (1, 2), (1, 2)), racks={1: "x", 2: "y", 3: "x"})
    assert [one.replicas for one in shares(3, seen)] == [(3, 2), (2, 1)]


def test_a_demoted_broker_becomes_the_last_choice_of_what_it_led() -> None:
    plan = DemoteNode(1).plan(snapshot(topic("a", (1, 2, 3), (2, 1, 3), (1,)), topic("b", (1, 2, 3), missing=2)))
    [move, elect] = plan.steps
    assert move.arguments == {"partitions": [["a", 0, [2, 3, 1]], ["b", 0, [3, 2, 1]]]}
    assert elect.arguments["partitions"] == [["a", 0], ["b", 0]]
    assert warned_kinds(decided(plan)) == ["only-replica"]
    assert "leads no partition" in DemoteNode(3).plan(snapshot(topic("a", (1, 3)))).notes[0]


def test_a_broker_that_is_not_there_gets_nothing() -> None:
    with pytest.raises(OperationFailed, match="broker 4 is not running or does not exist"):
        FillNode(4).plan(snapshot(topic("a", (1,))))


def test_a_demotion_is_refused_while_the_other_replicas_are_out_of_sync() -> None:
    with pytest.raises(HarmRefused) as refused:
        decided(DemoteNode(1).plan(snapshot(topic("a", (1, 2), missing=2))))
    assert refused.value.kinds == ["leaders-kept"]


@pytest.mark.parametrize(("blocking", "allowed"), [(True, ()), (False, ("outage",))])
def test_the_flag_and_the_allowed_kind_skip_the_check_before_a_stop(blocking, allowed) -> None:
    assert RollingOptions.of({"node_id": 1, "blocking": blocking}, allowed).blocking
    assert not RollingOptions.of({"node_id": 1}, ("disk",)).blocking
