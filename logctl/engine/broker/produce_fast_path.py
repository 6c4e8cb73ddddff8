"""The short way for the request that a busy broker gets most: Produce with one batch for one partition.

Theory of operation
-------------------
A client that writes to a partition sends requests that differ in the correlation id and in the batch alone:

    api version | correlation id | client id .. acks, timeout .. topic .. partition | length, batch | (empty tags)
    `versions`                     `prefix`, the same every time

So a connection remembers (`learn`) the prefixes that the general handler has answered, each with its replica and the
frame of its answer; `append` finds the replica with one dictionary look-up and hands the batch to the same
`Replica.append` as the general handler: every check is made, only the decoding is saved. A prefix is compared as a
whole, so a request with anything unusual in it (tagged fields, a second topic) simply isn't found. A transactional
batch needs a prefix that was learnt from such a batch, and a transaction that is open in the log, and so verified.

Permissions are given for topics. So a prefix that differs from a known prefix only in the partition gets its entry
without the general handler, unless the connection has a refused batch to compare (`refused_batches.py`).

Where the prefix ends is computed from the one thing that varies in it, the length of the topic's name. A prefix with a
topic id has none; there `varying` points at the header's count of tagged fields, which is 0 in all prefixes learnt.

With followers, the response to acks=all is delayed until they have the batch (`partitions/delayed_produce.py`): a
`DelayedSingleProduce` takes its place among the responses, and its replica decides it.

Whatever is refused or looks odd is left to the general handler, which finds the same fault again and words the error.
An entry asks its replica each time, and the replica of a deleted topic refuses for good. Such entries are dropped when
half of all may be gone, so that topics that come and go do not add up. An entry does not check whether its client may
write: the server calls `forget` on every connection when ACLs change.
"""

from __future__ import annotations

import struct
from collections.abc import Callable
from functools import lru_cache
from struct import Struct
from typing import TYPE_CHECKING, Any, Final

from logctl.engine.broker.client_table import Meter
from logctl.engine.broker.partitions.delayed_produce import DelayedResponse, Refuse
from logctl.wire import errors
from logctl.wire.errors import WireError
from logctl.wire.primitives import MalformedMessage, uvarint, uvarint_bytes

if TYPE_CHECKING:
    from logctl.engine.broker.partitions.pending_writes import Lost
    from logctl.engine.broker.partitions.replica import Replica
    from logctl.engine.broker.request import Request
    from logctl.wire.messages.produce import ProduceRequest

GENERAL: Final = 0
"""Not handled here."""
ANSWERED: Final = 1
WAITS: Final = 2
"""Answered, and the answer waits for the flush."""
DELAYED: Final = 3
"""The response is delayed."""

_VERSIONS: Final = range(7, 14)
"""Before 7 zstd must be refused, which takes a look at more than the prefix."""
_FLEXIBLE_FROM: Final = 9
_TOPIC_ID_FROM: Final = 13
_ENTRIES_MAX: Final = 2000
_TIDY_FROM: Final = 8
_NAME_BYTES_MAX: Final = 120

_INT16: Final = Struct(">h")
_INT32: Final = Struct(">i")
_HEADER: Final = Struct(">ii")  # API and version, correlation id; of an answer: size, correlation id
_PRODUCER: Final = Struct(">43xqh")  # id and epoch in the header of a batch
_BATCH_BYTES_MIN: Final = 61
_TRANSACTIONAL: Final = 0x10
_EMPTY_TAGS: Final = b"\0\0\0"  # of the partition, the topic and the request
_PARTITION_BYTES: Final = 4


class ProducePathEntry:
    """One prefix: its replica, and how to answer."""

    __slots__ = (
        "acks",
        "flexible",
        "head",
        "is_transactional",
        "meter",
        "pack",
        "refuse",
        "replica",
        "size",
        "tail",
        "timeout_ms",
    )

    def __init__(self, replica: Replica, acks: int, flexible: bool, head: bytes, tail: bytes) -> None:
        self.timeout_ms = 0
        self.is_transactional = False
        self.meter = Meter()
        self.refuse: Refuse | None = None
        """Known once a response was delayed."""
        layout = _layout(len(head), len(tail))
        self.replica = replica
        self.acks = acks
        self.flexible = flexible
        self.head = head
        self.tail = tail
        self.pack = layout.pack
        self.size = layout.size - 4

    def for_replica(self, replica: Replica) -> ProducePathEntry:
        """Return the entry for another partition of the same topic."""
        head = self.head[:-_PARTITION_BYTES] + _INT32.pack(replica.partition)
        entry = ProducePathEntry(replica, self.acks, self.flexible, head, self.tail)
        entry.meter = self.meter
        entry.timeout_ms, entry.is_transactional, entry.refuse = self.timeout_ms, self.is_transactional, self.refuse
        return entry

    def continues_transaction(self, view: memoryview, position: int) -> bool:
        """Whether the batch at `position` belongs to a transaction that is open in the log. Raises WireError."""
        self.replica.check_serving()
        producer_id, epoch = _PRODUCER.unpack_from(view, position)
        return self.is_transactional and self.replica.log.producers.is_in_transaction(producer_id, epoch)

    def throttled(self, answer: bytes, throttle_ms: int) -> bytes:
        """The answer with the time that the client has to pause, which stands at the end of its tail."""
        end = len(answer) - self.flexible
        return answer[: end - 4] + _INT32.pack(throttle_ms) + answer[end:]

    def instead(self, answer: bytes, lost: Lost) -> bytes | None:
        """The answer when the append did not survive; None (acks=0) closes the connection."""
        if not lost(self.replica):
            return answer
        if not answer:
            return None
        size, correlation_id = _HEADER.unpack_from(answer)
        return self.pack(size, correlation_id, self.head, errors.KAFKA_STORAGE_ERROR, -1, -1, -1, self.tail)


class DelayedSingleProduce(DelayedResponse):
    """Takes the place of a response until the followers have its only batch."""

    __slots__ = ("_answer", "_correlation_id", "_entry", "_error", "last_offset")

    def __init__(
        self, entry: ProducePathEntry, correlation_id: int, answer: bytes, last_offset: int, deadline_ms: int
    ) -> None:
        self.connection = None
        self.decided = False
        self.deadline_ms = deadline_ms
        self.last_offset = last_offset
        self._answer = answer
        self._entry = entry
        self._correlation_id = correlation_id
        self._error: WireError | None = None

    def throttle(self, throttle_ms: int) -> None:
        self._answer = self._entry.throttled(self._answer, throttle_ms)

    def decide(self, error: WireError | None) -> DelayedSingleProduce:
        self._error = error
        self.decided = True
        return self

    def parts(self) -> list[Any]:
        if self._error is None:
            return [self._answer]
        assert self._entry.refuse is not None
        return [self._entry.refuse(self._correlation_id, self._entry.replica.partition, self._error)]


@lru_cache
def _layout(head_bytes: int, tail_bytes: int) -> Struct:
    """size, correlation id, head, error code, base offset, append time, log start offset, tail."""
    return Struct(f">ii{head_bytes}shqqq{tail_bytes}s")


def throttle_last(answers: list[Any], doubts: list[Any], throttle_ms: int) -> None:
    """Put the time that the client has to pause into the last of these answers that `ProducePath.append` has made."""
    for place in range(len(answers) - 1, -1, -1):
        answer, entry = answers[place], doubts[place]
        if isinstance(answer, DelayedSingleProduce):
            answer.throttle(throttle_ms)
            return
        if answer and isinstance(entry, ProducePathEntry):
            answers[place] = entry.throttled(answer, throttle_ms)
            return


class ProducePath:
    """The prefixes one connection has used lately, with one client id.
    `find_replica` takes a topic id and a partition."""

    __slots__ = (
        "_by_topic",
        "_entries",
        "_find_replica",
        "_fixed_bytes",
        "_tidy_at",
        "_varying",
        "_versions",
        "client_id",
    )

    def __init__(self, find_replica: Callable[[bytes, int], Replica | None]) -> None:
        self._find_replica = find_replica
        self.client_id: str | None = None
        self.forget()

    def forget(self) -> None:
        """Send everything through the general handler again: what the connection may do has changed."""
        self._entries: dict[bytes, ProducePathEntry] = {}
        self._by_topic: dict[bytes, ProducePathEntry] = {}
        """An entry for each prefix without its partition."""
        self._tidy_at = _TIDY_FROM
        self._versions = -1
        self._fixed_bytes = self._varying = 0

    def append(
        self, view: memoryview, start: int, stop: int, now_ms: int, answers: list[Any], doubts: list[Any]
    ) -> int:
        """Handle the frame in view[start:stop] if its prefix is known: GENERAL, ANSWERED, WAITS or DELAYED.

        The answer (nothing for acks=0) and its doubt are added to the lists. A further call would cost several percent.
        """
        versions, correlation_id = _HEADER.unpack_from(view, start)
        if versions != self._versions:
            return GENERAL
        try:
            position = start + self._fixed_bytes + view[start + self._varying]
            prefix = view[start + 8 : position].tobytes()
            entry = self._entries.get(prefix) or self._derive(prefix)
            if entry is None:
                return GENERAL
            if entry.flexible:
                low, high = view[position], view[position + 1]
                if high < 128 <= low:  # a varint of two bytes: a batch of up to 16 KiB
                    length, position = low - 128 + high * 128, position + 2
                else:
                    length, position = uvarint(view, position)
                end = position + length - 1
                if end + 3 != stop or view[end:stop].tobytes() != _EMPTY_TAGS:
                    return GENERAL
            else:
                end = position + 4 + _INT32.unpack_from(view, position)[0]
                position += 4
                if end != stop:
                    return GENERAL
            replica, acks = entry.replica, entry.acks
            is_delayed = acks == -1 and replica.followers is not None
            if (
                (batch_bytes := end - position) < _BATCH_BYTES_MIN
                or (view[position + 22] & _TRANSACTIONAL and not entry.continues_transaction(view, position))
                or (is_delayed and entry.refuse is None)
            ):
                return GENERAL
            appended = replica.append(view[position:end], acks, now_ms)
        except IndexError, MalformedMessage, struct.error, WireError:
            return GENERAL
        if appended.duplicate:
            return GENERAL
        entry.meter.pending += batch_bytes
        if not acks:
            doubts.append(entry)
            answers.append(b"")
            return ANSWERED
        base_offset, last_offset, time_ms, log_start_offset, _ = appended
        answer = entry.pack(
            entry.size, correlation_id, entry.head, 0, base_offset, time_ms, log_start_offset, entry.tail
        )
        if is_delayed:
            delayed = DelayedSingleProduce(entry, correlation_id, answer, last_offset, now_ms + entry.timeout_ms)
            replica.add_pending(delayed)
            answers.append(delayed)
            doubts.append(None)
            return DELAYED
        doubts.append(entry)
        answers.append(answer)
        return WAITS if acks == -1 and replica.durable else ANSWERED

    def _derive(self, prefix: bytes) -> ProducePathEntry | None:
        """Add and return the entry for a new partition of a known topic, if this node has a replica."""
        known = self._by_topic.get(prefix[:-_PARTITION_BYTES])
        if known is None or len(self._entries) >= _ENTRIES_MAX:
            return None
        replica = self._find_replica(known.replica.topic_id, *_INT32.unpack(prefix[-_PARTITION_BYTES:]))
        return None if replica is None else self._entries.setdefault(prefix, known.for_replica(replica))

    def learn(
        self, frame: memoryview, request: Request[ProduceRequest], replica: Replica, refuse: Refuse | None = None
    ) -> None:
        """Remember the prefix of a request whose one batch the general handler has appended to `replica`; `refuse` from
        its response if that was delayed."""
        version = request.version
        if version not in _VERSIONS or len(replica.topic) > _NAME_BYTES_MAX:
            return
        before = _before_topic(request)
        head = _topic_and_partition(version, replica)
        if version >= _TOPIC_ID_FROM:
            varying = 10 + len(_client_id(request))
            fixed = 8 + len(before) + len(head)
        elif version >= _FLEXIBLE_FROM:
            varying = 8 + len(before) + 1
            fixed = 8 + len(before) + len(head) - 1 - len(replica.topic)
        else:
            varying = 8 + len(before) + 5
            fixed = 8 + len(before) + len(head) - len(replica.topic)
        prefix = before + head
        if frame[8 : 8 + len(prefix)] != prefix:
            return
        key = _INT16.pack(0) + _INT16.pack(version)
        layout = _INT32.unpack(key)[0], fixed, varying
        known = self._versions, self._fixed_bytes, self._varying
        if layout != known or request.client_id != self.client_id or len(self._entries) >= _ENTRIES_MAX:
            self.forget()
            self.client_id = request.client_id
            self._versions, self._fixed_bytes, self._varying = layout
        if len(self._entries) >= self._tidy_at:
            self._drop_deleted()
        entry = self._entries[prefix] = _entry(version, replica, request.body.acks, head)
        entry.timeout_ms = max(0, request.body.timeout_ms)
        entry.refuse = refuse
        if request.peer.client is not None:
            entry.meter = request.peer.client.produced[replica.topic]
        entry.is_transactional = bool(request.body.topic_data[0].partition_data[0].records[22] & _TRANSACTIONAL)
        if not request.peer.refused_batches.refusals:
            self._by_topic[prefix[:-_PARTITION_BYTES]] = entry

    def _drop_deleted(self) -> None:
        self._entries = {prefix: entry for prefix, entry in self._entries.items() if not entry.replica.removed}
        self._by_topic = {prefix: entry for prefix, entry in self._by_topic.items() if not entry.replica.removed}
        self._tidy_at = max(_TIDY_FROM, 2 * len(self._entries))


def _client_id(request: Request[ProduceRequest]) -> bytes:
    return b"" if request.client_id is None else request.client_id.encode()


def _before_topic(request: Request[ProduceRequest]) -> bytes:
    """What lies between the correlation id and the topics, when nothing unusual does."""
    name, body = _client_id(request), request.body
    length = _INT16.pack(-1 if request.client_id is None else len(name))
    return length + name + _transactional_id(request) + _INT16.pack(body.acks) + _INT32.pack(body.timeout_ms)


def _transactional_id(request: Request[ProduceRequest]) -> bytes:
    """In flexible versions with the header's empty tags in front."""
    text = request.body.transactional_id
    data = b"" if text is None else text.encode()
    if request.version >= _FLEXIBLE_FROM:
        return b"\0" + uvarint_bytes(0 if text is None else len(data) + 1) + data
    return _INT16.pack(-1 if text is None else len(data)) + data


def _topic_and_partition(version: int, replica: Replica) -> bytes:
    """One topic and one partition, the same in request and answer."""
    index = _INT32.pack(replica.partition)
    if version >= _TOPIC_ID_FROM:
        return b"\2" + replica.topic_id + b"\2" + index
    name = replica.topic.encode()
    if version >= _FLEXIBLE_FROM:
        return b"\2" + bytes([len(name) + 1]) + name + b"\2" + index
    return _INT32.pack(1) + _INT16.pack(len(name)) + name + _INT32.pack(1) + index


def _entry(version: int, replica: Replica, acks: int, head: bytes) -> ProducePathEntry:
    if version >= _FLEXIBLE_FROM:
        # No record errors, no message, end of partition and topic, throttle time, end of the answer.
        return ProducePathEntry(replica, acks, True, b"\0" + head, b"\1\0\0\0" + _INT32.pack(0) + b"\0")
    without_errors = _INT32.pack(0) + _INT16.pack(-1) if version >= 8 else b""
    return ProducePathEntry(replica, acks, False, head, without_errors + _INT32.pack(0))
