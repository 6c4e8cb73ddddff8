"""The words of lag verdicts, the level of each word, and its remedy."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any, Final, Literal

from logctl.common.advice import Command

Word = Literal[
    "ok", "unsubscribed", "behind", "falling-behind", "redelivering", "blocked", "out-of-range", "expired", "rewinding",
    "stalled", "window-full", "stopped", "not-ready",
]  # fmt: skip
"""What is wrong, from mild to severe."""

Level = Literal["ok", "warning", "rewinding", "stalled", "stopped"]
"""The coarser scale that JSON and CSV give as the verdict: 'warning' stands for the seven mildest faults."""

Progress = Literal[
    "catching-up", "waiting", "between-runs", "lag-growing", "overdue", "never-committed", "stuck-partition",
    "stuck-consumer", "restarting", "rebalancing", "delayed", "repeating",
]  # fmt: skip
"""What the consumer does, where that says more than the verdict."""

_LEVELS: Final[Mapping[str | None, Level | None]] = {
    None: None, "ok": "ok", "rewinding": "rewinding", "stalled": "stalled", "stopped": "stopped",
    "window-full": "stalled", "not-ready": "stopped",
}  # fmt: skip

MORE_CONSUMERS: Final = "add consumers, up to the number of partitions, or raise their quota"
FASTER_CONSUMERS: Final = "speed up the consumers, or add partitions: each partition has a consumer of its own"
STALL_ADVICE: Final[Mapping[str | None, str]] = {
    "never-committed": "check the consumer's log for an error at its first record; a new sink or retry consumer looks "
    "the same until its first commit",
    "rebalancing": "check the members' logs for crashes, and for polls that take longer than max.poll.interval.ms",
}
"""For the stalls in which the next record is unknown, or not at fault."""
KEEP_RUNNING: Final = (
    "extend the retention; running consumers may still hold these records in memory, so reset the group to the "
    "earliest offset only if its commits have stopped"
)
MORE_MEMBERS: Final = "add members, also beyond the number of partitions, or raise share.partition.max.record.locks"
FEWER_REDELIVERIES: Final = (
    "check why the members release records; if jobs outlast their locks, raise share.record.lock.duration.ms"
)


def hot_advice(partition: str, share: float) -> str:
    """Return the remedy for a partition that carries this share of its topic's load."""
    return (
        f"more consumers will not help, because only one can read {partition}, which has {share:.0%} of its topic's "
        "load: spread the records by another key, or speed up the consumer"
    )


def level_of(word: Word | None) -> Level | None:
    return _LEVELS.get(word, "warning")


def word_of(item: Mapping[str, Any]) -> str | None:
    """Return the word of a listed group or partition. Earlier recordings have only the level."""
    word: str | None = item.get("diagnosis") or item["verdict"]
    return word


def state_of(item: Mapping[str, Any]) -> str | None:
    """Return the word that tables show for a group or partition: its fault, or else its progress."""
    word = word_of(item)
    return item.get("progress") or word if word in ("ok", None) else word


def remedy_of(word: Word | None, group: str, topic: str, partition: int, is_shared: bool = False) -> str | None:
    """Return what to do about a partition with this verdict, with the command if there is one."""

    def command(verb: str, *options: str) -> Command:
        words = [*options, "--", group] if group.startswith("-") else [group, *options]
        return Command(t"group {verb} {words}")

    place = ("--topic", f"{topic}:{partition}")
    match word:
        case "unsubscribed":
            return f"start the topic's consumer, or drop its offsets: {command('delete-offsets', '--topic', topic)}"
        case "behind" | "falling-behind":
            return MORE_MEMBERS if is_shared else MORE_CONSUMERS
        case "redelivering" if is_shared:
            return FEWER_REDELIVERIES
        case "blocked":
            return f"let the producer end its transaction, or abort the transaction: {Command('txn list')}"
        case "out-of-range":
            return (
                "stop the consumers, and reset the group. To skip nothing, and repeat any records from before the "
                f"loss: {command('reset', *place, '--to-earliest')}; to repeat nothing, and skip all records written "
                f"since the loss: {command('reset', *place, '--to-latest')}"
            )
        case "expired" if is_shared:
            return "extend the retention; the group resumes at the first offset by itself"
        case "expired":
            return f"extend the retention, and resume at the start: {command('reset', *place, '--to-earliest')}"
        case "rewinding":
            return f"find who reset the group: {Command('audit list')}"
        case "stalled":
            return f"check the consumer's log, and the next record: {command('peek', *place)}"
        case "window-full" if is_shared:
            return f"check why the record is not acknowledged: {command('peek', *place)}"
    return "start the group's consumers" if word == "stopped" else None
