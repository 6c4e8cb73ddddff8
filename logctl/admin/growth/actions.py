"""The action that adds partitions, and gives the topic's groups offsets there."""

from __future__ import annotations

from logctl.admin.changes.action import action
from logctl.admin.changes.events import Outcomes, RunningAction
from logctl.admin.changes.snapshot import Resource
from logctl.admin.contexts.session import Session
from logctl.admin.topics.changes import AddPartitionsArguments, add_partitions, growth_effects


@action(
    "topic.add_partitions",
    growth_effects,
    apis=("CreatePartitions",),
    words="add partitions",
    validates=True,
    keeps_validity=True,
    harms_clients=True,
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
    from logctl.admin.growth.group_starts import GroupStarter, TopicGrowth

    growth = TopicGrowth(arguments["name"], range(arguments["first"], arguments["total"]), arguments["start_groups"])
    starter = GroupStarter(session, growth)
    outcomes = _add_missing(session, arguments, False)
    if not any(outcomes.values()):
        yield from starter.start()
    return outcomes
