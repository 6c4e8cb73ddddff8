"""The options that choose the period of a history."""

from __future__ import annotations

from typing import Annotated

from logctl.admin.changes.arguments import Argument

Since = Annotated[
    str | None,
    Argument(
        "Begin this long ago, such as 6h, or at a time, such as 2026-01-31T12:00Z. "
        "Default: 1h before the end, or less for a younger topic or group.",
        "TIME",
    ),
]
Until = Annotated[str | None, Argument("End this long ago, or at a time. Default: now.", "TIME")]
Step = Annotated[
    str | None, Argument("The time between two points. Default: a round duration, for at most 120 steps.", "DURATION")
]
