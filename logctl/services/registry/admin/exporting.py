"""Reading a registry for an export."""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from contextlib import suppress

from logctl.admin.listings.wording import join_names
from logctl.common.advice import Command
from logctl.common.errors import AccessDenied, OperationFailed
from logctl.common.patterns import matching, report_listed
from logctl.schemas.registry_client import RegisteredVersion, RegistryRefusal, SchemaRegistryClient, context_of
from logctl.services.registry.admin.export_folder import ExportedSubject, RegistryExport
from logctl.services.registry.admin.highest_ids import HIGHEST_ID_SUBJECT, REUSE_RISK, highest_ids
from logctl.services.registry.admin.settings import COMPATIBILITY, MODE
from logctl.services.registry.admin.subjects import (
    DELETED,
    ReportProgress,
    VersionKey,
    prefetched,
    version_states,
)


def read_registry(
    registry: SchemaRegistryClient, patterns: Sequence[str], report: ReportProgress, warn: Callable[[str], None]
) -> RegistryExport:
    """All subjects, or those that match together with the subjects that they refer to."""
    existing = [name for name in registry.subjects(deleted=True) if name != context_of(name) + HIGHEST_ID_SUBJECT]
    names = matching(existing, patterns) if patterns else list(existing)
    report_listed(patterns, existing, "subject", warn if names else lambda sentence: None)
    if patterns and not names:
        raise OperationFailed(
            f"no subject matches {join_names(patterns)}", f"{Command('schema list')} shows the subjects"
        )
    known, queued = prefetched(registry, report, deleted=True), set(names)
    subjects, unexported = [], dict[str, list[str]]()
    for name in names:  # grows by referenced subjects
        subject = _subject(registry, name, known, _settings(registry, name, unexported))
        referenced = {reference.subject for entry in subject.versions for reference in entry.source.references}
        names += sorted(referenced - queued)
        queued |= referenced
        subjects += [subject] if subject.versions or any(subject.settings.values()) else []
        report(f"{len(subjects):,} of {len(names):,} subjects read")
    settings = dict.fromkeys((COMPATIBILITY, MODE)) if patterns else _settings(registry, None, unexported)
    with suppress(AccessDenied, RegistryRefusal):
        for alias, name in registry.aliases():
            if name in queued and alias not in queued:
                unexported.setdefault("alias", []).append(f"subject {alias}")
    for setting, owners in unexported.items():
        warn(f"the export leaves out the schema registry setting {setting}, which is set for {join_names(owners)}")
    contexts = {context_of(subject.name) for subject in subjects if subject.versions} or {""}
    ids = highest_ids(registry, contexts if patterns else {"", *contexts})
    if contexts - ids.keys():
        warn(f"the registry does not tell its highest schema id; after an import, {REUSE_RISK}")
    return RegistryExport(sorted(subjects, key=lambda subject: subject.name), settings, unexported, ids)


def _settings(
    registry: SchemaRegistryClient, subject: str | None, unexported: dict[str, list[str]]
) -> dict[str, str | None]:
    config = registry.config(subject)
    level = config.pop("compatibilityLevel", None)
    for setting in filter(config.get, config):
        unexported.setdefault(setting, []).append("the registry" if subject is None else f"subject {subject}")
    return {COMPATIBILITY: level, MODE: registry.mode(subject)}


def _subject(
    registry: SchemaRegistryClient,
    name: str,
    known: Mapping[VersionKey, RegisteredVersion],
    settings: Mapping[str, str | None],
) -> ExportedSubject:
    states, versions = version_states(registry, name), []
    for version in states:
        versions.append(known.get((name, version)) or registry.version(name, version, deleted=True))
        registry.deadline.renew()
    deleted = frozenset(version for version, state in states.items() if state == DELETED)
    return ExportedSubject(name, settings, list(filter(None, versions)), deleted)
