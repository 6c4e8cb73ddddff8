"""The object that shows a store to be a cluster's own, so that nothing is uploaded to or deleted in another store.

An empty folder at the place of an unmounted volume looks like a new store. So a node writes the object only where it
finds one of the cluster's segments, or where the cluster has no segment yet. Clusters that share a store have an object
each.
"""

from __future__ import annotations

from collections.abc import Sequence

from logctl.tier.objects import LOG, key_of
from logctl.tier.segment import RemoteSegment
from logctl.tier.store import ObjectMissing, ObjectStore, StoreFault


def identity_key(cluster_id: str) -> str:
    return f"logctl-cluster-{cluster_id}"


def claim(store: ObjectStore, cluster_id: str) -> None:
    """Write the cluster's object. Raises StoreFault."""
    content = f"Kafka cluster {cluster_id} uploads and deletes here only while this object exists.\n".encode()
    store.put(identity_key(cluster_id), [content], len(content))


def ensure_own(store: ObjectStore, cluster_id: str, known: Sequence[RemoteSegment], *, is_unused: bool) -> None:
    """Raise StoreFault unless the store is the cluster's. `known`: some of the cluster's segments. `is_unused`: the
    cluster has never used a store, as far as the node can see."""
    if _exists(store, identity_key(cluster_id)):
        return
    if not (is_unused or any(_exists(store, key_of(segment, LOG)) for segment in known)):
        raise StoreFault(
            f"The remote store {store.url} has neither this cluster's segments nor its object "
            f"{identity_key(cluster_id)}, so nothing is uploaded or deleted there",
            "Mount the store's volume, or correct the store's URL. If the store's content is lost, create an empty "
            "object of that name to use the store anew",
        )
    claim(store, cluster_id)


def _exists(store: ObjectStore, key: str) -> bool:
    try:
        store.size(key)
    except ObjectMissing:
        return False
    return True
