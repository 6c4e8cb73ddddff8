"""The check of the schema ids in loaded records against the target's registry.

An id has a meaning only in the registry that assigned it, so the ids of an export can select unrelated schemas. An
export therefore has a digest of each id's schema, if its registry answers.
"""

from __future__ import annotations

from collections.abc import Callable, Collection, Mapping
from functools import partial
from hashlib import sha256
from typing import TYPE_CHECKING, Any, Final, NamedTuple
from uuid import UUID

from logctl.admin.changes.consequence import Consequence, note, warning
from logctl.admin.contexts.session import SILENT, Session
from logctl.admin.records.registry_look_up import look_up
from logctl.common.errors import LogctlError
from logctl.schemas.codecs.id_headers import HeaderId, id_header
from logctl.wire.records import NewRecord, Record

if TYPE_CHECKING:
    from logctl.schemas.registry_client import SchemaRegistryClient

_UNCOMPARED: Final = "schema-ids-uncompared"
_IDS_MAX: Final = 20
_DIGESTS_MAX: Final = 200
_LOOK_UP_S: Final = 3.0
_PREFIX_BYTES: Final = 5
_NUMBER_BYTES: Final = 8


class _Use(NamedTuple):
    """A schema id of a 'key' or 'value'. `is_doubtful`: the bytes may as well be a number or other binary data."""

    part: str
    schema: int | UUID
    is_doubtful: bool
    digest: str = ""


class ExportedIds:
    """Asks the registry once for each schema id of an export. After a failure, further ids get no digest."""

    def __init__(self, session: Session) -> None:
        self._session, self._obstacle = session._replace(front_end=SILENT), ""
        self._digests: dict[int, str | None] = {}

    def fields(self, record: Record) -> dict[str, Any]:
        """Return the field with the digests of the record's schemas by their ids, if there are any."""
        digests = {}
        for part, data in (("key", record.key), ("value", record.value)):
            number = getattr(data, "schema_id", None)
            if number is None and data and (record.headers or not data[0]) and (used := _use_of(record, part)):
                number = used[0].schema
            if isinstance(number, int) and (digest := self._digest(number)):
                digests[str(number)] = digest
        return {"schema_digests": digests} if digests else {}

    def _digest(self, number: int) -> str | None:
        if not (number in self._digests or self._obstacle or len(self._digests) >= _DIGESTS_MAX or number >> 24):
            source, self._obstacle = _asked(self._session, lambda registry: registry.schema(number))
            self._digests[number] = source and _digest_of(source.text)
        return self._digests.get(number)


def _digest_of(schema: str) -> str:
    return sha256("".join(schema.split()).encode()).hexdigest()[:12]


def _asked[Answer](session: Session, question: Callable[[SchemaRegistryClient], Answer]) -> tuple[Answer | None, str]:
    """Return the registry's answer, or None and the reason why there is none."""
    from logctl.admin.records.record_view import find_registry

    try:
        service = find_registry(session.renewed()._replace(services={}))
    except LogctlError as error:
        return None, error.message
    return look_up(lambda: service, question, _LOOK_UP_S)


class LoadedIds:
    """Checks each schema id of the `parts` once, with its first record. No failure of the registry is raised."""

    def __init__(self, session: Session, topic: str, parts: Collection[str]) -> None:
        self._session, self._topic, self._parts = session, topic, parts
        self._seen: dict[bool, set[_Use]] = {False: set(), True: set()}
        self._obstacle = ""

    def check(self, record: NewRecord, source_topic: str, digests: Mapping[str, Any]) -> list[Consequence]:
        """Return the record's new ids that do not fit the registry, or that were not checked. `source_topic`: the
        exported topic, or ''."""
        found = []
        for part in self._parts:
            if (used := _use_of(record, part)) is None:
                continue
            use, payload = used
            if digest := digests.get(str(use.schema)):
                use = use._replace(digest=str(digest))
            seen = self._seen[use.is_doubtful]
            if use in seen or len(seen) > _IDS_MAX:
                continue
            seen.add(use)
            if len(seen) > _IDS_MAX:
                if not use.is_doubtful and not self._obstacle:
                    found.append(note(_UNCOMPARED, f"only the first {_IDS_MAX} schema ids of the input were checked"))
                continue
            if not self._obstacle and (fault := self._ask(use, payload, source_topic)):
                suffix = "-key" if part == "key" else ""
                message = f"the input has {part}s with the schema id {use.schema}, but {fault}"
                advice = (
                    f"if the id comes from another registry, export with `record consume --decode{suffix}`, and give "
                    f"--encode{suffix} to use the topic's schema"
                )
                found.append(warning("foreign-schema-ids", message, advice, ids=[str(use.schema)]))
            if self._obstacle and not use.is_doubtful:
                self._parts = ()
                return [*found, warning(_UNCOMPARED, f"the schema ids of the input were not checked: {self._obstacle}")]
        return found

    def _ask(self, use: _Use, payload: bytes, source_topic: str) -> str:
        """Return the fault of an id, or '', and set `_obstacle` if there is no answer."""
        question = partial(_fault, use=use, payload=payload, topic=self._topic, source_topic=source_topic)
        fault, self._obstacle = _asked(self._session, question)
        return fault or ""


def _use_of(record: NewRecord | Record, part: str) -> tuple[_Use, bytes] | None:
    """Return the schema id of a key or value and the payload for its codec; None without an id."""
    data = record.key if part == "key" else record.value
    if data is None:
        return None
    if record.headers and (header := id_header(record.headers, part)) is not None:
        try:
            schema, indexes = HeaderId.parse(header)
        except ValueError:
            return None
        return _Use(part, schema, False), indexes + data
    if len(data) < _PREFIX_BYTES or data[0] or not (schema := int.from_bytes(data[1:_PREFIX_BYTES])):
        return None
    return _Use(part, schema, len(data) == _NUMBER_BYTES or data[1] != 0), data[_PREFIX_BYTES:]


def _fault(registry: SchemaRegistryClient, use: _Use, payload: bytes, topic: str, source_topic: str) -> str:
    """Return why the id does not fit the registry, or ''. A doubtful id counts only if the topic has a subject. An id
    of the exported topic's subject comes from this registry. Raises the errors of the registry's client."""
    from logctl.admin.records.schemas import compile_codec, decodes

    subject = f"{topic}-{use.part}"
    has_subject = bool(registry.versions(subject))
    if use.is_doubtful and not (has_subject or use.digest):
        return ""
    number = registry.id_of_guid(str(use.schema)) if isinstance(use.schema, UUID) else use.schema
    source = registry.schema(number) if number is not None and number < 1 << 31 else None
    if number is None or source is None:
        return "" if use.is_doubtful else f"the schema registry has no schema with the id {use.schema}"
    if use.digest not in ("", _digest_of(source.text)):
        return "the registry has another schema under that id than the export's registry had"
    registered = compile_codec(registry, number, source)
    if not registered.has_rules and not decodes(registered.codec, payload):
        return f"the first such {use.part} does not decode with the registry's schema of that id"
    subjects = dict.fromkeys(f"{name}-{use.part}" for name in (topic, source_topic) if name)
    if has_subject and not any(registry.lookup(name, source, deleted=True) for name in subjects):
        return f"the registry's schema of that id is no version of subject {subject}"
    return ""
