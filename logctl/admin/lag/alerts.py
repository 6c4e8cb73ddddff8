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
    def awaits_members(self) -> bool:
        """Return whether the verdicts on groups with members are worth further samples."""
        return self.fail_on not in (FailOn.STOPPED, FailOn.NOT_READY)

    @property
    def needs_samples(self) -> bool:
        """Return whether --fail-on depends on a verdict that a single sample may not give."""
        return self.fail_on not in (None, FailOn.NOT_READY)

    def holds(self, group: Mapping[str, Any]) -> bool:
        """Return whether the group is listed: it meets the limits, or it is stalled with a lag that may meet them."""
        answers = self._answers(group)
        is_stuck = group["verdict"] == "stalled" and group["total_lag_is_minimum"]
        return all(answers) or (is_stuck and False not in answers)

    def is_uncertain(self, group: Mapping[str, Any]) -> bool:
        """Return whether the group is left out only because a figure is unknown."""
        return not self.holds(group) and False not in self._answers(group)

    def _answers(self, group: Mapping[str, Any]) -> tuple[bool | None, bool | None]:
        """Return whether the group meets each limit; None if that is unknown."""
        lag, time_lag_ms = lag_with_blocked(group)
        if not group["partition_count"]:
            return self.lag is None, self.time_lag is None
        is_time_open = group["time_lag_is_minimum"] or (time_lag_ms is None and bool(lag))
        return _meets(self.lag, lag, group["total_lag_is_minimum"]), _meets(self.time_lag, time_lag_ms, is_time_open)

    def fails(self, groups: Iterable[Mapping[str, Any]]) -> bool:
        """Return whether a group has the verdict of --fail-on, or a worse verdict."""
        from logctl.admin.lag.verdict import SEVERITY

        if self.fail_on is None:
            return False
        least = -1 if self.fail_on is FailOn.ANY else SEVERITY[self.fail_on.value]
        return any(SEVERITY[group["diagnosis"]] >= least for group in groups)


def alerts(lag: str | None, time_lag: str | None, fail_on: FailOn | None) -> Alerts:
    """Parse the values of --lag, --time-lag and --fail-on. Raises UsageError."""
    return Alerts(_limit("--lag", lag, _count), _limit("--time-lag", time_lag, _milliseconds), fail_on)


def lag_with_blocked(group: Mapping[str, Any]) -> tuple[int | None, int | None]:
    """Return a listed group's lag and time lag. Blocked records count as lag, with their transaction's age."""
    lag, time_lag_ms = group["total_lag"], group["time_lag_ms"]
    if group["blocked_ms"] is None:
        return lag, time_lag_ms
    return (lag or 0) + group["blocked_records"], max(time_lag_ms or 0, group["blocked_ms"])


def worst_first(group: Mapping[str, Any]) -> tuple[float, float]:
    """Return a sort key: the most urgent verdict first, and the largest lag first among equals."""
    return -urgency(group), -(group["total_lag"] or 0)


def urgency(group: Mapping[str, Any]) -> float:
    """Return the rank of a listed group's verdict. A stopped group without members may be retired, so it follows the
    stalled groups, and follows all other faults unless its lag grows or it is overdue."""
    from logctl.admin.lag.verdict import SEVERITY
    from logctl.admin.lag.words import word_of

    if word_of(group) != "stopped" or group["member_count"]:
        return SEVERITY[word_of(group)]
    is_missed = group["produce_rate"] or group.get("progress") in ("lag-growing", "overdue")
    return SEVERITY["stalled" if is_missed else "warning"] - 0.5


def _meets(limit: Callable[[float], bool] | None, value: float | None, is_minimum: bool) -> bool | None:
    if limit is None:
        return True
    if is_minimum and limit(value or 0) != limit(math.inf):
        return None
    return value is not None and limit(value)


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
