"""The lock `.lock` that a node or a service holds in its directory while it runs.

The kernel releases the lock with the process, so the lock cannot be stale. Apache Kafka takes the same lock.
"""

from __future__ import annotations

import os
import struct
import sys
from pathlib import Path
from typing import Final

from logctl.common.system.posix_only import posix_refusal

LOCK: Final = ".lock"
_POSIX_LOCK = "qqihh" if sys.platform == "darwin" else "hhqqi"


def take_lock(log_dir: Path) -> int | None:
    """Lock the directory for this process; returns the descriptor that holds the lock, or None when another process
    does.

    The lock belongs to the process: opening and closing the file anywhere else in it would release it.
    """
    if sys.platform == "win32":
        raise posix_refusal("a node or a service")
    import fcntl

    fd = os.open(log_dir / LOCK, os.O_RDWR | os.O_CREAT | os.O_CLOEXEC, 0o600)
    try:
        fcntl.lockf(fd, fcntl.LOCK_EX | fcntl.LOCK_NB)
    except BlockingIOError, PermissionError:
        os.close(fd)
        return None
    return fd


def lock_holder(log_dir: Path) -> int | None:
    """The process that holds the lock, or None. Does not lock."""
    if sys.platform == "win32":  # which runs no nodes or services
        return None
    import fcntl

    try:
        fd = os.open(log_dir / LOCK, os.O_RDONLY | os.O_CLOEXEC)  # the disk may have become read-only
    except OSError:
        return None
    try:
        reply = fcntl.fcntl(fd, fcntl.F_GETLK, _lock_query(fcntl.F_WRLCK))
    finally:
        os.close(fd)
    fields = struct.unpack_from(_POSIX_LOCK, reply)
    kind, pid = (fields[3], fields[2]) if sys.platform == "darwin" else (fields[0], fields[4])
    return None if kind == fcntl.F_UNLCK else pid


def _lock_query(kind: int) -> bytes:
    if sys.platform == "darwin":
        return struct.pack(_POSIX_LOCK, 0, 0, 0, kind, os.SEEK_SET)
    return struct.pack(_POSIX_LOCK + "4x", kind, os.SEEK_SET, 0, 0, 0)
