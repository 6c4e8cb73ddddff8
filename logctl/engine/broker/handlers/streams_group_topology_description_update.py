"""StreamsGroupTopologyDescriptionUpdate (93), version 0: a client's description of its topology (KIP-1331).

Apache Kafka stores descriptions only with a Java plug-in. As there without a plug-in, no heartbeat asks for a
description, and a client that sends one gets UNSUPPORTED_VERSION.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from logctl.engine.broker.groups.streams.feature import require_streams_groups
from logctl.engine.broker.request import Answer, Request
from logctl.security.acl import AclOperation, AclResource
from logctl.wire import errors
from logctl.wire.errors import WireError
from logctl.wire.messages.streams_group_topology_description_update import StreamsGroupTopologyDescriptionUpdateRequest

if TYPE_CHECKING:
    from logctl.engine.broker.broker import Broker

API_KEY = 93
VERSIONS = (0, 0)


def handle(broker: Broker, request: Request[StreamsGroupTopologyDescriptionUpdateRequest], now_ms: int) -> Answer:
    require_streams_groups(broker)
    broker.require(request, AclOperation.READ, AclResource.GROUP, request.body.group_id)
    raise WireError(errors.UNSUPPORTED_VERSION, "The broker has no streams group topology description plugin.")
