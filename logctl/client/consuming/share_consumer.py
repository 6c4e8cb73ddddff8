"""Reads topics as a member of a share group (KIP-932).

Theory of operation
-------------------
An acquired record has used one of its deliveries, even if it is not handled. The consumer therefore never reads ahead:
`poll` asks one leader at a time, and only for as many records as the caller wants. Leaders take turns. They answer at
once while any of them has records; after a round without records they share one wait.

The caller acknowledges the records of a poll before the next poll, and calls `keep_alive` while it works on them.
`close` releases the rest. Everything happens on the caller's thread.

Errors that may pass are retried after the metadata was read again, until no record has come for the timeout.
"""

from __future__ import annotations

import time
from collections import deque
from collections.abc import Callable, Iterable, Sequence
from contextlib import suppress
from typing import TYPE_CHECKING, Final, NamedTuple

from logctl.client.connection.client import Lost
from logctl.client.connection.link import Address
from logctl.client.consuming.consumer import partition_counts
from logctl.client.consuming.damage_hint import damage_hint
from logctl.client.consuming.read_errors import UnreadableBatch, may_pass, partition_text, read_refusal
from logctl.client.consuming.share_member import PartitionById, ShareMember, need_share_groups
from logctl.client.consuming.share_session import LeaderSession, ShareOutcome, acquired_in, outcome_ranges
from logctl.client.coordinators import Coordinators
from logctl.client.deadline import Backoff, Deadline
from logctl.client.names import check_name, is_internal
from logctl.client.positions import TopicPartition
from logctl.client.routing import METADATA_MAX_AGE_S, Cluster, leaderless, refusal
from logctl.common.errors import DeadlineExceeded, LogctlError, Unreachable
from logctl.wire import errors
from logctl.wire.errors import WireError
from logctl.wire.records import Record

if TYPE_CHECKING:
    from logctl.wire.messages.share_fetch import PartitionData

_ROUND_WAIT_S: Final = 0.4
_UNASSIGNED_STEP_S: Final = 0.02
"""A member without partitions sends heartbeats at once, and then with pauses that grow by this, up to a second."""
_BRIEF_S: Final = 5.0
"""For requests that must not keep the consumer from its records."""
_RENEW_AFTER: Final = 1 / 3
"""The share of a lock's duration after which the lock is renewed."""
_MAY_PASS: Final = frozenset(info.name for code, info in errors.ERRORS.items() if may_pass(code))


class LockedRecord(NamedTuple):
    """A record that the member has acquired. `delivery_count` is 1 at the first delivery."""

    partition: TopicPartition
    record: Record
    delivery_count: int


class FailedAcknowledgement(NamedTuple):
    """The records that were not acknowledged in a partition. With DeadlineExceeded the outcome is unknown."""

    partition: TopicPartition
    offsets: list[int]
    error: LogctlError


class ShareConsumer:
    """See the module's theory of operation. `wants_topic` selects topics that are created later. `is_endless`: errors
    of some partitions do not end the reading while other partitions can be read."""

    def __init__(
        self,
        cluster: Cluster,
        group: str,
        topics: Sequence[str],
        timeout_s: float,
        *,
        wants_topic: Callable[[str], object] | None = None,
        is_endless: bool = False,
    ) -> None:
        for topic in topics:
            check_name(topic)
        self.group = group
        self.topics = set(topics)
        self.coordinators = Coordinators(cluster)
        self.empty_rounds = 0
        """How often in a row every leader has answered without a record and without an error."""
        self._cluster = cluster
        self._timeout_s = timeout_s
        self._wants_topic = wants_topic
        self._is_endless = is_endless
        self._member = ShareMember(self.coordinators, group)
        self._names: dict[bytes, str] = {}
        self._sessions: dict[Address, LeaderSession] = {}
        self._round: deque[tuple[Address, frozenset[PartitionById]]] = deque()
        self._is_round_empty = False
        self._round_error: LogctlError | None = None
        self._trouble: Deadline | None = None
        self._backoff = Backoff()
        self._unassigned_s = 0.0
        self._metadata_age = Deadline(0.0)
        self._holder: LeaderSession | None = None
        self._held: dict[TopicPartition, tuple[PartitionById, set[int]]] = {}
        self._renewal = Deadline(0.0)

    @property
    def assignment(self) -> frozenset[PartitionById]:
        return self._member.assignment

    def check(self, deadline: Deadline) -> list[TopicPartition]:
        """Returns the partitions of the topics. Raises for a cluster without share groups, and for unknown topics."""
        need_share_groups(self._cluster, deadline)
        counts = partition_counts(self._cluster, sorted(self.topics), deadline)
        return [(topic, number) for topic, count in counts.items() for number in range(count)]

    def heartbeat(self) -> None:
        """Learn the assignment now. Raises the refusals that cannot pass."""
        before = self.assignment
        try:
            self._member.heartbeat(self.topics, Deadline(min(self._timeout_s, _BRIEF_S)))
        except LogctlError as error:
            self._member.next_heartbeat = Deadline(1.0)
            self._note(error)
        if self.assignment != before:
            self._round.clear()
            self._metadata_age, self._is_round_empty, self.empty_rounds = Deadline(0.0), False, 0

    def close(self) -> None:
        """Release the records that were not acknowledged, and leave the group. A broker that does not answer does both
        by itself: when the connection ends, and when the member's session expires."""
        for session in self._sessions.values():
            with suppress(LogctlError):
                session.close(Deadline(min(self._timeout_s, _BRIEF_S)))
        with suppress(LogctlError):
            self._member.leave(Deadline(min(self._timeout_s, _BRIEF_S)))

    # -- acquiring -----------------------------------------------------------------------------------------------------

    def poll(self, max_records: int) -> list[LockedRecord]:
        """Acquire records from the next leader; returns none after a short wait. Apache Kafka 4.1 may exceed
        `max_records`. Raises UnreadableBatch, refusals, and the errors that have lasted for the timeout."""
        if self._member.next_heartbeat.expired or not self.assignment:
            self.heartbeat()
        if not self._round:
            self._begin_round()
        records = self._fetch(*self._round.popleft(), max_records) if self._round else []
        if not self._round:
            self._end_round()
        return records

    def _begin_round(self) -> None:
        if self._metadata_age.expired:
            self._refresh()
        cluster = self._cluster
        routes: dict[Address, set[PartitionById]] = {}
        named = {(self._names[key[0]], key[1]): key for key in self.assignment if key[0] in self._names}
        if len(named) < len(self.assignment):  # the broker's metadata is behind the coordinator's
            self._note(refusal(f"a topic of share group {self.group}", errors.UNKNOWN_TOPIC_ID))
        for node, partitions in cluster.by_leader(named).items():
            if node < 0:
                self._note(leaderless(partitions), is_leaderless=True)
            else:
                routes[cluster.address(node)] = {named[partition] for partition in partitions}
        for address in self._sessions.keys() - routes.keys():
            with suppress(LogctlError):
                self._sessions.pop(address).close(Deadline(1.0))
        for address, keys in routes.items():
            if address not in self._sessions:
                self._sessions[address] = LeaderSession(cluster.client, address, self.group, self._member.member_id)
            self._round.append((address, frozenset(keys)))
        self._is_round_empty = True

    def _end_round(self) -> None:
        error, self._round_error = self._round_error, None
        is_empty = self._is_round_empty
        self.empty_rounds = self.empty_rounds + 1 if is_empty and self.assignment and error is None else 0
        if error is None or not is_empty:
            self._trouble, self._backoff = None, Backoff()
            self._unassigned_s = 0.0 if self.assignment else min(1.0, self._unassigned_s + _UNASSIGNED_STEP_S)
            time.sleep(self._unassigned_s)
            return
        self._trouble = self._trouble or Deadline(self._timeout_s)
        if self._trouble.expired:
            raise error
        self._backoff.pause(self._trouble)

    def _note(self, error: LogctlError, *, is_leaderless: bool = False) -> None:
        """Try again in the next round, with new metadata. Raises an error that cannot pass."""
        if not (is_leaderless or isinstance(error, Unreachable | DeadlineExceeded) or error.kafka_name in _MAY_PASS):
            raise error
        if is_leaderless:
            self._cluster.warn_operator(f"{error.message}: reading continues when a leader is elected")
        self._round_error, self._metadata_age = error, Deadline(0.0)

    def _refresh(self) -> None:
        wants_topic = self._wants_topic
        try:
            metadata = self._cluster.refresh(Deadline(_BRIEF_S), None if wants_topic else sorted(self.topics))
        except LogctlError as error:
            self._note(error)
            return
        self._metadata_age = Deadline(METADATA_MAX_AGE_S)
        for topic in metadata.topics:
            if wants_topic and not is_internal(topic) and wants_topic(topic.name):
                self.topics.add(topic.name)
        self._names = {topic.topic_id: topic.name for topic in metadata.topics if not topic.error_code}

    def _fetch(self, address: Address, keys: frozenset[PartitionById], max_records: int) -> list[LockedRecord]:
        session = self._holder = self._sessions[address]
        wait_s = _ROUND_WAIT_S / len(self._sessions) if self.empty_rounds or len(self._sessions) == 1 else 0.0
        self._held = {}
        try:
            answers = session.fetch(keys, max_records, wait_s, Deadline(wait_s + self._timeout_s))
        except LogctlError as error:
            self._note(error)
            return []
        self._renewal = Deadline(session.lock_s * _RENEW_AFTER)
        if self._is_endless and sum(bool(answer.error_code) for answer in answers.values()) < len(keys):
            self._trouble = None
        return [record for key, answer in answers.items() if key in keys for record in self._take(session, key, answer)]

    def _take(self, session: LeaderSession, key: PartitionById, answer: PartitionData) -> list[LockedRecord]:
        """Returns the records of a partition's answer, and acknowledges its gaps."""
        partition = self._names[key[0]], key[1]
        if answer.error_code:
            self._note(read_refusal(partition, answer.error_code))
        if answer.error_code or not answer.acquired_records:
            return []
        try:
            records, gaps = acquired_in(answer)
        except WireError as error:
            offset = answer.acquired_records[0].first_offset
            message = f"{partition_text(partition)}: a batch at or after offset {offset} cannot be read: {error}"
            raise UnreadableBatch(message, damage_hint(self._cluster, partition, error)) from error
        self._is_round_empty, self.empty_rounds = False, 0
        if gaps:
            with suppress(LogctlError):  # the gaps are acquired again
                session.acknowledge({key: gaps}, Deadline(self._timeout_s))
        self._held[partition] = key, {record.offset for record, _ in records}
        return [LockedRecord(partition, record, count) for record, count in records]

    # -- acknowledging -------------------------------------------------------------------------------------------------

    def acknowledge(self, outcomes: Iterable[tuple[LockedRecord, ShareOutcome]]) -> list[FailedAcknowledgement]:
        """Acknowledge records of the last poll, and wait until the leader has stored that. Returns the failures."""
        offsets: dict[TopicPartition, list[tuple[int, ShareOutcome]]] = {}
        for locked, outcome in outcomes:
            offsets.setdefault(locked.partition, []).append((locked.record.offset, outcome))
            self._held[locked.partition][1].discard(locked.record.offset)
        return self._send(offsets)

    def keep_alive(self) -> list[FailedAcknowledgement]:
        """Send a heartbeat and renew the locks of the last poll, if either is due. Returns the failed renewals."""
        if self._member.next_heartbeat.expired:
            self.heartbeat()
        if self._holder is None or not self._renewal.expired or not self._holder.can_renew:
            return []
        self._renewal = Deadline(self._holder.lock_s * _RENEW_AFTER)
        held = {partition: offsets for partition, (_, offsets) in self._held.items() if offsets}
        return self._send(
            {partition: [(offset, ShareOutcome.RENEW) for offset in held[partition]] for partition in held}
        )

    def _send(self, offsets: dict[TopicPartition, list[tuple[int, ShareOutcome]]]) -> list[FailedAcknowledgement]:
        if self._holder is None or not offsets:
            return []
        keys = {partition: self._held[partition][0] for partition in offsets}
        ranges = {key: outcome_ranges(offsets[partition]) for partition, key in keys.items()}
        try:
            failures = self._holder.acknowledge(ranges, Deadline(self._timeout_s))
        except (Unreachable, DeadlineExceeded) as error:
            failures = dict.fromkeys(ranges, DeadlineExceeded(error.message) if isinstance(error, Lost) else error)
        return [
            FailedAcknowledgement(partition, sorted(offset for offset, _ in offsets[partition]), failures[key])
            for partition, key in keys.items()
            if key in failures
        ]
