"""Finds in a slow group's history when its backlog began, and whether a burst of writes began the backlog."""

from __future__ import annotations

from collections.abc import Collection, Sequence
from contextlib import suppress
from itertools import pairwise, takewhile
from statistics import median_low
from typing import Final

from logctl.admin.health.causes.evidence import Backlog, Onset
from logctl.admin.timeline.onsets import allowed_wait_s, late_periods
from logctl.admin.timeline.timeline import UNKNOWN, OffsetSample, Timeline
from logctl.client.deadline import Deadline
from logctl.client.positions import TopicPartition
from logctl.client.routing import Cluster
from logctl.common.errors import LogctlError

_PERIODS_MS: Final = (30 * 60_000, 4 * 3_600_000)
"""The longer period is read only if the backlog fills the shorter period."""
_LONG_CATCH_UP_S: Final = 60.0
_BURST_FACTOR: Final = 3
_STEPS_BEFORE: Final = 8
_GROUPS_MAX: Final = 20
"""Histories are read for so many slow groups with the largest lag, `_GROUPS_PER_ROUND` in each round."""
_GROUPS_PER_ROUND: Final = 3
_LOG_BYTES: Final = 2 << 20
_TIMEOUT_S: Final = 3.0
_RETRY_MS: Final = 120_000


class OnsetReader:
    """Reads the history of a slow group once for each backlog, the largest backlogs first."""

    def __init__(self) -> None:
        self._onsets: dict[str, Onset] = {}
        self._tried_ms: dict[str, int] = {}

    def read(self, cluster: Cluster, backlogs: Sequence[Backlog], now_ms: int, deadline: Deadline) -> dict[str, Onset]:
        """Return the known onsets by group. Makes no request while all groups keep up."""
        lasting = {backlog.group for backlog in backlogs if not _is_usual(backlog)}
        self._onsets = {group: onset for group, onset in self._onsets.items() if group in lasting}
        self._tried_ms = {group: at_ms for group, at_ms in self._tried_ms.items() if now_ms - at_ms < _RETRY_MS}
        slow = sorted(filter(_is_slow, backlogs), key=lambda backlog: -backlog.unread(backlog.partitions).known)
        settled = self._onsets.keys() | self._tried_ms.keys()
        deadline = deadline.at_most(_TIMEOUT_S)
        for backlog in [backlog for backlog in slow[:_GROUPS_MAX] if backlog.group not in settled][:_GROUPS_PER_ROUND]:
            if not deadline.expired:
                self._tried_ms[backlog.group] = now_ms
                with suppress(LogctlError):
                    self._read_onset(cluster, backlog, deadline)
        return self._onsets

    def _read_onset(self, cluster: Cluster, backlog: Backlog, deadline: Deadline) -> None:
        from logctl.admin.groups.group_history import group_history
        from logctl.admin.listings.period import Period

        places = {entry[:2] for entry, _ in backlog.partitions}
        topics = {topic for topic, _ in places}
        for length_ms in _PERIODS_MS:
            history = group_history(cluster, backlog.group, Period(length_ms), deadline, topics, _LOG_BYTES)
            onset = None if history.failures else onset_of(history.timeline, places, history.commit_interval_ms)
            if onset is None or onset.at_ms > self._onsets.get(backlog.group, onset).at_ms:
                return
            self._onsets[backlog.group] = onset
            if not onset.is_minimum or onset.at_ms > history.points[1].at_ms:
                return


def _is_usual(backlog: Backlog) -> bool:
    return all(verdict.progress in ("delayed", "between-runs") for _, verdict in backlog.partitions)


def _is_slow(backlog: Backlog) -> bool:
    return bool(backlog.quota) or any(
        verdict.word in ("behind", "falling-behind") or (verdict.catch_up_s or 0) >= _LONG_CATCH_UP_S
        for entry, verdict in backlog.partitions
        if not entry.is_shared
    )


def onset_of(timeline: Timeline, places: Collection[TopicPartition], commit_interval_ms: int = 0) -> Onset | None:
    """Return since when the group has been late in any of these partitions, or None if it is not known to be late.
    The samples are evenly spaced, at seconds since 1970."""
    samples, indexes = timeline.samples, [index for index, place in enumerate(timeline.places) if place in places]
    periods = list(late_periods(samples, indexes, allowed_wait_s(commit_interval_ms)))
    if not periods or periods[-1].is_over:
        return None
    _, first, is_exact, _ = periods[-1]
    return Onset(round(samples[first].at_s * 1000), not is_exact, _burst_records(samples, indexes, first))


def _burst_records(samples: Sequence[OffsetSample], indexes: Sequence[int], first: int) -> int:
    """Count the records of a burst that began with this sample, has ended, and explains most of the present lag."""
    start = max(0, first - _STEPS_BEFORE)
    ends = [[sample.ends[index] for index in indexes] for sample in samples[start:]]
    if not first or any(UNKNOWN in row for row in ends):
        return 0
    written = [after - before for before, after in pairwise(map(sum, ends))]
    before, since = written[: first - start - 1], written[first - start - 1 :]
    usual = max(median_low(before or since), min(since))
    since = since if since[0] > _BURST_FACTOR * usual else since[1:]
    burst = list(takewhile(lambda count: count > _BURST_FACTOR * usual, since))
    records = sum(burst) - usual * len(burst)
    lag = sum(ends[-1]) - sum(samples[-1].committed[index] for index in indexes)
    return records if len(burst) < len(since) and 2 * records >= lag else 0
