"""Which partition of `__consumer_offsets` holds a group: brokers and clients agree on it."""

from __future__ import annotations

from functools import lru_cache


@lru_cache(maxsize=65536)
def partition_for(group_id: str, partition_count: int) -> int:
    """The partition of `__consumer_offsets` that holds the group: the absolute value of Java's String.hashCode, modulo
    their number (and 0 for the one hash whose absolute value Java cannot express)."""
    code = java_hash(group_id)
    return (min(code, (1 << 32) - code) & 0x7FFFFFFF) % partition_count


def java_hash(text: str) -> int:
    """Return Java's String.hashCode as an unsigned number."""
    code = 0
    units = text.encode("utf-16-be", "surrogatepass")
    for place in range(0, len(units), 2):
        code = (31 * code + (units[place] << 8 | units[place + 1])) & 0xFFFFFFFF
    return code
