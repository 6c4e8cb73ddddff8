"""What a failover carries to the target, for the consequences that concern connectors and other services."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from functools import partial
from typing import NamedTuple

from logctl.admin.changes.consequence import Consequence, unknown
from logctl.admin.changes.operation import Plan
from logctl.admin.contexts.session import Session
from logctl.admin.restoring.replaced import ReplacedTopics, service_consequences
from logctl.client.routing import Cluster
from logctl.client.service_records import customary_format
from logctl.client.service_topics import recognise_topics
from logctl.common.errors import AccessDenied, DeadlineExceeded, OperationFailed
from logctl.services.mirror.admin.finding import kept_source, read_mirror
from logctl.services.mirror.model.definition import MirrorDefinition
from logctl.services.mirror.model.group_rules import is_followed
from logctl.services.mirror.model.selection import is_selected
from logctl.services.mirror.model.state_reader import NewestValues
from logctl.services.mirror.model.topic_records import stored_topics


class FailedOver(NamedTuple):
    """`source` is None if that cluster is lost. `copied`: the names of the copied topics on the source."""

    source: Cluster | None
    definition: MirrorDefinition
    copied: set[str]


def failovers_in(plan: Plan, session: Session) -> Iterator[FailedOver]:
    """Yield each mirror that the plan fails over."""
    for arguments in (step.arguments for step in plan.steps if step.action == "mirror.move_groups"):
        _, definition, control = read_mirror(session.cluster, arguments["mirror"], session.deadline)
        copied = {topic for topic in stored_topics(control) if is_selected(definition, topic)}
        source = None if arguments["source_lost"] else kept_source(session, definition, arguments["source"]).cluster
        yield FailedOver(source, definition, copied)


def failover_consequences(plan: Plan, session: Session) -> Iterator[Consequence]:
    """Yield what each failover means for the services."""
    for failover in failovers_in(plan, session):
        session.deadline.renew()
        try:
            yield from service_consequences(session, _event(session, *failover))
        except (AccessDenied, OperationFailed, DeadlineExceeded) as error:
            yield unknown(f"cannot check whether services use the mirrored topics: {error.message}")


def _event(session: Session, source: Cluster | None, definition: MirrorDefinition, copied: set[str]) -> ReplacedTopics:
    """Without the source, only the copied topics of services are known."""
    cluster, deadline = source or session.cluster, session.deadline
    names = (topic.name for topic in cluster.refresh(deadline, None).topics if source or topic.name in copied)
    candidates = [name for name in names if customary_format(name) or name in definition.topics]
    recognised = recognise_topics(cluster, candidates, deadline).items()

    def newest_values(topic: str) -> Mapping[bytes, bytes]:
        stored = NewestValues(cluster, topic)
        stored.catch_up(deadline, 1.0)
        return stored.values

    return ReplacedTopics(
        names={name: definition.target_topic(name) for name in copied},
        roles={name: entry.format.role for name, entry in recognised if entry.format and entry.is_certain},
        newest_values=newest_values,
        moves_group=partial(is_followed, definition),
        is_complete=source is not None,
        mirror=definition.name,
        source=source,
    )
