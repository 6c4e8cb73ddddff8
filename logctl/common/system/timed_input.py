"""Reads a file, a pipe or a terminal with a timeout. On Windows, `select` takes only sockets."""

from __future__ import annotations

import os
import select
import stat
import sys
from collections.abc import Callable
from queue import Empty, Queue
from threading import Thread
from typing import Final

_CHUNK_BYTES: Final = 1 << 20
_CHUNKS_AHEAD: Final = 16

TimedRead = Callable[[float], bytes | None]
"""Takes a timeout in seconds. Returns the next bytes, b"" at the end, or None after the timeout. Raises OSError."""


def timed_reader(descriptor: int) -> TimedRead:
    """Return the function that reads the descriptor, which must have no other reader from now on."""
    if sys.platform == "win32":
        if stat.S_ISREG(os.fstat(descriptor).st_mode):
            return lambda timeout_s: os.read(descriptor, _CHUNK_BYTES)
        return ThreadedReader(descriptor).read

    def read(timeout_s: float) -> bytes | None:
        return os.read(descriptor, _CHUNK_BYTES) if select.select([descriptor], [], [], timeout_s)[0] else None

    return read


class ThreadedReader:
    """Reads ahead in a thread. The thread has its own descriptor, since a waiting read locks the descriptor."""

    def __init__(self, descriptor: int) -> None:
        self._chunks: Queue[bytes | OSError] = Queue(_CHUNKS_AHEAD)
        Thread(target=self._read_all, args=(os.dup(descriptor),), name="input", daemon=True).start()

    def _read_all(self, descriptor: int) -> None:
        try:
            with open(descriptor, "rb", buffering=0) as file:  # unlike os.read, this reads a console as UTF-8
                while chunk := file.read(_CHUNK_BYTES):
                    self._chunks.put(chunk)
            self._chunks.put(b"")
        except OSError as error:
            self._chunks.put(error)

    def read(self, timeout_s: float) -> bytes | None:
        """Read as `TimedRead` describes."""
        try:
            chunk = self._chunks.get(timeout=timeout_s)
        except Empty:
            return None
        if isinstance(chunk, OSError):
            raise chunk
        return chunk
