"""When which log is compacted: the scheduling around `log/compaction`.

Theory of operation
-------------------
Every `log.cleaner.backoff.ms` the dirty share of each compacted log is measured, some logs at a time with requests
served in between. The dirtiest log that is due is cleaned, one at a time, and then the next one. A round runs wherever
`run` lets it (a node uses a process) and comes back for each segment that is to be replaced: that happens here, between
two requests, and takes a few renames.

Left out are logs that move to another directory, and logs that could not be cleaned: after a disk fault such a log is
tried again later and later, after damage not before the next start or trigger. A move also cancels a round under way,
because the copy would keep records that the log's cleaner offset calls clean. While a log is cleaned, retention leaves
it alone. A log that is due waits until the scrub has checked its abort index.

`trigger` has a log cleaned whatever its dirty ratio, up to where it ends now. That takes a new segment, because the
segment being written is never cleaned. Triggered logs are measured more often and cleaned first; while they must wait,
other logs are cleaned as usual. A trigger ends when its replica is removed, or its log is truncated.

The segment being written is closed when its oldest record has waited for `max.compaction.lag.ms`, also where nothing is
appended any more; in `__consumer_offsets` also when it has 8 MiB, whatever `segment.bytes` says, because a coordinator
reads all of its partition before it serves. Verdicts on lag need the commits of the last 20 minutes, so such a segment
is cleaned only after that time, or once the log has 48 MiB from that segment on.
"""

from __future__ import annotations

from collections import deque
from collections.abc import Callable
from contextlib import suppress
from dataclasses import dataclass
from typing import TYPE_CHECKING, Final, NamedTuple

from logctl.engine.broker.partitions.damaged_replicas import DamagedReplica
from logctl.engine.broker.partitions.log_dirs import LogPosition
from logctl.engine.log.compaction.dirtiness import MIN_LAG, Dirtiness, is_young, measure, plan_round
from logctl.engine.log.compaction.plan import CleanedGroup, CleaningPlan, DamagedSegment, Round, advanced
from logctl.engine.log.config import FOREVER_MS
from logctl.engine.log.disk import DiskFault
from logctl.wire import errors
from logctl.wire.errors import WireError

if TYPE_CHECKING:
    from logctl.engine.broker.partitions.log_dirs import LogDir
    from logctl.engine.broker.partitions.replica import Replica
    from logctl.engine.broker.partitions.replica_manager import ReplicaManager
    from logctl.engine.log.log import Log

_MEASURED_AT_ONCE: Final = 64
_LOOKED_AT_AT_ONCE: Final = 2000
_OFFSETS_TOPIC: Final = "__consumer_offsets"
_RECENT_COMMITS_MS: Final = 21 * 60_000
_TRIGGERED_PAUSE_MS: Final = 200
_TRIGGERED_RANK: Final = 2.0
"""Above every dirty ratio."""
_FIRST_RETRY_MS: Final = 60_000
_LAST_RETRY_MS: Final = 3_600_000
_NEVER_MS: Final = 1 << 62
_NOT_HERE: Final = (errors.UNKNOWN_TOPIC_OR_PARTITION, errors.KAFKA_STORAGE_ERROR)

Outcome = CleanedGroup | DiskFault | WireError | None
"""Why a round came back: a group whose segments are to be replaced, a failure, or its end."""


class CleanerSettings(NamedTuple):
    """What log.cleaner.* says. `bytes_per_second`: read and written together."""

    enabled: bool = True
    backoff_ms: int = 15_000
    dedupe_buffer_bytes: int = 128 << 20
    load_factor: float = 0.9
    bytes_per_second: float = float("inf")


class CleaningFailure(NamedTuple):
    """Why a log could not be cleaned, and when it is tried again. `was_full`: its directory refused records."""

    reason: str
    retry_ms: int
    pause_ms: int
    was_full: bool = False


class LastCleaning(NamedTuple):
    """How a log's last round ended."""

    ended_ms: int
    took_ms: int
    before_bytes: int
    after_bytes: int


@dataclass(slots=True)
class CleanerTotals:
    """Since the start of the node. Time and sizes are those of the finished rounds."""

    rounds: int = 0
    failures: int = 0
    took_ms: int = 0
    before_bytes: int = 0
    after_bytes: int = 0

    def add(self, cleaning: LastCleaning) -> None:
        self.rounds += 1
        self.took_ms += max(cleaning.took_ms, 0)
        self.before_bytes += cleaning.before_bytes
        self.after_bytes += cleaning.after_bytes


@dataclass(eq=False, slots=True)
class CleaningTask:
    """One round of one log. `cut_count`: how often the log had been cut when the round began."""

    replica: Replica
    log: Log
    directory: LogDir
    cleaning: Round
    bound: int
    begun_ms: int
    cut_count: int
    is_cancelled: bool = False

    @property
    def place(self) -> LogPosition:
        return LogPosition(self.replica.topic, self.replica.partition)

    def advance(self, rest: Callable[[int], None]) -> Outcome:
        """Work until the log's owner is needed. `rest` is told after each piece how much was read and written."""
        try:
            while isinstance(step := advanced(self.cleaning), int):
                if self.is_cancelled:
                    return None
                rest(step)
        except (DiskFault, WireError) as problem:
            return problem
        return step


@dataclass(slots=True)
class _Survey:
    """The logs that are still to be measured, and the best of the others."""

    left: deque[Replica]
    best: Replica | None = None
    best_rank: float = 0.0


class LogCleaner:
    """The compaction of all logs of a node."""

    def __init__(
        self,
        replicas: ReplicaManager,
        log_event: Callable[[str, str], None],
        ensure_checked: Callable[[Replica], bool],
        replicated_offset: Callable[[Replica], int],
    ) -> None:
        self.settings = CleanerSettings()
        self.run: Callable[[CleaningTask], None] = self._run_here
        """Lets a round go on, and tells `returned` about it."""
        self.new_round: Callable[[CleaningPlan], Round] = _round_here
        self.failures: dict[Replica, CleaningFailure] = {}
        self.last: dict[Replica, LastCleaning] = {}
        self.totals = CleanerTotals()
        self.task: CleaningTask | None = None
        """The round under way."""
        self.offsets_segment_bytes = 8 << 20
        """How large a segment of `__consumer_offsets` becomes."""
        self.recent_offsets_bytes = 48 << 20
        """How much of a partition of `__consumer_offsets` stays uncompacted while its commits are recent."""
        self._replicas = replicas
        self._wall = replicas.wall
        self._log_event = log_event
        self._ensure_checked = ensure_checked
        self._replicated_offset = replicated_offset
        self._triggered: dict[Replica, int] = {}
        """The offset up to which cleaning of a log was requested."""
        self._survey: _Survey | None = None
        self._due_ms = 0
        self._all_due_ms = 0
        """When the next survey covers all logs, and not only the triggered ones."""
        self._now_ms = 0

    # ---- asking ----

    def measure(self, replica: Replica, now_ms: int) -> Dirtiness | None:
        """How dirty a log is; None where it is not cleaned at all. Raises DiskFault, WireError."""
        directory = self._replicas.log_dir_of(replica)
        if not self._replicas.config_of(replica.topic).compacts or directory.failed or replica.refusal in _NOT_HERE:
            return None
        log = replica.log
        if log.failed is not None:
            return None
        place = LogPosition(replica.topic, replica.partition)
        wall_ms = self._wall.at(now_ms)
        recent = self._start_of_recent_commits(replica, wall_ms) if replica.topic == _OFFSETS_TOPIC else None
        cleaned_to, stable_offset = directory.compacted_to(place), replica.last_stable_offset
        if replica.high_watermark < log.producers.snapshot_offset:  # a marker in between may still be truncated
            stable_offset = min(stable_offset, cleaned_to if cleaned_to <= log.end_offset else 0)
        return measure(log, cleaned_to, stable_offset, wall_ms, recent)

    def _start_of_recent_commits(self, replica: Replica, wall_ms: int) -> int | None:
        """Return the first offset of the recent segments that Apache Kafka would not have closed yet."""
        config, (*sealed, active) = replica.log.config, replica.log.segments
        if replica in self._triggered or replica.space.is_full or config.max_compaction_lag_ms < FOREVER_MS:
            return None
        since_ms = wall_ms - _RECENT_COMMITS_MS
        start, left_bytes = active.base, min(self.recent_offsets_bytes, config.segment_bytes) - active.size
        for segment in reversed(sealed):
            if not (self.offsets_segment_bytes <= segment.size <= left_bytes and is_young(segment, since_ms)):
                break
            start, left_bytes = segment.base, left_bytes - segment.size
        return start

    def is_triggered(self, replica: Replica) -> bool:
        return replica in self._triggered

    def trigger(self, replica: Replica, now_ms: int) -> None:
        """Clean the log soon, up to where it ends now. Raises DiskFault, WireError."""
        log = replica.log
        log.appender.roll(self._wall.at(now_ms))
        self.failures.pop(replica, None)
        self._triggered[replica] = log.end_offset
        self._due_ms = now_ms
        if self._survey is not None:
            self._survey.left.append(replica)

    # ---- working ----

    def next_deadline_ms(self) -> int | None:
        if self.task is None and self.settings.enabled and self._replicas.is_started:
            return self._due_ms if self._survey is None else 0
        return None

    def tick(self, now_ms: int) -> None:
        """Measure some logs, or begin a round."""
        if not self._replicas.is_started:
            return
        if not self._now_ms:
            self._due_ms = self._all_due_ms = now_ms + self.settings.backoff_ms
        self._now_ms = now_ms
        if self.task is not None and not self._is_current(self.task):
            self.task.is_cancelled = True
        if self.task is not None or not self.settings.enabled or now_ms < self._due_ms:
            return
        if self._survey is None:
            self._survey = _Survey(self._to_survey(now_ms))
        survey = self._survey
        measured = 0
        for _ in range(min(_LOOKED_AT_AT_ONCE, len(survey.left))):
            measured += self._look_at(survey.left.popleft(), survey, now_ms)
            if measured >= _MEASURED_AT_ONCE:
                return
        if not survey.left:
            self._survey = None
            self._due_ms = min(self._all_due_ms, now_ms + _TRIGGERED_PAUSE_MS if self._triggered else _NEVER_MS)
            if survey.best is not None:
                self._begin(survey.best, now_ms)

    def _to_survey(self, now_ms: int) -> deque[Replica]:
        for known in (self._triggered, self.failures, self.last):
            for replica in [replica for replica in known if replica.removed]:
                del known[replica]
        for replica in [replica for replica in self.failures if self._is_failure_obsolete(replica)]:
            del self.failures[replica]
        if now_ms < self._all_due_ms:
            return deque(self._triggered)
        self._all_due_ms = now_ms + self.settings.backoff_ms
        return deque(dict.fromkeys([*self._replicas.of_compacted_topics(), *self._triggered]))

    def _is_failure_obsolete(self, replica: Replica) -> bool:
        """Return whether the log's full directory has space again, or the log has been emptied."""
        if self.failures[replica].was_full and not self._replicas.log_dir_of(replica).is_full:
            return True
        return replica.awake and replica.log.start_offset == replica.log.end_offset

    def _look_at(self, replica: Replica, survey: _Survey, now_ms: int) -> bool:
        """Measure a log if it may be cleaned now; whether that took any time."""
        found = self._prepare(replica, now_ms)
        if found is None:
            return False
        rank = 0.0
        # In a full directory no record arrives that would raise the dirty ratio.
        min_ratio = 0 if replica.space.is_full else replica.log.config.min_cleanable_dirty_ratio
        if replica in self._triggered:
            if found.bound > found.first_dirty_offset or found.bound >= self._triggered[replica]:
                rank = _TRIGGERED_RANK
            elif found.held_by == MIN_LAG:
                del self._triggered[replica]
        elif found.is_due(min_ratio):
            rank = found.ratio
        elif not found.dirty_bytes:
            self.failures.pop(replica, None)
        if rank > survey.best_rank and self._is_checked(replica):
            survey.best, survey.best_rank = replica, rank
        return True

    def _is_checked(self, replica: Replica) -> bool:
        try:
            return self._ensure_checked(replica)
        except DiskFault:
            return False

    def _prepare(self, replica: Replica, now_ms: int) -> Dirtiness | None:
        """Roll the log if that is due, and measure it; None if it may not be cleaned now."""
        if self._is_moving(replica):
            return None
        found = None
        with suppress(DiskFault, WireError):  # a failing directory is reported and handled by the replica manager
            if self._is_cleanable(replica, now_ms):
                if self._triggered.get(replica, 0) > replica.log.end_offset:
                    del self._triggered[replica]
                if self._needs_segment(replica, self._wall.at(now_ms)):
                    replica.log.appender.roll(self._wall.at(now_ms))
                found = self.measure(replica, now_ms)
        if found is None:
            self._triggered.pop(replica, None)
        return found

    def _is_moving(self, replica: Replica) -> bool:
        return self._replicas.moves.of(replica) is not None

    def _is_cleanable(self, replica: Replica, now_ms: int) -> bool:
        failure = self.failures.get(replica)
        return (
            replica.refusal not in _NOT_HERE
            and self._replicas.config_of(replica.topic).compacts
            and (failure is None or now_ms >= failure.retry_ms)
            and (replica.awake or self._has_sealed_segments(replica))
        )

    def _needs_segment(self, replica: Replica, wall_ms: int) -> bool:
        """Whether the segment being written must be closed for its records to be cleaned in time."""
        active, lag_ms = replica.log.segments[-1], replica.log.config.max_compaction_lag_ms
        if active.base < self._triggered.get(replica, 0):
            return True  # the log has moved since the trigger, and the copy has other segments
        if replica.topic == _OFFSETS_TOPIC and active.size >= self.offsets_segment_bytes:
            return True
        return lag_ms < FOREVER_MS and active.size > 0 and 0 <= active.earliest_timestamp() < wall_ms - lag_ms

    def _has_sealed_segments(self, replica: Replica) -> bool:
        """Whether a log that is not open need be opened."""
        directory = self._replicas.log_dir_of(replica)
        place = LogPosition(replica.topic, replica.partition)
        if directory.failed or directory.recovery_point(place) <= directory.compacted_to(place):
            return False
        return self._replicas.retention.summary(replica).segment_count > 1

    def _begin(self, replica: Replica, now_ms: int) -> None:
        found = self._prepare(replica, now_ms)  # again: a survey may take several ticks
        if found is None or not self._is_checked(replica):
            return
        log, directory = replica.log, self._replicas.log_dir_of(replica)
        plan = plan_round(
            directory.disk,
            log,
            found,
            self._wall.at(now_ms),
            dedupe_buffer_bytes=self.settings.dedupe_buffer_bytes,
            load_factor=self.settings.load_factor,
        )
        if plan is None:
            self._triggered.pop(replica, None)
            return
        plan = plan._replace(replicated_offset=self._replicated_offset(replica))
        log.retention.is_being_cleaned = True
        self.task = CleaningTask(replica, log, directory, self.new_round(plan), plan.end_offset, now_ms, log.cut_count)
        self.run(self.task)

    def _run_here(self, task: CleaningTask) -> None:
        self.returned(task, task.advance(lambda size: None), self._now_ms)

    def returned(self, task: CleaningTask, outcome: Outcome, now_ms: int) -> None:
        """A round needs the log's owner."""
        if task is not self.task:
            return
        if not self._is_current(task):
            self._abandon(task)
        elif isinstance(outcome, CleanedGroup):
            self._replace(task, outcome, now_ms)
        elif outcome is None:
            self._finish(task, now_ms)
        else:
            self._fail(task, outcome, now_ms)

    def _is_current(self, task: CleaningTask) -> bool:
        """Whether the log is still the one that the round began with, and stays in its directory."""
        replica = task.replica
        return (
            not task.is_cancelled
            and not self._is_moving(replica)
            and replica.awake
            and replica.log is task.log
            and replica.refusal not in _NOT_HERE
            and task.log.cut_count == task.cut_count
        )

    def _replace(self, task: CleaningTask, group: CleanedGroup, now_ms: int) -> None:
        try:
            replaced = task.log.retention.replace_segments(group.replaced, group.cleaned, self._wall.at(now_ms))
            task.directory.space.measure()
            if task.directory.is_full:  # the next group needs the space of the replaced segments
                task.log.retention.end_delays()
                task.log.retention.purge_deleted(self._wall.at(now_ms))
        except DiskFault as fault:
            self._fail(task, fault, now_ms)
            if task.log.failed is not None:
                self._replicas.faults.fail(task.directory, fault)
            return
        if replaced:
            self._replicas.retention.purge_later(task.log)
            self.run(task)
        else:
            self._abandon(task)

    def _finish(self, task: CleaningTask, now_ms: int) -> None:
        self._end(task)
        replica, stats, end_offset = task.replica, task.cleaning.stats, task.cleaning.end_offset
        task.directory.note_compacted(task.place, end_offset)
        took_ms = now_ms - task.begun_ms
        self.last[replica] = LastCleaning(self._wall.at(now_ms), took_ms, stats.before_bytes, stats.after_bytes)
        self.totals.add(self.last[replica])
        self.failures.pop(replica, None)
        if end_offset < task.bound:
            self._triggered.setdefault(replica, task.bound)
        elif end_offset >= self._triggered.get(replica, _NEVER_MS):
            del self._triggered[replica]
        self._due_ms = self._all_due_ms = now_ms
        sizes = f"from {stats.before_bytes} to {stats.after_bytes} bytes"
        self._log_event(
            "compaction", f"Partition {task.log.name} is compacted up to offset {end_offset}: {sizes} in {took_ms} ms"
        )

    def _fail(self, task: CleaningTask, problem: DiskFault | WireError, now_ms: int) -> None:
        self._abandon(task)
        self.totals.failures += 1
        before = self.failures.get(task.replica)
        pause_ms = min(before.pause_ms * 2, _LAST_RETRY_MS) if before else _FIRST_RETRY_MS
        again = f"retrying in {pause_ms // 1000} s"
        if not isinstance(problem, DiskFault):
            pause_ms, again = _NEVER_MS, f"run `logctl compact trigger {task.replica.topic}` to retry"
        self._triggered.pop(task.replica, None)
        task.directory.space.measure()  # without the files of the abandoned round
        was_full = isinstance(problem, DiskFault) and task.directory.is_full
        self.failures[task.replica] = CleaningFailure(problem.message, now_ms + pause_ms, pause_ms, was_full)
        self._due_ms = self._all_due_ms = now_ms
        self._log_event("compaction", f"{task.log.name} cannot be compacted: {problem.message}; {again}")
        if isinstance(problem, DamagedSegment):
            self._replicas.damages.found(DamagedReplica(task.replica, problem.suspicion))

    def _abandon(self, task: CleaningTask) -> None:
        """The round is not finished: another one will begin with what there is then."""
        self._end(task)
        try:
            task.cleaning.abandon()
        except DiskFault as fault:
            self._log_event("disk", f"{fault.message}. {fault.hint}")

    def _end(self, task: CleaningTask) -> None:
        self.task = None
        task.log.retention.is_being_cleaned = False

    def close(self) -> None:
        """The node stops, and no round is running any more."""
        if self.task is not None:
            self._abandon(self.task)


def _round_here(plan: CleaningPlan) -> Round:
    """A round that runs in this process."""
    from logctl.engine.log.compaction.cleaner import Cleaning

    return Cleaning(plan)
