"""Checks the config, offset and status topics of a running worker.

Apache's worker checks these topics only at its start. It keeps its connectors in memory, so the loss of a topic shows
at the next start, when the connectors can no longer be exported.
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any, Final

from logctl.client.admin.configs import Entity, describe_each
from logctl.client.deadline import Deadline
from logctl.client.routing import Cluster
from logctl.services.runtime.process import Problem
from logctl.wire import errors

_POLICY: Final = "cleanup.policy"


class TopicWatch:
    """For one run of the JVM. `roles`: by topic. `url`: of the worker's REST API."""

    def __init__(self, roles: Mapping[str, str], url: str) -> None:
        self._roles = roles
        self._url = url
        self._first_ids: dict[str, bytes] = {}

    def check(self, cluster: Cluster, deadline: Deadline) -> Problem | None:
        """A policy that the worker's user may not read is not checked. Raises LogctlError."""
        topics = cluster.refresh(deadline, self._roles).topics
        lost = {topic.name: loss for topic in topics if (loss := self._loss(topic))}
        present = [Entity("topic", topic.name) for topic in topics if not topic.error_code]
        uncompacted = {
            entity.name: f"has {_POLICY}={config.value}, but Connect needs {_POLICY}=compact"
            for entity, configs in describe_each(cluster, present, deadline, [_POLICY]).answers.items()
            for config in configs
            if config.name == _POLICY and {policy.strip() for policy in (config.value or "").split(",")} != {"compact"}
        }
        if not (faults := uncompacted | lost):
            return None
        texts = (
            f"Connect's {role} topic {name} {faults[name]}" for name, role in self._roles.items() if name in faults
        )
        return Problem("; ".join(texts), self._advice(sorted(uncompacted), is_lost=bool(lost)))

    def _loss(self, topic: Any) -> str | None:
        """A topic that was never seen is not lost: the broker may not have learnt of its creation yet."""
        if topic.error_code:
            is_deleted = topic.error_code == errors.UNKNOWN_TOPIC_OR_PARTITION and topic.name in self._first_ids
            return "was deleted" if is_deleted else None
        first_id = self._first_ids.setdefault(topic.name, topic.topic_id)
        return None if topic.topic_id == first_id else "was deleted and created again"

    def _advice(self, uncompacted: list[str], *, is_lost: bool) -> str:
        steps = [f"run `logctl config set --topic {name} {_POLICY}=compact`" for name in uncompacted]
        if is_lost:
            steps.append(
                "restart the worker, apply connectors.yaml with its secrets filled in, and check the connectors' "
                "offsets"
            )
        export = f"logctl connector export --connect {self._url} > connectors.yaml"
        return f"export the connectors now, before the worker restarts: `{export}`; then {', then '.join(steps)}"
