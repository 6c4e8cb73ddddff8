"""Compatibility levels and modes, of subjects and of the whole registry (the subject None)."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from contextlib import contextmanager
from typing import Any, Final, NamedTuple, NotRequired, TypedDict

from logctl.admin.changes.action import action
from logctl.admin.changes.consequence import Consequence, warning
from logctl.admin.changes.events import Outcomes, explained
from logctl.admin.changes.operation import Change, Plan, Risk, Step, Undo
from logctl.admin.changes.resource_kinds import ResourceKind
from logctl.admin.changes.snapshot import ObservedStates, Resource, Snapshot, SnapshotRequest
from logctl.admin.contexts.session import Session
from logctl.admin.listings.wording import join_names
from logctl.client.deadline import Deadline
from logctl.common.advice import Command
from logctl.common.errors import LogctlError, OperationFailed, UsageError
from logctl.schemas.compatibility import LEVELS
from logctl.schemas.registry_client import IMPORT, READ_ONLY_MODES, PathNotServed, SchemaRegistryClient, check_subject
from logctl.services.registry.admin.connection import registry_of
from logctl.services.registry.admin.subjects import SUBJECT, observe_each, observed

COMPATIBILITY: Final = "compatibility"
MODE: Final = "mode"
IMPORT_OVER_SCHEMAS: Final = "import-over-schemas"
OTHER_CONFIG: Final = "config"
MODES: Final = ("READWRITE", *READ_ONLY_MODES, IMPORT)
GLOBAL: Final = Resource("registry-settings", "global")
_RESTORE_TIMEOUT_S: Final = 10.0


class SettingArguments(TypedDict):
    subject: str | None  # None: the whole registry
    value: str | None
    force: bool
    config: NotRequired[Mapping[str, Any]]


def settings_resource(subject: str | None) -> Resource:
    return GLOBAL if subject is None else Resource("subject-settings", subject)


def own_settings(registry: SchemaRegistryClient, subject: str | None) -> dict[str, str | None]:
    """None: the subject follows the registry's setting."""
    return {COMPATIBILITY: registry.level(subject), MODE: registry.mode(subject)}


def observe_settings(session: Session, names: tuple[str, ...]) -> ObservedStates:
    return observe_each(session, names, _settings_state)


def _settings_state(registry: SchemaRegistryClient, subject: str) -> dict[str, Any]:
    other = registry.other_config(subject)
    return {**own_settings(registry, subject), **({OTHER_CONFIG: other} if other else {})}


def observe_global_settings(session: Session, names: tuple[str, ...]) -> ObservedStates:
    return observe_each(session, names, lambda registry, name: own_settings(registry, None))


def effective_mode(own: str | None, of_registry: str | None) -> str | None:
    return of_registry if of_registry == "READONLY_OVERRIDE" else own or of_registry


def refuse_mode(snapshot: Snapshot, subject: str | None, refused: tuple[str, ...] = READ_ONLY_MODES) -> None:
    """Raises OperationFailed. A mode that the user may not read is left to the registry."""
    own, of_registry = ((snapshot.states.get(key) or {}).get(MODE) for key in (settings_resource(subject), GLOBAL))
    if (mode := effective_mode(own, of_registry)) in refused:
        raise mode_refusal(subject if mode == own else None, mode)


def mode_refusal(subject: str | None, mode: str | None) -> OperationFailed:
    target = "--global" if subject is None else "SUBJECT"
    hint = f"allow changes with {Command(t'schema mode READWRITE {target}')}"
    if mode == IMPORT:
        hint = f"finish an interrupted schema import with {Command('audit resume')}, or {hint}"
    return OperationFailed(f"{_owner(subject)} is in mode {mode}, which does not allow this change", hint)


def lacks_modes(snapshot: Snapshot) -> bool:
    """Whether the registry was seen to have no modes, like Karapace."""
    return GLOBAL in snapshot.states and observed(snapshot, GLOBAL)[MODE] is None


def no_modes_refusal(consequence: str, hint: str = "") -> OperationFailed:
    return OperationFailed(f"this schema registry has no modes, so {consequence}", hint)


@contextmanager
def import_mode(registry: SchemaRegistryClient, subject: str, afterwards: str | None) -> Iterator[None]:
    """The subject is in mode IMPORT inside, and has the own mode `afterwards` at the end, also after a failure."""
    is_entered = False
    try:
        registry.set_mode(subject, IMPORT, force=True)
        is_entered = True
        yield
    except BaseException as failure:
        if isinstance(failure, PathNotServed) and not is_entered:
            failure.hint = (
                "this schema registry has no modes, and keeping schema ids and versions needs the mode IMPORT"
            )
            raise
        registry.service.close()  # an interrupt may have left a response unread
        try:
            SchemaRegistryClient(registry.service, Deadline(_RESTORE_TIMEOUT_S)).set_mode(subject, afterwards)
        except LogctlError:
            if isinstance(failure, LogctlError):
                failure.hint = (
                    f"subject {subject} may remain in mode IMPORT until you finish the failed change with "
                    f"{Command('audit resume')}, or revert it with {Command('audit undo')}"
                )
        raise
    registry.set_mode(subject, afterwards, force=True)


class SetRegistrySetting(NamedTuple):
    """`setting`: COMPATIBILITY or MODE. The `value` None removes a subject's own setting. `subjects` None: the whole
    registry. `force`: enter IMPORT although schemas exist. `is_declared`: by a state file, which may set a subject's
    level before its first schema."""

    setting: str
    value: str | None
    subjects: tuple[str, ...] | None
    force: bool = False
    is_declared: bool = False

    def check(self) -> None:
        allowed = LEVELS if self.setting == COMPATIBILITY else MODES
        if self.value is not None and self.value not in allowed:
            raise UsageError(f"schema registry {self.setting}: {self.value!r} is not one of {', '.join(allowed)}")
        if self.subjects is None and self.value is None:
            hint = f"set the schema registry's global {self.setting} to one of {', '.join(allowed)}"
            raise UsageError(f"the schema registry's global {self.setting} cannot be reset to a default", hint)
        if self.subjects is not None and self.value == "READONLY_OVERRIDE":
            raise UsageError(
                "mode READONLY_OVERRIDE applies only to the whole schema registry",
                "to make a subject read-only, use mode READONLY",
            )
        if self.force and self.value != IMPORT:
            raise UsageError("--force applies only when the schema registry mode is set to IMPORT")
        for subject in self.subjects or ():
            check_subject(subject)

    def wants(self) -> SnapshotRequest:
        subjects = dict.fromkeys(self.subjects or ())
        return SnapshotRequest(
            resources=(GLOBAL, *map(settings_resource, subjects), *(Resource(SUBJECT, s) for s in subjects))
        )

    def plan(self, snapshot: Snapshot) -> Plan:
        changes, steps, notes, warnings = [], [], [], []
        if self.setting == MODE and lacks_modes(snapshot):
            if self.value not in (None, "READWRITE"):
                raise no_modes_refusal(f"the mode {self.value} cannot be set")
            return Plan(f"set the {MODE}", (), (), ("this schema registry has no modes, and always accepts changes",))
        for subject in (None,) if self.subjects is None else dict.fromkeys(self.subjects):
            before = observed(snapshot, settings_resource(subject))[self.setting]
            if before == self.value:
                notes.append(_outcome(subject, self.setting, before, "already"))
                continue
            if self.setting == COMPATIBILITY:
                refuse_mode(snapshot, subject)
            if subject is not None and not (
                self.is_declared or observed(snapshot, Resource(SUBJECT, subject))["latest"]
            ):
                warnings.append(warning("subject-empty", f"subject {subject} has no versions yet", subject=subject))
            inherited = (snapshot.states.get(GLOBAL) or {}).get(self.setting)
            risk = _risk(self.setting, before or inherited, self.value or inherited)
            changes.append(Change(settings_resource(subject), {self.setting: before}, {self.setting: self.value}))
            step = setting_step(subject, self.setting, before, self.value, risk, force=self.force)
            kept = observed(snapshot, settings_resource(subject)).get(OTHER_CONFIG)
            if kept and (self.setting, self.value) == (COMPATIBILITY, None):  # for a resume between the two requests
                step = step._replace(arguments={**step.arguments, OTHER_CONFIG: kept})
            steps.append(step)
        target = "the schema registry" if self.subjects is None else f"subject {join_names(self.subjects)}"
        wants = SnapshotRequest(resources=tuple(change.resource for change in changes))
        title = f"set the {self.setting} of {target}"
        plan = Plan(title, tuple(changes), tuple(steps), tuple(notes), consequences=tuple(warnings), wants=wants)
        return plan.allowing(IMPORT_OVER_SCHEMAS) if self.force else plan


def _risk(setting: str, before: str | None, after: str | None) -> Risk:
    """A weaker level lets producers break readers; a mode other than READWRITE stops producers that register."""
    if setting == MODE:
        return Risk.SAFE if after == "READWRITE" else Risk.DISRUPTIVE
    return Risk.SAFE if guarantees(before) <= guarantees(after) else Risk.DISRUPTIVE


def guarantees(level: str | None) -> set[str]:
    """Return the checks of a compatibility level, such as 'BACKWARD' and 'BACKWARD TRANSITIVE'."""
    base, _, transitive = (level or "BACKWARD").partition("_")
    directions = {"NONE": set(), "FULL": {"BACKWARD", "FORWARD"}}.get(base, {base})
    return directions | {f"{direction} {transitive}" for direction in directions if transitive}


def setting_step(
    subject: str | None, setting: str, before: str | None, after: str | None, risk: Risk, *, force: bool
) -> Step:
    def sentence(value: str | None) -> str:
        if value is None:
            return f"let {_owner(subject)} follow the registry's global {setting}"
        return f"set the {setting} of {_owner(subject)} to {value}"

    action, about = f"registry.{setting}", (settings_resource(subject),)
    undo = Undo(action, sentence(before), SettingArguments(subject=subject, value=before, force=True), Risk.DISRUPTIVE)
    return Step(action, sentence(after), SettingArguments(subject=subject, value=after, force=force), risk, about, undo)


def _owner(subject: str | None) -> str:
    return "the schema registry" if subject is None else f"subject {subject}"


def _outcome(subject: str | None, setting: str, value: str | None, when: str) -> str:
    state = f"follows the registry's {setting}" if value is None else f"has {setting} {value}"
    return f"{_owner(subject)} {when} {state}"


@action("registry.compatibility", sets_at_once=True)
def set_level(session: Session, arguments: SettingArguments, dry: bool) -> Outcomes:
    subject, level = arguments["subject"], arguments["value"]
    if not dry:
        registry = registry_of(session)
        registry.set_level(subject, level)
        registry.restore_config(subject, arguments.get(OTHER_CONFIG))
    return _done(subject, COMPATIBILITY, level)


def import_over_schemas(registry: SchemaRegistryClient, subject: str | None) -> Consequence | None:
    """Return the warning for the mode IMPORT if the subject, or the whole registry, has schemas."""
    if not (registry.subjects() if subject is None else registry.versions(subject)):
        return None
    message = f"{_owner(subject)} has schemas already, but the mode IMPORT requires that there are none"
    advice = f"{Command('schema import DIR')} sets that mode only while it writes a subject"
    return warning(IMPORT_OVER_SCHEMAS, message, advice, subject=subject)


@action("registry.mode", sets_at_once=True)
def set_mode(session: Session, arguments: SettingArguments, dry: bool) -> Outcomes:
    subject, mode = arguments["subject"], arguments["value"]
    registry = registry_of(session)
    if not dry:
        is_allowed = arguments["force"] or IMPORT_OVER_SCHEMAS in session.allowed
        if mode == IMPORT and not is_allowed and (harm := import_over_schemas(registry, subject)):
            raise OperationFailed(harm.message, "add --force to set the schema registry mode IMPORT anyway")
        registry.set_mode(subject, mode, force=True)  # without force, Confluent drops soft-deleted versions
    return _done(subject, MODE, mode)


def _done(subject: str | None, setting: str, value: str | None) -> Outcomes:
    return explained(settings_resource(subject), _outcome(subject, setting, value, "now"))


SUBJECT_SETTINGS_KIND: Final = ResourceKind(
    "subject-settings", observe=observe_settings, shown_by="schema settings", service="registry"
)
REGISTRY_SETTINGS_KIND: Final = ResourceKind(
    "registry-settings", observe=observe_global_settings, shown_by="schema settings", service="registry"
)
