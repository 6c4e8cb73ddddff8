"""Changes of groups: their committed offsets, their members, the groups themselves."""

from __future__ import annotations

from typing import TYPE_CHECKING, Annotated

from logctl.admin.changes.arguments import Argument
from logctl.admin.changes.registry import change
from logctl.admin.changes.risk import Risk
from logctl.errors import UsageError

if TYPE_CHECKING:
    from logctl.admin.changes.operation import Unresolved

Group = Annotated[str, Argument("The group's name.", "GROUP")]
Groups = Annotated[
    tuple[str, ...], Argument("Names of groups, taken literally.", "GROUP", also=("--group",), also_adds=True)
]
Matching = Annotated[tuple[str, ...], Argument("Every group that matches this shell pattern.", "PATTERN")]
AllGroups = Annotated[bool, Argument("Every group of the cluster without members.")]
Topics = Annotated[
    tuple[str, ...], Argument("A topic, or some of its partitions.", "TOPIC[:0,1]", also=("--input-topic",))
]
AllTopics = Annotated[bool, Argument("Every topic that the group has a position in.", also=("--all-input-topics",))]


@change(risk=Risk.DISRUPTIVE, example={"groups": ["billing"], "topic": ["orders"], "to_earliest": True})
def reset(
    groups: Groups = (),
    *,
    matching: Matching = (),
    all_groups: AllGroups = False,
    topic: Topics = (),
    all_topics: AllTopics = False,
    to_earliest: Annotated[bool, Argument("To the first record there is.")] = False,
    to_latest: Annotated[bool, Argument("To the end.")] = False,
    to_current: Annotated[bool, Argument("To where it is; to the end where it is nowhere.")] = False,
    to_offset: Annotated[int | None, Argument("To this offset.", "N")] = None,
    shift_by: Annotated[int | None, Argument("So many records forward, or back with -N.", "N")] = None,
    to_datetime: Annotated[
        str | None, Argument("To the first record from 2026-01-31T12:00:00 on (UTC).", "TIME")
    ] = None,
    by_duration: Annotated[
        str | None, Argument("To the first record of so long ago: PT1H, P1D; or 1h.", "PT1H")
    ] = None,
    from_file: Annotated[str | None, Argument("To the offsets in a CSV file; '-' reads stdin.", "FILE")] = None,
    wait: Annotated[bool, Argument("Wait, 5 minutes at most, until the last member has left or timed out.")] = False,
) -> Unresolved:
    """Move groups to other offsets: the beginning, the end, a time, a number, a shift, or those of a file.

    The groups must be empty. An offset outside of its partition is brought back into it, with a warning; a time after
    the last record means the end. A group that does not exist is made. --dry-run shows each partition with the offset
    before and after. Replaces kafka-consumer-groups --reset-offsets and kafka-share-groups --reset-offsets.
    """
    from logctl.admin.groups.chosen import ChosenGroups
    from logctl.admin.groups.reset import ResetTarget, ResetTo
    from logctl.admin.groups.reset_request import ResetRequest, moment, one_target, topics_of

    target = one_target(
        [
            ResetTarget(ResetTo.EARLIEST) if to_earliest else None,
            ResetTarget(ResetTo.LATEST) if to_latest else None,
            ResetTarget(ResetTo.CURRENT) if to_current else None,
            None if to_offset is None else ResetTarget(ResetTo.OFFSET, to_offset),
            None if shift_by is None else ResetTarget(ResetTo.SHIFT, shift_by),
            *moment(to_datetime, by_duration),
            None if from_file is None else ResetTarget(ResetTo.FILE),
        ]
    )
    topics = topics_of(topic, all_topics, from_file=from_file is not None)
    return ResetRequest(ChosenGroups(groups, matching, all_groups), target, topics, from_file, wait)


@change(risk=Risk.DISRUPTIVE, example={"source": "billing", "target": "billing-canary"})
def clone_offsets(
    source: Annotated[
        str, Argument("The group to copy from.", "FROM", missing="two groups must be named: FROM and TO")
    ],
    target: Annotated[
        str,
        Argument("The group to copy to; made if need be.", "TO", missing="two groups must be named: FROM and TO"),
    ],
    *,
    topic: Annotated[tuple[str, ...], Argument("In this topic only.", "TOPIC")] = (),
    topics_matching: Annotated[
        tuple[str, ...], Argument("In topics that match this shell pattern only.", "PATTERN")
    ] = (),
) -> Unresolved:
    """Put one group where another one is: TO gets the positions of FROM.

    TO must be empty, or not exist yet; FROM may go on reading.
    """
    from logctl.admin.groups.operations import CloneOffsets

    return CloneOffsets(source, target, topic, patterns=topics_matching)


@change(risk=Risk.DESTRUCTIVE, example={"groups": ["billing-canary"]})
def delete(
    groups: Groups = (),
    *,
    matching: Matching = (),
    all_groups: AllGroups = False,
    if_exists: Annotated[bool, Argument("Accept a group that does not exist.")] = False,
) -> Unresolved:
    """Delete groups with their positions. They must be empty.

    Replaces kafka-consumer-groups --delete, kafka-share-groups --delete and kafka-streams-groups --delete.
    """
    from logctl.admin.groups.chosen import ChosenGroups, DeleteChosen

    return DeleteChosen(ChosenGroups(groups, matching, all_groups), if_exists)


@change(risk=Risk.DESTRUCTIVE, example={"group": "billing", "topic": ["orders"]})
def delete_offsets(group: Group, *, topic: Topics = (), all_topics: AllTopics = False) -> Unresolved:
    """Delete a group's committed offsets in some topics. A topic that the group reads now is refused.

    Replaces kafka-consumer-groups --delete-offsets and kafka-share-groups --delete-offsets.
    """
    from logctl.admin.groups.operations import DeleteOffsets
    from logctl.admin.groups.reset_request import topics_of

    return DeleteOffsets(group, topics_of(topic, all_topics) or ())


@change(risk=Risk.DISRUPTIVE, example={"group": "billing", "everyone": True})
def remove_members(
    group: Group,
    members: Annotated[tuple[str, ...], Argument("Member ids, names of static members, or client ids.", "MEMBER")] = (),
    *,
    everyone: Annotated[bool, Argument("All members of the group.", option="--all")] = False,
) -> Unresolved:
    """Remove members from a group of any type, so that others read their partitions at once.

    For consumers that died: their group keeps them until their session has timed out. One that still runs joins again.
    """
    from logctl.admin.groups.members import RemoveMembers

    if everyone and members:
        raise UsageError("--all and names exclude each other")
    return RemoveMembers(group, None if everyone else members)
