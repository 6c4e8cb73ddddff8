"""What the system reports about this process. A value that the system does not give is None."""

from __future__ import annotations

import os
import sys
from pathlib import Path


def max_open_files() -> int | None:
    if sys.platform == "win32":
        return None
    if sys.platform == "darwin":  # accepts any RLIMIT_NOFILE, but enforces at most kern.maxfilesperproc
        import ctypes

        return int(ctypes.CDLL(None).getdtablesize())
    import resource

    limit = resource.getrlimit(resource.RLIMIT_NOFILE)[0]
    return None if limit == resource.RLIM_INFINITY else limit


def disk_bytes() -> tuple[int | None, int | None]:
    """The bytes that this process has read from storage devices, and written to them."""
    try:
        values = dict(line.split(": ") for line in Path("/proc/self/io").read_text(encoding="ascii").splitlines())
        return int(values["read_bytes"]), int(values["write_bytes"])
    except OSError, KeyError, ValueError:
        return None, None


def start_and_memory() -> tuple[float | None, int | None, int | None]:
    """Return the start in Unix seconds, and the bytes of virtual and of resident memory."""
    if sys.platform == "win32":
        return None, None, None
    try:
        fields = Path("/proc/self/stat").read_bytes().rpartition(b")")[2].split()
        boot_seconds = int(Path("/proc/stat").read_bytes().partition(b"\nbtime ")[2].split(maxsplit=1)[0])
        start_seconds = boot_seconds + int(fields[19]) / os.sysconf("SC_CLK_TCK")
        return start_seconds, int(fields[20]), int(fields[21]) * os.sysconf("SC_PAGE_SIZE")
    except OSError, IndexError, ValueError:
        return None, None, None


def open_files() -> int | None:
    for folder in ("/proc/self/fd", "/dev/fd"):
        try:
            return len(os.listdir(folder)) - 1  # the listing itself has a descriptor
        except OSError:
            continue
    return None
