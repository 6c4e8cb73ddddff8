"""Local schema files for ad-hoc queries.

A payload that a file describes gets a schema id that no registry has, and is then read like a registry's. A context's
file is not meant for every topic, so a sample decides whether it is used for a topic. JSON objects never go to the
file. Avro data may begin like a schema id, so the sample also decides on payloads that fit both the file and the
registry's schema.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator
from contextlib import suppress
from typing import TYPE_CHECKING, Final, NamedTuple

from logctl.admin.contexts.record_settings import RecordSettings
from logctl.admin.records.schemas import RecordSchemas, UnusableSchema, decodes, differing_file, unchecked_id
from logctl.schemas.codecs.codec import RegisteredCodec
from logctl.schemas.codecs.id_headers import HeaderId, id_header
from logctl.services.sql.model.formats.json_rewriting import is_json
from logctl.services.sql.model.schemas import FILE_PREFIXES, SqlSchemas
from logctl.wire.record_chunk import BinaryColumn, RecordChunk
from logctl.wire.records import read_header_section

if TYPE_CHECKING:
    from logctl.schemas.codecs.schema_files import FileCodecs

_HEADER_BYTES: Final = 5
_COMPARED_IDS_MAX: Final = 64
"""Data without a schema id can spell any number of ids."""


class RegistryFits(NamedTuple):
    """`ambiguous`: by row, the payloads that fit both the file and the schema id of their first bytes.
    `has_certain`: another payload is certainly the registry's."""

    ambiguous: dict[int, bytes]
    has_certain: bool


class FileSchemas:
    """`codecs`: by the ids of FILE_PREFIXES. `registry` gives None without a registry. `masks_keys`: masking rules
    search keys, for which the values' file stands in for a missing key file. Raises UsageError for an unusable file."""

    def __init__(self, settings: RecordSettings, registry: Callable[[], SqlSchemas | None], masks_keys: bool) -> None:
        key_file = settings.key_schema_file or (settings.schema_file if masks_keys else "")
        self.locations = {part: file for part, file in (("key", key_file), ("value", settings.schema_file)) if file}
        self.codecs: dict[int, RegisteredCodec] = {}
        self.notices: dict[str, None] = {}
        """An ordered set."""
        self._registry = registry
        self._files: dict[str, FileCodecs] = {}
        self._compared_ids: dict[tuple[str, str], set[bytes]] = {}
        if self.locations and settings.overridden:
            from logctl.admin.records.record_view import record_view

            record_view(*settings)  # refuses a file that could rename masked fields
        for part, location in self.locations.items():
            from logctl.schemas.codecs.schema_files import codecs_of_file

            file = self._files[part] = codecs_of_file(location, settings.proto_path)
            for schema_id, codec in zip(map(int.from_bytes, FILE_PREFIXES[part]), file[1:3], strict=True):
                self.codecs[schema_id] = RegisteredCodec(schema_id, file.schema_type, codec, schema=file.schema)

    def fits(self, chunk: RecordChunk, part: str) -> list[bool]:
        """Return whether the file decodes each payload that needs it. Every Protobuf message fits an empty payload,
        which is therefore no evidence."""
        payloads = getattr(chunk, f"{part}s").to_list()
        candidates = self._candidates(chunk, payloads, part)
        return [any(map(self._decodes, forms)) for row, forms in candidates if payloads[row]]

    def registry_fits(self, chunk: RecordChunk, part: str, *, seeks_certain: bool = False) -> RegistryFits:
        """Compare the registry with the file on a chunk as stored. `has_certain` needs `seeks_certain`."""
        plain = FILE_PREFIXES[part][0]
        if self.codecs[int.from_bytes(plain)].schema_type != "AVRO" or (registry := self._registry()) is None:
            return RegistryFits({}, False)  # only Avro data can begin with a zero byte
        sections = [None] * chunk.rows if chunk.id_headers is None else chunk.id_headers.to_list()
        rows, has_certain = [], False
        for row, (payload, section) in enumerate(zip(getattr(chunk, f"{part}s").to_list(), sections, strict=True)):
            if section and id_header(read_header_section(section), part) is not None:
                has_certain = True
            elif payload is not None and len(payload) >= _HEADER_BYTES and payload.startswith(b"\0\0"):
                fits_file = self._decodes(plain + payload)
                if fits_file or seeks_certain:
                    rows.append((row, payload, fits_file))
        errors = registry.to_json(BinaryColumn.from_list([payload for _, payload, _ in rows])).errors if rows else ()
        fitting = [entry for index, entry in enumerate(rows) if index not in errors]
        ambiguous = {row: payload for row, payload, fits_file in fitting if fits_file}
        return RegistryFits(ambiguous, has_certain or len(ambiguous) < len(fitting))

    def with_ids(self, chunk: RecordChunk, part: str) -> RecordChunk:
        """Return the chunk with the file's ids in front of the payloads of this part."""
        payloads, (plain, after_id) = getattr(chunk, f"{part}s").to_list(), FILE_PREFIXES[part]
        for row, forms in self._candidates(chunk, payloads, part):
            is_certain = len(forms) == 1 and forms[0].startswith(plain)
            payloads[row] = forms[0] if is_certain else next(filter(self._decodes, forms), payloads[row])
            if not is_certain and payloads[row] == forms[-1] and forms[-1].startswith(after_id):
                self._note_unchecked(part)
        return _with_payloads(chunk, part, payloads)

    def note_differences(
        self, topic: str, chunk: RecordChunk, part: str, registry: RecordSchemas, *, is_meant: bool
    ) -> None:
        """Add a notice for each registry's id in the chunk whose schema differs from the file. Unless the file
        `is_meant` for the topic, that must be a schema of the same record type."""
        compared, file = self._compared_ids.setdefault((topic, part), set()), self._files[part]
        starts = {payload[:_HEADER_BYTES] for payload in getattr(chunk, f"{part}s").to_list() if payload}
        ids = {start for start in starts if len(start) == _HEADER_BYTES and start.startswith(b"\0\0")} - compared
        for prefix in sorted(ids)[: _COMPARED_IDS_MAX - len(compared)]:
            compared.add(prefix)
            with suppress(UnusableSchema):
                writer = registry.of_id(int.from_bytes(prefix))
                if not file.is_schema_of(writer) and (is_meant or file.shares_a_type_with(writer)):
                    self.notices[f"topic {topic}: {differing_file(self.locations[part], writer.id, part)}"] = None

    def _note_unchecked(self, part: str) -> None:
        if self.codecs[int.from_bytes(FILE_PREFIXES[part][1])].schema_type == "AVRO":
            self.notices[unchecked_id(self.locations[part], "no schema registry has given its schema")] = None

    def _candidates(
        self, chunk: RecordChunk, payloads: list[bytes | None], part: str
    ) -> Iterator[tuple[int, list[bytes]]]:
        """Yield each row that needs the file, and its payload behind each id that may apply."""
        plain, after_id = FILE_PREFIXES[part]
        sections = [None] * chunk.rows if chunk.id_headers is None else chunk.id_headers.to_list()
        with_id = []
        for row, (payload, section) in enumerate(zip(payloads, sections, strict=True)):
            if payload is None or (payload[:64].lstrip().startswith(b"{") and is_json(payload)):
                continue
            if section and (header := id_header(read_header_section(section), part)) is not None:
                with suppress(ValueError):
                    yield row, [after_id + HeaderId.parse(header).indexes + payload]
            elif len(payload) < _HEADER_BYTES or payload[0] or (payload[1] and self._decodes(plain + payload)):
                yield row, [plain + payload]
            else:
                with_id.append((row, payload))
        if with_id and (registry := self._registry()) is not None:
            errors = registry.to_json(BinaryColumn.from_list([payload for _, payload in with_id])).errors
            yield from ((with_id[index][0], [plain + with_id[index][1]]) for index in errors)
        else:
            yield from ((row, [plain + payload, after_id + payload[_HEADER_BYTES:]]) for row, payload in with_id)

    def _decodes(self, payload: bytes) -> bool:
        return decodes(self.codecs[int.from_bytes(payload[:_HEADER_BYTES])].codec, payload[_HEADER_BYTES:])


def with_prefix(chunk: RecordChunk, part: str, prefix: bytes, payloads: dict[int, bytes]) -> RecordChunk:
    """Return the chunk with these payloads, given by row, behind the prefix."""
    rows = getattr(chunk, f"{part}s").to_list()
    for row, payload in payloads.items():
        rows[row] = prefix + payload
    return _with_payloads(chunk, part, rows)


def _with_payloads(chunk: RecordChunk, part: str, payloads: list[bytes | None]) -> RecordChunk:
    column = BinaryColumn.from_list(payloads)
    return chunk._replace(keys=column) if part == "key" else chunk._replace(values=column)
