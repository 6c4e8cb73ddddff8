"""The time that all charts show."""

from __future__ import annotations

from typing import Final, NamedTuple

SPANS_S: Final = (900, 3600, 21_600, 86_400, 300)
"""In the order in which the key goes through them."""


class TimeWindow(NamedTuple):
    """`cursor_s`: the time whose values are shown, in seconds since 1970; None for the present."""

    span_s: int = SPANS_S[0]
    cursor_s: float | None = None
