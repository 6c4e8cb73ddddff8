"""Keys or values that are decoded with a chosen schema file.

Avro data does not name its fields, so another version of the schema swaps values without an error. An Avro file is
therefore compared with the schema of a record's id. Masking rules find fields by name, so under rules for fields every
file must be the record's own schema, or the file that is set with the rules.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Final
from uuid import UUID

from logctl.admin.records.masks import has_field_rules
from logctl.admin.records.record_view import unmasking_file
from logctl.admin.records.schemas import RecordSchemas, UnusableSchema, decoded_json, identified, unchecked_id
from logctl.admin.records.text import DecodedJson, DescribedBytes
from logctl.common.errors import LogctlError
from logctl.schemas.codecs.id_headers import id_header

if TYPE_CHECKING:
    from logctl.admin.contexts.record_settings import RecordSettings
    from logctl.schemas.codecs.codec import RegisteredCodec
    from logctl.schemas.codecs.schema_files import FileCodecs
    from logctl.wire.records import Record

_IDS_KEPT: Final = 4096


class FileReading:
    """Decodes the 'key' or the 'value' with the file at `location`. `schemas`: the registry and files of `settings`.
    Raises UsageError if masking rules forbid the file."""

    def __init__(
        self, part: str, location: str, file: FileCodecs, schemas: RecordSchemas, settings: RecordSettings
    ) -> None:
        self._part, self._location, self._file, self._schemas = part, location, file, schemas
        self._is_masked = has_field_rules(settings.masks, part)
        own = schemas.files.get(part)
        is_bound = own is not None or any(has_field_rules(saved.masks, part) for saved in settings.overridden)
        self._needs_id = self._is_masked and is_bound and not file.reads_like(own)
        if self._needs_id and not schemas.has_registry:
            raise self._refusal("no schema registry is known")
        self._writers: dict[int | UUID, RegisteredCodec | None] = {}
        self._warned: set[int | None] = set()
        self.warnings: list[str] = []
        """For the caller to print and clear."""

    def decode(self, record: Record, avro_json: bool) -> DecodedJson | None:
        """Raises ValueError for data that does not fit, UsageError if masking rules forbid the file, and under such
        rules the errors of the registry's client."""
        data, header = getattr(record, self._part), id_header(record.headers, self._part)
        if data is None:
            return None
        schema, payload = identified(data if header is None else DescribedBytes.of(data, self._part, header))
        if header is None and not self._needs_id:
            try:  # data without a schema id may begin with a zero byte by chance
                return decoded_json(avro_json, self._file.plain, data, None)
            except ValueError:
                if schema is None:
                    raise
        if schema is None:
            raise self._refusal("a record has no schema id")
        if schema not in self._writers:
            if len(self._writers) >= _IDS_KEPT:
                self._writers.clear()
            self._writers[schema] = self._other_writer(schema)
        if (writer := self._writers[schema]) is not None:
            return decoded_json(avro_json, writer.codec, payload, writer.id)
        return decoded_json(avro_json, self._file.after_id, payload, None)

    def _other_writer(self, schema: int | UUID) -> RegisteredCodec | None:
        """Return the schema of the id or guid if that takes the place of the file."""
        if self._file.schema_type != "AVRO" and not self._is_masked:
            return None
        try:
            writer = self._schemas.of_id(self._schemas.id_of(schema))
        except LogctlError as error:
            if self._needs_id:
                raise self._refusal(error.message) if isinstance(error, UnusableSchema) else error from None
            if self._file.schema_type == "AVRO":
                self._warn(None, unchecked_id(self._location, error.message))
            return None
        if self._file.is_schema_of(writer):
            return None
        if self._is_masked:
            raise unmasking_file(self._location, self._part, f"differs from the record's schema, id {writer.id}")
        self._warn(
            writer.id,
            f"{self._location} differs from the schema with the id {writer.id}; "
            f"{self._part}s with that id are decoded with the registry's schema",
        )
        return writer

    def _refusal(self, reason: str) -> LogctlError:
        return unmasking_file(self._location, self._part, f"cannot be checked, because {reason}")

    def _warn(self, schema_id: int | None, warning: str) -> None:
        if schema_id not in self._warned:
            self._warned.add(schema_id)
            self.warnings.append(warning)
