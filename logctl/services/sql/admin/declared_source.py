"""A declared stream or table in the FROM clause of an ad-hoc query. A table gives the latest value of each key."""

from __future__ import annotations

from collections.abc import Iterator

import duckdb

from logctl.admin.records.masks import MASK
from logctl.services.sql.admin.adhoc_reads import AdhocReads, MaskedChunk, RecordParts, TopicSpans
from logctl.services.sql.admin.masking import MASKED_WHOLE_REASON
from logctl.services.sql.admin.pull import chunks_with_keys, wanted_keys
from logctl.services.sql.admin.topic_source import (
    SourcePlan,
    columns_hint,
    offset_count,
    rows_masked_whole,
    unreadable_failure,
    unreadable_notice,
)
from logctl.services.sql.model.adhoc.pushdown import ReadBounds
from logctl.services.sql.model.adhoc.streamed_query import ArrayScan, TableFeed
from logctl.services.sql.model.adhoc.syntax import AdhocSyntax, TableReference
from logctl.services.sql.model.adhoc.topic_rows import RecordCount
from logctl.services.sql.model.arrow import ChunkTable, query_arrays
from logctl.services.sql.model.continuous.plan import SqlRelation
from logctl.services.sql.model.database import quote_name
from logctl.services.sql.model.formats.decoding import RowDecoder

_PSEUDO_COLUMNS = ("ROWTIME", "ROWPARTITION", "ROWOFFSET")
"""Not part of `*`, unless the query names them."""
_DECODED = "decoded"
_REGISTRY_FORMATS = {"AVRO", "PROTOBUF", "JSON_SR"}


class DeclaredSource:
    """A AdhocSource. `database`: a connection of its own."""

    def __init__(
        self,
        reads: AdhocReads,
        database: duckdb.DuckDBPyConnection,
        table: TableReference,
        relation: SqlRelation,
        syntax: AdhocSyntax,
    ) -> None:
        self._reads = reads
        self._database = database
        self._table = table
        self._relation = relation
        self._topic = reads.find_topic(relation.topic, in_any_case=False)
        uses_registry = not _REGISTRY_FORMATS.isdisjoint((relation.key_format, relation.value_format))
        mask = MASK if reads.has_masks else None
        self._decoder = RowDecoder(relation, reads.schemas if uses_registry else None, mask)
        named = {name.upper() for name in syntax.names}
        self._columns = [column.name for column in relation.key_columns]
        self._columns += ["WINDOWSTART", "WINDOWEND"] if relation.window_size_ms is not None else []
        self._columns += [column.name for column in relation.value_columns]
        self._columns += [name for name in _PSEUDO_COLUMNS if name in named]
        self._spans: TopicSpans = {}
        self._keys: set[bytes] | None = None
        self._unreadable = RecordCount()
        self._hidden = RecordCount()

    def prepare(self, database: duckdb.DuckDBPyConnection) -> None:
        self._spans = self._reads.spans(self._topic, ReadBounds())
        self._reads.note_open_transactions(self._topic, ReadBounds())
        if not self._reads.has_masks:  # the condition is on the masked key
            self._keys = wanted_keys(database, self._relation, self._table)

    def plan(self, stream: str) -> SourcePlan:
        self._decoder.decode(self._database, [], _DECODED)
        schema, _ = query_arrays(self._database, f"FROM {_DECODED}")
        rows = quote_name(stream)
        if self._relation.kind == "TABLE":
            rows = (
                f"(FROM (FROM {rows} WHERE _key IS NOT NULL "
                "QUALIFY rank() OVER (PARTITION BY _key, ROWPARTITION ORDER BY ROWOFFSET DESC) = 1) "
                "QUALIFY rank() OVER (PARTITION BY _key ORDER BY ROWTIME DESC, ROWPARTITION DESC) = 1)"
            )
        select = f"SELECT {', '.join(map(quote_name, self._columns))} FROM {rows} WHERE NOT _is_tombstone"
        return SourcePlan(TableFeed(schema, self._scan), select, offset_count(self._spans))

    def search_fields(self, *, only_undecided: bool) -> bool:
        return False

    def notices(self) -> list[str]:
        hidden = unreadable_notice(self._topic, self._hidden, "value columns are shown as NULL")
        return unreadable_notice(self._topic, self._unreadable, "left out") + hidden

    def column_list(self) -> str:
        columns = columns_hint(f"{self._relation.kind.lower()} {self._relation.name}", self._columns)
        topic = quote_name(self._topic)
        return f"{columns}; to query undeclared record fields, _offset or _value, write FROM topic({topic})"

    def _chunks(self) -> Iterator[MaskedChunk]:
        reads = self._reads
        if self._keys is None:
            return reads.chunks(self._spans, RecordParts(with_ids=False), with_key_ids=self._relation.kind == "TABLE")
        chunks = chunks_with_keys(
            self._relation,
            self._keys,
            self._spans,
            reads.partition_count(self._topic),
            lambda spans: (masked.chunk for masked in reads.chunks(spans, RecordParts(with_ids=False))),
        )
        return (MaskedChunk(chunk, None) for chunk in chunks)

    def _scan(self) -> ArrayScan:
        unreadable = self._unreadable = RecordCount()
        hidden = self._hidden = RecordCount()
        for chunk, key_ids, _ in self._chunks():
            unreadable.add(*self._decoder.decode(self._database, [chunk], _DECODED))
            for row in rows_masked_whole(self._reads, chunk):
                hidden.add(1, int(chunk.partitions[row]), int(chunk.offsets[row]), MASKED_WHOLE_REASON)
            if (unreadable.count or hidden.count) and self._reads.options.strict:
                raise unreadable_failure(self._topic, unreadable if unreadable.count else hidden)
            select = f"FROM {_DECODED}"
            if key_ids is not None:
                self._database.register("key_ids", ChunkTable([chunk._replace(keys=key_ids)]))
                select = (
                    f"SELECT d.* REPLACE (k._key AS _key) FROM {_DECODED} d "
                    "JOIN key_ids k ON k._partition = d.ROWPARTITION AND k._offset = d.ROWOFFSET"
                )
            yield from query_arrays(self._database, select)[1]
