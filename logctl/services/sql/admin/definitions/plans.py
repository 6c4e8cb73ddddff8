"""Plans that change definitions, and the observed states of streams, tables, queries and Flink jobs.

The definitions of a plan change in one step, which is one transaction. Topics are created before that step and deleted
after it. A step is also `about` the resources that it depends on, so the executor skips it when they have failed.
"""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from typing import Any, Final, TypedDict

from logctl.admin.changes.consequence import Consequence
from logctl.admin.changes.operation import Change, Plan, Risk, Step, Undo, merge_plans
from logctl.admin.changes.resource_kinds import ResourceKind
from logctl.admin.changes.snapshot import ObservedStates, Resource, SnapshotRequest, State
from logctl.admin.contexts.session import Session
from logctl.client.deadline import Deadline
from logctl.client.routing import Cluster
from logctl.services.sql.admin.definitions.rules import DefinitionEdit, label
from logctl.services.sql.admin.definitions.store import read_definitions
from logctl.services.sql.model.continuous.plan import RelationKind, SqlRelation
from logctl.services.sql.model.definitions import QUERY_PREFIX, QueryDefinition, SqlDefinitions, query_document

QUERY: Final = "query"
FLINK_JOB: Final = "flink-job"
_RUNNING: Final = {"running": True}
_UNREADABLE: Final = {"unreadable": True}


class QueryArguments(TypedDict):
    id: str


class StopJobArguments(TypedDict):
    query: dict[str, Any]  # the whole definition, which a later step may remove


def relation_resource(relation: SqlRelation) -> Resource:
    return Resource(relation.kind.lower(), relation.name)


def columns_text(relation: SqlRelation) -> str:
    key = " PRIMARY KEY" if relation.kind == "TABLE" else " KEY"
    marks = dict.fromkeys((column.name for column in relation.key_columns), key)
    marks |= {
        name: " HEADERS" if header is None else f" HEADER({header!r})" for name, header in relation.header_columns
    }
    return ", ".join(f"{column.name} {column.type}{marks.get(column.name, '')}" for column in relation.columns)


def relation_properties(relation: SqlRelation) -> dict[str, Any]:
    """Return the fields that are set, with the columns as text."""
    fields: dict[str, Any] = relation._asdict()
    fields |= {"columns": columns_text(relation), "is_source": relation.is_source or None}
    fields["window_type"] = "SESSION" if fields.pop("has_sessions") else None
    del fields["header_columns"], fields["version"]
    for part in ("key", "value"):
        fields |= {f"{part}_{name}": value for name, value in fields.pop(f"{part}_options")._asdict().items()}
    return {name: value for name, value in fields.items() if value is not None}


def relation_state(relation: SqlRelation) -> dict[str, Any]:
    return {name: value for name, value in relation_properties(relation).items() if name not in ("name", "kind")}


def query_state(query: QueryDefinition) -> dict[str, Any]:
    """Return the observed state without the pause."""
    return {"statement": " ".join(query.statement.split()), "engine": query.engine}


def sequence_of(
    title: str, plans: Sequence[Plan], notes: Iterable[str] = (), consequences: Iterable[Consequence] = ()
) -> Plan:
    """One plan after the other. Each step depends on the steps before it."""
    steps: list[Step] = []
    whole = merge_plans(title, plans)
    for step in whole.steps:
        steps.append(step._replace(about=tuple(dict.fromkeys((*step.about, *(steps[-1].about if steps else ()))))))
    return whole._replace(steps=tuple(steps), notes=tuple(notes)).with_consequences(consequences)


def edit_plan(edit: DefinitionEdit, definitions: SqlDefinitions) -> Plan:
    """`definitions`: before the edit. The end of a query cannot be undone, because its state is deleted."""
    changes = (
        *(Change(Resource(QUERY, name), _identity(definitions, name), None) for name in edit.terminated_queries),
        *(Change(relation_resource(old), relation_state(old), None) for old in edit.dropped_relations),
        *(_relation_change(edit.old_relation(new), new) for new in edit.new_relations),
        *(_query_change(edit.old_query(query), query) for query in edit.new_queries),
    )
    if not changes:
        return Plan("")
    undo = None
    if not (edit.terminated_queries or edit.replaced_relations):
        back = DefinitionEdit(
            edit.dropped_relations, (), edit.new_relations[::-1], tuple(query.id for query in edit.new_queries)
        )
        undo = Undo("definition.edit", _sentence(back), back.arguments(), _risk(back))
    resources = tuple(change.resource for change in changes)
    step = Step("definition.edit", _sentence(edit), edit.arguments(), _risk(edit), resources, undo)
    return Plan("", changes, (step,), wants=SnapshotRequest(resources=resources))


def _relation_change(old: SqlRelation | None, new: SqlRelation) -> Change:
    if old is None:
        return Change(relation_resource(new), None, relation_state(new))
    before, after = relation_state(old), relation_state(new)
    return Change(relation_resource(new), dict.fromkeys(after) | before, dict.fromkeys(before) | after)


def _query_change(old: QueryDefinition | None, new: QueryDefinition) -> Change:
    return Change(Resource(QUERY, new.id), None if old is None else query_state(old), query_state(new))


def _identity(definitions: SqlDefinitions, query_id: str) -> dict[str, Any]:
    return query_state(definitions.queries[query_id]) if query_id in definitions.queries else _UNREADABLE


def _risk(edit: DefinitionEdit) -> Risk:
    if edit.terminated_queries:
        return Risk.DESTRUCTIVE
    return Risk.DISRUPTIVE if edit.dropped_relations or edit.replaced_relations else Risk.SAFE


def _sentence(edit: DefinitionEdit) -> str:
    parts = (
        *(f"terminate query {query_id} and delete its state" for query_id in edit.terminated_queries),
        *(f"drop {label(relation)}" for relation in edit.dropped_relations),
        *(
            f"{'replace' if edit.old_relation(new) else 'create'} {label(new)} on topic {new.topic}"
            for new in edit.new_relations
        ),
        *(
            f"continue query {query.id} at its positions with the new statement"
            if edit.old_query(query)
            else f"start query {query.id}"
            for query in edit.new_queries
        ),
    )
    return ", ".join(parts)


def pause_plan(query: QueryDefinition, is_paused: bool) -> Plan:
    resource = Resource(QUERY, query.id)

    def act(paused: bool) -> Undo:
        verb, risk = ("pause", Risk.DISRUPTIVE) if paused else ("resume", Risk.SAFE)
        return Undo(f"definition.{verb}", f"{verb} query {query.id}", QueryArguments(id=query.id), risk)

    step = Step(*act(is_paused), about=(resource,), undo=act(not is_paused))
    change = Change(resource, {"paused": not is_paused}, {"paused": is_paused})
    return Plan("", (change,), (step,), wants=SnapshotRequest(resources=(resource,)))


def submit_plan(query: QueryDefinition) -> Plan:
    resource = Resource(FLINK_JOB, query.id)
    sentence, undo = f"submit query {query.id} to Flink", _stop_job(query)
    step = Step("definition.submit_job", sentence, QueryArguments(id=query.id), about=(resource,), undo=undo)
    return Plan("", (Change(resource, None, _RUNNING),), (step,), wants=SnapshotRequest(resources=(resource,)))


def stop_plans(session: Session, queries: Iterable[QueryDefinition]) -> list[Plan]:
    """For the queries that have a running Flink job. Flink is asked only if one of them has that engine."""
    of_flink = {query.id: query for query in queries if query.engine == "flink"}
    running = observe_jobs(session, tuple(of_flink)).states if of_flink else {}
    plans = []
    for query_id in running:
        resource = Resource(FLINK_JOB, query_id)
        step = Step(*_stop_job(of_flink[query_id]), about=(resource,))
        plans.append(
            Plan("", (Change(resource, _RUNNING, None),), (step,), wants=SnapshotRequest(resources=(resource,)))
        )
    return plans


def _stop_job(query: QueryDefinition) -> Undo:
    sentence = f"stop the Flink job of query {query.id}"
    return Undo("definition.stop_job", sentence, StopJobArguments(query=query_document(query)), Risk.DESTRUCTIVE)


# -- observers ---------------------------------------------------------------------------------------------------------


def observe_streams(session: Session, names: tuple[str, ...]) -> ObservedStates:
    return _relations(session.cluster, names, session.deadline, "STREAM")


def observe_tables(session: Session, names: tuple[str, ...]) -> ObservedStates:
    return _relations(session.cluster, names, session.deadline, "TABLE")


def _relations(cluster: Cluster, names: Sequence[str], deadline: Deadline, kind: RelationKind) -> ObservedStates:
    relations = read_definitions(cluster, deadline).relations.values()
    return ObservedStates({r.name: relation_state(r) for r in relations if r.name in names and r.kind == kind}, {})


def observe_queries(session: Session, names: tuple[str, ...]) -> ObservedStates:
    definitions = read_definitions(session.cluster, session.deadline)
    states: dict[str, State] = {name: _UNREADABLE for name in names if QUERY_PREFIX + name in definitions.unreadable}
    for query in (definitions.queries[name] for name in names if name in definitions.queries):
        states[query.id] = query_state(query) | {"paused": query.is_paused}
    return ObservedStates(states, {})


def observe_jobs(session: Session, names: tuple[str, ...]) -> ObservedStates:
    from logctl.services.sql.admin.flink.jobs import list_jobs

    jobs = list_jobs(session)
    return ObservedStates({name: _RUNNING for name in names if name in jobs and not jobs[name].has_ended}, {})


STREAM_KIND: Final = ResourceKind("stream", observe=observe_streams, shown_by="sql 'SHOW STREAMS'")
TABLE_KIND: Final = ResourceKind("table", observe=observe_tables, shown_by="sql 'SHOW TABLES'")
QUERY_KIND: Final = ResourceKind(
    "query",
    observe=observe_queries,
    shown_by="sql query list",
    implies=("acl",),  # the ACLs of the SQL service follow the query
)
FLINK_JOB_KIND: Final = ResourceKind("flink-job", observe=observe_jobs, shown_by="sql query list")
