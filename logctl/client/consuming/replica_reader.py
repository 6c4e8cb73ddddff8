"""Reads the log of one replica, which may be a follower.

A consumer may fetch from a follower with Fetch 11 or later (KIP-392), and gets the records below that follower's high
watermark. Apache Kafka also serves such a fetch from a follower that is out of sync; a logctl node refuses it.
"""

from __future__ import annotations

from collections.abc import Iterator
from typing import Final

from logctl.client.consuming.aborted import batches_read
from logctl.client.consuming.read_errors import may_pass, read_refusal
from logctl.client.consuming.span_reader import header_of
from logctl.client.deadline import Backoff, Deadline
from logctl.client.positions import Range, TopicPartition
from logctl.client.routing import Cluster
from logctl.common.errors import Cancelled, OperationFailed
from logctl.wire import errors
from logctl.wire.messages.fetch import FetchPartition, FetchRequest, FetchTopic, PartitionData
from logctl.wire.primitives import ZERO_UUID
from logctl.wire.record_list import read_records
from logctl.wire.records import CONTROL_COMMIT, BatchHeader, Record, control_type

_FETCH_BYTES: Final = 4 << 20
_CATCH_UP_S: Final = 5.0
"""A follower learns a new high watermark, or a new leader, only with a later fetch of its own."""


def replica_batches(
    cluster: Cluster, broker: int, place: TopicPartition, span: Range, deadline: Deadline
) -> Iterator[tuple[BatchHeader, list[Record], bool]]:
    """Yield the batches that the replica serves below the span's end, also those of aborted and open transactions,
    each with its records and whether it is a commit marker.
    Reading starts before the span if the replica's log does. Raises LogctlError unless all of them were read."""

    offset, is_first = span.first, True
    while is_first or offset < span.end:
        answer = _fetch(cluster, broker, place, offset, span.end, deadline)
        if is_first and 0 <= answer.log_start_offset < offset:
            offset, is_first = answer.log_start_offset, False
            continue
        since, is_first = offset, False
        try:
            for batch, header, is_data in batches_read(answer, header_of):
                offset = max(offset, header.last_offset + 1)
                if header.base_offset < span.end:
                    commits = header.is_control and header.count > 0 and control_type(batch)[0] == CONTROL_COMMIT
                    yield header, read_records(batch) if is_data else [], commits
        except errors.WireError as error:
            raise OperationFailed(f"the batch at offset {offset} cannot be read: {error}") from error
        if offset == since:
            if answer.records and offset < span.end:
                raise OperationFailed(f"the broker sends no whole batch at offset {offset}")
            return  # compaction has removed the last batches


def _fetch(
    cluster: Cluster, broker: int, place: TopicPartition, offset: int, end: int, deadline: Deadline
) -> PartitionData:
    """Return the replica's answer for an offset, once its high watermark has reached `end`."""

    wanted = FetchPartition(place[1], -1, offset, -1, -1, _FETCH_BYTES)
    topic = FetchTopic(place[0], cluster.topic_ids.get(place[0], ZERO_UUID), [wanted])
    request = FetchRequest(max_bytes=_FETCH_BYTES, topics=[topic])
    patience, backoff = Deadline(_CATCH_UP_S, whole=deadline), Backoff()
    while not deadline.cancelled:
        response = cluster.client.ask(cluster.address(broker), request, deadline)
        answer = next((entry for part in response.responses for entry in part.partitions), None)
        code = response.error_code or (answer.error_code if answer else errors.NONE)
        if code:
            failure = read_refusal(place, code, offset)
            if not may_pass(code):
                raise failure
        elif answer is None or (response.throttle_time_ms and not answer.records):
            failure = OperationFailed("a quota withholds the records")
            deadline.pause(response.throttle_time_ms / 1000)
            patience = deadline
        elif answer.preferred_read_replica >= 0 and not answer.records:
            raise OperationFailed(f"the broker sends readers to broker {answer.preferred_read_replica}")
        elif answer.high_watermark < end:
            failure = OperationFailed(f"the replica serves records only below offset {answer.high_watermark} of {end}")
        else:
            return answer
        if patience.expired or deadline.expired:
            raise failure
        backoff.pause(patience)
    raise Cancelled("reading the replica was cancelled")
