"""Flushing a file to the drive, with the call that does so on this operating system."""

from __future__ import annotations

import errno
import os
import sys
from collections.abc import Callable
from functools import cache
from typing import Final

if sys.platform != "win32":
    import fcntl

_UNSUPPORTED: Final = (errno.ENOTSUP, errno.EOPNOTSUPP, errno.EINVAL, errno.ENOTTY)
_SYNC_FILE_RANGE_WRITE: Final = 2


def fsync(descriptor: int, *, data_only: bool = False) -> None:
    """Make a file or directory durable; with `data_only` its modification time need not be. Raises OSError.

    On macOS `os.fsync` leaves the data in the drive's cache, so it is used only where the file system lacks
    F_FULLFSYNC.
    """
    if sys.platform != "win32" and hasattr(fcntl, "F_FULLFSYNC"):
        try:
            fcntl.fcntl(descriptor, fcntl.F_FULLFSYNC)
            return
        except OSError as error:
            if error.errno not in _UNSUPPORTED:
                raise
    if data_only and hasattr(os, "fdatasync"):
        os.fdatasync(descriptor)
    else:
        os.fsync(descriptor)


def fsync_folder(folder: os.PathLike[str]) -> None:
    """Make the names in a folder durable, except on Windows, which has no such call. Raises OSError."""
    if sys.platform == "win32":
        return
    descriptor = os.open(folder, os.O_RDONLY | os.O_DIRECTORY | os.O_CLOEXEC)
    try:
        fsync(descriptor)
    finally:
        os.close(descriptor)


def start_writeback(descriptor: int) -> None:
    """Let the drive begin to write what a file has in the page cache, so that a later `fsync` has less to wait for.

    Makes nothing durable, and leaves errors to that `fsync`. Does nothing except on Linux.
    """
    if (sync_file_range := _sync_file_range()) is not None:
        sync_file_range(descriptor, 0, 0, _SYNC_FILE_RANGE_WRITE)


@cache
def _sync_file_range() -> Callable[[int, int, int, int], int] | None:
    """The system call, which Python does not offer."""
    if sys.platform == "win32":
        return None
    try:
        import ctypes

        call = ctypes.CDLL(None).sync_file_range
    except ImportError, OSError, AttributeError:
        return None
    call.argtypes = ctypes.c_int, ctypes.c_int64, ctypes.c_int64, ctypes.c_uint
    return call
