"""The largest files that are read into memory, and the reading that enforces the limits of the manual.

A reader must hold the worst content within its limits in 1 GiB of memory. A value of two bytes in a file takes about
200 bytes once it is parsed, so documents are bounded in values as well as in bytes.
"""

from __future__ import annotations

import io
import os
from contextlib import suppress
from typing import IO, Final

from logctl.common.errors import UsageError
from logctl.common.files.input_clock import waiting_for_input

SETTINGS_MAX_BYTES: Final = 1 << 20
"""Properties, server files, JAAS files, secrets and tokens."""
SCRIPT_MAX_BYTES: Final = 4 << 20
"""SQL scripts and the SSH configuration."""
KEYS_MAX_BYTES: Final = 16 << 20
"""Keys, certificates and their stores, and SSH's known hosts."""
DOCUMENT_MAX_BYTES: Final = 64 << 20
"""Text that grows with the cluster, such as state, reassignment and offsets files."""
LINE_MAX_BYTES: Final = 64 << 20
"""A line of records, or a row of a table."""
RECORD_MAX_BYTES: Final = 128 << 20
"""A file that becomes one record. By default a broker refuses a request of more than 100 MiB."""
OUTPUT_MAX_BYTES: Final = 192 << 20
"""A saved plan, or a line of a dashboard recording. A plan for 100,000 ACLs has about 8,400,000 values. Only
content as logctl writes it, which repeats a few names, is held in 1 GiB at this size."""
ARTIFACT_MAX_BYTES: Final = 512 << 20
"""Files that are not parsed into values: indexes, executables and other files that are copied to machines."""
VALUES_MAX: Final = 3_000_000
"""Names, scalars, lists and mappings in YAML or JSON, and cells in CSV. An exported ACL has 15."""
OUTPUT_VALUES_MAX: Final = 10_000_000
"""The same for a plan in JSON, or a line of a recording."""
ENCODED_VALUES_MAX: Final = 1_000_000
"""The same for a key or value that a schema encodes, which holds several copies."""

_CHUNK_BYTES: Final = 1 << 20


def read_file(path: str | os.PathLike[str], max_bytes: int) -> bytes:
    """Raises OSError, and UsageError for a larger file."""
    with open(path, "rb") as file:
        return read_stream(file, str(path), max_bytes)


def read_stream(file: IO[bytes], source: str, max_bytes: int) -> bytes:
    """The same for an open file. A regular file is refused unread; a pipe or a device once it has passed the limit."""
    with suppress(OSError):  # a stream without a descriptor
        check_size(os.fstat(file.fileno()).st_size, source, max_bytes)
    content = io.BytesIO()  # hands out its buffer without a copy
    with waiting_for_input():
        while chunk := file.read(_CHUNK_BYTES):
            check_size(content.tell() + len(chunk), source, max_bytes)
            content.write(chunk)
            if len(chunk) < _CHUNK_BYTES:  # the end; a terminal would wait for a second Ctrl-D
                break
    return content.getvalue()


def too_many_values(source: str, max_values: int = VALUES_MAX) -> UsageError:
    """Return the refusal of an input with more values than its reader may hold."""
    return UsageError(
        f"{source} has more than {max_values:,} values, which is logctl's limit for this kind of input",
        "split the input into smaller parts",
    )


def check_size(size_bytes: int, source: str, max_bytes: int) -> None:
    """Raises UsageError."""
    if size_bytes > max_bytes:
        limit = f"{max_bytes >> 20} MiB" if max_bytes >> 20 else f"{max_bytes >> 10} KiB"
        raise UsageError(
            f"{source} is larger than {limit}, which is logctl's size limit for this kind of input",
            f"check that {source} is the input that you meant to give",
        )
