"""The verdict on the lag of a partition, and the sum of such verdicts over a group."""

from __future__ import annotations

from collections.abc import Iterable
from typing import Final, NamedTuple

from logctl.admin.lag.words import Progress, Word
from logctl.admin.listings.units import duration_text

SEVERITY: Final[dict[str | None, int]] = {
    "ok": 0, None: 1, "warning": 2, "unsubscribed": 2, "behind": 3, "falling-behind": 4, "redelivering": 5,
    "blocked": 6, "out-of-range": 7, "expired": 8, "rewinding": 9, "stalled": 10, "window-full": 11, "stopped": 12,
    "not-ready": 13,
}  # fmt: skip
"""Of words and levels, from the best to the worst; no verdict is worse than a good one."""

MAX_POLL_S: Final = 300.0
"""How long consumers may by default work on the records of one poll."""
USUAL_INTERVAL_S: Final = 5.0
"""How often consumers commit by default."""


class LagVerdict(NamedTuple):
    """The verdict on the lag of a partition or a group. Rates are records a second, None from a single sample."""

    word: Word | None
    """None if the verdict is unknown; `reason` then says why."""
    reason: str
    commit_rate: float | None = None
    produce_rate: float | None = None
    catch_up_s: float | None = None
    never: bool = False
    """At these rates the lag never reaches zero."""
    still_s: float = 0.0
    """How long the position has stood still with records unread."""
    blocked_s: float | None = None
    """How long the transaction of a blocked partition has been open, at least."""
    may_block: bool = False
    """An open transaction can still make the verdict 'blocked'."""
    progress: Progress | None = None
    aging: float = 0.0
    """The seconds by which the time lag grows in a second, while the consumer is reading."""
    is_pending: bool = False
    """Further samples will decide the verdict."""
    is_confirmed: bool = True
    """False while a stopped group may only be restarting."""
    blames_record: bool = False
    """The next record is the likely cause of a stall."""
    facts: str = ""
    """What is known of a late partition without a verdict: '12 min behind, last commit 4 s ago'."""
    waited_s: float = 0.0
    """How long the oldest unread record has waited; 0 for the short wait of a prompt consumer."""
    is_wait_stamped: bool = False
    """`waited_s` rests on the record's timestamp."""
    cycle_s: float = USUAL_INTERVAL_S
    """The wait that the group's commit interval, rhythm or usual delay explains."""
    lacks_cycle: bool = False
    """Too few of the group's earlier commits are known for its cycle."""
    is_late: bool = False
    """The partition is late by the rules of `floor.py`."""
    may_be_late: bool = False
    """The partition has no verdict, and is late if its timestamps are the times of writing."""
    hot_share: float = 0.0
    """The partition's share of its topic's load, if that is why more consumers would not help."""

    @property
    def is_slow(self) -> bool:
        return self.word in ("behind", "falling-behind")

    @property
    def is_problem(self) -> bool:
        """Return whether the lag is a warning. A stopped group on quiet topics may be a batch job, or retired."""
        if self.word == "stopped" and self.is_confirmed and (self.produce_rate or self.progress == "lag-growing"):
            return True
        return self.is_late or self.is_slow or self.word == "stalled"

    @property
    def lag_rate(self) -> float | None:
        """Return the records a second by which the lag grows; negative while it shrinks."""
        return None if self.commit_rate is None or self.produce_rate is None else self.produce_rate - self.commit_rate


def judge_group(partitions: Iterable[tuple[str, LagVerdict]], lags: Iterable[int | None]) -> LagVerdict:
    """Return a group's verdict: that of its worst partition with the largest lag, with the number of partitions that
    share the verdict. Rates are summed. The catch-up is the latest, and there is none while a partition never catches
    up, or lags without a verdict.

    `partitions`: a name and a verdict for each, beside their `lags`.
    """
    judged, lags = list(partitions), list(lags)
    if not judged:  # the coordinator leaves out the other topics without an error
        return LagVerdict(None, "the group has no committed offset in a topic that this user may describe")
    worst = max([verdict.word for _, verdict in judged], key=SEVERITY.__getitem__)
    of_worst = [(*pair, lag or 0) for pair, lag in zip(judged, lags, strict=True) if pair[1].word == worst]
    name, worst_verdict, _ = max(
        of_worst,
        key=lambda row: (
            bool(row[1].facts),
            row[1].is_pending,
            worst in ("ok", None) and bool(row[1].progress),
            row[2],
        ),
    )
    alike, progress = len(of_worst), worst_verdict.progress
    reason = worst_verdict.reason if len(judged) == 1 else f"{name}: {worst_verdict.reason}"
    if worst == "ok":
        reason = "the group has read all records" if not any(lags) else "the group reads records as they arrive"
    elif alike > 1:
        reason += f" (and {alike - 1} more partition{'s' if alike > 2 else ''})"
    never = any(verdict.never for _, verdict in judged)
    undecided = (verdict for (_, verdict), lag in zip(judged, lags, strict=True) if lag != 0 and verdict.word is None)
    has_estimate = not never and all(verdict.catch_up_s is not None for verdict in undecided)
    estimates = [verdict.catch_up_s for _, verdict in judged if verdict.catch_up_s is not None]
    if worst == "ok" and progress == "between-runs":
        reason = "the group runs at intervals, and has no members now"
    elif worst == "ok" and progress == "delayed":
        reason = worst_verdict.reason
    elif worst == "ok" and estimates:
        reason = f"the group needs about {duration_text(max(estimates) * 1000)} for its backlog"
        progress = "catching-up"
    return LagVerdict(
        worst,
        reason,
        _summed([verdict.commit_rate for _, verdict in judged]),
        _summed([verdict.produce_rate for _, verdict in judged]),
        max(estimates, default=None) if has_estimate else None,
        never,
        blocked_s=max((verdict.blocked_s for _, verdict in judged if verdict.blocked_s is not None), default=None),
        progress=progress,
        is_confirmed=any(verdict.is_confirmed for _, verdict, _ in of_worst),
    )


def _summed(rates: Iterable[float | None]) -> float | None:
    known = [rate for rate in rates if rate is not None]
    return sum(known) if known else None
