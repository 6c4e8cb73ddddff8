"""Which groups `group lag` shows and when it fails: --lag, --time-lag and --fail-on, for monitoring."""

from __future__ import annotations

import math
import operator
import re
from collections.abc import Callable, Iterable, Mapping
from enum import StrEnum
from typing import Any, Final, NamedTuple

from logctl.common.durations import parse_duration_s
from logctl.common.errors import UsageError

_COMPARISONS: Final[Mapping[str, Callable[[float, float], bool]]] = {
    ">=": operator.ge, "<=": operator.le, ">": operator.gt, "<": operator.lt, "": operator.gt,
}  # fmt: skip


class FailOn(StrEnum):
    ANY = "any"
    WARNING = "warning"
    UNSUBSCRIBED = "unsubscribed"
    BEHIND = "behind"
    FALLING_BEHIND = "falling-behind"
    REDELIVERING = "redelivering"
    BLOCKED = "blocked"
    OUT_OF_RANGE = "out-of-range"
    EXPIRED = "expired"
    REWINDING = "rewinding"
    STALLED = "stalled"
    WINDOW_FULL = "window-full"
    STOPPED = "stopped"
    NOT_READY = "not-ready"


class Alerts(NamedTuple):
    """The values of the three options. A limit is a comparison and a number (milliseconds of a time lag)."""

    lag: Callable[[float], bool] | None = None
    time_lag: Callable[[float], bool] | None = None
    fail_on: FailOn | None = None

    @property
    def wanted(self) -> bool:
        return any(option is not None for option in self)

    @property
    def needs_samples(self) -> bool:
        """Return whether --fail-on covers a verdict that a single sample cannot give."""
        return self.fail_on not in (None, FailOn.ANY, FailOn.STOPPED, FailOn.NOT_READY)

    def holds(self, group: Mapping[str, Any]) -> bool:
        """Return whether the group is within the limits. A group with an unknown value is not. Blocked records count as
        lag, and their transaction's age as its time."""
        lag, time_lag_ms = group["total_lag"], group["time_lag_ms"]
        if group["blocked_ms"] is not None:
            lag, time_lag_ms = (lag or 0) + group["blocked_records"], max(time_lag_ms or 0, group["blocked_ms"])
        if group.get("time_lag_is_minimum") and not _within(self.time_lag, math.inf):
            return False  # a minimum cannot show that the time lag is below a limit
        return _within(self.lag, lag) and _within(self.time_lag, time_lag_ms)

    def fails(self, groups: Iterable[Mapping[str, Any]]) -> bool:
        """Return whether a group has the verdict of --fail-on, or a worse verdict."""
        from logctl.admin.groups.lag.verdict import SEVERITY

        if self.fail_on is None:
            return False
        least = -1 if self.fail_on is FailOn.ANY else SEVERITY[self.fail_on.value]
        return any(SEVERITY[group["diagnosis"]] >= least for group in groups)


def alerts(lag: str | None, time_lag: str | None, fail_on: FailOn | None) -> Alerts:
    """Parse the values of --lag, --time-lag and --fail-on. Raises UsageError."""
    return Alerts(_limit("--lag", lag, _count), _limit("--time-lag", time_lag, _milliseconds), fail_on)


def worst_first(group: Mapping[str, Any]) -> tuple[int, float]:
    """Return a sort key: the worst verdict first, and the largest lag first among equals."""
    from logctl.admin.groups.lag.verdict import SEVERITY

    return -SEVERITY[group["diagnosis"]], -(group["total_lag"] or 0)


def _within(limit: Callable[[float], bool] | None, value: float | None) -> bool:
    return limit is None or (value is not None and limit(value))


def _limit(flag: str, text: str | None, parse: Callable[[str], float]) -> Callable[[float], bool] | None:
    if text is None:
        return None
    match = re.fullmatch(r"\s*(>=|<=|>|<|)\s*(\S+)\s*", text)
    if match is None:
        raise UsageError(f"{flag} {text!r}: not a valid threshold", f"quote the comparison: {flag} '>1000'")
    compare, limit = _COMPARISONS[match[1]], parse(match[2])
    return lambda value: compare(value, limit)


def _count(text: str) -> float:
    digits = text.replace(",", "").replace("_", "")
    if not (digits.isascii() and digits.isdigit()):
        raise UsageError(f"--lag {text}: a number of records was expected", "quote the comparison: --lag '>1000'")
    return int(digits)


def _milliseconds(text: str) -> float:
    return parse_duration_s(text) * 1000
