"""Reads and writes named JSON documents in a partition of the team's topics.

Any writer of a topic can write anything there, so a reader counts and skips what it cannot use. The cluster may be the
one under repair, so no call waits long, and after a timeout the partition's leader is left alone for a while.
"""

from __future__ import annotations

import json
import re
from collections.abc import Callable, Collection, Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from functools import partial
from typing import Any, Final
from weakref import WeakKeyDictionary

from logctl.admin.journal.team_topics import MAX_PARTS, PART_BYTES, PATIENCE_S, TEAM_TOPICS, discover_in
from logctl.client.consuming.fetch_session import FetchCursor, FetchOptions, fetch_once
from logctl.client.deadline import Backoff, Deadline, now_ms
from logctl.client.positions import TopicPartition, ranges
from logctl.client.producing.single_batch import append_batch
from logctl.client.routing import Cluster, leaderless, refusal
from logctl.common.errors import DeadlineExceeded, LogctlError, NotFound, OperationFailed
from logctl.wire import errors
from logctl.wire.errors import WireError
from logctl.wire.record_list import read_records
from logctl.wire.records import Record, build_batch, iter_batches, read_header

Document = dict[str, Any]

_MAX_TABLE_BYTES: Final = 512 << 20
_RECORD_BYTES: Final = 100
_FETCH: Final = FetchOptions(max_bytes=2 << 20, partition_bytes=2 << 20)
_KEY: Final = re.compile(r"(.+)#(\d{1,4})/(\d{1,4})", re.DOTALL)
_SPREAD_S: Final = 1.0
"""How long a broker may not know of a new topic."""
_REST_S: Final = 20.0
_RELOAD_S: Final = 1800.0
"""Shorter than the time for which the topics keep tombstones."""
_MOVED: Final = frozenset(
    ("NOT_LEADER_OR_FOLLOWER", "UNKNOWN_TOPIC_OR_PARTITION", "UNKNOWN_TOPIC_ID", "FENCED_LEADER_EPOCH")
)

_KeyAndValue = tuple[bytes, bytes | None]


class DocumentTable:
    """The documents of one cluster in a partition, in the order in which their names first appeared."""

    def __init__(self, place: TopicPartition, cluster_id: str, topic_id: bytes = b"") -> None:
        self.place, self.topic_id = place, topic_id
        self.offset = 0
        self.has_copies = False
        """Whether the partition has records of another cluster."""
        self.lifetime = Deadline(_RELOAD_S)
        self._prefix = f"{cluster_id}/"
        self._parts: dict[str, dict[tuple[int, int], bytes]] = {}
        self._size_bytes = self._unusable = 0

    def names(self) -> Collection[str]:
        return self._parts.keys()

    def document(self, name: str) -> Document | None:
        """Return a document; None if it is absent, incomplete or no JSON object."""
        parts = self._parts.get(name, {})
        count = next(reversed(parts), (0, 0))[1]
        try:
            document = json.loads(b"".join(parts[number, count] for number in range(1, count + 1)))
        except KeyError, ValueError, RecursionError:
            return None
        return document if isinstance(document, dict) else None

    def documents(self) -> Iterator[tuple[str, Document | None]]:
        """Yield all documents with their names, and None for each record or document that cannot be used."""
        yield from (("", None) for _ in range(self._unusable))
        yield from ((name, self.document(name)) for name in list(self._parts))

    def add(self, record: Record) -> None:
        """Apply the partition's next record. The records of other clusters are ignored."""
        key = bytes(record.key or b"").decode(errors="replace")
        if not key.startswith(self._prefix):
            self._unusable += "/" not in key
            self.has_copies |= "/" in key
            return
        name, part = key.removeprefix(self._prefix), (1, 1)
        if "#" in name and (match := _KEY.fullmatch(name)):
            name, part = match[1], (int(match[2]), int(match[3]))
        parts = self._parts.setdefault(name, {})
        self._size_bytes -= len(parts.pop(part, b""))
        if record.value is not None:
            if len(record.value) <= PART_BYTES and part[1] <= MAX_PARTS and self._size_bytes < _MAX_TABLE_BYTES:
                parts[part] = bytes(record.value)
                self._size_bytes += len(record.value)
            else:
                self._unusable += 1
        if not parts:
            del self._parts[name]

    def records_of(self, name: str, document: Mapping[str, Any]) -> list[_KeyAndValue]:
        """Return the records of a document. Raises OperationFailed for a document that readers would skip."""
        value = json.dumps(document, separators=(",", ":")).encode()
        parts = [value[start : start + PART_BYTES] for start in range(0, len(value), PART_BYTES)]
        if len(parts) > MAX_PARTS:
            raise OperationFailed(f"an entry of {self.place[0]} can have at most {PART_BYTES * MAX_PARTS >> 20} MiB")
        return [(self._key(name, (number, len(parts))), part) for number, part in enumerate(parts, 1)]

    def _key(self, name: str, part: tuple[int, int]) -> bytes:
        suffix = "" if part == (1, 1) and "#" not in name else "#{}/{}".format(*part)
        return f"{self._prefix}{name}{suffix}".encode()

    def refresh(self, cluster: Cluster, limit: Deadline | None = None) -> LogctlError | None:
        """Read the new records. After an error, which is returned, the table has what was read before.
        `limit` ends an optional read early, which does not make later calls avoid the leader."""
        try:
            while _with_leader(cluster, self.place, partial(self._fetch, cluster), limit):
                pass
        except LogctlError as error:
            return error
        self.lifetime = Deadline(_RELOAD_S)
        return None

    def _fetch(self, cluster: Cluster, deadline: Deadline) -> bool:
        """Apply the records of one response, and return whether there are more."""
        answers, failures, _ = fetch_once(cluster, [FetchCursor(self.place, self.offset)], _FETCH, deadline)
        if (answer := answers.get(self.place)) is None:
            raise failures.get(self.place) or OperationFailed(f"a quota holds back the records of {self.place[0]}")
        if answer.error_code == errors.OFFSET_OUT_OF_RANGE:
            earlier, self.offset = self.offset, ranges(cluster, [self.place], False, deadline)[self.place].first
            self._parts, self._size_bytes, self._unusable = {}, 0, 0
            if earlier != self.offset:
                return True
        if answer.error_code:
            raise refusal(f"topic {self.place[0]}", answer.error_code, name=self.place[0])
        start = self.offset
        for batch in iter_batches(answer.records or b""):
            header = read_header(batch)
            try:
                for record in () if header.is_control else read_records(batch):
                    if record.offset >= self.offset:
                        self.add(record)
            except WireError:
                self._unusable += 1
            self.offset = max(self.offset, header.last_offset + 1)
        return start < self.offset < answer.high_watermark

    def write(self, cluster: Cluster, documents: Mapping[str, Mapping[str, Any]]) -> None:
        """Add or replace documents. Raises LogctlError."""
        self._append(cluster, [record for named in documents.items() for record in self.records_of(*named)])

    def remove(self, cluster: Cluster, names: Collection[str]) -> None:
        """Remove documents that the table has read. Raises LogctlError."""
        self._append(cluster, [(self._key(name, part), None) for name in names for part in self._parts.get(name, ())])

    def withdraw(self, cluster: Cluster, documents: Mapping[str, Mapping[str, Any]]) -> None:
        """Remove documents that this process has written, without reading the table. Raises LogctlError."""
        self._append(cluster, [(key, None) for named in documents.items() for key, _ in self.records_of(*named)])

    def _append(self, cluster: Cluster, records: Sequence[_KeyAndValue]) -> None:
        if records and cluster.is_read_only:
            raise OperationFailed(f"topic {self.place[0]} is not written from a read-only context")
        for batch in _batches(records):
            _with_leader(cluster, self.place, partial(append_batch, cluster, self.place, batch))


@dataclass
class _ClusterTables:
    tables: dict[TopicPartition, DocumentTable] = field(default_factory=dict)
    silent: dict[int, tuple[Deadline, str]] = field(default_factory=dict)
    """By broker, until when it is not asked again, and why."""


_by_cluster: Final[WeakKeyDictionary[Cluster, _ClusterTables]] = WeakKeyDictionary()


def table_of(cluster: Cluster, place: TopicPartition) -> DocumentTable:
    """Return what this connection has read of a partition, so that a watcher fetches each record once. `team_topics`
    must have found the topic."""
    tables, topic_id = _by_cluster.setdefault(cluster, _ClusterTables()).tables, cluster.topic_ids.get(place[0], b"")
    if place not in tables or tables[place].topic_id != topic_id or tables[place].lifetime.expired:
        tables[place] = DocumentTable(place, cluster.cluster_id or "", topic_id)
    return tables[place]


def _with_leader[T](
    cluster: Cluster, place: TopicPartition, request: Callable[[Deadline], T], limit: Deadline | None = None
) -> T:
    """Make a request, and follow the partition's leader if that has moved. Raises LogctlError."""
    deadline, backoff = limit or Deadline(PATIENCE_S), Backoff()
    silent = _by_cluster.setdefault(cluster, _ClusterTables()).silent
    is_repeated = False
    while True:
        [leader] = cluster.by_leader([place])
        if leader in silent and not silent[leader][0].expired:
            raise DeadlineExceeded(silent[leader][1])
        try:
            if leader < 0:
                raise leaderless([place])
            return request(deadline)
        except LogctlError as error:
            if deadline.expired or isinstance(error, DeadlineExceeded):
                if limit is None:
                    silent[leader] = Deadline(_REST_S), error.message
                raise
            if error.kafka_name not in _MOVED and (is_repeated or error.kafka_name):
                raise
        is_repeated = True
        backoff.pause(deadline)
        if (
            place[0] not in discover_in(cluster, cluster.refresh(deadline, TEAM_TOPICS))
            and deadline.elapsed_s > _SPREAD_S
        ):
            raise NotFound(f"topic {place[0]} was deleted")


def _batches(records: Sequence[_KeyAndValue]) -> Iterator[bytes]:
    batch, size_bytes = [], 0
    for number, (key, value) in enumerate(records, 1):
        batch.append((key, value, (), now_ms()))
        size_bytes += len(key) + len(value or b"") + _RECORD_BYTES
        if size_bytes >= PART_BYTES or number == len(records):
            yield bytes(build_batch(batch))
            batch, size_bytes = [], 0
