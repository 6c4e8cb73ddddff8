"""The history of the SQL prompt: a file that only its owner can read, with one statement a line as JSON text."""

from __future__ import annotations

import json
import os
from collections.abc import Iterable
from contextlib import suppress
from pathlib import Path
from typing import Final

from prompt_toolkit.history import History

from logctl.cli.shell.output import warn
from logctl.common.files.text import reason
from logctl.common.system.files import mode_for_others, open_descriptor
from logctl.common.system.folders import NoHome, state_home
from logctl.common.system.private_folders import make_private_folder

KEPT_STATEMENTS: Final = 1000
_READ_BYTES_MAX: Final = 4 << 20


class PrivateHistory(History):
    """A statement that begins with a blank is not stored. If the file cannot be used, the prompt goes on without it."""

    def __init__(self) -> None:
        super().__init__()
        self._path: Path | None = None
        self._stored: list[str] = []
        try:
            self._path = state_home() / "sql-history"
            self._stored = _read_and_trim(self._path)
        except NoHome as error:
            self._give_up(error.message)
        except OSError as error:
            self._give_up(f"{self._path}: {reason(error)}")

    def load_history_strings(self) -> Iterable[str]:
        return reversed(self._stored)

    def store_string(self, string: str) -> None:
        if self._path is None or string.startswith(" "):
            return
        try:
            with open(self._path, "ab", opener=_private) as file:
                file.write(_line(string))
        except OSError as error:
            self._give_up(f"{self._path}: {reason(error)}")

    def _give_up(self, cause: str) -> None:
        warn(f"the statement history of the SQL prompt is not saved: {cause}")
        self._path = None


def _read_and_trim(path: Path) -> list[str]:
    """The latest statements. The file is shortened when it has twice as many, or is too large to be read whole."""
    make_private_folder(path.parent)
    with open(path, "a+b", opener=_private) as file:
        size_bytes = file.seek(0, os.SEEK_END)
        file.seek(max(0, size_bytes - _READ_BYTES_MAX))
        lines = file.read(_READ_BYTES_MAX).splitlines()
        statements = []
        for line in lines[-KEPT_STATEMENTS:]:
            with suppress(ValueError):  # a line that a crash or the size limit has cut
                statements += [json.loads(line)] if line.startswith(b'"') else []
        if len(lines) > 2 * KEPT_STATEMENTS or size_bytes > 2 * _READ_BYTES_MAX:
            file.truncate(0)
            file.write(b"".join(map(_line, statements)))
    return statements


def _line(statement: str) -> bytes:
    return json.dumps(statement).encode() + b"\n"


def _private(path: str, flags: int) -> int:
    descriptor = open_descriptor(path, flags, follow_links=False)
    try:
        if mode_for_others(os.fstat(descriptor)):
            os.chmod(descriptor, 0o600)
    except OSError:
        os.close(descriptor)
        raise
    return descriptor
