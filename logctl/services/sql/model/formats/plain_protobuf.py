"""The format PROTOBUF_NOSR: a message without a schema id, with its fields numbered in the columns' order. Pure."""

from __future__ import annotations

from functools import lru_cache
from typing import Any

from logctl.common.errors import UsageError
from logctl.schemas.codecs.protobuf_codec import ProtobufCodec
from logctl.schemas.codecs.protobuf_json import ProtobufDocuments, in_protobuf_mapping
from logctl.schemas.formats import InvalidSchema, parse
from logctl.services.sql.model.formats.column_types import with_map_entries
from logctl.services.sql.model.formats.rules import RecordPart
from logctl.services.sql.model.row_payloads import row_documents
from logctl.services.sql.model.row_schemas import schema_text


class PlainMessages:
    """Raises UsageError if the columns make no valid message. The methods raise ValueError."""

    def __init__(self, part: RecordPart) -> None:
        try:
            schema: Any = parse("PROTOBUF", schema_text(part))
        except InvalidSchema as error:
            hint = "rename the columns whose names clash"
            raise UsageError(f"the {part.name} columns make no valid Protobuf message: {error}", hint) from None
        codec = ProtobufCodec(schema.descriptor)
        self._class = codec.indexed_class(b"\0")[0]
        self._codec = ProtobufCodec(schema.descriptor, self._class.DESCRIPTOR.full_name)
        self._documents = ProtobufDocuments(codec)
        self._row_document = row_documents(part, with_map_entries(part.root_type), is_unwrapped=part.is_unwrapped)

    def to_json(self, payload: bytes) -> bytes:
        """Fields after the last column are skipped, as are undeclared fields in other formats."""
        return self._documents.declared_fields(self._class, payload).encode()

    def encode(self, text: str) -> bytes:
        """`text`: DuckDB's `to_json` of a row."""
        return self._codec.encode(in_protobuf_mapping(self._class.DESCRIPTOR, self._row_document(text)))


plain_messages = lru_cache(256)(PlainMessages)
