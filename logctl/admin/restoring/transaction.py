"""The transaction that makes a restore's writes conditional where brokers do not keep other producers out.

A transaction covers one partition, and commits only if no other producer's record precedes any of its batches. The
transactional id is derived from the topic, so a new run fences an earlier run on any machine.
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import Final

from logctl.admin.restoring.other_producers import producers_between
from logctl.client.admin.transactions import describe_transactions, is_id_hidden
from logctl.client.deadline import Deadline, wait_for
from logctl.client.positions import TopicPartition, list_offsets, ranges
from logctl.client.producing.transaction_requests import NO_IDENTITY, VERSION_1, TransactionRequests, protocol_of
from logctl.client.routing import Cluster
from logctl.common.advice import Command
from logctl.common.errors import AccessDenied, LogctlError
from logctl.wire.special_timestamps import LATEST

_PREFIX: Final = "logctl-restore-"
_LONG_TIMEOUT_MS: Final = 900_000
"""The default of transaction.max.timeout.ms. Each commit takes an offset, so transactions are as long as possible."""
_SHORT_TIMEOUT_MS: Final = 60_000


def may_use_transactions(cluster: Cluster, topic: str, deadline: Deadline) -> bool:
    """Return False if transactions are known to be refused. Asks no coordinator, whose lookup would create a topic."""
    if not cluster.offers("DescribeTransactions"):
        return cluster.offers("EndTxn")
    return not is_id_hidden(cluster, _PREFIX + topic, deadline)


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
        f"{_LONG_TIMEOUT_MS // 60_000} minutes until the brokers abort the transaction; then repeat your command",
    )


class RestoreTransaction:
    """The transactions of one topic's restore, one at a time."""

    def __init__(self, cluster: Cluster, topic: str) -> None:
        self.transactional_id = _PREFIX + topic
        self.identity = NO_IDENTITY
        self._cluster = cluster
        self._requests = TransactionRequests(cluster, self.transactional_id)
        self._timeout_ms = _LONG_TIMEOUT_MS
        self._commit_by: Deadline | None = None

    @property
    def max_produce_version(self) -> int | None:
        return self._requests.protocol.produce

    @property
    def is_open(self) -> bool:
        return self._commit_by is not None

    @property
    def is_due(self) -> bool:
        """Whether the open transaction has to end now, to stay well within its timeout."""
        return self._commit_by is not None and self._commit_by.expired

    def take_over(self, deadline: Deadline) -> None:
        """End the transaction of a stopped run, and fence that run. Raises LogctlError."""
        self._requests.protocol = protocol_of(self._cluster, deadline)
        if self._cluster.offers("DescribeTransactions"):
            self._commit_if_undisturbed(deadline)
        try:
            self.identity = self._requests.init_producer_id(self._timeout_ms, NO_IDENTITY, deadline)
        except LogctlError as error:
            if error.kafka_name != "INVALID_TRANSACTION_TIMEOUT":
                raise
            self._timeout_ms = _SHORT_TIMEOUT_MS
            self.identity = self._requests.init_producer_id(self._timeout_ms, NO_IDENTITY, deadline)
        self._commit_by = None

    def begin(self, place: TopicPartition, deadline: Deadline) -> None:
        """Begin a transaction with a new epoch, so that its sequence numbers start at 0."""
        assert not self.is_open, "the previous partition was not flushed"
        deadline.renew()
        if self._requests.protocol == VERSION_1:
            self.identity = self._requests.init_producer_id(self._timeout_ms, self.identity, deadline)
            self._requests.add_partitions(self.identity, place[0], [place[1]], deadline)
        self._commit_by = Deadline(self._timeout_ms / 3000)

    def commit(self, place: TopicPartition, end_offset: int, deadline: Deadline) -> int:
        """Commit, wait until consumers can read the partition up to this offset, and return the partition's end."""

        def latest(*, committed: bool) -> int:
            return list_offsets(self._cluster, {place: LATEST}, committed, deadline)[place]

        deadline.renew()
        self.identity, self._commit_by = self._requests.end(self.identity, True, deadline), None
        failure = f"partition {place[1]} of topic {place[0]} did not show the restored records as committed"
        wait_for(lambda: latest(committed=True) >= end_offset, failure, deadline)
        return latest(committed=False)

    def abort(self, deadline: Deadline) -> None:
        """Abort with a new epoch, which also fences the batches in flight."""
        deadline.renew()
        self.identity = self._requests.init_producer_id(self._timeout_ms, NO_IDENTITY, deadline)
        self._commit_by = None

    def _commit_if_undisturbed(self, deadline: Deadline) -> None:
        """Commit an open transaction whose partition has no other producer's records. After an abort the records would
        be written again, and read_uncommitted consumers would get them twice."""
        cluster = self._cluster
        for left in describe_transactions(cluster, [self.transactional_id], deadline).transactions:
            if left.state == "Ongoing" and all(
                producer == left.producer_id
                for place, span in ranges(cluster, cluster.leaders.keys() & left.places, False, deadline).items()
                for producer in producers_between(cluster, place, span, deadline)
            ):
                deadline.renew()
                self._requests.end((left.producer_id, left.producer_epoch), True, deadline)
