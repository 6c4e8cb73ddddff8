"""DeleteTopics (20), versions 1 to 6: topics by name, and by id in version 6.

Version 5 adds messages to the errors. The answer leaves when the deletion is committed; the files are deleted
`file.delete.delay.ms` later. Without `delete.topic.enable` every topic answers TOPIC_DELETION_DISABLED (INVALID_REQUEST
before version 3).
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

from logctl.engine.broker.controller_requests import answer_decided
from logctl.engine.broker.request import Answer, Request
from logctl.engine.controller.decision import Controller
from logctl.engine.controller.topics import delete_topics
from logctl.security.acl import AclOperation, AclResource
from logctl.wire import errors
from logctl.wire.errors import WireError
from logctl.wire.messages.delete_topics import (
    DeletableTopicResult,
    DeleteTopicsRequest,
    DeleteTopicsResponse,
    DeleteTopicState,
)
from logctl.wire.primitives import ZERO_UUID

if TYPE_CHECKING:
    from logctl.engine.broker.broker import Broker

API_KEY = 20
VERSIONS = (1, 6)


def handle(broker: Broker, request: Request[DeleteTopicsRequest], now_ms: int) -> Answer:
    forbidden: list[DeletableTopicResult] = []
    allowed: list[DeleteTopicState] = []
    for state in _wanted(request.body):
        refusal = _authorise(broker, request, state)
        if refusal is None:
            allowed.append(state)
        else:
            forbidden.append(refusal)
    if not allowed:
        return DeleteTopicsResponse(responses=forbidden)
    wanted = DeleteTopicsRequest(topics=allowed, timeout_ms=request.body.timeout_ms)

    def decide(controller: Controller) -> Any:
        return delete_topics(broker.client_quotas.counting(controller, request), wanted)

    return answer_decided(broker, request, decide, complete=lambda response: response.responses.extend(forbidden))


def _wanted(body: DeleteTopicsRequest) -> list[DeleteTopicState]:
    return body.topics or [DeleteTopicState(name=name) for name in body.topic_names]


def _authorise(broker: Broker, request: Request[Any], state: DeleteTopicState) -> DeletableTopicResult | None:
    """None when the sender may delete it; without permission to describe it, its id does not reveal its name."""
    name = state.name
    by_id = name is None
    if by_id:
        topic = broker.metadata.image.topic_by_id(state.topic_id)
        name = topic.name if topic is not None else None
    if name is None or broker.may_with_topic(request, AclOperation.DELETE, name):
        return None
    visible = not by_id or broker.shows(request, AclResource.TOPIC, name)
    return DeletableTopicResult(
        name=name if visible else None, topic_id=state.topic_id, error_code=errors.TOPIC_AUTHORIZATION_FAILED
    )


def refused(request: Request[DeleteTopicsRequest], error: WireError) -> DeleteTopicsResponse:
    """The whole request was refused: every topic says so."""
    code = error.code
    if code == errors.TOPIC_DELETION_DISABLED and request.version < 3:
        code = errors.INVALID_REQUEST
    return DeleteTopicsResponse(
        responses=[
            DeletableTopicResult(state.name, state.topic_id or ZERO_UUID, code, error.message)
            for state in _wanted(request.body)
        ]
    )
