"""Input of `record produce`: lines of files or stdin, with the moments in which nothing is waiting, and Ctrl-C.

A pipe that is silent for a moment must not keep records back: before a read that would block, `lines` yields None, and
the caller sends what it has. Ctrl-C ends the reading at once; while records are being handed over it only raises a
flag, so that none is half taken. A second Ctrl-C interrupts whatever goes on.
"""

from __future__ import annotations

import os
import signal
import stat
import sys
from collections.abc import Callable, Iterable, Iterator
from contextlib import contextmanager, suppress

from logctl.cli.shell.signals import SIGNAL_CHECK_S
from logctl.common.advice import Command
from logctl.common.errors import UsageError
from logctl.common.files.lines import with_line_feeds
from logctl.common.files.sizes import LINE_MAX_BYTES, RECORD_MAX_BYTES, check_size
from logctl.common.system.signals import TERMINATION_SIGNALS, end_by_signal
from logctl.common.system.timed_input import TimedRead, timed_reader


class Interrupts:
    """Ctrl-C as a flag. Use as a context; `pending`: it was pressed. With `termination`, SIGTERM and SIGHUP set the
    flag too, unless they are ignored (`nohup`)."""

    def __init__(self, termination: bool = False) -> None:
        self.pending = False
        self._may_raise = False
        candidates = TERMINATION_SIGNALS if termination else ()
        self._terminating = [number for number in candidates if signal.getsignal(number) is signal.SIG_DFL]
        self._received: int | None = None

    def __enter__(self) -> Interrupts:
        self._before = signal.signal(signal.SIGINT, self._pressed)
        for number in self._terminating:
            signal.signal(number, self._terminated)
        return self

    def __exit__(self, *_: object) -> None:
        signal.signal(signal.SIGINT, self._before)
        for number in self._terminating:
            signal.signal(number, signal.SIG_DFL)

    def _terminated(self, number: int, _: object) -> None:
        """Unlike Ctrl-C, a second signal interrupts nothing: `timeout` sends two."""
        self._received = number
        if not self.pending:
            self._pressed()

    def raise_termination(self) -> None:
        """After the context: end the process with the termination signal that was received, if any."""
        if self._received is not None:
            end_by_signal(self._received)

    def _pressed(self, *_: object) -> None:
        again, self.pending = self.pending, True
        if again or self._may_raise:
            raise KeyboardInterrupt

    def read(self, timed_read: TimedRead) -> bytes:
        """What there is to read, waiting for it; nothing at the end of the input, and when Ctrl-C was pressed before or
        while waiting."""
        self._may_raise = True
        try:
            while not self.pending:  # a signal just before a blocking read would not interrupt the read
                if (chunk := timed_read(SIGNAL_CHECK_S)) is not None:
                    return chunk
            return b""
        except KeyboardInterrupt:
            return b""
        finally:
            self._may_raise = False


class Meter:
    """How much of the input was read. `total_bytes` is None where the input is not files alone."""

    def __init__(self, names: Iterable[str]) -> None:
        self.read_bytes = 0
        self.total_bytes: int | None = None
        sizes = [os.stat(name).st_size if name != "-" and os.path.isfile(name) else None for name in names]
        if None not in sizes:
            self.total_bytes = sum(size for size in sizes if size is not None)

    def counted(self, pieces: Iterable[bytes | None]) -> Iterator[bytes | None]:
        """Yield the pieces, and add their sizes."""
        for piece in pieces:
            self.read_bytes += len(piece or b"")
            yield piece

    @property
    def share(self) -> float | None:
        """From 0 to 1; None where it cannot be determined."""
        return min(1.0, self.read_bytes / self.total_bytes) if self.total_bytes else None


def chunks(
    descriptor: int, interrupts: Interrupts, patience_s: Callable[[], float] = lambda: 0.0
) -> Iterator[bytes | None]:
    """What can be read, as it comes; None before a read that may block, once nothing has come for `patience_s`. Ends
    with the input or with Ctrl-C."""
    timed_read = timed_reader(descriptor)
    while not interrupts.pending:
        if (chunk := timed_read(patience_s())) is None:
            yield None
            chunk = interrupts.read(timed_read)
        if not chunk:
            return
        yield chunk


def pieces(
    descriptor: int, interrupts: Interrupts, patience_s: Callable[[], float] = lambda: 0.0
) -> Iterator[bytes | None]:
    """Yield as `chunks`, and then an empty piece, unless Ctrl-C cut the input off."""
    yield from chunks(descriptor, interrupts, patience_s)
    if not interrupts.pending:
        yield b""


def lines(pieces: Iterable[bytes | None]) -> Iterator[list[bytes] | None]:
    """Yield whole lines without their ends, in lists; None when nothing is waiting. A last line needs no end, unless it
    was Ctrl-C that cut it off. Raises UsageError for a line beyond any record's size."""
    parts: list[bytes] = []
    size_bytes, number = 0, 1
    for piece in with_line_feeds(pieces):
        if piece is None:
            yield None
            continue
        *whole, rest = (piece or (b"\n" if size_bytes else b"")).split(b"\n")
        if whole:
            whole[0] = b"".join([*parts, whole[0]])
            _check_line(len(whole[0]), number)  # the other lines are shorter than a piece
            parts, size_bytes, number = [], 0, number + len(whole)
            yield whole
        parts.append(rest)
        size_bytes += len(rest)
        _check_line(size_bytes, number)


def _check_line(size_bytes: int, number: int) -> None:
    if size_bytes > LINE_MAX_BYTES:
        raise UsageError(
            f"line {number} is longer than {LINE_MAX_BYTES >> 20} MiB",
            f"write one record per line; {Command('record produce --raw')} sends a whole file as the value of one "
            "record",
        )


@contextmanager
def naming(name: str) -> Iterator[None]:
    """Put the name of a file before the line that a UsageError names."""
    try:
        yield
    except UsageError as error:
        raise error if name == "-" else UsageError(f"{name}, {error.message}", error.hint) from None


def is_regular(name: str) -> bool:
    """Return whether the input can be read twice: it is a regular file, perhaps redirected to stdin."""
    return os.path.isfile(sys.stdin.fileno() if name == "-" else name)


@contextmanager
def rewound(descriptor: int) -> Iterator[None]:
    """Return to the present position of a regular file afterwards."""
    position = os.lseek(descriptor, 0, os.SEEK_CUR)
    try:
        yield
    finally:
        os.lseek(descriptor, position, os.SEEK_SET)


@contextmanager
def opened(name: str) -> Iterator[int]:
    """A file's descriptor; '-' is stdin. Raises UsageError when it cannot be read."""
    if name == "-":
        yield sys.stdin.fileno()
        return
    try:
        file = open(name, "rb", buffering=0)  # noqa: SIM115 - closed below
    except OSError as error:
        raise UsageError(f"cannot read {name}: {error.strerror}") from None
    with file:
        yield file.fileno()


def check(names: Iterable[str]) -> None:
    """Can all of them be opened? Raises UsageError before anything is sent."""
    for name in names:
        with suppress(OSError):
            if stat.S_ISFIFO(os.stat(name).st_mode) and os.access(name, os.R_OK):
                continue  # closing a named pipe would discard the writer's data
        with opened(name):
            pass


def whole(descriptor: int, interrupts: Interrupts, name: str) -> bytes:
    """All of the input; nothing when Ctrl-C came first. Raises UsageError for more than any record's size."""
    check_size(os.fstat(descriptor).st_size, name, RECORD_MAX_BYTES)
    read = bytearray()
    for chunk in filter(None, chunks(descriptor, interrupts)):
        read += chunk
        check_size(len(read), name, RECORD_MAX_BYTES)
    return b"" if interrupts.pending else bytes(read)
