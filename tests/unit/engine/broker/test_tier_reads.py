"""Fetch and ListOffsets for records that are only in remote storage."""

from __future__ import annotations

from random import Random

import pytest
from support.clients.transaction_requests import RawProducer
from support.clusters.tier import (
    EARLIEST,
    EARLIEST_LOCAL,
    EARLIEST_PENDING_UPLOAD,
    LATEST,
    LATEST_TIERED,
    MAX_TIMESTAMP,
)
from support.fakes.configs import BROKER, put
from support.fakes.tier_node import BATCH_BYTES, INTERVAL_MS, TOPIC, TierNode
from support.generators.logs import batch, numbered

from logctl.tier.names import TierTask
from logctl.wire import errors
from logctl.wire.errors import WireError
from logctl.wire.messages.alter_replica_log_dirs import (
    AlterReplicaLogDir,
    AlterReplicaLogDirsRequest,
    AlterReplicaLogDirTopic,
)
from logctl.wire.messages.fetch import FetchRequest
from logctl.wire.messages.find_coordinator import FindCoordinatorRequest


@pytest.fixture
def node():
    node = TierNode()
    node.tiered()
    return node


def producers(node, count):
    """Transactional producers, each with its identity."""
    node.say(FindCoordinatorRequest(key_type=1, coordinator_keys=["any"]), 4)
    raw = [RawProducer(node.say, f"producer-{number}", TOPIC, node.now_ms) for number in range(count)]
    return [(producer, producer.init(timeout_ms=900_000).identity) for producer in raw]


def send(producer, identity, value):
    assert (producer.add(identity, 0), producer.produce(identity, 0, value)) == ("NONE", "NONE")


def test_every_offset_is_served_before_and_after_a_restart(node):
    values = node.write(10)
    assert (node.log().local_start_offset, node.store.start_offsets()) == (9, [0, 3, 6])
    assert [node.read(offset) for offset in (0, 4, 8, 9)] == [values[offset:] for offset in (0, 4, 8, 9)]
    node.restart()
    assert node.read() == values
    node.crash()
    assert node.read(max_bytes=1) == values


def test_a_fetch_stays_within_its_sizes(node):
    node.write(4)
    sizes = [len(node.fetch(0, max_bytes=limit).records) for limit in (1, 2 * BATCH_BYTES + 1, 1 << 20)]
    assert sizes == [BATCH_BYTES, 2 * BATCH_BYTES, 3 * BATCH_BYTES]


def test_a_fetch_session_gets_records_that_arrive_after_an_empty_answer(node):
    node.write(4)
    node.holds_jobs = True
    first = node.send(node.fetch_request(0, session_epoch=0), 12)
    node.run(500)
    assert not first.answer.responses[0].partitions[0].records
    node.holds_jobs = False
    second = node.say(FetchRequest(session_id=first.answer.session_id, session_epoch=1, min_bytes=1), 12)
    assert len(second.responses[0].partitions[0].records) == 3 * BATCH_BYTES


def test_a_store_that_hangs_does_not_delay_local_partitions():
    node = TierNode()
    node.tiered(2)
    node.write(4, 0), node.write(1, 1)
    node.holds_jobs = True
    remote, local = node.say(node.fetch_request(0, [0, 1], max_wait_ms=500), 12).responses[0].partitions
    assert (remote.error_code, len(remote.records), len(local.records)) == (errors.NONE, 0, BATCH_BYTES)


def test_read_committed_leaves_out_aborted_records_in_any_segment(node):
    random, everyone = Random(5), producers(node, 3)
    pending, committed = {index: [] for index in range(3)}, []
    for step, index in enumerate([*(random.randrange(3) for _ in range(45)), 0, 1, 2]):
        if pending[index] and (step >= 45 or random.random() < 0.4):
            commit = random.random() < 0.5
            assert everyone[index][0].end(everyone[index][1], commit=commit).error == "NONE"
            committed += pending[index] if commit else []
            pending[index] = []
        elif step < 45:
            pending[index].append(b"%0200d" % node.log().end_offset)
            send(*everyone[index], pending[index][-1])
    node.run(INTERVAL_MS)
    assert len(node.store.named()) > 8
    assert 0 < len(committed) < 25
    for offset, max_bytes in (0, 1), (0, 1 << 20), (17, 600):
        assert node.read(offset, max_bytes=max_bytes) == [value for value in sorted(committed) if int(value) >= offset]


def test_nothing_is_uploaded_beyond_an_open_transaction(node):
    [(producer, identity)] = producers(node, 1)
    node.write(4)
    send(producer, identity, b"open")
    node.write(9)
    assert node.store.start_offsets() == [0]
    producer.end(identity, commit=True)
    node.run(INTERVAL_MS)
    assert len(node.store.named()) == 4


@pytest.mark.parametrize("has_snapshots", [True, False])
def test_a_move_to_another_disk_keeps_a_transaction_across_the_local_start_aborted(has_snapshots):
    node = TierNode(log_dirs="/data/a,/data/b")
    node.tiered(local_retention_bytes="-2")
    [(producer, identity)] = producers(node, 1)
    send(producer, identity, b"aborted")
    values = node.write(7)
    producer.end(identity, commit=False)
    if not has_snapshots:  # they are written without a flush, and not at all on a full disk
        node.log().snapshots.remove(list(node.log().snapshots.offsets))
    node.configure(local_retention_bytes="1")
    target = "/data/b" if node.log().path.startswith("/data/a") else "/data/a"
    node.say(AlterReplicaLogDirsRequest([AlterReplicaLogDir(target, [AlterReplicaLogDirTopic(TOPIC, [0])])]), 2)
    node.run(1000)
    assert (node.log().path, node.log().local_start_offset) == (f"{target}/{TOPIC}-0", 7)
    assert node.read() == values
    node.crash()
    assert node.read() == values


def test_a_retry_is_recognised_when_the_batch_is_only_remote(node):
    node.append(numbered(7, 0, timestamp=node.now_ms))
    node.write(7)
    node.crash()
    assert node.append(numbered(7, 0, timestamp=node.now_ms)).base_offset == 0


def test_the_special_offsets(node):
    questions = EARLIEST, EARLIEST_LOCAL, LATEST_TIERED, EARLIEST_PENDING_UPLOAD, LATEST
    assert [node.listed(question).offset for question in questions] == [0, 0, -1, 0, 0]
    node.configure(local_retention_bytes=str(4 * BATCH_BYTES))
    node.write(11)
    assert [node.listed(question).offset for question in questions] == [0, 6, 8, 9, 11]
    assert {node.listed(question).leader_epoch for question in questions} == {0}


def test_a_search_by_time_finds_the_first_record_of_that_time_or_later(node):
    times = [node.now_ms + age for age in (5, 1, 9, 2, 3, 4, 30, 12, 30, 8, 20, 6, 7, 25)]
    node.write(len(times), timestamps=times)
    for wanted in range(min(times) - 1, max(times) + 2):
        found = node.listed(wanted)
        expected = next(((offset, time) for offset, time in enumerate(times) if time >= wanted), (-1, -1))
        assert (found.offset, found.timestamp) == expected
    assert node.listed(MAX_TIMESTAMP).offset == 6
    node.write(1)
    assert node.listed(MAX_TIMESTAMP).offset == node.listed(max(times) + 1).offset == 14


def test_the_largest_timestamp_of_a_trimmed_segment_is_found_as_in_a_local_one(node):
    node.write(11, timestamps=[node.now_ms + age for age in (30, 1, 9, 2, 20, 4, 3, 2, 3, 8, 2)])
    node.log().delete_before(1)
    assert node.listed(MAX_TIMESTAMP).timestamp == node.listed(0).timestamp + 29


def test_a_search_in_a_store_that_hangs_times_out(node):
    node.write(4)
    node.holds_jobs = True
    asked = node.send(node.offset_request(0, timeout_ms=700), 11)
    node.run(699)
    assert asked.answer is None
    node.run(1)
    assert asked.answer.topics[0].partitions[0].error_code == errors.REQUEST_TIMED_OUT


def test_a_store_that_is_away_gives_an_error_that_clients_retry(node):
    values = node.write(7)
    node.store.is_away = True
    assert node.fetch(0).error_code == node.listed(0).error_code == errors.KAFKA_STORAGE_ERROR
    assert node.read(6) == values[6:]
    assert [failure.task for failure in node.state().failures] == [TierTask.READ]
    node.store.is_away = False
    node.run(1000)
    assert (node.read(), node.state().failures) == (values, [])


DAMAGES = {
    "missing batches": (".log", None),
    "missing manifest": (".rsm-manifest", None),
    "a changed byte": (".log", lambda data: data[:400] + b"x" + data[401:]),
    "cut batches": (".log", lambda data: data[:-1]),
    "a cut manifest": (".rsm-manifest", lambda data: data[:-1]),
}


@pytest.mark.parametrize("damage", DAMAGES)
def test_a_damaged_object_is_reported_until_it_is_repaired(node, damage):
    values, (suffix, change) = node.write(10), DAMAGES[damage]
    content = node.store.content.pop(key := node.store.named(suffix)[1])
    if change:
        node.store.content[key] = change(content)
    with pytest.raises(WireError) as raised:
        node.read()
    assert raised.value.code == errors.CORRUPT_MESSAGE
    assert node.read(6) == values[6:]
    node.run(4 * INTERVAL_MS)
    [failure] = node.state().failures
    assert key in failure.message
    node.store.content[key] = content
    assert (node.read(), node.state().failures) == (values, [])


def test_many_partitions_are_read_within_a_small_cache():
    node = TierNode()
    node.tiered(6)
    for partition in range(6):
        node.write(7, partition)
    put(node, BROKER, "", remote_log_fetch_cache_bytes="2000")
    unread, largest = set(range(6)), 0
    for _ in range(6):
        answers = node.say(node.fetch_request(0, unread), 12).responses[0].partitions if unread else []
        unread -= {answer.partition_index for answer in answers if answer.records}
        largest = max(largest, node.broker.tier.remote_reader.blocks.size_bytes)
    assert (unread, largest <= 2000) == (set(), True)
    node.run(2 * INTERVAL_MS)
    assert node.broker.tier.remote_reader.blocks.size_bytes == node.broker.tier.remote_reader.layouts.size_bytes == 0


def test_a_consumer_costs_one_read_of_each_object(node):
    node.write(19)
    node.store.reads.clear()
    node.read(max_bytes=1)
    assert sorted(key for key, _ in node.store.reads if key.endswith(".log")) == node.store.named()


def test_a_node_without_a_store_keeps_the_log_and_says_why(node):
    node.write(4)
    node.remote_storage = None
    node.restart()
    assert (node.fetch(0).error_code, node.listed(EARLIEST).offset) == (errors.KAFKA_STORAGE_ERROR, 0)
    assert node.append(batch()).base_offset == 4
    assert [failure.task for failure in node.described().failures] == [TierTask.SETTINGS]
