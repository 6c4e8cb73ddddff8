"""The files of an instance. The state of a query can be restored from its changelog.

STATE_DIR/CLUSTER/N/     one for each instance that runs at the same time; only the user may enter it
  .lock                  held by the instance
  instance               the instance's name in the election
  QUERY/state.duckdb     the pipeline's tables, and the checkpoint that they belong to
  QUERY/outbox           the results of that checkpoint's step and then its changelog entry, until Kafka has them
  QUERY/changelog        the downloaded entries, during a restore
"""

from __future__ import annotations

import json
import os
import shutil
import socket
import struct
import zlib
from collections.abc import Collection, Iterator, Sequence
from contextlib import contextmanager
from itertools import count
from pathlib import Path
from typing import Final
from urllib.parse import quote

import duckdb

from logctl.client.admin.offsets import OffsetAndMetadata
from logctl.common.errors import OperationFailed
from logctl.common.stored_fields import StoredFields
from logctl.common.system.fsync import fsync, fsync_folder
from logctl.common.system.private_folders import make_private_folder
from logctl.common.system.process_lock import take_lock
from logctl.local.local_nodes import write_private
from logctl.services.sql.model.database import open_database
from logctl.services.sql.model.duckdb_faults import DuckDbFault
from logctl.services.sql.server.checkpoint import (
    NewerCheckpoint,
    QueryCheckpoint,
    checkpoint_of,
    offsets_of,
)
from logctl.wire.records import NewRecord

_OFFSET: Final = StoredFields(OffsetAndMetadata, "offset metadata")
_OUTBOX_HEADER: Final = struct.Struct(">24sII")
"""Token, number of records, and the CRC-32 of the rest: the timestamps and lengths, then the keys and values."""
_RECORD_FIELDS: Final = struct.Struct(">qii")


@contextmanager
def claimed_folder(state_dir: Path, cluster_id: str) -> Iterator[Path]:
    """The first folder of the cluster that no other process uses. Raises OperationFailed."""
    try:
        make_private_folder(state_dir)
        parent = state_dir / f"cluster-{quote(cluster_id, safe='')}"
        parent.mkdir(exist_ok=True, mode=0o700)
        for number in count(1):
            folder = parent / str(number)
            folder.mkdir(exist_ok=True, mode=0o700)
            if (lock := take_lock(folder)) is not None:
                break
        if not (folder / "instance").exists():
            write_private(folder / "instance", f"{socket.gethostname()[:64]}-{os.urandom(4).hex()}")
    except OSError as error:
        hint = "name a writable folder with --state-dir"
        message = f"cannot write to the SQL service's state folder {state_dir}: {error.strerror}"
        raise OperationFailed(message, hint) from None
    assert lock is not None
    try:
        yield folder
    finally:
        os.close(lock)


def instance_name(folder: Path) -> str:
    """The name stays with the state, so a leader that restarts is elected again at once."""
    return (folder / "instance").read_text(encoding="utf-8", errors="replace").strip()


def query_folder(folder: Path, query_id: str) -> Path:
    return folder / f"query-{query_id}"


def remove_other_queries(folder: Path, query_ids: Collection[str]) -> None:
    for path in set(folder.glob("query-*")) - {query_folder(folder, query_id) for query_id in query_ids}:
        shutil.rmtree(path, ignore_errors=True)


class ResultOutbox:
    """It is written before the database commits, and counts only if its token is the database's. Raises OSError."""

    def __init__(self, folder: Path) -> None:
        self._path = folder / "outbox"

    @property
    def records_count(self) -> int:
        """Unchecked."""
        try:
            with self._path.open("rb") as file:
                return int(_OUTBOX_HEADER.unpack(file.read(_OUTBOX_HEADER.size))[1])
        except FileNotFoundError, struct.error:
            return 0

    def write(self, token: str, records: Sequence[NewRecord]) -> None:
        assert not any(record.headers for record in records)
        pack = _RECORD_FIELDS.pack
        fields = b"".join(
            pack(time_ms, -1 if key is None else len(key), -1 if value is None else len(value))
            for key, value, _, time_ms in records
        )
        data = b"".join([part for record in records for part in record[:2] if part])
        is_new = not self._path.exists()
        with self._path.open("wb") as file:
            file.write(_OUTBOX_HEADER.pack(token.encode(), len(records), zlib.crc32(data, zlib.crc32(fields))))
            file.write(fields)
            file.write(data)
            file.flush()
            fsync(file.fileno(), data_only=True)
        if is_new:
            fsync_folder(self._path.parent)

    def read(self, token: str) -> list[NewRecord] | None:
        """None unless the outbox has the undamaged results of this checkpoint."""
        if not (records_count := self.records_count):
            return None
        content, start = self._path.read_bytes(), _OUTBOX_HEADER.size
        stored_token, _, crc = _OUTBOX_HEADER.unpack_from(content)
        position = start + records_count * _RECORD_FIELDS.size
        if stored_token != token.encode() or crc != zlib.crc32(memoryview(content)[start:]) or position > len(content):
            return None
        records = []
        for time_ms, key_bytes, value_bytes in _RECORD_FIELDS.iter_unpack(content[start:position]):
            middle = position + max(key_bytes, 0)
            key, position = None if key_bytes < 0 else content[position:middle], middle + max(value_bytes, 0)
            records.append(NewRecord(key, None if value_bytes < 0 else content[middle:position], (), time_ms))
        return records if position == len(content) else None

    def clear(self) -> None:
        if self._path.exists():
            os.truncate(self._path, 0)


class QueryStore:
    """A query's database and outbox. `damage`: why the database that was found had to be set aside."""

    def __init__(self, folder: Path, memory_bytes: int) -> None:
        folder.mkdir(exist_ok=True, mode=0o700)
        self.outbox = ResultOutbox(folder)
        self.download = folder / "changelog"
        self.damage: str | None = None
        self._folder = folder
        self._file = folder / "state.duckdb"
        self._memory_bytes = memory_bytes
        try:
            self._open()
        except (duckdb.IOException, duckdb.SerializationException, duckdb.InternalException) as error:
            if DuckDbFault.FILE_UNAVAILABLE.found_in(error):
                raise
            self.damage = str(error).partition("\n")[0]
            self._file.replace(folder / "damaged.duckdb")
            self._start_empty()

    def _open(self) -> None:
        # Queries run side by side. Within a step, further threads cost more CPU time than they save.
        self.database = open_database(self._folder / "spill", self._file, memory_bytes=self._memory_bytes, threads=1)
        try:
            self.database.execute("CREATE TABLE IF NOT EXISTS service_progress AS SELECT '[]' AS offsets")
            [(self._offsets,)] = self.database.execute("SELECT offsets FROM service_progress").fetchall()
        except BaseException:
            self.database.close()
            raise

    def _start_empty(self) -> None:
        for name in ("state.duckdb.wal", "state.duckdb"):
            (self._folder / name).unlink(missing_ok=True)
        self.outbox.clear()
        self._open()

    def discard(self) -> None:
        """Replace `database` with an empty one."""
        self.database.close()
        self._start_empty()

    def found_checkpoint(self) -> QueryCheckpoint | None:
        """As it was when the database was opened."""
        entries = json.loads(self._offsets)
        try:
            return checkpoint_of({(topic, number): _OFFSET.read(found) for topic, number, found in entries})
        except NewerCheckpoint:
            return None

    def save(self, checkpoint: QueryCheckpoint) -> None:
        """In the transaction of the step."""
        document = json.dumps(
            [(*partition, _OFFSET.values(found)) for partition, found in offsets_of(checkpoint).items()]
        )
        self.database.execute("UPDATE service_progress SET offsets = ?", [document])

    def close(self) -> None:
        """An open transaction is rolled back."""
        self.download.unlink(missing_ok=True)
        self.database.close()
