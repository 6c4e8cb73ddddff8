"""The groups that may skip the first records of added partitions."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from typing import TYPE_CHECKING

from logctl.admin.changes.consequence import Consequence, note, warning
from logctl.admin.changes.operation import Plan
from logctl.admin.contexts.session import Session
from logctl.admin.groups.unread_records import GroupPositions, groups_text
from logctl.client.admin.group_kinds import SHARE, Group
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
        yield from (_at_risk(growth, reason, groups) for reason, groups in left.items())
        if doubt:
            yield unknown_readers(growth, doubt)


def _at_risk(growth: TopicGrowth, reason: str, groups: Sequence[Group]) -> Consequence:
    names = [group.name for group in groups]
    are_shares = all(group.kind == SHARE for group in groups)
    message = (
        f"{groups_text(names)} ({reason}) can skip the first records in the new partitions of topic {growth.topic} "
        f"with {'share.' * are_shares}auto.offset.reset=latest, the default"
    )
    advice = "afterwards, run the reset that the result gives"
    if are_shares:
        advice = f"first run {Command('config set --group GROUP share.auto.offset.reset=earliest')}"
    elif growth.start_groups == "empty" and groups[0].members:
        advice = "use `--start-groups all` of `topic alter` or `state apply`, or the reset that the result gives"
    return warning("first-records-skipped", message, advice, topic=growth.topic, groups=names)
