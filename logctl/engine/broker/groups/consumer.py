"""A group of the consumer protocol (KIP-848): its members and its assignments, as data that records are replayed into.

`epoch_group.py` explains the epochs and the records.

A member moves from what it has to its target step by step (`reconcile.py`): it first gives up what is not in its
target, then rises to the assignment epoch, and gets of its target the partitions that no member holds any more. So no
partition is ever held twice. `owners` has the holder of each partition; a member holds what it was assigned and what it
still has to give up.

Members that use the classic protocol may be among them (KIP-848's migration): `classic` is set for those, and
`consumer_classic.py` serves them.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable, Iterator, Mapping
from dataclasses import dataclass, field, replace
from typing import Any, Final

from logctl.engine.broker.coordinators.result import CoordinatorResult
from logctl.engine.broker.coordinators.timers import Timer
from logctl.engine.broker.groups.epoch_group import (
    LEAVING_EPOCH,
    EpochGroup,
    GroupRecordTypes,
    PartitionCheck,
    names_no_member,
)
from logctl.engine.broker.groups.offsets import Expiry
from logctl.wire import errors
from logctl.wire.errors import WireError
from logctl.wire.messages.offset_commit import OffsetCommitRequest, OffsetCommitRequestTopic
from logctl.wire.messages.offset_fetch import OffsetFetchRequestGroup
from logctl.wire.schema import Message
from logctl.wire.stored.consumer_group_current_member_assignment import (
    ConsumerGroupCurrentMemberAssignmentKey,
    ConsumerGroupCurrentMemberAssignmentValue,
    TopicPartitions,
)
from logctl.wire.stored.consumer_group_member_metadata import (
    ClassicMemberMetadata,
    ClassicProtocol,
    ConsumerGroupMemberMetadataKey,
    ConsumerGroupMemberMetadataValue,
)
from logctl.wire.stored.consumer_group_metadata import ConsumerGroupMetadataKey, ConsumerGroupMetadataValue
from logctl.wire.stored.consumer_group_partition_metadata import ConsumerGroupPartitionMetadataKey
from logctl.wire.stored.consumer_group_regular_expression import (
    ConsumerGroupRegularExpressionKey,
    ConsumerGroupRegularExpressionValue,
)
from logctl.wire.stored.consumer_group_target_assignment_member import (
    ConsumerGroupTargetAssignmentMemberKey,
    ConsumerGroupTargetAssignmentMemberValue,
    TopicPartition,
)
from logctl.wire.stored.consumer_group_target_assignment_metadata import (
    ConsumerGroupTargetAssignmentMetadataKey,
    ConsumerGroupTargetAssignmentMetadataValue,
)

STABLE: Final = 0
UNREVOKED: Final = 1
UNRELEASED: Final = 2
"""Where a member is on its way: there; asked to give up partitions; waiting for others to give up theirs."""

Assigned = dict[bytes, dict[int, int]]
"""By topic id: partition -> the assignment epoch in which the member got it."""
Target = Mapping[bytes, frozenset[int]]

NOTHING: Final[Target] = {}


@dataclass(frozen=True, slots=True)
class ClassicSide:
    """The contents of a member's JoinGroup; its protocols are consumer protocols, the first being its choice."""

    session_timeout_ms: int
    protocols: tuple[tuple[str, bytes], ...]

    @property
    def protocol(self) -> str:
        return self.protocols[0][0]


@dataclass(frozen=True, slots=True)
class ConsumerGroupMember:
    """One member as the records say. `topics` are sorted names; an empty `regex` is no pattern."""

    member_id: str
    epoch: int = 0
    previous_epoch: int = -1
    state: int = STABLE
    instance_id: str | None = None
    rack_id: str | None = None
    client_id: str = ""
    client_host: str = ""
    topics: tuple[str, ...] = ()
    regex: str = ""
    rebalance_timeout_ms: int = -1
    server_assignor: str | None = None
    assigned: Assigned = field(default_factory=dict)
    revoking: Assigned = field(default_factory=dict)
    classic: ClassicSide | None = None

    def has_reached(self, epoch: int) -> bool:
        return self.state == STABLE and self.epoch == epoch

    @property
    def held(self) -> Target:
        """What it has and what it still has to give up."""
        topics = sorted({*self.assigned, *self.revoking})
        return {topic: frozenset((*self.assigned.get(topic, ()), *self.revoking.get(topic, ()))) for topic in topics}

    def assigned_in(self, topic_id: bytes, partition: int) -> int | None:
        """The epoch in which it got a partition that it holds, or None."""
        epoch = self.assigned.get(topic_id, {}).get(partition)
        return self.revoking.get(topic_id, {}).get(partition) if epoch is None else epoch

    def owns_only(self, owned: Iterable[tuple[bytes, Iterable[int]]] | None) -> bool:
        """Whether what the member says it owns is part of what it was assigned."""
        if owned is None:
            return False
        return all(partition in self.assigned.get(topic, {}) for topic, parts in owned for partition in parts)

    # Records.

    def described(self) -> ConsumerGroupMemberMetadataValue:
        return ConsumerGroupMemberMetadataValue(
            instance_id=self.instance_id,
            rack_id=self.rack_id,
            client_id=self.client_id,
            client_host=self.client_host,
            subscribed_topic_names=list(self.topics),
            subscribed_topic_regex=self.regex,
            rebalance_timeout_ms=self.rebalance_timeout_ms,
            server_assignor=self.server_assignor,
            classic_member_metadata=self.classic
            and ClassicMemberMetadata(
                self.classic.session_timeout_ms, [ClassicProtocol(*protocol) for protocol in self.classic.protocols]
            ),
        )

    def with_description(self, value: ConsumerGroupMemberMetadataValue) -> ConsumerGroupMember:
        classic = value.classic_member_metadata
        return replace(
            self,
            instance_id=value.instance_id,
            rack_id=value.rack_id,
            client_id=value.client_id,
            client_host=value.client_host,
            topics=tuple(sorted(value.subscribed_topic_names)),
            regex=value.subscribed_topic_regex or "",
            rebalance_timeout_ms=value.rebalance_timeout_ms,
            server_assignor=value.server_assignor,
            classic=None
            if classic is None
            else ClassicSide(
                classic.session_timeout_ms,
                tuple((protocol.name, bytes(protocol.metadata)) for protocol in classic.supported_protocols),
            ),
        )

    def whereabouts(self) -> ConsumerGroupCurrentMemberAssignmentValue:
        return ConsumerGroupCurrentMemberAssignmentValue(
            member_epoch=self.epoch,
            previous_member_epoch=self.previous_epoch,
            state=self.state,
            assigned_partitions=_listed(self.assigned),
            partitions_pending_revocation=_listed(self.revoking),
        )

    def with_whereabouts(self, value: ConsumerGroupCurrentMemberAssignmentValue) -> ConsumerGroupMember:
        return replace(
            self,
            epoch=value.member_epoch,
            previous_epoch=value.previous_member_epoch,
            state=value.state,
            assigned=_assigned(value.assigned_partitions, value.member_epoch),
            revoking=_assigned(value.partitions_pending_revocation, value.member_epoch),
        )

    def without_whereabouts(self) -> ConsumerGroupMember:
        """As a member that has just left an assignment behind: at epoch -1, with nothing."""
        return replace(self, epoch=LEAVING_EPOCH, previous_epoch=-1, state=STABLE, assigned={}, revoking={})


def _listed(assigned: Assigned) -> list[TopicPartitions]:
    return [
        TopicPartitions(topic_id, sorted(parts), [parts[partition] for partition in sorted(parts)])
        for topic_id, parts in sorted(assigned.items())
    ]


def _assigned(listed: list[TopicPartitions], epoch: int) -> Assigned:
    """Records from before KIP-1251 have no epochs of partitions; the member's stands in."""
    return {
        entry.topic_id: dict(
            zip(entry.partitions, entry.assignment_epochs or [epoch] * len(entry.partitions), strict=True)
        )
        for entry in listed
    }


@dataclass(frozen=True, slots=True)
class ResolvedRegex:
    """The topics a pattern matched when it was last looked at; `version` is that of the metadata then."""

    topics: frozenset[str]
    version: int
    timestamp: int

    def value(self) -> ConsumerGroupRegularExpressionValue:
        return ConsumerGroupRegularExpressionValue(sorted(self.topics), self.version, self.timestamp)


class ConsumerGroup(EpochGroup[ConsumerGroupMember, Target]):
    """One group. `static` and `owners` are indexes of its members."""

    kind = "consumer"
    record_types = GroupRecordTypes(
        ConsumerGroupMetadataKey,
        ConsumerGroupMetadataValue,
        ConsumerGroupTargetAssignmentMetadataKey,
        ConsumerGroupTargetAssignmentMetadataValue,
        ConsumerGroupMemberMetadataKey,
        ConsumerGroupTargetAssignmentMemberKey,
        ConsumerGroupCurrentMemberAssignmentKey,
    )

    def __init__(self, group_id: str) -> None:
        super().__init__(group_id)
        self.static: dict[str, str] = {}
        self.regexes: dict[str, ResolvedRegex] = {}
        self.owners: dict[bytes, dict[int, str]] = {}
        self.has_partition_metadata = False
        """Written up to Apache Kafka 4.0 in place of the hash; remembered only so that it can be removed."""
        self.rebalances: dict[str, Timer] = {}
        self.joins: dict[str, Timer] = {}
        self.syncs: dict[str, Timer] = {}
        self.member_timers += self.rebalances, self.joins, self.syncs

    @property
    def state(self) -> str:
        """As the protocol shows it."""
        if not self.members:
            return "Empty"
        if self.epoch > self.assignment_epoch:
            return "Assigning"
        reached = all(member.has_reached(self.assignment_epoch) for member in self.members.values())
        return "Stable" if reached else "Reconciling"

    def static_member(self, instance_id: str | None) -> ConsumerGroupMember | None:
        member_id = self.static.get(instance_id) if instance_id is not None else None
        return self.members.get(member_id) if member_id is not None else None

    def target_of(self, member_id: str) -> Target:
        """What the member is meant to have."""
        return self.targets.get(member_id, NOTHING)

    def is_owned(self, topic_id: bytes, partition: int) -> bool:
        return partition in self.owners.get(topic_id, NOTHING)

    # What follows from the members.

    def subscribed_names(self) -> Iterator[str]:
        """Topics that members read, each with the number of its readers."""
        for member in self.members.values():
            yield from self.topics_of(member)

    def topics_of(self, member: ConsumerGroupMember) -> frozenset[str]:
        """The topics it reads, by name or pattern; a pattern that is not resolved yet matches none."""
        names = frozenset(member.topics)
        if not member.regex:
            return names
        resolved = self.regexes.get(member.regex)
        return names if resolved is None else names | resolved.topics

    def assignor(self, default: str) -> str:
        """What most members ask for."""
        asked = Counter(member.server_assignor for member in self.members.values() if member.server_assignor)
        return min(asked, key=lambda name: (-asked[name], name)) if asked else default

    def supports_classic(self, protocol_type: str, names: list[str]) -> bool:
        """Whether a classic member with these protocols may join: it is a consumer, and the classic members have one
        of its protocols in common."""
        if protocol_type != "consumer":
            return False
        sides = [set(dict(member.classic.protocols)) for member in self.members.values() if member.classic is not None]
        return bool(names) and (not sides or any(all(name in side for side in sides) for name in names))

    def waits_for_others(self, member: ConsumerGroupMember) -> bool:
        """Whether another member still holds part of its target."""
        return member.state == UNRELEASED and any(
            partition not in member.assigned.get(topic, NOTHING) and self.is_owned(topic, partition)
            for topic, parts in self.target_of(member.member_id).items()
            for partition in parts
        )

    # Offsets.

    def check_commit(
        self, request: OffsetCommitRequest, has_epochs: bool, is_transactional: bool
    ) -> PartitionCheck | None:
        epoch = request.generation_id_or_member_epoch
        if epoch < 0 and (self.is_empty or (is_transactional and names_no_member(request))):
            return None
        member = self.member(request.member_id)
        if member.classic is None and not has_epochs:
            raise WireError(errors.UNSUPPORTED_VERSION)
        if epoch == member.epoch:
            return None
        code = errors.STALE_MEMBER_EPOCH if member.classic is None else errors.ILLEGAL_GENERATION
        if epoch > member.epoch:
            raise WireError(
                code, f"The offset commit has member epoch {epoch}, newer than the current epoch {member.epoch}."
            )
        return _since(member, epoch, code)

    def check_offset_fetch(self, asked: OffsetFetchRequestGroup) -> None:
        """A member that names itself (OffsetFetch 9 and newer) must be at its epoch."""
        if asked.member_id is None and asked.member_epoch < 0:
            return
        member, epoch = self.member(asked.member_id or ""), asked.member_epoch
        if member.epoch != epoch:
            code = errors.STALE_MEMBER_EPOCH if member.classic is None else errors.ILLEGAL_GENERATION
            raise WireError(
                code, f"The OffsetFetch request has member epoch {epoch}, but the current epoch is {member.epoch}."
            )

    def expiry(self) -> Expiry:
        return Expiry(None, frozenset(self.subscribed_names()))

    # Records.

    def new_member(self, member_id: str) -> ConsumerGroupMember:
        return ConsumerGroupMember(member_id)

    def target_value(self, target: Target) -> ConsumerGroupTargetAssignmentMemberValue:
        return ConsumerGroupTargetAssignmentMemberValue(
            [TopicPartition(topic_id, sorted(parts)) for topic_id, parts in sorted(target.items()) if parts]
        )

    def target_from(self, value: ConsumerGroupTargetAssignmentMemberValue) -> Target:
        return {topic.topic_id: frozenset(topic.partitions) for topic in value.topic_partitions}

    def replay_own(self, key: Any, value: Any) -> None:
        if isinstance(key, ConsumerGroupPartitionMetadataKey):
            self.has_partition_metadata = value is not None
        elif value is None:
            self.regexes.pop(key.regular_expression, None)
        else:
            self.regexes[key.regular_expression] = ResolvedRegex(
                frozenset(value.topics), value.version, value.timestamp
            )

    def own_keys(self) -> Iterator[Message]:
        if self.has_partition_metadata:
            yield ConsumerGroupPartitionMetadataKey(self.group_id)
        for regex in self.regexes:
            yield ConsumerGroupRegularExpressionKey(self.group_id, regex)

    def own_durable(self) -> object:
        return (self.static, self.regexes, self.owners)

    def write_regex(self, result: CoordinatorResult, regex: str, resolved: ResolvedRegex | None) -> None:
        """Write what a pattern matches, or with None its tombstone."""
        value = None if resolved is None else resolved.value()
        self.write(result, ConsumerGroupRegularExpressionKey(self.group_id, regex), value)

    def erase_partition_metadata(self, result: CoordinatorResult) -> None:
        self.write(result, ConsumerGroupPartitionMetadataKey(self.group_id), None)

    def all_records(self, result: CoordinatorResult) -> None:
        """Append the records that make the group what it is; the state is left alone."""
        group_id = self.group_id
        for member in self.members.values():
            result.append(ConsumerGroupMemberMetadataKey(group_id, member.member_id), member.described())
        result.append(ConsumerGroupMetadataKey(group_id), ConsumerGroupMetadataValue(self.epoch, self.metadata_hash))
        for member_id, target in self.targets.items():
            result.append(ConsumerGroupTargetAssignmentMemberKey(group_id, member_id), self.target_value(target))
        result.append(
            ConsumerGroupTargetAssignmentMetadataKey(group_id),
            ConsumerGroupTargetAssignmentMetadataValue(self.assignment_epoch, self.assignment_timestamp),
        )
        for regex, resolved in self.regexes.items():
            result.append(ConsumerGroupRegularExpressionKey(group_id, regex), resolved.value())
        for member in self.members.values():
            result.append(ConsumerGroupCurrentMemberAssignmentKey(group_id, member.member_id), member.whereabouts())

    def put_member(self, member: ConsumerGroupMember) -> None:
        self._release(self.members.get(member.member_id))
        self.members[member.member_id] = member
        if member.instance_id is not None:
            self.static[member.instance_id] = member.member_id
        for held in (member.assigned, member.revoking):
            for topic_id, parts in held.items():
                self.owners.setdefault(topic_id, {}).update(dict.fromkeys(parts, member.member_id))

    def drop_member(self, member_id: str) -> None:
        member = self.members.pop(member_id, None)
        self._release(member)
        if member is not None and member.instance_id is not None and self.static.get(member.instance_id) == member_id:
            del self.static[member.instance_id]

    def _release(self, member: ConsumerGroupMember | None) -> None:
        if member is None:
            return
        for held in (member.assigned, member.revoking):
            for topic_id, parts in held.items():
                owners = self.owners.get(topic_id, {})
                for partition in parts:
                    if owners.get(partition) == member.member_id:
                        del owners[partition]
                if not owners:
                    self.owners.pop(topic_id, None)


def _since(member: ConsumerGroupMember, epoch: int, code: int) -> PartitionCheck:
    """A member behind its epoch may commit what it already held then (KIP-1251)."""

    def check(topic: OffsetCommitRequestTopic, partition: int) -> None:
        given = member.assigned_in(topic.topic_id, partition)
        if given is None or epoch < given:
            raise WireError(
                code, f"Partition {topic.name}-{partition} was not assigned to the group member in epoch {epoch}."
            )

    return check
