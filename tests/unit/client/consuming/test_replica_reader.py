"""A replica's log is read completely, or the read fails."""

from types import SimpleNamespace

import pytest
from support.fakes.scripted_logs import ScriptedPartition

from logctl.client.consuming import replica_reader
from logctl.client.deadline import Deadline
from logctl.client.positions import Range
from logctl.common.errors import LogctlError
from logctl.wire import errors
from logctl.wire.messages.fetch import FetchableTopicResponse, FetchResponse, PartitionData


@pytest.fixture(autouse=True)
def no_patience(monkeypatch):
    monkeypatch.setattr(replica_reader, "_CATCH_UP_S", 0.0)


def read(span, **fields):
    """Read a log of a record, its abort, a record, its commit and a record, which comes one batch at a time."""
    log = ScriptedPartition()
    for commit in (False, True):
        log.add(b"v", producer_id=1, transactional=True)
        log.end_transaction(1, commit=commit)
    log.add(b"v")

    def ask(address, request, deadline):
        records = b"".join(log.batches[request.topics[0].partitions[0].fetch_offset :][:1])
        answer = PartitionData(**{"high_watermark": 5, "log_start_offset": 0, "records": records} | fields)
        return FetchResponse(responses=[FetchableTopicResponse(partitions=[answer])])

    cluster = SimpleNamespace(topic_ids={}, address=str, client=SimpleNamespace(ask=ask))
    batches = replica_reader.replica_batches(cluster, 1, ("t", 0), span, Deadline(10))
    return [(header.base_offset, len(records), commits) for header, records, commits in batches]


def test_a_read_starts_at_the_replicas_own_start_and_includes_aborted_records():
    assert read(Range(2, 4)) == [(0, 1, False), (1, 0, False), (2, 1, False), (3, 0, True)]
    assert read(Range(4, 5), log_start_offset=4) == [(4, 1, False)]


def test_an_empty_span_and_a_compacted_end_have_no_batches():
    assert read(Range(0, 0)) == read(Range(0, 5), records=b"") == []


@pytest.mark.parametrize(
    "fields",
    [
        {"high_watermark": 4},
        {"records": b"cut"},
        {"records": b"", "preferred_read_replica": 0},
        {"error_code": errors.TOPIC_AUTHORIZATION_FAILED},
        {"error_code": errors.NOT_LEADER_OR_FOLLOWER},
    ],
)
def test_a_replica_that_withholds_records_never_passes_for_read(fields):
    with pytest.raises(LogctlError):
        read(Range(0, 5), **fields)


def answered(monkeypatch, *responses):
    """Return the offsets that a replica with one record serves after these responses."""
    monkeypatch.setattr(replica_reader, "_CATCH_UP_S", 10.0)
    monkeypatch.setattr(Deadline, "pause", lambda *_: None)
    log = ScriptedPartition()
    log.add(b"v")
    left = iter([*responses, response_of(records=bytes(log.batches[0]), preferred_read_replica=0)])
    cluster = SimpleNamespace(topic_ids={}, address=str, client=SimpleNamespace(ask=lambda *_: next(left)))
    return [
        one[0].base_offset for one in replica_reader.replica_batches(cluster, 1, ("t", 0), Range(0, 1), Deadline(10))
    ]


def response_of(throttle_time_ms=0, **fields):
    answer = PartitionData(**{"high_watermark": 1, "log_start_offset": 0, "records": b""} | fields)
    return FetchResponse(throttle_time_ms=throttle_time_ms, responses=[FetchableTopicResponse(partitions=[answer])])


@pytest.mark.parametrize(
    "response",
    [response_of(throttle_time_ms=5), FetchResponse(), response_of(error_code=errors.NOT_LEADER_OR_FOLLOWER)],
)
def test_a_quota_or_a_passing_error_only_delays_the_read(monkeypatch, response):
    assert answered(monkeypatch, response) == [0]


@pytest.mark.parametrize("make", [response_of, FetchResponse])
def test_a_lasting_error_ends_the_read_at_once(monkeypatch, make):
    with pytest.raises(LogctlError):
        answered(monkeypatch, make(error_code=errors.TOPIC_AUTHORIZATION_FAILED))
