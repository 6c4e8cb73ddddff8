"""Valid topic names, and suggestions for a misspelt name."""

from __future__ import annotations

import re
from collections.abc import Iterable, Sequence
from typing import Any, Final

from logctl.common.advice import Command
from logctl.common.errors import NotFound, OperationFailed, UsageError
from logctl.common.patterns import PatternFinding, is_pattern, matches
from logctl.tier.names import METADATA_TOPIC

_LEGAL_NAME: Final = re.compile(r"[a-zA-Z0-9._-]{1,249}")
JOURNAL_TOPIC: Final = "_logctl_journal"
STATE_TOPIC: Final = "_logctl_state"
RULES_TOPIC: Final = "_logctl_rules"
TEAM_TOPICS: Final = (JOURNAL_TOPIC, STATE_TOPIC, RULES_TOPIC)


def legal(name: str) -> bool:
    return _LEGAL_NAME.fullmatch(name) is not None and name not in (".", "..")


def is_internal(topic: Any) -> bool:
    """Return whether a topic of a Metadata response is internal. Brokers mark neither the metadata topic of tiered
    storage nor a team's topics."""
    return bool(topic.is_internal or topic.name == METADATA_TOPIC or topic.name in TEAM_TOPICS)


def asks_for_internal(topic: str, patterns: Iterable[str]) -> bool:
    """Return whether a name or pattern that begins with an underscore selects the topic. `*` does not count."""
    return any(pattern.startswith("_") and matches(topic, [pattern]) for pattern in patterns)


def check_name(name: str) -> None:
    """Raises UsageError for a name that Kafka would refuse."""
    if not legal(name):
        refuse_partitions([name])
        raise UsageError(
            f"{name!r} is not a valid topic name",
            "use 1 to 249 letters, digits, '.', '_' or '-' in a topic name; the names '.' and '..' are not allowed",
        )


def refuse_partitions(names: Iterable[str]) -> None:
    """Raise UsageError for TOPIC:PARTITION in a place that takes only whole topics."""
    for name in names:
        if found := re.fullmatch(r"([^:]+):[0-9]+(,[0-9]+)*", name):
            raise UsageError(
                f"{name} names a partition, but only a whole topic can be given here",
                f"for the whole topic, write {found[1]}",
            )


def refuse_patterns(names: Iterable[str], flag: str = "--matching") -> None:
    """What changes topics takes names; a pattern has to be asked for with `flag`. Raises UsageError."""
    for name in names:
        if is_pattern(name):
            raise UsageError(f"{name} is not a valid topic name", matching_hint(name, flag))


def matching_hint(pattern: str, flag: str = "--matching") -> str:
    """Return the hint for a pattern that was given in place of a topic's name."""
    return f"to select every matching topic, use {flag} '{pattern}'"


class MisspelledTopic(NotFound):
    """A topic does not exist, and the hint suggests topics with similar names."""


def unknown_topics(names: Sequence[str], existing: Sequence[str]) -> OperationFailed:
    """The refusal for topics that do not exist, with names that look alike."""
    what = f"topic {names[0]} does not exist" if len(names) == 1 else f"topics do not exist: {', '.join(names)}"
    near = near_names(names[0], existing)
    if near:
        return MisspelledTopic(what, f"did you mean the topic {' or '.join(near)}?")
    create = f"; to create a new topic, run {Command(t'topic create {names[0]}')}" if legal(names[0]) else ""
    return NotFound(what, f"list the topics with {Command('topic list')}{create}")


def no_match(findings: Sequence[PatternFinding], hint: str = "") -> OperationFailed:
    """Return the refusal for patterns that no topic matches. `hint` is used if no finding has a hint."""
    hint = next((finding.hint for finding in findings if finding.hint), hint)
    message = "; ".join(finding.message for finding in findings) or "no topic matches"
    return OperationFailed(message, hint or f"run {Command('topic list')} to list the topics")


def near_names(name: str, existing: Iterable[str]) -> list[str]:
    """At most three existing names that look like `name`, nearest first."""
    from difflib import get_close_matches

    return get_close_matches(name, list(existing), n=3, cutoff=0.7)


def or_near(sentence: str, names: Iterable[str], existing: Iterable[str]) -> str:
    """The sentence, with existing names that look like one of `names` but are none of them."""
    there = list(existing)
    near = list(dict.fromkeys(one for name in names if name not in there for one in near_names(name, there)))
    return f"{sentence} (did you mean {' or '.join(near)}?)" if near else sentence
