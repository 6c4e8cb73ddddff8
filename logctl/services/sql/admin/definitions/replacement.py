"""What CREATE OR REPLACE adds to the plan of a script: the old definitions, their end, and warnings.

A stream without state keeps its query's id. The service then goes on from the same committed offsets with the same
transactional id, so each record is processed by exactly one of the two statements. Any other query is terminated, and
its results are deleted and computed again.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from copy import deepcopy

from logctl.admin.changes.consequence import Consequence, warning
from logctl.admin.changes.operation import Plan
from logctl.admin.changes.snapshot import Topic
from logctl.admin.contexts.session import Session
from logctl.common.advice import Command
from logctl.common.errors import OperationFailed
from logctl.services.sql.admin.definitions import new_queries
from logctl.services.sql.admin.definitions.plans import edit_plan, stop_plans
from logctl.services.sql.admin.definitions.result_deletion import deletion_plan, rights_plan
from logctl.services.sql.admin.definitions.rules import (
    DefinitionEdit,
    apply_edit,
    label,
    refuse_unreadable,
    refuse_users,
)
from logctl.services.sql.admin.definitions.schema_checks import check_subject
from logctl.services.sql.admin.definitions.store import refuse_old_service
from logctl.services.sql.admin.queries.rights import revoke_plan
from logctl.services.sql.admin.registry_schemas import level_remedy
from logctl.services.sql.model.continuous.plan import SqlRelation
from logctl.services.sql.model.definitions import QUERY_PREFIX, QueryDefinition, SqlDefinitions
from logctl.services.sql.model.evolution import continued_query
from logctl.services.sql.model.formats.rules import SCHEMA_FORMATS, record_parts
from logctl.services.sql.model.input_history import InputHistory, result_changes


class Replacements:
    """`draft`: the definitions after the statements so far; replaced definitions are taken out of it.
    `emptied_topics`: the topics whose records the plan deletes."""

    def __init__(self, session: Session, draft: SqlDefinitions) -> None:
        self.emptied_topics: set[str] = set()
        self.consequences: list[Consequence] = []
        self._session = session
        self._draft = draft
        self._stored = deepcopy(draft)
        self._relations: list[SqlRelation] = []
        self._continued: list[QueryDefinition] = []
        self._ended: list[QueryDefinition] = []
        self._deletions: list[Plan] = []
        self._users: list[tuple[SqlRelation, set[str]]] = []  # of each emptied topic, at the time of its statement

    def replace_declaration(self, old: SqlRelation, new: SqlRelation) -> SqlRelation:
        """Return the relation to store. Raises OperationFailed."""
        if query := self._own_query(old):
            raise OperationFailed(f"{label(old)} is the result of query {query.id}", "replace it with AS SELECT")
        self._take_out(old, new)
        return new._replace(version=old.version)

    def replace_query(
        self, old: SqlRelation, new: QueryDefinition, input_settings: Mapping[str, Mapping[str, str]]
    ) -> QueryDefinition:
        """Return the query to store. `input_settings`: by topic. Raises OperationFailed and AccessDenied."""
        self._take_out(old, new.sink)
        query = self._own_query(old)
        old_id = query.id if query else self._stored.terminated_writers.get(old.name)
        if old_id is None:
            message = f"{label(old)} was declared over topic {old.topic}, whose records no query can compute again"
            raise OperationFailed(message, "give the query's result another name, or use INSERT INTO")
        if new.engine == "logctl":
            refuse_old_service(self._session.cluster, self._session.deadline)
        topic = new_queries.find_topic(self._session, old.topic)
        if query is not None:
            del self._draft.queries[query.id]
            new = new._replace(is_paused=query.is_paused and new.engine == "logctl")
            if new.is_paused:
                message = f"the query of {label(old)} stays paused until {Command('sql query resume')}"
                self.consequences.append(warning("sql-query-idle", message))
            if (
                topic
                and self.emptied_topics.isdisjoint(new.input_topics)
                and (continued := continued_query(query, new))
            ):
                self._check_schemas(old, continued)
                self._continued.append(query)
                return continued
            self._ended.append(query)
        self._check_schemas(old, new)
        if topic is None:
            return new
        self._check_other_writers(old, topic, old_id)
        self._deletions.append(deletion_plan(self._session, topic, old_id, new.id))
        users = {user.id for user in self._draft.queries.values() if old.topic in (*user.input_topics, user.sink.topic)}
        self._users.append((old, users))
        message = (
            f"{label(old)} is emptied and computed again: consumers of topic {old.topic} get the results a second time"
            + (", and no tombstones for the rows that are gone" if old.kind == "TABLE" else "")
            + "; rows from INSERT and from other producers are lost"
        )
        self.consequences.append(warning("sql-results-replaced", message))
        if changes := "; ".join(_changes(query, new, input_settings)):
            message = f"{changes}; to keep the existing results, give the new query another name and topic"
            self.consequences.append(warning("sql-results-change", message))
        self.emptied_topics.add(old.topic)
        is_placed = old.kind == "TABLE" and new.engine == "logctl"
        return new._replace(sink_partitions=len(topic.partitions), has_own_topic=True) if is_placed else new

    def _check_schemas(self, old: SqlRelation, new: QueryDefinition) -> None:
        """Raise OperationFailed if the registry would refuse the new results."""
        for before, part in zip(record_parts(old), record_parts(new.sink), strict=True):
            if part.format in SCHEMA_FORMATS and part.columns and part != before:
                doubts = check_subject(self._session, new, part, level_remedy(part.subject))
                self.consequences += (warning("sql-schema-doubtful", text) for text in doubts)

    def _check_other_writers(self, old: SqlRelation, topic: Topic, query_id: str) -> None:
        """Raise OperationFailed if the topic is known to have records that the query has not written."""
        problem = f"{label(old)} cannot be computed again, because that would delete"
        other_way = "give the new query another name and topic"
        for relation in self._draft.relations.values():
            if relation.is_source and relation.topic == topic.name:
                message = f"{problem} the records of the SOURCE {label(relation)}, which shares topic {topic.name}"
                raise OperationFailed(message, f"{other_way}, or first DROP {label(relation)}")
        query = self._stored.queries.get(query_id)
        ends = query.foreign_ends if query else self._stored.retired_foreign_ends.get(query_id)
        if ends is None and not (query and query.has_own_topic):
            message = (
                f"query {query_id} is of an earlier release, so it is unknown whether topic {topic.name} had records "
                "before that query; such records are deleted too, and are not computed again"
            )
            self.consequences.append(warning("sql-results-replaced", message))
        elif ends:
            held = new_queries.record_ranges(self._session, topic)
            if any(first < min(end, foreign_end) for (first, end), foreign_end in zip(held, ends, strict=False)):
                raise OperationFailed(
                    f"{problem} the records that topic {topic.name} had before the {old.kind.lower()} was created",
                    f"{other_way}, or first delete all records with {Command(t'topic trim {topic.name} --to-latest')}",
                )

    def _own_query(self, relation: SqlRelation) -> QueryDefinition | None:
        return next((query for query in self._draft.writers_of(relation.name) if not query.is_insert), None)

    def _take_out(self, old: SqlRelation, new: SqlRelation) -> None:
        if old.name not in self._stored.relations or any(earlier.name == old.name for earlier in self._relations):
            raise OperationFailed(f"the statements define {label(old)} twice", "keep only the last definition")
        if (old.kind, old.topic) != (new.kind, new.topic):
            raise OperationFailed(
                f"{old.name} is a {old.kind.lower()} on topic {old.topic}, which CREATE OR REPLACE cannot change",
                f"write {old.kind} and KAFKA_TOPIC='{old.topic}', or DROP {label(old)} first",
            )
        for query_id in self._stored.unreadable_queries:  # the query may use the relation
            refuse_unreadable(self._stored, QUERY_PREFIX + query_id)
        self._relations.append(self._draft.relations.pop(old.name))

    def edit_plans(self, additions: DefinitionEdit) -> list[Plan]:
        """Return the plans that store the definitions. Raises OperationFailed if other queries prevent that."""
        for relation, ids in self._users:
            users = [query for query in self._draft.queries.values() if query.id in ids]
            refuse_users(f"{label(relation)} cannot be computed again while other queries use its topic", users)
        end = DefinitionEdit(terminated_queries=tuple(query.id for query in self._ended))
        edit = additions._replace(replaced_relations=tuple(self._relations), replaced_queries=tuple(self._continued))
        session, after = self._session, deepcopy(self._stored)
        apply_edit(after, edit._replace(terminated_queries=end.terminated_queries))
        after.queries |= {query.id: query for query in self._ended}
        return [
            *([rights_plan(edit.new_queries, self.emptied_topics)] if self._ended or self._deletions else ()),
            *stop_plans(session, self._ended),
            edit_plan(end, self._stored),
            *self._deletions,
            edit_plan(edit, self._stored),
            revoke_plan(session.cluster, end.terminated_queries, after, session.deadline),
        ]


def _changes(
    old: QueryDefinition | None, new: QueryDefinition, input_settings: Mapping[str, Mapping[str, str]]
) -> Iterator[str]:
    """Yield how the results change because the new query cannot read all that the old query has read."""
    histories = {}
    for topic, starts in new.start_offsets.items():
        histories[topic] = InputHistory(
            input_settings[topic].get("cleanup.policy", "delete"), starts, new.topic_ids.get(topic)
        )
        if old and old.topic_ids.get(topic) not in (None, new.topic_ids.get(topic)):
            yield f"topic {topic} was deleted and created again, so {label(new.sink)} may lose results for good"
    yield from result_changes(new, histories, old)
