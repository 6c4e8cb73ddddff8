"""AlterClientQuotas (49), versions 0 and 1: set and remove limits of users, client ids and addresses.

Each entity succeeds or fails by itself. The answer leaves when the change is committed and in force on this node; with
`validate_only` nothing changes and the answer is the same. Errors are INVALID_REQUEST, as in Apache Kafka.

Not implemented: host names in place of addresses.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from logctl.engine.broker.controller_requests import answer_decided
from logctl.engine.broker.request import Answer, Request
from logctl.engine.controller.quotas import alter_client_quotas, entity_of, response_to
from logctl.wire.errors import WireError
from logctl.wire.messages.alter_client_quotas import AlterClientQuotasRequest, AlterClientQuotasResponse

if TYPE_CHECKING:
    from logctl.engine.broker.broker import Broker

API_KEY = 49
VERSIONS = (0, 1)


def handle(broker: Broker, request: Request[AlterClientQuotasRequest], now_ms: int) -> Answer:
    return answer_decided(broker, request, lambda controller: alter_client_quotas(controller, request.body))


def refused(request: Request[AlterClientQuotasRequest], error: WireError) -> AlterClientQuotasResponse:
    """The whole request was refused: every entity has the error."""
    return response_to((entity_of(entry), error) for entry in request.body.entries)
