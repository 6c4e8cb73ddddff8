"""When which log is scrubbed (`log/scrub.py`), and what happens with the findings.

Theory of operation
-------------------
A pass over all logs with records begins soon after the start, and again `log.scrub.interval.ms` after its end. A job
beside the broker's thread reads about 1 MiB; the pause behind it keeps `log.scrub.io.max.bytes.per.second`. A log that
compaction, an upload, a fetch or another broker's damaged replica waits for comes first and is read without pauses.
So is a log whose leader epochs are in doubt.

A log that is not open stays closed while its files are sound. At the first finding it is opened and scrubbed again,
since only an open log can confirm a finding. Derived files are rebuilt at once; damage goes to `damaged_replicas.py`.
"""

from __future__ import annotations

from functools import partial
from typing import TYPE_CHECKING, Final

from logctl.engine.broker.jobs import JobPool, JobRunner, Rest
from logctl.engine.broker.partitions.damaged_replicas import DamagedReplica
from logctl.engine.broker.partitions.log_dirs import LogPosition
from logctl.engine.log.disk import DiskFault
from logctl.engine.log.scrub import Scrub, ScrubPlan, SegmentFindings
from logctl.wire.errors import WireError

if TYPE_CHECKING:
    from logctl.common.errors import LogctlError
    from logctl.engine.broker.broker import Broker
    from logctl.engine.broker.partitions.replica import Replica
    from logctl.engine.log.log import Log

_FIRST_PASS_MS: Final = 1000
_RETRY_MS: Final = 1000
_JOB_BYTES: Final = 1 << 20
_LEAST_JOB_BYTES: Final = 256 << 10
"""What a job counts as at least, for the files that it opens."""


class _Task:
    """The scrub of one replica. `log` is None if the log was not open at the beginning."""

    def __init__(self, replica: Replica, plan: ScrubPlan, start_offset: int, began_ms: int) -> None:
        self.replica = replica
        self.began_ms = began_ms
        self.log = replica.log if replica.awake else None
        self.segments = {segment.base: segment for segment in self.log.segments} if self.log else {}
        self.scrub = Scrub(plan)
        self.findings: list[SegmentFindings] = []
        """Not acted on yet."""
        self.is_complete = False
        self.has_wrong_epochs = False
        self._start_offset, self._leader_epoch = start_offset, replica.leader_epoch
        self._cut_count = self.log.cut_count if self.log else 0
        self._steps = self.scrub.steps()

    def read(self, rest: Rest) -> int:
        """Take some steps, in any thread; returns the bytes read. Raises DiskFault."""
        self.scrub.rest, read_bytes = rest, 0
        for step in self._steps:
            if isinstance(step, SegmentFindings):
                self.findings.append(step)
            read_bytes += step if isinstance(step, int) else _JOB_BYTES // 32
            if read_bytes >= _JOB_BYTES:
                return read_bytes
            rest(0)
        if self.log is None:
            self.has_wrong_epochs = not self.scrub.has_right_epochs(self._start_offset, self._leader_epoch)
        self.is_complete = True
        return read_bytes

    def close(self) -> None:
        """Close the segment that an unfinished scrub is reading. No job of the task may be running."""
        self._steps.close()

    @property
    def is_outdated(self) -> bool:
        """Whether the log was opened, closed, moved or truncated meanwhile."""
        log = self.replica.log if self.replica.awake else None
        return log is not self.log or (log is not None and log.cut_count != self._cut_count)


class Scrubber:
    """Scrubs the logs of a node, once `start` has given it a runner."""

    def __init__(self, broker: Broker) -> None:
        self._broker = broker
        self._replicas = broker.replicas
        self._pool: JobPool | None = None
        self._queue: dict[Replica, None] = {}
        self._urgent: dict[Replica, None] = {}
        self._tasks: dict[Replica, _Task] = {}
        self._scrubbed_ms: dict[Replica, int] = {}
        """When the last complete scrub began, of the replicas that another broker has asked about; -1 before."""
        self._returned: _Task | None = None
        """The task whose job has ended, until its findings are acted on."""
        self._first_pass_ms: int | None = None
        self._pass_ended_ms: int | None = None
        """None before the first pass, and during a pass."""
        self._paused_until_ms = 0
        self._retry_ms = 0

    def start(self, runner: JobRunner) -> None:
        self._pool = JobPool(runner, lambda: 1)
        self._first_pass_ms = self._broker.clock() + _FIRST_PASS_MS

    def request(self, replica: Replica) -> None:
        """Scrub this log at the usual rate, without waiting for the next pass."""
        self._queue[replica] = None

    def ensure_checked(self, replica: Replica) -> bool:
        """Whether the log's abort index is checked; if not, it soon is. Raises DiskFault, WireError."""
        if self._pool is None:
            replica.log.checks.check()
        if not replica.log.checks.is_checked:
            self._urgent[replica] = None
        return replica.log.checks.is_checked

    def ensure_scrubbed_since(self, replica: Replica, since_ms: int) -> bool:
        """Whether a scrub of the log that began at or after this time has ended; if not, one soon has."""
        if replica not in self._scrubbed_ms:
            self._scrubbed_ms = {one: ms for one, ms in self._scrubbed_ms.items() if not one.removed} | {replica: -1}
        if self._scrubbed_ms[replica] >= since_ms:
            return True
        self._urgent[replica] = None
        return False

    def next_deadline_ms(self) -> int | None:
        if self._pool is None or self._pool.running or not self._replicas.is_started:
            return None
        if self._returned is not None or self._replicas.files.notes or self._broker.appends.doubted:
            return 0
        if self._urgent:
            return self._retry_ms
        return max(self._paused_until_ms, self._retry_ms) if self._queue else self._next_pass_ms()

    def _next_pass_ms(self) -> int:
        if self._pass_ended_ms is None:
            return self._first_pass_ms or 0
        return self._pass_ended_ms + self._broker.settings.integer("log.scrub.interval.ms")

    def tick(self, now_ms: int) -> None:
        due_ms = self.next_deadline_ms()
        if due_ms is None or now_ms < due_ms:
            return
        self._log_notes(self._replicas.files.notes)
        self._urgent |= self._broker.appends.doubted
        self._broker.appends.doubted.clear()
        if self._returned is not None and not self._act_on(self._returned):
            return
        self._returned = None
        if not self._queue and self._first_pass_ms is None and self._pass_ended_ms is None:
            self._pass_ended_ms = now_ms
        elif (self._first_pass_ms is not None or self._pass_ended_ms is not None) and now_ms >= self._next_pass_ms():
            self._queue |= dict.fromkeys(filter(self._replicas.retention.may_have_records, self._replicas))
            self._first_pass_ms = self._pass_ended_ms = None
        waiting = self._urgent or (self._queue if now_ms >= self._paused_until_ms else {})
        if waiting and now_ms >= self._retry_ms:
            self._continue(next(iter(waiting)))

    def _continue(self, replica: Replica) -> None:
        if replica.removed or replica.fenced:
            self._end(replica)
            return
        task = self._tasks.get(replica)
        if task is None or task.is_outdated:
            if replica.awake and replica.staging:
                return
            self._drop_task(replica)
            task = self._tasks[replica] = self._new_task(replica)
        assert self._pool is not None
        self._pool.submit(task.read, partial(self._read, task), partial(self._failed, task))

    def _new_task(self, replica: Replica) -> _Task:
        if replica.awake:
            return _Task(replica, replica.log.checks.scrub_plan(), replica.log.start_offset, self._broker.clock())
        directory, place = self._replicas.log_dir_of(replica), LogPosition(replica.topic, replica.partition)
        config, path = self._replicas.config_of(replica.topic), directory.path_of(place)
        end_offset = directory.recovery_point(place)
        plan = ScrubPlan(directory.disk, path, config.compacts, config.index_interval_bytes, end_offset)
        return _Task(replica, plan, directory.start_offset(place) or 0, self._broker.clock())

    def _read(self, task: _Task, read_bytes: int) -> None:
        rate = self._broker.settings.integer("log.scrub.io.max.bytes.per.second")
        self._paused_until_ms = self._broker.clock() + max(read_bytes, _LEAST_JOB_BYTES) * 1000 // rate
        self._returned = task

    def _failed(self, task: _Task, error: LogctlError) -> None:
        """Whatever waits for the log asks again; else the next pass does."""
        replica = task.replica
        if not (task.is_outdated or replica.removed or replica.fenced):
            self._broker.log_event("disk", f"{replica.topic}-{replica.partition} cannot be scrubbed: {error.message}")
            self._retry_ms = self._broker.clock() + _RETRY_MS
        self._end(replica)

    def _act_on(self, task: _Task) -> bool:
        """Returns False if the findings must wait until the staged batches are written."""
        replica = task.replica
        if replica.removed or replica.fenced or task.is_outdated:
            return True
        if task.log is None:
            self._open_if_unsound(task)
        elif replica.staging and (task.is_complete or any(found.new_index for found in task.findings)):
            return False
        else:
            self._repair(task, task.log)
        task.findings = []
        return True

    def _open_if_unsound(self, task: _Task) -> None:
        if task.has_wrong_epochs or not all(found.is_sound for found in task.findings):
            try:
                task.replica.wake()
            except WireError:
                self._end(task.replica)  # the failure to open the log is in the node's log already
        elif task.is_complete:
            self._complete(task)

    def _repair(self, task: _Task, log: Log) -> None:
        for found in task.findings:
            segment = task.segments[found.base]
            if log.checks.segment_at(found.base) is segment:
                log.checks.repair(segment, found)
                for suspicion in found.suspicions:
                    self._replicas.damages.found(DamagedReplica(task.replica, suspicion))
        if task.is_complete:
            self._judge_epochs(task, log)
            if log.epochs.dirty:
                self._broker.appends.dirty.add(log)
            self._broker.waiting.stir(task.replica)
            self._complete(task)
        self._log_notes(log.notes, f"{log.name}: ")

    def _judge_epochs(self, task: _Task, log: Log) -> None:
        replica = task.replica
        try:
            suspicion = log.checks.end_scrub(
                task.scrub.epoch_ranges, replica.leader_epoch, is_replicated=replica.size > 1
            )
        except (DiskFault, WireError) as error:
            self._broker.log_event("disk", f"The leader epochs of {log.name} cannot be checked: {error.message}")
            return
        if suspicion is not None:
            self._replicas.damages.found(DamagedReplica(replica, suspicion))

    def _log_notes(self, notes: list[str], prefix: str = "") -> None:
        while notes:
            self._broker.log_event("recovery", prefix + notes.pop(0))

    def _complete(self, task: _Task) -> None:
        if task.replica in self._scrubbed_ms:
            self._scrubbed_ms[task.replica] = task.began_ms
        self._end(task.replica)

    def _end(self, replica: Replica) -> None:
        self._drop_task(replica)
        for known in (self._queue, self._urgent):
            known.pop(replica, None)

    def _drop_task(self, replica: Replica) -> None:
        if (task := self._tasks.pop(replica, None)) is not None:
            task.close()
