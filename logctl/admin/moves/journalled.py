"""Reassignments in the journal."""

from __future__ import annotations

import os
from collections.abc import Iterable
from functools import partial
from itertools import dropwhile
from typing import NamedTuple

from logctl.admin.changes.consequence import Consequence, warning
from logctl.admin.changes.operation import Plan
from logctl.admin.changes.preview_tables import PreviewTable
from logctl.admin.journal.cluster_plans import cluster_plans
from logctl.admin.journal.history import DONE, INTERRUPTED, RUNNING, UNDONE, UNKNOWN, History, JournalledPlan
from logctl.admin.moves.grid import GRID_CELLS, GridMove, replica_grid
from logctl.admin.moves.held import first_names
from logctl.admin.moves.reassignment_files import read_reassignment
from logctl.admin.moves.reassignments import TargetReplicas, held, targets_in
from logctl.admin.partitions.partitions import place_text
from logctl.client.admin.partitions import under_way
from logctl.client.deadline import Deadline
from logctl.client.positions import TopicPartition
from logctl.client.routing import Cluster
from logctl.common.advice import Command
from logctl.common.errors import UsageError
from logctl.common.files.text import STDIN, source_name


class NamedReassignment(NamedTuple):
    """`record` is None for a file."""

    name: str
    targets: tuple[TargetReplicas, ...]
    record: JournalledPlan | None


def reassignments_of(cluster: Cluster, deadline: Deadline, *, whole: bool = False) -> list[JournalledPlan]:
    """Return the plans that move replicas of this cluster or cancel that, the plan that was last worked on at the end.
    `whole`: with the finished plans of a team."""
    cluster.refresh(deadline)
    records = (record for record in cluster_plans(cluster, whole=whole) if record.moves_replicas)
    return sorted(records, key=lambda record: record.changed_at)


def unfinished_reassignments(cluster: Cluster, deadline: Deadline) -> list[JournalledPlan]:
    """Return those of this machine's last reassignment and of the team's reassignments that have not ended."""
    records = reassignments_of(cluster, deadline)
    last = [record for record in records if not record.is_foreign][-1:]
    unfinished = (record for record in records if record.state in (RUNNING, INTERRUPTED, UNKNOWN))
    return [record for record in unfinished if record.is_foreign or record in last]


def listed_state(record: JournalledPlan, later: Iterable[JournalledPlan]) -> str:
    """Return the state of a reassignment. An interrupted reassignment is 'cancelled' once a `later` plan has cancelled
    one of its moves, and 'undone' once moves have also returned its other begun partitions to their brokers."""
    if record.state not in (INTERRUPTED, UNKNOWN):
        return record.state
    steps = (step for number, step in enumerate(record.plan().steps) if number in record.steps)
    begun = {target.place: {*target.origin} for target in targets_of_plan(Plan("", steps=tuple(steps)))}
    cancelled, returned = set[TopicPartition](), set[TopicPartition]()
    for plan in (other.plan() for other in later if other.state == DONE):
        cancelled |= begun.keys() & _cancelled_by(plan)
        returned |= {target.place for target in targets_of_plan(plan) if begun.get(target.place) == {*target.replicas}}
    if returned and begun.keys() <= returned | cancelled:
        return UNDONE
    return "cancelled" if cancelled else record.state


def _cancelled_by(plan: Plan) -> set[TopicPartition]:
    steps = (step for step in plan.steps if step.action == "move.cancel")
    return {(topic, number) for step in steps for topic, number in step.arguments["partitions"]}


def restart_warnings(
    record: JournalledPlan, due: Plan, cluster: Cluster, deadline: Deadline
) -> tuple[Consequence, ...]:
    """Return a warning if the `due` steps of a reassignment start moves again that a later plan has cancelled."""
    if not (places := {target.place for target in targets_of_plan(due)}):
        return ()
    later = [*dropwhile(lambda other: other.plan_id != record.plan_id, cluster_plans(cluster, whole=True))][1:]
    cancelled = {place for other in later if other.done for place in places & _cancelled_by(other.plan())}
    if not (cancelled and (resting := cancelled.difference(under_way(cluster, cancelled, deadline)))):
        return ()
    names = [*map(place_text, sorted(resting))]
    message = (
        f"the reassignment of {first_names(names)} was cancelled, and continuing plan {record.plan_id} starts it again"
    )
    advice = f"to remove only a remaining throttle, run {Command('reassign throttle clear')}"
    return (warning("cancelled-move-resumed", message, advice, partitions=names),)


def targets_of(record: JournalledPlan) -> tuple[TargetReplicas, ...]:
    return targets_of_plan(record.plan())


def targets_of_plan(plan: Plan) -> tuple[TargetReplicas, ...]:
    found = []
    for step in plan.steps:
        if step.action == "replicas.move":
            back = step.undo
            origins = targets_in(back.arguments) if back is not None and back.action == step.action else {}
            found += [TargetReplicas(one, ids, origins.get(one, ())) for one, ids in targets_in(step.arguments).items()]
    return tuple(found)


def grid_moves(plan: Plan) -> list[GridMove]:
    """Return the moves of a plan. The plan's states tell the brokers before, and its undo steps their order. `before`
    is empty where the plan has neither."""
    states = {change.resource: change.before for change in plan.changes}
    moves = []
    for place, after, origin, _ in targets_of_plan(plan):
        brokers = (states.get(held(place)) or {}).get("brokers", origin)
        before = next((order for order in (origin, after) if {*order} == {*brokers}), tuple(brokers))
        moves.append(GridMove(place, before, after))
    return moves


def grid_table(plan: Plan, width: int = GRID_CELLS) -> PreviewTable:
    """Return the grid of partitions by brokers for the plan's preview."""
    columns, rows, legend = replica_grid(grid_moves(plan), width)
    covered = [change for change in plan.changes if change.resource.kind == "replicas"]
    return PreviewTable(columns, rows, covered, legend, partial(grid_table, plan))


def find_reassignment(
    source: str, cluster: Cluster, deadline: Deadline, *, for_rollback: bool = False
) -> NamedReassignment:
    """Find a reassignment in a file, or in the journal by its id or as 'last'. Raises UsageError, and Declined for the
    rollback of a 'last' that is itself a rollback."""
    if source == STDIN or os.path.exists(source):
        return NamedReassignment(source_name(source), read_reassignment(source), None)
    records = reassignments_of(cluster, deadline, whole=True)
    meant = (record for record in records if source != "last" or not record.is_foreign)
    history = History(tuple(filter(targets_of, meant)), 0)
    try:
        record = history.to_undo(source, "reassign rollback") if for_rollback else history.find(source)
    except UsageError:
        hint = f"run {Command('reassign list')} to list the reassignment ids"
        raise UsageError(
            f"{source} is neither a file nor the unique id of a reassignment of this cluster", hint
        ) from None
    return NamedReassignment(f"plan {record.plan_id}", targets_of(record), record)
