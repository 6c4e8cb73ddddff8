"""Plans DROP, and the pause, resumption, termination and restart of continuous queries."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from copy import deepcopy
from typing import NamedTuple

from logctl.admin.changes.consequence import Consequence, warning
from logctl.admin.changes.operation import Plan, ReadyPlan
from logctl.admin.changes.snapshot import Snapshot, Topic
from logctl.admin.contexts.session import Session
from logctl.admin.listings.wording import counted, join_names, with_noun
from logctl.admin.topics.changes import DeleteTopics
from logctl.client.deadline import now_ms
from logctl.client.positions import TopicPartition
from logctl.common.advice import Command
from logctl.common.errors import OperationFailed, UsageError
from logctl.services.mirror.admin.finding import read_mirror
from logctl.services.mirror.model.local_copies import LocalCopies
from logctl.services.mirror.model.source_starts import last_seen_starts
from logctl.services.mirror.model.topic_records import stored_topics
from logctl.services.sql.admin.answer import SqlOptions
from logctl.services.sql.admin.definitions import new_queries
from logctl.services.sql.admin.definitions.new_queries import QueryStart
from logctl.services.sql.admin.definitions.plans import (
    edit_plan,
    pause_plan,
    sequence_of,
    stop_plans,
    submit_plan,
)
from logctl.services.sql.admin.definitions.rules import DefinitionEdit, apply_edit, find_queries, find_relation, label
from logctl.services.sql.admin.definitions.state_transfer import WITHOUT_STATE, is_in_reach, transfer_plan
from logctl.services.sql.admin.definitions.store import read_definitions, read_statuses, refuse_old_service
from logctl.services.sql.admin.queries.mirror_advice import MirroredQueries
from logctl.services.sql.admin.queries.positions import checkpoint_text, committed_offsets, kept_sink_partitions
from logctl.services.sql.admin.queries.recomputing import REPLAY_COST, input_histories
from logctl.services.sql.admin.queries.rights import grant_plan, refuse_author_without_rights, revoke_plan
from logctl.services.sql.model.continuous.plan import SqlRelation
from logctl.services.sql.model.definitions import (
    DEFINITIONS_TOPIC,
    RELATION_PREFIX,
    InheritedState,
    QueryDefinition,
    ReplayedState,
    SqlDefinitions,
)
from logctl.services.sql.model.input_history import reads_from_start, result_changes
from logctl.services.sql.model.ksql.statements import DropStatement
from logctl.services.sql.model.mirrored import (
    competing_mirror,
    definitions_mirror,
    doubling_problem,
    origin_mirror,
    restart_start,
    skipping_advice,
    uncounted_inputs,
)
from logctl.services.sql.model.saved_state import can_replay, needs_state, replayed_state, saved_state


class DropRelation(NamedTuple):
    """The query that was created together with the relation ends with it. Any other query prevents the drop."""

    statement: DropStatement

    def check(self) -> None:
        """The parser has checked the statement."""

    def resolve(self, session: Session) -> ReadyPlan:
        name, kind = self.statement.name, self.statement.kind
        title = f"drop {kind.lower()} {name}"
        definitions = read_definitions(session.cluster, session.deadline)
        is_known = name in definitions.relations or RELATION_PREFIX + name in definitions.unreadable
        if self.statement.if_exists and not is_known:
            return ReadyPlan(Plan(title, notes=(f"{kind.lower()} {name} does not exist",)))
        relation = find_relation(definitions, name)
        if relation.kind != kind:
            raise OperationFailed(f"{name} is a {relation.kind.lower()}", f"write DROP {relation.kind}")
        own = [query for query in definitions.writers_of(name) if not query.is_insert]
        edit = DefinitionEdit(dropped_relations=(relation,), terminated_queries=tuple(query.id for query in own))
        apply_edit(deepcopy(definitions), edit)
        plans = [*stop_plans(session, own), edit_plan(edit, definitions)]
        if self.statement.deletes_topic:
            plans.append(_topic_deletion(session, relation, definitions))
        plans.append(revoke_plan(session.cluster, edit.terminated_queries, definitions, session.deadline))
        return ReadyPlan(sequence_of(title, plans))


def _topic_deletion(session: Session, relation: SqlRelation, definitions: SqlDefinitions) -> Plan:
    name = relation.topic
    if relation.is_source:
        message = f"cannot delete topic {name}, because {label(relation)} is a read-only SOURCE"
        raise OperationFailed(message, "leave DELETE TOPIC out of the DROP statement")
    others = [label(other) for other in definitions.relations.values() if other.topic == name and other != relation]
    if others:
        raise OperationFailed(
            f"cannot delete topic {name}, which is also the topic of {join_names(others)}",
            "leave DELETE TOPIC out of the DROP statement",
        )
    if (topic := new_queries.find_topic(session, name)) is None:
        return Plan("", consequences=(warning("sql-topic-missing", f"topic {name} has been deleted already"),))
    new_queries.refuse_reserved_topic(session, name, topic)
    return DeleteTopics((name,)).plan(Snapshot(topics={name: topic}))


class QuerySelection(NamedTuple):
    """`words`: ids of queries, or names of the streams and tables that the queries write to."""

    words: tuple[str, ...] = ()
    is_all: bool = False

    def check(self) -> None:
        if self.is_all == bool(self.words):
            raise UsageError("give either query ids or --all", f"{Command('sql query list')} shows the queries")

    def chosen(self, definitions: SqlDefinitions) -> list[QueryDefinition]:
        if self.is_all:
            return sorted(definitions.queries.values(), key=lambda query: query.id)
        return list({query.id: query for word in self.words for query in find_queries(definitions, word)}.values())


def _title(verb: str, ids: Sequence[str]) -> str:
    return f"{verb} query {ids[0]}" if len(ids) == 1 else f"{verb} {len(ids)} queries"


class PauseQueries(NamedTuple):
    selection: QuerySelection
    is_paused: bool

    def check(self) -> None:
        self.selection.check()

    def resolve(self, session: Session) -> ReadyPlan:
        queries = self.selection.chosen(read_definitions(session.cluster, session.deadline))
        if self.is_paused and (of_flink := [query.id for query in queries if query.engine == "flink"]):
            raise UsageError(
                f"cannot pause {join_names(of_flink)}: Flink cannot pause the queries that it runs",
                "repeat the command, and name only queries that do not run on Flink",
            )
        due = [query for query in queries if query.is_paused != self.is_paused]
        state = "already paused" if self.is_paused else "not paused"
        notes = [f"query {query.id} is {state}" for query in queries if query not in due]
        return ReadyPlan(
            sequence_of(
                _title("pause" if self.is_paused else "resume", [query.id for query in queries]),
                [pause_plan(query, self.is_paused) for query in due],
                notes if queries else ["the cluster has no continuous queries"],
                [] if self.is_paused else new_queries.service_warnings(session, due),
            )
        )


class TerminateQueries(NamedTuple):
    """`keeps_job`: Flink is not asked to stop the job."""

    selection: QuerySelection
    if_exists: bool = False
    keeps_job: bool = False

    def check(self) -> None:
        self.selection.check()

    def resolve(self, session: Session) -> ReadyPlan:
        definitions = read_definitions(session.cluster, session.deadline)
        unreadable = definitions.unreadable_queries
        ids = [*sorted(definitions.queries), *unreadable] if self.selection.is_all else []
        notes = ["the cluster has no continuous queries"] if self.selection.is_all and not ids else []
        for word in self.selection.words:
            try:
                ids += [word] if word in unreadable else [query.id for query in find_queries(definitions, word)]
            except OperationFailed:
                if not self.if_exists:
                    raise
                notes.append(f"query {word} does not exist")
        ids = list(dict.fromkeys(ids))
        queries = [definitions.queries[query_id] for query_id in ids if query_id in definitions.queries]
        stops = [] if self.keeps_job else stop_plans(session, queries)
        kept = [query.id for query in queries if self.keeps_job and query.engine == "flink"]
        warnings = [
            warning("flink-job-kept", f"the Flink job of query {query_id} is not stopped, and may go on writing")
            for query_id in kept
        ]
        plans = [*stops, edit_plan(DefinitionEdit(terminated_queries=tuple(ids)), definitions)]
        plans.append(revoke_plan(session.cluster, ids, definitions, session.deadline))
        return ReadyPlan(sequence_of(_title("terminate", ids), plans, notes, warnings))


class RestartQuery(NamedTuple):
    """Replaces a query by a query with the same statement and a new id. Only `--from state` keeps the state. A
    table's keys keep their partitions."""

    word: str
    start: QueryStart

    def check(self) -> None:
        """The catalogue has checked the arguments."""

    def resolve(self, session: Session) -> ReadyPlan:
        new_queries.refuse_copy_under_masks(session, SqlOptions())
        definitions = read_definitions(session.cluster, session.deadline)
        old, *others = find_queries(definitions, self.word)
        if others:
            ids = join_names([query.id for query in (old, *others)], 5)
            hint = "name one continuous query by its id"
            raise UsageError(f"several continuous queries write to {label(old.sink)}: {ids}", hint)
        refuse_author_without_rights(session.cluster, [old], session.deadline)
        mirrored = MirroredQueries(session, [old])
        _refuse_mirrored_definition(session, old, mirrored.mirrors)
        self._refuse_running(session, old)
        sink_topic = new_queries.existing_topic(session, old.sink.topic)
        topics = {name: new_queries.existing_topic(session, name) for name in old.input_topics}
        offsets = new_queries.start_offsets(session, old.inputs, topics, from_end=self.start == "latest")
        state = _kept_state(session, old, topics, mirrored) if self.start == "state" else None
        inherited = state if isinstance(state, InheritedState) else None
        replayed = state if isinstance(state, ReplayedState) else None
        warnings = list(_start_consequences(old, self.start, state, mirrored))
        if self.start in ("committed", "state"):
            reread = set() if state else new_queries.table_topics(old.inputs, is_skipping=True)
            continued = {name: topic for name, topic in topics.items() if name not in reread}
            offsets, lost = _after_commits(session, old, continued, offsets, mirrored)
            warnings += lost
        elif self.start == "earliest":
            offsets, skipped = _without_replaced_results(session, old, definitions, offsets, mirrored)
            warnings += [*skipped, *_changed_results(session, old, definitions)]
        sink_partitions, unknown = kept_sink_partitions(session.cluster, old, sink_topic, session.deadline)
        warnings += (warning("sql-keys-may-move", text) for text in unknown)
        new = old._replace(
            id=new_queries.new_query_id(old.sink, old.is_insert),
            start_offsets=offsets,
            topic_ids=new_queries.topic_ids(topics),
            is_paused=False,
            flink_job_id=None,
            created_ms=now_ms(),
            sink_partitions=sink_partitions,
            inherited=inherited,
            replayed=replayed,
        )
        edit = DefinitionEdit(new_queries=(new,), terminated_queries=(old.id,))
        apply_edit(deepcopy(definitions), edit)
        grant = grant_plan(session.cluster, [new], session.deadline)
        plans, notes = [*stop_plans(session, [old]), grant, edit_plan(edit, definitions)], []
        if inherited:
            copied = mirrored.copied(old)
            plans.insert(0, transfer_plan(session, new, copied.mirror.mirror if copied else None))
            notes.append(f"query {new.id} takes the state of query {old.id} over, and continues with the next record")
        plans += [submit_plan(new)] if new.engine == "flink" else []
        warnings += new_queries.service_warnings(session, [new])
        return ReadyPlan(sequence_of(f"restart query {old.id}", plans, notes, warnings))

    def _refuse_running(self, session: Session, query: QueryDefinition) -> None:
        """A step that the old query commits after this plan would repeat or overwrite results of the new query."""
        if query.engine == "flink":
            if self.start in ("committed", "state"):
                raise UsageError(
                    f"query {query.id} cannot restart from its committed offsets: "
                    "the offsets that a Flink job commits may be behind its results, so records could be read twice",
                    "restart the query with --from earliest or --from latest",
                )
            return
        status = read_statuses(session.cluster, session.deadline).get(query.id)
        if status and not status.is_stale(now_ms()) and status.state not in ("failed", "paused"):
            raise OperationFailed(
                f"query {query.id} is {status.state}, and only a query that has stopped can be restarted",
                f"run {Command(t'sql query pause {query.id}')}, and wait until {Command('sql query list')} shows it "
                "as paused",
            )


def _refuse_mirrored_definition(session: Session, query: QueryDefinition, mirrors: Sequence[LocalCopies]) -> None:
    """Raise OperationFailed while a mirror writes this cluster's SQL definitions."""
    if mirror := definitions_mirror(mirrors):
        failover = Command(t"mirror failover {mirror.mirror}")
        raise OperationFailed(
            f"query {query.id} cannot restart yet: mirror {mirror.mirror} still copies the SQL definitions to this "
            f"cluster, and a restart would write to topic {DEFINITIONS_TOPIC}, which stops the copying of that topic",
            f"restart the query on the mirror's source cluster; to move the query here, first run {failover}",
        )


def _kept_state(
    session: Session, query: QueryDefinition, topics: Mapping[str, Topic], mirrored: MirroredQueries
) -> InheritedState | ReplayedState:
    """Return how the state of the query's committed offsets comes back. Raises OperationFailed if it cannot."""
    problem = f"query {query.id} cannot restart with its state"
    if not needs_state(query):
        raise OperationFailed(f"query {query.id} has no state to keep", "restart the query with --from committed")
    refuse_old_service(session.cluster, session.deadline)
    copied = mirrored.copied(query)
    is_lost = copied is not None and copied.mirror.phase.is_source_lost
    if copied and (copied.mirror.is_unfinished or (is_lost and not can_replay(query))):
        raise OperationFailed(f"{problem}: {copied.problem}", copied.advice)
    ids = new_queries.topic_ids(topics)
    replaced = [name for name in topics if query.topic_ids.get(name) != ids.get(name)]
    committed = committed_offsets(session.cluster, [query], session.deadline)[query.id]
    if not all(_has_fitting_offsets(session, topics[name], committed) for name in replaced):
        raise OperationFailed(f"{problem}: group {query.group_id} lacks offsets in its new inputs", WITHOUT_STATE)
    checkpoint = checkpoint_text(session.cluster, query, session.deadline)
    is_one_checkpoint = len(replaced) in (0, len(topics))  # a restored input has the offsets of an earlier step
    saved = saved_state(query, checkpoint) if is_one_checkpoint and not is_lost else None
    replayed = replayed_state(query, checkpoint)
    if saved and (replayed is None or is_in_reach(session, saved, copied.mirror.mirror if copied else None)):
        return saved
    if replayed is None:
        raise OperationFailed(f"{problem}: no saved state belongs to the offsets of all its inputs", WITHOUT_STATE)
    return replayed


def _start_consequences(
    query: QueryDefinition, start: QueryStart, state: InheritedState | ReplayedState | None, mirrored: MirroredQueries
) -> Iterator[Consequence]:
    """Yield what the chosen start means for the query's results."""
    if not state:
        yield warning("sql-query-restarted", _consequence(query, start), query=query.id, start=start)
    elif isinstance(state, ReplayedState):
        yield warning("sql-state-incomplete", REPLAY_COST, query=query.id)
    elif (copied := mirrored.copied(query)) and (names := uncounted_inputs(query, copied.mirror)):
        message = (
            f"{label(query.sink)} will not count the records of {with_noun('topic', names)} that `mirror resume` has "
            "kept; --from earliest counts them, but not the records that have expired"
        )
        yield warning("sql-state-incomplete", message, query=query.id)


def _consequence(query: QueryDefinition, start: QueryStart) -> str:
    sink = label(query.sink)
    if start == "earliest":
        is_stream = query.sink.kind == "STREAM"
        doubled = "will hold duplicate results unless it was emptied, and its readers get all results again"
        effect = doubled if is_stream else "keeps its old rows for keys that get no new result"
        return (
            "the restarted query computes its results again from the records still in its input topics; "
            f"{sink} {effect}"
        )
    if start == "committed" and not needs_state(query):
        return f"the restarted query continues at its committed offsets, and writes after the old results in {sink}"
    skipped = "skips the records that it has not read yet, and " if start == "latest" else ""
    return (
        f"the restarted query {skipped}starts without state: aggregates and stream joins leave out all earlier "
        f"records, and new results are written after the old results in {sink}"
    ) + "; --from state keeps the state" * (start == "committed")


def _without_replaced_results(
    session: Session,
    query: QueryDefinition,
    definitions: SqlDefinitions,
    firsts: dict[str, tuple[int, ...]],
    mirrored: MirroredQueries,
) -> tuple[dict[str, tuple[int, ...]], list[Consequence]]:
    """Return `firsts` behind the results that the mirror's source had deleted, and a warning about them.
    A mirror carries no trim, so the copy of a result that was computed again has the old and the new records."""
    copied, offsets, warnings = mirrored.copied(query), dict(firsts), list[Consequence]()
    results = {other.sink.topic for other in definitions.queries.values()}
    if copied is None or not (names := [name for name in firsts if name in results]):
        return offsets, warnings
    _, definition, control = read_mirror(session.cluster, copied.mirror.mirror, session.deadline)
    stored = {name: record for name, record in stored_topics(control).items() if name in names}
    starts = last_seen_starts(session.cluster, definition, stored, session.deadline)
    for name in names:
        offsets[name] = tuple(max(first, starts.get((name, n), 0)) for n, first in enumerate(firsts[name]))
        if skipped := sum(offsets[name]) - sum(firsts[name]):
            amount = counted(skipped, "offset")
            message = f"the query skips the first {amount} of topic {name}, which the source cluster had deleted"
            warnings.append(warning("sql-input-skipped", message))
    return offsets, warnings


def _changed_results(session: Session, query: QueryDefinition, definitions: SqlDefinitions) -> list[Consequence]:
    """Return a warning if computing the query's results again can change them. An input that a later query computes
    again from its beginning has lost nothing by its trim."""
    histories = input_histories(session, definitions.queries.values())
    for writer in definitions.queries.values():
        topic = writer.sink.topic
        if topic in histories and writer.created_ms > query.created_ms and reads_from_start(writer, histories):
            histories[topic] = histories[topic]._replace(firsts=(), keeps_all=True)
    changes = "; ".join(result_changes(query, histories, query))
    if changes and query.sink.kind == "STREAM":
        start = restart_start(query, has_moved_offsets=True)
        changes += f"; to keep the existing results, do not empty topic {query.sink.topic}, and use --from {start}"
    elif changes:
        changes += f"; rows in topic {query.sink.topic} are overwritten with results of the remaining records alone"
    return [warning("sql-results-change", changes)] if changes else []


def _has_moved_offsets(query: QueryDefinition, topic: str, mirrors: Sequence[LocalCopies], remedy: str | None) -> bool:
    """Return whether a failover has translated the query's offsets in this input. Raises OperationFailed for a mirror's
    copy without such offsets. `remedy`: the advice if the mirror's source was lost."""
    mirror = origin_mirror(query, topic, mirrors)
    if mirror is None:
        return False
    if not mirror.phase.is_failed_over:
        raise OperationFailed(
            f"query {query.id} cannot restart yet: mirror {mirror.mirror} still copies its input topic {topic}",
            f"first run {Command(t'mirror failover {mirror.mirror}')}",
        )
    if not any(name == topic for name, _ in mirror.phase.groups.get(query.group_id, ())):
        raise OperationFailed(
            f"query {query.id} has no committed offsets in topic {topic}: the failover of mirror {mirror.mirror} has "
            f"not moved group {query.group_id}",
            remedy
            or "restart the query with --from latest if it had read all records on the source cluster, or with --from "
            "earliest if it had read none",
        )
    return True


def _has_fitting_offsets(session: Session, topic: Topic, committed: Mapping[TopicPartition, int]) -> bool:
    """Return whether the group has offsets that fit a topic which was created again. A topic's deletion removes the
    offsets, and the service commits none in the new topic."""
    ends = [end for _, end in new_queries.record_ranges(session, topic)]
    fits = [committed[topic.name, n] <= end for n, end in enumerate(ends) if (topic.name, n) in committed]
    return bool(fits) and all(fits)


def _after_commits(
    session: Session,
    query: QueryDefinition,
    topics: dict[str, Topic],
    firsts: dict[str, tuple[int, ...]],
    mirrored: MirroredQueries,
) -> tuple[dict[str, tuple[int, ...]], list[Consequence]]:
    """Return `firsts` with the offsets behind the last committed step in `topics`, and warnings if results will be
    missing or doubled."""
    committed = committed_offsets(session.cluster, [query], session.deadline)[query.id]
    ids, offsets, warnings = new_queries.topic_ids(topics), dict(firsts), []
    copied, remedy = mirrored.copied(query), None
    if copied and copied.mirror.phase.is_source_lost:
        remedy = copied.advice
        describe = Command(t"sql query describe {query.id}")
        message = (
            f"the restart can repeat or miss results in {label(query.sink)}, because the mirror's source was lost; "
            f"{describe} gives the commands that compute all results again"
        )
        warnings.append(warning("sql-results-may-repeat", message))
    elif not copied and (mirror := competing_mirror(query, committed, mirrored.mirrors)) and not mirror.is_unfinished:
        advice = f"instead, {skipping_advice(query)}"
        warnings.append(warning("sql-results-doubled", doubling_problem(query, mirror), advice, topic=query.sink.topic))
    for name in topics:
        starts = [query.start_offset(name, n) for n in range(len(firsts[name]))]
        if query.topic_ids.get(name) != ids.get(name) and not _has_moved_offsets(query, name, mirrored.mirrors, remedy):
            if not _has_fitting_offsets(session, topics[name], committed):
                message = (
                    f"topic {name} was deleted and created again, so the SQL query reads it from its beginning; if the "
                    f"topic was restored from a backup or copied by a mirror, {label(query.sink)} gets the earlier "
                    "results a second time"
                )
                warnings.append(warning("sql-results-may-repeat", message))
                continue
            message = (
                f"topic {name} was created again, and the SQL query continues at the offsets that were restored or set "
                f"since; if these are older than the results, {label(query.sink)} gets some results a second time"
            )
            warnings.append(warning("sql-results-may-repeat", message))
            starts = list(firsts[name])
        wanted = [committed.get((name, n), start) for n, start in enumerate(starts)]
        offsets[name] = tuple(map(max, wanted, firsts[name], strict=False))
        if gone := sum(offsets[name]) - sum(wanted):
            message = f"the SQL query skips {counted(gone, 'unread offset')} that topic {name} no longer has"
            warnings.append(warning("sql-input-skipped", message))
    return offsets, warnings
