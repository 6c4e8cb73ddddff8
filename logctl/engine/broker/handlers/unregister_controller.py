"""UnregisterController (94), version 0: removes the registration of a controller that will not come back.

From metadata.version 4.4-IV2 on. The controller that leads is refused (INVALID_REQUEST). One that is not registered:
CONTROLLER_ID_NOT_REGISTERED; logctl voters that are also brokers are not registered as controllers.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from logctl.engine.broker.controller_requests import answer_decided
from logctl.engine.broker.request import Answer, Request
from logctl.engine.controller.controllers import unregister_controller
from logctl.wire.messages.unregister_controller import UnregisterControllerRequest

if TYPE_CHECKING:
    from logctl.engine.broker.broker import Broker

API_KEY = 94
VERSIONS = (0, 0)


def handle(broker: Broker, request: Request[UnregisterControllerRequest], now_ms: int) -> Answer:
    leader_id = broker.metadata.leader_id
    return answer_decided(
        broker, request, lambda controller: unregister_controller(controller, request.body, leader_id)
    )
