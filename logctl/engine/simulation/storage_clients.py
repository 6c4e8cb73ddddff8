"""The clients of the storage simulation (`storage.py`): keyed records, and everything that removes or moves them."""

from __future__ import annotations

from random import Random
from typing import Final

from logctl.engine.simulation.administrator import ClusterAdministrator
from logctl.engine.simulation.client_ledger import ExpectedTopic, Partition
from logctl.engine.simulation.clients import IdempotentProducer, SentBatch, SimulatedProducer, SimulationContext
from logctl.engine.simulation.reassigner import Change, Reassigner
from logctl.wire import compression
from logctl.wire.messages.alter_replica_log_dirs import (
    AlterReplicaLogDir,
    AlterReplicaLogDirsRequest,
    AlterReplicaLogDirTopic,
)
from logctl.wire.messages.compact_partitions import CompactPartitionsRequest, CompactPartitionsTopic
from logctl.wire.records import NO_TIMESTAMP, NewRecord, build_batch, stamp_max_timestamp

LOG_DIRS: Final = ("/data/a", "/data/b")
RECREATED_TOPICS: Final = ("table-a", "table-b", "table-c")
_KEYS: Final = 12
_FOREVER: Final = str((1 << 63) - 1)


class KeyedProducer(SimulatedProducer):
    """Writes values and tombstones in every codec, with timestamps out of order and with the batch headers of other
    clients. A record's number is in a record header, because a tombstone has no value."""

    def some_topic(self) -> ExpectedTopic | None:
        """Each topic rests for a third of the time, so that retention can empty its log."""
        topic = super().some_topic()
        resting = RECREATED_TOPICS[int(self.world.time() / 3) % len(RECREATED_TOPICS)]
        return None if topic is None or topic.name == resting or self.finishing else topic

    def new_batch(self, partition: Partition, producer_id: int, epoch: int, sequence: int) -> SentBatch:
        numbers = [self.world.next_value() for _ in range(self.random.choice((1, 3, 6)))]
        records = [keyed_record(self.world, self.random, number) for number in numbers]
        codec = self.random.choice(compression.NAMES)
        data = build_batch(
            records, compression=codec, producer_id=producer_id, producer_epoch=epoch, base_sequence=sequence
        )
        if self.random.random() < 0.5:
            wrong_ms = self.random.choice((NO_TIMESTAMP, NO_TIMESTAMP, 0))
            stamp_max_timestamp(data, wrong_ms, log_append_time=self.random.random() < 0.2)
        return SentBatch(numbers, sequence, bytes(data), self.world.time())


def keyed_record(world: SimulationContext, random: Random, number: int) -> NewRecord:
    """The keys in use change slowly, so that a deleted key stays deleted."""
    key = b"%d" % (int(world.time() * 2) + random.randrange(_KEYS))
    value = random.choice((None, None, b"", b"value", random.randbytes(150)))
    timestamp = world.now_ms() - random.choice((0, 0, 100, 2000))
    return NewRecord(key, value, (("number", b"%d" % number),), timestamp)


class IdempotentKeyedProducer(KeyedProducer, IdempotentProducer):
    """Sends each batch until it is acknowledged."""


class TopicRecreator(ClusterAdministrator):
    """Deletes topics while they are compacted, and creates them again under their names with other settings."""

    delete_probability = 0.05
    """In each turn."""

    def act(self) -> None:
        topics = self.world.ledger.topics
        if self.session.pending or self.finishing:
            return
        missing = [name for name in RECREATED_TOPICS if name not in topics]
        unsure = [topic for topic in topics.values() if topic.may_be_gone]
        if missing:
            self.create(missing[0], 1)
        elif unsure or self.random.random() < self.delete_probability:
            topic = self.random.choice(unsure or [topic for topic in topics.values() if topic.name in RECREATED_TOPICS])
            self.session.ask(_trigger_request(topic, 0), 0, lambda response: None)
            self.delete(topic)
        else:
            self.progress += 1

    def configs(self) -> dict[str, str]:
        choose = self.random.choice
        min_lag_ms, max_lag_ms = choose((("0", _FOREVER), ("0", "200"), ("0", "300"), ("800", _FOREVER)))
        return {
            "cleanup.policy": choose(("delete", "compact", "compact,delete", "compact,delete")),
            "internal.segment.bytes": choose(("1500", "5000")),
            "index.interval.bytes": choose(("100", "4096")),
            "retention.ms": choose(("700", "700", "4000", "-1")),
            "delete.retention.ms": choose(("1", "1", "500", _FOREVER)),
            "min.cleanable.dirty.ratio": choose(("0.1", "0.5", "1.0")),
            "min.compaction.lag.ms": min_lag_ms,
            "max.compaction.lag.ms": max_lag_ms,
            "file.delete.delay.ms": choose(("0", "1000")),
        }


class StorageOperator(Reassigner):
    """Deletes records, triggers compaction, and moves replicas between directories and between nodes."""

    change_probability = 0.6

    def __init__(self, world: SimulationContext, name: str, node_ids: list[int]) -> None:
        """Each seed has a mix of its own: a frequent change rewrites the files in which another one left an error."""
        super().__init__(world, name, node_ids)
        changes: list[Change] = [self._delete_records, self._trigger, self._move, self._clean_and_move]
        self._changes = {change: self.random.choice((0, 1, 1, 4)) for change in changes}
        self._changes[self._elect] = 2
        self._changes[self._reassign] = 3 if len(node_ids) > 1 else 0

    def changes(self) -> dict[Change, int]:
        return self._changes

    def _trigger(self, topic: ExpectedTopic, number: int) -> None:
        on_response = self._on_response(
            "triggered", f"{topic.name}-{number}", lambda response: [response.topics[0].partitions[0].error_code]
        )
        self.session.ask(_trigger_request(topic, number), 0, on_response)

    def _move(self, topic: ExpectedTopic, number: int) -> None:
        target = AlterReplicaLogDir(self.random.choice(LOG_DIRS), [AlterReplicaLogDirTopic(topic.name, [number])])
        on_response = self._on_response(
            "moving",
            f"{topic.name}-{number} to {target.path}",
            lambda response: [response.results[0].partitions[0].error_code],
        )
        self.session.ask(AlterReplicaLogDirsRequest([target]), 2, on_response)

    def _clean_and_move(self, topic: ExpectedTopic, number: int) -> None:
        """The move is likely to begin within the round of the cleaner."""
        self.session.ask(_trigger_request(topic, number), 0, lambda response: self._move(topic, number))


def _trigger_request(topic: ExpectedTopic, number: int) -> CompactPartitionsRequest:
    return CompactPartitionsRequest([CompactPartitionsTopic(topic.name, [number])])
