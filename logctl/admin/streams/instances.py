"""The instances, threads and tasks of a Kafka Streams application, from the members of its group.

Each stream thread is a member. A streams group (KIP-1071) reports process ids and tasks in fields. In a classic group
they are in the user data of the assignor `stream`, which a coordinator reports only while the group is stable:

    subscription   version, latest version (3+), process id, ...
    assignment     version, latest version (3+), active tasks, standby tasks with their partitions, ...
    task           subtopology, partition, name of the topology (10+, in UTF-16)

Numbers are int32, and a list begins with its length.
"""

from __future__ import annotations

from io import BytesIO
from typing import Any, Final
from uuid import UUID

from logctl.admin.groups.listing import task_ids, tasks_in
from logctl.admin.groups.streams_applications import THREAD_CLIENT_ID
from logctl.admin.streams.listing import ApplicationInstance, ApplicationThread
from logctl.client.admin.group_kinds import STREAMS, Group, Member
from logctl.wire.primitives import MalformedMessage

_NEWEST_CONSUMER_PROTOCOL: Final = 3
_NEWEST_USER_DATA: Final = 11
_FIRST_WITH_LATEST_VERSION: Final = 3
_FIRST_WITH_TOPOLOGY_NAME: Final = 10

Tasks = list[str]


def instances_of(group: Group) -> list[ApplicationInstance]:
    threads: dict[tuple[str | None, str, str], list[ApplicationThread]] = {}
    for member in sorted(group.members, key=lambda member: (len(member.client_id), member.client_id)):
        named = THREAD_CLIENT_ID.fullmatch(member.client_id)
        client_id, name = named.groups() if named else (member.client_id, member.client_id)
        process_id, active, standby = (_of_streams_member if group.kind == STREAMS else _of_classic_member)(member)
        thread = ApplicationThread(name=name, member=member.member_id, active_tasks=active, standby_tasks=standby)
        threads.setdefault((process_id, client_id, member.host.lstrip("/")), []).append(thread)
    return [
        {"process_id": process_id, "client_id": client_id, "host": host, "threads": found}
        for (process_id, client_id, host), found in threads.items()
    ]


def _of_streams_member(member: Member) -> tuple[str | None, Tasks | None, Tasks | None]:
    assigned = member.entry.assignment
    standby = tasks_in([*assigned.standby_tasks, *assigned.warmup_tasks])
    return member.entry.process_id or None, tasks_in(assigned.active_tasks), standby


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
    return task_ids(active), task_ids(standby)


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
