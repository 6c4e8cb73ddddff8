"""DescribeDamage (20005), version 0: the records that this node has found damaged or missing in its logs.

An API of logctl; Apache Kafka has no such request, and its clients ignore the key. Of each damaged replica: the first
offsets that cannot be read, and what is wrong there. A replica that was set aside and copied again stays listed, as
replaced, until the node stops. Log directories that are slow or full, refuse writes or are closed are listed too. The
response also has the ends of the logs whose partition has no leader, the stray folders, and the stalled disks of
all nodes, because a node with such a disk may be unable to answer. Separate controllers may have no access to the
brokers, so a broker without a vote asks the active controller for their stalls.
"""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import suppress
from typing import TYPE_CHECKING, Final

from logctl import __version__
from logctl.engine.broker.request import PARKED, Answer, Request
from logctl.engine.log.disk import DiskFault
from logctl.engine.log.strays import list_strays
from logctl.wire.messages.api_versions import ApiVersionsRequest, ApiVersionsResponse
from logctl.wire.messages.describe_damage import (
    DamagedPartition,
    DescribeDamageRequest,
    DescribeDamageResponse,
    FaultyLogDir,
    SlowLogDir,
    StalledLogDir,
    StrayFolder,
)

if TYPE_CHECKING:
    from logctl.engine.broker.broker import Broker
    from logctl.engine.broker.partitions.log_dirs import LogDir

API_KEY = 20005
VERSIONS = (0, 0)

_LANE: Final = "damage"
_TIMEOUT_MS: Final = 1000
_FULL: Final = "Delete or trim a topic, shorten its retention, remove other programs' files, or enlarge the volume"
_FULL_AND_CLOSED: Final = (
    "Enlarge the volume, or remove other programs' files, *-stray folders whose partition was copied again, or the "
    "folder of a partition that has another replica in sync; retention frees no space in an offline directory"
)


def _fault_of(broker: Broker, directory: LogDir) -> FaultyLogDir | None:
    fault = directory.obstacle or directory.fault
    if directory.is_full and directory in broker.replicas.directories and (fault is None or fault.is_full):
        return FaultyLogDir(directory.path, False, directory.space.shortage, _FULL, is_full=True)
    if fault is None:
        return None
    hint = _FULL_AND_CLOSED if directory.failed and fault.is_full else fault.hint
    return FaultyLogDir(directory.path, directory.failed, fault.message, hint)


def _is_compact_only(broker: Broker, topic: str) -> bool:
    config = broker.replicas.config_of(topic)
    return config.compacts and not config.deletes


def handle(broker: Broker, request: Request[DescribeDamageRequest], now_ms: int) -> Answer:
    response, metadata = _describe(broker, now_ms), broker.metadata
    leader_id, registered = metadata.leader_id, broker.image.brokers.get(broker.node_id)
    if metadata.raft.is_voter or leader_id < 0 or registered is None or registered.fenced:
        return response

    def on_versions(versions: ApiVersionsResponse | None) -> None:
        if versions is not None and any(offered.api_key == API_KEY for offered in versions.api_keys):
            broker.send_to_node(leader_id, _LANE, request.body, on_damage, _TIMEOUT_MS)
        else:
            on_damage(None)

    def on_damage(of_controller: DescribeDamageResponse | None) -> None:
        if of_controller is not None:
            response.stalls += [stall for stall in of_controller.stalls if stall.node_id not in broker.image.brokers]
        broker.reply(request, response)

    broker.send_to_node(leader_id, _LANE, ApiVersionsRequest("logctl", __version__), on_versions, _TIMEOUT_MS)
    return PARKED


def _describe(broker: Broker, now_ms: int) -> DescribeDamageResponse:
    partitions = [
        DamagedPartition(topic.name, *one[1:], is_compact_only=_is_compact_only(broker, topic.name))
        for one in broker.replicas.damages.reports()
        if (topic := broker.image.topic_by_id(one.topic_id)) is not None
    ]
    log_dirs = [fault for directory in broker.directory_watch.directories if (fault := _fault_of(broker, directory))]
    return DescribeDamageResponse(
        partitions=partitions,
        log_dirs=log_dirs,
        leaderless_logs=broker.log_ends.leaderless_logs(),
        strays=[] if broker.stall_watch.stalled else list(_strays(broker)),
        stalls=list(_stalls(broker, now_ms)),
        slow_log_dirs=[SlowLogDir(*slow) for slow in broker.slow_disks.flush_ms.items()],
    )


def _stalls(broker: Broker, now_ms: int) -> Iterator[StalledLogDir]:
    yield from (StalledLogDir(broker.node_id, path) for path in broker.stall_watch.stalled)
    for report in broker.stall_reports.current(now_ms):
        if report.node_id != broker.node_id:
            yield from (StalledLogDir(report.node_id, path, report.is_on_probation) for path in report.log_dirs)


def _strays(broker: Broker) -> Iterator[StrayFolder]:
    for directory in broker.directory_watch.directories:
        with suppress(DiskFault):  # the directory is listed with its fault
            for path, truncation in list_strays(directory.disk, directory.path):
                yield StrayFolder(path, *truncation) if truncation else StrayFolder(path)
