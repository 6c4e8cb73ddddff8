"""The lag verdict of each group, by the rules of `logctl group lag`, from the exporter's readings.

An object for each partition would cost more than all requests. So earlier readings are kept as columns, and of each
topic of a group only the partitions that can be the worst are judged.
"""

from __future__ import annotations

from array import array
from collections.abc import Iterator, Mapping, Sequence
from typing import Final, NamedTuple

from logctl.admin.groups.lag.measure import PartitionLag
from logctl.admin.groups.lag.verdict import MAX_PATIENCE_S, SEVERITY, LagSample, judge
from logctl.admin.groups.lag.window import LagEvidence
from logctl.admin.groups.lag.words import Word
from logctl.admin.groups.share_verdict import ShareHistory
from logctl.admin.groups.streams_status import is_unready
from logctl.client.admin.group_kinds import SHARE, Group
from logctl.services.exporter.server.group_families import without_markers
from logctl.services.exporter.server.group_offsets import GroupLags, TopicLag
from logctl.services.exporter.server.time_lag import UnreadRecords

_KEEP_EVERY_S: Final = 10.0
_KEPT_AT_MOST: Final = 16


class _Columns(NamedTuple):
    """A group's offsets in one topic at one time. A lag of -1 is unknown; `held_back` is empty if all are 0."""

    at_s: float
    partitions: tuple[int, ...]
    offsets: Sequence[int]
    lags: Sequence[int]
    held_back: Sequence[int]

    def sample(self, index: int) -> LagSample:
        offset, lag = self.offsets[index], self.lags[index]
        return LagSample(
            self.at_s, offset, None if lag < 0 else offset + lag, self.held_back[index] if self.held_back else 0
        )


class VerdictTracker:
    """Keeps the readings of the topics in which a group lags, for as long as the group does."""

    def __init__(self) -> None:
        self._past: dict[tuple[str, str, bool], list[_Columns]] = {}
        self._shares = ShareHistory()

    def verdicts(
        self, at_s: float, groups: Mapping[str, Group], lags: GroupLags, unread: UnreadRecords | None
    ) -> dict[str, Word]:
        """Take in a reading, and return the verdicts. A group without a verdict is left out."""
        earlier, self._past = self._past, {}
        verdicts: dict[str, Word] = {}
        self._shares.add(at_s, lags.shares)
        of_shares = {lag.group.name: [verdict.word for verdict in self._shares.judge(lag)] for lag in lags.shares}
        for name, topics in lags.by_group.items():
            group, words = groups[name], of_shares.get(name, [])
            if is_unready(group):
                words.append("not-ready")
            evidence = LagEvidence(group, None)
            for topic, lag in topics.items() if group.kind != SHARE else ():
                values = without_markers(lag, unread)
                if None in values:
                    words.append(None)
                if not (any(values) or any(lag.held_back)):
                    words.append("ok")
                    continue
                key = name, topic, bool(group.members)
                past = [columns for columns in earlier.get(key, ()) if columns.partitions == lag.partitions]
                window = [*past, _columns(at_s, lag, values)]
                self._past[key] = _thinned(window)
                words += _words(group, evidence, topic, lag, window)
            if worst := max(words, key=SEVERITY.__getitem__, default=None):
                verdicts[name] = worst
        return verdicts


def _columns(at_s: float, lag: TopicLag, values: list[int | None]) -> _Columns:
    lags = array("q", [-1 if value is None else value for value in values])
    held_back = array("q", [held or 0 for held in lag.held_back]) if any(lag.held_back) else ()
    return _Columns(at_s, lag.partitions, array("q", lag.offsets), lags, held_back)


def _thinned(window: list[_Columns]) -> list[_Columns]:
    """Return the readings worth keeping: not too close to each other, and enough to span the longest patience."""
    if len(window) > 1 and window[-1].at_s - window[-2].at_s < _KEEP_EVERY_S:
        return window[:-1]
    if len(window) <= _KEPT_AT_MOST:
        return window
    return window[1:] if window[-1].at_s - window[1].at_s >= MAX_PATIENCE_S / 2 else window[::-2][::-1]


def _words(
    group: Group, evidence: LagEvidence, topic: str, lag: TopicLag, window: list[_Columns]
) -> Iterator[Word | None]:
    """Judge the partition with the largest lag, one that has stood still longest, one without an owner, one whose
    unread records were deleted, and the one with the most records behind an open transaction."""
    last = window[-1]
    owners = {number: member for member in group.members for number in (member.assignment or {}).get(topic, ())}
    lagging = still = [index for index, value in enumerate(last.lags) if value > 0]
    for columns in reversed(window[:-1]):
        longer = [index for index in still if columns.offsets[index] == last.offsets[index] and columns.lags[index] > 0]
        if not longer:
            break
        still = longer
    unowned = [index for index in lagging if lag.partitions[index] not in owners] if owners else []
    expired = [index for index in lagging if _start(lag, index) > lag.offsets[index]]
    held = [max(range(len(last.held_back)), key=last.held_back.__getitem__)] if last.held_back else []
    worst = {max(indexes, key=last.lags.__getitem__) for indexes in (lagging, still, unowned, expired, held) if indexes}
    for index in worst:
        sample, number = last.sample(index), lag.partitions[index]
        entry = PartitionLag(
            topic, number, sample.committed, -1, "", _start(lag, index), sample.end, None, owners.get(number)
        )
        has_moved = window[0].offsets[index] != sample.committed
        shown = window if group.members or has_moved or last.held_back else window[-1:]
        yield judge([columns.sample(index) for columns in shown], evidence.of(entry)).word


def _start(lag: TopicLag, index: int) -> int:
    """Return where the unread records begin. A lag without such a position means that all of them were deleted."""
    position = lag.positions[index]
    return position[2] if position else lag.offsets[index] + (lag.lags[index] or 0)
