"""Accepts 'orders-0', as Apache's tools print a partition, for 'orders:0'. A topic of that name takes precedence.

Changes that delete records or move offsets refuse the spelling: a misspelt topic must not select another topic's data.
"""

from __future__ import annotations

import re
from collections.abc import Callable, Collection, Sequence
from typing import TYPE_CHECKING, Final, NamedTuple

from logctl.admin.changes.operation import Operation, Unresolved
from logctl.admin.changes.snapshot import topics_of
from logctl.admin.contexts.session import Session
from logctl.common.errors import NotFound

if TYPE_CHECKING:
    from logctl.admin.journal.history import JournalledPlan

_DASHED: Final = re.compile(r"([a-zA-Z0-9._-]{1,249})-(0|[1-9][0-9]{0,8})")

Build = Callable[[tuple[str, ...]], Operation | Unresolved]


def undashed(word: str, partitions: Collection[tuple[str, int]], topics: Collection[str]) -> str:
    """Return 'orders:0' for 'orders-0' if that is one of the partitions and none of the topics, and else the word."""
    match = _DASHED.fullmatch(word)
    is_partition = match is not None and word not in topics and (match[1], int(match[2])) in partitions
    return f"{match[1]}:{match[2]}" if match and is_partition else word


def partition_words(session: Session, words: Sequence[str]) -> tuple[str, ...]:
    """Return the words with each dashed partition as TOPIC:PARTITION. A topic that the user may not describe counts as
    existing."""
    matches = [match for word in words if (match := _DASHED.fullmatch(word))]
    if not matches:
        return tuple(words)
    names = sorted({name for match in matches for name in (match[0], match[1])})
    topics, failures = topics_of(session.cluster, session.cluster.refresh(session.deadline, names))
    partitions = {(name, partition.number) for name, topic in topics.items() for partition in topic.partitions}
    return tuple(undashed(word, partitions, {*topics, *failures}) for word in words)


def refuse_dashed(words: Sequence[str], meanings: Sequence[str]) -> None:
    """Raise OperationFailed for the first word that would be read as a partition."""
    for given, meant in zip(words, meanings, strict=True):
        if given != meant:
            topic, _, number = meant.partition(":")
            hint = f"for partition {number} of topic {topic}, write {meant}"
            raise NotFound(f"topic {given} does not exist", hint)


class WithDashedNames(NamedTuple):
    """The operation that `build` makes of the words, once the cluster has told which of them are partitions."""

    words: tuple[str, ...]
    build: Build
    is_strict: bool = False

    def check(self) -> None:
        self.build(self.words).check()

    def interrupted(self, session: Session) -> JournalledPlan | None:
        find = getattr(self.build(partition_words(session, self.words)), "interrupted", None)
        record: JournalledPlan | None = find(session) if find else None
        return record

    def resolve(self, session: Session) -> Operation:
        words = partition_words(session, self.words)
        if self.is_strict:
            refuse_dashed(self.words, words)
        for given, meant in zip(self.words, words, strict=True):
            if given != meant:
                session.front_end.note(f"there is no topic {given}, so the name is read as partition {meant}")
        operation = self.build(words)
        return operation.resolve(session) if isinstance(operation, Unresolved) else operation


def for_partitions(words: tuple[str, ...], build: Build, *, is_strict: bool = False) -> Operation | Unresolved:
    """Build the operation for TOPIC[:PARTITION,...] arguments, or defer it if a word such as `orders-0` may name a
    topic or a partition. `is_strict`: refuse that spelling of a partition. Raises UsageError."""
    operation = build(words)
    return WithDashedNames(words, build, is_strict) if any(map(_DASHED.fullmatch, words)) else operation
