"""The reads of `logctl schema`, each as the view of its listing."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from contextlib import suppress
from functools import partial

from logctl.admin.contexts.session import Session
from logctl.admin.listings.listing import View
from logctl.admin.listings.wording import counted
from logctl.common.errors import OperationFailed, UsageError
from logctl.common.files.text import source_name
from logctl.common.patterns import EVERYTHING, matches, report_listed
from logctl.schemas.formats import InvalidSchema, MissingLibrary
from logctl.schemas.hazards import failing_hazards
from logctl.schemas.registry_client import RegisteredVersion, SchemaSource
from logctl.schemas.registry_loader import SchemaLoader
from logctl.services.registry.admin import listing
from logctl.services.registry.admin.connection import registry_of
from logctl.services.registry.admin.schema_files import format_of, parse_references, parse_version, read_schema
from logctl.services.registry.admin.settings import COMPATIBILITY, MODE, effective_mode, own_settings
from logctl.services.registry.admin.subjects import (
    DELETED,
    existing_version,
    renewing_progress,
    unknown_subject,
    version_states,
    versions_by_subject,
)
from logctl.services.registry.admin.texts import diff_lines, schema_lines
from logctl.services.registry.admin.verdict import SchemaVerdict, judge, judge_files, with_numbered_references


def subjects_view(session: Session, patterns: Sequence[str], deleted: bool) -> View:
    registry = registry_of(session)
    if patterns:
        report_listed(patterns, registry.subjects(deleted=deleted), "subject", session.front_end.warn)
    wanted = partial(matches, patterns=patterns or [EVERYTHING])
    with renewing_progress(session) as report:
        live = versions_by_subject(registry, report, deleted=False, wanted=wanted)
        stored = versions_by_subject(registry, report, deleted=True, wanted=wanted) if deleted else live
    items = [_subject_item(live.get(name, ()), entries, deleted) for name, entries in stored.items()]
    view = listing.SUBJECTS.view(items)
    return view._replace(columns=[column._replace(wide=False) for column in view.columns]) if deleted else view


def _subject_item(
    live: Sequence[RegisteredVersion], stored: Sequence[RegisteredVersion], deleted: bool
) -> listing.ListedSubject:
    latest, versions = (live or stored)[-1], [entry.version for entry in live]
    return {
        "name": latest.subject,
        "format": latest.source.schema_type,
        "version": latest.version,
        "id": latest.id,
        "versions": versions,
        "deleted_versions": sorted({entry.version for entry in stored}.difference(versions)) if deleted else None,
    }


def versions_view(session: Session, subject: str) -> View:
    registry, items = registry_of(session), []
    states = version_states(registry, subject)
    if not states:
        raise unknown_subject(registry, subject)
    with renewing_progress(session) as report:
        for version, state in states.items():
            if (entry := registry.version(subject, version, deleted=True)) is not None:
                items.append(_version_item(entry, state == DELETED))
            report(f"{len(items):,} of {len(states):,} schema versions read")
    return listing.SCHEMAS.view(items)


def _version_item(entry: RegisteredVersion, deleted: bool) -> listing.ListedSchema:
    item = _schema_item(entry.id, entry.source)
    name = f"{entry.subject}:{entry.version}"
    return {**item, "name": name, "subject": entry.subject, "version": entry.version, "deleted": deleted}


def _schema_item(schema_id: int, source: SchemaSource) -> listing.ListedSchema:
    return {
        "name": str(schema_id),
        "subject": None,
        "version": None,
        "id": schema_id,
        "format": source.schema_type,
        "deleted": None,
        "references": source.body()["references"],
        "schema": source.text,
    }


def schema_view(session: Session, subject: str | None, version: str | None, schema_id: int | None) -> View:
    if (subject is None) == (schema_id is None):
        raise UsageError(
            "select the schema either by a subject name or with --id SCHEMA_ID",
            "`logctl schema show --help` lists the arguments",
        )
    number, registry = parse_version(version or "latest"), registry_of(session)
    if schema_id is not None:
        if (source := registry.schema(schema_id)) is None:
            raise OperationFailed(f"no schema has the id {schema_id}")
        return listing.SCHEMAS.view([_schema_item(schema_id, source)])._replace(lines=schema_lines(source))
    entry = existing_version(registry, subject or "", number)
    item = _version_item(entry, entry.version not in registry.versions(entry.subject))
    facts = [f"id {entry.id}", entry.source.schema_type, *["soft-deleted"] * bool(item["deleted"])]
    facts += [f"reference {reference}" for reference in entry.source.references]
    session.front_end.note(f"subject {entry.subject}, version {entry.version}: {', '.join(facts)}")
    return listing.SCHEMAS.view([item])._replace(lines=schema_lines(entry.source))


def versions_diff(session: Session, subject: str, old: str | None, new: str | None) -> list[str]:
    """By default the latest version, and the live version before it."""
    old_number, new_number = None if old is None else parse_version(old), parse_version(new or "latest")
    registry = registry_of(session)
    after = existing_version(registry, subject, new_number)
    if old_number is None:
        old_number = max((version for version in registry.versions(subject) if version < after.version), default=None)
        if old_number is None:
            raise OperationFailed(
                f"subject {subject} has only one version", "add --file FILE to compare the schema with a schema file"
            )
    before = existing_version(registry, subject, old_number)
    return diff_lines(before.source, after.source, f"{subject}:{before.version}", f"{subject}:{after.version}")


def file_diff(
    session: Session, subject: str, old: str | None, file: str, format_name: str | None, references: Mapping[str, str]
) -> list[str]:
    """Without flags, the file has the references of the version, and its format unless the extension names another."""
    number, given, registry = parse_version(old or "latest"), parse_references(references), registry_of(session)
    before = existing_version(registry, subject, number)
    source = read_schema(file, format_name or (None if format_of(file) else before.source.schema_type), given)
    source = with_numbered_references(registry, source) if given else source
    if not given and source.schema_type == before.source.schema_type:
        source = source._replace(references=before.source.references)
    stored, loader = before.source._replace(extras={}), SchemaLoader(registry)
    try:
        source = source._replace(text=loader.parse(source).text)
    except (InvalidSchema, MissingLibrary) as error:
        session.front_end.warn(f"{source_name(file)} is compared as plain text, without normalization: {error.message}")
    else:
        with suppress(InvalidSchema, MissingLibrary):  # another registry has another canonical spelling
            stored = stored._replace(text=loader.parse(stored).text)
    return diff_lines(stored, source, f"{subject}:{before.version}", source_name(file))


def diff_view(session: Session, lines: list[str], exit_code: bool) -> View:
    if not lines:
        session.front_end.note("the two compared schemas are the same")
    view = listing.DIFF.view([{"name": line} for line in lines])
    return view._replace(lines=lines, outcome="differs" if lines and exit_code else "ok")


def subject_check_view(
    session: Session,
    file: str,
    subject: str,
    level: str | None,
    format_name: str | None,
    references: Mapping[str, str],
    is_strict: bool | None,
) -> View:
    source, name = read_schema(file, format_name, parse_references(references)), source_name(file)
    verdict = judge(registry_of(session), subject, source, name, level=level)
    if verdict.latest is None:
        session.front_end.warn(f"subject {subject} has no versions, so {name} would be its first version")
    elif verdict.registered is not None:
        session.front_end.note(f"subject {subject} already has this schema as version {verdict.registered.version}")
        if verdict.ambiguity:
            session.front_end.warn(verdict.ambiguity)
    return _check_view(session, name, f"subject {subject}", verdict, is_strict)


def files_check_view(
    session: Session,
    file: str,
    earlier: Sequence[str],
    level: str,
    format_name: str | None,
    references: Mapping[str, str],
    is_strict: bool | None,
) -> View:
    verdict = judge_files(file, earlier, format_name, references, level)
    compared = list(enumerate(earlier, 1))[0 if level.endswith("_TRANSITIVE") else -1 :]
    if len(compared) < len(earlier):
        session.front_end.warn(f"compatibility level {level} checks the schema only against the last --against file")
    target = ", ".join(f"{source_name(path)} (version {number})" for number, path in compared)
    return _check_view(session, source_name(file), target, verdict, is_strict)


def _check_view(session: Session, name: str, target: str, verdict: SchemaVerdict, is_strict: bool | None) -> View:
    for warning in (*verdict.warnings, *(hazard.message for hazard in verdict.hazards)):
        session.front_end.warn(warning)
    items: list[listing.ListedIncompatibility] = [
        {
            "name": problem.path,
            "version": problem.version or None,
            "direction": problem.direction or None,
            "kind": problem.kind or None,
            "message": problem.message,
        }
        for problem in verdict.problems
    ]
    hazards: list[listing.ListedHazard] = [
        {"name": hazard.path, "version": hazard.version, "kind": hazard.kind, "message": hazard.message}
        for hazard in verdict.hazards
    ]
    level = verdict.level
    view = listing.CHECKED.view(items, level=level, compatible=not items, hazards=hazards)
    if items:
        session.front_end.note(f"{name} is not {level} compatible with {target}: {counted(len(items), 'problem')}")
        return view._replace(outcome="failed")
    result = f"{name} is compatible with {target} at the level {level}"
    if hazards:
        result += f", but {counted(len(hazards), 'change')} can corrupt values"
    return view._replace(plain=result, outcome="failed" if failing_hazards(verdict.hazards, is_strict) else "ok")


def settings_view(session: Session, subjects: Sequence[str]) -> View:
    """The registry's settings, then the named subjects, or else those that have settings of their own."""
    registry = registry_of(session)
    of_registry = own_settings(registry, None)
    items, names = [_settings_item(None, of_registry, of_registry)], subjects or registry.subjects()
    with renewing_progress(session) as report:
        for number, subject in enumerate(names, 1):
            item = _settings_item(subject, own_settings(registry, subject), of_registry)
            if subjects and not item["own"] and not registry.versions(subject, deleted=True):
                raise unknown_subject(registry, subject)
            items += [item] if subjects or item["own"] else []
            report(f"{number:,} of {len(names):,} subjects read")
    return listing.SETTINGS.view(items)


def _settings_item(
    subject: str | None, own: Mapping[str, str | None], of_registry: Mapping[str, str | None]
) -> listing.ListedRegistrySettings:
    return {
        "name": subject or "(global)",
        "subject": subject,
        "compatibility": own[COMPATIBILITY] or of_registry[COMPATIBILITY],
        "mode": effective_mode(own[MODE], of_registry[MODE]),
        "own": [name for name, value in own.items() if value],
    }


def export_view(session: Session, directory: str, patterns: Sequence[str]) -> View:
    from logctl.services.registry.admin.export_folder import earlier_files, export_path, write_export
    from logctl.services.registry.admin.exporting import read_registry

    folder = export_path(directory)
    earlier_files(folder)  # refuse a wrong folder before the long read
    with renewing_progress(session) as report:
        export = read_registry(registry_of(session), patterns, report, session.front_end.warn)
        for number, _ in enumerate(write_export(folder, export), 1):
            report(f"{number:,} of {len(export.subjects):,} subjects written")
    item: listing.ListedExport = {
        "name": str(folder),
        "subjects": len(export.subjects),
        "versions": sum(len(subject.versions) for subject in export.subjects),
        "deleted_versions": sum(len(subject.deleted) for subject in export.subjects),
    }
    return listing.EXPORTED.view([item])
