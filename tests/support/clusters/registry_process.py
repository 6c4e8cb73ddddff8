"""`logctl service registry run` as a process that a test may pause, kill and start again on the same port."""

from __future__ import annotations

import os
import signal
import subprocess
import sys
from collections.abc import Mapping
from pathlib import Path

from support.clusters.registry import RegistryClient
from support.ports import free_port
from support.waiting import wait_until

NODE_SETTINGS = {
    "group.min.session.timeout.ms": "1000",
    "group.initial.rebalance.delay.ms": "0",
    "offsets.topic.num.partitions": "1",
    "transaction.state.log.num.partitions": "1",
    "transaction.state.log.replication.factor": "1",
    "transaction.state.log.min.isr": "1",
    "log.cleaner.backoff.ms": "100",
}
"""For a single node of either engine: short sessions, and little to create."""


class RegistryProcess:
    def __init__(self, folder: Path, bootstrap: str, *options: str, env: Mapping[str, str] | None = None) -> None:
        port = free_port()
        self.url = f"{'https' if '--https-cert' in options else 'http'}://127.0.0.1:{port}"
        self.client = RegistryClient(self.url)
        self._command = [
            sys.executable,
            "-m",
            "logctl",
            "registry",
            "run",
            "-b",
            bootstrap,
            "--port",
            str(port),
            *options,
        ]
        self._env = {**os.environ, "XDG_STATE_HOME": str(folder / f"state-{port}"), **(env or {})}
        self._log_path = folder / f"registry-{port}.log"

    @property
    def log(self) -> str:
        """Since the last start."""
        return self._log_path.read_text()

    @property
    def is_writer(self) -> bool:
        elected = " is elected to handle the registry's writes"
        announcements = [line for line in self.log.splitlines() if line.endswith(elected)]
        return bool(announcements) and "This instance" in announcements[-1]

    def launch(self) -> None:
        with self._log_path.open("w") as log:
            self.process = subprocess.Popen(self._command, env=self._env, stdout=log, stderr=log)

    def wait_for_log(self, text: str) -> None:
        wait_until(lambda: text in self.log or self.process.poll() is not None, f"the registry logs {text!r}")
        assert text in self.log, self.log

    def start(self) -> None:
        self.launch()
        try:
            self.wait_for_log(" is ready")
        except BaseException:
            self.kill()
            raise

    def stop(self) -> None:
        self.process.terminate()
        assert self.process.wait(90) == 0, self.log
        assert "Traceback" not in self.log, self.log

    def kill(self) -> None:
        self.process.kill()
        self.process.wait()

    def pause(self) -> None:
        self.process.send_signal(signal.SIGSTOP)

    def resume(self) -> None:
        self.process.send_signal(signal.SIGCONT)

    def __enter__(self) -> RegistryProcess:
        self.start()
        return self

    def __exit__(self, *_: object) -> None:
        self.kill()
