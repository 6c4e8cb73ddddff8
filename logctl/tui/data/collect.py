"""Reading from the cluster at intervals, in threads beside the screen.

Theory of operation
-------------------
A `PolledSource` says what is read and how often. Each watched source has a worker thread, which borrows a session from
the pool for each read. A worker delivers a `Reading`, which nothing changes later. A read that failed delivers the last
value again with the error and the old time, so that rows stay and their age shows.

The next read begins one interval after the last one ended, and later where a read takes more than half of its interval:
a slow cluster is not loaded further. After failures the pause doubles up to ten seconds. A source whose `state` stays
the same is read less often (`IdleBackoff`). Sources that no screen watches send nothing.

Sources with the same `beat_s` shorten their pauses so that their reads begin together, and can share data.

A source that is `of_window` reads about the items in the window only, and reads again soon after others have come into
it. While a table is sorted or filtered by its figures, the source reads about all items, and pauses the longer the more
bytes that takes.
"""

from __future__ import annotations

import threading
import time
from collections.abc import Callable, Mapping, Sequence
from functools import cached_property
from types import MappingProxyType
from typing import TYPE_CHECKING, Any, Final, NamedTuple

from logctl.common.errors import LogctlError, unexpected
from logctl.common.idle_backoff import IdleBackoff
from logctl.tui.data.session_pool import Connect, SessionPool

if TYPE_CHECKING:
    from logctl.admin.contexts.session import Session

Item = Mapping[str, Any]

_FAILURE_PAUSE_MAX_S: Final = 10.0
_COST_PAUSE_MAX_S: Final = 30.0
_WINDOW_PAUSE_S: Final = 0.2
"""The least time between two reads about the window, while the operator scrolls."""
_ALL_ROWS_BYTES_PER_S: Final = 50_000
"""Pauses of up to `_COST_PAUSE_MAX_S` keep the reads of all rows, for a sort or a filter, at this rate."""
_ALL_ROWS_TIMEOUT_FACTOR: Final = 4
_SESSION_PATIENCE_S: Final = 2.0
_END_TIMEOUT_S: Final = 1.0
_NOTHING: Final[Mapping[str, Any]] = MappingProxyType({})


class ReadItems:
    """What a read found: items with a `name` each, why others are missing (by name), and facts about the whole. All of
    it can be written as JSON."""

    def __init__(
        self, items: Sequence[Item], errors: Mapping[str, str] = _NOTHING, facts: Mapping[str, Any] = _NOTHING
    ) -> None:
        self.items = items
        self.errors = errors
        self.facts = facts

    @cached_property
    def by_name(self) -> Mapping[str, Item]:
        return {item["name"]: item for item in self.items}


Read = Callable[["Session", Sequence[str]], ReadItems]
"""(session, names of the items in the window, or of all items) -> what was found."""


class PolledSource(NamedTuple):
    """What is read, and how often. `of_window`: only about the items in the window. `diagnose`: gives the cause of
    a failed read. `state`: gives a value that stays equal while the source is idle. `beat_s`: reads begin at
    multiples of this time. `cpu_factor`: from the second read on, the pause is this multiple of the read's CPU time, if
    that is longer than the interval. `partial_interval_s`: the interval while the fact `partial` is set."""

    name: str
    interval_s: float
    read: Read
    of_window: bool = False
    diagnose: Callable[[Session, LogctlError], Item] | None = None
    state: Callable[[ReadItems], object] | None = None
    beat_s: float = 0.0
    cpu_factor: float = 0.0
    partial_interval_s: float = 0.0


class Reading(NamedTuple):
    """The newest state of a source. `read_s`: when the value was read, in seconds since 1970; None before the first
    value. `error`: why the newest read failed. `took_s` and `requests`: what the read cost.
    `failed_s`: when a recorded read failed. `cause`: of the error, where the source has a diagnosis.
    `idle_pause_s`: the least time until the next read, because nothing has changed or the read is costly."""

    source: str
    value: ReadItems | None = None
    read_s: float | None = None
    error: LogctlError | None = None
    took_s: float = 0.0
    requests: int = 0
    failed_s: float | None = None
    cause: Item | None = None
    idle_pause_s: float = 0.0


class Collector:
    """The worker threads. `deliver` is called in them."""

    def __init__(self, connect: Connect, deliver: Callable[[Reading], None]) -> None:
        self.pace = 1.0
        """Factor of all intervals: 2 reads half as often."""
        self.frozen = False
        """Read only when `read_now` is called."""
        self._visible: Sequence[str] = ()
        self._all_rows: Mapping[str, Sequence[str]] = {}
        self.sessions = SessionPool(connect)
        self._deliver = deliver
        self._began_s = time.monotonic()
        self._workers: dict[str, _Worker] = {}
        self._is_closed = False

    def choose_rows(self, visible: Sequence[str], all_rows: Mapping[str, Sequence[str]]) -> None:
        """Set the items that sources read about: those in the window, unless `all_rows` has the source."""
        has_scrolled, before = set(visible) != set(self._visible), self._all_rows
        self._visible, self._all_rows = visible, all_rows
        for name, worker in self._workers.items():
            reads_all = bool(all_rows.get(name))
            is_due = reads_all != bool(before.get(name)) or (has_scrolled and not reads_all)
            if is_due and worker.source.of_window and not self.frozen:
                worker.due.set()

    def watch(self, sources: Sequence[PolledSource]) -> None:
        """Read these sources from now on, and no others. After `close`, no source is read."""
        wanted = {} if self._is_closed else {source.name: source for source in sources}
        for name in [name for name in self._workers if name not in wanted]:
            self._workers.pop(name).stop()
        for name, source in wanted.items():
            if name not in self._workers:
                worker = self._workers[name] = _Worker(self, source)
                worker.start()
            elif (worker := self._workers[name]).source.interval_s != source.interval_s:
                is_quicker, worker.source = source.interval_s < worker.source.interval_s, source
                if is_quicker and not self.frozen:
                    worker.due.set()

    def read_now(self) -> None:
        """Read all watched sources at once."""
        for worker in list(self._workers.values()):
            worker.due.set()

    def retry_failed(self) -> None:
        """Read the sources whose last read failed at once: another source has an answer again."""
        for worker in list(self._workers.values()):
            if worker.failures:
                worker.due.set()

    def freeze(self, frozen: bool) -> None:
        """Stop reading until this is called with False."""
        self.frozen = frozen
        if not frozen:
            self.read_now()

    def close(self) -> None:
        """Stop all workers; reads under way are cancelled."""
        workers = list(self._workers.values())
        self._is_closed = True
        self.watch(())
        end_s = time.monotonic() + _END_TIMEOUT_S
        for worker in workers:
            worker.join(max(0.0, end_s - time.monotonic()))
        self.sessions.close()

    def pause_s(self, source: PolledSource, reading: Reading, failures: int) -> float | None:
        """How long to wait after a read; None: until `read_now`."""
        if self.frozen:
            return None
        interval_s = max(max(source.interval_s, reading.idle_pause_s) * self.pace, 2 * reading.took_s)
        if (beat_s := source.beat_s * self.pace) and not failures:
            pause_s = interval_s - (time.monotonic() - self._began_s + interval_s) % beat_s
            return pause_s if reading.took_s + pause_s >= beat_s / 5 else pause_s + beat_s  # a rate needs some time
        return min(interval_s * float(2**failures), max(interval_s, _FAILURE_PAUSE_MAX_S))

    # For the workers.

    def rows_of(self, source: PolledSource) -> tuple[Sequence[str], bool]:
        """Return the names that the source reads about, and whether these are all rows."""
        all_rows = self._all_rows.get(source.name) if source.of_window else None
        return all_rows or self._visible, bool(all_rows)

    def deliver(self, worker: _Worker, reading: Reading) -> None:
        """Pass a reading on while its source is watched."""
        if self._workers.get(worker.source.name) is worker:
            self._deliver(reading)


class _Worker:
    """The thread of one source."""

    def __init__(self, collector: Collector, source: PolledSource) -> None:
        self.source = source
        self.due = threading.Event()
        self._collector = collector
        self._stopped = False
        self._session: Session | None = None
        self._newest = Reading(source.name)
        self._backoff = IdleBackoff()
        self.failures = 0
        self._thread = threading.Thread(target=self._work, name=f"read {source.name}", daemon=True)

    def start(self) -> None:
        self._thread.start()

    def stop(self) -> None:
        self._stopped = True
        if (session := self._session) is not None:
            session.deadline.cancel()
        self.due.set()

    def _work(self) -> None:
        is_awaited = True  # the operator waits for the first read, and for each read that was asked for
        while not self._stopped:
            self.due.clear()
            if is_awaited:
                self._backoff = IdleBackoff()
            began_s = time.monotonic()
            try:
                with self._collector.sessions.borrow(0.0 if is_awaited else _SESSION_PATIENCE_S) as session:
                    began_s = time.monotonic()
                    self._read(session, is_awaited)
                self.failures = 0
            except Exception as error:  # the screen shows it, and the other sources go on
                self._failed(error)
            self._newest = self._newest._replace(took_s=time.monotonic() - began_s)
            self._collector.deliver(self, self._newest)
            if self.source.of_window:
                time.sleep(_WINDOW_PAUSE_S)
            is_awaited = self.due.wait(self._collector.pause_s(self.source, self._newest, self.failures))

    def join(self, timeout_s: float) -> None:
        """Wait for the end of the thread after `stop`."""
        self._thread.join(timeout_s)

    def _read(self, session: Session, is_awaited: bool) -> None:
        self._session = session
        if self._stopped:
            return
        client = session.cluster.client
        requests_before, bytes_before = client.requests_sent, client.traffic_bytes
        cpu_before_s = time.thread_time()
        names, is_all = self._collector.rows_of(self.source)
        if is_all:
            session = session.until(session.deadline.at_least(_ALL_ROWS_TIMEOUT_FACTOR * session.timeout_s))
        value = self.source.read(session._replace(watched=True), names)
        _ = value.by_name  # made here and not in the thread of the screen
        state = self.source.state(value) if self.source.state and not value.errors else None
        read_bytes = client.traffic_bytes - bytes_before
        pause_s = self._backoff.pause_s(state, read_bytes, time.monotonic())
        if is_all and not is_awaited:  # a rate needs the second read soon
            pause_s = max(pause_s, min(_COST_PAUSE_MAX_S, read_bytes / _ALL_ROWS_BYTES_PER_S))
        pause_s = max(pause_s, self._pause_for_cost_s(value, time.thread_time() - cpu_before_s))
        requests = client.requests_sent - requests_before
        self._newest = Reading(self.source.name, value, time.time(), requests=requests, idle_pause_s=pause_s)

    def _pause_for_cost_s(self, value: ReadItems, cpu_s: float) -> float:
        """Return the pause that a large cluster needs; 0 if the interval is enough."""
        if self._newest.value is None:
            return 0.0
        of_partial_s = self.source.partial_interval_s if value.facts.get("partial") else 0.0
        pause_s = max(of_partial_s, min(_COST_PAUSE_MAX_S, self.source.cpu_factor * cpu_s))
        return pause_s if pause_s > self.source.interval_s else 0.0

    def _failed(self, error: Exception) -> None:
        self.failures += 1
        if not isinstance(error, LogctlError):
            error = unexpected(error)
        diagnose, session = self.source.diagnose, self._session
        cause = diagnose(session, error) if diagnose is not None and session is not None else None
        self._newest = self._newest._replace(error=error, cause=cause, idle_pause_s=0.0)
