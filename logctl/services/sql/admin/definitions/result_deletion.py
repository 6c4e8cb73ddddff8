"""The step of CREATE OR REPLACE that deletes a query's results before a new query computes them again.

The old query is terminated before this step, and the new query is defined after it. So an interruption leaves a topic
without a query, and both `audit resume` and the same statement finish the change. The topic itself stays, with its
settings, its ACLs and its consumers' offsets.
"""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from contextlib import suppress
from typing import Any, Final, TypedDict

from logctl.admin.acls.rules import lacks_operation
from logctl.admin.changes.action import action
from logctl.admin.changes.events import Outcomes
from logctl.admin.changes.operation import IMPLIED, Plan, Risk, Step
from logctl.admin.changes.snapshot import Resource, Topic
from logctl.admin.contexts.session import Session
from logctl.admin.topics.delete_records import TrimArguments, trim, trim_before
from logctl.admin.topics.trim_policy import (
    CompactedTopic,
    OwnSettings,
    check_policy_change,
    compacted_topics,
    restoring_step,
)
from logctl.client.admin.cluster import topic_operations
from logctl.client.deadline import now_ms, wait_until
from logctl.client.positions import END
from logctl.client.producing.transaction_requests import NO_IDENTITY, TransactionRequests
from logctl.client.producing.transactions import DEFAULT_TIMEOUT_MS
from logctl.common.advice import Command
from logctl.common.errors import AccessDenied, OperationFailed, StalePlan
from logctl.services.sql.admin.definitions.new_queries import existing_topic, refuse_reserved_topic
from logctl.services.sql.admin.definitions.plans import QUERY
from logctl.services.sql.admin.definitions.store import read_definitions, read_statuses
from logctl.services.sql.admin.queries.rights import refuse_author_without_rights
from logctl.services.sql.model.definitions import QueryDefinition, query_document, query_from
from logctl.services.sql.model.status import STALE_AFTER_MS, query_group

_STOP_WAIT_S: Final = 2 * STALE_AFTER_MS / 1000


def _repeat_hint() -> str:
    return f"check the queries with {Command('sql query list')}, and repeat the statement"


class DeleteResultsArguments(TypedDict):
    emptied_topic: str
    topic_id: str
    old_query: str
    new_query: str
    own_settings: OwnSettings | None  # of a compacted topic


class CheckRightsArguments(TypedDict):
    queries: list[dict[str, Any]]
    topics: list[str]


def rights_plan(queries: Sequence[QueryDefinition], topics: Iterable[str]) -> Plan:
    """Plan the check that precedes the end of the old queries: another login may run a saved plan."""
    arguments = CheckRightsArguments(queries=list(map(query_document, queries)), topics=sorted(topics))
    sentence = "check the rights to delete the old results and to define the new queries"
    about = tuple(Resource(QUERY, query.id) for query in queries)
    return Plan("", steps=(Step("definition.check_rights", sentence, arguments, about=about),))


def check_rights(session: Session, arguments: CheckRightsArguments) -> None:
    """Raise AccessDenied unless this login may finish the replacement."""
    refuse_author_without_rights(session.cluster, list(map(query_from, arguments["queries"])), session.deadline)
    for name in arguments["topics"]:
        _check_deletion(session, name)


def _check_deletion(session: Session, name: str) -> CompactedTopic | None:
    """Raise AccessDenied unless this login may empty the topic. Return the settings of a compacted topic."""
    cluster, deadline = session.cluster, session.deadline
    allowed = topic_operations(cluster, [name], deadline).get(name, -1)
    if any(lacks_operation(allowed, operation) for operation in ("delete", "describe-configs")):
        raise AccessDenied(
            f"replacing the results in topic {name} needs Delete and DescribeConfigs on that topic",
            f"ask an administrator to grant these rights with {Command('acl grant')}, or to run the statement",
        )
    read_statuses(cluster, deadline, now_ms())  # the step needs this right too
    if compacted := compacted_topics(session, [name]).get(name):
        check_policy_change(session, name, compacted.own)
    return compacted


def deletion_plan(session: Session, topic: Topic, old_query: str, new_query: str) -> Plan:
    """Plan the deletion. Raises AccessDenied."""
    name = topic.name
    refuse_reserved_topic(session, name, topic)
    compacted = _check_deletion(session, name)
    arguments = DeleteResultsArguments(
        emptied_topic=name,
        topic_id=topic.id_text,
        old_query=old_query,
        new_query=new_query,
        own_settings=compacted.own if compacted else None,
    )
    sentence = f"wait until query {old_query} has stopped, and delete all records of topic {name}"
    steps = [Step(delete_results.name, sentence, arguments, Risk.DESTRUCTIVE, (Resource(QUERY, new_query),))]
    if compacted:
        restore = restoring_step(name, compacted)
        steps.append(restore._replace(arguments={**restore.arguments, IMPLIED: False}, about=()))
    return Plan("", steps=tuple(steps))


@action("definition.delete_results")
def delete_results(session: Session, arguments: DeleteResultsArguments, dry: bool) -> Outcomes:
    """Delete the topic's records. The end offsets are read before the definitions, so no new result is among them."""
    name = arguments["emptied_topic"]
    if existing_topic(session, name).id_text != arguments["topic_id"]:
        raise StalePlan(
            f"topic {name} has been deleted and created again since this change was planned", _repeat_hint()
        )
    if dry:
        return {}
    _await_end(session, arguments["old_query"])
    ends = trim_before(session.cluster, {name: None}, END, session.deadline).cuts
    definitions = read_definitions(session.cluster, session.deadline)
    if arguments["new_query"] in {*definitions.queries, *definitions.retired_ids}:
        return {}
    for query in definitions.queries.values():
        if name in (*query.input_topics, query.sink.topic):
            raise StalePlan(
                f"query {query.id} has begun to use topic {name} since this change was planned", _repeat_hint()
            )
    deletion: TrimArguments = {"cuts": [[*partition, end] for partition, end in ends.items()]}
    if arguments["own_settings"] is not None:
        deletion["own_settings"] = arguments["own_settings"]
    for error in filter(None, trim(session, deletion, False).values()):
        raise error
    return {}


def _await_end(session: Session, query_id: str) -> None:
    """Wait until the service has removed the query's status or has gone silent, and then fence the query."""
    cluster, patience = session.cluster, session.deadline.at_least(_STOP_WAIT_S)

    def has_ended() -> bool:
        status = read_statuses(cluster, patience, now_ms() - STALE_AFTER_MS).get(query_id)
        return not status or status.is_stale(now_ms())

    if not wait_until(has_ended, patience, checks_at_end=False):
        raise OperationFailed(f"the SQL service has not stopped query {query_id}", _repeat_hint())
    session.deadline.extend(patience.elapsed_s)
    with suppress(AccessDenied):  # the transaction of a killed service then ends with its timeout
        requests = TransactionRequests(cluster, query_group(query_id))
        requests.init_producer_id(DEFAULT_TIMEOUT_MS, NO_IDENTITY, session.deadline)
