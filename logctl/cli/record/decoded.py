"""`record consume --decode` and numbers: keys and values become text before filters and output formats see them.

A key or value that cannot be decoded keeps its bytes, and is reported with its partition and offset, also when a
filter leaves its record out. A registry that does not answer ends the command, so that no offset is committed past it.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from functools import cache
from typing import TYPE_CHECKING, Any

from logctl.admin.contexts.record_settings import RecordSettings, record_settings
from logctl.admin.contexts.services import service_of
from logctl.admin.listings.wording import counted
from logctl.admin.records.file_reading import FileReading
from logctl.admin.records.internal_topics import internal_reader
from logctl.admin.records.masks import MASK, has_field_rules
from logctl.admin.records.record_view import record_view
from logctl.admin.records.schemas import AmbiguousData, RecordSchemas, SchemaUnavailable
from logctl.admin.records.text import DecodedJson, Forms, MaskedPayload, Undecodable
from logctl.admin.records.topic_formats import TopicFormat
from logctl.common.errors import PartialFailure
from logctl.services.registry.plugin import REGISTRY

if TYPE_CHECKING:
    from logctl.admin.contexts.session import Session
    from logctl.admin.records.browse import Record
    from logctl.cli.record.schema_options import SchemaReading
    from logctl.client.consuming.consumer import ConsumeOptions, Delivered


class _MaskedAmbiguity(Undecodable):
    """The mask in place of ambiguous data, in which masking rules cannot find their fields."""


class RecordDecoding:
    """`parts`: those to decode, 'key', 'value', both or none. `forms_of` gives the formats of a topic. Raises
    UsageError if a topic needs a registry or a schema file, and neither is known."""

    def __init__(
        self,
        session: Session,
        topics: Sequence[str],
        parts: Sequence[str],
        forms_of: Callable[[str], Forms],
        reading: SchemaReading,
    ) -> None:
        settings = record_settings(session.target, session.connection_settings)
        view = record_view(*settings).connect(session)
        self._of_files = _file_readings(parts, reading, view.schemas, settings)
        has_file_option = any(reading.files.values())
        self._avro_json = reading.avro_json
        if parts - self._of_files.keys() and not view.schemas.has_file and not all(map(internal_reader, topics)):
            service_of(session, REGISTRY)

        @cache
        def format_of(topic: str) -> TopicFormat:
            forms = forms_of(topic)
            is_bytes = not {"hex", "base64"}.isdisjoint(forms)
            return TopicFormat(forms, internal_reader(topic) if parts and not (is_bytes or has_file_option) else None)

        self._format_of = format_of
        self._parts = parts
        self._schemas = view.schemas
        self._masked = view.masked
        self._masked_parts = [part for part in parts if has_field_rules(settings.masks, part)]
        self._left_out: list[Record] = []
        self._failures = 0

    def applied_to(self, options: ConsumeOptions) -> ConsumeOptions:
        keep, options = options.keep, options._replace(prepare=None, prepare_in=self._prepared)
        if keep is None:
            return options

        def keep_or_note(record: Record) -> bool:
            is_kept = keep(record)
            if not is_kept and any(isinstance(data, Undecodable) for data in (record.key, record.value)):
                self._left_out.append(record)
            return is_kept

        return options._replace(keep=keep_or_note)

    def _prepared(self, topic: str, stored: Record) -> Record:
        topic_format = self._format_of(topic)
        record = topic_format.decoded(stored)
        is_internal = topic_format.internal is not None and not topic_format.numbers
        has_schemas = self._schemas.has_registry or self._schemas.has_file
        if not (is_internal and (isinstance(record.key, DecodedJson) or not has_schemas)):
            by_schema: dict[str, Any] = {part: self._decoded(stored, part) for part in self._parts}
            record = (stored if is_internal else record)._replace(**by_schema)
        if self._masked is None:
            return record
        masked = self._masked(record)
        return masked._replace(key=_after_masks(record.key, masked.key), value=_after_masks(record.value, masked.value))

    def _decoded(self, stored: Record, part: str) -> Any:
        try:
            if part in self._of_files:
                return self._of_files[part].decode(stored, self._avro_json)
            data = getattr(self._schemas.described(stored), part)
            return None if data is None else self._schemas.decode(data, avro_json=self._avro_json)
        except SchemaUnavailable as error:
            raise error.cause from None
        except AmbiguousData as error:
            if part in self._masked_parts:
                return _MaskedAmbiguity.of(MaskedPayload(MASK.encode()), str(error))
            flag = "--key-schema-file" if part == "key" else "--schema-file"
            return Undecodable.of(getattr(stored, part), f"{error}; {flag} chooses the file")
        except ValueError as error:
            return Undecodable.of(getattr(stored, part), str(error))

    def warnings(self, event: Delivered) -> list[str]:
        """About the records of the event, and those that were left out of it."""
        records, self._left_out = [*event.records, *self._left_out], []
        found = sorted(
            (record.offset, part, data.reason)
            for record in records
            for part in ("key", "value")
            if isinstance(data := getattr(record, part), Undecodable)
        )
        self._failures += len({offset for offset, _, _ in found})
        of_files: list[str] = []
        for reading in self._of_files.values():
            of_files += reading.warnings
            reading.warnings.clear()
        return of_files + [
            f"topic {event.topic}, partition {event.partition}, offset {offset}: the {part} was not decoded: {reason}"
            for offset, part, reason in found
        ]

    def finish(self) -> None:
        """Raises PartialFailure if a record could not be decoded."""
        if self._failures:
            hint = "-o json prints undecodable keys and values as base64, which `record produce --json` reads"
            raise PartialFailure(f"{counted(self._failures, 'record')} could not be decoded", [], hint)


def _file_readings(
    parts: Sequence[str], reading: SchemaReading, schemas: RecordSchemas, settings: RecordSettings
) -> dict[str, FileReading]:
    """Return the readings of the parts with a file option, and without a registry also of those with a configured
    file. Raises UsageError."""
    configured = {"key": settings.key_schema_file or settings.schema_file, "value": settings.schema_file}
    readings = {}
    for part in parts:
        if location := reading.files[part]:
            file = RecordSchemas(location, proto_path=reading.proto_path).files[part]
            readings[part] = FileReading(part, location, file, schemas, settings)
        elif configured[part] and not schemas.has_registry:
            readings[part] = FileReading(part, configured[part], schemas.files[part], schemas, settings)
    return readings


def _after_masks(decoded: bytes | None, masked: bytes | None) -> bytes | None:
    """Masked JSON loses its schema id, and a reason could quote masked data."""
    if isinstance(decoded, _MaskedAmbiguity):
        return decoded
    if masked is not None and isinstance(decoded, Undecodable):
        return Undecodable.of(masked, "the reason is not shown, because it could reveal masked data")
    if masked is decoded or masked is None or not isinstance(decoded, DecodedJson):
        return masked
    if masked == MASK.encode():
        return MaskedPayload(masked) if decoded.needs_schema else masked
    document = DecodedJson.of(masked, None, decoded.message)
    document.is_avro_json, document.needs_schema = decoded.is_avro_json, decoded.needs_schema
    return document
