"""The consequences of a failover for the services that use the mirrored topics: SQL queries and connectors."""

from __future__ import annotations

from collections.abc import Iterator

from logctl.admin.changes.consequence import Consequence
from logctl.admin.changes.operation import Plan
from logctl.admin.contexts.session import Session
from logctl.services.mirror.admin.finding import kept_source, read_mirror
from logctl.services.mirror.model.selection import is_selected
from logctl.services.mirror.model.topic_records import stored_topics


def failover_consequences(plan: Plan, session: Session) -> Iterator[Consequence]:
    """Yield what the queries and the connectors need on the target, and what the mirror leaves out of them."""
    for arguments in (step.arguments for step in plan.steps if step.action == "mirror.move_groups"):
        from logctl.services.mirror.admin.connector_effects import connector_consequences
        from logctl.services.mirror.admin.query_effects import query_consequences

        _, definition, control = read_mirror(session.cluster, arguments["mirror"], session.deadline)
        copied = {topic for topic in stored_topics(control) if is_selected(definition, topic)}
        source = None if arguments["source_lost"] else kept_source(session, definition, arguments["source"]).cluster
        yield from query_consequences(session, source, definition, copied)
        yield from connector_consequences(session, source, definition, copied)
