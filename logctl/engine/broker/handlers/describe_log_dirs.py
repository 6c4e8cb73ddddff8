"""DescribeLogDirs (35), versions 1 to 5: the log directories of this node, with the replicas in them and their sizes.

Version 3 adds an error for the whole, version 4 size and free space of the volume (KIP-827), version 5 directories that
get no new partitions (KIP-1066). A size is that of the segments, without indexes. A copy on its way into a directory
(AlterReplicaLogDirs) is listed there as future, with the records it still lacks. A directory that failed answers
KAFKA_STORAGE_ERROR and lists nothing. Without permission to describe the cluster the answer is empty.
"""

from __future__ import annotations

from collections.abc import Iterator
from typing import TYPE_CHECKING, NamedTuple

from logctl.engine.broker.partitions.log_dirs import LogDir
from logctl.engine.broker.portions import FILE_READ_US, LOOKUP_US, Work, in_portions
from logctl.engine.broker.request import Answer, Request
from logctl.engine.log.disk import DiskFault
from logctl.wire import errors
from logctl.wire.errors import WireError
from logctl.wire.messages.describe_log_dirs import (
    DescribeLogDirsPartition,
    DescribeLogDirsRequest,
    DescribeLogDirsResponse,
    DescribeLogDirsResult,
    DescribeLogDirsTopic,
)

if TYPE_CHECKING:
    from logctl.engine.broker.broker import Broker
    from logctl.engine.broker.partitions.replica import Replica

API_KEY = 35
VERSIONS = (1, 5)

Wanted = set[tuple[str, int]]


class _Held(NamedTuple):
    """A log, or a copy in the making, in one directory."""

    directory: LogDir
    topic: str
    described: DescribeLogDirsPartition


def handle(broker: Broker, request: Request[DescribeLogDirsRequest], now_ms: int) -> Answer:
    return in_portions(broker, request, _describe(broker, request), now_ms)


def _describe(broker: Broker, request: Request[DescribeLogDirsRequest]) -> Work:
    """Read the sizes of closed logs from the disk, then list all replicas in one tick, so that no move is half seen."""
    asked = request.body.topics
    wanted = None if asked is None else {(topic.topic, number) for topic in asked for number in topic.partitions}
    closed_sizes = {}
    for replica in [one for one in broker.replicas if not one.awake and _is_wanted(one, wanted)]:
        yield FILE_READ_US
        if not replica.removed:
            closed_sizes[replica] = _size_bytes(broker, replica)
    yield LOOKUP_US * len(broker.replicas if wanted is None else wanted)
    held: dict[LogDir, dict[str, list[DescribeLogDirsPartition]]] = {}
    for one in _held(broker, wanted, closed_sizes):
        held.setdefault(one.directory, {}).setdefault(one.topic, []).append(one.described)
    return DescribeLogDirsResponse(
        results=[_result(directory, held.get(directory, {})) for directory in broker.replicas.directories]
    )


def refused(request: Request[DescribeLogDirsRequest], error: WireError) -> DescribeLogDirsResponse:
    return DescribeLogDirsResponse(error_code=error.code)


def _is_wanted(replica: Replica, wanted: Wanted | None) -> bool:
    return wanted is None or (replica.topic, replica.partition) in wanted


def _held(broker: Broker, wanted: Wanted | None, closed_sizes: dict[Replica, int]) -> Iterator[_Held]:
    for replica in (replica for replica in broker.replicas if _is_wanted(replica, wanted)):
        size = closed_sizes[replica] if replica in closed_sizes else _size_bytes(broker, replica)
        described = DescribeLogDirsPartition(replica.partition, size, 0, False)
        yield _Held(broker.replicas.log_dir_of(replica), replica.topic, described)
    for move in (move for move in broker.replicas.moves.all() if _is_wanted(move.replica, wanted)):
        described = DescribeLogDirsPartition(move.replica.partition, move.log.size_bytes, move.lag, True)
        yield _Held(move.target, move.replica.topic, described)


def _size_bytes(broker: Broker, replica: Replica) -> int:
    """Not worth a refusal: a directory that cannot be read lists nothing once it has failed."""
    try:
        return broker.replicas.size_bytes(replica)
    except DiskFault:
        return 0


def _result(directory: LogDir, topics: dict[str, list[DescribeLogDirsPartition]]) -> DescribeLogDirsResult:
    result = DescribeLogDirsResult(log_dir=directory.path, is_cordoned=directory.cordoned)
    if directory.failed:
        result.error_code = errors.KAFKA_STORAGE_ERROR
        return result
    result.topics = [DescribeLogDirsTopic(name, partitions) for name, partitions in topics.items()]
    try:
        result.total_bytes, result.usable_bytes = directory.disk.space(directory.path)
    except DiskFault:
        result.total_bytes = result.usable_bytes = -1
    return result
