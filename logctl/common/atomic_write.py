"""Replacing a file so that a reader sees either the old content or the new."""

from __future__ import annotations

import os
from pathlib import Path

from logctl.common.system.files import open_descriptor, replace_file
from logctl.common.system.fsync import fsync


def atomic_write(path: Path, content: str | bytes, mode: int = 0o666, *, durable: bool = False) -> None:
    """Write a temporary file beside `path`, and rename it to `path`. Raises OSError.

    Text is written as UTF-8, and the umask applies to `mode`. A symbolic link at `path` is replaced, not followed.
    `durable` flushes the content to the drive before the rename. Concurrent writers use different temporary files.
    """
    temporary = path.with_name(f".{path.name[:50]}.{os.urandom(4).hex()}.partial")
    descriptor = open_descriptor(temporary, os.O_WRONLY | os.O_CREAT | os.O_EXCL, mode)
    try:
        with open(descriptor, "wb") as file:
            file.write(content.encode() if isinstance(content, str) else content)
            if durable:
                file.flush()
                fsync(descriptor)
        replace_file(temporary, path)
    except BaseException:
        temporary.unlink(missing_ok=True)
        raise
