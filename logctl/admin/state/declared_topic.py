"""A topic as a file declares it, whatever the file's format."""

from __future__ import annotations

from typing import NamedTuple

from logctl.admin.changes.documents import Value
from logctl.common.amounts import plain_setting
from logctl.common.errors import UsageError


class DeclaredTopic(NamedTuple):
    """A count of None is left to the cluster, and with `configs` None the settings are not managed.

    `throttle_bytes_per_s` and `batch` limit a move of the topic's replicas. A topic that `is_skipped` is neither
    created, changed nor deleted."""

    name: str
    partitions: int | None = None
    replication_factor: int | None = None
    configs: dict[str, str] | None = None
    throttle_bytes_per_s: int | None = None
    batch: int | None = None
    is_skipped: bool = False
    description: str = ""

    def __str__(self) -> str:
        return self.name


def declared_setting(name: str, text: str, position: Value) -> str:
    """Return a setting's value without units. Raises UsageError with the position."""
    try:
        return plain_setting(name, text)
    except UsageError as error:
        raise position.wrong(error.reason, error.hint) from None
