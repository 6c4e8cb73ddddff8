"""Reading whole batches as leaders hand them out, damaged ones too: what verification looks at.

Where a consumer would stop, this goes on: behind a batch that is damaged, at the next offset that makes sense. A
partition that cannot be read on is given up with a reason, and the others are read to their end.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from typing import TYPE_CHECKING, NamedTuple

from logctl.client.consuming.consumer import ConsumeOptions, Consumer
from logctl.client.consuming.fetch_session import FetchCursor
from logctl.client.consuming.span_reader import Notice, PartitionUnreadable, Portion, PositionMoved, WalkedBatch
from logctl.client.positions import TopicPartition
from logctl.client.routing import Cluster
from logctl.common.errors import OperationFailed
from logctl.wire.checksum import crc32c
from logctl.wire.errors import WireError
from logctl.wire.records import CRC_START, HEADER_BYTES, MAGIC, iter_batches, read_header

if TYPE_CHECKING:
    from logctl.wire.messages.fetch import PartitionData


class Batches(NamedTuple):
    """Batches of one partition in the order in which they lie there, unchecked."""

    place: TopicPartition
    batches: list[memoryview]


class BatchReader(Consumer):
    """Reads partitions batch by batch, from and to the positions that the options name; filters do not apply."""

    def __init__(self, cluster: Cluster, topics: Sequence[str], options: ConsumeOptions) -> None:
        super().__init__(cluster, topics, options)
        self._skips_unreadable = True

    def starts(self) -> dict[TopicPartition, tuple[int, int | None]]:
        """Where reading is, and where it stops, by partition."""
        return {partition: (cursor.offset, cursor.stop) for partition, cursor in self._cursors.items()}

    def batches(self) -> Iterator[Batches | PositionMoved | PartitionUnreadable | Notice]:
        """Yields everything from start to stop. Raises Unreachable or OperationFailed when errors last longer than the
        timeout."""
        for event in self.events():
            yield Batches(event.partition, event.batches) if isinstance(event, Portion) else event

    def _walk(self, cursor: FetchCursor, answer: PartitionData) -> tuple[list[memoryview], list[WalkedBatch]]:
        """Returns all batches of an answer; the cursor ends up behind them."""
        kept: list[memoryview] = []
        before = cursor.offset
        try:
            for batch in iter_batches(answer.records or b""):
                kept.append(batch)
                cursor.offset = max(cursor.offset, _behind(batch, cursor.stop))
        except WireError as error:
            if not kept:
                raise OperationFailed(f"the broker's fetch response has no readable record batch: {error}") from error
        if kept and cursor.offset == before:
            cursor.offset += 1
        return kept, []


def _behind(batch: memoryview, stop: int | None) -> int:
    """The offset after a batch. The values of a damaged header are used only if they are consistent."""
    base = int.from_bytes(batch[:8], "big", signed=True)
    if len(batch) < HEADER_BYTES or batch[16] != MAGIC:
        behind = base + 1
    else:
        header = read_header(batch)
        sound = crc32c(batch[CRC_START:]) == header.crc or header.count == header.last_offset_delta + 1
        behind = header.last_offset + 1 if sound and header.last_offset_delta >= 0 else base + 1
    return behind if stop is None else min(behind, stop)
