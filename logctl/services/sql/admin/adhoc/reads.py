"""What the tables of one query share: the offsets at its start, the masks, the registry, progress, cancelling."""

from __future__ import annotations

import copy
import hashlib
import os
from collections.abc import Callable, Generator, Iterator, Mapping
from contextlib import closing
from functools import cached_property
from typing import Final, NamedTuple

import numpy as np

from logctl.admin.contexts.record_settings import record_settings
from logctl.admin.contexts.session import Session
from logctl.admin.records.masks import has_field_rules
from logctl.admin.records.record_fields import KEY, VALUE
from logctl.admin.records.schemas import RecordSchemas
from logctl.client.consuming.chunk_reader import ChunkReader
from logctl.client.consuming.read_errors import OffsetsGone
from logctl.client.consuming.time_search import resolve
from logctl.client.deadline import Deadline
from logctl.client.names import check_name, near_names, unknown_topics
from logctl.client.positions import Position, PositionKind, Range, TopicPartition, list_offsets, ranges
from logctl.client.routing import refusal
from logctl.common.advice import Command
from logctl.common.errors import Cancelled, NotFound, OperationFailed
from logctl.services.sql.admin.adhoc.file_schemas import FileSchemas, with_prefix
from logctl.services.sql.admin.answer import GapNotice, SqlOptions
from logctl.services.sql.admin.masking import chunk_masker, masking_rules
from logctl.services.sql.model.adhoc.pushdown import ReadBounds
from logctl.services.sql.model.schemas import FILE_PREFIXES, MaskedSchemas, SqlSchemas
from logctl.wire import errors
from logctl.wire.record_chunk import BinaryColumn, RecordChunk
from logctl.wire.special_timestamps import LATEST

TopicSpans = Mapping[TopicPartition, Range]
KeyIdentities = Callable[[RecordChunk], BinaryColumn]
"""Gives equal bytes for equal keys, also if the keys are written differently."""

_FIRST_FETCH_BYTES: Final = 64 << 10
"""Raised with each poll, so that an ad-hoc query with LIMIT fetches little."""
_FETCH_BYTES: Final = 16 << 20
"""DuckDB plans a query for each chunk, which takes as long as converting a MiB."""
_POLL_S: Final = 0.2
_SAMPLED_PARTITIONS: Final = 3
_SAMPLED_RECORDS: Final = 50
"""At each end of a partition."""
_KEPT_BLOCK_BYTES: Final = 31 << 20
_UNDECODABLE: Final = b"\xff"
"""No text and no schema id begins with this byte, so masking rules hide all of such a payload."""


class RecordParts(NamedTuple):
    """The parts of records that are copied out of the batches. `json_only`: values are only parsed, never shown.
    `with_ids`: the schema ids of headers are put in front of keys and values. `file_parts`: the parts that get
    the ids of a local schema file."""

    keys: bool = True
    values: bool = True
    headers: bool = False
    json_only: bool = False
    with_ids: bool = True
    file_parts: tuple[str, ...] = ()


class MaskedChunk(NamedTuple):
    """`key_ids`: a stand-in for each key that is equal where the keys are. With masks, it hides their content.
    `schemas`: of the values that masks have turned into JSON."""

    chunk: RecordChunk
    key_ids: BinaryColumn | None
    schemas: MaskedSchemas | None = None


def sample_spans(spans: TopicSpans) -> tuple[TopicSpans, TopicSpans]:
    """Return the oldest and the newest offsets of a few partitions."""
    chosen = list(spans.items())[:: len(spans) // (_SAMPLED_PARTITIONS + 1) + 1][:_SAMPLED_PARTITIONS]
    oldest = {place: Range(first, min(end, first + _SAMPLED_RECORDS)) for place, (first, end) in chosen}
    return oldest, {place: Range(max(oldest[place].end, end - _SAMPLED_RECORDS), end) for place, (_, end) in chosen}


class AdhocReads:
    """Raises UsageError for masking rules and schema files that cannot be used."""

    def __init__(self, session: Session, options: SqlOptions) -> None:
        self.options = options
        self.notices: dict[str, None] = {}
        """An ordered set."""
        self.offsets_read = 0
        self.offsets_total = 0
        self._session = session
        self._files = FileSchemas(
            record_settings(session.target, session.connection_settings),
            lambda: self.schemas if self.has_registry else None,
            masks_keys=any(rule.startswith(f"{KEY}:") for rule in masking_rules(session, options)),
        )
        saved = record_settings(session.target._replace(properties=()), session.connection_settings)
        self._saved_files = saved.schema_file, saved.key_schema_file
        """A file in a flag is meant for the topics of this query; a saved file may be meant for others."""
        self._masked = chunk_masker(session, options, lambda: self.schemas, self._files.codecs)
        rules = masking_rules(session, options)
        self._masked_parts = [part for part in self._files.locations if has_field_rules(rules, part)]
        self._sources: dict[tuple[str, str], set[str]] = {}
        """By topic and part: which of 'file' and 'registry' alone decoded a payload of the sample."""
        self._secret = os.urandom(16)
        self._held: dict[str, dict[TopicPartition, Range]] = {}
        self._high_watermarks: dict[TopicPartition, int] = {}
        self._reported = (0, 0)
        # glibc keeps freed blocks up to the largest size that it has seen freed. Without this block, each chunk's
        # buffers go back to the kernel, and their page faults cost a tenth of an ad-hoc query.
        np.empty(_KEPT_BLOCK_BYTES, np.uint8)

    @cached_property
    def schemas(self) -> SqlSchemas:
        from logctl.services.sql.admin.registry_schemas import registry_schemas

        files = self._files.codecs
        return registry_schemas(self._session.renewed(), files, has_registry=not files or self.has_registry)

    @cached_property
    def _registry(self) -> RecordSchemas:
        from logctl.admin.records.record_view import record_view

        return record_view().connect(self._session.renewed()).schemas

    @property
    def has_registry(self) -> bool:
        return self._registry.has_registry

    @property
    def has_masks(self) -> bool:
        return self._masked is not None

    @property
    def masks_all_values(self) -> bool:
        return self._masked is not None and VALUE in self._masked.whole_parts

    @property
    def value_file(self) -> str:
        return self._files.locations.get(VALUE, "")

    def file_parts(self, topic: str) -> tuple[str, ...]:
        """Return the parts of the topic's records that a local schema file describes: at least half of a sample."""
        if not self._files.locations:
            return ()
        fits: dict[str, list[bool]] = {part: [] for part in self._files.locations}
        sources: dict[str, set[str]] = {part: set() for part in fits}
        parts = RecordParts(KEY in fits, VALUE in fits)
        for spans in sample_spans(self.spans(topic, ReadBounds())):
            for stored in self._stored_chunks(spans, parts, is_sample=True):
                chunk = self._with_header_ids(stored, parts)
                for part in fits:
                    fits[part] += self._files.fits(chunk, part)
                    if self._files.registry_fits(stored, part, seeks_certain=True).has_certain:
                        sources[part].add("registry")
        for part, results in fits.items():
            self._sources[topic, part] = sources[part] | ({"file"} if any(results) else set())
            if 0 < 2 * sum(results) < len(results):
                file, share = self._files.locations[part], f"{sum(results)} of {len(results)} sampled {part}s"
                self.notices[f"topic {topic}: the schema file {file} is not used, because it fits only {share}"] = None
        return tuple(part for part, results in fits.items() if 2 * sum(results) >= len(results) > 0)

    def for_comparison(self) -> AdhocReads:
        """Return reads with the same end offsets that are not strict, and whose notices are kept apart."""
        reads = copy.copy(self)
        reads.options, reads.notices = self.options._replace(strict=False), {}
        return reads

    def turn(self) -> None:
        """Report progress. Raises Cancelled."""
        if self._session.deadline.cancelled or (self.options.cancelled and self.options.cancelled.is_set()):
            raise Cancelled("the query was cancelled")
        if (progress := (self.offsets_read, max(self.offsets_read, self.offsets_total))) != self._reported:
            self._reported = progress
            self.options.on_progress(*progress)

    def find_topic(self, name: str, *, in_any_case: bool = True) -> str:
        """The topic of this name, or the only one whose name differs by case. Fixes its end offsets. Raises
        OperationFailed, AccessDenied and UsageError."""
        if name in self._held:
            return name
        check_name(name)
        cluster, deadline = self._session.cluster, self._deadline()
        [entry] = cluster.refresh(deadline, [name]).topics
        if entry.error_code == errors.UNKNOWN_TOPIC_OR_PARTITION:
            existing = [topic.name for topic in cluster.refresh(deadline, None).topics]
            alike = [topic for topic in existing if topic.lower() == name.lower() and topic != name]
            if len(alike) == 1 and in_any_case:
                return self.find_topic(alike[0], in_any_case=False)
            if alike or near_names(name, existing):
                raise unknown_topics([name], existing)
            raise NotFound(f"topic {name} does not exist", f"run {Command('topic list')} to see the topics")
        if entry.error_code not in (errors.NONE, errors.LEADER_NOT_AVAILABLE):
            raise refusal(f"topic {name}", entry.error_code)
        places = [(name, number) for number in range(len(entry.partitions))]
        # Asked for first, so that only an open transaction leaves a last stable offset below its high watermark.
        self._high_watermarks |= list_offsets(cluster, dict.fromkeys(places, LATEST), False, deadline)
        self._held[name] = ranges(cluster, places, True, deadline)
        return name

    def note_open_transactions(self, topic: str, bounds: ReadBounds) -> None:
        """Add a notice if an open transaction holds back records within the bounds."""
        stopped = [
            (place[1], end)
            for place, (_, end) in self._held[topic].items()
            if bounds.has_partition(place[1])
            and max(end, bounds.offsets.lowest) < min(self._high_watermarks[place], bounds.offsets.highest + 1)
        ]
        if stopped:
            others = f" and in {len(stopped) - 1:,} more of the partitions" if len(stopped) > 1 else ""
            where = f"in partition {stopped[0][0]} at offset {stopped[0][1]}{others}"
            advice = "the result lacks all later records; repeat the query when the transaction has ended"
            self.notices[GapNotice(f"topic {topic}: reading stopped at an open transaction {where}; {advice}")] = None

    def partition_count(self, topic: str) -> int:
        return len(self._held[topic])

    def spans(self, topic: str, bounds: ReadBounds) -> dict[TopicPartition, Range]:
        """The offsets to read. Timestamps need not ascend, so only the earliest time shortens a span."""
        held = {place: span for place, span in self._held[topic].items() if bounds.has_partition(place[1])}
        starts = {place: span.first for place, span in held.items()}
        if bounds.times_ms.lowest > 0 and held:
            earliest = Position(PositionKind.TIME, bounds.times_ms.lowest)
            starts = resolve(self._session.cluster, earliest, held, True, self._deadline())
        spans = {
            place: Range(max(first, starts[place], bounds.offsets.lowest), min(end, bounds.offsets.highest + 1))
            for place, (first, end) in held.items()
        }
        return {place: span for place, span in spans.items() if span.first < span.end}

    def skip_deleted(self, gone: OffsetsGone) -> None:
        """Begin at the first offsets that the topic has now."""
        held = self._held[gone.partition[0]]
        for place, now in ranges(self._session.cluster, held, True, self._deadline()).items():
            held[place] = held[place]._replace(first=max(held[place].first, now.first))
        self.notices[GapNotice(f"{gone.message}; the result lacks those records")] = None

    def chunks(
        self, spans: TopicSpans, parts: RecordParts, *, is_sample: bool = False, identify: KeyIdentities | None = None
    ) -> Iterator[MaskedChunk]:
        """A sample does not count as progress. `identify` gives `key_ids`, and sees the records before the masks."""
        with closing(self._stored_chunks(spans, parts, is_sample=is_sample)) as chunks:
            for stored in chunks:
                chunk = self._with_header_ids(stored, parts)
                for part in self._files.locations:
                    if getattr(parts, f"{part}s"):
                        chunk = self._files.with_ids(chunk, part) if part in parts.file_parts else chunk
                        chunk = self._disambiguated(next(iter(spans))[0], stored, chunk, part, parts, is_sample)
                        self._compare_file(next(iter(spans))[0], chunk, part, parts)
                self.notices |= self._files.notices
                key_ids = None if identify is None else identify(chunk)
                if self._masked is None:
                    yield MaskedChunk(chunk, key_ids)
                else:
                    masked, schemas = self._masked.mask(chunk, next(iter(spans))[0])
                    yield MaskedChunk(masked, None if key_ids is None else self._hidden(key_ids), schemas)

    def _compare_file(self, topic: str, chunk: RecordChunk, part: str, parts: RecordParts) -> None:
        if (topic, part) in self._sources and self.has_registry:  # a declared stream has no file
            file = self._files.locations[part]
            is_given = file not in self._saved_files and (part == VALUE or file != self.value_file)
            is_meant = is_given or part in parts.file_parts
            self._files.note_differences(topic, chunk, part, self._registry, is_meant=is_meant)

    def _disambiguated(
        self, topic: str, stored: RecordChunk, chunk: RecordChunk, part: str, parts: RecordParts, is_sample: bool
    ) -> RecordChunk:
        """Return the chunk with a decision on the payloads that fit both the file and a schema id. Masking rules for
        fields hide such payloads whole. Raises OperationFailed if a strict query's sample does not decide."""
        sources, is_masked = self._sources.get((topic, part)), part in self._masked_parts
        if not is_masked and sources in (None, {"registry"}):  # a declared stream has no sample, and no file
            return chunk
        if not (ambiguous := self._files.registry_fits(stored, part).ambiguous):
            return chunk
        file = self._files.locations[part]
        problem = f"topic {topic}: some {part}s are ambiguous: they fit both {file} and a schema id of the registry"
        if is_masked:
            self.notices[f"{problem}, so the masking rules for fields hide them whole"] = None
            return with_prefix(chunk, part, _UNDECODABLE, ambiguous)
        if sources == {"file"} and part in parts.file_parts:
            return with_prefix(chunk, part, FILE_PREFIXES[part][0], ambiguous)
        if not is_sample:
            if self.options.strict:
                raise OperationFailed(problem, "query a topic of the registry in a context without the schema file")
            self.notices[f"{problem}, and are decoded with the registry's schema"] = None
        return chunk

    def _with_header_ids(self, chunk: RecordChunk, parts: RecordParts) -> RecordChunk:
        if not (parts.with_ids and chunk.id_headers is not None and self.has_registry):
            return chunk
        return self.schemas.with_ids(chunk, [part for part in (KEY, VALUE) if getattr(parts, f"{part}s")])

    def _stored_chunks(self, spans: TopicSpans, parts: RecordParts, *, is_sample: bool) -> Generator[RecordChunk]:
        reader = ChunkReader(
            self._session.cluster,
            spans,
            with_keys=parts.keys,
            with_values=parts.values,
            with_headers=parts.headers,
            pads_json=parts.json_only and self._masked is None and VALUE not in parts.file_parts,
            timeout_s=self._session.timeout_s,
            fetch_bytes=_FIRST_FETCH_BYTES,
        )
        with closing(reader):
            while not reader.is_finished:
                self.turn()
                before = sum(reader.positions.values())
                polled = reader.poll(_POLL_S)
                if not is_sample:
                    self.offsets_read += sum(reader.positions.values()) - before
                    reader.fetch_bytes = min(_FETCH_BYTES, 16 * reader.fetch_bytes)
                yield from (chunk for _, chunk in polled)

    def _hidden(self, keys: BinaryColumn) -> BinaryColumn:
        return BinaryColumn.from_list(
            [key and hashlib.blake2s(key, key=self._secret, digest_size=16).digest() for key in keys.to_list()]
        )

    def _deadline(self) -> Deadline:
        return Deadline(self._session.timeout_s)
