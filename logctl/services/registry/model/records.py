"""The records of the `_schemas` topic, in the layout that Confluent's registry and Karapace use.

Compaction compares key bytes, so a key is always written with the same field order and without spaces.
"""

from __future__ import annotations

import hashlib
import json
import re
from typing import Any, Final, NamedTuple

from logctl.schemas.compatibility import LEVELS
from logctl.services.registry.model.data_contracts import guid_input, sorted_json

MAX_NUMBER: Final = 0x7FFFFFFF
"""The highest id and version: a record carries the id in four bytes."""
_SCHEMA_FIELDS: Final = frozenset(
    ("subject", "version", "id", "guid", "schemaType", "references", "metadata", "ruleSet", "schema", "deleted")
)
_ID_FIELD: Final = re.compile(rb'"id"\s*:\s*"?(\d{1,10})(?!\d)')
_compact: Final = json.JSONEncoder(separators=(",", ":"), ensure_ascii=False).encode

Entry = tuple[bytes, bytes | None]
"""The key and value of a record; None is a tombstone."""


class Reference(NamedTuple):
    name: str
    subject: str
    version: int


class Content(NamedTuple):
    """Everything that an id stands for. `metadata` and `rule_set` are JSON with sorted keys."""

    schema_type: str
    text: str
    references: tuple[Reference, ...] = ()
    metadata: str | None = None
    rule_set: str | None = None

    @property
    def guid(self) -> str:
        """The guid that Confluent's registry computes. Different contents can have the same: the type is not hashed."""
        parts = [_utf8(self.text)]
        for name, subject, version in self.references:
            parts += [_utf8(name + subject), (version & 0xFFFFFFFF).to_bytes(4)]
        parts.append(_utf8(guid_input(self.metadata, self.rule_set)))
        return _as_uuid(hashlib.md5(b"".join(parts), usedforsecurity=False).hexdigest())

    @property
    def fallback_guid(self) -> str:
        """The guid of a record that stores none, and of a content whose `guid` is taken."""
        return _as_uuid(hashlib.sha256(repr(tuple(self)).encode()).hexdigest())

    def as_json(self) -> dict[str, Any]:
        """The fields of a record or a response. Avro is the default type and is left out."""
        fields: dict[str, Any] = {} if self.schema_type == "AVRO" else {"schemaType": self.schema_type}
        if self.references:
            fields["references"] = [reference._asdict() for reference in self.references]
        if self.metadata is not None:
            fields["metadata"] = json.loads(self.metadata)
        if self.rule_set is not None:
            fields["ruleSet"] = json.loads(self.rule_set)
        fields["schema"] = self.text
        return fields


class Version(NamedTuple):
    """One version of a subject. `other_fields` are those that another registry wrote; they are written back."""

    subject: str
    version: int
    id: int
    content: Content
    guid: str
    deleted: bool = False
    other_fields: dict[str, object] | None = None


class Key(NamedTuple):
    """`subject` is None for the global config and mode."""

    keytype: str
    subject: str | None = None
    version: int | None = None

    def encode(self) -> bytes:
        tail = f'"version":{self.version},"magic":1' if self.keytype == "SCHEMA" else '"magic":0'
        return _utf8(f'{{"keytype":{_compact(self.keytype)},"subject":{_compact(self.subject)},{tail}}}')


BARRIER: Final = Key("NOOP")
HIGHEST_ID: Final = Key("NOOP", "__logctl_highest_id")
"""Keeps the highest id when compaction removes its schema. Other registries skip NOOP records."""
ORIGIN: Final = Key("NOOP", "__logctl_origin")
"""Written once, by the first writer. Compaction keeps it, so a topic that has lost it was trimmed."""
WRITERS_LEVEL: Final = Key("NOOP", "__logctl_default_level")
"""The writer's default compatibility level, which all instances apply."""


class TableChange(NamedTuple):
    """A decoded record. `value`: a Version for a SCHEMA key, else the JSON object, or None for a tombstone."""

    key: Key
    value: Version | dict[str, Any] | None


class UnusableRecord(Exception):
    """`schema_id`: an id that the record names, and that must not be given again; else 0. `context_subject`: the
    record's subject, if the record is unusable because that is in a context."""

    def __init__(self, reason: str, context_subject: str = "") -> None:
        super().__init__(reason)
        self.schema_id = 0
        self.context_subject = context_subject


def is_number(value: object) -> bool:
    return type(value) is int and 0 <= value <= MAX_NUMBER


def _as_uuid(digest: str) -> str:
    return f"{digest[:8]}-{digest[8:12]}-{digest[12:16]}-{digest[16:20]}-{digest[20:32]}"


def encode_json(value: object) -> bytes:
    return _utf8(_compact(value))


def _utf8(text: str) -> bytes:
    """A lone surrogate, which JSON allows, becomes its JSON escape."""
    return text.encode(errors="backslashreplace")


def encode_value(value: Version | dict[str, Any] | None) -> bytes | None:
    if isinstance(value, Version):
        fields = {"subject": value.subject, "version": value.version, "id": value.id, "guid": value.guid}
        value = {**fields, **value.content.as_json(), "deleted": value.deleted, **(value.other_fields or {})}
    return None if value is None else encode_json(value)


def decode(key_bytes: bytes | None, value_bytes: bytes | None) -> TableChange:
    """Raises UnusableRecord. The text of a schema is not parsed."""
    value = None
    try:
        value = _object(value_bytes, "value") if value_bytes else None
        key = _key(_object(key_bytes or b"", "key"))
        if value is not None and key.keytype == "SCHEMA":
            return TableChange(key, _version(key, value))
        if value is not None:
            _check_value(key, value)
    except UnusableRecord as error:
        error.schema_id = _named_id(key_bytes or b"", value_bytes or b"", value or {})
        raise
    return TableChange(key, value)


def _named_id(key_bytes: bytes, value_bytes: bytes, value: dict[str, Any]) -> int:
    """Returns the id of an unusable record, also from a value that is cut off or has the id as a string; or 0."""
    schema_id: Any = value.get("id")
    if not is_number(schema_id) and b"SCHEMA" in key_bytes and (match := _ID_FIELD.search(value_bytes)):
        schema_id = int(match[1])
    return int(schema_id) if is_number(schema_id) else 0


def _object(data: bytes, part: str) -> dict[str, Any]:
    try:
        found = json.loads(data.decode())
    except ValueError, RecursionError:
        found = None
    if not isinstance(found, dict):
        raise UnusableRecord(f"its {part} is not a JSON object")
    return found


def _key(fields: dict[str, Any]) -> Key:
    keytype, subject = fields.get("keytype"), fields.get("subject")
    if keytype not in ("SCHEMA", "CONFIG", "MODE", "DELETE_SUBJECT", "CLEAR_SUBJECT", "NOOP"):
        raise UnusableRecord(f"its keytype {keytype!r:.40} is unknown")
    if not isinstance(subject, str) and (subject is not None or keytype in ("SCHEMA", "DELETE_SUBJECT")):
        raise UnusableRecord("its key has no subject")
    if subject is not None and subject.startswith(":.") and keytype != "NOOP":
        raise UnusableRecord("its subject is in a schema context, and contexts are not supported", subject)
    if keytype != "SCHEMA":
        return Key(keytype, subject)
    if not is_number(fields.get("version")):
        raise UnusableRecord("its key has no version")
    return Key(keytype, subject, fields["version"])


def _check_value(key: Key, value: dict[str, Any]) -> None:
    if key.keytype == "DELETE_SUBJECT" and not is_number(value.get("version")):
        raise UnusableRecord("its value has no version")
    if key.keytype == "MODE" and not isinstance(value.get("mode"), str):
        raise UnusableRecord("it is a MODE record whose value has no mode field")
    if key.keytype == "CONFIG" and value.get("compatibilityLevel") not in (None, *LEVELS):
        raise UnusableRecord("its compatibility level is unknown")
    if key == WRITERS_LEVEL and value.get("compatibilityLevel") not in LEVELS:
        raise UnusableRecord("its compatibility level is unknown")
    if key == HIGHEST_ID and not is_number(value.get("id")):
        raise UnusableRecord("its value has no id")


def _version(key: Key, value: dict[str, Any]) -> Version:
    assert key.subject is not None
    assert key.version is not None
    text, schema_type = value.get("schema"), value.get("schemaType") or "AVRO"
    if not (is_number(value.get("id")) and isinstance(text, str) and isinstance(schema_type, str)):
        raise UnusableRecord("its value has no id or no schema")
    try:
        references = decode_references(value.get("references"))
    except ValueError as error:
        raise UnusableRecord(str(error)) from None
    metadata, rule_set = sorted_json(value.get("metadata")), sorted_json(value.get("ruleSet"))
    content = Content(schema_type, text, references, metadata, rule_set)
    other = {name: value[name] for name in value if name not in _SCHEMA_FIELDS}
    guid = stored if isinstance(stored := value.get("guid"), str) and stored else content.fallback_guid
    return Version(key.subject, key.version, value["id"], content, guid, value.get("deleted") is True, other or None)


def decode_references(value: object) -> tuple[Reference, ...]:
    """Raises ValueError."""
    if value is None:
        return ()
    if not isinstance(value, list) or not all(isinstance(item, dict) for item in value):
        raise ValueError("a schema's field 'references' must be a list of objects")
    references = tuple(Reference(item.get("name"), item.get("subject"), item.get("version")) for item in value)
    if any(tuple(map(type, reference)) != (str, str, int) for reference in references):
        raise ValueError("each schema reference needs a name, a subject and a version number")
    return references
