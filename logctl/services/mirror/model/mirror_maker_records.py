"""Heartbeats and checkpoints in the formats and topics of Apache's MirrorMaker 2, for its client library.

The mirror writes only to a topic that it has created, or that holds nothing but such records, and never to the name of
a copy. The control topic has a record `mirror-maker/TOPIC` with the id of a topic that the mirror has created, or with
the reason why the topic gets no records.
"""

from __future__ import annotations

import struct
from collections.abc import Callable, Iterable, Sequence
from typing import Final, NamedTuple

from logctl.client.deadline import Deadline, now_ms
from logctl.client.producing.producer import ProduceOptions, Producer
from logctl.client.routing import Cluster, refusal
from logctl.client.service_records import customary_format
from logctl.client.service_topics import TopicEvidence, recognise_topics
from logctl.client.topic_table import create_table
from logctl.common.errors import OperationFailed
from logctl.services.mirror.model.control import ControlReader, ControlWriter, MirrorControl
from logctl.services.mirror.model.control_json import decode, encode, reading
from logctl.services.mirror.model.definition import MirrorDefinition
from logctl.services.mirror.model.group_rules import GroupTranslation
from logctl.services.mirror.model.names import checkpoints_topic, mirror_maker_topics
from logctl.services.mirror.model.service_selection import stored_names
from logctl.wire import errors
from logctl.wire.records import NewRecord

_PREFIX: Final = "mirror-maker/"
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


class _TopicUse(NamedTuple):
    created_id: str | None = None
    obstacle: str | None = None


def _stored_uses(control: MirrorControl) -> dict[str, _TopicUse]:
    with reading(control.name, "mirror-maker"):
        stored = {topic: decode(value) for topic, value in control.with_prefix(_PREFIX).items()}
        return {topic: _TopicUse(fields["created_id"], fields["obstacle"]) for topic, fields in stored.items()}


def unwritten_notes(control: MirrorControl) -> list[str]:
    """Return a sentence for each of MirrorMaker's topics that the mirror does not write, with the reason."""
    definition, uses = control.definition, _stored_uses(control)
    if definition is None or control.phase.is_failed_over:
        return []
    if not definition.writes_mirror_maker_topics:
        return ["MirrorMaker's heartbeats and checkpoints are not written: --no-mirror-maker-topics was given"]
    return [
        f"MirrorMaker's records are not written to topic {topic}: {uses[topic].obstacle}"
        for topic in mirror_maker_topics(definition.source_alias)
        if topic in uses and uses[topic].obstacle
    ]


class MirrorMakerTopics:
    """Writes to partition 0 of topics on the target. Without `creates_topics`, a missing topic gets no records.
    `read_control` spares a second reader of the control topic."""

    def __init__(
        self,
        target: Cluster,
        definition: MirrorDefinition,
        read_control: Callable[[Deadline], MirrorControl] | None = None,
        *,
        creates_topics: bool = True,
    ) -> None:
        self._target = target
        self._definition = definition
        self._read_control = read_control or ControlReader(target, definition.name).read
        self._writer = ControlWriter(target, definition.name)
        self._creates_topics = creates_topics
        self._producers: dict[str, tuple[bytes, Producer]] = {}
        """Each with the id of the topic that was checked."""
        self._checkpoints: set[NewRecord] = set()

    def write_heartbeats(self, source: Cluster, deadline: Deadline) -> None:
        """The client library finds a source cluster by the topic ALIAS.heartbeats, which MirrorMaker copies from the
        source. This mirror never writes to the source, so it writes that topic itself."""
        definition = self._definition
        record = heartbeat_record(definition.source_alias, definition.target_alias, now_ms())
        for topic in mirror_maker_topics(definition.source_alias)[:2]:
            if producer := self._producer(topic, source, deadline):
                self._write(topic, producer, [record])

    def write_checkpoints(
        self, translations: Iterable[GroupTranslation], deadline: Deadline, source: Cluster | None = None
    ) -> None:
        """Only checkpoints that differ from those of the previous call are written. Share groups get none, because a
        reader of checkpoints commits them for consumer groups."""
        topic = checkpoints_topic(self._definition.source_alias)
        if (producer := self._producer(topic, source, deadline)) is None:
            self._checkpoints.clear()
            return
        records = {
            checkpoint_record(one.group, *one.target_partition, one.source_offset, one.translation.offset, one.metadata)
            for one in translations
            if one.translation is not None and one.share is None
        }
        new = sorted(records - self._checkpoints, key=lambda record: record.key or b"")
        self._checkpoints &= records
        self._write(topic, producer, new)
        self._checkpoints = records

    def _write(self, topic: str, producer: Producer, records: Sequence[NewRecord]) -> None:
        opened = self._producers.pop(topic)  # an error ends a producer
        for number, record in enumerate(records, 1):
            producer.add(record, number, 0)
        producer.flush()
        if producer.tally.failed:
            raise OperationFailed(f"cannot write to topic {topic}: {producer.tally.failures[0]}")
        self._producers[topic] = opened

    def _producer(self, topic: str, source: Cluster | None, deadline: Deadline) -> Producer | None:
        """Return None for a topic that must not be written, and store the reason."""
        if not self._definition.writes_mirror_maker_topics:
            return None
        control = self._read_control(deadline)
        stored = use = _stored_uses(control).get(topic, _TopicUse())
        use = use._replace(obstacle=self._use_as_copy(topic, source, control, deadline))
        if use.obstacle is None:
            use = self._open(topic, use, deadline)
        if use != stored:
            self._writer.write([(_PREFIX + topic, encode(use._asdict()))], deadline)
        if use.obstacle is not None:
            self._producers.pop(topic, None)
        return self._producers[topic][1] if topic in self._producers else None

    def _use_as_copy(
        self, topic: str, source: Cluster | None, control: MirrorControl, deadline: Deadline
    ) -> str | None:
        """Return why the name belongs to a copy. An application's topic counts also while it is not selected, because a
        later run may select it."""
        definition, prefix = self._definition, self._definition.target_topic("")
        if not topic.startswith(prefix):
            return None
        original = topic.removeprefix(prefix)
        if original in definition.topics or original in stored_names(control):
            return f"the topic is the copy of the source's topic {original}"
        is_present = source is not None and bool(source.refresh(deadline, (original,)).topics[0].partitions)
        if source is not None and is_present and not recognise_topics(source, [original], deadline):
            return f"the name is kept for a copy of the source's topic {original}, which is an application's"
        return None

    def _open(self, topic: str, use: _TopicUse, deadline: Deadline) -> _TopicUse:
        """Keep or open the topic's producer, if the topic is the mirror's. Return the topic's present use."""
        [metadata] = self._target.refresh(deadline, (topic,)).topics
        if topic in self._producers and self._producers[topic][0] == metadata.topic_id and not metadata.error_code:
            return use
        self._producers.pop(topic, None)
        if topic == checkpoints_topic(self._definition.source_alias):
            self._checkpoints.clear()
        is_absent = metadata.error_code in (errors.UNKNOWN_TOPIC_OR_PARTITION, errors.TOPIC_AUTHORIZATION_FAILED)
        if is_absent and not self._creates_topics:
            return use
        if is_absent:
            is_new = create_table(self._target, topic, deadline)
            [metadata] = self._target.refresh(deadline, (topic,)).topics
            use = _TopicUse(metadata.topic_id.hex() if is_new else None)
        if metadata.error_code:  # the producer would ask the broker to create the topic
            raise refusal(f"topic {topic}", metadata.error_code)
        if use.created_id != metadata.topic_id.hex() and (obstacle := self._other_use(topic, deadline)):
            return _TopicUse(None, obstacle)
        producer = Producer(self._target, topic, ProduceOptions(timeout_s=deadline.timeout_s), now_ms)
        producer.open(deadline)
        self._producers[topic] = metadata.topic_id, producer
        return use

    def _other_use(self, topic: str, deadline: Deadline) -> str | None:
        """Return why an existing topic is not the mirror's. An empty compacted topic of checkpoints is: its name has
        the mirror's alias, and earlier releases have created it without a record."""
        recognised = recognise_topics(self._target, [topic], deadline).get(topic)
        if recognised is None or recognised.format != customary_format(topic):
            return "the topic exists on the target cluster, and has other records or settings than MirrorMaker's"
        if recognised.error is not None:
            return f"the topic exists on the target cluster, and cannot be checked: {recognised.error.message}"
        if recognised.evidence is TopicEvidence.EMPTY and topic != checkpoints_topic(self._definition.source_alias):
            return "the topic exists on the target cluster without records, and the mirror has not created it"
        return None
