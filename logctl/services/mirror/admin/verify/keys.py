"""The newest record of each key on both sides of a compacted partition, in bounded memory.

Keys are kept as 128-bit hashes in a temporary SQLite database, which moves to disk when it outgrows its cache.
"""

from __future__ import annotations

import sqlite3
from collections.abc import Iterable, Iterator
from contextlib import contextmanager
from hashlib import blake2b
from typing import Final

from logctl.common.errors import OperationFailed
from logctl.services.mirror.admin.verify.differences import RecordDifference
from logctl.wire.records import Record

_PENDING_ROWS: Final = 20_000
_TABLE: Final = """
CREATE TABLE keys (hash BLOB PRIMARY KEY, agrees, on_source, on_target, source_offset, target_offset) WITHOUT ROWID
"""
"""`agrees`: both sides have the key's newest record. `on_source`, `on_target`: that side's newest record is no
tombstone; null if the side has no record of the key."""
_NOTE: Final = """
INSERT INTO keys VALUES (?, ?, ?, ?, ?, ?) ON CONFLICT (hash) DO UPDATE SET
    agrees = excluded.agrees,
    on_source = coalesce(excluded.on_source, on_source),
    on_target = coalesce(excluded.on_target, on_target),
    source_offset = excluded.source_offset,
    target_offset = excluded.target_offset
"""
_DISAGREEMENTS: Final = """
SELECT on_source, source_offset, target_offset FROM keys WHERE NOT agrees AND (on_source OR on_target)
"""


class KeyLedger:
    """Records are noted in the order of the logs. Raises OperationFailed if the temporary file cannot be written."""

    def __init__(self) -> None:
        self._database = sqlite3.connect("")
        self._database.execute("PRAGMA journal_mode = OFF")
        self._database.execute("PRAGMA cache_size = -16384")
        self._database.execute(_TABLE)
        self._pending: list[tuple[bytes, bool, bool | None, bool | None, int, int]] = []

    def close(self) -> None:
        self._database.close()

    def note_pair(self, original: Record, copy: Record) -> None:
        has_value = original.value is not None
        self._note((_hash(original), True, has_value, has_value, original.offset, copy.offset))

    def note_single(self, record: Record, absent_offset: int, *, is_source: bool) -> None:
        """Compaction has removed the record's partner, which was at `absent_offset`."""
        has_value = record.value is not None
        if record.key is None:
            return  # compaction removes records without a key
        if is_source:
            self._note((_hash(record), False, has_value, None, record.offset, absent_offset))
        else:
            self._note((_hash(record), False, None, has_value, absent_offset, record.offset))

    def settle(self, record: Record) -> None:
        """Retention has removed the record's partner, so the earlier records of the key prove nothing."""
        self._note((_hash(record), True, False, False, -1, -1))

    def settle_by_later(self, records: Iterable[Record], *, is_source: bool) -> None:
        """Records behind the compared span explain what their side lacks. A tombstone also explains what the other
        side lacks: its copy may have removed the key there, and expired."""
        self._flush()
        other_side = "on_target" if is_source else "on_source"
        with _writing():
            self._database.executemany(
                f"UPDATE keys SET agrees = 1 WHERE hash = ? AND NOT agrees AND (? OR {other_side})",
                ((_hash(record), record.value is None) for record in records),
            )

    def disagreements(self) -> Iterator[RecordDifference]:
        """The keys whose newest records differ, in no order. The offsets are those of the key's newest pair."""
        self._flush()
        for on_source, source_offset, target_offset in self._database.execute(_DISAGREEMENTS):
            yield RecordDifference("key_missing" if on_source else "key_extra", source_offset, target_offset)

    def _note(self, row: tuple[bytes, bool, bool | None, bool | None, int, int]) -> None:
        self._pending.append(row)
        if len(self._pending) >= _PENDING_ROWS:
            self._flush()

    def _flush(self) -> None:
        self._pending.sort(key=lambda row: row[0])  # stable, and neighbouring hashes share a page
        with _writing():
            self._database.executemany(_NOTE, self._pending)
        self._pending.clear()


def _hash(record: Record) -> bytes:
    return b"" if record.key is None else blake2b(record.key, digest_size=16).digest()


@contextmanager
def _writing() -> Iterator[None]:
    try:
        yield
    except sqlite3.OperationalError as error:
        raise OperationFailed(
            f"the record keys of a compacted partition cannot be written to a temporary file: {error}",
            "set TMPDIR to a folder with 50 bytes of free space for each record key",
        ) from error
