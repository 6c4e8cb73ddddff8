"""RemoveRaftVoter (81), version 0: makes a voter an observer, which still copies the metadata log (KIP-853).

Answered when the new set of voters is committed; a leader that is removed resigns then. Errors: UNSUPPORTED_VERSION
while voters are fixed (kraft.version 0), VOTER_NOT_FOUND for an id and directory that do not vote, INVALID_REQUEST for
the last voter, REQUEST_TIMED_OUT while another change is under way.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from logctl.engine.broker.metadata.voter_answers import answer_change
from logctl.engine.broker.request import Answer, Request
from logctl.wire.messages.remove_raft_voter import RemoveRaftVoterRequest

if TYPE_CHECKING:
    from logctl.engine.broker.broker import Broker

API_KEY = 81
VERSIONS = (0, 0)


def handle(broker: Broker, request: Request[RemoveRaftVoterRequest], now_ms: int) -> Answer:
    body = request.body
    return answer_change(
        broker,
        request,
        lambda changes, done: changes.remove(body.cluster_id, body.voter_id, body.voter_directory_id, done),
    )
