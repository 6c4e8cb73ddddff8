"""UnregisterBroker (64), version 0: removes the registration of a broker that will not come back.

A live broker is refused (INVALID_REQUEST). Apache Kafka unregisters it, which leaves a running broker outside of the
cluster. One that is not registered: BROKER_ID_NOT_REGISTERED.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from logctl.engine.broker.controller_requests import answer_decided
from logctl.engine.broker.request import Answer, Request
from logctl.engine.controller.brokers import unregister_broker
from logctl.wire.messages.unregister_broker import UnregisterBrokerRequest

if TYPE_CHECKING:
    from logctl.engine.broker.broker import Broker

API_KEY = 64
VERSIONS = (0, 0)


def handle(broker: Broker, request: Request[UnregisterBrokerRequest], now_ms: int) -> Answer:
    return answer_decided(broker, request, lambda controller: unregister_broker(controller, request.body))
