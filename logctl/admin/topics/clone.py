"""Cloning a topic's definition: its partitions, its replication factor and the settings made on it, not its records."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from contextlib import nullcontext
from types import MappingProxyType
from typing import Final, NamedTuple

from logctl.admin.changes.consequence import warning
from logctl.admin.changes.operation import Plan
from logctl.admin.changes.snapshot import Snapshot, SnapshotRequest, Topic
from logctl.admin.contexts.session import ClusterTarget, Session
from logctl.admin.topics.changes import CreateTopic
from logctl.admin.topics.seals import own_settings
from logctl.admin.topics.tier_status import COPY_DISABLE
from logctl.admin.topics.topics import TopicSelection, describe_topics
from logctl.client.admin.configs import OF_A_MOVE
from logctl.client.routing import Cluster
from logctl.common.errors import UsageError

_NOT_COPIED: Final = {
    **dict.fromkeys(OF_A_MOVE, "is a temporary reassignment throttle"),
    COPY_DISABLE: "only stops or resumes the original topic's uploads to remote storage",
}


class CloneTopic(NamedTuple):
    """Create `target` as `source` is in this cluster, or in the cluster `elsewhere`. What is given besides takes the
    place of what the source has. `original`: the source, which `resolve` looks up."""

    source: str
    target: str
    elsewhere: ClusterTarget | None = None
    partitions: int | None = None
    replication_factor: int | None = None
    configs: Mapping[str, str] = MappingProxyType({})
    if_not_exists: bool = False
    original: Topic | None = None
    settings_of: Callable[[Cluster, Topic], dict[str, str]] = own_settings
    """Returns the source's settings that are copied."""

    def check(self) -> None:
        """Check the arguments without a request to the cluster. Raises UsageError."""
        if self.source == self.target and self.elsewhere is None:
            raise UsageError(f"topic {self.source} cannot be a clone of itself", "give the new topic another name")
        CreateTopic(self.target, self.partitions, self.replication_factor, self.configs).check()

    def resolve(self, session: Session) -> CloneTopic:
        """Return the operation with its source. Raises OperationFailed, with near names, when there is none."""
        with nullcontext(session) if self.elsewhere is None else session.elsewhere(self.elsewhere) as there:
            described = describe_topics(there.cluster, TopicSelection((self.source,)), there.deadline)
            for failure in described.failures.values():
                raise failure
            source = described.topics[0]
            return self._replace(original=source._replace(configs=self.settings_of(there.cluster, source)))

    def wants(self) -> SnapshotRequest:
        return SnapshotRequest((self.target,), configs=True, near=True)

    def plan(self, snapshot: Snapshot) -> Plan:
        assert self.original is not None
        original, configs = self.original, self.original.configs or {}
        left = [name for name in _NOT_COPIED if name in configs and name not in self.configs]
        create = CreateTopic(
            self.target,
            self.partitions or len(original.partitions),
            self.replication_factor or original.replication_factor or None,
            {**{key: value for key, value in configs.items() if key not in left}, **self.configs},
            if_not_exists=self.if_not_exists,
        )
        plan = create.plan(snapshot)
        differences = [
            warning(
                "setting-not-cloned",
                f"the clone {self.target} does not get the setting {name} of topic {self.source}: "
                f"this setting {_NOT_COPIED[name]}",
                topic=self.target,
                setting=name,
            )
            for name in left
        ]
        if original.unequal_replicas and self.replication_factor is None:
            message = f"{original.unequal_replicas}; without --replication-factor, the clone gets the lowest count"
            differences.append(warning("clone-factor-lowest", message, topic=self.target))
        plan = plan._replace(title=f"clone topic {self.source} as {self.target}")
        return plan.with_consequences(differences) if plan.steps else plan
