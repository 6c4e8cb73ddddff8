"""ApiVersions (18), versions 0 to 5: the APIs and versions that this node serves.

Version 3 adds the client's name and the features, version 4 features whose lowest level is 0. In version 5 the client
can name the node and cluster that it expects: another one answers REBOOTSTRAP_REQUIRED (KIP-1242). The response header
is always that of version 0. A version that is not known is answered in the form of version 0 with UNSUPPORTED_VERSION
and the list, so that the client can ask again.
"""

from __future__ import annotations

import re
from typing import TYPE_CHECKING

from logctl.engine.broker.dispatch import SERVED, SERVED_BY_CONTROLLER
from logctl.engine.broker.metadata.voter_records import KRAFT_VERSION, NEWEST_KRAFT_VERSION
from logctl.engine.broker.request import Request
from logctl.engine.controller.versions import SUPPORTED_FEATURES
from logctl.wire import errors
from logctl.wire.api import API
from logctl.wire.messages.api_versions import (
    ApiVersion,
    ApiVersionsRequest,
    ApiVersionsResponse,
    FinalizedFeatureKey,
    SupportedFeatureKey,
)

if TYPE_CHECKING:
    from logctl.engine.broker.broker import Broker

API_KEY = 18
VERSIONS = (0, 5)

_SOFTWARE = re.compile(r"[a-zA-Z0-9](?:[a-zA-Z0-9\-.]*[a-zA-Z0-9])?")


def handle(broker: Broker, request: Request[ApiVersionsRequest], now_ms: int) -> ApiVersionsResponse:
    if request.version > VERSIONS[1]:
        return unsupported(request.peer.at_controller)
    if request.version >= 3:
        if not _is_valid(request.body):
            return ApiVersionsResponse(error_code=errors.INVALID_REQUEST)
        if request.body.cluster_id is not None and not _is_meant(broker, request.body):
            return ApiVersionsResponse(error_code=errors.REBOOTSTRAP_REQUIRED)
        request.peer.client_software_name = request.body.client_software_name
        request.peer.client_software_version = request.body.client_software_version
    response = ApiVersionsResponse(api_keys=_ranges(request.peer.at_controller))
    if request.version >= 3:
        _add_features(broker, response, lowest=0 if request.version >= 4 else 1)
    return response


def unsupported(at_controller: bool = False) -> ApiVersionsResponse:
    """The answer, to be encoded in version 0, to a version that this node does not know."""
    return ApiVersionsResponse(error_code=errors.UNSUPPORTED_VERSION, api_keys=_ranges(at_controller))


def _ranges(at_controller: bool) -> list[ApiVersion]:
    served = SERVED_BY_CONTROLLER if at_controller else SERVED
    return [ApiVersion(key, API[key].versions.lowest, API[key].versions.highest) for key in served]


def _is_valid(body: ApiVersionsRequest) -> bool:
    if (body.cluster_id is None) != (body.node_id == -1):
        return False
    return all(_SOFTWARE.fullmatch(text) for text in (body.client_software_name, body.client_software_version))


def _is_meant(broker: Broker, body: ApiVersionsRequest) -> bool:
    return (body.cluster_id, body.node_id) == (broker.cluster_id, broker.node_id)


def _add_features(broker: Broker, response: ApiVersionsResponse, lowest: int) -> None:
    """Clients before version 4 cannot read a feature whose lowest level is 0: it is left out for them (KIP-1022)."""
    supported = SUPPORTED_FEATURES | {KRAFT_VERSION: (0, NEWEST_KRAFT_VERSION)}
    response.supported_features = [
        SupportedFeatureKey(name, *levels) for name, levels in supported.items() if levels[0] >= lowest
    ]
    response.finalized_features_epoch = broker.metadata.applied_offset - 1
    finalized = dict(broker.metadata.image.features)
    if broker.metadata.voters.are_in_the_log:
        finalized[KRAFT_VERSION] = broker.metadata.voters.newest.kraft_version
    response.finalized_features = [FinalizedFeatureKey(name, level, level) for name, level in finalized.items()]
