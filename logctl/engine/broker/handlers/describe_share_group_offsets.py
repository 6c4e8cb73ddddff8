"""DescribeShareGroupOffsets (90), versions 0 and 1: the start offsets of share groups, and from version 1 their lag.

The lag is the number of offsets from the start offset to the high watermark, less the records between them that are
acknowledged or archived. A partition without state, or whose start offset is not decided yet, has -1 for both and no
error; so has an unknown topic, and a group that does not exist has no topics. Only a request for all topics needs the
group's coordinator; it leaves out the topics that the sender may not describe.

The start offset is the one that held when the leader last wrote the state, so it can be lower than the first unfinished
record, by another amount than in Apache Kafka. The lag allows for that. Apache Kafka fails with
UNKNOWN_SERVER_ERROR, or does not respond, for an empty group id and for a partition that a topic lacks;
here both have no state.
"""

from __future__ import annotations

from functools import partial
from typing import TYPE_CHECKING, Final

from logctl.engine.broker.groups.share.end_offsets import EndOffsets, find_end_offsets
from logctl.engine.broker.groups.share.feature import require_share_groups
from logctl.engine.broker.groups.share.group import ShareGroup
from logctl.engine.broker.request import PARKED, Answer, Request
from logctl.engine.broker.shares.state.model import UNSET, SharePartitionKey, StateAnswer
from logctl.security.acl import AclOperation, AclResource
from logctl.wire import errors
from logctl.wire.errors import WireError
from logctl.wire.messages.describe_share_group_offsets import (
    DescribeShareGroupOffsetsRequest,
    DescribeShareGroupOffsetsRequestGroup,
    DescribeShareGroupOffsetsResponse,
    DescribeShareGroupOffsetsResponseGroup,
    DescribeShareGroupOffsetsResponsePartition,
    DescribeShareGroupOffsetsResponseTopic,
)
from logctl.wire.primitives import ZERO_UUID

if TYPE_CHECKING:
    from logctl.engine.broker.broker import Broker

API_KEY = 90
VERSIONS = (0, 1)

_FIRST_VERSION_WITH_LAG: Final = 1


def handle(broker: Broker, request: Request[DescribeShareGroupOffsetsRequest], now_ms: int) -> Answer:
    require_share_groups(broker.image)
    _Description(broker, request).start()
    return PARKED


def refused(request: Request[DescribeShareGroupOffsetsRequest], error: WireError) -> DescribeShareGroupOffsetsResponse:
    """The whole request was refused: every group says so."""
    groups = [_refused_group(group.group_id, error) for group in request.body.groups]
    return DescribeShareGroupOffsetsResponse(groups=groups)


def _refused_group(group_id: str, error: WireError) -> DescribeShareGroupOffsetsResponseGroup:
    return DescribeShareGroupOffsetsResponseGroup(group_id, [], error.code, error.message)


class _Description:
    """One request. Its response is filled with the summaries of the state, then with the lag."""

    def __init__(self, broker: Broker, request: Request[DescribeShareGroupOffsetsRequest]) -> None:
        self._broker = broker
        self._request = request
        self._response = DescribeShareGroupOffsetsResponse()
        self._unanswered = 0
        self._lags: list[tuple[str, DescribeShareGroupOffsetsResponsePartition, int]] = []
        """Topic, partition and number of completed records, where the lag can be computed."""

    def start(self) -> None:
        self._response.groups = [self._group(asked) for asked in self._request.body.groups]
        if not self._unanswered:
            self._finish({})

    def _group(self, asked: DescribeShareGroupOffsetsRequestGroup) -> DescribeShareGroupOffsetsResponseGroup:
        group_id = asked.group_id
        try:
            self._broker.require(self._request, AclOperation.DESCRIBE, AclResource.GROUP, group_id)
            if asked.topics is None:
                topics = self._initialized_topics(group_id)
            else:
                topics = [(topic.topic_name, topic.partitions) for topic in asked.topics]
        except WireError as error:
            return _refused_group(group_id, error)
        return DescribeShareGroupOffsetsResponseGroup(group_id, [self._topic(group_id, *topic) for topic in topics])

    def _initialized_topics(self, group_id: str) -> list[tuple[str, list[int]]]:
        broker = self._broker
        group = broker.groups.coordinator(group_id).shard.groups.get(group_id)
        initialized = group.inventory.initialized if isinstance(group, ShareGroup) else {}
        topics = ((broker.image.topic_names.get(topic_id), numbers) for topic_id, numbers in initialized.items())
        return sorted(
            (name, sorted(numbers))
            for name, numbers in topics
            if name is not None and broker.shows(self._request, AclResource.TOPIC, name)
        )

    def _topic(self, group_id: str, name: str, numbers: list[int]) -> DescribeShareGroupOffsetsResponseTopic:
        partitions = [DescribeShareGroupOffsetsResponsePartition(number, UNSET) for number in numbers]
        topic = self._broker.image.topics.get(name)
        if not self._broker.may(self._request, AclOperation.DESCRIBE, AclResource.TOPIC, name):
            for partition in partitions:
                partition.error_code = errors.TOPIC_AUTHORIZATION_FAILED
            topic = None
        if topic is None:
            return DescribeShareGroupOffsetsResponseTopic(name, ZERO_UUID, partitions)
        for partition in partitions:
            if group_id and partition.partition_index in topic.partitions:
                self._unanswered += 1
                key = SharePartitionKey(group_id, topic.topic_id, partition.partition_index)
                self._broker.share_state.summarize(key, partial(self._on_summary, name, partition))
        return DescribeShareGroupOffsetsResponseTopic(name, topic.topic_id, partitions)

    def _on_summary(
        self, topic: str, partition: DescribeShareGroupOffsetsResponsePartition, summary: StateAnswer
    ) -> None:
        if not summary.code:
            partition.start_offset, partition.leader_epoch = summary.start_offset, summary.leader_epoch
            is_known = UNSET not in (summary.start_offset, summary.delivery_complete_count)
            if is_known and self._request.version >= _FIRST_VERSION_WITH_LAG:
                self._lags.append((topic, partition, summary.delivery_complete_count))
        elif summary.code != errors.UNKNOWN_TOPIC_OR_PARTITION:
            # Apache Kafka hides the error, so that a state that cannot be read looks like none.
            partition.error_code, partition.error_message = summary.code, summary.message
        self._unanswered -= 1
        if not self._unanswered:
            wanted = [(name, lagging.partition_index) for name, lagging, _ in self._lags]
            find_end_offsets(self._broker, wanted, self._finish)

    def _finish(self, ends: EndOffsets) -> None:
        for topic, partition, complete_count in self._lags:
            end = ends[topic, partition.partition_index]
            if isinstance(end, WireError):
                partition.error_code, partition.error_message = end.code, end.message
            else:
                partition.lag = end - partition.start_offset - complete_count
        self._broker.reply(self._request, self._response)
