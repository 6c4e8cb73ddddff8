"""logctl txn: list, describe, producers, find-hanging, abort, terminate.

What a command works with is imported when it runs: its help and its usage errors cost nothing but Typer.
"""

from __future__ import annotations

import time
from collections.abc import Sequence
from typing import TYPE_CHECKING, Annotated

import typer

from logctl.admin.changes.registry import find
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
from logctl.cli.shell.command import reading
from logctl.cli.shell.registered import add_changes, command_of
from logctl.durations import parse_duration_s
from logctl.errors import LogctlError, UsageError

if TYPE_CHECKING:
    from logctl.admin.contexts.session import Session
    from logctl.client.positions import TopicPartition

Topics = Annotated[
    list[str] | None, typer.Argument(metavar="[TOPIC]...", help="Names or shell patterns; all by default.")
]
TopicOption = Annotated[str | None, typer.Option("--topic", metavar="TOPIC", hidden=True)]
PartitionOption = Annotated[list[int] | None, typer.Option("-p", "--partition", help="Only this one. May be repeated.")]
BrokerOption = Annotated[
    int | None,
    typer.Option("--broker-id", metavar="ID", help="Ask this replica of the partitions instead of their leaders."),
]
IdOption = Annotated[str | None, typer.Option("--transactional-id", metavar="ID", hidden=True)]


def register(app: typer.Typer) -> None:
    """Add `logctl txn`."""
    txn = typer.Typer(no_args_is_help=True, help="Show transactions and their producers, and end those that hang.")
    txn.command("list")(list_command)
    txn.command("ls", hidden=True)(list_command)
    txn.command("describe")(describe_command)
    txn.command("producers")(producers_command)
    txn.command("describe-producers", hidden=True)(producers_command)
    txn.command("find-hanging")(find_hanging_command)
    add_changes(txn, "txn")
    txn.command("force-terminate", hidden=True)(command_of(find("txn", "terminate")))
    app.add_typer(txn, name="txn")


# -- what is listed --------------------------------------------------------------------------------------------------


# -- reads -----------------------------------------------------------------------------------------------------------


@reading(LISTED, watch=True)
def list_command(
    session: Session,
    states: Annotated[
        list[str] | None, typer.Option("--state", metavar="STATE", help="Ongoing, ... May be repeated.")
    ] = None,
    producer_ids: Annotated[
        list[int] | None, typer.Option("--producer-id", metavar="ID", help="Of this producer. May be repeated.")
    ] = None,
    longer_than: Annotated[
        str | None,
        typer.Option("--duration-longer-than", metavar="DURATION", help="Open for longer than 30s, 15m, 2h."),
    ] = None,
    duration_filter: Annotated[int | None, typer.Option("--duration-filter", metavar="MS", hidden=True)] = None,
    pattern: Annotated[
        str | None, typer.Option("--pattern", "--transactional-id-pattern", metavar="REGEX", help="Of the id.")
    ] = None,
) -> View:
    """List transactional ids with the broker that coordinates each and what state its transaction is in.

    Replaces kafka-transactions list.

    \b
    Example:
      logctl txn list --state Ongoing --duration-longer-than 15m
    """
    from logctl.admin.transactions.states import Wanted, list_transactions

    longer_ms = duration_filter if longer_than is None else _milliseconds(longer_than)
    wanted = Wanted(tuple(states or ()), tuple(producer_ids or ()), longer_ms, pattern).check()
    found = list_transactions(session.cluster, wanted, session.deadline)
    items: list[ListedTransaction] = [
        {
            "name": one.transactional_id,
            "coordinator": one.coordinator,
            "producer_id": one.producer_id,
            "state": one.state,
        }
        for one in found.transactions
    ]
    return LISTED.view(items, found.failures, cluster_id=session.cluster.cluster_id)


@reading(DESCRIBED, watch=True)
def describe_command(
    session: Session,
    ids: Annotated[list[str] | None, typer.Argument(metavar="TXN...", help="Transactional ids.")] = None,
    named: IdOption = None,
) -> View:
    """Show transactions with coordinator, producer, timeout, and the partitions that are part of what is open.

    Replaces kafka-transactions describe.

    \b
    Example:
      logctl txn describe payments-1
    """
    from logctl.admin.transactions.states import describe_transactions

    wanted = [*(ids or ()), *([named] if named else ())]
    if not wanted:
        raise UsageError("no transactional id was named", "see `logctl txn list`")
    found = describe_transactions(session.cluster, wanted, session.deadline)
    if not found.transactions and len(found.failures) == 1:
        raise next(iter(found.failures.values()))
    session.cluster.refresh(session.deadline)
    now_ms = int(time.time() * 1000)
    items = [described(one, now_ms) for one in found.transactions]
    return DESCRIBED.view(items, found.failures, cluster_id=session.cluster.cluster_id)


@reading(PRODUCERS, watch=True)
def producers_command(
    session: Session,
    topics: Topics = None,
    named: TopicOption = None,
    partitions: PartitionOption = None,
    broker: BrokerOption = None,
    only_open: Annotated[bool, typer.Option("--open", help="Only those with an open transaction.")] = False,
) -> View:
    """Show the producers of partitions in their leaders' state, and where open transactions begin.

    Leaders keep the state of idempotent and transactional producers only. Replaces kafka-transactions
    describe-producers.

    \b
    Example:
      logctl txn producers orders
    """
    from logctl.admin.transactions.producers import producers_of

    places, failures = _places(session, topics, named, partitions, broker)
    found = producers_of(session.cluster, places, session.deadline, broker)
    failures.update({f"{topic}-{number}": error for (topic, number), error in found.failures.items()})
    items = [producer_item(one) for one in found.states if one.is_open or not only_open]
    return PRODUCERS.view(items, failures, cluster_id=session.cluster.cluster_id)


@reading(HANGING)
def find_hanging_command(
    session: Session,
    topics: Topics = None,
    named: TopicOption = None,
    partitions: PartitionOption = None,
    broker: BrokerOption = None,
    older_than: Annotated[
        str,
        typer.Option("--older-than", metavar="DURATION", help="The cluster's transaction.max.timeout.ms, or longer."),
    ] = "15m",
    max_timeout: Annotated[
        int | None, typer.Option("--max-transaction-timeout", metavar="MINUTES", hidden=True)
    ] = None,
) -> View:
    """Find transactions that hold a partition open and that no coordinator will ever end.

    Consumers of committed records do not get past such a transaction: `logctl txn abort` ends it. What a running
    coordinator still knows is not called hanging, however old. Replaces kafka-transactions find-hanging.

    \b
    Example:
      logctl txn find-hanging orders
    """
    from logctl.admin.transactions.producers import find_hanging

    older_ms = _milliseconds(older_than) if max_timeout is None else max_timeout * 60_000
    places, failures = _places(session, topics, named, partitions, broker)
    now_ms = int(time.time() * 1000)
    found = find_hanging(session.cluster, places, now_ms, older_ms, session.deadline, broker)
    items: list[HangingTransaction] = [
        {**producer_item(one.state), "open_ms": since_ms(one.state, now_ms), "transactional_id": one.transactional_id}
        for one in found.hanging
    ]
    return HANGING.view(items, {**failures, **found.failures}, cluster_id=session.cluster.cluster_id)


# -- items -----------------------------------------------------------------------------------------------------------


def _milliseconds(duration: str) -> int:
    return round(parse_duration_s(duration) * 1000)


def _places(
    session: Session,
    topics: list[str] | None,
    named: str | None,
    partitions: Sequence[int] | None,
    broker: int | None,
) -> tuple[list[TopicPartition], dict[str, LogctlError]]:
    """The partitions meant, and the topics that cannot be looked at. With a broker: those it has a replica of."""
    from logctl.admin.topics.topics import TopicSelection, list_topics

    names = (*(topics or ()), *((named,) if named else ()))
    found = list_topics(session.cluster, TopicSelection(names), session.deadline)
    places = [
        (topic.name, one.number)
        for topic in found.topics
        for one in topic.partitions
        if (not partitions or one.number in partitions) and (broker is None or broker in one.replicas)
    ]
    if partitions and not places:
        where = "none of these topics has" if broker is None else f"broker {broker} has no replica of"
        raise UsageError(f"{where} partition {', '.join(map(str, partitions))}")
    return places, dict(found.failures)


