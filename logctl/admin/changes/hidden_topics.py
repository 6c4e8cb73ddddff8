"""Finds the topics that the brokers hold and that the user may not describe.

Metadata omits such topics without a sign. DescribeLogDirs needs only Describe on the cluster, and names every replica.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Collection, Mapping
from types import MappingProxyType
from typing import Final, NamedTuple

from logctl.admin.listings.wording import counted
from logctl.client.deadline import Deadline
from logctl.client.routing import Cluster
from logctl.common.errors import LogctlError

PROBE: Final = "logctl-probe"
"""A name that no topic has. Brokers deny Metadata for that name unless the user may describe all topics."""
_REQUEST_S: Final = 5.0


class HiddenTopics(NamedTuple):
    """The topics that the user may not describe, each with the running brokers that hold its replicas. Unless
    `is_complete`, there may be more: the user sees only some topics, and a broker has not listed its replicas."""

    brokers: Mapping[str, Collection[int]] = MappingProxyType({})
    is_complete: bool = True
    listed_by: Collection[int] = ()

    def may_be_on(self, broker: int) -> bool:
        """Return whether the user sees only some topics, and the broker has not listed its replicas."""
        return broker not in self.listed_by and bool(self.brokers or not self.is_complete)

    def on(self, broker: int) -> list[str]:
        """Return the hidden topics with a replica on the broker."""
        return [name for name, brokers in self.brokers.items() if broker in brokers]


def read_hidden_topics(cluster: Cluster, visible: Collection[str], deadline: Deadline) -> HiddenTopics:
    """Return the hidden topics. `visible` are topics that the user is known to see."""
    from logctl.client.admin.cluster import denied_topics
    from logctl.client.admin.log_dirs import describe_log_dirs

    unlisted: dict[str, set[int]] = defaultdict(set)
    try:
        directories = describe_log_dirs(cluster, deadline.at_most(min(_REQUEST_S, deadline.left_s / 2)))
    except LogctlError:
        is_listed, listed_by = False, set()
    else:
        is_listed, listed_by = not directories.failures, {*directories.brokers} - directories.silent()
        for directory, replica in directories.replicas():
            if replica.topic not in visible:
                unlisted[replica.topic].add(directory.broker)
    names = sorted(unlisted) if is_listed else [*sorted(unlisted), PROBE]
    denied = denied_topics(cluster, names, deadline) if names else set()
    brokers = {name: unlisted[name] for name in sorted(denied & unlisted.keys())}
    return HiddenTopics(brokers, PROBE not in denied, listed_by)


def hidden_text(count: int) -> str:
    return f"{counted(count, 'topic')} that the current user is not authorized to describe"
