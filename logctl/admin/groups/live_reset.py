"""Sets the offsets of a group whose consumers keep running.

A coordinator accepts a commit from outside only while the group is empty, and a removed consumer may rejoin within
milliseconds. So each attempt sends the removals of the present members and the commit together, on one connection,
without waiting for a response between them. Before each attempt the offsets are read: an offset that the group has
advanced past since the plan was made is left alone.
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import Final

from logctl.admin.changes.events import ExplainedOutcomes
from logctl.admin.changes.snapshot import Resource
from logctl.admin.groups.committed import key, offsets_by_key
from logctl.admin.groups.groups import unknown_group
from logctl.admin.groups.stored_offsets import positions_of
from logctl.admin.partitions.partitions import place_text
from logctl.client.admin.group_kinds import Group
from logctl.client.admin.groups import describe
from logctl.client.admin.offsets import HAS_MEMBERS, remove_members_and_commit
from logctl.client.coordinators import Coordinators
from logctl.client.deadline import Deadline
from logctl.client.positions import TopicPartition
from logctl.client.routing import refusal
from logctl.common.errors import LogctlError, OperationFailed
from logctl.wire import errors

_ATTEMPTS: Final = 20
_REBALANCE_PAUSES: Final = 50
"""Longer than group.initial.rebalance.delay.ms (3 s), during which no removal empties a group."""
_PAUSE_S: Final = 0.1

Offsets = Mapping[TopicPartition, int]


def reset_live_group(
    coordinators: Coordinators, name: str, before: Mapping[str, int], wanted: Offsets, deadline: Deadline
) -> ExplainedOutcomes:
    """Remove the group's members and commit the wanted offsets, retrying while members rejoin. `before`: the offsets at
    the time of the plan. Raises OperationFailed if the group never stays empty."""
    code, pauses = errors.UNKNOWN_MEMBER_ID, 0
    for _ in range(_ATTEMPTS):
        group = _described(coordinators, name, deadline)
        while group.is_rebalancing and pauses < _REBALANCE_PAUSES and deadline.left_s > deadline.timeout_s / 2:
            pauses += 1
            deadline.pause(_PAUSE_S)
            group = _described(coordinators, name, deadline)
        due = _due(coordinators, group, before, wanted, deadline)
        code = remove_members_and_commit(coordinators, group, due, deadline) if due else errors.NONE
        if code == errors.NONE:
            return _outcomes(name, wanted, due)
        deadline.pause(_PAUSE_S)
        if deadline.expired or deadline.cancelled or not (code in HAS_MEMBERS or errors.describe(code).retriable):
            break
    if code not in HAS_MEMBERS:
        raise refusal(f"committed offsets of group {name}", code)
    raise OperationFailed(
        f"the offsets of group {name} were not changed: its consumers rejoin too quickly after their removal",
        "stop the group's consumers, then repeat the command",
    )


def _described(coordinators: Coordinators, name: str, deadline: Deadline) -> Group:
    described = describe(coordinators, {name: None}, deadline)
    if name not in described.groups:
        raise described.failures.get(name) or unknown_group(name, ())
    return described.groups[name]


def _due(
    coordinators: Coordinators, group: Group, before: Mapping[str, int], wanted: Offsets, deadline: Deadline
) -> Offsets:
    """Return the wanted offsets, without the moves forward that the group has made by itself."""
    failures: dict[str, LogctlError] = {}
    positions = positions_of(coordinators, {group.name: group}, failures, deadline)
    if group.name not in positions:
        raise failures[group.name]
    now = offsets_by_key(positions[group.name])
    return {at: new for at, new in wanted.items() if not before.get(key(at), new) < new <= now.get(key(at), -1)}


def _outcomes(name: str, wanted: Offsets, committed: Offsets) -> ExplainedOutcomes:
    """Return the outcome of a reset, marked as verified. The coordinator's answer is the verification: consumers that
    rejoin commit later offsets at once."""
    resource = Resource("group", name)
    outcomes = ExplainedOutcomes([resource])
    outcomes.seen[resource] = {"offsets": {key(at): offset for at, offset in committed.items()}}
    if passed := [place_text(at) for at in wanted if at not in committed]:
        others = "; the offsets of the other partitions were set" if committed else ""
        outcomes.sentences[resource] = (
            f"the committed offset was not reset in {', '.join(passed)}: the consumers of group {name} have already "
            f"passed or reached the requested offset{others}"
        )
    return outcomes
