"""Keeps the ids that the target's registry assigns apart from the ids of the source's registry.

A registry gives a new schema the id after its highest, in each context. After a copy, both registries would therefore
give the same id to different schemas, and neither a later mirror nor the failback could copy those schemas. The mirror
raises the target's highest id by importing a placeholder schema, which it then soft-deletes. A permanent deletion would
not last: Confluent's registry finds its highest id among the schemas that compaction has left.

The placeholder's id depends on the target's cluster id, so that two targets of one source assign different ids too.
"""

from __future__ import annotations

from collections.abc import Collection, Iterable, Mapping
from hashlib import sha256
from typing import Final

from logctl.common.errors import AccessDenied, Cancelled, LogctlError, OperationFailed
from logctl.schemas.registry_client import (
    RegisteredVersion,
    SchemaRegistryClient,
    context_of,
)
from logctl.services.registry.admin.highest_ids import ids_text, import_soft_deleted
from logctl.services.registry.admin.schema_versions import PLACEHOLDER_SUBJECT, is_placeholder
from logctl.services.registry.admin.subjects import versions_by_subject

_DISTANCE: Final = 50_000
"""So many schemas can be registered on one side before the other side's ids are reached."""
_ROUNDING: Final = 1_000
_SPREAD_PARTS: Final = 100
"""Targets are spread over one of so many parts of the remaining ids: over 21 million ids at first, which leaves room
for about 900 moves."""
_MAX_ID: Final = 2**31 - 1

NO_IMPORT: Final = "the target's schema registry cannot import schemas with their ids, because it has no mode IMPORT"
NO_IMPORT_ADVICE: Final = (
    "run the mirror without --schemas, and let the clients keep the source's registry; or, only for a target cluster "
    "on which no registry has run yet, also copy the topic of the "
    "source's registry by its exact name (--topic _schemas), and start the target's registry on that copy after the "
    "failover; Karapace takes new schemas only if the copy ends with a record, so first run "
    """`record produce _schemas --key '{"keytype":"NOOP","magic":0}'` on the target, with the input {}"""
)

IdsByContext = Mapping[str, Collection[int]]


def ids_by_context(versions: Iterable[RegisteredVersion]) -> dict[str, set[int]]:
    """The default context is always present."""
    ids: dict[str, set[int]] = {"": set()}
    for entry in versions:
        ids.setdefault(context_of(entry.subject), set()).add(entry.id)
    return ids


def placeholder_id(source_ids: Collection[int], target_highest: int, cluster_id: str) -> int | None:
    """The id that the target's highest id must be raised to; None if the next ids of both sides are far apart.
    `cluster_id`: the target's."""
    source_highest = max(source_ids, default=0)
    is_close = abs(source_highest - target_highest) < _DISTANCE
    if not is_close and not any(0 < schema_id - target_highest < _DISTANCE for schema_id in source_ids):
        return None
    lowest = max(source_highest, target_highest) + _DISTANCE
    spread = max(0, _MAX_ID - lowest) // _SPREAD_PARTS
    shift = (int.from_bytes(sha256(cluster_id.encode()).digest()[:4]) * spread) >> 32
    return ((lowest + shift) // _ROUNDING + 1) * _ROUNDING


def needed_placeholders(
    target: SchemaRegistryClient, source_ids: IdsByContext, missing: Iterable[RegisteredVersion], cluster_id: str
) -> dict[str, int]:
    """By context, the `placeholder_id` once the target has the `missing` versions."""
    target_ids = ids_by_context([*missing, *all_versions(target)])
    needed = {
        context: placeholder_id(ids, max(target_ids.get(context, ()), default=0), cluster_id)
        for context, ids in source_ids.items()
    }
    return {context: schema_id for context, schema_id in needed.items() if schema_id is not None}


def all_versions(registry: SchemaRegistryClient) -> list[RegisteredVersion]:
    """Return the versions of all subjects, including the soft-deleted versions."""
    stored = versions_by_subject(registry, lambda line: registry.deadline.renew(), deleted=True)
    return [entry for versions in stored.values() for entry in versions]


def shared_ids_warnings(source: SchemaRegistryClient, target: SchemaRegistryClient, cluster_id: str) -> list[str]:
    """A warning if both registries would soon assign the same ids."""
    try:
        needed = needed_placeholders(target, ids_by_context(all_versions(source)), (), cluster_id)
    except AccessDenied as error:
        return [f"it is unknown whether both schema registries will assign the same ids: {error.message}"]
    if not needed:
        return []
    return [
        "a schema that is registered on the target cluster may get an id that the source's registry also assigns, and "
        "later mirrors and the failback could then not copy both schemas; `logctl mirror run` moves the target's next "
        f"id to {next_ids_text(needed)} if the mirror may import and delete subject {PLACEHOLDER_SUBJECT} there"
    ]


def reservation_warnings(target_versions: Collection[RegisteredVersion]) -> list[str]:
    """As `shared_ids_warnings`, from the target's registry alone: its highest id must follow a placeholder."""
    versions = [entry for entry in target_versions if not context_of(entry.subject)]
    highest = max((entry.id for entry in versions), default=0)
    if any(is_placeholder(entry.subject) and highest - entry.id < _DISTANCE for entry in versions):
        return []
    return [
        f"the target's registry has no reserved ids (subject {PLACEHOLDER_SUBJECT}), so its next id, {highest + 1:,}, "
        "may belong to another schema on the source; records with that id would then be decoded wrongly, and the "
        "failback could not copy both schemas"
    ]


def lacks_import_mode(registry: SchemaRegistryClient) -> bool:
    """Whether the registry is seen to serve no change of a mode, like Karapace. Writes nothing."""
    try:
        if not registry.serves_mode_change(PLACEHOLDER_SUBJECT):
            registry.versions(PLACEHOLDER_SUBJECT)  # raises for a URL that is no registry's
            return True
    except Cancelled:
        raise
    except LogctlError:
        pass  # an error that the copy reports
    return False


def import_placeholder(target: SchemaRegistryClient, context: str, schema_id: int) -> None:
    """Raises the registry's refusal."""
    if schema_id + _DISTANCE > _MAX_ID:
        raise OperationFailed(f"too few schema ids are left above {schema_id:,}")
    schema = f'{{"type":"record","name":"ReservedId{schema_id}","fields":[]}}'
    import_soft_deleted(target, context + PLACEHOLDER_SUBJECT, schema_id, schema)


def next_ids_text(placeholders: Mapping[str, int]) -> str:
    return ids_text({context: schema_id + 1 for context, schema_id in placeholders.items()})
