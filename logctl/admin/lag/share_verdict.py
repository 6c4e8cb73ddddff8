"""Does a share group keep up? Rules over the samples of one partition.

Theory of operation
-------------------
Records of a queue finish in any order, so the start offset alone says little: it stands while one long job runs.
Progress is the number of finished records, which is the end offset minus the lag. The first rule that fits decides.

    ok              the group has no start offset, and the partition holds nothing
    stopped         the group has no start offset, and the records count as lag (see `whole_topics`)
    (none)          the group has no start offset, or the end is unknown
    out-of-range    the start offset lies beyond the partition's end
    unsubscribed    records are unfinished, and the members subscribe to other topics only
    expired         unfinished records were deleted
    stopped         records are unfinished, and the group has no members
    window-full     records wait behind a full window that is mostly finished, because of the record at its front
    blocked         as stalled, but all unfinished records lie behind an open transaction
    stalled         nothing was finished for too long
    redelivering    a large part of the recent deliveries were repeated deliveries
    ok              nothing waits, or only what arrived in the last seconds, or the lag falls
    falling-behind  the lag keeps growing (`lag/trend.py`)
    behind          the lag stays

`window-full` and `redelivering` need the leader's window, which only logctl nodes report. The lag and the end offset
come from different requests, so the progress is off by the records that were produced in between.
"""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from typing import Final, NamedTuple

from logctl.admin.groups.commit_pattern import PATIENCE_S
from logctl.admin.groups.lag_figures import GroupLag, PartitionLag
from logctl.admin.lag.trend import HISTORY_S, TREND_S, LagPoint, latest_until, slow_word, thin
from logctl.admin.lag.verdict import LagVerdict
from logctl.admin.lag.words import Word
from logctl.admin.listings.units import duration_text
from logctl.admin.listings.wording import counted
from logctl.client.admin.share_windows import ReportedWindow

_HELD_S: Final = 2.0
"""How long several records may hold a full window: the batch at the front of a busy queue is often the last to end."""
_FRESH_S: Final = 10.0
"""The records that were produced in this time are no backlog."""
_REDELIVERED_PART: Final = 0.25
_FEWEST_REDELIVERIES: Final = 10
_RECENT_S: Final = 15.0
"""The time over which rates are taken."""


class ShareSample(NamedTuple):
    """One look at a partition. `deliveries` and `redeliveries`: the leader's counters; None without a window."""

    at_s: float
    start: int
    lag: int
    end: int
    deliveries: int | None = None
    redeliveries: int | None = None

    @property
    def finished(self) -> int:
        return self.end - self.lag


ShareSamples = dict[tuple[str, str, int, bool], list[ShareSample]]
"""By group, topic, partition, and whether the group has members."""


class ShareHistory:
    """The samples of the partitions of share groups. `patience_s`: how long a group may finish nothing."""

    def __init__(self, patience_s: float | None = None, trend_s: float = TREND_S) -> None:
        self._trend_s = trend_s
        self._patience_s = PATIENCE_S if patience_s is None else patience_s
        self.samples: ShareSamples = {}

    def add(self, at_s: float, lags: Iterable[GroupLag]) -> None:
        """Keep a look at share groups. A partition starts anew after a reset, and when its group gets its first member
        or loses its last."""
        earlier, self.samples = self.samples, {}
        for group in lags:
            for entry in group.partitions:
                if sample := _sample(at_s, entry):
                    past = earlier.get(key := _key(group, entry), [])
                    is_reset = past and sample.start < past[-1].start
                    self.samples[key] = [*([] if is_reset else past), sample]
                    thin(self.samples[key], max(self._patience_s, HISTORY_S))

    def judge(self, group: GroupLag) -> tuple[LagVerdict, ...]:
        """Return the verdicts on the partitions of a group of the look that was added last."""
        subscribed = {topic for member in group.group.members for topic in member.subscribed}
        return tuple(
            judge_share(entry, self.samples.get(_key(group, entry), ()), subscribed, self._patience_s, self._trend_s)
            for entry in group.partitions
        )


def _key(group: GroupLag, entry: PartitionLag) -> tuple[str, str, int, bool]:
    return group.group.name, entry.topic, entry.partition, bool(group.group.members)


def _sample(at_s: float, entry: PartitionLag) -> ShareSample | None:
    if entry.committed is None or entry.lag is None or entry.log_end is None:
        return None
    counters = (entry.share.window.deliveries, entry.share.window.redeliveries) if entry.share.window else (None, None)
    return ShareSample(at_s, entry.committed, entry.lag, entry.log_end, *counters)


def judge_share(
    entry: PartitionLag, samples: Sequence[ShareSample], subscribed: set[str], patience_s: float, trend_s: float
) -> LagVerdict:
    """Return the verdict on one partition. `samples`: the oldest first; none if the lag is unknown. `subscribed`: the
    topics of the group's members."""
    if entry.committed is not None and entry.log_end is not None and entry.committed > entry.log_end:
        reason = f"the start offset {entry.committed} is beyond the end offset {entry.log_end}: records were lost"
        return LagVerdict("out-of-range", reason)
    if not samples:
        return _without_samples(entry)
    last, recent = samples[-1], _before(samples, _RECENT_S)
    finish_rate = produce_rate = None
    if span_s := last.at_s - recent.at_s:
        finish_rate = max(0, last.finished - recent.finished) / span_s if subscribed else 0.0
        produce_rate = max(0, last.end - recent.end) / span_s
    still_s = _still_s(samples)
    word, reason = (
        _regardless_of_progress(entry, subscribed)
        or _standing(entry, samples, patience_s)
        or _redelivering(recent, last)
        or _trend(entry, samples, finish_rate, produce_rate, trend_s)
    )
    gain = (finish_rate or 0) - (produce_rate or 0)
    catch_up_s = last.lag / gain if last.lag and gain > 0 and not _is_fresh(entry, produce_rate) else None
    is_lagging = bool(last.lag) and word not in ("ok", None) and finish_rate is not None and catch_up_s is None
    return LagVerdict(
        word, reason, finish_rate, produce_rate, catch_up_s, is_lagging or word in ("stopped", "unsubscribed"), still_s,
        blocked_s=still_s if word == "blocked" else None,
        progress="catching-up" if word == "ok" and catch_up_s else None,
        is_pending=word is None, is_confirmed=word != "stopped" or still_s >= patience_s,
        waited_s=_waited_s(samples) if entry.waiting != 0 else 0.0,
    )  # fmt: skip


_Judgement = tuple[Word | None, str]


def _without_samples(entry: PartitionLag) -> LagVerdict:
    if entry.log_end is None:
        return LagVerdict(None, "the partition's end offset is unknown")
    if entry.log_end == entry.start:
        return LagVerdict("ok", "the partition has no records to read")
    if judgement := _regardless_of_progress(entry, set()):
        return LagVerdict(*judgement, never=True)
    records = counted(entry.log_end - (entry.start or 0), "record")
    return LagVerdict(
        None,
        f"the group has no start offset yet; share.auto.offset.reset decides whether it gets the partition's {records}",
    )


def _regardless_of_progress(entry: PartitionLag, subscribed: set[str]) -> _Judgement | None:
    """Return the verdicts that do not depend on what the members do."""
    if not entry.lag:
        return None
    if subscribed and entry.topic not in subscribed:
        return "unsubscribed", f"no member subscribes to the topic, which has {counted(entry.lag, 'waiting record')}"
    if entry.lost:
        return "expired", f"{counted(entry.lost, 'unfinished record')} deleted before offset {entry.start}"
    if not subscribed:
        return "stopped", f"the group has no members, with {counted(entry.lag, 'record')} waiting"
    return None


def _standing(entry: PartitionLag, samples: Sequence[ShareSample], patience_s: float) -> _Judgement | None:
    window, last, still_s = entry.share.window, samples[-1], _still_s(samples)
    if window and window.end < last.end and _is_held(window, still_s >= min(_HELD_S, patience_s)):
        behind = counted(last.end - window.end, "record")
        return "window-full", f"{_front_text(entry)} holds the full window of {window.limit:,}, with {behind} behind it"
    earlier = _before(samples, patience_s)
    finished = last.finished - earlier.finished
    if not last.lag or len(samples) < 2 or still_s < patience_s or finished * 10 > last.end - earlier.end:
        return None
    standing = f"no record was finished for {duration_text(still_s * 1000)}"
    if entry.end is not None and last.lag <= last.end - entry.end and not (window and window.unfinished):
        return "blocked", f"{standing}: an open transaction holds back {counted(last.lag, 'record')}"
    return "stalled", f"{standing}, with {last.lag:,} unfinished; at the front is {_front_text(entry)}"


def _is_held(window: ReportedWindow, is_lasting: bool) -> bool:
    """Return whether few records keep the window full. A window that is mostly in flight is busy, not held."""
    is_mostly_finished = window.is_full and 0 < window.unfinished * 2 <= window.limit
    return is_mostly_finished and (window.unfinished == 1 or window.front_delivery_count > 1 or is_lasting)


def _front_text(entry: PartitionLag) -> str:
    """Return 'offset 7 (delivery 2, acquired by worker on 10.0.0.1)', as far as that is known."""
    window = entry.share.window
    if entry.share.front_until is not None:
        return f"an offset from {entry.committed} to {entry.share.front_until}"
    if window is None or window.front_state is None or not window.front_delivery_count:
        return f"offset {entry.committed}"
    state = {"acquired": "acquired", "available": "released", "archiving": "on its way to the dead-letter topic"}
    holder = f" by {entry.holder.sentence}" if entry.holder else ""
    return f"offset {window.start} (delivery {window.front_delivery_count}, {state[window.front_state]}{holder})"


def _redelivering(recent: ShareSample, last: ShareSample) -> _Judgement | None:
    if last.deliveries is None or last.redeliveries is None or recent.deliveries is None or recent.redeliveries is None:
        return None
    deliveries, repeated = last.deliveries - recent.deliveries, last.redeliveries - recent.redeliveries
    if not max(_FEWEST_REDELIVERIES, deliveries * _REDELIVERED_PART) <= repeated <= deliveries:
        return None
    span = duration_text((last.at_s - recent.at_s) * 1000)
    return "redelivering", f"{repeated:,} of {deliveries:,} deliveries in {span} followed a release or an expired lock"


def _trend(
    entry: PartitionLag,
    samples: Sequence[ShareSample],
    finish_rate: float | None,
    produce_rate: float | None,
    trend_s: float,
) -> _Judgement:
    if not entry.lag:
        return "ok", "the group has finished all records"
    if entry.waiting == 0:
        return "ok", f"no record is waiting, {entry.lag:,} in flight"
    unfinished = f"{counted(entry.lag, 'record')} unfinished"
    if finish_rate is None or produce_rate is None:
        return None, f"{unfinished}; a lag trend needs more than one sample"
    if samples[-1].finished <= samples[0].finished:
        return None, f"{unfinished}; the time without progress is too short to count as stalled"
    if finish_rate and _is_fresh(entry, produce_rate):
        return "ok", f"the group's lag is at most the records produced in {_FRESH_S:.0f} s"
    lag = counted(entry.lag, "record")
    word = slow_word([LagPoint(sample.at_s, sample.finished, sample.end) for sample in samples], trend_s, False)
    if word == "falling-behind":
        return word, f"the group finishes less than is written, and its lag of {lag} grows"
    if word == "behind":
        return word, f"the group is working, but its lag of {lag} is not shrinking"
    if finish_rate > produce_rate:
        return "ok", f"the group's lag fell from {_before(samples, _RECENT_S).lag} to {lag}"
    return None, f"{unfinished}; a lag trend needs more samples"


def _is_fresh(entry: PartitionLag, produce_rate: float | None) -> bool:
    return (entry.lag or 0) <= (produce_rate or 0) * _FRESH_S


def _before(samples: Sequence[ShareSample], span_s: float) -> ShareSample:
    """Return the latest sample that is this much older than the last, or else the first sample."""
    return latest_until(samples, samples[-1].at_s - span_s)


def _still_s(samples: Sequence[ShareSample]) -> float:
    """Return for how long the start offset has stood with records unfinished."""
    since = last = samples[-1]
    for sample in reversed(samples):
        if sample.start != last.start or not sample.lag:
            break
        since = sample
    return last.at_s - since.at_s


def _waited_s(samples: Sequence[ShareSample]) -> float:
    """Return since when the partition has held more records than the group has finished by now."""
    last = samples[-1]
    return next((last.at_s - sample.at_s for sample in samples if sample.end > last.finished), 0.0)
