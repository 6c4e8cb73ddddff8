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
    """`start_ms`: of the last transaction, -1 when there was none; `places`: the partitions in it that have no marker
    yet."""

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
    """The transactional ids that the brokers coordinate. A broker ignores a filter that it does not know. Raises
    NotOffered."""
    from logctl.wire.messages.list_transactions import ListTransactionsRequest

    need(cluster, "ListTransactions", deadline)
    offline = offline_coordinators(leaders_of(cluster.refresh(deadline, [TRANSACTIONS_TOPIC]), TRANSACTIONS_TOPIC))
    request = ListTransactionsRequest(
        state_filters=list(wanted.states),
        producer_id_filters=list(wanted.producer_ids),
        duration_filter=-1 if wanted.longer_than_ms is None else wanted.longer_than_ms,
        transactional_id_pattern=wanted.pattern,
    )
    found = FoundTransactions([], {})
    backoff, patience = Backoff(), deadline.at_most(_PATIENCE_S)
    left = set(cluster.brokers)
    while left:
        gathered = cluster.scatter(dict.fromkeys(sorted(left), request), deadline)
        if not (found.transactions or found.failures):
            gathered.some()
        found.failures.update({f"broker {node}": error for node, error in gathered.missing.items()})
        loading = {node for node, answer in gathered.answers.items() if answer.error_code in COME_AGAIN}
        last = patience.expired
        for node, answer in gathered.answers.items():
            if node not in loading or last:
                _take_list(node, answer, found)
        left = set() if last else loading
        if left:
            backoff.pause(patience)
    found.failures.update(listing_failures("transactions", TRANSACTIONS_TOPIC, offline))
    found.transactions.sort()
    return found


def _take_list(node: int, answer: ListTransactionsResponse, found: FoundTransactions) -> None:
    if answer.error_code:
        found.failures[f"broker {node}"] = refusal(f"cannot list the transactions of broker {node}", answer.error_code)
        return
    for state in answer.transaction_states:
        found.transactions.append(
            TransactionOverview(state.transactional_id, node, state.producer_id, state.transaction_state)
        )


# -- describing ------------------------------------------------------------------------------------------------------


def describe_transactions(cluster: Cluster, ids: Iterable[str], deadline: Deadline) -> FoundTransactions:
    """What the coordinators know of these transactional ids. Raises NotOffered."""
    need(cluster, "DescribeTransactions", deadline)
    found = FoundTransactions([], {})
    left = list(dict.fromkeys(ids))
    backoff, patience = Backoff(), deadline.at_most(_PATIENCE_S)
    while left:
        trouble: dict[str, LogctlError] = {}
        need(cluster, "FindCoordinator", deadline)
        where = find_coordinators(cluster, TRANSACTION, left, trouble, found.failures, deadline)
        _ask_coordinators(cluster, where, trouble, found, deadline)
        if not trouble or patience.expired:
            found.failures.update(trouble)
            break
        left = list(trouble)
        backoff.pause(patience)
    found.transactions.sort()
    return found


def _ask_coordinators(
    cluster: Cluster,
    where: Mapping[str, ClusterBroker],
    trouble: dict[str, LogctlError],
    found: FoundTransactions,
    deadline: Deadline,
) -> None:

    by_broker: dict[ClusterBroker, list[str]] = {}
    for key, broker in where.items():
        by_broker.setdefault(broker, []).append(key)
    requests = {broker: (broker.address, _describe_request(keys)) for broker, keys in by_broker.items()}
    gathered = cluster.client.scatter(requests, deadline)
    for broker, error in gathered.missing.items():
        found.failures.update(dict.fromkeys(by_broker[broker], error))
    for broker, answer in gathered.answers.items():
        for state in answer.transaction_states:
            _take_description(broker.node_id, state, trouble, found)


def _take_description(
    node: int, state: TransactionState, trouble: dict[str, LogctlError], found: FoundTransactions
) -> None:
    key = state.transactional_id
    if state.error_code:
        error = refusal(f"cannot describe transactional id {key}", state.error_code)
        (trouble if state.error_code in COME_AGAIN else found.failures)[key] = error
        return
    places = tuple(sorted((topic.topic, number) for topic in state.topics for number in topic.partitions))
    found.transactions.append(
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


def ids_may_be_hidden(cluster: Cluster, deadline: Deadline) -> bool:
    """A coordinator omits the transactional ids that the user may not describe, as if it did not know them."""
    [probe] = cluster.ask(_describe_request([_PROBE_ID]), deadline).transaction_states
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
    """The producers in the state of the partitions' leaders, or in that of `broker`, a replica of all of them.

    Raises NotOffered.
    """
    need(cluster, "DescribeProducers", deadline)
    found = Producers([], {})
    left = sorted(places)
    backoff, patience = Backoff(), deadline.at_most(_PATIENCE_S)
    while left:
        grouped = cluster.by_leader(left) if broker is None else {broker: left}
        trouble: dict[TopicPartition, LogctlError] = {place: leaderless([place]) for place in grouped.pop(-1, [])}
        gathered = cluster.scatter({node: _producers_request(some) for node, some in grouped.items()}, deadline)
        for node, error in gathered.missing.items():
            found.failures.update(dict.fromkeys(grouped[node], error))
        for answer in gathered.answers.values():
            _take_producers(answer, found, trouble)
        left = list(trouble)
        if left:
            backoff.pause(patience)
        if left and patience.expired:
            found.failures.update(trouble)
            break
        if left:
            cluster.refresh(deadline, {topic for topic, _ in left})
    found.states.sort()
    return found


def _producers_request(places: Iterable[TopicPartition]) -> DescribeProducersRequest:
    from logctl.wire.messages.describe_producers import DescribeProducersRequest, TopicRequest

    return DescribeProducersRequest([TopicRequest(*topic) for topic in by_topic(places).items()])


def _take_producers(
    answer: DescribeProducersResponse, found: Producers, trouble: dict[TopicPartition, LogctlError]
) -> None:
    for topic in answer.topics:
        for entry in topic.partitions:
            place = topic.name, entry.partition_index
            if entry.error_code:
                subject = f"cannot describe the producers of partition {place[1]} of {place[0]}"
                error = refusal(subject, entry.error_code, entry.error_message)
                (trouble if errors.describe(entry.error_code).retriable else found.failures)[place] = error
                continue
            found.states.extend(
                ProducerState(
                    place,
                    one.producer_id,
                    one.producer_epoch,
                    one.last_sequence,
                    one.last_timestamp,
                    one.coordinator_epoch,
                    one.current_txn_start_offset,
                )
                for one in entry.active_producers
            )


def write_abort_marker(
    cluster: Cluster, place: TopicPartition, producer: Mapping[str, Any], deadline: Deadline
) -> LogctlError | None:
    """Have the leader of a partition write the abort marker of a producer; None when it did."""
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
