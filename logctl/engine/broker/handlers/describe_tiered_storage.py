"""DescribeTieredStorage (20003), version 0: the local and remote parts of this node's tiered logs, and their errors.

An API of logctl; Apache Kafka has no such request, and its clients ignore the key. Of each replica on this node: its
offsets, its local and remote bytes, the closed segments that are not uploaded yet, and the tasks whose last attempt has
failed. An upload without progress counts as failed before its request times out. Remote figures are -1 until the
metadata of remote segments is loaded. Topics that are not tiered, or that the sender may not describe, are left out.
The store's URL and the texts of errors, which name it, need the right to describe the configs of the cluster.
"""

from __future__ import annotations

from collections.abc import Iterable
from itertools import pairwise
from typing import TYPE_CHECKING, Final

from logctl.engine.broker.request import Request
from logctl.engine.log.disk import DiskFault
from logctl.security.acl import AclOperation, AclResource
from logctl.tier.names import URL_SETTING, TierTask
from logctl.wire import errors
from logctl.wire.errors import WireError
from logctl.wire.messages.describe_tiered_storage import (
    DescribeTieredStorageRequest,
    DescribeTieredStorageResponse,
    TieredPartitionState,
    TieredTopicState,
    TierFailure,
)

if TYPE_CHECKING:
    from logctl.engine.broker.broker import Broker
    from logctl.engine.broker.partitions.replica import Replica
    from logctl.engine.broker.tiering.faults import TaskFault
    from logctl.engine.broker.tiering.partition import TieredPartition

API_KEY = 20003
VERSIONS = (0, 0)

_HIDDEN: Final = "A tiered storage error occurred; its details require the DESCRIBE_CONFIGS permission on the cluster"
_NO_PROGRESS_MS: Final = 45_000
_WITH_BACKOFF: Final = (TierTask.UPLOAD, TierTask.LOCAL_RETENTION, TierTask.FOLLOWER, TierTask.DELETION)


def handle(
    broker: Broker, request: Request[DescribeTieredStorageRequest], now_ms: int
) -> DescribeTieredStorageResponse:
    wanted = None if request.body.topics is None else set(request.body.topics)
    found: dict[str, list[TieredPartitionState]] = {}
    for replica in broker.replicas:
        is_wanted = wanted is None or replica.topic in wanted
        is_tiered = is_wanted and broker.replicas.config_of(replica.topic).remote_storage_enable
        if is_tiered and broker.shows(request, AclResource.TOPIC, replica.topic):
            found.setdefault(replica.topic, []).append(_described(broker, replica))
    response = _of_broker(broker, has_tiered_topics=bool(found))
    response.topics = [TieredTopicState(name, partitions) for name, partitions in found.items()]
    _to_wall_times(broker, response)
    if not broker.authorization.may_on_cluster(request, AclOperation.DESCRIBE_CONFIGS):
        response.url = None
        for failure in response.failures + [one for states in found.values() for at in states for one in at.failures]:
            failure.message, failure.hint = _HIDDEN, ""
    return response


def _to_wall_times(broker: Broker, response: DescribeTieredStorageResponse) -> None:
    """Convert the monotonic times in the response; -1 means none."""
    states = [state for topic in response.topics for state in topic.partitions]
    for state in states:
        if state.waiting_since_ms >= 0:
            state.waiting_since_ms = broker.wall.at(state.waiting_since_ms)
    for failure in response.failures + [failure for state in states for failure in state.failures]:
        if failure.since_ms >= 0:
            failure.since_ms = broker.wall.at(failure.since_ms)


def _of_broker(broker: Broker, *, has_tiered_topics: bool) -> DescribeTieredStorageResponse:
    tier = broker.tier
    if tier is None:
        message = f"Broker {broker.node_id} has tiered topics, but no remote storage"
        failure = TierFailure(TierTask.SETTINGS, message, f"Set {URL_SETTING} on the broker, and restart it", -1)
        return DescribeTieredStorageResponse(failures=[failure] if has_tiered_topics else [])
    faults = [
        (TierTask.METADATA, tier.metadata_fault),
        (TierTask.METADATA, tier.publishing_fault),
        (TierTask.DELETION, tier.deletion.fault),
    ]
    url = broker.settings.remote_storage_url or tier.store.url  # with the parameters, which name the server
    return DescribeTieredStorageResponse(
        is_enabled=True, url=url, pending_deletions=tier.deletion.pending_count, failures=_failures(faults)
    )


def _failures(faults: Iterable[tuple[TierTask, TaskFault]]) -> list[TierFailure]:
    return [TierFailure(task, one.message, _hint(task, one), one.since_ms) for task, one in faults if one.message]


def _hint(task: TierTask, fault: TaskFault) -> str:
    return f"{fault.hint}. {fault.retry_text}".removeprefix(". ") if task in _WITH_BACKOFF else fault.hint


def _stalled_upload(partition: TieredPartition) -> list[TierFailure]:
    uploader, tier = partition.uploader, partition.tier
    since_ms = uploader.progress_ms
    if not uploader.has_job or uploader.fault.message or tier.broker.clock() - since_ms < _NO_PROGRESS_MS:
        return []
    message = f"The upload to {tier.store.url} has made no progress for more than {_NO_PROGRESS_MS // 1000} s"
    hint = "Check the remote storage, the network and the broker's disk. The segment upload resumes automatically"
    return [TierFailure(TierTask.UPLOAD, message, hint, since_ms)]


def _awaited_metadata(partition: TieredPartition) -> list[TierFailure]:
    fault = partition.tier.metadata_fault
    if not partition.replica.is_held or not fault.message:
        return []
    message = f"{partition.key.name} is not served until its log is compared with its remote segments. {fault.message}"
    return [TierFailure(TierTask.CONTINUATION, message, fault.hint, fault.since_ms)]


def _described(broker: Broker, replica: Replica) -> TieredPartitionState:
    try:
        if replica.fenced:
            raise WireError(errors.KAFKA_STORAGE_ERROR)
        log = replica.log
        state = TieredPartitionState(replica.partition, errors.NONE, replica.is_leader)
        if broker.tier is not None:
            _add_remote(state, broker.tier.partition_of(replica))
    except WireError, DiskFault:
        return TieredPartitionState(replica.partition, errors.KAFKA_STORAGE_ERROR)
    state.start_offset, state.local_start_offset = log.start_offset, log.local_start_offset
    state.end_offset, state.local_bytes = replica.high_watermark, log.size_bytes
    return state


def _add_remote(state: TieredPartitionState, partition: TieredPartition) -> None:
    log, remote, known = partition.replica.log, partition.remote, partition.refresh()
    state.waiting_since_ms = partition.uploader.progress_ms
    state.failures = _failures(
        [
            (TierTask.UPLOAD, partition.uploader.fault),
            (TierTask.LOCAL_RETENTION, partition.removal_fault),
            (TierTask.READ, partition.read_fault),
            (TierTask.FOLLOWER, partition.restart_fault),
            (TierTask.CONTINUATION, partition.continuation.fault),
        ]
    )
    state.failures += _stalled_upload(partition) + _awaited_metadata(partition)
    if known is None:
        return
    if remote.holes and partition.replica.is_leader:
        error = partition.hole_error(remote.holes[0])
        state.failures.append(TierFailure(TierTask.METADATA, error.message, error.hint, -1))
    backlog = [one.size for one, after in pairwise(log.segments) if after.base > remote.end_offset]
    state.tiered_end_offset, state.remote_only_bytes = remote.end_offset, remote.size_below(log.local_start_offset)
    state.remote_bytes, state.remote_segments = known.size_bytes, len(known.finished)
    state.backlog_bytes, state.backlog_segments = sum(backlog), len(backlog)
    pending = [one for one, _ in log.tiering.segments_between(remote.end_offset, log.end_offset)]
    state.local_only_bytes = sum(one.size for one in pending)
    state.local_only_since_ms = max(pending[0].earliest_timestamp(), -1) if pending else -1
