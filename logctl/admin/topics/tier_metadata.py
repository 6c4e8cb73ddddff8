"""Reads `__remote_log_metadata` as a client."""

from __future__ import annotations

from collections.abc import Callable

from logctl.admin.listings.wording import counted
from logctl.client.consuming.batch_reader import Batches, BatchReader
from logctl.client.consuming.consumer import ConsumeOptions
from logctl.client.consuming.span_reader import PartitionUnreadable
from logctl.client.deadline import Deadline
from logctl.client.positions import TopicPartition
from logctl.client.routing import Cluster, refusal
from logctl.common.advice import Command
from logctl.common.errors import Declined, OperationFailed
from logctl.tier.catalogue import SegmentCatalogue
from logctl.tier.events import decode_event, stored_values
from logctl.tier.names import METADATA_TOPIC
from logctl.wire import errors
from logctl.wire.primitives import MalformedMessage


class MetadataFollower:
    """Follows the metadata topic, and keeps a catalogue of the remote segments. `changed`: the ids of the segments with
    an event since the first `catch_up`."""

    def __init__(self, cluster: Cluster, deadline: Deadline, timeout_s: float, show: Callable[[str], None]) -> None:
        self.catalogue = SegmentCatalogue()
        self.changed: set[bytes] = set()
        self._cluster, self._deadline, self._timeout_s = cluster, deadline, timeout_s
        self._show = show
        self._offsets: dict[TopicPartition, int] = {}
        self._has_read = False
        self._events = 0

    def catch_up(self) -> None:
        """Apply all events that were committed before this call."""
        cluster, deadline = self._cluster, self._deadline
        deadline.renew()
        [topic] = cluster.refresh(deadline, (METADATA_TOPIC,)).topics
        if topic.error_code not in (errors.NONE, errors.UNKNOWN_TOPIC_OR_PARTITION):
            raise refusal(f"topic {METADATA_TOPIC}", topic.error_code)
        if not topic.error_code:
            reader = BatchReader(cluster, [METADATA_TOPIC], ConsumeOptions(timeout_s=self._timeout_s))
            reader.take(reader.partitions(deadline), self._offsets, deadline)
            for event in reader.batches():
                if isinstance(event, PartitionUnreadable):
                    raise event.error
                if isinstance(event, Batches):
                    self._apply(event)
                    self._show(f"read {self._events:,} records of {METADATA_TOPIC}")
        self._has_read = True
        deadline.renew()

    def _apply(self, read: Batches) -> None:
        place = read.place
        try:
            for offset, _, value in stored_values(b"".join(read.batches), self._offsets.get(place, 0)):
                if value is not None and (event := decode_event(value)) is not None:
                    self.catalogue.apply(event)
                    self._events += 1
                    if self._has_read:
                        self.changed.add(event[1])
                self._offsets[place] = offset + 1
        except (errors.WireError, MalformedMessage) as error:
            offset = self._offsets.get(place, 0)
            raise OperationFailed(
                f"partition {place[1]} of {METADATA_TOPIC} cannot be read from offset {offset}: {error}",
                f"inspect the unreadable remote log metadata with {Command(t'record consume {METADATA_TOPIC}')}",
            ) from None


def deletion_refusal(cluster: Cluster, deadline: Deadline) -> Declined | None:
    """Return the refusal to delete the metadata topic, or None if the topic lists no segment that may have objects in
    the store."""
    follower = MetadataFollower(cluster, deadline, deadline.left_s, lambda progress: None)
    follower.catch_up()
    count = sum(len(known.copying) + len(known.finished) + len(known.deleting) for known in follower.catalogue.values())
    if not count:
        return None
    return Declined(
        f"topic {METADATA_TOPIC} still lists {counted(count, 'remote segment')}; without the topic, "
        "brokers could neither read nor delete these segments in remote storage",
        f"delete the tiered topics or run {Command('tier disable --delete')}, and wait until the brokers have deleted "
        f"the remote segments; {Command('tier status')} shows failed deletions",
    )
