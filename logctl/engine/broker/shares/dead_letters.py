"""`broker.dead_letters`: writes rejected and exhausted records of share groups to dead-letter topics (KIP-1191)."""

from __future__ import annotations

from collections.abc import Callable
from enum import Enum
from typing import TYPE_CHECKING

from logctl.engine.broker.shares.state.model import SharePartitionKey

if TYPE_CHECKING:
    from logctl.engine.broker.broker import Broker


class DeadLetterCause(Enum):
    """Why a record is archived. The value is Apache's text for the header `__dlq.errors.message`."""

    REJECTED = "Offset rejected by client."
    DELIVERY_LIMIT = "Offset delivery count exceeded the threshold."


class DeadLetterWriter:
    """The leader stores the state "archiving", calls `write`, and archives the records when `done` is called."""

    def __init__(self, broker: Broker) -> None:
        self._broker = broker

    def is_enabled(self, group_id: str) -> bool:
        """Whether share.version is at least 2 and the group names a dead-letter topic."""
        return False

    def write(
        self,
        key: SharePartitionKey,
        first_offset: int,
        last_offset: int,
        delivery_count: int,
        cause: DeadLetterCause,
        done: Callable[[], None],
    ) -> None:
        """Write a dead letter for each offset of the range. `done` is called exactly once and never before this method
        returns: when the letters are stored, or when the write has failed for good, which is logged and counted."""
        raise NotImplementedError
