"""Keeps other local users out of the folders that hold a secured cluster's records."""

from __future__ import annotations

import os
import shlex
from collections.abc import Iterable
from contextlib import suppress
from pathlib import Path


def close_if_unused(path: Path, *, create: bool) -> str:
    """Give a new or empty folder the mode 0700. Returns a warning if other users can still enter the folder: a folder
    with content keeps its mode, since other programs may depend on the mode."""
    with suppress(OSError):  # the node reports a folder that it cannot use
        if create:
            path.mkdir(mode=0o700, parents=True, exist_ok=True)
        if set(os.listdir(path)) <= {"lost+found"}:
            path.chmod(0o700)
    with suppress(OSError):
        if path.stat().st_mode & 0o001:
            return f"other local users can enter {path}, which holds records: run `chmod 700 {shlex.quote(str(path))}`"
    return ""


def close_all_if_unused(paths: Iterable[str | Path]) -> list[str]:
    """Create or close the log directories that are about to be formatted; returns the warnings."""
    return [warning for path in paths if (warning := close_if_unused(Path(path), create=True))]
