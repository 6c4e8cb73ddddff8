"""The start of a node or a service in the background.

While the process starts, it also writes its log to a pipe, so that its parent can show what takes long, or why the
start failed. The lines are JSON entries, and the last one has the kind `ready` or `failed`. Then the pipe is closed.
"""

from __future__ import annotations

import json
import os
import signal
import time
from collections.abc import Iterator
from typing import TYPE_CHECKING, Any

from logctl.common import errors
from logctl.common.errors import DeadlineExceeded, LogctlError, OperationFailed
from logctl.common.system.processes import readable_pipes

if TYPE_CHECKING:
    import subprocess


class Announcer:
    """Passes the log on until the process is ready, or the reader is gone."""

    def __init__(self, descriptor: int) -> None:
        self._descriptor: int | None = descriptor

    def entry(self, kind: str, message: str) -> None:
        self.send(kind=kind, message=message)
        if kind in ("ready", "failed"):
            self.close()

    def fail(self, error: LogctlError) -> None:
        self.send(kind="failed", error=type(error).__name__, message=error.message, hint=error.hint)

    def send(self, **facts: str) -> None:
        if self._descriptor is not None:
            try:
                os.write(self._descriptor, json.dumps(facts).encode() + b"\n")
            except OSError:
                self.close()

    def close(self) -> None:
        if self._descriptor is not None:
            os.close(self._descriptor)
            self._descriptor = None


class Detached:
    """A process that is starting in the background. `subject`: "the node"; `late_hint` and `ended_hint`: what to do
    when the start takes too long, and when the process ends without a reason."""

    def __init__(
        self, process: subprocess.Popen[bytes], pipe: int, subject: str, late_hint: str = "", ended_hint: str = ""
    ) -> None:
        self.pid = process.pid
        self.process = process
        self._pipe = pipe
        self._subject = subject
        self._late_hint = late_hint
        self._ended_hint = ended_hint
        self._unread = b""

    def events(self, timeout_s: float) -> Iterator[dict[str, Any]]:
        """The log entries until the process is ready. Raises the error that it failed with, or DeadlineExceeded."""
        deadline = time.monotonic() + timeout_s
        try:
            while True:
                for line in self._lines(deadline):
                    entry = json.loads(line)
                    if entry["kind"] == "failed":
                        raise _rebuilt(entry)
                    yield entry
                    if entry["kind"] == "ready":
                        return
        finally:
            os.close(self._pipe)

    def end(self, signal_number: int, timeout_s: float | None = None) -> int:
        """Send the process a signal and wait for its end; answers its exit code. Raises TimeoutExpired."""
        if self.process.poll() is None:
            self.process.send_signal(signal_number)
        return self.process.wait(timeout_s)

    def stop(self, timeout_s: float) -> None:
        """Send SIGTERM, and SIGKILL if the process has not ended in time."""
        from subprocess import TimeoutExpired

        try:
            self.end(signal.SIGTERM, timeout_s)
        except TimeoutExpired:
            self.process.kill()
            self.process.wait()

    def _lines(self, deadline: float) -> list[bytes]:
        wait_s = min(max(0.0, deadline - time.monotonic()), 2_000_000)  # epoll waits for at most 2^31 ms
        if not readable_pipes([self._pipe], wait_s):
            raise DeadlineExceeded(f"{self._subject} did not start before the timeout", self._late_hint)
        chunk = os.read(self._pipe, 65536)
        if not chunk:
            code = self.process.wait()
            raise OperationFailed(
                f"{self._subject} ended while it was starting ({describe_exit(code)})", self._ended_hint
            )
        *lines, self._unread = (self._unread + chunk).split(b"\n")
        return lines


def reap_in_background(process: subprocess.Popen[bytes]) -> None:
    """Wait for a child in a thread, so that a long-running caller, such as the dashboard, keeps no zombie."""
    import threading

    threading.Thread(target=process.wait, name=f"reaper of {process.pid}", daemon=True).start()


def describe_exit(code: int) -> str:
    return f"signal {signal.Signals(-code).name}" if code < 0 else f"exit code {code}"


def _rebuilt(entry: dict[str, Any]) -> LogctlError:
    """The failure that the other process has reported, as an exception of this process."""
    kind = getattr(errors, entry.get("error", ""), OperationFailed)
    return kind(entry["message"], entry.get("hint", "")) if kind is not errors.PartialFailure else OperationFailed("")
