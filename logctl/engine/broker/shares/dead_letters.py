"""`broker.dead_letters`: writes rejected and exhausted records of share groups to dead-letter topics (KIP-1191).

The letters of source partition N go to partition N modulo the number of partitions of the dead-letter topic, with
acks=all. Each share partition has a queue and one batch in flight. Letters may be written twice, after a timeout or a
change of leader.

As in Apache Kafka, records are archived even if their letters cannot be written, so that a broken dead-letter topic
does not stop the group. A wrong setting drops the letters at once, a retriable error after `TIMEOUT_MS` without
progress. The node's log names the offsets and the reason.
"""

from __future__ import annotations

from collections import defaultdict, deque
from collections.abc import Callable, Iterator
from dataclasses import dataclass, field
from enum import Enum
from typing import TYPE_CHECKING, Any, Final

from logctl.engine.broker.node_channel import NodeChannel
from logctl.engine.broker.partition_lookup import replica_of
from logctl.engine.broker.partitions.purgatory import DelayedOperationPurgatory, Watcher
from logctl.engine.broker.request import DEAD_LETTER_LANE
from logctl.engine.broker.shares.dead_letter_records import DeadLetter, DeadLetterBuilder
from logctl.engine.broker.shares.state.model import SharePartitionKey
from logctl.engine.log.disk import DiskFault
from logctl.wire import errors
from logctl.wire.errors import WireError
from logctl.wire.messages.create_topics import CreatableTopic, CreatableTopicConfig, CreateTopicsRequest
from logctl.wire.messages.produce import PartitionProduceData, ProduceRequest, TopicProduceData
from logctl.wire.records import build_batch

if TYPE_CHECKING:
    from logctl.engine.broker.broker import Broker
    from logctl.engine.controller.image import TopicImage

TIMEOUT_MS: Final = 30_000
_CONTENT_TIMEOUT_MS: Final = 15_000
"""After so long a letter is written without the content that remote storage or a disk does not deliver."""
_REPLICATION_TIMEOUT_MS: Final = 10_000
_CREATION_MS: Final = 3000
_CHECK_MS: Final = 50
_LONGEST_PAUSE_MS: Final = 1000
_LOG_INTERVAL_MS: Final = 10_000
_FEATURE_LEVEL: Final = 2
_TOPIC_NAME: Final = "errors.deadletterqueue.topic.name"
_ENABLED_ON_TOPIC: Final = "errors.deadletterqueue.group.enable"
_PREFIX: Final = "errors.deadletterqueue.topic.name.prefix"
_AUTO_CREATE: Final = "errors.deadletterqueue.auto.create.topics.enable"


class DeadLetterCause(Enum):
    """Why a record is archived. The value is Apache's text for the header `__dlq.errors.message`."""

    REJECTED = "Offset rejected by client."
    DELIVERY_LIMIT = "Offset delivery count exceeded the threshold."


@dataclass(slots=True)
class DeadLetterTotals:
    """The letters of one group on this node. Those `without_content` were written, but lack a wanted copy."""

    written: int = 0
    without_content: int = 0
    dropped: int = 0
    logged_ms: int | None = None


@dataclass(slots=True)
class _Job:
    """One call of `write`; `offsets` are those whose letters are neither written nor dropped."""

    offsets: range
    delivery_count: int
    cause: DeadLetterCause
    done: Callable[[], None]


@dataclass(slots=True, eq=False)
class _Queue:
    """The jobs of one share partition. `error` is the outcome of the batch in flight, or of the last attempt."""

    key: SharePartitionKey
    builder: DeadLetterBuilder
    progress_ms: int
    jobs: deque[_Job] = field(default_factory=deque)
    batch: _Batch | None = None
    resume_ms: int = 0
    error: WireError | None = None

    def letters(self) -> Iterator[DeadLetter]:
        for job in self.jobs:
            for offset in job.offsets:
                yield DeadLetter(offset, job.delivery_count, job.cause.value, job.cause is DeadLetterCause.REJECTED)

    def count(self) -> int:
        return sum(len(job.offsets) for job in self.jobs)


@dataclass(slots=True, eq=False)
class _Batch:
    """The next `count` letters of a queue in flight: a `ChannelItem`, or a pending batch of a replica of this node."""

    queue: _Queue
    topic: TopicImage
    partition: int
    data: memoryview
    count: int
    on_outcome: Callable[[_Queue], None]
    deadline_ms: int
    last_offset: int = -1
    is_decided: bool = False

    @property
    def key(self) -> tuple[bytes, int]:
        return self.topic.topic_id, self.partition

    @property
    def is_wanted(self) -> bool:
        return self.queue.batch is self

    def decide(self, error: WireError | None) -> None:
        if self.is_wanted:
            self.is_decided, self.queue.error = True, error
            self.on_outcome(self.queue)


@dataclass(slots=True)
class _Creation:
    """The latest request for a missing topic. Until `expires_ms` the topic's letters meet `error`."""

    error: WireError
    expires_ms: int


class DeadLetterWriter(Watcher):
    """The leader stores the state "archiving", calls `write`, and archives the records when `done` is called."""

    def __init__(self, broker: Broker) -> None:
        self._broker = broker
        self._queues: dict[SharePartitionKey, _Queue] = {}
        self._ready: dict[_Queue, None] = {}
        self._channel = NodeChannel(broker, DEAD_LETTER_LANE, _produce_request, _deliver)
        self._creations: dict[str, _Creation] = {}
        self._check_due_ms = 0
        self.totals: dict[str, DeadLetterTotals] = defaultdict(DeadLetterTotals)
        """By group id."""
        broker.components.add(self)

    def is_enabled(self, group_id: str) -> bool:
        """Whether share.version is at least 2 and the group names a dead-letter topic."""
        has_feature = self._broker.image.features.get("share.version", 0) >= _FEATURE_LEVEL
        return has_feature and bool(self._topic_name(group_id))

    def write(
        self,
        key: SharePartitionKey,
        first_offset: int,
        last_offset: int,
        delivery_count: int,
        cause: DeadLetterCause,
        done: Callable[[], None],
    ) -> None:
        """Write a dead letter for each offset of the range. `done` is called exactly once and never before this method
        returns: when the letters are stored, or when the write has failed for good, which is logged and counted."""
        queue = self._queues.get(key)
        if queue is None:
            queue = self._queues[key] = _Queue(key, DeadLetterBuilder(self._broker, key), self._broker.clock())
            self._continue_soon(queue)
        queue.jobs.append(_Job(range(first_offset, last_offset + 1), delivery_count, cause, done))

    def count_disabled(self, key: SharePartitionKey, topic: str, first_offset: int, count: int) -> None:
        """Log and count records of a group with a dead-letter topic that share.version denies their letters."""
        if not self.is_enabled(key.group_id):
            reason = f"dead letters need the feature share.version at level {_FEATURE_LEVEL}"
            self._count_dropped(key, topic, first_offset, count, reason, self._broker.clock())

    def _topic_name(self, group_id: str) -> str:
        return self._broker.groups.share_settings(group_id).dead_letter_topic

    # Sending.

    def _continue_soon(self, queue: _Queue) -> None:
        self._ready[queue] = None
        self._broker.waiting.look_at(self)

    def stirred(self, waiting: DelayedOperationPurgatory, now_ms: int) -> None:
        ready, self._ready = self._ready, {}
        for queue in ready:
            if queue.batch is not None and queue.batch.is_decided:
                self._on_outcome(queue, queue.batch.count, now_ms)
            elif queue.batch is None and queue.jobs:
                try:
                    self._send(queue, now_ms)
                except WireError as error:
                    queue.error = error
                    self._on_outcome(queue, queue.batch.count if queue.batch else queue.count(), now_ms)

    def _send(self, queue: _Queue, now_ms: int) -> None:
        """Raises WireError."""
        broker, topic = self._broker, self._topic_of(queue.key.group_id)
        if topic.topic_id == queue.key.topic_id:
            raise WireError(errors.INVALID_CONFIG, "the group reads its own dead-letter topic, so letters would loop")
        partition = queue.key.partition % len(topic.partitions)
        leader = topic.partitions[partition].leader
        if leader < 0:
            raise WireError(errors.LEADER_NOT_AVAILABLE, f"{topic.name}-{partition} has no leader")
        configs = broker.image.topic_configs(topic.name)
        max_bytes = min(
            int(configs.get("max.message.bytes") or broker.settings.integer("message.max.bytes")),
            int(configs.get("segment.bytes") or broker.settings.integer("log.segment.bytes")),
        )
        copies = broker.groups.share_settings(queue.key.group_id).dead_letters_copy_record
        waits = now_ms - queue.progress_ms < _CONTENT_TIMEOUT_MS
        needs_keys = "compact" in configs.get("cleanup.policy", broker.settings.text("log.cleanup.policy"))
        records = queue.builder.build(queue.letters(), max_bytes, copies=copies, waits=waits, needs_keys=needs_keys)
        if not records:
            if queue.builder.taken:
                self._pass_taken(queue, now_ms)
            return
        data, deadline_ms = memoryview(build_batch(records)), now_ms + _REPLICATION_TIMEOUT_MS
        batch = queue.batch = _Batch(queue, topic, partition, data, len(records), self._continue_soon, deadline_ms)
        if leader != broker.node_id:
            self._channel.add(leader, batch)
            return
        replica = replica_of(broker, topic.name, partition)
        try:
            batch.last_offset = replica.append(data, -1, now_ms).last_offset
        except DiskFault as fault:
            raise WireError(errors.KAFKA_STORAGE_ERROR, fault.message) from fault
        replica.add_pending(batch)

    def _topic_of(self, group_id: str) -> TopicImage:
        """Raises WireError: INVALID_CONFIG, or a retriable error while the topic is being created."""
        image, settings, name = self._broker.image, self._broker.settings, self._topic_name(group_id)
        topic, prefix = image.topics.get(name), settings.text(_PREFIX)
        if not name:
            problem = f"the group's {_TOPIC_NAME} is not set any more"
        elif name.startswith("__"):
            problem = f"the name of topic {name} begins with __"
        elif not name.startswith(prefix):
            problem = f"the name of topic {name} does not begin with {prefix!r} ({_PREFIX})"
        elif topic is None and not settings.flag(_AUTO_CREATE):
            problem = f"topic {name} does not exist; create it with {_ENABLED_ON_TOPIC}=true, or set {_AUTO_CREATE}"
        elif topic is None:
            error = self._creation_of(name).error
            raise WireError(error.code, error.message)
        elif image.topic_configs(name).get(_ENABLED_ON_TOPIC, "").strip().lower() != "true":
            problem = f"topic {name} lacks {_ENABLED_ON_TOPIC}=true"
        else:
            return topic
        raise WireError(errors.INVALID_CONFIG, problem)

    def _creation_of(self, name: str) -> _Creation:
        """Ask the controller for the topic, unless that was done lately."""

        def on_response(response: Any) -> None:
            for result in response.topics if response else ():
                if result.error_code not in (errors.NONE, errors.TOPIC_ALREADY_EXISTS):
                    message = f"topic {name} cannot be created: {result.error_message}"
                    creation.error = WireError(result.error_code, message)

        now_ms = self._broker.clock()
        if name not in self._creations or now_ms >= self._creations[name].expires_ms:
            waiting = WireError(errors.UNKNOWN_TOPIC_OR_PARTITION, f"topic {name} is not created yet")
            creation = self._creations[name] = _Creation(waiting, now_ms + _CREATION_MS)
            configs = {_ENABLED_ON_TOPIC: "true", "message.timestamp.type": "CreateTime"}
            topic = CreatableTopic(name, -1, -1, configs=[CreatableTopicConfig(*entry) for entry in configs.items()])
            self._broker.ask_controller(CreateTopicsRequest(topics=[topic]), on_response)
        return self._creations[name]

    # Outcomes.

    def _on_outcome(self, queue: _Queue, count: int, now_ms: int) -> None:
        """So many letters are written, or have met `queue.error`: those of the batch, or else all."""
        batch, queue.batch, error = queue.batch, None, queue.error
        if error is None:
            totals = self.totals[queue.key.group_id]
            totals.written += count - queue.builder.without_content
            totals.without_content += queue.builder.without_content
            self._pass_taken(queue, now_ms)
        elif errors.describe(error.code).retriable:
            queue.resume_ms = now_ms + min((now_ms - queue.progress_ms) // 4, _LONGEST_PAUSE_MS)
        else:
            self._drop(queue, queue.builder.taken if batch else count, error.message, now_ms)

    def _pass_taken(self, queue: _Queue, now_ms: int) -> None:
        """Finish the letters of the last build, and report those that were left out for lack of a key."""
        builder = queue.builder
        if builder.keyless:
            reason = "the dead-letter topic is compacted, and these letters have no key"
            self._count_dropped(queue.key, builder.topic, builder.keyless[0], len(builder.keyless), reason, now_ms)
        self._advance(queue, builder.taken, now_ms)

    def _drop(self, queue: _Queue, count: int, reason: str, now_ms: int) -> None:
        self._count_dropped(queue.key, queue.builder.topic, queue.jobs[0].offsets.start, count, reason, now_ms)
        self._advance(queue, count, now_ms)

    def _count_dropped(
        self, key: SharePartitionKey, topic: str, first_offset: int, count: int, reason: str, now_ms: int
    ) -> None:
        totals = self.totals[key.group_id]
        totals.dropped += count
        if totals.logged_ms is None or now_ms - totals.logged_ms >= _LOG_INTERVAL_MS:
            totals.logged_ms = now_ms
            self._broker.log_event(
                "shares",
                f"Share group {key.group_id!r} archives {count} record(s) of {topic}-{key.partition}, the first at "
                f"offset {first_offset}, without dead letters ({totals.dropped} on this node so far): {reason}",
            )

    def _advance(self, queue: _Queue, count: int, now_ms: int) -> None:
        """Take the first `count` letters from the queue, and report the jobs that have none left."""
        finished = []
        while queue.jobs and len(queue.jobs[0].offsets) <= count:
            finished.append(queue.jobs.popleft())
            count -= len(finished[-1].offsets)
        queue.batch, queue.error, queue.progress_ms = None, None, now_ms
        if queue.jobs:
            queue.jobs[0].offsets = queue.jobs[0].offsets[count:]
            self._continue_soon(queue)
        else:
            del self._queues[queue.key]
        for job in finished:
            self._broker.waiting.call(job.done)

    # Time.

    def tick(self, now_ms: int) -> None:
        """Drop the letters that have timed out, and repeat the attempts that have failed or wait for contents."""
        if now_ms < self._check_due_ms:
            return
        self._check_due_ms = now_ms + _CHECK_MS
        for queue in list(self._queues.values()):
            if queue.batch is not None and queue.batch.is_decided:
                continue
            if now_ms - queue.progress_ms >= TIMEOUT_MS:
                error = queue.error or WireError(errors.REQUEST_TIMED_OUT)
                self._drop(queue, queue.count(), error.message, now_ms)
            elif queue.batch is None and now_ms >= queue.resume_ms:
                self._continue_soon(queue)

    def next_deadline_ms(self) -> int | None:
        return self._check_due_ms if self._queues else None


def _produce_request(batches: list[_Batch]) -> ProduceRequest:
    topics: dict[bytes, TopicProduceData] = {}
    for batch in batches:
        topic = topics.setdefault(batch.topic.topic_id, TopicProduceData(batch.topic.name, batch.topic.topic_id))
        topic.partition_data.append(PartitionProduceData(batch.partition, batch.data))
    return ProduceRequest(acks=-1, timeout_ms=_REPLICATION_TIMEOUT_MS, topic_data=list(topics.values()))


def _deliver(batches: list[_Batch], response: Any) -> None:
    results = {
        (bytes(topic.topic_id), result.index): result
        for topic in (response.responses if response else ())
        for result in topic.partition_responses
    }
    for batch in batches:
        result = results.get(batch.key)
        if result is not None and not result.error_code:
            batch.decide(None)
            continue
        code = errors.NETWORK_EXCEPTION if result is None else result.error_code
        reason = (result and result.error_message) or errors.describe(code).meaning
        if code == errors.TOPIC_AUTHORIZATION_FAILED:
            reason = "the brokers' principal needs WRITE on that topic"
        batch.decide(WireError(code, f"the write to {batch.topic.name}-{batch.partition} failed: {reason}"))
