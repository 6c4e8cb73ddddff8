"""BrokerHeartbeat (63), versions 0 to 2: keeps a broker's session, with its metadata offset and whether it wants to be
fenced or to stop (KIP-631).

Served on the controller listener only. Answered when its effect is committed; after a newer registration of
the same broker the answer is STALE_BROKER_EPOCH. A logctl node that is busy sends the epoch -2 to all voters, which
refuse the request and then apply their full timeouts.

Version 1 adds failed log directories, whose partitions get other leaders. Version 2 adds directories that take no new
replicas, kept in the metadata from metadata.version 4.3-IV0 on.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from logctl.engine.broker.controller_requests import answer_decided
from logctl.engine.broker.metadata.broker_lifecycle import BUSY_NOTICE_EPOCH
from logctl.engine.broker.request import Answer, Request
from logctl.engine.controller.heartbeats import heartbeat
from logctl.wire.messages.broker_heartbeat import BrokerHeartbeatRequest

if TYPE_CHECKING:
    from logctl.engine.broker.broker import Broker

API_KEY = 63
VERSIONS = (0, 2)


def handle(broker: Broker, request: Request[BrokerHeartbeatRequest], now_ms: int) -> Answer:
    registered = broker.metadata.image.brokers.get(request.body.broker_id)
    if registered is not None and registered.epoch == request.body.broker_epoch:
        broker.controller_tasks.heartbeat_arrived(request.body.broker_id, now_ms)
    elif request.body.broker_epoch == BUSY_NOTICE_EPOCH:
        broker.controller_tasks.punctuality.note_busy(now_ms)
    elections = broker.controller_tasks.log_elections
    return answer_decided(
        broker, request, lambda controller: elections.added_to(heartbeat(controller, request.body), controller)
    )
