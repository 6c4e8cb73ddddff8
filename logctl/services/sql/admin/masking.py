"""Masking rules applied to chunks of records, before SQL sees them.

SQL's JSON of an Avro or Protobuf payload differs from the JSON that rules are written for: it has default values,
no names of union branches, and text for decimals and dates. So the rules are applied to both documents, and each
place that is masked in either is masked in SQL's. The other fields keep the values that they have without rules.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping
from typing import TYPE_CHECKING, Any, Final

import numpy as np

from logctl.admin.contexts.record_settings import record_settings
from logctl.admin.records.masks import MASK
from logctl.admin.records.record_fields import KEY, VALUE, parse_field
from logctl.admin.records.text import DecodedJson
from logctl.services.sql.model.schemas import FieldPath, MaskedSchemas, SqlSchemas
from logctl.wire.record_chunk import BinaryColumn, RecordChunk
from logctl.wire.records import Record, header_section, read_header_section

if TYPE_CHECKING:
    from logctl.admin.contexts.session import Session
    from logctl.admin.records.record_view import RecordView
    from logctl.schemas.codecs.codec import RegisteredCodec
    from logctl.services.sql.admin.answer import SqlOptions
    from logctl.services.sql.admin.mask_templates import PayloadRule

MASKED_WHOLE: Final = MASK.encode()
MASKED_WHOLE_REASON: Final = (
    "the whole value is masked, which hides its fields from the query (a masking rule covers the whole value, "
    "or the value cannot be decoded to mask single fields)"
)
_HEADER_BYTES: Final = 5


def masking_rules(session: Session, options: SqlOptions) -> tuple[str, ...]:
    """The rules of the context and of the options. Raises UsageError."""
    return tuple(dict.fromkeys((*record_settings(session.target, session.connection_settings).masks, *options.masks)))


def chunk_masker(
    session: Session,
    options: SqlOptions,
    schemas: Callable[[], SqlSchemas],
    files: Mapping[int, RegisteredCodec] | None = None,
) -> ChunkMasker | None:
    """None without rules. `schemas` is called for payloads with a schema id. `files`: as `FileSchemas.codecs`. Raises
    UsageError."""
    rules = masking_rules(session, options)
    if not rules:
        return None
    from logctl.admin.records.record_view import record_view

    return ChunkMasker(rules, record_view(rules).connect(session), schemas, files or {})


class ChunkMasker:
    """An Avro or Protobuf payload in which a field was masked becomes JSON. Raises the errors of a registry."""

    def __init__(
        self,
        rules: tuple[str, ...],
        view: RecordView,
        schemas: Callable[[], SqlSchemas],
        files: Mapping[int, RegisteredCodec],
    ) -> None:
        assert view.masked is not None
        self._masked = view.masked
        self._codecs = view.schemas
        self._schemas = schemas
        self._files = files
        fields = [parse_field(rule) for rule in rules]
        self._parts = {field.part for field in fields}
        self.whole_parts = {field.part for field in fields if field.path is None or not field.path.steps}

    def mask(self, chunk: RecordChunk, topic: str) -> tuple[RecordChunk, MaskedSchemas | None]:
        """The second result is about the values."""
        if chunk.id_headers is not None and self._codecs.has_registry:
            chunk = self._schemas().with_ids(chunk)
        if chunk.headers is not None:
            stored = (read_header_section(section) if section else () for section in chunk.headers.to_list())
            sections = [header_section(self._masked(Record(0, 0, None, None, one)).headers) for one in stored]
            chunk = chunk._replace(headers=BinaryColumn.from_list(sections))
        keys, _ = self._column(KEY, chunk.keys, lambda data: self._masked(Record(0, 0, data, None, ())).key)
        values, found = self._column(
            VALUE, chunk.values, lambda data: self._masked(Record(0, 0, None, data, ())).value, f"{topic}-value"
        )
        return chunk._replace(keys=keys, values=values), found

    def _column(
        self, part: str, payloads: BinaryColumn, rule: PayloadRule, subject: str = ""
    ) -> tuple[BinaryColumn, MaskedSchemas | None]:
        if part not in self._parts:
            return payloads, None
        if part in self.whole_parts:
            return BinaryColumn.from_list([rule(payload) for payload in payloads.to_list()]), None
        if not ((self._codecs.has_registry or self._files) and _has_schema_ids(payloads)):
            from logctl.services.sql.admin.mask_templates import masked_column

            return masked_column(payloads, rule), None
        rows, schemas, has_plain_json = payloads.to_list(), self._schemas(), False
        paths: dict[int, set[FieldPath]] = {}
        for row, document in enumerate(schemas.to_json(payloads, subject=subject).documents.to_list()):
            payload = rows[row]
            if payload is None or not _has_schema_id(payload):
                rows[row] = masked = rule(payload)
                has_plain_json |= (masked or b"").lstrip().startswith(b"{")
            elif document is None:
                rows[row] = MASKED_WHOLE
            else:
                has_plain_json |= schemas.is_json_schema(int.from_bytes(payload[:_HEADER_BYTES]))
                rows[row], places = self._with_schema(payload, document, rule)
                if places:
                    paths.setdefault(int.from_bytes(payload[:_HEADER_BYTES]), set()).update(places)
        columns = {schema_id: schemas.columns_of_id(schema_id, places, subject) for schema_id, places in paths.items()}
        return BinaryColumn.from_list(rows), MaskedSchemas(columns, has_plain_json)

    def _with_schema(self, payload: bytes, document: bytes, rule: PayloadRule) -> tuple[bytes, list[FieldPath]]:
        """`document`: SQL's JSON of the payload. Returns the masked payload and its masked places."""
        from logctl.common.files import exact_json

        try:
            decoded = self._decoded(payload)
            shown, masked = rule(decoded) or MASKED_WHOLE, rule(document) or MASKED_WHOLE
            if MASKED_WHOLE in (shown, masked):
                return MASKED_WHOLE, []
            if shown == decoded and masked == document:
                return payload, []
            merged = exact_json.loads(masked.decode())
            if shown not in (decoded, masked):
                merged = _with_masks_of(exact_json.loads(shown.decode()), merged)
                masked = exact_json.compact(merged).encode("utf-8", "backslashreplace")
            return (MASKED_WHOLE, []) if merged == MASK else (masked, list(_masked_paths(merged)))
        except ValueError, RecursionError:
            return MASKED_WHOLE, []

    def _decoded(self, payload: bytes) -> DecodedJson:
        """Return the JSON that rules are written for. Raises ValueError."""
        from logctl.common.files import exact_json

        if (file := self._files.get(int.from_bytes(payload[:_HEADER_BYTES]))) is None:
            return self._codecs.decode(payload)
        document = file.codec.decode(payload[_HEADER_BYTES:]).document
        decoded = DecodedJson.of(exact_json.compact(document).encode("utf-8", "backslashreplace"))
        decoded.document = document
        return decoded


def _has_schema_id(payload: bytes | None) -> bool:
    return payload is not None and len(payload) >= _HEADER_BYTES and payload[0] == 0


def _has_schema_ids(payloads: BinaryColumn) -> bool:
    """Whether `_has_schema_id` holds for any payload."""
    return not payloads.data[payloads.bounds[:-1][np.diff(payloads.bounds) >= _HEADER_BYTES]].all()


def _with_masks_of(shown: Any, document: Any) -> Any:
    """`document` with the masks of `shown`. Where the two differ in form, a mask inside hides the whole value."""
    if isinstance(shown, dict) and isinstance(document, dict):
        if not _has_mask([shown[name] for name in shown.keys() - document.keys()]):
            return {name: _with_masks_of(shown.get(name), value) for name, value in document.items()}
    elif isinstance(shown, list) and isinstance(document, list) and len(shown) == len(document):
        return list(map(_with_masks_of, shown, document, strict=False))
    return MASK if _has_mask(shown) else document


def _has_mask(document: Any) -> bool:
    return next(_masked_paths(document), None) is not None


def _masked_paths(document: Any, path: FieldPath = ()) -> Iterator[FieldPath]:
    if isinstance(document, dict):
        for name, value in document.items():
            yield from _masked_paths(value, (*path, name))
    elif isinstance(document, list):
        for item in document:
            yield from _masked_paths(item, (*path, ""))
    elif document == MASK:
        yield path
