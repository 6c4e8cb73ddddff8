"""`broker.share_state`: the state of share partitions, on whichever node their share coordinator is."""

from __future__ import annotations

from collections.abc import Callable
from typing import TYPE_CHECKING

from logctl.engine.broker.shares.state.model import SharePartitionKey, StateAnswer, StateWrite

if TYPE_CHECKING:
    from logctl.engine.broker.broker import Broker

OnAnswer = Callable[[StateAnswer], None]


class ShareStateClient:
    """Each method calls `done` exactly once, never before the method returns, and after the change is durable.

    The requests for one share partition take effect, and are answered, in the order of the calls. The client creates
    `__share_group_state`, and repeats a request while the coordinator is missing, loading or moving. When the deadline
    has passed, the answer is COORDINATOR_NOT_AVAILABLE, and the change may or may not have been stored.
    """

    def __init__(self, broker: Broker) -> None:
        self._broker = broker

    def initialize(self, key: SharePartitionKey, state_epoch: int, start_offset: int, done: OnAnswer) -> None:
        """Create or reset the state. With the start offset UNSET, the leader decides where the group begins.
        Errors: FENCED_STATE_EPOCH, UNKNOWN_TOPIC_OR_PARTITION."""
        raise NotImplementedError

    def read(self, key: SharePartitionKey, leader_epoch: int, done: OnAnswer) -> None:
        """Read the state as the partition's leader, and fence earlier leaders.
        Errors: FENCED_LEADER_EPOCH, UNKNOWN_TOPIC_OR_PARTITION, INVALID_REQUEST (the state is not initialized)."""
        raise NotImplementedError

    def write(self, key: SharePartitionKey, change: StateWrite, done: OnAnswer) -> None:
        """Store a change. Errors: those of `read`, and FENCED_STATE_EPOCH (the state was reset since the read)."""
        raise NotImplementedError

    def delete(self, key: SharePartitionKey, done: OnAnswer) -> None:
        """Delete the state, if there is any. Error: UNKNOWN_TOPIC_OR_PARTITION."""
        raise NotImplementedError

    def summarize(self, key: SharePartitionKey, done: OnAnswer) -> None:
        """Read the state without its ranges; the start offset is UNSET where there is no state.
        Error: UNKNOWN_TOPIC_OR_PARTITION."""
        raise NotImplementedError
