"""The lines of many series that differ only in their last label, a partition's number.

The numbers of a topic fill one short format string, and the name and the other labels are then put before each line.
That costs a tenth of rendering the rows of a `Family`; as bytes it is twice as quick as text.
"""

from __future__ import annotations

from collections.abc import Sequence
from functools import lru_cache
from typing import Final

from logctl.common.metrics.exposition import Family, LabelValues, encoded, label_text

_KEPT_SCRAPES: Final = 8
_LINE_START: Final = b"^"

_Key = tuple[tuple[str, ...], LabelValues]


class PartitionLines:
    def __init__(self) -> None:
        self._labels: dict[_Key, bytes] = {}
        self._earlier: dict[_Key, bytes] = {}
        self._scrapes = 0

    def add(
        self, family: Family, leading: LabelValues, partitions: range | tuple[int, ...], values: Sequence[float | None]
    ) -> None:
        """Add a series for each partition whose value is not None. `leading`: the values of the other labels. The
        values are finite numbers, and no booleans."""
        if None in values:
            partitions = tuple(number for number, value in zip(partitions, values, strict=True) if value is not None)
            values = [value for value in values if value is not None]
        key = family.labels, leading
        labels = self._labels.get(key)
        if labels is None:
            labels = self._labels[key] = self._earlier.get(key) or _leading_labels(*key)
        family.blocks.append((_format(partitions) % tuple(values)).replace(_LINE_START, family.name.encode() + labels))

    def forget_unused(self) -> None:
        """Call once for each scrape, so that the labels of deleted topics and groups are dropped."""
        self._scrapes += 1
        if self._scrapes % _KEPT_SCRAPES == 0:
            self._earlier, self._labels = self._labels, {}


@lru_cache(maxsize=1024)
def _format(partitions: range | tuple[int, ...]) -> bytes:
    return b"".join([b'%s%d"} %%r\n' % (_LINE_START, number) for number in partitions])


def _leading_labels(names: tuple[str, ...], leading: LabelValues) -> bytes:
    """Return the labels up to the partition's number."""
    return encoded(label_text(names, (*leading, "")).removesuffix('"}'))
