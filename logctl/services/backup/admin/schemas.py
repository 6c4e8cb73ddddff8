"""Saves a schema registry in a point, and plans the import of what a registry lacks."""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterator, Mapping, Sequence
from contextlib import suppress
from typing import Any, Final

from logctl.admin.changes.consequence import Consequence, warning
from logctl.admin.changes.operation import Plan
from logctl.admin.changes.snapshot import observe
from logctl.admin.contexts.services import find_service
from logctl.admin.contexts.session import Session
from logctl.admin.listings.wording import counted, join_names
from logctl.common.advice import Command
from logctl.common.errors import AccessDenied, OperationFailed, UsageError
from logctl.common.system.folders import state_home
from logctl.common.system.private_folders import make_private_folder
from logctl.schemas.registry_client import RegisteredVersion, SchemaSource
from logctl.services.backup.admin.gaps import has_used_registry
from logctl.services.backup.admin.needed_schemas import needed_subjects, schema_uses
from logctl.services.backup.admin.saved_records import saved_records
from logctl.services.backup.model.points import Point, extents_of, point_time_ms
from logctl.services.backup.model.selection import TopicSource, around
from logctl.services.backup.model.store import BackupStore
from logctl.services.registry.admin.connection import registry_of
from logctl.services.registry.admin.export_folder import ExportedSubject, RegistryExport, export_path, write_export
from logctl.services.registry.admin.exporting import read_registry
from logctl.services.registry.admin.import_plan import ImportSchemas
from logctl.services.registry.admin.settings import COMPATIBILITY, MODE
from logctl.services.registry.admin.subjects import DELETED, renewing_progress, version_states
from logctl.services.registry.model.records import UnusableRecord
from logctl.services.registry.model.state import RegistryState
from logctl.services.registry.plugin import REGISTRY

_NO_SCHEMAS: Final = Plan("no schemas")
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


def schema_plan(
    session: Session,
    store: BackupStore,
    points: Sequence[Point],
    last_used: str,
    sources: Sequence[TopicSource],
    *,
    is_whole: bool,
) -> Plan:
    """Plan the import of the first schemas that were saved with or after the records, or else of the last ones.
    `is_whole`: all schemas are imported, not only those that the sources' records need."""
    is_source = points[-1]["cluster_id"] == session.cluster.cluster_id
    point = _chosen([point for point in points if "schemas" in point["parts"]], last_used)
    saved = None if point is None else _export_of(store.index(point["id"])["schemas"])
    if is_source or (point is not None and point["id"] >= last_used):
        return _plan(session, store, saved, None if is_whole else sources, is_source=is_source)
    with_topic = _chosen([one for one in points if _registry_topic(one)], last_used)
    if with_topic and _registry_topic(with_topic) in [source["topic"] for source in sources]:
        return _NO_SCHEMAS  # the registry's own topic is restored
    if with_topic and (point is None or with_topic["id"] > point["id"]):
        point, saved = with_topic, _from_topic(store, with_topic)
    plan = _plan(session, store, saved, None if is_whole else sources, is_source=False)
    if point is not None and point["id"] >= last_used:
        return plan
    known = {entry.id for subject in (saved.subjects if saved else ()) for entry in subject.versions}
    return plan.with_consequences(_lost_ids(store, sources, known))


def _chosen(points: Sequence[Point], last_used: str) -> Point | None:
    before, after = around(points, point_time_ms(last_used) - 1)
    return after or before


def _registry_topic(point: Point) -> str | None:
    return next((name for name in point["topics"] if has_used_registry((), [name])), None)


def _from_topic(store: BackupStore, point: Point) -> RegistryExport:
    """Return the schemas in the saved topic of a registry."""
    state, topic = RegistryState(), store.index(point["id"])["topics"][_registry_topic(point) or ""]
    for record in saved_records(store, extents_of([topic])):
        with suppress(UnusableRecord):  # the registry skips such a record too
            state.apply(record.key, record.value)

    def settings(subject: str | None) -> dict[str, str | None]:
        return {COMPATIBILITY: state.configs.get(subject, {}).get("compatibilityLevel"), MODE: state.modes.get(subject)}

    subjects = {
        name: {
            "settings": settings(name),
            "deleted": [number for number, version in versions.items() if version.deleted],
            "versions": [
                {**one.content.as_json(), "version": number, "id": one.id} for number, one in sorted(versions.items())
            ],
        }
        for name, versions in sorted(state.subjects.items())
    }
    return _export_of(
        {"subjects": subjects, "settings": settings(None), "highest_ids": {"": state.highest_possible_id}}
    )


def _lost_ids(store: BackupStore, sources: Sequence[TopicSource], known: Collection[int]) -> Iterator[Consequence]:
    for source in sources:
        if ids := sorted({one for _, one in schema_uses(store, source) if one} - set(known)):
            message = (
                f"records of topic {source['topic']} have the schema id {join_names(ids, 5)}, which no backup holds; "
                "a registry can give that id to another schema, and the records then decode wrongly"
            )
            advice = f"import the original's schemas with {Command('schema import DIR')}, and then add --no-schemas"
            yield warning("schema-ids-lost", message, advice, topic=source["topic"], ids=ids[:100])


def _plan(
    session: Session,
    store: BackupStore,
    export: RegistryExport | None,
    only_for: Sequence[TopicSource] | None,
    *,
    is_source: bool,
) -> Plan:
    """Plan the import of all schemas, or only of those that the records of some sources need."""
    if export is None or not export.subjects:
        return _NO_SCHEMAS
    if only_for is None:
        return _import_plan(session, export, is_source=is_source)
    with suppress(UsageError, OperationFailed, AccessDenied):  # these matter only for the needed versions
        if not (whole := _import_plan(session, export, is_source=is_source)).steps:
            return whole  # without decoding any record
    needed = needed_subjects(store, only_for, export.subjects)
    plan = _import_plan(session, export._replace(subjects=needed), is_source=is_source) if needed else _NO_SCHEMAS
    if others := sum(len(entry.versions) for entry in export.subjects) - sum(len(entry.versions) for entry in needed):
        session.front_end.note(f"left out: {counted(others, 'saved schema version')} that no restored record needs")
    return plan


def _export_of(saved: Mapping[str, Any]) -> RegistryExport:
    subjects = []
    for name, subject in saved["subjects"].items():
        versions = [
            RegisteredVersion(name, entry["version"], entry["id"], SchemaSource.from_body(entry))
            for entry in subject["versions"]
        ]
        subjects.append(ExportedSubject(name, subject["settings"], versions, frozenset(subject["deleted"])))
    return RegistryExport(subjects, saved["settings"], highest_ids=saved["highest_ids"])


def _import_plan(session: Session, export: RegistryExport, *, is_source: bool) -> Plan:
    """Plan the import of the versions with their ids. `is_source`: they were saved from this cluster. Raises
    OperationFailed for conflicts."""
    session.deadline.renew()
    if find_service(session, REGISTRY) is None:
        message = "the backup has schemas, and no schema registry is known for this cluster"
        raise UsageError(message, f"add --registry URL, or {_WITHOUT}")
    existing = set(registry_of(session).subjects(deleted=True))
    warnings: list[Consequence] = []
    export = export._replace(subjects=_fitted(session, export.subjects, existing, warnings, is_source=is_source))
    folder = export_path(str(state_home() / "restores" / f"schemas-{export.digest()}"))
    make_private_folder(folder)
    list(write_export(folder, export))
    try:
        operation = ImportSchemas(str(folder), keep_global=bool(existing)).resolve(session)
    except OperationFailed as error:
        hint = (
            "name an empty registry with --registry; if no record uses the registry's subjects yet, as after a first "
            f"`state apply`, remove each with {Command('schema delete SUBJECT')} and again with --permanent; or "
        )
        raise OperationFailed(error.message, hint + _WITHOUT) from None
    plan = operation.plan(observe(session, operation.wants()))
    return plan._replace(consequences=(*warnings, *plan.consequences), notes=plan.notes if plan.steps else ())


def _fitted(
    session: Session,
    subjects: Sequence[ExportedSubject],
    existing: set[str],
    warnings: list[Consequence],
    *,
    is_source: bool,
) -> list[ExportedSubject]:
    """Return the subjects such that a registry in use keeps their settings and soft deletions. A version that the
    source's subject has lost since is soft-deleted, unless a schema refers to it: its id then decodes records, but no
    producer gets it as the latest."""
    registry, fitted = registry_of(session), []
    versions = (entry for subject in subjects for entry in subject.versions)
    referenced = {(name, number) for entry in versions for _, name, number in entry.source.references}
    for subject in subjects:
        name, numbers = subject.name, {entry.version for entry in subject.versions}
        states = version_states(registry, name) if name in existing else {}
        merged = dict.fromkeys(subject.deleted, DELETED) | dict(states)
        deleted = {number for number in numbers if merged.get(number) == DELETED}
        latest = max((number for number, state in states.items() if state != DELETED), default=0)
        newer = {number for number in numbers - merged.keys() if number > latest}
        if is_source and states and (hidden := {number for number in newer if (name, number) not in referenced}):
            deleted |= hidden
            warnings.append(
                warning(
                    "schema-restored-deleted",
                    f"subject {name} no longer has version {join_names(sorted(hidden))}, which is imported as "
                    f"soft-deleted: records can be decoded, and the subject's latest version stays",
                    subject=name,
                    versions=sorted(hidden),
                )
            )
        if newer - deleted and (states or (is_source and existing)):
            warnings.append(
                warning(
                    "schema-becomes-latest",
                    f"version {max(newer - deleted)}, which the registry lacks or has deleted, becomes the latest "
                    f"version of subject {name}",
                    "--no-schemas leaves the registry as it is",
                    subject=name,
                    version=max(newer - deleted),
                )
            )
        is_in_use = name in existing or (existing and not numbers)
        settings = dict.fromkeys(subject.settings) if is_in_use else subject.settings
        fitted.append(subject._replace(settings=settings, deleted=frozenset(deleted)))
        session.deadline.renew()
    return fitted
