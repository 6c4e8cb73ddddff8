"""The log file of a service, which is rolled by size."""

from __future__ import annotations

import os
import sys
from contextlib import suppress
from pathlib import Path
from typing import Final

from logctl.common.errors import OperationFailed

ROLL_BYTES: Final = 20 << 20


class ServiceLogFile:
    """In the foreground, stderr gets a copy of each line. In the background, stdout and stderr lead to the file."""

    def __init__(self, path: Path, *, is_detached: bool, roll_bytes: int = ROLL_BYTES) -> None:
        self._path = path
        self._is_detached = is_detached
        self._roll_bytes = roll_bytes
        try:
            self._descriptor = self._open()
        except OSError as error:
            raise OperationFailed(f"cannot write the service's log file {path}: {error.strerror}") from None

    def _open(self) -> int:
        descriptor = os.open(self._path, os.O_WRONLY | os.O_CREAT | os.O_APPEND, 0o600)
        if self._is_detached:
            os.dup2(descriptor, 1)
            os.dup2(descriptor, 2)
        return descriptor

    def write(self, text: str) -> None:
        line = text.encode("utf-8", "backslashreplace")
        if not self._is_detached:
            with suppress(OSError):
                sys.stderr.write(text)
        if os.fstat(self._descriptor).st_size + len(line) > self._roll_bytes:
            self._roll()
        os.write(self._descriptor, line)

    def _roll(self) -> None:
        with suppress(FileNotFoundError):
            self._path.replace(f"{self._path}.1")
        full, self._descriptor = self._descriptor, self._open()
        os.close(full)

    def flush(self) -> None:
        sys.stderr.flush()

    def close(self) -> None:
        os.close(self._descriptor)
        self._descriptor = -1
