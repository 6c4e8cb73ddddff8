"""Waiting for reassignments: the progress reports, and the requests to a cluster without progress."""

from __future__ import annotations

from collections.abc import Callable, Generator, Iterator
from typing import Any

import pytest
from support.fakes.scripted import ScriptedBroker
from support.sessions import session_of

from logctl.admin.changes.events import Progressed, Verified
from logctl.admin.changes.executor import execute
from logctl.admin.changes.operation import Change, Plan, Step
from logctl.admin.changes.snapshot import Resource, SnapshotRequest
from logctl.admin.moves.owned_throttles import ThrottleClaim, restore_throttles
from logctl.admin.moves.reassignments import held, observe_moves, observe_replicas
from logctl.admin.moves.throttles import RATES, REPLICAS
from logctl.admin.moves.wave_run import move_replicas
from logctl.client.connection.client import Client, parse_addresses
from logctl.client.deadline import Deadline
from logctl.client.routing import Cluster
from logctl.common.errors import DeadlineExceeded, LogctlError, OperationFailed
from logctl.wire import errors
from logctl.wire.messages.alter_partition_reassignments import (
    AlterPartitionReassignmentsResponse,
    ReassignablePartitionResponse,
    ReassignableTopicResponse,
)
from logctl.wire.messages.describe_configs import (
    DescribeConfigsResourceResult,
    DescribeConfigsResponse,
    DescribeConfigsResult,
)
from logctl.wire.messages.list_partition_reassignments import (
    ListPartitionReassignmentsResponse,
    OngoingPartitionReassignment,
    OngoingTopicReassignment,
)
from logctl.wire.messages.metadata import (
    MetadataResponse,
    MetadataResponseBroker,
    MetadataResponsePartition,
    MetadataResponseTopic,
)


class Moving:
    """A broker that moves `a:0` from broker 1 to broker 2, at the word of the test."""

    def __init__(self, broker: ScriptedBroker) -> None:
        self.over = False
        self.cancelled = False
        self.code = errors.NONE
        self._broker = broker
        broker.answer("Metadata", self._metadata)
        broker.answer("ListPartitionReassignments", self._list)
        broker.answer("AlterPartitionReassignments", self._alter)
        broker.answer("DescribeConfigs", self._configs)

    def _metadata(self, request: Any, version: int) -> MetadataResponse:
        replicas = [1] if self.cancelled else [2] if self.over else [2, 1]
        partition = MetadataResponsePartition(partition_index=0, leader_id=1, replica_nodes=replicas, isr_nodes=[1])
        return MetadataResponse(
            cluster_id="scripted",
            controller_id=1,
            brokers=[MetadataResponseBroker(node_id=1, host="127.0.0.1", port=self._broker.port)],
            topics=[MetadataResponseTopic(name="a", topic_id=b"a" * 16, partitions=[partition])],
        )

    def _list(self, request: Any, version: int) -> ListPartitionReassignmentsResponse:
        if self.over or self.cancelled:
            return ListPartitionReassignmentsResponse()
        one = OngoingPartitionReassignment(replicas=[2, 1], adding_replicas=[2], removing_replicas=[1])
        return ListPartitionReassignmentsResponse(topics=[OngoingTopicReassignment("a", [one])])

    def _alter(self, request: Any, version: int) -> AlterPartitionReassignmentsResponse:
        one = ReassignablePartitionResponse(error_code=self.code)
        return AlterPartitionReassignmentsResponse(responses=[ReassignableTopicResponse("a", [one])])

    def _configs(self, request: Any, version: int) -> DescribeConfigsResponse:
        """`a` is throttled, and broker 1 has the rate."""
        events = {
            4: DescribeConfigsResourceResult(RATES[0], "5000", config_source=2),
            2: DescribeConfigsResourceResult(REPLICAS[0], "0:1", config_source=1),
        }
        return DescribeConfigsResponse(
            results=[
                DescribeConfigsResult(
                    resource_type=one.resource_type,
                    resource_name=one.resource_name,
                    configs=[events[one.resource_type]],
                )
                for one in request.resources
            ]
        )


@pytest.fixture
def cluster() -> Iterator[tuple[Cluster, Moving]]:
    with ScriptedBroker() as broker, Client(parse_addresses(broker.bootstrap)) as client:
        yield Cluster(client), Moving(broker)


Outcome = dict[Resource, LogctlError | None]


def begun(cluster: Cluster, deadline: Deadline) -> Generator[Any, None, Any]:
    found = move_replicas(session_of(cluster, deadline), {"partitions": [["a", 0, [2]]]}, False)
    assert isinstance(found, Generator)
    return found


def ended(steps: Generator[Any, None, Any], each: Callable[[Any], None]) -> Any:
    while True:
        try:
            each(next(steps))
        except StopIteration as end:
            return end.value


def test_a_partition_is_where_it_was_until_the_move_is_over(cluster: tuple[Cluster, Moving]) -> None:
    client, moving = cluster
    assert observe_replicas(session_of(client, Deadline(5)), ("a:0",)).states == {
        "a:0": {"brokers": [1], "in_progress": True}
    }
    seen = observe_moves(session_of(client, Deadline(5)), ("all",)).states["all"]
    assert seen == {"a:0": {"adding": [2], "removing": [1]}}
    moving.over = True
    assert observe_replicas(session_of(client, Deadline(5)), ("a:0", "a:7")).states == {
        "a:0": {"brokers": [2], "replicas": [2]}
    }


def test_the_step_waits_for_the_replica_and_reports_progress(cluster: tuple[Cluster, Moving]) -> None:
    client, moving = cluster
    events: list[Progressed] = []

    def each(event: Progressed) -> None:
        events.append(event)
        moving.over = len(events) == 3

    assert ended(begun(client, Deadline(30)), each) == {held(("a", 0)): None}
    assert [(event.done, event.total) for event in events] == [(0, 1), (0, 1), (0, 1), (1, 1)]
    assert [event.throttle_bytes_per_s for event in events] == [None, 5000, 5000, None], "what holds it back"


def test_a_move_without_progress_times_out_and_goes_on_in_the_cluster(cluster: tuple[Cluster, Moving]) -> None:
    with pytest.raises(DeadlineExceeded, match="with 1 partition left to move") as late:
        ended(begun(cluster[0], Deadline(0.5)), lambda event: None)
    assert late.value.hint.startswith("start broker 2, and the cluster continues the reassignment")
    assert late.value.hint.endswith("`logctl reassign cancel a:0`")


def test_progress_renews_the_deadline() -> None:
    now = [0.0]
    deadline = Deadline(10.0, clock=lambda: now[0])
    now[0] = 9.0
    deadline.renew()
    now[0] = 18.0
    assert not deadline.expired


def test_a_refusal_is_reported_with_its_partition(cluster: tuple[Cluster, Moving]) -> None:
    client, moving = cluster
    moving.code = errors.INVALID_REPLICA_ASSIGNMENT
    [(resource, error)] = ended(begun(client, Deadline(5)), lambda event: None).items()
    assert str(resource) == "replicas a:0"
    assert isinstance(error, OperationFailed)
    assert "cannot move a:0: INVALID_REPLICA_ASSIGNMENT" in str(error)


def test_a_move_cancelled_by_another_client_is_reported_as_cancelled(cluster: tuple[Cluster, Moving]) -> None:
    client, moving = cluster
    steps = begun(client, Deadline(20))

    def cancel(event: Any) -> None:
        if isinstance(event, Progressed):
            moving.cancelled = True

    outcomes = ended(steps, cancel)
    [error] = outcomes.values()
    assert isinstance(error, OperationFailed)
    assert error.message == "the reassignment of a:0 was cancelled"


def test_a_cancel_stops_what_still_moves_and_names_what_has_arrived() -> None:
    def alter(request: Any, version: int) -> AlterPartitionReassignmentsResponse:
        moving.cancelled = True
        results = [
            ReassignablePartitionResponse(0),
            ReassignablePartitionResponse(1, errors.NO_REASSIGNMENT_IN_PROGRESS),
        ]
        return AlterPartitionReassignmentsResponse(responses=[ReassignableTopicResponse("a", results)])

    moves = Resource("move", "a:0"), Resource("move", "a:1")
    changes = tuple(Change(resource, {"adding": [2], "removing": [1]}, None) for resource in moves)
    step = Step("move.cancel", "cancel", {"partitions": [["a", 0], ["a", 1]]})
    plan = Plan("cancel", changes, (step,), wants=SnapshotRequest(resources=moves))
    with ScriptedBroker() as broker, Client(parse_addresses(broker.bootstrap)) as client:
        moving = Moving(broker)
        broker.answer("AlterPartitionReassignments", alter)
        events = list(execute(plan, session_of(Cluster(client), Deadline(5)), lambda *_: ()))
    assert [event.sentence for event in events if isinstance(event, Verified)] == [
        "cancelled the reassignment of a:0",
        "the reassignment of a:1 had already ended, so there was nothing to cancel",
    ]


def test_throttles_that_stay_are_a_failure(cluster: tuple[Cluster, Moving]) -> None:
    with pytest.raises(OperationFailed, match="cannot be removed while partitions are moving"):
        restore_throttles(
            session_of(cluster[0], Deadline(5)), {"claim": ThrottleClaim(1, {"a": [0]}, {}, {})._asdict()}, False
        )
