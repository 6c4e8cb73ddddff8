"""Supervises the JVM of a service: starts the JVM, copies its log, restarts it after a crash, and stops it."""

from __future__ import annotations

import os
import shlex
import subprocess
import time
from collections.abc import Callable, Sequence
from contextlib import suppress
from pathlib import Path
from typing import Final

from logctl.local.jvm.jdk import performance_flags
from logctl.local.jvm.relay import OutputRelay
from logctl.local.jvm.watchdog import start_watched
from logctl.services.runtime.process import Problem, Service

_POLL_S: Final = 0.1
_MAX_PAUSE_S: Final = 30.0
_STABLE_S: Final = 60.0


def jvm_flags(log4j_properties: Path, own: Sequence[str]) -> list[str]:
    """Return the flags of a supervised JVM: the service's `own`, and those in the variables of Apache's scripts."""
    flags = [*performance_flags(default=["-XX:+UseG1GC"]), "-XX:+ExitOnOutOfMemoryError"]
    flags.append(f"-Dlog4j2.configurationFile={log4j_properties}")
    return [*flags, *own, *shlex.split(os.environ.get("KAFKA_OPTS", ""))]


class JvmSupervisor:
    """`name`: of the JVM, for messages. Any thread may read `restarts`, `is_running` and `status_url`, which is that of
    a REST API that the service's metrics may ask, with `status_headers`, while the JVM serves."""

    def __init__(self, service: Service, name: str, stop_timeout_s: float) -> None:
        self.restarts = 0
        self.status_url: str | None = None
        self.status_headers: dict[str, str] = {}
        self._service, self._name, self._stop_timeout_s = service, name, stop_timeout_s
        self._capitalised = name[0].upper() + name[1:]
        self._process: subprocess.Popen[bytes] | None = None
        self._started_s = 0.0

    @property
    def is_running(self) -> bool:
        return self._process is not None and self._process.poll() is None

    def supervise(self, run_once: Callable[[], str], advice: str, restart_words: str) -> None:
        """Repeat `run_once`, after growing pauses, until the service stops. `run_once` calls `run`, and returns the
        cause of the JVM's end. `advice` is for the service's problem, and `restart_words` are for its log."""
        pause_s = 1.0
        while True:
            cause = run_once()
            if self._service.stopping.is_set():
                return
            pause_s = 1.0 if time.monotonic() - self._started_s > _STABLE_S else min(_MAX_PAUSE_S, pause_s * 2)
            self._service.not_ready()
            self._service.report_problem(Problem(f"{self._name} ended: {cause}", advice))
            self._service.log("restart", f"{self._capitalised} ended ({cause}); {restart_words} in {pause_s:g} s")
            self._service.stopping.wait(pause_s)

    def run(
        self, command: Sequence[str], take_line: Callable[[str], None], watch: Callable[[subprocess.Popen[bytes]], None]
    ) -> tuple[int, str]:
        """Start the JVM, and stop it when `watch` returns; kill it when `watch` raises. Returns the exit code and the
        end of the output."""
        process = start_watched(command)
        self.restarts += self._process is not None
        self.status_url, self._process, self._started_s = None, process, time.monotonic()
        assert process.stdin is not None
        assert process.stdout is not None
        with process.stdin:
            try:
                self._service.log("start", f"Started {self._name} (process {process.pid})", pid=process.pid)
                relay = OutputRelay(process.stdout, take_line)
                watch(process)
                code = self._stop(process)
            except BaseException:
                process.kill()
                process.wait()
                raise
        return code, relay.drain()

    def keeps_running(self, pause_s: float = _POLL_S) -> bool:
        """Pause, and return whether the JVM runs and the service is not stopping."""
        return not self._service.stopping.wait(pause_s) and self.is_running

    def _stop(self, process: subprocess.Popen[bytes]) -> int:
        process.terminate()
        with suppress(subprocess.TimeoutExpired):
            return process.wait(self._stop_timeout_s)
        self._service.log("stop", f"{self._capitalised} has not stopped in {self._stop_timeout_s:g} s; killing it")
        process.kill()
        return process.wait()
