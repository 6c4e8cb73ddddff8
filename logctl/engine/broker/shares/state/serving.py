"""The handler that the five APIs of the share coordinator have in common."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

from logctl.engine.broker.request import PARKED, Answer, Request
from logctl.engine.broker.shares.state.messages import requests_in, response_message
from logctl.engine.broker.shares.state.model import SharePartitionKey, StateAnswer, StateApi
from logctl.wire import errors
from logctl.wire.errors import WireError
from logctl.wire.schema import Message

if TYPE_CHECKING:
    from logctl.engine.broker.broker import Broker


class _Response:
    """Sent when each share partition of the request has its answer."""

    def __init__(self, broker: Broker, request: Request[Any], count: int) -> None:
        self._broker = broker
        self._request = request
        self._missing = count
        self.answers: dict[SharePartitionKey, StateAnswer] = {}

    def add(self, key: SharePartitionKey, answer: StateAnswer) -> None:
        self.answers[key] = answer
        self._missing -= 1
        if not self._missing:
            self._broker.reply(self._request, response_message(StateApi(self._request.api_key), self.answers))


class _PartitionReply:
    __slots__ = ("_key", "_response")

    def __init__(self, response: _Response, key: SharePartitionKey) -> None:
        self._response = response
        self._key = key
        response.answers[key] = StateAnswer()  # keeps the order of the request

    def __call__(self, response: StateAnswer) -> None:
        self._response.add(self._key, response)

    def fail(self, code: int) -> None:
        self(StateAnswer(code, errors.describe(code).meaning))


def handle(broker: Broker, request: Request[Any], now_ms: int) -> Answer:
    """As in Apache Kafka, a request without a group id or with an empty list gets a response without results."""
    api, body = StateApi(request.api_key), request.body
    state_requests = requests_in(body)
    has_empty_topic = api is not StateApi.INITIALIZE and not all(topic.partitions for topic in body.topics)
    if not body.group_id or not state_requests or has_empty_topic:
        return response_message(api, {})
    if broker.share_coordinator is None:
        raise WireError(errors.NOT_COORDINATOR)
    response = _Response(broker, request, len(state_requests))
    for state_request in state_requests:
        broker.share_coordinator.submit(state_request, _PartitionReply(response, state_request.key), now_ms)
    return PARKED


def refused(request: Request[Any], error: WireError) -> Message:
    """Every partition of the request is answered with the error."""
    keys = (state_request.key for state_request in requests_in(request.body))
    return response_message(StateApi(request.api_key), dict.fromkeys(keys, StateAnswer(error.code, error.message)))
