"""Decides each write: from the state and a request to the records to append and the response. Pure functions.

Deleting a subject rewrites each of its versions instead of adding a DELETE_SUBJECT record. The state then depends only
on the last record of each key, so compaction cannot change it.
"""

from __future__ import annotations

import json
from collections.abc import Collection, Sequence
from typing import Any, Final, NamedTuple

from logctl.services.registry.model.errors import Code, RegistryError
from logctl.services.registry.model.records import (
    HIGHEST_ID,
    MAX_NUMBER,
    ORIGIN,
    WRITERS_LEVEL,
    Content,
    Key,
    TableChange,
    Version,
    encode_value,
    sorted_json,
)
from logctl.services.registry.model.state import LATEST, RegistryState

MODES: Final = ("READWRITE", "READONLY", "READONLY_OVERRIDE", "IMPORT")
MAX_RECORD_BYTES: Final = 1_000_000
"""Below the default of max.message.bytes."""
UNSUPPORTED_CONFIG: Final = (
    "alias", "compatibilityGroup", "compatibilityPolicy", "defaultMetadata", "overrideMetadata", "defaultRuleSet",
    "overrideRuleSet", "validateFields", "validateRules",
)  # fmt: skip
_SOFT_DELETE_FIRST: Final = "was not deleted first before being permanently deleted; soft delete it first"
_VERSION_PROPERTY: Final = "confluent:version"


class WriteDecision(NamedTuple):
    """`check_against`: the changes may be written only if the new schema is compatible with these versions."""

    changes: Sequence[TableChange]
    result: Any
    check_against: Sequence[Version] = ()


class Registration(NamedTuple):
    """`content` is parsed and valid. `equal`: the stored contents of the subject that are the same schema in another
    spelling. `id` and `version`: those that the request asks for."""

    subject: str
    content: Content
    equal: Collection[Content] = ()
    id: int | None = None
    version: int | None = None


def find(state: RegistryState, request: Registration, deleted: bool = False) -> Version | None:
    """The newest version that has this schema. Metadata and rules count only if the request has them."""
    wanted = request.content
    for version in reversed(state.versions(request.subject, deleted)):
        stored = version.content
        if (
            (stored[:3] == wanted[:3] or stored in request.equal)
            and wanted.metadata in (None, stored.metadata)
            and wanted.rule_set in (None, stored.rule_set)
            and request.id in (None, version.id)
            and request.version in (None, version.version)
        ):
            return version
    return None


def register(state: RegistryState, request: Registration) -> WriteDecision:
    """The result is the Version. A schema that the subject has already is found in every mode."""
    if (existing := find(state, request)) is not None:
        return WriteDecision((), existing)
    _require_writable(state, request.subject)
    is_import = state.mode(request.subject) == "IMPORT"
    version = _imported(state, request) if is_import else _next_version(state, request)
    if max(version.id, version.version) > MAX_NUMBER:
        raise RegistryError(Code.NOT_PERMITTED, f"A schema id or version cannot exceed {MAX_NUMBER}")
    if (size_bytes := len(encode_value(version) or b"")) > MAX_RECORD_BYTES:
        message = f"The schema takes {size_bytes:,} bytes when stored; the limit is {MAX_RECORD_BYTES:,}"
        raise RegistryError(Code.SCHEMA_TOO_LARGE, message)
    return WriteDecision([_put(version)], version, () if is_import else versions_to_check(state, request.subject))


def versions_to_check(state: RegistryState, subject: str) -> list[Version]:
    level, versions = level_of(state, subject), state.versions(subject)
    return [] if level == "NONE" else versions if level.endswith("_TRANSITIVE") else versions[-1:]


def level_of(state: RegistryState, subject: str) -> str:
    """Refuses a config from another registry that asks for more than this registry does."""
    config = state.config(subject)
    if unsupported := [name for name in UNSUPPORTED_CONFIG if config.get(name)]:
        raise RegistryError(
            Code.NOT_PERMITTED,
            f"The config in force for subject '{subject}' sets {', '.join(unsupported)}, which this registry does not "
            "support; delete that config and set the compatibility level again",
        )
    return str(config["compatibilityLevel"])


def _next_version(state: RegistryState, request: Registration) -> Version:
    subject = request.subject
    if request.id is not None:
        raise RegistryError(Code.NOT_PERMITTED, f"Subject {subject} is not in import mode, so no schema id may be set")
    number = _next_number(state, subject)
    if request.version not in (None, number):
        message = f"The requested version {request.version} is not the subject's next version, {number}"
        raise RegistryError(Code.INVALID_SCHEMA, message)
    content = _with_inherited(request.content, state.versions(subject), number)
    same = [*state.by_content.get(content, ())]
    same += [v for v in state.versions(subject, True) if v.content in request.equal and v.content[3:] == content[3:]]
    if not same:
        return Version(subject, number, state.highest_id + 1, content, content.guid)
    oldest: Version = min(same, key=lambda version: version.id)
    return oldest._replace(subject=subject, version=number, deleted=False)


def _next_number(state: RegistryState, subject: str) -> int:
    return max(state.subjects.get(subject, ()), default=0) + 1


def _with_inherited(content: Content, earlier: Sequence[Version], number: int) -> Content:
    """A version without metadata or rules takes those of the version before."""
    metadata, rule_set = content.metadata, content.rule_set
    if earlier:
        metadata, rule_set = metadata or earlier[-1].content.metadata, rule_set or earlier[-1].content.rule_set
    fields = json.loads(metadata or "{}")
    properties = fields.get("properties") if isinstance(fields, dict) else None
    if isinstance(properties, dict) and _VERSION_PROPERTY in properties:
        if content.metadata is not None and str(properties[_VERSION_PROPERTY]) not in ("0", str(number)):
            message = f"The metadata property {_VERSION_PROPERTY} is not the subject's next version, {number}"
            raise RegistryError(Code.INVALID_SCHEMA, message)
        properties[_VERSION_PROPERTY] = str(number)
        metadata = sorted_json(fields)
    return content._replace(metadata=metadata, rule_set=rule_set)


def _imported(state: RegistryState, request: Registration) -> Version:
    subject, content = request.subject, request.content
    if request.id is None:
        raise RegistryError(Code.NOT_PERMITTED, f"Subject {subject} is in import mode, so the schema needs an id")
    number = request.version or _next_number(state, subject)
    taken = state.subjects.get(subject, {}).get(number)
    if taken is not None and taken.id != request.id:
        message = f"Version {number} of subject {subject} already exists with schema id {taken.id}"
        raise RegistryError(Code.NOT_PERMITTED, message)
    if request.id not in state.by_id:
        return Version(subject, number, request.id, content, content.guid)
    holder = state.by_id[request.id][-1]
    if holder.content != content and not (holder.content in request.equal and holder.content[3:] == content[3:]):
        message = f"Overwrite new schema with id {request.id} is not permitted. A different schema already has this id."
        raise RegistryError(Code.NOT_PERMITTED, message)
    return holder._replace(subject=subject, version=number, deleted=False)


# -- deletion --------------------------------------------------------------------------------------------------------


def delete_version(state: RegistryState, subject: str, number: int, permanent: bool) -> WriteDecision:
    version = state.version(subject, number, deleted=permanent or number != LATEST)
    _require_writable(state, subject)
    named = f"Subject '{subject}' Version {version.version}"
    if version.deleted and not permanent:
        message = f"{named} was soft deleted. Set permanent=true to delete permanently"
        raise RegistryError(Code.VERSION_SOFT_DELETED, message)
    if permanent and not version.deleted:
        message = f"{named} {_SOFT_DELETE_FIRST}"
        raise RegistryError(Code.VERSION_NOT_SOFT_DELETED, message)
    return WriteDecision(_deletion(state, [version], permanent), version.version)


def delete_subject(state: RegistryState, subject: str, permanent: bool) -> WriteDecision:
    versions, live = state.existing_versions(subject, deleted=True), state.versions(subject)
    _require_writable(state, subject)
    if not live and not permanent:
        message = f"Subject '{subject}' was soft deleted. Set permanent=true to delete permanently"
        raise RegistryError(Code.SUBJECT_SOFT_DELETED, message)
    if live and permanent:
        message = f"Subject '{subject}' {_SOFT_DELETE_FIRST}"
        raise RegistryError(Code.SUBJECT_NOT_SOFT_DELETED, message)
    return WriteDecision(
        _deletion(state, live or versions, permanent), [version.version for version in live or versions]
    )


def _deletion(state: RegistryState, versions: Sequence[Version], permanent: bool) -> list[TableChange]:
    """The subject's config and mode go with its last live version."""
    subject, numbers = versions[0].subject, {version.version for version in versions}
    for version in versions:
        others = {v.id for v in state.referrers(version) if v.subject != subject or v.version not in numbers}
        if others:
            raise RegistryError(
                Code.REFERENCE_EXISTS,
                f"One or more references exist to version {version.version} of subject '{subject}': "
                f"the referring schemas have the ids {sorted(others)[:20]}",
            )
    if permanent:
        return [_highest_id(state), *(TableChange(Key("SCHEMA", subject, number), None) for number in sorted(numbers))]
    changes = [_put(version._replace(deleted=True)) for version in versions]
    if len(versions) == len(state.versions(subject)):
        changes += [TableChange(Key("CONFIG", subject), None)] if subject in state.configs else []
        changes += [TableChange(Key("MODE", subject), None)] if subject in state.modes else []
    return changes


def take_over(state: RegistryState, default_level: str) -> list[TableChange]:
    """The first changes of a new writer. Another registry may have deleted the schema with the highest id."""
    changes = [] if state.has_origin else [TableChange(ORIGIN, {})]
    if default_level != state.stored_default_level:
        changes.append(TableChange(WRITERS_LEVEL, {"compatibilityLevel": default_level}))
    is_kept = state.highest_id in state.by_id or state.highest_id == state.stored_highest_id
    return ending_with_highest_id(state, changes) if changes or not is_kept else []


def ending_with_highest_id(state: RegistryState, changes: Sequence[TableChange]) -> list[TableChange]:
    """The records that a trim leaves then have the highest id, or no id at all."""
    last = changes[-1].value if changes else None
    has_it = not state.highest_id or (isinstance(last, Version) and last.id >= state.highest_id)
    return [*changes] if has_it else [*changes, _highest_id(state)]


def _highest_id(state: RegistryState) -> TableChange:
    return TableChange(HIGHEST_ID, {"id": state.highest_id})


def _put(version: Version) -> TableChange:
    return TableChange(Key("SCHEMA", version.subject, version.version), version)


# -- config and mode -------------------------------------------------------------------------------------------------


def set_config(state: RegistryState, subject: str | None, fields: dict[str, Any]) -> WriteDecision:
    """Fields that are not named keep their values."""
    _require_writable(state, subject)
    config = {**state.configs.get(subject, {}), **fields}
    result = {"compatibility" if name == "compatibilityLevel" else name: value for name, value in fields.items()}
    return WriteDecision([TableChange(Key("CONFIG", subject), config)], result)


def delete_config(state: RegistryState, subject: str | None) -> WriteDecision:
    """The result is the config that was in force."""
    if subject is not None and subject not in state.configs:
        raise RegistryError(Code.SUBJECT_NOT_FOUND, f"Subject '{subject}' not found.")
    _require_writable(state, subject)
    return WriteDecision([TableChange(Key("CONFIG", subject), None)], state.config(subject))


def set_mode(state: RegistryState, subject: str | None, mode: str, force: bool) -> WriteDecision:
    if mode == "READONLY_OVERRIDE" and subject is not None:
        raise RegistryError(Code.INVALID_MODE, "READONLY_OVERRIDE is a global mode; use READONLY for a subject")
    is_new_import = mode == "IMPORT" and state.mode(subject) != "IMPORT" and not force
    if is_new_import and any(state.versions(name) for name in (state.subjects if subject is None else [subject])):
        message = "Cannot import since found existing subjects; set force=true to switch to IMPORT mode anyway"
        raise RegistryError(Code.NOT_PERMITTED, message)
    return WriteDecision([TableChange(Key("MODE", subject), {"mode": mode})], {"mode": mode})


def delete_mode(state: RegistryState, subject: str | None) -> WriteDecision:
    """The result is the mode that was set."""
    if subject is not None and subject not in state.modes:
        raise RegistryError(Code.SUBJECT_NOT_FOUND, f"Subject '{subject}' not found.")
    return WriteDecision(
        [TableChange(Key("MODE", subject), None)], {"mode": state.modes.get(subject, state.mode(None))}
    )


def _require_writable(state: RegistryState, subject: str | None) -> None:
    if state.mode(subject) not in ("READWRITE", "IMPORT"):
        owner = "The registry" if subject is None else f"Subject {subject}"
        raise RegistryError(Code.NOT_PERMITTED, f"{owner} is in read-only mode")
