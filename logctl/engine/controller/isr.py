"""In-sync sets as their leaders see them (AlterPartition; KIP-497, KIP-704, KIP-841, KIP-903).

A leader knows which followers keep up; the controller knows which brokers are unfenced, and their epochs. So a leader
proposes a change of the partition's current state, and the controller accepts it or answers why not.

Unlike in Apache Kafka, a leader may propose a set without itself, as it does on a full disk. Another member leads then.
"""

from __future__ import annotations

from collections.abc import Iterable, Set
from typing import Any, Final, NamedTuple

from logctl.engine.controller.brokers import check_broker
from logctl.engine.controller.decision import Controller, Decision
from logctl.engine.controller.election_rules import ElectionRules
from logctl.engine.controller.image import LOST_DIRECTORY, Image, PartitionRegistration, TopicImage
from logctl.engine.controller.leader_election import RECOVERING, SOUND
from logctl.engine.controller.partition_change_builder import change
from logctl.engine.controller.replay import changed
from logctl.wire import errors
from logctl.wire.errors import WireError
from logctl.wire.messages.alter_partition import (
    AlterPartitionRequest,
    AlterPartitionRequestPartitionData,
    AlterPartitionRequestTopicData,
    AlterPartitionResponse,
    AlterPartitionResponsePartitionData,
    AlterPartitionResponseTopicData,
    BrokerState,
)

EPOCHS_SINCE: Final = 3
"""From this version on members are named with the epochs of their brokers."""
ANY_EPOCH: Final = -1


class Barred(NamedTuple):
    """The brokers that join no in-sync set because of their disk, and those that join only a set below its minimum."""

    stalled: Set[int] = frozenset()
    on_probation: Set[int] = frozenset()


_NONE_BARRED: Final = Barred()


def alter_partition(
    controller: Controller, request: AlterPartitionRequest, version: int = EPOCHS_SINCE, barred: Barred = _NONE_BARRED
) -> Decision[AlterPartitionResponse]:
    """Each partition for itself, answered as it is afterwards. Raises WireError STALE_BROKER_EPOCH for the whole."""
    check_broker(controller.image, request.broker_id, request.broker_epoch)
    terms, records, topics = ElectionRules(controller), [], []
    for asked in request.topics:
        made = [_alter(terms, request.broker_id, asked, one, version, barred) for one in asked.partitions]
        records += [record for record, _ in made if record is not None]
        topics.append(AlterPartitionResponseTopicData(asked.topic_id, [answer for _, answer in made]))
    return Decision(records, AlterPartitionResponse(topics=topics))


def _alter(
    terms: ElectionRules,
    broker_id: int,
    asked: AlterPartitionRequestTopicData,
    wanted: AlterPartitionRequestPartitionData,
    version: int,
    barred: Barred,
) -> tuple[Any, AlterPartitionResponsePartitionData]:
    """The record, if there is one, and the line of the answer."""
    number = wanted.partition_index
    members = wanted.new_isr_with_epochs if version >= EPOCHS_SINCE else [BrokerState(one) for one in wanted.new_isr]
    try:
        topic = _topic(terms.image, asked.topic_id)
        partition = _checked(terms, topic, broker_id, wanted, members)
        joining = {member.broker_id for member in members}.difference(partition.isr)
        if joining & barred.stalled or (
            joining & barred.on_probation and len(partition.isr) >= terms.min_isr(topic, partition.replicas)
        ):
            raise WireError(errors.INELIGIBLE_REPLICA)
    except WireError as refusal:
        return None, AlterPartitionResponsePartitionData(partition_index=number, error_code=refusal.code)
    target = partition._replace(
        isr=tuple(member.broker_id for member in members), leader_recovery_state=wanted.leader_recovery_state
    )
    record = change(terms, topic, number, target)
    after = changed(partition, record) if record is not None else partition
    return record, _partition_response(number, broker_id, after)


def _partition_response(
    number: int, broker_id: int, after: PartitionRegistration
) -> AlterPartitionResponsePartitionData:
    """The change, or a reassignment that it completes, may replace the leader, which gets an error then."""
    if after.leader != broker_id:
        return AlterPartitionResponsePartitionData(partition_index=number, error_code=errors.NEW_LEADER_ELECTED)
    return AlterPartitionResponsePartitionData(
        partition_index=number,
        leader_id=after.leader,
        leader_epoch=after.leader_epoch,
        isr=list(after.isr),
        leader_recovery_state=after.leader_recovery_state,
        partition_epoch=after.partition_epoch,
    )


def _topic(image: Image, topic_id: bytes) -> TopicImage:
    topic = image.topic_by_id(topic_id)
    if topic is None:
        raise WireError(errors.UNKNOWN_TOPIC_ID, f"There is no topic with the id {topic_id.hex()}")
    return topic


def _checked(
    terms: ElectionRules,
    topic: TopicImage,
    broker_id: int,
    wanted: AlterPartitionRequestPartitionData,
    members: list[BrokerState],
) -> PartitionRegistration:
    """The partition, when the proposal is one to agree to. Raises WireError.

    A leader that knows of later epochs than this controller has another controller to talk to.
    """
    partition = topic.partitions.get(wanted.partition_index)
    if partition is None:
        raise WireError(errors.UNKNOWN_TOPIC_OR_PARTITION)
    if wanted.leader_epoch > partition.leader_epoch or wanted.partition_epoch > partition.partition_epoch:
        raise WireError(errors.NOT_CONTROLLER)
    if wanted.leader_epoch < partition.leader_epoch:
        raise WireError(errors.FENCED_LEADER_EPOCH)
    if broker_id != partition.leader:
        raise WireError(errors.INVALID_REQUEST)
    if wanted.partition_epoch < partition.partition_epoch:
        raise WireError(errors.INVALID_UPDATE_VERSION)
    _check_members(partition, wanted, [member.broker_id for member in members])
    if not all(_eligible(terms, partition, member) for member in members):
        raise WireError(errors.INELIGIBLE_REPLICA)
    return partition


def _check_members(
    partition: PartitionRegistration, wanted: AlterPartitionRequestPartitionData, isr: Iterable[int]
) -> None:
    members = list(isr)
    sane = len(set(members)) == len(members) and set(members) <= set(partition.replicas)
    recovering = wanted.leader_recovery_state == RECOVERING
    if not sane or not members or wanted.leader_recovery_state not in (SOUND, RECOVERING):
        raise WireError(errors.INVALID_REQUEST)
    if recovering and (members != [partition.leader] or partition.leader_recovery_state == SOUND):
        raise WireError(errors.INVALID_REQUEST)


def _eligible(terms: ElectionRules, partition: PartitionRegistration, member: BrokerState) -> bool:
    """Unfenced, not shutting down, and with the broker epoch under which it caught up (KIP-903)."""
    broker = terms.image.brokers.get(member.broker_id)
    return (
        broker is not None
        and broker.active
        and member.broker_epoch in (broker.epoch, ANY_EPOCH)
        and partition.directory_of(member.broker_id) != LOST_DIRECTORY
    )
