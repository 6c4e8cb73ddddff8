"""Requests that wait for a partition to change, or for a deadline.

A fetch without new records, for example, is parked here. It watches some replicas (`WatchKey`). A replica that changes
calls `stir`; at the end of the tick `settle` tries the watching requests, each once however many of its replicas have
changed. A request whose deadline has come is answered with what there is. Nothing here reads a clock.

Produce requests that wait for other replicas are not parked: their batches wait with their replicas
(`partitions/delayed_produce.py`). Here is only which replicas have pending batches, the earliest deadline, and the
responses that are decided.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator
from heapq import heapify, heappop, heappush
from itertools import count
from typing import TYPE_CHECKING, Any, Final

if TYPE_CHECKING:
    from logctl.engine.broker.partitions.delayed_produce import DelayedResponse, PendingBatches
    from logctl.engine.broker.request import Request

NEVER_MS: Final = 1 << 62


class Watcher:
    """Is called once for each `settle` when something that it watches has changed."""

    __slots__ = ()

    is_fetch = False

    def stirred(self, waiting: DelayedOperationPurgatory, now_ms: int) -> None:
        raise NotImplementedError

    def marked(self, waiting: DelayedOperationPurgatory, now_ms: int) -> None:
        """The high watermark has moved, and nothing else."""
        self.stirred(waiting, now_ms)


class WatchKey:
    """Something that can be watched. `watchers` is None without any, which is nearly always."""

    __slots__ = ("watchers",)

    def __init__(self) -> None:
        self.watchers: dict[Watcher, None] | None = None

    def watch(self, watcher: Watcher) -> None:
        if self.watchers is None:
            self.watchers = {}
        self.watchers[watcher] = None

    def unwatch(self, watcher: Watcher) -> None:
        if self.watchers is not None:
            self.watchers.pop(watcher, None)
            if not self.watchers:
                self.watchers = None


class DelayedOperation(Watcher):
    """One waiting request. Subclasses say when it is ready and what to answer."""

    __slots__ = ("deadline_ms", "done", "places", "request")

    may_be_hastened = False
    """Whether it is harmless to give up before the deadline."""

    def __init__(self, request: Request[Any], places: Iterable[WatchKey], deadline_ms: int) -> None:
        self.request = request
        self.places = tuple(places)
        self.deadline_ms = deadline_ms
        self.done = False

    def stirred(self, waiting: DelayedOperationPurgatory, now_ms: int) -> None:
        if not self.done:
            waiting.attempt(self, now_ms)

    def attempt(self, now_ms: int) -> bool:
        """Answer if what was waited for is there; False to go on waiting."""
        raise NotImplementedError

    def give_up(self, now_ms: int) -> None:
        """The deadline has come: answer with what there is."""
        raise NotImplementedError


class PortionedOperation(DelayedOperation):
    """A request with much work, which takes one of its `steps` in each tick. The last step responds."""

    __slots__ = ("_steps", "_waiting")

    def __init__(
        self, request: Request[Any], steps: Iterator[None], waiting: DelayedOperationPurgatory, now_ms: int
    ) -> None:
        super().__init__(request, (), now_ms + 1)
        self._steps = steps
        self._waiting = waiting

    def give_up(self, now_ms: int) -> None:
        for _ in self._steps:
            self._waiting.park(PortionedOperation(self.request, self._steps, self._waiting, now_ms))
            return


class DelayedOperationPurgatory:
    """All parked requests of a node."""

    def __init__(self) -> None:
        self.faults: list[tuple[object, Exception]] = []
        """Requests, or operations without a request, that met a fault of the node; the server empties it."""
        self.decided: list[DelayedResponse] = []
        """Produce responses that are decided; the server empties it at the end of the tick."""
        self.has_unusual_work = False
        """A watcher other than a fetch, or a callback, has run and may have set a deadline; the server resets it."""
        self._pending_batches: dict[PendingBatches, None] = {}
        self.pending_due_ms = NEVER_MS
        """No pending batch times out before."""
        self._deadlines: list[tuple[int, int, DelayedOperation]] = []
        self._order = count()
        self._by_request: dict[Request[Any], DelayedOperation] = {}
        self._stirred: dict[Watcher, None] = {}
        self._marked: dict[Watcher, None] = {}

    def __len__(self) -> int:
        return len(self._by_request)

    def park(self, parked: DelayedOperation) -> None:
        """Keep it until `attempt` succeeds, its deadline comes, or it is cancelled."""
        self._by_request[parked.request] = parked
        heappush(self._deadlines, (parked.deadline_ms, next(self._order), parked))
        for place in parked.places:
            place.watch(parked)

    def stir(self, place: WatchKey) -> None:
        """`place` has moved: try its watchers at the next `settle`."""
        if place.watchers is not None:
            self._stirred.update(place.watchers)

    def mark(self, place: WatchKey) -> None:
        """The high watermark of `place` has moved."""
        if place.watchers is not None:
            self._marked.update(place.watchers)

    def track_pending(self, pending: PendingBatches, deadline_ms: int) -> None:
        """A replica has pending batches, one of them until `deadline_ms`."""
        self._pending_batches[pending] = None
        self.pending_due_ms = min(deadline_ms, self.pending_due_ms)

    def forget_pending(self, pending: PendingBatches) -> None:
        """All of these are decided, and none will be added."""
        self._pending_batches.pop(pending, None)

    def look_at(self, watcher: Watcher) -> None:
        """What it waits for may be there already: try it at the next `settle`."""
        self._stirred[watcher] = None

    @property
    def is_stirred(self) -> bool:
        """Whether `settle` has work."""
        return bool(self._stirred or self._marked)

    def settle(self, now_ms: int) -> None:
        """Try every stirred request once."""
        while self._stirred or self._marked:
            stirred, self._stirred = self._stirred, {}
            marked, self._marked = self._marked, {}
            for watcher in stirred:
                self.has_unusual_work |= not watcher.is_fetch
                watcher.stirred(self, now_ms)
            for watcher in marked:
                if watcher not in stirred:
                    self.has_unusual_work |= not watcher.is_fetch
                    watcher.marked(self, now_ms)

    def tick(self, now_ms: int) -> None:
        """Answer the requests whose deadline has come."""
        while self._deadlines and (self._deadlines[0][2].done or self._deadlines[0][0] <= now_ms):
            parked = heappop(self._deadlines)[2]
            if not parked.done:
                self._give_up(parked, now_ms)
        if self.pending_due_ms <= now_ms:
            self._expire_pending(now_ms)

    def _expire_pending(self, now_ms: int | None) -> None:
        dues = {pending: pending.expire(now_ms) for pending in self._pending_batches}
        self._pending_batches = {pending: None for pending, due_ms in dues.items() if due_ms is not None}
        self.pending_due_ms = min((due_ms for due_ms in dues.values() if due_ms is not None), default=NEVER_MS)

    def expire_all(self, now_ms: int) -> None:
        """Answer all requests: the node stops."""
        for parked in list(self._by_request.values()):
            self._give_up(parked, now_ms)
        self._expire_pending(None)

    def cancel(self, request: Request[Any]) -> None:
        """Drop a request whose connection is closed. Harmless when it is not parked here."""
        parked = self._by_request.get(request)
        if parked is not None:
            self._release(parked)

    def hasten(self, request: Request[Any], now_ms: int) -> None:
        """Answer a request at once with what there is, because another one follows on its connection."""
        parked = self._by_request.get(request)
        if parked is not None and parked.may_be_hastened:
            self._give_up(parked, now_ms)

    def next_deadline_ms(self) -> int | None:
        """The earliest deadline of a request still waiting, or None. With pending batches it may be too early."""
        while self._deadlines and self._deadlines[0][2].done:
            heappop(self._deadlines)
        due_ms = min(self._deadlines[0][0], self.pending_due_ms) if self._deadlines else self.pending_due_ms
        return due_ms if due_ms < NEVER_MS else None

    def attempt(self, parked: DelayedOperation, now_ms: int) -> None:
        """Try to answer it, and remove it then."""
        try:
            ready = parked.attempt(now_ms)
        except Exception as error:
            self.faults.append((parked.request, error))
            ready = True
        if ready:
            self._release(parked)

    def call(self, callback: Callable[..., None], *arguments: Any) -> None:
        """Call back a part of the node that has waited. A fault is noted, so that it affects no other callback."""
        self.has_unusual_work = True
        try:
            callback(*arguments)
        except Exception as error:
            self.faults.append((callback, error))

    def _give_up(self, parked: DelayedOperation, now_ms: int) -> None:
        self._release(parked)
        try:
            parked.give_up(now_ms)
        except Exception as error:
            self.faults.append((parked.request, error))

    def _release(self, parked: DelayedOperation) -> None:
        parked.done = True
        del self._by_request[parked.request]
        for place in parked.places:
            place.unwatch(parked)
        self._sweep()

    def _sweep(self) -> None:
        """Answered requests stay in the heap until their deadline; drop them once they are the greater part."""
        if len(self._deadlines) > 64 and len(self._deadlines) > 2 * len(self._by_request):
            self._deadlines = [entry for entry in self._deadlines if not entry[2].done]
            heapify(self._deadlines)
