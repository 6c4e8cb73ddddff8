"""ShareAcknowledge (79), versions 1 and 2: a member of a share group accepts, releases or rejects acquired records.

The response leaves when the share coordinator has stored the new states. The acknowledgements of a partition succeed or
fail together; INVALID_RECORD_STATE means that the member does not hold every lock. Version 2 can renew locks. The epoch
-1 closes the session and releases the member's other records. Offsets below the start offset are ignored.

Difference from Apache Kafka: a range from below the start offset to beyond the acquired records is
INVALID_RECORD_STATE, where Apache Kafka can fail with UNKNOWN_SERVER_ERROR.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from logctl.engine.broker.request import PARKED, Answer, Request
from logctl.engine.broker.shares.leader.acknowledgements import Acknowledgements, leader_hint, pause_for_request_quota
from logctl.engine.broker.shares.leader.sessions import CLOSING_EPOCH
from logctl.engine.broker.shares.leader.share_leader import admit
from logctl.wire import errors
from logctl.wire.messages.share_acknowledge import (
    PartitionData,
    ShareAcknowledgeRequest,
    ShareAcknowledgeResponse,
    ShareAcknowledgeTopicResponse,
)

if TYPE_CHECKING:
    from logctl.engine.broker.broker import Broker
    from logctl.engine.broker.shares.leader.sessions import PartitionId
    from logctl.wire.errors import WireError

API_KEY = 79
VERSIONS = (1, 2)


def handle(broker: Broker, request: Request[ShareAcknowledgeRequest], now_ms: int) -> Answer:
    leader, body = admit(broker, request), request.body
    session = leader.sessions.resume(body.group_id or "", body.member_id or "", body.share_session_epoch)
    acknowledgements = Acknowledgements(leader, request, session)
    acknowledgements.apply(now_ms)
    if body.share_session_epoch == CLOSING_EPOCH:
        acknowledgements.close_session()
    results = acknowledgements.results
    if not acknowledgements.writes:
        return _response(broker, request, results)
    acknowledgements.on_stored = lambda: broker.reply(request, _response(broker, request, results))
    return PARKED


def _response(
    broker: Broker, request: Request[ShareAcknowledgeRequest], results: dict[PartitionId, WireError | None]
) -> ShareAcknowledgeResponse:
    lock_ms = broker.groups.share_settings(request.body.group_id or "").lock_duration_ms
    response = ShareAcknowledgeResponse(acquisition_lock_timeout_ms=lock_ms)
    topics: dict[bytes, list[PartitionData]] = {}
    for name, error in results.items():
        result = PartitionData(name[1]) if error is None else PartitionData(name[1], error.code, error.message)
        if result.error_code == errors.NOT_LEADER_OR_FOLLOWER:
            result.current_leader = leader_hint(broker, request, name, response.node_endpoints)
        topics.setdefault(name[0], []).append(result)
    response.responses = [ShareAcknowledgeTopicResponse(*entry) for entry in topics.items()]
    pause_for_request_quota(broker, request, broker.clock())
    return response
