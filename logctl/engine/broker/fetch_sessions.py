"""Incremental fetch sessions (KIP-227): a client names its partitions once, then only what changes.

Theory of operation
-------------------
A request carries a session id and an epoch, and so says what it is:

    epoch -1             no session; one with that id, if any, ends
    epoch 0              the complete list of partitions; a session begins, unless there is no room for it (id 0)
    epoch n, with an id  a session goes on: partitions named are added or changed, forgotten ones are dropped

`FetchSessions.begin` answers with a context: which partitions to read, and `reply`, which makes the session id and the
partitions of the response. In a session those are the ones with data, an error, or watermarks that have moved since the
last response, or since the request's own, as followers send them (KIP-1166). Partitions that gave data go to the end of
the order, so that a client whose limit is always used up by the first ones gets to the others too.

Of a session's partitions, few move between two requests. So a session reads only those that are *restless*: named by
the request, changed since, or not in a response yet. When a consumer or an in-sync follower has everything, the
partition rests until its replica moves (`CachedPartition` watches the replica), and each request counts as a fetch of
the partition from the same offset. All partitions are read from time to time, and a consumer's also after each change
of the metadata, which may have taken away a permission. A node has one session, which ends when it begins another.

Room is limited. A new session takes the place of the one unused for the longest time, if that is more than two minutes;
else of the smallest that has lived for two minutes and is smaller than itself.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator
from typing import TYPE_CHECKING, Final

from logctl.engine.broker.partitions.purgatory import DelayedOperation, DelayedOperationPurgatory, Watcher
from logctl.engine.broker.partitions.traffic import FetchCounts
from logctl.wire import errors
from logctl.wire.errors import WireError
from logctl.wire.primitives import ZERO_UUID

if TYPE_CHECKING:
    from logctl.engine.broker.partitions.replica import Replica
    from logctl.wire.messages.fetch import FetchPartition, FetchRequest, PartitionData

NO_SESSION: Final = 0
INITIAL_EPOCH: Final = 0
FINAL_EPOCH: Final = -1
EVICTABLE_AFTER_MS: Final = 120_000
_NOT_SAID: Final = (1 << 63) - 1
_EPOCH_MAX: Final = (1 << 31) - 1
_CLIENT: Final = -1
_READ_ALL_MS: Final = 10_000
_READ_ALL_FOR_CLIENT_MS: Final = 1000

Key = tuple[str | bytes, int]
"""The topic's name, or its id where the request speaks of ids, and the partition."""


class CachedPartition(Watcher):
    """A partition to read, as the client asked for it, and what the last response said about it."""

    __slots__ = ("asked", "high_watermark", "key", "log_start_offset", "name", "replica", "session", "topic_id")

    is_fetch = True

    def __init__(self, name: str, topic_id: bytes, asked: FetchPartition) -> None:
        self.name = name
        self.topic_id = topic_id
        self.asked = asked
        self.high_watermark = -1
        self.log_start_offset = -1
        self.session: FetchSession | None = None
        self.replica: Replica | None = None
        """What is watched for a session."""
        self.key: Key = (name if topic_id == ZERO_UUID else topic_id), asked.partition

    def is_caught_up(self) -> bool:
        """Return whether a consumer asks the leader for the high watermark, and knows the partition's offsets."""
        replica, asked = self.replica, self.asked
        return (
            replica is not None
            and not replica.refusal
            and replica.awake
            and asked.fetch_offset == replica.high_watermark == self.high_watermark
            and replica.log.start_offset == self.log_start_offset
            and asked.current_leader_epoch in (-1, replica.leader_epoch)
            and asked.last_fetched_epoch < 0
        )

    def note(self, data: PartitionData) -> bool:
        """Whether a response must have this, remembering that it does.

        An error comes without marks (-1), so that whatever follows it is news.
        """
        news = (
            data.high_watermark != self.high_watermark
            or data.log_start_offset != self.log_start_offset
            or bool(data.records)
            or data.error_code != 0
            or data.diverging_epoch.epoch >= 0
            or data.preferred_read_replica >= 0
        )
        self.high_watermark = data.high_watermark
        self.log_start_offset = data.log_start_offset
        return news

    def watch(self, session: FetchSession, replica: Replica) -> None:
        """Learn of whatever moves this replica, for as long as the session lasts."""
        self.unwatch()
        self.session, self.replica = session, replica
        replica.watch(self)

    def unwatch(self) -> None:
        """Also for a move that was noted in this tick and is reported at its end: the session must not take back a
        partition that the client has dropped."""
        if self.replica is not None:
            self.replica.unwatch(self)
            self.session = self.replica = None

    def stirred(self, waiting: DelayedOperationPurgatory, now_ms: int) -> None:
        if self.session is not None:
            self.session.disturb(self, waiting)

    def marked(self, waiting: DelayedOperationPurgatory, now_ms: int) -> None:
        """A watermark is sent with the next records; another node is answered for its sake only where consumers read
        from it."""
        if self.session is not None and self.session.wakes_on_mark:
            self.session.disturb(self, waiting)
        elif self.session is not None:
            self.session.wake(self)


Read = tuple[CachedPartition, "PartitionData"]


class FetchSession:
    """What is remembered of one client. `epoch` is the one its next request must carry; `follower` the node it is,
    if it is one, with its `broker_epoch`."""

    __slots__ = (
        "broker_epoch",
        "by_id",
        "created_ms",
        "epoch",
        "fetch_counts",
        "follower",
        "metadata_offset",
        "parked",
        "read_all_ms",
        "restless",
        "session_id",
        "used_ms",
        "wakes_on_mark",
        "wanted",
    )

    def __init__(
        self, by_id: bool, wanted: dict[Key, CachedPartition], now_ms: int, follower: int, broker_epoch: int
    ) -> None:
        self.session_id = NO_SESSION
        self.wakes_on_mark = follower == _CLIENT
        self.by_id = by_id
        self.wanted = wanted
        self.fetch_counts = FetchCounts(topic for topic, _ in wanted)
        self.follower = follower
        self.broker_epoch = broker_epoch
        self.restless = dict(wanted)
        """The partitions that must be read."""
        self.metadata_offset = -1
        """The applied metadata when all partitions of a client were last read."""
        self.parked: DelayedOperation | None = None
        """The request that waits for something to move."""
        self.epoch = 1
        self.created_ms = self.used_ms = self.read_all_ms = now_ms

    def update(self, body: FetchRequest, now_ms: int) -> None:
        """Take the changes of an incremental request."""
        for topic in body.topics:
            topic_key = topic.topic if topic.topic_id == ZERO_UUID else topic.topic_id
            for asked in topic.partitions:
                known = self.wanted.get((topic_key, asked.partition))
                if known is None:
                    self.fetch_counts.change(topic_key, 1)
                    known = self.wanted[topic_key, asked.partition] = CachedPartition(
                        topic.topic, topic.topic_id, asked
                    )
                else:
                    known.asked = asked
                    if asked.high_watermark != _NOT_SAID:
                        known.high_watermark = asked.high_watermark
                if known.key not in self.restless:
                    self.wake(known)
        for key in _forgotten(body) if body.forgotten_topics_data else ():
            known = self.wanted.pop(key, None)
            if known is not None:
                self.fetch_counts.change(key[0], -1)
                self.restless.pop(key, None)
                known.unwatch()
        if self.follower != _CLIENT:
            self._read_all_where_due(body.replica_state.replica_epoch, now_ms)
        self.used_ms = now_ms

    def rest_caught_up(self, metadata_offset: int) -> None:
        """Let a consumer's partitions without news rest, unless all are due to be read and checked again."""
        if metadata_offset == self.metadata_offset and self.used_ms - self.read_all_ms < _READ_ALL_FOR_CLIENT_MS:
            for partition in list(filter(CachedPartition.is_caught_up, self.restless.values())):
                del self.restless[partition.key]
        else:
            self.metadata_offset, self.read_all_ms = metadata_offset, self.used_ms
            self.restless.update(self.wanted)

    def _read_all_where_due(self, broker_epoch: int, now_ms: int) -> None:
        if now_ms - self.read_all_ms >= _READ_ALL_MS or broker_epoch != self.broker_epoch:
            self.read_all_ms, self.broker_epoch = now_ms, broker_epoch
            for one in self.wanted.values():
                self.wake(one)

    def rest(self, one: CachedPartition) -> None:
        """It is in no response until its replica moves."""
        self.restless.pop(one.key, None)

    def disturb(self, one: CachedPartition, waiting: DelayedOperationPurgatory) -> None:
        """Its replica has moved."""
        self.wake(one)
        if self.parked is not None and not self.parked.done:
            waiting.look_at(self.parked)
        elif self.follower == _CLIENT:
            one.unwatch()  # until the next read, so that an abandoned session costs nothing

    def wake(self, one: CachedPartition) -> None:
        """It is to be read again."""
        key = one.key
        if key not in self.restless:
            self.restless[key] = one
            followers = one.replica.followers if one.replica is not None else None
            progress = followers.members.get(self.follower) if followers is not None else None
            if progress is not None:
                progress.rested(self.used_ms)

    def close(self) -> None:
        """Nothing is watched any more."""
        self.restless.clear()
        for one in self.wanted.values():
            one.unwatch()


class SessionlessFetchContext:
    """A fetch outside of a session. `session` is the session that watches the replicas, if any."""

    session: FetchSession | None = None

    def __init__(self, wanted: dict[Key, CachedPartition]) -> None:
        self._wanted = wanted

    @property
    def wanted(self) -> list[CachedPartition]:
        """Those to be read now."""
        return list(self._wanted.values())

    @property
    def is_empty(self) -> bool:
        """Nothing is asked for at all."""
        return not self._wanted

    def reply(self, results: list[Read], now_ms: int) -> tuple[int, list[Read]]:
        """The session id and the partitions of the answer. Raises WireError."""
        return NO_SESSION, results

    def reply_nothing(self, now_ms: int) -> int:
        """The session id of an answer without any partition, after which the client asks for the same again."""
        return NO_SESSION


class FullFetchContext(SessionlessFetchContext):
    """A complete fetch that would like a session."""

    def __init__(self, sessions: FetchSessions, session: FetchSession) -> None:
        super().__init__(session.wanted)
        self._sessions = sessions
        self._session = session
        self.session = session if session.follower != _CLIENT else None

    def reply(self, results: list[Read], now_ms: int) -> tuple[int, list[Read]]:
        for wanted, data in results:
            wanted.note(data)
        return self._sessions.register(self._session, now_ms), results


class IncrementalFetchContext(SessionlessFetchContext):
    """An incremental fetch."""

    def __init__(self, session: FetchSession) -> None:
        super().__init__(session.restless)
        self._session = session
        self._epoch = session.epoch
        self.session = session

    @property
    def is_empty(self) -> bool:
        return not self._session.wanted

    def reply(self, results: list[Read], now_ms: int) -> tuple[int, list[Read]]:
        if self._session.epoch != self._epoch:
            raise WireError(
                errors.INVALID_FETCH_SESSION_EPOCH, "A newer request used the fetch session while this fetch waited"
            )
        news = []
        for wanted, data in results:
            if wanted.note(data):
                news.append((wanted, data))
                if data.records and self._wanted.pop(wanted.key, None) is not None:
                    self._wanted[wanted.key] = wanted
        return self._session.session_id, news

    def reply_nothing(self, now_ms: int) -> int:
        return self.reply([], now_ms)[0]


class FetchSessions:
    """All sessions of a node. `fresh_id` draws positive 31-bit numbers at random: a session's id is its only secret."""

    def __init__(self, slots: int, fresh_id: Callable[[], int]) -> None:
        self._slots = slots
        self._fresh_id = fresh_id
        self._sessions: dict[int, FetchSession] = {}  # least recently used first
        self._of_followers: dict[int, FetchSession] = {}

    def __len__(self) -> int:
        return len(self._sessions)

    def begin(
        self, body: FetchRequest, *, by_id: bool, now_ms: int, follower: int = _CLIENT
    ) -> SessionlessFetchContext:
        """`follower`: the node that asks, if it is one. Raises WireError: FETCH_SESSION_ID_NOT_FOUND,
        INVALID_FETCH_SESSION_EPOCH, FETCH_SESSION_TOPIC_ID_ERROR."""
        if body.session_epoch in (INITIAL_EPOCH, FINAL_EPOCH):
            self._end(self._sessions.get(body.session_id))
            wanted = {one.key: one for one in _named(body)}
            if body.session_epoch == FINAL_EPOCH:
                return SessionlessFetchContext(wanted)
            session = FetchSession(by_id, wanted, now_ms, follower, body.replica_state.replica_epoch)
            if follower != _CLIENT:
                self._end(self._of_followers.get(follower))
                self._of_followers[follower] = session
            return FullFetchContext(self, session)
        return self._go_on(body, by_id, now_ms, follower)

    def register(self, session: FetchSession, now_ms: int) -> int:
        """The id of a new session, or NO_SESSION when there is no room (or nothing to remember)."""
        wanted = session.wanted
        if not wanted or (len(self._sessions) >= self._slots and not self._evict(len(wanted), now_ms)):
            self._end(session)
            return NO_SESSION
        session_id = self._fresh_id()
        while session_id in self._sessions or session_id == NO_SESSION:
            session_id = self._fresh_id()
        session.session_id = session_id
        session.created_ms = session.used_ms = now_ms
        self._sessions[session_id] = session
        return session_id

    def _end(self, session: FetchSession | None) -> None:
        if session is None:
            return
        self._sessions.pop(session.session_id, None)
        if self._of_followers.get(session.follower) is session:
            del self._of_followers[session.follower]
        session.close()

    def _go_on(self, body: FetchRequest, by_id: bool, now_ms: int, follower: int) -> SessionlessFetchContext:
        session = self._sessions.get(body.session_id)
        if session is None or session.follower != follower:
            raise WireError(errors.FETCH_SESSION_ID_NOT_FOUND)
        if session.epoch != body.session_epoch:
            raise WireError(errors.INVALID_FETCH_SESSION_EPOCH)
        if session.by_id != by_id:
            raise WireError(errors.FETCH_SESSION_TOPIC_ID_ERROR)
        session.update(body, now_ms)
        if not session.wanted:
            self._end(session)
            return SessionlessFetchContext({})
        self._sessions[session.session_id] = self._sessions.pop(session.session_id)
        session.epoch = 1 if session.epoch == _EPOCH_MAX else session.epoch + 1
        return IncrementalFetchContext(session)

    def _evict(self, newcomer_size: int, now_ms: int) -> bool:
        if not self._sessions:
            return False
        oldest = next(iter(self._sessions.values()))
        if now_ms - oldest.used_ms > EVICTABLE_AFTER_MS:
            self._end(oldest)
            return True
        grown = [one for one in self._sessions.values() if now_ms - one.created_ms > EVICTABLE_AFTER_MS]
        smallest = min(grown, key=lambda one: (len(one.wanted), one.used_ms), default=None)
        if smallest is None or len(smallest.wanted) >= newcomer_size:
            return False
        self._end(smallest)
        return True


def _named(body: FetchRequest) -> Iterator[CachedPartition]:
    for topic in body.topics:
        for asked in topic.partitions:
            yield CachedPartition(topic.topic, topic.topic_id, asked)


def _forgotten(body: FetchRequest) -> Iterator[Key]:
    for topic in body.forgotten_topics_data:
        for partition in topic.partitions:
            yield (topic.topic if topic.topic_id == ZERO_UUID else topic.topic_id), partition
