"""The record with which a service reads, applies and exports its sections of state files."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Mapping
from typing import TYPE_CHECKING, Any, NamedTuple, Protocol

if TYPE_CHECKING:
    from logctl.admin.changes.documents import Value
    from logctl.admin.contexts.session import Session
    from logctl.admin.state.export import Exported
    from logctl.admin.state.files import Declared, OwnerScope
    from logctl.admin.state.plan import ServiceOperations


class AddOperations(Protocol):
    def __call__(
        self, operations: ServiceOperations, session: Session, declared: Declared, *, needs_secrets: bool
    ) -> None:
        """Add the operations that bring the service to the declared state."""


class StateFormat(NamedTuple):
    """The functions of all `StateSection`s of a service."""

    readers: Mapping[str, Callable[[Value], Iterable[object]]]
    """By section, the function that returns what an entry declares."""
    add_operations: AddOperations
    export: Callable[[Session, OwnerScope, Exported], Mapping[str, Any]]
    """Returns the sections by name."""
