"""The content of the registry: the result of applying the topic's records in order. No I/O, and no schema is parsed."""

from __future__ import annotations

from collections.abc import Iterable
from typing import Any, Final

from logctl.common.errors import UsageError
from logctl.schemas.compatibility import LEVELS
from logctl.services.registry.model import records
from logctl.services.registry.model.errors import Code, RegistryError
from logctl.services.registry.model.records import HIGHEST_ID, Content, Entry, Key, TableChange, UnusableRecord, Version

LATEST: Final = -1
DEFAULT_LEVEL: Final = "BACKWARD"
DEFAULT_MODE: Final = "READWRITE"
_BARRIER_KEY: Final = records.BARRIER.encode()


def checked_level(name: str) -> str:
    """The default level that an operator has named. Raises UsageError."""
    if name.upper() not in LEVELS:
        raise UsageError(f"the compatibility level must be one of {', '.join(LEVELS)}, not {name!r}")
    return name.upper()


class RegistryState:
    def __init__(self, default_level: str = DEFAULT_LEVEL) -> None:
        self.default_level = default_level
        self.subjects: dict[str, dict[int, Version]] = {}
        self.configs: dict[str | None, dict[str, Any]] = {}
        self.modes: dict[str | None, str] = {}
        self.highest_id = 0
        """Never falls."""
        self.stored_highest_id = 0
        """The value of the HIGHEST_ID record."""
        self.unknown_removals = 0
        """Counts the tombstones after that record whose versions compaction has removed, and with them their ids."""
        self.stored_default_level: str | None = None
        self.has_origin = False
        self.has_records = False
        """Whether any record was a registry's."""
        self.removals = 0
        """Counts permanent deletions. After one, a reference may come to mean another schema."""
        self.by_id: dict[int, list[Version]] = {}
        self.contested_ids: dict[int, list[Version]] = {}
        """The versions, also replaced versions, that have stored different texts under one id."""
        self.by_guid: dict[str, list[Version]] = {}
        self.by_content: dict[Content, list[Version]] = {}
        self._computed_guids: dict[str, Content] | None = None
        """Both guids of each content. Built at the first unknown guid, so that the start does not pay for it."""
        self._referrers: dict[tuple[str, int], list[Version]] = {}
        self._other_spellings: dict[Key, set[bytes]] = {}
        """Keys that another registry wrote with other bytes. Compaction treats each spelling as a key of its own."""

    # -- records -----------------------------------------------------------------------------------------------------

    def apply(self, key_bytes: bytes | None, value_bytes: bytes | None) -> None:
        """Raises UnusableRecord, after which further records may be applied."""
        if key_bytes == _BARRIER_KEY:  # one follows each write, so decoding them would slow the start
            self.has_records = True
            return
        try:
            key, value = records.decode(key_bytes, value_bytes)
        except UnusableRecord as error:
            self.highest_id = max(self.highest_id, error.schema_id)
            raise
        self.has_records = True
        if key_bytes and key.keytype != "NOOP" and key_bytes != key.encode():
            self._note_spelling(key, key_bytes, is_tombstone=value is None)
        if isinstance(value, Version):
            self._put(value)
        elif key.keytype == "SCHEMA":
            self.unknown_removals += key.version not in self.subjects.get(key.subject or "", ())
            self._remove(key.subject or "", key.version or 0)
            self.removals += 1
        elif value is not None:
            self._apply_object(key, value)
        elif key.keytype == "CONFIG":
            self.configs.pop(key.subject, None)
        elif key.keytype == "MODE":
            self.modes.pop(key.subject, None)

    def encode(self, changes: Iterable[TableChange]) -> list[Entry]:
        """A change replaces every spelling of its key, or compaction would bring an old value back."""
        return [
            (spelling, records.encode_value(value))
            for key, value in changes
            for spelling in (*sorted(self._other_spellings.get(key, ())), key.encode())
        ]

    def _note_spelling(self, key: Key, spelling: bytes, is_tombstone: bool) -> None:
        spellings = self._other_spellings.setdefault(key, set())
        if is_tombstone:
            spellings.discard(spelling)
        else:
            spellings.add(spelling)

    def _apply_object(self, key: Key, value: dict[str, Any]) -> None:
        if key.keytype == "CONFIG":
            self.configs[key.subject] = {name: v for name, v in value.items() if v is not None and name != "subject"}
        elif key.keytype == "MODE":
            self.modes[key.subject] = value["mode"]
        elif key.keytype == "DELETE_SUBJECT":
            for version in self.versions(key.subject or ""):
                if version.version <= value["version"]:
                    self._put(version._replace(deleted=True))
        elif key.keytype == "CLEAR_SUBJECT":
            self._remove_soft_deleted(list(self.subjects) if key.subject is None else [key.subject])
        elif key == records.ORIGIN:
            self.has_origin = True
        elif key == records.WRITERS_LEVEL:
            self.default_level = self.stored_default_level = value["compatibilityLevel"]
        elif key == HIGHEST_ID:
            self.stored_highest_id, self.unknown_removals = value["id"], 0
            self.highest_id = max(self.highest_id, value["id"])

    def _remove_soft_deleted(self, subjects: list[str]) -> None:
        self.removals += 1
        for subject in subjects:
            for version in self.versions(subject, deleted=True):
                if version.deleted:
                    self._remove(subject, version.version)

    def _put(self, version: Version) -> None:
        if (holders := self.by_id.get(version.id)) and holders[-1].content[:3] != version.content[:3]:
            self.contested_ids.setdefault(version.id, [holders[-1]]).append(version)
        self._unlist(version.subject, version.version)
        self.subjects.setdefault(version.subject, {})[version.version] = version
        self.by_id.setdefault(version.id, []).append(version)
        self.by_guid.setdefault(version.guid, []).append(version)
        self.by_content.setdefault(version.content, []).append(version)
        for reference in version.content.references:
            self._referrers.setdefault(reference[1:], []).append(version)
        self.highest_id = max(self.highest_id, version.id)
        if self._computed_guids is not None:
            for guid in _guids_of([version.content]):
                self._computed_guids.setdefault(guid, version.content)

    def _remove(self, subject: str, number: int) -> None:
        version = self.subjects.get(subject, {}).get(number)
        if version is not None and (rivals := self.contested_ids.pop(version.id, None)):
            rivals = [rival for rival in rivals if (rival.subject, rival.version) != (subject, number)]
            if len(rivals) > 1:
                self.contested_ids[version.id] = rivals
        self._unlist(subject, number)

    def _unlist(self, subject: str, number: int) -> None:
        version = self.subjects.get(subject, {}).pop(number, None)
        if version is None:
            return
        if not self.subjects[subject]:
            del self.subjects[subject]
        _unindex(self.by_id, version.id, version)
        _unindex(self.by_guid, version.guid, version)
        _unindex(self.by_content, version.content, version)
        for reference in version.content.references:
            _unindex(self._referrers, reference[1:], version)

    # -- queries -----------------------------------------------------------------------------------------------------

    @property
    def highest_possible_id(self) -> int:
        """Registries count ids up, so each version with an unknown id may have had one of the next ids."""
        return min(self.highest_id + self.unknown_removals, records.MAX_NUMBER)

    def versions(self, subject: str, deleted: bool = False) -> list[Version]:
        """Oldest first. `deleted`: with the soft-deleted versions."""
        found = self.subjects.get(subject, {})
        return [found[number] for number in sorted(found) if deleted or not found[number].deleted]

    def existing_versions(self, subject: str, deleted: bool = False) -> list[Version]:
        """As `versions`, but raises when there are none."""
        if found := self.versions(subject, deleted):
            return found
        raise RegistryError(Code.SUBJECT_NOT_FOUND, f"Subject '{subject}' not found.")

    def version(self, subject: str, number: int, deleted: bool = False) -> Version:
        """`number` may be LATEST, which is never a soft-deleted version."""
        found = self.subjects.get(subject, {}).get(number)
        if found is not None and (deleted or not found.deleted):
            return found
        live = [version for version in self.existing_versions(subject, deleted) if not version.deleted]
        if number == LATEST and live:
            return live[-1]
        raise RegistryError(Code.VERSION_NOT_FOUND, f"Version {number} not found in subject '{subject}'.")

    def with_id(self, schema_id: int) -> list[Version]:
        if found := self.by_id.get(schema_id):
            return found
        raise RegistryError(Code.SCHEMA_NOT_FOUND, f"Schema {schema_id} not found")

    def with_guid(self, guid: str) -> list[Version]:
        """Records may carry a guid that another registry, or an earlier release, gave to the same content."""
        if versions := self.by_guid.get(guid.lower()):
            return versions
        if self._computed_guids is None:
            self._computed_guids = _guids_of(reversed(self.by_content))
        if (content := self._computed_guids.get(guid.lower())) is not None and content in self.by_content:
            return self.by_content[content]
        raise RegistryError(Code.SCHEMA_NOT_FOUND, f"Schema {guid} not found")

    def referrers(self, subject: str, number: int, deleted: bool = False) -> list[Version]:
        """The versions that refer to a version, which need not exist. `deleted`: with the soft-deleted referrers."""
        return [version for version in self._referrers.get((subject, number), ()) if deleted or not version.deleted]

    def config(self, subject: str | None) -> dict[str, Any]:
        """The config in force: each field from the subject, or else from the global config."""
        return {"compatibilityLevel": self.default_level, **self.configs.get(None, {}), **self.configs.get(subject, {})}

    def mode(self, subject: str | None) -> str:
        """The mode in force."""
        global_mode = self.modes.get(None, DEFAULT_MODE)
        return global_mode if global_mode == "READONLY_OVERRIDE" else self.modes.get(subject, global_mode)


def _guids_of(contents: Iterable[Content]) -> dict[str, Content]:
    return {guid: content for content in contents for guid in (content.guid, content.fallback_guid)}


def _unindex[IndexKey](index: dict[IndexKey, list[Version]], key: IndexKey, version: Version) -> None:
    index[key].remove(version)
    if not index[key]:
        del index[key]
