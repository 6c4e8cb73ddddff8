"""--trace: prints the trace of a command to stderr."""

from __future__ import annotations

import sys
from collections.abc import Iterator
from contextlib import contextmanager
from datetime import UTC, datetime

from logctl.admin.listings.text import neutral
from logctl.common.trace import TraceFields, Tracer, tracers


@contextmanager
def tracing() -> Iterator[None]:
    """Print the events of all threads within the block."""
    tracer = Tracer(_print_event)
    tracers.append(tracer)
    try:
        yield
    finally:
        tracers.remove(tracer)


def _print_event(line: str, _: TraceFields) -> None:
    now = datetime.now(UTC).time().isoformat("milliseconds")
    sys.stderr.write(f"trace: {now}Z {neutral(line)}\n")  # one write, so that the lines of threads do not mix
    sys.stderr.flush()
