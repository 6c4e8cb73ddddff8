"""Removes the earlier lag that consisted of transaction markers and aborted records, which consumers do not commit."""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Mapping, Sequence
from typing import Final

from logctl.admin.records.sample import SampledRecords, Span
from logctl.admin.timeline.past_commits import Offsets
from logctl.admin.timeline.points import known
from logctl.admin.timeline.words import GapReason
from logctl.client.positions import TopicPartition

_SMALL_LAG: Final = 8
_MAX_FETCHES: Final = 300

_Spans = Mapping[TopicPartition, Span]


def skip_markers(
    committed: Offsets,
    ends: Offsets,
    stable: _Spans,
    fetch: Callable[[_Spans], Mapping[TopicPartition, SampledRecords]],
) -> set[TopicPartition]:
    """Move the positions in transactional topics to their next record, at most to the end of their time. `stable`: the
    offsets that can be fetched. Return the partitions in which positions remain unchecked."""
    pending = {at: offsets for at in stable if (offsets := _doubtful(committed[at], ends[at], stable[at]))}
    turn = list({place[0]: place for place in pending}.values())  # one partition shows whether a topic has transactions
    transactional, unanswered, fetches = set[str](), set[TopicPartition](), 0
    while turn and fetches < _MAX_FETCHES:
        offsets_asked = {place: pending[place].pop(0) for place in turn}
        found = fetch({place: Span(offset, stable[place].end) for place, offset in offsets_asked.items()})
        fetches += len(turn)
        unanswered |= offsets_asked.keys() - found.keys()
        transactional |= {topic for (topic, _), sample in found.items() if sample.transactional}
        for place, sample in found.items():
            following = sample.records[0].offset if sample.records else sample.reached
            for index, end in enumerate(ends[place] if sample.transactional else ()):
                if committed[place][index] == offsets_asked[place] < known(end):
                    committed[place][index] = min(following, known(end))
        turn = [at for at in pending if pending[at] and at[0] in transactional and at not in unanswered]
    return {place for place in (*turn, *unanswered) if place[0] in transactional}


def _doubtful(committed: Sequence[int | GapReason], ends: Sequence[int | GapReason], stable: Span) -> list[int]:
    """Return the lagging positions that rested or had a small lag, those of the most points first."""
    pairs = zip(map(known, committed), map(known, ends), strict=True)
    lagging = [(offset, end) for offset, end in pairs if stable.offset <= offset < min(end, stable.end)]
    small = {offset for offset, end in lagging if end - offset <= _SMALL_LAG}
    points = Counter(offset for offset, _ in reversed(lagging))
    return [offset for offset, count in points.most_common() if count > 1 or offset in small]
