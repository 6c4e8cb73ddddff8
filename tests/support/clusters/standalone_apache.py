"""One Apache Kafka process that a test or a benchmark starts and stops by itself."""

from __future__ import annotations

import subprocess
import time
from collections.abc import Sequence
from dataclasses import dataclass

from logctl.common.errors import DeadlineExceeded, OperationFailed
from logctl.local.apache.node import ApacheNode


@dataclass
class StandaloneApache(ApacheNode):
    """With `voters_in_log` a new directory names its voter in the metadata log (kraft.version 1). As a context manager
    the node starts on entry and stops on exit."""

    voters_in_log: bool = False

    def __enter__(self) -> StandaloneApache:
        self.start()
        return self

    def __exit__(self, *_: object) -> None:
        self.stop()

    def _quorum(self) -> dict[str, str]:
        if self.voters_in_log:
            return {"controller.quorum.bootstrap.servers": f"{self.host}:{self.controller_port}"}
        return super()._quorum()

    def format(self, options: Sequence[str] = ()) -> None:
        super().format([*options, *(["--standalone"] if self.voters_in_log else [])])

    def start(self, timeout_s: float = 60.0) -> None:
        """Format when new, start the JVM and return once the client port answers ApiVersions."""
        self.format()
        self.launch()
        deadline = time.monotonic() + timeout_s
        while not self.answers():
            if not self.running:
                raise self.failure()
            if time.monotonic() > deadline:
                self.kill()
                raise DeadlineExceeded(
                    f"Apache Kafka did not answer on {self.address} in time; from the node's log: {self.why_ended()}",
                    f"See the node's log: {self.log}",
                )
            time.sleep(0.02)

    def failure(self) -> OperationFailed:
        """The error for a node that ended during its start, with the reason from its log."""
        return OperationFailed(
            f"Apache Kafka ended while it was starting: {self.why_ended()}", f"See the node's log: {self.log}"
        )

    def stop(self, timeout_s: float = 30.0) -> None:
        """SIGTERM for an orderly stop; after `timeout_s` SIGKILL. Nothing happens when it is not running."""
        if self.process is None:
            return
        if self.running:
            self.process.terminate()
        try:
            self.process.wait(timeout_s)
        except subprocess.TimeoutExpired:
            self.kill()
