"""The interface between tiered storage and a bucket or folder.

Callers rely on this, and nothing more: an object is durable when `put` has returned, is never visible in part, and can
be read at once by every node. All methods block, and may be called from several threads at once.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence
from typing import NamedTuple, Protocol

from logctl.common.errors import OperationFailed
from logctl.tier.names import VERIFY_COMMAND


class StoreFault(OperationFailed):
    """The store is unreachable, refuses a request, or has failed. A later attempt may succeed. `is_transient`: the
    store is busy or the network has failed, so the fault can end without a change by the operator."""

    is_transient = False


class ObjectDamaged(StoreFault):
    """The store has answered, and the object does not hold what was uploaded."""


class ObjectMissing(ObjectDamaged):
    """The store has answered, and has no such object. A missing bucket is a plain StoreFault."""

    def __init__(self, url: str, key: str) -> None:
        hint = f"Find all objects missing from the remote store with {VERIFY_COMMAND}"
        super().__init__(f"The object {key} is missing from the remote store {url}", hint)


class StoredObject(NamedTuple):
    key: str
    size_bytes: int
    modified_ms: int


class ObjectStore(Protocol):
    """Keys are relative to the store's URL, with `/` between their parts. Every failure is a StoreFault."""

    @property
    def url(self) -> str:
        """For messages; has no credentials."""

    def put(self, key: str, parts: Iterable[bytes], size_bytes: int) -> None:
        """Create or replace an object. `parts` is read once; an exception that it raises is passed on unchanged."""

    def get(self, key: str, position: int = 0, length: int | None = None) -> bytes | memoryview:
        """A range of the object, by default all of it. Shorter, or empty, where the object ends earlier."""

    def size(self, key: str) -> int: ...

    def delete(self, keys: Sequence[str]) -> None:
        """Keys without an object are no error."""

    def folders(self, folder: str = "") -> list[str]:
        """The names of the folders directly below a folder, sorted."""

    def objects(self, folder: str) -> Iterator[StoredObject]:
        """All objects below a folder, at any depth, in no particular order."""
