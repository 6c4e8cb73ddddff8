"""The conditions of a planned failover: the source is quiet, and the target has all of its committed records."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from typing import Final, NamedTuple

from logctl.admin.changes.events import Progressed
from logctl.admin.contexts.session import Session
from logctl.admin.listings.wording import counted
from logctl.admin.partitions.partitions import place_text
from logctl.client.admin.group_states import named_groups
from logctl.client.deadline import Deadline, now_ms
from logctl.client.positions import TopicPartition
from logctl.common.advice import Command
from logctl.common.errors import Cancelled, LogctlError, OperationFailed
from logctl.services.mirror.admin.backlog import first_with_records
from logctl.services.mirror.admin.finding import FoundMirror
from logctl.services.mirror.admin.groups import groups_in_transactions
from logctl.services.mirror.admin.held_back import not_followed
from logctl.services.mirror.admin.partition_progress import (
    LogBounds,
    Positions,
    known_partitions,
    read_bounds,
    read_source_logs,
    running_statuses,
    source_fault,
    stop_advice,
    with_purges,
)
from logctl.services.mirror.model.control import ControlReader, MirrorControl, running_instances
from logctl.services.mirror.model.instance_status import copies_as_0_4, has_denied_extras
from logctl.services.mirror.model.offset_map import OffsetTranslator
from logctl.services.mirror.model.progress import PartitionStop, StopCause
from logctl.services.mirror.model.source_history import SourceHistory

_POLL_S: Final = 0.25
_WITHOUT_SCHEMAS: Final = "to fail over without copying the schemas, first run the mirror without --schemas"


def follow_hint(mirror: str) -> str:
    return (
        "wait for the mirror's next check of the source cluster (at the start of `logctl mirror run`, then every "
        f"--topic-interval), and repeat the failover; {Command(t'mirror status {mirror}')} shows the mirror's problems"
    )


def _without_source_hint(mirror: str) -> str:
    return f"to fail over without the uncopied records, run {Command(t'mirror failover {mirror} --source-lost')}"


class FailoverRefused(OperationFailed):
    """A failover now would lose or repeat records."""


class CatchUpState(NamedTuple):
    """`pending`: why the failover has to wait, with a `hint`; empty if it need not. `lag`: in offsets.
    `deleted_topics`: the mirrored topics that the source no longer has."""

    pending: str
    hint: str
    lag: int
    current_partitions: int
    partitions: int
    deleted_topics: list[str]


class CatchUp:
    """Each `check` compares the source's ends with those of the first check."""

    def __init__(self, source: Session, target: Session, mirror: FoundMirror) -> None:
        self._sessions = source, target
        self._source = source.cluster
        self._target = target.cluster
        self._mirror = mirror
        self._control = ControlReader(self._target, mirror.name)
        self._translator = OffsetTranslator(self._target, mirror.name)
        self._history = SourceHistory(self._source)
        self._first_bounds: Mapping[TopicPartition, LogBounds] | None = None

    def wait(self, quiet_s: float, deadline: Deadline) -> Iterator[Progressed]:
        """Until nothing is pending and `quiet_s` have passed. The timeout applies to the time without progress."""
        patience, least_lag, quiet = Deadline(deadline.timeout_s), None, None
        while True:
            deadline.renew()
            was_quiet = quiet is not None and quiet.expired
            state = self.check(deadline)
            quiet = quiet or Deadline(quiet_s)
            if was_quiet and not state.pending:
                return
            if least_lag is None or state.lag < least_lag:
                least_lag = state.lag
                patience.renew()
            if state.pending and patience.expired:
                waited = f"stopped waiting because the mirror's lag did not decrease {patience.limit}"
                raise self.refusal(f"{state.pending}; {waited}", state.hint)
            yield Progressed("partition", state.current_partitions, state.partitions)
            deadline.pause(_POLL_S if state.pending else min(_POLL_S, quiet.left_s))
            if deadline.cancelled:
                raise Cancelled("the failover was cancelled before it stopped the mirror")

    def check(self, deadline: Deadline, *, is_fenced: bool = False) -> CatchUpState:
        """Raises FailoverRefused where waiting does not help, and the errors of both clusters."""
        control = self._control.read(deadline)
        self._translator.refresh(deadline, settled=is_fenced)
        positions, mirror = self._translator.positions(), self._mirror._replace(control=control)
        known = known_partitions(mirror, positions)
        logs = read_source_logs(self._source, self._target, mirror.definition, known, deadline)
        for failure in logs.failures.values():
            raise failure
        firsts = {one: first for one, first in logs.first_positions.items() if not first.source_only.records}
        positions = {**firsts, **positions}  # the other first positions count only after `mirror resume`
        logs = with_purges(self._source, logs, positions, deadline)
        is_running = not is_fenced and bool(
            running_statuses(control) or running_instances(self._target, mirror.name, deadline)
        )
        self._refuse_stops(control, positions, logs.bounds, is_running)
        self._refuse_other_history({one: positions[one] for one in positions.keys() & logs.bounds.keys()}, deadline)
        self._refuse_growth(logs.bounds, deadline)
        spans = {
            partition: (start, bounds.stable)
            for partition, bounds in logs.bounds.items()
            if (start := bounds.copy_start(positions.get(partition))) < bounds.stable
        }
        pending, hint = self._check_copies(positions, logs.bounds, deadline), follow_hint(mirror.name)
        if not pending and (behind := first_with_records(self._source, spans, deadline)):
            pending = f"partition {place_text(behind)} has records that are not copied to the target cluster"
            hint = f"run {Command('mirror status')} to see the mirror's lag"
        has_records = not pending
        if has_records and not is_fenced and mirror.definition.copies_schemas:
            pending = self._check_schemas({topic for topic, _ in logs.bounds}, control, deadline)
        pending = pending or not_followed(self._source, self._target, mirror.definition, control, deadline)
        if pending and not is_running:
            reason = pending if is_fenced else f"{pending}, and no instance of the mirror runs"
            hint = "start the mirror with `logctl mirror run`"
            hint += "" if has_records else f"; {_without_source_hint(mirror.name)}"
            raise self.refusal(reason, hint)
        source = self._sessions[0].target
        if unstable := next((one for one, bounds in logs.bounds.items() if bounds.stable < bounds.end), None):
            pending = f"a transaction is open in partition {place_text(unstable)} on the source cluster"
            hint = f"end the open transaction; {Command('txn producers --open', on=source)} shows its producer"
        elif not pending and (groups := groups_in_transactions(self._source, mirror.definition, logs.bounds, deadline)):
            pending = f"an open transaction on the source cluster has pending offsets of {named_groups(groups)}"
            hint = f"end the open transaction; {Command('txn list', on=source)} shows it"
        lag = sum(end - start for start, end in spans.values())
        return CatchUpState(pending, hint, lag, len(logs.bounds) - len(spans), len(logs.bounds), sorted(logs.deleted))

    def refusal(self, reason: str, hint: str) -> FailoverRefused:
        return FailoverRefused(f"cannot fail over mirror {self._mirror.name}: {reason}", hint)

    def _refuse_stops(
        self, control: MirrorControl, positions: Positions, logs: Mapping[TopicPartition, LogBounds], is_running: bool
    ) -> None:
        """A running instance may have passed the positions that were read, so only its own reports count."""
        stops: list[tuple[TopicPartition, PartitionStop]] = []
        for partition, bounds in sorted(logs.items()):
            stop = control.stop_of(partition)
            if stop is None or stop.cause is StopCause.SOURCE_DELETED:
                stop = source_fault(partition, positions.get(partition), bounds)
                stop = None if stop and is_running and stop.cause is StopCause.RECORDS_EXPIRED else stop
            stops += [(partition, stop)] if stop else []
        if stops:
            partition, stop = stops[0]
            reason = f"copying has stopped in {counted(len(stops), 'partition')}: {stop.problem}"
            raise self.refusal(reason, f"{stop_advice(control, partition, stop)}; {_without_source_hint(control.name)}")

    def _refuse_other_history(self, positions: Positions, deadline: Deadline) -> None:
        if replaced := self._history.replaced(positions, deadline):
            raise self.refusal(
                f"partition {place_text(min(replaced))} on the source no longer holds the records that the "
                "mirror read there, for example after a restore from a backup",
                "start `logctl mirror run`, so that the mirror detects the changed source partition and stops "
                f"copying it; {Command('mirror status')} then shows how to resume",
            )

    def _refuse_growth(self, logs: Mapping[TopicPartition, LogBounds], deadline: Deadline) -> None:
        """The marker that ends an open transaction is no growth."""
        if self._first_bounds is None:
            self._first_bounds = logs
        before = {partition: bounds.end for partition, bounds in self._first_bounds.items()}
        spans = {
            partition: (start, bounds.stable)
            for partition, bounds in logs.items()
            if (start := max(bounds.first, before.get(partition, 0))) < bounds.stable
        }
        if grown := first_with_records(self._source, spans, deadline):
            raise self.refusal(
                f"partition {place_text(grown)} still receives records on the source cluster",
                "stop the producers on the source cluster before the failover",
            )

    def _check_schemas(self, topics: set[str], control: MirrorControl, deadline: Deadline) -> str:
        """Records are copied sooner than their schemas. Raises FailoverRefused for schemas that cannot be copied."""
        from logctl.services.mirror.admin.schemas import SchemaCopier

        try:
            patience = deadline.at_most(deadline.left_s / 2)
            plan = SchemaCopier(*self._sessions).plan(self._mirror.definition, topics, patience)
        except Cancelled:
            raise
        except LogctlError as error:
            hint = f"the contexts of --from and --to need a reachable schema.registry.url; {_WITHOUT_SCHEMAS}"
            raise self.refusal(f"cannot check whether every schema is copied: {error.message}", hint) from error
        for problem in plan.problems:
            raise self.refusal(problem.problem, f"{problem.advice}; {_WITHOUT_SCHEMAS}")
        instances = control.instances.values()
        lacks_extras = copies_as_0_4(instances, now_ms()) or has_denied_extras(instances, now_ms())
        return (plan.as_0_4() if lacks_extras else plan).pending

    def _check_copies(self, positions: Positions, logs: Mapping[TopicPartition, LogBounds], deadline: Deadline) -> str:
        """Why the target's topics are not complete yet. Raises FailoverRefused if copied records are lost."""
        target_topic = self._mirror.definition.target_topic
        copies, failures = read_bounds(self._target, {target_topic(topic) for topic, _ in logs}, deadline)
        for failure in failures.values():
            raise failure
        pending = ""
        for topic, number in sorted(logs):
            copy, position = copies.get((target_topic(topic), number)), positions.get((topic, number))
            label = place_text((target_topic(topic), number))
            if position is not None and position.target_offset:
                if copy is None or copy.topic_id != position.target_topic_id or copy.end < position.target_offset:
                    hint = f"start `logctl mirror run`; {Command('mirror status')} then shows how to resume copying"
                    raise self.refusal(f"the target cluster has lost records copied to partition {label}", hint)
            elif copy is None:
                pending = pending or f"partition {label} does not exist on the target cluster"
            if not pending and logs[topic, number].deleted_uncopied(position):
                pending = f"the mirror has not reached the source's first offset in partition {label}"
        return pending
