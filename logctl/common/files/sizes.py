"""The largest files that are read into memory, and the reading that enforces the limits of the manual."""

from __future__ import annotations

import os
from contextlib import suppress
from typing import IO, Final

from logctl.common.errors import UsageError
from logctl.common.files.input_clock import waiting_for_input

SETTINGS_MAX_BYTES: Final = 1 << 20
"""Properties, server files, JAAS files, secrets and tokens."""
KEYS_MAX_BYTES: Final = 16 << 20
"""Keys, certificates and their stores."""
DOCUMENT_MAX_BYTES: Final = 64 << 20
"""Text that grows with the cluster, such as state, reassignment and offsets files."""
ARTIFACT_MAX_BYTES: Final = 512 << 20
"""Files that programs have written: saved plans, indexes, executables and other files that are copied to machines."""

_CHUNK_BYTES: Final = 1 << 20


def read_file(path: str | os.PathLike[str], max_bytes: int) -> bytes:
    """Raises OSError, and UsageError for a larger file."""
    with open(path, "rb") as file:
        return read_stream(file, str(path), max_bytes)


def read_stream(file: IO[bytes], source: str, max_bytes: int) -> bytes:
    """The same for an open file. A regular file is refused unread; a pipe or a device once it has passed the limit."""
    with suppress(OSError):  # a stream without a descriptor
        check_size(os.fstat(file.fileno()).st_size, source, max_bytes)
    chunks, size_bytes = [], 0
    with waiting_for_input():
        while chunk := file.read(_CHUNK_BYTES):
            size_bytes += len(chunk)
            check_size(size_bytes, source, max_bytes)
            chunks.append(chunk)
            if len(chunk) < _CHUNK_BYTES:  # the end; a terminal would wait for a second Ctrl-D
                break
    return b"".join(chunks)


def check_size(size_bytes: int, source: str, max_bytes: int) -> None:
    """Raises UsageError."""
    if size_bytes > max_bytes:
        limit = f"{max_bytes >> 20} MiB" if max_bytes >> 20 else f"{max_bytes >> 10} KiB"
        raise UsageError(
            f"{source} is larger than {limit}, which is logctl's size limit for this kind of input",
            f"check that {source} is the input that you meant to give",
        )
