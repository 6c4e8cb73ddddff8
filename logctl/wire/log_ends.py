"""Compares the logs of a partition's replicas by their reported ends, for the controller and for previews."""

from __future__ import annotations

from collections.abc import Mapping
from enum import IntEnum
from functools import cmp_to_key
from typing import TYPE_CHECKING, Final

if TYPE_CHECKING:
    from logctl.wire.messages.report_log_ends import LogEnd

_UNKNOWN_EPOCH: Final = -1


class LogCondition(IntEnum):
    """Whether a log can have lost records since the replica was last in sync."""

    INCOMPLETE = 0  # the folder was missing, cut short, damaged, or is a recognised old copy
    UNFLUSHED = 1  # the broker has restarted, and had confirmed records before it flushed them
    FLUSHED = 2  # the broker has restarted, and had flushed every record that it confirmed
    CURRENT = 3  # the replica has been in sync since the broker's start


def epoch_before(log: LogEnd, offset: int) -> int:
    """Return the leader epoch of the record before this offset, or -1 if the report does not cover that record."""
    return max((epoch.leader_epoch for epoch in log.epochs if epoch.start_offset < offset), default=_UNKNOWN_EPOCH)


def _compare(log: LogEnd, other: LogEnd, other_offset: int) -> int:
    """Return a negative number, zero or a positive number if `log` ends before, at or after an offset of `other`."""
    epoch, other_epoch = epoch_before(log, log.end_offset), epoch_before(other, other_offset)
    if epoch == other_epoch or _UNKNOWN_EPOCH in (epoch, other_epoch):  # retention can remove every record
        return log.end_offset - other_offset
    return epoch - other_epoch


def lacks_committed(log: LogEnd, other: LogEnd) -> bool:
    """Return whether `log` ends before the high watermark of `other`."""
    return _compare(log, other, other.high_watermark) < 0


def extends(log: LogEnd, other: LogEnd) -> bool:
    """Return whether `log` has the last record of `other`, and later records."""
    return log.end_offset > other.end_offset and _compare(other, log, other.end_offset) == 0


def longest(logs: Mapping[int, LogEnd]) -> int:
    """Return the broker whose log has the newest leader epoch, and then the highest end offset.

    Of equal logs the highest start offset wins, so that trimmed records stay deleted, and then the first broker.
    """

    def order(broker_id: int, other_id: int) -> int:
        log, other = logs[broker_id], logs[other_id]
        return _compare(log, other, other.end_offset) or log.start_offset - other.start_offset

    return max(logs, key=cmp_to_key(order))
