"""What a mirror copies. The target cluster stores the definition, so that every command and instance agrees on it."""

from __future__ import annotations

from typing import NamedTuple


class MirrorDefinition(NamedTuple):
    """Patterns are shell patterns over the source's names.

    `source` is the context name or the addresses that the operator gave; credentials are never stored.
    `reverses` names the failed-over mirror, stored on the source, whose topics this mirror copies back.
    """

    name: str
    source: str
    source_cluster_id: str
    source_alias: str
    target_alias: str
    has_prefix: bool = False
    topics: tuple[str, ...] = ("*",)
    excluded_topics: tuple[str, ...] = ()
    groups: tuple[str, ...] = ("*",)
    excluded_groups: tuple[str, ...] = ()
    copies_acls: bool = False
    copies_schemas: bool = False
    replication_factor: int | None = None
    reverses: str | None = None
    writes_mirror_maker_topics: bool = True
    excluded_subjects: tuple[str, ...] = ()
    selects_subjects_by_topic: bool = False
    """The subjects of unselected topics stay behind. A mirror that 0.4.0 started with --schemas keeps this scope."""

    def target_topic(self, source_topic: str) -> str:
        return f"{self.source_alias}.{source_topic}" if self.has_prefix else source_topic


class MirroredTopic(NamedTuple):
    """A source topic whose target topic exists, with at least as many partitions."""

    source: str
    target: str
    source_id: bytes
    target_id: bytes
    partitions: int
    max_batch_bytes: int
    """The target topic's max.message.bytes."""
    delete_retention_ms: int | None = None
    """For how long a compacted source keeps tombstones. None if the source is not compacted."""
    may_be_repartition: bool = False
    """The source has the name and the settings of a repartition topic of Kafka Streams."""
