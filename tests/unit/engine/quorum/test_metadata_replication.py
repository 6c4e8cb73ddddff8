"""The metadata log on several nodes: replicated, committed by a majority, truncated where a former leader diverged."""

from __future__ import annotations

import pytest
from support.fakes.in_memory_quorum import InMemoryQuorum

from logctl.engine.broker.metadata.log_replication import (
    DivergedBelowCommit,
    DivergingEpoch,
    MetadataFetchRequest,
    MetadataFetchResponse,
)
from logctl.engine.broker.metadata.snapshot_policy import Options
from logctl.engine.controller.delta import Delta, difference
from logctl.engine.controller.topics import create_topics, delete_topics
from logctl.wire import errors
from logctl.wire.messages.create_topics import CreatableTopic, CreateTopicsRequest
from logctl.wire.messages.delete_topics import DeleteTopicsRequest, DeleteTopicState
from logctl.wire.stored.framing import UnknownRecord

pytestmark = pytest.mark.slow


def test_decisions_of_the_leader_reach_every_node() -> None:
    room = InMemoryQuorum()
    room.elect()
    room.create_topic()
    assert room.acknowledged == ["topic-1"]
    room.check_complete()
    ends = {node.log.end_offset for node in room.nodes.values()}
    assert len(ends) == 1


def test_without_a_majority_requests_wait_and_their_records_are_truncated() -> None:
    room = InMemoryQuorum()
    old = room.elect()
    room.create_topic()
    room.isolate(old)
    lonely = room.create_topic(old)
    assert lonely not in room.acknowledged
    room.pass_time(6_000)
    successor = room.elect()
    assert successor != old
    room.create_topic()
    room.heal()
    room.pass_time(5_000)
    assert room.acknowledged == ["topic-1", "topic-3"]
    room.check_complete()
    assert lonely not in room.nodes[old].image.topics, "its end was cut off"


def test_records_on_a_majority_survive_the_leader() -> None:
    room = InMemoryQuorum()
    old = room.elect()
    room.create_topic()
    name = room.create_topic(old, settle=False)
    room.nodes[old].flush()
    room.talks[old].tick(room.now_ms)
    for voter in room.voters:
        room.nodes[voter].flush()
    room.crash(old)
    assert name not in room.acknowledged, "the leader died before it knew that the others have it"
    successor = room.elect()
    room.pass_time(2_000)
    assert name in room.nodes[successor].image.topics
    room.check_complete()


def test_a_returning_node_catches_up_from_a_snapshot() -> None:
    room = InMemoryQuorum(options=Options(segment_bytes=1024, snapshot_interval_bytes=1500, retention_bytes=0))
    leader = room.elect()
    away = next(voter for voter in room.voters if voter != leader)
    room.crash(away)
    for _ in range(60):
        room.create_topic()
    assert room.nodes[room.elect()].log.start_offset > 0, "the log does not reach back to the beginning any more"
    room.start(away)
    room.pass_time(5_000)
    room.check_complete()


@pytest.mark.parametrize("partitions", [1, 2])
def test_uncommitted_records_below_the_leaders_start_offset_are_replaced_by_a_snapshot(partitions: int) -> None:
    """With one of the two numbers of partitions an uncommitted batch ends exactly at that offset."""
    room = InMemoryQuorum(options=Options(segment_bytes=1024, snapshot_interval_bytes=1500, retention_bytes=0))
    former = room.elect()
    room.create_topic()
    room.isolate(former)
    request = CreateTopicsRequest(topics=[CreatableTopic("uncommitted", partitions, 1)])
    room.nodes[former].decide(lambda controller: create_topics(controller, request), lambda decision: None)
    for _ in range(80):
        room.create_topic(former, settle=False)
    room.pass_time(6_000)
    for _ in range(60):
        room.create_topic()
    assert 0 < room.nodes[room.elect()].log.start_offset < room.nodes[former].log.end_offset
    room.heal()
    room.pass_time(5_000)
    room.check_complete()


def test_a_node_that_installs_a_snapshot_loses_the_topics_deleted_meanwhile() -> None:
    room = InMemoryQuorum(options=Options(segment_bytes=1024, snapshot_interval_bytes=1500, retention_bytes=0))
    leader = room.elect()
    name = room.create_topic()
    away = next(voter for voter in room.voters if voter != leader)
    found: list[Delta] = []
    room.nodes[away].listeners.append(lambda *change: found.append(difference(*change)))
    room.isolate(away)
    request = DeleteTopicsRequest(topics=[DeleteTopicState(name=name)])
    room.nodes[room.elect()].decide(lambda controller: delete_topics(controller, request), lambda decision: None)
    for _ in range(60):
        room.create_topic()
    room.heal()
    room.pass_time(5_000)
    room.acknowledged.remove(name)
    room.check_complete()
    assert [topic.name for delta in found for topic in delta.deleted] == [name]


def test_fetches_of_an_older_or_newer_epoch_are_refused() -> None:
    room = InMemoryQuorum()
    leader = room.elect()
    node = room.nodes[leader]
    end = node.log.end_offset
    behind = node.answer(MetadataFetchRequest(9, node.epoch - 1, end, node.epoch))
    assert (behind.error, behind.leader_id) == (errors.FENCED_LEADER_EPOCH, leader)
    ahead = node.answer(MetadataFetchRequest(9, node.epoch + 1, end, node.epoch))
    assert ahead.error == errors.UNKNOWN_LEADER_EPOCH
    follower = next(one for voter, one in room.nodes.items() if voter != leader)
    assert follower.answer(MetadataFetchRequest(9, node.epoch, end, node.epoch)) == MetadataFetchResponse(
        errors.NOT_LEADER_OR_FOLLOWER, leader, node.epoch
    )


def test_a_leader_that_lacks_committed_records_is_not_followed() -> None:
    room = InMemoryQuorum()
    leader = room.elect()
    room.create_topic()
    follower = next(one for voter, one in room.nodes.items() if voter != leader)
    with pytest.raises(DivergedBelowCommit, match="below the committed offset"):
        follower.take(leader, MetadataFetchResponse(errors.NONE, leader, follower.epoch, parting=DivergingEpoch(1, 1)))
    assert follower.log.end_offset == room.nodes[leader].log.end_offset, "nothing was cut"


def test_records_of_a_newer_version_are_not_followed() -> None:
    room = InMemoryQuorum()
    leader = room.elect()
    room.create_topic()
    before = room.nodes[leader].image
    room.nodes[leader]._append([UnknownRecord(99, 0, b"?")])
    room.pass_time(10_000)
    stopped = [node for node in room.nodes.values() if node.has_failed]
    assert len(stopped) >= 2, "nodes that know the record as committed stop, so none leads"
    assert all("of type 99, which logctl does not support" in node.fatal_reason for node in stopped)
    assert all(node.image == before for node in room.nodes.values())
    assert room.leader is None


@pytest.mark.parametrize("seed", range(25))
def test_acknowledged_records_survive_crashes_and_partitions(seed: int) -> None:
    room = InMemoryQuorum(
        seed=seed, options=Options(segment_bytes=4096, snapshot_interval_bytes=3000, retention_bytes=0)
    )
    chance = room.random
    for _ in range(40):
        happening = chance.choice(("work", "work", "work", "crash", "kill", "start", "cut", "heal", "wait"))
        down = [voter for voter in room.voters if voter not in room.nodes]
        if happening == "work" and room.leader is not None and room.nodes[room.leader].image.metadata_version:
            room.create_topic(settle=chance.random() < 0.5)
        elif happening in ("crash", "kill") and not down:
            room.crash(chance.choice(room.voters), power=happening == "crash")
        elif happening == "start" and down:
            room.start(down[0])
        elif happening == "cut":
            room.cut.add((chance.choice(room.voters), chance.choice(room.voters)))
        elif happening == "heal":
            room.heal()
        room.pass_time(chance.randrange(50, 1500))
    room.heal()
    for voter in room.voters:
        if voter not in room.nodes:
            room.start(voter)
    room.elect()
    room.create_topic()
    room.pass_time(5_000)
    room.check_complete()
    assert room.acknowledged, "something was done"


def commit_a_large_topic(room: InMemoryQuorum, leader: int, done: list[object]) -> None:
    """Deliver requests until a majority has the records, without a tick of the leader's log."""
    request = CreateTopicsRequest(topics=[CreatableTopic("large", 600, 1)])
    room.nodes[leader].decide(lambda controller: create_topics(controller, request), done.append)
    room.talks[leader].tick(room.now_ms)
    for voter in [one for one in room.voters if one != leader] * 3:
        room.turn(voter)
    assert room.nodes[leader].high_watermark == room.nodes[leader].log_end


def test_the_leader_sends_the_high_watermark_of_a_large_decision_before_applying_it() -> None:
    room, done = InMemoryQuorum(), []
    leader = room.elect()
    room.create_topic()
    commit_a_large_topic(room, leader, done)
    assert [voter for voter, node in room.nodes.items() if "large" not in node.image.topics] == [leader]
    assert (done, room.nodes[leader].next_deadline_ms()) == ([], 0)
    room.nodes[leader].tick(room.now_ms)
    assert len(done) == 1
    room.check_complete()


def test_a_leader_that_resigns_first_applies_and_answers_what_is_committed() -> None:
    room, done = InMemoryQuorum(), []
    leader = room.elect()
    room.create_topic()
    commit_a_large_topic(room, leader, done)
    room.nodes[leader].resign()
    assert len(done) == 1
    assert "large" in room.nodes[leader].image.topics


def test_a_new_leader_applies_a_large_decision_of_its_predecessor_with_its_first_commit() -> None:
    """Forwarded requests are authorized as soon as `has_committed`, and the decision may have removed an ACL."""
    room = InMemoryQuorum()
    former = room.elect()
    room.create_topic()
    request = CreateTopicsRequest(topics=[CreatableTopic("large", 600, 1)])
    room.nodes[former].decide(lambda controller: create_topics(controller, request), lambda decision: None)
    room.nodes[former].raft.follower_fetched = lambda *fetch: None  # the followers learn no high watermark
    room.pass_time(500)
    room.crash(former)
    assert not any("large" in node.image.topics for node in room.nodes.values())
    for voter in [*room.nodes] * 200:
        room.now_ms += 50
        room.turn(voter)
        if leaders := [node for node in room.nodes.values() if node.raft.has_committed]:
            break
    assert "large" in leaders[0].image.topics
