"""Carrying out an import, and undoing it. Both can be repeated from any point.

Only the subject that is being written is in mode IMPORT, so other producers go on. A referenced version stays live
until its referrers are registered. Levels and modes come last, because registries drop them with a subject's last live
version and because the mode may be READONLY.
"""

from __future__ import annotations

from collections.abc import Generator, Iterator, Mapping, Sequence
from contextlib import closing, suppress
from pathlib import Path
from typing import Any, Final

from logctl.admin.changes.action import action
from logctl.admin.changes.events import Event, Outcomes, Progressed, RunningAction, explained
from logctl.admin.changes.resource_kinds import ResourceKind
from logctl.admin.changes.snapshot import IN_PROGRESS, ObservedStates, Resource
from logctl.admin.contexts.session import Session
from logctl.admin.listings.wording import counted
from logctl.common.errors import AccessDenied, DeadlineExceeded, LogctlError, PartialFailure, StalePlan
from logctl.schemas.registry_client import IMPORT, SchemaRegistryClient
from logctl.services.registry.admin.connection import registry_of
from logctl.services.registry.admin.delete import unchanged_versions
from logctl.services.registry.admin.export_folder import ExportedSubject, read_export
from logctl.services.registry.admin.highest_ids import (
    HIGHEST_ID_SUBJECT,
    REUSE_RISK,
    ids_text,
    raise_highest_id,
    remove_placeholder,
)
from logctl.services.registry.admin.import_plan import (
    IMPORT_KIND,
    ExportComparison,
    ImportArguments,
    RevertArguments,
    SubjectGap,
    continued_export,
    importable_subjects,
    refuse_conflicts,
)
from logctl.services.registry.admin.register import until_visible
from logctl.services.registry.admin.settings import COMPATIBILITY, MODE, own_settings
from logctl.services.registry.admin.subjects import DELETED, LIVE, SUBJECT, version_states
from logctl.services.registry.admin.version_writer import VersionWriter


def observe_imports(session: Session, names: tuple[str, ...]) -> ObservedStates:
    """Only the step can tell how far an import is, so a resume repeats the step and an undo reverts it."""
    return ObservedStates({name: {IN_PROGRESS: True} for name in names}, {})


class _Import:
    """The arguments of the step. `before`: the own settings of each subject to be changed."""

    def __init__(self, registry: SchemaRegistryClient, arguments: RevertArguments) -> None:
        self._registry = registry
        self._resource = Resource(IMPORT_KIND, str(arguments["directory"]))
        self._added = {(str(subject), int(version)): int(number) for subject, version, number in arguments["added"]}
        self._before = {str(subject): dict(settings) for subject, settings in arguments["before"].items()}
        self._highest_ids = dict(arguments.get("highest_ids", {}))
        self._is_reserving = False
        self._other_configs: dict[str, dict[str, Any]] = {}

    def run(self, digest: str) -> RunningAction:
        try:
            yield from self._leave_import_mode()
            subjects, gaps = yield from self._compare(digest)
            reservation = self._reserve_ids()
            yield from self._write_versions(gaps)
            for number, subject in enumerate(subjects.values(), 1):
                self._finish(subject)
                yield self._progress("verified subject", number, len(subjects))
        except DeadlineExceeded:
            raise
        except LogctlError as error:
            return self._failed(error)
        size = f"{counted(len(subjects), 'subject')} with {counted(len(self._added), 'new version')}"
        return self._verified(f"imported {size}{reservation}")

    def _reserve_ids(self) -> str:
        """Raise the registry's highest ids, and return the end of the sentence that reports the import."""
        if not self._highest_ids:
            return ""
        self._is_reserving = True
        try:
            for context, schema_id in self._highest_ids.items():
                raise_highest_id(self._registry, context, schema_id)
                self._registry.deadline.renew()
        except AccessDenied as error:
            return f"; ids up to {ids_text(self._highest_ids)} stay unreserved ({error.message}): {REUSE_RISK}"
        return f"; new schemas get ids above {ids_text(self._highest_ids)}"

    def revert(self) -> RunningAction:
        for context in self._highest_ids:
            with suppress(AccessDenied):  # then the import has stored no placeholder
                remove_placeholder(self._registry, context)
        for number, subject in enumerate(self._before, 1):
            self._set(subject, {MODE: self._before[subject].get(MODE)})
            yield self._progress("subject", number, len(self._before))
        for number, ((subject, version), schema_id) in enumerate(reversed(self._added.items()), 1):
            if unchanged_versions(self._registry, subject, {version: schema_id}):
                self._soft_delete(subject, version)
                self._registry.delete(subject, version, permanent=True)
                self._see_gone(subject, version)
            yield self._progress("version", number, len(self._added))
        for number, (subject, settings) in enumerate(self._before.items(), 1):
            self._set(subject, {COMPATIBILITY: settings.get(COMPATIBILITY), MODE: settings.get(MODE)})
            yield self._progress("verified subject", number, len(self._before))
        return self._verified(f"permanently deleted {counted(len(self._added), 'imported version')}")

    def _soft_delete(self, subject: str, version: int) -> None:
        """Some registries drop a subject's settings with its last live version; `_set` restores them."""
        if subject not in self._other_configs:
            self._other_configs[subject] = self._registry.other_config(subject)
        self._registry.delete(subject, version)

    def _see_gone(self, subject: str, version: int) -> None:
        registry = self._registry
        until_visible(
            registry.deadline, lambda: version not in registry.versions(subject, deleted=True), "the deletion"
        )

    def _leave_import_mode(self) -> Iterator[Event]:
        """After a kill; it comes first, so that no later refusal leaves a subject in that mode."""
        for number, (subject, settings) in enumerate(self._before.items(), 1):
            if settings.get(MODE) != IMPORT and self._registry.mode(subject) == IMPORT:
                self._registry.set_mode(subject, settings.get(MODE))
            yield self._progress("checked subject", number, len(self._before))

    def _compare(self, digest: str) -> Generator[Event, None, tuple[dict[str, ExportedSubject], list[SubjectGap]]]:
        export = read_export(Path(self._resource.name))
        if export.digest() != digest:
            message = f"the schema export in the folder {self._resource.name} has changed since the plan was made"
            raise StalePlan(message, "repeat the command")
        self._registry.deadline.renew()
        export, _ = continued_export(self._registry, export)
        importable = importable_subjects(self._registry, export)
        subjects = {subject.name: subject for subject in importable if subject.name in self._before}
        comparison, gaps = ExportComparison(self._registry, export), []
        for subject in subjects.values():
            gaps.append(comparison.gap(subject))
            yield self._progress("compared subject", len(gaps), len(subjects))
        refuse_conflicts(gaps, frozenset(self._added))
        for entry in (entry for gap in gaps for entry in gap.missing):
            if (entry.subject, entry.version) not in self._added:
                message = f"schema {entry.subject}:{entry.version} has been deleted since the plan was made"
                raise StalePlan(message, "repeat the command")
        return subjects, gaps

    def _write_versions(self, gaps: Sequence[SubjectGap]) -> Iterator[Event]:
        done = len(self._added) - sum(len(gap.missing) for gap in gaps)
        as_planned = [gap._replace(settings={MODE: self._before[gap.subject.name].get(MODE)}) for gap in gaps]
        for _, step in VersionWriter(self._registry, as_planned, self._soft_delete).steps():
            with closing(step):
                for _version in step:
                    done += 1
                    yield self._progress("version", done, len(self._added))

    def _finish(self, subject: ExportedSubject) -> None:
        registry, before = self._registry, self._before[subject.name]
        wanted = {entry.version: DELETED if entry.version in subject.deleted else LIVE for entry in subject.versions}
        until_visible(
            registry.deadline,
            lambda: wanted.items() <= version_states(registry, subject.name).items(),
            f"the versions of subject {subject.name}",
        )
        self._set(subject.name, {name: value or before.get(name) for name, value in subject.settings.items()})

    def _set(self, subject: str, wanted: Mapping[str, str | None]) -> None:
        registry = self._registry
        registry.restore_config(subject, self._other_configs.get(subject))
        found = own_settings(registry, subject)
        if wanted.items() <= found.items():
            return
        if wanted.get(COMPATIBILITY, found[COMPATIBILITY]) != found[COMPATIBILITY]:
            registry.set_level(subject, wanted[COMPATIBILITY])
        if wanted[MODE] != found[MODE]:
            registry.set_mode(subject, wanted[MODE], force=True)
        change = f"the settings of subject {subject}"
        until_visible(registry.deadline, lambda: wanted.items() <= own_settings(registry, subject).items(), change)

    def _progress(self, noun: str, done: int, total: int) -> Progressed:
        self._registry.deadline.renew()
        return Progressed(noun, done, total, is_local=True)

    def _verified(self, sentence: str) -> Outcomes:
        return explained(self._resource, sentence, {"versions": len(self._added), "subjects": len(self._before)})

    def _failed(self, error: LogctlError) -> Outcomes:
        """With a subject that was written, the journal has the step as partly done, and an undo includes it."""
        subject, version = next(iter(self._added), (next(iter(self._before), HIGHEST_ID_SUBJECT), -1))
        if self._is_reserving:
            subject, version = HIGHEST_ID_SUBJECT, -1
        try:
            if version > 0 and self._registry.version(subject, version, deleted=True) is None:
                return {self._resource: error}
        except LogctlError:
            pass
        partial = PartialFailure(f"the schema import stopped: {error.message}", [], error.hint)
        return {Resource(SUBJECT, subject): None, self._resource: partial}


@action("schema-import.run")
def _run(session: Session, arguments: ImportArguments, dry: bool) -> Outcomes | RunningAction:
    work, digest = _Import(registry_of(session), arguments), str(arguments["digest"])
    return {} if dry else work.run(digest)


@action("schema-import.revert")
def _revert(session: Session, arguments: RevertArguments, dry: bool) -> Outcomes | RunningAction:
    work = _Import(registry_of(session), arguments)
    return {} if dry else work.revert()


SCHEMA_IMPORT_KIND: Final = ResourceKind(
    "schema-import", actions=(_run, _revert), observe=observe_imports, service="registry"
)
