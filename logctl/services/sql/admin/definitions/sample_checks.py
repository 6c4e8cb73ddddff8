"""Checks new definitions against the oldest and newest records of a few partitions. A definition needs no right to
read its topic, so a sample that cannot be read gives no warning. Masking rules apply to the sample."""

from __future__ import annotations

import json
import os
from collections.abc import Iterator, Mapping, Sequence
from contextlib import contextmanager, suppress
from pathlib import Path
from typing import Any, Final

import duckdb

from logctl.admin.contexts.session import Session
from logctl.admin.listings.units import duration_text
from logctl.admin.listings.wording import counted
from logctl.admin.records.masks import MASK
from logctl.admin.topics.changes import CreateTopic
from logctl.client.admin.configs import Entity, describe_settings
from logctl.client.deadline import now_ms
from logctl.common.advice import Command
from logctl.common.errors import Cancelled, DeadlineExceeded, LogctlError, Unreachable
from logctl.services.sql.admin.adhoc.reads import AdhocReads, RecordParts, sample_spans
from logctl.services.sql.admin.answer import SqlOptions
from logctl.services.sql.admin.definitions.rules import label
from logctl.services.sql.model.adhoc.pushdown import ReadBounds
from logctl.services.sql.model.continuous.plan import QueryPlan, SqlRelation
from logctl.services.sql.model.database import open_database, quote_name
from logctl.services.sql.model.formats.column_types import ColumnType, row_type
from logctl.services.sql.model.formats.decoding import RECORD_TIME, RowDecoder, column_time_ms
from logctl.services.sql.model.formats.payloads import to_objects
from logctl.services.sql.model.formats.rules import SCHEMA_FORMATS, RecordPart, record_parts
from logctl.services.sql.model.sample_misfits import SampleMisfit, field_misfits, key_misfits
from logctl.wire.record_chunk import RecordChunk

_PATIENCE_S: Final = 3.0
_RETENTION_SETTINGS: Final = ("retention.ms", "cleanup.policy", "message.timestamp.type")


class SampleChecks:
    """The checks of one change. `new_topics`: the topics that the change creates, as far as it is planned."""

    def __init__(self, session: Session, new_topics: Mapping[str, CreateTopic]) -> None:
        self._session = session._replace(timeout_s=min(session.timeout_s, _PATIENCE_S))
        self._new_topics = new_topics
        self._has_timed_out = False
        self._oldest_ms: dict[str, int] = {}
        """By result topic of this change: the time of its oldest result."""
        self._retentions: dict[str, str] = {}
        """By the same topics: their retention.ms."""

    def relation_warnings(self, relation: SqlRelation, options: SqlOptions) -> list[str]:
        """Return a warning for each misfit."""
        misfits: list[SampleMisfit] = []
        with self._optional():
            reads = AdhocReads(self._session, SqlOptions(masks=options.masks))
            if chunks := self._sample(reads, relation):
                misfits += _misfits(reads, relation, chunks)
        subject = f"{label(relation)} over topic {relation.topic}"
        return [f"{subject}: {problem}; {advice}" for problem, advice in misfits]

    def expiry_warnings(self, plan: QueryPlan, options: SqlOptions) -> list[str]:
        """Return a warning if results will be older than their topic's retention. Call this after the topic of the
        results is planned."""
        source, sink = plan.source.topic, plan.sink.topic
        if options.from_beginning is False and plan.source.kind == "STREAM":
            return []
        with self._optional():
            if source in self._oldest_ms and not plan.sets_timestamps:
                oldest_ms, inherited = self._oldest_ms[source], self._retentions[source]
            elif sampled := self._oldest_result(plan):
                oldest_ms, inherited = sampled
            else:
                return []
            settings = {"retention.ms": inherited} | self._settings(sink)
            if settings.get("message.timestamp.type") == "LogAppendTime":
                return []
            self._oldest_ms[sink], self._retentions[sink] = oldest_ms, settings["retention.ms"]
            if oldest_ms < _expired_before_ms(settings):
                advice = "set a longer RETENTION_MS in WITH (...), or RETENTION_MS=-1 for no limit"
                if sink not in self._new_topics:
                    advice = f"raise its RETENTION_MS with {Command(t'topic alter {sink} --config retention.ms=-1')}"
                return [
                    f"results of {label(plan.sink)} will expire on arrival: they keep their event time, which is up "
                    f"to {duration_text(now_ms() - oldest_ms)} ago in a sample, and topic {sink} has a retention of "
                    f"{duration_text(int(settings['retention.ms']))}; {advice}"
                ]
        return []

    def _oldest_result(self, plan: QueryPlan) -> tuple[int, str] | None:
        """Return the time of the oldest result, and the source's retention.ms. Records that have expired in the source
        do not count: a topic keeps such records until their whole segment has expired."""
        reads = AdhocReads(self._session, SqlOptions())
        if not (chunks := self._sample(reads, plan.source)):
            return None
        settings, time = self._settings(plan.source.topic), "ROWTIME"
        if plan.sets_timestamps and plan.sink.timestamp_column:
            if plan.joins or plan.group_by or plan.exploded:
                return None
            output = plan.outputs[[column.name for column in plan.sink.columns].index(plan.sink.timestamp_column)]
            time = column_time_ms(f"({output.sql})", output.type, plan.sink.timestamp_format)
        is_kept = f"{quote_name(RECORD_TIME)} >= {_expired_before_ms(settings)}"
        is_selected = plan.where.sql if plan.where and not plan.joins else "true"
        with open_database(Path(os.devnull), threads=1) as database:
            RowDecoder(plan.source, reads.schemas).decode(database, chunks, "l", with_record_time=True)
            [(oldest_ms,)] = database.execute(
                f"SELECT min({time}) FROM l WHERE {is_kept} AND ({is_selected})"
            ).fetchall()
        return None if oldest_ms is None else (oldest_ms, settings.get("retention.ms", "-1"))

    def _settings(self, topic: str) -> dict[str, str]:
        if topic in self._new_topics:
            return dict(self._new_topics[topic].configs)
        session = self._session.renewed()
        configs = describe_settings(session.cluster, Entity("topic", topic), session.deadline, _RETENTION_SETTINGS)
        return {config.name: config.value for config in configs if config.value}

    def _sample(self, reads: AdhocReads, relation: SqlRelation) -> list[RecordChunk]:
        if self._has_timed_out or relation.topic in self._new_topics:
            return []
        spans = reads.spans(reads.find_topic(relation.topic, in_any_case=False), ReadBounds())
        parts = RecordParts(headers=bool(relation.header_columns), with_ids=False)
        chunks = (masked.chunk for ends in sample_spans(spans) for masked in reads.chunks(ends, parts, is_sample=True))
        return [chunk for chunk in chunks if chunk.rows]

    @contextmanager
    def _optional(self) -> Iterator[None]:
        """Ignore the failure of a check, and do not count its time. After a timeout, no further sample is read."""
        try:
            yield
        except Cancelled:
            raise
        except (LogctlError, duckdb.Error) as error:
            self._has_timed_out |= isinstance(error, DeadlineExceeded | Unreachable)
        finally:
            self._session.deadline.renew()


def _expired_before_ms(settings: Mapping[str, str]) -> int:
    retention_ms = int(settings.get("retention.ms", -1))
    return now_ms() - retention_ms if retention_ms >= 0 and "delete" in settings.get("cleanup.policy", "delete") else 0


def _misfits(reads: AdhocReads, relation: SqlRelation, chunks: Sequence[RecordChunk]) -> Iterator[SampleMisfit]:
    keys = [key for chunk in chunks for key in chunk.keys.to_list()]
    if MASK.encode() not in keys:
        yield from key_misfits(relation, keys)
    for part in record_parts(relation)[relation.is_windowed :]:
        if part.columns and part.format == "PROTOBUF":
            yield from _message_misfits(reads, part, chunks)
        if part.columns and part.format in ("JSON", *SCHEMA_FORMATS):
            yield from field_misfits(row_type(part.columns), list(_documents(reads, part, chunks)), part.name)
    if reads.has_masks:  # a masked time or window would look like an unreadable record
        return
    with open_database(Path(os.devnull), threads=1) as database:
        count, partition, offset, reason = RowDecoder(relation, reads.schemas).decode(database, chunks, "decoded")
    if count:
        yield SampleMisfit(
            f"{count:,} of {counted(len(keys), 'sampled record')} cannot be read; "
            f"the first is in partition {partition} at offset {offset}: {reason}",
            "queries skip such records, so check the formats and the types of the columns",
        )


def _message_misfits(reads: AdhocReads, part: RecordPart, chunks: Sequence[RecordChunk]) -> Iterator[SampleMisfit]:
    """Yield a misfit if the columns are the fields of a Protobuf message that no sampled record has."""
    selected = reads.schemas.latest_type(part)
    if not selected or {name.upper() for name in selected.names} != {column.name.upper() for column in part.columns}:
        return
    columns = (getattr(reads.schemas.with_ids(chunk, [part.name]), f"{part.name}s") for chunk in chunks)
    if used := reads.schemas.other_messages(part, (payload for column in columns for payload in column.to_list())):
        yield SampleMisfit(
            f"the {part.name} columns are the fields of a Protobuf message that no sampled record has",
            f"to read the records' message, add {part.name.upper()}_SCHEMA_FULL_NAME='{used[0]}' to WITH (...), "
            "and repeat the statement with CREATE OR REPLACE",
        )


def _documents(reads: AdhocReads, part: RecordPart, chunks: Sequence[RecordChunk]) -> Iterator[Any]:
    """Yield the readable payloads. The fields of the subject's latest schema count, though no record may have them."""
    for chunk in chunks:
        chunk = reads.schemas.with_ids(chunk, [part.name]) if part.format in SCHEMA_FORMATS else chunk
        for text in to_objects(getattr(chunk, f"{part.name}s"), part, reads.schemas).documents.to_list():
            with suppress(ValueError, RecursionError):
                yield json.loads(text or b"")
    if part.format in SCHEMA_FORMATS and (latest := reads.schemas.latest_type(part)):
        yield {part.columns[0].name: _field_names(latest)} if part.is_unwrapped else _field_names(latest)


def _field_names(struct: ColumnType) -> dict[str, Any]:
    return {name: _field_names(member) for name, member in struct.fields()} if struct.kind == "STRUCT" else {}
