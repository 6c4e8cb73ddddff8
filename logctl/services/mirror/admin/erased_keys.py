"""Names the mirrors whose source may still hold a key which was erased from a copy."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Final

from logctl.admin.changes.consequence import Consequence, warning
from logctl.admin.changes.operation import Plan
from logctl.admin.changes.resource_kinds import AddedConsequences
from logctl.admin.contexts.session import Session
from logctl.services.mirror.model.control import read_control
from logctl.services.mirror.model.names import mirror_names
from logctl.services.mirror.model.topic_records import stored_topics


def sources_of_erased_key(plan: Plan, session: Session) -> Iterator[Consequence]:
    """Yield each mirror that has copied the topic to this cluster. For the title 'tombstones', yield only the mirrors
    that still copy, because a foreign record would stop them."""
    topic, cluster, deadline = plan.steps[0].arguments["topic"], session.cluster, session.deadline
    for name in mirror_names(entry.name for entry in cluster.refresh(deadline, None).topics):
        control = read_control(cluster, name, deadline)
        for source in stored_topics(control):
            if control.definition is None or control.definition.target_topic(source) != topic:
                continue
            if plan.title != "tombstones":
                message = f"topic {topic} is a copy by mirror {name}, whose source topic {source} may hold the values"
                yield warning("mirror-source-remains", message, "erase the key there too", topic=topic, mirror=name)
            elif not control.phase.is_failed_over:
                message = f"topic {topic} is a copy by mirror {name}, which a tombstone written here would stop"
                advice = (
                    f"erase the key from topic {source} of the source, and repeat this when the mirror has caught up"
                )
                yield warning("mirror-stopped", message, advice, topic=topic, mirror=name)


ADDED_CONSEQUENCES: Final = AddedConsequences(sources_of_erased_key)
