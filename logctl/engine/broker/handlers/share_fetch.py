"""ShareFetch (78), versions 1 and 2: a member of a share group acquires records, and may acknowledge earlier ones.

The response has whole batches and the ranges that are now locked for the member. `max_records` is exceeded to keep
batches whole, unless the request asks for a strict limit (version 2). A request that renews locks (version 2) or closes
its session acquires nothing. At the limit of sessions, the refusal comes after `max_wait_ms`.

Differences from Apache Kafka: a start offset by `latest` or `by_duration` is stored at once; `by_duration` starts at
the end if no record is recent enough; a new session notices a reset of the group's offsets before it gets records; a
client above its quota acquires nothing, instead of losing acquired records until their locks expire.
Records below the log start offset are never delivered, their locks do not hold the window, and they leave the lag when
a fetch passes them. An unknown acquire mode is INVALID_REQUEST, not UNKNOWN_SERVER_ERROR, and a `batch_size` of 0 gives
no empty range. Transaction markers and gaps are acquired only together with a record, and otherwise archived, because
librdkafka does not acknowledge a response without records. A group whose state reaches beyond the end of the log, or
covers records that the log has lost, moves back to the first such offset.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from logctl.engine.broker.partitions.purgatory import DelayedOperation
from logctl.engine.broker.request import PARKED, Answer, Request
from logctl.engine.broker.shares.leader.fetching import RECORD_LIMIT_MODE, ShareFetching
from logctl.engine.broker.shares.leader.sessions import CLOSING_EPOCH, OPENING_EPOCH
from logctl.engine.broker.shares.leader.share_leader import admit
from logctl.wire import errors
from logctl.wire.errors import WireError
from logctl.wire.messages.share_fetch import ShareFetchRequest

if TYPE_CHECKING:
    from logctl.engine.broker.broker import Broker

API_KEY = 78
VERSIONS = (1, 2)


def handle(broker: Broker, request: Request[ShareFetchRequest], now_ms: int) -> Answer:
    leader, body = admit(broker, request), request.body
    group_id, member_id, epoch = body.group_id or "", body.member_id or "", body.share_session_epoch
    acknowledges = any(entry.acknowledgement_batches for topic in body.topics for entry in topic.partitions)
    _check(body, acknowledges)
    if epoch != OPENING_EPOCH:
        session = leader.sessions.resume(group_id, member_id, epoch)
    elif (opened := leader.open_session(group_id, member_id, request.peer)) is not None:
        session = opened
    else:
        broker.waiting.park(DelayedSessionRefusal(broker, request, now_ms + body.max_wait_ms))
        return PARKED
    if epoch != CLOSING_EPOCH:
        wanted = [(topic.topic_id, entry.partition_index) for topic in body.topics for entry in topic.partitions]
        forgotten = [(topic.topic_id, number) for topic in body.forgotten_topics_data for number in topic.partitions]
        leader.update_session(session, wanted, forgotten if epoch != OPENING_EPOCH else [])
    fetching = ShareFetching(leader, request, session, now_ms)
    if acknowledges:
        fetching.acknowledgements.apply(now_ms)
    if epoch == CLOSING_EPOCH:
        fetching.acknowledgements.close_session()
    return fetching.finish(now_ms) if epoch == CLOSING_EPOCH or body.is_renew_ack else fetching.start(now_ms)


def _check(body: ShareFetchRequest, acknowledges: bool) -> None:
    if body.is_renew_ack and (body.max_bytes or body.min_bytes or body.max_records or body.max_wait_ms):
        message = "A request that renews locks must have 0 for max_bytes, min_bytes, max_records and max_wait_ms"
        raise WireError(errors.INVALID_REQUEST, message)
    if acknowledges and body.share_session_epoch == OPENING_EPOCH:
        raise WireError(errors.INVALID_REQUEST, "A request that opens a share session cannot acknowledge records")
    if not 0 <= body.share_acquire_mode <= RECORD_LIMIT_MODE:
        raise WireError(errors.INVALID_REQUEST, f"The acquire mode {body.share_acquire_mode} does not exist")


class DelayedSessionRefusal(DelayedOperation):
    """A request for which the node has no session left. The wait keeps its client from asking without a pause."""

    __slots__ = ("_broker",)

    def __init__(self, broker: Broker, request: Request[ShareFetchRequest], deadline_ms: int) -> None:
        super().__init__(request, (), deadline_ms)
        self._broker = broker

    def give_up(self, now_ms: int) -> None:
        self._broker.refuse(self.request, WireError(errors.SHARE_SESSION_LIMIT_REACHED))
