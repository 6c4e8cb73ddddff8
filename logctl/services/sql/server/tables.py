"""The service's two topics: the definitions that it follows, and the status that it writes."""

from __future__ import annotations

import threading
from collections.abc import Iterable, Mapping, Sequence
from contextlib import suppress
from typing import Final, NamedTuple

from logctl.client.admin.configs import SET, Entity, alter_configs
from logctl.client.deadline import Deadline, now_ms
from logctl.client.producing.producer import ProduceOptions, Producer
from logctl.client.routing import Cluster
from logctl.client.topic_table import TIMEOUT_S, RecordsLost, TableOutdated, TableReader, create_table, table_end
from logctl.common.errors import LogctlError, OperationFailed
from logctl.services.sql.model.definitions import DEFINITIONS_TOPIC, QueryDefinition, SqlDefinitions
from logctl.services.sql.model.status import (
    BROKER_TIME,
    HEARTBEAT_INTERVAL_MS,
    STATUS_TOPIC,
    QueryStatus,
    clock_advice,
    parse_status,
    status_record,
)
from logctl.wire.records import NewRecord, Record

_RETRY_S: Final = 0.3
_COUNTERS_INTERVAL_MS: Final = 1_000


class DefinedQueries(NamedTuple):
    """`unreadable`: the reason for each query whose record this version cannot read. `position`: in the topic.
    `retired`: the ids of the terminated queries."""

    queries: Mapping[str, QueryDefinition]
    unreadable: Mapping[str, str]
    position: int
    retired: frozenset[str] = frozenset()


class DefinitionsFollower:
    """`load` and then `follow` run in one thread at a time; any thread may read `defined` and `error`."""

    def __init__(self, lifetime: Deadline, changed: threading.Event) -> None:
        self.defined = DefinedQueries({}, {}, 0)
        self.error: LogctlError | None = None
        self._lifetime = lifetime
        self._changed = changed
        self._reader = TableReader(DEFINITIONS_TOPIC, lifetime)
        self._definitions = SqlDefinitions()

    def load(self, cluster: Cluster) -> None:
        self._reader = TableReader(DEFINITIONS_TOPIC, self._lifetime)
        records = list(self._reader.load(cluster))
        self._definitions = SqlDefinitions()
        self._apply(records, self._reader.position)

    def follow(self, cluster: Cluster) -> None:
        """While the topic cannot be read, the queries stay as they were."""
        must_load = False
        while not self._lifetime.cancelled:
            try:
                if must_load:
                    self.load(cluster)
                    must_load = False
                self._reader.follow(cluster, self._apply)
            except TableOutdated, RecordsLost:
                must_load = True
            except LogctlError as error:
                self.error = error
            self._lifetime.pause(_RETRY_S)

    def _apply(self, records: Sequence[Record], position: int) -> None:
        self.error = None
        if not records and position == self.defined.position:
            return
        for record in records:
            self._definitions.apply(record.key, record.value)
        table = self._definitions
        self.defined = DefinedQueries(
            dict(table.queries), table.unreadable_queries, position, frozenset(table.retired_ids)
        )
        self._changed.set()

    def is_current(self, cluster: Cluster, deadline: Deadline) -> bool:
        return table_end(cluster, DEFINITIONS_TOPIC, deadline) <= self.defined.position


class StatusTable:
    """`reported`: the last status of each query in the topic. After an error the table must be replaced."""

    def __init__(self, cluster: Cluster, lifetime: Deadline) -> None:
        deadline = Deadline(TIMEOUT_S, whole=lifetime)
        create_table(cluster, STATUS_TOPIC, deadline, preferred=BROKER_TIME)
        self._cluster, self._lifetime = cluster, lifetime
        latest = {record.key: record.value for record in TableReader(STATUS_TOPIC, lifetime).load(cluster)}
        self.reported = {status.id: status for value in latest.values() if (status := parse_status(value))}
        self._producer = Producer(cluster, STATUS_TOPIC, ProduceOptions(timeout_s=TIMEOUT_S / 2), now_ms)
        self._producer.open(deadline)

    def report(self, statuses: Iterable[QueryStatus]) -> None:
        """Write each status that is due, with its time and its rate."""
        time_ms = now_ms()
        due = [found for status in statuses if (found := due_status(status, self.reported.get(status.id), time_ms))]
        self._write(map(status_record, due))
        self.reported |= {status.id: status for status in due}

    def remove(self, query_id: str) -> None:
        self._write([(query_id.encode(), None)])
        del self.reported[query_id]

    def _write(self, entries: Iterable[tuple[bytes, bytes | None]]) -> None:
        for key, value in entries:
            self._producer.add(NewRecord(key, value), 1, 0)
        self._producer.flush()
        if (tally := self._producer.tally).failed:
            message = f"a query's status could not be written to topic {STATUS_TOPIC}: {tally.failures[0]}"
            if "INVALID_TIMESTAMP" not in tally.kafka_names:
                raise OperationFailed(message)
            self._ask_for_broker_time()
            raise OperationFailed(message, clock_advice(STATUS_TOPIC))

    def _ask_for_broker_time(self) -> None:
        """An earlier release has created the topic without the setting. The service may lack the right to add it."""
        changes = {Entity("topic", STATUS_TOPIC): {name: (SET, value) for name, value in BROKER_TIME.items()}}
        with suppress(LogctlError):
            alter_configs(self._cluster, changes, Deadline(TIMEOUT_S, whole=self._lifetime))


def due_status(status: QueryStatus, last: QueryStatus | None, time_ms: int) -> QueryStatus | None:
    """A new state is due at once, new counters after a second, and any status as a heartbeat. Pure."""
    if last is None or (status.state, status.instance, status.problem) != (last.state, last.instance, last.problem):
        return status._replace(updated_ms=time_ms, records_per_s=0.0)
    age_ms = time_ms - last.updated_ms
    is_same = status._replace(updated_ms=last.updated_ms, records_per_s=last.records_per_s) == last
    if 0 <= age_ms < (HEARTBEAT_INTERVAL_MS if is_same else _COUNTERS_INTERVAL_MS):
        return None
    records_per_s = max(0, status.read - last.read) * 1000 / age_ms if age_ms > 0 else 0.0
    return status._replace(updated_ms=time_ms, records_per_s=round(records_per_s, 1))
