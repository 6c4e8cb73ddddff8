"""ControllerRegistration (70), version 0: registers the addresses of a controller (KIP-919).

Served on the controller listener only. Answered when it is committed. logctl nodes register while they have
no vote or no broker role; the addresses of voters are in the list of voters.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from logctl.engine.broker.controller_requests import answer_decided
from logctl.engine.broker.request import Answer, Request
from logctl.engine.controller.controllers import register_controller
from logctl.wire.messages.controller_registration import ControllerRegistrationRequest

if TYPE_CHECKING:
    from logctl.engine.broker.broker import Broker

API_KEY = 70
VERSIONS = (0, 0)


def handle(broker: Broker, request: Request[ControllerRegistrationRequest], now_ms: int) -> Answer:
    return answer_decided(broker, request, lambda controller: register_controller(controller, request.body))
