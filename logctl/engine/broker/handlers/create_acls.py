"""CreateAcls (30), versions 1 to 3: new ACLs, at most 10,000 in a request.

Each ACL has its own error. Refused (INVALID_REQUEST): unknown codes, an empty resource name, a principal
without its type, and any name of the cluster but `kafka-cluster`. One that exists already is no error. Version 3 adds
the resource type user. Without an authorizer: SECURITY_DISABLED.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from logctl.engine.broker.controller_requests import answer_decided
from logctl.engine.broker.handlers.describe_acls import check_enabled
from logctl.engine.broker.request import Answer, Request
from logctl.engine.controller.acls import create_acls
from logctl.wire.errors import WireError
from logctl.wire.messages.create_acls import AclCreationResult, CreateAclsRequest, CreateAclsResponse

if TYPE_CHECKING:
    from logctl.engine.broker.broker import Broker

API_KEY = 30
VERSIONS = (1, 3)


def handle(broker: Broker, request: Request[CreateAclsRequest], now_ms: int) -> Answer:
    check_enabled(broker)
    return answer_decided(broker, request, lambda controller: create_acls(controller, request.body))


def refused(request: Request[CreateAclsRequest], error: WireError) -> CreateAclsResponse:
    """The whole request was refused: every ACL has the error."""
    return CreateAclsResponse(results=[AclCreationResult(error.code, error.message) for _ in request.body.creations])
