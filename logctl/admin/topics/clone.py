"""Cloning a topic's definition: its partitions, its replication factor and the settings made on it, not its records."""

from __future__ import annotations

from collections.abc import Mapping
from contextlib import nullcontext
from types import MappingProxyType
from typing import Final, NamedTuple

from logctl.admin.changes.operation import Plan
from logctl.admin.changes.snapshot import Snapshot, SnapshotRequest, Topic
from logctl.admin.configs.closing_marker import unmarked
from logctl.admin.contexts.session import ClusterTarget, Session
from logctl.admin.topics.changes import CreateTopic
from logctl.admin.topics.tier_status import COPY_DISABLE
from logctl.admin.topics.topics import TopicSelection, describe_topics
from logctl.client.admin.configs import OF_A_MOVE
from logctl.client.deadline import Deadline
from logctl.client.names import unknown_topics
from logctl.client.routing import Cluster
from logctl.common.errors import UsageError

_NOT_COPIED: Final = {
    **dict.fromkeys(OF_A_MOVE, "is a temporary reassignment throttle"),
    COPY_DISABLE: "only stops or resumes the original topic's uploads to remote storage",
}


class Definition(NamedTuple):
    """What a clone is made of."""

    name: str
    partitions: int
    replication_factor: int
    configs: Mapping[str, str]
    unequal_replicas: str = ""


def definition_of(topic: Topic) -> Definition:
    return Definition(
        topic.name,
        len(topic.partitions),
        topic.replication_factor,
        unmarked(topic.configs or {}),
        topic.unequal_replicas,
    )


def read_definition(cluster: Cluster, name: str, deadline: Deadline) -> Definition:
    """Return the definition of a topic of this cluster. Raises OperationFailed, with near names, when there is none."""
    described = describe_topics(cluster, TopicSelection((name,)), deadline)
    for failure in described.failures.values():
        raise failure
    return definition_of(described.topics[0])


class CloneFrom(NamedTuple):
    """Look up the definition of the source first, in this cluster or in another."""

    clone: CloneTopic
    elsewhere: ClusterTarget | None = None

    def check(self) -> None:
        """Check the arguments without a request to the cluster. Raises UsageError."""
        if self.elsewhere is None:
            self.clone.check()

    def resolve(self, session: Session) -> CloneTopic:
        where = nullcontext(session) if self.elsewhere is None else session.elsewhere(self.elsewhere)
        with where as there:
            definition = read_definition(there.cluster, self.clone.source, there.deadline)
        return self.clone._replace(definition=definition)


class CloneTopic(NamedTuple):
    """Create `target` as `source` is. `definition`: the source as another cluster has it; None: it is in this one.
    What is given besides takes the place of what the source has."""

    source: str
    target: str
    definition: Definition | None = None
    partitions: int | None = None
    replication_factor: int | None = None
    configs: Mapping[str, str] = MappingProxyType({})
    if_not_exists: bool = False

    def check(self) -> None:
        """Check the arguments without a request to the cluster. Raises UsageError."""
        if self.source == self.target and self.definition is None:
            raise UsageError(f"topic {self.source} cannot be a clone of itself", "give the new topic another name")
        CreateTopic(self.target, self.partitions, self.replication_factor, self.configs).check()

    def wants(self) -> SnapshotRequest:
        names = (self.target,) if self.definition is not None else (self.source, self.target)
        return SnapshotRequest(names, configs=True, near=True)

    def plan(self, snapshot: Snapshot) -> Plan:
        self.check()
        definition = self.definition or self._seen(snapshot)
        left = [name for name in _NOT_COPIED if name in definition.configs and name not in self.configs]
        create = CreateTopic(
            self.target,
            self.partitions or definition.partitions,
            self.replication_factor or definition.replication_factor or None,
            {**{key: value for key, value in definition.configs.items() if key not in left}, **self.configs},
            if_not_exists=self.if_not_exists,
        )
        plan = create.plan(snapshot)
        notes = tuple(
            f"the clone {self.target} does not get the setting {name} of topic {self.source}: "
            f"this setting {_NOT_COPIED[name]}"
            for name in left
        )
        if definition.unequal_replicas and self.replication_factor is None:
            notes += (f"{definition.unequal_replicas}; without --replication-factor, the clone gets the lowest count",)
        warnings = (*plan.warnings, *notes) if plan.steps else plan.warnings
        return plan._replace(title=f"clone topic {self.source} as {self.target}", warnings=warnings)

    def _seen(self, snapshot: Snapshot) -> Definition:
        snapshot.raise_failure(self.source)
        if self.source not in snapshot.topics:
            raise unknown_topics([self.source], snapshot.names)
        return definition_of(snapshot.topics[self.source])
