"""What happens on remote hosts, as it is told to front ends and playbooks: one type for each event."""

from __future__ import annotations

from collections.abc import Generator
from typing import Literal, NamedTuple

from logctl.admin.contexts.known_hosts import HostKey
from logctl.admin.listings.wording import last_lines
from logctl.common.errors import LogctlError, OperationFailed

StreamName = Literal["stdout", "stderr"]


class RemoteOutput(NamedTuple):
    """Output of a command on a host: whole lines with their ends. Only the last line of a stream, and lines longer than
    64 KiB, come without an end. Bytes that are not UTF-8 are surrogates, as in `os.fsdecode`."""

    host: str
    stream: StreamName
    text: str

    def labelled_lines(self) -> list[str]:
        """Return the lines without their ends, each behind the name of the host."""
        return [f"{self.host}: {line.rstrip()}" for line in self.text.removesuffix("\n").split("\n")]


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
    def error_text(self) -> str:
        return self.stderr.decode("utf-8", "replace")

    @property
    def complaint(self) -> str:
        """The cause of a failure: the end of stderr, or else the last line of stdout."""
        return last_lines(self.error_text) or last_lines(self.text, 1)


class RemoteKey(NamedTuple):
    """The host key that the host shows. Whether it is recorded is not looked at."""

    host: str
    key: HostKey


class RemoteFailed(NamedTuple):
    """What was asked for was not done on this host, or its outcome is unknown (DeadlineExceeded)."""

    host: str
    error: LogctlError


RemoteEvent = RemoteOutput | RemoteProgress | RemoteDone | RemoteKey | RemoteFailed


def last_event(events: Generator[RemoteEvent]) -> RemoteDone:
    """Return the end of a command on one machine. Raises what failed."""
    for event in events:
        if isinstance(event, RemoteFailed):
            raise event.error
        if isinstance(event, RemoteDone):
            return event
    raise AssertionError("every host has a last event")


def refuse_failure(done: RemoteDone, what: str) -> None:
    """Raise OperationFailed unless the exit code is 0. `what`: 'cannot restart kafka.service'."""
    if done.code:
        raise OperationFailed(f"{done.host}: {what}: {done.complaint or f'exit code {done.code}'}")
