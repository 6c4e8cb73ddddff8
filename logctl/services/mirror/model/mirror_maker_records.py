"""Heartbeats and checkpoints in the formats and topics of Apache's MirrorMaker 2, for its client library."""

from __future__ import annotations

import struct
from collections.abc import Iterable, Sequence
from typing import Final

from logctl.client.deadline import Deadline, now_ms
from logctl.client.producer import ProduceOptions, Producer
from logctl.client.routing import Cluster, refusal
from logctl.client.topic_table import create_table
from logctl.common.errors import OperationFailed
from logctl.services.mirror.model.definition import MirrorDefinition
from logctl.services.mirror.model.group_rules import GroupTranslation
from logctl.services.mirror.model.names import HEARTBEATS_TOPIC, checkpoints_topic
from logctl.services.mirror.model.selection import is_selected
from logctl.wire import errors
from logctl.wire.records import NewRecord

_VERSION: Final = 0
_MAX_STRING_BYTES: Final = 0x7FFF


def heartbeat_record(source_alias: str, target_alias: str, timestamp_ms: int) -> NewRecord:
    return NewRecord(_string(source_alias) + _string(target_alias), struct.pack(">hq", _VERSION, timestamp_ms))


def checkpoint_record(
    group: str, topic: str, partition: int, upstream: int, downstream: int, metadata: str
) -> NewRecord:
    """`topic` has the target's name. `upstream` is the group's offset on the source."""
    key = _string(group) + _string(topic) + struct.pack(">i", partition)
    return NewRecord(key, struct.pack(">hqq", _VERSION, upstream, downstream) + _string(metadata))


def _string(text: str) -> bytes:
    encoded = text.encode()
    if len(encoded) > _MAX_STRING_BYTES:
        raise OperationFailed(f"a MirrorMaker checkpoint cannot hold a group name or metadata of {len(encoded)} bytes")
    return struct.pack(">h", len(encoded)) + encoded


class MirrorMakerTopics:
    """Writes to partition 0 of topics on the target. Without `creates_topics`, a missing topic gets no records."""

    def __init__(self, target: Cluster, definition: MirrorDefinition, *, creates_topics: bool = True) -> None:
        self._target = target
        self._definition = definition
        self._creates_topics = creates_topics
        self._producers: dict[str, Producer] = {}
        self._checkpoints: set[NewRecord] = set()

    def write_heartbeats(self, deadline: Deadline) -> None:
        """The client library finds a source cluster by the topic ALIAS.heartbeats, which MirrorMaker copies from the
        source. This mirror never writes to the source, so it writes that topic itself. A topic that is a copy of the
        source's heartbeats gets none."""
        definition = self._definition
        record = heartbeat_record(definition.source_alias, definition.target_alias, now_ms())
        topics = HEARTBEATS_TOPIC, f"{definition.source_alias}.{HEARTBEATS_TOPIC}"
        copies = {definition.target_topic(topic) for topic in topics if is_selected(definition, topic)}
        for topic in topics:
            if topic not in copies:
                self._write(topic, [record], deadline)

    def write_checkpoints(self, translations: Iterable[GroupTranslation], deadline: Deadline) -> None:
        """Only checkpoints that differ from those of the previous call are written."""
        records = {
            checkpoint_record(one.group, *one.target_partition, one.source_offset, one.translation.offset, one.metadata)
            for one in translations
            if one.translation is not None
        }
        new = sorted(records - self._checkpoints, key=lambda record: record.key or b"")
        self._checkpoints &= records
        topic = checkpoints_topic(self._definition.source_alias)
        if new or topic not in self._producers:
            self._write(topic, new, deadline)
        self._checkpoints = records

    def _write(self, topic: str, records: Sequence[NewRecord], deadline: Deadline) -> None:
        producer = self._producers.pop(topic, None) or self._open(topic, deadline)  # an error ends a producer
        if producer is None:
            return
        for number, record in enumerate(records, 1):
            producer.add(record, number, 0)
        producer.flush()
        if producer.tally.failed:
            raise OperationFailed(f"cannot write to topic {topic}: {producer.tally.failures[0]}")
        self._producers[topic] = producer

    def _open(self, topic: str, deadline: Deadline) -> Producer | None:
        if self._creates_topics:
            create_table(self._target, topic, deadline)
        code = self._target.refresh(deadline, (topic,)).topics[0].error_code
        if not self._creates_topics and code in (errors.UNKNOWN_TOPIC_OR_PARTITION, errors.TOPIC_AUTHORIZATION_FAILED):
            return None
        if code:  # the producer would ask the broker to create the topic
            raise refusal(f"topic {topic}", code)
        producer = Producer(self._target, topic, ProduceOptions(timeout_s=deadline.timeout_s), now_ms)
        producer.open(deadline)
        return producer
