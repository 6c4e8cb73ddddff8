"""The five APIs of the share coordinator on the wire, as requests and answers about single share partitions."""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from typing import Any, Final

from logctl.engine.broker.shares.state.model import SharePartitionKey, StateAnswer, StateApi, StateRequest
from logctl.engine.broker.shares.state.shard import state_batches, state_ranges
from logctl.wire.api import API
from logctl.wire.messages import delete_share_group_state as delete
from logctl.wire.messages import initialize_share_group_state as initialize
from logctl.wire.messages import read_share_group_state as read
from logctl.wire.messages import read_share_group_state_summary as summary
from logctl.wire.messages import write_share_group_state as write
from logctl.wire.schema import Message

_TOPIC_REQUESTS: Final[dict[StateApi, Any]] = {
    StateApi.INITIALIZE: initialize.InitializeStateData,
    StateApi.READ: read.ReadStateData,
    StateApi.WRITE: write.WriteStateData,
    StateApi.DELETE: delete.DeleteStateData,
    StateApi.SUMMARIZE: read.ReadStateData,
}
_RESULTS: Final[dict[StateApi, tuple[Any, Any]]] = {
    StateApi.INITIALIZE: (delete.StateResult, delete.PartitionResult),
    StateApi.READ: (read.ReadStateResult, read.PartitionResult),
    StateApi.WRITE: (delete.StateResult, delete.PartitionResult),
    StateApi.DELETE: (delete.StateResult, delete.PartitionResult),
    StateApi.SUMMARIZE: (summary.ReadStateSummaryResult, summary.PartitionResult),
}
"""The classes of a topic's and of a partition's result."""


def request_message(requests: Sequence[StateRequest]) -> Message:
    """One message for requests of the same API and group."""
    api, group_id = requests[0].api, requests[0].key.group_id
    topics = _by_topic(_TOPIC_REQUESTS[api], ((request.key, _partition_data(request)) for request in requests))
    return API[api].request(group_id=group_id, topics=topics)


def _partition_data(request: StateRequest) -> Any:
    api, key, arguments = request
    match api:
        case StateApi.INITIALIZE:
            return initialize.PartitionData(key.partition, *arguments)
        case StateApi.WRITE:
            state_epoch, leader_epoch, start_offset, complete_count, ranges = arguments
            batches = state_batches(ranges)
            return write.PartitionData(key.partition, state_epoch, leader_epoch, start_offset, complete_count, batches)
        case StateApi.DELETE:
            return delete.PartitionData(key.partition)
        case _:
            return read.PartitionData(key.partition, *arguments)


def requests_in(message: Any) -> list[StateRequest]:
    """The requests that a message holds."""
    api = StateApi(message.api_key)
    return [
        StateRequest(
            api, SharePartitionKey(message.group_id, bytes(topic.topic_id), data.partition), _arguments(api, data)
        )
        for topic in message.topics
        for data in topic.partitions
    ]


def _arguments(api: StateApi, data: Any) -> tuple[Any, ...]:
    match api:
        case StateApi.INITIALIZE:
            return data.state_epoch, data.start_offset
        case StateApi.READ:
            return (data.leader_epoch,)
        case StateApi.WRITE:
            ranges = state_ranges(data.state_batches)
            return data.state_epoch, data.leader_epoch, data.start_offset, data.delivery_complete_count, ranges
        case _:
            return ()


def response_message(api: StateApi, answers: dict[SharePartitionKey, StateAnswer]) -> Message:
    """The response with these answers."""
    results = ((key, _partition_result(api, key.partition, answer)) for key, answer in answers.items())
    return API[api].response(results=_by_topic(_RESULTS[api][0], results))


def _partition_result(api: StateApi, partition: int, answer: StateAnswer) -> Any:
    result = _RESULTS[api][1](partition, answer.code, answer.message)
    if not answer.code and api in (StateApi.READ, StateApi.SUMMARIZE):
        result.state_epoch, result.start_offset = answer.state_epoch, answer.start_offset
        if api is StateApi.READ:
            result.state_batches = state_batches(answer.ranges)
        else:
            result.leader_epoch, result.delivery_complete_count = answer.leader_epoch, answer.delivery_complete_count
    return result


def answers_in(response: Any, group_id: str) -> dict[SharePartitionKey, StateAnswer]:
    """The answers that a response holds."""
    return {
        SharePartitionKey(group_id, bytes(topic.topic_id), result.partition): _answer(response.api_key, result)
        for topic in response.results
        for result in topic.partitions
    }


def _answer(api_key: int, result: Any) -> StateAnswer:
    if result.error_code:
        return StateAnswer(result.error_code, result.error_message)
    if api_key not in (StateApi.READ, StateApi.SUMMARIZE):
        return StateAnswer()
    answer = StateAnswer(state_epoch=result.state_epoch, start_offset=result.start_offset)
    if api_key == StateApi.READ:
        return answer._replace(ranges=tuple(state_ranges(result.state_batches)))
    return answer._replace(leader_epoch=result.leader_epoch, delivery_complete_count=result.delivery_complete_count)


def _by_topic(topic_class: Any, partitions: Iterable[tuple[SharePartitionKey, Any]]) -> list[Any]:
    topics: dict[bytes, list[Any]] = {}
    for key, partition in partitions:
        topics.setdefault(key.topic_id, []).append(partition)
    return [topic_class(topic_id, entries) for topic_id, entries in topics.items()]
