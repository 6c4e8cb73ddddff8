"""The actions of the steps in `definition_plans`. Each action can be repeated after an interruption."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from functools import partial
from typing import Any, Final

from logctl.admin.changes.action import action
from logctl.admin.changes.events import ExplainedOutcomes, Outcomes
from logctl.admin.changes.resource_kinds import ResourceKind
from logctl.admin.changes.snapshot import Resource, topics_of
from logctl.admin.contexts.session import Session
from logctl.client.deadline import Backoff, Deadline
from logctl.client.positions import list_offsets
from logctl.client.routing import Cluster
from logctl.client.topic_table import check_write_rights
from logctl.common.errors import DeadlineExceeded, LogctlError, StalePlan, Unreachable
from logctl.services.sql.admin.definitions.plans import (
    FLINK_JOB,
    QUERY,
    QueryArguments,
    StopJobArguments,
    relation_resource,
)
from logctl.services.sql.admin.definitions.result_deletion import CheckRightsArguments, check_rights, delete_results
from logctl.services.sql.admin.definitions.rules import (
    DefinitionEdit,
    DefinitionRecord,
    EditArguments,
    apply_edit,
    label,
)
from logctl.services.sql.admin.definitions.state_transfer import transfer_state
from logctl.services.sql.admin.definitions.store import WRITER_ID, read_definitions, update_definitions
from logctl.services.sql.admin.queries.rights import refuse_author_without_rights, revoke_unused
from logctl.services.sql.model.definitions import (
    DEFINITIONS_TOPIC,
    QueryDefinition,
    SqlDefinitions,
    query_from,
    query_record,
)
from logctl.wire.special_timestamps import EARLIEST

_NEW_TOPIC_WAIT_S: Final = 3.0
_REPEAT: Final = "check the SQL definitions with SHOW STREAMS, SHOW TABLES or SHOW QUERIES, and repeat the command"


def _done(sentences: Mapping[Resource, str]) -> Outcomes:
    outcomes = ExplainedOutcomes(sentences)
    outcomes.sentences.update(sentences)
    return outcomes


def _addition(sentences: Mapping[Resource, str], add: Callable[[], None]) -> Outcomes:
    """A refusal concerns the step's own resources, and not the topics that earlier steps have created. A refused
    removal raises instead: in an undo, that keeps the later steps from deleting those topics."""
    try:
        add()
    except DeadlineExceeded, Unreachable:
        raise
    except LogctlError as error:
        return dict.fromkeys(sentences, error)
    return _done(sentences)


def _rehearse(cluster: Cluster, deadline: Deadline) -> Outcomes:
    if not cluster.refresh(deadline, (DEFINITIONS_TOPIC,)).topics[0].error_code:
        check_write_rights(cluster, DEFINITIONS_TOPIC, WRITER_ID, deadline)
    return {}


@action("definition.check_rights")
def _check_rights(session: Session, arguments: CheckRightsArguments, dry: bool) -> Outcomes:
    check_rights(session, arguments)
    return _rehearse(session.cluster, session.deadline)


@action("definition.edit")
def _edit(session: Session, arguments: EditArguments, dry: bool) -> Outcomes:
    cluster, deadline = session.cluster, session.deadline
    edit = DefinitionEdit.from_arguments(arguments)
    if dry:
        apply_edit(read_definitions(cluster, deadline), edit)  # an undo or a plan file may break a rule by now
        refuse_author_without_rights(cluster, edit.new_queries, deadline)
        return _rehearse(cluster, deadline)
    sentences = {
        **{Resource(QUERY, query_id): f"terminated query {query_id}" for query_id in edit.terminated_queries},
        **{relation_resource(old): f"dropped {label(old)}" for old in edit.dropped_relations},
        **{relation_resource(new): f"created {label(new)} on topic {new.topic}" for new in edit.new_relations},
        **{Resource(QUERY, query.id): f"created query {query.id}" for query in edit.new_queries},
        **{relation_resource(old): f"replaced {label(old)}" for old in edit.replaced_relations},
        **{
            Resource(QUERY, old.id): f"changed query {old.id}, which keeps its positions"
            for old in edit.replaced_queries
        },
    }

    def write() -> None:
        refuse_author_without_rights(cluster, edit.new_queries, deadline)
        queries = tuple(_with_topic_ids(cluster, query, deadline) for query in edit.new_queries)
        update_definitions(cluster, deadline, partial(apply_edit, edit=edit._replace(new_queries=queries)))

    if edit.new_relations or edit.new_queries:
        return _addition(sentences, write)
    write()
    return _done(sentences)


def _with_topic_ids(cluster: Cluster, query: QueryDefinition, deadline: Deadline) -> QueryDefinition:
    """Add the ids and first offsets of the inputs that the plan itself has created or emptied. Raises StalePlan."""
    names = (*query.input_topics, query.sink.topic)
    patience, backoff = deadline.at_most(_NEW_TOPIC_WAIT_S), Backoff(0.01)
    while True:
        topics, failures = topics_of(cluster, cluster.refresh(deadline, names))
        for failure in failures.values():
            raise failure
        if not (missing := [name for name in names if name not in topics]):
            break
        if patience.expired:
            raise StalePlan(f"topic {missing[0]} has been deleted since this change was planned", _REPEAT)
        backoff.pause(patience)
    identified = names if query.engine == "flink" else query.input_topics
    ids = {name: topics[name].id_text for name in identified if any(topics[name].topic_id)}
    for name, planned in query.topic_ids.items():
        if name in query.input_topics and ids.get(name) != planned:
            raise StalePlan(f"topic {name} has been deleted and created again since this change was planned", _REPEAT)
    numbers = {name: range(len(topics[name].partitions)) for name in query.input_topics}
    unset = [name for name in numbers if name not in query.start_offsets]
    emptied = {(name, number): EARLIEST for name in unset if name in query.topic_ids for number in numbers[name]}
    starts = list_offsets(cluster, emptied, False, deadline) if emptied else {}
    firsts = {name: tuple(starts.get((name, number), 0) for number in numbers[name]) for name in unset}
    return query._replace(topic_ids=ids, start_offsets={**firsts, **query.start_offsets})


def _existing(definitions: SqlDefinitions, query_id: str) -> QueryDefinition:
    if query_id not in definitions.queries:
        raise StalePlan(f"query {query_id} has been terminated since this change was planned", _REPEAT)
    return definitions.queries[query_id]


def _set_fields(cluster: Cluster, query_id: str, deadline: Deadline, **fields: Any) -> None:
    def decide(definitions: SqlDefinitions) -> list[DefinitionRecord]:
        return [query_record(_existing(definitions, query_id)._replace(**fields))]

    update_definitions(cluster, deadline, decide)


def _set_paused(is_paused: bool, session: Session, arguments: QueryArguments, dry: bool) -> Outcomes:
    query_id = str(arguments["id"])
    if dry:
        return _rehearse(session.cluster, session.deadline)
    _set_fields(session.cluster, query_id, session.deadline, is_paused=is_paused)
    return _done({Resource(QUERY, query_id): f"query {query_id} was asked to {'pause' if is_paused else 'resume'}"})


@action("definition.submit_job")
def _submit_job(session: Session, arguments: QueryArguments, dry: bool) -> Outcomes:
    from logctl.services.sql.admin.flink.jobs import stop_query, submit_query

    cluster, deadline = session.cluster, session.deadline
    query_id = str(arguments["id"])

    def submit() -> None:
        query = _existing(read_definitions(cluster, deadline), query_id)
        job = submit_query(session, query)
        deadline.renew()  # Flink may have taken most of the time
        try:
            _set_fields(cluster, query_id, deadline, flink_job_id=job.id)
        except StalePlan:
            stop_query(session, query)  # another command has terminated the query meanwhile
            raise

    return {} if dry else _addition({Resource(FLINK_JOB, query_id): f"Flink runs query {query_id}"}, submit)


@action("definition.stop_job")
def _stop_job(session: Session, arguments: StopJobArguments, dry: bool) -> Outcomes:
    from logctl.services.sql.admin.flink.jobs import stop_query

    query = query_from(arguments["query"])
    if dry:
        return {}
    stop_query(session, query)
    return _done({Resource(FLINK_JOB, query.id): f"stopped the Flink job of query {query.id}"})


PAUSE: Final = action("definition.pause")(partial(_set_paused, True))
RESUME: Final = action("definition.resume")(partial(_set_paused, False))

DEFINITION_KIND: Final = ResourceKind(
    "definition",
    actions=(
        PAUSE,
        RESUME,
        _check_rights,
        delete_results,
        transfer_state,
        _edit,
        revoke_unused,
        _submit_job,
        _stop_job,
    ),
)
