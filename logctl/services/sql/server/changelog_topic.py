"""The topic with a query's changelog: it is created, checked, trimmed, read back and deleted here.

The topic has one partition and no retention. An entry is split into records with the keys `STEP:PART/PARTS`, which are
written in the transaction of their step. The records before the last complete snapshot are deleted.

The query's outbox topic (results.py) has the same form.

The local state is enough to run a query. So a query goes on without a topic that it may not use, and begins a new
changelog when the topic has lost records. Only a restore depends on the topic.
"""

from __future__ import annotations

from collections.abc import Callable, Collection, Generator, Iterator
from contextlib import closing, suppress
from pathlib import Path
from typing import Any, Final

from logctl.client.admin.cluster import topic_operations
from logctl.client.admin.configs import Entity, describe_settings
from logctl.client.admin.partitions import delete_records
from logctl.client.admin.topics import delete_topics
from logctl.client.consuming.chunk_reader import ChunkReader
from logctl.client.consuming.read_errors import OffsetsGone, UnreadableBatch
from logctl.client.deadline import Deadline
from logctl.client.positions import Range, ranges
from logctl.client.routing import Cluster, refusal
from logctl.client.topic_table import create_table
from logctl.common.errors import AccessDenied, Cancelled, LogctlError, OperationFailed, UsageError
from logctl.services.sql.model.continuous.changelog import ChangelogPosition, ChangelogSpan
from logctl.services.sql.model.definitions import QueryDefinition
from logctl.services.sql.model.saved_state import (
    CHANGELOG_SETTINGS,
    EntriesMissing,
    digest_seed,
    joined_entries,
    next_digest,
)
from logctl.services.sql.model.status import (
    BROKER_TIME,
    CHANGELOG_OPERATIONS,
    CHANGELOG_PREFIX,
    OUTBOX_SUFFIX,
    changelog_grant,
    named,
)
from logctl.services.sql.server.commits import TIMEOUT_S
from logctl.services.sql.server.problems import QueryProblem, StateLost
from logctl.wire import errors
from logctl.wire.primitives import uuid_text
from logctl.wire.records import NewRecord

_PREFERRED: Final = BROKER_TIME | {"segment.bytes": str(32 << 20)}
"""Brokers free the space of deleted records a segment at a time."""
_OPERATION_BITS: Final = {"read": 3, "write": 4, "describe-configs": 10, "delete": 6}
"""Among the authorized operations, which are negative if the broker does not report them."""
_PART_BYTES: Final = 128 << 10
_RECORD_OVERHEAD_BYTES: Final = 200
_TRIM_S: Final = 5.0
_POLL_S: Final = 0.25
_UNPROTECTED: Final = "the query's state is not saved in the cluster, and may not survive a takeover"


class ChangelogTopic:
    """After `check`, `topic_id` is None if the topic cannot be used, and `problem` says what an operator should fix.
    `owner_id`: the id of the query that has written the changelog, if that is a predecessor of `query`."""

    def __init__(
        self, cluster: Cluster, query: QueryDefinition, lifetime: Deadline, owner_id: str | None = None
    ) -> None:
        owner_id = owner_id or query.id
        self.name = CHANGELOG_PREFIX + owner_id
        self.topic_id: str | None = None
        self.problem: QueryProblem | None = None
        self.seed = digest_seed(owner_id, query)
        self._cluster = cluster
        self._query = query
        self._lifetime = lifetime
        self._part_bytes = _PART_BYTES
        self._trimmed_offset = 0

    def _deadline(self) -> Deadline:
        return Deadline(TIMEOUT_S, whole=self._lifetime)

    def _current_id(self, deadline: Deadline) -> str | None:
        """Return None if the topic does not exist. Raises AccessDenied."""
        [topic] = self._cluster.refresh(deadline, (self.name,)).topics
        if topic.error_code not in (errors.NONE, errors.UNKNOWN_TOPIC_OR_PARTITION):
            raise refusal(f"topic {self.name}", topic.error_code, name=self.name)
        return None if topic.error_code else uuid_text(topic.topic_id)

    def offsets(self) -> Range:
        return ranges(self._cluster, [(self.name, 0)], False, self._deadline())[self.name, 0]

    # -- keeping the topic -------------------------------------------------------------------------------------------

    def check(self, *, creates: bool = True) -> None:
        """Read the topic's rights and settings. `creates`: whether a missing topic is created.

        Raises if the cluster is unreachable."""
        self.topic_id = self.problem = None
        try:
            topic_id = self._current_id(self._deadline()) or (self._create() if creates else None)
        except AccessDenied:
            self.problem = self._missing_rights(_UNPROTECTED, CHANGELOG_OPERATIONS)
            return
        if topic_id is None:
            return
        allowed = topic_operations(self._cluster, [self.name], self._deadline())[self.name]
        lacking = [name for name, bit in _OPERATION_BITS.items() if allowed >= 0 and not allowed >> bit & 1]
        if {"read", "write"}.intersection(lacking):
            self.problem = self._missing_rights(_UNPROTECTED, lacking)
            return
        self.topic_id = topic_id
        if lacking:
            effect = "grows without limit" if "delete" in lacking else "may have unsuitable settings"
            self.problem = self._missing_rights(f"the query's changelog {effect}", lacking)
        with suppress(AccessDenied):
            self._check_settings()

    def _create(self) -> str | None:
        """Return the topic's id, or None if the cluster refuses. The topic has at least as many replicas as the result
        topic."""
        [sink] = self._cluster.refresh(self._deadline(), (self._query.sink.topic,)).topics
        replicas = min((len(partition.replica_nodes) for partition in sink.partitions), default=1)
        try:
            create_table(self._cluster, self.name, self._deadline(), CHANGELOG_SETTINGS, replicas, _PREFERRED)
        except AccessDenied:
            raise
        except (OperationFailed, UsageError) as error:
            configs = " ".join(f"--config {name}={value}" for name, value in (CHANGELOG_SETTINGS | BROKER_TIME).items())
            advice = f"create the topic: `topic create {self.name} --partitions 1 {configs}`"
            self.problem = QueryProblem(f"{_UNPROTECTED}: {error.message}", advice)
            return None
        if (topic_id := self._current_id(self._deadline())) is None:
            raise OperationFailed(f"the brokers do not list the query's new changelog topic {self.name} yet")
        return topic_id

    def _check_settings(self) -> None:
        names = (*CHANGELOG_SETTINGS, "max.message.bytes")
        configs = describe_settings(self._cluster, Entity("topic", self.name), self._deadline(), names)
        values = {config.name: config.value for config in configs if config.value is not None}
        limit_bytes = int(values.get("max.message.bytes", 2 * _PART_BYTES))
        self._part_bytes = max(1, min(_PART_BYTES, limit_bytes - _RECORD_OVERHEAD_BYTES))
        if wrong := [name for name, value in CHANGELOG_SETTINGS.items() if values.get(name, value) != value]:
            present = " and ".join(f"{name}={values[name]}" for name in wrong)
            wanted = " ".join(f"--config {name}={CHANGELOG_SETTINGS[name]}" for name in wrong)
            self.problem = QueryProblem(
                f"the query's changelog topic {self.name} has {present}, and may lose state or grow without limit",
                f"run `topic alter {self.name} {wanted}`",
            )

    def _missing_rights(self, effect: str, operations: Collection[str]) -> QueryProblem:
        needed = ", ".join(operation.title().replace("-", "") for operation in operations)
        return QueryProblem(
            f"{effect}: the SQL service's Kafka login needs {needed} on topic {self.name}",
            f"an administrator runs {named(changelog_grant(self._cluster.client.principal or 'PRINCIPAL'))}",
        )

    def holds(self, position: ChangelogPosition, last_step: int) -> bool:
        """Return whether the checked topic still has the needed entries up to this committed step. Each entry takes at
        least two offsets, with its transaction's marker; the last marker may be on its way."""
        if position.topic_id != self.topic_id:
            return False
        span, held = position.needed, self.offsets()
        return held.first <= span.offset and held.end - span.offset >= 2 * (last_step - span.step) + 1

    def status(self, position: ChangelogPosition | None) -> dict[str, Any]:
        """Return the fields of QueryStatus that describe the checked changelog of a query with state."""
        return {
            "is_state_saved": bool(position and position.complete),
            "changelog_bytes": position and position.needed.stored_bytes,
            "changelog_problem": self.problem and self.problem.text,
            "changelog_advice": self.problem and self.problem.advice,
        }

    def records(self, step: int, entry: bytes) -> list[NewRecord]:
        """Return the records of an entry. Raises OperationFailed if the topic is gone: a producer would create it with
        the default settings. Not cancelled with the lifetime, because a step is completed before a stop."""
        if self._current_id(Deadline(TIMEOUT_S)) != self.topic_id:
            raise self.lost()
        starts = range(0, len(entry), self._part_bytes)
        return [
            NewRecord(f"{step}:{number}/{len(starts)}".encode(), entry[start : start + self._part_bytes])
            for number, start in enumerate(starts, 1)
        ]

    def lost(self) -> OperationFailed:
        return OperationFailed(
            f"the query's changelog topic {self.name} was deleted, has lost records or can no longer be written",
            "the query continues by itself with its local state, and writes a new changelog if it may",
        )

    def trim(self, committed: ChangelogPosition, *, repeats: bool = False) -> None:
        """Delete the records that are no longer needed, unless that was tried and is not to be repeated."""
        offset = committed.needed.offset
        if offset > (self.offsets().first if repeats else self._trimmed_offset):
            self._trimmed_offset = offset
            self.delete_before(offset)

    def delete_before(self, offset: int) -> None:
        """Delete records, if the cluster allows that."""
        with suppress(LogctlError):
            delete_records(self._cluster, {(self.name, 0): offset}, Deadline(_TRIM_S, whole=self._lifetime))

    def last_entry(self, topic_id: str | None, step: int) -> bytes | None:
        """Return the last entry of a step, or None if the topic is another topic or has none. Raises AccessDenied."""
        if self._current_id(self._deadline()) != topic_id:
            return None
        records, entry = self._records(*self.offsets()), None
        with closing(records), suppress(EntriesMissing):
            while True:
                [entry] = joined_entries(records, step, step)
        return entry

    # -- reading it back ---------------------------------------------------------------------------------------------

    def download(
        self, topic_id: str | None, span: ChangelogSpan, last_step: int, file: Path
    ) -> Callable[[], Iterator[bytes]]:
        """Write the span's entries to `file` and verify them. Returns a function that reads the entries from the file.
        Without a `topic_id`, the topic may be a copy, and is read from its beginning.

        Raises StateLost, and OperationFailed for a missing right."""
        try:
            current_id = self._current_id(self._deadline())
            if current_id is None:
                raise StateLost(f"its changelog topic {self.name} does not exist", is_final=False)
            if topic_id not in (None, current_id):
                raise self.damaged("the topic was deleted and created again")
            held, digest, sizes = self.offsets(), self.seed, []
            records = self._records(span.offset if topic_id else held.first, held.end)
            with file.open("wb") as output, closing(records):
                for entry in joined_entries(records, span.step, last_step):
                    digest = next_digest(digest, entry)
                    sizes.append(output.write(entry))
        except (OffsetsGone, UnreadableBatch) as error:
            raise self.damaged(error.message) from None
        except EntriesMissing as error:
            raise self.damaged(str(error)) from None
        except AccessDenied:
            text, advice, _ = self._missing_rights("the query's state cannot be restored", ["read"])
            raise OperationFailed(text, advice) from None
        if digest != span.digest:
            raise self.damaged("its records are not those that the query wrote")

        def read_entries() -> Iterator[bytes]:
            with file.open("rb") as stored:
                for size_bytes in sizes:
                    self._stop_if_cancelled()
                    yield stored.read(size_bytes)

        return read_entries

    def _records(self, first: int, end: int) -> Generator[tuple[bytes | None, bytes | None]]:
        """Yield the keys and values between these offsets."""
        with closing(ChunkReader(self._cluster, {(self.name, 0): (first, end)}, timeout_s=TIMEOUT_S)) as reader:
            while not reader.is_finished:
                self._stop_if_cancelled()
                for _, chunk in reader.poll(_POLL_S):
                    yield from zip(chunk.keys.to_list(), chunk.values.to_list(), strict=True)

    def _stop_if_cancelled(self) -> None:
        if self._lifetime.cancelled:
            raise Cancelled("the restore of the query's state was stopped")

    def damaged(self, reason: str) -> StateLost:
        return StateLost(f"its changelog in topic {self.name} cannot be used: {reason}")


def changelog_query_ids(cluster: Cluster, deadline: Deadline) -> set[str]:
    """Return the ids of the queries that have a changelog topic or an outbox topic."""
    names = (topic.name for topic in cluster.refresh(deadline, None).topics)
    owners = (name.removeprefix(CHANGELOG_PREFIX) for name in names if name.startswith(CHANGELOG_PREFIX))
    return {owner.removesuffix(OUTBOX_SUFFIX) for owner in owners}


def delete_changelogs(cluster: Cluster, query_ids: Collection[str], deadline: Deadline) -> list[LogctlError]:
    """Return the refusals."""
    names = [CHANGELOG_PREFIX + query_id + suffix for query_id in sorted(query_ids) for suffix in ("", OUTBOX_SUFFIX)]
    refusals = delete_topics(cluster, names, deadline)
    return [error for error in refusals.values() if error.kafka_name != "UNKNOWN_TOPIC_OR_PARTITION"]
