"""Creates the internal topics of streams groups, with the rights and the quota of a member.

The heartbeat does not wait for the controller. A later heartbeat finds the topics, or gets the controller's refusal in
its status. A refused topic is tried again after two heartbeat intervals.
"""

from __future__ import annotations

from collections.abc import Sequence
from functools import partial
from typing import TYPE_CHECKING, Any, Final

from logctl.engine.broker.groups.streams.topology import StreamsStatusCode
from logctl.engine.broker.request import Request
from logctl.security.acl import AclOperation
from logctl.wire import errors
from logctl.wire.api import API
from logctl.wire.messages.create_topics import (
    CreatableTopic,
    CreatableTopicConfig,
    CreateTopicsRequest,
    CreateTopicsResponse,
)
from logctl.wire.messages.streams_group_heartbeat import StreamsGroupHeartbeatResponse, TopicInfo

if TYPE_CHECKING:
    from logctl.engine.broker.broker import Broker

_NAMED_REFUSALS: Final = 3


class InternalTopicCreator:
    """The creations that are under way on this node, and the recent refusals."""

    def __init__(self, broker: Broker) -> None:
        self._broker = broker
        self._requested: set[str] = set()
        self._refusals: dict[str, tuple[int, str]] = {}
        """By topic: until when the refusal holds, and its message."""

    def create(
        self, heartbeat: Request[Any], topics: Sequence[TopicInfo], response: StreamsGroupHeartbeatResponse, now_ms: int
    ) -> None:
        """Ask the controller for the missing topics, and add what prevents their creation to the response's status."""
        status = next(
            entry for entry in response.status or () if entry.status_code == StreamsStatusCode.MISSING_INTERNAL_TOPICS
        )
        names = [topic.name for topic in topics]
        forbidden = [name for name in names if not self._broker.may_with_topic(heartbeat, AclOperation.CREATE, name)]
        if forbidden:
            status.status_detail += f"; Unauthorized to CREATE on topics {','.join(forbidden)}."
            return
        self._refusals = {name: refusal for name, refusal in self._refusals.items() if refusal[0] > now_ms}
        due = [topic for topic in topics if topic.name not in self._requested and topic.name not in self._refusals]
        refusals = [f"{name} ({self._refusals[name][1]})" for name in names if name in self._refusals]
        if due:
            self._request(heartbeat, due, 2 * response.heartbeat_interval_ms, now_ms)
        if refusals:
            more = f" and {len(refusals) - _NAMED_REFUSALS} more" if len(refusals) > _NAMED_REFUSALS else ""
            status.status_detail += f"; Creation failed: {', '.join(refusals[:_NAMED_REFUSALS])}{more}."

    def _request(self, heartbeat: Request[Any], topics: list[TopicInfo], pause_ms: int, now_ms: int) -> None:
        body = CreateTopicsRequest(topics=[_creatable(topic) for topic in topics])
        names = {topic.name for topic in topics}
        self._requested |= names
        version = API[body.api_key].versions.highest
        request = Request(body.api_key, version, 0, heartbeat.client_id, body, heartbeat.peer, now_ms)
        self._broker.handle_inner(request, partial(self._on_response, names, pause_ms))

    def _on_response(self, names: set[str], pause_ms: int, response: CreateTopicsResponse | None) -> None:
        self._requested -= names
        for topic in response.topics if response else ():
            if topic.error_code not in (errors.NONE, errors.TOPIC_ALREADY_EXISTS):
                message = topic.error_message or errors.describe(topic.error_code).name
                self._refusals[topic.name] = self._broker.clock() + pause_ms, message


def _creatable(topic: TopicInfo) -> CreatableTopic:
    configs = {config.key: config.value for config in topic.topic_configs}
    return CreatableTopic(
        name=topic.name,
        num_partitions=topic.partitions,
        replication_factor=topic.replication_factor or -1,
        configs=[CreatableTopicConfig(key, value) for key, value in configs.items()],
    )
