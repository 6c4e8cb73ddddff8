"""Planning an import: what the registry lacks of an export, and what in the registry contradicts the export.

An import is one step, whatever its size, so that the journal grows by a line and not by two for each version. The step
names the folder and its digest, and keeps what an undo needs: the added versions, and the settings that it found.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping, Sequence
from typing import Any, Final, NamedTuple, NotRequired, TypedDict

from logctl.admin.changes.consequence import Consequence, warning
from logctl.admin.changes.operation import Change, Operation, Plan, Risk, Step, Undo
from logctl.admin.changes.snapshot import BY_STEP, Resource, Snapshot, SnapshotRequest
from logctl.admin.contexts.session import Session
from logctl.admin.journal.history import INTERRUPTED, PARTLY, UNKNOWN, JournalledPlan, read_history
from logctl.admin.journal.journal import Journal
from logctl.admin.listings.wording import counted, join_names
from logctl.common.advice import Command
from logctl.common.errors import AccessDenied, OperationFailed
from logctl.schemas.formats import InvalidSchema, MissingLibrary
from logctl.schemas.registry_client import (
    READ_ONLY_MODES,
    RegisteredVersion,
    RegistryRefusal,
    SchemaRegistryClient,
    SchemaSource,
    context_of,
)
from logctl.schemas.registry_loader import MissingReference, SchemaLoader
from logctl.services.registry.admin.connection import registry_of
from logctl.services.registry.admin.export_folder import (
    ExportedSubject,
    OwnSettings,
    RegistryExport,
    export_path,
    read_export,
)
from logctl.services.registry.admin.highest_ids import ids_text, plan_reservation
from logctl.services.registry.admin.schema_versions import (
    PLACEHOLDER_SUBJECT,
    is_placeholder,
    new_numbers,
    renumbered,
    renumbering_warnings,
)
from logctl.services.registry.admin.settings import (
    COMPATIBILITY,
    GLOBAL,
    MODE,
    effective_mode,
    no_modes_refusal,
    own_settings,
    refuse_mode,
    setting_step,
)
from logctl.services.registry.admin.subjects import (
    DELETED,
    VersionKey,
    observed,
    renewing_progress,
    version_states,
    versions_by_subject,
)
from logctl.services.registry.model.decisions import MAX_RECORD_BYTES
from logctl.services.registry.model.errors import Code
from logctl.services.registry.model.records import encode_json
from logctl.services.registry.model.state import LATEST

IMPORT_KIND: Final = "schema-import"
_RUN: Final = f"{IMPORT_KIND}.run"
_SHOWN: Final = 100
_RECORD_FIELDS_BYTES: Final = 120
"""Version, id, guid and the other small fields of a stored schema."""


class RevertArguments(TypedDict):
    directory: str
    added: list[list[Any]]  # [subject, version, id]
    before: dict[str, Mapping[str, str]]  # the own settings of each subject to be changed
    highest_ids: NotRequired[dict[str, int]]  # by context, the id that new ids must stay above


class ImportArguments(RevertArguments):
    digest: str
    keep_global: bool
    diff: list[str]


class SubjectGap(NamedTuple):
    """`undeleted`: versions that are live in the registry, but not in the export. `settings`: those in the registry."""

    subject: ExportedSubject
    missing: Sequence[RegisteredVersion]
    undeleted: Sequence[int]
    settings: OwnSettings
    conflicts: Sequence[str]

    @property
    def new_settings(self) -> dict[str, str]:
        """A setting that the export lacks is left as it is."""
        return {name: value for name, value in self.subject.settings.items() if value and value != self.settings[name]}


class ExportComparison:
    """Compares an export with a registry, in a constant number of requests for each subject and version."""

    def __init__(self, registry: SchemaRegistryClient, export: RegistryExport) -> None:
        self._registry = registry
        self._global_mode = registry.mode(None)
        entries = (entry for subject in export.subjects for entry in subject.versions)
        self._exported = {(entry.subject, entry.version): entry.source for entry in entries}
        self._loader = SchemaLoader(registry, self._exported)
        self._names = {subject.name for subject in export.subjects}
        self._by_id: dict[tuple[str, int], RegisteredVersion] = {}
        self.unassigned: list[RegisteredVersion] = []
        """A missing version for each id that no schema has in the registry."""

    def gap(self, subject: ExportedSubject, *, lifts_mode: bool = False) -> SubjectGap:
        """Compare a subject. `lifts_mode`: the caller lifts the subject's own read-only mode before it writes."""
        try:
            states, conflicts = version_states(self._registry, subject.name), []
        except RegistryRefusal as refusal:
            if refusal.code != Code.INVALID_SUBJECT:  # such as a subject in a context
                raise
            conflict = f"subject {subject.name} cannot be imported: {refusal.message}"
            return SubjectGap(subject, (), (), subject.settings, [conflict])
        for entry in subject.versions:
            is_deleted = entry.version in subject.deleted
            state = states.get(entry.version)
            problems = self._obstacles(entry) if state is None else self._differences(entry, state, is_deleted)
            conflicts += [f"{entry.subject}:{entry.version} {problem}" for problem in problems]
            self._registry.deadline.renew()
        missing = [entry for entry in subject.versions if entry.version not in states]
        undeleted = sorted(version for version in subject.deleted if states.get(version, DELETED) != DELETED)
        gap = SubjectGap(subject, missing, undeleted, own_settings(self._registry, subject.name), conflicts)
        is_lifted = lifts_mode and gap.settings[MODE] in READ_ONLY_MODES
        mode = effective_mode(None if is_lifted else gap.settings[MODE], self._global_mode)
        if mode in READ_ONLY_MODES and (missing or COMPATIBILITY in gap.new_settings):
            conflicts.append(f"subject {subject.name} is in the read-only mode {mode}")
        if self._global_mode is None and missing:
            hint = (
                f"register the exported schema files with {Command('schema register')}, which gives them new schema ids"
            )
            raise no_modes_refusal("it does not support the mode IMPORT, which keeps schema ids and versions", hint)
        return gap

    def parse_warning(self, entry: RegisteredVersion) -> str | None:
        """Returns the warning about a version that logctl cannot parse, or would refuse as a new schema."""
        named = f"{entry.subject}:{entry.version}"
        try:
            faults = self._loader.parse(entry.source).faults
        except MissingReference, RegistryRefusal:  # a conflict names the reference
            return None
        except MissingLibrary as error:
            return f"schemas of the type {entry.source.schema_type} were not checked: {error.message}"
        except InvalidSchema as error:
            return (
                f"{named} cannot be parsed ({error.message}); a logctl registry stores it and compares no new version "
                "with it, and other registries may refuse it"
            )
        fault = next(iter(faults.values()), None)
        return (
            fault and f"{named} is invalid as a new schema ({fault}); a logctl registry stores it, others may refuse it"
        )

    def _differences(self, entry: RegisteredVersion, state: str, is_deleted: bool) -> Iterator[str]:
        found = self._registry.version(entry.subject, entry.version, deleted=True)
        if found is not None and found.id != entry.id:
            yield f"has schema id {found.id} in the registry, but schema id {entry.id} in the export"
        elif found is not None and not self._is_same(found.source, entry.source):
            yield "has a different schema in the registry than in the export"
        elif state == DELETED and not is_deleted:
            yield "is soft-deleted in the registry, but not in the export"

    def _obstacles(self, entry: RegisteredVersion) -> Iterator[str]:
        first = self._by_id.setdefault((context_of(entry.subject), entry.id), entry)
        if first is entry:
            holder = self._registry.schema(entry.id, subject=entry.subject)
            if holder is None:
                self.unassigned.append(entry)
            elif not self._is_same(holder, entry.source):
                yield f"needs schema id {entry.id}, which another schema already has in the registry"
        elif not self._is_same(first.source, entry.source):
            yield f"and {first.subject}:{first.version} have different schemas with the same id {entry.id}"
        for reference in entry.source.references:
            key = reference.subject, reference.version
            is_exported = key in self._exported or (reference.version == LATEST and reference.subject in self._names)
            if not is_exported and not self._has_version(key):
                yield f"refers to {reference.subject}:{reference.version}, which is in neither export nor registry"
        size_bytes = len(encode_json(entry.source.body())) + len(entry.subject) + _RECORD_FIELDS_BYTES
        if size_bytes > MAX_RECORD_BYTES and self._registry.is_logctl():
            yield f"takes about {size_bytes:,} bytes, and the registry's limit is {MAX_RECORD_BYTES:,}"

    def _has_version(self, key: VersionKey) -> bool:
        try:
            return self._registry.version(*key) is not None
        except RegistryRefusal as refusal:
            if refusal.code != Code.INVALID_SUBJECT:
                raise
            return False

    def _is_same(self, first: SchemaSource, second: SchemaSource) -> bool:
        """Registries differ in how they spell a schema."""
        if (first.schema_type, sorted(first.references)) != (second.schema_type, sorted(second.references)):
            return False
        try:
            parse = self._loader.parse
            return first.text == second.text or parse(first).normalized_text == parse(second).normalized_text
        except InvalidSchema, MissingLibrary, MissingReference:
            return False


def continued_export(registry: SchemaRegistryClient, export: RegistryExport) -> tuple[RegistryExport, list[str]]:
    """Return the export with the version numbers that a mirror would give in this registry, and a warning for each
    renumbered subject. Only an export or a registry with a mirror's placeholder is renumbered. A registry keeps its
    own placeholder."""
    names = {subject.name for subject in export.subjects}
    if not any(map(is_placeholder, names)) and not _has_placeholder(registry):
        return export, []
    present = versions_by_subject(
        registry,
        lambda _: registry.deadline.renew(),
        deleted=True,
        wanted=lambda name: name in names or is_placeholder(name),
    )
    subjects = [
        subject for subject in export.subjects if not _is_other_placeholder(subject, present.get(subject.name, ()))
    ]
    numbers: dict[VersionKey, int] = {}
    for subject in subjects:
        placeholders = present.get(context_of(subject.name) + PLACEHOLDER_SUBJECT, ())
        reserved = min((entry.id for entry in placeholders), default=None)
        numbers.update(new_numbers(subject.versions, present.get(subject.name, ()), reserved))
    return export._replace(subjects=[renumbered(subject, numbers) for subject in subjects]), renumbering_warnings(
        numbers
    )


def _has_placeholder(registry: SchemaRegistryClient) -> bool:
    try:
        return bool(registry.versions(PLACEHOLDER_SUBJECT, deleted=True))
    except AccessDenied:
        return False


def _is_other_placeholder(subject: ExportedSubject, present: Sequence[RegisteredVersion]) -> bool:
    exported = {(entry.version, entry.id) for entry in subject.versions}
    return is_placeholder(subject.name) and any((entry.version, entry.id) not in exported for entry in present)


def importable_subjects(registry: SchemaRegistryClient, export: RegistryExport) -> Sequence[ExportedSubject]:
    """Return the subjects with modes that the registry accepts: logctl's has READONLY_OVERRIDE only as global mode."""
    if not any(map(_has_override, export.subjects)) or not registry.is_logctl():
        return export.subjects
    return [
        subject._replace(settings={**subject.settings, MODE: "READONLY"}) if _has_override(subject) else subject
        for subject in export.subjects
    ]


def _has_override(subject: ExportedSubject) -> bool:
    return subject.settings[MODE] == "READONLY_OVERRIDE"


def refuse_conflicts(gaps: Iterable[SubjectGap], own: frozenset[VersionKey] = frozenset()) -> None:
    """`own`: versions that this import adds, and may not have soft-deleted yet. Raises OperationFailed."""
    conflicts: list[str] = []
    for gap in gaps:
        live = [version for version in gap.undeleted if (gap.subject.name, version) not in own]
        conflicts += gap.conflicts
        conflicts += [f"{gap.subject.name}:{v} is soft-deleted in the export, but active in the registry" for v in live]
    if conflicts:
        hint = (
            "either import into an empty schema registry, or resolve the schema conflicts, "
            "or export only the subjects without conflicts"
        )
        shown = "; ".join(conflicts)
        raise OperationFailed(f"the schema import has {counted(len(conflicts), 'conflict')}: {shown}", hint)


def import_order(missing: Sequence[RegisteredVersion]) -> list[RegisteredVersion]:
    """Each version after its predecessor and after the versions that it refers to; otherwise in the given order."""
    waiting = {(entry.subject, entry.version): entry for entry in missing}
    pairs = zip(waiting, list(waiting)[1:], strict=False)
    predecessors = {key: earlier for earlier, key in pairs if earlier[0] == key[0]}
    latest, ordered = dict(waiting.keys()), []
    stack: list[VersionKey | RegisteredVersion] = list(reversed(waiting))
    while stack:
        top = stack.pop()
        if isinstance(top, RegisteredVersion):
            ordered.append(top)
        elif (entry := waiting.pop(top, None)) is not None:
            stack.append(entry)
            for _, name, number in entry.source.references:
                stack.append((name, latest.get(name, number) if number == LATEST else number))
            stack += [predecessors[top]] if top in predecessors else []
    return ordered


class ImportSchemas(NamedTuple):
    """`keep_global`: leave the level and the mode of the whole registry as they are."""

    directory: str
    keep_global: bool = False

    def check(self) -> None:
        """The folder is read when the operation is resolved."""

    def interrupted(self, session: Session) -> JournalledPlan | None:
        """The unfinished import of the same export into the same registry; it knows the modes to restore."""
        folder = export_path(self.directory)
        urls = set(registry_of(session).service.urls)
        for record in reversed(read_history(Journal()).records):
            first: Mapping[str, Any] = next(iter(record.document["steps"]), {})
            if first.get("action") != _RUN or urls.isdisjoint(record.plan().services.get("registry", "").split(",")):
                continue
            arguments = first["arguments"]
            is_open = record.state in (INTERRUPTED, UNKNOWN) or (record.state == PARTLY and not record.resumed_by)
            if (arguments["directory"], arguments["keep_global"]) == (str(folder), self.keep_global):
                return record if is_open and arguments["digest"] == read_export(folder).digest() else None
        return None

    def resolve(self, session: Session) -> Operation:
        """Raises OperationFailed for conflicts."""
        folder = export_path(self.directory)
        export, gaps = read_export(folder), []
        warnings: list[str | None] = [
            f"the source's setting {name} is not in the export, and is not imported; it was set for "
            f"{join_names(owners)}"
            for name, owners in export.left_out.items()
        ]
        session.deadline.renew()
        registry = registry_of(session)
        continued, renumberings = continued_export(registry, export)
        comparison = ExportComparison(registry, continued)
        with renewing_progress(session) as report:
            for subject in importable_subjects(registry, continued):
                gaps.append(comparison.gap(subject))
                for entry in gaps[-1].missing:
                    warnings.append(comparison.parse_warning(entry))
                    session.deadline.renew()
                report(f"{len(gaps):,} of {len(export.subjects):,} subjects compared")
        distinct = tuple(dict.fromkeys(filter(None, warnings)))
        try:
            refuse_conflicts(gaps)
        except OperationFailed:
            for sentence in distinct:
                session.front_end.warn(sentence)
            raise
        open_gaps = [gap for gap in gaps if gap.missing or gap.new_settings]
        ids, id_warnings = plan_reservation(registry, export, comparison.unassigned)
        consequences = (
            *(warning("import-doubtful", text) for text in distinct),
            *(warning("import-renumbers", text) for text in renumberings),
            *id_warnings,
        )
        request = self._replace(directory=str(folder))
        return _ComparedImport(request, export, open_gaps, consequences, ids, bool(renumberings))


class _ComparedImport(NamedTuple):
    request: ImportSchemas
    export: RegistryExport
    gaps: Sequence[SubjectGap]
    consequences: Sequence[Consequence]
    highest_ids: Mapping[str, int]
    is_renumbered: bool

    def check(self) -> None:
        """The comparison has checked everything."""

    def wants(self) -> SnapshotRequest:
        return SnapshotRequest(resources=(GLOBAL,))

    def plan(self, snapshot: Snapshot) -> Plan:
        directory, found = self.request.directory, observed(snapshot, GLOBAL)
        changes, steps, warnings = [], [], list(self.consequences)
        if self.gaps or self.highest_ids:
            changes.append(Change(Resource(IMPORT_KIND, directory), {}, {BY_STEP: True}))
            steps.append(self._step())
        wanted = {name: value for name, value in self.export.settings.items() if value and value != found[name]}
        if found[MODE] is None and (mode := wanted.pop(MODE, "READWRITE")) != "READWRITE":
            message = f"the export's global mode {mode} is not imported: the schema registry has no modes"
            warnings.append(warning("import-doubtful", message))
        if wanted and not self.request.keep_global:
            if COMPATIBILITY in wanted:
                refuse_mode(snapshot, None)
            changes.append(Change(GLOBAL, {name: found[name] for name in wanted}, wanted))
            steps += [setting_step(None, key, found[key], wanted[key], Risk.DISRUPTIVE, force=True) for key in wanted]
        notes = (
            self._mode_notes() if steps else (f"the registry already has everything in the export folder {directory}",)
        )
        wants = SnapshotRequest(resources=tuple(change.resource for change in changes))
        return Plan(
            f"import {directory}", tuple(changes), tuple(steps), notes, consequences=tuple(warnings), wants=wants
        )

    def _mode_notes(self) -> tuple[str, ...]:
        overriding = {subject.name for subject in self.export.subjects if _has_override(subject)}
        changed = {gap.subject.name for gap in self.gaps if gap.new_settings.get(MODE) == "READONLY"}
        names = sorted(overriding & changed)
        note = (
            f"the mode READONLY_OVERRIDE of subject {join_names(names)} is imported as READONLY, which protects it "
            f"alike"
        )
        return (note,) if names else ()

    def _step(self) -> Step:
        directory, added = self.request.directory, import_order([entry for gap in self.gaps for entry in gap.missing])
        undoing: RevertArguments = {
            "directory": directory,
            "added": [[entry.subject, entry.version, entry.id] for entry in added],
            "before": {gap.subject.name: _without_none(gap.settings) for gap in self.gaps},
        }
        lines = [_gap_line(gap) for gap in self.gaps[:_SHOWN]]
        lines += [f"... and {counted(len(self.gaps) - len(lines), 'more subject')}"] * (len(self.gaps) > len(lines))
        if self.highest_ids:
            undoing["highest_ids"] = dict(self.highest_ids)
            lines.append(f"~ new schemas get ids above {ids_text(self.highest_ids)}, the source's highest id")
        arguments: ImportArguments = {
            **undoing,
            "digest": self.export.digest(),
            "keep_global": self.request.keep_global,
            "diff": lines,
        }
        size = f"{counted(len(self.gaps), 'subject')} with {counted(len(added), 'new version')}"
        back = f"permanently delete the {counted(len(added), 'schema version')} imported from the folder {directory}"
        back += ", and restore the subjects' previous settings" + "; the reserved ids stay unused" * bool(
            self.highest_ids
        )
        undo = Undo(f"{IMPORT_KIND}.revert", back, undoing, Risk.DESTRUCTIVE)
        changes_existing = self.is_renumbered or any(
            gap.settings[name] for gap in self.gaps for name in gap.new_settings
        )
        risk = Risk.DISRUPTIVE if changes_existing or any(map(_changes_existing_subject, self.gaps)) else Risk.SAFE
        return Step(_RUN, f"import {size} from {directory}", arguments, risk, (Resource(IMPORT_KIND, directory),), undo)


def _changes_existing_subject(gap: SubjectGap) -> bool:
    return bool(gap.new_settings) and len(gap.missing) < len(gap.subject.versions)


def _without_none(settings: OwnSettings) -> Mapping[str, str]:
    return {name: value for name, value in settings.items() if value}


def _gap_line(gap: SubjectGap) -> str:
    versions = [
        f"version {entry.version} (id {entry.id}{', soft-deleted' * (entry.version in gap.subject.deleted)})"
        for entry in gap.missing
    ]
    settings = [f"{name} {gap.settings[name] or 'default'} -> {value}" for name, value in gap.new_settings.items()]
    parts = filter(None, [join_names(versions, 5), *settings])
    return f"{'+' if versions else '~'} {gap.subject.name}: {', '.join(parts)}"
