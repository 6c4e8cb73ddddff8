"""Opening and replacing files, and who may access a file."""

from __future__ import annotations

import os
import sys
import time
from contextlib import suppress
from pathlib import Path
from typing import Final

_REPLACE_PAUSES_S: Final = (0.01, 0.02, 0.05, 0.1, 0.2, 0.5, 1.0)


def open_descriptor(path: str | Path, flags: int, mode: int = 0o600, *, follow_links: bool = True) -> int:
    """Open a file for bytes, as `os.open` does on POSIX. Raises OSError.

    On Windows, a new file gets a private access list if `mode` admits only the owner. Symbolic links are always
    followed there; creating a link needs a privilege.
    """
    if sys.platform == "win32":
        if flags & os.O_CREAT and not mode & 0o077 and not os.path.exists(path):
            from logctl.common.system.windows_api import create_private_file

            with suppress(FileExistsError):
                create_private_file(os.fspath(path))
                flags &= ~os.O_EXCL
        return os.open(path, flags | os.O_BINARY, mode)
    return os.open(path, flags if follow_links else flags | os.O_NOFOLLOW, mode)


def replace_file(source: Path, target: Path) -> None:
    """Rename a closed file to `target`, which may exist. Raises OSError.

    Windows refuses while a reader or a virus scanner has either file open, so the call is repeated for two seconds.
    """
    for pause_s in _REPLACE_PAUSES_S if sys.platform == "win32" else ():
        try:
            source.replace(target)
            return
        except PermissionError:
            time.sleep(pause_s)
    source.replace(target)


def occupied_bytes(status: os.stat_result) -> int:
    """Return the size of a file without its holes, where the system reports them."""
    if sys.platform == "win32":
        return status.st_size
    return min(status.st_size, status.st_blocks * 512)


def mode_for_others(status: os.stat_result) -> int:
    """Return the permission bits of the group and of other users. Windows has no such bits, and its access lists are
    not examined."""
    return 0 if sys.platform == "win32" else status.st_mode & 0o077
