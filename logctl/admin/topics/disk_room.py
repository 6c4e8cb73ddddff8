"""Decides whether a nearly full volume still has ample room for a cluster's data. Pure.

The share of a volume that is used says little where other files take most of the volume: 36 GiB are 14 % of a
developer's disk, and enough for a cluster with a few megabytes.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from typing import Final

from logctl.client.admin.log_dirs import BrokerLogDir

FULL_SHARE: Final = 0.85
_GROWTH_FACTOR: Final = 10
_MIN_FREE_BYTES: Final = 128 << 20
_MIN_FREE_PERCENT: Final = 5
_LARGE_FREE_BYTES: Final = 10 << 30
"""From this free space on, its share of the volume does not count."""


def spare_bytes(log_dir: BrokerLogDir, data_bytes: int) -> int:
    """Return how much data the volume can take in addition to `data_bytes`, and still have ample room; negative if the
    volume has no ample room now."""
    if log_dir.total_bytes is None or log_dir.usable_bytes is None:
        return -1
    floor_bytes = max(_MIN_FREE_BYTES, min(log_dir.total_bytes * _MIN_FREE_PERCENT // 100, _LARGE_FREE_BYTES))
    for_growth = (log_dir.usable_bytes - _GROWTH_FACTOR * data_bytes) // (_GROWTH_FACTOR + 1)
    return min(log_dir.usable_bytes - floor_bytes, for_growth)


def has_ample_room(log_dir: BrokerLogDir, by_broker: Mapping[int, Iterable[BrokerLogDir]], full_share: float) -> bool:
    """Return whether a volume above `full_share` is no fault; never with a stricter threshold than the default. The
    protocol has no volume id, so the replicas on all volumes of the same size count as the volume's data."""
    alike = [other for others in by_broker.values() for other in others if other.total_bytes == log_dir.total_bytes]
    return full_share >= FULL_SHARE and spare_bytes(log_dir, sum(other.size_bytes for other in alike)) >= 0
