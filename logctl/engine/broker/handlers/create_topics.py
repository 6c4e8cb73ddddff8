"""CreateTopics (19), versions 2 to 7: new topics, with replicas placed by the cluster or by hand.

Version 4 takes -1 for the default numbers of partitions and replicas, version 5 returns the effective configs, version
7 with the topic's id. The list of configs is never null for a topic that was created, and each entry has a source: Java
clients fail otherwise. The answer leaves when the topic is committed and its logs are open on this node.

Not implemented: create.topic.policy.class.name (a Java class).
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

from logctl.engine.broker.controller_requests import answer_decided
from logctl.engine.broker.request import Answer, Request
from logctl.engine.controller.decision import Controller
from logctl.engine.controller.topics import create_topics
from logctl.security.acl import AclOperation, AclResource
from logctl.wire import errors
from logctl.wire.errors import WireError
from logctl.wire.messages.create_topics import CreatableTopicResult, CreateTopicsRequest, CreateTopicsResponse

if TYPE_CHECKING:
    from logctl.engine.broker.broker import Broker

API_KEY = 19
VERSIONS = (2, 7)


def handle(broker: Broker, request: Request[CreateTopicsRequest], now_ms: int) -> Answer:
    body = request.body
    names = dict.fromkeys(topic.name for topic in body.topics)
    forbidden = [name for name in names if not broker.may_with_topic(request, AclOperation.CREATE, name)]
    allowed = [topic for topic in body.topics if topic.name not in forbidden]
    wanted = CreateTopicsRequest(topics=allowed, timeout_ms=body.timeout_ms, validate_only=body.validate_only)

    def complete(response: CreateTopicsResponse) -> None:
        _hide_configs(broker, request, response)
        response.topics += [_refusal(name, errors.TOPIC_AUTHORIZATION_FAILED) for name in forbidden]

    def decide(controller: Controller) -> Any:
        return create_topics(broker.client_quotas.counting(controller, request), wanted)

    return answer_decided(broker, request, decide, complete=complete)


def _hide_configs(broker: Broker, request: Request[Any], response: CreateTopicsResponse) -> None:
    """Whoever may create a topic may not read its configs for that."""
    for topic in response.topics:
        if not topic.error_code and not broker.authorization.may(
            request, AclOperation.DESCRIBE_CONFIGS, AclResource.TOPIC, topic.name, reported=False
        ):
            topic.topic_config_error_code = errors.TOPIC_AUTHORIZATION_FAILED
            topic.configs, topic.num_partitions, topic.replication_factor = [], -1, -1


def _refusal(name: str, code: int, message: str | None = None) -> CreatableTopicResult:
    return CreatableTopicResult(name=name, error_code=code, error_message=message)


def refused(request: Request[CreateTopicsRequest], error: WireError) -> CreateTopicsResponse:
    """The whole request was refused: every topic says so."""
    return CreateTopicsResponse(topics=[_refusal(t.name, error.code, error.message) for t in request.body.topics])
