"""An erasure succeeds only if every replica was read to its end without a value of the key."""

import json
from contextlib import nullcontext
from unittest.mock import Mock

import pytest
from support.fakes.fixed_results import fix_results, offline_session

from logctl.admin.changes.operation import Plan
from logctl.admin.changes.registry import find
from logctl.admin.compaction import compaction, erase_key, erasure, key_search
from logctl.admin.compaction.erase_key import EraseKey
from logctl.admin.compaction.erasure_report import broker_traces
from logctl.admin.compaction.key_search import KeyRecords, KeySearchResult
from logctl.admin.compaction.replicas import DOWN, AssignedReplica
from logctl.client.consuming import replica_reader
from logctl.client.deadline import Deadline
from logctl.client.positions import Range
from logctl.common.errors import NotFound, OperationFailed, PartialFailure, UsageError
from logctl.security.secrets import Secret
from logctl.wire import errors
from logctl.wire.messages.fetch import FetchableTopicResponse, FetchResponse, PartitionData
from logctl.wire.records import NewRecord, build_batch, stamp

KEY = Secret("customer")
LEADER, FOLLOWER = AssignedReplica("t", 0, 1), AssignedReplica("t", 0, 2)
KEYS = {b"customer"}
VALUE, COVERED = KeyRecords(1, KEYS, encodings=KEYS), KeyRecords(1, set(), True, encodings=KEYS)
ERASED = KeyRecords(0, set(), True)


def follower(*values, high_watermark=None, **answer):
    """Return a session whose broker has a batch for each value of the key, and sends one batch a fetch."""
    batches = [bytearray(build_batch([NewRecord(b"customer", value, (), 1)])) for value in values]
    for offset, batch in enumerate(batches):
        stamp(batch, 0, offset, 0)

    def ask(address, request, deadline):
        offset = request.topics[0].partitions[0].fetch_offset
        records = b"" if answer else b"".join(batches[offset : offset + 1])
        data = PartitionData(0, high_watermark=high_watermark or len(values), log_start_offset=0, records=records)
        for name, value in answer.items():
            setattr(data, name, value)
        return FetchResponse(responses=[FetchableTopicResponse("t", bytes(16), [data])])

    return offline_session(client=Mock(ask=ask), topic_ids={})


@pytest.mark.parametrize(
    ("values", "first", "found"),
    [
        ([b"v"], 0, VALUE),
        ([b""], 0, VALUE),
        ([b"v", None], 0, COVERED),
        ([None], 0, ERASED),
        ([None, b"v"], 0, KeyRecords(1, KEYS, True, encodings=KEYS)),
        ([b"v"], 1, VALUE),
    ],
)
def test_a_replica_is_searched_from_its_own_first_offset(values, first, found):
    assert key_search._search(follower(*values), FOLLOWER, Range(first, len(values)), b"customer".__eq__) == found


@pytest.mark.parametrize(
    ("story", "is_covered"), [("vtc", True), ("vt", False), ("vta", False), ("vtac", False), ("vtvc", False)]
)
def test_a_tombstone_of_a_transaction_counts_once_it_is_committed(monkeypatch, story, is_covered):
    """The letters: a value, a tombstone in a transaction, and that transaction's commit or abort."""
    records = {"v": [Mock(key=b"k", value=b"v")], "t": [Mock(key=b"k", value=None)]}
    batches = [(Mock(is_control=kind in "ca", producer_id=7), records.get(kind, []), kind == "c") for kind in story]
    fix_results(monkeypatch, replica_reader, replica_batches=batches)
    assert (not key_search._search(offline_session(), FOLLOWER, None, bool).uncovered) == is_covered


@pytest.mark.parametrize(
    "answer", [{"high_watermark": 1}, {"preferred_read_replica": 1}, {"error_code": errors.NOT_LEADER_OR_FOLLOWER}]
)
def test_a_replica_that_withholds_records_does_not_count_as_read(monkeypatch, answer):
    monkeypatch.setattr(replica_reader, "_CATCH_UP_S", 0)
    with pytest.raises(OperationFailed):
        list(
            replica_reader.replica_batches(
                follower(None, b"v", **answer).cluster, 2, FOLLOWER.place, Range(0, 2), Deadline(9)
            )
        )


@pytest.mark.parametrize(
    ("found", "unread", "actions"),
    [
        ({LEADER: KeyRecords(), FOLLOWER: VALUE}, {}, ["tombstones", "trigger", "prove"]),
        ({LEADER: ERASED, FOLLOWER: COVERED}, {}, ["trigger", "prove"]),
        ({LEADER: ERASED}, {}, ["prove"]),
        ({LEADER: KeyRecords()}, {FOLLOWER: DOWN}, ["prove"]),
        ({LEADER: KeyRecords()}, {}, None),
    ],
)
def test_the_plan_follows_from_all_replicas_and_never_has_the_key(monkeypatch, found, unread, actions):
    fix_results(
        monkeypatch, erase_key, settings_of={}, service_findings=[], search_replicas=KeySearchResult(found, unread)
    )
    trigger = compaction.TriggerCompaction((("t", 0),), {"t": {}}, True, True, {})
    monkeypatch.setattr(compaction.CompactNow, "resolve", lambda *_: trigger)
    if actions is None:
        with pytest.raises(NotFound):
            EraseKey("t", KEY, "text").resolve(None)
    plan: Plan = EraseKey("t", KEY, "text", if_exists=actions is None).resolve(None).plan(None)
    assert [step.action.partition(".")[2] for step in plan.steps] == (actions or ["prove"])
    assert not any(form in json.dumps(plan.document()) for form in ("customer", b"customer".hex()))


@pytest.mark.parametrize("found", [({FOLLOWER: VALUE}, {}), ({FOLLOWER: COVERED}, {}), ({}, {FOLLOWER: DOWN})])
def test_the_last_step_fails_for_a_follower_with_a_value_or_without_an_answer(monkeypatch, found):
    fix_results(monkeypatch, erasure, search_replicas=KeySearchResult({LEADER: ERASED} | found[0], found[1]))
    with pytest.raises(StopIteration) as end:
        next(erasure.prove_erasure(None, {"topic": "t", "key": KEY, "key_format": "text"}, False))
    assert [type(error) for error in end.value.value.values()] == [PartialFailure]


@pytest.mark.parametrize(
    ("topic", "settings"),
    [("t", {"remote.storage.enable": "true"}), ("t", {"min.compaction.lag.ms": "1"})],
)
def test_a_topic_that_would_keep_the_values_is_refused(topic, settings):
    with pytest.raises(OperationFailed):
        erase_key.refuse_topic(topic, settings)


@pytest.mark.parametrize("arguments", [{"topic": "__consumer_offsets"}, {"topic": "_schemas"}, {"key": "customer"}])
def test_an_internal_topic_and_a_key_on_the_command_line_are_refused(arguments):
    with pytest.raises(UsageError):
        find("compact", "erase-key").operation({"topic": "t", "key": KEY} | arguments)


def test_a_key_has_a_format_and_is_not_quoted_in_errors():
    assert key_search.key_bytes(Secret("258"), "int") == key_search.key_bytes(Secret("00000102"), "hex")
    with pytest.raises(UsageError) as refused:
        EraseKey("t", KEY, "long").check()
    assert "customer" not in refused.value.with_hint()


def test_the_report_has_the_last_horizon_of_the_tombstones():
    found = KeySearchResult({LEADER: KeyRecords(0, set(), True, 900), FOLLOWER: ERASED}, {})
    traces = broker_traces("t", {"delete.retention.ms": "50", "file.delete.delay.ms": "7"}, found, 100)
    assert [trace.fields["until_ms"] for trace in traces] == [900, 107]


def test_mirrors_that_cannot_be_checked_give_a_warning_before_the_tombstone(monkeypatch):
    mirrors = Mock(**{"assess.side_effect": OperationFailed("no answer")})
    monkeypatch.setattr("logctl.admin.compaction.erasure_report.hooks", lambda *_: [mirrors])
    fix_results(monkeypatch, erase_key, settings_of={}, search_replicas=KeySearchResult({LEADER: VALUE}, {}))
    monkeypatch.setattr(compaction.CompactNow, "resolve", lambda *_: Mock())
    session = Mock()
    EraseKey("t", KEY, "text").resolve(session)
    assert "no answer" in session.front_end.warn.call_args.args[0]


def proved(monkeypatch, found):
    """Return the outcomes of the last step."""
    fix_results(monkeypatch, erasure, search_replicas=KeySearchResult(found, {}), settings_of={}, remaining_traces=[])
    with pytest.raises(StopIteration) as end:
        next(erasure.prove_erasure(offline_session(), {"topic": "t", "key": KEY, "key_format": "text"}, False))
    return list(end.value.value.values())


def test_the_last_step_succeeds_if_no_replica_has_a_value(monkeypatch):
    assert proved(monkeypatch, {LEADER: ERASED, FOLLOWER: KeyRecords()}) == [None]


def test_a_dry_run_searches_no_replica():
    assert erasure.prove_erasure(None, {"topic": "t", "key": KEY, "key_format": "text"}, True) == {}


@pytest.mark.parametrize(("records", "blames_producers"), [(VALUE, True), (COVERED, False)])
def test_only_a_value_after_the_tombstone_is_blamed_on_producers(records, blames_producers):
    [fault] = erasure.unerased(KeySearchResult({LEADER: records}, {}))
    assert ("stop the producers" in fault.sentence) == blames_producers


def test_the_report_names_no_tombstone_if_no_replica_has_one():
    traces = broker_traces("t", {}, KeySearchResult({LEADER: KeyRecords()}, {}), 100)
    assert [trace.kind for trace in traces] == ["files-remain"]


@pytest.mark.parametrize(("retention_ms", "end"), [(5, "1970"), (2**63 - 1, "unlimited")])
def test_the_report_has_words_for_a_tombstone_that_stays_for_ever(retention_ms, end):
    settings = {"delete.retention.ms": str(retention_ms)}
    assert end in next(broker_traces("t", settings, KeySearchResult({LEADER: ERASED}, {}), 10**9)).message


@pytest.mark.parametrize("later", [Mock(is_control=True, producer_id=8), Mock(is_control=False, producer_id=7)])
def test_only_the_marker_of_its_own_producer_decides_a_tombstone(monkeypatch, later):
    batch, commit = (Mock(is_control=is_control, producer_id=7) for is_control in (False, True))
    records = [Mock(key=b"k", value=b"v"), Mock(key=b"k", value=None)]
    batches = [(batch, records, False), (later, [], False), (commit, [], True)]
    fix_results(monkeypatch, replica_reader, replica_batches=batches)
    assert not key_search._search(offline_session(), FOLLOWER, None, bool).uncovered


def test_records_with_another_key_or_without_a_key_are_not_found(monkeypatch):
    records = [Mock(key=key, value=b"v") for key in (b"other", None)]
    fix_results(monkeypatch, replica_reader, replica_batches=[(Mock(is_control=False), records, False)])
    assert key_search._search(offline_session(), FOLLOWER, None, lambda key: key.startswith(b"k")) == KeyRecords()


def test_a_key_with_broken_json_is_not_taken_for_a_text():
    with pytest.raises(UsageError):
        key_search.key_bytes(Secret('{"id": 1'), key_search.SCHEMA)


@pytest.mark.parametrize(
    ("found", "is_refused"),
    [({LEADER: ERASED, FOLLOWER: VALUE}, True), ({LEADER: ERASED, FOLLOWER: KeyRecords()}, False)],
)
def test_a_mirror_refuses_only_an_erasure_that_writes_a_tombstone(monkeypatch, found, is_refused):
    mirror = Mock(kind="mirror", message="a mirror fills the topic", advice="")
    search = KeySearchResult(found, {})
    fix_results(monkeypatch, erase_key, settings_of={}, search_replicas=search, service_findings=[mirror])
    fix_results(monkeypatch, compaction.CompactNow, resolve=Mock())
    with pytest.raises(OperationFailed) if is_refused else nullcontext():
        EraseKey("t", KEY, "text").resolve(None)


def test_only_the_partitions_with_a_value_are_compacted(monkeypatch):
    found = KeySearchResult({LEADER: ERASED, AssignedReplica("t", 1, 1): COVERED}, {})
    fix_results(monkeypatch, erase_key, settings_of={}, search_replicas=found, service_findings=[])
    requests = []
    monkeypatch.setattr(compaction.CompactNow, "resolve", lambda request, _: requests.append(request) or Mock())
    EraseKey("t", KEY, "text").resolve(None)
    assert (requests[-1].partitions, [number for number, _ in requests[-1].tombstones]) == ((1,), [1])
