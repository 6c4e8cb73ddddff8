"""A share group (KIP-932) as data that records are replayed into; `epoch_group.py` explains the epochs.

Several members may have one partition, so a member takes its new target at once and gives nothing up first. The group
has no committed offsets: how far it has read is the *state* of each partition, which the share coordinator stores. The
group only notes which partitions have state (`StateInventory`), and only those are assigned.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from dataclasses import dataclass, field, replace
from typing import Any, Final, NamedTuple

from logctl.engine.broker.coordinators.result import CoordinatorResult
from logctl.engine.broker.groups.assignors import Partitions
from logctl.engine.broker.groups.epoch_group import LEAVING_EPOCH, EpochGroup, GroupRecordTypes
from logctl.engine.broker.groups.epoch_rules import not_found
from logctl.wire.messages.offset_commit import OffsetCommitRequest
from logctl.wire.messages.offset_fetch import OffsetFetchRequestGroup
from logctl.wire.schema import Message
from logctl.wire.stored.share_group_current_member_assignment import (
    ShareGroupCurrentMemberAssignmentKey,
    ShareGroupCurrentMemberAssignmentValue,
    TopicPartitions,
)
from logctl.wire.stored.share_group_member_metadata import ShareGroupMemberMetadataKey, ShareGroupMemberMetadataValue
from logctl.wire.stored.share_group_metadata import ShareGroupMetadataKey, ShareGroupMetadataValue
from logctl.wire.stored.share_group_state_partition_metadata import (
    ShareGroupStatePartitionMetadataKey,
    ShareGroupStatePartitionMetadataValue,
    TopicInfo,
    TopicPartitionsInfo,
)
from logctl.wire.stored.share_group_target_assignment_member import (
    ShareGroupTargetAssignmentMemberKey,
    ShareGroupTargetAssignmentMemberValue,
    TopicPartition,
)
from logctl.wire.stored.share_group_target_assignment_metadata import (
    ShareGroupTargetAssignmentMetadataKey,
    ShareGroupTargetAssignmentMetadataValue,
)

_STABLE: Final = 0
"""The only state of a member."""


@dataclass(frozen=True, slots=True)
class ShareGroupMember:
    """One member as the records say. `topics` are sorted names."""

    member_id: str
    epoch: int = 0
    previous_epoch: int = -1
    rack_id: str | None = None
    client_id: str = ""
    client_host: str = ""
    topics: tuple[str, ...] = ()
    assigned: Partitions = field(default_factory=dict)

    def described(self) -> ShareGroupMemberMetadataValue:
        return ShareGroupMemberMetadataValue(self.rack_id, self.client_id, self.client_host, list(self.topics))

    def with_description(self, value: ShareGroupMemberMetadataValue) -> ShareGroupMember:
        topics = tuple(sorted(value.subscribed_topic_names))
        return replace(
            self, rack_id=value.rack_id, client_id=value.client_id, client_host=value.client_host, topics=topics
        )

    def whereabouts(self) -> ShareGroupCurrentMemberAssignmentValue:
        assigned = [TopicPartitions(topic_id, sorted(numbers)) for topic_id, numbers in sorted(self.assigned.items())]
        return ShareGroupCurrentMemberAssignmentValue(self.epoch, self.previous_epoch, _STABLE, assigned)

    def with_whereabouts(self, value: ShareGroupCurrentMemberAssignmentValue) -> ShareGroupMember:
        assigned = _by_topic(value.assigned_partitions)
        return replace(self, epoch=value.member_epoch, previous_epoch=value.previous_member_epoch, assigned=assigned)

    def without_whereabouts(self) -> ShareGroupMember:
        return replace(self, epoch=LEAVING_EPOCH, previous_epoch=-1, assigned={})


class StateInventory(NamedTuple):
    """Where the share coordinator has, or may have, state of the group, by topic id."""

    initializing: Partitions = {}  # noqa: RUF012 - never written to
    initialized: Partitions = {}  # noqa: RUF012
    deleting: frozenset[bytes] = frozenset()

    @property
    def topic_ids(self) -> frozenset[bytes]:
        return self.deleting.union(self.initializing, self.initialized)

    def without(self, topic_ids: frozenset[bytes]) -> StateInventory:
        initializing, initialized = (
            {topic_id: numbers for topic_id, numbers in topics.items() if topic_id not in topic_ids}
            for topics in (self.initializing, self.initialized)
        )
        return StateInventory(initializing, initialized, self.deleting - topic_ids)


class ShareGroup(EpochGroup[ShareGroupMember, Partitions]):
    """One group. `lacks_state` is not in the log: whether its members read partitions that are not initialized."""

    kind = "share"
    record_types = GroupRecordTypes(
        ShareGroupMetadataKey,
        ShareGroupMetadataValue,
        ShareGroupTargetAssignmentMetadataKey,
        ShareGroupTargetAssignmentMetadataValue,
        ShareGroupMemberMetadataKey,
        ShareGroupTargetAssignmentMemberKey,
        ShareGroupCurrentMemberAssignmentKey,
    )

    def __init__(self, group_id: str) -> None:
        super().__init__(group_id)
        self.inventory = StateInventory()
        self.lacks_state = False

    @property
    def state(self) -> str:
        return "Stable" if self.members else "Empty"

    def subscribed_names(self) -> Iterator[str]:
        for topics in {member.topics for member in self.members.values()}:
            yield from topics

    # Committed offsets, which it does not have.

    def check_commit(self, request: OffsetCommitRequest, has_epochs: bool, is_transactional: bool) -> None:
        raise not_found(self, self.group_id, "consumer")

    def check_offset_fetch(self, asked: OffsetFetchRequestGroup) -> None:
        """The answer is that of a group that does not exist: no offsets, and no error."""

    def check_offset_delete(self) -> None:
        raise not_found(self, self.group_id, "consumer")

    def expiry(self) -> None:
        """A share group stays until it is deleted."""

    # Records.

    def new_member(self, member_id: str) -> ShareGroupMember:
        return ShareGroupMember(member_id)

    def target_value(self, target: Partitions) -> ShareGroupTargetAssignmentMemberValue:
        return ShareGroupTargetAssignmentMemberValue(
            [TopicPartition(topic_id, sorted(numbers)) for topic_id, numbers in sorted(target.items())]
        )

    def target_from(self, value: ShareGroupTargetAssignmentMemberValue) -> Partitions:
        return _by_topic(value.topic_partitions)

    def replay_own(self, key: Any, value: ShareGroupStatePartitionMetadataValue | None) -> None:
        value = value or ShareGroupStatePartitionMetadataValue()
        deleting = frozenset(topic.topic_id for topic in value.deleting_topics)
        self.inventory = StateInventory(
            _by_topic(value.initializing_topics), _by_topic(value.initialized_topics), deleting
        )
        self.refresh_at_ms = 0

    def own_keys(self) -> Iterator[Message]:
        yield ShareGroupStatePartitionMetadataKey(self.group_id)

    def own_durable(self) -> object:
        return self.inventory

    def write_inventory(self, result: CoordinatorResult, inventory: StateInventory, names: Mapping[bytes, str]) -> None:
        """Write the inventory if it has changed, without the topics that are not in `names` any more."""
        inventory = inventory.without(frozenset(topic_id for topic_id in inventory.topic_ids if topic_id not in names))
        if inventory == self.inventory:
            return
        initializing, initialized = (
            [TopicPartitionsInfo(topic_id, names[topic_id], sorted(topics[topic_id])) for topic_id in sorted(topics)]
            for topics in (inventory.initializing, inventory.initialized)
        )
        deleting = [TopicInfo(topic_id, names[topic_id]) for topic_id in sorted(inventory.deleting)]
        value = ShareGroupStatePartitionMetadataValue(initializing, initialized, deleting)
        self.write(result, ShareGroupStatePartitionMetadataKey(self.group_id), value)


def _by_topic(topics: list[Any]) -> Partitions:
    return {topic.topic_id: frozenset(topic.partitions) for topic in topics if topic.partitions}
