"""A replica that was not read never counts as compacted, or as free of a key."""

from types import SimpleNamespace
from unittest.mock import Mock

import pytest
from support.fakes.fixed_results import fix_results, offline_session

from logctl.admin.compaction import compaction, erase_key, erasure, key_search, superseded
from logctl.admin.compaction.compaction import CompactedReplica
from logctl.admin.compaction.key_search import KeyRecords, KeySearchResult
from logctl.admin.compaction.replicas import DOWN, OUT_OF_SYNC, AssignedReplica
from logctl.admin.records import record_view, schemas, single_write
from logctl.client.consuming import replica_reader
from logctl.client.deadline import Deadline
from logctl.client.positions import Range
from logctl.common.errors import AccessDenied, OperationFailed, Unreachable, UsageError
from logctl.security.secrets import Secret

ONE, TWO, THREE = (AssignedReplica("t", 0, broker) for broker in (1, 2, 3))


def batches(*keys):
    return [(None, [SimpleNamespace(offset=offset, key=key, value=b"")], False) for offset, key in enumerate(keys)]


@pytest.mark.parametrize(
    ("keys", "span", "found"),
    [
        ("ab", (0, 2), {}),
        ("aba", (0, 3), {TWO: True}),
        ("aba", (1, 3), {}),
        ("aba", (0, 2), {}),
        (["a", None], (0, 2), {TWO: True}),
        ("abc", (0, 3), {TWO: False}),
    ],
)
def test_a_follower_is_uncompacted_with_a_repeated_key_and_unchecked_with_too_many(monkeypatch, keys, span, found):
    monkeypatch.setattr(superseded, "_REMEMBERED_KEYS", 2)
    fix_results(monkeypatch, replica_reader, replica_batches=batches(*keys))
    assert superseded.find_uncompacted_followers(None, {TWO: Range(*span)}, Deadline(30)) == found


def test_a_follower_that_does_not_answer_is_unchecked(monkeypatch):
    monkeypatch.setattr(replica_reader, "replica_batches", Mock(side_effect=Unreachable("no answer")))
    assert superseded.find_uncompacted_followers(None, {TWO: Range(0, 1)}, Deadline(30)) == {TWO: False}


def searched(monkeypatch, failure, partitions=(0,)):
    topic = SimpleNamespace(partitions=[SimpleNamespace(partition_index=number) for number in partitions])
    session = offline_session(refresh=lambda *_: SimpleNamespace(topics=[topic]))
    states = {ONE: "", TWO: OUT_OF_SYNC, THREE: ""}
    fix_results(monkeypatch, key_search, ranges={("t", 0): Range(0, 1)}, assigned_replicas=states)
    monkeypatch.setattr(replica_reader, "replica_batches", Mock(side_effect=[[], failure]))
    return key_search.search_replicas(session, "t", bool)


def test_a_search_reports_replicas_that_lag_or_fail_as_unread(monkeypatch):
    found = searched(monkeypatch, Unreachable("no answer"))
    assert (found.replicas, list(found.unread)) == ({ONE: KeyRecords()}, [TWO, THREE])


def test_a_search_fails_without_the_right_to_read_and_without_partitions(monkeypatch):
    with pytest.raises(AccessDenied):
        searched(monkeypatch, AccessDenied("no right"))
    with pytest.raises(OperationFailed):
        searched(monkeypatch, [], partitions=())


@pytest.mark.parametrize(
    ("key", "stored", "matches"),
    [
        ('{"a": 1, "b": 2}', '{"b":2,"a":1}', True),
        ('{"a": 1}', '{"a":2}', False),
        ("ann", '"ann"', True),
        ("ann", '"bob"', False),
        ("7", '"7"', True),
        ("7", "7", True),
        ("ann", '{"a":1}', None),
        ("7", "undecodable", None),
    ],
)
def test_keys_with_a_schema_are_compared_as_json_or_refused(monkeypatch, key, stored, matches):
    fix_results(monkeypatch, record_view, find_registry=None)
    fix_results(monkeypatch, schemas, RecordSchemas=Mock(decode=bytes.decode))
    is_key = key_search.key_test(offline_session(), Secret(key), key_search.SCHEMA)
    if matches is None:
        with pytest.raises(UsageError):
            is_key(stored.encode())
    else:
        assert is_key(stored.encode()) == matches


@pytest.mark.parametrize("dry", [False, True])
def test_each_key_gets_a_tombstone_in_its_partition_except_in_a_dry_run(monkeypatch, dry):
    written = []
    monkeypatch.setattr(
        single_write, "write_record", lambda _, record, topic, number, __: written.append((number, record))
    )
    erasure.write_tombstones(offline_session(), {"topic": "t", "keys": [(0, Secret("61")), (2, Secret("62"))]}, dry)
    found = [(number, record.key, record.value) for number, record in written]
    assert found == ([] if dry else [(0, b"a", None), (2, b"b", None)])


def test_no_tombstone_is_planned_for_a_topic_whose_mirror_would_stop(monkeypatch):
    found = KeySearchResult({ONE: KeyRecords(1, {b"k"})}, {})
    finding = SimpleNamespace(kind="mirror", message="a mirror fills the topic", advice="")
    fix_results(monkeypatch, erase_key, settings_of={}, search_replicas=found, service_findings=[finding])
    fix_results(monkeypatch, compaction.CompactNow, resolve=Mock())
    with pytest.raises(OperationFailed):
        erase_key.EraseKey("t", Secret("k"), "text").resolve(offline_session())


def test_the_status_shows_replicas_that_are_down_or_lag_but_keeps_a_failure(monkeypatch):
    failed = CompactedReplica(("t", 0), 4, False, "failed", 1, failure="a damaged batch")
    reported = [*(CompactedReplica(("t", 0), broker, broker == 1, "clean", 1) for broker in (1, 2)), failed]
    states = {ONE: "", TWO: OUT_OF_SYNC, THREE: DOWN, AssignedReplica("t", 0, 4): OUT_OF_SYNC}
    fix_results(monkeypatch, compaction, assigned_replicas=states)
    shown = {replica.broker: replica.state for replica in compaction._with_absent(None, reported, None)}
    assert shown == {1: "clean", 2: OUT_OF_SYNC, 3: DOWN, 4: "failed"}
