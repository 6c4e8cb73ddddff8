"""Two logs of one partition with other records at the same offsets, in the same leader epoch.

A log that lost its records, and was begun again by an earlier release or by a node without a store, has reused offsets
of the store. Leader epochs do not show that; only the batches do.
"""

from __future__ import annotations

from collections.abc import Sequence

from logctl.wire.records import DELETE_HORIZON


def differ(one: Sequence[int], other: Sequence[int]) -> bool:
    """Whether the headers of two sound batches with a common offset show other records. Compaction, before the topic
    was tiered, may have left fewer records in one of them; it keeps a batch's offsets."""
    is_compacted = any(header[12] <= header[6] or header[5] & DELETE_HORIZON for header in (one, other))
    return (one[0], one[6]) != (other[0], other[6]) or (one[4] != other[4] and not is_compacted)


def remedy(topic: str) -> str:
    """How to keep both logs, and tier the topic again."""
    return (
        f"Save the stored records with `logctl tier restore {topic} --tier URL --as NAME`. Then run `logctl tier "
        f"disable {topic} --delete`, wait until the objects are deleted, and run `logctl tier enable {topic}`"
    )
