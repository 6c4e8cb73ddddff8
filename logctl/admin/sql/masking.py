"""Masking rules applied to chunks of records, before SQL sees them."""

from __future__ import annotations

from collections.abc import Callable
from typing import TYPE_CHECKING

from logctl.admin.contexts.record_settings import record_settings
from logctl.wire.record_chunk import BinaryColumn, RecordChunk
from logctl.wire.records import Record, header_section, read_header_section

if TYPE_CHECKING:
    from logctl.admin.contexts.session import Session
    from logctl.admin.sql.answer import SqlOptions


def masking_rules(session: Session, options: SqlOptions) -> tuple[str, ...]:
    """The rules of the context and of the options. Raises UsageError."""
    return tuple(dict.fromkeys((*record_settings(session.target, session.approach).masks, *options.masks)))


def chunk_masker(session: Session, options: SqlOptions) -> Callable[[RecordChunk], RecordChunk] | None:
    """None without rules. An Avro or Protobuf payload in which a field was masked becomes JSON. Raises UsageError."""
    rules = masking_rules(session, options)
    if not rules:
        return None
    from logctl.admin.records.record_view import record_view

    schema_file = record_settings(session.target, session.approach).schema_file
    masked = record_view(rules, schema_file).connect(session).masked
    assert masked is not None

    def masked_chunk(chunk: RecordChunk) -> RecordChunk:
        sections = [None] * chunk.rows if chunk.headers is None else chunk.headers.to_list()
        records = [
            masked(Record(0, 0, key, value, read_header_section(section) if section else ()))
            for key, value, section in zip(chunk.keys.to_list(), chunk.values.to_list(), sections, strict=True)
        ]
        if chunk.headers is not None:
            chunk = chunk._replace(headers=BinaryColumn.from_list([header_section(one.headers) for one in records]))
        return chunk._replace(
            keys=BinaryColumn.from_list([record.key for record in records]),
            values=BinaryColumn.from_list([record.value for record in records]),
        )

    return masked_chunk
