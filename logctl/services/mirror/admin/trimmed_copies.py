"""The consequence of trimming a topic that is a mirror's copy."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import suppress
from typing import Final

from logctl.admin.changes.action import trimmed_topics
from logctl.admin.changes.consequence import Consequence, warning
from logctl.admin.changes.operation import Plan
from logctl.admin.changes.resource_kinds import AddedConsequences
from logctl.admin.contexts.session import Session
from logctl.admin.listings.wording import join_names
from logctl.common.errors import AccessDenied, OperationFailed
from logctl.services.mirror.model.names import mirror_names


def trimmed_copy_consequences(plan: Plan, session: Session) -> Iterator[Consequence]:
    """Yield a warning for each active mirror whose copies the plan trims."""
    topics = {topic for step in plan.steps for topic in trimmed_topics(step)}
    cluster, deadline = session.cluster, session.deadline
    for name in mirror_names(topic.name for topic in cluster.refresh(deadline, None).topics) if topics else ():
        from logctl.services.mirror.model.control import read_control
        from logctl.services.mirror.model.topic_records import stored_topics

        with suppress(AccessDenied, OperationFailed):
            control = read_control(cluster, name, deadline)
            if control.definition is None or control.phase.is_failed_over:
                continue
            if copies := sorted(topics.intersection(map(control.definition.target_topic, stored_topics(control)))):
                subject = (
                    f"topic {copies[0]} is a copy" if len(copies) == 1 else f"topics {join_names(copies)} are copies"
                )
                message = f"{subject} of mirror {name}, which does not copy deleted records again"
                yield warning("mirror-copy-trimmed", message, mirror=name, topics=copies)


ADDED_CONSEQUENCES: Final = AddedConsequences(trimmed_copy_consequences)
