"""Committing, fetching and deleting offsets: checks of the request, and the response.

Topics that do not exist were answered by the handler already; here every topic of a request is known. A commit into a
group that does not exist makes it: a *simple* group, without members or protocol, that only has offsets.

The offsets of a topic that is being restored are pending, like those of an open transaction. Consumers repeat their
OffsetFetch until the topic opens, and until then a commit from outside the group is accepted despite members.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

from logctl.engine.broker.coordinators.result import CoordinatorResult, RequestContext
from logctl.engine.broker.groups.classic import ClassicGroup, ClassicGroupState
from logctl.engine.broker.groups.consumer import ConsumerGroup
from logctl.engine.broker.groups.epoch_group import EpochGroup, PartitionCheck, names_no_member
from logctl.engine.broker.groups.offsets import Committed, CommittedOffsets, Expiry
from logctl.engine.log.config import FOREVER_MS
from logctl.wire import errors
from logctl.wire.closed_topics import WITHHELD_OFFSET, is_restoring
from logctl.wire.errors import WireError
from logctl.wire.messages.offset_commit import (
    OffsetCommitRequest,
    OffsetCommitRequestPartition,
    OffsetCommitRequestTopic,
    OffsetCommitResponse,
    OffsetCommitResponsePartition,
    OffsetCommitResponseTopic,
)
from logctl.wire.messages.offset_delete import (
    OffsetDeleteRequest,
    OffsetDeleteResponse,
    OffsetDeleteResponsePartition,
    OffsetDeleteResponseTopic,
)
from logctl.wire.messages.offset_fetch import (
    OffsetFetchRequestGroup,
    OffsetFetchResponseGroup,
    OffsetFetchResponsePartitions,
    OffsetFetchResponseTopics,
)

if TYPE_CHECKING:
    from logctl.engine.broker.groups.classic_rebalance import ClassicRebalance
    from logctl.engine.broker.groups.context import Group, GroupContext

UNSET: Final = -1
_TXN_GROUP_NOT_FOUND_SINCE: Final = 6
FIRST_VERSION_OF_CONSUMER_PROTOCOL: Final = 9


def _expiry(result: CoordinatorResult, request: OffsetCommitRequest) -> int:
    if request.retention_time_ms == UNSET:
        return UNSET
    return min(result.wall_ms + request.retention_time_ms, FOREVER_MS)


def _anything(_topic: OffsetCommitRequestTopic, _partition: int) -> None:
    pass


def _withheld(partition: int) -> OffsetFetchResponsePartitions:
    return OffsetFetchResponsePartitions(partition, WITHHELD_OFFSET, UNSET, "", errors.UNSTABLE_OFFSET_COMMIT)


class Commits:
    """Over the offsets of one partition."""

    def __init__(self, context: GroupContext, offsets: CommittedOffsets, rounds: ClassicRebalance) -> None:
        self._context = context
        self._offsets = offsets
        self._rounds = rounds

    # Committing.

    def commit(
        self, result: CoordinatorResult, caller: RequestContext, request: OffsetCommitRequest
    ) -> OffsetCommitResponse:
        """Raises WireError when the whole request is refused."""
        try:
            check = self._may_commit(result, caller, request)
        except WireError as error:
            if error.code != errors.UNKNOWN_MEMBER_ID or not self._is_from_restore(request):
                raise
            check = self._restore_may_commit(request)
        if check is not _anything:
            for topic in request.topics:
                for partition in topic.partitions:
                    check(topic, partition.partition_index)
        expiry = _expiry(result, request)
        topics = []
        for topic in request.topics:
            results = [
                OffsetCommitResponsePartition(
                    partition.partition_index, self._commit_one(result, request.group_id, topic, partition, expiry)
                )
                for partition in topic.partitions
            ]
            topics.append(OffsetCommitResponseTopic(topic.name, topic.topic_id, results))
        self._make_group(result, request.group_id)
        return OffsetCommitResponse(topics=topics)

    def commit_one(self, result: CoordinatorResult, caller: RequestContext, request: OffsetCommitRequest) -> int:
        """`commit` for a request with one partition, without a response: the partition's error code."""
        check = self._may_commit(result, caller, request)
        topic = request.topics[0]
        partition = topic.partitions[0]
        check(topic, partition.partition_index)
        code = self._commit_one(result, request.group_id, topic, partition, _expiry(result, request))
        self._make_group(result, request.group_id)
        return code

    def _make_group(self, result: CoordinatorResult, group_id: str) -> None:
        if result.entries and group_id not in self._context.groups:
            self._context.groups[group_id] = ClassicGroup(group_id, result.wall_ms)

    def _commit_one(
        self,
        result: CoordinatorResult,
        group_id: str,
        topic: OffsetCommitRequestTopic,
        partition: OffsetCommitRequestPartition,
        expire_timestamp_ms: int,
    ) -> int:
        metadata = partition.committed_metadata or ""
        if _java_length(metadata) > self._context.settings.offset_metadata_max_bytes:
            return errors.OFFSET_METADATA_TOO_LARGE
        offset = Committed(
            partition.committed_offset,
            partition.committed_leader_epoch,
            metadata,
            result.wall_ms,
            topic_id=topic.topic_id,
        )
        if expire_timestamp_ms != UNSET:
            # The one version of the record that has an expiry has neither epoch nor topic id.
            offset = Committed(partition.committed_offset, UNSET, metadata, result.wall_ms, expire_timestamp_ms)
        self._offsets.put(result, group_id, topic.name, partition.partition_index, offset)
        return errors.NONE

    def _may_commit(
        self, result: CoordinatorResult, caller: RequestContext, request: OffsetCommitRequest
    ) -> PartitionCheck:
        group = self._context.groups.get(request.group_id)
        if group is None:
            # Only a request without a member may commit into a group that does not exist.
            if request.generation_id_or_member_epoch >= 0:
                since = _TXN_GROUP_NOT_FOUND_SINCE if result.is_transactional else FIRST_VERSION_OF_CONSUMER_PROTOCOL
                is_new = caller.version >= since
                raise WireError(errors.GROUP_ID_NOT_FOUND if is_new else errors.ILLEGAL_GENERATION)
            return _anything
        if not isinstance(group, ClassicGroup):
            has_epochs = result.is_transactional or caller.version >= FIRST_VERSION_OF_CONSUMER_PROTOCOL
            return group.check_commit(request, has_epochs, result.is_transactional) or _anything
        if result.is_transactional and names_no_member(request):
            return _anything
        return self._classic_may_commit(result, group, request)

    def _classic_may_commit(
        self, result: CoordinatorResult, group: ClassicGroup, request: OffsetCommitRequest
    ) -> PartitionCheck:
        generation, member_id = request.generation_id_or_member_epoch, request.member_id
        if generation < 0 and group.is_empty:
            return _anything
        if names_no_member(request):
            raise WireError(errors.UNKNOWN_MEMBER_ID)
        member = group.member(member_id, request.group_instance_id)
        if generation != group.generation:
            raise WireError(errors.ILLEGAL_GENERATION)
        if result.is_transactional:  # sent by the producer, which is not the member
            return _anything
        if group.state is ClassicGroupState.COMPLETING:
            raise WireError(errors.REBALANCE_IN_PROGRESS)
        self._rounds.expect(result, group, member)
        return _anything

    def _is_from_restore(self, request: OffsetCommitRequest) -> bool:
        return names_no_member(request) and all(self._is_restoring(topic.name) for topic in request.topics)

    def _is_restoring(self, topic: str) -> bool:
        return is_restoring(self._context.image.topic_configs(topic))

    def _restore_may_commit(self, request: OffsetCommitRequest) -> PartitionCheck:
        """Raise a retriable error while a member still has partitions of a deleted topic, which no description of the
        group shows. The member's last commit can name that topic, and must not replace the restored offsets."""
        group, image = self._context.groups[request.group_id], self._context.image
        members = group.members.values() if isinstance(group, ConsumerGroup) else ()
        if any(image.topic_by_id(topic_id) is None for member in members for topic_id in member.held):
            raise WireError(errors.COORDINATOR_LOAD_IN_PROGRESS)
        return _anything

    # Reading.

    def fetch(self, asked: OffsetFetchRequestGroup, require_stable: bool) -> OffsetFetchResponseGroup:
        """The offsets asked for, or all of the group; -1 where there is none. Raises WireError."""
        group = self._context.groups.get(asked.group_id)
        if isinstance(group, EpochGroup):
            group.check_offset_fetch(asked)
        if asked.topics is None:
            every = self._offsets.of(asked.group_id).items()
            topics = [(name, self._topic_id(name), list(partitions)) for name, partitions in every]
        else:
            topics = [(topic.name, topic.topic_id, topic.partition_indexes) for topic in asked.topics]
        may_be_consumer = asked.topics is not None and (require_stable or (group is not None and not group.is_empty))
        return OffsetFetchResponseGroup(
            group_id=asked.group_id,
            topics=[
                OffsetFetchResponseTopics(
                    name,
                    topic_id,
                    [_withheld(partition) for partition in partitions]
                    if may_be_consumer and self._is_restoring(name)
                    else [self._fetch_one(asked.group_id, name, partition, require_stable) for partition in partitions],
                )
                for name, topic_id, partitions in topics
            ],
        )

    def _topic_id(self, name: str) -> bytes:
        topic = self._context.image.topics.get(name)
        return bytes(16) if topic is None else topic.topic_id

    def _fetch_one(self, group_id: str, topic: str, partition: int, stable: bool) -> OffsetFetchResponsePartitions:
        if stable and self._offsets.pending and self._offsets.is_pending(group_id, topic, partition):
            code = errors.UNSTABLE_OFFSET_COMMIT
            return OffsetFetchResponsePartitions(partition, UNSET, UNSET, "", code)
        offset = self._offsets.get(group_id, topic, partition)
        if offset is None:
            return OffsetFetchResponsePartitions(partition, UNSET, UNSET, "", errors.NONE)
        return OffsetFetchResponsePartitions(
            partition, offset.offset, offset.leader_epoch, offset.metadata, errors.NONE
        )

    # Deleting.

    def delete(self, result: CoordinatorResult, request: OffsetDeleteRequest) -> OffsetDeleteResponse:
        """Offsets of topics that no member reads. Raises WireError."""
        group = self._context.groups.get(request.group_id)
        if group is None:
            raise WireError(errors.GROUP_ID_NOT_FOUND)
        if isinstance(group, EpochGroup):
            group.check_offset_delete()
        elif not group.is_empty and not group.uses_consumer_protocol():
            raise WireError(errors.NON_EMPTY_GROUP)
        topics = []
        for topic in request.topics:
            code = errors.GROUP_SUBSCRIBED_TO_TOPIC if group.reads(topic.name) else errors.NONE
            results = []
            for partition in topic.partitions:
                if not code and self._offsets.exists(request.group_id, topic.name, partition.partition_index):
                    self._offsets.drop(result, request.group_id, topic.name, partition.partition_index)
                results.append(OffsetDeleteResponsePartition(partition.partition_index, code))
            topics.append(OffsetDeleteResponseTopic(topic.name, results))
        return OffsetDeleteResponse(topics=topics)


def expiry_of(group: Group) -> Expiry | None:
    """When the offsets of a group may go, or None while they may not."""
    if isinstance(group, EpochGroup):
        return group.expiry()
    if group.protocol_type is None:
        return Expiry(None) if group.is_empty else None
    if group.is_empty:
        return Expiry(group.state_since_ms)
    if group.state is ClassicGroupState.STABLE and group.uses_consumer_protocol() and group.subscribed is not None:
        return Expiry(None, group.subscribed)
    return None


def _java_length(text: str) -> int:
    """Apache Kafka counts the units of UTF-16, of which some characters have two."""
    return len(text) if text.isascii() else len(text.encode("utf-16-le", "surrogatepass")) // 2
