"""The requests of a transactional producer to the transaction coordinator and to group coordinators.

All of them may be repeated, so each is sent again until it gets a final error code or the deadline has passed: after
a lost connection, to a coordinator that has moved or is loading, and while the markers of the previous transaction are
being written (CONCURRENT_TRANSACTIONS).

The version of a request selects the protocol. With transaction.version 2 (KIP-890) brokers add partitions to the
transaction themselves, and EndTxn returns a new epoch. Without it, requests stay below the versions that mean this.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Mapping
from typing import TYPE_CHECKING, Final, NamedTuple

from logctl.client.capabilities import versions_request
from logctl.client.connection.link import Address, NotOffered
from logctl.client.coordinators import GROUP, TRANSACTION, GroupMetadata, find_request, newest
from logctl.client.deadline import Backoff, Deadline
from logctl.client.positions import TopicPartition, by_topic
from logctl.client.routing import Cluster, refusal, top_level
from logctl.common.advice import Command
from logctl.common.errors import DeadlineExceeded, LogctlError, Unreachable
from logctl.wire import errors
from logctl.wire.messages.add_offsets_to_txn import AddOffsetsToTxnRequest
from logctl.wire.messages.add_partitions_to_txn import AddPartitionsToTxnRequest, AddPartitionsToTxnTopic
from logctl.wire.messages.end_txn import EndTxnRequest
from logctl.wire.messages.init_producer_id import InitProducerIdRequest
from logctl.wire.messages.txn_offset_commit import (
    TxnOffsetCommitRequest,
    TxnOffsetCommitRequestPartition,
    TxnOffsetCommitRequestTopic,
)
from logctl.wire.schema import Message, RequestMessage

if TYPE_CHECKING:
    from logctl.wire.messages.add_partitions_to_txn import AddPartitionsToTxnResponse
    from logctl.wire.messages.txn_offset_commit import TxnOffsetCommitResponse

Identity = tuple[int, int]
"""Producer id and epoch."""
NO_IDENTITY: Final = (-1, -1)

_FIRST_INIT_WITH_EPOCH: Final = 3
_LAST_ADD_PARTITIONS_OF_CLIENTS: Final = 3
_FIRST_BACKOFF_S: Final = 0.005
_ATTEMPT_S: Final = 10.0
"""A coordinator that is silent for this long is looked up again: another broker may have taken over."""
_PERHAPS_APPLIED: Final = frozenset(
    (errors.NOT_COORDINATOR, errors.COORDINATOR_NOT_AVAILABLE, errors.REQUEST_TIMED_OUT, errors.UNKNOWN_SERVER_ERROR)
)
"""A coordinator also answers these when it has appended the change to its log, and could not await the replicas."""


class MaxVersions(NamedTuple):
    """The newest request versions of one transaction protocol; None is no limit."""

    produce: int | None
    end_txn: int | None
    txn_offset_commit: int


VERSION_1: Final = MaxVersions(11, 4, 4)
VERSION_2: Final = MaxVersions(None, None, 5)


def protocol_of(cluster: Cluster, deadline: Deadline) -> MaxVersions:
    """The transaction protocol that the cluster has finalized. Raises NotOffered."""
    if newest(cluster, "EndTxn", deadline) < 0 or newest(cluster, "InitProducerId", deadline) < _FIRST_INIT_WITH_EPOCH:
        raise NotOffered("this cluster does not offer transactions with epoch bumps (added in Apache Kafka 2.5)")
    response = cluster.ask(versions_request(), deadline)
    levels = {feature.name: feature.max_version_level for feature in response.finalized_features}
    return VERSION_2 if levels.get("transaction.version", 0) >= 2 else VERSION_1


class TransactionRequests:
    """The requests of one transactional id. Each raises the broker's refusal, or the last failure at the deadline.

    `in_doubt`: an attempt has ended without a definite result, so a broker may have applied it or may apply it later.
    The caller resets the flag.
    """

    def __init__(self, cluster: Cluster, transactional_id: str) -> None:
        self.protocol = VERSION_1
        self.in_doubt = False
        self._cluster = cluster
        self._id = transactional_id
        self._coordinators: dict[tuple[int, str], Address] = {}

    def init_producer_id(self, timeout_ms: int, identity: Identity, deadline: Deadline) -> Identity:
        """The next epoch. NO_IDENTITY fences every earlier producer; another identity must be the current one."""
        response = self._ask(InitProducerIdRequest(self._id, timeout_ms, *identity), None, deadline)
        return response.producer_id, response.producer_epoch

    def add_partitions(self, identity: Identity, topic: str, numbers: list[int], deadline: Deadline) -> None:
        request = AddPartitionsToTxnRequest([], self._id, *identity, [AddPartitionsToTxnTopic(topic, numbers)])
        self._ask(request, _LAST_ADD_PARTITIONS_OF_CLIENTS, deadline, _add_partitions_codes, f"topic {topic}")

    def add_group(self, identity: Identity, group_id: str, deadline: Deadline) -> None:
        self._ask(AddOffsetsToTxnRequest(self._id, *identity, group_id), None, deadline, subject=f"group {group_id}")

    def commit_offsets(
        self,
        identity: Identity,
        group: GroupMetadata,
        offsets: Mapping[TopicPartition, int],
        deadline: Deadline,
        metadata: Mapping[TopicPartition, str] | None = None,
    ) -> None:
        texts = metadata or {}
        topics = [
            TxnOffsetCommitRequestTopic(
                name=topic,
                partitions=[
                    TxnOffsetCommitRequestPartition(number, offsets[topic, number], -1, texts.get((topic, number), ""))
                    for number in numbers
                ],
            )
            for topic, numbers in by_topic(offsets).items()
        ]
        request = TxnOffsetCommitRequest(
            self._id, group.group_id, *identity, group.generation, group.member_id, group.instance_id, topics
        )
        subject, key = f"offsets of group {group.group_id}", (GROUP, group.group_id)
        self._ask(request, self.protocol.txn_offset_commit, deadline, _offset_commit_codes, subject, key)

    def end(self, identity: Identity, commit: bool, deadline: Deadline) -> Identity:
        """Commit or abort; returns the identity for the next transaction."""
        response = self._ask(EndTxnRequest(self._id, *identity, commit), self.protocol.end_txn, deadline)
        return identity if response.producer_id < 0 else (response.producer_id, response.producer_epoch)

    def _ask[ResponseT: Message](
        self,
        request: RequestMessage[ResponseT],
        max_version: int | None,
        deadline: Deadline,
        codes: Callable[[ResponseT], Iterable[int]] = top_level,
        subject: str = "",
        key: tuple[int, str] | None = None,
    ) -> ResponseT:
        """`key`: type and key of the coordinator, by default that of the transactional id."""
        key = key or (TRANSACTION, self._id)
        subject = f"transactional id {self._id}{', ' if subject else ''}{subject}"
        backoff = Backoff(_FIRST_BACKOFF_S)
        while True:
            failure: LogctlError
            try:
                code, response = self._attempt(key, request, max_version, codes, deadline.at_most(_ATTEMPT_S))
            except (Unreachable, DeadlineExceeded) as lost:
                failure = type(lost)(f"{subject}: {lost.message}", lost.hint)
                self._coordinators.pop(key, None)
            else:
                if response is not None and code == errors.NONE:
                    return response
                failure = refusal(subject, code, hint=_hint(code))
                if not errors.describe(code).retriable:
                    raise failure
                if code != errors.CONCURRENT_TRANSACTIONS:
                    self._coordinators.pop(key, None)
            backoff.pause(deadline)
            if deadline.expired:
                raise failure

    def _attempt[ResponseT: Message](
        self,
        key: tuple[int, str],
        request: RequestMessage[ResponseT],
        max_version: int | None,
        codes: Callable[[ResponseT], Iterable[int]],
        deadline: Deadline,
    ) -> tuple[int, ResponseT | None]:
        """The decisive error code, of the coordinator's lookup or of the request, and the response."""
        if key not in self._coordinators and (code := self._find(key, deadline)):
            return code, None
        client = self._cluster.client
        call = client.submit(self._coordinators[key], request, max_version)
        try:
            client.wait([call], deadline)
            response = client.finish(call, deadline)
        except BaseException:
            self.in_doubt |= call.sent
            raise
        code = _decisive(codes(response))
        self.in_doubt |= code in _PERHAPS_APPLIED
        return code, response

    def _find(self, key: tuple[int, str], deadline: Deadline) -> int:
        """Look up a coordinator; returns the error code."""
        key_type, name = key
        response = self._cluster.ask(find_request(key_type, [name]), deadline, lambda response: ())
        found = response.coordinators[0] if response.coordinators else response
        if not found.error_code:
            self._coordinators[key] = Address(found.host, found.port)
        return found.error_code


def _decisive(codes: Iterable[int]) -> int:
    """A final error counts before an error that may pass. OPERATION_NOT_ATTEMPTED only accompanies another error."""
    failed = sorted(set(codes) - {errors.NONE})
    return min(
        failed,
        key=lambda code: (code == errors.OPERATION_NOT_ATTEMPTED, errors.describe(code).retriable),
        default=errors.NONE,
    )


def _add_partitions_codes(response: AddPartitionsToTxnResponse) -> Iterable[int]:
    topics = response.results_by_topic_v3_and_below
    return (result.partition_error_code for topic in topics for result in topic.results_by_partition)


def _offset_commit_codes(response: TxnOffsetCommitResponse) -> Iterable[int]:
    return (result.error_code for topic in response.topics for result in topic.partitions)


def _hint(code: int) -> str:
    health = Command("cluster health")
    if code == errors.COORDINATOR_NOT_AVAILABLE:
        return (
            "the coordinator's partition of __transaction_state or __consumer_offsets has no leader, or fewer in-sync "
            f"replicas than min.insync.replicas; run {health}"
        )
    if code == errors.CONCURRENT_TRANSACTIONS:
        return (
            "the commit or abort markers of this transactional id's previous transaction are not written yet; run "
            f"{Command('txn describe')} to list that transaction's partitions, and {health} to check their leaders "
            "and replicas"
        )
    return ""
