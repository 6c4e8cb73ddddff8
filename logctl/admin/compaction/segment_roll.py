"""Closes the active segments of partitions on a cluster that has no request for that.

Apache Kafka rolls a segment of a compacted topic only when a batch is appended: among other cases, if the batch's
timestamp is more than `segment.ms` after that of the segment's first batch. No setting alone rolls a quiet partition.
An erasure repeats its tombstone for that. Otherwise the commit marker of an empty transaction is such a batch, which
consumers do not deliver to applications; it is written only on request, because it can make librdkafka skip records.
"""

from __future__ import annotations

import uuid
from collections.abc import Sequence
from typing import Final, NamedTuple

from logctl.admin.listings.wording import with_noun
from logctl.client.admin.cluster import topic_operations
from logctl.client.admin.transactions import is_id_denied
from logctl.client.deadline import Deadline
from logctl.client.positions import TopicPartition, by_topic
from logctl.client.routing import Cluster
from logctl.common.advice import Command
from logctl.security.acl import AclOperation
from logctl.security.secrets import Secret

TRANSACTIONAL_PREFIX: Final = "logctl-compact-"
_TRANSACTION_TIMEOUT_MS: Final = 60_000

Tombstones = list[tuple[int, Secret]]
"""Partitions, each with a key's bytes in hexadecimal."""


def write_tombstones_to(cluster: Cluster, topic: str, tombstones: Tombstones, deadline: Deadline) -> None:
    from logctl.admin.records.single_write import write_record
    from logctl.wire.records import Record

    for number, key in tombstones:
        tombstone = Record(offset=-1, timestamp=-1, key=bytes.fromhex(key.reveal()), value=None, headers=())
        write_record(cluster, tombstone, topic, number, deadline)
        deadline.renew()


class MarkerObstacle(NamedTuple):
    """Why the user cannot write markers. `grant`: the advice for missing rights, or '' if no right would help."""

    reason: str
    grant: str = ""


def marker_obstacle(cluster: Cluster, topics: Sequence[str], deadline: Deadline) -> MarkerObstacle | None:
    """Return why the user cannot write markers to the topics, as far as reads show that."""
    if not (cluster.offers("InitProducerId") and cluster.offers("AddPartitionsToTxn")):
        return MarkerObstacle("the cluster has no transactions")
    granted = topic_operations(cluster, topics, deadline)
    options_by_resource = {}
    if denied := [topic for topic, bits in granted.items() if bits >= 0 and not bits >> AclOperation.WRITE & 1]:
        options_by_resource[with_noun("topic", denied)] = [word for topic in denied for word in ("--topic", topic)]
    if cluster.offers("DescribeTransactions") and is_id_denied(cluster, _new_id(), deadline):
        options = ["--transactional-id", TRANSACTIONAL_PREFIX, "--pattern", "prefixed"]
        options_by_resource[f"the transactional ids {TRANSACTIONAL_PREFIX}*"] = options
    if not options_by_resource:
        return None
    grant = ["--principal", cluster.client.principal or "User:NAME", "--operation", "write"]
    commands = " and ".join(str(Command(t"acl grant {grant} {options}")) for options in options_by_resource.values())
    return MarkerObstacle(
        f"the write permission on {' and on '.join(options_by_resource)} is missing",
        f"ask an administrator to run {commands}",
    )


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
