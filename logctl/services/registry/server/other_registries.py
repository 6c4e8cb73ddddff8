"""Finds other registries on the topic. No epoch fences them, so both sides would give the same ids.

There are two signs. Karapace and Confluent's registry are members of a group, which does not name their topic. And they
write outside transactions, where logctl's registry writes only COVER.
"""

from __future__ import annotations

from collections.abc import Collection
from typing import Final, NamedTuple

from logctl.client.admin.groups import list_broker_groups
from logctl.client.deadline import Deadline
from logctl.client.routing import Cluster, refusal
from logctl.common.errors import LogctlError, OperationFailed
from logctl.services.registry.model.records import BARRIER
from logctl.services.registry.model.state import RegistryState
from logctl.wire.records import NewRecord

COVER: Final = NewRecord(BARRIER.encode(), b"{}")
"""Follows each commit marker. It has a value, because compaction would remove a tombstone."""
_PROTOCOL_TYPE: Final = "sr"


class RegistryGroups(NamedTuple):
    """`failures`: why a broker's groups are unknown, by the broker's id."""

    names: list[str]
    failures: dict[int, LogctlError]


def running_registries(cluster: Cluster, unrelated: Collection[str], deadline: Deadline) -> RegistryGroups:
    """Returns the groups of other registries that the login may describe, without the `unrelated` groups. Each broker
    is asked, because a search for a coordinator would create __consumer_offsets."""
    cluster.refresh(deadline, ())
    gathered = list_broker_groups(cluster, cluster.brokers, deadline)
    names, failures = set[str](), dict(gathered.missing)
    for node, (groups, error_code) in gathered.answers.items():
        if error_code:
            failures[node] = refusal(f"the groups of broker {node}", error_code)
        names.update(
            group.name
            for group in groups
            if group.protocol_type == _PROTOCOL_TYPE and group.state not in ("Empty", "Dead")
        )
    return RegistryGroups(sorted(names.difference(unrelated)), failures)


def is_own_topic(state: RegistryState, foreign_offset: int) -> bool:
    """Whether logctl's registry, and no other program, has written to the topic."""
    return state.has_origin and foreign_offset < 0


def stop_hint(topic: str, group: str) -> str:
    return (
        f"if that registry uses topic {topic}, stop it: both registries would give the same ids; if it uses another "
        f"topic, start logctl's registry with --unrelated-group {group}"
    )


class OtherRegistries:
    """A running instance's evidence of other registries. Foreign records are accepted if they precede the instance's
    start, or the end of the other registries' groups."""

    def __init__(self, topic: str) -> None:
        self._topic = topic
        self._groups: list[str] = []
        self._accepted_until: int | None = None

    @property
    def is_observed(self) -> bool:
        return self._accepted_until is not None

    def observe(self, groups: RegistryGroups, end: int) -> None:
        """`end`: the topic's end after the groups were listed. A group ends only in a complete listing."""
        names = sorted({*groups.names, *(self._groups if groups.failures else ())})
        if not self.is_observed or (self._groups and not names):
            self._accepted_until = end
        self._groups = names

    def error(self, foreign_offset: int) -> LogctlError | None:
        """Returns why nothing may be written."""
        topic, causes, hints = self._topic, [], []
        if self._groups:
            causes.append(f"another schema registry is running in group {', '.join(self._groups)}")
            hints.append(stop_hint(topic, self._groups[0]))
        if self._accepted_until is not None and foreign_offset >= self._accepted_until:
            causes.append(f"another program wrote to topic {topic} while this registry was running")
            hints += [] if self._groups else ["stop that program, and restart all instances of logctl's registry"]
            hints.append(f"`logctl service registry run --dry-run --topic {topic}` lists ids that were given twice")
        return OperationFailed(", and ".join(causes), "; ".join(hints)) if causes else None
