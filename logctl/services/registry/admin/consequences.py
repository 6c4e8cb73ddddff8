"""What a change in the schema registry means for producers and consumers."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Final

from logctl.admin.changes.consequence import Consequence, Severity, note, notes_only, warning
from logctl.admin.changes.operation import Plan
from logctl.admin.changes.snapshot import SnapshotRequest, observe
from logctl.admin.contexts.session import Session
from logctl.admin.listings.wording import counted, join_names
from logctl.common.advice import Command
from logctl.schemas.registry_client import IMPORT
from logctl.services.registry.admin.connection import registry_of
from logctl.services.registry.admin.settings import (
    COMPATIBILITY,
    GLOBAL,
    IMPORT_OVER_SCHEMAS,
    MODE,
    guarantees,
    import_over_schemas,
    settings_resource,
)
from logctl.services.registry.admin.subjects import LIVE

_GUARANTEES: Final = {
    "BACKWARD": "new consumers can read records of the previous version",
    "BACKWARD TRANSITIVE": "new consumers can read records of all earlier versions",
    "FORWARD": "consumers of the previous version can read new records",
    "FORWARD TRANSITIVE": "consumers of all earlier versions can read new records",
}


@notes_only
def setting_consequences(plan: Plan, session: Session) -> Iterator[Consequence]:
    """Yield the checks that a weaker compatibility level drops, and the producers that a mode stops."""
    before = {change.resource: change.before or {} for change in plan.changes}
    defaults = observe(session, SnapshotRequest(resources=(GLOBAL,))).states.get(GLOBAL) or {}
    for step in plan.steps:
        kind, _, setting = step.action.partition(".")
        if kind != "registry":
            continue
        subject, default = step.arguments["subject"], defaults.get(setting)
        old = before.get(settings_resource(subject), {}).get(setting) or default
        new = step.arguments["value"] or (None if subject is None else default)
        owner = f"subjects without their own {setting}" if subject is None else f"subject {subject}"
        if setting == COMPATIBILITY and (lost := sorted(guarantees(old) - guarantees(new))):
            checks = ", or that ".join(_GUARANTEES.get(name, name) for name in lost)
            message = f"for {owner}, the registry no longer checks that {checks}"
            yield note("compatibility-lowered", message, subject=subject, before=old, after=new)
        elif setting != COMPATIBILITY and new not in (None, "READWRITE"):
            message = f"in mode {new}, a producer that registers a new schema for {owner} fails"
            yield note("registration-refused", message, subject=subject, mode=new)


def overridden_setting_consequences(plan: Plan, session: Session) -> Iterator[Consequence]:
    """Yield the subjects whose own mode or level defeats a global change: they still accept what the change refuses."""
    for step in plan.steps:
        kind, _, setting = step.action.partition(".")
        if kind != "registry" or step.arguments["subject"] is not None:
            continue
        registry, value = registry_of(session), step.arguments["value"]
        if setting == MODE and value in ("READONLY", "IMPORT"):
            names = [name for name in registry.subjects(deleted=True) if registry.mode(name) == "READWRITE"]
            effect = "their own mode READWRITE, and still accept new schemas"
        elif setting == COMPATIBILITY and (checks := guarantees(value)):
            levels = {name: registry.level(name) for name in registry.subjects()}
            names = [name for name, level in levels.items() if level and not checks <= guarantees(level)]
            effect = f"their own level, which checks less than {value}"
        else:
            continue
        if names:
            message = (
                f"the global {setting} does not apply to {counted(len(names), 'subject')} ({join_names(names, 10)})"
            )
            advice = f"let subjects follow it with {Command(t'schema {setting} default SUBJECT...')}"
            advice += ", or use the mode READONLY_OVERRIDE" * (value == "READONLY")
            entry = warning("setting-overridden", f"{message}: such subjects keep {effect}", advice, subjects=names)
            yield entry if setting == MODE else entry._replace(severity=Severity.NOTE)


def import_mode_consequences(plan: Plan, session: Session) -> Iterator[Consequence]:
    """Yield the subjects with schemas that get the mode IMPORT. A step that only restores that mode is left out."""
    for step in plan.steps:
        if step.action != "registry.mode" or step.arguments["value"] != IMPORT:
            continue
        is_restored = step.arguments["force"] and IMPORT_OVER_SCHEMAS not in plan.allowed
        if not is_restored and (harm := import_over_schemas(registry_of(session), step.arguments["subject"])):
            yield harm


@notes_only
def deleted_version_consequences(plan: Plan, session: Session) -> Iterator[Consequence]:
    """Yield what a soft deletion means; the step of a permanent deletion states its own loss."""
    for resource, before, after in plan.changes:
        old, new = ((state or {}).get("versions", {}) for state in (before, after))
        deleted = sorted(int(version) for version, state in old.items() if state == LIVE != new.get(version))
        if resource.kind == "subject" and deleted:
            message = (
                f"existing records of subject {resource.name} stay readable, but a producer of a deleted version "
                "fails if it has auto.register.schemas=false"
            )
            yield note("versions-deleted", message, subject=resource.name, versions=deleted)
