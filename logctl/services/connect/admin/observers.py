"""Connectors and plugins in a snapshot. The observed state has masked settings, so that it can be shown and stored."""

from __future__ import annotations

from typing import Final

from logctl.admin.changes.resource_kinds import ResourceKind
from logctl.admin.changes.snapshot import ObservedStates, Resource, Snapshot, State
from logctl.admin.contexts.session import Session
from logctl.services.connect.admin.plugins import definitions_of, password_names
from logctl.services.connect.admin.rest import ConnectApi
from logctl.services.connect.admin.status import (
    RUNNING,
    Connector,
    Instance,
    connector_names,
    read_connectors,
    unknown_connector,
)

CONNECTOR: Final = "connector"
NAMES: Final = "connector-names"
PLUGIN: Final = "connector-plugin"


class ObservedConnector(dict[str, object]):
    """The state of a connector. Planning compares the secrets of `connector`, which no document of the state has."""

    def __init__(self, connector: Connector) -> None:
        super().__init__(config=connector.masked, state=connector.target_state)
        self.connector = connector


def observe_connectors(session: Session, names: tuple[str, ...]) -> ObservedStates:
    found = read_connectors(ConnectApi(session), list(dict.fromkeys(names)))
    return ObservedStates({name: ObservedConnector(connector) for name, connector in found.items()}, {})


def observe_names(session: Session, names: tuple[str, ...]) -> ObservedStates:
    return ObservedStates({names[0]: {"names": connector_names(ConnectApi(session))}}, {})


def observe_plugins(session: Session, names: tuple[str, ...]) -> ObservedStates:
    api = ConnectApi(session)
    states: dict[str, State] = {}
    masked, shown = api.context_rules.masked, api.context_rules.shown
    for name in names:
        passwords = password_names(api, name)
        settings = [] if passwords is None else [*definitions_of(api, name)]
        states[name] = {"passwords": passwords, "settings": settings, "masked": [*masked], "shown": [*shown]}
    return ObservedStates(states, {})


def connector_in(snapshot: Snapshot, name: str) -> Connector | None:
    state = snapshot.states.get(Resource(CONNECTOR, name))
    if state is None or isinstance(state, ObservedConnector):
        return None if state is None else state.connector
    # A playbook's plan has projected the state from its earlier steps.
    config = {key: value for key, value in state.get("config", {}).items() if value is not None}
    return Connector(name, "unknown", config, instance=Instance(None, state.get("state", RUNNING)))


def existing_in(snapshot: Snapshot, name: str) -> Connector:
    """Raises NotFound."""
    connector = connector_in(snapshot, name)
    if connector is None:
        raise unknown_connector(name)
    return connector


CONNECTOR_NAMES_KIND: Final = ResourceKind("connector-names", observe=observe_names, service="connect")
CONNECTOR_PLUGIN_KIND: Final = ResourceKind("connector-plugin", observe=observe_plugins, service="connect")
