"""Seeded sources of mirrors with awkward names, and selections from them."""

from __future__ import annotations

from fnmatch import fnmatchcase
from random import Random
from typing import NamedTuple

TOPICS = (
    *("orders", "orders.v2", "pii.cards", "device.heartbeats", "vpn-connect-status", "stripe.connect.payout-status"),
    *("_private", "__audit", "a", "topic", "new.orders", "x.checkpoints.internal", "app-store-changelog", "A-b_c.9"),
)
GROUPS = (
    *("billing", "console-consumer-x", "__probe", "a b", "a*", "[x]", "team/a", "group:g", "größe", "it's", "a|b"),
    *("orders", "-y"),
)
_TOPIC_PATTERNS = ("*", "orders*", "*.*", "*cards", "_*", "?", "*status", "[a-o]*")
_GROUP_PATTERNS = ("*", "a*", "*e*", "__*", "console-*", "[b-h]*")


class GeneratedSelection(NamedTuple):
    topics: tuple[str, ...]
    excluded_topics: tuple[str, ...]
    groups: tuple[str, ...]
    excluded_groups: tuple[str, ...]

    def has_topic(self, topic: str) -> bool:
        return _matches(topic, self.topics) and not _matches(topic, self.excluded_topics)

    def has_group(self, group: str) -> bool:
        return _matches(group, self.groups) and not _matches(group, self.excluded_groups)

    def options(self) -> list[str]:
        flags = ("--topic", "--exclude", "--group", "--exclude-group")
        return [f"{flag}={pattern}" for flag, patterns in zip(flags, self, strict=True) for pattern in patterns]


def _matches(name: str, patterns: tuple[str, ...]) -> bool:
    return any(name == pattern or fnmatchcase(name, pattern) for pattern in patterns)


def random_selection(random: Random, topics: list[str], groups: list[str]) -> GeneratedSelection:
    def some(patterns: tuple[str, ...], names: list[str], least: int) -> tuple[str, ...]:
        return tuple(random.sample([*patterns, *names], random.randint(least, 2)))

    return GeneratedSelection(
        ("*",) * random.randint(0, 1) + some(_TOPIC_PATTERNS, topics, 1),
        some(_TOPIC_PATTERNS[1:], topics, 0),
        ("*",) * random.randint(0, 1) + some(_GROUP_PATTERNS, groups, 1),
        some(_GROUP_PATTERNS[1:], groups, 0),
    )
