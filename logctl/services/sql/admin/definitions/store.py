"""Reads and writes the definitions topic, and reads the status topic. No heavy imports.

Theory of operation
-------------------
Every command may write definitions, and all commands share one transactional id. A writer fences the earlier writers,
reads the topic to its end, decides on that table, and writes in one transaction. If another command has started in
between, the write is refused and the writer begins again. So each write was decided on the table that it changes.
"""

from __future__ import annotations

import random
from collections.abc import Callable, Iterator, Sequence
from contextlib import suppress
from typing import Final

from logctl.client.consuming.consumer import ConsumeOptions, Consumer, Delivered
from logctl.client.deadline import Deadline, now_ms, wait_until
from logctl.client.positions import BEGINNING, END, Position, PositionKind
from logctl.client.routing import Cluster, refusal
from logctl.common.advice import Command
from logctl.common.errors import AccessDenied, DeadlineExceeded, OperationFailed
from logctl.common.releases import refuse_old_peers
from logctl.services.sql.model.definitions import DEFINITIONS_TOPIC, SqlDefinitions
from logctl.services.sql.model.status import (
    BROKER_TIME,
    STALE_AFTER_MS,
    STATUS_TOPIC,
    QueryStatus,
    parse_status,
    release_in_status,
)
from logctl.wire import errors
from logctl.wire.records import Record

WRITER_ID: Final = "logctl-sql-definitions"
_FENCE_KEY: Final = b"fence"
_OVERTAKEN: Final = ("CONCURRENT_TRANSACTIONS", "INVALID_PRODUCER_EPOCH", "INVALID_TXN_STATE", "TRANSACTION_ABORTABLE")
"""Besides fencing, the errors that another writer's start can cause."""
_FIRST_PAUSE_S: Final = 0.1
_LONGEST_PAUSE_S: Final = 2.0

DefinitionRecords = Sequence[tuple[bytes, bytes | None]]


def read_definitions(cluster: Cluster, deadline: Deadline) -> SqlDefinitions:
    """Empty on a cluster without the topic. Raises AccessDenied and the cluster's errors."""
    definitions = SqlDefinitions()
    for record in committed_records(cluster, DEFINITIONS_TOPIC, deadline):
        definitions.apply(record.key, record.value)
    return definitions


def read_statuses(cluster: Cluster, deadline: Deadline, since_ms: int | None = None) -> dict[str, QueryStatus]:
    """The last status of each query, by id. `since_ms`: read only the reports from this time on. Raises as
    `read_definitions`. A report's time is that of its record, which the service's clock does not set."""
    start = BEGINNING if since_ms is None else Position(PositionKind.TIME, since_ms)
    latest = {record.key: record for record in committed_records(cluster, STATUS_TOPIC, deadline, start)}
    return {
        status.id: status._replace(updated_ms=record.timestamp)
        for record in latest.values()
        if (status := parse_status(record.value))
    }


def refuse_old_service(cluster: Cluster, deadline: Deadline) -> None:
    """Raise OldPeer if the newest status is from a running service that is older than the previous release. A service
    without queries is not seen, and neither is one whose statuses the user may not read."""
    start = Position(PositionKind.TIME, now_ms() - STALE_AFTER_MS)
    with suppress(AccessDenied):
        values = [record.value for record in committed_records(cluster, STATUS_TOPIC, deadline, start) if record.value]
        status = parse_status(values[-1]) if values else None
        if status is not None and status.state != "stopped":
            refuse_old_peers({"the SQL service": release_in_status(values[-1])})


def committed_records(
    cluster: Cluster, topic: str, deadline: Deadline, start: Position = BEGINNING
) -> Iterator[Record]:
    """Yield the topic's records up to its present end; none if the topic does not exist."""
    [found] = cluster.refresh(deadline, (topic,)).topics
    if found.error_code == errors.UNKNOWN_TOPIC_OR_PARTITION:
        return
    if found.error_code == errors.TOPIC_AUTHORIZATION_FAILED:
        raise refusal(f"topic {topic}", found.error_code, hint=f"ask for the permission Read on topic {topic}")
    consumer = Consumer(cluster, [topic], ConsumeOptions(start, END, committed=True, timeout_s=deadline.left_s))

    def check_time() -> None:
        if deadline.expired:
            raise DeadlineExceeded(f"topic {topic} was not read to its end {deadline.limit}", "raise --timeout")

    consumer.on_turn = check_time
    consumer.open(deadline)
    for event in consumer.read():
        if isinstance(event, Delivered):
            yield from event.records


def update_definitions(
    cluster: Cluster, deadline: Deadline, decide: Callable[[SqlDefinitions], DefinitionRecords]
) -> None:
    """Write the records that `decide` returns for the current table, all or none. `decide` may be called repeatedly.

    Raises CommitUnknown if the records may have been written."""
    from logctl.client.producing.transaction_errors import ProducerFenced, TransactionAbortable
    from logctl.client.topic_table import check_table, create_table

    create_table(cluster, DEFINITIONS_TOPIC, deadline, preferred=BROKER_TIME)
    check_table(cluster, DEFINITIONS_TOPIC, None, deadline)
    pause_s = _FIRST_PAUSE_S
    while True:
        try:
            return _attempt(cluster, deadline, decide)
        except (ProducerFenced, TransactionAbortable) as error:
            if isinstance(error, TransactionAbortable) and error.kafka_name not in _OVERTAKEN:
                raise error.cause from None
            deadline.pause(random.uniform(0, pause_s))  # writers that pause equally long would fence each other again
            pause_s = min(_LONGEST_PAUSE_S, pause_s * 2)
            if deadline.expired:
                message = f"the change to a stream, table or query was not stored {deadline.limit}: {error.message}"
                hint = "another command may be changing streams, tables or queries at the same time: try again"
                raise OperationFailed(message, hint) from error


def _attempt(cluster: Cluster, deadline: Deadline, decide: Callable[[SqlDefinitions], DefinitionRecords]) -> None:
    from logctl.client.topic_table import TableWriter

    writer = TableWriter(cluster, DEFINITIONS_TOPIC, WRITER_ID, deadline)
    if not _becomes_readable(cluster, writer.write([(_FENCE_KEY, None)]), deadline):
        raise OperationFailed(
            f"a write to topic {DEFINITIONS_TOPIC} did not become visible to read_committed consumers {deadline.limit}",
            f"an open transaction may block topic {DEFINITIONS_TOPIC}: {Command('txn list')} lists the transactions",
        )
    if records := decide(read_definitions(cluster, deadline)):
        _becomes_readable(cluster, writer.write(records), deadline)


def _becomes_readable(cluster: Cluster, position: int, deadline: Deadline) -> bool:
    """The coordinator confirms a commit before it writes the marker that readers wait for."""
    from logctl.client.topic_table import table_end

    return wait_until(
        lambda: table_end(cluster, DEFINITIONS_TOPIC, deadline) >= position, deadline, 0.005, checks_at_end=False
    )
