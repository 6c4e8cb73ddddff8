"""Deleting subjects and versions. A soft deletion is undone by importing the stored versions again."""

from __future__ import annotations

import json
from collections.abc import Collection, Iterable, Mapping
from graphlib import CycleError, TopologicalSorter
from typing import Any, Final, NamedTuple, NotRequired, TypedDict

from logctl.admin.changes.action import action
from logctl.admin.changes.events import Outcomes
from logctl.admin.changes.operation import Change, Plan, Risk, Step, Undo
from logctl.admin.changes.resource_kinds import ResourceKind
from logctl.admin.changes.snapshot import BY_STEP, ObservedStates, Resource, Snapshot, SnapshotRequest
from logctl.admin.contexts.session import Session
from logctl.admin.listings.wording import join_names
from logctl.common.advice import Command
from logctl.common.errors import NotFound, OperationFailed, StalePlan, UsageError
from logctl.schemas.registry_client import (
    IMPORT,
    READ_ONLY_MODES,
    PathNotServed,
    RegisteredVersion,
    SchemaRegistryClient,
    check_subject,
)
from logctl.services.registry.admin.connection import registry_of
from logctl.services.registry.admin.register import until_visible, verified
from logctl.services.registry.admin.settings import (
    COMPATIBILITY,
    GLOBAL,
    MODE,
    OTHER_CONFIG,
    effective_mode,
    import_mode,
    lacks_modes,
    mode_refusal,
    own_settings,
    refuse_mode,
    settings_resource,
)
from logctl.services.registry.admin.subjects import (
    DELETED,
    LIVE,
    SUBJECT,
    observe_each,
    observed,
    version_states,
    versions_by_subject,
)


class VersionsArguments(TypedDict):
    subject: str
    ids: dict[str, Any]  # schema ids by version


class DeleteArguments(VersionsArguments):
    whole: bool
    permanent: bool


class RestoreVersionsArguments(VersionsArguments):
    """The subject's own settings before the deletion. Some registries drop them with the last live version."""

    compatibility: Any
    mode: str | None
    config: NotRequired[Mapping[str, Any] | None]


class DeleteSchemas(NamedTuple):
    """All versions of the subjects, or one `version` of one subject. `if_exists`: accept what was never there."""

    subjects: tuple[str, ...]
    version: int | None = None
    permanent: bool = False
    if_exists: bool = False

    def check(self) -> None:
        if self.version is not None and len(self.subjects) != 1:
            raise UsageError("--version needs exactly one subject", "name one subject, or leave out --version")
        if self.version is not None and self.version < 1:
            raise UsageError(f"{self.version} is not a valid schema version", "give a schema version of 1 or more")
        for subject in self.subjects:
            check_subject(subject)

    def wants(self) -> SnapshotRequest:
        names = dict.fromkeys(self.subjects)
        subjects = (Resource(SUBJECT, subject) for subject in names)
        return SnapshotRequest(resources=(*subjects, *map(settings_resource, names), GLOBAL, self._usage()))

    def _usage(self) -> Resource:
        return Resource("schema-usage", json.dumps([self.subjects, self.version, self.permanent]))

    def plan(self, snapshot: Snapshot) -> Plan:
        """Raises OperationFailed for a version that is missing, or that a remaining schema refers to."""
        chosen = {subject: self._chosen(snapshot, subject) for subject in self.subjects}
        notes = tuple(self._note(snapshot, subject) for subject, versions in chosen.items() if not versions)
        usage = observed(snapshot, self._usage())
        order = _deletion_order({name: versions for name, versions in chosen.items() if versions}, usage["referrers"])
        planned = [
            self._planned(snapshot, subject, chosen[subject], usage["ids"].get(subject, {})) for subject in order
        ]
        changes, steps = tuple(change for change, _ in planned), tuple(step for _, step in planned)
        title = f"{'permanently delete' if self.permanent else 'soft-delete'} {self._named(join_names(chosen))}"
        return Plan(
            title, changes, steps, notes, wants=SnapshotRequest(resources=tuple(change.resource for change in changes))
        )

    def _named(self, subject: str) -> str:
        return f"subject {subject}" if self.version is None else f"version {self.version} of subject {subject}"

    def _chosen(self, snapshot: Snapshot, subject: str) -> list[int]:
        state = observed(snapshot, Resource(SUBJECT, subject))
        stored = [version for version in state["stored"] if self.version in (None, version)]
        if not stored and not self.if_exists:
            hint = f"the subject's versions are {join_names(state['stored'], 20)}" if state["stored"] else ""
            raise NotFound(
                f"{self._named(subject)} does not exist", hint or "add --if-exists to skip subjects that do not exist"
            )
        return [version for version in stored if self.permanent or state["versions"][str(version)] == LIVE]

    def _note(self, snapshot: Snapshot, subject: str) -> str:
        stored = observed(snapshot, Resource(SUBJECT, subject))["stored"]
        is_stored = bool(stored) if self.version is None else self.version in stored
        return f"{self._named(subject)} {'is soft-deleted already' if is_stored else 'does not exist'}"

    def _planned(
        self, snapshot: Snapshot, subject: str, versions: list[int], ids: Mapping[str, int]
    ) -> tuple[Change, Step]:
        refuse_mode(snapshot, subject)
        resource = Resource(SUBJECT, subject)
        state, settings = observed(snapshot, resource), snapshot.states.get(settings_resource(subject)) or {}
        is_last = all(int(version) in versions for version, kind in state["versions"].items() if kind == LIVE)
        other = settings.get(OTHER_CONFIG, {}) if is_last else {}
        own = [f"{name} {settings[name]}" for name in (COMPATIBILITY, MODE) if settings.get(name)]
        own_text = " and ".join([*own, *(f"setting {name}" for name in settings.get(OTHER_CONFIG, ()))])
        named = self._named(subject) + (f" (versions {join_names(versions, 10)})" if self.version is None else "")
        arguments: VersionsArguments = {
            "subject": subject,
            "ids": {str(version): ids.get(str(version)) for version in versions},
        }
        deleting: DeleteArguments = {**arguments, "whole": self.version is None, "permanent": self.permanent}
        stored = state["stored"]
        if self.permanent:
            left = [version for version in stored if version not in versions]
            named += f" together with its subject-level {own_text}" if own_text and not left else ""
            sentence = f"permanently delete {named}; records written with these schemas may become unreadable"
            step = Step(delete_subject.name, sentence, deleting, Risk.DESTRUCTIVE, (resource,))
            return Change(resource, {"stored": stored}, {"stored": left, BY_STEP: True}), step
        before = {"stored": stored, "versions": dict.fromkeys(map(str, versions), LIVE)}
        after = {"stored": stored, "versions": dict.fromkeys(map(str, versions), DELETED), BY_STEP: True}
        level, mode = is_last and settings.get(COMPATIBILITY), settings.get(MODE)
        restoring: RestoreVersionsArguments = {**arguments, COMPATIBILITY: level, MODE: mode, OTHER_CONFIG: other}
        undo = Undo(restore_subject.name, f"restore {named}", restoring)
        kept = f"; its subject-level {own_text} will apply to new versions" if own_text and is_last else ""
        step = Step(delete_subject.name, f"soft-delete {named}{kept}", deleting, Risk.DISRUPTIVE, (resource,), undo)
        if lacks_modes(snapshot):
            sentence = f"soft-delete {named}; this schema registry has no modes, so there is no undo"
            step = Step(delete_subject.name, sentence, deleting, Risk.DISRUPTIVE, (resource,))
        return Change(resource, before, after), step


def _deletion_order(chosen: Mapping[str, list[int]], referrers: Iterable[list[Any]]) -> list[str]:
    """Subjects before those that they refer to. Raises OperationFailed for a referrer that remains."""
    order: TopologicalSorter[str] = TopologicalSorter(dict.fromkeys(chosen, ()))
    remaining: dict[str, list[str]] = {}
    for subject, version, referrer, referrer_version in referrers:
        if version not in chosen.get(subject, ()):
            continue
        if referrer_version not in chosen.get(referrer, ()):
            remaining.setdefault(f"{subject}:{version}", []).append(f"{referrer}:{referrer_version}")
        elif referrer != subject:
            order.add(subject, referrer)
    if remaining:
        reasons = [f"{target} is referenced by {join_names(names, 20)}" for target, names in remaining.items()]
        hint = (
            "first delete the schema versions that refer to the schemas to be deleted; "
            "if you use --permanent, delete the referring versions permanently too"
        )
        raise OperationFailed(f"referenced schemas cannot be deleted: {'; '.join(reasons[:20])}", hint)
    try:
        return list(order.static_order())
    except CycleError as error:
        message = f"the subjects {join_names(dict.fromkeys(error.args[1]))} refer to each other"
        raise OperationFailed(
            message, "delete the subjects' versions one by one with --version, the newest first"
        ) from None


def observe_usage(session: Session, names: tuple[str, ...]) -> ObservedStates:
    return observe_each(session, names, _usage_state)


def _usage_state(registry: SchemaRegistryClient, name: str) -> dict[str, Any]:
    """The id of each version, and each reference to one: [subject, version, referring subject, referring version]."""
    subjects, only, permanent = json.loads(name)
    entries = []
    for subject in subjects:
        versions = [version for version in registry.versions(subject, deleted=permanent) if only in (None, version)]
        entries += _stored(registry, subject, versions)
    ids: dict[str, dict[str, int]] = {}
    for entry in entries:
        ids.setdefault(entry.subject, {})[str(entry.version)] = entry.id
    referrers = []
    if entries and (permanent or _may_be_referenced(registry, entries)):
        everything = versions_by_subject(registry, lambda line: registry.deadline.renew(), deleted=permanent)
        referrers = [
            [reference.subject, reference.version, entry.subject, entry.version]
            for versions in everything.values()
            for entry in versions
            for reference in entry.source.references
            if reference.subject in ids
        ]
    return {"ids": ids, "referrers": referrers}


def _may_be_referenced(registry: SchemaRegistryClient, entries: Iterable[RegisteredVersion]) -> bool:
    """The path for this knows only live referrers, and only their ids; it saves reading all schemas."""
    try:
        return any(registry.referring_ids(entry.subject, entry.version) for entry in entries)
    except PathNotServed:
        return True


def _stored(registry: SchemaRegistryClient, subject: str, versions: Iterable[int]) -> list[RegisteredVersion]:
    entries = []
    for version in sorted(versions):
        entries.append(registry.version(subject, version, deleted=True))
        registry.deadline.renew()
    return list(filter(None, entries))


# -- actions -----------------------------------------------------------------------------------------------------------


def unchanged_versions(registry: SchemaRegistryClient, subject: str, ids: Mapping[int, int]) -> list[RegisteredVersion]:
    """Those of the versions that are stored. Raises StalePlan if a number now belongs to another schema."""
    entries = _stored(registry, subject, ids)
    for entry in entries:
        if entry.id != ids[entry.version]:
            raise _stale(subject, f"version {entry.version} now has the schema id {entry.id}")
    return entries


def _stale(subject: str, difference: str) -> StalePlan:
    return StalePlan(f"subject {subject} has changed since the plan was made: {difference}", "repeat the command")


def _ids(arguments: VersionsArguments) -> dict[int, int]:
    return {int(version): schema_id for version, schema_id in arguments["ids"].items()}


@action("subject.delete")
def delete_subject(session: Session, arguments: DeleteArguments, dry: bool) -> Outcomes:
    subject, ids = str(arguments["subject"]), _ids(arguments)
    whole, permanent = bool(arguments["whole"]), bool(arguments["permanent"])
    if dry:
        return {}
    registry = registry_of(session)
    entries = unchanged_versions(registry, subject, ids)
    if whole and (added := set(registry.versions(subject, deleted=permanent)) - ids.keys()):
        raise _stale(subject, f"version {min(added)} is new")
    refers_to_itself = any(reference.subject == subject for entry in entries for reference in entry.source.references)
    settings = own_settings(registry, subject), registry.other_config(subject)
    for version in [None] if whole and not refers_to_itself else sorted(ids, reverse=True):
        registry.delete(subject, version)
        if permanent:
            registry.delete(subject, version, permanent=True)
        session.deadline.renew()
    until_visible(
        session.deadline, lambda: ids.keys().isdisjoint(registry.versions(subject, deleted=permanent)), "the deletion"
    )
    verb = "permanently deleted" if permanent else "soft-deleted"
    outcome = f"{verb} {_versions_text(ids)} of subject {subject}"
    if not permanent and settings != (own_settings(registry, subject), registry.other_config(subject)):
        outcome += f"; this registry also deleted the subject-level settings, which {Command('audit undo')} restores"
    return verified(registry, subject, outcome)


@action("subject.restore")
def restore_subject(session: Session, arguments: RestoreVersionsArguments, dry: bool) -> Outcomes:
    subject, ids, level = str(arguments["subject"]), _ids(arguments), arguments[COMPATIBILITY]
    registry = registry_of(session)
    own_mode = registry.mode(subject)
    if (mode := effective_mode(own_mode, registry.mode(None))) in READ_ONLY_MODES:
        raise mode_refusal(subject if mode == own_mode else None, mode)
    entries = unchanged_versions(registry, subject, ids)
    if len(entries) < len(ids):
        raise _stale(subject, "some of the versions to restore were deleted permanently")
    if dry:
        return {}
    states = version_states(registry, subject)
    with import_mode(registry, subject, arguments[MODE] if own_mode in (None, IMPORT) else own_mode):
        for entry in entries:
            if states.get(entry.version) != LIVE:
                registry.import_version(entry)
                session.deadline.renew()
        if level and registry.level(subject) is None:
            registry.set_level(subject, level)
        registry.restore_config(subject, arguments.get(OTHER_CONFIG))
    until_visible(session.deadline, lambda: ids.keys() <= set(registry.versions(subject)), "the restored versions")
    return verified(registry, subject, f"restored {_versions_text(ids)} of subject {subject}")


def _versions_text(versions: Collection[int]) -> str:
    return f"version{'s' * (len(versions) > 1)} {join_names(versions, 10)}"


SCHEMA_USAGE_KIND: Final = ResourceKind("schema-usage", observe=observe_usage, service="registry")
