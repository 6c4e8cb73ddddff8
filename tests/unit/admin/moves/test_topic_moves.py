"""Moving topics to a list of brokers: the planner's properties, refusals, consequences and the grid."""

from __future__ import annotations

import random
from collections import Counter
from itertools import combinations, product

import pytest

from logctl.admin.changes.consequence import Severity
from logctl.admin.changes.registry import find
from logctl.admin.changes.snapshot import Partition, Snapshot, Topic
from logctl.admin.moves.balance.evenness import gaps_of
from logctl.admin.moves.balance.waves import ReplicaMove
from logctl.admin.moves.facts import MIN_ISR, MoveFacts
from logctl.admin.moves.grid import GridMove, replica_grid
from logctl.admin.moves.journalled import grid_moves
from logctl.admin.moves.outlook import disk_consequences, placement_consequences
from logctl.admin.partitions.dashed_names import undashed
from logctl.client.admin.log_dirs import BrokerLogDir
from logctl.client.connection.client import parse_addresses
from logctl.client.routing import ClusterBroker
from logctl.common.errors import Declined, OperationFailed, UsageError

[WHERE] = parse_addresses("far:9092")
SIX = dict.fromkeys(range(1, 7))


def cluster(topics, racks=SIX):
    brokers = {node: ClusterBroker(node, WHERE, rack) for node, rack in racks.items()}
    described = {
        name: Topic(
            name, bytes(16), False, tuple(Partition(at, ids[0], 0, ids, ids, ()) for at, ids in enumerate(lists))
        )
        for name, lists in topics.items()
    }
    return Snapshot("cluster", brokers, described, states={MIN_ISR: {"min_isr": dict.fromkeys(topics, 2)}})


def planned(snapshot, **arguments):
    operation = find("reassign", "execute").operation({"throttle": "none", **arguments})
    operation.check()
    return operation.plan(snapshot)


def after(topics, plan):
    moved = {move.place: move.after for move in grid_moves(plan)}
    return {name: [moved.get((name, at), ids) for at, ids in enumerate(lists)] for name, lists in topics.items()}


def copies(before, after):
    return sum(len({*new} - {*old}) for old, new in zip(before, after, strict=True))


@pytest.mark.slow
@pytest.mark.parametrize("seed", range(4))
def test_topics_are_spread_over_brokers_and_racks_and_other_topics_stay(seed):
    chance = random.Random(seed)
    for _ in range(60):
        rack_count = chance.choice([0, 0, 2, 3])
        racks = {node: f"r{node % rack_count}" if rack_count else None for node in range(1, chance.randint(4, 9))}
        targets = chance.sample(sorted(racks), chance.randint(2, len(racks)))
        most = min(3, len(targets))
        factors = {name: chance.randint(1, most) for name in ("a1", "a2", "other")}
        topics = {
            name: [tuple(chance.sample(sorted(racks), factor)) for _ in range(chance.randint(1, 14))]
            for name, factor in factors.items()
        }
        asked = chance.choice([None, None, chance.randint(1, most)])
        arguments = {"topic": ["a*"], "to_brokers": targets, "replication_factor": asked, "allow": ["racks", "min-isr"]}
        moved = after(topics, planned(cluster(topics, racks), **arguments))
        assert moved["other"] == topics["other"]
        for name in ("a1", "a2"):
            factor = asked or factors[name]
            for replicas in moved[name]:
                assert len(replicas) == len({*replicas} & {*targets}) == factor
                assert len({*map(racks.get, replicas)}) == min(factor, len({*map(racks.get, targets)}))
            assert gaps_of(moved[name], {node: racks[node] for node in targets}).is_even, (topics, racks, arguments)
        assert not planned(cluster(moved, racks), **arguments).steps


def test_no_even_assignment_copies_fewer_replicas():
    chance = random.Random(1)
    for _ in range(150):
        factor, targets = chance.randint(1, 3), chance.sample(sorted(SIX), chance.randint(3, 4))
        topics = {"a": [tuple(chance.sample(sorted(SIX), factor)) for _ in range(chance.randint(1, 4))]}
        least = len(topics["a"]) * factor
        for lists in product(combinations(targets, factor), repeat=len(topics["a"])):
            count = Counter(broker for replicas in lists for broker in replicas)
            if max(count.values()) - min(count[broker] for broker in targets) <= 1:
                least = min(least, copies(topics["a"], lists))
        moved = after(topics, planned(cluster(topics), topic=["a"], to_brokers=targets))
        assert copies(topics["a"], moved["a"]) == least, (topics, targets)


def test_topics_with_one_partition_are_spread_together():
    topics = {f"t{number}": [(1,)] for number in range(9)}
    moved = after(topics, planned(cluster(topics), topic=["t*"], to_brokers="1,2,3"))
    assert Counter(lists[0][0] for lists in moved.values()) == {1: 3, 2: 3, 3: 3}


def test_another_goal_is_confined_to_the_topics():
    topics = {"a": [(1, 2)], "b": [(1, 2)]}
    assert [move.place for move in grid_moves(planned(cluster(topics), topic=["a"], drain=["1"]))] == [("a", 0)]


@pytest.mark.parametrize(
    ("arguments", "error", "named"),
    [
        ({"topic": ["a", "x*"], "to_brokers": "4,5,6"}, OperationFailed, r"matches --topic x\*"),
        ({"topic": ["b"], "to_brokers": "4,5,6"}, OperationFailed, "topic b does not exist"),
        ({"topic": ["a"], "to_brokers": "4,5"}, Declined, "needs 3 brokers"),
        ({"topic": ["a"], "to_brokers": "4,5,9"}, OperationFailed, "broker 9"),
        ({"topic": ["a"], "to_brokers": "4,5,5"}, UsageError, "twice"),
        ({"topic": ["a:0"], "to_brokers": "4,5,6"}, UsageError, "a:0"),
        ({"topic": ["a"], "to_brokers": "4,5,6", "drain": "1"}, UsageError, "--drain"),
        ({"topic": ["a"], "to_brokers": "4,5,6", "pin": "a"}, UsageError, "--pin"),
        ({"topic": ["a"], "replication_factor": {"b": 2}}, UsageError, "does not select"),
        ({"to_brokers": "4,5,6"}, UsageError, "needs the topics"),
        ({"replication_factor": 2}, UsageError, "needs the topics"),
    ],
)
def test_what_cannot_be_done_is_refused(arguments, error, named):
    with pytest.raises(error, match=named):
        planned(cluster({"a": [(1, 2, 3)]}), **arguments)


def test_a_lower_replication_factor_is_a_warning_unless_it_was_asked_for():
    snapshot = cluster({"a": [(1, 2, 3, 4)]})
    moves = [ReplicaMove(("a", 0), (1, 2, 3, 4), (1, 2, 3), 1)]
    [unasked], [asked] = placement_consequences(moves, snapshot, ()), placement_consequences(moves, snapshot, ["a"])
    assert (unasked.severity, unasked.fields["before"], unasked.fields["after"]) == (Severity.WARNING, 4, 3)
    assert unasked.advice.endswith("logctl reassign execute --topic a --to-brokers 1,2,3,5")
    assert (asked.severity, asked.advice) == (Severity.NOTE, "")
    [fragile] = placement_consequences([moves[0]._replace(after=(1, 2))], snapshot, ["a"])
    assert fragile.severity is Severity.WARNING
    assert planned(snapshot, topic=["a"], replication_factor=3).steps[0].arguments["factor_topics"] == ["a"]


def test_a_lost_rack_is_a_warning():
    snapshot = cluster({"a": [(1, 2)]}, {1: "x", 2: "y", 3: "x"})
    [lost] = placement_consequences([ReplicaMove(("a", 0), (1, 2), (1, 3), 1)], snapshot, ())
    assert (lost.kind, lost.severity, lost.fields["partitions"]) == ("racks-lost", Severity.WARNING, ["a:0"])


def test_the_fullest_disk_counts_what_arrives_and_what_leaves():
    facts = MoveFacts(tuple(BrokerLogDir(node, "/d", 1000, free, False, ()) for node, free in ((1, 50), (2, 300))))
    moves = [ReplicaMove(("a", 0), (1,), (2,), 1, 250), ReplicaMove(("a", 1), (2,), (1,), 2, 70)]
    [disk] = disk_consequences(moves, facts)
    assert (disk.severity, disk.fields["disk"], disk.fields["used_share_after"]) == (Severity.WARNING, "broker 2", 0.88)
    assert [entry.kind for entry in disk_consequences(moves, MoveFacts())] == ["unknown"]


def test_the_grid_shows_leaders_and_what_stays_comes_and_goes():
    moves = [GridMove(("a", 0), (1, 2), (4, 2)), GridMove(("a", 1), (2, 1), (2, 3))]
    assert replica_grid(moves, copied={("a", 1): 0.4}).lines(9)[:3] == [
        "PARTITION   1  2    3   4",
        "a:0        -l  .       +L",
        "a:1         -  L  40%",
    ]


def test_the_grid_of_a_running_move_marks_only_leaders_that_are_known():
    moves = [GridMove(("a", number), (2, 3), (1, 2)) for number in range(2)]
    rows = replica_grid(moves, leaders={("a", 0): 3, ("a", 1): None}).rows
    assert [row["cells"] for row in rows] == [{1: "+L", 2: ".", 3: "-l"}, {1: "+L", 2: ".", 3: "-"}]


@pytest.mark.parametrize("broker_count", [4, 12, 30])
def test_the_grid_of_a_large_move_fits_and_keeps_names_apart(broker_count):
    chance, brokers = random.Random(broker_count), range(101, 101 + broker_count)
    topics = [f"prod.eu-west-1.checkout.{kind}-events.enriched.v2" for kind in ("order", "refund")]
    moves = [
        GridMove((topic, number), tuple(chance.sample(brokers, 3)), tuple(chance.sample(brokers, 3)))
        for topic in topics
        for number in range(500)
    ]
    grid = replica_grid(moves)
    assert len(grid.lines(20)) <= 22
    assert max(map(len, grid.lines(1000))) <= 76
    assert sum(row["count"] for row in grid.rows) == 1000
    assert len({row["name"].partition(":")[0] for row in grid.rows}) == 2


def test_a_dashed_name_is_a_partition_unless_a_topic_has_that_name():
    words = [undashed(word, {("a-b", 0), ("a-b", 1)}, {"a-b", "a-b-1"}) for word in ("a-b-0", "a-b-1", "a-b-2", "a-b")]
    assert words == ["a-b:0", "a-b-1", "a-b-2", "a-b"]
