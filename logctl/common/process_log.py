"""The log of a node or a service: one message a line.

An entry has a kind (`start`, `topic`, `connection`, ...), a message, and facts for machines. As text it reads

    2026-08-24T20:31:05.120Z topic       Created orders with 6 partitions

and as JSON it is an object with `time`, `kind`, `message` and the facts. Whatever a peer put into a message cannot
break out of its line or move the cursor of a terminal. Above a number of
entries of one kind in a second, they are only counted, so that a storm of connections fills a line, not a disk.
"""

from __future__ import annotations

import json
import time
from collections.abc import Callable
from typing import Final, Protocol

LINES_PER_SECOND: Final = 50
_UNLIMITED_KINDS: Final = ("recovery", "kafka")
"""The operator needs all of these entries: the partitions whose data was lost, truncated or set aside, and the lines of
Apache Kafka's own log."""


class LogStream(Protocol):
    def write(self, text: str, /) -> object: ...

    def flush(self) -> None: ...


class ProcessLog:
    """Writes entries to a stream, and to `listeners`. `clock` answers seconds since the epoch."""

    def __init__(self, stream: LogStream, form: str = "text", clock: Callable[[], float] = time.time) -> None:
        self._stream = stream
        self._line = _as_json if form == "json" else _as_text
        self._clock = clock
        self._counts: dict[str, tuple[int, int]] = {}
        self.listeners: list[Callable[[str, str], None]] = []

    def log_event(self, kind: str, message: str, **facts: object) -> None:
        """One entry."""
        now = self._clock()
        if kind in _UNLIMITED_KINDS or self._is_within_limit(kind, int(now)):
            self._write(now, kind, message, facts)
        for listener in self.listeners:
            listener(kind, message)

    def _is_within_limit(self, kind: str, second: int) -> bool:
        before, count = self._counts.get(kind, (second, 0))
        if before != second:
            if count > LINES_PER_SECOND:
                left_out = f"{count - LINES_PER_SECOND} more log entries of the kind '{kind}' were left out"
                self._write(second, kind, f"{left_out} (the limit is {LINES_PER_SECOND} per second)", {})
            count = 0
        self._counts[kind] = second, count + 1
        return count < LINES_PER_SECOND

    def _write(self, now: float, kind: str, message: str, facts: dict[str, object]) -> None:
        try:
            self._stream.write(self._line(_timestamp(now), kind, message, facts))
            self._stream.flush()
        except OSError, ValueError:
            pass  # the reader is gone, or the disk is full: the process goes on


def _timestamp(now: float) -> str:
    whole = int(now)
    return time.strftime("%Y-%m-%dT%H:%M:%S", time.gmtime(whole)) + f".{int((now - whole) * 1000):03}Z"


def _as_text(when: str, kind: str, message: str, facts: dict[str, object]) -> str:
    return f"{when} {kind:<11} {_one_line(message)}\n"


def _as_json(when: str, kind: str, message: str, facts: dict[str, object]) -> str:
    return json.dumps({"time": when, "kind": kind, "message": message, **facts}) + "\n"


def _one_line(message: str) -> str:
    if message.isprintable():
        return message
    return "".join(char if char.isprintable() else char.encode("unicode_escape").decode() for char in message)
