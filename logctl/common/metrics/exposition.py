"""Metric families, and Prometheus's text format (version 0.0.4) for them."""

from __future__ import annotations

import math
from bisect import bisect_left
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass, field
from itertools import chain
from typing import Final, Literal

CONTENT_TYPE: Final = "text/plain; version=0.0.4; charset=utf-8"
SECONDS_BOUNDS: Final = (0.0001, 0.0005, 0.001, 0.005, 0.01, 0.05, 0.1, 0.5, 1.0, 5.0, 30.0)
_PIECE_LENGTH: Final = 100_000


class Buckets:
    """The value of one histogram series. `counts[i]` observations were above `bounds[i - 1]` and at most `bounds[i]`;
    the last count has no upper bound. One thread observes; another thread may render."""

    __slots__ = ("bounds", "counts", "total")

    def __init__(self, bounds: Sequence[float] = SECONDS_BOUNDS) -> None:
        self.bounds = bounds
        self.counts = [0] * (len(bounds) + 1)
        self.total = 0.0

    def observe(self, value: float, times: int = 1) -> None:
        """Count `times` observations of `value`."""
        self.counts[bisect_left(self.bounds, value)] += times
        self.total += value * times

    def copy(self) -> Buckets:
        """The present state, which later observations do not change."""
        copied = Buckets(self.bounds)
        copied.counts, copied.total = self.counts.copy(), self.total
        return copied


MetricKind = Literal["counter", "gauge", "histogram"]
LabelValues = tuple[str | int, ...]
SeriesValue = float | Buckets | None


@dataclass(slots=True)
class Family:
    """All series of one name. A row is the values of `labels` and the series' value; a row whose value is None is left
    out, and so is a family without rows. The name of a counter includes `_total`. `blocks`: further series as
    finished and encoded lines, from `add_column` or `partition_lines.py`."""

    name: str
    kind: MetricKind
    help: str
    labels: tuple[str, ...] = ()
    rows: list[tuple[LabelValues, SeriesValue]] = field(default_factory=list)
    blocks: list[bytes] = field(default_factory=list)

    def add(self, value: SeriesValue, *label_values: str | int) -> Family:
        """Append a row, and return the family."""
        assert len(label_values) == len(self.labels), self.name
        self.rows.append((label_values, value))
        return self

    def add_column(self, label_texts: Sequence[str], values: Sequence[int | None]) -> None:
        """Append many series at a tenth of the cost of rows. `label_texts`: as from `label_text`. No booleans."""
        name, pairs = self.name, zip(label_texts, values, strict=True)
        lines = [f"{name}{labels} {value}\n" for labels, value in pairs if value is not None]
        self.blocks.append(encoded("".join(lines)))


def render(families: Iterable[Family]) -> bytes:
    """The body of a scrape."""
    return b"".join(chain.from_iterable(render_pieces(families)))


def render_pieces(families: Iterable[Family]) -> Iterator[list[bytes]]:
    """The parts of a scrape's body, in lists that take a few milliseconds at most, so that the caller can pause between
    them. Blocks are not copied."""
    # Families of one scrape often have the same labels, and escaping is most of the work.
    label_texts: dict[tuple[str, ...], dict[LabelValues, str]] = {}
    parts: list[bytes] = []
    length = 0
    for family in families:
        if any(family.blocks) or any(value is not None for _, value in family.rows):
            parts += encoded(_heading(family)), *family.blocks
        for line in _row_lines(family, label_texts.setdefault(family.labels, {})):
            parts.append(encoded(line))
            length += len(line)
            if length >= _PIECE_LENGTH:
                yield parts
                parts, length = [], 0
    yield parts


def _row_lines(family: Family, label_texts: dict[LabelValues, str]) -> Iterator[str]:
    for label_values, value in family.rows:
        if value is None:
            continue
        labels = label_texts.get(label_values)
        if labels is None:
            labels = label_texts[label_values] = label_text(family.labels, label_values)
        if isinstance(value, Buckets):
            yield from _histogram_lines(family.name, labels, value.copy())
        else:
            yield f"{family.name}{labels} {value if type(value) is int else _number(value)}\n"


def _heading(family: Family) -> str:
    help_text = family.help.replace("\\", "\\\\").replace("\n", "\\n")
    return f"# HELP {family.name} {help_text}\n# TYPE {family.name} {family.kind}\n"


def encoded(text: str) -> bytes:
    """Text of a scrape as bytes."""
    # A name that was not UTF-8 has surrogates. Each becomes the text \udcXX, with the backslash escaped.
    try:
        return text.encode()
    except UnicodeEncodeError:
        return "".join(f"\\\\u{ord(c):04x}" if "\ud800" <= c <= "\udfff" else c for c in text).encode()


def label_text(names: tuple[str, ...], values: LabelValues) -> str:
    """The labels of a series, escaped and in braces."""
    pairs = [f'{name}="{_escaped(value)}"' for name, value in zip(names, values, strict=True)]
    return "{" + ",".join(pairs) + "}" if pairs else ""


def _escaped(value: str | int) -> str | int:
    return value.replace("\\", "\\\\").replace('"', '\\"').replace("\n", "\\n") if isinstance(value, str) else value


def _histogram_lines(name: str, labels: str, buckets: Buckets) -> Iterator[str]:
    before = labels[:-1] + "," if labels else "{"
    count = 0
    for bound, observed in zip((*buckets.bounds, math.inf), buckets.counts, strict=True):
        count += observed
        yield f'{name}_bucket{before}le="{_number(bound)}"}} {count}\n'
    yield f"{name}_sum{labels} {_number(buckets.total)}\n"
    yield f"{name}_count{labels} {count}\n"


def _number(value: float) -> str:
    if isinstance(value, int):
        return str(int(value))  # a bool too
    if math.isfinite(value):
        return repr(float(value))
    return "NaN" if math.isnan(value) else "+Inf" if value > 0 else "-Inf"
