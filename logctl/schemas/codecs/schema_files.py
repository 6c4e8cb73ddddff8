"""The schema of records from a local file: an Avro schema, or FILE[:MESSAGE] for Protobuf."""

from __future__ import annotations

import re
from collections.abc import Sequence
from typing import Any, NamedTuple

from logctl.common.errors import UsageError
from logctl.common.files.text import decoded_document, read_bytes
from logctl.common.system.paths import split_after_path
from logctl.schemas.codecs.codec import Codec, RegisteredCodec
from logctl.schemas.codecs.outlines import avro_outline, protobuf_outline, registered_outline
from logctl.schemas.formats import AVRO, PROTOBUF, parse
from logctl.schemas.schema import require_library

_AVRO_START = re.compile(rb'\xff\xfe|\xfe\xff|\xef\xbb\xbf|\s*+(?:(?://[^\n]*+|/\*(?s:.*?)\*/)\s*+)*+[{\["]')
"""A byte order mark, which no descriptor set has, or JSON, perhaps after comments."""


class FileCodecs(NamedTuple):
    """`plain` is for data without a prefix, `after_id` for the bytes that follow a schema id. `message`: the Protobuf
    message of data without a prefix. `schema`: as parsed, for Avro."""

    schema_type: str
    plain: Codec
    after_id: Codec
    outline: list[Any]
    message: str = ""
    schema: Any = None

    def is_schema_of(self, registered: RegisteredCodec) -> bool:
        return self.outline == registered_outline(registered)

    def shares_a_type_with(self, registered: RegisteredCodec) -> bool:
        """Return whether both schemas define a top-level record or message of the same name."""
        if registered.schema_type != self.schema_type:
            return False
        if self.schema_type == AVRO:
            return bool(self.schema.root.name == registered.schema.root.name)
        return not set(self.outline[0]).isdisjoint(registered_outline(registered)[0])

    def reads_like(self, other: FileCodecs | None) -> bool:
        return other is not None and (self.outline, self.message) == (other.outline, other.message)


def codecs_of_file(location: str, proto_path: Sequence[str] = ()) -> FileCodecs:
    """`proto_path`: the folders of imports. Raises UsageError for a file that is no schema."""
    from logctl.schemas.codecs.avro_codec import AvroCodec

    path, message = split_after_path(location)
    data = read_bytes(path, "schema")
    try:
        if path.endswith(".proto") or not _AVRO_START.match(data):
            return _protobuf(path, data, message, proto_path)
        if message:
            raise ValueError(f"the message name {message} applies only to Protobuf schemas")
        schema: Any = parse(AVRO, decoded_document(data, path), existing=True)
        plain, after_id = (AvroCodec([schema.text], has_id=has_id) for has_id in (False, True))
        return FileCodecs(AVRO, plain, after_id, avro_outline(schema.root), schema=schema)
    except (ValueError, UsageError, RecursionError) as error:
        raise UsageError(f"the schema {path} cannot be used: {error}") from None


def _protobuf(path: str, data: bytes, message: str, proto_path: Sequence[str]) -> FileCodecs:
    require_library("google.protobuf", "protobuf")
    from logctl.schemas.codecs.proto_files import FileMessages, compiled_file, defining_file, last_file

    file = defining_file(compiled_file(path, proto_path) if path.endswith(".proto") else last_file(data), message)
    if not file.message_types_by_name:
        raise ValueError("the schema defines no Protobuf message")
    plain, after_id = (FileMessages(file, message, has_indexes=has_indexes) for has_indexes in (False, True))
    return FileCodecs(PROTOBUF, plain, after_id, protobuf_outline(plain), plain.chosen)
