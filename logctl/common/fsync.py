"""Flushing a file to the drive, with the call that does so on this operating system."""

from __future__ import annotations

import errno
import fcntl
import os
from typing import Final

_UNSUPPORTED: Final = (errno.ENOTSUP, errno.EOPNOTSUPP, errno.EINVAL, errno.ENOTTY)


def fsync(descriptor: int, *, data_only: bool = False) -> None:
    """Make a file or directory durable; with `data_only` its modification time need not be. Raises OSError.

    On macOS `os.fsync` leaves the data in the drive's cache, so it is used only where the file system lacks
    F_FULLFSYNC.
    """
    if hasattr(fcntl, "F_FULLFSYNC"):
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
    """Make the names in a folder durable. Raises OSError."""
    descriptor = os.open(folder, os.O_RDONLY | os.O_DIRECTORY | os.O_CLOEXEC)
    try:
        fsync(descriptor)
    finally:
        os.close(descriptor)
