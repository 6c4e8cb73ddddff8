"""A reassignment for a goal, or from a file or the journal, with its report."""

from __future__ import annotations

from collections.abc import Collection, Iterator
from typing import NamedTuple

from logctl.admin.changes.consequence import Consequence, warning
from logctl.admin.changes.operation import Operation, Plan, Step, merge_plans
from logctl.admin.changes.snapshot import Snapshot, SnapshotRequest, merged, observe
from logctl.admin.changes.state_check import skipped_topics
from logctl.admin.contexts.session import Session
from logctl.admin.moves.broker_loads import SMALL_MOVE_NOTE, hidden_notes, is_small_move
from logctl.admin.moves.drain import as_drain, refuse_hidden_replicas
from logctl.admin.moves.facts import RATES_PERIOD_MS, WRITE_RATES, facts_of, past_rates, with_past_rates
from logctl.admin.moves.goals import MoveGoal, missed_warnings, unevenness_warnings
from logctl.admin.moves.held import chosen_partitions, offline_sentence, refuse_unknown
from logctl.admin.moves.journalled import find_reassignment
from logctl.admin.moves.leftovers import foreign_throttle_warnings
from logctl.admin.moves.limits import MoveLimits
from logctl.admin.moves.log_dir_moves import moves_in_file
from logctl.admin.moves.plan_listing import ListedReassignmentPlan, summary_lines
from logctl.admin.moves.reassignments import TargetReplicas, deleted_partitions, targets_in
from logctl.admin.moves.report import assessed_risks, report_of
from logctl.admin.moves.schedule import MoveSchedule, resources_for, schedule, with_wave_arguments
from logctl.admin.partitions.partitions import place_text
from logctl.client.positions import by_topic
from logctl.common.advice import Command
from logctl.common.errors import OperationFailed, UsageError


class Reassign(NamedTuple):
    """Reach the `goal`; without one, give partitions the replicas that are `listed`."""

    goal: MoveGoal | None
    limits: MoveLimits = MoveLimits()
    listed: tuple[TargetReplicas, ...] = ()
    title: str = ""

    def check(self) -> None:
        self.limits.check()
        if self.goal is not None:
            self.goal.check()

    def wants(self) -> SnapshotRequest:
        rates = (WRITE_RATES, past_rates(self.goal.rates_ms)) if self.goal and self.goal.has_rates else ()
        return SnapshotRequest(None, resources=(*resources_for(self.limits), *rates), hidden=True)

    def scheduled(self, snapshot: Snapshot) -> tuple[MoveSchedule, ListedReassignmentPlan]:
        snapshot.raise_any_failure()
        if self.goal is None:
            chosen_partitions(snapshot, by_topic(target.place for target in self.listed))
            found = schedule(self.listed, snapshot, self.limits)
            return found, report_of(self.title, found, None, MoveGoal())
        targets, planned = self.goal.targets(snapshot)
        found = schedule(targets, snapshot, self.limits)
        return found, report_of(self.goal.title, found, planned, self.goal)

    def previewed(self, session: Session) -> tuple[MoveSchedule, ListedReassignmentPlan]:
        """Read the cluster, and return the schedule with its report. The report has the brokers' past traffic, unless
        the move is small and its goal does not concern whole brokers."""
        goal = self.goal
        if goal and (goal.has_rates or (not goal.topics and (goal.by or goal.leaders or goal.drain or goal.replace))):
            rates = SnapshotRequest(resources=(past_rates(goal.rates_ms),))
            return self.scheduled(observe(session, merged([self.wants(), rates])))
        found, report = self.scheduled(snapshot := observe(session, self.wants()))
        if not is_small_move(report["brokers"]):
            return self.scheduled(with_past_rates(session, snapshot))
        if found.moves:
            report["notes"].append(SMALL_MOVE_NOTE)
        return found, report

    def plan(self, snapshot: Snapshot) -> Plan:
        refuse_hidden_replicas(self.goal.emptied if self.goal else (), snapshot)  # also if nothing else has to move
        found, report = self.scheduled(snapshot)
        moves = found.plan(report["name"])
        parts = moves, moves_in_file(self.listed, found.facts)
        plan = merge_plans(report["name"], parts)
        if self.goal is not None:
            plan = plan._replace(consequences=(*_goal_warnings(self.goal, snapshot), *plan.consequences))
            plan = as_drain(plan, self.goal.emptied)
        shown = {entry.sentence for entry in plan.consequences}
        if not plan.steps:
            risks = (text for text in (*report["risks"], *found.facts.rate_notes[1:]) if text not in shown)
            plan = plan.with_consequences(warning("balance-limits", text) for text in risks)
            return plan._replace(notes=(f"no replica has to move in order to {plan.title}",))
        shown |= {*assessed_risks(found), *hidden_notes(snapshot)}
        report["risks"] = [risk for risk in report["risks"] if risk not in shown]
        factors = self.goal.factors_of(snapshot) if self.goal else {}
        steps = tuple(_with_factor_topics(step, factors) for step in plan.steps)
        if self.goal and self.goal.has_rates:
            steps = with_wave_arguments(steps, rates_ms=self.goal.rates_ms or RATES_PERIOD_MS)
        notes = [note for note in report["notes"] if note not in found.facts.rate_notes]
        return plan._replace(steps=steps, summary=(*notes, *summary_lines(report)) if found.waves else ())


def _goal_warnings(goal: MoveGoal, snapshot: Snapshot) -> Iterator[Consequence]:
    """Yield the warnings about the goal's options, and about what the goal leaves out."""
    if lost := goal.offline(snapshot):
        yield warning("partitions-offline", offline_sentence(lost), partitions=[place_text(one.place) for one in lost])
    yield from (
        warning("options-doubtful", text) for text in (*goal.unused_warnings(), *goal.pattern_warnings(snapshot))
    )
    yield from (warning("balance-limits", text) for text in goal.capacities(snapshot).warnings)
    if goal.by and not goal.topics:
        yield from (warning("balance-partial", text) for text in hidden_notes(snapshot))


def _with_factor_topics(step: Step, stated: Collection[str]) -> Step:
    """Return the step with those of its topics whose replication factor was asked for."""
    moved = by_topic(targets_in(step.arguments)) if step.action == "replicas.move" else {}
    topics = [topic for topic in moved if topic in stated]
    return step._replace(arguments={**step.arguments, "factor_topics": topics}) if topics else step


class FillNode(NamedTuple):
    """Move replicas to the broker until it holds its share of all replicas, with its part of each topic."""

    node_id: int
    pace: MoveLimits = MoveLimits()
    lifts_cordon: bool = False

    def check(self) -> None:
        """Raises UsageError."""
        self.pace.check()

    def wants(self) -> SnapshotRequest:
        return SnapshotRequest(None, resources=resources_for(self.pace), hidden=True)

    def plan(self, snapshot: Snapshot) -> Plan:
        refuse_unknown(self.node_id, snapshot)
        if not self.lifts_cordon and self.node_id in facts_of(snapshot).closed_brokers:
            raise OperationFailed(
                f"broker {self.node_id} accepts no new replicas: its log directories are cordoned or offline",
                f"run {Command(t'node undrain {self.node_id}')} to lift the cordon and move replicas to the broker",
            )
        goal = MoveGoal("replicas", fill=self.node_id)
        (wanted, planned), capacities = goal.targets(snapshot), goal.capacities(snapshot)
        share, measure = ("its share", "disk capacity") if capacities.by_broker else ("an even share", "count")
        title = f"give broker {self.node_id} {share} of the cluster's replicas, by {measure}"
        missed = missed_warnings(planned)
        limits = [warning("balance-limits", text) for text in (*missed, *capacities.warnings)]
        if not wanted:
            state = "can take no more" if missed else f"already has {share}"
            hidden = (warning("balance-partial", text) for text in hidden_notes(snapshot))
            return Plan(
                title,
                notes=(f"broker {self.node_id} {state} of the cluster's replicas",),
                consequences=(*limits, *hidden, *foreign_throttle_warnings(snapshot)),
            )
        plan = schedule(wanted, snapshot, self.pace).plan(title)
        limits += [warning("balance-limits", text) for text in unevenness_warnings(planned.made_uneven)]
        return plan.with_consequences(limits)._replace(summary=capacities.notes)


class RollBack(NamedTuple):
    """Give partitions the replicas that they had before the reassignment in a file, or with that id in the journal."""

    source: str
    limits: MoveLimits

    def check(self) -> None:
        self.limits.check()

    def resolve(self, session: Session) -> Operation:
        from logctl.admin.changes.operation import SimpleOperation
        from logctl.admin.journal.review import with_claimed_author

        name, targets, record = find_reassignment(self.source, session.cluster, session.deadline, for_rollback=True)
        if record is not None:
            record.refuse_unsettled("rolled back")
        if not all(target.origin for target in targets):
            raise UsageError(
                f"{name} does not record the original replicas, which are needed to roll back the reassignment",
                f"to roll back a reassignment, give its id from {Command('reassign list')}",
            )
        deleted = deleted_partitions(session.cluster, [target.place for target in targets], session.deadline)
        for sentence in skipped_topics(topic for topic, _ in sorted(deleted)):
            session.front_end.warn(sentence)
        targets = tuple(target for target in targets if target.place not in deleted)
        back = tuple(TargetReplicas(target.place, target.origin, target.replicas) for target in targets)
        moves = Reassign(None, self.limits, back, f"roll back {name}")

        def plan(snapshot: Snapshot) -> Plan:
            planned = moves.plan(snapshot)
            topics = by_topic(target.place for target in back)  # a rollback asks for the earlier replication factors
            planned = planned._replace(steps=tuple(_with_factor_topics(step, topics) for step in planned.steps))
            return with_claimed_author(planned, record) if record is not None and record.is_foreign else planned

        return SimpleOperation(moves.wants(), plan)
