"""Fetch (1), versions 4 to 18: record batches from an offset on. Topics by name, from 13 on by id.

Theory of operation
-------------------
The partitions come from the request or its fetch session (`fetch_sessions.py`). The answer has ranges of log files,
never bytes, up to the high watermark or, for `read_committed`, the last stable offset. The limits of the request are
soft by one batch, as in Apache Kafka: the first batch found is returned however large it is. If that is enough
(`min_bytes`), or a partition has an error, or the client does not wait, the answer leaves at once. Otherwise the
request waits in the purgatory and reads again whenever one of its partitions changes, until its deadline.

Errors: those of a session stand in the response itself (from version 7 on), those of a partition beside it, from
version 16 on with the leader to ask instead (KIP-951). From version 12 on a client can send the epoch of its last
record; the answer then says where its log diverges (KIP-595).

A controller listener serves the metadata log (`metadata/quorum_responder.py`). On every other listener a request with a
replica id is from a follower, and needs CLUSTER_ACTION and the current broker epoch. A follower reads to the end of the
log, and its fetch offset confirms what it has on disk (`replication/followers.py`). When its offset is outside the log,
the error comes with the log start offset; a new log start offset is sent at once. Throttled replicas that are not in
sync get nothing while the rate is exceeded (`replication/throttles.py`).

The leader can name a preferred read replica in the consumer's rack (`rack_aware_selector.py`), with no records. An
in-sync follower serves records below the high watermark that it knows. Until it has that from the leader, records above
it are OFFSET_NOT_AVAILABLE; a consumer that is ahead of the follower's log gets OFFSET_OUT_OF_RANGE, and asks the
leader.

A consumer's offset in the remote part of a tiered log is served from a cache (`tiering/remote_reader.py`); while that
is being filled and no partition has records, the request waits for at least `remote.fetch.max.wait.ms`. A follower gets
OFFSET_MOVED_TO_TIERED_STORAGE with the log start offset.

Not implemented: followers before version 15, which send no broker epoch; they get NOT_LEADER_OR_FOLLOWER.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

from logctl.engine.broker.fetch_sessions import CachedPartition, Read, SessionlessFetchContext
from logctl.engine.broker.metadata.loader import TOPIC_ID as METADATA_TOPIC_ID
from logctl.engine.broker.partition_lookup import leader_of, replica_of, topic_name
from logctl.engine.broker.partitions.aborted_transactions import aborted_transactions
from logctl.engine.broker.partitions.file_range import FileRange
from logctl.engine.broker.partitions.purgatory import DelayedOperation
from logctl.engine.broker.partitions.replica import Replica
from logctl.engine.broker.rack_aware_selector import FOLLOWERS_SINCE, chooses_by_rack, nearest
from logctl.engine.broker.request import PARKED, Answer, Request
from logctl.engine.log.disk import DiskFault
from logctl.security.acl import CLUSTER_NAME, AclOperation, AclResource
from logctl.wire import errors
from logctl.wire.errors import WireError
from logctl.wire.messages.fetch import (
    AbortedTransaction,
    EpochEndOffset,
    FetchableTopicResponse,
    FetchPartition,
    FetchRequest,
    FetchResponse,
    LeaderIdAndEpoch,
    NodeEndpoint,
    PartitionData,
    SnapshotId,
)

if TYPE_CHECKING:
    from logctl.engine.broker.broker import Broker
    from logctl.engine.broker.quotas.usage import QuotaUsage

API_KEY = 1
VERSIONS = (4, 18)

READ_COMMITTED: Final = 1
_TOPIC_ID_FROM: Final = 13
_LEADER_TOLD_FROM: Final = 16
_LEADER_MOVED: Final = (errors.NOT_LEADER_OR_FOLLOWER, errors.FENCED_LEADER_EPOCH)
_BELOW_THE_LOCAL_LOG: Final = (errors.OFFSET_OUT_OF_RANGE, errors.OFFSET_MOVED_TO_TIERED_STORAGE)
_NOT_FOUND: Final = (
    errors.UNKNOWN_TOPIC_OR_PARTITION,
    errors.UNKNOWN_TOPIC_ID,
    errors.TOPIC_AUTHORIZATION_FAILED,
)
"""Refused before anything is read: Apache answers with an empty list of aborted transactions, and else with null."""
_NOT_A_REPLICA: Final = -1
"""Consumers say so; lower numbers are theirs too."""
_UNDEFINED: Final = -1
_MOST_TO_COPY: Final = 200
"""Partitions with records in one answer to a follower: it may have to open each log, and must not be long at it."""


def handle(broker: Broker, request: Request[FetchRequest], now_ms: int) -> Answer:
    body = request.body
    if request.peer.at_controller and any(topic.topic_id == METADATA_TOPIC_ID for topic in body.topics):
        response = broker.quorum_channel.responder.fetch(request, now_ms)
        return PARKED if response is None else response
    follower = _follower_id(body)
    if follower != _NOT_A_REPLICA or request.peer.at_controller:
        if code := _follower_error(broker, request):
            return _all_refused(body, code)
        request.from_node = True
        broker.hear_follower(follower, body.max_wait_ms)
    by_id = request.version >= _TOPIC_ID_FROM
    context = broker.sessions.begin(body, by_id=by_id, now_ms=now_ms, follower=follower)
    if context.session is not None and follower == _NOT_A_REPLICA:
        context.session.rest_caught_up(broker.metadata.applied_offset)
    fetching = Fetching(broker, request, context, now_ms)
    fetching.read()
    wait_ms = body.max_wait_ms
    if fetching.awaits_remote:
        wait_ms = max(wait_ms, broker.settings.integer("remote.fetch.max.wait.ms"))
    if wait_ms <= 0 or fetching.enough:
        return fetching.answer(now_ms)
    parked = ParkedFetch(fetching, now_ms + wait_ms)
    if context.session is not None:
        if context.session.parked is not None and not context.session.parked.done:
            broker.waiting.hasten(context.session.parked.request, now_ms)
        context.session.parked = parked
        context.session.wakes_on_mark = fetching.wakes_on_mark
    broker.waiting.park(parked)
    return PARKED


def _follower_error(broker: Broker, request: Request[FetchRequest]) -> int:
    """The error for every partition, where the sender may not replicate."""
    if not broker.may(request, AclOperation.CLUSTER_ACTION, AclResource.CLUSTER, CLUSTER_NAME):
        return errors.TOPIC_AUTHORIZATION_FAILED
    state = request.body.replica_state
    registered = broker.metadata.image.brokers.get(state.replica_id)
    if request.peer.at_controller or registered is None or registered.epoch != state.replica_epoch:
        return errors.NOT_LEADER_OR_FOLLOWER
    return errors.NONE


def _all_refused(body: FetchRequest, code: int) -> FetchResponse:
    """The same error for every partition of the request, without a fetch session."""
    if body.session_epoch > 0:
        return FetchResponse(error_code=errors.FETCH_SESSION_ID_NOT_FOUND)
    topics = [
        FetchableTopicResponse(topic.topic, topic.topic_id, [_error(one.partition, code) for one in topic.partitions])
        for topic in body.topics
    ]
    return FetchResponse(responses=topics)


def _error(partition: int, code: int) -> PartitionData:
    aborted: list[AbortedTransaction] | None = [] if code in _NOT_FOUND else None
    return PartitionData(partition, code, high_watermark=-1, aborted_transactions=aborted, records=b"")


class _StoreIsAway(Exception):
    """Remote storage cannot be read at present."""


class Fetching:
    """One fetch: `read` may be called again and again, `answer` once."""

    def __init__(
        self, broker: Broker, request: Request[FetchRequest], context: SessionlessFetchContext, now_ms: int
    ) -> None:
        self.request = request
        self.follower = _follower_id(request.body)
        self.wakes_on_mark = self.follower == _NOT_A_REPLICA or chooses_by_rack(broker)
        """Whether a new high watermark is a reason to read again."""
        self._now_ms: int | None = now_ms
        self.replicas: list[Replica] = []
        self.broker = broker
        self._context = context
        self._max_bytes = min(request.body.max_bytes, broker.settings.integer("fetch.max.bytes"))
        self._usage = broker.client_quotas.of_fetch(request, now_ms)
        if self._usage is not None:  # larger answers fit badly into the window, and the client gets less than its quota
            self._max_bytes = min(self._max_bytes, max(1, int(self._usage.per_sample)))
        self._min_bytes = min(request.body.min_bytes, self._max_bytes)
        self._results: list[Read] = []
        self._consumed: list[tuple[str, int]] = []
        """The topic and the bytes of each partition with records for a consumer."""
        self._allowed: dict[str | bytes, str] = {}
        """The names of the topics that the current `read` has found and may read, by name or id."""
        self._bytes = 0
        self._throttled_bytes = 0
        self._full = 0
        """Partitions with records for a follower."""
        self._urgent = False
        self.awaits_remote = False
        """A partition has nothing yet because a read from remote storage is under way, or has failed."""

    @property
    def enough(self) -> bool:
        """Whether there is reason to answer now."""
        if self._urgent or self._context.is_empty:
            return True
        return self._bytes > 0 if self.awaits_remote else self._bytes >= self._min_bytes

    def read(self) -> None:
        """Read every partition again that may have something new."""
        self._results, self.replicas, self._consumed, self._allowed = [], [], [], {}
        self._bytes = self._throttled_bytes = self._full = 0
        self._urgent = self.awaits_remote = False
        for wanted in self._context.wanted:
            try:
                result = self._read(wanted)
            except _StoreIsAway:  # answered at the deadline, or clients would ask again without a pause
                self._results.append((wanted, _error(wanted.asked.partition, errors.KAFKA_STORAGE_ERROR)))
                continue
            except WireError as error:
                result = self._failed(wanted, error)
            except DiskFault as fault:
                result = self._failed(wanted, WireError(errors.KAFKA_STORAGE_ERROR, fault.message))
            if result.error_code or result.diverging_epoch.epoch >= 0:
                self._urgent = True
            self._results.append((wanted, result))
        self._now_ms = None

    def answer(self, now_ms: int) -> FetchResponse:
        """The response to what was read last."""
        try:
            if self._usage is not None and self._is_above_quota(self._usage, now_ms):
                return FetchResponse(session_id=self._context.reply_nothing(now_ms))
            session_id, results = self._context.reply(self._results, now_ms)
        except WireError as error:
            return FetchResponse(error_code=error.code)
        if (traffic := self.broker.appends.traffic) is not None:
            traffic.fetched(
                self.broker.image, self._results, self._context.session, by_follower=self.follower != _NOT_A_REPLICA
            )
        if (client := self.request.peer.client) is not None:
            for topic, size_bytes in self._consumed:
                client.fetched[topic].pending += size_bytes
        if self._throttled_bytes:
            self.broker.throttles.leader.record(self._throttled_bytes, now_ms)
        topics: dict[str | bytes, FetchableTopicResponse] = {}
        for wanted, result in results:
            key = wanted.name or wanted.topic_id
            if key not in topics:
                topics[key] = FetchableTopicResponse(wanted.name, wanted.topic_id, [])
            topics[key].partitions.append(result)
        response = FetchResponse(session_id=session_id, responses=list(topics.values()))
        if self._urgent and self.request.version >= _LEADER_TOLD_FROM:
            response.node_endpoints = self._endpoints(results)
        return response

    def release_files(self) -> None:
        self._results = []

    def _is_above_quota(self, usage: QuotaUsage, now_ms: int) -> bool:
        """Count what was read, or answer without it and let the client pause. A batch that is too large for any window
        is answered when its client is within the quota without it, and followed by the pause."""
        if not self._bytes:
            return False
        pause_ms = usage.pause_ms(now_ms, self._bytes)
        self.request.throttle_ms = pause_ms
        is_withheld = pause_ms > 0 and (self._bytes <= usage.allowance or usage.pause_ms(now_ms) > 0)
        if not is_withheld:
            usage.record(self._bytes, now_ms)
        usage.note_pause(pause_ms, now_ms)
        return is_withheld

    def _read(self, wanted: CachedPartition) -> PartitionData:
        asked = wanted.asked
        replica = self._find(wanted)
        if replica.refusal or asked.current_leader_epoch != replica.leader_epoch:
            self._check_serving(replica, asked)
        session = self._context.session
        if session is None:
            self.replicas.append(replica)
        elif wanted.replica is not replica:
            wanted.watch(session, replica)
        if replica.outline is not None and session is not None and self.follower != _NOT_A_REPLICA:
            if replica.outline.has_nothing_for(asked.fetch_offset, asked.last_fetched_epoch):
                return self._data_from_outline(replica, wanted)
            if replica.outline.has_less_for(asked.fetch_offset, asked.last_fetched_epoch, replica.leader_epoch):
                parting = EpochEndOffset(replica.outline.last_epoch, replica.outline.end_offset)
                return PartitionData(asked.partition, diverging_epoch=parting, aborted_transactions=None, records=b"")
        if asked.last_fetched_epoch >= 0:
            diverging = _diverging(replica, asked.last_fetched_epoch, asked.fetch_offset)
            if diverging is not None:
                if replica.log.epochs.is_doubted and self.follower in replica.isr:
                    raise WireError(errors.NOT_LEADER_OR_FOLLOWER)  # or the next leader truncates acknowledged records
                return _partition_data(replica, asked.partition, replica.last_stable_offset, None, None, diverging)
        if self.follower != _NOT_A_REPLICA:
            return self._read_to_copy(wanted, replica)
        return self._read_to_consume(asked, replica)

    def _read_to_consume(self, asked: FetchPartition, replica: Replica) -> PartitionData:
        offset, stable = asked.fetch_offset, replica.last_stable_offset
        committed = self.request.body.isolation_level == READ_COMMITTED
        up_to = stable if committed else replica.high_watermark
        nearer = nearest(self.broker, self.request, replica, offset) if self.request.body.rack_id else None
        try:
            found = replica.read(offset, self._room_bytes(asked), up_to, not self._bytes) if nearer is None else None
        except WireError as error:
            if error.code != errors.OFFSET_MOVED_TO_TIERED_STORAGE:
                raise
            return self._read_remote(asked, replica, stable, committed)
        if found is None:
            result = _partition_data(replica, asked.partition, stable, [] if committed else None, None)
            if nearer is not None:
                result.preferred_read_replica, self._urgent = nearer, True
            return result
        aborted = aborted_transactions(self.broker, replica, offset, up_to, found.length) if committed else None
        if committed and aborted is None:
            return _partition_data(replica, asked.partition, stable, [], None)
        self._bytes += found.length
        self._consumed.append((replica.topic, found.length))
        return _partition_data(replica, asked.partition, stable, aborted, found)

    def _read_remote(self, asked: FetchPartition, replica: Replica, stable: int, committed: bool) -> PartitionData:
        from logctl.engine.broker.tiering.remote_reader import FetchRange, RemoteRead

        tier, room = self.broker.tier, self._room_bytes(asked)
        up_to = stable if committed else replica.high_watermark
        found: RemoteRead | None = RemoteRead(None, [])
        try:
            if tier is None:
                raise WireError(errors.KAFKA_STORAGE_ERROR)
            if room or not self._bytes:
                wanted = FetchRange(asked.fetch_offset, room, up_to, not self._bytes, committed)
                found = tier.remote_reader.read(replica, wanted)
        except WireError as error:
            if error.code != errors.KAFKA_STORAGE_ERROR:
                raise
            self.awaits_remote = True
            raise _StoreIsAway from None
        records, aborted = found or (None, [])
        self.awaits_remote |= found is None
        if records is not None:
            self._bytes += records.length
            self._consumed.append((replica.topic, records.length))
            self._urgent = True  # the rest of a block may be less than the client waits for
        listed = [AbortedTransaction(one.producer_id, one.first_offset) for one in aborted] if committed else None
        return _partition_data(replica, asked.partition, stable, listed, records)

    def _read_to_copy(self, wanted: CachedPartition, replica: Replica) -> PartitionData:
        asked, up_to = wanted.asked, replica.log.written_end
        found = None
        if self._full < _MOST_TO_COPY:
            found = replica.read(asked.fetch_offset, self._room_bytes(asked), up_to, not self._bytes, to_copy=True)
        self._note_progress(replica, asked)
        if wanted.log_start_offset not in (_UNDEFINED, replica.log.start_offset):
            self._urgent = True
        if wanted.high_watermark < replica.high_watermark and self.wakes_on_mark:
            self._urgent = True
        stable = replica.last_stable_offset
        if found is None or self._is_held_back(replica, found.length):
            result = _partition_data(replica, asked.partition, stable, None, None)
            session = self._context.session
            if session is not None and asked.fetch_offset >= up_to and self._knows(wanted, result, replica):
                session.rest(wanted)
            return result
        self._bytes += found.length
        self._full += 1
        followers = replica.followers if self._now_ms is not None else None  # once for a request
        has_space = asked.partition_max_bytes > 0  # a full follower drops intact records too
        if followers is not None and has_space and followers.members[self.follower].note_sent(asked.fetch_offset):
            self.broker.replicas.damages.check_sent(replica, asked.fetch_offset, found.length)
        return _partition_data(replica, asked.partition, stable, None, found)

    def _room_bytes(self, asked: FetchPartition) -> int:
        return min(asked.partition_max_bytes, max(0, self._max_bytes - self._bytes))

    def _check_serving(self, replica: Replica, asked: FetchPartition) -> None:
        """Raises WireError unless this node leads, or is a follower that the asker may read from."""
        client = self.follower == _NOT_A_REPLICA and self.request.version >= FOLLOWERS_SINCE
        if not client or not replica.follows_in_sync(self.broker.node_id):
            replica.check_serving(asked.current_leader_epoch)
            return
        replica.check_epoch(asked.current_leader_epoch)
        if replica.leader_high_watermark < 0 and asked.fetch_offset > replica.high_watermark:
            raise WireError(errors.OFFSET_NOT_AVAILABLE)

    def _data_from_outline(self, replica: Replica, wanted: CachedPartition) -> PartitionData:
        """Nothing new, of a log that need not be opened to know that."""
        assert replica.outline is not None
        start_offset, end_offset, *_ = replica.outline
        self._note_progress(replica, wanted.asked)
        result = PartitionData(
            wanted.asked.partition,
            high_watermark=end_offset,
            last_stable_offset=end_offset,
            log_start_offset=start_offset,
            aborted_transactions=None,
            records=b"",
        )
        if self._knows(wanted, result, replica) and self._context.session is not None:
            self._context.session.rest(wanted)
        return result

    def _knows(self, wanted: CachedPartition, result: PartitionData, replica: Replica) -> bool:
        """Whether an in-sync follower has all this already."""
        followers = replica.followers
        return (
            result.high_watermark == wanted.high_watermark
            and result.log_start_offset == wanted.log_start_offset
            and followers is not None
            and followers.proposed is None
            and self.follower in followers.isr
        )

    def _is_held_back(self, replica: Replica, length: int) -> bool:
        throttle = self.broker.throttles.leader
        if not throttle.names(replica.topic, replica.partition):
            return False
        if self.follower not in replica.isr and throttle.is_exceeded(self.broker.clock()):
            return True
        self._throttled_bytes += length
        return False

    def _note_progress(self, replica: Replica, asked: FetchPartition) -> None:
        """Once for a question, however often it is tried. Raises WireError for a broker that holds no replica."""
        if self._now_ms is not None:
            epoch = self.request.body.replica_state.replica_epoch
            replica.follower_asked(self.follower, epoch, asked.fetch_offset, asked.log_start_offset, self._now_ms)
            self.broker.note_follower(replica, self.follower, is_full=not asked.partition_max_bytes)

    def _find(self, wanted: CachedPartition) -> Replica:
        broker = self.broker
        name = self._allowed.get(wanted.key[0])
        if name is None:
            name = topic_name(broker.metadata.image, wanted.name, wanted.topic_id)
            if not self.request.from_node and not broker.may(self.request, AclOperation.READ, AclResource.TOPIC, name):
                raise WireError(errors.TOPIC_AUTHORIZATION_FAILED)
            self._allowed[wanted.key[0]] = name
        watched = wanted.replica
        return watched if watched is not None and not watched.refusal else replica_of(broker, name, wanted.key[1])

    def _failed(self, wanted: CachedPartition, error: WireError) -> PartitionData:
        result = _error(wanted.asked.partition, error.code)
        if self.follower != _NOT_A_REPLICA and error.code in _BELOW_THE_LOCAL_LOG:
            result.log_start_offset = self._find(wanted).log.start_offset
        if self.request.version >= _LEADER_TOLD_FROM and error.code in _LEADER_MOVED:
            name = topic_name(self.broker.metadata.image, wanted.name, wanted.topic_id)
            leader = leader_of(self.broker, self.request, name, wanted.asked.partition)
            if leader is not None:
                result.current_leader = LeaderIdAndEpoch(leader.node_id, leader.epoch)
        return result

    def _endpoints(self, results: list[Read]) -> list[NodeEndpoint]:
        """The addresses of the leaders that the answers name."""
        named: dict[int, NodeEndpoint] = {}
        for wanted, result in results:
            if result.current_leader.leader_id >= 0:
                name = topic_name(self.broker.metadata.image, wanted.name, wanted.topic_id)
                leader = leader_of(self.broker, self.request, name, result.partition_index)
                if leader is not None and leader.host:
                    named[leader.node_id] = NodeEndpoint(leader.node_id, leader.host, leader.port, leader.rack)
        return list(named.values())


class ParkedFetch(DelayedOperation):
    """A fetch that waits for data."""

    __slots__ = ("_fetching",)

    is_fetch = may_be_hastened = True

    def __init__(self, fetching: Fetching, deadline_ms: int) -> None:
        tier = fetching.broker.tier
        remote = [tier.progress] if tier is not None and fetching.awaits_remote else []
        super().__init__(fetching.request, [*fetching.replicas, *remote], deadline_ms)
        self._fetching = fetching

    def attempt(self, now_ms: int) -> bool:
        self._fetching.read()
        if not self._fetching.enough:
            return False
        self._reply(now_ms)
        return True

    def give_up(self, now_ms: int) -> None:
        self._fetching.read()
        self._reply(now_ms)

    def _reply(self, now_ms: int) -> None:
        self._fetching.broker.reply(self.request, self._fetching.answer(now_ms))
        self._fetching.release_files()  # the session keeps its last parked fetch


def _follower_id(body: FetchRequest) -> int:
    return max(body.replica_id, body.replica_state.replica_id, _NOT_A_REPLICA)


_NO_EPOCH: Final = EpochEndOffset()
_NO_LEADER: Final = LeaderIdAndEpoch()
_NO_SNAPSHOT: Final = SnapshotId()


def _partition_data(
    replica: Replica,
    partition: int,
    stable: int,
    aborted: list[AbortedTransaction] | None,
    records: FileRange | None,
    diverging: EpochEndOffset = _NO_EPOCH,
) -> PartitionData:
    """By position and with shared defaults: this is built for every partition of every fetch."""
    return PartitionData(
        partition,
        errors.NONE,
        replica.high_watermark,
        stable,
        replica.log.start_offset,
        diverging,
        _NO_LEADER,
        _NO_SNAPSHOT,
        aborted,
        -1,
        b"" if records is None else records.data or records,
    )


def _diverging(replica: Replica, last_fetched_epoch: int, fetch_offset: int) -> EpochEndOffset | None:
    """Where our history ends for the epoch the client read last, if that is before what it has (KIP-595)."""
    epoch, end = replica.log.end_offset_for_epoch(last_fetched_epoch)
    if epoch == _UNDEFINED or end == _UNDEFINED:
        message = f"The request's last fetched leader epoch ({last_fetched_epoch}) is not in the partition's log"
        raise WireError(errors.OFFSET_OUT_OF_RANGE, message)
    if epoch < last_fetched_epoch or end < fetch_offset:
        return EpochEndOffset(epoch, end)
    return None
