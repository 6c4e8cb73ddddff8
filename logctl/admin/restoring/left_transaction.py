"""Ends the transaction that a stopped restore of release 0.8.0 has left open, so that this release can continue it.

That transaction covers one partition, and its id is derived from the topic.
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import Final

from logctl.admin.restoring.other_producers import producers_between
from logctl.client.admin.transactions import describe_transactions
from logctl.client.deadline import Deadline
from logctl.client.positions import TopicPartition, ranges
from logctl.client.producing.transaction_requests import NO_IDENTITY, TransactionRequests, protocol_of
from logctl.client.routing import Cluster
from logctl.common.advice import Command
from logctl.common.errors import AccessDenied

_PREFIX: Final = "logctl-restore-"
_LEFT_TIMEOUT_MS: Final = 900_000
_TIMEOUT_MS: Final = 60_000


def blocked_partitions(
    stable: Mapping[TopicPartition, int], ends: Mapping[TopicPartition, int], stable_later: Mapping[TopicPartition, int]
) -> list[TopicPartition]:
    """Return the partitions whose open transaction has stayed open between two readings of the last stable offsets.
    `ends` are read between those readings. A running producer commits, and a killed restore does not."""
    return sorted(place for place, offset in stable.items() if stable_later[place] == offset < ends[place])


def left_transaction_error(place: TopicPartition, principal: str | None) -> AccessDenied:
    """Return the error for a user who may not end the open transaction of a stopped restore. Such a user may not see
    the transaction's id either, so the error cannot be sure whose transaction is open."""
    topic, number = place
    name = _PREFIX + topic
    grant = Command(t"acl grant --principal {principal or 'User:NAME'} --transactional-id {name} --operation write")
    return AccessDenied(
        f"partition {number} of topic {topic} has an open transaction, probably of the stopped restore, and you need "
        f"write on the transactional id {name} to end that transaction",
        f"ask an administrator to run {grant} or {Command(t'txn terminate {name}')}, or wait up to "
        f"{_LEFT_TIMEOUT_MS // 60_000} minutes until the brokers abort the transaction; then repeat your command",
    )


def end_left_transaction(cluster: Cluster, topic: str, deadline: Deadline) -> None:
    """Commit the transaction if its partition has no other producer's records, and abort it otherwise. After an abort
    the records are written again, and read_uncommitted consumers get them twice. Raises LogctlError."""
    name = _PREFIX + topic
    requests = TransactionRequests(cluster, name)
    requests.protocol = protocol_of(cluster, deadline)
    for left in (
        describe_transactions(cluster, [name], deadline).transactions if cluster.offers("DescribeTransactions") else ()
    ):
        if left.state == "Ongoing" and all(
            producer == left.producer_id
            for place, span in ranges(cluster, cluster.leaders.keys() & left.places, False, deadline).items()
            for producer in producers_between(cluster, place, span, deadline)
        ):
            deadline.renew()
            requests.end((left.producer_id, left.producer_epoch), True, deadline)
    requests.init_producer_id(_TIMEOUT_MS, NO_IDENTITY, deadline)
