"""The listing of `tier list`."""

from __future__ import annotations

from typing import Annotated, Final, TypedDict

from logctl.admin.listings.columns import USEFUL, count, moment, plain, size
from logctl.admin.listings.listing import Listing


class TopicInStore(TypedDict):
    name: str
    topic_id: str
    partitions: Annotated[int, "number of the topic's partitions that have a segment in the remote store"]
    segments: Annotated[
        int, "number of the topic's complete segments in the remote store, even if several hold the same offsets"
    ]
    size_bytes: Annotated[int, "size of all objects of the topic in the remote store"]
    last_upload_ms: int | None


class OfStore(TypedDict):
    url: str


STORED_TOPICS: Final = Listing(
    "topics",
    TopicInStore,
    (
        plain("TOPIC", "name"),
        plain("TOPIC-ID", "topic_id"),
        count("PARTITIONS", "partitions"),
        count("SEGMENTS", "segments"),
        size("SIZE", "size_bytes"),
        moment("LAST-UPLOAD", "last_upload_ms", spare=USEFUL),
    ),
    also=OfStore,
)
