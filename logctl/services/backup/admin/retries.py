"""Repeats the requests to a store that fail with a transient error.

The store's own retries are short, because a broker repeats its failed jobs. A backup that ends must start over.
"""

from __future__ import annotations

import threading
from collections.abc import Callable, Iterable, Iterator, Sequence
from typing import Final

from logctl.admin.tier.store_contents import in_parallel
from logctl.client.deadline import Backoff, Deadline
from logctl.common.advice import advising, selected_cluster
from logctl.common.errors import Cancelled
from logctl.tier.store import ObjectStore, StoredObject, StoreFault

_NOTE_INTERVAL_S: Final = 30.0


class _Worker(threading.local):
    abandoned: threading.Event | None = None
    """Set when the caller of `parallel_requests` no longer waits for this thread's result."""


_worker: Final = _Worker()


def parallel_requests[Item, Result](
    function: Callable[[Item], Result], items: Iterable[Item], threads: int
) -> Iterator[Result]:
    """Yield the results in the order of the items. After an error or Ctrl-C, the threads stop their retries, which
    would otherwise delay the exit of the process."""
    abandoned, cluster = threading.Event(), selected_cluster.get()

    def call(item: Item) -> Result:
        _worker.abandoned = abandoned
        with advising(cluster):
            return function(item)

    try:
        yield from in_parallel(call, items, threads)
    finally:
        abandoned.set()


class RetryingStore:
    """An object store that repeats each request for up to `timeout_s` after its first failure. The command's `deadline`
    cancels the retries, and is renewed by each response."""

    def __init__(self, store: ObjectStore, timeout_s: float, deadline: Deadline, note: Callable[[str], None]) -> None:
        self._store, self._timeout_s, self._deadline, self._note = store, timeout_s, deadline, note
        self._next_note, self._note_lock = Deadline(0), threading.Lock()
        self.url = store.url

    def put(self, key: str, parts: Iterable[bytes], size_bytes: int) -> None:
        repeatable = list(parts)
        self._request(lambda: self._store.put(key, repeatable, size_bytes))

    def get(self, key: str, position: int = 0, length: int | None = None) -> bytes | memoryview:
        return self._request(lambda: self._store.get(key, position, length))

    def size(self, key: str) -> int:
        return self._request(lambda: self._store.size(key))

    def delete(self, keys: Sequence[str]) -> None:
        self._request(lambda: self._store.delete(keys))

    def folders(self, folder: str = "") -> list[str]:
        return self._request(lambda: self._store.folders(folder))

    def objects(self, folder: str) -> Iterator[StoredObject]:
        return iter(self._request(lambda: list(self._store.objects(folder))))

    def _request[Result](self, send: Callable[[], Result]) -> Result:
        retries: Deadline | None = None
        backoff = Backoff()
        while True:
            try:
                result = send()
            except StoreFault as fault:
                if not fault.is_transient:
                    raise
                retries = retries or Deadline(self._timeout_s, whole=self._deadline)
                self._await_retry(fault, retries, backoff)
            else:
                self._deadline.renew()
                return result

    def _await_retry(self, fault: StoreFault, retries: Deadline, backoff: Backoff) -> None:
        """Pause before the next attempt. Raises Cancelled, and StoreFault when the time is over."""
        with self._note_lock:
            if self._next_note.expired and not retries.expired:
                self._next_note = Deadline(_NOTE_INTERVAL_S)
                self._note(f"{fault.message}; retrying for up to {retries.left_s:.0f} s")
        backoff.pause(retries)
        if retries.cancelled or (_worker.abandoned and _worker.abandoned.is_set()):
            raise Cancelled("cancelled") from None
        if retries.expired:
            message = f"{fault.message}; no retry succeeded {retries.limit}"
            raise StoreFault(message, f"{fault.hint}, or raise --timeout") from None
