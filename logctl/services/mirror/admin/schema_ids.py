"""Keeps the ids that the target's registry assigns apart from the ids of the source's registry.

A registry gives a new schema the id after its highest, in each context. After a copy, both registries would therefore
give the same id to different schemas, and neither a later mirror nor the failback could copy those schemas. The mirror
raises the target's highest id by importing a placeholder schema, which it then soft-deletes. A permanent deletion would
not last: Confluent's registry finds its highest id among the schemas that compaction has left.
"""

from __future__ import annotations

from collections.abc import Collection, Iterable, Mapping
from typing import Final

from logctl.admin.wording import listed
from logctl.common.errors import AccessDenied, OperationFailed
from logctl.schemas.registry_client import RegisteredVersion, SchemaRegistryClient, SchemaSource, context_of
from logctl.services.registry.admin.register import until_visible
from logctl.services.registry.admin.settings import import_mode
from logctl.services.registry.admin.subjects import versions_by_subject

PLACEHOLDER_SUBJECT: Final = "_logctl_reserved_ids"
_DISTANCE: Final = 50_000
"""So many schemas can be registered on one side before the other side's ids are reached."""
_ROUNDING: Final = 100_000
_MAX_ID: Final = 2**31 - 1

IdsByContext = Mapping[str, Collection[int]]


def is_placeholder(subject: str) -> bool:
    return subject == context_of(subject) + PLACEHOLDER_SUBJECT


def ids_by_context(versions: Iterable[RegisteredVersion]) -> dict[str, set[int]]:
    """The default context is always present."""
    ids: dict[str, set[int]] = {"": set()}
    for entry in versions:
        ids.setdefault(context_of(entry.subject), set()).add(entry.id)
    return ids


def placeholder_id(source_ids: Collection[int], target_highest: int) -> int | None:
    """The id that the target's highest id must be raised to; None if the next ids of both sides are far apart."""
    source_highest = max(source_ids, default=0)
    is_close = abs(source_highest - target_highest) < _DISTANCE
    if not is_close and not any(0 < schema_id - target_highest < _DISTANCE for schema_id in source_ids):
        return None
    return ((max(source_highest, target_highest) + _DISTANCE) // _ROUNDING + 1) * _ROUNDING


def needed_placeholders(
    target: SchemaRegistryClient, source_ids: IdsByContext, missing: Iterable[RegisteredVersion]
) -> dict[str, int]:
    """By context, the `placeholder_id` once the target has the `missing` versions."""
    target_ids = ids_by_context([*missing, *_all_versions(target)])
    needed = {
        context: placeholder_id(ids, max(target_ids.get(context, ()), default=0)) for context, ids in source_ids.items()
    }
    return {context: schema_id for context, schema_id in needed.items() if schema_id is not None}


def _all_versions(registry: SchemaRegistryClient) -> list[RegisteredVersion]:
    stored = versions_by_subject(registry, lambda line: registry.deadline.renew(), deleted=True)
    return [entry for versions in stored.values() for entry in versions]


def shared_ids_warnings(source: SchemaRegistryClient, target: SchemaRegistryClient) -> list[str]:
    """A warning if both registries would soon assign the same ids."""
    try:
        needed = needed_placeholders(target, ids_by_context(_all_versions(source)), ())
    except AccessDenied as error:
        return [f"it is unknown whether both schema registries will assign the same ids: {error.message}"]
    if not needed:
        return []
    return [
        "a schema that is registered on the target cluster may get an id that the source's registry also assigns, and "
        "later mirrors and the failback could then not copy both schemas; `logctl mirror run` moves the target's next "
        f"id to {next_ids_text(needed)} if the mirror may import and delete subject {PLACEHOLDER_SUBJECT} there"
    ]


def import_placeholder(target: SchemaRegistryClient, context: str, schema_id: int) -> None:
    """Raises the registry's refusal."""
    subject = context + PLACEHOLDER_SUBJECT
    if schema_id + _DISTANCE > _MAX_ID:
        raise OperationFailed(f"too few schema ids are left above {schema_id:,}")
    version = max(target.versions(subject, deleted=True), default=0) + 1
    schema = SchemaSource("AVRO", f'{{"type":"record","name":"ReservedId{schema_id}","fields":[]}}')
    with import_mode(target, subject, None):
        given = target.import_version(RegisteredVersion(subject, version, schema_id, schema))
    until_visible(target.deadline, lambda: version in target.versions(subject, deleted=True), f"subject {subject}")
    target.delete(subject)
    if given != schema_id:
        raise OperationFailed(f"the target registry assigned schema id {given} instead of {schema_id}")


def next_ids_text(placeholders: Mapping[str, int]) -> str:
    """'100,001', or '100,001, 200,001 in context :.team:'."""
    return listed(
        f"{schema_id + 1:,}" + (context and f" in context {context}")
        for context, schema_id in sorted(placeholders.items())
    )
