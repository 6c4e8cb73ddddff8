"""The acknowledgements of one ShareFetch or ShareAcknowledge request, and what the two responses have in common."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from functools import partial
from typing import TYPE_CHECKING, Any, Final

from logctl.engine.broker.partition_lookup import leader_of
from logctl.engine.broker.shares.leader.spans import GAP, REJECT, RENEW
from logctl.engine.broker.shares.state.model import SharePartitionKey
from logctl.security.acl import AclOperation, AclResource
from logctl.wire import errors
from logctl.wire.errors import WireError
from logctl.wire.messages.share_acknowledge import AcknowledgementBatch, LeaderIdAndEpoch, NodeEndpoint

if TYPE_CHECKING:
    from logctl.engine.broker.broker import Broker
    from logctl.engine.broker.request import Request
    from logctl.engine.broker.shares.leader.sessions import PartitionId, ShareSession
    from logctl.engine.broker.shares.leader.share_leader import ShareLeader

_RENEWAL_FROM: Final = 2


def readable_topic(broker: Broker, request: Request[Any], name: PartitionId) -> str:
    """The topic's name, if the partition exists and the sender may read it. Raises WireError."""
    topic = broker.image.topic_by_id(name[0])
    if topic is None:
        raise WireError(errors.UNKNOWN_TOPIC_ID)
    broker.require(request, AclOperation.READ, AclResource.TOPIC, topic.name)
    if name[1] not in topic.partitions:
        raise WireError(errors.UNKNOWN_TOPIC_OR_PARTITION)
    return topic.name


def leader_hint(
    broker: Broker, request: Request[Any], name: PartitionId, endpoints: list[NodeEndpoint]
) -> LeaderIdAndEpoch:
    """The leader to ask instead of this node (KIP-951); its address is added to `endpoints`."""
    leader = leader_of(broker, request, broker.image.topic_names.get(name[0], ""), name[1])
    if leader is None:
        return LeaderIdAndEpoch(-1, -1)
    if leader.host and all(endpoint.node_id != leader.node_id for endpoint in endpoints):
        endpoints.append(NodeEndpoint(leader.node_id, leader.host, leader.port, leader.rack))
    return LeaderIdAndEpoch(leader.node_id, leader.epoch)


def pause_for_request_quota(broker: Broker, request: Request[Any], now_ms: int) -> None:
    """Make a client above its request quota pause. The server does that only for requests that do not wait, and nearly
    all requests of share groups wait for a write."""
    quotas = broker.client_quotas
    usage = None if quotas.time is None else quotas.time.usage(request.peer, request.client_id, now_ms)
    if usage is not None:
        request.throttle_ms = max(request.throttle_ms, min(usage.pause_ms(now_ms), quotas.time_pause_max_ms))


class Acknowledgements:
    """`results` has an error or None for each partition once `writes` is 0; `on_stored` is called after a wait."""

    __slots__ = ("_leader", "_request", "_session", "on_stored", "results", "writes")

    def __init__(self, leader: ShareLeader, request: Request[Any], session: ShareSession) -> None:
        self.results: dict[PartitionId, WireError | None] = {}
        self.writes = 0
        self.on_stored: Callable[[], None] | None = None
        self._leader = leader
        self._request = request
        self._session = session

    def apply(self, now_ms: int) -> None:
        """Acknowledge. A partition that the request names twice counts with its last entry."""
        given = {
            (topic.topic_id, entry.partition_index): entry.acknowledgement_batches
            for topic in self._request.body.topics
            for entry in topic.partitions
        }
        is_any_applied = False
        for name, batches in given.items():
            try:
                if name[0] in self._leader.broker.image.topic_names:
                    self._check_form(batches)
                readable_topic(self._leader.broker, self._request, name)
                self.results[name] = None
                if batches:
                    is_any_applied = True
                    self._acknowledge(name, batches, now_ms)
            except WireError as error:
                self.results[name] = error.with_traceback(None)
        if not is_any_applied:  # as Apache Kafka does
            self.results = {name: error for name, error in self.results.items() if error is not None}

    def close_session(self) -> None:
        """Release the member's other records. If that fails they stay locked, and the response does not say so."""
        self.writes += self._leader.close_session(self._session, self._on_write)

    def _check_form(self, batches: Sequence[AcknowledgementBatch]) -> None:
        may_renew = self._request.version >= _RENEWAL_FROM and self._request.body.is_renew_ack
        previous_last = -1
        for batch in batches:
            first, last, kinds = batch.first_offset, batch.last_offset, batch.acknowledge_types
            if not previous_last <= first <= last:
                raise WireError(errors.INVALID_REQUEST, "The offsets of the acknowledgements are not ascending")
            if len(kinds) not in (1, last - first + 1):
                raise WireError(errors.INVALID_REQUEST, "A range needs one type of acknowledgement, or one an offset")
            if min(kinds) < GAP or max(kinds) > (RENEW if may_renew else REJECT):
                raise WireError(errors.INVALID_REQUEST, "A type of acknowledgement is not valid in this request")
            previous_last = last

    def _acknowledge(self, name: PartitionId, batches: Sequence[AcknowledgementBatch], now_ms: int) -> None:
        partition = self._leader.partitions.get(SharePartitionKey(self._session.group_id, *name))
        if partition is None:
            raise WireError(errors.UNKNOWN_TOPIC_OR_PARTITION)
        if partition.acknowledge(self._session.member_id, batches, now_ms, partial(self._on_result, name, batches)):
            self.writes += 1
        else:
            self._count(batches)

    def _on_result(self, name: PartitionId, batches: Sequence[AcknowledgementBatch], error: WireError | None) -> None:
        self.results[name] = error
        if error is None:
            self._count(batches)
        self._on_write(error)

    def _on_write(self, _error: WireError | None) -> None:
        self.writes -= 1
        if not self.writes and self.on_stored is not None:
            on_stored, self.on_stored = self.on_stored, None
            on_stored()

    def _count(self, batches: Sequence[AcknowledgementBatch]) -> None:
        totals = self._leader.totals.acknowledged
        for batch in batches:
            kinds = batch.acknowledge_types
            for kind in set(kinds):
                totals[kind] += kinds.count(kind) if len(kinds) > 1 else batch.last_offset - batch.first_offset + 1
