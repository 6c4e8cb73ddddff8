"""Objects are repaired from local segments, and a log that lacks remote segments continues behind them."""

from __future__ import annotations

import json

import pytest
from support.clients.transaction_requests import RawProducer
from support.fakes import topics
from support.fakes.tier_node import BATCH_BYTES, INTERVAL_MS, TOPIC, TierNode
from support.generators.logs import numbered

from logctl.engine.broker.partitions.damaged_replicas import DamagedReplica
from logctl.engine.broker.tiering import metadata_reader
from logctl.engine.broker.tiering.continuation import LogContinuation
from logctl.engine.log.log import REPLICATION
from logctl.engine.log.scrub import Suspicion
from logctl.tier.names import TierTask
from logctl.tier.objects import INDEXES, LOG, MANIFEST
from logctl.wire import errors
from logctl.wire.messages.find_coordinator import FindCoordinatorRequest
from logctl.wire.messages.repair_remote_segment import RepairRemoteSegmentRequest
from logctl.wire.records import NewRecord, build_batch

pytestmark = pytest.mark.slow

HOUR_MS = 3_600_000
HARMS = {
    "lost": lambda content: None,
    "shortened": lambda content: content[:-1],
    "changed at the start": lambda content: flipped(content, 7),  # no checksum covers the base offset of a batch
    "changed at the end": lambda content: flipped(content, len(content) - 2),
}


@pytest.fixture
def node():
    """Uploaded segments stay local."""
    node = TierNode()
    node.tiered(local_retention_bytes="-2")
    return node


def flipped(content, position):
    return content[:position] + bytes([content[position] ^ 1]) + content[position + 1 :]


def harm(node, key, how):
    if (content := HARMS[how](node.store.content.pop(key))) is not None:
        node.store.content[key] = content


def failing(node):
    return [failure.task for failure in node.state().failures]


def record(node, value):
    return build_batch([NewRecord(None, value, (), node.now_ms)])


def transaction(node, value):
    """Opens one. Returns the function that ends it."""
    node.say(FindCoordinatorRequest(key_type=1, coordinator_keys=["any"]), 4)
    producer = RawProducer(node.say, "producer", TOPIC, node.now_ms)
    identity = producer.init(timeout_ms=900_000).identity
    assert (producer.add(identity, 0), producer.produce(identity, 0, value)) == ("NONE", "NONE")
    return lambda *, commit: producer.end(identity, commit=commit)


def segments(node):
    return node.broker.tier.partition_of(node.broker.replicas.get(TOPIC, 0)).refresh().finished


def repair(node, number):
    request = RepairRemoteSegmentRequest(TOPIC, 0, segments(node)[number].segment_id, node.now_ms)
    assert node.say(request, 0).is_running
    return node.say(request, 0).error_code


def lose(node, *names):
    """Stop the node, remove files of the log or else its folder, and start the node."""
    path = node.log().path
    node.parts.close()
    for name in names:
        node._disk.remove(f"{path}/{name}")
    if not names:
        node._disk.lose(path)
    node.crash()


def as_of_an_earlier_release(node):
    for key in node.store.named(MANIFEST):
        manifest = json.loads(node.store.content[key])
        del manifest["remoteLogSegmentMetadata"]["indexesCrc32c"]
        node.store.content[key] = json.dumps(manifest).encode()


# -- objects -----------------------------------------------------------------------------------------------------------


@pytest.mark.parametrize("how", HARMS)
@pytest.mark.parametrize("suffix", [LOG, INDEXES, MANIFEST])
def test_an_object_is_uploaded_again_before_its_local_segment_is_removed(node, suffix, how):
    values = node.write(2)
    end = transaction(node, b"aborted")
    values += node.write(3)
    end(commit=False)
    values += node.write(5)
    sound = dict(node.store.content)
    harm(node, node.store.named(suffix)[1], how)
    node.configure(local_retention_bytes="1")
    assert node.store.content == sound
    assert (node.log().local_start_offset, node.read(), failing(node)) == (segments(node)[-1].end_offset, values, [])


def test_a_changed_transaction_index_without_a_checksum_is_uploaded_again(node):
    transaction(node, b"aborted")(commit=False)
    values = node.write(7)
    as_of_an_earlier_release(node)
    key, sound = node.store.named(INDEXES)[0], dict(node.store.content)
    node.store.content[key] = flipped(sound[key], len(sound[key]) - 25)  # the producer id
    node.configure(local_retention_bytes="1")
    assert (node.log().local_start_offset > 0, node.read()) == (True, values)
    assert {name for name in sound if node.store.content[name] != sound[name]} == {node.store.named(MANIFEST)[0]}


def test_indexes_are_not_built_without_the_producers_before_the_local_log(node):
    end = transaction(node, b"aborted")
    node.write(7)
    end(commit=False)
    node.write(3)
    node.configure(local_retention_bytes=str(6 * BATCH_BYTES))
    number = [one.has_aborted for one in segments(node)].index(True)
    assert 0 < node.log().local_start_offset <= segments(node)[number].start_offset
    node.log().snapshots.remove(list(node.log().snapshots.offsets))
    harm(node, node.store.named(INDEXES)[number], "lost")
    assert repair(node, number) == errors.KAFKA_STORAGE_ERROR


def test_a_damaged_local_segment_replaces_no_object(node):
    values = node.write(7)
    sound = dict(node.store.content)
    node.log().segments[0].file().pwritev([b"x"], 100)
    assert repair(node, 0) == errors.NONE
    node.configure(local_retention_bytes="1")
    assert (node.store.content, node.log().local_start_offset, node.read()) == (sound, 6, values)


def suspect(node, *place):
    """Report a place as the scrub does. Returns the offsets of the damage that remains."""
    damages = node.broker.replicas.damages
    damages.found(DamagedReplica(node.broker.replicas.get(TOPIC, 0), Suspicion(*place)))
    assert damages.reports()
    node.run()
    return [report.offset for report in damages.reports()]


@pytest.mark.parametrize("is_stopped", [False, True])
@pytest.mark.parametrize("how", ["changed", "removed while running", "removed while stopped"])
def test_the_store_serves_the_records_of_a_damaged_local_segment(node, how, is_stopped):
    values, place = node.write(10), (3, 0)
    node.configure(remote_log_copy_disable=str(is_stopped).lower())
    segment = node.log().segments[1]
    if how == "changed":
        segment.file().pwritev([b"x"], 100)
    elif how == "removed while running":
        segment.release()
        node._disk.remove(segment.path(".log"))
    else:
        lose(node, f"{3:020d}.log")
        place = 0, 3 * BATCH_BYTES, 3
    assert suspect(node, *place) == []
    assert (node.log().local_start_offset, node.read(), failing(node)) == (6, values, [])


def test_damage_stays_reported_if_its_object_is_lost_too(node):
    node.write(10)
    harm(node, node.store.named()[0], "lost")
    node.log().segments[0].file().pwritev([b"x"], 100)
    assert (suspect(node, 0, 0), failing(node)) == ([0], [TierTask.LOCAL_RETENTION])


def test_a_gap_that_was_uploaded_stays_reported(node):
    node.configure(remote_log_copy_disable="true")
    node.write(10)
    lose(node, f"{3:020d}.log")
    node.configure(remote_log_copy_disable="false")
    assert (node.store.start_offsets(), suspect(node, 0, 3 * BATCH_BYTES, 3)) == ([0, 6], [3])


@pytest.mark.parametrize("position", [7, 15, 100], ids=["base offset", "leader epoch", "record"])
def test_two_damaged_copies_are_both_kept(node, position):
    node.write(7)
    harm(node, node.store.named()[0], "changed at the end")
    damaged = dict(node.store.content)
    node.log().segments[0].file().pwritev([b"\1"], position)
    node.configure(local_retention_bytes="1")
    assert (node.log().local_start_offset, failing(node)) == (0, [TierTask.LOCAL_RETENTION])
    assert (repair(node, 0), node.store.content) == (errors.KAFKA_STORAGE_ERROR, damaged)


def test_a_segment_stays_until_its_repair_was_read_back(node, monkeypatch):
    node.write(4)
    harm(node, node.store.named()[0], "lost")
    with monkeypatch.context() as patch:
        patch.setattr(node.store, "put", lambda key, parts, size_bytes: None)
        node.configure(local_retention_bytes="1")
        assert (node.log().local_start_offset, failing(node)) == (0, [TierTask.LOCAL_RETENTION])
    node.run(INTERVAL_MS)
    assert (node.log().local_start_offset, failing(node)) == (3, [])


def test_a_requested_repair_takes_batches_from_segments_with_other_boundaries(node):
    node.write(7)
    sound, log = dict(node.store.content), node.log()
    batches = b"".join(one.file().pread(one.size, 0) for one in log.segments)
    log.truncation.truncate_fully_at(0, node.now_ms)
    for number in range(7):
        batch = bytearray(batches[number * BATCH_BYTES :][:BATCH_BYTES])
        log.appender.stage(memoryview(batch), 0, node.now_ms, REPLICATION)
        log.appender.write()
        if number % 2:
            log.appender.roll(node.now_ms)
    assert [one.base for one in log.segments] == [0, 2, 4, 6]
    node.store.content.clear()
    for number in (0, 1):
        node.now_ms += 1
        assert repair(node, number) == errors.NONE
    assert node.store.content == sound


@pytest.mark.parametrize("keeps_segments", [False, True])
def test_a_store_without_the_clusters_object_is_used_only_if_it_has_the_segments(node, keeps_segments):
    node.write(4)
    saved = dict(node.store.content)
    node.store.identities.clear()
    node.store.content = dict(saved) if keeps_segments else {}
    node.write(3)
    node.run(INTERVAL_MS)
    assert (repair(node, 0) == errors.NONE) == keeps_segments
    assert (len(node.store.identities), len(node.store.named())) == ((1, 2) if keeps_segments else (0, 0))


def test_a_repair_that_ends_after_the_deletion_of_its_topic_leaves_nothing(node):
    node.write(4)
    node.holds_jobs = True
    node.say(RepairRemoteSegmentRequest(TOPIC, 0, segments(node)[0].segment_id, 1), 0)
    late, node.holds_jobs = node.jobs.popleft(), False
    topics.delete(node, TOPIC)
    node.run(INTERVAL_MS), node.run(INTERVAL_MS)
    late.run(lambda size_bytes: None)()
    assert len(node.store.content) == 3
    node.run(INTERVAL_MS)
    assert node.store.content == {}


# -- logs --------------------------------------------------------------------------------------------------------------


def test_a_log_without_its_folder_continues_behind_its_remote_segments(node):
    values = node.write(7)[:6]
    lose(node)
    node.run()
    values += node.write(7)
    node.configure(local_retention_bytes="1")
    assert (node.store.start_offsets(), node.read(), failing(node)) == ([0, 3, 6, 9], values, [])
    node.crash()
    node.run()
    assert node.read() == values


def test_an_idempotent_producer_goes_on_after_the_loss_of_its_latest_batches(node):
    node.append(numbered(7, 0, timestamp=node.now_ms))
    node.write(7)
    lose(node)
    assert node.append(numbered(7, 50, timestamp=node.now_ms)).base_offset == segments(node)[-1].end_offset


def test_nothing_is_served_before_the_comparison(node, monkeypatch):
    node.write(7)
    with monkeypatch.context() as patch:
        patch.setattr(metadata_reader.MetadataReader, "_read_own", lambda self, home, budget_bytes: 0)
        lose(node)
        codes = [node.append(record(node, b"early")).error_code, node.fetch(6).error_code, node.listed(-1).error_code]
    node.store.is_away = True
    node.broker.tier.reader.due_ms = 0
    node.run(INTERVAL_MS)
    codes.append(node.append(record(node, b"early")).error_code)
    assert (set(codes), failing(node)) == ({errors.NOT_LEADER_OR_FOLLOWER}, [TierTask.CONTINUATION])
    node.store.is_away = False
    node.run(INTERVAL_MS), node.run(1)
    assert (node.append(record(node, b"next")).base_offset, failing(node)) == (6, [])


def test_a_whole_log_is_served_after_a_restart_while_the_store_is_away(node):
    node.write(7)
    node.store.is_away = True
    node.restart()
    node.run()
    assert node.append(record(node, b"next")).base_offset == 7


def test_a_topic_that_is_created_again_begins_at_0(node):
    node.write(7)
    node.store.is_away = True
    topics.delete(node, TOPIC)
    node.tiered()
    node.restart()
    node.run()
    assert node.append(record(node, b"first")).base_offset == 0


def test_the_rest_of_a_shortened_log_is_set_aside(node):
    values = node.write(10)[:9]
    first = node.store.content[node.store.named()[0]]
    lose(node, *(f"{base:020d}.log" for base in (3, 6, 9)))
    node.run(1)
    [stray] = [name for name in node._disk.listdir(str(node.log_dir)) if name.endswith("-stray")]
    assert node._disk.read_file(f"{node.log_dir}/{stray}/{0:020d}.log") == first
    assert (node.log().end_offset, node.read()) == (9, values)


def test_a_complete_upload_without_its_event_counts(node):
    node.holds_jobs = True
    values = node.write(4)[:3]
    node.jobs.run_next()
    node.run()
    node.jobs.popleft().run(lambda size_bytes: None)
    node.holds_jobs = False
    lose(node)
    node.run()
    assert (node.log().end_offset, node.read()) == (3, values)


@pytest.mark.parametrize("has_indexes", [True, False])
def test_a_transaction_whose_marker_is_lost_is_aborted(node, has_indexes):
    values = node.write(4)
    end = transaction(node, b"undecided")
    values += node.write(3)
    end(commit=False)
    node.run(INTERVAL_MS)
    stored_end = segments(node)[-1].end_offset
    assert 4 < stored_end < node.log().end_offset
    if not has_indexes:
        harm(node, node.store.named(INDEXES)[-1], "lost")
    lose(node)
    node.run()
    values = [value for value in values if int(value) < stored_end] + node.write(2)
    assert node.read() == values


def test_a_log_that_has_taken_other_records_keeps_them_and_the_objects(node, monkeypatch):
    """Earlier releases began such a log at 0."""
    node.write(10)
    stored, values = dict(node.store.content), [b"%0200d" % -number for number in range(1, 8)]
    with monkeypatch.context() as patch:
        patch.setattr(LogContinuation, "begin", lambda self, **known: None)
        lose(node)
        for value in values:
            node.append(record(node, value))
    node.restart()
    node.run()
    node.configure(local_retention_bytes="1")
    assert (node.read(), node.store.content) == (values, stored)
    assert failing(node) == [TierTask.LOCAL_RETENTION, TierTask.CONTINUATION]
    values += node.write(6)
    assert (node.store.content, TierTask.UPLOAD in failing(node)) == (stored, True)
    harm(node, node.store.named()[0], "lost")
    assert repair(node, 0) == errors.KAFKA_STORAGE_ERROR

    node.configure(remote_storage_enable="false", remote_log_delete_on_disable="true")
    node.configure(remote_storage_enable="true")
    node.run(INTERVAL_MS)
    assert (node.log().local_start_offset, node.read(), failing(node)) == (12, values, [])


# -- what is not uploaded ----------------------------------------------------------------------------------------------


def test_a_segment_with_a_future_timestamp_leaves_the_disk_by_the_time_of_its_file(node):
    node.configure(local_retention_ms="60000")
    node._disk.now_ms = node.now_ms
    values = node.write(4, timestamps=[node.now_ms + ahead_ms for ahead_ms in (0, HOUR_MS - 1, 0, HOUR_MS - 1)])
    assert node.log().local_start_offset == 0
    node.run(2 * INTERVAL_MS)
    assert (node.log().local_start_offset, node.read()) == (4, values)


def test_the_state_has_the_size_and_age_of_the_active_segment(node):
    node.write(3)
    since_ms = node.now_ms
    node.write(2)
    state = node.state()
    assert (state.backlog_bytes, state.local_only_bytes) == (0, node.log().segments[-1].size)
    assert state.local_only_since_ms == since_ms


def test_a_segment_that_was_trimmed_before_its_upload_is_repaired_and_leaves_the_disk(node):
    values = node.write(2)
    node.log().delete_before(1)
    values += node.write(8)
    harm(node, node.store.named(LOG)[0], "lost")
    node.configure(local_retention_bytes="1")
    assert (node.log().local_start_offset, failing(node)) == (segments(node)[-1].end_offset, [])
    assert node.read(1) == values[1:]
