"""Locks on open files. The system releases a lock when its descriptor is closed, however the process ends."""

from __future__ import annotations

import os
import sys
import time
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager, suppress
from pathlib import Path
from typing import Final

from logctl.common.system.files import open_descriptor

if sys.platform == "win32":
    from logctl.common.system.windows_api import try_lock_byte

_LOCKED_BYTE: Final = 1 << 40
"""Windows lets no other process read a locked byte, so the byte lies far beyond the end of the file."""
_RETRY_S: Final = 0.01


def try_lock(descriptor: int, *, shared: bool = False) -> bool:
    """Lock a file without waiting, and return whether that was possible. Raises OSError."""
    if sys.platform == "win32":
        return try_lock_byte(descriptor, _LOCKED_BYTE, shared=shared)
    import fcntl

    with suppress(BlockingIOError):
        fcntl.flock(descriptor, (fcntl.LOCK_SH if shared else fcntl.LOCK_EX) | fcntl.LOCK_NB)
        return True
    return False


def wait_for_lock(descriptor: int) -> None:
    """Lock a file as soon as no other descriptor holds its lock. Raises OSError."""
    if sys.platform == "win32":
        while not try_lock(descriptor):  # Ctrl-C would not interrupt a waiting LockFileEx
            time.sleep(_RETRY_S)
    else:
        import fcntl

        fcntl.flock(descriptor, fcntl.LOCK_EX)


@contextmanager
def locked(path: Path, mode: int = 0o600) -> Iterator[None]:
    """Hold the lock of a file during the block. A missing file is created with `mode`. Raises OSError."""
    descriptor = open_descriptor(path, os.O_WRONLY | os.O_CREAT, mode)
    try:
        wait_for_lock(descriptor)
        yield
    finally:
        os.close(descriptor)


@contextmanager
def locked_terminal() -> Iterator[None]:
    """Hold the lock of the terminal on stderr during the block, where the system can lock a terminal."""
    with ExitStack() as held:
        if sys.platform != "win32":
            import fcntl

            with suppress(OSError):
                fcntl.lockf(2, fcntl.LOCK_EX)  # the processes of a pipeline would share a lock of `flock`
                held.callback(fcntl.lockf, 2, fcntl.LOCK_UN)
        yield


def is_locked(path: Path) -> bool:
    """Return whether a descriptor holds the file's exclusive lock; False if the file cannot be opened."""
    try:
        descriptor = open_descriptor(path, os.O_RDONLY)
    except OSError:
        return False
    try:
        return not try_lock(descriptor, shared=True)
    finally:
        os.close(descriptor)


def remove_locked(path: Path, descriptor: int) -> None:
    """Close a locked file, and remove the file if possible. The file of the lock's next holder is never removed."""
    if sys.platform == "win32":  # which removes no open file
        os.close(descriptor)
    with suppress(OSError):
        path.unlink()
    if sys.platform != "win32":
        os.close(descriptor)
