"""The list of services, and the records with which a service declares what it adds to the suite.

Each service has a module `plugin` with one `PLUGIN`. Most commands read all declarations, so a declaration imports only
this module, and names its code as text: 'package.module' or 'package.module:function', imported on use by `load`.
"""

from __future__ import annotations

from collections.abc import Callable
from functools import cache
from importlib import import_module
from typing import Any, Final, NamedTuple

SERVICES: Final = [
    "logctl.services.registry.plugin",
    "logctl.services.connect.plugin",
    "logctl.services.sql.plugin",
    "logctl.services.mirror.plugin",
    "logctl.services.exporter.plugin",
]
"""Health checks, flags and dashboard views follow this order."""


class ResourceKind(NamedTuple):
    """A kind of resource that plans observe or change."""

    name: str
    actions: str = ""
    """The module whose ACTIONS carry out the steps 'NAME.VERB'."""
    observe: str = ""
    """The `snapshot.Observer` of such resources. A name without a module lies in the module of the actions."""
    shown_by: str = "config list"
    """The command that shows such a resource."""
    needs_broker: bool = True
    service: str = ""
    """The HTTP service that holds the resources, which then need no broker."""
    previews_states: bool = True
    """False: only the steps of a preview show the change."""
    name_ends_at: str = ""
    """The operator confirms with the part of the resource's name before this character."""
    names_plan: bool = False
    """A plan with such a resource is confirmed by that resource's name alone."""
    implies: tuple[str, ...] = ()
    """The kinds that change along with this kind, and that a confirmation does not name."""
    applies_despite_failure: bool = False
    """A failed step may have taken effect, so an undo includes the step."""

    @property
    def observer(self) -> str:
        """The full name of the observer."""
        return self.observe if ":" in self.observe else f"{self.actions}:{self.observe}"


class ServiceCheck(NamedTuple):
    """A health check that runs only where the cluster has the service; see `causes/services.py`."""

    name: str
    title: str
    findings: str
    """(cluster, view, deadline, *, is_named) -> findings, or None if the cluster has no such service."""
    causes: str = ""
    """(unexplained findings) -> causes. The findings that are left get a general cause."""


class Plugin(NamedTuple):
    """What one service adds to the suite."""

    resources: tuple[ResourceKind, ...] = ()
    check: ServiceCheck | None = None
    filter_backlogs: str = ""
    """(cluster, topics, backlogs, deadline) -> the backlogs of groups that are a fault."""
    amend_group_cause: str = ""
    """(cause, group): replaces the cause's hint and remedies if the group belongs to the service."""


@cache
def plugins() -> tuple[Plugin, ...]:
    """Return the declarations of all services."""
    return tuple(import_module(module).PLUGIN for module in SERVICES)


def load(name: str) -> Any:
    """Import and return the module, or the module's attribute, that a declaration names."""
    module, _, attribute = name.partition(":")
    return getattr(import_module(module), attribute) if attribute else import_module(module)


def hooks(field: Callable[[Plugin], str]) -> list[Any]:
    """Import and return what each service names in an optional field of its declaration."""
    return [load(name) for name in map(field, plugins()) if name]
