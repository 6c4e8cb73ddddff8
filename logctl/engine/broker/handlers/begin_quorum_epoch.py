"""BeginQuorumEpoch (53), versions 0 to 1: a new leader of the quorum announces its epoch (KIP-595).

Served on the controller listener only. A request of another cluster is answered INCONSISTENT_CLUSTER_ID.

A request for another directory than this voter's (kraft.version 1) is answered INVALID_VOTER_KEY.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from logctl.engine.broker.request import Answer, Request
from logctl.wire.messages.begin_quorum_epoch import BeginQuorumEpochRequest

if TYPE_CHECKING:
    from logctl.engine.broker.broker import Broker

API_KEY = 53
VERSIONS = (0, 1)


def handle(broker: Broker, request: Request[BeginQuorumEpochRequest], now_ms: int) -> Answer:
    return broker.quorum_channel.responder.begin(request.body)
