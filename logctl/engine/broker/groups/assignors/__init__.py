"""Dividing partitions among the members of a consumer group, on the server (KIP-848).

An assignor is a pure function from who there is and what there is to who gets what. It never meets the group: the
caller keeps the difference to the assignment before, and moves members there one by one.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping
from typing import Final, NamedTuple

Partitions = Mapping[bytes, frozenset[int]]
"""Partition numbers by topic id."""


class MemberSubscription(NamedTuple):
    """What one member brings: the topics it reads, its static name if it has one, and what was meant for it before."""

    topics: frozenset[bytes]
    instance_id: str | None = None
    previous: Partitions = {}  # noqa: RUF012 - never written to


Assignor = Callable[[Mapping[str, MemberSubscription], Mapping[bytes, int]], dict[str, dict[bytes, frozenset[int]]]]
"""(wishes by member id, partition counts by topic id) -> partitions by topic id, by member id.

Every partition of a topic that somebody reads is given to exactly one of its readers; every member is in the answer.
"""


_CLASSES: Final = "org.apache.kafka.coordinator.group.assignor."
"""Apache's assignors have short names, and class names that settings may use instead."""


def assignor_name(setting: str) -> str:
    """The short name of an assignor, which is also the one that members ask for."""
    return setting.removeprefix(_CLASSES).removesuffix("Assignor").lower() if setting.startswith(_CLASSES) else setting
