"""The SQL service's main function: an election, and a worker for each query while this instance is the leader.

The election only keeps instances from disturbing each other. The results are exact without it, because each query's
transactional epoch admits one writer, and each writer first compares its state with the offsets (see checkpoint.py).
"""

from __future__ import annotations

import threading
import time
from collections.abc import Callable
from contextlib import suppress
from pathlib import Path
from typing import Final, NamedTuple

from logctl.client.admin.group_states import listed_groups
from logctl.client.admin.groups import delete_group
from logctl.client.coordinators import Coordinators
from logctl.client.deadline import Deadline
from logctl.client.election import ElectionResult, GroupElection
from logctl.client.routing import Cluster
from logctl.client.topic_table import TIMEOUT_S, UnsuitableTopic, create_table
from logctl.common.errors import AccessDenied, Cancelled, LogctlError, OperationFailed
from logctl.services.runtime.process import Problem, Service
from logctl.services.sql.model.definitions import DEFINITIONS_TOPIC
from logctl.services.sql.model.status import BROKER_TIME, ELECTION_GROUP, STATUS_TOPIC, QueryStatus, query_group
from logctl.services.sql.server.chains import QueryChains
from logctl.services.sql.server.changelog_topic import changelog_query_ids, delete_changelogs
from logctl.services.sql.server.problems import GRANT_ADVICE
from logctl.services.sql.server.state_folder import claimed_folder, instance_name, remove_other_queries
from logctl.services.sql.server.tables import DefinedQueries, DefinitionsFollower, StatusTable
from logctl.services.sql.server.worker import QuerySettings, QueryWorker, WorkerHost

_TURN_S: Final = 0.1
_RETRY_S: Final = 0.5
_STOP_S: Final = 40.0
"""For the steps that are running."""
_SWEEP_S: Final = 3600.0
"""Between searches for changelogs that are left over, while no definition changes."""
_INHERITANCE_SWEEP_S: Final = 10.0
"""The same while a restarted query still needs the changelog of its predecessor."""
_RIGHTS: Final = {
    "TOPIC_AUTHORIZATION_FAILED": f"Read and DescribeConfigs on the topics {DEFINITIONS_TOPIC} and {STATUS_TOPIC}, "
    f"Write on {STATUS_TOPIC}, and Create until both topics exist",
    "GROUP_AUTHORIZATION_FAILED": f"Read on group {ELECTION_GROUP}",
}


class SqlServiceSettings(NamedTuple):
    state_dir: Path
    session_timeout_s: float
    queries: QuerySettings


def serve(service: Service, settings: SqlServiceSettings) -> None:
    cluster_id = service.wait_for_cluster().cluster_id or ""
    with claimed_folder(settings.state_dir, cluster_id) as folder, service.new_client() as client:
        supervisor = QuerySupervisor(service, settings, folder, Cluster(client))
        if service.has_metrics:
            from logctl.services.sql.server.metrics import SqlMetrics

            service.metrics = SqlMetrics(supervisor, service.new_client)
        try:
            supervisor.run()
        except LogctlError as error:
            raise _explained(error) from None
        finally:
            supervisor.close()


def _explained(error: LogctlError) -> LogctlError:
    if isinstance(error, AccessDenied) and error.kafka_name in _RIGHTS:
        message = f"the SQL service's Kafka login needs {_RIGHTS[error.kafka_name]}: {error.message}"
        return AccessDenied(message, GRANT_ADVICE)
    if error.kafka_name == "INVALID_SESSION_TIMEOUT":
        return OperationFailed(error.message, "choose a --session-timeout that the brokers allow")
    return error


def _ends_start(error: LogctlError) -> bool:
    is_refused = isinstance(error, AccessDenied | UnsuitableTopic | Cancelled)
    return is_refused or error.kafka_name in ("INVALID_SESSION_TIMEOUT", "POLICY_VIOLATION")


class QuerySupervisor:
    """Belongs to the main thread. The election, the definitions and each query have a thread of their own.

    Any thread may use `error` (why the last turn failed), `is_leader`, `active_workers` and `unreadable_query_ids`."""

    def __init__(self, service: Service, settings: SqlServiceSettings, folder: Path, cluster: Cluster) -> None:
        self.error: LogctlError | None = None
        self._service = service
        self._settings = settings
        self._cluster = cluster
        self._instance = instance_name(folder)
        self._host = WorkerHost(folder, service.new_client, self.is_leader, service.log, QueryChains())
        self._lifetime = service.deadline(float("inf"))
        self._candidacy = Deadline(float("inf"))
        """Outlasts the workers, so that a successor does not fence their last steps."""
        self._changed = threading.Event()
        self._definitions = DefinitionsFollower(self._lifetime, self._changed)
        self._election = ElectionResult()
        self._workers: dict[str, QueryWorker] = {}
        self._statuses: StatusTable | None = None
        self._swept: DefinedQueries | None = None
        self._changelogs_sweep = Deadline(0.0)
        self._threads: list[threading.Thread] = []
        self._crash: BaseException | None = None

    def run(self) -> None:
        self._service.log("state", f"SQL service instance {self._instance} keeps query state in {self._host.folder}")
        self._load()
        self._start_thread(self._definitions.follow)
        self._start_thread(self._take_part_in_election)
        while not self._lifetime.cancelled:
            self._changed.clear()
            if self._crash is not None:
                raise self._crash
            error = self._turn()
            self._report(error or self._election.error or self._definitions.error)
            self._changed.wait(_TURN_S if error is None else _RETRY_S)

    def _load(self) -> None:
        while True:
            try:
                create_table(self._cluster, DEFINITIONS_TOPIC, self._deadline(), preferred=BROKER_TIME)
                self._definitions.load(self._cluster)
                StatusTable(self._cluster, self._lifetime)  # a standby also learns of a missing right at its start
                return
            except LogctlError as error:
                if self._lifetime.cancelled:
                    raise Cancelled("the SQL service was stopped while it was starting") from None
                self._report(error)
            self._lifetime.pause(_RETRY_S)

    def _report(self, error: LogctlError | None) -> None:
        if self._lifetime.cancelled:
            return
        if error is not None and not self._service.was_ready and _ends_start(error):
            raise error
        problem = None
        if error is not None:
            error = _explained(error)
            problem = Problem(error.message, error.hint or "the SQL service retries the failed operation automatically")
        self.error = error
        self._service.report_problem(problem)
        if error is None and not self._service.was_ready and self._election.leader is not None:
            self._service.ready()

    def _start_thread(self, work: Callable[[Cluster], None]) -> None:
        def run() -> None:
            try:
                with self._service.new_client() as client:
                    work(Cluster(client))
            except BaseException as error:
                self._crash = error

        self._threads.append(threading.Thread(target=run, name=work.__name__, daemon=True))
        self._threads[-1].start()

    def _deadline(self) -> Deadline:
        return Deadline(TIMEOUT_S, whole=self._lifetime)

    # -- the election ------------------------------------------------------------------------------------------------

    def _take_part_in_election(self, cluster: Cluster) -> None:
        timeout_s = self._settings.session_timeout_s
        GroupElection(cluster, ELECTION_GROUP, "logctl-sql", self._instance, timeout_s).run(
            self._candidacy, self._accept_election
        )

    def _accept_election(self, result: ElectionResult) -> None:
        """A heartbeat that has failed leaves the last result in force until its session is over."""
        before = self._election
        self._election = before._replace(error=result.error) if result.leader is None else result
        if self._election.leader != before.leader:
            leader = "This instance" if result.leader == self._instance else f"Instance {result.leader}"
            self._service.log("leader", f"{leader} is elected to run all continuous queries of the SQL service")
            self._changed.set()

    def is_leader(self) -> bool:
        return self._election.current_leader == self._instance

    # -- the queries -------------------------------------------------------------------------------------------------

    def active_workers(self) -> list[QueryWorker]:
        return [worker for worker in self._workers.copy().values() if not worker.is_stopping]

    def unreadable_query_ids(self) -> list[str]:
        return list(self._definitions.defined.unreadable)

    def _turn(self) -> LogctlError | None:
        """Pauses and terminations are carried out even while the status topic cannot be written."""
        defined, is_leader = self._definitions.defined, self.is_leader()
        self._host.chains.define(defined.queries)
        is_replaced = self._election.current_leader not in (None, self._instance)
        for query_id, worker in list(self._workers.items()):
            if is_replaced or query_id not in defined.queries:
                worker.stop()
            else:
                worker.update(defined.queries[query_id])
            if not worker.thread.is_alive():
                del self._workers[query_id]
                self._swept = None
        if defined is not self._swept:
            remove_other_queries(self._host.folder, {*defined.queries, *defined.unreadable, *self._workers})
            self._swept, self._changelogs_sweep = defined, Deadline(0.0)
        try:
            if is_leader:
                self._lead()
            else:
                self._statuses = None
        except LogctlError as error:
            self._statuses = None
            return error
        return None

    def _lead(self) -> None:
        """The definitions are read to their end after the statuses, so a status without a definition is left over."""
        if self._statuses is None:
            statuses = StatusTable(self._cluster, self._lifetime)
            if not self._definitions.is_current(self._cluster, self._deadline()):
                return
            self._statuses, self._changelogs_sweep = statuses, Deadline(0.0)
        defined, reported = self._definitions.defined, self._statuses.reported
        self._host.chains.define(defined.queries)
        for query in defined.queries.values():
            if query.engine == "logctl" and query.id not in self._workers:
                status = reported.get(query.id, QueryStatus(query.id, "starting"))._replace(instance=self._instance)
                self._workers[query.id] = worker = QueryWorker(query, status, self._settings.queries, self._host)
                worker.thread.start()
        unreadable = [
            reported.get(query_id, QueryStatus(query_id, "failed"))._replace(
                state="failed",
                instance=self._instance,
                problem=f"the SQL service cannot read the record that defines query {query_id}: {reason}",
                advice="run the SQL service with the version of logctl that created the query",
            )
            for query_id, reason in defined.unreadable.items()
        ]
        self._statuses.report([*(worker.status for worker in self.active_workers()), *unreadable])
        if self._changelogs_sweep.expired:
            self._sweep_groups(defined)
            self._sweep_changelogs(defined)
        for query_id in reported.keys() - {*defined.queries, *defined.unreadable, *self._workers}:
            self._delete_group(query_group(query_id))
            self._statuses.remove(query_id)
            self._service.log("terminated", f"Query {query_id} was terminated")

    def _sweep_groups(self, defined: DefinedQueries) -> None:
        """Delete the groups of terminated queries that never ran here, which a mirror or a restore has brought."""
        ended = {query_group(query_id) for query_id in defined.retired - {*defined.queries, *self._workers}}
        with suppress(LogctlError):
            for group in listed_groups(self._cluster, ended.__contains__, {}, self._deadline()) if ended else ():
                self._delete_group(group)

    def _sweep_changelogs(self, defined: DefinedQueries) -> None:
        """Delete the changelogs of ended queries. The topics are listed before the definitions are found to be current,
        so no topic belongs to a query that is too new to be known."""
        inherited = self._unsaved_inheritances(defined)
        known = {*defined.queries, *defined.unreadable, *self._workers, *inherited}
        ended, refusals = changelog_query_ids(self._cluster, self._deadline()) - known, []
        if ended:
            if (
                not self._definitions.is_current(self._cluster, self._deadline())
                or self._definitions.defined is not defined
            ):
                return
            refusals = delete_changelogs(self._cluster, ended, self._deadline())
        for error in refusals:
            self._service.log("changelog", f"The changelog of a terminated query stays: {error.message}")
        self._changelogs_sweep = Deadline(_INHERITANCE_SWEEP_S if inherited else _SWEEP_S)

    def _unsaved_inheritances(self, defined: DefinedQueries) -> set[str]:
        """Return the ids of the ended queries whose successors have not saved the inherited state yet."""
        saved = {query_id for query_id, worker in self._workers.items() if worker.status.is_state_saved}
        heirs = (query for query in defined.queries.values() if query.id not in saved)
        return {query.inherited.query_id for query in heirs if query.inherited}

    def _delete_group(self, group: str) -> None:
        """Without the right to delete the group, its offsets expire."""
        with suppress(LogctlError):
            delete_group(Coordinators(self._cluster), group, self._deadline())

    def close(self) -> None:
        self._lifetime.cancel()
        for worker in self._workers.values():
            worker.stop()
        end_s = time.monotonic() + _STOP_S
        for worker in self._workers.values():
            worker.thread.join(max(0.0, end_s - time.monotonic()))
        if self._statuses is not None and self.is_leader():
            with suppress(LogctlError):
                self._statuses.report(worker.status._replace(state="stopped") for worker in self._workers.values())
        self._candidacy.cancel()
        for thread in self._threads:
            thread.join(TIMEOUT_S)
