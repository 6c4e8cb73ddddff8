"""Adds partitions to a topic, and gives the topic's groups offsets there."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Any, Final, NamedTuple, NotRequired

from logctl.admin.changes.action import ResumedStep, action
from logctl.admin.changes.consequence import warning
from logctl.admin.changes.effect import Effect, StepContext, TopicChange
from logctl.admin.changes.events import Outcomes, RunningAction
from logctl.admin.changes.operation import Change, Plan, Risk, Step
from logctl.admin.changes.snapshot import Resource, Snapshot, SnapshotRequest
from logctl.admin.changes.state_check import agrees, state_of
from logctl.admin.contexts.session import Session
from logctl.admin.listings.wording import counted
from logctl.admin.partitions.cordoned import explain_placement
from logctl.admin.topics.changes import TopicArguments
from logctl.client.admin.topics import (
    create_partitions,
)
from logctl.client.names import check_name, unknown_topics
from logctl.common.advice import Command
from logctl.common.errors import OperationFailed, UsageError
from logctl.tier.names import METADATA_TOPIC

_OF_COORDINATORS: Final = ("__consumer_offsets", "__transaction_state", "__share_group_state")
_LOST_BY_GROWTH: Final = {
    "__consumer_offsets": (
        "if partitions are added to __consumer_offsets, most groups lose their committed offsets, because group ids "
        "map to other partitions"
    ),
    "__transaction_state": (
        "if partitions are added to __transaction_state, most open transactions cannot be committed any more, "
        "new producers do not fence existing ones with the same transactional id"
    ),
    "__share_group_state": (
        "if partitions are added to __share_group_state, most share groups lose their start offsets and "
        "acknowledgements, because their state is looked up in other partitions"
    ),
    METADATA_TOPIC: (
        f"if partitions are added to {METADATA_TOPIC}, most remote segments become unreadable, because their metadata "
        "is looked up in other partitions"
    ),
}


class AddPartitionsArguments(TopicArguments):
    total: int
    assignment: list[list[int]]
    first: NotRequired[int]
    """The number of the first new partition."""
    start_groups: NotRequired[str]


class AddPartitions(NamedTuple):
    """Give a topic more partitions: `total` is their number afterwards. `assignment` lists the replicas of each new
    one. `start_groups`: the topic's groups that get offset 0 in the new partitions: 'empty', 'all' or 'none'."""

    name: str
    total: int
    assignment: tuple[tuple[int, ...], ...] = ()
    start_groups: str = "all"

    def wants(self) -> SnapshotRequest:
        return SnapshotRequest((self.name,), near=True)

    def check(self) -> None:
        """Check the arguments without a request to the cluster. Raises UsageError."""
        check_name(self.name)
        if self.total < 1:
            raise UsageError(f"the number of partitions must be 1 or more, not {self.total}")

    def plan(self, snapshot: Snapshot) -> Plan:
        self.check()
        snapshot.raise_failure(self.name)
        topic = snapshot.topics.get(self.name)
        if topic is None:
            raise unknown_topics([self.name], snapshot.names)
        title = f"add partitions to topic {self.name}"
        have = len(topic.partitions)
        if have == self.total:
            note = f"topic {self.name} already has {counted(have, 'partition')}"
            return Plan(title, notes=(note,))
        self._check_growth(have)
        if (topic.leaving or {}).get(0):
            raise OperationFailed(
                f"partition {self.name}:0 is being moved, and brokers would give each new partition as many replicas "
                f"as its old and new replicas together ({len(topic.partitions[0].replicas)})",
                f"add the partitions when {Command('reassign status')} shows that the move has ended",
            )
        if snapshot.fixes_coordinator_topics and self.name in _OF_COORDINATORS:
            raise OperationFailed(
                f"the partition count of {self.name} cannot be changed: coordinators find the state of a group or a "
                "transactional id by that count",
                f"to spread the coordinators over more brokers, move partitions with {Command('reassign move')}",
            )
        there = Resource("topic", self.name)
        change = Change(there, {"partitions": have}, {"partitions": self.total})
        sentence = f"add {counted(self.total - have, 'partition')} to topic {self.name}, which has {have}"
        arguments = AddPartitionsArguments(
            name=self.name,
            total=self.total,
            assignment=[*map(list, self.assignment)],
            first=have,
            start_groups=self.start_groups,
        )
        step = Step(grow.name, sentence, arguments, about=(there,))
        return Plan(title, changes=(change,), steps=(step,), wants=SnapshotRequest((self.name,)))

    def _check_growth(self, have: int) -> None:
        if have > self.total:
            raise OperationFailed(
                f"topic {self.name} has {have} partitions, and the partition count cannot be reduced",
                f"give a partition count above {have}, or create a new topic with fewer partitions",
            )
        if self.assignment and len(self.assignment) != self.total - have:
            raise UsageError(
                f"--replica-assignment covers {counted(len(self.assignment), 'partition')}, but the "
                f"number of new partitions is {self.total - have}"
            )


def _growth_effects(arguments: AddPartitionsArguments, context: StepContext) -> Iterator[Effect]:
    """Yield what more partitions mean for the topic's keys."""
    name = arguments["name"]
    if name in _LOST_BY_GROWTH:
        message = f"{_LOST_BY_GROWTH[name]}, and partitions cannot be removed"
        advice = f"to spread the topic over more brokers, move its partitions with {Command('reassign move')}"
        yield Effect(Risk.DESTRUCTIVE, warning("service-state", message, advice, topic=name), Resource("topic", name))
        return
    message = (
        f"after partitions are added to topic {name}, new records may go to a different partition than earlier records "
        "with the same key, and partitions cannot be removed"
    )
    yield Effect(Risk.DISRUPTIVE, warning("keys-remapped", message, topic=name), Resource("topic", name))


def add_partitions(session: Session, arguments: AddPartitionsArguments, dry: bool) -> dict[Any, Any]:
    """Add the partitions of an AddPartitions step. `dry`: the broker validates only."""
    name, assignment = arguments["name"], arguments["assignment"]
    totals = {name: arguments["total"]}
    failures = create_partitions(session.cluster, totals, session.deadline, assignment=assignment, validate_only=dry)
    explain_placement(failures.values(), session.cluster, session.deadline)
    return {Resource("topic", name): failures.get(name)}


def _growth(arguments: AddPartitionsArguments) -> TopicChange:
    assignment = arguments.get("assignment", ())
    first_placed = arguments["total"] - len(assignment)
    placed = dict(enumerate(map(tuple, assignment), first_placed))
    return TopicChange(placed={arguments["name"]: placed}, partitions=arguments["total"])


def _is_due(resumed: ResumedStep) -> bool:
    """Return whether the step is left to do. Once the partitions exist, only the groups' offsets may be left."""
    arguments = resumed.step.arguments
    topic = state_of(resumed.snapshot, Resource("topic", str(arguments.get("name"))))
    if agrees(topic, {"partitions": arguments.get("total")}):
        return resumed.is_cut_short and "start_groups" in arguments
    return resumed.is_open


@action(
    "topic.add_partitions",
    _growth_effects,
    _growth,
    apis=("CreatePartitions",),
    words="add partitions",
    validates=True,
    keeps_validity=True,
    harms_clients=True,
    is_due=_is_due,
    sets_at_once=True,
    lasting_fields=("partitions",),
)
def grow(session: Session, arguments: AddPartitionsArguments, dry: bool) -> Outcomes | RunningAction:
    """Add partitions, and start the topic's groups there. A plan of an earlier release changes no group."""
    if "start_groups" not in arguments:
        return add_partitions(session, arguments, dry)
    return _add_missing(session, arguments, True) if dry else _grow_with_groups(session, arguments)


def _add_missing(session: Session, arguments: AddPartitionsArguments, dry: bool) -> Outcomes:
    """Add the partitions, unless an interrupted run has added them."""
    topics = session.cluster.refresh(session.deadline, [arguments["name"]]).topics
    if any(len(topic.partitions) == arguments["total"] for topic in topics):
        return {Resource("topic", arguments["name"]): None}
    return add_partitions(session, arguments, dry)


def _grow_with_groups(session: Session, arguments: AddPartitionsArguments) -> RunningAction:
    from logctl.admin.topics.group_starts import GroupStarter, TopicGrowth

    growth = TopicGrowth(arguments["name"], range(arguments["first"], arguments["total"]), arguments["start_groups"])
    starter = GroupStarter(session, growth)
    outcomes = _add_missing(session, arguments, False)
    if not any(outcomes.values()):
        yield from starter.start()
    return outcomes
