"""The size at which logctl's nodes roll a segment."""

from __future__ import annotations

from typing import Final

_PARTS_OF_VOLUME: Final = 64
_MIN_BYTES: Final = 1 << 20


def roll_size_bytes(segment_bytes: int, volume_bytes: int) -> int:
    """Return segment.bytes, limited to a small share of the volume: space is freed in whole segments, and compaction
    needs room for the copy of a segment. `volume_bytes`: 0 if unknown."""
    if volume_bytes <= 0:
        return segment_bytes
    return min(segment_bytes, max(volume_bytes // _PARTS_OF_VOLUME, _MIN_BYTES))
