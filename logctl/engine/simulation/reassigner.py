"""The client that reassigns partitions and cancels that, elects leaders and deletes records, one request at a time.

Topics whose name begins with `LOOSE` may lose records: it requests unclean elections there.
"""

from __future__ import annotations

from collections.abc import Callable
from typing import Any, Final

from logctl.engine.simulation.client_ledger import ExpectedTopic
from logctl.engine.simulation.clients import BASE_TOPIC, SimulatedClient, SimulationContext
from logctl.wire import errors
from logctl.wire.messages.alter_partition_reassignments import (
    AlterPartitionReassignmentsRequest,
    ReassignablePartition,
    ReassignableTopic,
)
from logctl.wire.messages.delete_records import DeleteRecordsPartition, DeleteRecordsRequest, DeleteRecordsTopic
from logctl.wire.messages.elect_leaders import ElectLeadersRequest, TopicPartitions

LOOSE: Final = "u-"
_PREFERRED: Final = 0
_UNCLEAN: Final = 1
_TOLERABLE: Final = frozenset(
    {
        errors.NO_REASSIGNMENT_IN_PROGRESS,
        errors.ELECTION_NOT_NEEDED,
        errors.PREFERRED_LEADER_NOT_AVAILABLE,
        errors.OFFSET_OUT_OF_RANGE,
    }
)

Change = Callable[[ExpectedTopic, int], None]
"""Sends a request about a partition of a topic."""


class Reassigner(SimulatedClient):
    """`node_ids`: the nodes that may get replicas."""

    change_probability = 0.3
    """In each turn."""

    def __init__(self, world: SimulationContext, name: str, node_ids: list[int]) -> None:
        super().__init__(world, name)
        self._node_ids = node_ids

    def act(self) -> None:
        topic = self.some_topic()
        if self.finishing or self.session.pending or topic is None or self.random.random() > self.change_probability:
            return
        number = self.random.randrange(topic.partitions)
        changes = self.changes()
        self.random.choices(list(changes), list(changes.values()))[0](topic, number)

    def changes(self) -> dict[Change, int]:
        """The changes and their relative frequency."""
        return {self._reassign: 5, self._cancel: 2, self._elect: 4, self._elect_unclean: 2, self._delete_records: 3}

    def _on_response(self, what: str, details: str, codes: Callable[[Any], list[int]]) -> Callable[[Any], None]:
        def answered(response: Any) -> None:
            refused = [code for code in codes(response) if code]
            for code in refused:
                self.session.wrong_node(code)
            names = " ".join(errors.describe(code).name for code in refused)
            self.note(f"not {what}" if refused else what, f"{details} {names}".strip())
            if all(code in _TOLERABLE for code in refused):
                self.progress += 1

        return answered

    def _reassign(self, topic: ExpectedTopic, number: int) -> None:
        """The base topic always has at least two replicas."""
        least = 2 if topic.name == BASE_TOPIC and len(self._node_ids) > 1 else 1
        count = self.random.randint(least, min(3, len(self._node_ids)))
        self._assign(topic, number, self.random.sample(self._node_ids, count))

    def _cancel(self, topic: ExpectedTopic, number: int) -> None:
        self._assign(topic, number, None)

    def _assign(self, topic: ExpectedTopic, number: int, replicas: list[int] | None) -> None:
        self.world.ledger.spread(topic)
        reassignment = ReassignableTopic(topic.name, [ReassignablePartition(number, replicas)])
        on_response = self._on_response(
            "reassigned" if replicas else "cancelled",
            f"{topic.name}-{number} {replicas or ''}",
            lambda response: (
                [response.error_code] + [one.error_code for each in response.responses for one in each.partitions]
            ),
        )
        self.session.ask(AlterPartitionReassignmentsRequest(topics=[reassignment]), 1, on_response)

    def _elect(self, topic: ExpectedTopic, number: int, kind: int = _PREFERRED) -> None:
        request = ElectLeadersRequest(election_type=kind, topic_partitions=[TopicPartitions(topic.name, [number])])
        on_response = self._on_response(
            "elected" if kind == _PREFERRED else "elected unclean",
            f"{topic.name}-{number}",
            lambda response: (
                [response.error_code]
                + [one.error_code for each in response.replica_election_results for one in each.partition_result]
            ),
        )
        self.session.ask(request, 2, on_response)

    def elect(self, name: str, number: int) -> None:
        """Elect the preferred leader, if the client is connected and has no pending request."""
        topic = self.world.ledger.topics.get(name)
        if topic is not None and self.session.connected and not self.session.pending:
            self._elect(topic, number)

    def _elect_unclean(self, topic: ExpectedTopic, number: int) -> None:
        if topic.name.startswith(LOOSE):
            topic.lossy = True
            self._elect(topic, number, _UNCLEAN)

    def _deletion_offset(self, end_offset: int) -> int:
        return self.random.randint(0, end_offset)

    def _delete_records(self, topic: ExpectedTopic, number: int) -> None:
        partition = topic.topic_id, number
        shown = self.world.ledger.shown_end.get(partition, 0)
        if not shown or not self.session.reaches_leader(partition):
            return
        offset = self._deletion_offset(shown)
        cut_at_most = self.world.ledger.cut_at_most
        cut_at_most[partition] = max(offset, cut_at_most.get(partition, 0))
        on_response = self._on_response("deleted", f"{topic.name}-{number} below {offset}", _codes_of_deletion)

        def answered(response: Any) -> None:
            if not any(_codes_of_deletion(response)):
                cut_at_least = self.world.ledger.cut_at_least
                cut_at_least[partition] = max(offset, cut_at_least.get(partition, 0))
            on_response(response)

        deletion = DeleteRecordsTopic(topic.name, [DeleteRecordsPartition(number, offset)])
        self.session.ask_leader(partition, DeleteRecordsRequest(topics=[deletion], timeout_ms=2000), 2, answered)


def _codes_of_deletion(response: Any) -> list[int]:
    return [one.error_code for topic in response.topics for one in topic.partitions]
