"""kafka-transactions."""

from __future__ import annotations

import time
from collections.abc import Mapping
from typing import Any, Final

from logctl.admin.contexts.session import Session
from logctl.cli.apache.failures import ScriptFailure, sentence
from logctl.cli.apache.options import GivenOptions, Misused
from logctl.cli.apache.session import change, connected, partition_exists
from logctl.cli.apache.tables import print_tabbed

PURPOSE = """This tool is used to analyze the transactional state of producers in the cluster.
usage: kafka-transactions.sh --bootstrap-server HOST:PORT
           {list,describe,describe-producers,abort,find-hanging,forceTerminateTransaction} ..."""
OPTIONS = """
--bootstrap-server <String>          A broker, as HOST:PORT. Required.
--broker-id <Integer>                With describe-producers and find-hanging: the id of the broker to query.
--command-config <String>            File of client properties.
--coordinator-epoch <Integer>        With abort --producer-id: the coordinator's epoch. Required, but ignored.
--duration-filter <Long>             With list: show only transactions open longer than this many milliseconds.
--help, -h                           Show this help.
--max-transaction-timeout <Integer>  With find-hanging: minimum age of a transaction in minutes; 15 by default.
--partition <Integer>                With describe-producers, abort and find-hanging: the partition number.
--producer-epoch <Integer>           With abort --producer-id: the epoch of the producer. Required.
--producer-id <Long>                 With abort, instead of --start-offset: the producer of the transaction.
--start-offset <Long>                With abort: the first offset of the transaction.
--topic <String>                     With describe-producers, abort and find-hanging: the topic.
--transactional-id <String>          With describe: the transactional id to describe.
--transactional-id-pattern <String>  With list: show only transactional ids that match this regular expression.
--transactionalId <String>           With forceTerminateTransaction: the transactional id of the transaction to end.
--version, -v                        Show the version.
"""
COMMANDS: Final = {
    "list": ("duration-filter", "transactional-id-pattern"),
    "describe": ("transactional-id",),
    "describe-producers": ("broker-id", "topic", "partition"),
    "abort": ("topic", "partition", "start-offset", "producer-id", "producer-epoch", "coordinator-epoch"),
    "find-hanging": ("broker-id", "max-transaction-timeout", "topic", "partition"),
    "forceTerminateTransaction": ("transactionalId",),
}
_MINUTE_MS: Final = 60_000


def run(given: GivenOptions) -> int:
    if not given.plain or given.plain[0] not in _RUN:
        raise Misused("kafka-transactions.sh: error: a COMMAND is required")
    given.need("bootstrap-server")
    with connected(given, "listTransactions") as session:
        _RUN[given.plain[0]](session, given)
    return 0


def _list(session: Session, given: GivenOptions) -> None:
    from logctl.admin.transactions.states import select_transactions
    from logctl.client.admin.transactions import Wanted

    wanted = Wanted(longer_than_ms=given.number("duration-filter"), pattern=given.text("transactional-id-pattern"))
    found = select_transactions(session.cluster, wanted, session.deadline)
    for failure in found.failures.values():
        raise failure
    rows = [(one.transactional_id, one.coordinator, one.producer_id, one.state) for one in found.transactions]
    print_tabbed(("TransactionalId", "Coordinator", "ProducerId", "TransactionState"), rows)


def _describe(session: Session, given: GivenOptions) -> None:
    from logctl.client.admin.transactions import describe_transactions

    given.need("transactional-id")
    name = given.text("transactional-id") or ""
    found = describe_transactions(session.cluster, [name], session.deadline)
    if not found.transactions:
        reason = " ".join(sentence(error) for error in found.failures.values()) or "the ID could not be found"
        raise ScriptFailure(f"Failed to describe transaction state of transactional-id `{name}`: {reason}")
    titles = (
        "CoordinatorId", "TransactionalId", "ProducerId", "ProducerEpoch", "TransactionState", "TransactionTimeoutMs",
        "CurrentTransactionStartTimeMs", "TransactionDurationMs", "TopicPartitions",
    )  # fmt: skip
    rows = []
    for one in found.transactions:
        begun = one.start_ms if one.start_ms > 0 else None
        rows.append(
            (
                one.coordinator, one.transactional_id, one.producer_id, one.producer_epoch, one.state, one.timeout_ms,
                "None" if begun is None else begun, "None" if begun is None else int(time.time() * 1000) - begun,
                ",".join(f"{topic}-{number}" for topic, number in one.places),
            )
        )  # fmt: skip
    print_tabbed(titles, rows)


def _place(session: Session, given: GivenOptions) -> tuple[str, int]:
    """The partition that is named. Raises ScriptFailure where it does not exist."""
    given.need("topic", "partition")
    topic, number = given.text("topic") or "", given.number("partition") or 0
    if not partition_exists(session, topic, number):
        raise ScriptFailure(f"Failed to describe topic-partition {topic}-{number}: it does not exist")
    return topic, number


def _describe_producers(session: Session, given: GivenOptions) -> None:
    from logctl.client.admin.transactions import producers_of

    place = _place(session, given)
    found = producers_of(session.cluster, [place], session.deadline, given.number("broker-id"))
    for failure in found.failures.values():
        raise failure
    titles = (
        "ProducerId", "ProducerEpoch", "LatestCoordinatorEpoch", "LastSequence", "LastTimestamp",
        "CurrentTransactionStartOffset",
    )  # fmt: skip
    rows = [
        (
            one.producer_id, one.producer_epoch, one.coordinator_epoch, one.last_sequence, one.last_timestamp_ms,
            one.start_offset if one.is_open else "None",
        )
        for one in found.states
    ]  # fmt: skip
    print_tabbed(titles, rows)


def _find_hanging(session: Session, given: GivenOptions) -> None:
    from logctl.admin.transactions.producers import find_hanging

    if not given.one_of(("broker-id", "topic")):
        raise ScriptFailure("The `find-hanging` command requires either --topic or --broker-id to limit the scope")
    topic, number = given.text("topic"), given.number("partition")
    existing = session.cluster.refresh(session.deadline, None if topic is None else [topic]).topics
    places = [
        (one.name, entry.partition_index)
        for one in existing
        for entry in one.partitions
        if number is None or number == entry.partition_index
    ]
    now_ms, minutes = int(time.time() * 1000), given.number("max-transaction-timeout")
    minutes = 15 if minutes is None else minutes
    broker = given.number("broker-id")
    found = find_hanging(session.cluster, places, now_ms, minutes * _MINUTE_MS, session.deadline, broker)
    for failure in found.failures.values():
        raise failure
    titles = (
        "Topic", "Partition", "ProducerId", "ProducerEpoch", "CoordinatorEpoch", "StartOffset", "LastTimestamp",
        "Duration(min)",
    )  # fmt: skip
    rows = [
        (
            *one.state.place, one.state.producer_id, one.state.producer_epoch, one.state.coordinator_epoch,
            one.state.start_offset, one.state.last_timestamp_ms, (now_ms - one.state.last_timestamp_ms) // _MINUTE_MS,
        )
        for one in found.hanging
    ]  # fmt: skip
    print_tabbed(titles, rows)


def _abort(session: Session, given: GivenOptions) -> None:
    topic, number = _place(session, given)
    arguments = {"topic": topic, "partition": number, "start_offset": _start_offset(session, given, (topic, number))}
    change(session, "txn abort", {**arguments, "force": True})


def _start_offset(session: Session, given: GivenOptions, partition: tuple[str, int]) -> int:
    """Of the open transaction that the options identify. Raises ScriptFailure."""
    from logctl.client.admin.transactions import producers_of

    offset, producer = given.number("start-offset"), (given.number("producer-id"), given.number("producer-epoch"))
    if offset is None and producer[0] is None:
        raise ScriptFailure("The transaction to abort must be identified either with --start-offset or --producer-id")
    if offset is None:
        given.need("producer-epoch", "coordinator-epoch")
    found = producers_of(session.cluster, [partition], session.deadline)
    for failure in found.failures.values():
        raise failure
    for state in found.states:
        is_producer = offset is None and (state.producer_id, state.producer_epoch) == producer
        if state.is_open and (is_producer or state.start_offset == offset):
            return state.start_offset
    meant = f"of producer {producer[0]} with epoch {producer[1]}" if offset is None else f"starting at offset {offset}"
    raise ScriptFailure(f"Could not find any open transactions {meant} on partition {partition[0]}-{partition[1]}")


def _terminate(session: Session, given: GivenOptions) -> None:
    given.need("transactionalId")
    change(session, "txn terminate", {"transactional_id": given.text("transactionalId")})


_RUN: Final[Mapping[str, Any]] = {
    "list": _list, "describe": _describe, "describe-producers": _describe_producers, "find-hanging": _find_hanging,
    "abort": _abort, "forceTerminateTransaction": _terminate,
}  # fmt: skip
