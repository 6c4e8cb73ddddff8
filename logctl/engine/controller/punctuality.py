"""Whether the nodes of a cluster have been on time lately, as one node sees it.

Where all nodes are on time, a node that falls silent most likely hangs, and is replaced after `HANG_MS`. Where any node
was late, silence more likely means load, and the full timeouts apply. A node is late when its heartbeat is, when it
reports that it is busy (`network/busy_notice.py`), or when it is the observer and has not run for a while.

Source: Dadgar et al., Lifeguard (2018), for the observer's own lateness.
"""

from __future__ import annotations

from typing import Final

HANG_MS: Final = 3000
LATE_MS: Final = 1250
"""Heartbeats and responses to metadata fetches come every 500 ms; a longer gap than this is late."""
_REMEMBERED_MS: Final = 30_000
_AFTER_START_MS: Final = 10_000


class Punctuality:
    """`from_ms`: when the cluster counts as punctual, if no node is late until then."""

    def __init__(self, now_ms: int) -> None:
        self.from_ms = now_ms + _AFTER_START_MS

    def note_late(self, now_ms: int) -> None:
        self.from_ms = now_ms + _REMEMBERED_MS

    def holds(self, now_ms: int) -> bool:
        return now_ms >= self.from_ms
