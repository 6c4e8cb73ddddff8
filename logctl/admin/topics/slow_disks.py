"""The log directories that logctl's brokers report as slow. Other brokers report no flush times."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from typing import TYPE_CHECKING, NamedTuple

if TYPE_CHECKING:
    from logctl.client.deadline import Deadline
    from logctl.client.routing import Cluster
    from logctl.wire.messages.describe_damage import DescribeDamageResponse

SlowFlushes = Mapping[tuple[int, str], int]
"""The flush time in ms, by the broker and the path of each slow directory."""


def slow_flushes_of(responses: Mapping[int, DescribeDamageResponse]) -> SlowFlushes:
    return {
        (broker, slow.log_dir): slow.flush_ms
        for broker, response in sorted(responses.items())
        for slow in response.slow_log_dirs
    }


class DiskStates(NamedTuple):
    """What logctl's brokers report of their log directories. `full`: by broker and path, those that refuse records."""

    slow_flushes: SlowFlushes
    full: frozenset[tuple[int, str]] = frozenset()


def read_disk_states(cluster: Cluster, brokers: Iterable[int], deadline: Deadline) -> DiskStates:
    """Ask these brokers, which have just answered another request."""
    if not cluster.offers("DescribeDamage"):
        return DiskStates({})
    from logctl.client.admin.storage import describe_damage

    addresses = {broker: cluster.address(broker) for broker in brokers}
    answers = describe_damage(cluster, addresses, deadline).answers
    full = ((broker, one.log_dir) for broker, answer in answers.items() for one in answer.log_dirs if one.is_full)
    return DiskStates(slow_flushes_of(answers), frozenset(full))
