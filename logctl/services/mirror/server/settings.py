"""What `mirror run` gives to an instance."""

from __future__ import annotations

from collections.abc import Callable, Collection
from typing import NamedTuple, Protocol

from logctl.client.connection.client import Client
from logctl.client.deadline import Deadline
from logctl.services.mirror.model.account import SourceAccount
from logctl.services.mirror.model.control import MirrorControl
from logctl.services.mirror.model.definition import MirrorDefinition
from logctl.services.mirror.model.instance_status import MirrorProblem


class MirrorSchemas(Protocol):
    """The two schema registries. The command line supplies them, because services may not import `admin`."""

    def check(self, deadline: Deadline, *, is_new: bool = False) -> None:
        """Raises UsageError unless each cluster has a registry of its own. `is_new`: the mirror has not copied schemas
        before, and is also refused if the target's registry cannot import them."""

    def copy(self, definition: MirrorDefinition, topics: Collection[str], deadline: Deadline) -> list[MirrorProblem]:
        """Copy the schemas of these source topics."""


class MirrorSource(NamedTuple):
    """`expected_cluster_id`: of the source's context."""

    new_client: Callable[[], Client]
    expected_cluster_id: str | None = None


class MirrorTiming(NamedTuple):
    session_timeout_s: float
    topic_interval_s: float
    group_interval_s: float
    status_interval_s: float


class MirrorSettings(NamedTuple):
    """`requested` lacks the source's cluster id and `reverses`, which the start finds. `read_account` has
    connections of its own, and is called by one thread at a time."""

    requested: MirrorDefinition
    source: MirrorSource
    timing: MirrorTiming
    rate_bytes_per_s: int | None
    schemas: MirrorSchemas
    read_account: Callable[[MirrorDefinition, MirrorControl, Deadline], SourceAccount]
    is_single_pass: bool
