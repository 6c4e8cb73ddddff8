"""Finds source partitions that have other records than the mirror read there, as after a restore from a backup.

The batch before a position must have the checksum that the position stores. A batch that retention or compaction has
removed or changed proves nothing, and neither does a partition that cannot be read now.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from typing import Final

from logctl.client.connection.link import Link
from logctl.client.consuming.fetch_session import FetchCursor, FetchOptions, fetch_once
from logctl.client.consuming.message_sets import is_message
from logctl.client.deadline import Deadline
from logctl.client.positions import TopicPartition
from logctl.client.routing import Cluster
from logctl.services.mirror.model.progress import CopyPosition
from logctl.wire.primitives import ZERO_UUID
from logctl.wire.records import HEADER_BYTES, BatchHeader, is_other_batch, read_header

_RESPONSE_BYTES: Final = 4 << 20
_FIRST_PARTITION_BYTES: Final = 32 << 10
_PARTITION_BYTES: Final = 1100 << 10
"""For the partitions whose batch did not fit into the first response."""


class SourceHistory:
    """A restore restarts the broker, so a partition that has passed is not fetched again on the same connection."""

    def __init__(self, source: Cluster) -> None:
        self._source = source
        self._passed: dict[TopicPartition, Link] = {}

    def replaced(self, positions: Mapping[TopicPartition, CopyPosition], deadline: Deadline) -> set[TopicPartition]:
        """The cluster's last metadata must have the partitions' topics."""
        source, found = self._source, set()
        comparable = [
            partition
            for partition, position in positions.items()
            if position.source_checksum >= 0 and position.source_offset > 0
            if position.source_topic_id == source.topic_ids.get(partition[0], ZERO_UUID)
        ]
        for node, partitions in source.by_leader(comparable).items():
            if node < 0:
                continue
            link = source.client.connection(source.address(node))
            offsets = {one: positions[one].source_offset - 1 for one in partitions if self._passed.get(one) is not link}
            for partition, header in self._first_headers(offsets, deadline):
                position = positions[partition]
                if is_other_batch(header, position.source_offset, position.source_checksum):
                    found.add(partition)
                else:
                    self._passed[partition] = link
        return found

    def _first_headers(
        self, offsets: Mapping[TopicPartition, int], deadline: Deadline
    ) -> Iterator[tuple[TopicPartition, BatchHeader]]:
        """A broker sends the first partition's batch whatever its size, so each request makes progress."""
        left, max_bytes = dict(offsets), _FIRST_PARTITION_BYTES
        while left:
            count, cursors = len(left), [FetchCursor(partition, offset) for partition, offset in left.items()]
            fetched = fetch_once(self._source, cursors, FetchOptions(_RESPONSE_BYTES, max_bytes), deadline)
            for partition, answer in fetched.answers.items():
                has_header = len(answer.records or b"") >= HEADER_BYTES
                if has_header and not is_message(answer.records):
                    yield partition, read_header(answer.records)
                if has_header or answer.error_code:
                    del left[partition]
            if len(left) == count:
                return
            max_bytes = _PARTITION_BYTES
