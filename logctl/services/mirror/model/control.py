"""A mirror's control topic on the target: definition, phase, slots, accepted stops and the status of instances.

Keys are text, and values are JSON objects with a `version`. Unknown keys and fields are ignored, and a value of a later
version is refused. The topic is read uncommitted: the last record of a key holds.

    definition                     MirrorDefinition
    phase                          MirrorPhase; a mirror without this record is active
    phase/stopped                  the phase of a failover that has stopped the mirror for good; overrides `phase`
    phase/complete                 the failover is complete
    failover/TOPIC/GROUP           the group's offsets on the target at the failover
    slot/N                         the transactional id of slot N may have been used
    accept/TOPIC/PARTITION         the stop that an operator has accepted with `mirror resume`
    decision/TOPIC/SETTING         see topic_records.py
    clock                          only tombstones, in transactions: see server/target_clock.py
    state-topics                   see state_topics.py
    instance/ID, partitions/ID/N   see instance_status.py

Other modules keep records under keys of their own: see `MirrorControl.with_prefix` and `ControlWriter.write`.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from dataclasses import replace
from functools import cached_property
from types import MappingProxyType
from typing import Any, Final, NamedTuple

from logctl.client.admin.groups import describe_classic
from logctl.client.coordinators import Coordinators
from logctl.client.deadline import Backoff, Deadline, now_ms
from logctl.client.positions import Range, TopicPartition, by_topic, ranges
from logctl.client.producing.producer import ProduceOptions, Producer
from logctl.client.producing.transaction_requests import NO_IDENTITY, TransactionRequests
from logctl.client.routing import Cluster, refusal
from logctl.client.topic_table import RecordsLost, TableCursor, check_table, create_table
from logctl.common.errors import Cancelled, OperationFailed
from logctl.services.mirror.model import names
from logctl.services.mirror.model.control_json import (
    ControlEntry,
    decode,
    encode,
    from_fields,
    reading,
    stop_from_json,
    stop_to_json,
)
from logctl.services.mirror.model.definition import MirrorDefinition
from logctl.services.mirror.model.instance_status import InstanceStatus, PartitionStatus, parse_instances
from logctl.services.mirror.model.progress import PartitionStop
from logctl.wire import errors
from logctl.wire.records import NewRecord

DECISION_PREFIX: Final = "decision/"
STOPPED_KEY: Final = "phase/stopped"
COMPLETE_KEY: Final = "phase/complete"
ACCEPTED_ADVICE: Final = "the partition is resumed, but not copied yet; start `logctl mirror run` if it is not running"
_FENCE_TIMEOUT_MS: Final = 10_000
_METADATA_LAG_S: Final = 3.0
_STATE_TOPIC_CONFIGS: Final = {"segment.bytes": str(16 << 20), "segment.ms": "600000", "max.message.bytes": "1048588"}
"""Small segments are compacted soon, so that the topics load quickly."""


class MirrorPhase(NamedTuple):
    """`groups`: by group, its offsets on the target at the failover."""

    failed_over_ms: int | None = None
    is_source_lost: bool = False
    groups: Mapping[str, Mapping[TopicPartition, int]] = MappingProxyType({})

    @property
    def is_failed_over(self) -> bool:
        return self.failed_over_ms is not None


class MirrorControl:
    """The control topic at one moment. Partitions have the source's names. Properties raise OperationFailed for a
    record that this version cannot read."""

    def __init__(self, name: str, records: Mapping[str, bytes]) -> None:
        self.name = name
        self.records = records

    def with_prefix(self, prefix: str) -> dict[str, bytes]:
        """The values of the keys that start with `prefix`, by the rest of the key."""
        return {key[len(prefix) :]: value for key, value in self.records.items() if key.startswith(prefix)}

    @cached_property
    def definition(self) -> MirrorDefinition | None:
        if "definition" not in self.records:
            return None
        with reading(self.name, "definition"):
            stored = decode(self.records["definition"])
            if "excluded_subjects" not in stored:  # written by 0.4.0 or earlier
                stored["selects_subjects_by_topic"] = stored.get("copies_schemas", False)
            lists = {field: tuple(value) for field, value in stored.items() if isinstance(value, list)}
            return from_fields(MirrorDefinition, stored | lists)

    @cached_property
    def phase(self) -> MirrorPhase:
        if "phase" not in self.records:
            return MirrorPhase()
        groups: dict[str, dict[TopicPartition, int]] = {}
        with reading(self.name, "phase"):
            for key, value in self.with_prefix("failover/").items():
                topic, group = key.split("/", 1)
                offsets = decode(value)["offsets"]
                groups.setdefault(group, {}).update({(topic, int(number)): offsets[number] for number in offsets})
            stored = decode(self.records.get(STOPPED_KEY) or self.records["phase"])
            return MirrorPhase(stored["failed_over_ms"], stored["is_source_lost"], groups)

    @cached_property
    def slots(self) -> frozenset[int]:
        with reading(self.name, "slot"):
            return frozenset(map(int, self.with_prefix("slot/")))

    @cached_property
    def acceptances(self) -> dict[TopicPartition, PartitionStop]:
        with reading(self.name, "accept"):
            places = {tuple(key.split("/")): value for key, value in self.with_prefix("accept/").items()}
            return {(topic, int(number)): stop_from_json(decode(value)) for (topic, number), value in places.items()}

    @cached_property
    def decisions(self) -> dict[str, bytes]:
        return self.with_prefix(DECISION_PREFIX)

    @cached_property
    def instances(self) -> dict[str, InstanceStatus]:
        """Also instances that have stopped or died, until another instance has taken over their partitions."""
        with reading(self.name, "instance"):
            return parse_instances(self.records)

    @cached_property
    def partitions(self) -> dict[TopicPartition, PartitionStatus]:
        """The newest status of each partition."""
        ordered = sorted(self.instances.values(), key=lambda status: status.updated_ms)
        return {partition: found for status in ordered for partition, found in status.partitions.items()}

    def stop_of(self, partition: TopicPartition) -> PartitionStop | None:
        return self.partitions[partition].stop if partition in self.partitions else None


def is_accepted(control: MirrorControl, partition: TopicPartition, stop: PartitionStop) -> bool:
    return stop.is_covered_by(control.acceptances.get(partition))


class ControlReader:
    """Follows a control topic; each `read` fetches only the new records. Belongs to one thread."""

    def __init__(self, cluster: Cluster, name: str) -> None:
        self.control = MirrorControl(name, {})
        self._cluster = cluster
        self._topic = names.control_topic(name)
        self._topic_id: bytes | None = None
        self._cursor = TableCursor(self._topic, committed=False)

    def read(self, deadline: Deadline) -> MirrorControl:
        """Read to the present end. The result is the same object while nothing has changed, and has no records if the
        topic does not exist. A truncated topic is read again from its beginning.

        Raises RecordsLost if a topic that was read is gone, and the cluster's errors."""
        found = self._metadata(deadline)
        is_missing = found.error_code == errors.UNKNOWN_TOPIC_OR_PARTITION
        if found.error_code and not is_missing:
            raise refusal(f"cannot read the mirror's state in topic {self._topic}", found.error_code, name=self._topic)
        if self._topic_id is not None and (is_missing or found.topic_id != self._topic_id):
            raise RecordsLost(f"topic {self._topic} was deleted, and with it the state of mirror {self.control.name}")
        if is_missing:
            return self.control
        self._topic_id, partition = found.topic_id, (self._topic, 0)
        try:
            self._fetch(ranges(self._cluster, [partition], False, deadline)[partition], deadline)
        except RecordsLost:
            self.control, self._cursor = MirrorControl(self.control.name, {}), TableCursor(self._topic, committed=False)
            return self.read(deadline)
        return self.control

    def _metadata(self, deadline: Deadline) -> Any:
        """A broker whose metadata lags may deny a topic that was read before."""
        patience, backoff = deadline.at_most(_METADATA_LAG_S), Backoff()
        while True:
            [found] = self._cluster.refresh(deadline, (self._topic,)).topics
            if self._topic_id is None or found.error_code != errors.UNKNOWN_TOPIC_OR_PARTITION or patience.expired:
                return found
            backoff.pause(patience)

    def _fetch(self, held: Range, deadline: Deadline) -> None:
        def check_cancelled() -> None:
            if deadline.cancelled:
                raise Cancelled(f"the read of topic {self._topic} was cancelled")

        if held.end == max(held.first, self._cursor.offset):
            return
        cursor, records = replace(self._cursor), dict(self.control.records)
        for batch in cursor.read(self._cluster, held, held.end, deadline.left_s, check_cancelled):
            for record in batch or ():
                key = bytes(record.key or b"").decode(errors="replace")
                if record.value is None:
                    records.pop(key, None)
                else:
                    records[key] = bytes(record.value)
        self.control, self._cursor = MirrorControl(self.control.name, records), cursor


def read_control(cluster: Cluster, name: str, deadline: Deadline) -> MirrorControl:
    """The control topic up to its present end. `definition` is None if the cluster has no such mirror."""
    return ControlReader(cluster, name).read(deadline)


class ControlWriter:
    """Each method returns when the target has acknowledged its records. Belongs to one thread."""

    def __init__(self, cluster: Cluster, name: str) -> None:
        self._cluster = cluster
        self._topic = names.control_topic(name)
        self._producer: Producer | None = None

    def write(self, entries: Iterable[ControlEntry], deadline: Deadline) -> None:
        """Write keys and values in order; a value of None deletes its key."""
        records = [NewRecord(key.encode(), value) for key, value in entries]
        if not records:
            return
        producer, self._producer = self._producer or self._open(deadline), None  # an error ends a producer
        for number, record in enumerate(records, 1):
            producer.add(record, number, 0)
        producer.flush()
        if producer.tally.failed:
            raise OperationFailed(f"cannot write to topic {self._topic}: {producer.tally.failures[0]}")
        self._producer = producer

    def _open(self, deadline: Deadline) -> Producer:
        [found] = self._cluster.refresh(deadline, (self._topic,)).topics
        if found.error_code:  # the producer would ask the broker to create the topic
            raise refusal(f"cannot write the mirror's state to topic {self._topic}", found.error_code, name=self._topic)
        options = ProduceOptions(compression="gzip", timeout_s=deadline.timeout_s)
        producer = Producer(self._cluster, self._topic, options, now_ms)
        producer.open(deadline)
        return producer

    def write_definition(self, definition: MirrorDefinition, deadline: Deadline) -> None:
        self.write([("definition", encode(definition._asdict()))], deadline)

    def write_phase(self, phase: MirrorPhase, deadline: Deadline) -> None:
        """The offsets of groups that an earlier call has written stay, unless `phase` has new ones."""
        entries = [
            (f"failover/{topic}/{group}", encode({"offsets": {number: offsets[topic, number] for number in numbers}}))
            for group, offsets in phase.groups.items()
            for topic, numbers in by_topic(offsets).items()
        ]
        head = {"failed_over_ms": phase.failed_over_ms, "is_source_lost": phase.is_source_lost}
        self.write([*entries, ("phase", encode(head))], deadline)

    def write_slots(self, slots: Iterable[int], deadline: Deadline) -> None:
        self.write([(f"slot/{slot}", encode({})) for slot in slots], deadline)

    def write_acceptances(self, stops: Mapping[TopicPartition, PartitionStop | None], deadline: Deadline) -> None:
        """None removes an acceptance."""
        values = {place: None if stop is None else encode(stop_to_json(stop)) for place, stop in stops.items()}
        self.write([(f"accept/{topic}/{number}", value) for (topic, number), value in values.items()], deadline)


def create_state_topics(cluster: Cluster, name: str, deadline: Deadline) -> None:
    """Create the mirror's three topics unless they exist. Raises UnsuitableTopic for an existing topic that would lose
    records."""
    for topic in reversed(names.state_topics(name)):  # the control topic announces the mirror, so it is the last
        try:
            is_new = create_table(cluster, topic, deadline, _STATE_TOPIC_CONFIGS)
        except OperationFailed as error:
            if error.kafka_name not in ("POLICY_VIOLATION", "INVALID_CONFIG"):  # hosted clusters limit segment sizes
                raise
            is_new = create_table(cluster, topic, deadline)
        if not is_new:
            check_table(cluster, topic, None, deadline)


def fence_slots(cluster: Cluster, name: str, deadline: Deadline) -> MirrorControl:
    """End the open transaction of every slot that was ever used, and refuse its writer from now on. Returns the
    records that named the slots."""
    control = read_control(cluster, name, deadline)
    for slot in sorted(control.slots):
        requests = TransactionRequests(cluster, names.transactional_id(name, slot))
        requests.init_producer_id(_FENCE_TIMEOUT_MS, NO_IDENTITY, deadline)
    return control


def running_instances(cluster: Cluster, name: str, deadline: Deadline) -> list[str]:
    """The members of the mirror's group. An instance that has died is a member until its session expires."""
    group = names.mirror_group(name)
    answers = describe_classic(Coordinators(cluster), [group], deadline, final=(errors.GROUP_ID_NOT_FOUND,))
    for failure in answers.failures.values():
        raise failure
    members = answers.found[group].members if group in answers.found else ()
    return sorted(member.instance_id or member.member_id for member in members)
