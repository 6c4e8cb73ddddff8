"""Lists the topics and groups of a mirror's source, and says what could not be listed."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import NamedTuple

from logctl.client.admin.coordinator_faults import OFFSETS_TOPIC, group_coordinator_faults, leaders_of, listing_failures
from logctl.client.admin.group_states import has_members
from logctl.client.admin.groups import GroupOverview, list_broker_groups
from logctl.client.admin.offsets import Failures
from logctl.client.admin.partition_offsets import edges
from logctl.client.admin.share_positions import read_offsets, share_names
from logctl.client.coordinators import Coordinators
from logctl.client.deadline import Deadline
from logctl.client.positions import TopicPartition
from logctl.client.routing import Cluster, refusal
from logctl.common.errors import Cancelled, LogctlError
from logctl.services.mirror.model.account import AccountKind
from logctl.wire import errors


class InventoryGroup(NamedTuple):
    """`group_type` as in AccountItem. `offsets` is None if they cannot be read; `problem` then says why."""

    group_type: str
    offsets: Mapping[TopicPartition, int] | None
    problem: str = ""
    has_members: bool = False


@dataclass
class SourceInventory:
    """`topics`: whether each topic holds records; None if that is unknown. `unlisted` as in SourceAccount."""

    topics: dict[str, bool | None] = field(default_factory=dict)
    groups: dict[str, InventoryGroup] = field(default_factory=dict)
    unlisted: dict[AccountKind, str] = field(default_factory=dict)


def read_inventory(source: Cluster, deadline: Deadline, known: Mapping[str, bool | None]) -> SourceInventory:
    """`known`: topics whose offsets need not be read, as in `SourceInventory.topics`. Raises the errors of a source
    that does not list its topics."""
    inventory = SourceInventory()
    _read_topics(source, inventory, known, deadline)
    try:
        _read_groups(source, inventory, deadline.at_most(deadline.left_s * 3 / 4))
    except Cancelled:
        raise
    except LogctlError as error:
        inventory.unlisted[AccountKind.GROUP] = error.message
    return inventory


def _read_topics(
    source: Cluster, inventory: SourceInventory, known: Mapping[str, bool | None], deadline: Deadline
) -> None:
    """A cluster hides the topics that a user may not describe, but refuses a request for such a topic by name."""
    [probe] = source.refresh(deadline, [OFFSETS_TOPIC]).topics
    if probe.error_code == errors.TOPIC_AUTHORIZATION_FAILED:
        inventory.unlisted[AccountKind.TOPIC] = "the source lists only the topics that the user may describe"
    counts = {topic.name: len(topic.partitions) for topic in source.refresh(deadline, None).topics}
    offsets = edges(source, {name: range(count) for name, count in counts.items() if name not in known}, deadline)
    for name, count in counts.items():
        bounds = zip(offsets.first.of(name), offsets.end.of(name), strict=False)
        filled = [first < end for first, end in bounds if first is not None and end is not None]
        is_known = any(filled) or 0 < count == len(filled)
        inventory.topics[name] = known.get(name, any(filled) if is_known else None)


def _read_groups(source: Cluster, inventory: SourceInventory, deadline: Deadline) -> None:
    coordinators = Coordinators(source)
    groups = _list_groups(source, inventory, deadline)
    for name, group in groups.items():
        coordinators.remember(name, group.coordinator)
    types = {name: _group_type(group) for name, group in groups.items()}
    failures: Failures = {}
    committed = read_offsets(source, groups, share_names(groups.values()), failures, deadline, coordinators)
    offsets = {name: {place: entry.offset for place, entry in entries.items()} for name, entries in committed.items()}
    for name, group_type in types.items():
        if (failure := failures.get(f"group {name}")) is not None:
            inventory.groups[name] = InventoryGroup(group_type, None, failure.message)
        else:
            inventory.groups[name] = InventoryGroup(
                group_type, offsets.get(name, {}), "", has_members(groups[name].state)
            )


def _list_groups(source: Cluster, inventory: SourceInventory, deadline: Deadline) -> dict[str, GroupOverview]:
    leaders = leaders_of(source.refresh(deadline, [OFFSETS_TOPIC]), OFFSETS_TOPIC)
    gathered = list_broker_groups(source, source.brokers, deadline.at_most(deadline.left_s / 2)).some()
    failed: dict[int, LogctlError] = dict(gathered.missing)
    for node, answer in gathered.answers.items():
        if answer.error_code:
            failed[node] = refusal(f"cannot list the groups of broker {node}", answer.error_code)
    faults = listing_failures("groups", OFFSETS_TOPIC, group_coordinator_faults(source, leaders, failed, deadline))
    for error in (*failed.values(), *dict(faults).values()):
        inventory.unlisted.setdefault(AccountKind.GROUP, error.message)
    return {group.name: group for answer in gathered.answers.values() for group in answer.groups}


def _group_type(group: GroupOverview) -> str:
    kind = group.kind.lower()
    return group.protocol_type if kind == "classic" and group.protocol_type not in ("", "consumer") else kind
