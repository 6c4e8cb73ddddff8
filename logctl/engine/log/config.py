"""The configuration of a log: Apache Kafka's names (dots as underscores) and defaults."""

from __future__ import annotations

from dataclasses import dataclass, replace
from typing import Final

from logctl.wire.closed_topics import DRAINING_VALUES, MARKER_VALUES

FOREVER_MS: Final = (1 << 63) - 1
"""Apache's default for times that never come."""
AS_TOTAL_RETENTION: Final = -2


@dataclass(frozen=True, slots=True)
class LogConfig:
    """Times in ms, sizes in bytes; -1 means unlimited, as with Apache. Values were checked when the topic was created
    or changed."""

    segment_bytes: int = 1 << 30
    segment_ms: int = 7 * 24 * 3600 * 1000
    segment_jitter_ms: int = 0
    segment_index_bytes: int = 10 << 20
    index_interval_bytes: int = 4096
    retention_ms: int = 7 * 24 * 3600 * 1000
    retention_bytes: int = -1
    cleanup_policy: frozenset[str] = frozenset({"delete"})
    max_message_bytes: int = 1_048_588
    message_timestamp_type: str = "CreateTime"
    message_timestamp_before_max_ms: int = FOREVER_MS
    message_timestamp_after_max_ms: int = 3_600_000
    flush_messages: int = FOREVER_MS
    flush_ms: int = FOREVER_MS
    file_delete_delay_ms: int = 60_000
    min_insync_replicas: int = 1
    compression_type: str = "producer"
    compression_gzip_level: int = -1
    compression_lz4_level: int = 9
    compression_zstd_level: int = 3
    producer_id_expiration_ms: int = 24 * 3600 * 1000
    min_cleanable_dirty_ratio: float = 0.5
    min_compaction_lag_ms: int = 0
    max_compaction_lag_ms: int = FOREVER_MS
    delete_retention_ms: int = 24 * 3600 * 1000
    remote_storage_enable: bool = False
    remote_log_copy_disable: bool = False
    remote_copy_lag_ms: int = 0
    remote_copy_lag_bytes: int = -1
    local_retention_ms: int = AS_TOTAL_RETENTION
    local_retention_bytes: int = AS_TOTAL_RETENTION

    @property
    def local(self) -> LogConfig:
        """The same with the retention of the local part of a tiered log in place of the total retention."""
        total_ms, total_bytes = (self.retention_ms, self.retention_bytes) if self.deletes else (-1, -1)
        local_ms, local_bytes = self.local_retention_ms, self.local_retention_bytes
        return replace(
            self,
            cleanup_policy=frozenset({"delete"}),
            retention_ms=total_ms if local_ms == AS_TOTAL_RETENTION else local_ms,
            retention_bytes=total_bytes if local_bytes == AS_TOTAL_RETENTION else local_bytes,
        )

    @property
    def is_closed(self) -> bool:
        """Whether a restore or a deletion has closed the topic to producers."""
        return self.flush_ms in MARKER_VALUES

    @property
    def is_draining(self) -> bool:
        """Whether a closed topic still accepts the batches of transactions."""
        return self.flush_ms in DRAINING_VALUES

    @property
    def compacts(self) -> bool:
        return "compact" in self.cleanup_policy

    @property
    def deletes(self) -> bool:
        return "delete" in self.cleanup_policy

    @property
    def longest_segment_ms(self) -> int:
        """When a segment rolls: in a compacted topic also so that its records are cleaned in time."""
        return min(self.segment_ms, self.max_compaction_lag_ms) if self.compacts else self.segment_ms
