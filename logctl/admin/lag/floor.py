"""Keeps a late group a warning until the group has caught up, whatever the judge's verdict is.

A partition is *late* in these two cases:

- Its oldest unread record has waited for longer than the allowed delay. That delay is declared, or else `ALLOWED_S` or
  twice the group's cycle. While the cycle may be unknown, it is at least `FIRST_CYCLE_S`.
- It has had a problem, and has not caught up since. Only a cycle that was known before the problem explains a wait,
  because a fault that lasts or repeats looks like a cycle.

A group without members whose topics are not known to have got a record is retired, and is never late by its wait.
"""

from __future__ import annotations

import math
from collections.abc import Collection, Mapping, Sequence
from typing import Final, NamedTuple

from logctl.admin.groups.lag_figures import GroupLag, PartitionLag
from logctl.admin.lag.trend import SLACK_S
from logctl.admin.lag.verdict import LagVerdict
from logctl.admin.listings.units import duration_text
from logctl.client.positions import TopicPartition

ALLOWED_S: Final = 300.0
FIRST_CYCLE_S: Final = 660.0
"""Sinks commonly rotate their files every ten minutes."""
_NO_PAUSES: Final = ("stuck-partition", "restarting", "rebalancing")

OpenProblems = dict[TopicPartition, float]
"""The partitions that have not caught up since a problem, each with the group's cycle before the problem."""


class GroupState(NamedTuple):
    """What the floor needs beside the verdicts. `is_running`: the group has members, or commits without joining.
    `is_new`: the group may be in one of its first cycles. `age_s`: the time since the group appeared. `resets`: the
    partitions that an operator has reset, and that have not moved since."""

    now_ms: int
    is_running: bool
    is_written: bool
    is_new: bool = False
    age_s: float = math.inf
    resets: Collection[TopicPartition] = ()
    has_left: bool = False
    """The group has had members, and does not run now."""


def concerns_floor(verdict: LagVerdict) -> bool:
    """Return whether the partition has a fault, or has records that have waited."""
    return bool(verdict.waited_s or verdict.facts or verdict.is_problem)


def grace_s(verdicts: Sequence[LagVerdict], state: GroupState, problems: OpenProblems) -> float:
    """Return for how much longer a new group's standstill may be a pause between two commits or two runs."""
    faults = [verdict for verdict in verdicts if verdict.word not in ("ok", None)] if state.is_new else []
    may_pause = all(one.word in ("stalled", "stopped") and one.progress not in _NO_PAUSES for one in faults)
    if problems or not (faults and may_pause):
        return 0.0
    return max(0.0, FIRST_CYCLE_S - max(max(verdict.still_s, verdict.waited_s) for verdict in faults))


def with_floor(
    lag: GroupLag, verdicts: Sequence[LagVerdict], state: GroupState, problems: Mapping[TopicPartition, float]
) -> tuple[tuple[LagVerdict, ...], OpenProblems]:
    """Return the verdicts with each late partition as a fault, and the problems that are open afterwards."""
    is_in_use = state.is_running or state.is_written
    is_new = state.is_new or state.age_s < FIRST_CYCLE_S
    floored, still_open = [], {}
    for entry, verdict in zip(lag.partitions, verdicts, strict=True):
        if not (problems or concerns_floor(verdict)):
            floored.append(verdict)
            continue
        cycle_s = problems.get(place := entry[:2], verdict.cycle_s)
        allowed_s = max(FIRST_CYCLE_S if is_new or verdict.lacks_cycle else ALLOWED_S, 2 * cycle_s)
        is_overdue = verdict.waited_s > allowed_s and is_in_use and verdict.word != "unsubscribed"
        is_held = place in problems and (place in state.resets or not _has_caught_up(entry, verdict, cycle_s, state))
        if is_overdue or is_held or verdict.is_problem:
            still_open[place] = cycle_s
        if is_overdue or (is_held and (entry.lag or verdict.still_s)):
            verdict = _as_late(verdict, state, allowed_s if is_overdue else None)
        elif verdict.facts and entry.oldest_ms is not None:
            verdict = verdict._replace(
                may_be_late=min(state.age_s, (state.now_ms - entry.oldest_ms) / 1000) > allowed_s
            )
        floored.append(verdict)
    return tuple(floored), still_open


def _has_caught_up(entry: PartitionLag, verdict: LagVerdict, cycle_s: float, state: GroupState) -> bool:
    """Return whether the partition is in time, or is no longer the consumer's work."""
    if entry.lag == 0 or verdict.word == "unsubscribed":
        return True
    if verdict.word == "ok" and verdict.progress not in ("catching-up", "waiting"):
        return verdict.waited_s <= cycle_s + SLACK_S
    is_young = entry.oldest_ms is not None and state.now_ms - entry.oldest_ms <= (cycle_s + SLACK_S) * 1000
    return is_young and not state.has_left and verdict.word in ("ok", None)


def _as_late(verdict: LagVerdict, state: GroupState, allowed_s: float | None) -> LagVerdict:
    """Return the verdict as a confirmed fault. `allowed_s`: None if only an open problem makes the partition late."""
    late = verdict._replace(is_late=True, is_pending=False, is_confirmed=True, facts="")
    if verdict.word not in ("ok", None):
        return late
    reason = "the group has not caught up since its last warning"
    if allowed_s is not None:
        reason = _overdue_text(verdict.waited_s, allowed_s)
        reason += ", by its timestamp" * verdict.is_wait_stamped
    if verdict.word and verdict.catch_up_s is not None:
        return late._replace(word="behind", reason=f"{reason}; {verdict.reason}", progress="catching-up")
    if state.is_running:
        return late._replace(word="behind", reason=reason, progress="overdue" if allowed_s else None)
    return late._replace(word="stopped", reason=f"no member owns the partition; {reason}", never=True, progress=None)


def with_declared_delay(verdict: LagVerdict, entry: PartitionLag, allowed_s: float, now_ms: int) -> LagVerdict:
    """Return the verdict by the age of the oldest unread record, or else by the time that the position has stood."""
    age_s = verdict.still_s if entry.oldest_ms is None else (now_ms - entry.oldest_ms) / 1000
    if age_s > allowed_s:
        reason = _overdue_text(age_s, allowed_s)
        if verdict.word == "stopped" and verdict.progress is None:
            return verdict._replace(reason=f"{verdict.reason}; {reason}", progress="overdue")
        if verdict.word not in ("ok", None, "behind"):
            return verdict
        return verdict._replace(word="behind", reason=reason, progress="overdue", is_pending=False, is_confirmed=True)
    if age_s and verdict.word in (None, "behind", "falling-behind", "stalled", "stopped"):
        reason = f"the unread records are within the allowed delay of {duration_text(allowed_s * 1000)}"
        return LagVerdict(
            "ok", reason, verdict.commit_rate, verdict.produce_rate, still_s=verdict.still_s, progress="delayed"
        )
    return verdict._replace(waited_s=0.0)


def _overdue_text(waited_s: float, allowed_s: float) -> str:
    waited, allowed = duration_text(waited_s * 1000), duration_text(round(allowed_s) * 1000)
    return f"the oldest unread record has waited for {waited}, longer than the allowed delay of {allowed}"
