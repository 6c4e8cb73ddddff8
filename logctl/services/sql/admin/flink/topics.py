"""Whether the topics of a Flink job are still those that it started with. Flink uses no topic ids."""

from __future__ import annotations

from collections.abc import Collection, Mapping
from typing import NamedTuple

from logctl.admin.changes.snapshot import topics_of
from logctl.client.deadline import Deadline
from logctl.client.routing import Cluster


class LostTopic(NamedTuple):
    """`is_replaced`: another topic has the name now."""

    name: str
    is_replaced: bool

    def problem(self, role: str) -> str:
        event = "was deleted and created again" if self.is_replaced else "does not exist"
        return f"the {role} topic {self.name} {event}"


class CurrentTopics:
    """The ids of some topics, from one request."""

    def __init__(self, cluster: Cluster, names: Collection[str], deadline: Deadline) -> None:
        topics, failures = topics_of(cluster, cluster.refresh(deadline, tuple(names)))
        self.ids = {name: topics[name].id_text for name in names if name in topics and any(topics[name].topic_id)}
        self._missing = {name for name in names if name not in topics and name not in failures}

    def first_lost(self, names: Collection[str], former_ids: Mapping[str, str]) -> LostTopic | None:
        """A topic that the user may not describe is not lost. Without both ids, only a missing topic is."""
        for name in names:
            if name in self._missing:
                return LostTopic(name, is_replaced=False)
            if name in former_ids and self.ids.get(name, former_ids[name]) != former_ids[name]:
                return LostTopic(name, is_replaced=True)
        return None
