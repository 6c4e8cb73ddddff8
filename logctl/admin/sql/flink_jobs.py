"""Continuous queries as jobs of Apache Flink: submitting, listing and stopping them through the SQL gateway.

A job is found by its name, which holds the query's id and the cluster's id. So submitting and stopping can be repeated
after an interruption, and the job id in a definition is only information. Flink jobs cannot be paused.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Final, NamedTuple

from logctl.admin.sql.flink_gateway import FlinkSession, gateway_of
from logctl.client.deadline import Deadline
from logctl.client.routing import Cluster
from logctl.errors import UsageError
from logctl.sql.continuous.plan import QueryPlan
from logctl.sql.definitions import QueryDefinition

if TYPE_CHECKING:
    from collections.abc import Callable

    from logctl.admin.contexts.session import Session
    from logctl.admin.sql.answer import SqlAnswer, SqlOptions
    from logctl.sql.continuous.plan import SqlRelation

_ENDED: Final = ("FINISHED", "CANCELED", "FAILED")


class FlinkJob(NamedTuple):
    """`state`: Flink's word, such as RUNNING, RESTARTING, FAILED or CANCELED."""

    id: str
    query_id: str
    state: str

    @property
    def has_ended(self) -> bool:
        return self.state in _ENDED


def check_plan(plan: QueryPlan) -> None:
    """Raises UsageError for a plan that Flink cannot run with the same meaning. Nothing is sent."""
    raise UsageError("Flink cannot run this query yet")


def required_partitions(plan: QueryPlan) -> int | None:
    """The number of partitions that the sink's topic must have, if Flink needs a certain number. Flink partitions by
    the whole key, and all windows of a key must share a partition."""
    return None if plan.sink.window_size_ms is None else 1


def submit_query(cluster: Cluster, query: QueryDefinition, deadline: Deadline) -> FlinkJob:
    """Start the query's job, unless it runs, and wait until it runs. The sink's topic must exist."""
    raise UsageError("Flink cannot run this query yet")


def list_jobs(cluster: Cluster, deadline: Deadline) -> dict[str, FlinkJob]:
    """The latest job of each of this cluster's queries that Flink knows, by query id. Raises NoService."""
    with FlinkSession(gateway_of(cluster, deadline), {}, deadline):
        return {}


def stop_query(cluster: Cluster, query: QueryDefinition, deadline: Deadline) -> None:
    """Stop the query's job, if it runs, and wait for its end."""
    raise UsageError("Flink cannot stop this query yet")


def push_query(session: Session, plan: QueryPlan, options: SqlOptions, limit: int | None = None) -> SqlAnswer:
    """SELECT ... EMIT CHANGES or FINAL, as a job that ends with the answer."""
    raise UsageError("Flink cannot run this query yet")


def ask(session: Session, text: str, options: SqlOptions, declared: Callable[[str], SqlRelation | None]) -> SqlAnswer:
    """As `question.ask`, as a batch job."""
    raise UsageError("Flink cannot answer questions yet")
