"""What the writer of a pipe can find out about its reader: whether the data was read, and whether the reader has gone.

macOS and Windows discard a pipe's content when the reader closes. There, data counts as read only if the pipe was seen
empty while the reader was still there.
"""

from __future__ import annotations

import os
import select
import socket
import stat
import sys
from typing import Final


class Destination:
    """A file, a terminal, or another output in which data has arrived once it is written."""

    piece_bytes: int = getattr(select, "PIPE_BUF", sys.maxsize)
    """A writable pipe takes this much at once, and does not mix it with the output of other processes."""
    may_be_powershell = False
    """Whether the reader may be PowerShell, which reads all output ahead of the next command in a pipeline."""

    def __init__(self, descriptor: int | None, *, unconfirmed_kind: str = "") -> None:
        self._descriptor = -1 if descriptor is None else descriptor
        self.unconfirmed_kind = unconfirmed_kind
        """'socket' or 'pipe' if the output has a reader, but the system does not report what was read."""

    def wait_until_writable(self, timeout_s: float) -> bool:
        """Wait until a piece can be written without blocking; False if the time is over first."""
        if sys.platform == "win32" or self._descriptor < 0:
            return True
        return bool(select.select([], [self._descriptor], [], timeout_s)[1])

    def note_write(self) -> None:
        """Start to watch the piece that was just written."""

    def has_unread_data(self) -> bool:
        return False

    def is_abandoned(self) -> bool:
        """Return whether the reader is known to have closed its end."""
        return False


def destination_of(descriptor: int) -> Destination:
    """Return the observer that fits the descriptor and the system."""
    status = os.fstat(descriptor)
    if stat.S_ISSOCK(status.st_mode):
        if sys.platform == "linux" and _LinuxSocket.reports_reading(descriptor):
            return _LinuxSocket(descriptor)
        return Destination(descriptor, unconfirmed_kind="socket")
    if not stat.S_ISFIFO(status.st_mode):
        return Destination(descriptor)
    if sys.platform == "linux":
        return _LinuxPipe(descriptor)
    if sys.platform == "darwin" and not status.st_dev:  # a named pipe has a device, and does not report its content
        return _MacPipe(descriptor)
    if sys.platform == "win32":
        return _WindowsPipe(descriptor)
    else:  # noqa: RET505 - mypy resolves the names that follow a return
        return _PosixPipe(descriptor, unconfirmed_kind="pipe")


if sys.platform == "win32":
    import ctypes
    import msvcrt
    import threading

    _FILE_PIPE_LOCAL_INFORMATION: Final = 24
    _FILE_PIPE_CONNECTED_STATE: Final = 3
    _STATE_FIELD: Final = 8
    _QUICK_READER_S: Final = 0.01

    class _WindowsPipe(Destination):
        """FlushFileBuffers returns when the pipe is empty, so a thread calls it after each piece. Every other call on
        the pipe would block until then."""

        piece_bytes = 4096  # the default buffer of a pipe
        may_be_powershell = True

        def __init__(self, descriptor: int) -> None:
            super().__init__(descriptor)
            self._is_idle = threading.Event()
            self._is_idle.set()
            self._is_broken = False

        def wait_until_writable(self, timeout_s: float) -> bool:
            return self._is_idle.wait(timeout_s)

        def note_write(self) -> None:
            self._is_idle.clear()
            threading.Thread(target=self._flush, name="pipe", daemon=True).start()

        def has_unread_data(self) -> bool:
            return not self._is_idle.wait(_QUICK_READER_S) or self._is_broken

        def is_abandoned(self) -> bool:
            return self._is_idle.is_set() and (self._is_broken or self._is_disconnected())

        def _handle(self) -> ctypes.c_void_p:
            return ctypes.c_void_p(msvcrt.get_osfhandle(self._descriptor))

        def _flush(self) -> None:
            # os.fsync would hold the C library's lock of the descriptor while it waits.
            self._is_broken = not ctypes.windll.kernel32.FlushFileBuffers(self._handle()) or self._is_disconnected()
            self._is_idle.set()

        def _is_disconnected(self) -> bool:
            io_status, fields = (ctypes.c_void_p * 2)(), (ctypes.c_ulong * 10)()
            failure = ctypes.windll.ntdll.NtQueryInformationFile(
                self._handle(), io_status, fields, ctypes.sizeof(fields), _FILE_PIPE_LOCAL_INFORMATION
            )
            return not failure and fields[_STATE_FIELD] != _FILE_PIPE_CONNECTED_STATE

else:
    import fcntl
    import termios

    class _PosixPipe(Destination):
        def is_abandoned(self) -> bool:
            return bool(self._faults())

        def _faults(self) -> int:
            """Return the poll events of a pipe that has lost its reader, or else 0."""
            watch = select.poll()
            watch.register(self._descriptor, select.POLLOUT)  # macOS reports nothing for an empty mask
            return sum(events for _, events in watch.poll(0)) & (select.POLLERR | select.POLLHUP)

    class _MacPipe(_PosixPipe):
        """At the writing end FIONREAD is always 0, but the file size is that of the content (xnu's `pipe_stat`)."""

        def has_unread_data(self) -> bool:
            return os.fstat(self._descriptor).st_size > 0 or self.is_abandoned()

    class _LinuxPipe(_PosixPipe):
        def has_unread_data(self) -> bool:
            return bool(_queue_size(self._descriptor, termios.FIONREAD))

    class _LinuxSocket(_PosixPipe):
        """A Unix stream socket, whose unread data is the writer's send queue. When the reader closes, the kernel
        discards that data, but first marks the writer's socket with an error."""

        @staticmethod
        def reports_reading(descriptor: int) -> bool:
            with socket.socket(fileno=os.dup(descriptor)) as duplicate:
                is_unix_stream = (duplicate.family, duplicate.type) == (socket.AF_UNIX, socket.SOCK_STREAM)
            return is_unix_stream and _queue_size(descriptor, termios.TIOCOUTQ) is not None

        def has_unread_data(self) -> bool:
            return bool(_queue_size(self._descriptor, termios.TIOCOUTQ) or self._faults() & select.POLLERR)

    def _queue_size(descriptor: int, request: int) -> int | None:
        """Return the result of an ioctl request; None if the system does not offer it."""
        try:
            return int.from_bytes(fcntl.ioctl(descriptor, request, bytes(4)), sys.byteorder)
        except OSError:
            return None
