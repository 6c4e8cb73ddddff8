"""The operations that make a schema registry and a Connect cluster what state files declare.

The services are read before the plan, because the operations depend on what exists: which subjects and connectors are
undeclared, and which references will have a new version. As for topics, nothing is removed without `delete`, not even
a connector's setting, and then only within one owner's scope. An owner whose files lack the section removes nothing.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from graphlib import CycleError, TopologicalSorter
from typing import TYPE_CHECKING, NamedTuple

from logctl.admin.changes.operation import Operation, Plan, Risk
from logctl.admin.changes.snapshot import Snapshot, SnapshotRequest, observe
from logctl.admin.state.files import Declared
from logctl.admin.state.plan import KindPlan, ServiceOperations, is_undeclared
from logctl.admin.state.service_files import DeclaredConnector, DeclaredRegistry, DeclaredSubject
from logctl.common.errors import UsageError
from logctl.services.connect.admin.operations import ApplyConnectors, DeleteConnectors
from logctl.services.connect.admin.requests import validated
from logctl.services.connect.admin.rest import ConnectApi
from logctl.services.connect.admin.secret_settings import with_secrets
from logctl.services.connect.admin.status import connector_names, read_connectors
from logctl.services.registry.admin.client import SchemaRegistryClient, registry_of
from logctl.services.registry.admin.delete import DeleteSchemas
from logctl.services.registry.admin.register import RegisterSchema
from logctl.services.registry.admin.settings import COMPATIBILITY, SetRegistrySetting

if TYPE_CHECKING:
    from logctl.admin.contexts.session import Session


def service_operations(session: Session, declared: Declared, delete: bool, needs_secrets: bool) -> ServiceOperations:
    """`needs_secrets`: a secret that cannot be read is an error, not a warning. Raises NoService."""
    found = ServiceOperations([], [], KindPlan([], [], [], [], []))
    if declared.of("registry") or declared.of("schemas") or declared.scoped("schemas"):
        _add_schemas(found, session, declared, delete)
    if declared.of("connectors") or declared.scoped("connectors"):
        _add_connectors(found, session, declared, delete, needs_secrets)
    session.deadline.renew()
    return found


def _undeclared(report: KindPlan, declared: Declared, kind: str, noun: str, existing: Iterable[str]) -> tuple[str, ...]:
    """The names that `delete` would remove."""
    wanted = {str(item.wanted) for item in declared.of(kind)}
    names = []
    for name in (name for name in existing if name not in wanted):
        owners = declared.claimants(kind, name)
        if len(owners) == 1 and (owners[0], kind) not in declared.sections:
            kept = (
                f"even with --delete, no {noun} in the scope of owner {owners[0]} (`scope.{kind}`) is deleted: "
                f"that owner's state files have no section `{kind}` to declare which {noun}s should exist"
            )
            report.warnings.extend({kept} - set(report.warnings))
        elif is_undeclared(declared, report, kind, name, f"{noun} {name}"):
            names.append(name)
    return tuple(names)


# -- schemas -----------------------------------------------------------------------------------------------------------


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


def _add_schemas(found: ServiceOperations, session: Session, declared: Declared, delete: bool) -> None:
    registry = registry_of(session.cluster, session.deadline)
    subjects = {str(item.wanted): item.wanted for item in declared.items if isinstance(item.wanted, DeclaredSubject)}
    level = next((item.wanted[0] for item in declared.items if isinstance(item.wanted, DeclaredRegistry)), None)
    if level is not None:
        found.given.append(SetRegistrySetting(COMPATIBILITY, level, None))
    referenced = {target for subject in subjects.values() for target in _targets(subject)}
    next_versions: dict[str, int] = {}
    for subject in _referenced_first(subjects):
        if subject.compatibility is not None:
            found.given.append(
                SetRegistrySetting(COMPATIBILITY, subject.compatibility, (subject.name,), is_declared=True)
            )
        if subject.source is None:
            continue
        references = (entry for entry in subject.source.references if entry.subject in next_versions)
        pending = frozenset(name for _, name, version in references if version in (-1, next_versions[name]))
        new_level = _new_level(registry, subject, level)
        register = RegisterSchema(subject.name, subject.source, subject.origin, level=new_level, pending=pending)
        found.given.append(register._replace(is_declared=True))
        if subject.name in referenced:
            next_versions |= _next_version(session, register)
        session.deadline.renew()
    existing = registry.subjects() if declared.scoped("schemas") else ()
    extra = _undeclared(found.report, declared, "schemas", "subject", existing)
    if delete and extra:
        refusal = "subject {} is in no state file, but cannot be deleted: a schema in the state files refers to it"
        found.report.refused.extend(refusal.format(name) for name in extra if name in referenced)
        found.taken.append(_Destructive(DeleteSchemas(extra)))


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
    plan = register.plan(observe(session.cluster, register.wants(), session.deadline))
    return {change.resource.name: change.after["latest"] for change in plan.changes if change.after}


# -- connectors --------------------------------------------------------------------------------------------------------


def _add_connectors(
    found: ServiceOperations, session: Session, declared: Declared, delete: bool, needs_secrets: bool
) -> None:
    api = ConnectApi(session.cluster, session.deadline)
    wanted = [item.wanted.definition for item in declared.items if isinstance(item.wanted, DeclaredConnector)]
    present = read_connectors(api, [definition.name for definition in wanted])
    definitions = []
    for definition in wanted:
        connector = present.get(definition.name)
        warnings = None if needs_secrets else found.report.warnings
        config = with_secrets(session, definition, warnings, connector.config if connector else None)
        if connector is not None and not delete:
            kept = {key: value for key, value in connector.config.items() if key not in config and key != "name"}
            found.report.undeclared.extend(f"setting {key} of connector {connector.name}" for key in kept)
            config |= kept
        definitions.append(definition._replace(config=config))
    if definitions:
        found.given.append(validated(session, ApplyConnectors(tuple(definitions))))
    existing = connector_names(api) if declared.scoped("connectors") else ()
    extra = _undeclared(found.report, declared, "connectors", "connector", existing)
    if delete and extra:
        found.taken.append(DeleteConnectors(extra))
