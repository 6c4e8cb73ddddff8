"""List transactions and their producers, and abort hanging transactions."""

from __future__ import annotations

import time
from collections.abc import Sequence
from contextlib import suppress
from typing import TYPE_CHECKING, Annotated

from logctl.admin.catalogue.read_registry import Repeat, RowsFact, read
from logctl.admin.catalogue.topic_arguments import PartitionNumbers, PartitionPatterns
from logctl.admin.changes.arguments import Argument
from logctl.admin.changes.registry import change
from logctl.admin.changes.risk import Risk
from logctl.admin.listings.listing import View
from logctl.admin.transactions.listing import (
    DESCRIBED,
    HANGING,
    LISTED,
    PRODUCERS,
    HangingTransaction,
    ListedTransaction,
    described,
    producer_item,
    since_ms,
)
from logctl.common.durations import parse_duration_s
from logctl.common.errors import AccessDenied, LogctlError, UsageError
from logctl.common.patterns import unmatched_regex
from logctl.common.unused_options import warn_of_unused

if TYPE_CHECKING:
    from logctl.admin.changes.operation import Operation
    from logctl.admin.contexts.session import Session
    from logctl.client.positions import TopicPartition

TopicOption = Annotated[
    str | None, Argument("Show only this topic, like kafka-transactions --topic.", "TOPIC", "--topic", hidden=True)
]
Replica = Annotated[
    int | None, Argument("Read the producers from this broker's replicas, not from the leaders.", "ID", "--broker-id")
]


# -- reads -------------------------------------------------------------------------------------------------------------


@read(
    LISTED,
    example="--state Ongoing --duration-longer-than 15m",
    watch=Repeat(),
    fact=RowsFact("transactions", ListedTransaction),
)
def list_(
    session: Session,
    *,
    state: Annotated[tuple[str, ...], Argument("List only transactions in this state, such as Ongoing.", "STATE")] = (),
    producer_id: Annotated[tuple[int, ...], Argument("List only transactions of this producer id.", "ID")] = (),
    longer_than: Annotated[
        str | None,
        Argument(
            "List only transactions open for longer than this, such as 15m.", "DURATION", "--duration-longer-than"
        ),
    ] = None,
    duration_filter: Annotated[
        int | None, Argument("List only transactions open for longer than this many ms.", "MS", hidden=True)
    ] = None,
    pattern: Annotated[
        str | None,
        Argument(
            "List only transactional ids that match this regular expression.",
            "REGEX",
            aliases=("--transactional-id-pattern",),
        ),
    ] = None,
) -> View:
    """List transactional ids with their coordinator and transaction state.

    Replaces kafka-transactions list.
    """
    from logctl.admin.transactions.states import checked_states, select_transactions
    from logctl.client.admin.transactions import OPEN_STATES, Wanted, ids_may_be_hidden
    from logctl.client.connection.link import NotOffered

    if longer_than is not None:
        warn_of_unused(session.front_end.warn, "with --duration-longer-than", {"--duration-filter": duration_filter})
    longer_ms = duration_filter if longer_than is None else _milliseconds(longer_than)
    if longer_ms is not None and not state:
        state = OPEN_STATES  # brokers measure from the start of an id's last transaction, also after its end
    wanted = Wanted(checked_states(state), producer_id, longer_ms, pattern)
    found = select_transactions(session.cluster, wanted, session.deadline)
    if pattern is not None and not (found.transactions or found.failures):
        noun = "transactional id that the other options select" if state or producer_id else "transactional id"
        session.cluster.warn_operator(unmatched_regex(pattern, noun, "--pattern").sentence)
    items: list[ListedTransaction] = [
        {
            "name": one.transactional_id,
            "coordinator": one.coordinator,
            "producer_id": one.producer_id,
            "state": one.state,
        }
        for one in found.transactions
    ]
    view = LISTED.view(items, found.failures, cluster_id=session.cluster.cluster_id)
    with suppress(NotOffered):
        if ids_may_be_hidden(session.cluster, session.deadline):
            hidden = AccessDenied("the list lacks the transactional ids that this user may not describe")
            session.cluster.warn_operator(hidden.message)
            return view._replace(reported_errors={"transactional ids": hidden})
    return view


@read(DESCRIBED, example="payments-1", watch=Repeat())
def describe(
    session: Session,
    ids: Annotated[
        tuple[str, ...],
        Argument(
            "The transactional ids to describe.",
            "TXN",
            also=("--transactional-id",),
            also_adds=True,
            missing="no transactional id was named",
            missing_hint="`txn list` lists the transactional ids",
        ),
    ],
) -> View:
    """Show the coordinator, producer, timeout and partitions of transactions.

    Replaces kafka-transactions describe.
    """
    from logctl.client.admin.transactions import describe_transactions

    found = describe_transactions(session.cluster, ids, session.deadline)
    if not found.transactions and len(found.failures) == 1:
        raise next(iter(found.failures.values()))
    now_ms = int(time.time() * 1000)
    items = [described(one, now_ms) for one in found.transactions]
    return DESCRIBED.view(items, found.failures)


@read(PRODUCERS, example="orders", watch=Repeat(), aliases=("describe-producers",))
def producers(
    session: Session,
    topics: PartitionPatterns = (),
    *,
    named: TopicOption = None,
    partitions: PartitionNumbers = (),
    broker: Replica = None,
    only_open: Annotated[bool, Argument("List only producers with an open transaction.", option="--open")] = False,
) -> View:
    """List the active producers of partitions, with the start offset of each open transaction.

    Brokers track only idempotent and transactional producers. Replaces kafka-transactions describe-producers.
    """
    from logctl.client.admin.transactions import producers_of

    places, failures = _places(session, topics, named, partitions, broker)
    found = producers_of(session.cluster, places, session.deadline, broker)
    failures.update({f"{topic}-{number}": error for (topic, number), error in found.failures.items()})
    items = [producer_item(one) for one in found.states if one.is_open or not only_open]
    return PRODUCERS.view(items, failures, cluster_id=session.cluster.cluster_id)


@read(HANGING, example="orders")
def find_hanging_(
    session: Session,
    topics: PartitionPatterns = (),
    *,
    named: TopicOption = None,
    partitions: PartitionNumbers = (),
    broker: Replica = None,
    older_than: Annotated[
        str,
        Argument(
            "List only transactions older than this duration, which should be at least transaction.max.timeout.ms.",
            "DURATION",
        ),
    ] = "15m",
    max_timeout: Annotated[
        int | None,
        Argument(
            "List only transactions older than this many minutes.", "MINUTES", "--max-transaction-timeout", hidden=True
        ),
    ] = None,
) -> View:
    """Find hanging transactions: open in a partition, with no coordinator that will complete them.

    A hanging transaction blocks read_committed consumers until `logctl txn abort` ends it. Replaces kafka-transactions
    find-hanging.

    Details:
    A transaction that a running coordinator still tracks is never listed. OPEN-FOR is the time since the transaction's
    last batch, because brokers do not report when a hanging transaction began.
    """
    from logctl.admin.transactions.producers import find_hanging

    if max_timeout is not None:
        warn_of_unused(session.front_end.warn, "with --max-transaction-timeout", {"--older-than": older_than != "15m"})
    older_ms = _milliseconds(older_than) if max_timeout is None else max_timeout * 60_000
    places, failures = _places(session, topics, named, partitions, broker)
    now_ms = int(time.time() * 1000)
    found = find_hanging(session.cluster, places, now_ms, older_ms, session.deadline, broker)
    items: list[HangingTransaction] = [
        {**producer_item(one.state), "open_ms": since_ms(one.state, now_ms), "transactional_id": one.transactional_id}
        for one in found.hanging
    ]
    view = HANGING.view(items, {**failures, **found.failures}, cluster_id=session.cluster.cluster_id)
    return view._replace(empty="no hanging transaction was found")


def _milliseconds(duration: str) -> int:
    return round(parse_duration_s(duration) * 1000)


def _places(
    session: Session,
    topics: Sequence[str],
    named: str | None,
    partitions: Sequence[int],
    broker: int | None,
) -> tuple[list[TopicPartition], dict[str, LogctlError]]:
    """The partitions meant, and the topics that cannot be looked at. With a broker: those it has a replica of."""
    from logctl.admin.partitions.partitions import places_with_option, select_places
    from logctl.admin.topics.topics import TopicSelection, list_topics

    wanted = places_with_option((*topics, *((named,) if named else ())), partitions)
    found = list_topics(session.cluster, TopicSelection(tuple(wanted)), session.deadline)
    replicas = {(topic.name, one.number): one.replicas for topic in found.topics for one in topic.partitions}
    places = [
        place for place in select_places(wanted, replicas, partitions) if broker is None or broker in replicas[place]
    ]
    partitions = partitions or sorted({number for numbers in wanted.values() for number in numbers or ()})
    if partitions and not places:
        where = "no selected topic has" if broker is None else f"broker {broker} has no replica of"
        raise UsageError(f"{where} partition {', '.join(map(str, partitions))}")
    return places, dict(found.failures)


# -- changes -----------------------------------------------------------------------------------------------------------


@change(
    actions="transaction.abort", risk=Risk.DESTRUCTIVE, example={"topic": "orders", "partition": 0, "start_offset": 42}
)
def abort(
    topic: Annotated[
        str, Argument("The topic of the hanging transaction, or its partition: orders:0.", "TOPIC", also=("--topic",))
    ],
    *,
    partition: Annotated[int | None, Argument("The partition of the hanging transaction.", "N", also=("-p",))] = None,
    start_offset: Annotated[
        int,
        Argument(
            "The transaction's start offset, from `logctl txn find-hanging`.",
            "OFFSET",
            missing="the transaction's start offset was not given: add --start-offset",
        ),
    ],
    force: Annotated[bool, Argument("Abort the transaction even if its coordinator still tracks it.")] = False,
) -> Operation:
    """Abort a hanging transaction in a partition, so that read_committed consumers skip its records and continue.

    Replaces kafka-transactions abort.
    """
    from logctl.admin.partitions.partitions import common_partitions
    from logctl.admin.transactions.transactions import AbortHanging

    [name], numbers = common_partitions([topic], () if partition is None else [partition])
    if numbers is None:
        raise UsageError("no partition was named: add --partition")
    if len(numbers) > 1:
        raise UsageError(f"{topic} names several partitions", "name the one partition of the transaction")
    return AbortHanging(name, numbers[0], start_offset, force)


@change(
    actions="transaction.terminate",
    risk=Risk.DESTRUCTIVE,
    example={"transactional_id": "payments-1"},
    aliases=("force-terminate",),
)
def terminate(
    transactional_id: Annotated[
        str,
        Argument(
            "The transactional id of the transaction to abort.",
            "TXN",
            also=("--transactional-id",),
            missing="no transactional id was named",
        ),
    ],
) -> Operation:
    """Abort the open transaction of a transactional id, and fence its producer.

    Replaces kafka-transactions force-terminate.
    """
    from logctl.admin.transactions.transactions import Terminate

    return Terminate(transactional_id)
