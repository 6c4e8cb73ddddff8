"""The levels of a node's loggers, which decide what is written to the node's log. They last until the process ends.

An entry has the level of its kind. A kind that can report a fault is WARN or higher, so that WARN hides no fault. The
loggers of requests and of authorization have Apache Kafka's names, so that the same commands work on both engines.
"""

from __future__ import annotations

from collections.abc import Callable
from typing import Final

ROOT: Final = "root"
LEVELS: Final = ("TRACE", "DEBUG", "INFO", "WARN", "ERROR", "FATAL")
REQUESTS: Final = "traffic"
"""The kind of the entry for each request."""
PERMITS: Final = "permit"
"""The kind of the entry for each operation that the authorizer allows."""

_KINDS_BY_LEVEL: Final = {
    "DEBUG": (REQUESTS, PERMITS),
    "INFO": ("ready", "retention", "start", "stop", "topic"),
    "WARN": (
        *("authorization", "clock", "compaction", "connection", "controller", "groups", "limits", "login", "metadata"),
        *("move", "peers", "plaintext", "quorum", "replication", "request", "settings", "shares", "tier"),
        "transactions",
    ),
    "ERROR": ("disk", "node", "recovery"),
}
_LEVEL_OF: Final = {kind: level for level, kinds in _KINDS_BY_LEVEL.items() for kind in kinds}
_LOGGER_OF: Final = {kind: kind for kind in _LEVEL_OF} | {
    **dict.fromkeys(("request", REQUESTS), "kafka.request.logger"),
    **dict.fromkeys(("authorization", PERMITS), "kafka.authorizer.logger"),
}
LOGGERS: Final = (ROOT, *sorted(set(_LOGGER_OF.values())))


class LogLevels:
    """`write(kind, message)` writes to the node's log. A logger without a level of its own has that of `ROOT`."""

    def __init__(self, write: Callable[[str, str], None]) -> None:
        self._write = write
        self._levels = {ROOT: "INFO"}
        self.hidden = self._hidden_kinds()
        """The kinds of entries that are not written."""

    def log_event(self, kind: str, message: str) -> None:
        """Write the entry, unless its logger's level is above the entry's."""
        if kind not in self.hidden:
            self._write(kind, message)

    def level_of(self, logger: str) -> str:
        return self._levels.get(logger, self._levels[ROOT])

    def change(self, logger: str, level: str | None, principal: str) -> None:
        """Set a logger's level, or remove it with None. The change itself is logged at every level."""
        if level is None:
            self._levels.pop(logger, None)
        else:
            self._levels[logger] = level
        self.hidden = self._hidden_kinds()
        self._write("settings", f"{principal} has set the level of logger {logger} to {level or 'that of root'}")

    def _hidden_kinds(self) -> frozenset[str]:
        return frozenset(
            kind
            for kind, level in _LEVEL_OF.items()
            if LEVELS.index(level) < LEVELS.index(self.level_of(_LOGGER_OF[kind]))
        )
