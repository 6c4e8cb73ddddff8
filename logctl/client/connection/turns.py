"""Runs several blocking reads in turns, so that their requests are on the line at the same time.

Each read has a thread, but only one thread runs at any time, so the client needs no locks. A read runs until it would
wait for a socket or sleep. When all reads have had their turn, the caller waits once for all their connections. Reads
take their turns in the given order, so their first requests on a connection keep that order.
"""

from __future__ import annotations

import threading
from collections.abc import Callable, Sequence
from contextvars import copy_context
from typing import Any

from logctl.client.connection.client import serve
from logctl.client.connection.link import Link
from logctl.client.deadline import this_thread


class _Interrupted(BaseException):
    """Unwinds a read whose caller was interrupted."""


class _Read(threading.Thread):
    """A read in its thread. `links` and `wait_s`: what the read waits for between its turns."""

    def __init__(self, read: Callable[[], Any]) -> None:
        super().__init__(name="read", daemon=True, context=copy_context())
        self.links: Sequence[Link] = ()
        self.wait_s = 0.0
        self.is_done = False
        self.result: Any = None
        self.error: BaseException | None = None
        self._read = read
        self._has_moved = False
        self._is_interrupted = False
        self._turn_begun, self._turn_ended = threading.Semaphore(0), threading.Semaphore(0)

    def run(self) -> None:
        this_thread.end_turn = self._end_turn
        try:
            self.result = self._read()
        except BaseException as error:
            self.error = error
        self.is_done = True
        self._turn_ended.release()

    def take_turn(self, has_moved: bool) -> None:
        """Let the read run until it waits or ends. `has_moved`: a socket was ready since its last turn."""
        self._has_moved = has_moved
        if self.ident is None:
            self.start()
        else:
            self._turn_begun.release()
        self._turn_ended.acquire()

    def stop(self) -> None:
        """End the read at its present or next wait, and join its thread."""
        self._is_interrupted = True
        self._turn_begun.release()
        if self.is_alive():
            self.join()

    def _end_turn(self, links: Sequence[Link], wait_s: float) -> bool:
        self.links, self.wait_s = links, wait_s
        self._turn_ended.release()
        if not self._is_interrupted:
            self._turn_begun.acquire()
        if self._is_interrupted:
            raise _Interrupted
        return self._has_moved


def run_in_turns(functions: Sequence[Callable[[], Any]]) -> list[Any]:
    """Run all functions to their end, and return their results. Raises the error of the first function that has one."""
    reads = waiting = [_Read(function) for function in functions]
    has_moved = False
    try:
        while waiting:
            for read in waiting:
                read.take_turn(has_moved)
            if waiting := [read for read in waiting if not read.is_done]:
                links = dict.fromkeys(link for read in waiting for link in read.links if link.busy)
                has_moved = serve(list(links), min(read.wait_s for read in waiting))
    finally:
        for read in reads:
            read.stop()
    for read in reads:
        if read.error is not None:
            raise read.error
    return [read.result for read in reads]
