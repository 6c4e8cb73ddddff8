"""Reading from the cluster at intervals, in threads beside the screen.

Theory of operation
-------------------
A `PolledSource` says what is read and how often. Each watched source has a worker thread with a connection of its own,
so that a broker that does not answer delays no other source. A worker delivers a `Reading`, which nothing changes
later. A read that failed delivers the last value again with the error and the old time, so that rows stay and their age
shows.

The next read begins one interval after the last one ended, and later where a read takes more than half of its interval:
a slow cluster is not loaded further. After failures the pause doubles up to ten seconds. Sources that no screen
watches send nothing. Connections of sources that are no longer watched are kept for the next ones.

A source that is `of_window` reads about the items in the window only, and reads again soon after others have come into
it.
"""

from __future__ import annotations

import threading
import time
from collections.abc import Callable, Mapping, Sequence
from contextlib import AbstractContextManager, ExitStack
from functools import cached_property
from types import MappingProxyType
from typing import TYPE_CHECKING, Any, Final, NamedTuple

from logctl.common.errors import LogctlError, unexpected

if TYPE_CHECKING:
    from logctl.admin.contexts.session import Session

Item = Mapping[str, Any]

_FAILURE_PAUSE_MAX_S: Final = 10.0
_WINDOW_PAUSE_S: Final = 0.2
"""The least time between two reads about the window, while the operator scrolls."""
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
"""(session, names of the items in the window) -> what was found."""


class PolledSource(NamedTuple):
    """What is read, and how often. `of_window`: only about the items in the window. `diagnose`: gives the cause of
    a failed read."""

    name: str
    interval_s: float
    read: Read
    of_window: bool = False
    diagnose: Callable[[Session, LogctlError], Item] | None = None


class Reading(NamedTuple):
    """The newest state of a source. `read_s`: when the value was read, in seconds since 1970; None before the first
    value. `error`: why the newest read failed. `took_s` and `requests`: what the read cost.
    `failed_s`: when a recorded read failed. `cause`: of the error, where the source has a diagnosis."""

    source: str
    value: ReadItems | None = None
    read_s: float | None = None
    error: LogctlError | None = None
    took_s: float = 0.0
    requests: int = 0
    failed_s: float | None = None
    cause: Item | None = None


Connect = Callable[[], AbstractContextManager["Session"]]


class Collector:
    """The worker threads. `deliver` is called in them."""

    def __init__(self, connect: Connect, deliver: Callable[[Reading], None]) -> None:
        self.pace = 1.0
        """Factor of all intervals: 2 reads half as often."""
        self.frozen = False
        """Read only when `read_now` is called."""
        self._visible: Sequence[str] = ()
        self._connect = connect
        self._deliver = deliver
        self._workers: dict[str, _Worker] = {}
        self._idle: list[_Connection] = []
        self._closed = False
        self._lock = threading.Lock()

    @property
    def visible(self) -> Sequence[str]:
        """Names of the items in the window."""
        return self._visible

    @visible.setter
    def visible(self, names: Sequence[str]) -> None:
        before, self._visible = self._visible, names
        if set(names) == set(before):
            return
        for worker in self._workers.values():
            if worker.source.of_window and not self.frozen:
                worker.due.set()

    def watch(self, sources: Sequence[PolledSource]) -> None:
        """Read these sources from now on, and no others."""
        wanted = {source.name: source for source in sources}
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
        self.watch(())
        end_s = time.monotonic() + _END_TIMEOUT_S
        for worker in workers:
            worker.join(max(0.0, end_s - time.monotonic()))
        with self._lock:
            self._closed = True
            idle, self._idle = self._idle, []
        for connection in idle:
            connection.close()

    def pause_s(self, source: PolledSource, took_s: float, failures: int) -> float | None:
        """How long to wait after a read; None: until `read_now`."""
        if self.frozen:
            return None
        interval_s = max(source.interval_s * self.pace, 2 * took_s)
        return min(interval_s * float(2**failures), max(interval_s, _FAILURE_PAUSE_MAX_S))

    # For the workers.

    def take_connection(self) -> _Connection:
        with self._lock:
            if self._idle:
                return self._idle.pop()
        return _Connection(self._connect())

    def return_connection(self, connection: _Connection) -> None:
        with self._lock:
            if not self._closed:
                self._idle.append(connection)
                return
        connection.close()

    def deliver(self, worker: _Worker, reading: Reading) -> None:
        """Pass a reading on while its source is watched."""
        if self._workers.get(worker.source.name) is worker:
            self._deliver(reading)


class _Connection:
    """A session that is kept open between reads."""

    def __init__(self, opening: AbstractContextManager[Session]) -> None:
        self._stack = ExitStack()
        self.session = self._stack.enter_context(opening)

    def close(self) -> None:
        self._stack.close()


class _Worker:
    """The thread of one source."""

    def __init__(self, collector: Collector, source: PolledSource) -> None:
        self.source = source
        self.due = threading.Event()
        self._collector = collector
        self._stopped = False
        self._session: Session | None = None
        self._newest = Reading(source.name)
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
        connection: _Connection | None = None
        while not self._stopped:
            self.due.clear()
            began_s = time.monotonic()
            try:
                connection = connection or self._collector.take_connection()
                self._read(connection.session)
                self.failures = 0
            except Exception as error:  # the screen shows it, and the other sources go on
                self._failed(error)
                if connection is not None:
                    connection.close()  # it may be half open
                    connection = None
            took_s = time.monotonic() - began_s
            self._newest = self._newest._replace(took_s=took_s)
            self._collector.deliver(self, self._newest)
            if self.source.of_window:
                time.sleep(_WINDOW_PAUSE_S)
            self.due.wait(self._collector.pause_s(self.source, took_s, self.failures))
        if connection is not None:
            self._collector.return_connection(connection)

    def join(self, timeout_s: float) -> None:
        """Wait for the end of the thread after `stop`."""
        self._thread.join(timeout_s)

    def _read(self, session: Session) -> None:
        session = self._session = session.renewed()
        if self._stopped:
            return
        before = session.cluster.client.requests_sent
        value = self.source.read(session, self._collector.visible)
        requests = session.cluster.client.requests_sent - before
        _ = value.by_name  # made here and not in the thread of the screen
        self._newest = Reading(self.source.name, value, time.time(), requests=requests)

    def _failed(self, error: Exception) -> None:
        self.failures += 1
        if not isinstance(error, LogctlError):
            error = unexpected(error)
        diagnose, session = self.source.diagnose, self._session
        cause = diagnose(session, error) if diagnose is not None and session is not None else None
        self._newest = self._newest._replace(error=error, cause=cause)
