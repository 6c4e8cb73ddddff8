"""Topics that are marked for deletion in ZooKeeper.

Such a topic leaves the metadata at once, but its name stays taken until every broker with a replica has removed it.
Only a request to validate its creation shows that.
"""

from __future__ import annotations

from collections.abc import Iterable
from typing import Final

from logctl.client.deadline import Deadline
from logctl.client.routing import Cluster
from logctl.common.errors import LogctlError, OperationFailed
from logctl.wire import errors

PENDING_HINT: Final = (
    "the name of a deleted topic can be reused once every broker with a replica of the topic is running and has "
    "removed that replica"
)


def pending_deletions(cluster: Cluster, names: Iterable[str], deadline: Deadline) -> dict[str, LogctlError]:
    """A refusal for each topic that is marked for deletion, among `names` that the metadata lacks."""
    from logctl.wire.messages.create_topics import CreatableTopic, CreateTopicsRequest

    topics = [CreatableTopic(name=name, num_partitions=1, replication_factor=1) for name in names]
    request = CreateTopicsRequest(topics=topics, timeout_ms=deadline.left_ms, validate_only=True)
    response = cluster.ask(request, deadline, lambda answer: [result.error_code for result in answer.topics])
    return {
        result.name: OperationFailed(f"topic {result.name} is marked for deletion", PENDING_HINT)
        for result in response.topics
        if result.error_code == errors.TOPIC_ALREADY_EXISTS
    }
