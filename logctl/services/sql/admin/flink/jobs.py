"""Continuous queries as jobs of Apache Flink: submitting, listing and stopping them through the SQL gateway.

A job is found by its name, which holds the query's id and the cluster's id. So submitting and stopping can be repeated
after an interruption, and the job id in a definition is only information. Flink jobs cannot be paused.
"""

from __future__ import annotations

import re
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from typing import TYPE_CHECKING, Final, NamedTuple

from logctl.client.deadline import Deadline
from logctl.client.routing import Cluster
from logctl.common.advice import Command
from logctl.common.errors import AccessDenied, DeadlineExceeded, OperationFailed
from logctl.services.sql.admin.definitions.store import read_definitions
from logctl.services.sql.admin.flink.gateway import LEAST_STATEMENT_S, FlinkSession, gateway_of
from logctl.services.sql.model.continuous.plan import QueryPlan
from logctl.services.sql.model.definitions import QUERY_PREFIX, QueryDefinition, plan_of

if TYPE_CHECKING:
    from logctl.admin.contexts.session import Session
    from logctl.services.sql.admin.answer import SqlOptions
    from logctl.services.sql.model.flink.sources import TopicReading

_ENDED: Final = ("FINISHED", "CANCELED", "FAILED")
_JOB_PREFIX: Final = "logctl-sql-"
_TRANSACTIONAL_ID: Final = re.compile(r"logctl-sql-(\w+)-\d+-\d+")
_POLL_S: Final = 0.2
_LOG_HINT: Final = "the JobManager's log has the cause (for a local Flink: `logctl service logs`)"


class FlinkJob(NamedTuple):
    """`state`: Flink's word, such as RUNNING, RESTARTING, FAILED or CANCELED."""

    id: str
    query_id: str
    state: str

    @property
    def has_ended(self) -> bool:
        return self.state in _ENDED


def check_plan(plan: QueryPlan, options: SqlOptions) -> list[str]:
    """Return warnings about the plan's meaning on Flink, or raise UsageError if it cannot run. Nothing is sent."""
    from logctl.services.sql.model.flink.connection import FlinkConnection
    from logctl.services.sql.model.flink.queries import insert_program, join_warnings, refuse_idle_wait
    from logctl.services.sql.model.flink.sinks import must_merge_updates

    refuse_idle_wait(options.idle_wait_ms)
    insert_program(plan, {}, FlinkConnection(""), "")
    warnings = join_warnings(plan)
    if must_merge_updates(plan) and not options.merges_updates:
        warnings.append(
            f"on Flink, table {plan.sink.name} gets only the last update of each key in a checkpoint; "
            "if you need every update, leave out --engine flink"
        )
    return warnings


def required_partitions(plan: QueryPlan) -> int | None:
    """The number of partitions that the sink's topic must have, if Flink needs a certain number. Flink partitions by
    the whole key, and all windows of a key must share a partition."""
    return None if plan.sink.window_size_ms is None else 1


def submit_query(session: Session, query: QueryDefinition) -> FlinkJob:
    """Start the query's job, unless it runs, and wait for its first checkpoint. The sink's topic must exist. A job that
    fails before that is stopped."""
    from logctl.services.sql.admin.flink.inputs import flink_connection
    from logctl.services.sql.model.flink.queries import insert_program

    cluster, deadline = session.cluster, session.deadline
    job = list_jobs(session).get(query.id)
    deadline.extend(max(0.0, LEAST_STATEMENT_S - deadline.left_s))
    if job is None or job.has_ended:
        gateway, plan = gateway_of(session), plan_of(query)
        connection = flink_connection(session, gateway.url)
        readings, is_merging = _readings(cluster, query, deadline), query.is_merging(has_readers=False)
        program = insert_program(plan, readings, connection, query.group_id, merges_updates=is_merging)
        settings = {**program.settings, "pipeline.name": _JOB_PREFIX + query.id + _name_suffix(cluster, deadline)}
        _abort_orphaned_transactions(cluster, deadline)
        with FlinkSession(gateway, settings, deadline, connection.secrets()) as flink:
            for statement in (*program.definitions, program.statement):
                flink.execute(statement, deadline)
    return _await_start(session, query)


def _readings(cluster: Cluster, query: QueryDefinition, deadline: Deadline) -> dict[str, TopicReading]:
    from logctl.services.sql.admin.flink.inputs import sampled_reading, topic_ranges

    readings = {}
    for topic in query.input_topics:
        held = topic_ranges(cluster, topic, deadline)
        starts = {number: query.start_offset(topic, number) for _, number in held}
        if gone := [number for (_, number), span in held.items() if starts[number] < span.first]:
            raise OperationFailed(
                f"partition {gone[0]} of topic {topic} no longer holds offset {starts[gone[0]]}, "
                f"where query {query.id} starts",
                f"run {Command(t'sql query terminate {query.id}')}, and create the query again",
            )
        reading = sampled_reading(cluster, held, deadline)
        readings[topic] = reading._replace(start_offsets=starts, group_id=query.group_id)
    return readings


def _await_start(session: Session, query: QueryDefinition) -> FlinkJob:
    """Flink calls a job RUNNING before it has a slot or a connection, and restarts a failing job forever. The sink
    takes its second transactional id when the first checkpoint has passed through all operators."""
    cluster, deadline = session.cluster, session.deadline
    with FlinkSession(gateway_of(session), {}, deadline) as flink:
        while True:
            job = _jobs(flink, cluster, deadline).get(query.id)
            if job is not None and job.state == "RUNNING" and _has_checkpoint(cluster, query, deadline):
                return job
            has_failed = job is not None and (job.has_ended or job.state in ("RESTARTING", "FAILING"))
            if has_failed or deadline.left_s < 10 * _POLL_S:
                break
            deadline.pause(_POLL_S)
    deadline.renew()
    stop_query(session, query)
    if has_failed:
        raise OperationFailed(f"the Flink job of query {query.id} failed while it was starting; {_LOG_HINT}")
    raise OperationFailed(
        f"the Flink job of query {query.id} did not start in time, and was stopped; {_LOG_HINT}",
        "check that Flink has a free task slot and reaches the brokers",
    )


def _has_checkpoint(cluster: Cluster, query: QueryDefinition, deadline: Deadline) -> bool:
    return f"{query.group_id}-0-1" in _transactional_ids(cluster, (), deadline)


def _transactional_ids(cluster: Cluster, states: tuple[str, ...], deadline: Deadline) -> dict[str, str]:
    """Those of Flink's sinks, each with the id of its query."""
    from logctl.client.admin.transactions import Wanted, list_transactions

    found = list_transactions(cluster, Wanted(states), deadline)
    for failure in found.failures.values():
        raise failure
    matches = (_TRANSACTIONAL_ID.fullmatch(transaction.transactional_id) for transaction in found.transactions)
    return {match[0]: match[1] for match in matches if match}


def list_jobs(session: Session, is_patient: bool = True) -> dict[str, FlinkJob]:
    """The latest job of each of this cluster's queries that Flink lists, by query id. `is_patient`: a gateway that
    responds gets the time that a cold JVM needs. Raises NoService."""
    cluster, deadline = session.cluster, session.deadline
    with FlinkSession(gateway_of(session), {}, deadline) as flink:
        if not is_patient:
            return _jobs(flink, cluster, deadline)
        with _time_for_flink(deadline) as patience:
            return _jobs(flink, cluster, patience)


@contextmanager
def _time_for_flink(deadline: Deadline) -> Iterator[Deadline]:
    """The time in the block does not count against `deadline`."""
    patience = deadline.at_least(LEAST_STATEMENT_S)
    try:
        yield patience
    finally:
        deadline.extend(patience.elapsed_s)


def _jobs(flink: FlinkSession, cluster: Cluster, deadline: Deadline) -> dict[str, FlinkJob]:
    suffix, jobs = _name_suffix(cluster, deadline), {}
    rows = flink.execute("SHOW JOBS", deadline)
    if any(len(row) != 4 or not all(isinstance(field, str) for field in row) for row in rows):
        raise flink.not_a_gateway()
    for job_id, name, state, _ in sorted(rows, key=lambda row: (row[2] not in _ENDED, row[3])):
        if name.startswith(_JOB_PREFIX) and name.endswith(suffix) and job_id.isalnum():
            query_id = name.removeprefix(_JOB_PREFIX).removesuffix(suffix)
            jobs[query_id] = FlinkJob(job_id, query_id, state)
    return jobs


def _name_suffix(cluster: Cluster, deadline: Deadline) -> str:
    return f" of cluster {cluster.cluster_id or cluster.refresh(deadline).cluster_id}"


def stop_query(session: Session, query: QueryDefinition) -> None:
    """Stop the query's job, if it runs, wait for its end, and abort the transactions that it has left open."""
    cluster, deadline = session.cluster, session.deadline
    with FlinkSession(gateway_of(session), {}, deadline) as flink, _time_for_flink(deadline) as patience:
        stopped: set[str] = set()
        while (job := _jobs(flink, cluster, patience).get(query.id)) is not None and not job.has_ended:
            if job.id not in stopped:
                stopped.add(job.id)
                flink.execute(f"STOP JOB '{job.id}'", patience)
            if patience.left_s < 2 * _POLL_S:
                raise DeadlineExceeded(
                    f"the Flink job of query {query.id} did not stop in time and is still {job.state}",
                    f"run {Command('sql query list')} to check whether the query's Flink job has stopped",
                )
            patience.pause(_POLL_S)
    left_open = _transactional_ids(cluster, ("Ongoing",), deadline)
    _abort(cluster, [name for name, query_id in left_open.items() if query_id == query.id], deadline)


def _abort_orphaned_transactions(cluster: Cluster, deadline: Deadline) -> None:
    """Those of terminated queries whose job was lost with its JVM, as before `query restart`."""

    if left_open := _transactional_ids(cluster, ("Ongoing",), deadline):
        definitions = read_definitions(cluster, deadline)
        known = {*definitions.queries, *(key.removeprefix(QUERY_PREFIX) for key in definitions.unreadable)}
        with suppress(AccessDenied):  # another user's transaction ends with its timeout
            _abort(cluster, [name for name, query_id in left_open.items() if query_id not in known], deadline)


def _abort(cluster: Cluster, transactional_ids: list[str], deadline: Deadline) -> None:
    """An open transaction would hold back the readers of the sink until its timeout."""
    from logctl.client.producing.transaction_requests import NO_IDENTITY, TransactionRequests
    from logctl.services.sql.model.flink.sinks import TRANSACTION_TIMEOUT_MS

    for name in transactional_ids:
        TransactionRequests(cluster, name).init_producer_id(TRANSACTION_TIMEOUT_MS, NO_IDENTITY, deadline)
