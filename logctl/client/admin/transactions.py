"""Transactions from their coordinators, and producers from the leaders of partitions (KIP-664).

Every broker lists the transactional ids that it coordinates (ListTransactions); the details of one
(DescribeTransactions) come from its coordinator. A broker that does not answer is named, and the others are listed.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from typing import TYPE_CHECKING, Any, Final, NamedTuple

from logctl.client.admin.coordinator_faults import (
    TRANSACTIONS_TOPIC,
    leaders_of,
    listing_failures,
    offline_coordinators,
)
from logctl.client.capabilities import need
from logctl.client.coordinators import COME_AGAIN, TRANSACTION, find_coordinators
from logctl.client.deadline import Backoff, Deadline
from logctl.client.positions import TopicPartition, by_topic
from logctl.client.routing import Cluster, ClusterBroker, leaderless, refusal
from logctl.common.errors import LogctlError
from logctl.wire import errors

if TYPE_CHECKING:
    from logctl.wire.messages.describe_producers import DescribeProducersRequest, DescribeProducersResponse
    from logctl.wire.messages.describe_transactions import DescribeTransactionsRequest, TransactionState
    from logctl.wire.messages.list_transactions import ListTransactionsResponse

STATES: Final = (
    "Empty",
    "Ongoing",
    "PrepareCommit",
    "PrepareAbort",
    "CompleteCommit",
    "CompleteAbort",
    "Dead",
    "PrepareEpochFence",
)
OPEN_STATES: Final = ("Ongoing", "PrepareCommit", "PrepareAbort", "PrepareEpochFence")
_PATIENCE_S: Final = 5.0
_PROBE_ID: Final = "logctl-probe"


class Wanted(NamedTuple):
    """Which transactions to list; all when nothing is given. `longer_than_ms`: open for longer. `pattern`: of the
    transactional id, as RE2 has it."""

    states: tuple[str, ...] = ()
    producer_ids: tuple[int, ...] = ()
    longer_than_ms: int | None = None
    pattern: str | None = None


class TransactionOverview(NamedTuple):
    transactional_id: str
    coordinator: int
    producer_id: int
    state: str


class TransactionDescription(NamedTuple):
    """The state of a transactional id at its coordinator.

    `start_ms` is the start of the last transaction, or -1 if there was none. `places` are the transaction's partitions
    that have no marker yet.
    """

    transactional_id: str
    coordinator: int
    producer_id: int
    producer_epoch: int
    state: str
    timeout_ms: int
    start_ms: int
    places: tuple[TopicPartition, ...]

    @property
    def is_open(self) -> bool:
        return self.state in OPEN_STATES


class FoundTransactions(NamedTuple):
    """Transactions in the order of their ids, and why others, or whole brokers, are missing."""

    transactions: list[Any]
    failures: dict[str, LogctlError]


# -- listing ---------------------------------------------------------------------------------------------------------


def list_transactions(cluster: Cluster, wanted: Wanted, deadline: Deadline) -> FoundTransactions:
    """List the transactional ids that the brokers coordinate.

    A broker ignores a filter that its version lacks. Raises NotOffered.
    """
    from logctl.wire.messages.list_transactions import ListTransactionsRequest

    need(cluster, "ListTransactions", deadline)
    offline = offline_coordinators(leaders_of(cluster.refresh(deadline, [TRANSACTIONS_TOPIC]), TRANSACTIONS_TOPIC))
    request = ListTransactionsRequest(
        state_filters=list(wanted.states),
        producer_id_filters=list(wanted.producer_ids),
        duration_filter=-1 if wanted.longer_than_ms is None else wanted.longer_than_ms,
        transactional_id_pattern=wanted.pattern,
    )
    listing = FoundTransactions([], {})
    backoff, patience = Backoff(), deadline.at_most(_PATIENCE_S)
    left = set(cluster.brokers)
    while left:
        gathered = cluster.scatter(dict.fromkeys(sorted(left), request), deadline)
        if not (listing.transactions or listing.failures):
            gathered.some()
        listing.failures.update({f"broker {node}": error for node, error in gathered.missing.items()})
        loading = {node for node, answer in gathered.answers.items() if answer.error_code in COME_AGAIN}
        last = patience.expired
        for node, answer in gathered.answers.items():
            if node not in loading or last:
                _take_list(node, answer, listing)
        left = set() if last else loading
        if left:
            backoff.pause(patience)
    listing.failures.update(listing_failures("transactions", TRANSACTIONS_TOPIC, offline))
    listing.transactions.sort()
    return listing


def _take_list(node: int, answer: ListTransactionsResponse, listing: FoundTransactions) -> None:
    if answer.error_code:
        listing.failures[f"broker {node}"] = refusal(
            f"cannot list the transactions of broker {node}", answer.error_code
        )
        return
    for state in answer.transaction_states:
        listing.transactions.append(
            TransactionOverview(state.transactional_id, node, state.producer_id, state.transaction_state)
        )


# -- describing ------------------------------------------------------------------------------------------------------


def describe_transactions(cluster: Cluster, ids: Iterable[str], deadline: Deadline) -> FoundTransactions:
    """Describe each transactional id at its coordinator. Raises NotOffered."""
    need(cluster, "DescribeTransactions", deadline)
    described = FoundTransactions([], {})
    left = list(dict.fromkeys(ids))
    backoff, patience = Backoff(), deadline.at_most(_PATIENCE_S)
    while left:
        retriable: dict[str, LogctlError] = {}
        need(cluster, "FindCoordinator", deadline)
        where = find_coordinators(cluster, TRANSACTION, left, retriable, described.failures, deadline)
        _ask_coordinators(cluster, where, retriable, described, deadline)
        if not retriable or patience.expired:
            described.failures.update(retriable)
            break
        left = list(retriable)
        backoff.pause(patience)
    described.transactions.sort()
    return described


def _ask_coordinators(
    cluster: Cluster,
    where: Mapping[str, ClusterBroker],
    retriable: dict[str, LogctlError],
    described: FoundTransactions,
    deadline: Deadline,
) -> None:

    by_broker: dict[ClusterBroker, list[str]] = {}
    for key, broker in where.items():
        by_broker.setdefault(broker, []).append(key)
    requests = {broker: (broker.address, _describe_request(keys)) for broker, keys in by_broker.items()}
    gathered = cluster.client.scatter(requests, deadline)
    for broker, error in gathered.missing.items():
        described.failures.update(dict.fromkeys(by_broker[broker], error))
    for broker, answer in gathered.answers.items():
        for state in answer.transaction_states:
            _take_description(broker.node_id, state, retriable, described)


def _take_description(
    node: int, state: TransactionState, retriable: dict[str, LogctlError], described: FoundTransactions
) -> None:
    key = state.transactional_id
    if state.error_code:
        error = refusal(f"cannot describe transactional id {key}", state.error_code)
        (retriable if state.error_code in COME_AGAIN else described.failures)[key] = error
        return
    places = tuple(sorted((topic.topic, number) for topic in state.topics for number in topic.partitions))
    described.transactions.append(
        TransactionDescription(
            key,
            node,
            state.producer_id,
            state.producer_epoch,
            state.transaction_state,
            state.transaction_timeout_ms,
            state.transaction_start_time_ms,
            places,
        )
    )


def _describe_request(ids: list[str]) -> DescribeTransactionsRequest:
    from logctl.wire.messages.describe_transactions import DescribeTransactionsRequest

    return DescribeTransactionsRequest(transactional_ids=ids)


def is_id_denied(cluster: Cluster, transactional_id: str, deadline: Deadline) -> bool:
    """Return whether the user has no right on the id. Any broker checks that, so no coordinator is looked up, which
    would create the topic of the transaction state."""
    response = cluster.client.ask(cluster.entrance(deadline), _describe_request([transactional_id]), deadline)
    return any(
        state.error_code == errors.TRANSACTIONAL_ID_AUTHORIZATION_FAILED for state in response.transaction_states
    )


def ids_may_be_hidden(cluster: Cluster, deadline: Deadline) -> bool:
    """Return whether listings may omit transactional ids, because the user may not describe every id."""
    return is_id_hidden(cluster, _PROBE_ID, deadline)


def is_id_hidden(cluster: Cluster, transactional_id: str, deadline: Deadline) -> bool:
    """Return whether the user may not describe a transactional id, which need not exist."""
    [probe] = cluster.ask(_describe_request([transactional_id]), deadline).transaction_states
    return probe.error_code == errors.TRANSACTIONAL_ID_AUTHORIZATION_FAILED


# -- producers -------------------------------------------------------------------------------------------------------


class ProducerState(NamedTuple):
    """One producer in one partition; -1 stands for unknown or none. `start_offset`: of its open transaction."""

    place: TopicPartition
    producer_id: int
    producer_epoch: int
    last_sequence: int
    last_timestamp_ms: int
    coordinator_epoch: int
    start_offset: int

    @property
    def is_open(self) -> bool:
        return self.start_offset >= 0


class Producers(NamedTuple):
    states: list[ProducerState]
    failures: dict[TopicPartition, LogctlError]


def producers_of(
    cluster: Cluster, places: Iterable[TopicPartition], deadline: Deadline, broker: int | None = None
) -> Producers:
    """Describe the active producers of partitions at their leaders, or at `broker`, which must hold every partition.

    Raises NotOffered.
    """
    need(cluster, "DescribeProducers", deadline)
    producers = Producers([], {})
    left = sorted(places)
    backoff, patience = Backoff(), deadline.at_most(_PATIENCE_S)
    while left:
        grouped = cluster.by_leader(left) if broker is None else {broker: left}
        retriable: dict[TopicPartition, LogctlError] = {place: leaderless([place]) for place in grouped.pop(-1, [])}
        gathered = cluster.scatter({node: _producers_request(some) for node, some in grouped.items()}, deadline)
        for node, error in gathered.missing.items():
            producers.failures.update(dict.fromkeys(grouped[node], error))
        for answer in gathered.answers.values():
            _take_producers(answer, producers, retriable)
        left = list(retriable)
        if left:
            backoff.pause(patience)
        if left and patience.expired:
            producers.failures.update(retriable)
            break
        if left:
            cluster.refresh(deadline, {topic for topic, _ in left})
    producers.states.sort()
    return producers


def _producers_request(places: Iterable[TopicPartition]) -> DescribeProducersRequest:
    from logctl.wire.messages.describe_producers import DescribeProducersRequest, TopicRequest

    return DescribeProducersRequest([TopicRequest(*topic) for topic in by_topic(places).items()])


def _take_producers(
    answer: DescribeProducersResponse, producers: Producers, retriable: dict[TopicPartition, LogctlError]
) -> None:
    for topic in answer.topics:
        for entry in topic.partitions:
            place = topic.name, entry.partition_index
            if entry.error_code:
                subject = f"cannot describe the producers of partition {place[1]} of {place[0]}"
                error = refusal(subject, entry.error_code, entry.error_message)
                (retriable if errors.describe(entry.error_code).retriable else producers.failures)[place] = error
                continue
            producers.states.extend(
                ProducerState(
                    place,
                    producer.producer_id,
                    producer.producer_epoch,
                    producer.last_sequence,
                    producer.last_timestamp,
                    producer.coordinator_epoch,
                    producer.current_txn_start_offset,
                )
                for producer in entry.active_producers
            )


def write_abort_marker(
    cluster: Cluster, place: TopicPartition, producer: Mapping[str, Any], deadline: Deadline
) -> LogctlError | None:
    """Ask a partition's leader to write a producer's abort marker, and return the refusal or None."""
    from logctl.wire.messages.write_txn_markers import WritableTxnMarker, WritableTxnMarkerTopic, WriteTxnMarkersRequest

    marker = WritableTxnMarker(
        producer_id=producer["producer_id"],
        producer_epoch=producer["producer_epoch"],
        transaction_result=False,
        topics=[WritableTxnMarkerTopic(name=place[0], partition_indexes=[place[1]])],
        coordinator_epoch=producer["coordinator_epoch"],
    )
    backoff = Backoff()
    while True:
        leader = cluster.leaders[place].node_id if place in cluster.leaders else -1
        code = errors.LEADER_NOT_AVAILABLE
        if leader in cluster.brokers:
            address = cluster.address(leader)
            answer = cluster.client.ask(address, WriteTxnMarkersRequest(markers=[marker]), deadline)
            code = answer.markers[0].topics[0].partitions[0].error_code
        if code == errors.NONE:
            return None
        if deadline.expired or not errors.describe(code).retriable:
            return refusal(f"cannot abort the transaction in partition {place[1]} of {place[0]}", code)
        backoff.pause(deadline)
        cluster.refresh(deadline, (place[0],))
