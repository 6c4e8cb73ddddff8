"""The sections of state files about a schema registry: reading, planning and exporting them.

registry: {compatibility: BACKWARD}
schemas:
  - subject: orders-value
    file: orders.avsc                   # relative to the state file; or `schema`, the text, with `format`
    references: {shop.Customer: customer}
    compatibility: FULL
"""

from __future__ import annotations

import os
from collections.abc import Collection, Mapping
from graphlib import CycleError, TopologicalSorter
from typing import Any, Final, NamedTuple

from logctl.admin.changes.documents import Value
from logctl.admin.changes.drift import LATEST_VERSION
from logctl.admin.changes.operation import Operation, Plan, Risk
from logctl.admin.changes.snapshot import Snapshot, SnapshotRequest, observe
from logctl.admin.contexts.session import Session
from logctl.admin.listings.wording import join_names
from logctl.admin.state.compared import Compared, compared_item
from logctl.admin.state.drift_text import version_advice
from logctl.admin.state.export import Exported, misnamed
from logctl.admin.state.files import Declared, Item, OwnerScope
from logctl.admin.state.hooks import StateFormat
from logctl.admin.state.kind_plan import removed_names
from logctl.admin.state.plan import ServiceOperations
from logctl.common.errors import UsageError
from logctl.schemas.compatibility import LEVELS
from logctl.schemas.registry_client import (
    LATEST,
    RegisteredVersion,
    SchemaReference,
    SchemaRegistryClient,
    SchemaSource,
)
from logctl.schemas.registry_loader import MissingReference
from logctl.services.registry.admin.connection import registry_of
from logctl.services.registry.admin.delete import DeleteSchemas
from logctl.services.registry.admin.register import RegisterSchema
from logctl.services.registry.admin.schema_files import EXTENSIONS, parse_references, read_schema
from logctl.services.registry.admin.settings import COMPATIBILITY, SetRegistrySetting
from logctl.services.registry.admin.subjects import unknown_subject
from logctl.services.registry.admin.verdict import with_numbered_references

_SUBJECT_FIELDS: Final = ("subject", "file", "schema", "format", "references", "compatibility")


class DeclaredRegistry(NamedTuple):
    compatibility: str

    def __str__(self) -> str:
        return "compatibility"


class DeclaredSubject(NamedTuple):
    """`source`: the wanted latest version. None, as a `compatibility` of None: not managed."""

    name: str
    source: SchemaSource | None
    compatibility: str | None
    origin: str

    def __str__(self) -> str:
        return self.name


def read_registry(value: Value) -> list[DeclaredRegistry]:
    return [DeclaredRegistry(_level(value.fields(("compatibility",), required=("compatibility",))["compatibility"]))]


def read_subject(value: Value) -> list[DeclaredSubject]:
    fields = value.fields(_SUBJECT_FIELDS, required=("subject",))
    level = _level(fields["compatibility"]) if "compatibility" in fields else None
    has_schema = "file" in fields or "schema" in fields
    if "file" in fields and "schema" in fields:
        raise value.wrong("a subject cannot have both the fields `file` and `schema`")
    if not has_schema and (level is None or "format" in fields or "references" in fields):
        raise value.wrong("the subject needs the field `file` or `schema`")
    origin = fields["file"].text() if "file" in fields else f"the schema of {value.where}"
    return [DeclaredSubject(fields["subject"].text(), _source(value, fields) if has_schema else None, level, origin)]


def _source(value: Value, fields: Mapping[str, Value]) -> SchemaSource:
    schema_type = fields["format"].text().upper() if "format" in fields else None
    if schema_type not in (*EXTENSIONS, None) or (schema_type is None and "schema" in fields):
        raise fields.get("format", value).wrong("the schema's `format` must be avro, json or protobuf")
    references = fields["references"].pairs() if "references" in fields else {}
    targets = {name: target.text() for name, target in references.items()}
    text = (fields.get("schema") or fields["file"]).text()
    try:
        if "schema" in fields:
            return SchemaSource(str(schema_type), text, parse_references(targets))
        path = os.path.join(os.path.dirname(value.file) or ".", os.path.expanduser(text))
        return read_schema(path, schema_type, parse_references(targets))
    except UsageError as error:
        raise value.wrong(error.message, error.hint.replace("--format ", "format: ")) from None


def _level(value: Value) -> str:
    if value.text().upper() not in LEVELS:
        raise value.wrong(f"the compatibility level must be one of {', '.join(LEVELS)}")
    return value.text().upper()


class _Destructive(NamedTuple):
    """An operation whose steps all count as destructive."""

    operation: Operation

    def check(self) -> None:
        self.operation.check()

    def wants(self) -> SnapshotRequest:
        return self.operation.wants()

    def plan(self, snapshot: Snapshot) -> Plan:
        plan = self.operation.plan(snapshot)
        return plan._replace(steps=tuple(step._replace(risk=Risk.DESTRUCTIVE) for step in plan.steps))


def add_operations(operations: ServiceOperations, session: Session, declared: Declared, *, needs_secrets: bool) -> None:
    """Add the operations that give the registry its declared levels and subjects."""
    registry = registry_of(session)
    subjects = {str(item.wanted): item.wanted for item in declared.items if isinstance(item.wanted, DeclaredSubject)}
    level = next((item.wanted[0] for item in declared.items if isinstance(item.wanted, DeclaredRegistry)), None)
    if level is not None:
        operations.given.append(SetRegistrySetting(COMPATIBILITY, level, None))
    referenced = {target for subject in subjects.values() for target in _targets(subject)}
    next_versions: dict[str, int] = {}
    for subject in _referenced_first(subjects):
        if subject.compatibility is not None:
            operations.given.append(
                SetRegistrySetting(COMPATIBILITY, subject.compatibility, (subject.name,), is_declared=True)
            )
        if subject.source is None:
            continue
        references = (entry for entry in subject.source.references if entry.subject in next_versions)
        pending = frozenset(name for _, name, version in references if version in (-1, next_versions[name]))
        new_level = _new_level(registry, subject, level)
        register = RegisterSchema(subject.name, subject.source, subject.origin, level=new_level, pending=pending)
        operations.given.append(register._replace(is_declared=True))
        if subject.name in referenced:
            next_versions |= _next_version(session, register)
        session.deadline.renew()
    existing = registry.subjects() if declared.concerns("schemas") else ()
    for item in declared.items:
        if isinstance(item.wanted, DeclaredRegistry | DeclaredSubject):
            compared = _compared(registry, item, item.wanted, existing)
            if isinstance(item.wanted, DeclaredSubject) and item.wanted.name in existing and item.wanted.source:
                latest, found = _versions(registry, item.wanted, next_versions, with_deleted=declared.checks_drift)
                compared = compared._replace(versions=(latest, found.version if found else latest + 1))
                older = found if found and latest and latest != found.version else None
                if older and declared.checks_drift:
                    compared = compared._replace(unrecorded={LATEST_VERSION: (str(latest), str(older.version))})
                elif older:
                    operations.report.unmet.append(_newer_version_warning(latest, older, item.where))
            operations.compared.append(compared)
            session.deadline.renew()
    if extra := removed_names(operations.report, declared, "schemas", existing):
        refusal = "subject {} is in no state file, but cannot be deleted: a schema in the state files refers to it"
        operations.report.refused.extend(refusal.format(name) for name in extra if name in referenced)
        operations.taken.append(_Destructive(DeleteSchemas(extra)))


def _compared(
    registry: SchemaRegistryClient, item: Item, wanted: DeclaredRegistry | DeclaredSubject, existing: Collection[str]
) -> Compared:
    """Return the existence and the level."""
    name, has_schema = (wanted.name, bool(wanted.source)) if isinstance(wanted, DeclaredSubject) else (None, False)
    is_missing = has_schema and name not in existing
    present = None if is_missing else {"compatibility": wanted.compatibility and registry.level(name)}

    def keeping(kept: Mapping[str, Any]) -> object:
        keeps_version = LATEST_VERSION in kept
        declaration = wanted._replace(source=None) if isinstance(wanted, DeclaredSubject) and keeps_version else wanted
        return declaration._replace(compatibility=kept.get("compatibility", wanted.compatibility))

    compared = compared_item(item, {"compatibility": wanted.compatibility}, present, keeping)
    return compared._replace(versions=(0, 1)) if is_missing else compared


def _versions(
    registry: SchemaRegistryClient, subject: DeclaredSubject, changing: Collection[str], *, with_deleted: bool
) -> tuple[int, RegisteredVersion | None]:
    """Return the latest version's number, and the version with the declared schema. A schema that the subject lacks is
    an edit, and so is a schema that follows the latest version of a `changing` subject."""
    assert subject.source is not None
    latest = max(registry.versions(subject.name), default=0)
    if any(entry.version == -1 and entry.subject in changing for entry in subject.source.references):
        return latest, None
    try:
        source = with_numbered_references(registry, subject.source)
    except MissingReference:
        return latest, None
    found = registry.lookup(subject.name, source)
    if found is None and with_deleted:
        found = registry.lookup(subject.name, source, deleted=True)
    return latest, found


def _newer_version_warning(latest: int, declared: RegisteredVersion, where: str) -> str:
    return (
        f"subject {declared.subject} already has this schema as version {declared.version}, id {declared.id}; "
        f"the latest version is {latest}; {version_advice(declared.subject, latest, declared.version, where)}"
    )


def _targets(subject: DeclaredSubject) -> set[str]:
    return {reference.subject for reference in subject.source.references} if subject.source else set()


def _referenced_first(subjects: Mapping[str, DeclaredSubject]) -> list[DeclaredSubject]:
    graph = {name: sorted((_targets(subject) & subjects.keys()) - {name}) for name, subject in subjects.items()}
    try:
        return [subjects[name] for name in TopologicalSorter(graph).static_order()]
    except CycleError as error:
        raise UsageError(f"the references of the declared schemas form a cycle: {' -> '.join(error.args[1])}") from None


def _new_level(registry: SchemaRegistryClient, subject: DeclaredSubject, of_registry: str | None) -> str | None:
    """The level that the plan's earlier steps give the subject; None if they do not change it."""
    if subject.compatibility is None and of_registry is None:
        return None
    wanted = subject.compatibility or registry.level(subject.name) or of_registry
    return None if wanted == registry.effective_level(subject.name) else wanted


def _next_version(session: Session, register: RegisterSchema) -> dict[str, int]:
    """The subject with the version that the operation adds, if it adds one."""
    plan = register.plan(observe(session, register.wants()))
    return {change.resource.name: change.after["latest"] for change in plan.changes if change.after}


def export_schemas(session: Session, scope: OwnerScope, exported: Exported) -> dict[str, Any]:
    """The latest version and the own level of each subject; with all subjects, the registry's level too."""
    registry = registry_of(session)
    existing = registry.subjects()
    exported.failures.update(
        {name: unknown_subject(registry, name) for name in misnamed(session.cluster, scope, "schemas", existing)}
    )
    latest, levels = {}, {}
    for name in (name for name in existing if scope.covers("schemas", name)):
        if (entry := registry.version(name)) is not None:
            latest[name], levels[name] = entry, registry.level(name)
        session.deadline.renew()
    if with_rules := [name for name, entry in latest.items() if entry.source.extras]:
        exported.left_out.append(
            f"subjects whose metadata and rule sets are not exported: {join_names(with_rules, 10)}"
        )
    level = registry.level(None) if scope.of("schemas") == ("*",) else None
    subjects = [_subject_document(entry, levels[name], latest) for name, entry in latest.items()]
    return {**({"registry": {"compatibility": level}} if level else {}), "schemas": subjects}


def _subject_document(
    entry: RegisteredVersion, level: str | None, latest: Mapping[str, RegisteredVersion]
) -> dict[str, Any]:
    def target(reference: SchemaReference) -> str:
        """Another registry numbers the versions anew, so the latest version of an exported subject has no number."""
        is_latest = reference.subject in latest and latest[reference.subject].version == reference.version
        return f"{reference.subject}:{LATEST if is_latest else reference.version}"

    references = {reference.name: target(reference) for reference in entry.source.references}
    return {
        "subject": entry.subject,
        **({"compatibility": level} if level else {}),
        "format": entry.source.schema_type.lower(),
        **({"references": references} if references else {}),
        "schema": entry.source.text,
    }


STATE_FORMAT: Final = StateFormat({"registry": read_registry, "schemas": read_subject}, add_operations, export_schemas)
