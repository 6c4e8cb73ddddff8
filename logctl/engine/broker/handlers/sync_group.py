"""SyncGroup (14), versions 0 to 5: distributes the assignment that the leader of a classic group made.

Version 3 adds static members, version 5 the protocol's type and name, which are required and must be the group's. A
follower's answer waits for the leader's request; both wait until the assignment is on disk.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from logctl.engine.broker.coordinators.delayed_reply import Later
from logctl.engine.broker.request import PARKED, Answer, Request
from logctl.security.acl import AclOperation, AclResource
from logctl.wire import errors
from logctl.wire.errors import WireError
from logctl.wire.messages.sync_group import SyncGroupRequest

if TYPE_CHECKING:
    from logctl.engine.broker.broker import Broker

API_KEY = 14
VERSIONS = (0, 5)

FIRST_VERSION_WITH_PROTOCOL = 5


def handle(broker: Broker, request: Request[SyncGroupRequest], now_ms: int) -> Answer:
    body = request.body
    if request.version >= FIRST_VERSION_WITH_PROTOCOL and None in (body.protocol_type, body.protocol_name):
        raise WireError(errors.INCONSISTENT_GROUP_PROTOCOL)
    if not body.group_id:
        raise WireError(errors.INVALID_GROUP_ID)
    broker.require(request, AclOperation.READ, AclResource.GROUP, body.group_id)
    reply = Later(broker, request)
    broker.groups.run(body.group_id, now_ms, reply, lambda shard, result: shard.sync(result, body, reply))
    return PARKED
