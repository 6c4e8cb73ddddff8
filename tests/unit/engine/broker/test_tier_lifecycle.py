"""Uploads, the two retentions, and the deletion of remote segments, on one node."""

from __future__ import annotations

import errno

import pytest
from support.fakes import topics
from support.fakes.tier_node import BATCH_BYTES, INTERVAL_MS, TOPIC, TierNode
from support.generators.logs import batch

from logctl.engine.broker.request import Peer
from logctl.engine.broker.tiering import metadata_reader, remote_log
from logctl.engine.config.authorizer_settings import STANDARD
from logctl.engine.log.remote_part import MARK
from logctl.engine.log.segment_export import SegmentExport
from logctl.tier.events import SegmentState
from logctl.tier.names import METADATA_TOPIC, TierTask
from logctl.tier.objects import LOG, key_of
from logctl.wire import errors
from logctl.wire.messages.create_acls import AclCreation, CreateAclsRequest
from logctl.wire.messages.delete_records import DeleteRecordsPartition, DeleteRecordsRequest, DeleteRecordsTopic
from logctl.wire.records import NewRecord, build_batch

pytestmark = pytest.mark.slow

HOUR_MS = 3_600_000


@pytest.fixture
def node():
    return TierNode()


def trim(node, offset, topic=TOPIC):
    request = DeleteRecordsRequest([DeleteRecordsTopic(topic, [DeleteRecordsPartition(0, offset)])], 1000)
    return node.say(request, 2).topics[0].partitions[0].error_code


def starts(node):
    """Of the log, of its local part, and of its remote segments."""
    return node.log().start_offset, node.log().local_start_offset, node.store.start_offsets()


def test_without_a_local_retention_segments_are_uploaded_and_kept(node):
    node.tiered(local_retention_bytes="-2")
    node.write(7)
    assert starts(node) == (0, 0, [0, 3])
    state = node.state()
    assert (state.tiered_end_offset, state.remote_bytes, state.remote_only_bytes) == (6, 6 * BATCH_BYTES, 0)


def test_an_old_active_segment_is_closed_uploaded_and_removed(node):
    node.tiered(local_retention_bytes="-2", local_retention_ms=str(HOUR_MS))
    values = node.write(4)
    assert starts(node) == (0, 0, [0])
    node.run(HOUR_MS)
    assert starts(node) == (0, 4, [0, 3])
    node.crash()
    node.run(HOUR_MS)
    assert (starts(node), node.read()) == ((0, 4, [0, 3]), values)


def test_retention_bytes_counts_each_record_once(node):
    node.tiered(retention_bytes=str(9 * BATCH_BYTES), local_retention_bytes=str(4 * BATCH_BYTES))
    values = node.write(16)
    assert starts(node) == (6, 12, [6, 9, 12])
    assert (node.fetch(5).error_code, node.read(6)) == (errors.OFFSET_OUT_OF_RANGE, values[6:])
    node.crash()
    assert node.log().start_offset == 6


def test_retention_ms_removes_the_remote_part_and_then_the_local_part(node):
    node.tiered(retention_ms=str(2 * HOUR_MS))
    node.write(3)
    node.run(HOUR_MS)
    node.write(4)
    node.run(HOUR_MS)
    assert starts(node) == (3, 6, [3])
    node.run(HOUR_MS), node.run(INTERVAL_MS), node.run(INTERVAL_MS)
    assert (starts(node), node.store.content) == ((7, 7, []), {})


def test_deleted_records_leave_the_store_with_their_whole_segments(node):
    node.tiered()
    values = node.write(10)
    assert trim(node, 4) == errors.NONE
    node.run(INTERVAL_MS)
    node.crash()
    assert (starts(node), node.listed(0).offset, node.read(4)) == ((4, 9, [3, 6]), 4, values[4:])


def test_a_segment_waits_for_the_copy_lag_in_time(node):
    node.tiered(local_retention_bytes="-2", remote_copy_lag_ms=str(HOUR_MS))
    node.write(4)
    assert (node.store.start_offsets(), node.state().backlog_segments) == ([], 1)
    node.run(HOUR_MS)
    assert node.store.start_offsets() == [0]


def test_a_segment_waits_for_the_copy_lag_in_bytes(node):
    node.tiered(local_retention_bytes="-2", remote_copy_lag_ms="-1", remote_copy_lag_bytes=str(5 * BATCH_BYTES))
    node.write(10)
    assert node.store.start_offsets() == [0]


def test_with_copying_disabled_the_remote_part_stays_readable(node):
    node.tiered()
    values = node.write(7)
    node.configure(remote_log_copy_disable="true", local_retention_bytes="-2")
    values += node.write(6)
    assert (starts(node), node.read()) == ((0, 6, [0, 3]), values)
    node.configure(remote_log_copy_disable="false", local_retention_bytes="1")
    assert starts(node) == (0, 12, [0, 3, 6, 9])


def test_disabling_deletes_the_remote_part_and_enabling_begins_anew(node):
    node.tiered(local_retention_bytes=str(4 * BATCH_BYTES))
    values = node.write(10)
    node.configure(remote_storage_enable="false", remote_log_delete_on_disable="true")
    assert (starts(node), node.store.content) == ((6, 6, []), {})
    node.configure(remote_storage_enable="true", local_retention_bytes="1")
    node.crash()
    node.run()
    assert (starts(node), node.read(6), node.state().failures) == ((6, 9, [6]), values[6:], [])


def test_the_objects_of_a_deleted_topic_go_after_a_restart_and_an_outage(node):
    node.tiered()
    node.write(7)
    node.store.is_away = True
    topics.delete(node, TOPIC)
    node.run()
    described = node.described()
    assert (described.pending_deletions, [one.task for one in described.failures]) == (2, [TierTask.DELETION])
    node.store.is_away = False
    node.crash()
    node.tiered()
    values = node.write(4)
    assert (len(node.store.content), node.read(), node.described().pending_deletions) == (3, values, 0)


def test_a_topic_that_is_deleted_during_an_upload_leaves_nothing(node):
    node.tiered()
    node.holds_jobs = True
    node.write(4)
    node.jobs.run_next()
    node.run()
    report = node.jobs.popleft().run(lambda size_bytes: None)
    assert len(node.store.content) == 3
    topics.delete(node, TOPIC)
    report()
    node.holds_jobs = False
    node.run(INTERVAL_MS), node.run(INTERVAL_MS)
    tier = node.broker.tier
    assert (node.store.content, tier.partitions) == ({}, {})
    assert not any(home.catalogue for home in tier.reader.partitions)


def test_objects_that_arrive_after_their_deletion_are_deleted_once_the_store_is_back(node):
    node.tiered()
    node.holds_jobs = True
    node.write(4)
    node.jobs.run_next()
    node.run()
    put = node.jobs.popleft()
    node.holds_jobs = False
    topics.delete(node, TOPIC)
    node.run(INTERVAL_MS), node.run(INTERVAL_MS)
    report = put.run(lambda size_bytes: None)
    node.store.is_away = True
    report()
    node.run(INTERVAL_MS)
    assert len(node.store.content) == 3
    node.store.is_away = False
    node.run(INTERVAL_MS)
    assert node.store.content == {}


def test_an_upload_that_another_leader_has_deleted_meanwhile_leaves_nothing(node):
    node.tiered()
    node.holds_jobs = True
    node.write(4)
    node.jobs.run_next()
    node.run()
    tier = node.broker.tier
    [segment] = tier.partition_of(node.broker.replicas.get(TOPIC, 0)).refresh().copying.values()
    report = node.jobs.popleft().run(lambda size_bytes: None)
    for state in (SegmentState.DELETE_STARTED, SegmentState.DELETE_FINISHED):
        tier.writer.publish([segment], state)
    report()
    node.holds_jobs = False
    node.run(INTERVAL_MS)
    assert len(node.store.content) == 3
    assert key_of(segment, LOG) not in node.store.content


def test_while_the_store_is_away_segments_stay_and_one_error_is_logged(node):
    node.tiered()
    node.store.is_away = True
    values = node.write(7)
    node.run(HOUR_MS)
    state = node.state()
    assert (starts(node), state.backlog_segments, state.failures[0].task) == ((0, 0, []), 2, TierTask.UPLOAD)
    node.store.is_away = False
    node.run(INTERVAL_MS)
    assert (starts(node), node.read()) == ((0, 6, [0, 3]), values)
    assert node.said("tier") == [
        "Uploading events-0 failed: file:///bucket does not answer",
        "Uploading events-0 works again",
    ]


@pytest.mark.parametrize("jobs", range(1, 4))
def test_a_crash_during_an_upload_leaves_one_copy(node, jobs):
    node.tiered()
    node.holds_jobs = True
    values = node.write(4)
    for _ in range(jobs - 1):
        node.jobs.run_next()
        node.run()
    node.jobs.popleft().run(lambda size_bytes: None)
    node.crash()
    node.holds_jobs = False
    node.run(INTERVAL_MS), node.run(INTERVAL_MS)
    assert (starts(node), len(node.store.content), node.read()) == ((0, 3, [0]), 3, values)


def test_a_full_disk_is_one_error_of_the_local_retention(node):
    node.tiered(local_retention_bytes="-2")
    node.write(4)
    for _ in range(20):
        node._disk.fail("write", errno.ENOSPC, path_part=MARK)
    node.configure(local_retention_bytes="1")
    node.run(INTERVAL_MS)
    assert [failure.task for failure in node.state().failures] == [TierTask.LOCAL_RETENTION]
    node._disk.heal()
    node.run(INTERVAL_MS)
    assert (node.log().local_start_offset, node.state().failures, len(node.said("tier"))) == (3, [], 2)


def test_lost_metadata_is_an_error_until_the_records_are_given_up(node):
    node.tiered()
    values = node.write(7)
    node.parts.close()
    for partition in range(2):
        folder = f"{node.log_dir}/{METADATA_TOPIC}-{partition}"
        for name in [name for name in node._disk.listdir(folder) if name.startswith("0")]:
            node._disk.remove(f"{folder}/{name}")
    node.crash()
    values += node.write(3)
    node.run(INTERVAL_MS)
    assert node.fetch(0).error_code == node.listed(0).error_code == errors.CORRUPT_MESSAGE
    assert "offsets 0 to 5" in node.state().failures[0].message
    assert (starts(node), node.read(6)) == ((0, 9, [0, 3, 6]), values[6:])
    trim(node, 6)
    assert node.state().failures == []


def test_metadata_and_remote_logs_are_loaded_in_portions(node, monkeypatch):
    node.tiered(4)
    values = [node.write(10, partition) for partition in range(4)]
    monkeypatch.setattr(metadata_reader, "_PORTION_BYTES", 200)
    monkeypatch.setattr(remote_log, "_PORTION", 1)
    node.restart()
    assert [node.read(0, partition) for partition in range(4)] == values
    assert len(node.store.named()) == 12


def test_a_damaged_local_segment_is_not_uploaded(node):
    node.tiered()
    node.store.is_away = True
    node.write(7)
    node.log().segments[1].file().pwritev([b"x"], 100)
    node.store.is_away = False
    node.run(INTERVAL_MS)
    assert starts(node) == (0, 3, [0])
    assert "checksum" in node.state().failures[0].message


def begin_put(node):
    """Close two segments. Returns the held jobs: the put of the first segment, and the inspection of the second."""
    node.tiered()
    node.holds_jobs = True
    node.write(7)
    node.jobs.run_next()
    node.run()
    put, inspection = node.jobs
    node.jobs.clear()
    node.holds_jobs = False
    return put, inspection


def end_jobs(node, *jobs):
    for job in jobs:
        node.jobs.append(job)
        node.run()


@pytest.mark.parametrize("order", [1, -1])
def test_the_following_segment_is_inspected_during_a_put_and_only_then(node, monkeypatch, order):
    jobs = begin_put(node)
    monkeypatch.delattr(SegmentExport, "inspect")
    end_jobs(node, *jobs[::order])
    assert (starts(node), node.state().failures, len(node.read())) == ((0, 6, [0, 3]), [], 7)


@pytest.mark.parametrize("order", [1, -1])
def test_damage_of_the_following_segment_is_reported_in_its_turn(node, order):
    jobs = begin_put(node)
    node.log().segments[1].file().pwritev([b"x"], 100)
    first, second = jobs[::order]
    end_jobs(node, first)
    assert node.state().failures == []
    end_jobs(node, second)
    assert starts(node) == (0, 3, [0])
    assert "checksum" in node.state().failures[0].message


def test_the_following_segment_is_inspected_again_after_an_outage_of_the_store(node):
    put, inspection = begin_put(node)
    node.store.is_away = True
    end_jobs(node, inspection, put)
    node.log().segments[1].file().pwritev([b"x"], 100)
    node.store.is_away = False
    node.run(INTERVAL_MS)
    assert starts(node) == (0, 3, [0])


def test_a_crash_during_a_put_leaves_nothing_of_the_following_segment(node):
    end_jobs(node, begin_put(node)[1])
    node.crash()
    node.run(INTERVAL_MS)
    assert (starts(node), len(node.read())) == ((0, 6, [0, 3]), 7)


def test_a_foreign_record_in_the_metadata_topic_is_skipped(node):
    node.tiered()
    for partition in range(2):
        assert node.append(batch(2), partition, METADATA_TOPIC).error_code == errors.NONE
    values = node.write(4)
    assert (node.read(), node.log().local_start_offset, len(node.said("tier"))) == (values, 3, 2)
    assert trim(node, 1, METADATA_TOPIC) == errors.INVALID_TOPIC_EXCEPTION


def test_rights_on_all_topics_neither_write_metadata_nor_show_the_store():
    node = TierNode(authorizer_class_name=STANDARD, super_users="User:ANONYMOUS")
    node.tiered()
    node.store.is_away = True
    node.write(4)
    admin, ann = node.peer, Peer(2, "127.0.0.1", 2, principal="User:ann")
    node.peer = ann
    assert node.described().topics == []
    node.peer = admin
    node.say(CreateAclsRequest([AclCreation(2, "*", 3, "User:ann", "*", 2, 3)]), 3)
    assert "bucket" in node.state().failures[0].message
    node.peer = ann
    assert node.append(batch(), 0, METADATA_TOPIC).error_code == errors.TOPIC_AUTHORIZATION_FAILED
    assert node.state().failures
    assert "bucket" not in repr(node.described())


@pytest.mark.parametrize("limit", ["message_max_bytes", "log_message_timestamp_before_max_ms"])
def test_the_brokers_limits_for_records_do_not_apply_to_the_metadata_topic(limit):
    node = TierNode(**{limit: "20"})
    node.tiered(max_message_bytes="1000", message_timestamp_before_max_ms="1000000")
    node.write(7)
    assert node.log().local_start_offset == 6
    old = build_batch([NewRecord(None, b"x", (), node.now_ms - 1000)])
    assert node.append(old, 0, METADATA_TOPIC).error_code == errors.NONE
