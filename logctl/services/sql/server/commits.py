"""A query's side of Kafka: its topics, its committed offsets, and the transactions that commit its steps."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import Any, Final

from logctl.client.admin.offsets import OffsetAndMetadata, stable_offsets
from logctl.client.coordinators import GroupMetadata
from logctl.client.deadline import Deadline, now_ms
from logctl.client.positions import TopicPartition
from logctl.client.producing.producer import ProduceOptions
from logctl.client.producing.transactions import DEFAULT_TIMEOUT_MS, TransactionalProducer
from logctl.client.routing import Cluster, refusal
from logctl.common.errors import OperationFailed
from logctl.services.mirror.model.local_copies import local_copies
from logctl.services.sql.model.definitions import DEFINITIONS_TOPIC, QueryDefinition
from logctl.services.sql.model.formats.encoding import topic_partition
from logctl.services.sql.model.mirrored import (
    competing_mirror,
    copied_problem,
    definitions_mirror,
    doubling_problem,
    origin_mirror,
    skipping_advice,
    waiting_problem,
)
from logctl.services.sql.model.status import named
from logctl.services.sql.server.checkpoint import (
    NewerCheckpoint,
    QueryCheckpoint,
    checkpoint_of,
    committed_partitions_count,
    offsets_of,
)
from logctl.services.sql.server.problems import QueryFailed
from logctl.wire import errors
from logctl.wire.primitives import uuid_text
from logctl.wire.records import NewRecord

TIMEOUT_S: Final = 15.0
"""For each request."""
RENEWAL_INTERVAL_S: Final = 30.0
"""Half of the shortest offsets.retention.minutes."""
_INPUT_PAUSE_S: Final = 1.0
"""The first results after a pause of this length are checked against the mirrors. The producers stop for a failover."""
_MIRROR_CHECK_S: Final = 30.0
"""Between these checks while results are written without a pause."""
_MAX_TRANSACTION_MS: Final = 15 * 60_000
"""The default of transaction.max.timeout.ms."""


def input_partitions(cluster: Cluster, query: QueryDefinition, deadline: Deadline) -> list[TopicPartition]:
    """Raises QueryFailed for a topic that was created again, and OperationFailed for one that is missing."""
    partitions: list[TopicPartition] = []
    for topic in cluster.refresh(deadline, query.input_topics).topics:
        _check_exists(topic, query, "input")
        expected = query.topic_ids.get(topic.name)
        if expected is not None and any(topic.topic_id) and uuid_text(topic.topic_id) != expected:
            raise _other_input(cluster, query, topic.name, deadline)
        partitions += [(topic.name, number) for number in range(len(topic.partitions))]
    return sorted(partitions)


def _other_input(cluster: Cluster, query: QueryDefinition, topic: str, deadline: Deadline) -> QueryFailed:
    """Return the failure for an input topic that has another id than the query's definition."""
    mirrors = local_copies(cluster, [topic, DEFINITIONS_TOPIC], deadline)
    mirror = origin_mirror(query, topic, mirrors) or definitions_mirror(mirrors)
    if mirror is None:
        return QueryFailed(f"the query's input topic {topic} was deleted and created again")
    return QueryFailed(  # `sql query describe` replaces this advice with the one that fits the mirror's end
        copied_problem(mirror, topic),
        "after the mirror's failover, restart the query as the failover's preview says",
    )


def _check_exists(topic: Any, query: QueryDefinition, role: str) -> None:
    """A broker's metadata may lag, so a missing topic is no final failure."""
    if topic.error_code == errors.UNKNOWN_TOPIC_OR_PARTITION:
        raise OperationFailed(
            f"the query's {role} topic {topic.name} does not exist",
            f"run `sql query terminate {query.id}`, or create {role} topic {topic.name} and then restart the query",
        )
    if topic.error_code:
        raise refusal(f"topic {topic.name}", topic.error_code, name=topic.name)


class QueryCommitter:
    """Opening fences every earlier committer of the query, and ends its transaction. After any error, CommitUnknown
    too, the committer must be replaced: the next one reads the outcome from the offsets.

    `waiting_records`: the results in the outbox. A step that was too large for the usual timeout gets more time."""

    def __init__(self, cluster: Cluster, query: QueryDefinition, lifetime: Deadline, waiting_records: int = 0) -> None:
        self._cluster = cluster
        self._query = query
        self._lifetime = lifetime
        self._committed: dict[TopicPartition, OffsetAndMetadata] = {}
        self._renewal = self._input_pause = self._mirror_check = Deadline(0.0)
        timeout_ms = min(max(DEFAULT_TIMEOUT_MS, waiting_records // 2), _MAX_TRANSACTION_MS)
        options = ProduceOptions(timeout_s=TIMEOUT_S)
        self._transactions = TransactionalProducer(cluster, query.group_id, options, now_ms, timeout_ms)
        self._transactions.init(self._deadline())

    def _deadline(self) -> Deadline:
        return Deadline(TIMEOUT_S, whole=self._lifetime)

    def read_checkpoint(self, partitions: Sequence[TopicPartition]) -> QueryCheckpoint | None:
        """None if the offsets are missing or were changed by another program."""
        self._committed = stable_offsets(self._cluster, self._query.group_id, partitions, self._deadline())
        if committed_partitions_count(self._committed) > len(partitions):
            raise OperationFailed("the query has read partitions that the broker's metadata does not list yet")
        try:
            return checkpoint_of(self._committed)
        except NewerCheckpoint as error:
            raise QueryFailed(
                f"a newer logctl has run the query: {error}", "upgrade the logctl that runs this SQL service"
            ) from None

    def sink_id(self) -> str:
        return self._describe_sink()[0]

    def _describe_sink(self) -> tuple[str, int]:
        """Not cancelled with the lifetime: a step that is committed locally is completed before a stop."""
        [topic] = self._cluster.refresh(Deadline(TIMEOUT_S), (self._query.sink.topic,)).topics
        _check_exists(topic, self._query, "result")
        return uuid_text(topic.topic_id), len(topic.partitions)

    def check_sink(self, checkpoint: QueryCheckpoint) -> int:
        """Return the number of partitions that get results. A table leaves added partitions empty: a key that moved
        would keep an old row in its former partition. A producer would create a missing topic, with the default
        settings."""
        sink_id, partitions_count = self._describe_sink()
        if sink_id != checkpoint.sink_id and checkpoint.sink_id != uuid_text(bytes(16)):
            raise QueryFailed(
                f"the query's result topic {self._query.sink.topic} was deleted and created again, and lacks earlier "
                "results"
            )
        if self._query.sink.kind == "TABLE" and checkpoint.sink_partitions:
            return min(checkpoint.sink_partitions, partitions_count)
        return partitions_count

    def check_results(self, checkpoint: QueryCheckpoint) -> int:
        """Raise unless results may be written now, and return the number of partitions that get them."""
        partitions_count = self.check_sink(checkpoint)
        self._check_mirrors()
        self._input_pause = Deadline(_INPUT_PAUSE_S)
        return partitions_count

    def _check_mirrors(self) -> None:
        """Raises if a mirror brings the results of the query's unread input. Not cancelled with the lifetime."""
        if not (self._input_pause.expired or self._mirror_check.expired):
            return
        query, offsets = self._query, {partition: found.offset for partition, found in self._committed.items()}
        mirrors = local_copies(self._cluster, [topic for _, topic in query.topic_rights], Deadline(TIMEOUT_S))
        mirror = competing_mirror(query, offsets, mirrors)
        if mirror is None:
            self._mirror_check = Deadline(_MIRROR_CHECK_S)
        elif mirror.phase.is_failed_over:
            raise QueryFailed(doubling_problem(query, mirror), skipping_advice(query, named))
        else:
            raise OperationFailed(
                waiting_problem(query, mirror),
                "the query waits for the mirror's failover; to compute the results on this cluster instead, add "
                f"--exclude {query.sink.topic} to `mirror run` before the mirror copies any of them",
            )

    @property
    def is_renewal_due(self) -> bool:
        return self._renewal.expired

    def renew(self, checkpoint: QueryCheckpoint) -> None:
        """Commit all offsets of the committed checkpoint again."""
        self._renewal = Deadline(0.0)
        self.commit(checkpoint)

    def commit(
        self, checkpoint: QueryCheckpoint, records: Sequence[NewRecord] = (), changelog: Sequence[NewRecord] = ()
    ) -> None:
        """`records`: results that are written in the transaction."""
        partitions_count = self.check_results(checkpoint) if records else 0
        self._transactions.begin()
        with self._transactions.aborting():
            if records:
                self._produce(records, partitions_count)
            self._end(checkpoint, self._query.changelog_topic, changelog)

    def mark_pending(self, topic_id: str | None, topic: str = "", records: Sequence[NewRecord] = ()) -> None:
        """Commit the committed checkpoint again, with this mark and these records of the outbox topic."""
        committed = checkpoint_of(self._committed)
        assert committed is not None, "a run commits its checkpoint before its first step"
        self._transactions.begin()
        with self._transactions.aborting():
            self._end(committed._replace(pending=topic_id), topic, records)

    def _end(self, checkpoint: QueryCheckpoint, topic: str, records: Sequence[NewRecord]) -> None:
        """Commit the open transaction. The first offset is always part of it, so that a fenced writer fails. Other
        unchanged offsets are committed only as often as their retention requires."""
        offsets, is_renewal = offsets_of(checkpoint), self.is_renewal_due
        for number, record in enumerate(records, 1):
            self._transactions.topic(topic, Deadline(TIMEOUT_S)).add(record, number, 0)
        self._transactions.flush()
        unchanged = {} if is_renewal else {**self._committed, min(offsets): None}
        self._send_offsets({key: found for key, found in offsets.items() if found != unchanged.get(key)})
        self._transactions.commit()
        self._committed = offsets
        if is_renewal:
            self._renewal = Deadline(RENEWAL_INTERVAL_S)

    def _produce(self, records: Sequence[NewRecord], partitions_count: int) -> None:
        sink = self._query.sink
        add = self._transactions.topic(sink.topic, Deadline(TIMEOUT_S)).add
        partitions = {key: topic_partition(sink, key, partitions_count) for key in {record.key for record in records}}
        for number, record in enumerate(records, 1):
            add(record, number, partitions[record.key])

    def _send_offsets(self, offsets: Mapping[TopicPartition, OffsetAndMetadata]) -> None:
        self._transactions.send_offsets(
            GroupMetadata(self._query.group_id),
            {partition: found.offset for partition, found in offsets.items()},
            {partition: found.metadata for partition, found in offsets.items()},
        )
