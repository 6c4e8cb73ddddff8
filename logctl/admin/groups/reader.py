"""Reading topics as a member of a group, and committing what was read.

Theory of operation
-------------------
The reader joins with the consumer protocol (KIP-848). Heartbeats are sent between two rounds of the consumer, so a
caller that does not ask for records within the session timeout loses its partitions, and joins again when it does.

Clusters without that protocol (Apache Kafka before 4.0) accept commits from outside while the group has no members.
There the reader takes every partition, and is refused when the group has members.

Only records that the caller has processed are committed, periodically and at the end: if it crashes, nothing is lost,
and a few records may be read again.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping
from typing import Final

from logctl.admin.groups.operations import is_live, live_group
from logctl.admin.groups.stored_offsets import positions_of
from logctl.client.admin.group_kinds import Group
from logctl.client.admin.groups import describe
from logctl.client.consuming.consumer import Consumer
from logctl.client.consuming.group_member import ConsumerMembership, GroupMember
from logctl.client.coordinators import Coordinators
from logctl.client.deadline import Deadline
from logctl.client.positions import TopicPartition
from logctl.client.routing import Cluster
from logctl.common.advice import Command
from logctl.common.errors import LogctlError, OperationFailed

_COMMIT_EVERY_S: Final = 5.0
_FIRST_PARTITIONS_S: Final = 10.0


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
        self._coordinators = Coordinators(cluster)
        self._group = group
        self._consumer = consumer
        self._timeout_s = timeout_s
        self._before_commit = before_commit
        membership = ConsumerMembership(lambda: consumer.topics, self._on_assigned, self._on_revoked, self._on_lost)
        self._member = GroupMember(self._coordinators, group, membership)
        self._committed: dict[TopicPartition, int] = {}
        self._next_commit = Deadline(0.0)

    def open(self, deadline: Deadline) -> None:
        """Join the group and get an assignment. Raises what `Consumer.open` does, and OperationFailed for a
        group that cannot be joined."""
        partitions = self._consumer.partitions(deadline)
        if self._member.join(deadline):
            self._consumer.assign([], {}, deadline)
            if not self._consumer.waits_for_partitions:
                self._wait_for_partitions(deadline)
        else:
            self._take_all(partitions, deadline)
        self._next_commit = Deadline(_COMMIT_EVERY_S)
        self._consumer.on_turn = self._poll

    def close(self) -> None:
        """Commit what was delivered and leave. Raises what keeps it from being committed."""
        try:
            self._commit()
        finally:
            self._member.leave(Deadline(self._timeout_s))

    # -- while it is read --------------------------------------------------------------------------------------------

    def _poll(self) -> None:
        self._member.poll(self._timeout_s)
        if self._next_commit.expired:
            self._commit()

    def _commit(self) -> None:
        self._next_commit = Deadline(_COMMIT_EVERY_S)
        new = {
            partition: offset
            for partition, offset in self._consumer.done.items()
            if self._committed.get(partition) != offset
        }
        if not new:
            return
        self._before_commit()
        self._member.commit(new, Deadline(self._timeout_s))
        self._committed.update(new)

    # -- the assignment ----------------------------------------------------------------------------------------------

    def _take_all(self, partitions: list[TopicPartition], deadline: Deadline) -> None:
        described = describe(self._coordinators, {self._group: None}, deadline)
        group = described.groups.get(self._group)
        if group is not None and is_live({"state": group.state}):
            members = [member.sentence for member in group.members]
            raise live_group(self._group, {"state": group.state, "members": members})
        if partitions:
            self._on_assigned(set(partitions), deadline)

    def _wait_for_partitions(self, deadline: Deadline) -> None:
        """Wait until the group assigns a partition, which other members may have to release first. Raises
        OperationFailed on a timeout."""
        first = deadline.at_most(_FIRST_PARTITIONS_S)
        while not self._member.assignment and not first.expired:
            first.pause(0.2)
            self._member.heartbeat(deadline)
        if not self._member.assignment:
            self._member.leave(Deadline(self._timeout_s))
            raise OperationFailed(
                f"group {self._group} assigned no partition to this consumer",
                f"run {Command(t'group members {self._group}')} to see the assignments, or add --follow to wait; "
                "logctl brokers assign no partition of a topic during a restore",
            )

    def _on_revoked(self, partitions: set[TopicPartition]) -> None:
        self._commit()
        self._drop(partitions)

    def _on_lost(self, partitions: set[TopicPartition]) -> None:
        self._consumer.note(
            f"group {self._group} revoked this consumer's partitions: records since the last commit will be read again"
        )
        self._drop(partitions)

    def _on_assigned(self, partitions: set[TopicPartition], deadline: Deadline) -> None:
        self._consumer.take(sorted(partitions), self._committed_offsets(deadline), deadline)

    def _drop(self, partitions: set[TopicPartition]) -> None:
        self._consumer.drop(partitions)
        self._committed = {
            partition: offset for partition, offset in self._committed.items() if partition not in partitions
        }

    def _committed_offsets(self, deadline: Deadline) -> Mapping[TopicPartition, int]:
        failures: dict[str, LogctlError] = {}
        without_members = Group(self._group, "", "", "", "", self._coordinators.of[self._group], ())
        positions = positions_of(self._coordinators, {self._group: without_members}, failures, deadline)
        for failure in failures.values():
            raise failure
        return {
            (topic, entry.partition): entry.offset
            for topic, entries in positions.get(self._group, {}).items()
            for entry in entries
        }
