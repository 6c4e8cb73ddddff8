"""Closes the active segments of partitions on a cluster that has no request for that.

Apache Kafka rolls a segment of a compacted topic only when a batch is appended: among other cases, if the batch's
timestamp is more than `segment.ms` after that of the segment's first batch. No setting alone rolls a quiet partition.
The commit marker of an empty transaction is such a batch, and consumers do not deliver markers to applications.
"""

from __future__ import annotations

import uuid
from collections.abc import Sequence
from typing import Final

from logctl.client.admin.cluster import topic_operations
from logctl.client.admin.transactions import is_id_denied
from logctl.client.deadline import Deadline
from logctl.client.positions import TopicPartition, by_topic
from logctl.client.routing import Cluster
from logctl.security.acl import AclOperation

TRANSACTIONAL_PREFIX: Final = "logctl-compact-"
_TRANSACTION_TIMEOUT_MS: Final = 60_000


def marker_obstacle(cluster: Cluster, topics: Sequence[str], deadline: Deadline) -> str:
    """Return why the user cannot write markers to the topics, as far as reads show that; otherwise ''."""
    if not (cluster.offers("InitProducerId") and cluster.offers("AddPartitionsToTxn")):
        return "the cluster has no transactions"
    for topic, granted in topic_operations(cluster, topics, deadline).items():
        if granted >= 0 and not granted >> AclOperation.WRITE & 1:
            return f"the write permission on topic {topic} is missing"
    if cluster.offers("DescribeTransactions") and is_id_denied(cluster, _new_id(), deadline):
        return f"the write permission on the transactional ids {TRANSACTIONAL_PREFIX}* is missing"
    return ""


def _new_id() -> str:
    return f"{TRANSACTIONAL_PREFIX}{uuid.uuid4().hex[:12]}"


class MarkerWriter:
    """Writes one transaction marker to partitions. Creating a writer raises if the user cannot use transactions."""

    def __init__(self, cluster: Cluster, deadline: Deadline) -> None:
        from logctl.client.producing.transaction_requests import NO_IDENTITY, TransactionRequests

        # Only the first transaction protocol, the default here, adds partitions without writing records to them.
        self._requests = TransactionRequests(cluster, _new_id())
        self._identity = self._requests.init_producer_id(_TRANSACTION_TIMEOUT_MS, NO_IDENTITY, deadline)

    def write(self, partitions: Sequence[TopicPartition], deadline: Deadline) -> None:
        for topic, numbers in by_topic(partitions).items():
            self._requests.add_partitions(self._identity, topic, numbers, deadline)
        self._requests.end(self._identity, True, deadline)
