"""Limits the messages of a watch to a team's groups and topics."""

from __future__ import annotations

import json
from collections.abc import Sequence
from typing import NamedTuple

from logctl.admin.health.causes.model import Cause
from logctl.common.patterns import matches


class WatchScope(NamedTuple):
    """The patterns of groups and topics. Without any pattern, the scope includes everything."""

    groups: Sequence[str] = ()
    topics: Sequence[str] = ()

    @property
    def is_limited(self) -> bool:
        return bool(self.groups or self.topics)

    @property
    def state_words(self) -> list[str]:
        """The words that distinguish the state of this watch. An unlimited watch has none."""
        return [json.dumps([sorted(set(self.groups)), sorted(set(self.topics))])] if self.is_limited else []

    def includes(self, cause: Cause) -> bool:
        """Return whether the team hears of the cause. A cause of no single group or topic is always included: a failed
        broker or a hanging transaction replaces the causes of the groups and topics that suffer from that cause."""
        noun, _, name = cause["subject"].partition(" ")
        if not self.is_limited or noun not in ("group", "topic"):
            return True
        return matches(name, self.groups if noun == "group" else self.topics)
