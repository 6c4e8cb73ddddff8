"""Reads the metadata log of a running cluster: from a logctl broker, or from any KRaft cluster's active controller.

A controller is asked with the replica id -1, so that it does not count the reader as an observer (KIP-595, KIP-630).
"""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import suppress
from typing import TYPE_CHECKING, Final, Protocol

from logctl.client.admin.configs import broker_settings
from logctl.client.admin.quorum import TOPIC, describe_quorum
from logctl.client.connection.client import Client, parse_addresses
from logctl.client.connection.link import Address
from logctl.client.deadline import Deadline
from logctl.client.routing import Cluster, refusal
from logctl.common.errors import OperationFailed
from logctl.wire import errors
from logctl.wire.primitives import Buffer
from logctl.wire.records import read_header

if TYPE_CHECKING:
    from logctl.wire.messages.describe_metadata_log import DescribeMetadataLogResponse
    from logctl.wire.messages.fetch import PartitionData

_TOPIC_ID: Final = bytes(15) + b"\x01"
_PIECE_BYTES: Final = 4 << 20
_MOVED: Final = frozenset(
    (
        errors.NOT_LEADER_OR_FOLLOWER,
        errors.FENCED_LEADER_EPOCH,
        errors.UNKNOWN_LEADER_EPOCH,
        errors.OFFSET_OUT_OF_RANGE,
        errors.SNAPSHOT_NOT_FOUND,
    )
)


class LogMoved(OperationFailed):
    """The controller has changed or the log was trimmed during the read; a new reader can continue."""

    def __init__(self) -> None:
        super().__init__("the controller changed or the log was trimmed during the read", "repeat the command")


class LogReader(Protocol):
    """One copy of the metadata log. Unless `start_offset` is 0, a snapshot stands for the earlier
    records. `place`: where the copy is, for a sentence. Its methods raise LogctlError."""

    place: str
    start_offset: int
    end_offset: int

    def snapshot(self) -> tuple[int, bytes]:
        """Return the end offset and the batches of the oldest snapshot that can be read."""

    def read(self, offset: int) -> Buffer:
        """Return the batch that has this offset and some later batches, of which the last may be cut off."""


def _check(code: int) -> None:
    if code in _MOVED:
        raise LogMoved
    if code:
        raise refusal("cannot read the metadata log", code)


class BrokerLog:
    """The copy of a logctl broker, which comes without secrets."""

    def __init__(self, cluster: Cluster, deadline: Deadline) -> None:
        self._client, self._deadline = cluster.client, deadline
        self._address = cluster.entrance(deadline)
        self.place = f"the broker at {self._address}"
        bounds = self._ask(-1)
        self.start_offset, self.end_offset = bounds.start_offset, bounds.end_offset

    def _ask(self, offset: int, position: int = -1) -> DescribeMetadataLogResponse:
        from logctl.wire.messages.describe_metadata_log import DescribeMetadataLogRequest

        response = self._client.ask(self._address, DescribeMetadataLogRequest(offset, position), self._deadline)
        _check(response.error_code)
        return response

    def snapshot(self) -> tuple[int, bytes]:
        pieces, position = [], 0
        while position >= 0:
            response = self._ask(self.start_offset, position)
            pieces.append(response.batches)
            position = response.next_position
        return self.start_offset, b"".join(pieces)

    def read(self, offset: int) -> Buffer:
        return self._ask(offset).batches


class ControllerLog:
    """The copy of the active controller. `client`: one that the controller listener admits."""

    def __init__(self, cluster: Cluster, client: Client, deadline: Deadline, connect_s: float) -> None:
        quorum = describe_quorum(cluster, deadline)
        client.checks_cluster = False
        self._client, self._deadline, self._cluster_id = client, deadline, cluster.cluster_id
        self._epoch, self.end_offset = quorum.leader_epoch, quorum.high_watermark
        listeners = quorum.addresses.get(quorum.leader_id or 0) or _static_address(cluster, quorum.leader_id, deadline)
        self._address: Address = parse_addresses(listeners)[0]
        self.place = f"controller {quorum.leader_id} at {self._address}"
        client.entrance(deadline.at_most(connect_s), [self._address])
        self.start_offset = self._fetch(self.end_offset, self._epoch, 1).log_start_offset

    def _fetch(self, offset: int, last_epoch: int, max_bytes: int) -> PartitionData:
        from logctl.wire.messages.fetch import FetchPartition, FetchRequest, FetchTopic

        partition = FetchPartition(
            current_leader_epoch=self._epoch,
            fetch_offset=offset,
            last_fetched_epoch=last_epoch,
            partition_max_bytes=max_bytes,
        )
        topic = FetchTopic(topic=TOPIC, topic_id=_TOPIC_ID, partitions=[partition])
        request = FetchRequest(cluster_id=self._cluster_id, max_bytes=max_bytes, topics=[topic])
        response = self._client.ask(self._address, request, self._deadline)
        _check(response.error_code or response.responses[0].partitions[0].error_code)
        return response.responses[0].partitions[0]

    def _snapshot_epoch(self) -> int:
        """Return the epoch of the oldest snapshot. Fetch names only the newest, but accepts no other epoch at the log's
        start. FetchSnapshot with a wrong epoch would make Apache Kafka log an exception."""
        following = self._fetch(min(self.start_offset + 1, self.end_offset), self._epoch, 1).records
        for epoch in range(read_header(following).leader_epoch if following else self._epoch, -1, -1):
            answer = self._fetch(self.start_offset, epoch, 1)
            if answer.snapshot_id.end_offset < 0 and answer.diverging_epoch.epoch < 0:
                return epoch
        raise LogMoved

    def snapshot(self) -> tuple[int, bytes]:
        """The controller gives no way to test whether a snapshot ends at the log's start, other than to ask for it."""
        with suppress(OperationFailed):
            return self.start_offset, b"".join(self._snapshot_pieces(self.start_offset, self._snapshot_epoch()))
        newest = self._fetch(0, 0, 1).snapshot_id
        if not self.start_offset <= newest.end_offset <= self.end_offset:
            raise LogMoved
        return newest.end_offset, b"".join(self._snapshot_pieces(newest.end_offset, newest.epoch))

    def _snapshot_pieces(self, end_offset: int, epoch: int) -> Iterator[Buffer]:
        from logctl.wire.messages import fetch_snapshot as api

        wanted = api.FetchSnapshotRequestPartitionSnapshot(current_leader_epoch=self._epoch)
        wanted.snapshot_id = api.SnapshotId(end_offset=end_offset, epoch=epoch)
        topic = api.FetchSnapshotRequestTopicSnapshot(name=TOPIC, partitions=[wanted])
        request = api.FetchSnapshotRequest(cluster_id=self._cluster_id, max_bytes=_PIECE_BYTES, topics=[topic])
        while True:
            response = self._client.ask(self._address, request, self._deadline)
            _check(response.error_code or response.topics[0].partitions[0].error_code)
            piece = response.topics[0].partitions[0]
            yield (data := piece.unaligned_records or b"")
            wanted.position += len(data)
            if wanted.position >= piece.size or not data:
                return

    def read(self, offset: int) -> Buffer:
        # Offset 0 is answered with the newest snapshot. Its batch has only records of the quorum.
        epoch = self._snapshot_epoch() if 0 < offset == self.start_offset else self._epoch
        return self._fetch(max(offset, 1), epoch, _PIECE_BYTES).records or b""


def _static_address(cluster: Cluster, node: int | None, deadline: Deadline) -> str:
    """Return a controller's address from controller.quorum.voters: DescribeQuorum has none before Apache Kafka 3.9."""
    for settings in broker_settings(cluster, deadline, ["controller.quorum.voters"]).values():
        for voter in (voter.strip() for setting in settings for voter in (setting.value or "").split(",")):
            if voter.startswith(f"{node}@"):
                return voter.partition("@")[2]
    raise OperationFailed(f"the cluster does not report the address of controller {node}")
