"""Saves a schema registry in a point, and plans the import of what a registry lacks."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from typing import Any, Final

from logctl.admin.changes.operation import Operation
from logctl.admin.contexts.services import find_service
from logctl.admin.contexts.session import Session
from logctl.common.errors import OperationFailed, UsageError
from logctl.common.folders import state_home
from logctl.common.private_folders import make_private_folder
from logctl.schemas.registry_client import RegisteredVersion, SchemaSource
from logctl.services.registry.admin.connection import registry_of
from logctl.services.registry.admin.export_folder import ExportedSubject, RegistryExport, export_path, write_export
from logctl.services.registry.admin.exporting import read_registry
from logctl.services.registry.admin.import_plan import ImportSchemas
from logctl.services.registry.admin.subjects import DELETED, renewing_progress, version_states
from logctl.services.registry.plugin import REGISTRY

_WITHOUT: Final = "add --no-schemas to restore records whose schema ids may be unknown, or mean other schemas"


def saved_schemas(session: Session, warn: Callable[[str], None]) -> dict[str, Any]:
    """Return the whole registry as an index holds it."""
    with renewing_progress(session) as report:
        export = read_registry(registry_of(session), (), report, warn)
    subjects = {
        name: {
            "settings": dict(settings),
            "deleted": sorted(deleted),
            "versions": [{**entry.source.body(), "version": entry.version, "id": entry.id} for entry in versions],
        }
        for name, settings, versions, deleted in export.subjects
    }
    return {"subjects": subjects, "settings": dict(export.settings), "highest_ids": dict(export.highest_ids)}


def schema_import(session: Session, saved: Mapping[str, Any]) -> Operation:
    """Return the import of the saved versions with their ids. A registry that is in use keeps its settings, those of
    its subjects, and its soft deletions. Raises OperationFailed for conflicts."""
    if find_service(session, REGISTRY) is None:
        message = "the backup has schemas, and no schema registry is known for this cluster"
        raise UsageError(message, f"add --registry URL, or {_WITHOUT}")
    registry, subjects = registry_of(session), []
    existing = set(registry.subjects(deleted=True))
    for name, subject in saved["subjects"].items():
        states = version_states(registry, name) if name in existing else {}
        versions = [
            RegisteredVersion(name, entry["version"], entry["id"], SchemaSource.from_body(entry))
            for entry in subject["versions"]
        ]
        merged = dict.fromkeys(subject["deleted"], DELETED) | dict(states)
        deleted = frozenset(entry.version for entry in versions if merged.get(entry.version) == DELETED)
        is_in_use = name in existing or (existing and not versions)
        settings = dict.fromkeys(subject["settings"]) if is_in_use else subject["settings"]
        subjects.append(ExportedSubject(name, settings, versions, deleted))
        session.deadline.renew()
    export = RegistryExport(subjects, saved["settings"], highest_ids=saved["highest_ids"])
    folder = export_path(str(state_home() / "restores" / f"schemas-{export.digest()}"))
    make_private_folder(folder)
    list(write_export(folder, export))
    try:
        return ImportSchemas(str(folder), keep_global=bool(existing)).resolve(session)
    except OperationFailed as error:
        raise OperationFailed(error.message, f"name an empty registry with --registry, or {_WITHOUT}") from None
