"""A share session at one leader (KIP-932): acquires records, and acknowledges them.

The session belongs to its connection. When either ends, the leader releases the member's records. After an error of a
whole request the session's epoch is in doubt, so the next fetch opens a new session.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from enum import IntEnum
from typing import Any, Final, NamedTuple

from logctl.client.connection.client import Client
from logctl.client.connection.link import Address
from logctl.client.consuming.share_member import PartitionById
from logctl.client.consuming.span_reader import header_of
from logctl.client.deadline import Deadline
from logctl.client.routing import refusal, refusal_in
from logctl.common.errors import LogctlError
from logctl.wire import errors
from logctl.wire.messages import share_acknowledge, share_fetch
from logctl.wire.record_list import read_records
from logctl.wire.records import Record, iter_batches
from logctl.wire.schema import RequestMessage

_SessionResponse = share_fetch.ShareFetchResponse | share_acknowledge.ShareAcknowledgeResponse

_OPEN_EPOCH: Final = 0
_CLOSE_EPOCH: Final = -1
_LAST_EPOCH: Final = 0x7FFFFFFF
_MAX_BYTES: Final = 4 << 20
_RECORD_LIMIT_MODE: Final = 1
_FIRST_WITH_RENEWAL: Final = 2
_SESSION_ERRORS: Final = (errors.SHARE_SESSION_NOT_FOUND, errors.INVALID_SHARE_SESSION_EPOCH)


class ShareOutcome(IntEnum):
    """The type of an acknowledgement."""

    GAP = 0
    ACCEPT = 1
    RELEASE = 2
    REJECT = 3
    RENEW = 4


class OutcomeRange(NamedTuple):
    """One outcome for the offsets from `first` to `last`, inclusive."""

    first: int
    last: int
    outcome: ShareOutcome


def outcome_ranges(outcomes: Iterable[tuple[int, ShareOutcome]]) -> list[OutcomeRange]:
    """Returns the outcomes of single offsets as the fewest ranges, in ascending order."""
    ranges: list[OutcomeRange] = []
    for offset, outcome in sorted(outcomes):
        if ranges and ranges[-1][1:] == (offset - 1, outcome):
            ranges[-1] = OutcomeRange(ranges[-1].first, offset, outcome)
        else:
            ranges.append(OutcomeRange(offset, offset, outcome))
    return ranges


def acquired_in(answer: share_fetch.PartitionData) -> tuple[list[tuple[Record, int]], list[OutcomeRange]]:
    """Returns the acquired records of a partition's answer with their delivery counts, and the acquired offsets
    without a record: markers of transactions, and what compaction has removed. Raises WireError."""
    batches = (batch for batch in iter_batches(answer.records or b"") if not header_of(batch).is_control)
    stored = (record for batch in batches for record in read_records(batch))
    records, gaps = [], []
    record = next(stored, None)
    for acquired in sorted(answer.acquired_records, key=lambda acquired: acquired.first_offset):
        offset = acquired.first_offset
        while record is not None and record.offset <= acquired.last_offset:
            if record.offset > offset:
                gaps.append(OutcomeRange(offset, record.offset - 1, ShareOutcome.GAP))
            if record.offset >= offset:
                records.append((record, acquired.delivery_count))
                offset = record.offset + 1
            record = next(stored, None)
        if offset <= acquired.last_offset:
            gaps.append(OutcomeRange(offset, acquired.last_offset, ShareOutcome.GAP))
    return records, gaps


class LeaderSession:
    """The session of one member of `group` at the broker with `address`."""

    def __init__(self, client: Client, address: Address, group: str, member_id: str) -> None:
        self.address = address
        self.lock_s = 0.0
        """How long the locks of the last fetch or renewal last."""
        self._client = client
        self._identity = group, member_id
        self._epoch = _OPEN_EPOCH
        self._partitions: frozenset[PartitionById] = frozenset()

    @property
    def can_renew(self) -> bool:
        """Whether the broker renews locks, as Apache Kafka does from 4.2."""
        versions = self._client.versions(self.address)
        return versions.get(share_acknowledge.ShareAcknowledgeRequest.api_key, (0, 0))[1] >= _FIRST_WITH_RENEWAL

    def fetch(
        self, partitions: frozenset[PartitionById], max_records: int, wait_s: float, deadline: Deadline
    ) -> dict[PartitionById, share_fetch.PartitionData]:
        """Acquire up to `max_records`, and return the answers of the partitions that have records or errors. Apache
        Kafka 4.1 acquires whole batches, and so may exceed the limit. Raises for an error of the whole request."""
        known = self._partitions if self._epoch != _OPEN_EPOCH else frozenset()
        topics = [
            share_fetch.FetchTopic(topic_id, [share_fetch.FetchPartition(number, 0, []) for number in numbers])
            for topic_id, numbers in _by_topic(partitions - known).items()
        ]
        request = share_fetch.ShareFetchRequest(
            *self._identity,
            share_session_epoch=self._epoch,
            max_wait_ms=int(wait_s * 1000),
            min_bytes=1,
            max_bytes=_MAX_BYTES,
            max_records=max_records,
            batch_size=max_records,
            share_acquire_mode=_RECORD_LIMIT_MODE,
            topics=topics,
            forgotten_topics_data=[share_fetch.ForgottenTopic(*row) for row in _by_topic(known - partitions).items()],
        )
        response = self._ask(request, deadline)
        if response.error_code in _SESSION_ERRORS and request.share_session_epoch != _OPEN_EPOCH:
            return self.fetch(partitions, max_records, wait_s, deadline)
        if error := refusal_in(response, f"{self.address} refused the share fetch", name=self._identity[0]):
            raise error
        self._partitions = partitions
        return _answers(response)

    def acknowledge(
        self, ranges: Mapping[PartitionById, Sequence[OutcomeRange]], deadline: Deadline
    ) -> dict[PartitionById, LogctlError]:
        """Returns the refusals. A leader applies all acknowledgements of a partition or none. Raises Unreachable or
        DeadlineExceeded if the leader does not answer."""
        subject = "the leader refused"
        if self._epoch == _OPEN_EPOCH:
            return dict.fromkeys(ranges, refusal(subject, errors.SHARE_SESSION_NOT_FOUND))
        response = self._ask(self._acknowledgement(ranges, self._epoch), deadline)
        answers = dict.fromkeys(ranges, response) if response.error_code else _answers(response)
        return {partition: error for partition, answer in answers.items() if (error := refusal_in(answer, subject))}

    def close(self, deadline: Deadline) -> None:
        """End the session, which releases the records that were not acknowledged. Raises as `acknowledge`."""
        if self._epoch != _OPEN_EPOCH:
            self._ask(self._acknowledgement({}, _CLOSE_EPOCH), deadline)

    def _acknowledgement(
        self, ranges: Mapping[PartitionById, Sequence[OutcomeRange]], epoch: int
    ) -> share_acknowledge.ShareAcknowledgeRequest:
        wire = share_acknowledge
        topics: dict[bytes, list[Any]] = {}
        for (topic_id, number), spans in ranges.items():
            batches = [wire.AcknowledgementBatch(first, last, [outcome]) for first, last, outcome in spans]
            topics.setdefault(topic_id, []).append(wire.AcknowledgePartition(number, batches))
        renews = any(span.outcome is ShareOutcome.RENEW for spans in ranges.values() for span in spans)
        entries = [wire.AcknowledgeTopic(*row) for row in topics.items()]
        return wire.ShareAcknowledgeRequest(*self._identity, epoch, renews, entries)

    def _ask(
        self, request: share_fetch.ShareFetchRequest | share_acknowledge.ShareAcknowledgeRequest, deadline: Deadline
    ) -> _SessionResponse:
        epoch, self._epoch = request.share_session_epoch, _OPEN_EPOCH
        sent: RequestMessage[_SessionResponse] = request
        response = self._client.ask(self.address, sent, deadline)
        if not response.error_code:
            self._epoch = 1 if epoch == _LAST_EPOCH else epoch + 1
            self.lock_s = response.acquisition_lock_timeout_ms / 1000 or self.lock_s
        return response


def _by_topic(partitions: Iterable[PartitionById]) -> dict[bytes, list[int]]:
    numbers: dict[bytes, list[int]] = {}
    for topic_id, number in sorted(partitions):
        numbers.setdefault(topic_id, []).append(number)
    return numbers


def _answers(response: _SessionResponse) -> dict[PartitionById, Any]:
    return {(topic.topic_id, row.partition_index): row for topic in response.responses for row in topic.partitions}
