"""Replays the metadata log into a history.

The records of one batch, or of one metadata transaction (KIP-868), are one step: its changes are the differences
between the resources before and after it. Leaders and in-sync replicas are left out, apart from unclean elections.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator
from typing import Any

from logctl.admin.past_changes import model
from logctl.admin.past_changes.log_records import (
    Assignment,
    assignment_of,
    batches_in,
    broker_step,
    records_in,
    rule_in,
)
from logctl.admin.past_changes.model import ClusterChange, History, LogPosition, Resource, differences, replicas_text
from logctl.admin.past_changes.rewinding import rewound
from logctl.client.admin.metadata_log import LogMoved, LogReader
from logctl.common.errors import OperationFailed
from logctl.security.secrets import HIDDEN
from logctl.wire.errors import WireError
from logctl.wire.primitives import MalformedMessage
from logctl.wire.records import HEADER_BYTES, iter_records, read_header
from logctl.wire.stored.framing import ControlKind, read_control_record

type _Batch = tuple[LogPosition, list[Any]]


def replay(reader: LogReader, history: History, on_progress: Callable[[float], None]) -> tuple[History, int]:
    """Return the history up to the end of the log, and the number of records that were not understood. Only new
    batches are read if the log still has the history's position. Raises LogctlError."""
    try:
        offset = _continuation(reader, history)
        if offset is None:
            history, offset = _beginning(reader, history, on_progress)
        state = _Replay(history)
        state.take(_batches(reader, offset, reader.end_offset, on_progress))
    except (WireError, MalformedMessage, LookupError) as damage:
        raise OperationFailed(f"the metadata log of {reader.place} is damaged or incomplete: {damage}") from None
    return history, state.unknown


def _continuation(reader: LogReader, history: History) -> int | None:
    """Return the offset at which the history continues, or None if the log lacks the history's last batch."""
    if history.position is None or not reader.start_offset <= history.position.offset < reader.end_offset:
        return None
    data = reader.read(history.position.offset)
    header = read_header(data) if len(data) >= HEADER_BYTES else None
    return header.last_offset + 1 if header and (header.base_offset, header.max_timestamp) == history.position else None


def _beginning(reader: LogReader, stored: History, on_progress: Callable[[float], None]) -> tuple[History, int]:
    """Return the history up to the log's first record or its snapshot, and the offset that follows."""
    if not reader.start_offset:
        return History(is_whole=True), 0
    end_offset, data = reader.snapshot()
    snapshot, at_ms = _state_in(data)
    earlier = list(_batches(reader, reader.start_offset, end_offset, on_progress))
    if earlier and earlier[0][0].at_ms < stored.since_ms.get("topic", at_ms):
        stored = rewound(snapshot, [record for _, records in earlier for record in records])
        _Replay(stored).take(earlier)
    stored.begin_at_snapshot(snapshot.resources, at_ms)
    stored.log_ids = snapshot.log_ids
    return stored, end_offset


def _state_in(snapshot: bytes) -> tuple[History, int]:
    """Return the state in a snapshot, and the time of the last record that the snapshot covers."""
    batches = list(batches_in(snapshot))
    first, last = (next(iter_records(batch)) for _, batch in (batches[0], batches[-1]))
    if not last.key or read_control_record(last.key, last.value or b"")[0] != ControlKind.SNAPSHOT_FOOTER:
        raise MalformedMessage("the snapshot has no footer")
    state = _Replay(history := History())
    for batch in batches:
        state.apply(records_in(*batch))
    header: Any = read_control_record(first.key or b"", first.value or b"")[1]
    return history, header.last_contained_log_timestamp


def _batches(reader: LogReader, start: int, end: int, on_progress: Callable[[float], None]) -> Iterator[_Batch]:
    """Yield the batches between two offsets. Raises LogMoved."""
    offset = start
    while (asked := offset) < end:
        data = reader.read(offset)
        if offset == start and len(data) >= HEADER_BYTES and (first := read_header(data)).base_offset >= start:
            yield LogPosition(-1, first.max_timestamp), []  # the time at which the log begins
        for header, batch in batches_in(data):
            if header.base_offset >= end:
                return
            if header.last_offset >= offset:
                yield LogPosition(header.base_offset, header.max_timestamp), records_in(header, batch)
                offset = header.last_offset + 1
        if offset == asked:
            raise LogMoved
        on_progress(offset / reader.end_offset)


class _Replay:
    def __init__(self, history: History) -> None:
        self._history = history
        self._resources = history.resources = {kind: history.resources.get(kind, {}) for kind in model.KINDS}
        self._ids = history.log_ids
        self._before: dict[tuple[str, str], Resource | None] = {}
        self._ids_before: dict[str, str | None] = {}
        self._rewritten: dict[tuple[str, str], set[str]] = {}
        self._elections: list[ClusterChange] = []
        self._is_in_transaction = False
        self.unknown = 0

    def take(self, batches: Iterable[_Batch]) -> None:
        """Add the changes of these batches, without those of a transaction that has not ended."""
        history = self._history
        try:
            for position, records in batches:
                history.since_ms = history.since_ms or dict.fromkeys(model.KINDS, position.at_ms)
                self.apply(records)
                if not self._is_in_transaction and position.offset >= 0:
                    self._commit(position.at_ms)
                    history.position = position
        finally:
            self._roll_back()

    def apply(self, records: Iterable[Any]) -> None:
        for record in records:
            self._apply(record)

    def _apply(self, record: Any) -> None:
        match type(record).__name__:
            case "PartitionRecord" | "PartitionChangeRecord":
                self._place(record)
            case "TopicRecord":
                self._name_id(record.topic_id.hex(), record.name)
                self._edit("topic", record.name).state = record.topic_id.hex()
            case "RemoveTopicRecord":
                self._remove("topic", record.topic_id.hex())
            case "AccessControlEntryRecord":
                self._name_id(record.id.hex(), name := str(rule_in(record)))
                self._edit("acl", name).principal = record.principal
            case "RemoveAccessControlEntryRecord":
                self._remove("acl", record.id.hex())
            case "UnregisterBrokerRecord":
                self._edit("broker", str(record.broker_id)).state = ""
            case "BeginTransactionRecord" | "EndTransactionRecord" as name:
                self._is_in_transaction = name == "BeginTransactionRecord"
            case "AbortTransactionRecord":
                self._roll_back()
            case "UnknownRecord":
                self.unknown += 1
            case _ if given := assignment_of(record):
                self._assign(given)
            case _ if step := broker_step(record):
                self._fence(*step)

    def _commit(self, at_ms: int) -> None:
        for (kind, name), before in self._before.items():
            rewritten = self._rewritten.get((kind, name), ())
            self._history.add(differences(kind, name, before, self._resources[kind].get(name), rewritten), at_ms)
        self._history.add(self._elections, at_ms)
        self._end_step()

    def _roll_back(self) -> None:
        for (kind, name), before in self._before.items():
            _put(self._resources[kind], name, before)
        for key, named in self._ids_before.items():
            _put(self._ids, key, named)
        self._end_step()

    def _end_step(self) -> None:
        self._before, self._ids_before, self._rewritten, self._elections = {}, {}, {}, []
        self._is_in_transaction = False

    def _edit(self, kind: str, name: str) -> Resource:
        """Return the resource for changing it, and remember its state before the step."""
        resources = self._resources[kind]
        if (kind, name) not in self._before:
            self._before[kind, name] = before = resources.get(name)
            if before:
                resources[name] = before.copy()
        return resources.get(name) or resources.setdefault(name, Resource())

    def _name_id(self, key: str, name: str | None) -> None:
        self._ids_before.setdefault(key, self._ids.get(key))
        _put(self._ids, key, name)

    def _remove(self, kind: str, key: str) -> None:
        if name := self._ids.get(key):  # a controller may remove one ACL twice
            self._edit(kind, name)
            del self._resources[kind][name]
            self._name_id(key, None)

    def _assign(self, given: Assignment) -> None:
        kind, name, field, value, principal = given
        resource = self._edit(kind, name)
        assert resource.values is not None
        _put(resource.values, field, value)
        resource.principal = principal or resource.principal
        if value == HIDDEN:
            self._rewritten.setdefault((kind, name), set()).add(field)
        if not (resource.values or resource.state):
            del self._resources[kind][name]

    def _place(self, record: Any) -> None:
        """Take a whole partition, or the parts of a change that are not null. During a reassignment, all replicas and
        those that will go are kept with the ids."""
        topic, number = self._ids[record.topic_id.hex()], record.partition_id
        if record.leader_recovery_state == 1 and not hasattr(record, "leader_epoch"):
            field = f"leader of partition {number}, by an unclean election"
            self._elections.append(ClusterChange("topic", topic, "changed", field, None, str(record.leader)))
        if record.replicas is None and record.removing_replicas is None:
            return
        targets = self._edit("topic", topic).replicas
        targets += [""] * (number + 1 - len(targets))
        move = self._ids.get(key := f"{record.topic_id.hex()}:{number}")
        if move is None and record.replicas is not None and not record.removing_replicas:
            targets[number] = replicas_text(record.replicas)
            return
        replicas, removing = (_brokers(text) for text in (move or f"{targets[number]}/").split("/"))
        replicas = replicas if record.replicas is None else record.replicas
        removing = removing if record.removing_replicas is None else record.removing_replicas
        targets[number] = replicas_text(replicas, removing)
        self._name_id(key, f"{replicas_text(replicas)}/{replicas_text(removing)}" if removing else None)

    def _fence(self, name: str, is_fenced: bool, is_stopping: bool) -> None:
        """A new broker is fenced until it has caught up, and only then joins. A snapshot's fenced broker has served."""
        broker = self._edit("broker", name)
        is_down = broker.state in (model.STOPPED, model.FENCED) or (not broker.state and bool(self._history.since_ms))
        if not is_fenced and not (is_down and is_stopping):
            broker.state = model.STOPPING if is_stopping else model.UP
        elif not is_down:
            broker.state = model.STOPPED if is_stopping or broker.state == model.STOPPING else model.FENCED


def _put[Value](values: dict[str, Value], key: str, value: Value | None) -> None:
    if value is None:
        values.pop(key, None)
    else:
        values[key] = value


def _brokers(text: str) -> list[int]:
    return [int(broker) for broker in text.split(",") if broker.isdecimal()]
