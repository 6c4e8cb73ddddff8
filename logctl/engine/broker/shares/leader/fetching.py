"""One ShareFetch request: acquiring records from the partitions of its session, and its response.

Theory of operation
-------------------
The acknowledgements are applied first, and their writes run while the fetch acquires records or waits for some. The
response leaves when both are done. A waiting fetch watches its replicas and share partitions; they wake their watchers
in the order of arrival, so the member that has waited longest gets the next records. A partition that has had records
moves to the end of its session, so partitions take turns.

An error of one partition does not end the wait, unless it comes from a change of leader or from reading the log: a
client asks again at once.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

from logctl.engine.broker.partitions.purgatory import DelayedOperation, WatchKey
from logctl.engine.broker.request import PARKED, Answer, Request
from logctl.engine.broker.shares.leader.acknowledgements import (
    Acknowledgements,
    leader_hint,
    pause_for_request_quota,
    readable_topic,
)
from logctl.engine.broker.shares.leader.log_reader import ReadLimits, readable_end
from logctl.engine.broker.shares.leader.sessions import PartitionId, ShareSession
from logctl.engine.broker.shares.leader.spans import Demand
from logctl.engine.broker.shares.state.model import SharePartitionKey
from logctl.engine.broker.tiering.faults import ReadPending
from logctl.engine.log.disk import DiskFault
from logctl.wire import errors
from logctl.wire.errors import WireError
from logctl.wire.messages.share_fetch import (
    AcquiredRecords,
    PartitionData,
    ShareFetchableTopicResponse,
    ShareFetchRequest,
    ShareFetchResponse,
)

if TYPE_CHECKING:
    from logctl.engine.broker.shares.leader.partition import SharePartition
    from logctl.engine.broker.shares.leader.share_leader import ShareLeader
    from logctl.engine.broker.shares.leader.spans import DeliveryRules

RECORD_LIMIT_MODE: Final = 1
_LOAD_WAIT_MS: Final = 500
"""A fetch waits at least so long for the stored state, so that a client that does not wait finds records too."""


class ShareFetching:
    """`start` returns the response, or PARKED and replies later."""

    def __init__(
        self, leader: ShareLeader, request: Request[ShareFetchRequest], session: ShareSession, now_ms: int
    ) -> None:
        self.request = request
        self.acknowledgements = Acknowledgements(leader, request, session)
        self._leader = leader
        self._broker = broker = leader.broker
        self._session = session
        self._epoch = session.epoch
        self._partitions: dict[PartitionId, SharePartition] = {}
        self._results: dict[PartitionId, PartitionData] = {}
        self._usage = broker.client_quotas.of_fetch(request, now_ms)
        self._max_bytes = min(request.body.max_bytes, broker.settings.integer("fetch.max.bytes"))
        if self._usage is not None:
            self._max_bytes = min(self._max_bytes, max(1, int(self._usage.per_sample)))
        self._sent_bytes = 0
        self._is_urgent = self._has_open_window = False
        self._deadline_ms = now_ms + request.body.max_wait_ms
        self._least_wait_ms = 0
        """Above 0 while a read of the state or of remote storage is under way, for which the deadline is extended."""
        self._is_superseded = False
        """Another request has used or closed the session meanwhile."""

    def start(self, now_ms: int) -> Answer:
        """Acquire from the session's partitions."""
        self._find_partitions(now_ms)
        if not self._partitions or self.attempt(now_ms):
            return self.finish(now_ms)
        places: list[WatchKey] = [*self._partitions.values(), *(entry.replica for entry in self._partitions.values())]
        if self._broker.tier is not None and any(map(_has_remote_part, self._partitions.values())):
            places.append(self._broker.tier.progress)
        self._broker.waiting.park(ParkedShareFetch(self, places, max(self._deadline_ms, now_ms + self._least_wait_ms)))
        return PARKED

    def _find_partitions(self, now_ms: int) -> None:
        session, wants_records = self._session, self.request.body.max_records != 0 and self._max_bytes != 0
        for name in session.partitions:
            key = SharePartitionKey(session.group_id, *name)
            try:
                topic = readable_topic(self._broker, self.request, name)
                session.topic_ids.add(name[0])
                if wants_records:
                    self._partitions[name] = self._leader.partition_of(key, topic, now_ms)
                else:
                    session.partitions[name] = False
            except WireError as error:
                is_deleted = error.code == errors.UNKNOWN_TOPIC_ID and name[0] in session.topic_ids
                code = errors.UNKNOWN_TOPIC_OR_PARTITION if is_deleted else error.code
                self._results[name] = _without_records(name, code)

    # Acquiring.

    def attempt(self, now_ms: int) -> bool:
        """Acquire records if there are `min_bytes` of them, or any at the deadline. Returns whether to respond."""
        session = self._session
        if session.is_closed or session.epoch != self._epoch:
            self._is_superseded = True
            return True
        self._least_wait_ms, self._has_open_window = 0, False
        rules = self._leader.rules_of(session.group_id)
        is_committed = self._broker.groups.share_settings(session.group_id).read_committed
        ready = [name for name in self._partitions if self._has_records(name, rules, is_committed, now_ms)]
        min_bytes = min(self.request.body.min_bytes, self._max_bytes)
        is_due = (min_bytes <= 0 and self._has_open_window) or now_ms >= self._deadline_ms
        if ready and (is_due or min_bytes == 1 or self._has_bytes(ready, rules, is_committed, min_bytes)):
            if self._usage is not None and (pause_ms := self._usage.pause_ms(now_ms)):
                self.request.throttle_ms = pause_ms
                self._usage.note_pause(pause_ms, now_ms)
                return True
            self._acquire(ready, rules, is_committed, now_ms)
        return self._is_urgent or self._sent_bytes > 0 or (is_due and not self._least_wait_ms)

    def _has_records(self, name: PartitionId, rules: DeliveryRules, is_committed: bool, now_ms: int) -> bool:
        partition = self._partitions[name]
        try:
            partition.replica.check_serving()
            if partition.load_error:
                self._results[name] = _without_records(name, partition.load_error)
                return False
            if partition.is_dropped:
                self._is_urgent = True
                return False
            offset = partition.next_offset(rules, now_ms)
        except (ReadPending, WireError, DiskFault) as problem:
            self._note(name, problem)
            return False
        if offset is None:
            return False
        self._has_open_window = True
        if self._session.partitions[name]:
            self._results.setdefault(name, _without_records(name, errors.NONE))
        return offset < readable_end(partition.replica, is_committed)

    def _has_bytes(self, ready: list[PartitionId], rules: DeliveryRules, is_committed: bool, min_bytes: int) -> bool:
        """Records in an older segment or in remote storage are enough, because a read ends with their file."""
        for name in ready:
            partition = self._partitions[name]
            try:
                excerpt = partition.read(rules, ReadLimits(self._max_bytes, True, is_committed))
            except ReadPending, WireError, DiskFault:
                return True
            if excerpt is not None:
                min_bytes -= excerpt.size_bytes if excerpt.is_at_end else min_bytes
        return min_bytes <= 0

    def _acquire(self, ready: list[PartitionId], rules: DeliveryRules, is_committed: bool, now_ms: int) -> None:
        body, totals = self.request.body, self._leader.totals
        missing, is_strict = body.max_records, body.share_acquire_mode == RECORD_LIMIT_MODE
        for index, name in enumerate(ready):
            room_bytes = (self._max_bytes - self._sent_bytes) // (len(ready) - index)
            if missing <= 0 or room_bytes < 0:
                return
            demand = Demand(self._session.member_id, missing, body.batch_size, is_strict)
            limits = ReadLimits(room_bytes, not self._sent_bytes, is_committed)
            try:
                acquired = self._partitions[name].acquire(demand, rules, limits, now_ms)
            except (ReadPending, WireError, DiskFault) as problem:
                self._note(name, problem)
                continue
            if acquired is not None:
                records, deliveries = acquired
                ranges = [AcquiredRecords(*delivery) for delivery in deliveries]
                self._results[name] = PartitionData(name[1], records=records, acquired_records=ranges)
                self._sent_bytes += records.length
                partition = self._partitions[name]
                if (client := self.request.peer.client) is not None:
                    client.fetched[partition.replica.topic].pending += records.length
                for first, last, count in deliveries:
                    size = last - first + 1
                    missing -= size
                    totals.delivered += size
                    partition.deliveries += size
                    if count > 1:
                        totals.redelivered += size
                        partition.redeliveries += size

    def _note(self, name: PartitionId, problem: ReadPending | WireError | DiskFault) -> None:
        partition = self._partitions[name]
        if isinstance(problem, ReadPending):
            is_remote = not partition.reads_under_way and _has_remote_part(partition)
            wait_ms = self._broker.settings.integer("remote.fetch.max.wait.ms") if is_remote else _LOAD_WAIT_MS
            self._least_wait_ms = max(self._least_wait_ms, wait_ms)
            return
        code = problem.code if isinstance(problem, WireError) else errors.KAFKA_STORAGE_ERROR
        self._results[name] = _without_records(name, code)
        is_store_away = code == errors.KAFKA_STORAGE_ERROR and _has_remote_part(partition)
        self._is_urgent |= not is_store_away

    # The response.

    def finish(self, now_ms: int) -> Answer:
        """The fetch is done: the response, or PARKED while acknowledgements are being written."""
        if not self.acknowledgements.writes:
            return self._response(now_ms)
        self.acknowledgements.on_stored = lambda: self.reply(self._broker.clock())
        return PARKED

    def reply(self, now_ms: int) -> None:
        """The same for a request that was parked."""
        if (answer := self.finish(now_ms)) is not PARKED:
            self._broker.reply(self.request, answer)

    def _response(self, now_ms: int) -> ShareFetchResponse:
        broker, request = self._broker, self.request
        lock_ms = broker.groups.share_settings(self._session.group_id).lock_duration_ms
        response = ShareFetchResponse(acquisition_lock_timeout_ms=lock_ms)
        if self._is_superseded and self._session.epoch != self._epoch:
            response.error_code, self._results = errors.INVALID_SHARE_SESSION_EPOCH, {}
        self._account(now_ms)
        for name, error in self.acknowledgements.results.items():
            result = self._results.get(name) or self._results.setdefault(name, _without_records(name, errors.NONE))
            if error is not None:
                result.acknowledge_error_code, result.acknowledge_error_message = error.code, error.message
        topics: dict[bytes, list[PartitionData]] = {}
        for name, result in self._results.items():
            if result.error_code == errors.NOT_LEADER_OR_FOLLOWER:
                result.current_leader = leader_hint(broker, request, name, response.node_endpoints)
            topics.setdefault(name[0], []).append(result)
        response.responses = [ShareFetchableTopicResponse(*entry) for entry in topics.items()]
        return response

    def _account(self, now_ms: int) -> None:
        """Note the results in the session, the metrics and the quotas."""
        partitions, traffic = self._session.partitions, self._broker.appends.traffic
        for name, result in self._results.items():
            if name in partitions:
                if result.acquired_records:
                    del partitions[name]
                partitions[name] = result.error_code != errors.NONE
            if traffic is not None and result.acquired_records:
                traffic[name[0]].bytes_out += len(result.records)
        if self._usage is not None and self._sent_bytes:
            self.request.throttle_ms = self._usage.record(self._sent_bytes, now_ms)
            self._usage.note_pause(self.request.throttle_ms, now_ms)
        pause_for_request_quota(self._broker, self.request, now_ms)


class ParkedShareFetch(DelayedOperation):
    """A share fetch that waits for records."""

    __slots__ = ("_fetching",)

    def __init__(self, fetching: ShareFetching, places: list[WatchKey], deadline_ms: int) -> None:
        super().__init__(fetching.request, places, deadline_ms)
        self._fetching: ShareFetching | None = fetching
        """None at the end: the purgatory keeps a finished operation for a while, which must not keep files open."""

    def attempt(self, now_ms: int) -> bool:
        fetching = self._fetching
        if fetching is not None and fetching.attempt(now_ms):
            self._fetching = None
            fetching.reply(now_ms)
        return self._fetching is None

    def give_up(self, now_ms: int) -> None:
        fetching, self._fetching = self._fetching, None
        if fetching is not None:
            fetching.attempt(now_ms)
            fetching.reply(now_ms)


def _has_remote_part(partition: SharePartition) -> bool:
    return partition.replica.is_leader and partition.replica.awake and partition.replica.log.has_remote_part


def _without_records(name: PartitionId, code: int) -> PartitionData:
    return PartitionData(name[1], code, records=b"")
