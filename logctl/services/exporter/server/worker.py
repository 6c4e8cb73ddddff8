"""Runs requests to a cluster in a thread, so that a reading ends on time.

A deadline alone does not ensure that: the resolution of a host name cannot be interrupted, and a quota extends it.
"""

from __future__ import annotations

import threading
import time
from collections.abc import Callable
from typing import Any, Final

from logctl.client.deadline import Deadline
from logctl.client.routing import Cluster
from logctl.common.errors import DeadlineExceeded, LogctlError, OperationFailed

_GRACE_S: Final = 0.5
"""How long a result is awaited after its deadline: requests that time out still return what other brokers sent."""


class PendingRead[T]:
    def __init__(self, work: Callable[[Deadline], T], timeout_s: float) -> None:
        self.deadline = Deadline(timeout_s)
        self._end_s = time.monotonic() + timeout_s + _GRACE_S
        self._results: list[T] = []
        self._error: LogctlError | None = None
        self.thread = threading.Thread(target=self._run, args=(work,), name="metrics-read", daemon=True)

    def _run(self, work: Callable[[Deadline], T]) -> None:
        try:
            self._results.append(work(self.deadline))
        except LogctlError as error:
            self._error = error
        except Exception as error:  # one part of a reading must not end the others
            sentence = f"unexpected internal error: {type(error).__name__}: {error}"
            self._error = OperationFailed(sentence, "report this internal error as a bug in logctl")

    def result(self) -> T:
        """Raises the error of the work, or DeadlineExceeded."""
        self.thread.join(max(0.0, self._end_s - time.monotonic()))
        if self.thread.is_alive():
            self.deadline.cancel()
            raise DeadlineExceeded("the cluster did not answer within the time limit for reading the metrics")
        if self._error is not None:
            raise self._error
        return self._results.pop()


class ClusterWorker:
    """Connections to a cluster, for one read at a time."""

    def __init__(self, cluster: Cluster) -> None:
        self._cluster = cluster
        self._latest: PendingRead[Any] | None = None

    def start[T](self, work: Callable[[Cluster, Deadline], T], timeout_s: float) -> PendingRead[T]:
        """Raises DeadlineExceeded while an earlier read is still running."""
        if self._latest is not None and self._latest.thread.is_alive():
            raise DeadlineExceeded("the metrics exporter's previous request to the cluster is still running")
        pending = self._latest = PendingRead(lambda deadline: work(self._cluster, deadline), timeout_s)
        pending.thread.start()
        return pending

    def run[T](self, work: Callable[[Cluster, Deadline], T], timeout_s: float) -> T:
        return self.start(work, timeout_s).result()

    def stop(self) -> None:
        """Cancel the running read, and wait briefly for its end."""
        if self._latest is not None:
            self._latest.deadline.cancel()
            self._latest.thread.join(_GRACE_S)
