"""The section of state files about a Connect cluster: reading, planning and exporting it. No secret is exported.

connectors:
  - name: orders-sink
    state: running
    config: {connector.class: FileStreamSink, topics: orders, password: '${env:SINK_PASSWORD}'}
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any, Final, NamedTuple

from logctl.admin.changes.documents import Value
from logctl.admin.contexts.session import Session
from logctl.admin.journal.applied import Values
from logctl.admin.journal.privacy import is_secret_setting
from logctl.admin.listings.wording import join_names
from logctl.admin.state.compared import Compared, compared_item
from logctl.admin.state.export import Exported, misnamed
from logctl.admin.state.files import Declared, Item, OwnerScope
from logctl.admin.state.hooks import StateFormat
from logctl.admin.state.kind_plan import removed_fields, removed_names
from logctl.admin.state.plan import ServiceOperations
from logctl.admin.team.field_values import PRIVATE
from logctl.security.secrets import HIDDEN
from logctl.services.connect.admin.definitions import ConnectorDefinition, definition_from
from logctl.services.connect.admin.operations import ApplyConnectors, DeleteConnectors
from logctl.services.connect.admin.requests import validated
from logctl.services.connect.admin.rest import ConnectApi
from logctl.services.connect.admin.secret_settings import names_source, with_secrets
from logctl.services.connect.admin.status import (
    Connector,
    connector_names,
    read_connectors,
    unknown_connector,
    with_nulls,
    without_nulls,
)
from logctl.services.connect.model.masking import DEFAULT_RULES, masked_config


class DeclaredConnector(NamedTuple):
    definition: ConnectorDefinition

    def __str__(self) -> str:
        return self.definition.name


def read_connector(value: Value) -> list[DeclaredConnector]:
    value.fields(("name", "config", "state", "initial_state"), required=("name", "config"))
    definition = definition_from(value)
    definition.check()
    return [DeclaredConnector(definition)]


def add_operations(operations: ServiceOperations, session: Session, declared: Declared, *, needs_secrets: bool) -> None:
    """Add the operations that create, change and delete connectors."""
    api = ConnectApi(session)
    wanted = [item.wanted.definition for item in declared.items if isinstance(item.wanted, DeclaredConnector)]
    present = read_connectors(api, [definition.name for definition in wanted])
    operations.compared.extend(
        _compared(item, definition, present.get(definition.name))
        for item, definition in zip(declared.of("connectors"), wanted, strict=True)
    )
    definitions = []
    for definition in wanted:
        connector = present.get(definition.name)
        warnings = None if needs_secrets else operations.report.warnings
        config = with_secrets(session, definition, warnings, connector.config if connector else None)
        nulls = definition.nulls
        if connector is not None:
            extra = [key for key in connector.stored if key not in (*config, *nulls, "name")]
            called = {PRIVATE + key: f"setting {key} of connector {connector.name}" for key in extra}
            removed = removed_fields(declared, operations.report, f"connector/{connector.name}", called)
            kept = {key: connector.stored[key] for key in extra if PRIVATE + key not in removed}
            config = config | without_nulls(kept)
            nulls = nulls if declared.removals.deletes else (*nulls, *connector.nulls)
        definitions.append(definition._replace(config=config, nulls=nulls))
    if definitions:
        operations.given.append(validated(session, ApplyConnectors(tuple(definitions))))
    existing = connector_names(api) if declared.scoped("connectors") or declared.left_behind("connectors") else ()
    if names := removed_names(operations.report, declared, "connectors", existing):
        operations.taken.append(DeleteConnectors(names))


def _compared(item: Item, definition: ConnectorDefinition, connector: Connector | None) -> Compared:
    """Return the connector's state and settings. Of a secret, only the presence is compared."""
    present, rules = (connector.config, connector.rules) if connector else ({}, DEFAULT_RULES)
    secrets = {
        key
        for key, value in (*present.items(), *definition.config.items())
        if HIDDEN in value or names_source(value) or rules.is_secret(key) or is_secret_setting(key, value)
    }

    def values(config: Mapping[str, str], state: str | None) -> Values:
        public = {PRIVATE + key: HIDDEN if key in secrets else value for key, value in config.items() if key != "name"}
        return {**public, "state": state}

    def keeping(kept: Values) -> DeclaredConnector:
        keys = (field.removeprefix(PRIVATE) for field in kept if field != "state")
        config = without_nulls({**definition.config, **{key: present.get(key) for key in keys}})
        return DeclaredConnector(definition._replace(config=config, state=kept.get("state", definition.state)))

    declared = values(definition.config, definition.state)
    compared = compared_item(item, declared, values(present, connector.target_state) if connector else None, keeping)
    shown = (*masked_config(present, rules).items(), *masked_config(definition.config, rules).items())
    return compared._replace(masked={PRIVATE + key for key, value in shown if HIDDEN in value})


def export_connectors(session: Session, scope: OwnerScope, exported: Exported) -> dict[str, Any]:
    api = ConnectApi(session)
    existing = connector_names(api)
    exported.failures.update(
        {name: unknown_connector(name, existing) for name in misnamed(session.cluster, scope, "connectors", existing)}
    )
    documents = []
    chosen = [name for name in existing if scope.covers("connectors", name)]
    for name, connector in read_connectors(api, chosen).items():
        config = {key: value for key, value in connector.masked.items() if key != "name"}
        if masked := [key for key, value in config.items() if HIDDEN in value]:
            exported.left_out.append(
                f"the secrets of connector {name} are not exported: {join_names(masked, 10)}; applying the file "
                f"keeps the connector's current secrets; to create the connector from the file, add references "
                f"such as env:NAME"
            )
        documents.append({"name": name, "state": connector.target_state, "config": with_nulls(config, connector.nulls)})
    return {"connectors": documents}


STATE_FORMAT: Final = StateFormat({"connectors": read_connector}, add_operations, export_connectors)
