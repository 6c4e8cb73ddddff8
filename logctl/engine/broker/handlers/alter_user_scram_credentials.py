"""AlterUserScramCredentials (51), version 0: set and remove passwords of users for SCRAM.

Each user succeeds or fails alone, with Apache Kafka's errors: UNACCEPTABLE_CREDENTIAL for fewer than 4096 or more than
16384 iterations, RESOURCE_NOT_FOUND for a removal of what does not exist, DUPLICATE_RESOURCE for a user named twice.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from logctl.engine.broker.controller_requests import answer_decided
from logctl.engine.broker.request import Answer, Request
from logctl.engine.controller import scram_credentials
from logctl.wire.errors import WireError
from logctl.wire.messages.alter_user_scram_credentials import (
    AlterUserScramCredentialsRequest,
    AlterUserScramCredentialsResponse,
)

if TYPE_CHECKING:
    from logctl.engine.broker.broker import Broker

API_KEY = 51
VERSIONS = (0, 0)


def handle(broker: Broker, request: Request[AlterUserScramCredentialsRequest], now_ms: int) -> Answer:
    return answer_decided(
        broker, request, lambda controller: scram_credentials.alter_scram_credentials(controller, request.body)
    )


def refused(request: Request[AlterUserScramCredentialsRequest], error: WireError) -> AlterUserScramCredentialsResponse:
    return scram_credentials.refused(request.body, error)
