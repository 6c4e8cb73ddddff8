"""Copies schemas between the registries of a mirror's clusters, with their ids, versions and references.

Every subject is copied unless it is excluded by name, because any record may have its ids. The comparison and the
writer are those of `schema import`. A subject that contradicts the target's registry is reported and left as it is,
together with the subjects that refer to it. schema_settings.py copies the settings, schema_ids.py keeps the registries
from assigning the same ids, and the registry's schema_versions.py continues a subject that has grown on both sides.
"""

from __future__ import annotations

import time
from collections.abc import Collection, Iterator, Mapping, Sequence
from contextlib import contextmanager, suppress
from itertools import chain
from typing import Final, NamedTuple

from logctl.admin.contexts.session import Session
from logctl.client.deadline import Deadline
from logctl.common.errors import AccessDenied, OperationFailed, UsageError
from logctl.common.patterns import matches
from logctl.schemas.registry_client import IMPORT, READ_ONLY_MODES, RegisteredVersion, SchemaRegistryClient, context_of
from logctl.services.mirror.admin.schema_ids import (
    NO_IMPORT,
    NO_IMPORT_ADVICE,
    IdsByContext,
    ids_by_context,
    import_placeholder,
    lacks_import_mode,
    needed_placeholders,
)
from logctl.services.mirror.admin.schema_settings import ComparedSettings, SettingsComparison, write_settings
from logctl.services.mirror.model.account_rules import topic_rule
from logctl.services.mirror.model.definition import MirrorDefinition
from logctl.services.mirror.model.instance_status import DENIED_EXTRA, MirrorProblem
from logctl.services.mirror.model.selection import is_prefixed_copy, is_requested
from logctl.services.registry.admin.connection import registry_of
from logctl.services.registry.admin.export_folder import ExportedSubject, RegistryExport
from logctl.services.registry.admin.import_plan import ExportComparison, SubjectGap, import_order
from logctl.services.registry.admin.register import until_visible
from logctl.services.registry.admin.schema_versions import (
    PLACEHOLDER_SUBJECT,
    is_placeholder,
    new_numbers,
    renumbered,
    renumbering_warnings,
)
from logctl.services.registry.admin.settings import COMPATIBILITY, MODE
from logctl.services.registry.admin.subjects import versions_by_subject
from logctl.services.registry.admin.version_writer import VersionWriter

_RECHECK_S: Final = 300.0
"""Between comparisons of a subject whose versions have not changed on the source."""
_PROBE_S: Final = 5.0
_SETTINGS_S: Final = 3.0
"""The time that one comparison spends on the settings of unchanged subjects, which cannot be read in bulk."""
_UNRELATED: Final = (
    "the subject's topic is not mirrored; `mirror verify` finds copied records that use the subject, and "
    "--exclude-subject ends this warning"
)
_CONFLICT_ADVICE: Final = (
    "records with the conflicting schema ids cannot be decoded correctly on the target; permanently delete the "
    "target's conflicting subject if no record uses it, or leave out the source's subject with "
    "--exclude-subject, or run the mirror without --schemas and let the clients keep the source's registry"
)


class SchemasPlan(NamedTuple):
    """`names` has the target's name for each subject of the source, or None if the subject is not selected. The other
    fields use the target's names. `gaps` are those without conflicts. `source_ids`: those of all subjects.
    `unrelated`: as in `WantedSubjects`; their conflicts are among the `warnings`, and are no `problems`."""

    names: dict[str, str | None]
    gaps: list[SubjectGap]
    settings: list[ComparedSettings]
    has_unread_settings: bool
    conflicts: dict[str, MirrorProblem]
    source_ids: IdsByContext
    warnings: list[str]
    unrelated: set[str]

    @property
    def subjects(self) -> int:
        return sum(name is not None for name in self.names.values())

    @property
    def problems(self) -> list[MirrorProblem]:
        return [problem for name, problem in self.conflicts.items() if name not in self.unrelated]

    def as_0_4(self) -> SchemasPlan:
        """Return the part of the plan that a mirror of release 0.4.0 carries out in its next round."""
        gaps = [gap for gap in self.gaps if gap.missing and gap.subject.name not in self.unrelated]
        return self._replace(gaps=gaps, settings=[])

    @property
    def pending(self) -> str:
        """A sentence about something that the mirror has yet to write; empty if the target has everything."""
        for gap in self.gaps:
            if gap.missing or gap.undeleted:
                change = "schema" if gap.missing else "soft deletion"
                return f"subject {gap.subject.name} has a {change} that is not copied yet"
        owners = [settings.owner for settings in self.settings if settings.is_pending]
        return f"{owners[0]} has a setting that is not copied yet" if owners else ""

    @property
    def missing(self) -> list[RegisteredVersion]:
        return import_order([entry for gap in self.gaps for entry in gap.missing])


class WantedSubjects(NamedTuple):
    """`subjects`: by the source's name, as the target shall have them. `stored` and `present`: all subjects of the
    source and of the target, with their soft-deleted versions. `unrelated`: the target's names of the subjects that are
    named after a topic that is not mirrored, and to which only such subjects refer."""

    subjects: dict[str, ExportedSubject]
    stored: dict[str, list[RegisteredVersion]]
    present: dict[str, list[RegisteredVersion]]
    warnings: list[str]
    unrelated: set[str]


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
        self._is_global_denied = False
        self._settings_read_s: dict[str, float] = {}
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
        failures = _write(registry_of(self._target.until(deadline)), plan)
        if "" in failures and failures[""].area == DENIED_EXTRA:
            self._is_global_denied = True  # from now on, the subjects get the source's level as their own
            return [failures[""], *self(definition, topics, deadline)]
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

    def plan(
        self, definition: MirrorDefinition, topics: Collection[str], deadline: Deadline, *, is_quick: bool = False
    ) -> SchemasPlan:
        """Compare the registries. `topics`: the mirrored topics, by the source's names. The first plan is complete,
        unless it `is_quick`: then a subject whose versions the target has verbatim counts as unchanged."""
        source, target = mirror_registries(self._source, self._target, deadline)
        subjects, stored, present, warnings, unrelated = wanted = wanted_subjects(source, target, definition, topics)
        oldest_s = time.monotonic() - _RECHECK_S
        self._copied = {name: seen for name, seen in self._copied.items() if name in present and seen[1] > oldest_s}
        comparison = ExportComparison(target, RegistryExport(list(subjects.values()), {}))
        gaps = {
            name: comparison.gap(subject, lifts_mode=True)
            for name, subject in subjects.items()
            if subject.name not in self._copied or self._copied[subject.name][0] != subject
            if not is_quick or present.get(subject.name) != subject.versions
        }
        for name, gap in gaps.items():
            if _is_of_other_topic(definition, topics, name) and not gap.missing:
                gaps[name] = gap._replace(undeleted=())
        conflicts = _conflicts(target, gaps.values())
        copies_global = not self._is_global_denied and _copies_global_settings(definition, wanted)
        both = SettingsComparison(source, target, copies_global=copies_global)
        live = [name for name, copy in subjects.items() if _is_live(copy) and copy.name not in conflicts]
        settings = [
            both.of_subject(name, subjects[name].name, is_followed=_follows_settings(definition, topics, wanted, name))
            for name in self._due_subjects(live, gaps)
        ]
        return SchemasPlan(
            names={
                name: subjects[name].name if name in subjects else None for name in stored if not is_placeholder(name)
            },
            gaps=[gap for gap in gaps.values() if gap.subject.name not in conflicts],
            settings=[both.of_registry, *settings],
            has_unread_settings=len(settings) < len(live),
            conflicts=conflicts,
            source_ids=ids_by_context(chain.from_iterable(stored.values())),
            warnings=warnings + [f"{conflicts[name].problem}; {_UNRELATED}" for name in conflicts if name in unrelated],
            unrelated=unrelated,
        )

    def _due_subjects(self, names: Sequence[str], changed: Collection[str]) -> Iterator[str]:
        """Yield the subjects whose settings are to be read: all `changed` subjects, and the others in turn."""
        self._settings_read_s = read_s = {name: self._settings_read_s.get(name, 0.0) for name in names}
        budget = Deadline(_SETTINGS_S)
        for name in sorted(names, key=lambda name: (name in changed, read_s[name])):
            if name in changed or not budget.expired:
                read_s[name] = time.monotonic()
                yield name


def _is_live(subject: ExportedSubject) -> bool:
    return len(subject.deleted) < len(subject.versions)


def _copies_global_settings(definition: MirrorDefinition, wanted: WantedSubjects) -> bool:
    """Whether the target's registry is only a copy. A shared registry, and the original in a failback, are not.
    The registry of a mirror of some topics may be shared later."""
    has_own_subjects = not all(map(is_placeholder, wanted.present.keys() - wanted.stored.keys()))
    return "*" in definition.topics and not (definition.has_prefix or definition.reverses or has_own_subjects)


def _follows_settings(definition: MirrorDefinition, topics: Collection[str], wanted: WantedSubjects, name: str) -> bool:
    """Whether a subject's settings follow the source. Mirrors with a prefix may run in both directions, and would
    overwrite each other's settings of a subject that gets no prefix."""
    is_shared = definition.has_prefix and wanted.subjects[name].name == name
    return wanted.subjects[name].name not in wanted.present or not (
        is_shared or _is_of_other_topic(definition, topics, name)
    )


def _is_of_other_topic(definition: MirrorDefinition, topics: Collection[str], subject: str) -> bool:
    """Whether the subject is named after a topic that is not selected. That topic may have moved in an earlier wave,
    so a clean-up on the source must not reach the subject on the target."""
    topic = _topic_of(subject, topics)
    return topic is not None and not is_requested(definition, topic)


def subject_rule(definition: MirrorDefinition, subject: str) -> str:
    """Return the operator's rule that excludes the subject; empty if there is none."""
    if patterns := [pattern for pattern in definition.excluded_subjects if matches(subject, (pattern,))]:
        return f"--exclude-subject {patterns[0]}"
    if definition.selects_subjects_by_topic and (topic := _topic_of(subject, ())):
        return topic_rule(definition, topic) or ""
    return ""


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
    unrelated = _unrelated_subjects(subjects, topics)
    for name, subject in subjects.items():
        if subject.name in unrelated and _is_of_other_topic(definition, topics, name):
            continue  # the target's applications may use its own latest version
        placeholder = context_of(subject.name) + PLACEHOLDER_SUBJECT
        reserved = min((entry.id for side in (stored, present) for entry in side.get(placeholder, ())), default=None)
        numbers.update(new_numbers(subject.versions, present.get(subject.name, ()), reserved))
    if numbers:
        subjects = {name: renumbered(subject, numbers) for name, subject in subjects.items()}
    warnings = renumbering_warnings(numbers)
    warnings += [
        f"--exclude-subject {pattern} matches no subject of the source's registry"
        for pattern in definition.excluded_subjects
        if not any(matches(name, (pattern,)) for name in stored)
    ]
    warnings += [
        f"subject {name} is copied despite {subject_rule(definition, name)}, because a copied schema refers to it"
        for name in subjects
        if matches(name, definition.excluded_subjects)
    ]
    return WantedSubjects(subjects, stored, present, warnings, unrelated)


def _unrelated_subjects(subjects: Mapping[str, ExportedSubject], topics: Collection[str]) -> set[str]:
    others = {subject.name: subject for subject in subjects.values()}
    related = [
        subjects[name].name for name in subjects if (topic := _topic_of(name, topics)) is None or topic in topics
    ]
    while related:
        if subject := others.pop(related.pop(), None):
            related += {reference.subject for entry in subject.versions for reference in entry.source.references}
    return set(others)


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

    names = [name for name in stored if not is_placeholder(name) and not subject_rule(definition, name)]
    names = [name for name in names if not is_prefixed_copy(definition, _topic_of(name, topics) or "")]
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


def _write(target: SchemaRegistryClient, plan: SchemasPlan) -> dict[str, MirrorProblem]:
    """Carry out the plan, and return the refusals by subject. A refusal ends the import of its subject, and of the
    subjects that refer to that subject. Settings come last, because a mode may be READONLY."""
    failures: dict[str, MirrorProblem] = {}

    @contextmanager
    def attempt(subject: str, problem: str = "", *, is_extra: bool = False) -> Iterator[None]:
        try:
            yield
        except (OperationFailed, AccessDenied) as error:
            problem = problem or f"schema subject {subject} is not copied"
            is_warning = isinstance(error, AccessDenied) and (is_extra or subject in plan.unrelated)
            area = DENIED_EXTRA if is_warning else "schemas"
            failures.setdefault(subject, MirrorProblem(area, f"{problem}: {error.message}", error.hint))
        target.deadline.renew()

    gaps = {gap.subject.name: gap for gap in plan.gaps}
    written = {name for name, gap in gaps.items() if gap.missing or gap.undeleted}
    for name, gap in gaps.items():
        if gap.settings[MODE] == IMPORT or (name in written and gap.settings[MODE] in READ_ONLY_MODES):
            with attempt(name):
                target.set_mode(name, None)
                gaps[name] = gap._replace(settings={**gap.settings, MODE: None})
    for name, step in VersionWriter(target, list(gaps.values()), target.delete).steps():
        for refusal in filter(None, (_refers_to_failure(entry, failures) for entry in gaps[name].missing)):
            is_warning = name in plan.unrelated and all(failure.area == DENIED_EXTRA for failure in failures.values())
            failures.setdefault(name, refusal._replace(area=DENIED_EXTRA) if is_warning else refusal)
        if name not in failures:
            with attempt(name):
                _await_versions(target, name, {entry.version for entry in step})
    for settings in plan.settings:
        if settings.is_pending or settings.subject in written:
            is_extra = not settings.subject or settings.target.get(COMPATIBILITY) == settings.wanted.get(COMPATIBILITY)
            with attempt(settings.subject or "", f"the settings of {settings.owner} are not copied", is_extra=is_extra):
                write_settings(target, settings)
    return failures


def _await_versions(target: SchemaRegistryClient, subject: str, versions: set[int]) -> None:
    change = f"the versions of subject {subject}"
    until_visible(target.deadline, lambda: versions <= set(target.versions(subject, deleted=True)), change)
