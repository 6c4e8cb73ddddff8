"""The event that a failover and a restore share: topics of another cluster, or of an earlier time, take their names.

Each service says for itself what that means, through the hook `Plugin.replaced_topics`.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from typing import TYPE_CHECKING, NamedTuple

from logctl.admin.plugins import hooks

if TYPE_CHECKING:
    from logctl.admin.changes.consequence import Consequence
    from logctl.admin.changes.operation import Plan
    from logctl.admin.contexts.session import Session
    from logctl.client.routing import Cluster


class RestoredTopic(NamedTuple):
    """A topic as its backup has it. `first_offsets`: by partition. `commits`: the metadata of each commit, by the
    groups that get offsets."""

    topic_id: str
    cleanup_policy: str | None
    first_offsets: tuple[int, ...]
    has_records: bool
    commits: Mapping[str, Sequence[str]]


class ReplacedTopics(NamedTuple):
    """`names`: of each topic in this cluster, by its original's name. `roles`: of the originals that hold a service's
    state, also of those that stay behind. `newest_values` reads such an original. `is_complete`: the topics have all
    records of their originals, and the groups' offsets belong to these records.

    A failover has a `mirror`, and a `source` unless that cluster is lost. A restore has `restored`, by the topics'
    names in this cluster; `is_foreign` if the topics were saved in another cluster."""

    names: Mapping[str, str]
    roles: Mapping[str, str]
    newest_values: Callable[[str], Mapping[bytes, bytes]]
    moves_group: Callable[[str], bool]
    is_complete: bool
    is_foreign: bool = True
    mirror: str = ""
    source: Cluster | None = None
    restored: Mapping[str, RestoredTopic] = {}

    def keeps(self, topic: str) -> bool:
        """Return whether an original arrives under its own name, so that its service finds it."""
        return self.names.get(topic) == topic


class ReplacedTopicsHook(NamedTuple):
    """`consequences` explains the event. `precaution` plans what must follow a restore, so that the service does no
    harm when it starts."""

    consequences: Callable[[Session, ReplacedTopics], Iterable[Consequence]]
    precaution: Callable[[ReplacedTopics], Plan] | None = None


def service_consequences(session: Session, event: ReplacedTopics) -> Iterator[Consequence]:
    for hook in _hooks():
        session.deadline.renew()
        yield from hook.consequences(session, event)


def service_precautions(event: ReplacedTopics) -> list[Plan]:
    return [hook.precaution(event) for hook in _hooks() if hook.precaution]


def _hooks() -> list[ReplacedTopicsHook]:
    return hooks(lambda plugin: plugin.replaced_topics, ReplacedTopicsHook)
