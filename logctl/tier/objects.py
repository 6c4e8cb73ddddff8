"""The objects of a remote segment, in the layout of Aiven's plugin for Apache Kafka.

    TOPIC-TOPICID/PARTITION/OFFSET-SEGMENTID.log             the batches, as in the local file
    TOPIC-TOPICID/PARTITION/OFFSET-SEGMENTID.indexes         the small files of the segment, joined
    TOPIC-TOPICID/PARTITION/OFFSET-SEGMENTID.rsm-manifest    JSON: where each index lies, and the segment's metadata

The manifest is written last and deleted first, so a segment with a manifest is complete. The plugin's compression and
encryption are neither written nor read. The checksums of the indexes lie among the segment's metadata, which the plugin
writes but never reads; its own manifests, and those of earlier releases, have none.
"""

from __future__ import annotations

import json
import re
from collections.abc import Iterable, Mapping
from enum import Enum
from types import MappingProxyType
from typing import Any, Final, NamedTuple

from logctl.tier.names import VERIFY_COMMAND
from logctl.tier.segment import RemotePartition, RemoteSegment
from logctl.tier.store import ObjectDamaged, ObjectStore
from logctl.wire.checksum import crc32c
from logctl.wire.primitives import uuid_from_text, uuid_text

LOG: Final = ".log"
INDEXES: Final = ".indexes"
MANIFEST: Final = ".rsm-manifest"
CHUNK_BYTES: Final = 4 << 20
"""The unit in which the plugin reads the batches; plain objects have no such structure."""
VERIFY_HINT: Final = f"Find all damaged objects in the remote store with {VERIFY_COMMAND}"
_MANIFEST_MAX_BYTES: Final = 4 << 20
_CHECKSUMS: Final = "indexesCrc32c"
_TOPIC_FOLDER: Final = re.compile(r"([a-zA-Z0-9._-]+)-([\w-]{22})", re.ASCII)


class TransformedSegment(ObjectDamaged):
    """The plugin has compressed or encrypted the segment. Its objects may be intact."""


class IndexKind(Enum):
    """By their names in the manifest, in the order in which they are joined."""

    OFFSET = "offset"
    TIMESTAMP = "timestamp"
    PRODUCER_SNAPSHOT = "producerSnapshot"
    LEADER_EPOCH = "leaderEpoch"
    TRANSACTION = "transaction"


class Manifest(NamedTuple):
    """`indexes`: the position and size of each index in the object that joins them."""

    segment: RemoteSegment
    indexes: Mapping[IndexKind, tuple[int, int]]
    checksums: Mapping[IndexKind, int] = MappingProxyType({})


def topic_folder(topic: str, topic_id: bytes) -> str:
    return f"{topic}-{uuid_text(topic_id)}"


def topic_of_folder(name: str) -> tuple[str, bytes] | None:
    """The name and id of the topic; None for a folder of something else."""
    found = _TOPIC_FOLDER.fullmatch(name)
    return (found[1], uuid_from_text(found[2])) if found else None


def partition_folder(partition: RemotePartition) -> str:
    return f"{topic_folder(partition.topic, partition.topic_id)}/{partition.partition}"


def key_of(segment: RemoteSegment, suffix: str) -> str:
    return f"{partition_folder(segment.partition)}/{segment.start_offset:020d}-{uuid_text(segment.segment_id)}{suffix}"


def damaged(store: ObjectStore, key: str, reason: str) -> ObjectDamaged:
    return ObjectDamaged(f"The object {key} in {store.url} is damaged: {reason}", VERIFY_HINT)


def put_segment(
    store: ObjectStore, segment: RemoteSegment, batches: Iterable[bytes], indexes: Mapping[IndexKind, bytes]
) -> None:
    """Upload the three objects. Only the transaction index may be absent from `indexes`. Raises StoreFault."""
    store.put(key_of(segment, LOG), batches, segment.size_bytes)
    put_indexes(store, segment, indexes)


def put_indexes(store: ObjectStore, segment: RemoteSegment, indexes: Mapping[IndexKind, bytes]) -> None:
    """Upload the joined indexes, and then the manifest. Raises StoreFault."""
    joined, places = b"", {}
    for kind in IndexKind:
        if kind in indexes:
            places[kind] = len(joined), len(indexes[kind])
            joined += indexes[kind]
    manifest = encode_manifest(Manifest(segment, places, {kind: crc32c(indexes[kind]) for kind in places}))
    store.put(key_of(segment, INDEXES), [joined], len(joined))
    store.put(key_of(segment, MANIFEST), [manifest], len(manifest))


def delete_segments(store: ObjectStore, segments: Iterable[RemoteSegment]) -> None:
    """Raises StoreFault."""
    stems = [key_of(segment, "") for segment in segments]
    store.delete([stem + MANIFEST for stem in stems])
    store.delete([stem + suffix for stem in stems for suffix in (LOG, INDEXES)])


def check_size(store: ObjectStore, key: str, expected_bytes: int) -> None:
    """Raises StoreFault unless the object exists with this size."""
    if (size := store.size(key)) != expected_bytes:
        raise damaged(store, key, f"it has {size} bytes instead of {expected_bytes}")


def read_range(store: ObjectStore, key: str, position: int, length: int) -> bytes | memoryview:
    """Exactly this range. Raises StoreFault."""
    data = store.get(key, position, length) if length else b""
    if len(data) != length:
        raise damaged(store, key, f"it ends before byte {position + length}")
    return data


def read_index(store: ObjectStore, manifest: Manifest, kind: IndexKind, *, is_hint: bool = False) -> bytes:
    """Empty where the segment has none. `is_hint`: the caller checks the entries against the batches, so it can use an
    index with a wrong checksum. Raises StoreFault."""
    key = key_of(manifest.segment, INDEXES)
    data = bytes(read_range(store, key, *manifest.indexes.get(kind, (0, 0))))
    if not is_hint and kind in manifest.checksums and crc32c(data) != manifest.checksums[kind]:
        raise damaged(store, key, f"its {kind.value} index does not match its checksum")
    return data


def manifest_of(store: ObjectStore, segment: RemoteSegment, *, is_strict: bool = False) -> Manifest:
    """Raises StoreFault, also for a manifest that contradicts the segment's metadata. `is_strict`: also in the fields
    that only a restore needs."""
    manifest = read_manifest(store, key := key_of(segment, MANIFEST))
    stored = manifest.segment
    lacks_aborted = segment.has_aborted and stored.has_aborted and IndexKind.TRANSACTION not in manifest.indexes
    differs = (stored.end_offset, stored.size_bytes) != (segment.end_offset, segment.size_bytes)
    if differs or lacks_aborted or (is_strict and tuple(stored.epochs) != tuple(segment.epochs)):
        raise damaged(store, key, "it does not match the segment's record in the topic __remote_log_metadata")
    return manifest


def read_manifest(store: ObjectStore, key: str) -> Manifest:
    """Raises StoreFault."""
    try:
        document = json.loads(bytes(store.get(key, 0, _MANIFEST_MAX_BYTES)))
        if document["compression"] or document.get("encryption"):
            raise TransformedSegment(
                f"logctl cannot read the remote segment with the manifest {key} in {store.url}: Apache Kafka's tiered "
                "storage plugin compressed or encrypted the segment",
                "To read compressed or encrypted remote segments, run this cluster on Apache Kafka instead of "
                "logctl's broker engine",
            )
        manifest = _manifest_in(document)
    except ValueError, OverflowError, LookupError, TypeError, AttributeError, RecursionError:
        raise damaged(store, key, "it is not a segment manifest") from None
    if key_of(manifest.segment, MANIFEST) != key:
        raise damaged(store, key, "it describes another segment")
    return manifest


def _manifest_in(document: Any) -> Manifest:
    metadata = document["remoteLogSegmentMetadata"]
    named = metadata["remoteLogSegmentId"]["topicIdPartition"]
    topic, number = named["topicPartition"]["topic"], named["topicPartition"]["partition"]
    places = {kind: document["segmentIndexes"][kind.value] for kind in IndexKind}
    if places[IndexKind.TRANSACTION] is None:
        del places[IndexKind.TRANSACTION]
    epochs = sorted((int(epoch), _count(first)) for epoch, first in metadata["segmentLeaderEpochs"].items())
    if document["version"] != "1" or not epochs:
        raise ValueError("unknown version")
    segment = RemoteSegment(
        RemotePartition(str(topic), uuid_from_text(named["topicId"]), _count(number)),
        uuid_from_text(metadata["remoteLogSegmentId"]["id"]),
        _count(metadata["startOffset"]),
        _count(metadata["endOffset"]) + 1,
        _count(document["chunkIndex"]["originalFileSize"]),
        int(metadata["maxTimestampMs"]),
        tuple(epochs),
        metadata.get("txnIdxEmpty") is False or IndexKind.TRANSACTION in places,
        int(metadata["brokerId"]),
        int(metadata["eventTimestampMs"]),
    )
    indexes = {kind: (_count(at["position"]), _count(at["size"])) for kind, at in places.items()}
    checksums = {IndexKind(name): _count(value) for name, value in metadata.get(_CHECKSUMS, {}).items()}
    return Manifest(segment, indexes, checksums)


def _count(value: object) -> int:
    if not isinstance(value, int) or not 0 <= value < 1 << 63:
        raise ValueError("not a count")
    return value


def encode_manifest(manifest: Manifest) -> bytes:
    segment, partition = manifest.segment, manifest.segment.partition
    places = {kind.value: {"position": position, "size": size} for kind, (position, size) in manifest.indexes.items()}
    named = {"topic": partition.topic, "partition": partition.partition}
    checksums = {kind.value: value for kind, value in manifest.checksums.items()}
    document = {
        "version": "1",
        "chunkIndex": {
            "type": "fixed",
            "originalChunkSize": CHUNK_BYTES,
            "originalFileSize": segment.size_bytes,
            "transformedChunkSize": CHUNK_BYTES,
            "finalTransformedChunkSize": segment.size_bytes and (segment.size_bytes - 1) % CHUNK_BYTES + 1,
        },
        "segmentIndexes": {kind.value: places.get(kind.value) for kind in IndexKind},
        "compression": False,
        "remoteLogSegmentMetadata": {
            "remoteLogSegmentId": {
                "topicIdPartition": {"topicId": uuid_text(partition.topic_id), "topicPartition": named},
                "id": uuid_text(segment.segment_id),
            },
            "startOffset": segment.start_offset,
            "endOffset": segment.end_offset - 1,
            "maxTimestampMs": segment.max_timestamp_ms,
            "brokerId": segment.broker_id,
            "eventTimestampMs": segment.event_ms,
            "segmentLeaderEpochs": {str(epoch): first for epoch, first in segment.epochs},
            "txnIdxEmpty": not segment.has_aborted,
            **({_CHECKSUMS: checksums} if checksums else {}),
        },
    }
    return json.dumps(document, separators=(",", ":")).encode()
