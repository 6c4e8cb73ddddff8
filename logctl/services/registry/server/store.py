"""Where the records are kept. A store and its state belong to one event loop."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Protocol

from logctl.services.registry.model.records import Entry
from logctl.services.registry.model.state import RegistryState


class RegistryStore(Protocol):
    state: RegistryState
    cluster_id: str

    async def refresh(self) -> bool:
        """Apply all writes that any instance has answered. Returns False, without them, while the cluster is away."""

    async def begin(self) -> None:
        """Before a decision. If the next `append` succeeds, nothing was written in between. Raises Retriable."""

    async def append(self, entries: Sequence[Entry]) -> None:
        """Write all entries or none, and apply them to the state. Raises RegistryError."""


class MemoryStore:
    """For tests of applications: the state ends with the process."""

    def __init__(self, state: RegistryState) -> None:
        self.state = state
        self.cluster_id = ""

    async def refresh(self) -> bool:
        return True

    async def begin(self) -> None:
        pass

    async def append(self, entries: Sequence[Entry]) -> None:
        for key, value in entries:
            self.state.apply(key, value)
