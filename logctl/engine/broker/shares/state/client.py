"""`broker.share_state`: the state of share partitions, on whichever node their share coordinator is.

Each share partition has a queue of calls, and at most one attempt in flight, which keeps the order. Attempts start at
the end of a tick. Writes that wait next to each other become one write, so that many consumers of a partition share a
record and a round trip. A coordinator on this node is called directly; the others are reached through `NodeChannel`s.

A write may be repeated, or arrive after its successor, without harm (`ranges.py`). So an attempt is abandoned as soon
as the image names another coordinator.
"""

from __future__ import annotations

from collections import deque
from collections.abc import Callable
from itertools import islice
from typing import TYPE_CHECKING, Any, Final, NamedTuple

from logctl.engine.broker.auto_creation import create_missing
from logctl.engine.broker.node_channel import NodeChannel
from logctl.engine.broker.partitions.purgatory import DelayedOperationPurgatory, Watcher
from logctl.engine.broker.request import SHARE_STATE_LANES
from logctl.engine.broker.shares.state.coordinator import has_partition
from logctl.engine.broker.shares.state.messages import answers_in, request_message
from logctl.engine.broker.shares.state.model import (
    SharePartitionKey,
    StateAnswer,
    StateApi,
    StateRequest,
    StateWrite,
    state_partition,
)
from logctl.engine.controller.names import SHARE_STATE_TOPIC
from logctl.wire import errors
from logctl.wire.offsets_topic import partition_for

if TYPE_CHECKING:
    from logctl.engine.broker.broker import Broker
    from logctl.wire.schema import Message

OnAnswer = Callable[[StateAnswer], None]
IsWanted = Callable[[], bool] | None
"""Asked before each attempt; a call that is not wanted any more is answered with NOT_COORDINATOR."""

TIMEOUT_MS: Final = 20_000
"""Longer than the replacement of a hung node, and shorter than the request timeout of clients."""
_CHECK_MS: Final = 50
_LONGEST_PAUSE_MS: Final = 1000
_NO_NODE: Final = -1
_RETRIED: Final = (
    errors.COORDINATOR_LOAD_IN_PROGRESS,
    errors.COORDINATOR_NOT_AVAILABLE,
    errors.NETWORK_EXCEPTION,
    errors.NOT_COORDINATOR,
    errors.REQUEST_TIMED_OUT,
    errors.UNKNOWN_TOPIC_OR_PARTITION,  # the coordinator's image may be older than this node's
)


class _Call(NamedTuple):
    request: StateRequest
    done: OnAnswer
    called_ms: int
    is_wanted: IsWanted


class _Queue:
    """The unanswered calls for one share partition. Without an `attempt`, the next one starts at `resume_ms`."""

    __slots__ = ("attempt", "calls", "key", "last_code", "resume_ms")

    def __init__(self, key: SharePartitionKey) -> None:
        self.key = key
        self.calls: deque[_Call] = deque()
        self.attempt: _Attempt | None = None
        self.resume_ms = 0
        self.last_code = errors.REQUEST_TIMED_OUT


class _Attempt:
    """The first `count` calls of a queue, as one request to a node. Both a `PendingReply` and a `ChannelItem`."""

    __slots__ = ("_on_answer", "count", "node_id", "queue", "request")

    def __init__(self, queue: _Queue, node_id: int, on_answer: Callable[[_Attempt, StateAnswer], None]) -> None:
        self.queue = queue
        self.node_id = node_id
        self.request, self.count = _next_request(queue.calls)
        self._on_answer = on_answer

    @property
    def key(self) -> SharePartitionKey:
        return self.queue.key

    @property
    def is_wanted(self) -> bool:
        return self.queue.attempt is self

    def __call__(self, response: StateAnswer) -> None:
        if self.queue.attempt is self:
            self._on_answer(self, response)

    def fail(self, code: int) -> None:
        self(StateAnswer(code, errors.describe(code).meaning))


class ShareStateClient(Watcher):
    """Each method calls `done` exactly once, never before the method returns, and after the change is durable.

    The requests for one share partition take effect, and are answered, in the order of the calls. The client creates
    `__share_group_state`, and repeats a request while the coordinator is missing, loading or moving. After
    `TIMEOUT_MS` the answer is COORDINATOR_NOT_AVAILABLE, and the change may or may not have been stored.
    """

    def __init__(self, broker: Broker) -> None:
        self._broker = broker
        self._queues: dict[SharePartitionKey, _Queue] = {}
        self._ready: dict[_Queue, None] = {}
        self._channels = [NodeChannel(broker, lane, _message, _deliver, _message_kind) for lane in SHARE_STATE_LANES]
        self._check_due_ms = 0
        self._is_creating_topic = False
        self.writes = self.write_ms = self.timeouts = 0
        """The stored writes and the sum of their waits; the calls of any kind that have timed out."""
        broker.components.add(self)

    def initialize(
        self, key: SharePartitionKey, state_epoch: int, start_offset: int, done: OnAnswer, is_wanted: IsWanted = None
    ) -> None:
        """Create or reset the state. With the start offset UNSET, the leader decides where the group begins.
        Errors: FENCED_STATE_EPOCH, UNKNOWN_TOPIC_OR_PARTITION."""
        self._add(StateRequest(StateApi.INITIALIZE, key, (state_epoch, start_offset)), done, is_wanted)

    def read(self, key: SharePartitionKey, leader_epoch: int, done: OnAnswer) -> None:
        """Read the state as the partition's leader, and fence earlier leaders.
        Errors: FENCED_LEADER_EPOCH, UNKNOWN_TOPIC_OR_PARTITION, INVALID_REQUEST (the state is not initialized)."""
        self._add(StateRequest(StateApi.READ, key, (leader_epoch,)), done)

    def write(self, key: SharePartitionKey, change: StateWrite, done: OnAnswer) -> None:
        """Store a change. Errors: those of `read`, and FENCED_STATE_EPOCH (the state was reset since the read)."""
        self._add(StateRequest(StateApi.WRITE, key, change), done)

    def delete(self, key: SharePartitionKey, done: OnAnswer, is_wanted: IsWanted = None) -> None:
        """Delete the state, if there is any. Error: UNKNOWN_TOPIC_OR_PARTITION."""
        self._add(StateRequest(StateApi.DELETE, key), done, is_wanted)

    def summarize(self, key: SharePartitionKey, done: OnAnswer) -> None:
        """Read the state without its ranges; the start offset is UNSET where there is no state.
        Error: UNKNOWN_TOPIC_OR_PARTITION."""
        self._add(StateRequest(StateApi.SUMMARIZE, key), done)

    def _add(self, request: StateRequest, done: OnAnswer, is_wanted: IsWanted = None) -> None:
        queue = self._queues.get(request.key)
        if queue is None:
            queue = self._queues[request.key] = _Queue(request.key)
            self._start_soon(queue)
        queue.calls.append(_Call(request, done, self._broker.clock(), is_wanted))

    # Attempts.

    def _start_soon(self, queue: _Queue) -> None:
        queue.attempt = None
        self._ready[queue] = None
        self._broker.waiting.look_at(self)

    def stirred(self, waiting: DelayedOperationPurgatory, now_ms: int) -> None:
        ready, self._ready = self._ready, {}
        for queue in ready:
            if queue.calls and queue.attempt is None:
                self._start(queue, now_ms)

    def _start(self, queue: _Queue, now_ms: int) -> None:
        broker, key, is_wanted = self._broker, queue.key, queue.calls[0].is_wanted
        if is_wanted is not None and not is_wanted():
            self._finish(queue, [queue.calls.popleft()], StateAnswer(errors.NOT_COORDINATOR))
            return
        attempt = queue.attempt = _Attempt(queue, self._coordinator_of(key), self._on_answer)
        if not has_partition(broker.image, key):
            attempt.fail(errors.UNKNOWN_TOPIC_OR_PARTITION)
        elif attempt.node_id == broker.node_id and broker.share_coordinator is not None:
            broker.share_coordinator.submit(attempt.request, attempt, now_ms)
        elif attempt.node_id in (_NO_NODE, broker.node_id):
            attempt.fail(errors.COORDINATOR_NOT_AVAILABLE)
            self._create_topic()
        else:
            self._channels[partition_for(key.group_id, len(self._channels))].add(attempt.node_id, attempt)

    def _coordinator_of(self, key: SharePartitionKey) -> int:
        topic = self._broker.image.topics.get(SHARE_STATE_TOPIC)
        return topic.partitions[state_partition(key, len(topic.partitions))].leader if topic else _NO_NODE

    def _create_topic(self) -> None:
        def on_created(refused: dict[str, int]) -> None:
            self._is_creating_topic = False
            if SHARE_STATE_TOPIC in self._broker.image.topics:
                for queue in self._queues.values():
                    if queue.attempt is None:
                        self._start_soon(queue)

        if not self._is_creating_topic and SHARE_STATE_TOPIC not in self._broker.image.topics:
            self._is_creating_topic = True
            create_missing(self._broker, [SHARE_STATE_TOPIC], on_created)

    def _on_answer(self, attempt: _Attempt, answer: StateAnswer) -> None:
        queue, now_ms = attempt.queue, self._broker.clock()
        if answer.code in _RETRIED and has_partition(self._broker.image, queue.key):
            queue.attempt, queue.last_code = None, answer.code
            queue.resume_ms = now_ms + min((now_ms - queue.calls[0].called_ms) // 4, _LONGEST_PAUSE_MS)
            return
        calls = [queue.calls.popleft() for _ in range(attempt.count)]
        if not answer.code and attempt.request.api is StateApi.WRITE:
            self.writes += len(calls)
            self.write_ms += sum(now_ms - call.called_ms for call in calls)
        self._finish(queue, calls, answer)

    def _finish(self, queue: _Queue, calls: list[_Call], answer: StateAnswer) -> None:
        """Answer calls that were taken from the queue."""
        if queue.calls:
            self._start_soon(queue)
        else:
            queue.attempt = None
            del self._queues[queue.key]
        for call in calls:
            self._broker.waiting.call(call.done, answer)

    # Time.

    def tick(self, now_ms: int) -> None:
        """Fail the calls that have timed out, and repeat the attempts that have failed or whose coordinator moved."""
        if now_ms < self._check_due_ms:
            return
        self._check_due_ms = now_ms + _CHECK_MS + len(self._queues) // 20
        for queue in list(self._queues.values()):
            if now_ms - queue.calls[0].called_ms >= TIMEOUT_MS:
                self._time_out(queue, now_ms)
            elif queue.attempt is None:
                if now_ms >= queue.resume_ms:
                    self._start_soon(queue)
            elif queue.attempt.node_id != self._coordinator_of(queue.key):
                self._start_soon(queue)

    def _time_out(self, queue: _Queue, now_ms: int) -> None:
        calls = []
        while queue.calls and now_ms - queue.calls[0].called_ms >= TIMEOUT_MS:
            calls.append(queue.calls.popleft())
        self.timeouts += len(calls)
        reason = self._broker.not_created.get(SHARE_STATE_TOPIC) or errors.describe(queue.last_code).meaning
        message = f"The share coordinator was not available for {TIMEOUT_MS // 1000} s: {reason}"
        self._finish(queue, calls, StateAnswer(errors.COORDINATOR_NOT_AVAILABLE, message))

    def next_deadline_ms(self) -> int | None:
        return self._check_due_ms if self._queues else None


def _next_request(calls: deque[_Call]) -> tuple[StateRequest, int]:
    """The request for the first call, and the number of calls that it stands for: writes with the same epochs are
    joined, with the result that they would have one after the other."""
    first = calls[0].request
    if len(calls) == 1 or first.api is not StateApi.WRITE:
        return first, 1
    state_epoch, leader_epoch, start_offset, complete_count, ranges = first.arguments
    progress, ranges, count = (start_offset, complete_count), list(ranges), 1
    for call in islice(calls, 1, None):
        api, _, change = call.request
        if api is not StateApi.WRITE or change[:2] != (state_epoch, leader_epoch):
            break
        progress = max(progress, change[2:4])
        ranges += change[4]
        count += 1
    return first._replace(arguments=StateWrite(state_epoch, leader_epoch, *progress, ranges)), count


def _message_kind(attempt: _Attempt) -> tuple[StateApi, str]:
    return attempt.request.api, attempt.key.group_id


def _message(attempts: list[_Attempt]) -> Message:
    return request_message([attempt.request for attempt in attempts])


def _deliver(attempts: list[_Attempt], response: Any) -> None:
    answers = {} if response is None else answers_in(response, attempts[0].key.group_id)
    for attempt in attempts:
        if attempt.key in answers:
            attempt(answers[attempt.key])
        else:
            attempt.fail(errors.NETWORK_EXCEPTION)
