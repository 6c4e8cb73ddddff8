"""Writes records to stdout without blocking, and tracks which of them have arrived.

A record has arrived in a file or at a terminal when it is written and flushed. A pipe loses its content when its reader
ends, and a reader takes all that the pipe holds, whether it has a use for it or not. A pipe therefore holds one record
at a time, and the record has arrived when it was read: the reader has asked for more, and has got only this record.
Where the system does not report the content of a pipe, the written records count.

A Unix stream socket is treated like a pipe. Linux reports its unread data as the writer's send queue. When the reader
closes, the kernel discards that data, but first marks the writer's socket with an error. Other sockets do not show what
their reader has taken, so the written records count.
"""

from __future__ import annotations

import fcntl
import os
import select
import socket
import stat
import sys
import termios
import time
from collections import deque
from typing import Final

from logctl.admin.listings.text import neutral_text
from logctl.cli.shell import output
from logctl.cli.shell.signals import SIGNAL_CHECK_S
from logctl.cli.shell.streams import ReaderGone

_PIECE_BYTES: Final = select.PIPE_BUF
"""A writable pipe takes this much at once, and does not mix it with the output of other processes."""
_FIRST_PAUSE_S: Final = 0.00002


class ConfirmedOutput:
    """Call `add` for each record, and then `advance` while the output `is_busy`."""

    def __init__(self) -> None:
        try:
            self._descriptor: int | None = sys.stdout.fileno()
        except (OSError, ValueError):
            self._descriptor = None
        mode = 0 if self._descriptor is None else os.fstat(self._descriptor).st_mode
        self._is_unix_socket = stat.S_ISSOCK(mode) and _reports_reading(sys.stdout.fileno())
        self._is_pipe = stat.S_ISFIFO(mode) or self._is_unix_socket
        self.is_unconfirmed = stat.S_ISSOCK(mode) and not self._is_unix_socket
        """Whether the output is a socket whose reader may never get a record that counts as arrived."""
        self._is_terminal = sys.stdout.isatty()
        self._records: deque[memoryview] = deque()
        """What is left to write of each record that has not arrived."""
        self._pause_s = _FIRST_PAUSE_S

    @property
    def is_busy(self) -> bool:
        return bool(self._records)

    def add(self, data: bytes) -> None:
        """Queue a record. Control characters are spelt out at a terminal."""
        if self._is_terminal:
            text = neutral_text(data.decode("utf-8", "backslashreplace"))
            data = text.encode(sys.stdout.encoding, "backslashreplace")
        self._records.append(memoryview(data))

    def advance(self) -> bool:
        """Write a piece of the first record, or wait briefly for the reader. Returns whether the record has arrived.
        Raises ReaderGone and OutputLost."""
        if rest := self._records[0]:
            if self._descriptor is None or select.select([], [self._descriptor], [], SIGNAL_CHECK_S)[1]:
                output.write_bytes(bytes(rest[:_PIECE_BYTES]), at_once=True)
                self._records[0], self._pause_s = rest[_PIECE_BYTES:], _FIRST_PAUSE_S
        elif self._has_unread_data():
            time.sleep(self._pause_s)
            self._pause_s = min(2 * self._pause_s, SIGNAL_CHECK_S / 4)
        is_abandoned = bool(self._faults())  # asked first: a reader may take its last record and end at any moment
        if not self._records[0] and not self._has_unread_data():
            self._records.popleft()
            return True
        if is_abandoned:
            raise ReaderGone
        return False

    def check_reader(self) -> None:
        """Raises ReaderGone if the output is a pipe that has lost its reader."""
        if self._faults():
            raise ReaderGone

    def _faults(self) -> int:
        """Return the poll events of a pipe that has lost its reader, or else 0."""
        if not self._is_pipe or self._descriptor is None:
            return 0
        watch = select.poll()
        watch.register(self._descriptor, 0)
        return sum(events for _, events in watch.poll(0))

    def _has_unread_data(self) -> bool:
        if not self._is_pipe or self._descriptor is None:
            return False
        if self._is_unix_socket:
            return bool(_queue_size(self._descriptor, termios.TIOCOUTQ) or self._faults() & select.POLLERR)
        return bool(_queue_size(self._descriptor, termios.FIONREAD))


def _queue_size(descriptor: int, request: int) -> int | None:
    """Return the result of an ioctl request; None if the system does not offer it."""
    try:
        return int.from_bytes(fcntl.ioctl(descriptor, request, bytes(4)), sys.byteorder)
    except OSError:
        return None


def _reports_reading(descriptor: int) -> bool:
    """Return whether a socket shows that its reader has taken the written data."""
    with socket.socket(fileno=os.dup(descriptor)) as duplicate:
        is_unix_stream = (duplicate.family, duplicate.type) == (socket.AF_UNIX, socket.SOCK_STREAM)
    return is_unix_stream and _queue_size(descriptor, termios.TIOCOUTQ) is not None
