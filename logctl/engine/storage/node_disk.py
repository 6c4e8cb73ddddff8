"""The disk of a running node: segments are removed without holding up requests.

The kernel frees the blocks of a file when its last reference goes. That takes tens of milliseconds for a large file,
and for any file on a volume that discards freed blocks. So the name is removed at once, and the last descriptor is
closed in a thread.
"""

from __future__ import annotations

import os
from contextlib import suppress
from queue import Queue
from threading import Thread
from typing import Final

from logctl.engine.log.descriptors import DescriptorBudget
from logctl.engine.log.disk import RealDisk

_WAITING_MAX: Final = 256
"""Descriptors; beyond it, the caller waits."""


class NodeDisk(RealDisk):
    def __init__(self) -> None:
        self._removed: Queue[int | None] = Queue(min(_WAITING_MAX, DescriptorBudget.of_process().reserve // 4 + 1))
        self._closer = Thread(target=self._close_removed, name="remove", daemon=True)
        self._closer.start()

    def remove(self, path: str) -> None:
        descriptor = None
        with suppress(OSError):
            descriptor = os.open(path, os.O_RDONLY | os.O_NONBLOCK | os.O_NOFOLLOW)
        try:
            super().remove(path)
        finally:
            if descriptor is not None:
                self._removed.put(descriptor)

    def close(self) -> None:
        """Wait until the space of all removed files is free."""
        self._removed.put(None)
        self._closer.join()

    def _close_removed(self) -> None:
        while (descriptor := self._removed.get()) is not None:
            with suppress(OSError):
                os.close(descriptor)
