"""Copies schemas between the registries of a mirror's clusters, with their ids, versions and references.

`TOPIC-key` and `TOPIC-value` follow their topic, and get its prefix. Subjects that are named after no topic are always
copied, because any record may have their ids. A subject that contradicts the target's registry is reported and left
as it is, together with the subjects that refer to it. schema_ids.py keeps the registries from assigning the same ids,
and schema_versions.py continues a subject that has grown on both sides.
"""

from __future__ import annotations

import time
from collections.abc import Callable, Collection, Mapping, Sequence
from contextlib import suppress
from functools import partial
from itertools import chain, groupby
from typing import Final, NamedTuple

from logctl.admin.contexts.session import Session
from logctl.client.deadline import Deadline
from logctl.common.errors import AccessDenied, OperationFailed, UsageError
from logctl.schemas.registry_client import IMPORT, RegisteredVersion, SchemaRegistryClient, context_of
from logctl.services.mirror.admin.schema_ids import (
    NO_IMPORT,
    NO_IMPORT_ADVICE,
    PLACEHOLDER_SUBJECT,
    IdsByContext,
    ids_by_context,
    import_placeholder,
    is_placeholder,
    lacks_import_mode,
    needed_placeholders,
)
from logctl.services.mirror.admin.schema_versions import new_numbers, renumbered, renumbering_warnings
from logctl.services.mirror.model.definition import MirrorDefinition
from logctl.services.mirror.model.instance_status import MirrorProblem
from logctl.services.registry.admin.connection import registry_of
from logctl.services.registry.admin.export_folder import ExportedSubject, RegistryExport
from logctl.services.registry.admin.import_plan import ExportComparison, SubjectGap, import_order
from logctl.services.registry.admin.register import until_visible
from logctl.services.registry.admin.settings import COMPATIBILITY, MODE, import_mode
from logctl.services.registry.admin.subjects import versions_by_subject

_RECHECK_S: Final = 300.0
"""Between comparisons of a subject whose versions have not changed on the source."""
_PROBE_S: Final = 5.0
_DEFAULT_LEVEL: Final = "BACKWARD"
_CONFLICT_ADVICE: Final = (
    "records with the conflicting schema ids cannot be decoded correctly on the target; permanently delete the "
    "target's conflicting subject if no record uses it, or leave out the topic of a subject TOPIC-key or TOPIC-value "
    "with --exclude, or run the mirror without --schemas and let the clients keep the source's registry"
)


class SchemasPlan(NamedTuple):
    """All subjects have the target's names. `gaps` are those without conflicts, and `levels` the compatibility levels
    to set. `subjects` counts all selected subjects. `source_ids`: those of all subjects, selected or not."""

    subjects: int
    gaps: list[SubjectGap]
    levels: dict[str, str]
    problems: list[MirrorProblem]
    source_ids: IdsByContext
    warnings: list[str]

    @property
    def missing(self) -> list[RegisteredVersion]:
        return import_order([entry for gap in self.gaps for entry in gap.missing])


class WantedSubjects(NamedTuple):
    """`subjects`: by the source's name, as the target shall have them. `stored` and `present`: all subjects of the
    source and of the target, with their soft-deleted versions."""

    subjects: dict[str, ExportedSubject]
    stored: dict[str, list[RegisteredVersion]]
    present: dict[str, list[RegisteredVersion]]
    warnings: list[str]


class SubjectCopyState(NamedTuple):
    """`uncopied_topic`: the topic with which the subject stays on the source. `conflict`: why it cannot be copied."""

    uncopied_topic: str | None = None
    conflict: str = ""
    lacks_versions: bool = False


def mirror_registries(
    source: Session, target: Session, deadline: Deadline
) -> tuple[SchemaRegistryClient, SchemaRegistryClient]:
    """Raises UsageError unless each cluster has a registry of its own."""
    registries = []
    for side, session in (("source", source), ("target", target)):
        try:
            registries.append(registry_of(session.until(deadline)))
        except UsageError as error:
            hint = f"set schema.registry.url in the {side} cluster's context, or run the mirror without --schemas"
            raise UsageError(f"--schemas needs the {side} cluster's schema registry: {error.message}", hint) from None
    if shared := set(registries[0].service.urls) & set(registries[1].service.urls):
        raise UsageError(
            f"the source and target clusters have the same schema registry, {min(shared)}",
            "run the mirror without --schemas, or give the source and target clusters separate schema registries",
        )
    return registries[0], registries[1]


def require_import_mode(target: SchemaRegistryClient) -> None:
    """Raises UsageError for a registry that cannot keep ids. A registry that does not answer passes."""
    if lacks_import_mode(SchemaRegistryClient(target.service, target.deadline.at_most(_PROBE_S))):
        raise UsageError(f"--schemas cannot be carried out: {NO_IMPORT}", NO_IMPORT_ADVICE)


class SchemaCopier:
    """Belongs to the thread of its sessions. The timeout of a deadline is the longest time without progress."""

    def __init__(self, source: Session, target: Session) -> None:
        self._source = source
        self._target = target
        self._copied: dict[str, tuple[ExportedSubject, float]] = {}
        """The subjects that the target was seen to have, and when."""
        self._separated: tuple[IdsByContext, float] = {}, 0.0
        """The source's ids when the target's ids were last moved away from them, and when."""

    def __call__(
        self, definition: MirrorDefinition, topics: Collection[str], deadline: Deadline
    ) -> list[MirrorProblem]:
        """Copy what the target lacks. Raises the errors of a registry that does not answer."""
        deadline = Deadline(deadline.timeout_s, whole=deadline)
        plan = self.plan(definition, topics, deadline)
        for sentence in plan.warnings:
            self._target.cluster.warn_operator(sentence)
        self._separate_ids(plan, deadline)
        failures = _SchemaWriter(registry_of(self._target.until(deadline)), plan).run()
        for gap in plan.gaps:
            if gap.subject.name not in failures:
                self._copied[gap.subject.name] = gap.subject, time.monotonic()
        return [*plan.problems, *failures.values()]

    def _separate_ids(self, plan: SchemasPlan, deadline: Deadline) -> None:
        """Comes before the import, which would give the target the source's next id. A refusal does not keep schemas
        from being copied; the failover warns of it."""
        source_ids, separated_s = self._separated
        if plan.missing or plan.source_ids != source_ids or time.monotonic() - separated_s > _RECHECK_S:
            with suppress(OperationFailed, AccessDenied):
                for context, schema_id in self.placeholders(plan, deadline).items():
                    import_placeholder(registry_of(self._target.until(deadline)), context, schema_id)
            self._separated = plan.source_ids, time.monotonic()

    def placeholders(self, plan: SchemasPlan, deadline: Deadline) -> dict[str, int]:
        """By context, the id that the target's highest id must be raised to. Writes nothing."""
        cluster, registry = self._target.cluster, registry_of(self._target.until(deadline))
        cluster_id = cluster.cluster_id or cluster.refresh(deadline).cluster_id or ""
        return needed_placeholders(registry, plan.source_ids, plan.missing, cluster_id)

    def plan(self, definition: MirrorDefinition, topics: Collection[str], deadline: Deadline) -> SchemasPlan:
        """Writes nothing. `topics`: the mirrored topics, by the source's names."""
        source, target = mirror_registries(self._source, self._target, deadline)
        subjects, stored, present, warnings = wanted_subjects(source, target, definition, topics)
        oldest_s = time.monotonic() - _RECHECK_S
        self._copied = {name: seen for name, seen in self._copied.items() if name in present and seen[1] > oldest_s}
        comparison = ExportComparison(target, RegistryExport(list(subjects.values()), {}))
        gaps = {
            name: comparison.gap(subject)
            for name, subject in subjects.items()
            if subject.name not in self._copied or self._copied[subject.name][0] != subject
        }
        problems = _conflicts(target, gaps.values())
        usable = {name: gap for name, gap in gaps.items() if gap.subject.name not in problems}
        levels, ids = _levels(source, target, usable), ids_by_context(chain.from_iterable(stored.values()))
        return SchemasPlan(len(subjects), list(usable.values()), levels, [*problems.values()], ids, warnings)


def subject_states(
    reading: Session, writing: Session, definition: MirrorDefinition, topics: Collection[str]
) -> dict[str, SubjectCopyState]:
    """Every subject of the source. Only a subject that the target does not have verbatim takes requests of its own."""
    source, target = mirror_registries(reading, writing, writing.deadline)
    subjects, stored, present, _ = wanted_subjects(source, target, definition, topics)
    comparison = ExportComparison(target, RegistryExport(list(subjects.values()), {}))
    gaps = {name: comparison.gap(copy) for name, copy in subjects.items() if present.get(copy.name) != copy.versions}
    conflicts = _conflicts(target, gaps.values())
    states = {name: SubjectCopyState(_topic_of(name, topics)) for name in stored if not is_placeholder(name)}
    for name, copy in subjects.items():
        conflict = conflicts[copy.name].problem if copy.name in conflicts else ""
        states[name] = SubjectCopyState(None, conflict, name in gaps and bool(gaps[name].missing))
    return states


def wanted_subjects(
    source: SchemaRegistryClient, target: SchemaRegistryClient, definition: MirrorDefinition, topics: Collection[str]
) -> WantedSubjects:
    """Read both registries, and return the selected subjects with the target's names and version numbers."""

    def renew(line: str) -> None:
        source.deadline.renew()
        target.deadline.renew()

    stored, present = (versions_by_subject(registry, renew, deleted=True) for registry in (source, target))
    subjects = _read_subjects(source, stored, definition, topics)
    numbers: dict[tuple[str, int], int] = {}
    for subject in subjects.values():
        placeholder = context_of(subject.name) + PLACEHOLDER_SUBJECT
        reserved = min((entry.id for side in (stored, present) for entry in side.get(placeholder, ())), default=None)
        numbers.update(new_numbers(subject.versions, present.get(subject.name, ()), reserved))
    if numbers:
        subjects = {name: renumbered(subject, numbers) for name, subject in subjects.items()}
    return WantedSubjects(subjects, stored, present, renumbering_warnings(numbers))


def _read_subjects(
    source: SchemaRegistryClient,
    stored: Mapping[str, list[RegisteredVersion]],
    definition: MirrorDefinition,
    topics: Collection[str],
) -> dict[str, ExportedSubject]:
    """By the source's name, the subjects as the target shall have them. `stored` includes soft-deleted versions."""
    live = versions_by_subject(source, lambda line: source.deadline.renew(), deleted=False)

    def renamed(subject: str) -> str:
        context = context_of(subject)
        has_topic = _topic_of(subject, topics) is not None
        return context + definition.target_topic(subject[len(context) :]) if has_topic else subject

    def copy_of(entry: RegisteredVersion) -> RegisteredVersion:
        references = tuple(one._replace(subject=renamed(one.subject)) for one in entry.source.references)
        return entry._replace(subject=renamed(entry.subject), source=entry.source._replace(references=references))

    names = [name for name in stored if (topic := _topic_of(name, topics)) is None or topic in topics]
    names = [name for name in names if not is_placeholder(name)]
    subjects: dict[str, ExportedSubject] = {}
    for name in names:  # grows by referenced subjects
        if name in stored and name not in subjects:
            deleted = {entry.version for entry in stored[name]} - {entry.version for entry in live.get(name, ())}
            subjects[name] = ExportedSubject(renamed(name), {}, list(map(copy_of, stored[name])), frozenset(deleted))
            names += {reference.subject for entry in stored[name] for reference in entry.source.references}
    return subjects


def _topic_of(subject: str, topics: Collection[str]) -> str | None:
    """The topic in TOPIC-key and TOPIC-value, or a mirrored topic in TOPIC-RECORD."""
    topic, dash, suffix = subject[len(context_of(subject)) :].rpartition("-")
    return topic if dash and (suffix in ("key", "value") or topic in topics) else None


def _conflicts(target: SchemaRegistryClient, gaps: Collection[SubjectGap]) -> dict[str, MirrorProblem]:
    problems = {
        gap.subject.name: _not_copied(gap.subject.name, _in_mirror_terms(gap.conflicts[0]), _CONFLICT_ADVICE)
        for gap in gaps
        if gap.conflicts
    }
    importing = [gap.subject.name for gap in gaps if gap.missing and not gap.conflicts]
    if importing and lacks_import_mode(target):
        problems |= {name: _not_copied(name, NO_IMPORT, NO_IMPORT_ADVICE) for name in importing}
    for entry in import_order([entry for gap in gaps for entry in gap.missing]):
        if entry.subject not in problems and (problem := _refers_to_failure(entry, problems)):
            problems[entry.subject] = problem
    return problems


def _in_mirror_terms(conflict: str) -> str:
    sides = conflict.replace("in neither export nor registry", "on neither side")
    return sides.replace(" in the registry", " on the target").replace(" in the export", " on the source")


def _refers_to_failure(entry: RegisteredVersion, failures: Collection[str]) -> MirrorProblem | None:
    for reference in entry.source.references:
        if reference.subject in failures:
            reason = f"it refers to subject {reference.subject}, which is not copied"
            advice = f"find out why the mirror does not copy schema subject {reference.subject}"
            return _not_copied(entry.subject, reason, advice)
    return None


def _not_copied(subject: str, reason: str, advice: str) -> MirrorProblem:
    return MirrorProblem("schemas", f"schema subject {subject} is not copied: {reason}", advice)


def _levels(
    source: SchemaRegistryClient, target: SchemaRegistryClient, gaps: Mapping[str, SubjectGap]
) -> dict[str, str]:
    """A subject gets its own level where the effective levels differ, or the source's subject has one."""
    source_default, target_default = (registry.level(None) or _DEFAULT_LEVEL for registry in (source, target))
    levels = {}
    for name, gap in gaps.items():
        own, present = source.level(name), gap.settings[COMPATIBILITY]
        has_live_version = len(gap.subject.deleted) < len(gap.subject.versions)
        if has_live_version and (own or source_default) != (present or (None if own else target_default)):
            levels[gap.subject.name] = own or source_default
        source.deadline.renew()
    return levels


class _SchemaWriter:
    """A refusal ends the work on its subject, and on the subjects that refer to that subject."""

    def __init__(self, registry: SchemaRegistryClient, plan: SchemasPlan) -> None:
        self._registry = registry
        self._plan = plan
        self._gaps = {gap.subject.name: gap for gap in plan.gaps}
        self._versions = [entry for gap in plan.gaps for entry in gap.subject.versions]
        self._referenced = {(ref.subject, ref.version) for entry in self._versions for ref in entry.source.references}
        self._failures: dict[str, MirrorProblem] = {}

    def run(self) -> dict[str, MirrorProblem]:
        """Returns the refusals by subject. Other versions are soft-deleted at once, because a later version may have
        the same id; referenced versions only after their referrers."""
        undeleted = {(name, version) for name, gap in self._gaps.items() for version in gap.undeleted}
        for name, version in sorted(undeleted - self._referenced):
            self._attempt(name, partial(self._registry.delete, name, version))
        missing = self._plan.missing
        for name, entries in groupby(missing, lambda entry: entry.subject):
            self._attempt(name, partial(self._import, self._gaps[name], list(entries)))
        live = (undeleted | {(entry.subject, entry.version) for entry in missing}) & self._referenced
        for name, version, *_ in reversed(import_order(self._versions)):
            if (name, version) in live and version in self._gaps[name].subject.deleted:
                self._attempt(name, partial(self._registry.delete, name, version))
        for name, gap in self._gaps.items():
            self._attempt(name, partial(self._finish, gap))
        return self._failures

    def _attempt(self, subject: str, write: Callable[[], None]) -> None:
        if subject not in self._failures:
            try:
                write()
            except (OperationFailed, AccessDenied) as error:
                self._failures[subject] = _not_copied(subject, error.message, error.hint)
            self._registry.deadline.renew()

    def _import(self, gap: SubjectGap, entries: Sequence[RegisteredVersion]) -> None:
        registry, name = self._registry, gap.subject.name
        for problem in filter(None, (_refers_to_failure(entry, self._failures) for entry in entries)):
            self._failures[name] = problem
            return
        with import_mode(registry, name, None if gap.settings[MODE] == IMPORT else gap.settings[MODE]):
            for entry in entries:
                if (given := registry.import_version(entry)) != entry.id:
                    raise OperationFailed(
                        f"the target registry assigned schema id {given} to version {entry.version} of subject "
                        f"{name}, instead of the source's id {entry.id}"
                    )
                if entry.version in gap.subject.deleted and (name, entry.version) not in self._referenced:
                    registry.delete(name, entry.version)
                    registry.set_mode(name, IMPORT, force=True)  # some registries drop it with the last live version
                registry.deadline.renew()

    def _finish(self, gap: SubjectGap) -> None:
        registry, name = self._registry, gap.subject.name
        if gap.settings[MODE] == IMPORT:  # left by an instance that was killed
            registry.set_mode(name, None)
        if name in self._plan.levels:
            registry.set_level(name, self._plan.levels[name])
        if gap.missing:
            wanted = {entry.version for entry in gap.missing}
            change = f"the versions of subject {name}"
            until_visible(registry.deadline, lambda: wanted <= set(registry.versions(name, deleted=True)), change)
