"""Plans CREATE STREAM, CREATE TABLE and INSERT INTO ... SELECT: the topics to create, and the new definitions.

Several statements are planned on a draft of the definitions, so that a statement can use the relations of earlier
statements. They are written in one transaction. A statement whose definition exists already changes nothing.
"""

from __future__ import annotations

from typing import Any, Final, NamedTuple, cast

from logctl.admin.changes.consequence import Consequence, warning
from logctl.admin.changes.operation import Plan, ReadyPlan
from logctl.admin.changes.snapshot import Snapshot, Topic
from logctl.admin.contexts.session import Session
from logctl.admin.listings.wording import counted, with_noun
from logctl.admin.topics.changes import CreateTopic
from logctl.client.deadline import now_ms
from logctl.client.marker_skips import SKIP_AT_CLOSE, SKIP_REMEDY
from logctl.client.names import check_name
from logctl.common.advice import Command
from logctl.common.errors import AlreadyExists, OperationFailed, UsageError
from logctl.services.sql.admin.answer import SqlOptions
from logctl.services.sql.admin.definitions import new_queries
from logctl.services.sql.admin.definitions.draft_topics import DraftTopics, shape_difference
from logctl.services.sql.admin.definitions.merged_inputs import merge_warnings
from logctl.services.sql.admin.definitions.plans import (
    observe_jobs,
    sequence_of,
    submit_plan,
)
from logctl.services.sql.admin.definitions.replacement import Replacements
from logctl.services.sql.admin.definitions.rules import (
    DefinitionEdit,
    apply_edit,
    find_relation,
    label,
    refuse_unreadable,
)
from logctl.services.sql.admin.definitions.sample_checks import SampleChecks
from logctl.services.sql.admin.definitions.schema_checks import (
    check_existing_subjects,
    precision_warnings,
    refuse_union_structs,
    type_lookup,
    with_input_precision,
)
from logctl.services.sql.admin.definitions.store import read_definitions
from logctl.services.sql.admin.definitions.topic_settings import (
    topic_settings,
)
from logctl.services.sql.admin.queries.reads import UNASSIGNED, query_conditions
from logctl.services.sql.admin.queries.recomputing import upstream_queries
from logctl.services.sql.admin.queries.rights import grant_plan, refuse_author_without_rights
from logctl.services.sql.admin.registry_schemas import registry_schemas
from logctl.services.sql.model.continuous.limits import check_plan as check_step_limits
from logctl.services.sql.model.continuous.plan import QueryPlan, SqlExpression, SqlRelation
from logctl.services.sql.model.definitions import (
    DEFINITIONS_TOPIC,
    RELATION_PREFIX,
    QueryDefinition,
    QueryEngine,
    former_rules,
    replanned,
)
from logctl.services.sql.model.evolution import serves_input
from logctl.services.sql.model.formats.rules import check_formats, check_writable, record_parts
from logctl.services.sql.model.ksql.planning import plan_query
from logctl.services.sql.model.ksql.relations import declared_relation, is_declared_by
from logctl.services.sql.model.ksql.rules import QueryRules
from logctl.services.sql.model.ksql.statements import CreateAsSelect, CreateRelation, InsertSelect

Creation = CreateRelation | CreateAsSelect | InsertSelect


_RESTORE_ADVICE: Final = (
    f"after the restore of a backup, get the earlier queries back instead, by adding --topic {DEFINITIONS_TOPIC} "
    "to `backup restore`"
)


class CreateStatement(NamedTuple):
    """`options` are those in force at this statement. `place`: where a script has it, for messages."""

    text: str
    statement: Creation
    options: SqlOptions
    place: str = ""


class CreateDefinitions(NamedTuple):
    statements: tuple[CreateStatement, ...]

    def check(self) -> None:
        for _, statement, options, _ in self.statements:
            if options.strict and not isinstance(statement, CreateRelation):
                raise UsageError(
                    "--strict does not apply to a continuous query, which counts and skips unreadable records",
                    f"leave out --strict; {Command('sql query describe')} shows the number of unreadable records",
                )

    def resolve(self, session: Session) -> ReadyPlan:
        draft = _DefinitionDraft(session)
        for statement in self.statements:
            try:
                draft.add(statement)
            except (UsageError, OperationFailed) as error:
                if not statement.place:
                    raise
                kind = UsageError if isinstance(error, UsageError) else OperationFailed
                raise kind(f"{statement.place}: {error.message}", error.hint) from None
        return ReadyPlan(draft.plan(self._title()))

    def _title(self) -> str:
        if len(self.statements) != 1:
            return f"apply {counted(len(self.statements), 'statement')}"
        statement = self.statements[0].statement
        if isinstance(statement, InsertSelect):
            return f"start a continuous query that writes to {statement.name}"
        return f"create {'or replace ' * statement.or_replace}{statement.kind.lower()} {statement.name}"


class _DefinitionDraft:
    """The definitions and the topics as they will be after the statements so far."""

    def __init__(self, session: Session) -> None:
        self._session = session
        self._definitions = read_definitions(session.cluster, session.deadline)
        self._replacements = Replacements(session, self._definitions)
        self._latest_type = type_lookup(session)
        self._warnings: list[Consequence] = []
        self._topics = DraftTopics(session, self._warnings.append)
        self._samples = SampleChecks(session, self._topics.new)
        self._relations: list[SqlRelation] = []
        self._queries: list[QueryDefinition] = []
        self._unsubmitted: list[QueryDefinition] = []
        self._repeated: list[tuple[QueryDefinition, bool]] = []  # and whether the statement has IF NOT EXISTS
        self._notes: list[str] = []

    def add(self, entry: CreateStatement) -> None:
        statement = entry.statement
        if isinstance(statement, CreateRelation):
            self._declare(statement, entry.options)
        elif isinstance(statement, CreateAsSelect):
            self._create_as(entry, statement)
        else:
            self._insert_into(entry, statement)

    def plan(self, title: str) -> Plan:
        self._check_repeated_queries()
        cluster, deadline = self._session.cluster, self._session.deadline
        refuse_author_without_rights(cluster, [*self._unsubmitted, *self._queries], deadline)
        snapshot = Snapshot(cluster.cluster_id)
        plans = [
            *(topic.plan(snapshot) for topic in self._topics.new.values()),
            grant_plan(cluster, [*self._queries, *(query for query, _ in self._repeated)], deadline, self._queries),
            *self._replacements.edit_plans(DefinitionEdit(tuple(self._relations), tuple(self._queries))),
            *(submit_plan(query) for query in (*self._unsubmitted, *self._queries) if query.engine == "flink"),
        ]
        warnings = [
            *self._warnings,
            *self._replacements.consequences,
            *new_queries.service_warnings(self._session, self._queries),
        ]
        by_flink = (query.sink.topic for query in self._queries if query.engine == "flink")
        if results := [topic for topic in by_flink if topic in self._topics.new]:
            topics = with_noun("topic", results)
            message = f"Flink's results in {topics} have transaction markers, so {SKIP_AT_CLOSE}; {SKIP_REMEDY}"
            warnings.append(warning("sql-result-markers", message))
        return sequence_of(title, plans, self._notes, warnings)

    # -- statements ----------------------------------------------------------------------------------------------------

    def _declare(self, statement: CreateRelation, options: SqlOptions) -> None:
        existing = self._existing(statement.name)
        if existing is not None and not statement.or_replace and is_declared_by(existing, statement):
            self._keep(existing, statement, is_same=True)
            self._warn_about_newer_schema(existing, statement)
            return
        relation = declared_relation(statement, registry_schemas(self._session))
        if existing is not None:
            is_same = relation._replace(version=existing.version) == existing
            if is_same or not statement.or_replace:
                self._keep(existing, statement, is_same=is_same)
                return
            relation = self._replacements.replace_declaration(existing, relation)
        if relation.kind == "STREAM":
            self._warnings += (
                warning("sql-updates-missed", text)
                for text in merge_warnings(self._definitions, relation, [relation.topic])
            )
        check_name(relation.topic)
        check_formats(relation)
        refuse_union_structs(relation, self._latest_type)
        if not self._topics.use_topic(relation, statement.properties):
            if statement.properties.partitions is None:
                self._topics.refuse_missing_topic(relation.topic)
            new_queries.refuse_reserved_topic(self._session, relation.topic, None)
            self._topics.new[relation.topic] = CreateTopic(
                relation.topic,
                statement.properties.partitions,
                statement.properties.replicas,
                topic_settings(relation, statement.properties.retention_ms),
            )
        self._warnings += (
            warning("sql-records-misfit", text) for text in self._samples.relation_warnings(relation, options)
        )
        self._commit(relation)

    def _warn_about_newer_schema(self, existing: SqlRelation, statement: CreateRelation) -> None:
        kept = f"{label(existing)} keeps its existing columns"
        try:
            if declared_relation(statement, registry_schemas(self._session)).columns != existing.columns:
                advice = "to use the latest schema, write CREATE OR REPLACE"
                message = f"{kept}, which differ from the latest schema in the registry; {advice}"
                self._warnings.append(warning("sql-definition-kept", message))
        except UsageError as error:
            message = f"{kept}, which cannot be compared with the latest schema: {error.message}"
            self._warnings.append(warning("sql-definition-kept", message))

    def _create_as(self, entry: CreateStatement, statement: CreateAsSelect) -> None:
        existing = self._existing(statement.name)
        if existing is not None and statement.name in statement.select.input_names and not statement.or_replace:
            self._keep(existing, statement, is_same=False)
            return
        if existing is not None and self._same_query(entry, statement):
            self._keep(existing, statement, is_same=True)
            return
        plan = self._plan_query(entry, statement)
        if existing is not None and not statement.or_replace:
            self._keep(existing, statement, is_same=False)
            return
        plan = with_input_precision(plan, self._latest_type)
        query = self._new_query(entry, plan)._replace(foreign_ends=())
        is_planned = plan.sink.topic in self._topics.new
        if existing is not None:
            settings = {name: self._topics.settings_of(name) for name in query.input_topics}
            query = self._replacements.replace_query(existing, query, settings)
        self._topics.prepare_sink(query, plan, statement.properties, is_replaced=existing is not None)
        if existing is None:
            self._check_subjects(query)
        if existing is None and plan.sink.topic not in self._topics.new:
            used = new_queries.existing_topic(self._session, plan.sink.topic)
            query = query._replace(foreign_ends=self._check_used_topic(query, used))
        topic = None if is_planned else self._topics.new.get(plan.sink.topic)
        if topic is not None and topic.partitions and plan.sink.kind == "TABLE" and query.engine == "logctl":
            query = query._replace(sink_partitions=topic.partitions, has_own_topic=True)
        self._warnings += (
            warning("sql-results-expire", text) for text in self._samples.expiry_warnings(plan, entry.options)
        )
        self._commit(query.sink, query)

    def _insert_into(self, entry: CreateStatement, statement: InsertSelect) -> None:
        find_relation(self._definitions, statement.name)
        if same := self._same_query(entry, statement):
            self._notes.append(f"query {same.id} already writes the rows of this SELECT to {label(same.sink)}")
            return
        plan = self._plan_query(entry, statement)
        if plan.sink.topic not in self._topics.new:
            topic = new_queries.existing_topic(self._session, plan.sink.topic)
            new_queries.refuse_reserved_topic(self._session, topic.name, topic)
        self._warnings += (
            warning("sql-results-expire", text) for text in self._samples.expiry_warnings(plan, entry.options)
        )
        query = self._new_query(entry, plan)
        is_first_writer = not self._definitions.writers_of(statement.name)
        if is_first_writer and self._has_records(plan.sink.topic) and self._reads_old_records(query):
            message = (
                f"topic {plan.sink.topic} already holds records; if an earlier query has computed them from the same "
                f"input, the results will be there twice; {_RESTORE_ADVICE}"
            )
            self._warnings.append(warning("sql-topic-used", message))
        if query.engine == "logctl":  # on Flink, the result's existing subject would always give a warning
            self._check_subjects(query)
        self._commit(None, query)

    def _check_subjects(self, query: QueryDefinition) -> None:
        is_new = query.sink.topic in self._topics.new
        doubts = check_existing_subjects(self._session, query, self._latest_type, has_new_topic=is_new)
        self._warnings += (warning("sql-schema-doubtful", text) for text in doubts)

    def _existing(self, name: str) -> SqlRelation | None:
        refuse_unreadable(self._definitions, RELATION_PREFIX + name)
        return self._definitions.relations.get(name)

    def _keep(self, existing: SqlRelation, statement: CreateRelation | CreateAsSelect, *, is_same: bool) -> None:
        """Raises OperationFailed unless the statement accepts the relation that exists."""
        if not (is_same or statement.if_not_exists):
            lacks_query = isinstance(statement, CreateAsSelect) and not self._definitions.writers_of(existing.name)
            difference = "and no query writes to it" if lacks_query else "with another definition"
            raise AlreadyExists(
                f"{label(existing)} already exists, {difference}",
                "DESCRIBE EXTENDED shows the existing definition; to change it, write CREATE OR REPLACE",
            )
        self._notes.append(f"{label(existing)} already exists")
        if not is_same:
            message = f"the statement is skipped: {label(existing)} exists with a different definition"
            self._warnings.append(warning("sql-definition-kept", message))
        elif (shape := self._topics.shape(existing.topic)) is None:
            message = f"the topic {existing.topic} of {label(existing)} does not exist"
            self._warnings.append(warning("sql-topic-missing", message))
        elif statement.or_replace:
            self._topics.use_topic(existing, statement.properties)
        elif difference := shape_difference(
            existing.topic, shape, statement.properties
        ) or self._topics.other_retention(existing, statement.properties):
            self._warnings.append(warning("sql-definition-kept", difference))

    def _commit(self, relation: SqlRelation | None, query: QueryDefinition | None = None) -> None:
        edit = DefinitionEdit(() if relation is None else (relation,), () if query is None else (query,))
        apply_edit(self._definitions, edit)
        self._relations += edit.new_relations
        self._queries += edit.new_queries

    # -- queries -------------------------------------------------------------------------------------------------------

    def _plan_query(self, entry: CreateStatement, statement: CreateAsSelect | InsertSelect) -> QueryPlan:
        new_queries.refuse_copy_under_masks(self._session, entry.options)
        names = (*statement.select.input_names, *([statement.name] if isinstance(statement, InsertSelect) else ()))
        plan = plan_query(statement, {name: find_relation(self._definitions, name) for name in names})
        if entry.options.engine == "flink":
            from logctl.services.sql.admin.flink.jobs import check_plan

            self._warnings += (warning("sql-flink-differs", text) for text in check_plan(plan, entry.options))
        else:
            check_step_limits(plan)
        check_writable(plan.sink)
        for part in record_parts(plan.sink):
            if part.columns and part.options.schema_id is not None:
                registry_schemas(self._session).check_schema_id(part)
        return plan

    def _same_query(self, entry: CreateStatement, statement: CreateAsSelect | InsertSelect) -> QueryDefinition | None:
        """Return the query that runs the statement already. A query that never got its Flink job is submitted."""
        new_queries.refuse_copy_under_masks(self._session, entry.options)
        options, is_insert = entry.options, isinstance(statement, InsertSelect)
        is_tolerant = isinstance(statement, CreateAsSelect) and statement.if_not_exists
        writers = (query for query in self._definitions.writers_of(statement.name) if query.is_insert == is_insert)
        alike = [query for query in writers if _has_meaning(query, entry.text)]
        if isinstance(statement, CreateAsSelect) and statement.or_replace:
            alike = [query for query in alike if self._is_up_to_date(query, options)]
        remedy = "terminate the query first" if is_insert else "write CREATE OR REPLACE"
        query = min(alike, key=lambda query: query.engine != options.engine, default=None)
        if query is None:
            return None
        if query.engine != options.engine:
            problem = (
                f"query {query.id} already runs this statement on the SQL engine '{query.engine}', "
                f"not on '{options.engine}'"
            )
            hint = (
                f"to leave the existing query as it is, use --engine {query.engine}; "
                f"to run the statement with --engine {options.engine}, {remedy}"
            )
            self._object(problem, hint, is_tolerant)
        elif not _has_options(query, options):
            problem = f"query {query.id} already runs this statement with other SET properties"
            self._object(problem, f"{Command('sql query describe')} shows them; to change them, {remedy}", is_tolerant)
        elif query not in (*self._queries, *self._unsubmitted):
            is_unsubmitted = query.engine == "flink" and query.flink_job_id is None
            if is_unsubmitted and not observe_jobs(self._session, (query.id,)).states:
                self._unsubmitted.append(query)
            else:
                self._repeated.append((query, is_tolerant))
        return query

    def _is_up_to_date(self, query: QueryDefinition, options: SqlOptions) -> bool:
        """Return whether a new query with the same statement would write the same results."""
        inputs = tuple(find_relation(self._definitions, relation.name) for relation in query.inputs)
        return (
            query.engine == options.engine
            and _has_options(query, options)
            and not former_rules(query)
            and self._replacements.emptied_topics.isdisjoint(query.input_topics)
            and all(serves_input(new, old, query) for new, old in zip(inputs, query.inputs, strict=True))
            and replanned(query._replace(inputs=inputs), QueryRules()).sink.columns == query.sink.columns
        )

    def _check_repeated_queries(self) -> None:
        """A lost Flink job is not submitted again unasked: the new job would write its results a second time."""
        queries = [query for query, _ in self._repeated]
        conditions = query_conditions(self._session, queries)
        for query, is_tolerant in self._repeated:
            state, problem, advice, *_ = conditions[query.id]
            is_flink = query.engine == "flink"
            if state == "failed" or (is_flink and state in (UNASSIGNED, "waiting")):
                sentence = f"query {query.id} exists, but does not run: {problem}"
                self._object(
                    sentence,
                    advice or f"{Command('sql query list')} shows the state of each query",
                    is_tolerant or not is_flink,
                )
            elif is_flink and state == "unknown":
                message = f"query {query.id} exists, but whether it is running is unknown: {problem}"
                self._warnings.append(warning("sql-query-idle", message))

    def _object(self, problem: str, advice: str, is_warning: bool) -> None:
        if not is_warning:
            raise OperationFailed(problem, advice)
        self._warnings.append(warning("sql-definition-kept", f"{problem}; {advice}"))

    def _new_query(self, entry: CreateStatement, plan: QueryPlan) -> QueryDefinition:
        session, from_end = self._session, entry.options.from_beginning is False
        names = dict.fromkeys(relation.topic for relation in plan.inputs)
        topics = {name: new_queries.existing_topic(session, name) for name in names if name not in self._topics.new}
        if from_end and plan.source.kind == "TABLE":
            message = (
                f"{label(plan.source)} is read from its beginning: auto.offset.reset 'latest' applies only to streams"
            )
            self._warnings.append(warning("sql-option-unused", message))
        self._warnings += (warning("sql-precision-lost", text) for text in precision_warnings(plan, self._latest_type))
        if plan.source.kind == "STREAM":
            self._warnings += (
                warning("sql-updates-missed", text) for text in merge_warnings(self._definitions, plan.sink, names)
            )
        kept = {name: topic for name, topic in topics.items() if name not in self._replacements.emptied_topics}
        query = QueryDefinition(
            new_queries.new_query_id(plan.sink, isinstance(entry.statement, InsertSelect)),
            entry.text,
            plan.inputs,
            plan.sink,
            new_queries.start_offsets(session, plan.inputs, kept, from_end=from_end),
            new_queries.topic_ids(topics),
            cast(QueryEngine, entry.options.engine),
            created_ms=now_ms(),
            merges_updates=entry.options.merges_updates and plan.can_merge_updates,
            idle_wait_ms=entry.options.idle_wait_ms,
        )
        if query.engine == "flink":
            observe_jobs(session, ())  # raises before any change if no gateway answers
        elif origin := self._event_time_origin(plan):
            query = query._replace(joins_event_times=True)
            message = (
                f"timing decides which row of a table the records of {label(plan.source)} meet, because their "
                f"timestamps come from the TIMESTAMP column of {label(origin)}; for a result that does not depend on "
                "timing, write ASOF JOIN, or join the declared stream directly"
            )
            self._warnings.append(warning("sql-join-timing", message))
        return query

    def _event_time_origin(self, plan: QueryPlan) -> SqlRelation | None:
        """For a join of a stream with a table's current rows, return the upstream stream whose TIMESTAMP column has
        become the timestamp of the joined records."""
        if plan.source.kind != "STREAM" or all(join.right.kind != "TABLE" or join.is_as_of for join in plan.joins):
            return None
        of_streams = (query for query in self._definitions.queries.values() if query.sink.kind == "STREAM")
        for query in upstream_queries(of_streams, plan.source.topic):
            for relation in (*query.inputs, query.sink):
                if relation.kind == "STREAM" and relation.timestamp_column:
                    return relation
        return None

    # -- topics --------------------------------------------------------------------------------------------------------

    def _has_records(self, name: str, reader: QueryDefinition | None = None) -> bool:
        """Return whether the topic has records, or will get results of earlier records from a query of this draft.
        With a `reader`, only the records from its start offsets count."""
        if any(query.sink.topic == name and self._reads_old_records(query) for query in self._queries):
            return True
        topic = None if name in self._topics.new else new_queries.find_topic(self._session, name)
        held = enumerate(new_queries.record_ranges(self._session, topic) if topic else ())
        return any(end > max(first, reader.start_offset(name, n) if reader else 0) for n, (first, end) in held)

    def _reads_old_records(self, query: QueryDefinition) -> bool:
        return any(self._has_records(relation.topic, query) for relation in query.inputs if relation.kind == "STREAM")

    def _check_used_topic(self, query: QueryDefinition, topic: Topic) -> tuple[int, ...]:
        """Warn about an existing result topic. Return its end offsets if it has records."""
        sink, held = query.sink, new_queries.record_ranges(self._session, topic)
        if has_records := any(end > first for first, end in held):
            sentence = f"topic {topic.name} already holds records, which will become part of {label(sink)}"
            advice = (
                f"change a query with CREATE OR REPLACE instead of DROP, or start afresh after DROP {sink.kind} ... "
                f"DELETE TOPIC; {_RESTORE_ADVICE}"
            )
            if sink.kind == "TABLE":
                sentence += ", so the results of an earlier query stay as stale rows unless their key recurs"
                self._warnings.append(warning("sql-topic-used", sentence, advice, topic=topic.name))
            elif self._reads_old_records(query):
                sentence += ", so the results of an earlier query will be there twice"
                self._warnings.append(warning("sql-results-doubled", sentence, advice, topic=topic.name))
            else:
                self._warnings.append(warning("sql-topic-used", sentence, topic=topic.name))
        if sink.window_retention_ms is not None:
            message = f"topic {topic.name} keeps its own settings, so RETENTION limits only what pull queries return"
            self._warnings.append(warning("sql-option-unused", message))
        elif sink.kind == "TABLE" and self._topics.settings_of(topic.name).get("cleanup.policy") != "compact":
            message = (
                f"topic {topic.name} does not set cleanup.policy=compact, so retention may delete rows of {label(sink)}"
            )
            self._warnings.append(warning("sql-rows-expire", message))
        return tuple(end for _, end in held) if has_records else ()


def _has_options(query: QueryDefinition, options: SqlOptions) -> bool:
    merges_updates = options.merges_updates and replanned(query, QueryRules()).can_merge_updates
    return (query.merges_updates, query.idle_wait_ms) == (merges_updates, options.idle_wait_ms)


def _has_meaning(query: QueryDefinition, text: str) -> bool:
    """Return whether the text gives the query's plan. Both are planned by the current rules over the query's own
    relations, so that a script can be repeated after an upgrade, and after an input has gained a column."""
    try:
        stored, given = (replanned(query._replace(statement=each), QueryRules()) for each in (query.statement, text))
    except UsageError:
        return False
    return bool(_meaning(stored) == _meaning(given))


def _meaning(part: Any) -> Any:
    """A plan without its syntax trees, which differ with the layout of the statement."""
    if isinstance(part, SqlExpression):
        return part.sql, part.type
    return tuple(map(_meaning, part)) if isinstance(part, tuple) else part
