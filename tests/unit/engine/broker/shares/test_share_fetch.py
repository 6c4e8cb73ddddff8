"""ShareFetch and ShareAcknowledge on a whole node: sessions, waiting, limits, and what is stored when."""

from __future__ import annotations

import gc

import pytest
from support.fakes.share_leader_node import LOCK_MS, ShareLeaderNode, ShareMember, acquired, only_partition
from support.fakes.tier_node import TOPIC

from logctl.engine.broker.shares.dead_letters import DeadLetterCause
from logctl.engine.broker.shares.leader.fetching import ShareFetching
from logctl.engine.broker.shares.leader.partition import IDLE_MS
from logctl.engine.broker.shares.leader.spans import ACCEPT, ARCHIVING, GAP, REJECT, RELEASE, RENEW
from logctl.engine.controller.delta import difference
from logctl.engine.controller.image import TopicImage
from logctl.security.acl import AclResource
from logctl.wire import errors
from logctl.wire.messages.share_fetch import ForgottenTopic
from logctl.wire.records import iter_batches, read_header

RENEWAL = {"is_renew_ack": True, "max_bytes": 0, "min_bytes": 0, "max_records": 0}


@pytest.fixture
def node():
    node = ShareLeaderNode(group_share_max_share_sessions="3", group_share_max_size="3")
    node.share(2)
    yield node
    assert not node.broker.waiting.faults


@pytest.fixture
def ann(node):
    """Holds the offsets 0 to 9."""
    node.produce(10)
    member = ShareMember(node, "ann")
    assert member.fetch() == [(0, 9, 1)]
    return member


@pytest.fixture
def bob(node):
    return ShareMember(node, "bob")


def change_image(node, **fields):
    old, metadata = node.broker.image, node.parts.metadata
    metadata.image = old._replace(**fields)
    node.broker.replicas.apply(difference(old, metadata.image), node.now_ms)
    node.broker.share_leader.apply(difference(old, metadata.image))
    node.broker.waiting.settle(node.now_ms)
    node.deliver()


def change_partition(node, **fields):
    topic = node.broker.image.topics[TOPIC]
    partitions = {**topic.partitions, 0: topic.partitions[0]._replace(**fields)}
    change_image(node, topics={**node.broker.image.topics, TOPIC: TopicImage(TOPIC, topic.topic_id, partitions)})


# Fetching.


def test_a_response_has_only_the_batches_of_its_records(node, ann, bob):
    node.produce(5, 5, 5, 5)
    asked = bob.start_fetch(max_records=7, share_acquire_mode=1)
    assert (acquired(asked), asked.answer.acquisition_lock_timeout_ms) == ([(10, 16, 1)], LOCK_MS)
    assert [read_header(view).base_offset for view in iter_batches(only_partition(asked).records)] == [10, 15]
    assert bob.fetch(max_bytes=1) == [(17, 19, 1)]


def test_waiting_members_get_new_and_released_records_in_turn(node, ann, bob):
    waiting = [member.start_fetch(max_wait_ms=5000) for member in (bob, ShareMember(node, "cy"))]
    node.produce(3)
    assert (acquired(waiting[0]), waiting[1].answer) == ([(10, 12, 1)], None)
    again = bob.start_fetch(max_wait_ms=5000)
    assert ann.acknowledge((0, 2, ACCEPT, RELEASE, REJECT)) == errors.NONE
    assert (acquired(waiting[1]), again.answer) == ([(1, 1, 2)], None)
    node.run(5000)
    assert acquired(again) == []


def test_a_fetch_waits_for_its_minimum_of_bytes_without_locking_records(node, bob):
    asked = bob.start_fetch(max_wait_ms=5000, min_bytes=300)
    node.produce(1)
    assert (asked.answer, node.snapshot().in_flight) == (None, 0)
    node.produce(9)
    assert acquired(asked) == [(0, 9, 1)]


def test_partitions_take_turns(node):
    node.produce(1, 1, 1)
    node.produce(2, 2, 2, partition=1)
    member = ShareMember(node, "ann", (0, 1))
    assert [member.fetch(max_records=1) for _ in range(4)] == [[(0, 0, 1)], [(0, 1, 1)], [(1, 1, 1)], [(2, 3, 1)]]


def test_a_higher_limit_of_locks_wakes_a_fetch(node, bob):
    node.set_group(share_partition_max_record_locks="100")
    node.produce(100, 10)
    assert bob.fetch() == [(0, 99, 1)]
    asked = bob.start_fetch(max_wait_ms=5000, min_bytes=0)
    assert asked.answer is None
    node.set_group(share_partition_max_record_locks="200")
    assert acquired(asked) == [(100, 109, 1)]


def test_a_client_above_its_quota_acquires_nothing(node, bob):
    node.produce(100, 100)
    node.broker.client_quotas.configure({(("client-id", "test"),): {"consumer_byte_rate": 100.0}})
    first, second = bob.start_fetch(), bob.start_fetch()
    assert (acquired(first), acquired(second), node.snapshot().in_flight) == ([(0, 99, 1)], [], 100)
    assert first.request.throttle_ms == second.request.throttle_ms > 0


def test_an_acknowledgement_that_waits_is_paused_by_the_request_quota(node, ann):
    node.broker.client_quotas.configure({(("client-id", "test"),): {"request_percentage": 1.0}})
    node.broker.client_quotas.time.usage(ann.peer, "test", node.now_ms).record(1000, node.now_ms)
    assert ann.start_acknowledge((0, 9, ACCEPT)).request.throttle_ms == 1000


# Sessions.


@pytest.mark.parametrize(
    ("acknowledgements", "fields", "code"),
    [
        ((), {"epoch": 7}, errors.INVALID_SHARE_SESSION_EPOCH),
        ([(0, 9, ACCEPT)], {"epoch": 0}, errors.INVALID_REQUEST),
        ([(0, 9, RENEW)], {"is_renew_ack": True}, errors.INVALID_REQUEST),
        ((), {"share_acquire_mode": 2}, errors.INVALID_REQUEST),
    ],
)
def test_a_wrong_fetch_is_refused_and_keeps_the_locks(node, ann, acknowledgements, fields, code):
    assert ann.start_fetch(*acknowledgements, **fields).answer.error_code == code
    assert node.snapshot().in_flight == 10


@pytest.mark.parametrize(
    "acknowledgements",
    [[(5, 4, 1)], [(5, 6, 1), (0, 1, 1)], [(0, 1)], [(0, 2, 1, 1)], [(0, 1, 5)], [(0, 1, -1)], [(0, 1, RENEW)]],
)
def test_a_malformed_acknowledgement_is_refused(ann, acknowledgements):
    assert ann.acknowledge(*acknowledgements) == errors.INVALID_REQUEST


@pytest.mark.parametrize("how", ["start_fetch", "start_acknowledge", "disconnect"])
def test_the_end_of_a_session_releases_its_records(node, ann, bob, how):
    waiting = bob.start_fetch(max_wait_ms=5000)
    if how == "disconnect":
        ann.disconnect()
    else:
        assert not getattr(ann, how)((0, 3, ACCEPT), epoch=-1).answer.error_code
    assert acquired(waiting) == [(0 if how == "disconnect" else 4, 9, 2)]
    assert ann.start_fetch().answer.error_code == errors.SHARE_SESSION_NOT_FOUND


def test_a_session_on_a_new_connection_keeps_the_locks_and_ends_the_old_fetch(node, ann):
    waiting, successor = ann.start_fetch(max_wait_ms=5000), ShareMember(node, "ann")
    assert successor.fetch() == []
    ann.disconnect()
    node.produce(1)
    assert acquired(waiting) == []
    assert successor.fetch((0, 9, ACCEPT)) == [(10, 10, 1)]


def test_a_member_that_has_lost_the_topic_right_can_neither_fetch_nor_acknowledge(node, ann):
    node.broker.authorization.may = lambda request, operation, resource, name: resource != AclResource.TOPIC
    result = only_partition(ann.start_fetch((0, 9, ACCEPT)))
    assert result.error_code == result.acknowledge_error_code == errors.TOPIC_AUTHORIZATION_FAILED
    assert (ann.acknowledge((0, 9, ACCEPT)), node.snapshot().in_flight) == (errors.TOPIC_AUTHORIZATION_FAILED, 10)


def test_a_forgotten_partition_is_not_fetched(node):
    member = ShareMember(node, "ann", (0, 1))
    assert member.fetch() == []
    node.produce(1, partition=1)
    member.partitions = (0,)
    assert member.fetch(forgotten_topics_data=[ForgottenTopic(member.topic_id, [1])]) == []


def test_a_session_above_the_limit_is_refused_after_the_wait(node):
    *_, asked = [ShareMember(node, name).start_fetch(max_wait_ms=500) for name in "abcd"]
    assert asked.answer is None
    node.run(500)
    assert asked.answer.error_code == errors.SHARE_SESSION_LIMIT_REACHED


# Locks and writes.


def test_a_lock_expires_unless_it_is_renewed(node, ann, bob):
    node.run(LOCK_MS - 1)
    assert ann.fetch((0, 4, RENEW), **RENEWAL) == []
    waiting = bob.start_fetch(max_wait_ms=5000)
    node.run(1)
    assert acquired(waiting) == [(5, 9, 2)]
    assert ann.acknowledge((5, 9, ACCEPT)) == errors.INVALID_RECORD_STATE
    assert ann.acknowledge((0, 4, ACCEPT)) == errors.NONE


def test_an_answered_acknowledgement_and_the_counts_survive_a_crash(node, ann):
    assert ann.acknowledge((0, 1, RELEASE), (2, 7, ACCEPT)) == errors.NONE
    node.crash()
    node.load()
    assert ShareMember(node, "bob").fetch() == [(0, 1, 2), (8, 9, 1)]


def test_a_late_acknowledgement_below_the_start_is_answered_once_that_start_is_stored(node, ann):
    node.set_group(share_delivery_count_limit="2")
    assert ann.acknowledge((0, 9, RELEASE)) == errors.NONE
    assert ann.fetch() == [(0, 9, 2)]
    node.hold_writes()
    node.run(LOCK_MS)
    node.end_write(errors.COORDINATOR_NOT_AVAILABLE)
    del node.broker.share_state.write
    assert ann.acknowledge((0, 9, ACCEPT)) == errors.NONE
    node.crash()
    node.load()
    assert ShareMember(node, "bob").fetch() == []


def test_pending_records_are_not_answered_delivered_expired_or_passed(node, ann, bob):
    """KAFKA-19476: the lock's timer fires while the acknowledgement is being written."""
    node.hold_writes()
    node.produce(1)
    asked = ann.start_fetch((0, 4, ACCEPT), (5, 9, RELEASE))
    node.run(LOCK_MS - 1)
    assert (asked.answer, bob.fetch(), node.snapshot().start_offset) == (None, [], 0)
    node.run(1)
    assert [change.ranges for _, change, _ in node.held_writes[1:]] == [[(10, 10, 0, 1)]]
    node.end_write()
    assert (acquired(asked), bob.fetch(), node.snapshot().start_offset) == ([(10, 10, 1)], [(5, 9, 2)], 5)


def test_a_failed_write_gives_the_locks_back(node, ann):
    node.hold_writes()
    asked = ann.start_acknowledge((0, 9, ACCEPT))
    node.end_write(errors.NOT_COORDINATOR)
    assert only_partition(asked).error_code == errors.COORDINATOR_NOT_AVAILABLE
    asked = ann.start_acknowledge((0, 9, ACCEPT))
    node.end_write()
    assert (only_partition(asked).error_code, node.snapshot().start_offset) == (errors.NONE, 10)


def test_a_write_that_fails_after_the_lock_has_expired_keeps_no_lock_and_skips_no_limit(node, ann):
    """KAFKA-19476."""
    node.set_group(share_delivery_count_limit="2")
    node.hold_writes()
    for redelivered in ([(0, 9, 2)], []):
        ann.start_acknowledge((0, 9, ACCEPT))
        node.run(LOCK_MS)
        node.end_write(errors.COORDINATOR_NOT_AVAILABLE)
        node.end_write(errors.COORDINATOR_NOT_AVAILABLE)
        assert ann.fetch() == redelivered
    assert node.snapshot().start_offset == 10


@pytest.mark.parametrize("code", [errors.NONE, errors.COORDINATOR_NOT_AVAILABLE])
def test_a_late_write_revives_no_record_below_the_log_start(node, ann, bob, code):
    """KAFKA-19476."""
    assert ann.acknowledge((0, 0, RELEASE)) == errors.NONE
    node.hold_writes()
    ann.start_acknowledge((1, 9, RELEASE))
    node.log().delete_before(6)
    assert bob.fetch() == []
    node.end_write(code)
    node.run(LOCK_MS)
    while node.held_writes:
        node.end_write()
    assert bob.fetch() == [(6, 9, 2)]


def test_dead_letters_are_written_between_archiving_and_archived_also_by_the_next_leader(node, ann):
    letters = []

    def fake_writer():
        node.broker.dead_letters.is_enabled = lambda group_id: True
        node.broker.dead_letters.write = lambda key, *arguments: letters.append(arguments)

    node.set_group(errors_deadletterqueue_topic_name="dlq.jobs", share_delivery_count_limit="2")
    fake_writer()
    assert ann.acknowledge((0, 0, REJECT), (1, 1, RELEASE), (2, 9, ACCEPT)) == errors.NONE
    assert ann.fetch() == [(1, 1, 2)]
    node.run(LOCK_MS)
    assert node.snapshot().head_state == ARCHIVING
    node.crash()
    node.load()
    fake_writer()
    assert ShareMember(node, "bob").fetch() == []
    expected = [(0, 0, 1, DeadLetterCause.REJECTED), (1, 1, 2, DeadLetterCause.DELIVERY_LIMIT)]
    assert [letter[:4] for letter in letters] == expected * 2
    for letter in letters[2:]:
        letter[4]()
    node.run()
    assert node.snapshot().start_offset == 10


@pytest.mark.parametrize(("topic", "dropped"), [("dlq.jobs", 3), ("", 0)])
def test_letters_that_share_version_1_denies_are_counted_and_logged_once(node, ann, monkeypatch, topic, dropped):
    node.set_group(errors_deadletterqueue_topic_name=topic, share_delivery_count_limit="2")
    lines = []
    monkeypatch.setattr(node.broker, "log_event", lambda area, line: lines.append(line))
    monkeypatch.setitem(node.broker.image.features, "share.version", 1)
    assert ann.acknowledge((0, 1, REJECT), (2, 2, RELEASE), (3, 3, GAP), (4, 9, ACCEPT)) == errors.NONE
    assert ann.fetch() == [(2, 2, 2)]
    assert ann.acknowledge((2, 2, RELEASE)) == errors.NONE
    assert (node.snapshot().start_offset, node.broker.dead_letters.totals["jobs"].dropped) == (10, dropped)
    assert sum("share.version" in line for line in lines) == bool(dropped)


# Changes around the leader.


def test_a_reset_fences_the_old_window(node, ann):
    node.reset(2, 7)
    assert ann.acknowledge((0, 9, ACCEPT)) == errors.NOT_LEADER_OR_FOLLOWER
    assert ann.fetch() == [(7, 9, 1)]


@pytest.mark.parametrize("is_deleted", [False, True])
def test_a_new_session_sees_a_reset_or_a_new_group_of_the_same_name(node, ann, bob, is_deleted):
    assert ann.acknowledge((0, 9, ACCEPT), epoch=-1) == errors.NONE
    if is_deleted:
        node.state_call("delete")
    node.reset(*((1, -1) if is_deleted else (2, 0)))
    assert bob.fetch() == [(0, 9, 1)]


def test_a_partition_without_state_is_refused_at_the_deadline(node, bob):
    node.state_call("delete")
    asked = bob.start_fetch(max_wait_ms=1000)
    assert asked.answer is None
    node.run(1000)
    assert only_partition(asked).error_code == errors.UNKNOWN_SERVER_ERROR


def test_a_lost_leadership_answers_waiting_fetches_and_frees_the_memory(node, ann):
    """KAFKA-21096."""
    waiting = ann.start_fetch(max_wait_ms=5000)
    change_partition(node, leader=2, leader_epoch=4, replicas=(1, 2), isr=(1, 2))
    result = only_partition(waiting)
    assert (result.error_code, result.current_leader.leader_id) == (errors.NOT_LEADER_OR_FOLLOWER, 2)
    assert not node.broker.share_leader.partitions
    assert node.broker.replicas.get(TOPIC, 0).watchers is None


@pytest.mark.parametrize(("epochs", "code"), [(1, errors.NONE), (2, errors.UNKNOWN_TOPIC_OR_PARTITION)])
def test_locks_outlast_a_leader_epoch_only_if_no_other_node_can_have_led(node, ann, epochs, code):
    change_partition(node, leader_epoch=node.broker.replicas.get(TOPIC, 0).leader_epoch + epochs)
    assert ann.acknowledge((0, 9, ACCEPT)) == code


def test_a_lowered_share_version_ends_all_sessions(node, ann):
    waiting = ann.start_fetch(max_wait_ms=5000)
    change_image(node, features={**node.broker.image.features, "share.version": 0})
    assert acquired(waiting) == []
    assert ann.start_fetch().answer.error_code == errors.UNSUPPORTED_VERSION
    assert len(node.broker.share_leader.sessions) == len(node.broker.share_leader.partitions) == 0


@pytest.mark.slow
def test_finished_fetches_and_idle_partitions_keep_no_memory(node, ann, bob):
    """KAFKA-19389."""
    bob.start_fetch(max_wait_ms=5000, max_bytes=1, min_bytes=1)
    gc.collect()
    gc.disable()
    try:
        node.produce(1)
        for offset in range(11, 15):
            asked = bob.start_fetch((offset - 1, offset - 1, ACCEPT), max_wait_ms=5000)
            node.produce(1)
            assert acquired(asked) == [(offset, offset, 1)]
        kept = [entry for entry in gc.get_objects() if type(entry) is ShareFetching and entry.request.peer is bob.peer]
    finally:
        gc.enable()
    assert not kept
    node.run(LOCK_MS)
    node.run(IDLE_MS)
    assert node.snapshot() is None
    assert bob.fetch() == [(0, 9, 2), (14, 14, 2)]
