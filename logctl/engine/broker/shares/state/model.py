"""The stored state of a share partition, as the share coordinator and its clients exchange it."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Final, NamedTuple

UNSET: Final = -1
"""A start offset, leader epoch or count that is not decided yet, or that a write leaves as it is."""

StateRange = tuple[int, int, int, int]
"""First offset, last offset (inclusive), delivery state and delivery count of adjacent records."""


class SharePartitionKey(NamedTuple):
    """A partition as one share group reads it."""

    group_id: str
    topic_id: bytes
    partition: int


class StateWrite(NamedTuple):
    """A change by the partition's leader. `ranges` are the records whose state has changed.
    `delivery_complete_count` is the number of acknowledged and archived records from the start offset on."""

    state_epoch: int
    leader_epoch: int
    start_offset: int
    delivery_complete_count: int
    ranges: Sequence[StateRange]


class StateAnswer(NamedTuple):
    """The share coordinator's answer. With an error `code`, only `message` is set.

    A read sets `state_epoch`, `start_offset` and `ranges`, which are sorted and disjoint. A summary sets `state_epoch`,
    `start_offset`, `leader_epoch` and `delivery_complete_count`. Other requests set nothing.
    """

    code: int = 0
    message: str | None = None
    state_epoch: int = 0
    start_offset: int = UNSET
    leader_epoch: int = 0
    delivery_complete_count: int = UNSET
    ranges: Sequence[StateRange] = ()
