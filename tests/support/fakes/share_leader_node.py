"""A node without sockets that leads share partitions, and members that fetch from it without joining a group."""

from __future__ import annotations

from itertools import count
from typing import Any, Final

from support.fakes import configs
from support.fakes.tier_node import TOPIC, TierNode
from support.generators.logs import batch

from logctl.engine.broker.request import Peer
from logctl.engine.broker.shares.state.model import UNSET, SharePartitionKey, StateAnswer
from logctl.wire.messages.share_acknowledge import (
    AcknowledgementBatch,
    AcknowledgePartition,
    AcknowledgeTopic,
    ShareAcknowledgeRequest,
)
from logctl.wire.messages.share_fetch import FetchPartition, FetchTopic, ShareFetchRequest

GROUP: Final = "jobs"
LOCK_MS: Final = 30_000


class ShareLeaderNode(TierNode):
    """`share` creates the topic and the group's state. The group starts at the earliest offset."""

    def __init__(self, **settings: str) -> None:
        super().__init__(**{"share_coordinator_state_topic_num_partitions": "1"} | settings)
        self.connection_ids = count(100)
        self.held_writes: list[Any] = []
        self.set_group(share_auto_offset_reset="earliest")

    def share(self, partitions: int = 1, **topic_configs: str) -> None:
        configs.create(self, TOPIC, partitions, **topic_configs)
        for partition in range(partitions):
            self.reset(1, UNSET, partition)

    def key(self, partition: int = 0) -> SharePartitionKey:
        return SharePartitionKey(GROUP, self.broker.image.topics[TOPIC].topic_id, partition)

    def state_call(self, method: str, *arguments: Any, partition: int = 0) -> StateAnswer:
        answers: list[StateAnswer] = []
        getattr(self.broker.share_state, method)(self.key(partition), *arguments, answers.append)
        for _ in range(10):
            if not answers:
                self.run(50)
        [answer] = answers
        assert not answer.code, answer
        return answer

    def reset(self, state_epoch: int, start_offset: int, partition: int = 0) -> None:
        self.state_call("initialize", state_epoch, start_offset, partition=partition)

    def set_group(self, **given: str) -> None:
        configs.put(self, configs.GROUP, GROUP, **given)
        self.run()

    def produce(self, *sizes: int, partition: int = 0, **options: Any) -> None:
        """A batch for each size, with so many records."""
        for size in sizes:
            assert not self.append(batch(size, **options), partition).error_code

    def snapshot(self, partition: int = 0) -> Any:
        return self.broker.share_leader.snapshot(self.key(partition))

    def hold_writes(self) -> None:
        """From now on each write of state waits for `end_write`."""
        self.broker.share_state.write = lambda *arguments: self.held_writes.append(arguments)

    def end_write(self, code: int = 0) -> None:
        """Let the oldest held write through, or fail it."""
        key, change, done = self.held_writes.pop(0)
        if code:
            done(StateAnswer(code))
        else:
            type(self.broker.share_state).write(self.broker.share_state, key, change, done)
        self.run()


class ShareMember:
    """A member with its own connection. An acknowledgement is (first, last, type, ...) and for partition 0."""

    def __init__(self, node: ShareLeaderNode, name: str, partitions: Any = (0,)) -> None:
        self.node, self.name, self.partitions, self.epoch = node, name, partitions, 0
        self.topic_id = node.key().topic_id
        self.peer = Peer(next(node.connection_ids), "127.0.0.1", 50000)

    def _send(self, body: Any, epoch: int | None) -> Any:
        body.group_id, body.member_id = GROUP, self.name
        body.share_session_epoch = self.epoch if epoch is None else epoch
        self.epoch += epoch is None
        usual, self.node.peer = self.node.peer, self.peer
        asked = self.node.send(body, 2)
        self.node.peer = usual
        self.node.run()
        return asked

    def start_fetch(self, *acknowledgements: Any, epoch: int | None = None, **fields: Any) -> Any:
        partitions = [FetchPartition(number) for number in self.partitions]
        partitions[0].acknowledgement_batches = _batches(acknowledgements)
        fields = {"min_bytes": 1, "max_records": 500, "batch_size": 500} | fields
        return self._send(ShareFetchRequest(topics=[FetchTopic(self.topic_id, partitions)], **fields), epoch)

    def fetch(self, *acknowledgements: Any, **fields: Any) -> list[tuple[int, int, int]]:
        """First offset, last offset and delivery count of each acquired range."""
        return acquired(self.start_fetch(*acknowledgements, **fields))

    def start_acknowledge(self, *acknowledgements: Any, epoch: int | None = None, **fields: Any) -> Any:
        topic = AcknowledgeTopic(self.topic_id, [AcknowledgePartition(0, _batches(acknowledgements))])
        return self._send(ShareAcknowledgeRequest(topics=[topic], **fields), epoch)

    def acknowledge(self, *acknowledgements: Any, **fields: Any) -> int:
        """The partition's error code."""
        return only_partition(self.start_acknowledge(*acknowledgements, **fields)).error_code

    def disconnect(self) -> None:
        self.peer.on_close(self.peer.connection_id)
        self.node.run()


def _batches(acknowledgements: Any) -> list[AcknowledgementBatch]:
    return [AcknowledgementBatch(first, last, kinds) for first, last, *kinds in acknowledgements]


def only_partition(asked: Any) -> Any:
    [topic] = asked.answer.responses
    [partition] = topic.partitions
    return partition


def acquired(asked: Any) -> list[tuple[int, int, int]]:
    """The acquired ranges of a response without any error."""
    partitions = [partition for topic in asked.answer.responses for partition in topic.partitions]
    assert not asked.answer.error_code
    assert not any(partition.error_code or partition.acknowledge_error_code for partition in partitions), partitions
    ranges = [entry for partition in partitions for entry in partition.acquired_records]
    return [(entry.first_offset, entry.last_offset, entry.delivery_count) for entry in ranges]
