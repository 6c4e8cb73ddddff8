"""Decides each write: from the state and a request to the records to append and the response. Pure functions.

Deleting a subject rewrites each of its versions instead of adding a DELETE_SUBJECT record. The state then depends only
on the last record of each key, so compaction cannot change it.
"""

from __future__ import annotations

from collections.abc import Collection, Sequence
from typing import Any, Final, NamedTuple

from logctl.services.registry.model.data_contracts import (
    VERSION_PROPERTY,
    is_same_metadata,
    normal_metadata,
    normal_rule_set,
    properties_of,
    with_version_property,
)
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


class WriteDecision(NamedTuple):
    """`check_against`: the changes may be written only if the new schema is compatible with these versions."""

    changes: Sequence[TableChange]
    result: Any
    check_against: Sequence[Version] = ()


class Registration(NamedTuple):
    """`content` is parsed and valid. `equal`: the stored contents of the subject that are the same schema in another
    spelling. `id` and `version`: those that the request asks for; with the version LATEST, only the latest version
    counts as registered already."""

    subject: str
    content: Content
    equal: Collection[Content] = ()
    id: int | None = None
    version: int | None = None


def with_schema(state: RegistryState, request: Registration) -> Registration:
    """Returns the request, with the schema of the latest version if the request has no text."""
    if request.content.text:
        return request
    versions = state.versions(request.subject)
    if not versions or state.mode(request.subject) == "IMPORT":
        raise RegistryError(Code.INVALID_SCHEMA, "Invalid schema: the field 'schema' is missing or empty")
    return request._replace(content=Content(*versions[-1].content[:3], *request.content[3:]))


def find(state: RegistryState, request: Registration, deleted: bool = False) -> Version | None:
    """The newest version that has this schema. Metadata and rules count only if the request has them. Earlier releases
    made a version for each spelling of these, so the request's own spelling is preferred."""
    wanted, versions = request.content, state.versions(request.subject, deleted)
    other_spelling = None
    for version in reversed(versions[-1:] if request.version == LATEST else versions):
        stored = version.content
        if (
            (stored[:3] == wanted[:3] or stored in request.equal)
            and request.id in (None, version.id)
            and request.version in (None, LATEST, version.version)
        ):
            if wanted.metadata in (None, stored.metadata) and wanted.rule_set in (None, stored.rule_set):
                return version
            if (wanted.metadata is None or is_same_metadata(wanted.metadata, stored.metadata, version.version)) and (
                normal_rule_set(wanted.rule_set) in (None, normal_rule_set(stored.rule_set))
            ):
                other_spelling = other_spelling or version
    return other_spelling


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
    return str(state.config(subject)["compatibilityLevel"])


def _next_version(state: RegistryState, request: Registration) -> Version:
    subject = request.subject
    if request.id is not None:
        raise RegistryError(Code.NOT_PERMITTED, f"Subject {subject} is not in import mode, so no schema id may be set")
    number = _next_number(state, subject)
    if request.version not in (None, LATEST, number):
        message = f"The requested version {request.version} is not the subject's next version, {number}"
        raise RegistryError(Code.INVALID_SCHEMA, message)
    content = _with_inherited(request, state.versions(subject), number)
    respelled = [version for version in state.versions(subject, deleted=True) if version.content in request.equal]
    same = [
        version
        for version in (*state.by_content.get(content, ()), *respelled)
        if _contract(version.content) == _contract(content) and version.content == state.by_id[version.id][-1].content
    ]
    if not same:
        return Version(subject, number, state.highest_id + 1, content, _new_guid(state, content))
    oldest: Version = min(same, key=lambda version: version.id)
    return oldest._replace(subject=subject, version=number, deleted=False)


def _next_number(state: RegistryState, subject: str) -> int:
    """Skips a number that is still referred to: earlier releases and other registries could delete its version."""
    number = max(state.subjects.get(subject, ()), default=0) + 1
    while state.referrers(subject, number, deleted=True):
        number += 1
    return number


def _new_guid(state: RegistryState, content: Content) -> str:
    guid = content.guid
    return content.fallback_guid if any(other.content != content for other in state.by_guid.get(guid, ())) else guid


def _contract(content: Content) -> tuple[str | None, str | None]:
    return normal_metadata(content.metadata), normal_rule_set(content.rule_set)


def _with_inherited(request: Registration, earlier: Sequence[Version], number: int) -> Content:
    """A version without metadata or rules takes those of the version before. A requested version is noted in the
    metadata, which gives the schema an id of its own."""
    metadata, rule_set = normal_metadata(request.content.metadata), request.content.rule_set
    if earlier:
        metadata, rule_set = metadata or earlier[-1].content.metadata, rule_set or earlier[-1].content.rule_set
    if request.version is not None or VERSION_PROPERTY in properties_of(metadata):
        metadata = with_version_property(metadata, number)
    return request.content._replace(metadata=metadata, rule_set=rule_set)


def _imported(state: RegistryState, request: Registration) -> Version:
    subject, content = request.subject, request.content
    if request.id is None:
        raise RegistryError(Code.NOT_PERMITTED, f"Subject {subject} is in import mode, so the schema needs an id")
    number = _next_number(state, subject) if request.version is None or request.version == LATEST else request.version
    taken = state.subjects.get(subject, {}).get(number)
    if taken is not None and taken.id != request.id:
        message = f"Version {number} of subject {subject} already exists with schema id {taken.id}"
        raise RegistryError(Code.NOT_PERMITTED, message)
    if request.id not in state.by_id:
        return Version(subject, number, request.id, content, _new_guid(state, content))
    holder = state.by_id[request.id][-1]
    is_same_schema = holder.content[:3] == content[:3] or holder.content in request.equal
    if not is_same_schema or _contract(holder.content) != _contract(content):
        message = f"Overwrite new schema with id {request.id} is not permitted. A different schema already has this id."
        raise RegistryError(Code.NOT_PERMITTED, message)
    return holder._replace(subject=subject, version=number, deleted=False)


# -- deletion --------------------------------------------------------------------------------------------------------


def delete_version(state: RegistryState, subject: str, number: int, permanent: bool) -> WriteDecision:
    """To delete LATEST permanently means the highest version, which the soft deletion of LATEST has just deleted."""
    if permanent and number == LATEST:
        number = state.existing_versions(subject, deleted=True)[-1].version
    version = state.version(subject, number, deleted=True)
    named = f"Subject '{subject}' Version {version.version}"
    if version.deleted and not permanent:
        message = f"{named} was soft deleted. Set permanent=true to delete permanently"
        raise RegistryError(Code.VERSION_SOFT_DELETED, message)
    _require_writable(state, subject)
    _require_unreferenced(state, [version], permanent)
    if permanent and not version.deleted:
        raise RegistryError(Code.VERSION_NOT_SOFT_DELETED, f"{named} {_SOFT_DELETE_FIRST}")
    return WriteDecision((_removal if permanent else _soft_deletion)(state, [version]), version.version)


def delete_subject(state: RegistryState, subject: str, permanent: bool) -> WriteDecision:
    stored, live = state.existing_versions(subject, deleted=True), state.versions(subject)
    if not live and not permanent:
        message = f"Subject '{subject}' was soft deleted. Set permanent=true to delete permanently"
        raise RegistryError(Code.SUBJECT_SOFT_DELETED, message)
    _require_writable(state, subject)
    versions = stored if permanent else live
    if live and permanent:
        _require_unreferenced(state, stored[: stored.index(live[0]) + 1], permanent, stored)
        raise RegistryError(Code.SUBJECT_NOT_SOFT_DELETED, f"Subject '{subject}' {_SOFT_DELETE_FIRST}")
    _require_unreferenced(state, versions, permanent, versions)
    changes = (_removal if permanent else _soft_deletion)(state, versions)
    return WriteDecision(changes, [version.version for version in versions])


def _require_unreferenced(
    state: RegistryState, versions: Sequence[Version], permanent: bool, exempt: Sequence[Version] = ()
) -> None:
    """A soft-deleted referrer prevents a permanent deletion, because its id still decodes records. `exempt`: referrers
    that are deleted too. Other registries have stored references to LATEST."""
    subject, exempt_keys = versions[0].subject, {version[:2] for version in exempt}
    latest = (state.versions(subject) or state.versions(subject, deleted=True))[-1]
    for version in versions:
        referrers = state.referrers(subject, version.version, permanent)
        referrers += state.referrers(subject, LATEST, permanent) if version is latest else []
        if ids := {referrer.id for referrer in referrers if referrer[:2] not in exempt_keys}:
            raise RegistryError(
                Code.REFERENCE_EXISTS,
                f"One or more references exist to version {version.version} of subject '{subject}': the referring "
                f"schemas{', which may be soft-deleted,' * permanent} have the ids {sorted(ids)[:20]}",
            )


def _soft_deletion(state: RegistryState, versions: Sequence[Version]) -> list[TableChange]:
    """In another registry's topic an id can have two contents. The last record counts, so that content stays last."""
    deleted = {version[:2]: version._replace(deleted=True) for version in versions}
    holders = [state.by_id[version.id][-1] for version in versions]
    kept_last = [holder for holder, version in zip(holders, versions, strict=True) if holder.content != version.content]
    return [*map(_put, deleted.values()), *(_put(deleted.get(holder[:2], holder)) for holder in kept_last)]


def _removal(state: RegistryState, versions: Sequence[Version]) -> list[TableChange]:
    """The subject's config and mode go with its last stored version."""
    subject, keys = versions[0].subject, {version[:2] for version in versions}
    for version in versions:
        holders = state.by_id[version.id]
        remaining = [holder for holder in holders if holder[:2] not in keys]
        if remaining and remaining[-1].content != holders[-1].content:
            raise RegistryError(
                Code.NOT_PERMITTED,
                f"The id {version.id} would then mean the different schema of version {remaining[-1].version} of "
                f"subject '{remaining[-1].subject}'; delete that version permanently first",
            )
    changes = [_highest_id(state), *(TableChange(Key("SCHEMA", *key), None) for key in sorted(keys))]
    if len(versions) == len(state.subjects[subject]):
        changes += [TableChange(Key("CONFIG", subject), None)] if subject in state.configs else []
        changes += [TableChange(Key("MODE", subject), None)] if subject in state.modes else []
    return changes


def take_over(state: RegistryState, default_level: str) -> list[TableChange]:
    """The first changes of a new writer. Another registry may have deleted the schema with the highest id."""
    changes = [] if state.has_origin else [TableChange(ORIGIN, {})]
    if default_level != state.stored_default_level:
        changes.append(TableChange(WRITERS_LEVEL, {"compatibilityLevel": default_level}))
    if state.unknown_removals:
        return [*changes, TableChange(HIGHEST_ID, {"id": state.highest_possible_id})]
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
    """Fields that are not named keep their values, and None removes a field. The result has all fields."""
    _require_writable(state, subject)
    config = {name: value for name, value in {**state.configs.get(subject, {}), **fields}.items() if value is not None}
    result = {"compatibility" if name == "compatibilityLevel" else name: value for name, value in config.items()}
    return WriteDecision([TableChange(Key("CONFIG", subject), config)], result)


def delete_config(state: RegistryState, subject: str | None) -> WriteDecision:
    """The result is the config that was in force."""
    if subject is not None and subject not in state.configs:
        raise RegistryError(Code.SUBJECT_NOT_FOUND, f"Subject '{subject}' not found.")
    _require_writable(state, subject)
    return WriteDecision([TableChange(Key("CONFIG", subject), None)], state.config(subject))


def set_mode(state: RegistryState, subject: str | None, mode: str | None, force: bool) -> WriteDecision:
    """None removes the mode."""
    if mode is None:
        return WriteDecision([TableChange(Key("MODE", subject), None)], {"mode": None})
    if mode == "READONLY_OVERRIDE" and subject is not None:
        raise RegistryError(Code.INVALID_MODE, "READONLY_OVERRIDE is a global mode; use READONLY for a subject")
    is_new_import = mode == "IMPORT" and state.mode(subject) != "IMPORT" and not force
    if is_new_import and any(state.versions(name) for name in (state.subjects if subject is None else [subject])):
        message = "Cannot import since found existing subjects; set force=true to switch to IMPORT mode anyway"
        raise RegistryError(Code.NOT_PERMITTED, message)
    return WriteDecision([TableChange(Key("MODE", subject), {"mode": mode})], {"mode": mode})


def delete_mode(state: RegistryState, subject: str | None, recursive: bool = False) -> WriteDecision:
    """The result is the mode that was set. `recursive`: with the global mode, the modes of all subjects are deleted."""
    if subject is not None and subject not in state.modes and not recursive:
        raise RegistryError(Code.SUBJECT_NOT_FOUND, f"Subject '{subject}' not found.")
    owners = dict.fromkeys([subject, *state.modes] if recursive and subject is None else [subject])
    mode = state.mode(None) if subject is None else state.modes.get(subject)
    return WriteDecision([TableChange(Key("MODE", owner), None) for owner in owners], {"mode": mode})


def _require_writable(state: RegistryState, subject: str | None) -> None:
    if state.mode(subject) not in ("READWRITE", "IMPORT"):
        owner = "The registry" if subject is None else f"Subject {subject}"
        raise RegistryError(Code.NOT_PERMITTED, f"{owner} is in read-only mode")
