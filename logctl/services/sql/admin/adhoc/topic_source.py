"""A topic in an ad-hoc query: its sample, its scans, and the search for a field that the sample lacks."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence
from typing import Final, NamedTuple, Protocol

import duckdb
import numpy as np

from logctl.common.errors import OperationFailed
from logctl.services.sql.admin.adhoc.reads import AdhocReads, MaskedChunk, RecordParts, TopicSpans, sample_spans
from logctl.services.sql.admin.answer import GapNotice
from logctl.services.sql.admin.masking import MASKED_WHOLE, MASKED_WHOLE_REASON
from logctl.services.sql.model.adhoc.pushdown import ReadBounds, read_bounds
from logctl.services.sql.model.adhoc.split_keys import SplitKeys
from logctl.services.sql.model.adhoc.streamed_query import ArrayScan, TableFeed
from logctl.services.sql.model.adhoc.syntax import AdhocSyntax, TableReference
from logctl.services.sql.model.adhoc.topic_fields import RECORD_COLUMNS, FieldColumn, TopicFields
from logctl.services.sql.model.adhoc.topic_rows import RecordCount, RowLayout, TopicRows, rows_view
from logctl.wire.record_chunk import RecordChunk

_QUICK_RESTARTS: Final = 3
_HINTED_COLUMNS: Final = 30
_LOST_TIME: Final = "a date or time that is invalid or out of range"


class ColumnsChanged(Exception):
    """A record does not fit the columns with which the query was started."""


class SourcePlan(NamedTuple):
    """`select` reads the table that `feed` fills. `offsets`: how many offsets a scan covers."""

    feed: TableFeed
    select: str
    offsets: int


class AdhocSource(Protocol):
    """A name in FROM."""

    def prepare(self, database: duckdb.DuckDBPyConnection) -> None:
        """Choose the offsets for an attempt. `database` is in the query's transaction."""

    def plan(self, stream: str) -> SourcePlan:
        """Called after all sources are prepared. `stream` will be the name of the feed."""

    def search_fields(self, *, only_undecided: bool) -> bool:
        """Read on until the columns change; False if they never do."""

    def notices(self) -> list[str]:
        """About the last attempt."""

    def column_list(self) -> str:
        """A hint for an ad-hoc query that names an unknown column."""


def columns_hint(owner: str, names: Sequence[str]) -> str:
    more = f" and {len(names) - _HINTED_COLUMNS:,} more" if len(names) > _HINTED_COLUMNS else ""
    return f"{owner} has the columns {', '.join(names[:_HINTED_COLUMNS])}{more}"


def unreadable_notice(topic: str, unreadable: RecordCount, outcome: str) -> list[str]:
    partition, offset, reason = unreadable.first
    records = "1 record" if unreadable.count == 1 else f"{unreadable.count:,} records"
    sentence = f"topic {topic}: {records} could not be read ({outcome}); the first is in partition {partition}"
    return [GapNotice(f"{sentence} at offset {offset}: {reason}")] if unreadable.count else []


def unreadable_failure(topic: str, unreadable: RecordCount) -> OperationFailed:
    partition, offset, reason = unreadable.first
    return OperationFailed(
        f"topic {topic}: the record in partition {partition} at offset {offset} could not be read: {reason}",
        "leave out --strict to let the query count unreadable records and continue",
    )


def rows_masked_whole(reads: AdhocReads, chunk: RecordChunk) -> list[int]:
    if not reads.has_masks:
        return []
    rows = np.flatnonzero(np.diff(chunk.values.bounds) == len(MASKED_WHOLE))
    return [row for row in rows.tolist() if chunk.values.row(row) == MASKED_WHOLE]


def offset_count(spans: TopicSpans) -> int:
    return sum(end - first for first, end in spans.values())


class TopicSource:
    """`database`: a connection of its own. `fields` is shared by all references to the topic."""

    def __init__(
        self, reads: AdhocReads, database: duckdb.DuckDBPyConnection, table: TableReference, fields: TopicFields
    ) -> None:
        self._reads = reads
        self._table = table
        self._fields = fields
        self._topic = fields.topic
        self._file_parts = reads.file_parts(self._topic)
        self._rows = TopicRows(
            database,
            fields,
            lambda: reads.schemas if self._file_parts or reads.has_registry else None,
            checks_all=reads.options.strict,
            is_latest=table.is_latest,
            has_key_file="key" in self._file_parts,
        )
        self._bounds = ReadBounds()
        self._spans: TopicSpans = {}
        self._is_sampled = False
        self._has_hidden_sample = False
        self._searched: list[TopicSpans] = []
        self._restarts = 0
        self._unreadable = RecordCount()
        self._keyless = RecordCount()
        self._lost_times = RecordCount()
        self._split_keys = SplitKeys()
        self._has_repeated_headers = False

    def prepare(self, database: duckdb.DuckDBPyConnection) -> None:
        self._bounds = read_bounds(database, self._table)
        self._spans = self._reads.spans(self._topic, self._bounds)
        self._reads.note_open_transactions(self._topic, self._bounds)
        if not self._is_sampled and self._rows.reads_fields:
            self.sample(self._spans or self._reads.spans(self._topic, ReadBounds()))

    def plan(self, stream: str) -> SourcePlan:
        layout = self._rows.layout
        feed = TableFeed(self._rows.arrow_schema(), lambda: self._scan(layout))
        return SourcePlan(feed, rows_view(layout, stream, is_latest=self._table.is_latest), offset_count(self._spans))

    def sample(self, spans: TopicSpans) -> None:
        """The oldest and the newest records of a few partitions; without records, the latest schema of the topic."""
        parts = RecordParts(keys=False, file_parts=self._file_parts)
        for sampled in sample_spans(spans):
            for chunk, _, schemas in self._reads.chunks(sampled, parts, is_sample=True):
                self._rows.sample(chunk, schemas)
                self._has_hidden_sample |= bool(rows_masked_whole(self._reads, chunk))
        if not spans and self._reads.has_registry:
            found = self._reads.schemas.columns_of_subject(f"{self._topic}-value")
            self._fields.observe_schema(found[1] if found else (), (0, 0))
        self._is_sampled = True

    def search_fields(self, *, only_undecided: bool) -> bool:
        """First where the query reads, then in the whole topic."""
        layout = self._rows.layout
        if only_undecided and not any(self._fields.shapes[column.field].is_undecided for column in layout.fields):
            return False
        for spans in (self._spans, self._reads.spans(self._topic, ReadBounds())):
            if spans in self._searched:
                continue
            self._reads.offsets_read, self._reads.offsets_total = 0, offset_count(spans)
            parts = RecordParts(keys=False, json_only=True, file_parts=self._file_parts)
            for chunk, _, schemas in self._reads.chunks(spans, parts):
                self._rows.convert(chunk, None, schemas, checks_names=True)
                if self._rows.layout != layout:
                    return True
            self._searched.append(spans)
        return False

    def used_fields(self) -> list[FieldColumn]:
        return self._fields.needed_columns()

    def order_notices(self, syntax: AdhocSyntax) -> list[str]:
        return self._fields.order_remarks(syntax.ordered_names, syntax.has_time_with_offset)

    def notices(self) -> list[str]:
        outcome = "value fields are shown as NULL"
        notices = self._fields.remarks() + unreadable_notice(self._topic, self._unreadable, outcome)
        notices += self._registry_advice()
        if count := self._lost_times.count:
            records = "1 record has" if count == 1 else f"{count:,} records have"
            first = "partition {} at offset {}, in column {}".format(*self._lost_times.first)
            lost = f"{records} {_LOST_TIME} (shown as NULL; _value has it)"
            notices.append(GapNotice(f"topic {self._topic}: {lost}; the first is in {first}"))
        if self._keyless.count:
            keyless = "1 record" if self._keyless.count == 1 else f"{self._keyless.count:,} records"
            notices.append(f"topic {self._topic}: the SQL function latest() left out {keyless} without a key")
        if split := self._split_keys.count():
            notices.append(
                f"topic {self._topic} has {'1 key' if split == 1 else f'{split:,} keys'} in several partitions: "
                "latest() takes the record with the latest timestamp, but compaction keeps a record in each partition, "
                "and a tombstone deletes the key only in its own partition"
            )
        if self._rows.has_quoted_keys:
            remark = "the keys have a schema, so _key is JSON with quotes; compare or join (_key ->> '$') for the text"
            notices.append(f"topic {self._topic}: {remark}")
        if self._has_repeated_headers:
            remark = "column _headers has only the last value of a repeated header; _header_list has all values"
            notices.append(f"topic {self._topic}: {remark}")
        return notices

    def column_list(self) -> str:
        names = [column.name for column in self._fields.all_columns()]
        hints = [columns_hint(f"topic {self._topic}", [*names, *RECORD_COLUMNS]), *self._registry_advice()]
        if self._rows.invalid_sample:
            hints.append(f"in some records, {self._rows.invalid_sample}")
        if self._reads.value_file and not names:
            hints.append(f"the topic's values do not fit the schema file {self._reads.value_file}")
        return "; ".join([*hints, f"in some records, {MASKED_WHOLE_REASON}"] if self._has_hidden_sample else hints)

    def _registry_advice(self) -> list[str]:
        advice = f"topic {self._topic} has values that may begin with a schema id; to decode them, give --registry URL"
        return [advice] if self._rows.lacks_registry else []

    def _scan(self, layout: RowLayout) -> ArrayScan:
        columns, is_latest = layout.record_columns, self._table.is_latest
        parts = RecordParts(
            keys="_key" in columns or is_latest,
            values="_value" in columns or self._rows.reads_fields,
            headers="_headers" in columns or "_header_list" in columns,
            json_only="_value" not in columns,
            file_parts=self._file_parts,
        )
        unreadable, keyless = self._unreadable, self._keyless = RecordCount(), RecordCount()
        split_keys = self._split_keys = SplitKeys()
        lost_times = self._lost_times = RecordCount()
        counts_hidden = parts.values and not self._reads.masks_all_values
        identify = (lambda chunk: self._rows.decoded_keys(chunk.keys)) if is_latest else None
        chunks = self._in_time(self._reads.chunks(self._spans, parts, identify=identify))
        for chunk, key_ids, schemas in chunks:
            converted = self._rows.convert(chunk, key_ids, schemas)
            if self._rows.layout != layout:
                self._before_restart(chunks)
                raise ColumnsChanged
            hidden = rows_masked_whole(self._reads, chunk) if counts_hidden else []
            for row, reason in (converted.unreadable | dict.fromkeys(hidden, MASKED_WHOLE_REASON)).items():
                unreadable.add(1, int(chunk.partitions[row]), int(chunk.offsets[row]), reason)
            if unreadable.count and self._reads.options.strict:
                raise unreadable_failure(self._topic, unreadable)
            for row, name in converted.lost_times.items():
                lost_times.add(1, int(chunk.partitions[row]), int(chunk.offsets[row]), name)
            if lost_times.count and self._reads.options.strict:
                partition, offset, name = lost_times.first
                raise OperationFailed(
                    f"topic {self._topic}: the record in partition {partition} at offset {offset} has {_LOST_TIME} "
                    f"in column {name}",
                    "leave out --strict to read it as NULL, or read the field from _value",
                )
            keyless.count += chunk.rows - int(chunk.keys.is_present.sum()) if is_latest else 0
            if is_latest and len(self._spans) > 1:
                split_keys.add(chunk.keys if key_ids is None else key_ids, chunk.partitions)
            self._has_repeated_headers |= converted.has_repeated_headers and "_headers" in columns
            yield from converted.arrays

    def _before_restart(self, rest: Iterable[MaskedChunk]) -> None:
        """An early change restarts the query at once, a few times. Otherwise the rest of the topic is examined
        first, so that the number of passes does not grow with the number of changes."""
        self._restarts += 1
        if self._restarts > _QUICK_RESTARTS or 2 * self._reads.offsets_read > self._reads.offsets_total:
            for chunk, _, schemas in rest:
                self._rows.convert(chunk, None, schemas)

    def _in_time(self, chunks: Iterable[MaskedChunk]) -> Iterator[MaskedChunk]:
        """Records outside the time bounds are dropped before they are parsed. `latest` has no bounds."""
        lowest_ms, highest_ms = self._bounds.times_ms
        for masked in chunks:
            chunk: RecordChunk = masked.chunk
            is_inside = (chunk.timestamps_ms >= lowest_ms) & (chunk.timestamps_ms <= highest_ms)
            if is_inside.all():
                yield masked
            elif is_inside.any():
                yield MaskedChunk(chunk.selected(is_inside), None, masked.schemas)
