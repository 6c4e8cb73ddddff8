"""A ProxyCommand for paramiko: a local process whose standard input and output carry the SSH connection."""

from __future__ import annotations

import os
import socket
import subprocess
import tempfile
import threading
from contextlib import suppress
from typing import IO, Final

from logctl.admin.listings.wording import last_lines
from logctl.common.system.ssh_support import proxy_arguments

_END_S: Final = 1.0
_STDERR_BYTES: Final = 1 << 12
_COPY_BYTES: Final = 1 << 16


class ProxyProcess:
    """`socket` is this end of the connection. Threads copy the data, because on Windows a socket cannot be the input
    of a process."""

    def __init__(self, line: str) -> None:
        """Raises OSError."""
        self._stderr = tempfile.TemporaryFile()  # noqa: SIM115
        self.error_text = ""
        """The end of the process's stderr, after `close`."""
        try:
            self._process = subprocess.Popen(
                proxy_arguments(line), stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=self._stderr
            )
        except OSError:
            self._stderr.close()
            raise
        self.socket, other = socket.socketpair()
        for copy, pipe in ((_upload, self._process.stdin), (_download, self._process.stdout)):
            threading.Thread(target=copy, args=(other, pipe), name="ssh proxy", daemon=True).start()

    def close(self) -> None:
        self.socket.close()
        self._process.terminate()
        with suppress(subprocess.TimeoutExpired):
            self._process.wait(_END_S)
        self._process.kill()
        self._process.wait()
        if not self._stderr.closed:
            with self._stderr as file:
                self.error_text = last_lines(text_at_end(file))


def text_at_end(file: IO[bytes]) -> str:
    """Return the end of a file that holds the stderr of a process."""
    file.seek(max(0, os.fstat(file.fileno()).st_size - _STDERR_BYTES))
    return file.read().decode("utf-8", "replace")


def _upload(connection: socket.socket, pipe: IO[bytes]) -> None:
    with suppress(OSError), connection, pipe:
        while data := connection.recv(_COPY_BYTES):
            pipe.write(data)
            pipe.flush()


def _download(connection: socket.socket, pipe: IO[bytes]) -> None:
    with suppress(OSError), pipe:
        while data := os.read(pipe.fileno(), _COPY_BYTES):
            connection.sendall(data)
        connection.shutdown(socket.SHUT_WR)
