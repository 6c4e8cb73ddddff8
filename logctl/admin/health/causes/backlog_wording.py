"""The texts and remedies that several causes of a group share."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import TYPE_CHECKING, Final

from logctl.admin.health.causes.evidence import Backlog, Evidence, Judged
from logctl.admin.health.causes.model import (
    Remedy,
    change_remedy,
    positional,
    read_remedy,
)
from logctl.admin.listings.units import duration_text
from logctl.admin.listings.wording import counted
from logctl.common.advice import Command

if TYPE_CHECKING:
    from logctl.admin.groups.lag_figures import PartitionLag

SHOWN_PARTITIONS: Final = 5
STALL_TITLES: Final[Mapping[str | None, str]] = {
    "never-committed": "is stalled before its first commit",
    "restarting": "is stalled and keeps restarting",
    "rebalancing": "keeps rebalancing",
}


def oldest_of(stuck: Sequence[Judged]) -> Judged:
    return min(stuck, key=lambda judged: (judged[0].oldest_ms is None, judged[0].oldest_ms or 0, -(judged[0].lag or 0)))


def partition_name(entry: PartitionLag) -> str:
    return f"{entry.topic}:{entry.partition}"


def read_position(entry: PartitionLag) -> int:
    """Return the committed offset, or the first offset of a partition without a commit."""
    return (entry.start or 0) if entry.committed is None else entry.committed


def age_text(evidence: Evidence, stuck: Sequence[Judged]) -> str:
    first = oldest_of(stuck)[0]
    oldest_ms, mark = first.oldest_ms, "~" if first.is_age_estimated else ""
    oldest = "the oldest at least" if any(entry.share.front_until is not None for entry, _ in stuck) else "the oldest"
    return "" if oldest_ms is None else f", {oldest} {mark}{duration_text(max(0, evidence.now_ms - oldest_ms))} old"


def partition_effects(stuck: Sequence[Judged]) -> list[str]:
    effects = [f"{partition_name(entry)}: {_partition_text(entry)}" for entry, _ in stuck[:SHOWN_PARTITIONS]]
    return effects + ([counted(len(stuck) - len(effects), "more partition")] if len(stuck) > len(effects) else [])


def _partition_text(entry: PartitionLag) -> str:
    if entry.lag is None:
        return "never committed"
    if entry.lost:
        return f"{counted(entry.lost, 'record')} deleted before being read by the group"
    return f"{counted(entry.lag or 0, 'record')} unread from offset {read_position(entry):,}"


def delay_advice(backlog: Backlog) -> str:
    return f"declare its allowed delay with {Command(t'group delay set {positional(backlog.group)} DURATION')}"


def deciding_command(backlog: Backlog) -> str:
    return f"{Command(t'group lag --fail-on warning {positional(backlog.group)}')} waits for a verdict"


def record_remedy(label: str, topic: str, number: int, offset: int) -> Remedy:
    words = ["record", "consume", "--partition", str(number), "--from", str(offset), "-n", "1"]
    words = [*words, "--", topic] if topic.startswith("-") else [*words[:2], topic, *words[2:]]
    return read_remedy(label, words, {"topic": topic, "partition": number, "offset": offset})


def reset_remedy(label: str, backlog: Backlog, topics: list[str], **target: object) -> Remedy:
    if backlog.members:
        target["remove_members"] = True
    return change_remedy(label, "group reset", groups=[backlog.group], topic=topics, **target)
