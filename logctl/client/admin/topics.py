"""Topics: create, grow, delete and describe them.

`subject` is how the refusal of a topic begins, with {} for its name. `retry`: also when the results name another
controller or a quota.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping, Sequence
from copy import copy
from typing import TYPE_CHECKING, Final, NamedTuple

from logctl.client.admin.configs import TopicSettings, settings_from, topic_chunks
from logctl.client.deadline import Backoff, Deadline
from logctl.client.description import refuse_broken_api
from logctl.client.routing import Cluster, item_codes, refusal_in, top_level
from logctl.client.validation import may_validate
from logctl.common.errors import LogctlError, OperationFailed
from logctl.wire import errors
from logctl.wire.primitives import ZERO_UUID

if TYPE_CHECKING:
    from logctl.wire.messages.delete_topics import DeleteTopicsRequest
    from logctl.wire.messages.describe_topic_partitions import DescribeTopicPartitionsResponseTopic

PENDING_HINT: Final = (
    "the name of a deleted topic can be reused once every broker with a replica of the topic is running and has "
    "removed that replica"
)
CATCH_UP_S: Final = 5.0
"""How long a broker may take to show what the controller has reported."""
_PARTITIONS_PER_PAGE: Final = 2000
_DELETES_BY_ID: Final = 6


class TopicCreation(NamedTuple):
    """A topic to create. A count of -1 means the cluster's default. `assignment` lists each partition's replicas."""

    name: str
    partitions: int
    replication_factor: int
    settings: Mapping[str, str]
    assignment: Sequence[Sequence[int]] = ()


class CreatedTopic(NamedTuple):
    """A topic as it was created. `settings` is empty, and the counts are -1, if the cluster does not report them."""

    replication_factor: int
    settings: TopicSettings
    partitions: int = -1


class ExistsAfterRepeat(OperationFailed):
    """TOPIC_ALREADY_EXISTS for a request whose earlier copy may have created the topic."""


def create_topics(
    cluster: Cluster,
    creations: Iterable[TopicCreation],
    deadline: Deadline,
    subject: str = "cannot create topic {}",
    *,
    validate_only: bool = False,
    retry: bool = True,
) -> dict[str, CreatedTopic | LogctlError]:
    """Create topics with as many CreateTopics requests as needed, and return each topic or its refusal by name.

    The refusal is ExistsAfterRepeat if an earlier copy of the request may have created the topic. Raises the errors of
    `Cluster.ask`, such as Unreachable, and DeadlineExceeded if the outcome is unknown.
    """
    from logctl.wire.messages import create_topics as wire

    if validate_only and not may_validate(cluster, deadline):
        return {creation.name: CreatedTopic(-1, settings_from(())) for creation in creations}
    topics = {
        name: wire.CreatableTopic(
            name=name,
            num_partitions=partitions,
            replication_factor=factor,
            assignments=[wire.CreatableReplicaAssignment(index, list(ids)) for index, ids in enumerate(assignment)],
            configs=[wire.CreatableTopicConfig(*pair) for pair in settings.items()],
        )
        for name, partitions, factor, settings, assignment in creations
    }
    results: dict[str, CreatedTopic | LogctlError] = {}
    for names in topic_chunks({name: topic.num_partitions for name, topic in topics.items()}):
        request = wire.CreateTopicsRequest([topics[name] for name in names], deadline.left_ms, validate_only)
        response, may_be_repeated = cluster.change(request, deadline, item_codes("topics") if retry else top_level)
        for result in response.topics:
            error = refusal_in(result, subject.format(result.name), name=result.name)
            if error and result.error_code == errors.TOPIC_ALREADY_EXISTS and may_be_repeated and not validate_only:
                error = _after_repeat(error)
            settings = settings_from(result.configs or ())
            results[result.name] = error or CreatedTopic(result.replication_factor, settings, result.num_partitions)
    return results


def _after_repeat(refused: LogctlError) -> ExistsAfterRepeat:
    error = ExistsAfterRepeat(refused.message)
    vars(error).update(vars(refused))
    return error


def pending_deletions(cluster: Cluster, names: Iterable[str], deadline: Deadline) -> dict[str, LogctlError]:
    """Return a refusal for each topic that is marked for deletion in ZooKeeper, among `names` that the metadata lacks.

    Such a name stays taken until every broker has removed its replicas. Only a validation of its creation shows that.
    """
    results = create_topics(cluster, [TopicCreation(name, 1, 1, {}) for name in names], deadline, validate_only=True)
    return {
        name: OperationFailed(f"topic {name} is marked for deletion", PENDING_HINT)
        for name, result in results.items()
        if isinstance(result, LogctlError) and result.kafka_name == "TOPIC_ALREADY_EXISTS"
    }


def create_partitions(
    cluster: Cluster,
    totals: Mapping[str, int],
    deadline: Deadline,
    subject: str = "cannot add partitions to topic {}",
    *,
    assignment: Iterable[Iterable[int]] = (),
    validate_only: bool = False,
) -> dict[str, LogctlError]:
    """Grow topics to their `totals`; returns the refusals. `assignment` lists the replicas of each new partition."""
    from logctl.wire.messages import create_partitions as wire

    if validate_only and not may_validate(cluster, deadline):
        return {}
    placed = [wire.CreatePartitionsAssignment(list(ids)) for ids in assignment] or None
    failures = {}
    for names in topic_chunks(totals):
        topics = [wire.CreatePartitionsTopic(name, totals[name], placed) for name in names]
        request = wire.CreatePartitionsRequest(topics, deadline.left_ms, validate_only)
        response, may_be_repeated = cluster.change(request, deadline, item_codes("results"))
        for result in response.results:
            is_doubtful = result.error_code == errors.INVALID_PARTITIONS and may_be_repeated and not validate_only
            if is_doubtful and _has_grown_to(cluster, result.name, totals[result.name], deadline):
                continue
            if error := refusal_in(result, subject.format(result.name), name=result.name):
                failures[result.name] = error
    return failures


def _has_grown_to(cluster: Cluster, name: str, total: int, deadline: Deadline) -> bool:
    """Return whether the topic has exactly `total` partitions, once the broker has caught up with the controller."""
    patience, backoff = deadline.at_most(CATCH_UP_S), Backoff()
    while (count := len(cluster.refresh(deadline, [name]).topics[0].partitions)) < total and not patience.expired:
        backoff.pause(patience)
    return count == total


def delete_topics(
    cluster: Cluster,
    names: list[str],
    deadline: Deadline,
    subject: str = "cannot delete topic {}",
    *,
    retry: bool = True,
) -> dict[str, LogctlError]:
    """Delete topics with one request; returns the refusals."""
    refuse_broken_api(cluster, "DeleteTopics", deadline)
    request = _deletion_request(dict.fromkeys(names, ZERO_UUID), deadline)
    results = cluster.ask(request, deadline, item_codes("responses") if retry else top_level).responses
    return {
        result.name: error
        for result in results
        if result.name is not None and (error := refusal_in(result, subject.format(result.name), name=result.name))
    }


def delete_topic_by_id(cluster: Cluster, name: str, topic_id: bytes, deadline: Deadline) -> LogctlError | None:
    """Delete this topic, and no later topic of the same name. Returns the refusal; a topic that is gone is no error.
    A cluster without topic ids (before Apache Kafka 2.8) gets the name, and gets it only once."""
    from logctl.client.coordinators import newest

    if topic_id == ZERO_UUID or newest(cluster, "DeleteTopics", deadline) < _DELETES_BY_ID:
        return delete_topics(cluster, [name], deadline).get(name)
    refuse_broken_api(cluster, "DeleteTopics", deadline)
    [result] = cluster.ask(_deletion_request({name: topic_id}, deadline), deadline, item_codes("responses")).responses
    return refusal_in(result, f"cannot delete topic {name}", errors.UNKNOWN_TOPIC_ID, name=name)


def _deletion_request(topic_ids: Mapping[str, bytes], deadline: Deadline) -> DeleteTopicsRequest:
    """Build the DeleteTopics request. Topics with ZERO_UUID are deleted by name."""
    from logctl.wire.messages.delete_topics import DeleteTopicsRequest, DeleteTopicState

    topics = [DeleteTopicState(name if uuid == ZERO_UUID else None, uuid) for name, uuid in topic_ids.items()]
    return DeleteTopicsRequest(topics, list(topic_ids), deadline.left_ms)


def describe_topic_partitions(
    cluster: Cluster, names: Iterable[str], deadline: Deadline
) -> Iterator[list[DescribeTopicPartitionsResponseTopic]]:
    """Yield pages of topics with their eligible leader replicas (KIP-966); all topics if none is named.

    No topic is split between pages. Topics with an error are left out.
    """
    from logctl.wire.messages import describe_topic_partitions as wire

    request = wire.DescribeTopicPartitionsRequest([*map(wire.TopicRequest, sorted(names))], _PARTITIONS_PER_PAGE)
    begun = None
    while True:
        response = cluster.ask(request, deadline)
        page = [topic for topic in response.topics if topic.error_code == errors.NONE]
        if begun is not None and page and page[0].name == begun.name:
            page[0] = copy(page[0])  # a connection may return an unchanged response again
            page[0].partitions = begun.partitions + page[0].partitions
        cursor = response.next_cursor
        begun = page.pop() if cursor is not None and page and page[-1].name == cursor.topic_name else None
        yield page
        if cursor is None:
            return
        request.cursor = cursor
