"""Members of a consumer group (KIP-848) that join and leave, each committing increasing offsets of its partitions.

A member continues from the offset that was committed when it got a partition. No other member may commit there until it
has released the partition or was removed by the coordinator, so the committed offset never moves back.
"""

from __future__ import annotations

from functools import partial
from typing import Any, Final

from logctl.engine.simulation.client_ledger import ExpectedTopic
from logctl.engine.simulation.clients import BASE_TOPIC, GroupClient, SimulationContext
from logctl.wire import errors
from logctl.wire.messages.consumer_group_heartbeat import (
    ConsumerGroupHeartbeatRequest,
    ConsumerGroupHeartbeatRequestTopicPartitions,
)

GROUP: Final = "together"
_HEARTBEAT_S: Final = 0.4
_SILENCE_S: Final = (3.0, 6.0)
_JOIN: Final = 0
_LEAVE: Final = -1
_NOT_A_MEMBER: Final = frozenset(
    {errors.UNKNOWN_MEMBER_ID, errors.FENCED_MEMBER_EPOCH, errors.GROUP_ID_NOT_FOUND, errors.STALE_MEMBER_EPOCH}
)


class SimulatedMember(GroupClient):
    """`positions`: the committed offset of each assigned partition; None where it is not known yet."""

    def __init__(self, world: SimulationContext, name: str) -> None:
        super().__init__(world, name, GROUP)
        self._new_member()

    def _new_member(self) -> None:
        """Continue under a new member id."""
        self._member_id = f"{self.name}-{self.random.randrange(1 << 30)}"
        self._forget_membership()

    def _forget_membership(self) -> None:
        self._epoch = _JOIN
        self._positions: dict[int, int | None] = {}
        self._heartbeat_s = 0.0

    def ask_coordinator(self, topic: ExpectedTopic) -> None:
        if self.world.time() >= self._heartbeat_s:
            self._heartbeat(topic)
        elif any(position is None for position in self._positions.values()):
            self._fetch_offsets(topic)
        elif self._positions:
            self._commit(topic)

    def _failed(self, code: int) -> None:
        """Join again after a removal from the group; look for the coordinator after a request to the wrong node."""
        self.note("group error", errors.describe(code).name)
        if code in _NOT_A_MEMBER:
            self._forget_membership()
        elif self.session.wrong_node(code):
            self._ready = False

    # Heartbeats.

    def _heartbeat(self, topic: ExpectedTopic) -> None:
        chance = self.random.random()
        if self._epoch > 0 and chance < 0.02:
            self._leave()
            return
        if chance < 0.03:
            self.note("sends no heartbeat")
            self._heartbeat_s = self.world.time() + self.random.uniform(*_SILENCE_S)
            return
        self._heartbeat_s = self.world.time() + _HEARTBEAT_S
        joins = self._epoch == _JOIN
        owned = [ConsumerGroupHeartbeatRequestTopicPartitions(topic.topic_id, sorted(self._positions))]
        request = ConsumerGroupHeartbeatRequest(
            group_id=GROUP,
            member_id=self._member_id,
            member_epoch=self._epoch,
            rebalance_timeout_ms=2000 if joins else -1,
            subscribed_topic_names=[BASE_TOPIC] if joins else None,
            topic_partitions=[] if joins else owned if self._positions else [],
        )
        self.session.ask(request, 1, self._heartbeat_answered)

    def _leave(self) -> None:
        request = ConsumerGroupHeartbeatRequest(group_id=GROUP, member_id=self._member_id, member_epoch=_LEAVE)
        self._new_member()
        self._heartbeat_s = self.world.time() + self.random.uniform(0, 2)
        self.session.ask(request, 1, lambda response: self.note("left"))

    def _heartbeat_answered(self, response: Any) -> None:
        if response.error_code:
            self._failed(response.error_code)
            return
        self._epoch = response.member_epoch
        self.progress += 1
        if response.assignment is None:
            return
        assigned = {number for one in response.assignment.topic_partitions for number in one.partitions}
        if assigned != self._positions.keys():
            self._heartbeat_s = 0.0
            self._positions = {number: self._positions.get(number) for number in sorted(assigned)}
            self.note("owns", f"{sorted(assigned)} in epoch {self._epoch}")

    # Offsets.

    def _fetch_offsets(self, topic: ExpectedTopic) -> None:
        numbers = [number for number, position in self._positions.items() if position is None]
        request = self.fetch_request(topic, numbers, member_id=self._member_id, member_epoch=self._epoch)
        committed = self.world.ledger.committed
        least = {number: committed.get((GROUP, number), -1) for number in numbers}
        self.session.ask(request, 10, partial(self._found, least))

    def _found(self, least: dict[int, int], response: Any) -> None:
        group = response.groups[0]
        if group.error_code:
            self._failed(group.error_code)
            return
        for one in (one for topic in group.topics for one in topic.partitions):
            if one.error_code or one.partition_index not in self._positions:
                continue
            offset = one.committed_offset
            self.world.ledger.commit_found(GROUP, one.partition_index, offset, least[one.partition_index])
            self._positions[one.partition_index] = offset
            self.note("goes on", f"{BASE_TOPIC}-{one.partition_index} from {offset}")

    def _commit(self, topic: ExpectedTopic) -> None:
        number = self.random.choice(sorted(self._positions))
        position = self._positions[number]
        assert position is not None
        offset = position + 1
        self._positions[number] = None
        request = self.commit_request(
            topic, number, offset, member_id=self._member_id, generation_id_or_member_epoch=self._epoch
        )
        self.session.ask(request, 10, partial(self._committed, number, offset))

    def _committed(self, number: int, offset: int, response: Any) -> None:
        code = response.topics[0].partitions[0].error_code
        if code:
            self._failed(code)
            return
        self.world.ledger.commit_answered(GROUP, number, offset)
        self.progress += 1
        if number in self._positions:
            self._positions[number] = offset
