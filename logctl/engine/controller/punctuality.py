"""Whether the nodes of a cluster have been on time lately, as one node sees it.

Where all nodes are on time, a node that falls silent most likely hangs, and is replaced after `HANG_MS`. Where any node
was late, silence more likely means load, and the full timeouts apply. A node is late when its heartbeat is, when it
reports that it is busy (`network/busy_notice.py`), or when it is the observer and has not run for a while.

A hang says nothing about load, so a node that wakes from a hang does not count as late. All other nodes seem late to
that node at first. It discards those observations as soon as it follows a leader of the quorum. A controller that is
still in office keeps them, because the other voters would have replaced it in a punctual cluster. A wait for
the node's own disk is no hang and is never discarded, because the other nodes may have waited for the same storage.

Source: Dadgar et al., Lifeguard (2018), for the observer's own lateness.
"""

from __future__ import annotations

from typing import Final

HANG_MS: Final = 3000
LATE_MS: Final = 1250
"""Heartbeats and responses to metadata fetches come every 500 ms; a longer gap than this is late."""
_OWN_HANG_MS: Final = HANG_MS - 500
"""The shortest pause that other nodes can take for a hang: it begins just before a heartbeat."""
_REMEMBERED_MS: Final = 30_000
_AFTER_START_MS: Final = 2 * HANG_MS
"""A node that has just started must first see some heartbeats."""


class Punctuality:
    """`from_ms`: when the cluster counts as punctual, if no node is late until then."""

    def __init__(self, now_ms: int) -> None:
        self.from_ms = now_ms + _AFTER_START_MS
        self._busy_until_ms = 0
        self._slow_ticks = 0
        self._from_before_hang_ms = self.from_ms
        self._waking_until_ms = 0

    def note_late(self, now_ms: int) -> None:
        """Note that this node has seen a delay."""
        self.from_ms = now_ms + _REMEMBERED_MS

    def note_busy(self, now_ms: int) -> None:
        """Note another node's busy notice."""
        self._busy_until_ms = now_ms + _REMEMBERED_MS

    def note_slow_disk(self) -> None:
        """Note, from any thread, that this node waits for its disk. The next ticks count as busy."""
        self._slow_ticks = 2  # a tick that the disk has blocked still has the time from before the wait

    def note_tick(self, gap_ms: int, now_ms: int) -> None:
        """Note that this node runs, `gap_ms` after its previous tick."""
        if self._slow_ticks:
            self._slow_ticks -= 1
            self.note_busy(now_ms)
        if gap_ms > LATE_MS:
            self.note_late(now_ms)
        if gap_ms >= _OWN_HANG_MS:
            self._waking_until_ms = now_ms + 2 * HANG_MS
        elif now_ms >= self._waking_until_ms:
            self._from_before_hang_ms = self.from_ms

    def note_following(self, now_ms: int) -> None:
        """Note a response from the leader of the quorum, and discard the delays that this node's own hang explains."""
        if now_ms < self._waking_until_ms:
            self.from_ms, self._waking_until_ms = self._from_before_hang_ms, 0

    def holds(self, now_ms: int) -> bool:
        return now_ms >= max(self.from_ms, self._busy_until_ms)
