"""The state and the figures of continuous queries, from their definitions, the status topic and Flink."""

from __future__ import annotations

import time
from collections.abc import Mapping, Sequence
from typing import TYPE_CHECKING, Final, NamedTuple, cast

from logctl.admin.contexts.record_settings import record_settings
from logctl.admin.listings.units import duration_text
from logctl.client.admin.configs import Entity, describe_each
from logctl.client.admin.groups import describe
from logctl.client.coordinators import Coordinators
from logctl.client.deadline import Deadline
from logctl.client.routing import Cluster
from logctl.common.advice import Command
from logctl.common.errors import AccessDenied, Cancelled, LogctlError, OperationFailed, UsageError
from logctl.common.patterns import is_pattern, matching, report_patterns
from logctl.services.sql.admin.definitions.rules import find_queries, unreadable_hint
from logctl.services.sql.admin.definitions.store import read_definitions, read_statuses
from logctl.services.sql.admin.flink.topics import CurrentTopics
from logctl.services.sql.admin.queries.listing import DescribedQuery, ListedQueryPosition
from logctl.services.sql.admin.queries.positions import QueryPosition, query_positions
from logctl.services.sql.model.definitions import QUERY_PREFIX, QueryDefinition, SqlDefinitions, former_rules, plan_of
from logctl.services.sql.model.status import (
    ELECTION_GROUP,
    STALE_AFTER_MS,
    QueryStatus,
    skip_advice,
)

if TYPE_CHECKING:
    from logctl.admin.contexts.session import Session
    from logctl.services.sql.admin.flink.jobs import FlinkJob

UNASSIGNED: Final = "unassigned"
_AHEAD_MAX_MS: Final = 3_600_000
"""The default of message.timestamp.after.max.ms."""
_PATIENCE_S: Final = 5.0
_FLINK_STATES: Final = {"RUNNING": "running", "RESTARTING": "waiting", "FAILING": "waiting", "FAILED": "failed"}


def start_service_advice() -> str:
    return f"start the SQL service with {Command('sql run')}"


class QueryCondition(NamedTuple):
    """`status`: the service's last report, which may be old. `awaited_mirror`: the query cannot run until this
    mirror has failed over."""

    state: str
    problem: str | None = None
    advice: str | None = None
    instance: str | None = None
    status: QueryStatus | None = None
    is_watermark_ahead: bool = False
    has_expired_results: bool = False
    awaited_mirror: str | None = None


def query_conditions(session: Session, queries: Sequence[QueryDefinition]) -> dict[str, QueryCondition]:
    """By id. The state is unknown if the user may not read the status topic, or if Flink does not answer."""
    cluster, deadline = session.cluster, session.deadline
    conditions: dict[str, QueryCondition] = {}
    if of_service := [query for query in queries if query.engine == "logctl"]:
        try:
            now_ms = int(time.time() * 1000)
            statuses = read_statuses(cluster, deadline, now_ms - STALE_AFTER_MS)  # heartbeats pile up until compaction
            if any(query.id not in statuses for query in of_service):
                statuses = read_statuses(cluster, deadline)
            conditions |= {query.id: service_condition(query, statuses.get(query.id), now_ms) for query in of_service}
            conditions |= _unreported_conditions(session, conditions)
        except AccessDenied as error:
            conditions |= {query.id: _unknown(error) for query in of_service}
    if of_flink := [query for query in queries if query.engine == "flink"]:
        from logctl.services.sql.admin.flink.jobs import list_jobs

        try:
            jobs = list_jobs(session.until(deadline.at_most(min(_PATIENCE_S, deadline.left_s / 2))), is_patient=False)
            conditions |= {query.id: _job_condition(query, jobs.get(query.id)) for query in of_flink}
        except Cancelled:
            raise
        except LogctlError as error:
            conditions |= {query.id: _unknown(error) for query in of_flink}
        conditions |= _lost_topic_conditions(cluster, of_flink, conditions, deadline)
    return conditions | _mirror_conditions(session, queries, conditions)


def _mirror_conditions(
    session: Session, queries: Sequence[QueryDefinition], conditions: Mapping[str, QueryCondition]
) -> dict[str, QueryCondition]:
    """Return new conditions for the queries that do not run because of a mirror. If the mirrors' state cannot be read,
    the service's advice stays."""
    idle = [query for query in queries if conditions[query.id].state in ("failed", "paused", "waiting", UNASSIGNED)]
    if not idle:
        return {}
    from logctl.services.sql.admin.queries.mirror_advice import MirroredQueries
    from logctl.services.sql.model.mirrored import waiting_problem

    found = {}
    try:
        mirrored = MirroredQueries(session, idle)
        for query in idle:
            condition = conditions[query.id]
            if condition.state != "waiting" and (copied := mirrored.copied(query)):
                awaited = copied.mirror.mirror if copied.mirror.is_unfinished else None
                advice = copied.advice
                if condition.state == UNASSIGNED and query.engine == "logctl" and not awaited:
                    advice = f"{start_service_advice()}; {advice}"
                found[query.id] = condition._replace(problem=copied.problem, advice=advice, awaited_mirror=awaited)
            elif (mirror := mirrored.running_competitor(query)) and (
                condition.state == UNASSIGNED or condition.problem == waiting_problem(query, mirror)
            ):
                found[query.id] = condition._replace(awaited_mirror=mirror.mirror)
    except Cancelled:
        raise
    except LogctlError:
        return {}
    return found


def expiry_conditions(
    session: Session, queries: Sequence[QueryDefinition], conditions: Mapping[str, QueryCondition]
) -> dict[str, QueryCondition]:
    """Return new conditions for the running queries whose latest results were past their topic's retention when they
    were written. An idle query is taken to have written them at its creation, so that idleness adds no age."""
    aged = []
    for query in queries:
        state, problem, _, _, status, *_ = conditions[query.id]
        if state != "running" or problem or query.sink.timestamp_column:
            continue
        if status and status.written and status.watermark_ms is not None:
            aged.append(
                (query, (status.updated_ms if status.records_per_s else query.created_ms) - status.watermark_ms)
            )
    entities = sorted({Entity("topic", query.sink.topic) for query, age_ms in aged if age_ms > 0})
    names = "retention.ms", "cleanup.policy", "message.timestamp.type"
    described = describe_each(session.cluster, entities, session.deadline, names).answers if entities else {}
    expired = {}
    for query, age_ms in aged:
        topic = query.sink.topic
        settings = {config.name: config.value for config in described.get(Entity("topic", topic), ())}
        retention, policy, time_type = (settings.get(name) or "" for name in names)
        if "delete" in policy and time_type == "CreateTime" and 0 <= int(retention or -1) < age_ms:
            expired[query.id] = conditions[query.id]._replace(
                problem=f"the query's results expire on arrival: their event time is at least {duration_text(age_ms)} "
                f"ago, and topic {topic} has a retention of {duration_text(int(retention))}",
                advice=f"run {Command(t'topic alter {topic} --config retention.ms=-1')}; "
                f"{Command(t'sql query restart {query.id} --from earliest')} then writes all results again",
                has_expired_results=True,
            )
    return expired


def describe_election(session: Session) -> tuple[bool, LogctlError | None]:
    """Return whether an instance of the SQL service is in the service's group, and the error if that is unknown."""
    patience = session.deadline.at_most(min(_PATIENCE_S, session.deadline.left_s / 2))
    described = describe(Coordinators(session.cluster), {ELECTION_GROUP: None}, patience)
    return any(group.members for group in described.groups.values()), next(iter(described.failures.values()), None)


def _unreported_conditions(session: Session, conditions: Mapping[str, QueryCondition]) -> dict[str, QueryCondition]:
    """Return the conditions of queries whose service runs but cannot write their status, as when the disks are full."""
    problem = "the SQL service runs, but no longer reports on the query"
    advice = "check that the brokers accept records, and see `logctl service list` on the service's machine"
    unreported = {
        query_id: QueryCondition("waiting", problem, advice, status=condition.status)
        for query_id, condition in conditions.items()
        if condition.state == UNASSIGNED and condition.status and condition.status.state != "stopped"
    }
    return unreported if unreported and describe_election(session)[0] else {}


def _unknown(error: LogctlError) -> QueryCondition:
    return QueryCondition("unknown", error.message, error.hint or None)


def service_condition(query: QueryDefinition, status: QueryStatus | None, now_ms: int) -> QueryCondition:
    """Pure. A failure stays visible after its service has gone."""
    if status is None or status.is_stale(now_ms):
        if query.is_paused:
            return QueryCondition("paused", status=status)
        if status is not None and status.state == "failed":
            return QueryCondition("failed", status.problem, status.advice, status=status)
        return QueryCondition(UNASSIGNED, "no SQL service runs the query", start_service_advice(), status=status)
    state: str = status.state
    if query.is_paused and state not in ("paused", "failed"):
        state = "pausing"
    elif not query.is_paused and state == "paused":
        state = "starting"
    condition = QueryCondition(state, status.problem, status.advice, status.instance or None, status)
    ahead_ms = (status.watermark_ms or 0) - now_ms
    if status.problem or ahead_ms <= _AHEAD_MAX_MS or not _has_late_records(query):
        return condition
    return condition._replace(
        problem=f"the query's event-time watermark is ahead of the clock by {duration_text(ahead_ms)}, "
        "so new records are dropped as late",
        advice=f"an input record has a time in the future: {skip_advice(query.id)}",
        is_watermark_ahead=True,
    )


def _has_late_records(query: QueryDefinition) -> bool:
    """Whether the query has windows or joins two streams. Planning the statement would need the extra `sql`."""
    is_stream_join = sum(relation.kind == "STREAM" for relation in query.inputs) > 1
    return is_stream_join or (query.sink.is_windowed and query.sink.kind != query.inputs[0].kind)


def _job_condition(query: QueryDefinition, job: FlinkJob | None) -> QueryCondition:
    restart = f"submit a new job with {Command(t'sql query restart {query.id} --from earliest')}"
    if job is None:
        return QueryCondition(UNASSIGNED, "Flink has no job for the query", restart)
    state = _FLINK_STATES.get(job.state, UNASSIGNED if job.has_ended else "starting")
    if state in ("running", "starting"):
        return QueryCondition(state, instance=f"Flink job {job.id}")
    advice = "see Flink's log for why the query's job is not running" + (f"; {restart}" if job.has_ended else "")
    return QueryCondition(state, f"the Flink job is {job.state}", advice, f"Flink job {job.id}")


def _lost_topic_conditions(
    cluster: Cluster, queries: Sequence[QueryDefinition], of_jobs: Mapping[str, QueryCondition], deadline: Deadline
) -> dict[str, QueryCondition]:
    """Flink calls a job RUNNING while it waits for a deleted topic, or uses another topic of the same name."""
    names = {query.id: (*query.input_topics, query.sink.topic) for query in queries}
    current, conditions = CurrentTopics(cluster, {name for each in names.values() for name in each}, deadline), {}
    for query in queries:
        if lost := current.first_lost(names[query.id], query.topic_ids):
            problem = lost.problem("result" if lost.name == query.sink.topic else "input")
            repair = "check the topic's partitions and settings" if lost.is_replaced else f"create topic {lost.name}"
            advice = (
                f"run {Command(t'sql query terminate {query.id}')}; or {repair}, and run "
                f"{Command(t'sql query restart {query.id} --from earliest')}"
            )
            conditions[query.id] = QueryCondition("failed", problem, advice, of_jobs[query.id].instance)
    return conditions


def select_queries(definitions: SqlDefinitions, words: Sequence[str]) -> list[QueryDefinition]:
    """By id, by the name of the sink, or by a shell pattern for either; all without words. Raises OperationFailed."""
    chosen = {} if words else dict(definitions.queries)
    for word in words:
        if is_pattern(word):
            found = [
                query
                for query in definitions.queries.values()
                if matching((query.id.upper(), query.sink.name.upper()), [word.upper()])
            ]
        else:
            found = find_queries(definitions, word)
        chosen.update((query.id, query) for query in found)
    return sorted(chosen.values(), key=lambda query: (query.sink.name, query.id))


def read_queries(session: Session, words: Sequence[str]) -> tuple[list[DescribedQuery], dict[str, LogctlError]]:
    """The selected queries, and why others could not be read."""
    definitions = read_definitions(session.cluster, session.deadline)
    errors: dict[str, LogctlError] = {
        key.removeprefix(QUERY_PREFIX): OperationFailed(
            f"the stored query definition with key {key} cannot be read: {why}", unreadable_hint(key)
        )
        for key, why in definitions.unreadable.items()
        if key.startswith(QUERY_PREFIX) and not words
    }
    names = [name for query in definitions.queries.values() for name in (query.id, query.sink.name)]
    for word in words:
        folded = word if word == word.lower() else word.upper()  # names match in any case
        existing = map(str.lower if folded == word.lower() else str.upper, names)
        report_patterns([folded], existing, "query", session.front_end.warn)
    return described_queries(session, select_queries(definitions, words)), errors


def described_queries(session: Session, queries: Sequence[QueryDefinition]) -> list[DescribedQuery]:
    conditions = query_conditions(session, queries)
    conditions |= expiry_conditions(session, queries, conditions)
    positions: dict[str, list[QueryPosition]] = {}
    try:
        if queries:
            positions = query_positions(session.cluster, queries, session.deadline.at_most(_PATIENCE_S))
    except Cancelled:
        raise
    except LogctlError as error:
        session.front_end.warn(f"the lag of the continuous SQL queries is unknown: {error.message}")
    is_masked = bool(record_settings(session.target, session.connection_settings).masks)
    return [_item(query, conditions[query.id], positions.get(query.id), is_masked) for query in queries]


def _item(
    query: QueryDefinition, condition: QueryCondition, positions: list[QueryPosition] | None, is_masked: bool
) -> DescribedQuery:
    status = condition.status
    first_unreadable = status.first_unreadable if status else None
    if first_unreadable and is_masked:
        first_unreadable = first_unreadable.partition(": ")[0]  # the reason may quote a value
    return {
        "name": query.id,
        "sink": query.sink.name,
        "engine": query.engine,
        "state": condition.state,
        "lag": None if positions is None else sum(position.lag for position in positions),
        "records_per_s": status.records_per_s if status and condition.instance else None,
        "late": status.late if status else None,
        "unreadable": status.unreadable if status else None,
        "failed_rows": status.failed_rows if status else None,
        "problem": condition.problem,
        "unmatched": status.unmatched if status else None,
        "ungrouped": status.ungrouped if status else None,
        "mistimed": status.mistimed if status else None,
        "statement": query.statement,
        "inputs": [relation.name for relation in query.inputs],
        "sink_topic": query.sink.topic,
        "group": query.group_id,
        "instance": condition.instance,
        "created_ms": query.created_ms,
        "reported_ms": status.updated_ms if status else None,
        "read": status.read if status else None,
        "written": status.written if status else None,
        "first_unreadable": first_unreadable,
        "state_rows": status.state_rows if status else None,
        "is_state_saved": status.is_state_saved if status else None,
        "changelog_topic": query.changelog_topic if status and status.is_state_saved is not None else None,
        "changelog_bytes": status.changelog_bytes if status else None,
        "changelog_problem": f"{status.changelog_problem}; {status.changelog_advice}"
        if status and status.changelog_problem
        else None,
        "watermark_ms": status.watermark_ms if status else None,
        "advice": condition.advice,
        "positions": [cast(ListedQueryPosition, position._asdict()) for position in positions or ()],
        "merges_updates": query.merges_updates,
        "idle_wait_ms": query.idle_wait_ms,
        "former_rules": _former_rules(query),
        "late_advice": _late_advice(query) if status and status.late else None,
        "last_drop_ms": status.last_drop_ms if status else None,
    }


def _late_advice(query: QueryDefinition) -> str | None:
    try:
        plan = plan_of(query)
    except UsageError:  # the query's state names a statement that cannot be planned
        return None
    if plan.window is None and all(join.right.kind == "TABLE" for join in plan.joins):
        return "ASOF JOIN keeps a table's versions for 24 hours; a new query without ASOF has no late records"
    advice = "create the query again with a longer GRACE PERIOD"
    if plan.has_partition_time:  # a pause makes no record late
        return advice
    wait = "--idle-after of `sql run`" if query.idle_wait_ms is None else duration_text(query.idle_wait_ms)
    return (
        f"{advice}; if a partition pauses while others go on, first SET 'max.task.idle.ms' to more than the pause, "
        f"because the watermark waits for an idle partition only for {wait}"
    )


def _former_rules(query: QueryDefinition) -> list[str]:
    try:
        return former_rules(query)
    except UsageError:  # the query's state names a statement that cannot be planned
        return []
