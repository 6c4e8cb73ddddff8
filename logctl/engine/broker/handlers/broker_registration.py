"""BrokerRegistration (62), versions 0 to 4: a broker registers with the controller and gets its epoch (KIP-631).

Served on the controller listener only. The broker is registered fenced; its heartbeats unfence it. One that
belongs to another cluster, shares a log directory with another broker, or cannot run the cluster's features is refused;
while another broker with the same id has a live session, the answer is DUPLICATE_BROKER_REGISTRATION. An earlier
registration of the controller's own broker never counts as live.

Not implemented: brokers that migrate off ZooKeeper.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from logctl.engine.broker.controller_requests import answer_decided
from logctl.engine.broker.request import Answer, Request
from logctl.engine.controller.brokers import register_broker
from logctl.wire.messages.broker_registration import BrokerRegistrationRequest

if TYPE_CHECKING:
    from logctl.engine.broker.broker import Broker

API_KEY = 62
VERSIONS = (0, 4)


def handle(broker: Broker, request: Request[BrokerRegistrationRequest], now_ms: int) -> Answer:
    own = request.body.broker_id == broker.node_id
    heard_of = not own and broker.controller_tasks.is_id_in_use(request.body, now_ms)
    unheard = broker.controller_tasks.unheard_brokers()
    return answer_decided(
        broker,
        request,
        lambda controller: register_broker(controller, request.body, heard_of=heard_of, unheard=unheard),
    )
