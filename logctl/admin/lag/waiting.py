"""How long the oldest unread record of a partition has waited.

Kafka does not keep when a record was written, and producers may set any timestamp. So end offsets date a record where
they can. For a record that is older than all samples, the timestamp counts up to the time for which the position has
stood. It counts in full if the consumer needs longer than the default allowed delay for its backlog.
"""

from __future__ import annotations

import math
from collections.abc import Callable
from typing import Final, NamedTuple

from logctl.admin.lag.evidence import LagEvidence
from logctl.admin.lag.floor import ALLOWED_S
from logctl.admin.lag.habits import longest_wait_s
from logctl.admin.lag.trend import SLACK_S
from logctl.admin.lag.verdict import USUAL_INTERVAL_S, LagVerdict

_PROMPT_S: Final = USUAL_INTERVAL_S + SLACK_S


class UsualWait(NamedTuple):
    """`leftover`: the records that the consumer always leaves uncommitted. `habit_s`: its rhythm or usual delay."""

    leftover: int
    habit_s: float


def with_wait(
    verdict: LagVerdict, evidence: LagEvidence, column: int, interval_s: float, usual: Callable[[], UsualWait]
) -> LagVerdict:
    """Return the verdict with the figures of `floor.py`. A leftover does not wait. `usual` is costly, and is not called
    for a prompt consumer."""
    entry, wait_s, is_stamped = evidence.lag.partitions[column], verdict.still_s, False
    place = entry[:2]
    if entry.lag:
        since_s = min(evidence.seen_unread[place].at_s, evidence.oldest_s(entry))
        if verdict.word == "ok" and entry.oldest_ms is not None and evidence.samples[-1].at_s - since_s <= _PROMPT_S:
            return verdict
        wait_s, is_stamped = _waited_s(evidence, column, entry.aged_offset, interval_s, verdict.still_s)
    is_notable = verdict.is_problem or verdict.facts
    if wait_s <= _PROMPT_S and not is_notable:
        return verdict
    leftover, habit_s = usual()
    if entry.lag and leftover and wait_s > _PROMPT_S:
        offset = entry.aged_offset + leftover
        wait_s = _waited_s(evidence, column, offset, interval_s, verdict.still_s)[0] if entry.lag > leftover else 0.0
    return verdict._replace(
        waited_s=wait_s if wait_s > _PROMPT_S or is_notable else 0.0,
        is_wait_stamped=is_stamped,
        cycle_s=max(interval_s, habit_s, longest_wait_s(evidence, place)),
        lacks_cycle=entry.committed is None or evidence.standstills[place].lacks_rhythm,
    )


def _waited_s(evidence: LagEvidence, column: int, offset: int, interval_s: float, stood_s: float) -> tuple[float, bool]:
    """Return the wait of the record at an offset, and whether that figure rests on the record's timestamp.
    `interval_s`: the time between the group's commits. `stood_s`: for how long the position has stood."""
    entry, samples = evidence.lag.partitions[column], evidence.samples
    place, now_s = entry[:2], samples[-1].at_s
    standstill, seen = evidence.standstills[place], evidence.seen_unread[place]
    stamped_s = math.inf if entry.oldest_ms is None else now_s - evidence.oldest_s(entry)
    if 0 <= samples[0].ends[column] <= offset:
        likely_s = now_s - evidence.timeline.reached_s(column, offset)
    else:
        pace = (standstill.step or 0) / max(interval_s, now_s - samples[-2:][0].at_s)
        is_backlog = entry.oldest_ms is not None and 0 < pace * ALLOWED_S < samples[-1].ends[column] - offset
        likely_s = stamped_s if is_backlog else max(now_s - samples[0].at_s, stood_s)
    wanted_s = max([evidence.began_s, *(rewind.at_s for rewind in evidence.rewinds.get(place, ()))])
    estimate_s = min(stamped_s, likely_s, now_s - wanted_s)
    proved_s = now_s - seen.at_s if seen.end > offset else 0.0
    return max(proved_s, estimate_s), estimate_s > max(proved_s, now_s - evidence.watched_s)
