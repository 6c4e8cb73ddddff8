"""Sends the batches of a copy, and halves a refused batch until the refused record is found."""

from __future__ import annotations

from collections.abc import Callable
from typing import Final

from logctl.admin.copying.chunks import CopyChunk, RefusedRecord
from logctl.admin.copying.intent import AnnouncedLane, SentSpans, SourceSpan
from logctl.admin.copying.pace import CopyPace
from logctl.client.consuming.read_errors import partition_text
from logctl.client.deadline import Deadline
from logctl.client.positions import TopicPartition, list_offsets
from logctl.client.producing.batch_sender import RECORD_REFUSALS, BatchAppended, BatchRefused, Lane
from logctl.client.producing.batches import OutgoingBatch
from logctl.client.producing.batches_rewriter import halves
from logctl.client.producing.exact_writer import CONFLICTS, ExactLane, ExactWriter
from logctl.client.routing import Cluster, refusal
from logctl.common.errors import LogctlError
from logctl.wire.primitives import ZERO_UUID
from logctl.wire.special_timestamps import LATEST

_ROUND_BATCHES: Final = 200
"""The intent for so many batches fits into one commit's metadata."""
_ROUND_WINDOWS: Final = 4
_SMALLEST_ROUND_BYTES: Final = 256 << 10
_LARGEST_ROUND_BYTES: Final = 14 << 20


class CopyWriter(ExactWriter[OutgoingBatch]):
    """Works in rounds: `write` queues chunks, and `announce` makes them the round that is sent after the next `lease`.
    `renew` commits the intent of the round again.

    `count`: the acknowledged records, and `sent` their batches. By source partition, `dropped` has the first offset
    that a refusal has kept from its target. `overtaken`: the refusal of a first batch, because a stopped run has
    written behind the offset in `ends`."""

    def __init__(
        self,
        cluster: Cluster,
        producer: tuple[int, int],
        deadline: Deadline,
        renew: Callable[[], None],
    ) -> None:
        super().__init__(cluster, deadline.timeout_s)
        self.producer = producer
        self.sent = SentSpans()
        self.ends: dict[TopicPartition, int] = {}
        self.overtaken: LogctlError | None = None
        self.count = 0
        self.pace = CopyPace()
        self.dropped: dict[int, int] = {}
        self.refused: list[RefusedRecord] = []
        self._deadline, self._renew = deadline, renew
        self._topic_ids = dict(cluster.topic_ids)
        self._lanes: dict[TopicPartition, ExactLane[OutgoingBatch]] = {}
        self._sources: dict[OutgoingBatch, int] = {}
        """The source partition of each announced batch."""
        self._next: list[tuple[TopicPartition, OutgoingBatch, int]] = []
        self._next_bytes = self._room_bytes = 0

    @property
    def is_round_full(self) -> bool:
        most_bytes = min(_LARGEST_ROUND_BYTES, max(_SMALLEST_ROUND_BYTES, _ROUND_WINDOWS * self.pace.window_bytes))
        return len(self._next) >= _ROUND_BATCHES or self._next_bytes >= most_bytes

    @property
    def is_stopped(self) -> bool:
        return bool(self.refused or self.overtaken)

    def discard_next(self) -> None:
        self._next, self._next_bytes = [], 0

    def write(self, chunk: CopyChunk) -> None:
        """Keep the chunk's batches for the next round, and go on sending the present round."""
        self._next += [(place, batch, chunk.partition) for place, batch in chunk.batches]
        self._next_bytes += sum(batch.size_bytes for _, batch in chunk.batches)
        self._work_until(lambda: True)

    def flush(self) -> None:
        """Wait until each announced batch is acknowledged or dropped."""
        self._work_until(lambda: not self._sources)

    def announce(self) -> None:
        """Begin the next round. Call `flush` first."""
        if new := {place for place, _, _ in self._next} - self._lanes.keys():
            self._deadline.renew()
            for place, end in list_offsets(self._cluster, dict.fromkeys(new, LATEST), False, self._deadline).items():
                lane = self._lanes[place] = ExactLane(place, self._topic_ids.get(place[0], ZERO_UUID))
                lane.identity, lane.offset = self.producer, self.ends.get(place, end)
        for place, batch, source in self._next:
            self.enqueue(self._lanes[place], batch)
            self._lanes[place].announced += 1
            self._sources[batch] = source
        self.discard_next()

    def announced(self) -> list[AnnouncedLane]:
        return [
            AnnouncedLane(place, lane.sequence, lane.offset, [self._span(batch) for batch in lane.queue])
            for place, lane in self._lanes.items()
            if lane.queue
        ]

    def _span(self, batch: OutgoingBatch) -> SourceSpan:
        return SourceSpan(self._sources[batch], batch.first_offset, batch.next_offset, batch.count)

    def _work_until(self, is_done: Callable[[], bool]) -> None:
        for result in self.results_until(is_done, Deadline(self._deadline.timeout_s), self._renew):
            if isinstance(result, BatchRefused):
                self._on_refused(result)
            else:
                self._on_appended(result)

    def _on_appended(self, appended: BatchAppended[OutgoingBatch]) -> None:
        self.sent.append((appended.lane.partition, self._span(appended.batch)))
        del self._sources[appended.batch]
        self.count += appended.batch.count
        self.pace.acknowledge(appended.batch.size_bytes)

    def _on_refused(self, refused: BatchRefused[OutgoingBatch]) -> None:
        lane, batch = refused.lane, refused.lane.queue[0]
        error = refusal(partition_text(lane.partition), refused.code, refused.message, name=lane.partition[0])
        if refused.code in CONFLICTS:
            error.hint = "another run may have taken over the copy; otherwise repeat the command"
        if refused.code in CONFLICTS and lane.partition in self.ends and not (lane.sequence or lane.in_doubt):
            self.overtaken = error
            del self._lanes[lane.partition]
        elif refused.code not in RECORD_REFUSALS or lane.in_doubt:
            raise error
        elif batch.count > 1:
            self._sources |= dict.fromkeys(parts := halves(batch), self._sources.pop(batch))
            self.replace_first(lane, parts)
            self.end_lease()  # the intent must name the new batches
            return
        else:
            self.refused.append(RefusedRecord(self._sources[batch], batch.first_offset, error))
        for unsent in lane.queue:
            source = self._sources.pop(unsent)
            self.dropped[source] = min(self.dropped.get(source, unsent.first_offset), unsent.first_offset)
        self.drop(lane)

    def _choose(self) -> dict[int, list[Lane[OutgoingBatch]]]:
        self._room_bytes = self.pace.window_bytes - sum(flight.size_bytes for flight in self._flights)
        return super()._choose()

    def _admits(self, batch: OutgoingBatch) -> bool:
        has_room, self._room_bytes = self._room_bytes > 0, self._room_bytes - batch.size_bytes
        return has_room
