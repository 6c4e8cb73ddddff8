"""A declared stream or table in the FROM clause of an ad-hoc query. A table gives the latest value of each key."""

from __future__ import annotations

from collections.abc import Iterator
from functools import cached_property

import duckdb
import numpy as np

from logctl.admin.listings.wording import counted
from logctl.admin.records.masks import MASK
from logctl.services.sql.admin.adhoc.pull import chunks_with_keys, wanted_keys
from logctl.services.sql.admin.adhoc.reads import AdhocReads, MaskedChunk, RecordParts, TopicSpans
from logctl.services.sql.admin.adhoc.topic_source import (
    SourcePlan,
    columns_hint,
    offset_count,
    rows_masked_whole,
    unreadable_failure,
    unreadable_notice,
)
from logctl.services.sql.admin.masking import MASKED_WHOLE_REASON
from logctl.services.sql.model.adhoc.pushdown import ReadBounds
from logctl.services.sql.model.adhoc.split_keys import SplitKeys
from logctl.services.sql.model.adhoc.streamed_query import ArrayScan, TableFeed
from logctl.services.sql.model.adhoc.syntax import AdhocSyntax, TableReference
from logctl.services.sql.model.adhoc.topic_rows import RecordCount
from logctl.services.sql.model.arrow import ChunkTable, query_arrays
from logctl.services.sql.model.continuous.plan import SqlRelation
from logctl.services.sql.model.database import quote_name
from logctl.services.sql.model.formats.decoding import RowDecoder
from logctl.wire.record_chunk import BinaryColumn, RecordChunk

_PSEUDO_COLUMNS = ("ROWTIME", "ROWPARTITION", "ROWOFFSET")
"""Not part of `*`, unless the query names them."""
_DECODED = "decoded"
_REGISTRY_FORMATS = {"AVRO", "PROTOBUF", "JSON_SR"}


class DeclaredSource:
    """A AdhocSource. `database`: a connection of its own. `hashed_partitions`: see `DeclaredNames`.
    `has_tombstones`, and `has_nulls` in the columns that the query names: what the scans have seen."""

    def __init__(
        self,
        reads: AdhocReads,
        database: duckdb.DuckDBPyConnection,
        table: TableReference,
        relation: SqlRelation,
        syntax: AdhocSyntax,
        hashed_partitions: int,
    ) -> None:
        self._reads = reads
        self._database = database
        self._table = table
        self._relation = relation
        self._topic = reads.find_topic(relation.topic, in_any_case=False)
        is_hashed = hashed_partitions == reads.partition_count(self._topic)
        self._hashed_partitions = hashed_partitions if is_hashed else None
        uses_registry = not _REGISTRY_FORMATS.isdisjoint((relation.key_format, relation.value_format))
        mask = MASK if reads.has_masks else None
        self._decoder = RowDecoder(relation, reads.schemas if uses_registry else None, mask)
        named = {name.upper() for name in syntax.names}
        self._columns = [column.name for column in relation.key_columns]
        self._columns += ["WINDOWSTART", "WINDOWEND"] if relation.is_windowed else []
        self._key_names = ", ".join(map(quote_name, self._columns))
        self._identity = "_key" if reads.has_masks or not relation.key_columns else self._key_names
        """What identifies a table's row. With masks, `_key` stands in for the key columns."""
        self._columns += [column.name for column in relation.value_columns]
        self._columns += [name for name in _PSEUDO_COLUMNS if name in named]
        self.has_tombstones = self.has_nulls = False
        self._is_null = " OR ".join(f"{quote_name(name)} IS NULL" for name in self._columns if name.upper() in named)
        self._spans: TopicSpans = {}
        self._keys: set[bytes] | None = None
        self._unreadable = RecordCount()
        self._hidden = RecordCount()
        self._split_keys = SplitKeys()

    def prepare(self, database: duckdb.DuckDBPyConnection) -> None:
        self._spans = self._reads.spans(self._topic, ReadBounds())
        self._reads.note_open_transactions(self._topic, ReadBounds())
        # With masks, the condition is on the masked key. The retention depends on the windows of all keys.
        if not self._reads.has_masks and self._relation.window_retention_ms is None:
            self._keys = wanted_keys(database, self._relation, self._table)

    def plan(self, stream: str) -> SourcePlan:
        self._decoder.decode(self._database, [], _DECODED)
        schema, _ = query_arrays(self._database, f"FROM {_DECODED}")
        rows = quote_name(stream)
        if self._relation.kind == "TABLE":
            rows = (
                f"(FROM (FROM {rows} WHERE _key IS NOT NULL "
                f"QUALIFY rank() OVER (PARTITION BY {self._identity}, ROWPARTITION ORDER BY ROWOFFSET DESC) = 1) "
                f"QUALIFY rank() OVER (PARTITION BY {self._identity} ORDER BY ROWTIME DESC, ROWPARTITION DESC) = 1)"
            )
        if (retention_ms := self._relation.window_retention_ms) is not None:
            bound = "WINDOWEND" if self._relation.has_sessions else "WINDOWSTART"
            rows = f"(FROM {rows} QUALIFY {bound} > max({bound}) OVER () - {retention_ms})"
        select = f"SELECT {', '.join(map(quote_name, self._columns))} FROM {rows} WHERE NOT _is_tombstone"
        return SourcePlan(TableFeed(schema, self._scan), select, offset_count(self._spans))

    def search_fields(self, *, only_undecided: bool) -> bool:
        return False

    def notices(self) -> list[str]:
        hidden = unreadable_notice(self._topic, self._hidden, "value columns are shown as NULL")
        notices = unreadable_notice(self._topic, self._unreadable, "left out") + hidden
        if split := self._split_keys.count():
            notices.append(
                f"table {self._relation.name} has {counted(split, 'key')} in several partitions: "
                "the row with the latest ROWTIME is shown, which may not be the last that was written"
            )
        return notices

    def column_list(self) -> str:
        columns = columns_hint(f"{self._relation.kind.lower()} {self._relation.name}", self._columns)
        topic = quote_name(self._topic)
        return f"{columns}; to query undeclared record fields, _timestamp, _offset or _value, write FROM topic({topic})"

    def _chunks(self) -> Iterator[MaskedChunk]:
        reads = self._reads
        parts = RecordParts(headers=bool(self._relation.header_columns), with_ids=False)
        if self._keys is None:
            identify = self._key_identities if reads.has_masks and self._relation.kind == "TABLE" else None
            return reads.chunks(self._spans, parts, identify=identify)
        chunks = chunks_with_keys(
            self._relation,
            self._keys,
            self._spans,
            self._hashed_partitions,
            lambda spans: (masked.chunk for masked in reads.chunks(spans, parts)),
        )
        return (MaskedChunk(chunk, None) for chunk in chunks)

    @cached_property
    def _key_decoder(self) -> RowDecoder:
        relation = self._relation
        return RowDecoder(
            relation.without_value(), self._reads.schemas if relation.key_format in _REGISTRY_FORMATS else None
        )

    def _key_identities(self, chunk: RecordChunk) -> BinaryColumn:
        """Return the key columns of each record as text, or its key if that cannot be decoded."""
        if not self._relation.key_columns:
            return chunk.keys
        self._key_decoder.decode(self._database, [chunk], "decoded_keys")
        select = f"SELECT ROWPARTITION, ROWOFFSET, encode(to_json(row({self._key_names}))) FROM decoded_keys"
        texts = {(partition, offset): text for partition, offset, text in self._database.execute(select).fetchall()}
        records = zip(chunk.partitions.tolist(), chunk.offsets.tolist(), chunk.keys.to_list(), strict=True)
        return BinaryColumn.from_list(
            [key and texts.get((partition, offset), key) for partition, offset, key in records]
        )

    def _note_partitions(self, select: str) -> None:
        places = f"SELECT hash({self._identity}) AS hash, ROWPARTITION AS number FROM ({select}) WHERE _key IS NOT NULL"
        columns = self._database.execute(places).fetchnumpy()
        self._split_keys.add_hashes(np.asarray(columns["hash"]), np.asarray(columns["number"]))

    def _scan(self) -> ArrayScan:
        unreadable = self._unreadable = RecordCount()
        hidden = self._hidden = RecordCount()
        self._split_keys = SplitKeys()
        for chunk, key_ids, _ in self._chunks():
            unreadable.add(*self._decoder.decode(self._database, [chunk], _DECODED))
            for row in rows_masked_whole(self._reads, chunk):
                hidden.add(1, int(chunk.partitions[row]), int(chunk.offsets[row]), MASKED_WHOLE_REASON)
            if (unreadable.count or hidden.count) and self._reads.options.strict:
                raise unreadable_failure(self._topic, unreadable if unreadable.count else hidden)
            select = f"FROM {_DECODED}"
            self.has_tombstones |= not chunk.values.is_present.all()
            if self._is_null and not self.has_nulls:
                self.has_nulls = bool(
                    self._database.execute(f"SELECT 1 {select} WHERE {self._is_null} LIMIT 1").fetchall()
                )
            if key_ids is not None:
                self._database.register("key_ids", ChunkTable([chunk._replace(keys=key_ids)]))
                select = (
                    f"SELECT d.* REPLACE (k._key AS _key) FROM {_DECODED} d "
                    "JOIN key_ids k ON k._partition = d.ROWPARTITION AND k._offset = d.ROWOFFSET"
                )
            if self._relation.kind == "TABLE" and len(self._spans) > 1:
                self._note_partitions(select)
            yield from query_arrays(self._database, select)[1]
