"""FindCoordinator (10), versions 0 to 6: the node that coordinates a group, a transactional id or a share partition.

Version 1 adds the key's type (0 groups, 1 transactions), version 4 asks for several keys at once. The coordinator of a
key is the leader of its partition of `__consumer_offsets`, `__transaction_state` or `__share_group_state`; the topic is
created by the first request, whose answer waits for that. Without a leader, or without a listener like the client's:
COORDINATOR_NOT_AVAILABLE, with the reason where the topic cannot be created. Version 6 adds type 2, for brokers: share
partitions, with keys of the form `group:topicId:partition`. Other keys of that type get INVALID_REQUEST.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

from logctl.engine.broker.auto_creation import create_missing
from logctl.engine.broker.endpoints import endpoint_for
from logctl.engine.broker.groups.names import OFFSETS_TOPIC, partition_for
from logctl.engine.broker.request import PARKED, Answer, Request
from logctl.engine.controller.names import SHARE_STATE_TOPIC, TRANSACTION_TOPIC
from logctl.security.acl import AclOperation, AclResource
from logctl.wire import errors
from logctl.wire.access_control import CLUSTER_NAME
from logctl.wire.errors import WireError
from logctl.wire.messages.find_coordinator import Coordinator, FindCoordinatorRequest, FindCoordinatorResponse

if TYPE_CHECKING:
    from logctl.engine.broker.broker import Broker

API_KEY = 10
VERSIONS = (0, 6)

FIRST_VERSION_WITH_MANY: Final = 4
FIRST_VERSION_WITH_SHARES: Final = 6
NOBODY: Final = -1
SHARE: Final = 2

TOPICS: Final = {0: OFFSETS_TOPIC, 1: TRANSACTION_TOPIC, SHARE: SHARE_STATE_TOPIC}
RESOURCES: Final = {0: AclResource.GROUP, 1: AclResource.TRANSACTIONAL_ID}


def handle(broker: Broker, request: Request[FindCoordinatorRequest], now_ms: int) -> Answer:
    if broker.stall_watch.is_metadata_outdated:
        return None  # the client asks another broker
    topic = TOPICS.get(request.body.key_type)
    is_share = request.body.key_type == SHARE
    if topic is None or (is_share and request.version < FIRST_VERSION_WITH_SHARES):
        raise WireError(errors.INVALID_REQUEST, f"Coordinator type {request.body.key_type} is not supported")
    if is_share:
        broker.require(request, AclOperation.CLUSTER_ACTION, AclResource.CLUSTER, CLUSTER_NAME)
        allowed = any(map(_share_key, _keys(request)))
    else:
        allowed = any(broker.shows(request, RESOURCES[request.body.key_type], key) for key in _keys(request))
    if topic in broker.metadata.image.topics or not allowed:
        return _answer(broker, request, topic)
    create_missing(broker, [topic], lambda failures: broker.reply(request, _answer(broker, request, topic)))
    return PARKED


def _keys(request: Request[FindCoordinatorRequest]) -> list[str]:
    body = request.body
    return body.coordinator_keys if request.version >= FIRST_VERSION_WITH_MANY else [body.key]


def _share_key(key: str) -> str | None:
    """The key of a share partition in the form that is hashed, or None if it is invalid."""
    from logctl.engine.broker.shares.state.model import SharePartitionKey

    try:
        return str(SharePartitionKey.parse(key))
    except ValueError:
        return None


def _answer(broker: Broker, request: Request[FindCoordinatorRequest], topic: str) -> FindCoordinatorResponse:
    return _formed(request, [_find(broker, request, topic, key) for key in _keys(request)])


def _find(broker: Broker, request: Request[FindCoordinatorRequest], topic: str, key: str) -> Coordinator:
    hashed = _share_key(key) if request.body.key_type == SHARE else key
    if hashed is None:
        return _nobody(key, WireError(errors.INVALID_REQUEST, "The key must have the form group:topicId:partition"))
    if request.body.key_type != SHARE and not broker.may(
        request, AclOperation.DESCRIBE, RESOURCES[request.body.key_type], key
    ):
        is_group = request.body.key_type == 0
        code = errors.GROUP_AUTHORIZATION_FAILED if is_group else errors.TRANSACTIONAL_ID_AUTHORIZATION_FAILED
        return _nobody(key, WireError(code))
    image = broker.metadata.image
    made = image.topics.get(topic)
    placed = made.partitions[partition_for(hashed, len(made.partitions))] if made else None
    registered = image.brokers.get(placed.leader) if placed else None
    endpoint = endpoint_for(registered, request.peer.listener) if registered else None
    if registered is None or endpoint is None:
        return _nobody(key, WireError(errors.COORDINATOR_NOT_AVAILABLE, broker.not_created.get(topic, "")))
    return Coordinator(key, registered.broker_id, endpoint.host, endpoint.port, errors.NONE, None)


def _nobody(key: str, error: WireError) -> Coordinator:
    return Coordinator(key, NOBODY, "", NOBODY, error.code, error.message)


def _formed(request: Request[FindCoordinatorRequest], found: list[Coordinator]) -> FindCoordinatorResponse:
    if request.version >= FIRST_VERSION_WITH_MANY:
        return FindCoordinatorResponse(coordinators=found)
    (one,) = found
    return FindCoordinatorResponse(
        error_code=one.error_code,
        error_message=one.error_message,
        node_id=one.node_id,
        host=one.host,
        port=one.port,
    )


def refused(request: Request[FindCoordinatorRequest], error: WireError) -> FindCoordinatorResponse:
    return _formed(request, [_nobody(key, error) for key in _keys(request)])
