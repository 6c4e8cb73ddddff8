"""The thread that looks after one query: it runs the query, starts over after a fault, and keeps its status."""

from __future__ import annotations

import threading
import traceback
from collections.abc import Callable, Iterator, Mapping
from contextlib import AbstractContextManager, closing, contextmanager
from pathlib import Path
from typing import Any, Final, NamedTuple

from logctl.client.connection.client import Client
from logctl.client.deadline import Deadline
from logctl.client.positions import TopicPartition
from logctl.client.routing import Cluster
from logctl.common.errors import LogctlError
from logctl.services.sql.model.database import DEFAULT_MEMORY_BYTES
from logctl.services.sql.model.definitions import QueryDefinition
from logctl.services.sql.model.schemas import SqlSchemas
from logctl.services.sql.model.status import QueryState, QueryStatus
from logctl.services.sql.server.chains import QueryChains
from logctl.services.sql.server.changelog_topic import ChangelogTopic
from logctl.services.sql.server.checkpoint import QueryCheckpoint
from logctl.services.sql.server.commits import RENEWAL_INTERVAL_S, TIMEOUT_S, QueryCommitter, input_partitions
from logctl.services.sql.server.inputs import SMALLEST_STEP_BYTES, StepLimits
from logctl.services.sql.server.problems import StateLost, is_out_of_memory, problem_of
from logctl.services.sql.server.query_run import QueryRun
from logctl.services.sql.server.results import ResultWriter
from logctl.services.sql.server.state_folder import query_folder

_FIRST_RETRY_S: Final = 0.25
_LAST_RETRY_S: Final = 5.0
_CHECKED: Final = "the SQL service repeats the check automatically"


class QuerySettings(NamedTuple):
    """`open_schemas`: access to the schema registry, for one thread. `memory_bytes`: for each query."""

    open_schemas: Callable[[], AbstractContextManager[SqlSchemas]]
    memory_bytes: int = DEFAULT_MEMORY_BYTES
    limits: StepLimits = StepLimits()


class WorkerHost(NamedTuple):
    """What a worker needs of its instance. `log` takes the kind of an event and its message."""

    folder: Path
    new_client: Callable[[], Client]
    is_leader: Callable[[], bool]
    log: Callable[[str, str], None]
    chains: QueryChains


class QueryWorker:
    """`status` begins as the last reported one, and any thread may read it, like `offsets` (committed; None until they
    have been read) and `failures` (the attempts that have ended with an error)."""

    def __init__(self, query: QueryDefinition, status: QueryStatus, settings: QuerySettings, host: WorkerHost) -> None:
        self.query = query
        self.status = status._replace(state="starting", problem=None, advice=None)
        self.offsets: Mapping[TopicPartition, int] | None = None
        self.failures = 0
        self.is_stopping = False
        self._settings = settings
        self._host = host
        self._folder = query_folder(host.folder, query.id)
        self._lifetime = Deadline(float("inf"))
        """Of the work on the present definition."""
        self._renewal = Deadline(0.0)
        self._retry_s = _FIRST_RETRY_S
        self._logged_problem: str | None = None
        self._may_have_state = True
        self.thread = threading.Thread(target=self._work, name=f"query {query.id}", daemon=True)

    def update(self, query: QueryDefinition) -> None:
        """The step that is running ends first."""
        if query != self.query:
            self.query = query
            self._lifetime.cancel()

    def stop(self) -> None:
        self.is_stopping = True
        self._lifetime.cancel()

    def _work(self) -> None:
        while True:
            self._lifetime = lifetime = Deadline(float("inf"))  # before the reads below, so no update is missed
            if self.is_stopping:
                return
            if (query := self.query).is_paused:
                self._renewal = Deadline(0.0)  # ends a transaction that a fault has left open
                self._enter("paused")
                self._rest(query, lifetime)
                continue
            try:
                self._run(query, lifetime)
            except Exception as error:  # no fault of a query may end the other queries
                if not lifetime.cancelled:
                    self._handle(error, query, lifetime)

    def _run(self, query: QueryDefinition, lifetime: Deadline) -> None:
        if not self._host.is_leader():  # a new epoch would fence the successor
            lifetime.pause(_FIRST_RETRY_S)
            return
        if self.status.state != "waiting":
            self._enter("starting")
        with self._new_run(query, lifetime) as run:
            run.open(self._settings.memory_bytes, self.status, self._announce)
            tombstones = run.watch_tombstones(self.status.caught_up_ms)
            while not lifetime.cancelled:
                tombstones.check(run.checkpoint.offsets)
                self.status = self.status._replace(caught_up_ms=tombstones.caught_up_ms)
                run.advance()
                self._take(run.checkpoint, state_rows=run.state_rows, **run.changelog_status())
                self._log_changelog_problem()
                if (obstacle := run.obstacle()) is None:
                    self._enter("running")
                else:
                    self._enter("waiting", obstacle.text, obstacle.advice)
                self._retry_s = _FIRST_RETRY_S

    @contextmanager
    def _new_run(self, query: QueryDefinition, lifetime: Deadline) -> Iterator[QueryRun]:
        with self._host.new_client() as client, self._settings.open_schemas() as schemas:
            limits = self._settings.limits
            cluster = Cluster(client)
            cluster.warn_operator = lambda message: self._host.log("warning", f"Query {query.id}: {message}")
            run = QueryRun(cluster, query, schemas, self._folder, limits, lifetime, self._host.chains)
            with closing(run):
                yield run

    def _log_changelog_problem(self) -> None:
        problem = self.status.changelog_problem
        if problem and problem != self._logged_problem:
            self._host.log("changelog", f"Query {self.query.id}: {problem}; {self.status.changelog_advice}")
        self._logged_problem = problem

    def _announce(self, state: QueryState | None, message: str) -> None:
        self._host.log("recovery", f"Query {self.query.id}: {message}")
        if state is not None:
            self._enter(state)

    def _handle(self, error: Exception, query: QueryDefinition, lifetime: Deadline) -> None:
        limits = self._settings.limits
        if is_out_of_memory(error) and limits.step_bytes > SMALLEST_STEP_BYTES:
            self._settings = self._settings._replace(limits=limits._replace(step_bytes=limits.step_bytes // 4))
            self._announce(None, "the query ran out of memory, and continues with fewer records at a time")
            return
        self.failures += 1
        if isinstance(error, StateLost):
            self.status = self.status._replace(is_state_saved=False, changelog_bytes=None)
        with self._host.new_client() as client:
            problem = problem_of(error, query, self._folder, client.principal)
        if problem.is_final and not isinstance(error, LogctlError) and not is_out_of_memory(error):
            self._host.log("error", "".join(traceback.format_exception(error)).rstrip())
        self._enter("failed" if problem.is_final else "waiting", problem.text, problem.advice)
        self._rest(query, lifetime if problem.is_final else lifetime.at_most(self._retry_s))
        self._retry_s = min(2 * self._retry_s, _LAST_RETRY_S)

    def _rest(self, query: QueryDefinition, until: Deadline) -> None:
        """Wait, keep the query's offsets from expiring, and look after its changelog."""
        while not until.expired:
            if self._renewal.expired and self._host.is_leader():
                try:
                    if (checkpoint := self._renew_offsets(query, until)) is not None and self._may_have_state:
                        self._keep_changelog(query, checkpoint, self._lifetime)
                except LogctlError as error:
                    if not until.expired and self.status.state != "waiting" and self.status.is_state_saved:
                        self.status = self.status._replace(is_state_saved=None)
                        self._warn(f"the query's changelog was not checked: {error.message}", error.hint or _CHECKED)
                self._log_changelog_problem()
                self._renewal = Deadline(RENEWAL_INTERVAL_S)
            until.pause(max(self._renewal.left_s, _FIRST_RETRY_S))

    def _renew_offsets(self, query: QueryDefinition, lifetime: Deadline) -> QueryCheckpoint | None:
        with self._host.new_client() as client:
            cluster = Cluster(client)
            partitions = input_partitions(cluster, query, Deadline(TIMEOUT_S, whole=lifetime))
            committer = QueryCommitter(cluster, query, lifetime)
            if (checkpoint := committer.read_checkpoint(partitions)) is None:
                self.offsets = {}
                return None
            committer.commit(checkpoint)
            if self.status.state != "waiting":
                checkpoint = ResultWriter(cluster, query, committer, lifetime).finish(checkpoint) or checkpoint
            self._take(checkpoint)
            return checkpoint

    def _keep_changelog(self, query: QueryDefinition, checkpoint: QueryCheckpoint, lifetime: Deadline) -> None:
        """Check the changelog of a query that does not run, and write the changelog anew unless it is complete. A
        waiting query does that in its next attempt."""
        position = checkpoint.changelog
        if position is not None and position.complete is not None and self.status.is_state_saved is not False:
            with self._host.new_client() as client:
                topic = ChangelogTopic(Cluster(client), query, lifetime)
                topic.check(creates=False)
                is_held = topic.holds(position, checkpoint.step)
            self.status = self.status._replace(**topic.status(position if is_held else None))
            if is_held:
                return
            self._host.log("changelog", f"Query {query.id}: {topic.lost().message}")
        if self.status.state != "waiting":
            self._save_state(query, lifetime)

    def _save_state(self, query: QueryDefinition, lifetime: Deadline) -> None:
        try:
            with self._new_run(query, lifetime) as run:
                run.save_state(self._settings.memory_bytes, self.status, self._announce)
                self._take(run.checkpoint, **run.changelog_status())
                self._may_have_state = self.status.is_state_saved is not None
        except Exception as error:  # as in a run
            if lifetime.cancelled:
                return
            reason = error.message if isinstance(error, LogctlError) else str(error).partition("\n")[0]
            self.status = self.status._replace(is_state_saved=False, changelog_bytes=None)
            self._warn(
                f"the query's state is not saved completely in topic {query.changelog_topic}, and may not survive a "
                f"takeover: {reason}",
                "keep the query's state folder, and run the query on the instance that has this folder",
            )

    def _warn(self, problem: str, advice: str) -> None:
        self.status = self.status._replace(changelog_problem=problem, changelog_advice=advice)

    def _take(self, checkpoint: QueryCheckpoint, **more: Any) -> None:
        self.offsets = checkpoint.offsets
        self.status = self.status._replace(**checkpoint.totals._asdict(), watermark_ms=checkpoint.watermark_ms, **more)

    def _enter(self, state: QueryState, problem: str | None = None, advice: str | None = None) -> None:
        self._host.chains.note_state(self.query.id, state)
        if (state, problem) != (self.status.state, self.status.problem):
            self.status = self.status._replace(state=state, problem=problem, advice=advice)
            verb = "has" if state == "failed" else "is"
            self._host.log(state, f"Query {self.query.id} {verb} {state}{f': {problem}; {advice}' if problem else ''}")
