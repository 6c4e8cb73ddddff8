"""Responses to acks=all that wait until the high watermark has passed the appended batches.

Theory of operation
-------------------
A batch appended to a partition with followers is a *pending batch* of its replica (`PendingBatches`), in the order of
offsets. When the high watermark moves, only the batches below it are looked at, so waiting ones cost nothing. A pending
batch is decided by

- the high watermark: it is replicated;
- an in-sync set smaller than min.insync.replicas: the batch is in the log, and not committed before there are more
  members (NOT_ENOUGH_REPLICAS_AFTER_APPEND);
- the end of this node's leadership, even if it leads again: the batch may be truncated (NOT_LEADER_OR_FOLLOWER);
- a disk that did not take the batch, or failed later (KAFKA_STORAGE_ERROR), and the deletion of the partition;
- the timeout of the request (REQUEST_TIMED_OUT): the batch may be kept all the same.

A response (`DelayedResponse`) is decided with the last of its batches. Decided responses gather in
`DelayedOperationPurgatory.decided`. At the end of the tick the server sends them, in the order of the requests of each
connection (`connection.py`). So a connection may have many requests waiting at once, and the fetch of a follower can
decide the responses to all of them.

Timeouts are not checked batch by batch: the earliest deadline of all is known (too early at worst), and when it has
come, all pending batches are looked at once.
"""

from __future__ import annotations

from bisect import insort
from collections import deque
from collections.abc import Callable, Mapping
from dataclasses import dataclass
from typing import TYPE_CHECKING, Any, Final

from logctl.wire import errors
from logctl.wire.errors import WireError

if TYPE_CHECKING:
    from logctl.engine.broker.partitions.replica import Replica

Key = tuple[int, int]
"""(place of the topic in the request, place of the partition in the topic)."""
Refuse = Callable[[int, int, WireError], bytes]
"""Returns the frame of an error response, given the correlation id and the partition."""
_LATE: Final = "Not all in-sync replicas have the batch yet; it may still be committed"


class DelayedResponse:
    """A response that waits. `connection` is set by the server."""

    __slots__ = ("connection", "deadline_ms", "decided")

    def __init__(self, deadline_ms: int) -> None:
        self.deadline_ms = deadline_ms
        self.decided = False
        self.connection: Any = None

    def parts(self) -> list[Any]:
        """The frame of the response, once it is decided; called once."""
        raise NotImplementedError


class PendingBatch:
    """One batch of a produce request."""

    __slots__ = ("deadline_ms", "delayed", "key", "last_offset")

    def __init__(self, delayed: DelayedProduce, key: Key, last_offset: int) -> None:
        self.delayed = delayed
        self.key = key
        self.last_offset = last_offset
        self.deadline_ms = delayed.deadline_ms

    def decide(self, error: WireError | None) -> DelayedResponse | None:
        """The response, if this was its last pending batch."""
        return self.delayed.decide(self.key, error)


class DelayedProduce(DelayedResponse):
    """The response to a request with any number of batches. `make` gets the error of each that failed."""

    __slots__ = ("_errors", "_make", "_pending")

    def __init__(self, deadline_ms: int, make: Callable[[Mapping[Key, WireError]], list[Any]]) -> None:
        super().__init__(deadline_ms)
        self._errors: dict[Key, WireError] = {}
        self._make = make
        self._pending = 0

    def await_all(self, batches: list[tuple[Key, Replica, int]]) -> None:
        """Of each batch: where it stands in the request, its replica, and its last offset."""
        self._pending = len(batches)
        for key, replica, last_offset in batches:
            replica.add_pending(PendingBatch(self, key, last_offset))

    def decide(self, key: Key, error: WireError | None) -> DelayedResponse | None:
        if error is not None:
            self._errors[key] = error
        self._pending -= 1
        self.decided = not self._pending
        return self if self.decided else None

    def parts(self) -> list[Any]:
        return self._make(self._errors)


@dataclass(frozen=True, slots=True)
class AfterReplication:
    """The response to a produce request that waits for other replicas. `only` is the replica when there was one batch
    for one partition and it was appended; `refuse` is then for all such requests to its topic."""

    delayed: DelayedResponse
    only: Replica | None
    refuse: Refuse | None


class PendingBatches:
    """The pending batches of one replica, by rising last offset. Decided responses go to `decided`."""

    __slots__ = ("_decided", "_pending")

    def __init__(self, decided: list[DelayedResponse]) -> None:
        self._decided = decided
        self._pending: deque[Any] = deque()

    def __len__(self) -> int:
        return len(self._pending)

    def add(self, batch: Any) -> None:
        """Add a `PendingBatch`, or a `DelayedResponse` with a single batch."""
        waiting = self._pending
        if waiting and batch.last_offset < waiting[-1].last_offset:  # of a batch that was sent before
            insort(waiting, batch, key=_last_offset)
        else:
            waiting.append(batch)

    def complete_below(self, end: int) -> None:
        """Batches below `end` are replicated."""
        waiting, decided = self._pending, self._decided
        while waiting and waiting[0].last_offset < end:
            delayed = waiting.popleft().decide(None)
            if delayed is not None:
                decided.append(delayed)

    def fail_from(self, offset: int, error: WireError) -> None:
        """Batches that reach `offset` or beyond are lost."""
        waiting = self._pending
        while waiting and waiting[-1].last_offset >= offset:
            self._fail(waiting.pop(), error)

    def fail_all(self, error: WireError) -> None:
        failed, self._pending = self._pending, deque()
        for batch in failed:
            self._fail(batch, error)

    def expire(self, now_ms: int | None) -> int | None:
        """Fail the batches whose timeout is over, or all without a time; the earliest deadline of the others."""
        waiting, self._pending = self._pending, deque()
        for batch in waiting:
            if now_ms is None or batch.deadline_ms <= now_ms:
                self._fail(batch, WireError(errors.REQUEST_TIMED_OUT, _LATE))
            else:
                self._pending.append(batch)
        return min((batch.deadline_ms for batch in self._pending), default=None)

    def _fail(self, batch: Any, error: WireError) -> None:
        delayed = batch.decide(error)
        if delayed is not None:
            self._decided.append(delayed)


def _last_offset(batch: Any) -> int:
    offset: int = batch.last_offset
    return offset
