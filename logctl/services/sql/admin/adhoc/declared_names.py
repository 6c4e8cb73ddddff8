"""Finds the streams and tables that an ad-hoc query names, and notes what its answer may lack. No heavy imports."""

from __future__ import annotations

from functools import cached_property
from typing import TYPE_CHECKING

from logctl.common.errors import AccessDenied
from logctl.services.sql.admin.answer import SqlOptions
from logctl.services.sql.admin.definitions.rules import label, refuse_unreadable
from logctl.services.sql.admin.definitions.store import read_definitions
from logctl.services.sql.model.continuous.plan import SqlRelation
from logctl.services.sql.model.definitions import DEFINITIONS_TOPIC, RELATION_PREFIX, QueryDefinition, SqlDefinitions

if TYPE_CHECKING:
    from logctl.admin.contexts.session import Session
    from logctl.services.sql.admin.queries.writer_checks import WriterChecks


class DeclaredNames:
    """The definitions are read once, when the first name is asked for. A user who may not read them sees only topics.
    `notices`: an ordered set."""

    def __init__(self, session: Session, options: SqlOptions) -> None:
        self.notices: dict[str, None] = {}
        self._session = session
        self._options = options
        self._is_denied = False

    @cached_property
    def _definitions(self) -> SqlDefinitions:
        try:
            return read_definitions(self._session.cluster, self._session.deadline)
        except AccessDenied:
            self._is_denied = True
            return SqlDefinitions()

    @cached_property
    def _writers(self) -> WriterChecks:
        from logctl.services.sql.admin.queries.writer_checks import WriterChecks

        return WriterChecks(self._session, self._options)

    def find(self, name: str) -> SqlRelation | None:
        """Raises OperationFailed if the name's definition cannot be read."""
        for spelling in (name, name.upper()):
            refuse_unreadable(self._definitions, RELATION_PREFIX + spelling)
            if spelling in self._definitions.relations:
                return self._definitions.relations[spelling]
        return None

    def find_input(self, name: str) -> SqlRelation | None:
        """Find a name in FROM, and wait briefly for its writers. Raises as `find` and `WriterChecks.notices`."""
        relation = self.find(name)
        if self._is_denied:
            self.notices[
                f"{name} is read as a topic: streams and tables could not be looked up without the permission Read on "
                f"topic {DEFINITIONS_TOPIC}; write topic(NAME) to read a topic without this notice"
            ] = None
        if relation is None:
            return None
        for query_id, reason in self._definitions.unreadable_queries.items():
            unknown = f"it is unknown whether query {query_id} writes to {relation.name} and is up to date"
            self.notices[f"{unknown}, because its definition cannot be read: {reason}"] = None
        sources = [relation]
        if self._writers_of(relation):
            from logctl.services.sql.admin.queries.recomputing import upstream_queries

            queries = upstream_queries(self._definitions.queries.values(), relation.topic)
            self.notices |= dict.fromkeys(self._writers.notices(relation, queries))
            sources += [source for query in queries for source in query.inputs]
        for source in sources:
            if (writer := self._definitions.terminated_writers.get(source.name)) and not self._writers_of(source):
                subject = label(relation) if source is relation else f"{label(source)}, upstream of {label(relation)},"
                self.notices[f"{subject} gets no new results: its query {writer} was terminated"] = None
        return relation

    def is_result(self, relation: SqlRelation) -> bool:
        """Return whether the relation was created with a query, so that its topic was never read without it."""
        has_query = any(not query.is_insert for query in self._definitions.writers_of(relation.name))
        return has_query or relation.name in self._definitions.terminated_writers

    def hashed_partitions(self, relation: SqlRelation) -> int:
        """Return among how many partitions Kafka's hash has placed all keys of a table; 0 unless that is certain."""
        writers = self._writers_of(relation)
        is_certain = len(writers) == 1 and writers[0].sink == relation and writers[0].has_own_topic
        return writers[0].sink_partitions if is_certain else 0

    def _writers_of(self, relation: SqlRelation) -> list[QueryDefinition]:
        return [query for query in self._definitions.queries.values() if query.sink.topic == relation.topic]
