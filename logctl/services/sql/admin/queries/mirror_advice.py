"""What a query needs whose topics a mirror has copied, as of now. sql/model/mirrored.py has the rules.

The advice depends on how the mirror ends. It is therefore made when it is shown, and not when the query fails.
"""

from __future__ import annotations

from collections.abc import Callable, Collection, Sequence
from typing import TYPE_CHECKING, Final, NamedTuple

from logctl.services.mirror.model.local_copies import LocalCopies, local_copies
from logctl.services.sql.admin.definitions.store import read_definitions
from logctl.services.sql.admin.queries.positions import has_saved_state
from logctl.services.sql.admin.queries.recomputing import input_histories, recovery_advice, writers_first
from logctl.services.sql.model.definitions import DEFINITIONS_TOPIC, QueryDefinition
from logctl.services.sql.model.mirrored import (
    competing_mirror,
    copied_problem,
    definitions_mirror,
    origin_mirror,
    restart_command,
    restart_start,
    uncounted_inputs,
)
from logctl.wire.primitives import uuid_text

if TYPE_CHECKING:
    from logctl.admin.contexts.session import Session

INEXACT_AFTER_LOSS: Final = (
    "inputs, results and offsets were copied up to different points, so no query can continue exactly"
)


class CopiedQuery(NamedTuple):
    """A query that was defined on a mirror's source cluster, and cannot run here until it is restarted."""

    mirror: LocalCopies
    problem: str
    advice: str


def advice_after_loss(
    session: Session,
    copied: Sequence[QueryDefinition],
    queries: Sequence[QueryDefinition],
    has_offsets: Callable[[QueryDefinition], bool],
) -> str:
    """Return the remedy for the `copied` queries of a lost source. `queries`: all queries of the cluster."""
    starts = {query.id: restart_start(query, has_moved_offsets=has_offsets(query)) for query in copied}
    histories = input_histories(session, queries)
    return recovery_advice(copied, queries, histories, starts, "on the target after the failover")


class MirroredQueries:
    """The mirrors that have copied the topics of some queries, or the definitions, to the session's cluster."""

    def __init__(self, session: Session, queries: Collection[QueryDefinition]) -> None:
        self._session = session
        topics = {DEFINITIONS_TOPIC, *(topic for query in queries for _, topic in query.topic_rights)}
        self.mirrors = local_copies(session.cluster, topics, session.deadline)
        self._losses: dict[str, str] = {}

    def copied(self, query: QueryDefinition) -> CopiedQuery | None:
        """Return the problem and the remedy of a query of a mirror's source; None for a query of this cluster."""
        for topic in query.input_topics:
            mirror = origin_mirror(query, topic, self.mirrors)
            if mirror is None and self._has_other_id(query, topic):
                mirror = definitions_mirror(self.mirrors)
            if mirror is not None:
                return CopiedQuery(mirror, copied_problem(mirror, topic), self._advice(query, mirror))
        return None

    def running_competitor(self, query: QueryDefinition) -> LocalCopies | None:
        """Return the mirror that still copies both the query's input and its results."""
        return competing_mirror(query, {}, [mirror for mirror in self.mirrors if mirror.is_unfinished])

    def _has_other_id(self, query: QueryDefinition, topic: str) -> bool:
        present = self._session.cluster.topic_ids.get(topic)
        return present is not None and query.topic_ids.get(topic) not in (None, uuid_text(present))

    def _advice(self, query: QueryDefinition, mirror: LocalCopies) -> str:
        if mirror.is_unfinished:
            return f"the query waits for the failover of mirror {mirror.mirror}, whose preview names the restart"
        if not mirror.phase.is_source_lost:
            has_state = has_saved_state(self._session.cluster, query, self._session.deadline)
            has_state = has_state and not uncounted_inputs(query, mirror)
            return f"run {restart_command(query, restart_start(query, has_moved_offsets=True, has_state=has_state))}"
        if mirror.mirror not in self._losses:
            self._losses[mirror.mirror] = self._loss_advice(mirror)
        return self._losses[mirror.mirror]

    def _loss_advice(self, lost: LocalCopies) -> str:
        """Return one remedy for all queries of the lost source, as the failover's preview does."""
        queries = writers_first(read_definitions(self._session.cluster, self._session.deadline).queries.values())
        mirrors = MirroredQueries(self._session, queries).mirrors

        def is_copied(query: QueryDefinition) -> bool:
            origins = (origin_mirror(query, topic, mirrors) for topic in query.input_topics)
            return any(origin and origin.mirror == lost.mirror for origin in origins)

        copied = list(filter(is_copied, queries))
        advice = advice_after_loss(self._session, copied, queries, lambda query: query.group_id in lost.phase.groups)
        return f"the source cluster was lost: {INEXACT_AFTER_LOSS}; {advice}"
