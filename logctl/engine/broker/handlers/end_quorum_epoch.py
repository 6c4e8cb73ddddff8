"""EndQuorumEpoch (54), versions 0 to 1: a leader of the quorum resigns and names its preferred successors (KIP-595).

Served on the controller listener only. A request of another cluster is answered INCONSISTENT_CLUSTER_ID.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from logctl.engine.broker.request import Answer, Request
from logctl.wire.messages.end_quorum_epoch import EndQuorumEpochRequest

if TYPE_CHECKING:
    from logctl.engine.broker.broker import Broker

API_KEY = 54
VERSIONS = (0, 1)


def handle(broker: Broker, request: Request[EndQuorumEpochRequest], now_ms: int) -> Answer:
    return broker.quorum_channel.responder.end(request.body)
