"""The reserve file of a log directory: allocated blocks without content, which a write takes when the volume is full.

A write releases only about as much as it needs, because another program may take whatever stays free. The file is the
only state, so any thread or process can use it. The node fills it (`engine/broker/partitions/disk_space.py`).
"""

from __future__ import annotations

import errno
import os
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from functools import partial
from pathlib import Path
from typing import Final

from logctl.common.atomic_write import atomic_write
from logctl.common.system.files import occupied_bytes, open_descriptor
from logctl.common.system.locks import wait_for_lock

RESERVE_FILE: Final = ".logctl-reserve"
NO_SPACE: Final = (errno.ENOSPC, errno.EDQUOT)
FREE_SPACE_HINT: Final = (
    "enlarge the disk volume, move other programs' data off it, or remove folders named *-stray; otherwise leave "
    "Kafka's data folders untouched"
)
_BLOCK_BYTES: Final = 4096
_SMALL_WRITE_BYTES: Final = 64 << 10


def reserved_bytes(log_dir: str) -> int:
    """Return the space that the reserve file occupies. A sparse copy of the file occupies less than its size."""
    try:
        status = os.stat(f"{log_dir}/{RESERVE_FILE}")
    except OSError:
        return 0
    return occupied_bytes(status)


def fill_reserve(log_dir: str, size_bytes: int) -> None:
    """Create the reserve file, or let it grow to this size. Raises OSError."""
    with _locked(Path(log_dir, RESERVE_FILE), os.O_CREAT) as descriptor:
        if hasattr(os, "posix_fallocate"):
            try:
                os.posix_fallocate(descriptor, 0, size_bytes)
                return
            except OSError as error:
                if error.errno not in (errno.EOPNOTSUPP, errno.EINVAL):
                    raise
        while (position := os.lseek(descriptor, 0, os.SEEK_END)) < size_bytes:
            os.write(descriptor, bytes(min(size_bytes - position, 1 << 20)))


def with_reserve[Result](path: str | Path, size_bytes: int, write: Callable[[], Result]) -> Result:
    """Call `write`, which stores `size_bytes` at `path`. While space is lacking, release a part of a reserve file and
    call `write` again. Raises OSError."""
    piece_bytes = (size_bytes // _BLOCK_BYTES + 1) * _BLOCK_BYTES
    while True:
        try:
            return write()
        except OSError as error:
            files = _reserve_files(Path(path).parent) if error.errno in NO_SPACE else ()
            if not any(_release(file, piece_bytes, size_bytes) for file in files):
                raise
        piece_bytes *= 2


def write_with_reserve(path: Path, text: str, mode: int = 0o600) -> None:
    """Replace a small file of a log directory or data folder, also on a full volume. Raises OSError."""
    with_reserve(path, len(text), partial(atomic_write, path, text, mode, durable=True))


def _reserve_files(folder: Path) -> Iterator[Path]:
    """Yield the possible reserve files for a log directory, a partition's folder, or a data folder with nodes."""
    yield folder / RESERVE_FILE
    yield folder.parent / RESERVE_FILE
    yield from (path for path in folder.glob(f"node-*/{RESERVE_FILE}") if path.stat().st_dev == folder.stat().st_dev)


def _release(path: Path, piece_bytes: int, write_bytes: int) -> bool:
    """Shorten the file, and return whether that was possible. A large write gets at most half of the file."""
    with suppress(OSError), _locked(path) as descriptor:
        size_bytes = os.fstat(descriptor).st_size
        if size_bytes and (write_bytes <= _SMALL_WRITE_BYTES or 2 * piece_bytes <= size_bytes):
            os.ftruncate(descriptor, max(size_bytes - piece_bytes, 0))
            return True
    return False


@contextmanager
def _locked(path: Path, flags: int = 0) -> Iterator[int]:
    descriptor = open_descriptor(path, os.O_WRONLY | flags, follow_links=False)
    try:
        wait_for_lock(descriptor)
        yield descriptor
    finally:
        os.close(descriptor)
