"""Finds the highest schema id that a registry has given, and raises that id in another registry.

A registry gives a new schema the id after its highest, in each context. An export lacks permanently deleted schemas,
whose ids may still be in records. So an import stores a placeholder schema with the source's highest id, and deletes
the placeholder permanently: the id then has no schema, as in the source. A logctl registry remembers that id for good,
Confluent's registry until it restarts on a compacted topic.
"""

from __future__ import annotations

from collections.abc import Collection, Iterable, Mapping, Sequence
from contextlib import suppress
from typing import Final, NamedTuple

from logctl.admin.changes.consequence import Consequence, warning
from logctl.admin.listings.wording import join_names
from logctl.common.errors import AccessDenied, OperationFailed
from logctl.schemas.registry_client import (
    RegisteredVersion,
    RegistryRefusal,
    SchemaRegistryClient,
    SchemaSource,
    context_of,
)
from logctl.services.registry.admin.export_folder import RegistryExport
from logctl.services.registry.admin.register import until_visible
from logctl.services.registry.admin.settings import import_mode

HIGHEST_ID_SUBJECT: Final = "_logctl_highest_id"
REUSE_RISK: Final = "new schemas may get the ids of schemas that were permanently deleted in the source"
_UNDECODABLE: Final = '{"type":"enum","name":"ReservedId","symbols":[]}'
"""No record fits this schema, so a consumer that fetches the placeholder decodes nothing wrongly."""


class IdReservation(NamedTuple):
    """`ids`: by context, the id that the registry's highest id must be raised to."""

    ids: Mapping[str, int]
    consequences: Sequence[Consequence]


def highest_ids(registry: SchemaRegistryClient, contexts: Collection[str]) -> dict[str, int]:
    """Return the highest id that the registry has given in each context; a context is absent if that id is unknown."""
    ids: dict[str, int | None] = {}
    with suppress(AccessDenied, RegistryRefusal):
        for subject in registry.subjects(deleted=True):
            context = context_of(subject)
            if context in contexts and context not in ids:
                versions = registry.versions(subject, deleted=True)
                if versions and (entry := registry.version(subject, versions[-1], deleted=True)):
                    ids[context] = registry.highest_id(entry)
                registry.deadline.renew()
    if "" in contexts and ids.get("") is None:
        ids[""] = registry.highest_id(None)
    return {context: schema_id for context, schema_id in ids.items() if schema_id is not None}


def plan_reservation(
    registry: SchemaRegistryClient, export: RegistryExport, unassigned: Collection[RegisteredVersion]
) -> IdReservation:
    """Compare the highest ids of export and registry. `unassigned`: the versions whose ids the registry lacks."""
    exported: dict[str, int] = {}
    for entry in (entry for subject in export.subjects for entry in subject.versions):
        exported[context_of(entry.subject)] = max(entry.id, exported.get(context_of(entry.subject), 0))
    present, warnings = highest_ids(registry, {*exported, *export.highest_ids}), []
    if reused := [entry for entry in unassigned if entry.id <= present.get(context_of(entry.subject), -1)]:
        named = join_names(f"{entry.id} ({entry.subject}:{entry.version})" for entry in reused)
        message = (
            f"the import uses schema id {named}, which the registry has passed already; if a permanently deleted "
            "schema had such an id there, its records will be decoded with the imported schema"
        )
        warnings.append(warning("import-reuses-ids", message))
    if any(context_of(entry.subject) not in export.highest_ids for entry in unassigned):
        warnings.append(
            warning("import-ids-unreserved", f"the export lacks the source's highest schema id, so {REUSE_RISK}")
        )
    ids = {
        context: schema_id
        for context, schema_id in export.highest_ids.items()
        if schema_id > exported.get(context, 0)
        and (schema_id > present.get(context, 0) or _has_placeholder(registry, context))
    }
    if ids and (obstacle := _obstacle(registry, ids)):
        message = f"ids up to {ids_text(ids)} stay unreserved ({obstacle}): {REUSE_RISK}"
        return IdReservation({}, [*warnings, warning("import-ids-unreserved", message)])
    if ids and not registry.is_logctl():
        message = (
            f"this registry may forget the reserved ids up to {ids_text(ids)} if it restarts before a new schema is "
            f"registered; repeat the import after such a restart, or {REUSE_RISK}"
        )
        warnings.append(warning("import-ids-unreserved", message))
    return IdReservation(ids, warnings)


def _has_placeholder(registry: SchemaRegistryClient, context: str) -> bool:
    with suppress(AccessDenied):
        return bool(registry.versions(context + HIGHEST_ID_SUBJECT, deleted=True))
    return False


def _obstacle(registry: SchemaRegistryClient, contexts: Iterable[str]) -> str | None:
    """Return why the registry would refuse a placeholder."""
    mode = registry.mode(None)
    if mode in (None, "READONLY_OVERRIDE"):
        return f"the registry is in mode {mode}" if mode else "the registry has no modes"
    try:
        for context in contexts:
            registry.mode(context + HIGHEST_ID_SUBJECT)
    except (AccessDenied, RegistryRefusal) as error:
        return f"subject {HIGHEST_ID_SUBJECT}: {error.message}"
    return None


def ids_text(ids: Mapping[str, int]) -> str:
    """'100,001', or '100,001, 200,001 in context :.team:'."""
    return join_names(f"{ids[context]:,}" + (context and f" in context {context}") for context in sorted(ids))


def raise_highest_id(registry: SchemaRegistryClient, context: str, schema_id: int) -> None:
    """Make the registry give only higher ids than `schema_id`. Can be repeated from any point."""
    remove_placeholder(registry, context)
    if registry.schema(schema_id, subject=context) is None:
        import_soft_deleted(registry, context + HIGHEST_ID_SUBJECT, schema_id, _UNDECODABLE)
        remove_placeholder(registry, context)


def remove_placeholder(registry: SchemaRegistryClient, context: str) -> None:
    """Delete the placeholder permanently, and the mode that a killed import has left."""
    subject = context + HIGHEST_ID_SUBJECT
    if registry.mode(subject) is not None:
        registry.set_mode(subject, None)
    if registry.versions(subject, deleted=True):
        with import_mode(registry, subject, None):  # the registry's own mode may be READONLY
            registry.delete(subject)
        with import_mode(registry, subject, None):  # some registries drop the mode with the last live version
            registry.delete(subject, permanent=True)
        until_visible(registry.deadline, lambda: not registry.versions(subject, deleted=True), "the deletion")


def import_soft_deleted(registry: SchemaRegistryClient, subject: str, schema_id: int, avro_text: str) -> None:
    """Import a placeholder schema as the subject's next version, and soft-delete the subject."""
    version = max(registry.versions(subject, deleted=True), default=0) + 1
    with import_mode(registry, subject, None):
        given = registry.import_version(RegisteredVersion(subject, version, schema_id, SchemaSource("AVRO", avro_text)))
        until_visible(
            registry.deadline, lambda: version in registry.versions(subject, deleted=True), f"subject {subject}"
        )
        registry.delete(subject)
    if given != schema_id:
        raise OperationFailed(f"the target registry assigned schema id {given} instead of {schema_id}")
