"""An instance of a mirror: its start, its threads, its status and its end.

The main thread follows the control topic and writes the status. The membership, the copying and each periodic task of
the leader have a thread and connections of their own. Only the copying must be exact, and membership.py explains why
it is; the rest may be repeated or late without harm.
"""

from __future__ import annotations

import threading
import time
from collections.abc import Callable, Iterator, Sequence
from contextlib import ExitStack, contextmanager, suppress
from functools import partial
from typing import Final

from logctl.client.connection.client import keeping_to
from logctl.client.connection.cluster_identity import ExpectedCluster
from logctl.client.deadline import Deadline
from logctl.client.routing import Cluster
from logctl.client.topic_table import RecordsLost
from logctl.common.errors import Cancelled, Declined, LogctlError, OperationFailed
from logctl.services.mirror.model.control import ControlWriter, create_state_topics
from logctl.services.mirror.model.definition import MirrorDefinition
from logctl.services.mirror.model.instance_status import MirrorProblem
from logctl.services.mirror.model.pattern_checks import (
    NothingSelected,
    check_patterns,
    read_source_names,
    selects_nothing,
)
from logctl.services.mirror.model.state_topics import check_state_topics, record_state_topics
from logctl.services.mirror.model.target_workers import refuse_workers
from logctl.services.mirror.server.account_keeper import AccountKeeper
from logctl.services.mirror.server.copy_worker import CopyWorker
from logctl.services.mirror.server.leader_tasks import ROUND_TIMEOUT_S, GroupMover, LeaderTask, TopicPublisher
from logctl.services.mirror.server.membership import MirrorMembership, SlotAssignment
from logctl.services.mirror.server.repartition_trimmer import RepartitionTrimmer
from logctl.services.mirror.server.settings import MirrorSettings
from logctl.services.mirror.server.shared_control import SharedControl
from logctl.services.mirror.server.single_pass import PassProgress, PassResult, SinglePass
from logctl.services.mirror.server.start import (
    definition_changes,
    explained,
    is_refusal,
    refuse_failed_over,
    refuse_other_mirror,
    resolve_definition,
)
from logctl.services.mirror.server.status_report import StatusReporter
from logctl.services.mirror.server.topic_follower import TopicFollower
from logctl.services.runtime.process import Problem, Service

_REQUEST_S: Final = 10.0
_RETRY_S: Final = 0.5
_CONTROL_INTERVAL_S: Final = 1.0
_PASS_TURN_S: Final = 0.05
_PASS_LOG_INTERVAL_S: Final = 5.0
_HANDOVER_S: Final = 1.0
"""For the open transaction to commit before a rebalance; otherwise the next owner copies its records again."""
_STOP_S: Final = 15.0
_LAST_REQUEST_S: Final = 3.0


def serve(service: Service, settings: MirrorSettings) -> None:
    """Copy until the service is stopped or the mirror has failed over."""
    with _started(service, settings) as supervisor:
        supervisor.run()


def copy_once(service: Service, settings: MirrorSettings) -> PassResult:
    """Copy to the source's present ends, and move the groups."""
    try:
        with _started(service, settings) as supervisor:
            return supervisor.run_pass()
    except LogctlError:
        if not service.stopping.is_set():
            raise
        raise OperationFailed(
            f"mirror {settings.requested.name} was stopped before it reached the source's end offsets",
            "repeat the `logctl mirror run` command to continue copying",
        ) from None


@contextmanager
def _started(service: Service, settings: MirrorSettings) -> Iterator[MirrorSupervisor]:
    """The instance keeps to the two clusters that answer first; `start` compares the source with the definition."""
    target_id = service.wait_for_cluster().cluster_id
    service.new_client = keeping_to(ExpectedCluster("the mirror's target cluster", target_id), service.new_client)
    expected_source = ExpectedCluster("the mirror's source cluster")
    source = settings.source._replace(new_client=keeping_to(expected_source, settings.source.new_client))
    settings = settings._replace(source=source)
    with ExitStack() as connections:
        supervisor = MirrorSupervisor(service, settings, connections)
        try:
            supervisor.start()
            yield supervisor
        except LogctlError as error:
            raise explained(error, settings.requested.name) from None
        finally:
            supervisor.close()


class MirrorSupervisor:
    """Belongs to the main thread."""

    def __init__(self, service: Service, settings: MirrorSettings, connections: ExitStack) -> None:
        self._service = service
        self._settings = settings
        self._connections = connections
        self._mirror = mirror = settings.requested.name
        self._definition = settings.requested
        self._lifetime = service.deadline(float("inf"))
        self._work = Deadline(float("inf"))
        self._candidacy = Deadline(float("inf"))
        """Outlasts the work, so that the next generation does not fence the last commit."""
        self._source, self._target = self._clusters()
        self._shared = shared = SharedControl(self._clusters()[1], mirror)
        timing = settings.timing
        self._membership = MirrorMembership(mirror, service.folder, timing.session_timeout_s, self._reassign)
        self._worker = CopyWorker(service, settings, shared, lambda: self._membership.assignment)
        self._reporter = StatusReporter(self._target, shared, timing.status_interval_s, service.log)
        source, target = self._clusters()
        log, warn = partial(service.log, "topics"), partial(service.log, "warning")
        follower = TopicFollower(source, target, mirror, settings.schemas.copy, log, warn)
        self._follower = follower
        publisher = TopicPublisher(target, follower, shared)
        source, target = self._clusters()
        trimmer = RepartitionTrimmer(source, target, shared, partial(service.log, "groups"))
        self._mover = GroupMover(source, target, self._may_move, trimmer)
        self._accounts = AccountKeeper(source, target, shared, settings, partial(service.log, "groups"))
        self._topics = LeaderTask(
            "topics", publisher.publish, timing.topic_interval_s, shared, is_urgent=follower.registry.has_changed
        )
        self._groups = LeaderTask(
            "groups", self._move_groups, timing.group_interval_s, shared, lambda: self._topics.has_run
        )
        self._assignment: SlotAssignment | None = None
        """The last assignment, which the status describes also during a rebalance."""
        self._is_finishing = False
        self._status_due = Deadline(0)
        self._changed = threading.Event()
        self._threads: dict[str, threading.Thread] = {}
        self._crash: BaseException | None = None
        self._error: LogctlError | None = None
        if service.has_metrics:
            from logctl.services.mirror.server.metrics import MirrorMetrics

            new_client = settings.source.new_client
            service.metrics = MirrorMetrics(shared, self._worker, lambda: self._assignment, self._problems, new_client)

    def _clusters(self) -> tuple[Cluster, Cluster]:
        """Source and target for one thread. A connection is opened when it is used."""
        source, target = self._settings.source.new_client(), self._service.new_client()
        writing = Cluster(self._connections.enter_context(target))
        writing.always_validates = True
        return Cluster(self._connections.enter_context(source)), writing

    def _deadline(self, timeout_s: float = _REQUEST_S) -> Deadline:
        return Deadline(timeout_s, whole=self._lifetime)

    # -- start and end -----------------------------------------------------------------------------------------------

    def start(self) -> None:
        """Every instance checks the topics once, so that it never copies from the list of an earlier run."""
        self._patiently(self._define)
        self._patiently(self._require_definition)
        self._patiently(lambda: self._topics.run_round(self._lifetime))
        self._service.log("start", f"Mirror {self._mirror} copies from {self._definition.source}")

    def _patiently[Result](self, step: Callable[[], Result]) -> Result:
        """Repeat a step until both clusters answer. Raises refusals, and Cancelled."""
        logged = ""
        while not self._lifetime.cancelled:
            try:
                refuse_failed_over(self._shared.read(self._deadline()))
                return step()
            except LogctlError as error:
                if is_refusal(error):
                    raise
                if error.message != logged and not self._lifetime.cancelled:
                    logged = error.message
                    self._service.log("waiting", f"Waiting for the source or the target cluster: {logged}")
            self._lifetime.pause(_RETRY_S)
        raise Cancelled(f"mirror {self._mirror} was stopped while it waited for the source or the target cluster")

    def _define(self) -> None:
        requested, expected_id = self._settings.requested, self._settings.source.expected_cluster_id
        control = self._shared.control
        self._source.refresh(self._deadline())
        deadline = self._deadline(ROUND_TIMEOUT_S)
        self._definition = resolve_definition(requested, self._source, self._target, control, expected_id, deadline)
        names = read_source_names(self._source, requested, deadline)
        pattern_warnings = check_patterns(requested, names, control.definition)
        if requested.copies_schemas:
            is_new = control.definition is None or not control.definition.copies_schemas
            self._settings.schemas.check(deadline, is_new=is_new)
        refuse_workers(self._target, self._definition, control, deadline)
        for sentence in pattern_warnings:
            self._service.log("warning", sentence)
        if self._settings.is_single_pass and control.definition is None and selects_nothing(requested, names):
            raise NothingSelected(self._mirror)
        create_state_topics(self._target, self._mirror, deadline)
        if self._definition != control.definition:
            ControlWriter(self._target, self._mirror).write_definition(self._definition, deadline)
            if control.definition is not None and (changes := definition_changes(control.definition, self._definition)):
                self._service.log("definition", f"All instances of mirror {self._mirror} use new options: {changes}")
        if self._definition.reverses is not None:
            earlier = self._definition.reverses
            message = (
                f"Mirror '{self._mirror}' copies in the opposite direction of mirror '{earlier}', "
                f"starting at the offsets where '{earlier}' ended"
            )
            self._service.log("definition", message)

    def _require_definition(self) -> None:
        """The broker that this connection asks may not have the new topics in its metadata yet."""
        if self._shared.control.definition is None:
            raise OperationFailed(
                f"the stored definition of mirror {self._mirror} is not visible on the target cluster yet"
            )
        record_state_topics(self._target, self._shared.control, self._deadline())

    def _start_threads(self) -> None:
        group, checks = self._clusters()[1], self._clusters()[1]
        self._start_thread("membership", lambda: self._membership.run(group, self._candidacy))
        self._start_thread("copy", lambda: self._worker.run(checks, self._work))
        self._start_thread("topics", lambda: self._topics.run(self._membership.is_leader, self._work))
        self._start_thread("groups", lambda: self._groups.run(self._membership.is_leader, self._work))

    def _start_thread(self, name: str, work: Callable[[], None]) -> None:
        def run() -> None:
            try:
                work()
            except BaseException as error:
                self._crash = error
                self._changed.set()

        self._threads[name] = threading.Thread(target=run, name=name, daemon=True)
        self._threads[name].start()

    def close(self) -> None:
        self._work.cancel()
        self._worker.wake.set()
        stop = Deadline(_STOP_S)
        for name in self._threads.keys() - {"membership"}:
            self._threads[name].join(stop.left_s)
        with suppress(LogctlError):
            if self._assignment is not None:
                self._shared.read(Deadline(_LAST_REQUEST_S))
                self._write_status(self._assignment, "stopped", Deadline(_LAST_REQUEST_S))
        self._candidacy.cancel()
        if "membership" in self._threads:
            self._threads["membership"].join(_LAST_REQUEST_S)
        if any(thread.is_alive() for thread in self._threads.values()):
            self._connections.pop_all()  # a thread still waits for a cluster; the process is about to end

    # -- running -----------------------------------------------------------------------------------------------------

    def run(self) -> None:
        self._service.on_stop(self._changed.set)
        self._start_threads()
        while not self._lifetime.cancelled:
            self._changed.clear()
            self._turn(ends_on_refusal=not self._service.was_ready)
            if self._shared.control.phase.is_failed_over:
                self._service.log("failover", f"Mirror {self._mirror} has failed over, and no longer copies records")
                return
            if not self._service.was_ready and self._has_started():
                self._service.ready()
            self._changed.wait(min(_CONTROL_INTERVAL_S, self._status_due.left_s) if self._service.was_ready else 0.1)

    def run_pass(self) -> PassResult:
        single = self._patiently(lambda: SinglePass(self._source, self._target, self._shared, self._deadline()))
        self._start_threads()
        progress = self._wait_for_pass(single)
        self._is_finishing, self._status_due = True, Deadline(0)
        self._turn(ends_on_refusal=True)  # reports the stops, which decide whether an offset can be translated
        self._patiently(lambda: self._groups.run_round(self._lifetime))
        published, copied = self._shared.published, self._worker.progress()
        partitions = len(published.copied()) + len(published.stopped())
        problems = [*self._topics.problems, *self._groups.problems]
        topics, groups = len(published.topics), self._mover.verdicts()
        totals = copied.records, copied.size_bytes
        return PassResult(
            topics, partitions, *totals, groups, progress.stops, problems, progress.held, self._accounts.account
        )

    def _wait_for_pass(self, single: SinglePass) -> PassProgress:
        turn_due, log_due = Deadline(0), Deadline(_PASS_LOG_INTERVAL_S)
        while not self._lifetime.cancelled:
            if turn_due.expired or self._crash is not None:
                self._turn(ends_on_refusal=True)
                refuse_failed_over(self._shared.control)
                turn_due = Deadline(min(_RETRY_S, self._settings.timing.status_interval_s))
            if (assignment := self._membership.assignment) is not None and self._has_started():
                self._assignment, started_s, copied = assignment, time.monotonic(), self._worker.progress()
                try:
                    progress = single.progress(assignment, copied, self._deadline())
                except LogctlError as error:
                    if is_refusal(error):
                        raise
                    self._lifetime.pause(_RETRY_S)
                    continue
                if not progress.partitions_left:
                    return progress
                if log_due.expired:
                    log_due.renew()
                    left = f"offsets left: {progress.offsets_left:,}; partitions left: {progress.partitions_left:,}"
                    self._service.log("progress", f"Records copied: {copied.records:,}; {left}")
                self._lifetime.pause(min(1.0, 10 * (time.monotonic() - started_s)))  # many partitions take longer
            self._lifetime.pause(_PASS_TURN_S)
        raise Cancelled(f"mirror {self._mirror} was stopped")

    def _turn(self, *, ends_on_refusal: bool) -> None:
        if self._crash is not None:
            raise self._crash
        self._assignment = self._membership.assignment or self._assignment
        try:
            self._shared.read(self._deadline())
            if self._assignment is not None and self._status_due.expired:
                self._status_due = Deadline(self._settings.timing.status_interval_s)
                check_state_topics(self._target, self._shared.control, self._deadline())
                self._write_status(self._assignment, "running", self._deadline())
            self._error = None
        except LogctlError as error:
            if isinstance(error, RecordsLost):
                hint = f"remove the mirror's incomplete state with `logctl mirror delete {self._mirror}`"
                raise OperationFailed(error.message, error.hint or hint) from None
            self._error, self._status_due = error, Deadline(_RETRY_S)
        if self._lifetime.cancelled or self._shared.control.phase.is_failed_over:
            return  # the errors of stopped or fenced work are no problems
        self._adopt(self._shared.control.definition)
        for found in (self._error, self._membership.error, self._worker.error):
            if found is not None and ends_on_refusal and is_refusal(found):
                raise found
        self._report_problem()

    def _adopt(self, stored: MirrorDefinition | None) -> None:
        """The definition of the instance that started last holds for all."""
        if stored is None:
            raise Declined(
                f"the stored settings of mirror {self._mirror} were deleted",
                f"start mirror {self._mirror} again with `logctl mirror run`",
            )
        if stored != self._definition:
            refuse_other_mirror(stored, self._definition)
            if changes := definition_changes(self._definition, stored):
                message = f"Another instance of mirror {self._mirror} changed the mirror's options: {changes}"
                self._service.log("definition", message)
            self._definition = stored

    def _reassign(self) -> None:
        """Is called in the membership's thread."""
        self._worker.wake.set()
        if (assignment := self._membership.assignment) is None:
            self._worker.is_idle.wait(min(_HANDOVER_S, self._settings.timing.session_timeout_s / 4))
        else:
            active = "is the leader" if assignment.is_leader else "copies partitions"
            role = "is a standby" if assignment.slot is None else active
            members = ", ".join(assignment.members)
            self._service.log("group", f"Instance {assignment.instance} {role}; the mirror's instances are {members}")
        self._changed.set()

    def _move_groups(self, definition: MirrorDefinition, deadline: Deadline) -> Sequence[MirrorProblem]:
        problems = self._mover.move(definition, deadline)
        if self._topics.has_run or self._is_finishing:
            self._accounts.store(definition, self._mover.verdicts(), deadline, is_due=self._is_finishing)
        return problems

    def _may_move(self) -> bool:
        """A single pass moves the groups at its end, also beside another leader."""
        return self._is_finishing or self._membership.is_leader()

    def _has_started(self) -> bool:
        assignment = self._membership.assignment
        return assignment is not None and (assignment.slot is None or self._worker.started is assignment)

    # -- the status --------------------------------------------------------------------------------------------------

    def _write_status(self, assignment: SlotAssignment, state: str, deadline: Deadline) -> None:
        self._reporter.report(
            assignment,
            self._worker.progress(),
            self._problems(),
            state,
            deadline,
            schemas_checked_ms=self._follower.schemas_checked_ms,
            has_denied_extras=self._follower.has_denied_extras,
        )

    def _problems(self) -> list[MirrorProblem]:
        errors = [explained(error, self._mirror) for error in (self._membership.error, self._worker.error) if error]
        problems = [MirrorProblem("instance", error.message, error.hint) for error in errors]
        if self._assignment is not None and self._assignment.is_leader:
            problems += [*self._topics.problems, *self._groups.problems, *self._mover.unmoved()]
        return problems

    def _report_problem(self) -> None:
        """The gravest problem goes to `service list` and to the log."""
        progress, waits = self._worker.progress(), "the mirror keeps retrying automatically"
        sides = {"source": progress.source_away, "target": progress.target_away}
        found = [
            Problem(f"the {side} cluster does not answer: {cause}", waits) for side, cause in sides.items() if cause
        ]
        if self._error is not None:
            found.append(Problem(self._error.message, explained(self._error, self._mirror).hint or waits))
        found += [Problem(one.problem, one.advice or waits) for one in self._problems() if one.area == "instance"]
        if stops := self._reporter.stops:
            count = f"{len(stops)} partitions" if len(stops) > 1 else "1 partition"
            advice = f"`logctl mirror status {self._mirror}` shows the stopped partitions and the causes"
            found.append(Problem(f"the mirror has stopped copying {count}", advice))
        self._service.report_problem(found[0] if found else None)
