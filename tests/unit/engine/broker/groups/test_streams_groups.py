"""Streams groups (KIP-1071) in a shard: heartbeats, deadlines, offsets, changes of kind, and loading."""

from __future__ import annotations

import random
from collections.abc import Iterator

import pytest
from support.fakes.streams_groups import (
    COUNTING,
    StreamsStage,
    StreamThread,
    assigned,
    settle,
    statuses,
    subtopology,
    tasks,
)

from logctl.engine.broker.groups.shard import difference
from logctl.engine.broker.groups.streams.tasks import NO_TASKS
from logctl.engine.broker.groups.streams.views import described
from logctl.wire.errors import WireError
from logctl.wire.messages.offset_delete import (
    OffsetDeleteRequest,
    OffsetDeleteRequestPartition,
    OffsetDeleteRequestTopic,
)
from logctl.wire.messages.streams_group_heartbeat import Endpoint, KeyValue, Subtopology, TaskOffset, Topology

ALL = tasks(range(4))


@pytest.fixture
def stage() -> Iterator[StreamsStage]:
    stage = StreamsStage()
    yield stage
    stage.check()


def record_types(stage: StreamsStage, start: int = 0) -> list[int]:
    """Negative for tombstones."""
    return [int.from_bytes(key[:2]) * (-1 if value is None else 1) for key, value in stage.log[start:]]


def test_a_newcomer_gets_tasks_after_the_other_member_has_given_them_up(stage):
    first = stage.say("a")
    assert (first.member_epoch, assigned(first), first.status, first.heartbeat_interval_ms) == (2, ALL, [], 5_000)
    assert record_types(stage) == [19, 23, 17, 21, 20, 22]
    assert assigned(stage.say("a", 2, ALL)) is None
    assert len(stage.log) == 6, "a steady heartbeat writes nothing"
    assert (assigned(stage.say("b")), stage.group.state) == (NO_TASKS, "Reconciling")
    asked = stage.say("a", 2)
    assert (asked.member_epoch, assigned(asked)) == (2, tasks([0, 1]))
    assert assigned(stage.say("b", 3)) is None
    assert stage.say("a", 2, tasks([0, 1])).member_epoch == 3
    assert (assigned(stage.say("b", 3)), stage.group.state) == (tasks([2, 3]), "Stable")


def test_an_assignment_is_repeated_when_its_response_was_lost(stage):
    stage.say("a")
    stage.say("b")
    stage.say("a", -1)
    assert assigned(stage.say("b", 3)) == ALL
    assert stage.say("b", 3) == "FENCED_MEMBER_EPOCH", "the previous epoch needs a report of tasks"
    assert stage.say("b", 3, NO_TASKS).member_epoch == 4
    assert (assigned(stage.say("b", 4)), assigned(stage.say("b", 4))) == (ALL, None)
    assert (stage.say("b", 2, NO_TASKS), stage.say("b", 5)) == ("FENCED_MEMBER_EPOCH",) * 2


def test_the_initial_delay_and_the_interval_hold_back_assignments(stage):
    stage.configs.clear()
    for name in "ab":
        joined = stage.say(name)
        assert (joined.member_epoch, assigned(joined), statuses(joined)) == (1, NO_TASKS, ["ASSIGNMENT_DELAYED"])
    stage.wait(2_999)
    assert stage.group.state == "Assigning"
    stage.wait(1)
    assert (stage.group.assignment_epoch, assigned(stage.say("a", 1))) == (3, tasks([0, 2]))
    assert "assignment interval" in stage.say("c").status[0].status_detail
    stage.wait(1_000)
    assert (statuses(stage.say("c", 3)), stage.group.assignment_epoch) == ([], 4)


def test_tasks_follow_the_topics(stage):
    epoch = 0
    for topics, expected, target in (
        ({}, ["MISSING_SOURCE_TOPICS"], NO_TASKS),
        ({"t": 2}, ["MISSING_INTERNAL_TOPICS"], NO_TASKS),
        ({"t": 2, "changelog": 2}, [], tasks([0, 1])),
        ({"t": 4, "changelog": 2}, ["INCORRECTLY_PARTITIONED_TOPICS"], NO_TASKS),
        ({"t": 4, "changelog": 4}, [], ALL),
    ):
        stage.topics(topics)
        response = stage.say("a", epoch, NO_TASKS, user_endpoint=Endpoint("a", 1), endpoint_information_epoch=-1)
        epoch = response.member_epoch
        assert (statuses(response), stage.group.target_of("a")) == (expected, target)
        assert stage.group.state == ("NotReady" if expected else "Stable")


@pytest.mark.parametrize(
    ("fields", "error"),
    [
        ({"group_id": " "}, "INVALID_REQUEST"),
        ({"member": "m" * 40_000}, "INVALID_REQUEST"),
        ({"rebalance_timeout_ms": -1}, "INVALID_REQUEST"),
        ({"topology": None}, "INVALID_REQUEST"),
        ({"standby_tasks": None}, "INVALID_REQUEST"),
        ({"owned": ALL}, "INVALID_REQUEST"),
        ({"topology": Topology(0, [Subtopology("0", source_topic_regex=["t.*"])])}, "INVALID_REQUEST"),
        ({"topology": Topology(0, [subtopology("0")])}, "STREAMS_INVALID_TOPOLOGY"),
        ({"task_offsets": [TaskOffset("0", 1, 5)] * 2}, "INVALID_REQUEST"),
        ({"client_tags": [KeyValue(f"{n}", "v" * 30_000) for n in range(40)]}, "UNKNOWN_SERVER_ERROR"),
        ({"epoch": -2}, "INVALID_REQUEST"),
        ({"epoch": -3}, "INVALID_REQUEST"),
        ({"epoch": 1, "topology": COUNTING}, "INVALID_REQUEST"),
        ({"epoch": 1, "active_tasks": []}, "INVALID_REQUEST"),
        ({"epoch": 1}, "GROUP_ID_NOT_FOUND"),
        ({"epoch": -1}, "GROUP_ID_NOT_FOUND"),
    ],
)
def test_a_refused_heartbeat_leaves_an_empty_classic_group_alone(stage, fields, error):
    stage.commit({0: 5})
    assert stage.say(**{"member": "a", **fields}) == error
    assert (stage.group.kind, len(stage.log)) == ("classic", 1)


def test_the_topology_stays_and_only_its_tasks_are_accepted(stage):
    stage.say("a", topology=Topology(1, COUNTING.subtopologies))
    written = len(stage.log)
    other = [subtopology("0", ["t"])]
    assert stage.say("b", topology=Topology(1, other)) == "INVALID_REQUEST"
    assert stage.say("b", topology=Topology(2, COUNTING.subtopologies)) == "INVALID_REQUEST"
    assert stage.say("a", 2, tasks([4]), rack_id="new") == "INVALID_REQUEST"
    assert (stage.say("b", 2), len(stage.log)) == ("UNKNOWN_MEMBER_ID", written)
    assert statuses(stage.say("b", topology=Topology(0, other))) == ["STALE_TOPOLOGY"]


def test_a_shutdown_reaches_every_member_until_the_group_is_empty(stage):
    stage.say("a")
    stage.say("b")
    stage.say("b", -1, shutdown_application=True)
    assert statuses(stage.say("a", 2)) == statuses(stage.say("c")) == ["SHUTDOWN_APPLICATION"]
    stage.wait(45_000)
    assert (stage.group.state, statuses(stage.say("a"))) == ("Empty", [])


def test_missing_tags_are_named_from_version_1(stage):
    stage.configs["streams.rack.aware.assignment.tags"] = "zone, rack"
    [status] = stage.say("a", client_tags=[KeyValue("zone", "1")]).status
    assert (status.status_code, "[rack]" in status.status_detail) == (6, True)
    assert stage.say("a", 2, version=0).status == []


def test_a_member_that_does_not_revoke_in_time_is_removed_also_after_a_restart(stage):
    stage.say("a")
    stage.say("b")
    stage.say("a", 2)
    stage.restart()
    stage.wait(19_999)
    assert stage.say("a", 2, ALL).member_epoch == 2
    stage.wait(1)
    assert (stage.say("a", 2), assigned(stage.say("b", 3))) == ("UNKNOWN_MEMBER_ID", ALL)


def test_a_static_member_returns_to_its_tasks_without_a_rebalance(stage):
    stage.say("a", instance_id="i")
    assert stage.say("b", instance_id="i") == "UNRELEASED_INSTANCE_ID"
    assert stage.say("a", -2, instance_id="i").member_epoch == -2
    stage.wait(44_000)
    back = stage.say("b", instance_id="i", process_id="a", rebalance_timeout_ms=5)
    assert (back.member_epoch, assigned(back), list(stage.group.members)) == (2, ALL, ["b"])
    assert (stage.say("a", 2, instance_id="i"), stage.say("b", 2, instance_id="j")) == (
        "FENCED_INSTANCE_ID",
        "UNKNOWN_MEMBER_ID",
    )
    stage.wait(44_000)
    stage.say("b", -2, instance_id="i")
    assert stage.group.state == "Reconciling"
    stage.wait(1_000)
    assert stage.group.state == "Empty"


def test_the_endpoint_table_is_sent_when_it_has_changed(stage):
    def table(member: str, epoch: int, seen: int):
        response = stage.say(member, epoch, endpoint_information_epoch=seen)
        rows = response.partitions_by_user_endpoint
        return rows and {
            row.user_endpoint.host: [
                [(entry.topic, entry.partitions) for entry in role]
                for role in (row.active_partitions, row.standby_partitions)
            ]
            for row in rows
        }

    stage.topics({"t": 2, "short": 1, "changelog": 2})
    stage.configs["streams.num.standby.replicas"] = "1"
    topology = Topology(0, [subtopology("0", ["t", "short"], stores=["changelog"])])
    for name in "ab":
        stage.say(name, topology=topology, user_endpoint=Endpoint(name, 80))
    settle(StreamThread(stage, "a", "a", 2), StreamThread(stage, "b", "b", 3))
    first, second = [("short", [0]), ("t", [0])], [("t", [1])]
    assert table("a", 3, -1) == {"a": [first, second], "b": [second, first]}
    stage.say("idle", topology=topology, user_endpoint=Endpoint("idle", 80))
    seen = stage.group.endpoint_epoch
    assert table("idle", 4, seen) is None
    stage.say("idle", -1)
    assert table("a", 3, seen).keys() == {"a", "b"}
    stage.restart()
    assert table("b", 3, 0).keys() == {"a", "b"}


def test_a_new_coordinator_repeats_the_assignment_once(stage):
    stage.say("a")
    stage.restart()
    assert (assigned(stage.say("a", 2)), assigned(stage.say("a", 2))) == (ALL, None)


def test_the_description_has_derived_counts_targets_and_offsets(stage):
    stage.say("a")
    stage.say("b", task_offsets=[TaskOffset("0", 3, 7)])
    group = described(stage.group)
    assert group.topology.subtopologies[0].state_changelog_topics[0].partitions == 4
    newcomer = group.members[1]
    assert (assigned(newcomer.assignment), assigned(newcomer.target_assignment)) == (NO_TASKS, tasks([2, 3]))
    assert newcomer.task_offsets == [TaskOffset("0", 3, 7)]


# Offsets and other kinds of groups.


def test_a_member_commits_for_the_tasks_that_it_had_in_the_epoch_of_the_commit(stage):
    first, second = StreamThread(stage, "a", "a"), StreamThread(stage, "b", "b")
    settle(first)
    settle(second, first)
    stage.say("a", -1)
    settle(second)
    assert stage.commit({0: 1, 3: 1}, "g", "b", 4) == {0: "NONE", 3: "NONE"}
    assert stage.commit({3: 2}, "g", "b", 3) == {3: "NONE"}
    for partition, epoch, topic in ((0, 3, "t"), (3, 2, "t"), (3, 5, "t"), (3, 3, "changelog")):
        assert stage.commit({partition: 9}, "g", "b", epoch, topic=topic) == "STALE_MEMBER_EPOCH"
    assert stage.commit({0: 9}) == stage.commit({0: 9}, "g", "a", 3) == "UNKNOWN_MEMBER_ID"
    assert stage.commit({0: 9}, "g", "b", 4, version=8) == "UNSUPPORTED_VERSION"
    assert stage.committed() == stage.committed(member_id="b", member_epoch=4) == {"t": {0: 1, 3: 2}}
    assert stage.committed(member_id="b", member_epoch=3) == "STALE_MEMBER_EPOCH"


def test_offsets_of_inputs_stay_while_the_group_has_members():
    stage = StreamsStage(offsets_retention_ms=1_000)
    stage.say("a")
    for topic in ("t", "changelog"):
        stage.commit({0: 1}, "g", "a", 2, topic=topic)
    request = OffsetDeleteRequest("g", [OffsetDeleteRequestTopic("t", [OffsetDeleteRequestPartition(0)])])
    assert stage.do(stage.shard.delete_offsets, request).topics[0].partitions[0].error_code == 86
    with pytest.raises(WireError):
        stage.do(stage.shard.delete_group, "g")
    stage.wait(2_000)
    stage.do(stage.shard.expire_offsets)
    assert stage.committed() == {"t": {0: 1}}
    written = len(stage.log)
    stage.say("a", -1)
    stage.do(stage.shard.expire_offsets)
    assert (stage.shard.groups, record_types(stage, written)) == ({}, [-22, -21, -19, 17, 20, -1, -20, -17, -23])
    stage.check()


def test_only_an_empty_group_changes_its_kind_and_keeps_its_offsets(stage):
    [joined] = stage.stable(1)
    stage.commit({0: 5}, "g", joined.answer.member_id, 1)
    assert stage.say("a") == "GROUP_ID_NOT_FOUND"
    stage.leave(joined.answer.member_id)
    stage.say("a")
    assert (stage.join().code, stage.consume("c")) == ("INCONSISTENT_GROUP_PROTOCOL", "GROUP_ID_NOT_FOUND")
    assert (stage.group.kind, stage.committed()) == ("streams", {"t": {0: 5}})
    stage.check()
    stage.say("a", -1)
    stage.stable(1)
    assert (stage.group.kind, stage.committed()) == ("classic", {"t": {0: 5}})


# Loading.


def compacted(log: list, end: int) -> list:
    """The log with None in place of each record that a later record before `end` replaces."""
    newest = {key: place for place, (key, _) in enumerate(log[:end])}
    return [record if place >= end or newest[record[0]] == place else None for place, record in enumerate(log)]


def test_offsets_may_come_before_the_records_of_their_group(stage):
    """KAFKA-20254."""
    stage.say("a")
    stage.commit({0: 5}, "g", "a", 2)
    stage.log.insert(0, stage.log.pop())
    stage.restart()
    assert (stage.say("a", 2).member_epoch, stage.committed()) == (2, {"t": {0: 5}})


@pytest.mark.slow
@pytest.mark.parametrize("seed", range(8))
def test_compaction_during_the_load_changes_nothing(stage, seed):
    """KAFKA-19862 and KAFKA-21117: the loader reads the start of the log as it was written, and the rest compacted. It
    then sees a task with two owners, or a tombstone without the tombstones that were written before."""
    rng = random.Random(seed)
    stage.configs["streams.num.standby.replicas"] = "1"
    for _ in range(5):
        threads = [StreamThread(stage, name, rng.choice("pq")) for name in rng.sample("abcd", 3)]
        settle(*threads[:2])
        stage.commit({0: len(stage.log)}, "g", threads[0].name, threads[0].epoch)
        stage.say(rng.choice("xy"), instance_id="static")
        stage.say(stage.group.static["static"], -2, instance_id="static")
        stage.say(rng.choice("xy"), instance_id="static")
        stage.say(stage.group.static["static"], -1)
        settle(*threads)
        for _ in range(4):
            rest = compacted(stage.log, rng.randint(len(stage.log) // 2, len(stage.log)))
            read = rng.randrange(len(stage.log))
            assert difference(stage.shard, stage.reloaded(stage.log[:read] + list(filter(None, rest[read:])))) == []
        stage.wait(45_000)
        if rng.random() < 0.3:
            stage.do(stage.shard.delete_group, "g")
        elif rng.random() < 0.4:
            stage.leave(stage.stable(1)[0].answer.member_id)
