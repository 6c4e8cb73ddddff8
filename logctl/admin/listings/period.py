"""The period of a history, and the times of its points."""

from __future__ import annotations

from typing import Final, NamedTuple

from logctl.admin.listings.units import duration_text, time_reading
from logctl.client.deadline import now_ms
from logctl.common.durations import CLOCK_SKEW_MS, parse_duration_s
from logctl.common.errors import UsageError
from logctl.common.times import parse_time_ms

MAX_POINTS: Final = 1500
MAX_SEARCHES: Final = 200_000
"""Points times partitions."""
_DEFAULT_POINTS: Final = 120
_DEFAULT_SEARCHES: Final = 20_000
_FEWEST_POINTS: Final = 12
_HOUR_MS: Final = 3_600_000
_DAY_MS: Final = 24 * _HOUR_MS
_SHORTEST_DEFAULT_MS: Final = 60_000
_MIN_STEP_MS: Final = 100
_ROUND_STEPS_S: Final = (5, 10, 15, 30, 60, 120, 300, 600, 900, 1800, 3600, 7200, 10_800, 21_600, 43_200)


class Period(NamedTuple):
    """None stands for the default: an hour, up to the present, in round steps."""

    length_ms: int | None = None
    until_ms: int | None = None
    step_ms: int | None = None

    def times_ms(self, present_ms: int, partitions: int, begin_ms: int = 0) -> range:
        """Return the times of the samples: one for each point, and one more before them for the first rates. The
        default period starts shortly before `begin_ms`, if that is later. Raises UsageError for too many searches."""
        until_ms, length_ms = present_ms if self.until_ms is None else self.until_ms, self.length_ms or _HOUR_MS
        if self.length_ms is None and self.step_ms is None:
            length_ms = min(length_ms, max(_SHORTEST_DEFAULT_MS, (until_ms - begin_ms) * 11 // 10))
        points = max(_FEWEST_POINTS, min(_DEFAULT_POINTS, _DEFAULT_SEARCHES // max(1, partitions)))
        step_ms = self.step_ms or min(length_ms, round_step_ms(length_ms / points))
        steps = length_ms // step_ms
        if steps > (most := max(_FEWEST_POINTS, min(MAX_POINTS, MAX_SEARCHES // max(1, partitions)))):
            scope = f" for {partitions:,} partitions" if most < MAX_POINTS else ""
            raise UsageError(
                f"{duration_text(length_ms)} in steps of {duration_text(step_ms)} are {steps:,} steps, "
                f"and the limit{scope} is {most:,}",
                f"use --step {duration_text(round_step_ms(length_ms / most)).replace(' ', '')}, or a shorter period",
            )
        return range(until_ms - (steps + 1) * step_ms, until_ms + 1, step_ms)


def round_step_ms(least_ms: float) -> int:
    """Return the shortest round duration of at least this length."""
    whole_days_ms = -int(-least_ms // _DAY_MS) * _DAY_MS
    return next((step_s * 1000 for step_s in _ROUND_STEPS_S if step_s * 1000 >= least_ms), whole_days_ms)


def period_bounds_ms(since: str | None, until: str | None, present_ms: int) -> list[int | None]:
    """Return the times of --since and --until, None for an option that is not given. Raises UsageError."""
    return [
        None if text is None else parse_time_ms(text, expects_past=True, present_ms=present_ms, short_number="age")
        for text in (since, until)
    ]


def parse_period(since: str | None, until: str | None, step: str | None) -> Period:
    """Return the period of these options. Raises UsageError."""
    present_ms = now_ms()
    since_ms, until_ms = period_bounds_ms(since, until, present_ms)
    until_ms = present_ms if until_ms is None else until_ms
    if until_ms > present_ms + CLOCK_SKEW_MS:
        raise UsageError(f"--until lies in the future: {time_reading(until_ms)}", "leave it out to end at the present")
    until_ms = min(until_ms, present_ms)
    length_ms = None if since_ms is None else until_ms - since_ms
    if length_ms is not None and length_ms <= 0:
        raise UsageError(
            f"--since must lie before {'--until' if until else 'the present'}: {time_reading(until_ms - length_ms)}",
            "write the earlier time first, as in --since 3h --until 2h",
        )
    step_ms = None if step is None else round(parse_duration_s(step, allows_zero=True) * 1000)
    if step_ms is not None and not _MIN_STEP_MS <= step_ms <= (length_ms or _HOUR_MS):
        raise UsageError(
            f"--step must be from {_MIN_STEP_MS} ms to the period's length, {duration_text(length_ms or _HOUR_MS)}",
            "leave out --step to get a step that fits the period",
        )
    period = Period(length_ms, until_ms if until_ms < present_ms else None, step_ms)
    period.times_ms(present_ms, partitions=1)  # refuses too many points before any request
    return period
