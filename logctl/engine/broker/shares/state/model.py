"""The stored state of a share partition, as the share coordinator and its clients exchange it."""

from __future__ import annotations

import re
from collections.abc import Sequence
from enum import IntEnum
from functools import lru_cache
from typing import Any, Final, NamedTuple

from logctl.wire.offsets_topic import partition_for
from logctl.wire.primitives import uuid_from_text, uuid_text

UNSET: Final = -1
"""A start offset, leader epoch or count that is not decided yet, or that a write leaves as it is."""

StateRange = tuple[int, int, int, int]
"""First offset, last offset (inclusive), delivery state and delivery count of adjacent records."""


class SharePartitionKey(NamedTuple):
    """A partition as one share group reads it."""

    group_id: str
    topic_id: bytes
    partition: int

    def __str__(self) -> str:
        """The key of FindCoordinator."""
        return f"{self.group_id}:{uuid_text(self.topic_id)}:{self.partition}"

    @classmethod
    def parse(cls, text: str) -> SharePartitionKey:
        """The key that a FindCoordinator request names. Raises ValueError."""
        group_id, topic_id, partition = text.rstrip(":").rsplit(":", 2)
        if not group_id.strip() or not re.fullmatch(r"[+-]?\d+", partition) or not -(2**31) <= int(partition) < 2**31:
            raise ValueError(text)
        return cls(group_id, uuid_from_text(topic_id), int(partition))


@lru_cache(maxsize=65536)
def state_partition(key: SharePartitionKey, partition_count: int) -> int:
    """The partition of `__share_group_state` that holds the state."""
    return partition_for.__wrapped__(str(key), partition_count)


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


class StateApi(IntEnum):
    """The requests of the share coordinator, with their API keys."""

    INITIALIZE = 83
    READ = 84
    WRITE = 85
    DELETE = 86
    SUMMARIZE = 87


class StateRequest(NamedTuple):
    """A request about one share partition. `arguments` are the state epoch and the start offset for INITIALIZE, the
    leader epoch for READ, and a `StateWrite` for WRITE."""

    api: StateApi
    key: SharePartitionKey
    arguments: tuple[Any, ...] = ()
