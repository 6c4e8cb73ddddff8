"""Keys or values that are decoded with a chosen schema file.

Avro and Protobuf data do not name their fields, so another version of the schema swaps values without an error. A file
is therefore compared with the schema of a record's id. Masking rules find fields by name, so under rules for fields
every file must be the record's own schema, or the file that is set with the rules.
"""

from __future__ import annotations

from contextlib import suppress
from typing import TYPE_CHECKING, Final
from uuid import UUID

from logctl.admin.records.masks import has_field_rules
from logctl.admin.records.record_view import unmasking_file
from logctl.admin.records.schemas import (
    AmbiguousData,
    RecordSchemas,
    UnusableSchema,
    decoded_json,
    decodes,
    differing_file,
    identified,
    unchecked_id,
)
from logctl.admin.records.text import DecodedJson, DescribedBytes
from logctl.common.errors import LogctlError
from logctl.schemas.codecs.id_headers import id_header

if TYPE_CHECKING:
    from logctl.admin.contexts.record_settings import RecordSettings
    from logctl.schemas.codecs.codec import RegisteredCodec
    from logctl.schemas.codecs.schema_files import FileCodecs
    from logctl.wire.records import Record

_IDS_KEPT: Final = 4096
_LIKELY_ID_MAX: Final = (1 << 24) - 1
"""The registry is not asked for a higher id of data that fits the file without an id."""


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
        self._writers: dict[int | UUID, tuple[RegisteredCodec | None, bool]] = {}
        self._warned: set[str] = set()
        self._has_unchecked_id = False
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
                plain = decoded_json(avro_json, self._file.plain, data, None)
            except ValueError:
                if schema is None:
                    raise
            else:
                self._check_unambiguous(schema, payload)
                return plain
        if schema is None:
            raise self._refusal("a record has no schema id")
        if schema not in self._writers:
            if len(self._writers) >= _IDS_KEPT:
                self._writers.clear()
            self._writers[schema] = self._writer(schema)
        writer, differs = self._writers[schema]
        if writer is not None and differs:
            return self._by_writer(writer, payload, avro_json)
        if writer is not None and writer.schema.ambiguity:
            decodes(writer.codec, payload)  # the codec warns of ambiguous message indexes
        return decoded_json(avro_json, self._file.after_id, payload, None)

    def _check_unambiguous(self, schema: int | UUID | None, payload: bytes) -> None:
        """Warn if data that fits the file also fits the id of its first bytes. Under masking rules for fields, raises
        AmbiguousData instead."""
        if not (isinstance(schema, int) and schema <= _LIKELY_ID_MAX and payload and self._schemas.has_registry):
            return
        with suppress(LogctlError):
            if decodes(self._schemas.of_id(schema).codec, payload):
                if self._is_masked:
                    raise AmbiguousData
                self._warn(
                    f"some {self._part}s are ambiguous: they fit both {self._location} and a schema id of the "
                    "registry, and are decoded with the file"
                )

    def _writer(self, schema: int | UUID) -> tuple[RegisteredCodec | None, bool]:
        """Return the schema of the id or guid, if the registry gives it, and whether the file differs from it."""
        try:
            writer = self._schemas.of_id(self._schemas.id_of(schema))
        except LogctlError as error:
            if self._needs_id:
                raise self._refusal(error.message) if isinstance(error, UnusableSchema) else error from None
            if not self._has_unchecked_id and (self._file.schema_type == "AVRO" or self._schemas.has_registry):
                self._has_unchecked_id = True
                self._warn(unchecked_id(self._location, error.message))
            return None, False
        differs = not self._file.is_schema_of(writer)
        if differs and self._is_masked:
            raise unmasking_file(self._location, self._part, f"differs from the record's schema, id {writer.id}")
        return writer, differs

    def _by_writer(self, writer: RegisteredCodec, payload: bytes, avro_json: bool) -> DecodedJson:
        """Decode with a schema that differs from the file, and warn unless a Protobuf file gives the same result."""
        warning = differing_file(self._location, writer.id, self._part)
        if self._file.schema_type == "PROTOBUF" and warning not in self._warned:
            with suppress(ValueError):
                of_writer = decoded_json(avro_json, writer.codec, payload, writer.id)
                of_file = decoded_json(avro_json, self._file.after_id, payload, None)
                if (of_file, of_file.message) == (of_writer, of_writer.message):
                    return of_file
        self._warn(warning)
        return decoded_json(avro_json, writer.codec, payload, writer.id)

    def _refusal(self, reason: str) -> LogctlError:
        return unmasking_file(self._location, self._part, f"cannot be checked, because {reason}")

    def _warn(self, warning: str) -> None:
        if warning not in self._warned:
            self._warned.add(warning)
            self.warnings.append(warning)
