"""Closes the active segments of partitions on a cluster that has no request for that.

Apache Kafka rolls a segment of a compacted topic only when a batch is appended: among other cases, if the batch's
timestamp is more than `segment.ms` after that of the segment's first batch. No setting alone rolls a quiet partition.
The commit marker of an empty transaction is such a batch, and consumers do not deliver markers to applications.
"""

from __future__ import annotations

import uuid
from collections.abc import Sequence
from typing import Final

from logctl.client.deadline import Deadline
from logctl.client.positions import TopicPartition, by_topic
from logctl.client.routing import Cluster

TRANSACTIONAL_PREFIX: Final = "logctl-compact-"
_TRANSACTION_TIMEOUT_MS: Final = 60_000


class MarkerWriter:
    """Writes one transaction marker to partitions. Creating a writer raises if the user cannot use transactions."""

    def __init__(self, cluster: Cluster, deadline: Deadline) -> None:
        from logctl.client.producing.transaction_requests import NO_IDENTITY, TransactionRequests

        # Only the first transaction protocol, the default here, adds partitions without writing records to them.
        self._requests = TransactionRequests(cluster, f"{TRANSACTIONAL_PREFIX}{uuid.uuid4().hex[:12]}")
        self._identity = self._requests.init_producer_id(_TRANSACTION_TIMEOUT_MS, NO_IDENTITY, deadline)

    def write(self, partitions: Sequence[TopicPartition], deadline: Deadline) -> None:
        for topic, numbers in by_topic(partitions).items():
            self._requests.add_partitions(self._identity, topic, numbers, deadline)
        self._requests.end(self._identity, True, deadline)
