"""ShareGroupHeartbeat (76), version 1: joining, assignments and leaving of a member of a share group (KIP-932).

Needs `share.version` 1. A partition is assigned once the share coordinator has initialized its state, so the first
member of a topic gets its partitions with a later heartbeat. The id of a group of another kind, even of an empty group,
is GROUP_ID_NOT_FOUND.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

from logctl.engine.broker.coordinators.delayed_reply import Later, caller_of
from logctl.engine.broker.groups.share.feature import require_share_groups
from logctl.engine.broker.groups.share.rules import ShareGroupRules, check_heartbeat
from logctl.engine.broker.request import PARKED, Answer, Request
from logctl.security.acl import AclOperation, AclResource
from logctl.wire import errors
from logctl.wire.errors import WireError
from logctl.wire.messages.share_group_heartbeat import ShareGroupHeartbeatRequest

if TYPE_CHECKING:
    from logctl.engine.broker.broker import Broker

API_KEY = 76
VERSIONS = (1, 1)

_LONGEST_MEMBER_ID: Final = 36


def handle(broker: Broker, request: Request[ShareGroupHeartbeatRequest], now_ms: int) -> Answer:
    body = request.body
    require_share_groups(broker.image)
    broker.require(request, AclOperation.READ, AclResource.GROUP, body.group_id)
    if not 0 < len(body.member_id) <= _LONGEST_MEMBER_ID:
        raise WireError(errors.INVALID_REQUEST, f"The member id must have 1 to {_LONGEST_MEMBER_ID} characters.")
    for name in body.subscribed_topic_names or ():
        broker.require(request, AclOperation.DESCRIBE, AclResource.TOPIC, name)
    check_heartbeat(body)
    caller = caller_of(broker, request)
    coordinator, response = broker.groups.change(
        body.group_id, now_ms, lambda shard, result: shard.rules(ShareGroupRules).heartbeat(result, caller, body)
    )
    group = coordinator.shard.rules(ShareGroupRules).group(body.group_id)
    coordinator.when_durable(Later(broker, request), response, now_ms)
    if group.lacks_state and not group.is_empty:
        broker.share_state_changes.initialize(body.group_id)
    return PARKED
