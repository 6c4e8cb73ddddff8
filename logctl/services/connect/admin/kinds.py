"""Declares what plans can observe and do for connectors."""

from typing import Final

from logctl.admin.changes.resource_kinds import ResourceKind
from logctl.services.connect.admin.actions import ACTIONS
from logctl.services.connect.admin.consequences import connector_consequences, reset_consequences
from logctl.services.connect.admin.observers import observe_connectors

CONNECTOR_KIND: Final = ResourceKind(
    "connector",
    actions=ACTIONS,
    observe=observe_connectors,
    consequences=(connector_consequences, reset_consequences),
    service="connect",
    previews_states=False,
    applies_despite_failure=True,  # the worker may store a change, and a task then fail because of it
)
