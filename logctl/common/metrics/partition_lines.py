"""The lines of many series that differ only in their last label, a partition's number.

The lines of a topic are one format string that is kept from scrape to scrape. Filling it costs a tenth of rendering
the rows of a `Family`; as bytes it is filled twice as quickly as text.
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import Final

from logctl.common.metrics.exposition import Family, LabelValues, encoded, label_text

_KEPT_SCRAPES: Final = 8

_Key = tuple[str, LabelValues, range | tuple[int, ...]]


class PartitionLines:
    def __init__(self) -> None:
        self._formats: dict[_Key, bytes] = {}
        self._earlier: dict[_Key, bytes] = {}
        self._scrapes = 0

    def add(
        self, family: Family, leading: LabelValues, partitions: range | tuple[int, ...], values: Sequence[float | None]
    ) -> None:
        """Add a series for each partition whose value is not None. `leading`: the values of the other labels. The
        values are finite numbers, and no booleans."""
        if None in values:
            known = [pair for pair in zip(partitions, values, strict=True) if pair[1] is not None]
            if known:
                line = _line_start(family, leading) + b'%d"} %r\n'
                family.blocks += [line % pair for pair in known]
            return
        key = family.name, leading, partitions
        text = self._formats.get(key)
        if text is None:
            text = self._formats[key] = self._earlier.get(key) or _format(_line_start(family, leading), partitions)
        family.blocks.append(text % tuple(values))

    def forget_unused(self) -> None:
        """Call once for each scrape, so that the formats of deleted topics and groups are dropped."""
        self._scrapes += 1
        if self._scrapes % _KEPT_SCRAPES == 0:
            self._earlier, self._formats = self._formats, {}


def _format(start: bytes, partitions: Sequence[int]) -> bytes:
    return b"".join([b'%s%d"} %%r\n' % (start, number) for number in partitions])


def _line_start(family: Family, leading: LabelValues) -> bytes:
    """Up to the partition's number, as a part of a format string."""
    start = family.name + label_text(family.labels, (*leading, "")).removesuffix('"}')
    return encoded(start).replace(b"%", b"%%")
