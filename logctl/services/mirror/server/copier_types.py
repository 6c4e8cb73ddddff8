"""The limits, the progress and the error that a copier shares with its caller."""

from __future__ import annotations

from typing import NamedTuple

from logctl.client.positions import TopicPartition
from logctl.common.errors import OperationFailed
from logctl.services.mirror.model.progress import CopyPosition, PartitionStop


class CopierLost(OperationFailed):
    """The copier has no valid producer epoch: it was fenced, or the outcome of a request stayed unknown.

    The caller repeats the fencing sequence: `fence`, the check of its generation and of the phase, and `start`."""


class CopierLimits(NamedTuple):
    """`rate_bytes_per_s` counts batches as they are sent, so compressed; None is no limit.

    Commits are `commit_interval_s` apart, up to five times as far with many partitions, and closer for a backlog.
    `check_interval_s` is the time between checks of stopped and of idle partitions. `request_timeout_s` limits the
    wait for one response of the target."""

    rate_bytes_per_s: int | None = None
    commit_interval_s: float = 0.2
    check_interval_s: float = 10.0
    request_timeout_s: float = 10.0
    transaction_timeout_ms: int = 60_000


class CopiedProgress(NamedTuple):
    """`position` is committed; None before the partition's first commit.

    `source_end` is the source's last stable offset as of `source_seen_ms`; both are -1 until the source has answered.
    `oldest_timestamp_ms` is the highest timestamp in the first batch that was read and is not committed; -1 if there
    is no such batch. `is_copying`: the partition is being read, and neither of its two leaders fails."""

    position: CopyPosition | None = None
    source_end: int = -1
    source_seen_ms: int = -1
    oldest_timestamp_ms: int = -1
    stop: PartitionStop | None = None
    is_copying: bool = False


class CopierProgress(NamedTuple):
    """`partitions` have the source's topic names. `records` and `size_bytes` count committed copies since the copier
    was made. `source_away`, `target_away`: why the cluster, or a partition's leader, does not answer; else None."""

    partitions: dict[TopicPartition, CopiedProgress]
    records: int = 0
    size_bytes: int = 0
    source_away: str | None = None
    target_away: str | None = None
