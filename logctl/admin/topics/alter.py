"""Altering a topic: more partitions and other settings, as one change."""

from __future__ import annotations

from collections.abc import Mapping
from types import MappingProxyType
from typing import NamedTuple

from logctl.admin.changes.consequence_classes import allowed_kinds
from logctl.admin.changes.operation import Operation, Plan, merge_plans
from logctl.admin.changes.snapshot import Snapshot, SnapshotRequest, merged
from logctl.admin.configs.changes import ChangeSettings
from logctl.admin.topics.growth import AddPartitions
from logctl.client.admin.configs import Entity
from logctl.client.names import check_name
from logctl.common.errors import UsageError


class AlterTopic(NamedTuple):
    """Give a topic more partitions (`total`: their number afterwards, with the replicas of each new one if they are
    to be placed by hand), and set settings, or with None put them back to their defaults."""

    name: str
    total: int | None = None
    assignment: tuple[tuple[int, ...], ...] = ()
    settings: Mapping[str, str | None] = MappingProxyType({})
    start_groups: str | None = None
    allowed: tuple[str, ...] = ()
    """The kinds of harm that the command allows."""

    def check(self) -> None:
        """Check the arguments without a request to the cluster. Raises UsageError."""
        check_name(self.name)
        allowed_kinds(self.allowed)
        if self.total is None and not self.settings:
            raise UsageError(
                "no change was specified: give --partitions, --replication-factor, --config or --delete-config"
            )
        if self.total is None and self.assignment:
            raise UsageError("--replica-assignment places new partitions, so it requires --partitions")
        if self.total is None and self.start_groups:
            raise UsageError("--start-groups sets offsets in new partitions, so it requires --partitions")
        for operation in self._parts():
            operation.check()

    def wants(self) -> SnapshotRequest:
        return merged([operation.wants() for operation in self._parts()])

    def plan(self, snapshot: Snapshot) -> Plan:
        plans = [operation.plan(snapshot) for operation in self._parts()]
        plan = merge_plans(f"alter topic {self.name}", plans).allowing(*allowed_kinds(self.allowed))
        return plan._replace(wants=SnapshotRequest((self.name,), configs=bool(self.settings)))

    def _parts(self) -> list[Operation]:
        parts: list[Operation] = []
        if self.total is not None:
            parts.append(AddPartitions(self.name, self.total, self.assignment, self.start_groups or "all"))
        if self.settings:
            parts.append(ChangeSettings(Entity("topic", self.name), self.settings))
        return parts
