"""The segment size that previews and remedies assume. The protocol shows no segments."""

from __future__ import annotations

from collections.abc import Iterable

from logctl.client.admin.log_dirs import BrokerLogDir
from logctl.client.routing import Cluster
from logctl.common.segment_size import roll_size_bytes


def effective_segment_bytes(cluster: Cluster, segment_bytes: int, directories: Iterable[BrokerLogDir]) -> int:
    """Return the size at which segments roll on the largest of these volumes. Only logctl's nodes roll early."""
    size_bytes = roll_size_bytes(segment_bytes, max((entry.total_bytes or 0 for entry in directories), default=0))
    return size_bytes if size_bytes < segment_bytes and cluster.offers("DescribeDamage") else segment_bytes
