"""What the runtime needs of a coordinator: a description of its topic, and a state machine for each partition."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any, NamedTuple, Protocol

if TYPE_CHECKING:
    from logctl.engine.broker.coordinators.result import CoordinatorResult, RecordToAppend
    from logctl.wire.records import NewRecord


class CoordinatorTopic(NamedTuple):
    """`content`: the plural noun for the node's log, such as "groups". `codec`: the id of the batches' compression.
    `response_timeout_ms`: how long a response waits for its records to be durable."""

    name: str
    content: str
    default_partitions: int
    response_timeout_ms: int
    codec: int = 0


class CoordinatorShard(Protocol):
    """The state of one partition. A shard that replays the partition's log must equal the shard that wrote the log."""

    def count(self) -> int:
        """The number of groups or transactional ids."""

    def encode(self, entry: RecordToAppend, timestamp: int) -> NewRecord:
        """The entry as a record of the topic."""

    def replay_record(self, key: Any, value: Any, wall_ms: int, producer_id: int = -1, offset: int = -1) -> None:
        """Apply a record of the log. `producer_id` is that of a transactional batch. Raises MalformedMessage."""

    def replay_marker(self, producer_id: int, commit: bool) -> None:
        """Apply the end of a transaction that may have written to this partition."""

    def loaded(self, result: CoordinatorResult) -> None:
        """The whole log is replayed."""

    def unload(self, result: CoordinatorResult) -> None:
        """The shard is not used any more: respond to the requests that it keeps."""
