"""The min.insync.replicas of topics, for checks that must not mistake an unknown value for the default."""

from __future__ import annotations

from collections.abc import Iterable
from typing import Final

from logctl.admin.changes.operation import Change
from logctl.admin.listings.wording import counted
from logctl.client.admin.configs import Entity, describe_each
from logctl.client.deadline import Deadline
from logctl.client.routing import Cluster
from logctl.common.errors import AccessDenied, DeadlineExceeded, Unreachable

UNREADABLE: Final = -1
"""Stands for the value of a topic whose settings the user may not describe."""


def tolerance_text(factor: int, minimum: int) -> str:
    """Return how many brokers may fail, for a min.insync.replicas of at most the replication factor."""
    if factor == 1:
        return "a partition is offline while its broker is down"
    if factor == minimum:
        return "one stopped broker blocks writes with acks=all"
    return f"{counted(factor - minimum, 'broker')} may fail before writes with acks=all stop"


def min_isr_for_checks(cluster: Cluster, topics: Iterable[str], deadline: Deadline) -> dict[str, int]:
    """Return the min.insync.replicas of each topic, or UNREADABLE. Topics that were deleted meanwhile are left out.
    Raises Unreachable and DeadlineExceeded."""
    described = describe_each(cluster, [Entity("topic", name) for name in topics], deadline, ["min.insync.replicas"])
    minimum = {
        entity.name: int(configs[0].value or UNREADABLE) for entity, configs in described.answers.items() if configs
    }
    for entity, error in described.missing.items():
        if isinstance(error, AccessDenied):
            minimum[entity.name] = UNREADABLE
        elif isinstance(error, Unreachable | DeadlineExceeded):
            raise error
    return minimum


def planned_min_isr(changes: Iterable[Change]) -> dict[str, int]:
    """Return the min.insync.replicas that the changes set, by topic."""
    texts = {
        change.resource.name: str((change.after or {}).get("configs", {}).get("min.insync.replicas"))
        for change in changes
        if change.resource.kind == "topic"
    }
    return {name: int(text) for name, text in texts.items() if text.isdecimal()}
