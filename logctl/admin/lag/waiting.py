"""How long the oldest unread record of a partition has waited.

Kafka does not keep when a record was written, and producers may set any timestamp. So end offsets date a record where
they can. For a record that is older than all samples, the timestamp counts up to the time for which the position has
stood. It counts in full if the consumer needs longer than the default allowed delay for its backlog.
"""

from __future__ import annotations

import math

from logctl.admin.lag.evidence import LagEvidence
from logctl.admin.lag.floor import ALLOWED_S


def waited_s(evidence: LagEvidence, column: int, offset: int, interval_s: float, stood_s: float) -> tuple[float, bool]:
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
