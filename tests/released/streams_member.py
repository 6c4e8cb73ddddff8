"""The requests of the only member of the streams group `counter`. Only Java has a client for this protocol."""

from __future__ import annotations

from contextlib import closing
from typing import Any

from released.clients import TIMEOUT_S
from support.fakes.live_server import Client

from logctl.wire.messages.offset_commit import (
    OffsetCommitRequest,
    OffsetCommitRequestPartition,
    OffsetCommitRequestTopic,
)
from logctl.wire.messages.streams_group_heartbeat import (
    StreamsGroupHeartbeatRequest,
    Subtopology,
    TaskIds,
    TopicInfo,
    Topology,
)

MEMBER = {"group_id": "counter", "member_id": "first"}


def join(address: str) -> Any:
    """Joins with a topology that reads `words` and has one state store."""
    part = Subtopology(
        "0", source_topics=["words"], state_changelog_topics=[TopicInfo("counter-sums-changelog", 0, 0, [])]
    )
    return heartbeat(address, 0, [], topology=Topology(0, [part]), process_id="process", rebalance_timeout_ms=60_000)


def heartbeat(address: str, epoch: int, partitions: list[int], **fields: Any) -> Any:
    """Reports the tasks of these partitions as running, and returns the response."""
    tasks = {"active_tasks": [TaskIds("0", partitions)] if partitions else [], "standby_tasks": [], "warmup_tasks": []}
    return _ask(address, StreamsGroupHeartbeatRequest(**MEMBER, member_epoch=epoch, **tasks, **fields), 0)


def commit(address: str, epoch: int, offset: int) -> int:
    """Commits an offset of `words:0`, and returns the error code."""
    topics = [OffsetCommitRequestTopic(name="words", partitions=[OffsetCommitRequestPartition(0, offset)])]
    response = _ask(address, OffsetCommitRequest(**MEMBER, generation_id_or_member_epoch=epoch, topics=topics), 9)
    return response.topics[0].partitions[0].error_code


def _ask(address: str, request: Any, version: int) -> Any:
    with closing(Client(int(address.rpartition(":")[2]))) as client:
        client.sock.settimeout(TIMEOUT_S)
        return client.ask(request, version)
