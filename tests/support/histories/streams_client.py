"""The requests of streams groups for scripted histories.

Which task a member gets is the assignor's choice. So a transcript has the number of tasks, and `note_tasks` adds the
properties of the whole assignment.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Sequence
from typing import Any

from support.histories.script import Script, error_name, label

from logctl.wire.messages import streams_group_heartbeat as wire
from logctl.wire.messages.offset_commit import (
    OffsetCommitRequest,
    OffsetCommitRequestPartition,
    OffsetCommitRequestTopic,
)
from logctl.wire.messages.streams_group_describe import StreamsGroupDescribeRequest

ROLES = ("active_tasks", "standby_tasks", "warmup_tasks")
STATUSES = (
    "STALE_TOPOLOGY",
    "MISSING_SOURCE_TOPICS",
    "INCORRECTLY_PARTITIONED_TOPICS",
    "MISSING_INTERNAL_TOPICS",
    "SHUTDOWN_APPLICATION",
    "ASSIGNMENT_DELAYED",
    "MISSING_CLIENT_TAGS",
)
Task = tuple[str, int]


def internal(script: Script, name: str, partitions: int = 0, replicas: int = 0, **configs: str) -> wire.TopicInfo:
    entries = [wire.KeyValue(key.replace("_", "."), value) for key, value in configs.items()]
    return wire.TopicInfo(script.name(name), partitions, replicas, entries)


def subtopology(script: Script, name: str, *sources: str, sinks: Sequence[str] = (), **fields: Any) -> wire.Subtopology:
    names = {"source_topics": [*map(script.name, sources)], "repartition_sink_topics": [*map(script.name, sinks)]}
    return wire.Subtopology(name, **names, **fields)


def task_ids(tasks: set[Task]) -> list[wire.TaskIds]:
    names = sorted({name for name, _ in tasks})
    return [wire.TaskIds(name, sorted(index for owner, index in tasks if owner == name)) for name in names]


def _tasks(ids: list[wire.TaskIds]) -> set[Task]:
    return {(entry.subtopology_id, index) for entry in ids for index in entry.partitions}


class StreamsMember:
    """A member in a process of its own, unless `process_id` is among the fields of its joins."""

    def __init__(
        self, script: Script, member_id: str, *parts: wire.Subtopology, group: str = "g", **joins: Any
    ) -> None:
        self.script, self.member_id, self.group = script, member_id, group
        self.epoch = self.endpoint_epoch = 0
        self.tasks: dict[str, set[Task]] = {role: set() for role in ROLES}
        self.last_response: Any = None
        self.endpoints: dict[int, tuple[set[int], set[int]]] = {}
        """The active and standby partitions of each endpoint, by its port."""
        topology = wire.Topology(joins.pop("topology_epoch", 0), list(parts or [subtopology(script, "0", "t")]))
        usual = {"rebalance_timeout_ms": 60_000, "topology": topology, "process_id": f"process-{member_id}"}
        self._joins = usual | {"member_epoch": 0, "client_tags": []} | {role: [] for role in ROLES} | joins

    def join(self, remark: str = "", **fields: Any) -> StreamsMember:
        self._send(label("joins", remark, **self._shown(fields)), self._joins | fields)
        return self

    def heartbeat(self, **fields: Any) -> Any:
        """Send a heartbeat that says nothing of the tasks."""
        return self._send(label("heartbeat", **self._shown(fields)), fields)

    def report(self, **fields: Any) -> Any:
        """Send a heartbeat which says that the member runs exactly the tasks that it was given last."""
        owned = {role: task_ids(tasks) for role, tasks in self.tasks.items()}
        return self._send(label("reports", **self._shown(fields)), owned | fields)

    def await_tasks(self) -> None:
        with self.script.unrecorded():
            self.script.until(self.report, lambda _: self.tasks["active_tasks"])
        self.script.note(f"{self.member_id} runs", [f"{name}_{index}" for name, index in self.tasks["active_tasks"]])

    def commit(self, epoch: int, *partitions: int, topic: str = "t", version: int = 9, **fields: Any) -> None:
        offsets = [OffsetCommitRequestPartition(index, 7) for index in partitions or [0]]
        topics = [OffsetCommitRequestTopic(name=self.script.name(topic), partitions=offsets)]
        usual = {"group_id": self.script.name(self.group), "member_id": self.member_id, "topics": topics}
        response = self.script.client.ask(
            OffsetCommitRequest(**usual | fields, generation_id_or_member_epoch=epoch), version
        )
        outcomes = [error_name(partition.error_code) for partition in response.topics[0].partitions]
        self.script.note(label(self.member_id, f"commits v{version} {topic}", epoch=epoch, **fields), outcomes)

    def _shown(self, fields: dict[str, Any]) -> dict[str, str]:
        return {name: self.script.text(value) for name, value in fields.items()}

    def _send(self, request: str, fields: dict[str, Any]) -> Any:
        script, version = self.script, fields.pop("version", 1)
        usual = {"group_id": script.name(self.group), "member_id": self.member_id, "member_epoch": self.epoch}
        usual["endpoint_information_epoch"] = self.endpoint_epoch
        response = self.last_response = script.client.ask(wire.StreamsGroupHeartbeatRequest(**usual | fields), version)
        words = [error_name(response.error_code)] if response.error_code else self._apply(response)
        script.note(f"{self.member_id} {request}", label(*words))
        return response

    def _apply(self, response: Any) -> list[str]:
        """Take over what a response says, and return it in words."""
        words = [f"epoch={response.member_epoch}"]
        if response.member_epoch >= 0 and response.endpoint_information_epoch != self.endpoint_epoch:
            words.append("new_endpoint_epoch")
        self.epoch, self.endpoint_epoch = max(response.member_epoch, 0), response.endpoint_information_epoch
        statuses = sorted(STATUSES[status.status_code] for status in response.status or ())
        words += ["status=None"] if response.status is None else statuses
        for role in ROLES:
            if (ids := getattr(response, role)) is not None:
                self.tasks[role] = _tasks(ids)
                words.append(f"{role.removesuffix('_tasks')}={len(self.tasks[role])}")
        if response.partitions_by_user_endpoint is not None:
            self.endpoints = {
                entry.user_endpoint.port: tuple(
                    {index for topic in topics for index in topic.partitions}
                    for topics in (entry.active_partitions, entry.standby_partitions)
                )
                for entry in response.partitions_by_user_endpoint
            }
            sizes = [f"{port}:{len(active)}+{len(standby)}" for port, (active, standby) in self.endpoints.items()]
            words.append(f"endpoints={self.script.text(sizes)}")
        usual = {"member_id": self.member_id, "heartbeat_interval_ms": 5000, "task_offset_interval_ms": 60_000}
        usual |= {"acceptable_recovery_lag": 10_000, "acceptable_recovery_lag_legacy": 0}
        usual |= {"topology_description_required": False}
        return words + [f"{name}={getattr(response, name)}" for name in usual if getattr(response, name) != usual[name]]


def note_tasks(script: Script, *members: StreamsMember) -> None:
    """Let the members reconcile, and write down the properties of their assignment."""
    with script.unrecorded():
        for member in members * 4:
            member.report()
    words = []
    for role in ROLES[:2]:
        copies = Counter(task for member in members for task in member.tasks[role])
        sizes = script.text([len(member.tasks[role]) for member in members])
        words.append(f"{len(copies)} {role} with {script.text([*set(copies.values())])} copies, by member {sizes};")
    both = sum(len(member.tasks["active_tasks"] & member.tasks["standby_tasks"]) for member in members)
    script.note("reconciled", label(*words, in_both_roles=both))


def describe_streams_group(script: Script, *groups: str, version: int = 1, **fields: Any) -> Any:
    request = StreamsGroupDescribeRequest([*map(script.name, groups or ["g"])], **fields)
    response = script.client.ask(request, version)
    for member in (member for group in response.groups for member in group.members):
        for assignment in (member.assignment, member.target_assignment):
            for role in ROLES:
                setattr(assignment, role, len(_tasks(getattr(assignment, role))) or [])
    script.note(label(f"describe streams group v{version}", *groups, **fields), response)
    return response.groups
