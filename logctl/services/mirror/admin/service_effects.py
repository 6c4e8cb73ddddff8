"""What a failover carries to the target, for the consequences that concern connectors and other services."""

from __future__ import annotations

from collections.abc import Iterator
from typing import NamedTuple

from logctl.admin.changes.consequence import Consequence
from logctl.admin.changes.operation import Plan
from logctl.admin.contexts.session import Session
from logctl.client.routing import Cluster
from logctl.services.mirror.admin.finding import kept_source, read_mirror
from logctl.services.mirror.model.definition import MirrorDefinition
from logctl.services.mirror.model.selection import is_selected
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
    """Yield what the connectors need on the target, and what the mirror leaves out of them."""
    for failover in failovers_in(plan, session):
        from logctl.services.mirror.admin.connector_effects import connector_consequences

        yield from connector_consequences(session, *failover)
