"""An instance's view of the control topic, and the list of topics that the leader publishes there.

Under the key `copy/SOURCE_TOPIC` the leader stores each topic's ids and limits, or its stop. All instances copy from
this list, so only the leader has to watch the two clusters.
"""

from __future__ import annotations

import threading
from collections.abc import Iterator, Mapping
from typing import Final, NamedTuple

from logctl.client.deadline import Deadline
from logctl.client.positions import TopicPartition
from logctl.client.routing import Cluster
from logctl.services.mirror.model.control import ControlReader, MirrorControl
from logctl.services.mirror.model.control_json import (
    ControlEntry,
    decode,
    encode,
    from_fields,
    reading,
    stop_from_json,
    stop_to_json,
)
from logctl.services.mirror.model.definition import MirroredTopic
from logctl.services.mirror.model.progress import PartitionStop
from logctl.services.mirror.model.selection import is_selected

_PREFIX: Final = "copy/"
_IDS: Final = ("source_id", "target_id")


class PublishedTopic(NamedTuple):
    """`partitions`: the source's count. `stop` holds for the partitions that `topic` lacks."""

    partitions: int
    topic: MirroredTopic | None
    stop: PartitionStop | None


class PublishedTopics(NamedTuple):
    """By source topic."""

    topics: Mapping[str, PublishedTopic]

    def copied(self) -> dict[TopicPartition, MirroredTopic]:
        found = (published.topic for published in self.topics.values() if published.topic is not None)
        return {(topic.source, number): topic for topic in found for number in range(topic.partitions)}

    def stopped(self) -> dict[TopicPartition, PartitionStop]:
        return {
            (name, number): stop
            for name, (partitions, topic, stop) in self.topics.items()
            if stop is not None
            for number in range(topic.partitions if topic else 0, partitions)
        }

    def changes(self, control: MirrorControl) -> Iterator[ControlEntry]:
        """The records that make `control` hold this list."""
        stored, wanted = control.with_prefix(_PREFIX), {name: _encode(topic) for name, topic in self.topics.items()}
        for name in sorted({*stored, *wanted}):
            if stored.get(name) != wanted.get(name):
                yield _PREFIX + name, wanted.get(name)


def _encode(published: PublishedTopic) -> bytes:
    partitions, topic, stop = published
    fields = topic and topic._asdict() | {field: getattr(topic, field).hex() for field in _IDS}
    return encode({"partitions": partitions, "topic": fields, "stop": stop and stop_to_json(stop)})


def _decode(value: bytes) -> PublishedTopic:
    fields, topic = decode(value), None
    if (stored := fields["topic"]) is not None:
        topic = from_fields(MirroredTopic, stored | {field: bytes.fromhex(stored[field]) for field in _IDS})
    return PublishedTopic(fields["partitions"], topic, fields["stop"] and stop_from_json(fields["stop"]))


class SharedControl:
    """For all threads of an instance. `published` stays the same object until the list changes, and has only the topics
    that the stored definition selects."""

    def __init__(self, cluster: Cluster, mirror: str) -> None:
        self.published = PublishedTopics({})
        self._reader = ControlReader(cluster, mirror)
        self.control = self._reader.control
        self._parsed: object = None
        self._lock = threading.Lock()

    def read(self, deadline: Deadline) -> MirrorControl:
        """Read to the topic's present end. Raises as ControlReader does."""
        with self._lock:
            control = self._reader.read(deadline)
            if control is not self.control:
                definition, values = control.definition, control.with_prefix(_PREFIX)
                if definition is not None and (definition, values) != self._parsed:
                    with reading(control.name, "copy"):
                        topics = {name: _decode(values[name]) for name in values if is_selected(definition, name)}
                    self.published, self._parsed = PublishedTopics(topics), (definition, values)
                self.control = control
            return control
