"""Turns the changes of a query's state into a changelog, without knowledge of the operators. No cluster is involved.

Theory of operation
-------------------
Each step gives one entry: the rows that it has added, the ids of the rows that it has removed, and the event time.

A snapshot makes earlier entries unnecessary. It begins at some step, and copies the rows that are older than this step,
a few megabytes with each entry, while the query goes on. Rows never change, so it does not matter when a row is copied.
After the last copy, the entries from that step on give the whole state. A snapshot begins when the changelog is twice
as large as the state was at the last snapshot, so copying costs at most twice as much as the entries since then.

The position is part of the query's checkpoint, with a SHA-256 chain over the entries that a restore needs.
"""

from __future__ import annotations

from typing import Any, Final, NamedTuple

import duckdb
import numpy as np

from logctl.common.stored_fields import StoredFields
from logctl.services.sql.model.continuous.changelog_entries import RowsPiece, encode_entry, read_piece
from logctl.services.sql.model.continuous.event_time import EventTime
from logctl.services.sql.model.continuous.state_changes import ROW_ID, StateChanges
from logctl.services.sql.model.saved_state import next_digest

SPARE_BYTES: Final = 4 << 20
"""A changelog may exceed its share by this much, before compression."""
COPY_BYTES: Final = 4 << 20
"""An entry copies this much, or twice as much as its step has added, so that a snapshot ends also under load."""


class ChangelogSpan(NamedTuple):
    """The entries from the beginning of a snapshot on. The entry of `step` is at or after `offset`. `stored_bytes` is
    their size in the topic; the other sizes are before compression. `copied_rows`: the rows at that beginning."""

    offset: int
    step: int
    digest: str
    copied_rows: int = 0
    copied_bytes: int = 0
    plain_bytes: int = 0
    stored_bytes: int = 0

    def extended(self, entry: bytes, plain_bytes: int) -> ChangelogSpan:
        return self._replace(
            digest=next_digest(self.digest, entry),
            plain_bytes=self.plain_bytes + plain_bytes,
            stored_bytes=self.stored_bytes + len(entry),
        )


class SnapshotProgress(NamedTuple):
    """The snapshot copies the rows with ids below `end_id`, table by table. The next is `row_id` of `table`."""

    span: ChangelogSpan
    end_id: int
    table: str = ""
    row_id: int = 0


_SPAN: Final = StoredFields(ChangelogSpan, "offset step digest copied_rows copied_bytes plain_bytes stored_bytes")
_SNAPSHOT: Final = StoredFields(SnapshotProgress, "end_id table row_id")


class ChangelogPosition(NamedTuple):
    """`complete`: the entries that give the state; None until the first snapshot has ended."""

    topic_id: str
    next_row_id: int
    complete: ChangelogSpan | None = None
    snapshot: SnapshotProgress | None = None

    @property
    def needed(self) -> ChangelogSpan:
        """The span before which the topic may be trimmed."""
        span = self.complete or (self.snapshot and self.snapshot.span)
        assert span
        return span

    @classmethod
    def from_json(cls, fields: Any) -> ChangelogPosition:
        """Raises TypeError and ValueError."""
        topic_id, next_row_id, complete, snapshot = fields
        return cls(
            topic_id=topic_id,
            next_row_id=next_row_id,
            complete=complete and _SPAN.read(complete),
            snapshot=snapshot and _SNAPSHOT.read(snapshot[1:], span=_SPAN.read(snapshot[0])),
        )

    def to_json(self) -> list[object]:
        snapshot = self.snapshot and (_SPAN.values(self.snapshot.span), *_SNAPSHOT.values(self.snapshot))
        return [self.topic_id, self.next_row_id, self.complete and _SPAN.values(self.complete), snapshot]


class ChangelogWriter:
    """Call `watch` before a step, and `entry` after it in the same transaction. After a rollback, the pipeline and the
    writer must be replaced."""

    def __init__(self, database: duckdb.DuckDBPyConnection, changes: StateChanges) -> None:
        self._database = database
        self._changes = changes

    def _table_rows(self) -> dict[str, int]:
        return {name: table.estimated_rows for name, table in self._changes.tables.items()}

    def first_position(self, topic_id: str) -> ChangelogPosition:
        """Return the position of a changelog without entries, for which a snapshot is due."""
        return ChangelogPosition(topic_id, self._changes.next_row_id)

    def is_snapshot_due(self, position: ChangelogPosition) -> bool:
        span = position.complete
        if position.snapshot is not None or span is None:
            return position.snapshot is None
        remaining = min(1.0, sum(self._table_rows().values()) / max(span.copied_rows, 1))
        return span.plain_bytes > 2 * span.copied_bytes * remaining + SPARE_BYTES

    def with_snapshot(self, position: ChangelogPosition, offset: int, step: int, seed: str) -> ChangelogPosition:
        """Return the position with a snapshot that begins at the next step. The digest begins with `seed`."""
        span = ChangelogSpan(offset, step, seed, sum(self._table_rows().values()))
        return position._replace(snapshot=SnapshotProgress(span, position.next_row_id))

    def watch(self, position: ChangelogPosition | None) -> None:
        """Prepare for a step. The ids of rows that were removed before the state was opened are not used again."""
        self._changes.removed_ids = None if position is None else []
        self._changes.next_row_id = max(self._changes.next_row_id, position.next_row_id if position else 0)

    def entry(self, position: ChangelogPosition) -> tuple[bytes, ChangelogPosition]:
        """Return the entry of the step, and the position after it."""
        changes, complete, snapshot = self._changes, position.complete, position.snapshot
        assert changes.removed_ids is not None
        removed_ids = np.concatenate([np.zeros(0, np.int64), *changes.removed_ids])
        new_ids = range(position.next_row_id, changes.next_row_id)
        pieces = [
            read_piece(self._database, changes, name, new_ids, is_copy=False)
            for name, table in changes.tables.items()
            if table.last_row_id >= new_ids.start
        ]
        is_copied = False
        if snapshot is not None:
            budget_bytes = max(COPY_BYTES, 2 * sum(len(piece.data) for piece in pieces))
            snapshot, is_copied = self._copy(snapshot, budget_bytes, pieces)
        entry, plain_bytes = encode_entry(
            EventTime.load(self._database),
            self._table_rows(),
            snapshot.span.step if snapshot else None,
            removed_ids[removed_ids < new_ids.start],
            pieces,
        )
        if snapshot is not None:
            snapshot = snapshot._replace(span=snapshot.span.extended(entry, plain_bytes))
        if snapshot is not None and is_copied:
            complete, snapshot = snapshot.span, None
        elif complete is not None:
            complete = complete.extended(entry, plain_bytes)
        return entry, ChangelogPosition(position.topic_id, new_ids.stop, complete, snapshot)

    def _copy(
        self, snapshot: SnapshotProgress, budget_bytes: int, pieces: list[RowsPiece]
    ) -> tuple[SnapshotProgress, bool]:
        """Add copies to `pieces`. Returns the progress, and whether all rows have been copied. The size of rows is not
        known in advance, so the pieces of a table begin with one row and grow."""
        copied_bytes, is_copied = 0, True
        for table in sorted(name for name in self._changes.tables if name >= snapshot.table):
            row_id, count = snapshot.row_id if table == snapshot.table else 0, 1
            while copied_bytes < budget_bytes and (ids := self._next_ids(table, range(row_id, snapshot.end_id), count)):
                pieces.append(read_piece(self._database, self._changes, table, ids, is_copy=True))
                row_id, size_bytes = ids.stop, len(pieces[-1].data)
                copied_bytes += size_bytes
                count = max(1, min(16 * count, count * budget_bytes // 2 // size_bytes))
            snapshot = snapshot._replace(table=table, row_id=row_id)
            if copied_bytes >= budget_bytes:
                is_copied = False
                break
        span = snapshot.span._replace(copied_bytes=snapshot.span.copied_bytes + copied_bytes)
        return snapshot._replace(span=span), is_copied

    def _next_ids(self, table: str, ids: range, count: int) -> range:
        """Return the beginning of `ids` that has `count` rows. A table is stored in the order of its ids."""
        rows = f"SELECT {ROW_ID} FROM {table} WHERE {ROW_ID} >= {ids.start} AND {ROW_ID} < {ids.stop} LIMIT {count}"
        [(last_id,)] = self._database.execute(f"SELECT max({ROW_ID}) FROM ({rows})").fetchall()
        return range(ids.start, ids.start if last_id is None else last_id + 1)
