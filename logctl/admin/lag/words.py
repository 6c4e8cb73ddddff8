"""The words of lag verdicts, the level of each word, and its remedy."""

from __future__ import annotations

from collections.abc import Mapping
from functools import lru_cache
from typing import Any, Final, Literal

from logctl.common.system import shell_words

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
_REMEDIES: Final[Mapping[str | None, tuple[str, str]]] = {
    "unsubscribed": ("start the topic's consumer, or drop its offsets", "group delete-offsets GROUP --topic TOPIC"),
    "behind": (MORE_CONSUMERS, ""),
    "falling-behind": (MORE_CONSUMERS, ""),
    "blocked": ("let the producer end its transaction, or abort the transaction", "txn list"),
    "out-of-range": (
        "stop the consumers, and reset the group. To skip nothing, and repeat any records from before the loss",
        "group reset GROUP --topic PARTITION --to-earliest",
    ),
    "expired": ("extend the retention, and resume at the start", "group reset GROUP --topic PARTITION --to-earliest"),
    "rewinding": ("find who reset the group", "audit list"),
    "stalled": ("check the consumer's log, and the next record", "group peek GROUP --topic PARTITION"),
    "stopped": ("start the group's consumers", ""),
}  # fmt: skip
_SECOND_CHOICES: Final[Mapping[str | None, tuple[str, str]]] = {
    "out-of-range": (
        "to repeat nothing, and skip all records written since the loss",
        "group reset GROUP --topic PARTITION --to-latest",
    ),
}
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
_SHARE_REMEDIES: Final[Mapping[str | None, tuple[str, str]]] = {
    **_REMEDIES,
    "behind": (MORE_MEMBERS, ""),
    "falling-behind": (MORE_MEMBERS, ""),
    "redelivering": (FEWER_REDELIVERIES, ""),
    "expired": ("extend the retention; the group resumes at the first offset by itself", ""),
    "window-full": ("check why the record is not acknowledged", "group peek GROUP --topic PARTITION"),
}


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


@lru_cache(maxsize=8192)
def remedy_of(word: Word | None, group: str, topic: str, partition: int, is_shared: bool = False) -> str | None:
    """Return what to do about a partition with this verdict, with the command if there is one."""
    advice, command = (_SHARE_REMEDIES if is_shared else _REMEDIES).get(word, (None, ""))
    if not command:
        return advice
    choices = [(advice, command)]
    if word in _SECOND_CHOICES:
        choices.append(_SECOND_CHOICES[word])
    return "; ".join(f"{text}: `{_command_line(words, group, topic, partition)}`" for text, words in choices)


def _command_line(command: str, group: str, topic: str, partition: int) -> str:
    names = {"GROUP": group, "TOPIC": topic, "PARTITION": f"{topic}:{partition}"}
    words = command.split()
    if "GROUP" in words and group.startswith("-"):
        words = [*(part for part in words if part != "GROUP"), "--", "GROUP"]
    return shell_words.join(["logctl", *(names.get(part, part) for part in words)])
