"""What the exporter reads: the parts of a reading, and the filters for topics and groups."""

from __future__ import annotations

import re
from collections.abc import Collection, Iterable
from typing import Final, NamedTuple

from logctl.common.errors import UsageError
from logctl.common.patterns import regex_hint, unmatched_regex

METADATA: Final = "metadata"
OFFSETS: Final = "offsets"
GROUPS: Final = "groups"
TIME_LAG: Final = "time_lag"
SIZES: Final = "sizes"
HEALTH: Final = "health"
OPTIONAL_PARTS: Final = (GROUPS, TIME_LAG, SIZES, HEALTH)
READING_PARTS: Final = (METADATA, OFFSETS, *OPTIONAL_PARTS)


class NameFilter(NamedTuple):
    """Regular expressions that match anywhere in a name, as those of kafka_exporter do. A name must match one of
    `include`, if there are any, and none of `exclude`."""

    include: tuple[re.Pattern[str], ...] = ()
    exclude: tuple[re.Pattern[str], ...] = ()

    def accepts(self, name: str) -> bool:
        if self.include and not any(pattern.search(name) for pattern in self.include):
            return False
        return not any(pattern.search(name) for pattern in self.exclude)

    def unmatched(self, noun: str, names: Collection[str]) -> list[str]:
        """Return a sentence for each expression that matches none of the names."""
        return [
            unmatched_regex(pattern.pattern, noun, f"--{noun}-{option}").sentence
            for option, patterns in (("filter", self.include), ("exclude", self.exclude))
            for pattern in patterns
            if not any(map(pattern.search, names))
        ]


class ExportScope(NamedTuple):
    """`fetch_limit`: the most records that a reading fetches for the lag in seconds; None fetches those that decide.
    `subscribed_only`: without the offsets in topics to which no member of a running group subscribes."""

    topics: NameFilter = NameFilter()
    groups: NameFilter = NameFilter()
    parts: tuple[str, ...] = READING_PARTS
    fetch_limit: int | None = None
    subscribed_only: bool = False


def name_filter(noun: str, include: Iterable[str] = (), exclude: Iterable[str] = ()) -> NameFilter:
    """From the options --NOUN-filter and --NOUN-exclude. Raises UsageError."""
    return NameFilter(
        tuple(_pattern(f"--{noun}-filter", text) for text in include),
        tuple(_pattern(f"--{noun}-exclude", text) for text in exclude),
    )


def _pattern(option: str, text: str) -> re.Pattern[str]:
    hint = f"give {option} a regular expression such as '^orders-.*', or leave out {option}"
    if not text:
        raise UsageError(f"{option} is empty, and would match every name", hint)
    if re.search(r"\[:\^?[a-z]+:\]", text):
        message = f"{option} {text!r}: POSIX character classes such as [:alpha:] are not supported"
        raise UsageError(message, r"in the regular expression, write a range such as [a-z], or \d for a digit")
    try:
        return re.compile(text)
    except (re.error, OverflowError, RecursionError) as error:
        raise UsageError(f"{option} {text!r} is not a regular expression: {error}", regex_hint(text) or hint) from None


def parts_without(skipped: Iterable[str]) -> tuple[str, ...]:
    """From the values of --skip, each a list with commas. Raises UsageError."""
    names = [name.strip() for value in skipped for name in value.split(",")]
    for name in names:
        if name not in OPTIONAL_PARTS:
            message = f"--skip: {name!r} is not a category of metrics that can be skipped"
            raise UsageError(message, f"choose from {', '.join(OPTIONAL_PARTS)}")
    if GROUPS in names:
        names.append(TIME_LAG)
    return tuple(part for part in READING_PARTS if part not in names)
