"""The trace of connections, logins and requests. A front end installs a tracer, and the clients report to it.

An event never has the body of a request or a response, so it has no record and no secret.
"""

from __future__ import annotations

import time
from collections.abc import Callable

TraceFields = dict[str, str | float | None]


class Tracer:
    """`write` gets each event as a line and as fields. Any thread may report. `is_enabled` lets a client skip
    costly work for an event that would be discarded."""

    def __init__(
        self, write: Callable[[str, TraceFields], None], is_enabled: Callable[[], bool] = lambda: True
    ) -> None:
        self.write = write
        self.is_enabled = is_enabled


tracers: list[Tracer] = []
"""The tracers of this process; empty while tracing is off."""


def is_tracing() -> bool:
    return any(tracer.is_enabled() for tracer in tracers)


def trace_event(peer: str, operation: str, began_s: float, error: str | None, version: int | None = None) -> None:
    """Report an operation that has just ended. `began_s`: by `time.monotonic`."""
    if not is_tracing():
        return
    duration_ms = (time.monotonic() - began_s) * 1000
    name = operation if version is None else f"{operation} v{version}"
    line = f"{peer} {name} {duration_ms:.1f} ms {f'error: {error}' if error else 'ok'}"
    for tracer in tracers:
        tracer.write(
            line, {"peer": peer, "operation": operation, "version": version, "duration_ms": duration_ms, "error": error}
        )
