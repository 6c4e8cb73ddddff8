"""Changes of connectors that need files or answers before they can be planned."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import NamedTuple

from logctl.admin.changes.snapshot import observe
from logctl.admin.contexts.session import Session
from logctl.common.errors import OperationFailed, UsageError
from logctl.common.patterns import matching, report_listed, require_matches
from logctl.security.secret_sources import resolve_nonempty
from logctl.security.secrets import Secret
from logctl.services.connect.admin.actions import check_settings
from logctl.services.connect.admin.definitions import ConnectorDefinition, read_definitions
from logctl.services.connect.admin.offsets import ChangeOffsets, check_offsets, parse_offsets
from logctl.services.connect.admin.operations import (
    ApplyConnectors,
    DeleteConnectors,
    RestartConnectors,
    SetConnectorState,
)
from logctl.services.connect.admin.plugins import CLASS, masking_rules
from logctl.services.connect.admin.rest import ConnectApi
from logctl.services.connect.admin.secret_settings import refuse_clear_secrets, settings_to_read, with_secrets
from logctl.services.connect.admin.status import connector_names, read_connector, unknown_connector
from logctl.services.connect.model.masking import DEFAULT_RULES, revealed

NamedOperation = DeleteConnectors | SetConnectorState | RestartConnectors


def validated(session: Session, operation: ApplyConnectors) -> ApplyConnectors:
    """The operation, after the worker has accepted all settings that would change. Raises OperationFailed."""
    operation.check()
    api = ConnectApi(session)
    errors = []
    for step in operation.plan(observe(session, operation.wants())).steps:
        try:
            check_settings(api, step.action, step.arguments)
        except OperationFailed as error:
            errors.append(error)
        session.deadline.renew()
    if errors:
        raise OperationFailed("; ".join(error.message for error in errors), errors[0].hint)
    return operation


class ApplyConnectorFiles(NamedTuple):
    paths: tuple[str, ...]
    name: str | None = None

    def check(self) -> None:
        pass

    def resolve(self, session: Session) -> ApplyConnectors:
        definitions = read_definitions(self.paths, self.name)
        session.deadline.renew()  # stdin may have taken long
        ApplyConnectors(definitions).check()
        resolved = (definition._replace(config=with_secrets(session, definition)) for definition in definitions)
        return validated(session, ApplyConnectors(tuple(resolved)))


class Selected(NamedTuple):
    """An operation for the connectors that it names, and for those that match a pattern."""

    operation: NamedOperation
    patterns: tuple[str, ...] = ()

    def check(self) -> None:
        if not self.operation.names and not self.patterns:
            raise UsageError("no connector was named", "give connector names, or a pattern with --matching")
        self.operation.check()

    def resolve(self, session: Session) -> NamedOperation:
        operation = self.operation
        existing = connector_names(ConnectApi(session))
        may_be_missing = isinstance(operation, DeleteConnectors) and operation.if_exists
        for name in operation.names:
            if name not in existing and not may_be_missing:
                raise unknown_connector(name, existing)
        report_listed(self.patterns, existing, "connector", session.front_end.warn)
        matched = matching(existing, self.patterns)
        return operation._replace(names=tuple(dict.fromkeys((*operation.names, *matched))))


def _required(session: Session, patterns: Sequence[str], existing: Sequence[str]) -> list[str]:
    """Return the connectors that match. Raises as `require_matches`."""
    for sentence in require_matches(patterns, existing, "connector"):
        session.front_end.warn(sentence)
    return matching(existing, patterns)


class PatchSettings(NamedTuple):
    """Set and remove some settings of the named or matching connectors, and keep their others."""

    name: str
    settings: Mapping[str, str | Secret]
    unset: tuple[str, ...] = ()
    is_pattern: bool = False

    def check(self) -> None:
        if not self.settings and not self.unset:
            raise UsageError(
                "no connector setting was given", "give a connector setting as NAME=VALUE, or --unset NAME"
            )
        if both := sorted(set(self.unset).intersection(self.settings)):
            raise UsageError(
                f"connector setting {both[0]} is both set and unset",
                f"give either {both[0]}=VALUE or --unset {both[0]}",
            )
        if "name" in (*self.settings, *self.unset) or CLASS in self.unset:
            raise UsageError(f"a connector's name cannot be changed, and its setting {CLASS} cannot be unset")
        refuse_clear_secrets(self.settings, DEFAULT_RULES)

    def resolve(self, session: Session) -> ApplyConnectors:
        api = ConnectApi(session)
        existing = connector_names(api)
        names = _required(session, [self.name], existing) if self.is_pattern else [self.name]
        given = dict(self.settings)
        definitions = []
        for name in names:
            if (present := read_connector(api, name)) is None:
                raise unknown_connector(name, existing)
            kept = {key: value for key, value in present.config.items() if key not in self.unset}
            rules = masking_rules(api, kept | _revealed(given))
            refuse_clear_secrets(given, rules)
            for key in settings_to_read(session, name, given, rules):
                given[key] = resolve_nonempty(revealed(given[key]), key, session.ask)
                session.deadline.renew()
            nulls = tuple(key for key in present.nulls if key not in self.unset)
            definitions.append(ConnectorDefinition(name, kept | _revealed(given), nulls=nulls))
        return validated(session, ApplyConnectors(tuple(definitions)))


def _revealed(settings: Mapping[str, str | Secret]) -> dict[str, str]:
    return {key: str(revealed(value)) for key, value in settings.items()}


class SetOffsets(NamedTuple):
    name: str
    sink_offsets: Mapping[str, str]
    partition: str | None
    offset: str | None
    file: str | None

    def check(self) -> None:
        pass

    def resolve(self, session: Session) -> ChangeOffsets:
        offsets = parse_offsets(self.sink_offsets, self.partition, self.offset, self.file)
        warnings = check_offsets(ConnectApi(session), self.name, offsets)
        return ChangeOffsets(self.name, offsets, warnings)
