"""Writes records to stdout without blocking, and tracks which of them have arrived.

A record has arrived in a file or at a terminal when it is written and flushed. A pipe loses its content when its reader
ends, and a reader takes all that the pipe holds, whether it has a use for it or not. A pipe therefore holds one record
at a time, and the record has arrived when it was read: the reader has asked for more, and has got only this record.
Where the system does not report the content of a pipe, the written records count.
"""

from __future__ import annotations

import sys
import time
from collections import deque
from typing import Final

from logctl.admin.listings.text import neutral_text
from logctl.cli.shell import output
from logctl.cli.shell.signals import SIGNAL_CHECK_S
from logctl.cli.shell.streams import ReaderGone
from logctl.common.system.pipes import Destination, destination_of

_FIRST_PAUSE_S: Final = 0.00002


class ConfirmedOutput:
    """Call `add` for each record, and then `advance` while the output `is_busy`."""

    def __init__(self) -> None:
        try:
            self.destination = destination_of(sys.stdout.fileno())
        except OSError, ValueError:
            self.destination = Destination(None)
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
        destination = self.destination
        if (rest := self._records[0]) and destination.wait_until_writable(SIGNAL_CHECK_S):
            output.write_bytes(bytes(rest[: destination.piece_bytes]), at_once=True)
            destination.note_write()
            self._records[0], self._pause_s = rest[destination.piece_bytes :], _FIRST_PAUSE_S
        elif not rest and destination.has_unread_data():
            time.sleep(self._pause_s)
            self._pause_s = min(2 * self._pause_s, SIGNAL_CHECK_S / 4)
        is_abandoned = destination.is_abandoned()  # asked first: a reader may take its last record and end at once
        if not self._records[0] and not destination.has_unread_data():
            self._records.popleft()
            return True
        if is_abandoned:
            raise ReaderGone
        return False

    def check_reader(self) -> None:
        """Raises ReaderGone if the output is a pipe that has lost its reader."""
        if self.destination.is_abandoned():
            raise ReaderGone
