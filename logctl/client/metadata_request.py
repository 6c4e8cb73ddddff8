"""Builds the Metadata request, for routing and for the check of a connection's cluster."""

from __future__ import annotations

from collections.abc import Iterable
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from logctl.wire.messages.metadata import MetadataRequest


def metadata_request(
    topics: Iterable[str] | None = (),
    topic_ids: Iterable[bytes] = (),
    *,
    create: bool = False,
    operations: bool = False,
) -> MetadataRequest:
    """The request for these topics, or for all with None. `operations`: with the user's rights on each."""
    from logctl.wire.messages.metadata import MetadataRequest, MetadataRequestTopic

    wanted = None if topics is None else [MetadataRequestTopic(name=name) for name in topics]
    if wanted is not None:
        wanted += [MetadataRequestTopic(topic_id=topic_id, name=None) for topic_id in topic_ids]
    return MetadataRequest(wanted, allow_auto_topic_creation=create, include_topic_authorized_operations=operations)
