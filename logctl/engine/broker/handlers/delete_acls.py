"""DeleteAcls (31), versions 1 to 3: delete the ACLs that match filters, at most 10,000 in a request.

Each filter is answered with the ACLs that it matched, which may be none. Version 3 adds the resource type user. Without
an authorizer: SECURITY_DISABLED.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from logctl.engine.broker.controller_requests import answer_decided
from logctl.engine.broker.handlers.describe_acls import check_enabled
from logctl.engine.broker.request import Answer, Request
from logctl.engine.controller.acls import delete_acls
from logctl.wire.errors import WireError
from logctl.wire.messages.delete_acls import DeleteAclsFilterResult, DeleteAclsRequest, DeleteAclsResponse

if TYPE_CHECKING:
    from logctl.engine.broker.broker import Broker

API_KEY = 31
VERSIONS = (1, 3)


def handle(broker: Broker, request: Request[DeleteAclsRequest], now_ms: int) -> Answer:
    check_enabled(broker)
    return answer_decided(broker, request, lambda controller: delete_acls(controller, request.body))


def refused(request: Request[DeleteAclsRequest], error: WireError) -> DeleteAclsResponse:
    """The whole request was refused: every filter has the error."""
    results = [DeleteAclsFilterResult(error.code, error.message, []) for _ in request.body.filters]
    return DeleteAclsResponse(filter_results=results)
