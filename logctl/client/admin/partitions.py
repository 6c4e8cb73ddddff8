"""Partitions: reassignments (KIP-455), leader elections (KIP-460), and the deletion of their first records."""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from typing import TYPE_CHECKING, Final

from logctl.client.admin.refusals import classified_refusal
from logctl.client.capabilities import need
from logctl.client.connection.client import Gathered, Lost
from logctl.client.deadline import Backoff, Deadline
from logctl.client.description import Trait
from logctl.client.positions import TopicPartition, by_topic
from logctl.client.routing import Cluster, PartitionReassignment, refusal, refusal_in
from logctl.common.advice import Command
from logctl.common.errors import DeadlineExceeded, LogctlError, OperationFailed
from logctl.wire import errors

if TYPE_CHECKING:
    from logctl.wire.messages.alter_partition_reassignments import ReassignablePartitionResponse
    from logctl.wire.messages.delete_records import DeleteRecordsRequest, DeleteRecordsResponse
    from logctl.wire.messages.elect_leaders import ElectLeadersResponse, PartitionResult

PartitionOutcomes = dict[TopicPartition, LogctlError | None]
_MOVED: Final = frozenset((errors.NOT_LEADER_OR_FOLLOWER, errors.LEADER_NOT_AVAILABLE, errors.REPLICA_NOT_AVAILABLE))


def under_way(
    cluster: Cluster, partitions: Iterable[TopicPartition] | None, deadline: Deadline
) -> dict[TopicPartition, PartitionReassignment]:
    """Return the running reassignments of these partitions, or of all with None. Raises the refusal."""
    from logctl.wire.messages import list_partition_reassignments as wire

    need(cluster, "ListPartitionReassignments", deadline)
    topics = [wire.ListPartitionReassignmentsTopics(*topic) for topic in by_topic(partitions or ()).items()]
    request = wire.ListPartitionReassignmentsRequest(deadline.left_ms, None if partitions is None else topics)
    response = cluster.ask(request, deadline)
    if error := refusal_in(response, "cannot list the running reassignments"):
        raise classified_refusal(cluster, Trait.REASSIGNMENT, error, deadline)
    return {
        (topic.name, entry.partition_index): PartitionReassignment(
            tuple(entry.adding_replicas), tuple(entry.removing_replicas), tuple(entry.replicas)
        )
        for topic in response.topics
        for entry in topic.partitions
        # A cluster that cannot start a reassignment may list all of its partitions.
        if entry.adding_replicas or entry.removing_replicas or cluster.offers("AlterPartitionReassignments")
    }


def alter_reassignments(
    cluster: Cluster, targets: Mapping[TopicPartition, Sequence[int] | None], deadline: Deadline
) -> tuple[PartitionOutcomes, set[TopicPartition]]:
    """Start reassignments, or cancel them with None. Returns the refusal of each partition or None, and the
    partitions whose reassignment had already ended."""
    from logctl.wire.messages import alter_partition_reassignments as wire

    topics: dict[str, list[wire.ReassignablePartition]] = {}
    for (topic, number), ids in targets.items():
        topics.setdefault(topic, []).append(wire.ReassignablePartition(number, None if ids is None else list(ids)))
    entries = [wire.ReassignableTopic(*topic) for topic in topics.items()]
    response = cluster.ask(wire.AlterPartitionReassignmentsRequest(deadline.left_ms, topics=entries), deadline)
    if error := refusal_in(response, "cannot move replicas"):
        return dict.fromkeys(targets, error), set()
    results = {(topic.name, part.partition_index): part for topic in response.responses for part in topic.partitions}
    ended = {key for key, result in results.items() if result.error_code == errors.NO_REASSIGNMENT_IN_PROGRESS}
    return {key: _reassigned(key, results.get(key), cancels=ids is None) for key, ids in targets.items()}, ended


def _reassigned(
    partition: TopicPartition, result: ReassignablePartitionResponse | None, *, cancels: bool
) -> LogctlError | None:
    if result is None:
        return OperationFailed(f"the cluster reported no result for the reassignment request for {_text(partition)}")
    verb = "cancel the reassignment of" if cancels else "move"
    return refusal_in(result, f"cannot {verb} {_text(partition)}", errors.NO_REASSIGNMENT_IN_PROGRESS)


def elect_leaders(
    cluster: Cluster, election_type: int, partitions: Sequence[TopicPartition], deadline: Deadline
) -> PartitionOutcomes:
    """Elect leaders, and return the refusal of each partition or None. An election that is not needed is no error."""
    from logctl.wire.messages.elect_leaders import ElectLeadersRequest, TopicPartitions

    topics = [TopicPartitions(*topic) for topic in by_topic(partitions).items()]
    request = ElectLeadersRequest(election_type=election_type, topic_partitions=topics, timeout_ms=deadline.left_ms)
    response = cluster.ask(request, deadline, _election_codes)
    if response.error_code != errors.NONE:
        return dict.fromkeys(partitions, refusal("cannot elect leaders", response.error_code))
    return {
        key: refusal_in(result, f"cannot elect a leader of partition {_text(key)}", errors.ELECTION_NOT_NEEDED)
        for key, result in _election_results(response).items()
    }


def _election_results(response: ElectLeadersResponse) -> dict[TopicPartition, PartitionResult]:
    topics = response.replica_election_results
    return {(topic.topic, result.partition_id): result for topic in topics for result in topic.partition_result}


def _election_codes(response: ElectLeadersResponse) -> list[int]:
    return [response.error_code, *(result.error_code for result in _election_results(response).values())]


def delete_records(cluster: Cluster, before: Mapping[TopicPartition, int], deadline: Deadline) -> PartitionOutcomes:
    """Delete the records before these offsets: each leader is asked once, and those that moved are followed. A
    partition whose response was lost or late has no entry: its first offset shows the outcome."""
    outcomes: PartitionOutcomes = {}
    pending, backoff = list(before), Backoff()
    if any(partition not in cluster.leaders for partition in pending):
        cluster.refresh(deadline, by_topic(pending))
    while True:
        grouped = cluster.by_leader(pending)
        leaderless = grouped.pop(-1, [])
        requests = {node: _delete_request(led, before, deadline) for node, led in grouped.items()}
        pending = [*leaderless, *_take_deletions(cluster.scatter(requests, deadline), grouped, outcomes)]
        if not pending or deadline.expired:
            return outcomes | {partition: no_leader(partition) for partition in pending}
        backoff.pause(deadline)
        cluster.refresh(deadline, by_topic(pending))


def _delete_request(
    led: list[TopicPartition], before: Mapping[TopicPartition, int], deadline: Deadline
) -> DeleteRecordsRequest:
    from logctl.wire.messages.delete_records import DeleteRecordsPartition, DeleteRecordsRequest, DeleteRecordsTopic

    topics = [
        DeleteRecordsTopic(name, [DeleteRecordsPartition(number, before[name, number]) for number in numbers])
        for name, numbers in by_topic(led).items()
    ]
    return DeleteRecordsRequest(topics=topics, timeout_ms=deadline.left_ms)


def _take_deletions(
    gathered: Gathered[int, DeleteRecordsResponse],
    grouped: Mapping[int, list[TopicPartition]],
    outcomes: PartitionOutcomes,
) -> list[TopicPartition]:
    """Add the results to `outcomes`; returns the partitions that have moved to another leader."""
    moved: list[TopicPartition] = []
    for response in gathered.answers.values():
        for topic in response.topics:
            for entry in topic.partitions:
                partition = topic.name, entry.partition_index
                if entry.error_code in _MOVED:
                    moved.append(partition)
                else:
                    outcomes[partition] = _deleted(partition, entry.error_code)
    for node, error in gathered.missing.items():
        if not isinstance(error, DeadlineExceeded | Lost):
            outcomes.update(dict.fromkeys(grouped[node], error))
    return moved


def _deleted(partition: TopicPartition, code: int) -> LogctlError | None:
    if code == errors.NONE or code == errors.REQUEST_TIMED_OUT:
        return None
    hint = ""
    if code == errors.KAFKA_STORAGE_ERROR:
        hint = (
            f"a deletion needs a working disk with some free space; {Command('cluster health')} shows the disk's state"
        )
    elif code == errors.POLICY_VIOLATION:
        hint = (
            f"{Command('topic trim')} can trim a compacted topic if you have describe-configs and alter-configs on it"
        )
    return refusal(f"cannot delete records from partition {_text(partition)}", code, hint=hint)


def no_leader(partition: TopicPartition) -> LogctlError:
    return OperationFailed(
        f"partition {_text(partition)} has no leader",
        f"run {Command('partition list --offline')} to find the brokers to start",
    )


def _text(partition: TopicPartition) -> str:
    return f"{partition[0]}:{partition[1]}"
