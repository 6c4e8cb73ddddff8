"""What the commands of `logctl group` have in common: how groups and topics are named, and a few cells."""

from __future__ import annotations

from collections.abc import Sequence
from typing import TYPE_CHECKING, Annotated

import typer

from logctl.errors import UsageError

if TYPE_CHECKING:
    from logctl.admin.groups.groups import GroupSelection

Patterns = Annotated[
    list[str] | None,
    typer.Argument(metavar="[GROUP]...", help="Group names or shell patterns ('order*'). Default: all groups."),
]
Named = Annotated[
    list[str] | None,
    typer.Option("--group", metavar="GROUP", help="A group name, as in kafka-consumer-groups. May be repeated."),
]
AllGroups = Annotated[
    bool, typer.Option("--all-groups", help="Select all groups (the default), as in kafka-consumer-groups.")
]
States = Annotated[
    str | None, typer.Option("--state", metavar="STATE,...", help="Only groups in these states: stable, empty, ...")
]
Kinds = Annotated[
    str | None,
    typer.Option(
        "--type", "--group-type", metavar="TYPE,...", help="Only these group types: classic, consumer, share, streams."
    ),
]
Topics = Annotated[
    list[str] | None,
    typer.Option(
        "--topic", "--input-topic", metavar="TOPIC[:0,1]", help="A topic, or some of its partitions. May be repeated."
    ),
]


def names_of(groups: Sequence[str] | None, named: Sequence[str] | None) -> tuple[str, ...]:
    """Arguments and --group together, each once."""
    return tuple(dict.fromkeys([*(groups or ()), *(named or ())]))


def selection(
    groups: list[str] | None, named: list[str] | None, state: str | None = None, kind: str | None = None
) -> GroupSelection:
    """Which groups the flags mean. Raises UsageError for a state or a type that does not exist."""
    from logctl.admin.groups.groups import GroupSelection
    from logctl.admin.groups.kinds import CLASSIC, CONSUMER, SHARE, STATES, STREAMS

    states = _words(state, "--state", "state", STATES)
    kinds = _words(kind, "--type", "type", (CLASSIC, CONSUMER, SHARE, STREAMS))
    return GroupSelection(names_of(groups, named), states, kinds)


def _words(text: str | None, flag: str, noun: str, known: Sequence[str]) -> tuple[str, ...]:
    """The words between the commas, in small letters."""
    words = tuple(word.strip().lower() for word in (text or "").split(",") if word.strip())
    for word in words:
        if word not in map(str.lower, known):
            raise UsageError(f"{flag} {word}: there is no such {noun}", f"choose from: {', '.join(known)}")
    return words
