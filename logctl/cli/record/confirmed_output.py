"""Writes records to stdout without blocking, and knows which of them have arrived.

A record has arrived in a file or at a terminal when it is written and flushed. A pipe loses its content when its reader
ends, so there a record has arrived only when it was read. Where the system does not report the content of a pipe,
the written records count.
"""

from __future__ import annotations

import fcntl
import os
import select
import stat
import sys
import termios
from collections import deque
from typing import Final

from logctl.admin.listings.text import neutral_text
from logctl.cli.shell import output
from logctl.cli.shell.signals import SIGNAL_CHECK_S
from logctl.cli.shell.streams import ReaderGone

_PIECE_BYTES: Final = select.PIPE_BUF
"""A writable pipe takes this much at once, and does not mix it with the output of other processes."""
_FIRST_PAUSE_S: Final = 0.0002


class ConfirmedOutput:
    """Call `add` for each record, and then `advance` while the output `is_busy`."""

    def __init__(self) -> None:
        try:
            self._descriptor: int | None = sys.stdout.fileno()
        except (OSError, ValueError):
            self._descriptor = None
        self._is_pipe = self._descriptor is not None and stat.S_ISFIFO(os.fstat(self._descriptor).st_mode)
        self._is_terminal = sys.stdout.isatty()
        self._pieces: deque[bytes] = deque()
        self._ends: deque[int] = deque()
        """For each record that has not arrived, the number of bytes up to its end."""
        self._added_bytes = self._written_bytes = 0
        self._pause_s = _FIRST_PAUSE_S

    @property
    def is_busy(self) -> bool:
        return bool(self._ends)

    def add(self, data: bytes) -> None:
        """Queue a record. Control characters are spelt out at a terminal."""
        if self._is_terminal:
            text = neutral_text(data.decode("utf-8", "backslashreplace"))
            data = text.encode(sys.stdout.encoding, "backslashreplace")
        self._added_bytes += len(data)
        self._ends.append(self._added_bytes)
        if self._pieces and len(self._pieces[-1]) + len(data) <= _PIECE_BYTES:
            self._pieces[-1] += data
        else:
            self._pieces.extend(data[start : start + _PIECE_BYTES] for start in range(0, len(data), _PIECE_BYTES))

    def advance(self) -> None:
        """Write the next piece, or wait briefly for the reader. Raises ReaderGone and OutputLost."""
        if not self._pieces:
            if self._unread_bytes():
                self.check_reader(self._pause_s)
                self._pause_s = min(2 * self._pause_s, SIGNAL_CHECK_S / 4)
        elif self._descriptor is None or select.select([], [self._descriptor], [], SIGNAL_CHECK_S)[1]:
            output.write_bytes(self._pieces[0], at_once=True)
            self._written_bytes += len(self._pieces.popleft())
            self._pause_s = _FIRST_PAUSE_S

    def take_arrived(self) -> int:
        """Returns how many more records have arrived since the last call."""
        arrived_bytes, count = self._written_bytes - self._unread_bytes(), 0
        while self._ends and self._ends[0] <= arrived_bytes:
            self._ends.popleft()
            count += 1
        return count

    def check_reader(self, wait_s: float = 0.0) -> None:
        """Raises ReaderGone if the output is a pipe that has lost its reader, or loses it within `wait_s`."""
        if self._is_pipe and self._descriptor is not None:
            watch = select.poll()
            watch.register(self._descriptor, 0)
            if watch.poll(wait_s * 1000):
                raise ReaderGone

    def _unread_bytes(self) -> int:
        if not self._is_pipe or self._descriptor is None:
            return 0
        try:
            return int.from_bytes(fcntl.ioctl(self._descriptor, termios.FIONREAD, bytes(4)), sys.byteorder)
        except OSError:
            return 0
