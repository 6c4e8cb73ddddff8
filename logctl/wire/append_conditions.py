"""The conditions under which a logctl node appends a producer's batch.

A producer states a condition in the batch's partition leader epoch. Every broker overwrites that field, and other
brokers ignore its value, so the same batch can be sent to all of them. The field has the kind of the condition and the
low bits of an offset. A batch that the partition already has is acknowledged whatever its condition.
"""

from __future__ import annotations

from typing import Final

_OFFSET_BITS: Final = 28
_OFFSET_MASK: Final = (1 << _OFFSET_BITS) - 1
_AT_END: Final = -2
_NOTHING_OWN_SINCE: Final = -3


def at_end(offset: int) -> int:
    """Return the condition that the partition ends at this offset."""
    return _AT_END << _OFFSET_BITS | offset & _OFFSET_MASK


def nothing_own_since(offset: int) -> int:
    """Return the condition that the batch's producer id has no record from this offset on, in any epoch."""
    return _NOTHING_OWN_SINCE << _OFFSET_BITS | offset & _OFFSET_MASK


def holds(field: int, end_offset: int, last_own_offset: int) -> bool:
    """Return whether a batch with this leader epoch may be appended. `last_own_offset`: that of its producer's last
    record, or -1. A value that states no condition holds."""
    kind, distance = field >> _OFFSET_BITS, (end_offset - field) & _OFFSET_MASK
    if kind == _AT_END:
        return not distance
    return kind != _NOTHING_OWN_SINCE or last_own_offset < max(0, end_offset - distance)
