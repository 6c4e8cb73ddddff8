"""Keeps other local users out of logctl's folders and files, whatever the umask (docs/reference/files.md)."""

from __future__ import annotations

import os
import sys
from collections.abc import Iterable
from contextlib import suppress
from pathlib import Path

from logctl.common.system.files import mode_for_others, open_descriptor


def make_private_folder(path: str | Path, parents_mode: int = 0o700) -> None:
    """Create the folder with the mode 0700, and its missing parents. Existing folders keep their modes. Raises
    OSError."""
    folder = Path(path)
    if sys.platform == "win32" and not folder.is_dir():
        from logctl.common.system.windows_api import create_private_folder

        folder.parent.mkdir(parents=True, exist_ok=True)
        with suppress(FileExistsError):
            create_private_folder(str(folder))
    try:
        folder.mkdir(0o700, exist_ok=True)
    except FileNotFoundError:
        for parent in reversed(folder.parents):
            if not parent.is_dir():
                parent.mkdir(parents_mode, exist_ok=True)
        folder.mkdir(0o700, exist_ok=True)


def make_log_directory(path: str | Path) -> None:
    """Create a private folder whose parents others may enter: root may format it for a service's user."""
    make_private_folder(path, 0o755)


def open_private(path: str, flags: int) -> int:
    """Open a file as the `opener` of `open`; a new file gets the mode 0600."""
    return open_descriptor(path, flags)


def close_if_unused(path: Path, *, create: bool) -> str:
    """Give a new or empty folder the mode 0700. Returns a warning if other users can still enter the folder: a folder
    with content keeps its mode, since other programs may depend on the mode."""
    import shlex

    with suppress(OSError):  # the node reports a folder that it cannot use
        if create:
            make_log_directory(path)
        if set(os.listdir(path)) <= {"lost+found"}:
            path.chmod(0o700)
    with suppress(OSError):
        if mode_for_others(path.stat()) & 0o001:
            return f"other local users can enter {path}, which holds records: run `chmod 700 {shlex.quote(str(path))}`"
    return ""


def close_all_if_unused(paths: Iterable[str | Path]) -> list[str]:
    """Create or close the log directories that are about to be formatted; returns the warnings."""
    return [warning for path in paths if (warning := close_if_unused(Path(path), create=True))]
