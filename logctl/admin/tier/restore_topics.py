"""`tier list`: the topics in a store, from its listing alone."""

from __future__ import annotations

from collections.abc import Mapping
from typing import NamedTuple, NoReturn

from logctl.admin.listings.listing import View
from logctl.admin.tier.restore_listing import STORED_TOPICS, TopicInStore
from logctl.admin.tier.store_access import open_named_store
from logctl.admin.tier.store_contents import in_parallel, segment_name
from logctl.common.advice import Command
from logctl.common.errors import UsageError
from logctl.tier import objects
from logctl.tier.store import ObjectStore
from logctl.wire.primitives import uuid_text


class UnnamedRestore(NamedTuple):
    """`tier restore` without a topic. The shell lists the choices; other front ends report the missing name."""

    url: str
    store_settings: Mapping[str, str]

    def choices(self) -> View:
        return stored_topics(open_named_store(self.url, self.store_settings))

    def check(self) -> NoReturn:
        raise UsageError("no topic was named", f"list the remote store's topics with {Command('tier list --tier URL')}")

    def resolve(self, session: object) -> NoReturn:
        self.check()


def stored_topics(store: ObjectStore) -> View:
    topics = sorted(found for found in map(objects.topic_of_folder, store.folders()) if found is not None)
    items = list(in_parallel(lambda topic: _summed(store, *topic), topics))
    return STORED_TOPICS.view(items, url=store.url)._replace(empty=f"the remote store {store.url} has no topics")


def _summed(store: ObjectStore, topic: str, topic_id: bytes) -> TopicInStore:
    partitions, segments, size_bytes, last_ms = set(), 0, 0, 0
    for found in store.objects(objects.topic_folder(topic, topic_id)):
        size_bytes += found.size_bytes
        if found.key.endswith(objects.MANIFEST) and (name := segment_name(found.key)):
            partitions.add(name.partition)
            segments += 1
            last_ms = max(last_ms, found.modified_ms)
    return TopicInStore(
        name=topic,
        topic_id=uuid_text(topic_id),
        partitions=len(partitions),
        segments=segments,
        size_bytes=size_bytes,
        last_upload_ms=last_ms or None,
    )
