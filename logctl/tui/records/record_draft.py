"""The fields of the record editor, and the record that they stand for. A field that was not edited keeps its bytes."""

from __future__ import annotations

import json
from collections.abc import Mapping
from typing import Any, Final, NamedTuple

from logctl.admin.listings.units import size_text
from logctl.admin.records.browse import Record
from logctl.admin.records.decoding import PayloadDecoder
from logctl.admin.records.drafts import (
    EDITED_BYTES_MAX,
    HEX,
    JSON,
    NULL,
    SCHEMA,
    TEXT,
    as_bytes,
    as_text,
    form_of,
    headers_text,
    parse_headers,
    spaced_like,
)
from logctl.admin.records.schemas import RecordSchemas
from logctl.admin.records.text import DecodedJson
from logctl.common.errors import UsageError
from logctl.tui.records.record_address import RecordAddress, parse_address

COMPACTED: Final = "sent as compact JSON"


class DraftField(NamedTuple):
    """`locked`: why the field cannot be edited."""

    text: str = ""
    form: str = TEXT
    locked: str = ""


class RecordDraft(NamedTuple):
    topic: str
    partition: str
    key: DraftField = DraftField()
    headers: DraftField = DraftField()
    value: DraftField = DraftField()

    def target(self) -> RecordAddress:
        """Raises UsageError."""
        address = parse_address(self.topic)
        if address.partition is not None:
            raise UsageError(
                "a topic name cannot contain ':'", "type the partition number in the 'partition' field, beside 'topic'"
            )
        return parse_address(f"{address.topic}:{self.partition.strip()}") if self.partition.strip() else address


class DraftSource(NamedTuple):
    """The record that is edited, and its fields before any edit. `has_schema`: a schema describes the value."""

    record: Record
    draft: RecordDraft
    has_schema: bool = False

    def edited(self, draft: RecordDraft) -> Record:
        """An empty key is null. An edited field in the form SCHEMA is its JSON, until `encoded`. Raises UsageError."""
        record = self.record
        if draft.key != self.draft.key:
            key = as_bytes(draft.key.text, draft.key.form, "the key") if draft.key.text else None
            record = record._replace(key=key or None)
        if draft.headers != self.draft.headers:
            record = record._replace(headers=parse_headers(draft.headers.text))
        if draft.value != self.draft.value or not record.value:  # an empty text is no JSON
            record = record._replace(value=as_bytes(draft.value.text, draft.value.form, "the value", record.value))
        return record

    def with_numbers(self, forms: Mapping[str, str]) -> DraftSource:
        """Return the source with a number in each field that has such a format and is empty or fits the format."""
        fields: dict[str, Any] = {}
        for part, form in forms.items():
            data = getattr(self.record, part)
            text = as_text(data, form) if data else ""
            if text is not None and getattr(self.draft, part).form != NULL:
                fields[part] = DraftField(text, form)
        return self._replace(draft=self.draft._replace(**fields))

    def to_encode(self, draft: RecordDraft) -> list[str]:
        """The parts that a schema must encode: 'key', 'value'."""
        fields = {"key": (draft.key, self.draft.key), "value": (draft.value, self.draft.value)}
        return [
            part
            for part, (field, before) in fields.items()
            if field.form == SCHEMA and field.text and (field != before or not getattr(self.record, part))
        ]

    def encoded(self, draft: RecordDraft, schemas: RecordSchemas) -> tuple[Record, list[str]]:
        """The record to send, and lines for its preview. A part keeps the schema that it had; otherwise it gets the
        latest of the topic's subject. Asks the registry. Raises UsageError for JSON that does not fit."""
        from logctl.admin.records.encoding import PayloadEncoder, SchemaChoice

        record, notes, original = self.edited(draft), [], schemas.described(self.record)
        for part in self.to_encode(draft):
            before, subject = _decoded(getattr(original, part), schemas), f"{draft.target().topic}-{part}"
            choice = SchemaChoice(subject) if before is None else SchemaChoice("", None, before.schema_id)
            encoder, text = PayloadEncoder(schemas, choice), getattr(record, part)
            try:
                record = encoder.encoded(record, part, "" if before is None else before.message)
            except ValueError as error:
                raise UsageError(encoder.misfit(part, error)) from None
            notes.append(f"the {part} is encoded with schema id {encoder.schema.id}: {text.decode()[:200]}")
        return record, notes

    def is_compacted(self, draft: RecordDraft) -> bool:
        """Whether the value is JSON that is sent without spacing."""
        return draft.value.form == JSON and spaced_like(draft.value.text, self.record.value) is None


def new_source(topic: str, partition: int | None, value_form: str) -> DraftSource:
    draft = RecordDraft(topic, "" if partition is None else str(partition), value=DraftField(form=value_form))
    return DraftSource(Record(0, -1, None, b"", ()), draft)


def source_of(
    topic: str, partition: int, record: Record, decoder: PayloadDecoder, schemas: RecordSchemas | None = None
) -> DraftSource:
    """Data with a schema id is edited as JSON if `schemas` can decode it without a request. Other data that a schema
    describes is edited as hexadecimal, like any binary value."""
    described = decoder.described(record)
    has_schema = described.value is not None and decoder.has_schema(described.value)
    key = _field(record.key, one_line=True) if record.key is not None else DraftField()
    text = headers_text(record.headers)
    is_editable = text is not None and len(text) <= EDITED_BYTES_MAX
    locked = "the record's headers cannot be edited and will be sent unchanged"
    headers = DraftField(text or "") if is_editable else DraftField(locked=locked)
    value = _field(record.value, form=HEX if has_schema else "")
    if (decoded := _decoded(described.key, schemas)) is not None:
        key = DraftField(_neutral_json(decoded), SCHEMA)
    if (decoded := _decoded(described.value, schemas)) is not None:
        value = DraftField(as_text(decoded, JSON) or _neutral_json(decoded), SCHEMA)
    return DraftSource(record, RecordDraft(topic, str(partition), key, headers, value), has_schema)


def _decoded(data: bytes | None, schemas: RecordSchemas | None) -> DecodedJson | None:
    if data is None or schemas is None or len(data) > EDITED_BYTES_MAX or not schemas.is_loaded(data):
        return None
    try:
        decoded = schemas.decode(data)
    except ValueError:
        return None
    return decoded if len(decoded) <= EDITED_BYTES_MAX else None


def _neutral_json(data: bytes) -> str:
    """Compact JSON with escapes in place of the characters that a terminal would not show."""
    return "".join(char if char.isprintable() else json.dumps(char)[1:-1] for char in data.decode())


def _field(data: bytes | None, form: str = "", *, one_line: bool = False) -> DraftField:
    if data is None:
        return DraftField(form=NULL)
    if len(data) > EDITED_BYTES_MAX:
        return DraftField(
            locked=f"record {'key' if one_line else 'value'} too large to edit ({size_text(len(data))}), kept as is"
        )
    form = form or form_of(data, one_line=one_line)
    return DraftField(as_text(data, form) or "", form)


def converted(field: DraftField, form: str, *, one_line: bool = False, original: bytes | None = None) -> DraftField:
    """The same bytes in another form; `original`: the bytes before any edit. Raises UsageError if bytes given as
    hexadecimal have no such form."""
    if NULL in (form, field.form) or HEX not in (form, field.form) or not field.text.strip():
        return field._replace(form=form)
    if SCHEMA in (form, field.form):
        raise UsageError(
            "the record editor does not convert between hex and schema-encoded JSON",
            "clear the input box of the key or value before changing its format",
        )
    data = as_bytes(field.text, field.form, "the field", original) or b""
    text = None if one_line and form == TEXT and form_of(data, one_line=True) != TEXT else as_text(data, form)
    if text is None:
        part = "key" if one_line else "value"
        raise UsageError(
            f"the record's {part} cannot be edited as {form} without changing its bytes",
            f"keep editing the record's {part} in hex, or clear its input box before you switch the format",
        )
    return DraftField(text, form)


def check_schema(source: DraftSource, record: Record, decoder: PayloadDecoder) -> None:
    """Raises UsageError if an edit has made a value undecodable. May ask the schema registry."""
    before, after = decoder.described(source.record).value, decoder.described(record).value
    if not source.has_schema or before is None or after is None or after == before or _why_not(before, decoder):
        return
    if reason := _why_not(after, decoder):
        raise UsageError(f"the edited record value no longer fits its schema: {reason}")


def _why_not(data: bytes, decoder: PayloadDecoder) -> str:
    return decoder.decode(data, "schema").fault
