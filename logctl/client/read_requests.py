"""Builds the requests for settings and offsets, which the routing also needs to identify brokers."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from logctl.wire.messages.describe_configs import DescribeConfigsRequest
    from logctl.wire.messages.list_offsets import ListOffsetsPartition, ListOffsetsRequest


def settings_request(
    resources: Iterable[tuple[int, str]], names: list[str] | None, *, detailed: bool = False
) -> DescribeConfigsRequest:
    """Return the DescribeConfigs request for these resources, each a type and a name."""
    from logctl.wire.messages.describe_configs import DescribeConfigsRequest, DescribeConfigsResource

    entries = [DescribeConfigsResource(*resource, names) for resource in resources]
    return DescribeConfigsRequest(resources=entries, include_synonyms=detailed, include_documentation=detailed)


def entries_request(
    topics: Mapping[str, list[ListOffsetsPartition]], committed: bool, timeout_ms: int
) -> ListOffsetsRequest:
    """The ListOffsets request with these ListOffsetsPartition entries, which topics may share."""
    from logctl.wire.messages.list_offsets import ListOffsetsRequest, ListOffsetsTopic

    return ListOffsetsRequest(
        replica_id=-1,
        isolation_level=int(committed),
        topics=[ListOffsetsTopic(name=name, partitions=entries) for name, entries in topics.items()],
        timeout_ms=timeout_ms,
    )
