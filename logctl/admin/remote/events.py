"""What happens on remote hosts, as it is told to front ends and playbooks: one type for each event."""

from __future__ import annotations

from typing import Literal, NamedTuple

from logctl.admin.remote.known_hosts import HostKey
from logctl.errors import LogctlError

StreamName = Literal["stdout", "stderr"]


class RemoteOutput(NamedTuple):
    """Output of a command on a host: whole lines with their ends. Only the last line of a stream, and lines longer than
    64 KiB, come without an end. Bytes that are not UTF-8 are surrogates, as in `os.fsdecode`."""

    host: str
    stream: StreamName
    text: str


class RemoteProgress(NamedTuple):
    """So many bytes of a file have been sent."""

    host: str
    done_bytes: int
    total_bytes: int


class RemoteDone(NamedTuple):
    """The command has ended. `code`: its exit code, 128 and more after a signal. `stdout` and `stderr`: what it wrote;
    of much output the end, and `cut` is true then."""

    host: str
    code: int
    stdout: bytes = b""
    stderr: bytes = b""
    cut: bool = False

    @property
    def text(self) -> str:
        return self.stdout.decode("utf-8", "replace")

    @property
    def complaint(self) -> str:
        """The last line that says something, of stderr if it has one: the reason of a failure."""
        for written in (self.stderr, self.stdout):
            lines = written.decode("utf-8", "replace").split("\n")
            said = [line.strip() for line in lines if line.strip() and not line.startswith("hint: ")]
            if said:
                return said[-1]
        return ""


class RemoteKey(NamedTuple):
    """The host key that the host shows. Whether it is recorded is not looked at."""

    host: str
    key: HostKey


class RemoteFailed(NamedTuple):
    """What was asked for was not done on this host, or its outcome is unknown (DeadlineExceeded)."""

    host: str
    error: LogctlError


RemoteEvent = RemoteOutput | RemoteProgress | RemoteDone | RemoteKey | RemoteFailed
