"""Copies small partitions to brokers that hold too few partitions to lead their share.

A new broker gets its share of bytes from a few large partitions, and no order of replicas lets it lead more than those.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Collection
from typing import Final

from logctl.admin.moves.balance.layout import ReplicaLayout, substituted
from logctl.admin.moves.balance.shares import Standing, busy_traffic, leader_standing

_SMALL_SHARE: Final = 4
"""A partition is small when it has at most the average size divided by this."""


def copy_for_leaders(layout: ReplicaLayout, kept: Collection[Standing]) -> bool:
    """Returns whether a replica has moved. No broker leaves its tolerance of the measures in `kept`."""
    leaders, traffic, has_moved = leader_standing(layout), busy_traffic(layout), False
    count, shares = leaders.load, leaders.shares
    most_bytes = sum(layout.sizes) // len(layout.sizes) // _SMALL_SHARE
    small = [at for at, brokers in enumerate(layout.electable()) if brokers and layout.sizes[at] <= most_bytes]
    of_topics = [Counter([layout.replicas[index][0] for index in indexes]) for indexes in layout.topics]
    takers = [broker for broker in layout.brokers if count[broker] < shares[broker].lower]
    for index in sorted(small, key=layout.sizes.__getitem__):
        leader, of_topic = layout.replicas[index][0], of_topics[layout.topic_of[index]]
        for taker in sorted(takers, key=count.__getitem__):
            is_due = count[taker] < shares[taker].lower and count[leader] > shares[leader].target
            is_allowed = is_due and of_topic[leader] > of_topic[taker] and traffic.allows(index, leader, taker)
            if is_allowed and _copy(layout, kept, index, taker):
                layout.prefer(index, taker)
                leaders.shift(index, leader, taker)
                traffic.shift(index, leader, taker)
                of_topic.update({leader: -1, taker: 1})
                has_moved = True
                break
    return has_moved


def _copy(layout: ReplicaLayout, kept: Collection[Standing], index: int, taker: int) -> bool:
    """Move a replica of the partition to `taker`, and return whether that was possible."""
    for source in reversed(layout.replicas[index]):
        fits = source in layout.load and layout.fits(index, source, taker)
        if fits and all(standing.allows(index, source, taker) for standing in kept):
            layout.assign(index, substituted(layout.replicas[index], source, taker))
            for standing in kept:
                standing.shift(index, source, taker)
            return True
    return False
