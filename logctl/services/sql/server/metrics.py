"""The series and the readiness of an instance of the SQL service. A standby has no series of queries."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from typing import TYPE_CHECKING, Final, get_args

from logctl.client.admin.partition_offsets import edges
from logctl.client.connection.client import Client
from logctl.client.deadline import Deadline
from logctl.client.routing import Cluster
from logctl.common.metrics.exposition import Family
from logctl.services.runtime.monitoring import ServiceMetrics
from logctl.services.sql.model.status import QueryState

if TYPE_CHECKING:
    from logctl.services.sql.server.supervisor import QuerySupervisor
    from logctl.services.sql.server.worker import QueryWorker

_QUERY: Final = ("query",)
_STATES: Final = tuple(state for state in get_args(QueryState) if state != "stopped")
_SKIPPED: Final = {"late": "late", "unreadable": "unreadable", "failed": "failed_rows", "mistimed": "mistimed"}
"""The field of the status for each reason."""


class SqlMetrics(ServiceMetrics):
    def __init__(self, supervisor: QuerySupervisor, new_client: Callable[[], Client]) -> None:
        self._supervisor = supervisor
        self._new_client = new_client

    def obstacle(self) -> str:
        """A failed query is no obstacle: the other queries go on."""
        error = self._supervisor.error
        return "" if error is None else error.message

    def _workers(self) -> list[QueryWorker]:
        """An instance whose leadership has expired keeps its workers until another leader is known."""
        return self._supervisor.active_workers() if self._supervisor.is_leader() else []

    def families(self) -> Iterator[Family]:
        supervisor = self._supervisor
        is_leader, workers = supervisor.is_leader(), self._workers()
        yield Family(
            "logctl_sql_leader", "gauge", "1 while this SQL service instance is elected to run all continuous queries."
        ).add(is_leader)
        if not is_leader:
            return
        states = {worker.query.id: worker.status.state for worker in workers}
        states |= dict.fromkeys(supervisor.unreadable_query_ids(), "failed")
        yield Family(
            "logctl_sql_query_state", "gauge", "1 for the SQL query's current state, and 0 for the other states.",
            ("query", "state"),
            [((query, state), state == present) for query, present in states.items() for state in _STATES],
        )  # fmt: skip
        read = Family("logctl_sql_query_read_records_total", "counter", "Input records that the query read.", _QUERY)
        written = Family(
            "logctl_sql_query_written_records_total", "counter", "Result records that the query wrote.", _QUERY
        )
        skipped = Family(
            "logctl_sql_query_skipped_records_total", "counter", "Records that the query skipped.", ("query", "reason")
        )
        unmatched = Family(
            "logctl_sql_query_unmatched_records_total", "counter", "Records without a partner in a join.", _QUERY
        )
        ungrouped = Family(
            "logctl_sql_query_ungrouped_rows_total", "counter", "Rows with a null GROUP BY value.", _QUERY
        )
        failures = Family("logctl_sql_query_failures_total", "counter", "Times that the SQL query failed.", _QUERY)
        rows = Family("logctl_sql_query_state_rows", "gauge", "Rows in the query's local state.", _QUERY)
        saved = Family(
            "logctl_sql_query_state_saved",
            "gauge",
            "1 while the query's changelog has all its state, and else 0.",
            _QUERY,
        )
        size = Family("logctl_sql_query_changelog_bytes", "gauge", "Bytes that a restore of the state reads.", _QUERY)
        for worker in workers:
            status = worker.status
            if status.is_state_saved is not None:
                saved.add(status.is_state_saved, status.id)
            if status.changelog_bytes is not None:
                size.add(status.changelog_bytes, status.id)
            read.add(status.read, status.id)
            written.add(status.written, status.id)
            for reason, field in _SKIPPED.items():
                skipped.add(getattr(status, field), status.id, reason)
            if status.unmatched is not None:
                unmatched.add(status.unmatched, status.id)
            ungrouped.add(status.ungrouped, status.id)
            failures.add(worker.failures, status.id)
            rows.add(status.state_rows, status.id)
        yield from (read, written, skipped, unmatched, ungrouped, failures, rows, saved, size)

    def fetch_families(self, deadline: Deadline) -> Iterator[Family]:
        """The ends come from the cluster, because a paused or failed query reads nothing while its lag grows."""
        workers = self._workers()
        if not workers:
            return
        with self._new_client() as client:
            cluster = Cluster(client)
            metadata = cluster.refresh(deadline, {topic for worker in workers for topic in worker.query.input_topics})
            inputs = {topic.name: range(len(topic.partitions)) for topic in metadata.topics if not topic.error_code}
            found = edges(cluster, inputs, deadline, first=False)
        ends = {(name, at): end for name in inputs for at, end in enumerate(found.stable.of(name)) if end is not None}
        lag = Family("logctl_sql_query_lag_offsets", "gauge", "The query's lag, in input topic offsets.", _QUERY)
        for worker in self._workers():
            query, offsets = worker.query, worker.offsets
            if offsets is None or not inputs.keys() >= set(query.input_topics):
                continue
            partitions = {(topic, number) for topic in query.input_topics for number in inputs[topic]}
            if partitions <= ends.keys():
                lag.add(sum(max(0, ends[at] - offsets.get(at, query.start_offset(*at))) for at in partitions), query.id)
        yield lag
        for error in found.failures.values():
            raise error
