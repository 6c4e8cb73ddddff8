"""The offsets and epochs of a closed log, with which a leader answers idle followers without opening the log."""

from __future__ import annotations

from typing import NamedTuple


class Outline(NamedTuple):
    """What is known of a log that is not open: all of it is durable, and lies below the high watermark."""

    start_offset: int
    end_offset: int
    last_epoch: int
    last_record_epoch: int
    """Lower than `last_epoch` if this node has led without appending."""

    def has_nothing_for(self, offset: int, last_epoch: int) -> bool:
        """Return whether a follower that fetches with this offset and epoch has the same log to its end."""
        return offset == self.end_offset and (not offset or last_epoch == self.last_epoch)

    def has_less_for(self, offset: int, last_epoch: int, leader_epoch: int) -> bool:
        """Return whether the follower has an epoch before `leader_epoch` in which nothing was written here.

        The logs then diverge at the end of both.
        """
        return offset == self.end_offset and 0 <= self.last_epoch < last_epoch < leader_epoch
