"""Asks a cluster whether its ACLs may have a range of addresses as their host (KIP-1276).

Apache Kafka before 4.4 stores any text as a host and compares it as text, so a range there matches no client.
"""

from __future__ import annotations

from typing import Final, NamedTuple

from logctl.client.capabilities import ask_each
from logctl.client.deadline import Deadline
from logctl.client.routing import Cluster
from logctl.wire.addresses import java_spelling, network_of

RANGES_SINCE: Final = "4.4-IV1"
_RANGES_SINCE_LEVEL: Final = 32
_METADATA_VERSION: Final = "metadata.version"


class RangeSupport(NamedTuple):
    """`accepted`: the finalized metadata.version allows new ACLs with a range. `matched`: every broker is recent enough
    to match clients against a stored range."""

    accepted: bool
    matched: bool


def range_support(cluster: Cluster, deadline: Deadline) -> RangeSupport:
    """Read the brokers' features; a cluster with ZooKeeper has no metadata.version. Raises the error of a cluster in
    which no broker answers."""
    cluster.refresh(deadline)
    gathered = ask_each(cluster, deadline)
    if not gathered.answers:
        raise next(iter(gathered.missing.values()))
    answers = gathered.answers.values()
    finalized = max(answers, key=lambda answer: answer.finalized_features_epoch).finalized_features
    level = max((one.max_version_level for one in finalized if one.name == _METADATA_VERSION), default=0)
    supported = min(
        max((one.max_version for one in answer.supported_features if one.name == _METADATA_VERSION), default=0)
        for answer in answers
    )
    return RangeSupport(level >= _RANGES_SINCE_LEVEL, supported >= _RANGES_SINCE_LEVEL)


def is_range(host: str) -> bool:
    return "/" in host and network_of(host) is not None


def needs_parsing(host: str) -> bool:
    """Whether a broker that compares hosts as text misses the clients that this host names."""
    return is_range(host) or host != java_spelling(host)
