"""Finds the partition that carries a slow group's load, which a further consumer cannot share."""

from __future__ import annotations

from collections.abc import Sequence

from logctl.admin.groups.lag_figures import GroupLag
from logctl.admin.lag.verdict import LagVerdict


def with_hot_share(lag: GroupLag, verdicts: Sequence[LagVerdict]) -> tuple[LagVerdict, ...]:
    """Return the verdicts, with `hot_share` in the slow partition with the largest lag if both conditions hold:

    - The partition gets over twice the writes of its topic's other partitions, on average. Without writes, lag counts.
    - Its member has no other partition, or reads less in all its partitions than this one gets.
    """
    rows = list(zip(lag.partitions, verdicts, strict=True))
    slow = [column for column, (entry, verdict) in enumerate(rows) if verdict.is_slow and entry.member]
    if not slow:
        return tuple(verdicts)
    entry, verdict = rows[column := max(slow, key=lambda column: rows[column][0].lag or 0)]
    load = verdict.produce_rate or entry.lag or 0
    loads = [
        (one.produce_rate if verdict.produce_rate else row.lag) or 0 for row, one in rows if row.topic == entry.topic
    ]
    reads = [one.commit_rate or 0 for row, one in rows if row.member == entry.member]
    is_hot = load * (len(loads) - 1) > 2 * (sum(loads) - load)
    if is_hot and (len(reads) == 1 or sum(reads) < (verdict.produce_rate or 0)):
        verdict = verdict._replace(hot_share=load / sum(loads))
    return (*verdicts[:column], verdict, *verdicts[column + 1 :])
