"""Does a group keep up? Rules over a window of looks at one partition, and their sum over a group.

Theory of operation
-------------------
A look is a time, the position of the group and the end of the partition. The rules are asked in this order; the first
that fits decides, and its reason goes with the verdict. They are based on those of Burrow, without two known flaws.

    ok              nothing was committed, and the partition holds nothing either
    stopped         nothing was committed, the records count as lag (see `whole_topics`), and no member reads them
    (none)          nothing was committed, or the end is not known
    unsubscribed    something is unread, and the group's members subscribe to other topics only
    expired         the position lies before the partition's start
    out-of-range    the position lies behind the partition's end
    ok              nothing is unread now
    stopped         something is unread, no member reads the partition, and the position does not keep moving
    rewinding       the position went back within the window, and is still behind where it had been
    stalled         something is unread, a member reads the partition, and the position has not moved for too long
    ok              the group keeps up: what is unread is explained by the rhythm of its commits, or the floor of the
                    lag falls from the first half of the window to the second, or the lag was gone in half of the looks
    falling-behind  it moves, and the lag grows
    behind          it moves and does not get nearer to the end

A partition that is ok is `blocked` instead, if an open transaction has held records back for long. A transaction
explains only the records behind it, so the records before it are judged first.

*One dip must not hide a backlog.* Burrow calls a partition ok when its lag was zero anywhere in the window. Here it is
the floor of the lag that counts, the least lag of each half of the window: between commits the lag rises by itself, so
its peaks say nothing, but a group that keeps up brings the floor down. One moment at zero is not half of the looks.

*Groups that commit seldom must be judged neither late nor wrongly.* Burrow waits for the whole window of ten commits,
however long that takes. Here a position stands still for too long when that is three times the longest gap between two
of its moves, and at least twice the group's commit interval. Where no two moves were seen, `patience_for` decides: a
group that commits every second is judged after a few seconds, and one that commits every minute is given minutes.

*Rates describe the present.* They are taken over the last seconds or the last two commits, and never across a rewind.
A partition whose commit is overdue reads 0/s whatever it read before. Without a member one move is a reset; only
repeated moves are a consumer that assigns partitions to itself. A position that waits for records to arrive is not
standing still.

A single look shows only some of this: that all is read, that what was to be read is gone, that no member reads.
Otherwise there is no verdict, and the reason says what it takes.
"""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from functools import lru_cache
from itertools import pairwise, takewhile
from typing import Final, NamedTuple

from logctl.admin.groups.lag.words import Word
from logctl.admin.listings.units import duration_text
from logctl.admin.wording import counted

SEVERITY: Final[dict[str | None, int]] = {
    "ok": 0, None: 1, "warning": 2, "unsubscribed": 2, "behind": 3, "falling-behind": 4, "redelivering": 5,
    "blocked": 6, "out-of-range": 7, "expired": 8, "rewinding": 9, "stalled": 10, "window-full": 11, "stopped": 12,
    "not-ready": 13,
}  # fmt: skip
"""Of words and levels, from the best to the worst; no verdict is worse than a good one."""

PATIENCE_S: Final = 90.0
"""Longer than the usual intervals: Connect sinks commit every 60 s, and transactions time out after 60 s."""
MAX_PATIENCE_S: Final = 300.0
_MIN_PATIENCE_S: Final = 30.0
RECENT_S: Final = 15.0
"""The time over which rates are taken."""
_GAPS: Final = 3
_USUAL_GAP_S: Final = 5.0
"""How often consumers commit by default."""


class LagSample(NamedTuple):
    """One look at a partition; `committed` and `end` None where they were not known. `held_back`: the records behind
    `end`, the last stable offset."""

    at_s: float
    committed: int | None
    end: int | None
    held_back: int = 0


class LagFacts(NamedTuple):
    """What is known besides the window: is there a member that reads the partition, where its log begins and ends, the
    lag as it was counted in the last look (which may be more exact than end minus position).
    `unsubscribed`: the group has members, and none subscribes to the topic. `commit_interval_s`: the group's, if it was
    learnt. `transaction`, `transaction_age_s`: the open transaction that holds records back, where it is known."""

    read: bool
    start: int | None = None
    log_end: int | None = None
    lag: int | None = None
    unsubscribed: bool = False
    commit_interval_s: float | None = None
    transaction: str = "a transaction"
    transaction_age_s: float = 0.0


class LagVerdict(NamedTuple):
    """The verdict on the lag of a partition or a group. `word` None: it cannot be determined, and `reason` says why.
    Recent rates in records a second, None from a single look; `catch_up_s` None when there is nothing to catch up, or
    no sign that it ever will be; `never`: at these rates the lag never reaches zero. Of a partition, `still_s`: how
    long its position has stood with records unread; `commit_interval_s`: the longest time between two of its moves, if
    two were seen. `blocked_s`: how long the transaction of a blocked partition has been open, at least. `patience_s`:
    how long the group's commit interval lets a position stand. `may_block`: an open transaction can still make the
    verdict 'blocked'."""

    word: Word | None
    reason: str
    commit_rate: float | None = None
    produce_rate: float | None = None
    catch_up_s: float | None = None
    never: bool = False
    still_s: float = 0.0
    commit_interval_s: float | None = None
    blocked_s: float | None = None
    patience_s: float = PATIENCE_S
    may_block: bool = False

    @property
    def is_overdue(self) -> bool:
        """Return whether the position has stood longer than its commits explain; the verdict 'stalled' takes longer."""
        return self.commit_interval_s is not None and self.still_s >= 1.5 * max(self.commit_interval_s, _USUAL_GAP_S)

    @property
    def lag_rate(self) -> float | None:
        """Return the records a second by which the lag grows; negative while it shrinks."""
        return None if self.commit_rate is None or self.produce_rate is None else self.produce_rate - self.commit_rate


_UNREAD: Final = ("stopped", "unsubscribed")
_NO_COMMIT: Final = LagVerdict(None, "the group has no committed offset")
_EMPTY: Final = LagVerdict("ok", "the partition has no records to read")
_NO_END: Final = LagVerdict(None, "the partition's end offset is unknown")


def patience_for(commit_interval_s: float | None) -> float:
    """Return how long a position may stand still in a group that commits this often, or at an unknown interval."""
    if commit_interval_s is None:
        return PATIENCE_S
    return min(MAX_PATIENCE_S, max(_MIN_PATIENCE_S, 2 * commit_interval_s))


def judge(window: Sequence[LagSample], known: LagFacts, patience_s: float | None = None) -> LagVerdict:
    """Return the verdict on one partition. `window` holds at least one sample, the oldest first. `patience_s` replaces
    the default time after which the partition counts as stalled."""
    last = window[-1]
    if last.committed is None or last.end is None:
        return _unknown(last.committed, last.end, known)
    if len(window) == 1:
        verdict = judge_once(last.committed, last.end, known)
    else:
        verdict = _judge_window(window, known, patience_s)
    return _with_transaction(verdict, window, known, patience_s) if last.held_back else verdict


def _judge_window(window: Sequence[LagSample], known: LagFacts, patience_s: float | None) -> LagVerdict:
    points = _Whole(
        (
            _Point(at_s, committed, end, end - committed if end > committed else 0, end + held_back)
            for at_s, committed, end, held_back in window
            if committed is not None and end is not None
        ),
        known.commit_interval_s,
        patience_s,
    )
    lag = points[-1].lag if known.lag is None else known.lag
    commit_rate, produce_rate = rates = _rates(points)
    word, reason = _word(points, known, lag, rates)
    if commit_rate and (word == "stalled" or not (known.read or _is_self_assigned(points))):
        commit_rate = 0.0
    is_steady = word == "ok" and lag > 0 and _is_within_commits(lag, produce_rate, _rhythm_s(points))
    catch_up_s = None if is_steady else _catch_up_s(lag, commit_rate, produce_rate)
    never = word in _UNREAD or (bool(lag) and word not in ("ok", None) and commit_rate is not None and not catch_up_s)
    interval_s = max(_gaps_s(points), default=None)
    return LagVerdict(
        word, reason, commit_rate, produce_rate, catch_up_s, never, _still_s(points), interval_s,
        patience_s=patience_for(known.commit_interval_s),
    )  # fmt: skip


def _with_transaction(
    verdict: LagVerdict, window: Sequence[LagSample], known: LagFacts, patience_s: float | None
) -> LagVerdict:
    """Name the records that an open transaction holds back. A group that has committed past the last stable offset
    reads uncommitted records, and is not blocked."""
    last = window[-1]
    *_, since = takewhile(lambda look: look.held_back and look.end == last.end, reversed(window))
    open_s = max(known.transaction_age_s, last.at_s - since.at_s)
    is_waiting = (last.committed or 0) <= (last.end or 0) and not known.unsubscribed
    if not is_waiting or verdict.word not in ("ok", None):
        return verdict
    if verdict.word == "ok" and open_s >= (PATIENCE_S if patience_s is None else patience_s):
        reason = f"{known.transaction} has been open for {duration_text(open_s * 1000)}, and holds back "
        reason += f"{counted(last.held_back, 'record')} from read_committed consumers"
        return verdict._replace(word="blocked", reason=reason, catch_up_s=None, blocked_s=open_s)
    return verdict._replace(may_block=True)


def _unknown(committed: int | None, end: int | None, known: LagFacts) -> LagVerdict:
    if committed is None and known.lag and not known.read:
        return _once(known.lag, False, known.unsubscribed)
    if committed is None:
        return _EMPTY if end is not None and end == known.start else _NO_COMMIT
    return _NO_END


def judge_once(committed: int | None, end: int | None, known: LagFacts) -> LagVerdict:
    """Return the verdict from a single look."""
    if committed is None or end is None:
        return _unknown(committed, end, known)
    lag = max(0, end - committed) if known.lag is None else known.lag
    if (known.start or 0) <= committed <= (committed if known.log_end is None else known.log_end):
        return _once(lag, known.read, known.unsubscribed)
    return LagVerdict(*_word(_Whole([_Point(0.0, committed, end, lag, end)]), known, lag))


@lru_cache(maxsize=4096)
def _once(lag: int, read: bool, unsubscribed: bool) -> LagVerdict:
    """Return the verdict from a single sample. Only the lag and whether a member reads matter here, so many partitions
    share a verdict."""
    word, reason = _word(_Whole([_Point(0.0, 0, lag, lag, lag)]), LagFacts(read, unsubscribed=unsubscribed), lag)
    return LagVerdict(word, reason, never=word in _UNREAD)


class _Point(NamedTuple):
    """A look that saw both. `written`: the end with the records of open transactions."""

    at_s: float
    committed: int
    end: int
    lag: int
    written: int


class _Whole(list[_Point]):
    """The looks that saw both; `moves`: those that first saw the position at a new place. `interval_s`: the group's
    commit interval; `patience_s`: the operator's."""

    def __init__(
        self, points: Iterable[_Point], interval_s: float | None = None, patience_s: float | None = None
    ) -> None:
        super().__init__(points)
        self.moves = [later for earlier, later in pairwise(self) if later.committed != earlier.committed]
        self.interval_s = interval_s
        self.patience_s = patience_s


_Rates = tuple[float | None, float | None]
"""Records a second that are committed, and that are produced."""


def _word(points: _Whole, known: LagFacts, lag: int, rates: _Rates = (None, None)) -> tuple[Word | None, str]:
    last = points[-1]
    if known.unsubscribed and lag and not _is_self_assigned(points):
        return "unsubscribed", f"no member subscribes to the topic, which has {counted(lag, 'unread record')}"
    if known.start is not None and last.committed < known.start:
        gone = known.start - last.committed
        were = "was" if gone == 1 else "were"
        return (
            "expired",
            f"{counted(gone, 'record')} from offset {last.committed} on {were} deleted before being read",
        )
    if known.log_end is not None and last.committed > known.log_end:
        return (
            "out-of-range",
            f"the committed offset {last.committed} is beyond the end offset {known.log_end}: records were lost",
        )
    if lag == 0:
        return "ok", "the group has read all records"
    if not known.read and not _is_self_assigned(points):
        return (
            "stopped",
            f"no member owns the partition, and {counted(lag, 'record')} {'is' if lag == 1 else 'are'} unread",
        )
    unread = f"{counted(lag, 'record')} unread"
    highest = max(point.committed for point in points)
    still_s = _still_s(points)
    moved = still_s < points[-1].at_s - points[0].at_s
    too_long = len(points) > 1 and still_s >= _too_long_s(points)
    if last.committed < highest and not too_long:
        return "rewinding", f"the committed offset went back from {highest} to {last.committed}"
    if len(points) < 2:
        return None, f"{unread}; a lag trend needs more than one sample"
    if too_long:
        return "stalled", f"the committed offset has not moved for {_seconds(still_s)}, with {unread}"
    if not moved:
        return None, f"{unread}; {_seconds(still_s)} without progress by the group is too short to count as stalled"
    return _keeps_up(points, lag, rates)


def _keeps_up(points: _Whole, lag: int, rates: _Rates) -> tuple[Word | None, str]:
    commit_rate, produce_rate = rates
    if commit_rate is None or produce_rate is None:
        return None, f"{counted(lag, 'record')} unread; a lag trend needs more samples"
    if _is_within_commits(lag, produce_rate, _rhythm_s(points)):
        return "ok", "the group keeps up: its lag is at most the records produced in two of its commit intervals"
    empty = sum(point.lag == 0 for point in points)
    if empty * 2 >= len(points):
        return "ok", "the group keeps up: its lag is zero most of the time"
    middle = len(points) // 2
    earlier, later = (min(point.lag for point in half) for half in (points[:middle], points[middle:]))
    if later < earlier and commit_rate > produce_rate:
        return "ok", f"the group's lag fell from {earlier} to {counted(later, 'record')}"
    since_move_s = _still_s(points) + _between_s(points)
    may_commit_seldom = len(points.moves) < 2 and _is_within_commits(lag, produce_rate, since_move_s)
    if len(points) < 3 or may_commit_seldom:
        return None, f"{counted(lag, 'record')} unread; a lag trend needs more samples"
    if produce_rate > commit_rate:
        return "falling-behind", f"the group reads less than is written, and its lag of {counted(lag, 'record')} grows"
    return "behind", f"the group is consuming, but its lag of {counted(lag, 'record')} is not shrinking"


def _is_within_commits(lag: int, produce_rate: float | None, interval_s: float) -> bool:
    """Return whether the lag is at most what is produced in two commit intervals."""
    return produce_rate is not None and lag <= produce_rate * 2 * interval_s


def _since_rewind(points: Sequence[_Point]) -> Sequence[_Point]:
    """Return the looks since the position or the end last went back."""
    for number in range(len(points) - 1, 0, -1):
        if points[number].committed < points[number - 1].committed or points[number].end < points[number - 1].end:
            return points[number:]
    return points


def _is_self_assigned(points: _Whole) -> bool:
    """Return whether the position keeps moving forward, as it does under a consumer that is no member."""
    return len(_Whole(_since_rewind(points)).moves) >= 2 and _still_s(points) < _too_long_s(points)


def _still_s(points: _Whole) -> float:
    """Return how long the committed offset has stood still with records unread, as far as the window shows."""
    since = last = points[-1]
    for point in reversed(points):
        if point.committed != last.committed or not point.lag:
            break
        since = point
    return last.at_s - since.at_s


def _gaps_s(points: _Whole) -> list[float]:
    return sorted(later.at_s - earlier.at_s for earlier, later in pairwise(points.moves))


def _rhythm_s(points: _Whole) -> float:
    """Estimate the group's usual commit interval. If every sample has a new offset, the estimate is at most the
    consumers' default interval."""
    gaps = _gaps_s(points)
    if not gaps:
        return min(points.interval_s or _USUAL_GAP_S, MAX_PATIENCE_S / 2)
    usual_s = gaps[len(gaps) // 2]
    return usual_s if usual_s > 1.5 * _between_s(points) else min(usual_s, _USUAL_GAP_S)


def _between_s(points: _Whole) -> float:
    return (points[-1].at_s - points[0].at_s) / (len(points) - 1)


def _too_long_s(points: _Whole) -> float:
    """Return how long the committed offset may stand still before it counts as stalled. Looks see a move late by up to
    the time between them, so a gap shorter than two of these is not known."""
    gaps = _gaps_s(points)
    if not gaps:
        return patience_for(points.interval_s) if points.patience_s is None else points.patience_s
    return max(_GAPS * max(gaps[-1], 2 * _between_s(points), 1.0), min(MAX_PATIENCE_S, 2 * (points.interval_s or 0)))


def _rates(points: _Whole) -> _Rates:
    """Return the commit rate and the produce rate. Commits come in steps, so their rate is taken from one commit to
    another where the window shows two."""
    steady, last, rhythm_s = _since_rewind(points), points[-1], _rhythm_s(points)
    first = _latest_before(steady, last.at_s - max(RECENT_S, rhythm_s))
    if last.at_s <= first.at_s:
        return None, None
    produce_rate = max(0, last.written - first.written) / (last.at_s - first.at_s)
    if _still_s(points) >= 1.5 * max(rhythm_s, _USUAL_GAP_S):
        return 0.0, produce_rate
    moves = [point for point in points.moves if point.at_s > steady[0].at_s]
    if len(moves) >= 2 and last.at_s - moves[-1].at_s < 1.5 * rhythm_s:
        first, last = _latest_before(moves, moves[-1].at_s - RECENT_S), moves[-1]
    return (last.committed - first.committed) / (last.at_s - first.at_s), produce_rate


def _latest_before(points: Sequence[_Point], at_s: float) -> _Point:
    """Return the latest point up to that time, or else the first point."""
    return next((point for point in reversed(points) if point.at_s <= at_s), points[0])


def _catch_up_s(lag: int, commit_rate: float | None, produce_rate: float | None) -> float | None:
    if not lag or commit_rate is None or produce_rate is None or commit_rate <= produce_rate:
        return None
    return lag / (commit_rate - produce_rate)


def _seconds(span_s: float) -> str:
    return f"{span_s:.0f} s" if span_s >= 9.5 else f"{span_s:.1f} s"


# -- a group -----------------------------------------------------------------------------------------------------------


def judge_group(partitions: Iterable[tuple[str, LagVerdict]], lags: Iterable[int | None]) -> LagVerdict:
    """Return a group's verdict: that of its worst partition, with the number of partitions that share the verdict.
    Rates are summed. The catch-up is the latest, and there is none while a partition never catches up, or lags without
    a verdict.

    `partitions`: a name and a verdict for each, beside their `lags`.
    """
    judged, lags = list(partitions), list(lags)
    if not judged:  # the coordinator leaves out the other topics without an error
        return LagVerdict(None, "the group has no committed offset in a topic that this user may describe")
    worst = max((verdict.word for _, verdict in judged), key=lambda word: SEVERITY[word])
    name, worst_verdict = next((name, verdict) for name, verdict in judged if verdict.word == worst)
    alike = sum(verdict.word == worst for _, verdict in judged)
    reason = worst_verdict.reason if len(judged) == 1 else f"{name}: {worst_verdict.reason}"
    if worst == "ok":
        reason = "the group has read all records" if not any(lags) else "the group keeps up with new records"
    elif alike > 1:
        reason += f" (and {alike - 1} more partition{'s' if alike > 2 else ''})"
    never = any(verdict.never for _, verdict in judged)
    undecided = (verdict for (_, verdict), lag in zip(judged, lags, strict=True) if lag and verdict.word is None)
    has_estimate = not never and all(verdict.catch_up_s is not None for verdict in undecided)
    estimates = [verdict.catch_up_s for _, verdict in judged if verdict.catch_up_s is not None]
    return LagVerdict(
        worst,
        reason,
        _summed(verdict.commit_rate for _, verdict in judged),
        _summed(verdict.produce_rate for _, verdict in judged),
        max(estimates, default=None) if has_estimate else None,
        never,
        blocked_s=max((verdict.blocked_s for _, verdict in judged if verdict.blocked_s is not None), default=None),
    )


def _summed(rates: Iterable[float | None]) -> float | None:
    known = [rate for rate in rates if rate is not None]
    return sum(known) if known else None
