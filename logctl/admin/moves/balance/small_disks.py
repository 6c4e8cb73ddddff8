"""On unequal disks, capacity outranks even topics: no small disk is filled to keep a topic even."""

from __future__ import annotations

from typing import Final

from logctl.admin.moves.balance.layout import ReplicaLayout
from logctl.admin.moves.balance.quotas import quotas_of
from logctl.admin.moves.balance.shares import Shares
from logctl.admin.moves.balance.transfers import even_out

_SPARE_PERCENT: Final = 0.5
"""The part of a disk that even topics may take beyond the broker's share. So on nearly empty disks topics stay even."""


def limit_intake(layout: ReplicaLayout) -> None:
    """Let each broker receive replicas up to its share of bytes. This is for goals that do not balance afterwards."""
    shares = dict.fromkeys(layout.brokers, 0.0)
    for indexes in layout.topics:
        mean_bytes = sum(layout.sizes[index] for index in indexes) / len(indexes)
        for broker, quota in quotas_of(layout.disks, len(indexes), layout.replicas_to_share(indexes)).items():
            shares[broker] += quota * mean_bytes
    for broker, held_bytes in layout.load_of(layout.replicas, layout.sizes).items():
        lacking, spare = shares[broker] - held_bytes, _spare_bytes(layout, broker)
        if broker != layout.goal.fill:
            layout.intake[broker] = max(0, lacking) + spare
        else:  # a second fill must not use up what the first has left of the spare bytes
            layout.intake[broker] = lacking + spare if lacking > -spare / 4 else 0


def relieve_small_disks(layout: ReplicaLayout, shares: Shares, order: list[int]) -> None:
    """Move replicas off the small disks that even topics leave too full, at first one replica of each topic."""
    largest, before = max(layout.capacity.values()), list(layout.replicas)
    full = [
        broker
        for broker, load in layout.load.items()
        if layout.capacity[broker] < largest and load > shares[broker].upper + _spare_bytes(layout, broker)
    ]
    if not full:
        return
    limits = {broker: share._replace(lower=min(share.lower, layout.load[broker])) for broker, share in shares.items()}
    lowered, most = 0, max(map(len, layout.topics))
    while lowered <= most and any(layout.load[broker] > shares[broker].upper for broker in full):
        _lower_quotas(layout, full, lowered + 1)
        lowered += lowered + 1
        even_out(layout, limits, order)
    _lower_quotas(layout, full, -lowered)
    layout.outranked.update(layout.topic_of[index] for index in order if layout.replicas[index] != before[index])


def _spare_bytes(layout: ReplicaLayout, broker: int) -> int:
    return int(layout.capacity[broker] * _SPARE_PERCENT / 100)


def _lower_quotas(layout: ReplicaLayout, brokers: list[int], replicas: int) -> None:
    for count in layout.topic_count:
        for broker in brokers:
            count[broker] = count.get(broker, 0) + replicas
