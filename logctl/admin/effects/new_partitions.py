"""The groups that may skip the first records of added partitions."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from typing import TYPE_CHECKING

from logctl.admin.changes.consequence import Consequence, note, warning
from logctl.admin.changes.operation import Plan
from logctl.admin.contexts.session import Session
from logctl.admin.groups.unread_records import GroupPositions, groups_text
from logctl.client.admin.group_kinds import SHARE, Group
from logctl.client.admin.partition_offsets import edges
from logctl.common.advice import Command

if TYPE_CHECKING:
    from logctl.admin.topics.group_starts import TopicGrowth


def new_partition_consequences(plan: Plan, session: Session) -> Iterator[Consequence]:
    """Yield, for each topic that grows, the groups that get offset 0 in the new partitions, and the groups at risk."""
    if all(step.action != "topic.add_partitions" for step in plan.steps):
        return
    from logctl.admin.topics.group_starts import TopicGrowth, growth_readers, unknown_readers

    growths = [
        TopicGrowth(arguments["name"], range(arguments["first"], arguments["total"]), arguments["start_groups"])
        for action, _, arguments, *_ in plan.steps
        if action == "topic.add_partitions" and "start_groups" in arguments
    ]
    positions = GroupPositions(session, [growth.topic for growth in growths])
    for growth in growths:
        started, left, doubt = growth_readers(session, growth, positions)
        if names := [group.name for group in started]:
            message = f"{groups_text(names)} will start at offset 0 in the new partitions of topic {growth.topic}"
            yield note("groups-started", message, topic=growth.topic, partitions=list(growth.numbers), groups=names)
        yield from (_at_risk(session, growth, reason, groups) for reason, groups in left.items())
        if doubt and growth.start_groups == "all" and _was_written(session, growth):
            message = (
                f"not all readers of topic {growth.topic} can be found ({doubt}), and a group that is not started in "
                "the new partitions skips their first records"
            )
            advice = "the check needs an answer from all brokers, and Describe on all groups"
            yield warning("unchecked", message, advice, topic=growth.topic)
        elif doubt:
            yield unknown_readers(growth, doubt)


def _was_written(session: Session, growth: TopicGrowth) -> bool:
    """Return whether the topic has had a record, so that groups are likely to have offsets in it."""
    offsets = edges(session.cluster, {growth.topic: range(growth.numbers.start)}, session.deadline, first=False)
    return bool(offsets.failures) or any(offsets.end.of(growth.topic))


def _at_risk(session: Session, growth: TopicGrowth, reason: str, groups: Sequence[Group]) -> Consequence:
    """Return the warning of groups that get no offset. It refuses the plan, unless the command has left them out."""
    from logctl.admin.topics.group_starts import FIRST_RECORDS_SKIPPED, Obstacle, grant_command

    names = [group.name for group in groups]
    are_shares = all(group.kind == SHARE for group in groups)
    message = (
        f"{groups_text(names)} ({reason}) can skip the first records in the new partitions of topic {growth.topic} "
        f"with {'share.' * are_shares}auto.offset.reset=latest, the default"
    )
    advice = f"right after the change, run as a user who may reset these groups: {growth.reset_command(names)}"
    if are_shares:
        advice = f"first run {Command('config set --group GROUP share.auto.offset.reset=earliest')}"
    elif reason is Obstacle.NO_WRITE:
        advice = f"stop the group's consumers first, or have an administrator run `{grant_command(session)}`"
    kind = FIRST_RECORDS_SKIPPED if growth.start_groups == "all" else "groups-left-out"
    return warning(kind, message, advice, topic=growth.topic, groups=names)
