"""How stored records become what filters and views see: first formats, then schemas, then masks.

A key or value that cannot be decoded keeps its bytes, as `Undecodable`. A registry that does not answer is an error.
"""

from __future__ import annotations

import copy
from collections.abc import Collection, Iterable, Mapping
from functools import partial
from typing import TYPE_CHECKING, Any, Final, NamedTuple

from logctl.admin.contexts.record_settings import listed_words, record_settings
from logctl.admin.contexts.service_kinds import AmbiguousService, LocalServiceDown
from logctl.admin.contexts.services import service_of
from logctl.admin.records.decoding import UndecodedText, is_text
from logctl.admin.records.file_reading import FileReading
from logctl.admin.records.internal_topics import internal_reader
from logctl.admin.records.masked_record import HiddenWhole, MaskedRecord
from logctl.admin.records.masks import MASK, has_field_rules, masked_fields, masked_paths
from logctl.admin.records.record_view import REGISTRY_KIND, find_registry, record_view
from logctl.admin.records.schemas import AmbiguousData, RecordSchemas, SchemaUnavailable, identified
from logctl.admin.records.search.compared_documents import under_masks
from logctl.admin.records.text import (
    DecodedJson,
    DecodedNumber,
    DescribedBytes,
    Forms,
    MaskedPayload,
    Undecodable,
    json_of,
)
from logctl.admin.records.topic_formats import BY_ID, FORMAT_PROPERTY, TopicFormat, formats_of, schema_file_of
from logctl.common.errors import LogctlError, UsageError
from logctl.schemas.codecs.id_headers import id_header, may_have_schema_id

if TYPE_CHECKING:
    from logctl.admin.contexts.session import Session
    from logctl.admin.contexts.target import ClusterTarget, ConnectionSettings
    from logctl.wire.records import Record

_MASK: Final = MASK.encode()


class DecodingChoice(NamedTuple):
    """What a command adds to the context. By part, 'key' or 'value': `forms` take the place of the rules of
    logctl.format, and `files` are schema files. `parts`: those that schemas decode. `reads_internal`: internal topics
    are decoded also without `parts`. `by_id_only`: those of `parts` that stay as stored without a schema id."""

    forms: Mapping[str, str] = {}
    parts: Collection[str] = ()
    files: Mapping[str, str | None] = {}
    proto_path: tuple[str, ...] = ()
    avro_json: bool = False
    reads_internal: bool = False
    by_id_only: Collection[str] = ()


class _TopicDecoding(NamedTuple):
    """`by_schema`: by part, the schema file, or None for the registry. `guarded`: the parts with a format under masks
    for fields, each with whether that format is set with the masks."""

    format: TopicFormat
    by_schema: dict[str, FileReading | None]
    guarded: dict[str, bool]


class _MaskedAmbiguity(Undecodable):
    """The mask in place of ambiguous data, in which masking rules cannot find their fields."""


_USUAL: Final = DecodingChoice()


class RecordReading:
    """Call `connect` before the first record. Raises UsageError for settings that cannot be used."""

    def __init__(self, target: ClusterTarget, connection: ConnectionSettings, choice: DecodingChoice = _USUAL) -> None:
        self.settings = record_settings(target, connection)
        self.decoder, self.masked, self.schemas = record_view(*self.settings)
        self.rules = listed_words(target, connection, FORMAT_PROPERTY)
        self.choice = choice
        self._masked_rules = _rules_set_with_masks(target, connection) if self.settings.masks else {}
        self._masked_paths = {part: masked_paths(self.settings.masks, part) for part in self._masked_rules}
        self._topics: dict[str, _TopicDecoding] = {}
        self._files: dict[tuple[str, str | None], FileReading | None] = {}
        self._registry_fault: LogctlError | None = None

    def connect(self, session: Session, topics: Iterable[str] = ()) -> RecordReading:
        """Use the session's registry, and load the files and functions of the topics. Raises UsageError, and the
        errors of `service_of` if a topic needs a registry."""
        if not self.schemas.has_registry:
            try:
                self.schemas.use_registry(find_registry(session), session.timeout_s, session.front_end.warn)
                self._registry_fault = None
            except (AmbiguousService, LocalServiceDown) as error:
                self._registry_fault = error
            if self.schemas.has_registry:
                self._topics, self._files = {}, {}
        for topic in topics:
            needs_registry = None in self._of(topic).by_schema.values()
            if needs_registry and not self.schemas.has_file and not internal_reader(topic):
                service_of(session, REGISTRY_KIND)
        return self

    def decodes(self, topic: str) -> bool:
        """Whether a format or a schema applies to the topic. Raises UsageError."""
        topic_format, by_schema, _ = self._of(topic)
        return bool(by_schema or topic_format.converted or topic_format.internal)

    def is_plain(self, topic: str) -> bool:
        """Whether filters see the topic's records as they are stored: without formats and masks."""
        return self.masked is None and not self.decodes(topic)

    def forms_of(self, topic: str) -> Forms:
        """Return the formats of the topic. Raises UsageError."""
        usual = formats_of(topic, self.rules)
        for part, form in self.choice.forms.items():
            if ":" in form and form != getattr(usual, part):
                raise UsageError(f"the format {form} can be set only in your own property {FORMAT_PROPERTY}")
        own_schemas = {
            part: "string"
            for part in self.choice.parts
            if self.choice.files.get(part) or not schema_file_of(getattr(usual, part))
        }
        return usual._replace(**{**own_schemas, **self.choice.forms})

    def prepared(self, topic: str, stored: Record) -> Record:
        """Return the record as filters and views see it. Raises the errors of the registry, and UsageError."""
        record = self._decoded_and_masked(topic, stored)
        if not (isinstance(record.value, Undecodable) or isinstance(record.key, Undecodable)):
            return record
        return record._replace(
            key=_searchable(stored, record.key, "key"), value=_searchable(stored, record.value, "value")
        )

    def _decoded_and_masked(self, topic: str, stored: Record) -> Record:
        topic_format, by_schema, guarded = self._topics.get(topic) or self._of(topic)
        record = topic_format.decoded(stored)
        if by_schema:
            is_internal = topic_format.internal is not None and not topic_format.converted
            has_schemas = self.schemas.has_registry or self.schemas.has_file
            if not (is_internal and (isinstance(record.key, DecodedJson) or not has_schemas)):
                parts: dict[str, Any] = {part: self._decoded(stored, part, file) for part, file in by_schema.items()}
                record = (stored if is_internal else record)._replace(**parts)
        if self.masked is None:
            return record
        masked = self.masked(record)
        shown: dict[str, Any] = {
            part: _after_masks(getattr(record, part), getattr(masked, part)) for part in Forms._fields
        }
        for part, paths in self._masked_paths.items():
            unmasked = getattr(self.decoder.described(record), part)
            shown[part] = under_masks(shown[part], unmasked, part, paths, self.decoder)
            if isinstance(masked, MaskedRecord) and isinstance(shown[part], MaskedPayload) and shown[part] != _MASK:
                shown[part].reversible = partial(self._reversible, unmasked, part)
        for part, is_set_with_masks in guarded.items():
            if _may_hold_masked_data(getattr(stored, part), getattr(record, part), is_set_with_masks):
                shown[part] = _MASK
        for part in self._masked_rules:
            if shown[part] == _MASK and not isinstance(shown[part], Undecodable):
                shown[part] = _hidden_whole(shown[part], getattr(stored, part))
        return (MaskedRecord(*masked) if _MASK in shown.values() else masked)._replace(**shown)

    def _reversible(self, unmasked: bytes, part: str) -> bytes | None:
        """Return the masked JSON as --decode prints it; None for data that can be decoded only for display."""
        try:
            document = self.schemas.decode(unmasked).document
        except SchemaUnavailable as error:
            raise error.cause from None
        except ValueError:
            return None
        return json_of(masked_fields(document, self._masked_paths[part], False)[0])

    def require_registry(self, stored: Record, prepared: Record, parts: Iterable[str]) -> None:
        """Raise the registry's error if one of these parts has a schema id, and was left undecoded or masked whole
        because the registry cannot be reached."""
        for part in parts:
            data, shown = getattr(stored, part), getattr(prepared, part)
            if data is None or isinstance(shown, DecodedJson | DecodedNumber):
                continue
            is_hidden = shown == _MASK and part in self._masked_rules
            if not (is_hidden or (self._registry_fault and shown == data)):
                continue
            described = DescribedBytes.of(data, part, id_header(stored.headers, part))
            try:
                if not identified(described)[0]:  # small 64-bit numbers begin like the id 0
                    continue
                if self._registry_fault and part not in self.schemas.files:
                    raise self._registry_fault.with_traceback(None)
                self.schemas.readable(described)
            except SchemaUnavailable as error:
                raise error.cause from None
            except ValueError, RecursionError:
                continue

    @property
    def may_hide_registry_fault(self) -> bool:
        """Whether `require_registry` can raise."""
        return self._registry_fault is not None or (bool(self._masked_rules) and self.schemas.has_registry)

    def new_warnings(self) -> list[str]:
        """Return the warnings about schema files since the last call."""
        warnings: list[str] = []
        for reading in filter(None, self._files.values()):
            warnings += reading.warnings
            reading.warnings.clear()
        return warnings

    def _of(self, topic: str) -> _TopicDecoding:
        if topic in self._topics:
            return self._topics[topic]
        choice, forms = self.choice, self.forms_of(topic)
        is_bytes = not {"hex", "base64"}.isdisjoint(forms)
        reads_internal = choice.reads_internal or (choice.parts and not (is_bytes or any(choice.files.values())))
        topic_format = TopicFormat(forms, internal_reader(topic) if reads_internal else None)
        by_schema, guarded = {}, {}
        for part, form in forms._asdict().items():
            if part in self._masked_rules:
                is_set_with_masks = form == getattr(formats_of(topic, self._masked_rules[part]), part)
                if ":" in form and not is_set_with_masks:
                    raise UsageError(
                        f"the format {form} could show masked fields of the {part} under other names",
                        f"set {FORMAT_PROPERTY} beside the masking rules, in the context",
                    )
                if part in topic_format.converted:
                    guarded[part] = is_set_with_masks
            if part in choice.parts or form == BY_ID or schema_file_of(form):
                key = part, schema_file_of(form)
                by_schema[part] = self._files[key] = self._files[key] if key in self._files else self._file(*key)
        topic_format.load()
        decoding = self._topics[topic] = _TopicDecoding(topic_format, by_schema, guarded)
        return decoding

    def _file(self, part: str, of_rule: str | None) -> FileReading | None:
        """Return the reading of a rule's file or a flag's file, and without a registry of the configured file."""
        settings, schemas = self.settings, self.schemas
        if of_rule:
            schemas = copy.copy(schemas)
            schemas.files = RecordSchemas(of_rule, proto_path=settings.proto_path).files
            return FileReading(part, of_rule, schemas.files[part], schemas, settings)
        if location := self.choice.files.get(part):
            file = RecordSchemas(location, proto_path=self.choice.proto_path or settings.proto_path).files[part]
            return FileReading(part, location, file, schemas, settings)
        configured = (part == "key" and settings.key_schema_file) or settings.schema_file
        if configured and not schemas.has_registry:
            return FileReading(part, configured, schemas.files[part], schemas, settings)
        return None

    def _decoded(self, stored: Record, part: str, file: FileReading | None) -> bytes | None:
        as_stored: bytes | None = getattr(stored, part)
        if part in self.choice.by_id_only and not (as_stored and may_have_schema_id(as_stored, stored.headers, part)):
            return as_stored
        try:
            if file is not None:
                return file.decode(stored, self.choice.avro_json)
            data = getattr(self.schemas.described(stored), part)
            return None if data is None else self.schemas.decode(data, avro_json=self.choice.avro_json)
        except SchemaUnavailable as error:
            raise error.cause from None
        except AmbiguousData as error:
            if part in self._masked_rules:
                return _MaskedAmbiguity.of(MaskedPayload(_MASK), str(error))
            flag = "--key-schema-file" if part == "key" else "--schema-file"
            return Undecodable.of(getattr(stored, part), f"{error}; {flag} chooses the file")
        except ValueError as error:
            return Undecodable.of(getattr(stored, part), str(error))


def _rules_set_with_masks(target: ClusterTarget, connection: ConnectionSettings) -> dict[str, tuple[str, ...]]:
    """Return, for each part with masks for fields, the rules of logctl.format that are set no later than the first of
    these masks: in the context, in the file of --command-config, or in the flags."""
    without_flags = target._replace(properties=())
    masks = record_settings(target, connection).masks
    rules: dict[str, tuple[str, ...]] = {}
    for sources in (without_flags._replace(command_config=None), without_flags, target):
        earlier = record_settings(sources, connection).masks
        for part in Forms._fields:
            if has_field_rules(masks, part) and has_field_rules(earlier, part):
                rules.setdefault(part, listed_words(sources, connection, FORMAT_PROPERTY))
    return rules


def _may_hold_masked_data(stored: bytes | None, decoded: bytes | None, is_set_with_masks: bool) -> bool:
    """Whether a format's result could hold a masked field where the masks cannot find the field's name."""
    if isinstance(decoded, DecodedNumber):
        text = (stored or b"").strip()
        return text[:1] + text[-1:] in (b"{}", b"[]")
    if not isinstance(decoded, DecodedJson) or isinstance(decoded.document, dict):
        return False
    return isinstance(decoded.document, str) or not is_set_with_masks


def _hidden_whole(mask: bytes, stored: bytes) -> HiddenWhole:
    """Return the mask as filters must see it, which cannot rule its record out."""
    hidden = HiddenWhole(mask)
    hidden.needs_schema = isinstance(mask, MaskedPayload)
    may_be_json = stored.removeprefix(b"\xef\xbb\xbf").lstrip()[:1] in (b"{", b"[")
    hidden.is_plain_text = is_text(stored, len(stored)) and not may_be_json
    return hidden


def _searchable(stored: Record, shown: bytes | None, part: str) -> bytes | None:
    """Return an undecodable part as `UndecodedText` if it is plain text without a schema id, and not masked whole."""
    if not isinstance(shown, Undecodable) or shown == _MASK or id_header(stored.headers, part) is not None:
        return shown
    data = getattr(stored, part)
    if not is_text(data, len(data)):
        return shown
    text = UndecodedText(shown)
    text.reason, text.needs_schema = shown.reason, shown.needs_schema
    return text


def _after_masks(decoded: bytes | None, masked: bytes | None) -> bytes | None:
    """Masked JSON loses its schema id, and a reason could quote masked data."""
    if isinstance(decoded, _MaskedAmbiguity):
        return decoded
    if masked is not None and isinstance(decoded, Undecodable):
        return Undecodable.of(masked, "the reason is not shown, because it could reveal masked data")
    if masked is decoded or masked is None or not isinstance(decoded, DecodedJson):
        return masked
    if masked == _MASK:
        return MaskedPayload(masked) if decoded.needs_schema else masked
    document = DecodedJson.of(masked, None, decoded.message)
    document.is_avro_json, document.needs_schema = decoded.is_avro_json, decoded.needs_schema
    document.form = decoded.form
    return document
