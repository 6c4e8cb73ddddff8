"""Reading topics as a member of a group, and committing what was read.

Theory of operation
-------------------
With the newer consumer protocol (KIP-848) one request does everything: ConsumerGroupHeartbeat joins, keeps the
membership, receives the assigned partitions and confirms that others were revoked. It is sent between two rounds of the
consumer, so a caller that does not ask for the next records within the session timeout loses its
partitions, and joins again when it does.

Clusters without that protocol (Apache Kafka before 4.0) accept commits from outside while the group has no members.
There the reader takes every partition, and is refused when the group has members.

Only records that the caller has processed are committed, periodically and at the end: if it crashes, nothing is lost,
and a few records may be read again.
"""

from __future__ import annotations

import base64
import uuid
from collections.abc import Callable, Iterable, Mapping
from typing import Any, Final

from logctl.admin.groups.changes import commit_request, worst_code
from logctl.admin.groups.groups import describe
from logctl.admin.groups.kinds import Group
from logctl.admin.groups.lag import positions_of
from logctl.admin.groups.operations import is_live, live_group
from logctl.client.consumer import Consumer
from logctl.client.coordinators import Coordinators, GroupResult, newest
from logctl.client.deadline import Deadline
from logctl.client.positions import TopicPartition
from logctl.client.routing import Cluster, refusal
from logctl.errors import LogctlError, OperationFailed
from logctl.wire import errors

_COMMIT_EVERY_S: Final = 5.0
_FIRST_PARTITIONS_S: Final = 10.0
_REBALANCE_MS: Final = 60_000
_JOINS: Final = 0
_LEAVES: Final = -1
_OUTSIDE: Final = -1
"""The epoch of a commit from outside the group."""
_LOST_ITS_PLACE: Final = (errors.UNKNOWN_MEMBER_ID, errors.FENCED_MEMBER_EPOCH)


class GroupReader:
    """Gives `consumer` the partitions that `group` assigns to it. `before_commit` flushes the
    output."""

    def __init__(
        self,
        cluster: Cluster,
        group: str,
        consumer: Consumer,
        timeout_s: float,
        before_commit: Callable[[], None] = lambda: None,
    ) -> None:
        self._cluster = cluster
        self._coordinators = Coordinators(cluster)
        self._group = group
        self._consumer = consumer
        self._timeout_s = timeout_s
        self._before_commit = before_commit
        self._member_id = ""
        self._epoch = _OUTSIDE
        self._topics: list[str] = []
        self._owned: set[TopicPartition] = set()
        self._committed: dict[TopicPartition, int] = {}
        self._next_beat = self._next_commit = Deadline(0.0)

    def open(self, deadline: Deadline) -> None:
        """Join the group and get an assignment. Raises what `Consumer.open` does, and OperationFailed for a
        group that cannot be joined."""
        places = self._consumer.partitions(deadline)
        self._consumer.is_member = self._try_to_join(deadline)
        if not self._consumer.is_member:
            self._take_all(places, deadline)
        elif not self._consumer.waits_for_partitions:
            self._wait_for_partitions(deadline)
        self._next_commit = Deadline(_COMMIT_EVERY_S)
        self._consumer.on_turn = self._tend

    def close(self) -> None:
        """Commit what was delivered and leave. Raises what keeps it from being committed."""
        try:
            self._commit()
        finally:
            self._leave()

    # -- while it is read --------------------------------------------------------------------------------------------

    def _tend(self) -> None:
        if self._epoch != _OUTSIDE and self._next_beat.expired:
            self._beat(Deadline(self._timeout_s))
        if self._next_commit.expired:
            self._commit()

    def _commit(self) -> None:
        self._next_commit = Deadline(_COMMIT_EVERY_S)
        new = {place: at for place, at in self._consumer.done.items() if self._committed.get(place) != at}
        if not new:
            return
        self._before_commit()
        deadline = Deadline(self._timeout_s)
        code, result = self._ask(self._commit_request(new), deadline)
        if code == errors.STALE_MEMBER_EPOCH:
            self._beat(deadline)
            code, result = self._ask(self._commit_request(new), deadline)
        if code:
            raise refusal(f"cannot commit offsets of group {self._group}", code, result)
        self._committed.update(new)

    def _commit_request(self, offsets: Mapping[TopicPartition, int]) -> Any:
        return commit_request(self._cluster, self._group, offsets, self._member_id, self._epoch)

    def _ask(self, request: Any, deadline: Deadline) -> tuple[int, Any]:
        """The error code with the broker's sentence, or 0 with the response."""

        def read(_: Any, response: Any) -> Iterable[GroupResult]:
            responses.append(response)
            yield GroupResult(self._group, worst_code(response), None, response)

        responses: list[Any] = []
        final = tuple(errors.ERRORS)
        answers = self._coordinators.ask([self._group], lambda names: request, read, deadline, final=final)
        for failure in answers.failures.values():
            raise failure
        code = answers.refused.get(self._group, errors.NONE)
        return (code, getattr(responses[-1], "error_message", None)) if code else (code, responses[-1])

    # -- the place in the group --------------------------------------------------------------------------------------

    def _take_all(self, places: list[TopicPartition], deadline: Deadline) -> None:
        described = describe(self._coordinators, {self._group: None}, deadline)
        found = described.groups.get(self._group)
        if found is not None and is_live({"state": found.state}):
            raise live_group(self._group, {"state": found.state, "members": [one.sentence for one in found.members]})
        self._own(set(places), deadline)

    def _try_to_join(self, deadline: Deadline) -> bool:
        """False without the consumer protocol. A broker lists its API also where the protocol is switched off."""
        if newest(self._cluster, "ConsumerGroupHeartbeat", deadline) < 0:
            return False
        try:
            self._join(deadline)
        except OperationFailed as error:
            if error.kafka_name != "UNSUPPORTED_VERSION":
                raise
            self._member_id, self._epoch = "", _OUTSIDE
            return False
        return True

    def _join(self, deadline: Deadline) -> None:
        self._member_id = base64.urlsafe_b64encode(uuid.uuid4().bytes).decode().rstrip("=")
        self._epoch = _JOINS
        self._beat(deadline)

    def _wait_for_partitions(self, deadline: Deadline) -> None:
        """Others may have to give up some first. Raises OperationFailed when none comes."""
        first = deadline.at_most(_FIRST_PARTITIONS_S)
        while not self._owned and not first.expired:
            first.pause(0.2)
            self._beat(deadline)
        if not self._owned:
            self._leave()
            raise OperationFailed(
                f"group {self._group} assigned no partition to this consumer",
                f"run `logctl group members {self._group}` to see the assignments, or add --follow to wait",
            )

    def _beat(self, deadline: Deadline) -> None:
        from logctl.wire.messages.consumer_group_heartbeat import ConsumerGroupHeartbeatRequest

        joins = self._epoch == _JOINS
        subscribed, self._topics = self._topics, sorted(self._consumer.topics)
        request = ConsumerGroupHeartbeatRequest(
            group_id=self._group,
            member_id=self._member_id,
            member_epoch=self._epoch,
            rebalance_timeout_ms=_REBALANCE_MS if joins else -1,
            subscribed_topic_names=self._topics if joins or self._topics != subscribed else None,
            topic_partitions=[] if joins else self._owned_by_id(),
        )
        code, answer = self._ask(request, deadline)
        if code in _LOST_ITS_PLACE and not joins:
            self._consumer.note(
                f"group {self._group} revoked this consumer's partitions: records since the last commit are read again"
            )
            self._drop(self._owned)
            self._join(deadline)
            return
        if code:
            raise refusal(f"group {self._group} cannot be joined", code, answer)
        self._member_id, self._epoch = answer.member_id or self._member_id, answer.member_epoch
        self._next_beat = Deadline(answer.heartbeat_interval_ms / 1000)
        if answer.assignment is not None:
            self._adopt(answer.assignment, deadline)

    def _owned_by_id(self) -> list[Any]:
        from logctl.wire.messages.consumer_group_heartbeat import ConsumerGroupHeartbeatRequestTopicPartitions

        by_topic: dict[str, list[int]] = {}
        for topic, number in sorted(self._owned):
            by_topic.setdefault(topic, []).append(number)
        ids = self._cluster.topic_ids
        return [ConsumerGroupHeartbeatRequestTopicPartitions(ids[name], numbers) for name, numbers in by_topic.items()]

    def _adopt(self, assignment: Any, deadline: Deadline) -> None:
        """Release revoked partitions, once they are committed, and begin with new ones."""
        names = {topic_id: name for name, topic_id in self._cluster.topic_ids.items()}
        target = {
            (names[entry.topic_id], number)
            for entry in assignment.topic_partitions
            if entry.topic_id in names
            for number in entry.partitions
        }
        if target == self._owned:
            return
        if gone := self._owned - target:
            self._commit()
            self._drop(gone)
        self._own(target - self._owned, deadline)
        self._next_beat = Deadline(0.0)  # the coordinator waits for the confirmation

    def _own(self, places: set[TopicPartition], deadline: Deadline) -> None:
        if not places:
            return
        held = self._positions(deadline)
        self._consumer.take(sorted(places), {at: held[at] for at in places if at in held}, deadline)
        self._owned |= places

    def _drop(self, places: set[TopicPartition]) -> None:
        self._consumer.drop(places)
        self._committed = {place: at for place, at in self._committed.items() if place not in places}
        self._owned = self._owned - places

    def _positions(self, deadline: Deadline) -> Mapping[TopicPartition, int]:
        """What the group has committed."""
        failures: dict[str, LogctlError] = {}
        without_members = Group(self._group, "", "", "", "", self._coordinators.of[self._group], ())
        found = positions_of(self._coordinators, {self._group: without_members}, failures, deadline)
        for failure in failures.values():
            raise failure
        return {
            (topic, entry.partition_index): entry.committed_offset
            for topic, entries in found.get(self._group, {}).items()
            for entry in entries
        }

    def _leave(self) -> None:
        if self._epoch in (_OUTSIDE, _JOINS):
            return
        from logctl.wire.messages.consumer_group_heartbeat import ConsumerGroupHeartbeatRequest

        request = ConsumerGroupHeartbeatRequest(
            group_id=self._group, member_id=self._member_id, member_epoch=_LEAVES
        )
        self._epoch = _OUTSIDE
        self._ask(request, Deadline(self._timeout_s))
