"""What the supervisor of a JVM shares with the service's metrics."""

from __future__ import annotations

import subprocess


class SupervisedJvm:
    """The supervisor writes, and any thread reads. `status_url`: of a REST API that the supervisor may ask while the
    JVM serves; otherwise None."""

    def __init__(self) -> None:
        self.restarts = 0
        self.status_url: str | None = None
        self._process: subprocess.Popen[bytes] | None = None

    def note_start(self, process: subprocess.Popen[bytes]) -> None:
        self.restarts += self._process is not None
        self.status_url, self._process = None, process

    @property
    def is_running(self) -> bool:
        return self._process is not None and self._process.poll() is None
