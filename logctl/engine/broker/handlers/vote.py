"""Vote (52), versions 0 to 2: a candidate requests a vote or a pre-vote (KIP-595, KIP-996).

Served on the controller listener only. A request of another cluster is answered INCONSISTENT_CLUSTER_ID.

A request for another directory than this voter's (kraft.version 1) is answered INVALID_VOTER_KEY.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from logctl.engine.broker.request import Answer, Request
from logctl.wire.messages.vote import VoteRequest

if TYPE_CHECKING:
    from logctl.engine.broker.broker import Broker

API_KEY = 52
VERSIONS = (0, 2)


def handle(broker: Broker, request: Request[VoteRequest], now_ms: int) -> Answer:
    return broker.quorum_channel.responder.vote(request.body)
