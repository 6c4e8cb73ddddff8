"""The kinds of events in a history, and the reasons for its gaps with their remedies."""

from __future__ import annotations

from typing import Literal

from logctl.common.advice import Command

EventKind = Literal["stalled", "resumed", "rewound", "rebalanced", "changed"]
GapReason = Literal[
    "no-offset", "first-commit", "offsets-compacted", "offsets-unreadable", "read-limit", "share-group",
    "records-deleted", "records-compacted", "timestamps", "producer-delay", "no-answer",
]  # fmt: skip


def explanation(reason: GapReason) -> tuple[str, str | None]:
    """Return the sentence and the remedy for the reason of a gap."""
    explanations: dict[GapReason, tuple[str, str | None]] = {
        "no-offset": ("the group had no committed offset", None),
        "first-commit": ("a partition's first commit does not show how many records the group had read", None),
        "offsets-compacted": (
            "compaction has removed the commits",
            "to keep later commits longer, raise min.compaction.lag.ms of __consumer_offsets; "
            "that costs disk space, and coordinators load for longer",
        ),
        "offsets-unreadable": (
            "the commits in __consumer_offsets cannot be read",
            "ask for the right to read __consumer_offsets; hosted clusters may hide that topic",
        ),
        "read-limit": (
            "the group's partition of __consumer_offsets is too busy to be read whole",
            "choose a shorter period with --since and --until, or raise --max-bytes",
        ),
        "share-group": (
            "a share group commits no offsets",
            f"record its lag with {Command('metrics run')} and Prometheus",
        ),
        "records-deleted": ("retention or a trim has deleted the records", "a longer retention keeps a longer history"),
        "records-compacted": (
            "compaction has removed records of the topic",
            "a higher min.compaction.lag.ms of the topic keeps a longer history",
        ),
        "timestamps": (
            "the records' timestamps may not be their times of writing, as with a slowed producer, event times, a "
            "backfill or a wrong clock",
            "with message.timestamp.type=LogAppendTime, the broker sets the timestamps of new records",
        ),
        "producer-delay": (
            "records arrived long after their timestamps; that delay is the producer's, not a consumer's",
            f"a quota may slow the producer, see {Command('quota list')}; if the producer sets event times, "
            "message.timestamp.type=LogAppendTime makes the broker set the timestamps of new records",
        ),
        "no-answer": ("a broker did not answer in time", f"run {Command('cluster health')}, or raise --timeout"),
    }
    return explanations[reason]
