"""The instances, threads and tasks of a Kafka Streams application, from the members of its group.

Each stream thread is a member. A streams group (KIP-1071) reports process ids and tasks in fields. In a classic group
they are in the user data of the assignor `stream`, which a coordinator reports only while the group is stable:

    subscription   version, latest version (3+), process id, ...
    assignment     version, latest version (3+), active tasks, standby tasks with their partitions, ...
    task           subtopology, partition, name of the topology (10+, in UTF-16)

Numbers are int32, and a list begins with its length.
"""

from __future__ import annotations

import re
from collections.abc import Iterable
from io import BytesIO
from typing import Any, Final, NamedTuple
from uuid import UUID

from logctl.client.admin.group_kinds import CLASSIC, STREAMS, Group, Member
from logctl.wire.primitives import MalformedMessage

_ASSIGNOR: Final = "stream"
_THREAD: Final = re.compile(r"(.*)-(StreamThread-\d+)-consumer", re.DOTALL)
_NEWEST_CONSUMER_PROTOCOL: Final = 3
_NEWEST_USER_DATA: Final = 11
_FIRST_WITH_LATEST_VERSION: Final = 3
_FIRST_WITH_TOPOLOGY_NAME: Final = 10

Tasks = tuple[str, ...]
"""Task ids as Kafka Streams logs them, SUBTOPOLOGY_PARTITION."""


class StreamThread(NamedTuple):
    """`active`, `standby`: None while the tasks are not reported. Warm-up tasks count as standby tasks."""

    name: str
    member_id: str
    active: Tasks | None
    standby: Tasks | None


class StreamsInstance(NamedTuple):
    """A KafkaStreams object. `process_id` is None while it is not reported."""

    process_id: str | None
    client_id: str
    host: str
    threads: tuple[StreamThread, ...]


def has_stream_threads(group: Group) -> bool:
    """A rebalancing classic group reports no assignor; the client ids decide then."""
    if group.kind != CLASSIC or not group.members:
        return group.kind == STREAMS and bool(group.members)
    if group.assignor:
        return group.assignor == _ASSIGNOR
    return any(_THREAD.fullmatch(member.client_id) for member in group.members)


def instances_of(group: Group) -> tuple[StreamsInstance, ...]:
    threads: dict[tuple[str | None, str, str], list[StreamThread]] = {}
    for member in sorted(group.members, key=lambda member: (len(member.client_id), member.client_id)):
        named = _THREAD.fullmatch(member.client_id)
        client_id, name = named.groups() if named else (member.client_id, member.client_id)
        process_id, active, standby = (_of_streams_member if group.kind == STREAMS else _of_classic_member)(member)
        thread = StreamThread(name, member.member_id, active, standby)
        threads.setdefault((process_id, client_id, member.host.lstrip("/")), []).append(thread)
    return tuple(StreamsInstance(*instance, tuple(found)) for instance, found in threads.items())


def _of_streams_member(member: Member) -> tuple[str | None, Tasks | None, Tasks | None]:
    def tasks(entries: Iterable[Any]) -> Tasks:
        return _task_ids((entry.subtopology_id, number) for entry in entries for number in entry.partitions)

    assigned = member.entry.assignment
    standby = tasks([*assigned.standby_tasks, *assigned.warmup_tasks])
    return member.entry.process_id or None, tasks(assigned.active_tasks), standby


def _of_classic_member(member: Member) -> tuple[str | None, Tasks | None, Tasks | None]:
    return _process_id(member.entry.member_metadata), *_assigned_tasks(member.entry.member_assignment)


def _process_id(subscription: bytes) -> str | None:
    from logctl.wire.stored.consumer_protocol_subscription import ConsumerProtocolSubscription

    try:
        return str(UUID(bytes=_UserData(ConsumerProtocolSubscription, subscription).take(16)))
    except MalformedMessage:
        return None


def _assigned_tasks(assignment: bytes) -> tuple[Tasks | None, Tasks | None]:
    from logctl.wire.stored.consumer_protocol_assignment import ConsumerProtocolAssignment

    try:
        data = _UserData(ConsumerProtocolAssignment, assignment)
        active = [data.task() for _ in range(data.number())]
        standby = [data.standby_task() for _ in range(data.number())]
    except MalformedMessage:
        return None, None
    return _task_ids(active), _task_ids(standby)


def _task_ids(tasks: Iterable[tuple[str, int]]) -> Tasks:
    ordered = sorted(set(tasks), key=lambda task: (len(task[0]), task))
    return tuple(f"{subtopology}_{partition}" for subtopology, partition in ordered)


class _UserData:
    """Reads the assignor's part of a subscription or an assignment. Raises MalformedMessage."""

    def __init__(self, message: Any, data: bytes) -> None:
        version = min(int.from_bytes(data[:2]), _NEWEST_CONSUMER_PROTOCOL)
        self._data = BytesIO(message.decode(memoryview(data), version, 2)[0].user_data or b"")
        self._version = self.number()
        if not 1 <= self._version <= _NEWEST_USER_DATA:
            raise MalformedMessage(f"unknown version {self._version} of the Kafka Streams assignor's data")
        if self._version >= _FIRST_WITH_LATEST_VERSION:
            self.number()

    def take(self, size_bytes: int) -> bytes:
        taken = self._data.read(size_bytes)
        if len(taken) < size_bytes:
            raise MalformedMessage("the Kafka Streams assignor's data is truncated")
        return taken

    def number(self, size_bytes: int = 4) -> int:
        return int.from_bytes(self.take(size_bytes))

    def task(self) -> tuple[str, int]:
        subtopology, partition = self.number(), self.number()
        topology = self.take(2 * self.number()) if self._version >= _FIRST_WITH_TOPOLOGY_NAME else b""
        prefix = f"{topology.decode('utf-16-be', 'replace')}__" if topology else ""
        return f"{prefix}{subtopology}", partition

    def standby_task(self) -> tuple[str, int]:
        task = self.task()
        for _ in range(self.number()):
            self.take(self.number(2) + 4)  # a topic and a partition
        return task
