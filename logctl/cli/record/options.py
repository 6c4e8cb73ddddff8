"""Options and arguments that several of the record commands share."""

from __future__ import annotations

import os
from enum import Enum
from typing import TYPE_CHECKING, Annotated, Final

import typer

from logctl.common.advice import Command
from logctl.common.errors import UsageError

if TYPE_CHECKING:
    from logctl.admin.contexts.session import Session

_INPUT_SUFFIXES: Final = (".json", ".jsonl", ".ndjson", ".csv", ".txt")


class Compression(str, Enum):  # noqa: UP042 - Typer shows the values of a str enum as the choices
    NONE = "none"
    GZIP = "gzip"
    SNAPPY = "snappy"
    LZ4 = "lz4"
    ZSTD = "zstd"


class Acks(str, Enum):  # noqa: UP042
    NONE = "0"
    LEADER = "1"
    ALL = "all"
    ALL_BY_NUMBER = "-1"

    @property
    def number(self) -> int:
        return {Acks.NONE: 0, Acks.LEADER: 1}.get(self, -1)


class Isolation(str, Enum):  # noqa: UP042
    UNCOMMITTED = "read_uncommitted"
    COMMITTED = "read_committed"


NullValue = Annotated[
    str | None, typer.Option("-Z", "--null-value", metavar="TOKEN", help="Text that stands for a null key or value.")
]
CompressionChoice = Annotated[
    Compression,
    typer.Option("-z", "--compression", "--compression-codec", help="Compression codec of the record batches."),
]
AcksChoice = Annotated[
    Acks,
    typer.Option(
        "--acks",
        "--request-required-acks",
        help="Replicas that must acknowledge each record: 0 none, 1 the leader, all or -1 all in-sync replicas.",
    ),
]
Idempotent = Annotated[
    bool,
    typer.Option(
        "--idempotent/--no-idempotent",
        help="Produce idempotently where supported, so that retries write no duplicates.",
    ),
]
Partitions = Annotated[
    list[int] | None, typer.Option("-p", "--partition", help="Read only this partition. May be repeated.")
]
Start = Annotated[
    str,
    typer.Option(
        "--from",
        "--offset",
        metavar="POSITION",
        help="Start position: beginning, end, an offset, -N for the last N records of each partition, or a time: "
        "ISO 8601, '10m ago', or @ before seconds or ms since 1970.",
    ),
]
Stop = Annotated[
    str | None,
    typer.Option(
        "--to",
        metavar="POSITION",
        help="Stop before this offset, or before the first record of this time or later. Default: the current end.",
    ),
]


def as_bytes(text: str | None) -> bytes | None:
    return None if text is None else text.encode("utf-8", "surrogateescape")


def topics_of(arguments: list[str] | None, option: str | None) -> list[str]:
    """The topics named, either way. Raises UsageError when there is none."""
    named = [*(arguments or ()), *([option] if option else ())]
    if not named:
        raise UsageError("no topic was named", "give the topic's name as an argument")
    return named


def topics_and_partitions(words: list[str], partitions: list[int] | None) -> tuple[list[str], list[int] | None]:
    """Return the topics of TOPIC[:PARTITION,...] arguments, and the partitions that they or --partition name. Raises
    UsageError."""
    if not any(":" in word for word in words):
        return words, partitions  # spares the usual command the import
    from logctl.admin.partitions.partitions import common_partitions

    topics, numbers = common_partitions(words, partitions or ())
    return topics, list(numbers) if numbers else None


def one_topic(argument: str | None, option: str | None) -> str:
    """The topic named, either way. Raises UsageError unless it is one."""
    named = list(dict.fromkeys(topics_of([argument] if argument else None, option)))
    if len(named) > 1:
        raise UsageError(f"two topics were named: {' and '.join(named)}; this command takes only one topic")
    return named[0]


def refuse_file_as_topic(session: Session, topic: str) -> None:
    """Raise UsageError if the topic's name is that of an input file, and the cluster has no such topic."""
    if not (topic.lower().endswith(_INPUT_SUFFIXES) and os.path.isfile(topic)):
        return
    if all(found.name != topic for found in session.cluster.refresh(session.deadline, None).topics):
        hint = f"name the topic before the file: {Command(t'record produce TOPIC {topic}')}"
        raise UsageError(f"{topic} is a file, and the cluster has no such topic", hint)


def allowing(session: Session, words: list[str] | None) -> Session:
    """Return the session with the kinds of harm that --allow names. Raises UsageError."""
    if not words:
        return session
    from logctl.admin.changes.consequence_classes import allowed_kinds

    return session._replace(allowed=allowed_kinds(words))
