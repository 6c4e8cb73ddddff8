"""The number of requests of each API, and the time until their responses.

A request begins when the loop wakes for the turn that reads the request, and ends when its response is given to the
socket. The time thus includes waiting while parked, for the flush and for followers. Responses leave in order, so a
request ends when the entries that its tick has added to `Connection.held` have left. Requests that a connection sent in
one tick end together.
"""

from __future__ import annotations

from collections import Counter, defaultdict, deque
from collections.abc import Iterable
from time import perf_counter
from typing import TYPE_CHECKING, Final

from logctl.common.metrics.exposition import Buckets
from logctl.wire.api import API

if TYPE_CHECKING:
    from logctl.engine.network.connection import Connection
    from logctl.engine.network.poller import LoopTimes

_PRODUCE: Final = 0

Begun = tuple[int, int, float]
"""API key, number of requests, and their start."""


class _Unanswered:
    """Of one connection. `new`: the requests of this tick; a parked request is the last. `held`: earlier requests, each
    run with the number of entries that must have left `Connection.held`. `entered` entries were added so far, and
    `length` are still there."""

    __slots__ = ("entered", "held", "length", "new")

    def __init__(self) -> None:
        self.new: list[Begun] = []
        self.held: deque[tuple[int, list[Begun]]] = deque()
        self.entered = self.length = 0


class RequestTimes:
    """`counts` and `seconds` are by API key."""

    def __init__(self, loop_times: LoopTimes) -> None:
        self.counts: Counter[int] = Counter()
        self.seconds: defaultdict[int, Buckets] = defaultdict(Buckets)
        self.loop_times = loop_times
        self._unanswered: defaultdict[Connection, _Unanswered] = defaultdict(_Unanswered)

    def received(self, connection: Connection, api_key: int) -> None:
        """A request is about to be handled."""
        if api_key in API:
            self.counts[api_key] += 1
            self._unanswered[connection].new.append((api_key, 1, self.loop_times.woke_s))

    def produced(self, connection: Connection, count: int) -> None:
        """Produce requests took the fast path. They came before a request that is parked by now."""
        self.counts[_PRODUCE] += count
        self._unanswered[connection].new.insert(0, (_PRODUCE, count, self.loop_times.woke_s))

    def answered_at_once(self, api_key: int) -> None:
        """A request was answered outside a tick."""
        self.counts[api_key] += 1
        self.seconds[api_key].observe(perf_counter() - self.loop_times.woke_s)

    def tick_ended(self, connections: Iterable[Connection]) -> None:
        """These connections have sent the responses of the tick, or hold them."""
        for connection in connections:
            unanswered = self._unanswered.get(connection)
            if unanswered is None or connection.closed:
                continue
            answered = unanswered.new
            unanswered.new = [answered.pop()] if answered and connection.parked is not None else []
            if connection.held:
                unanswered.entered += len(connection.held) - unanswered.length
                unanswered.length = len(connection.held)
                if answered:
                    unanswered.held.append((unanswered.entered, answered))
            else:
                self._observe(answered)

    def responses_left(self, connection: Connection) -> None:
        """The connection has sent some of its held responses."""
        unanswered = self._unanswered.get(connection)
        if unanswered is not None:
            unanswered.length = len(connection.held or ())
            held, left = unanswered.held, unanswered.entered - unanswered.length
            while held and held[0][0] <= left:
                self._observe(held.popleft()[1])

    def forget_closed(self) -> None:
        """Requests that a closed connection left unanswered get no time."""
        for connection in [connection for connection in self._unanswered if connection.closed]:
            del self._unanswered[connection]

    def _observe(self, answered: list[Begun]) -> None:
        now_s = perf_counter()
        for api_key, count, begun_s in answered:
            self.seconds[api_key].observe(now_s - begun_s, count)
