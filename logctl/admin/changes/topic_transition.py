"""A topic with the settings in effect, before and after a step."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from types import MappingProxyType
from typing import Final, NamedTuple

from logctl.admin.changes.config_values import as_integer
from logctl.client.admin.configs import Entity

OTHER_TOPICS: Final = ""
"""Stands for the topics that a broker's setting reaches and that cannot be named: future topics, or hidden topics."""


class TopicState(NamedTuple):
    """A topic at one point of a plan. An unknown count is 0, and an unknown setting is absent."""

    name: str
    partitions: int = 0
    replication_factor: int = 0
    replicas: Mapping[int, tuple[int, ...]] = MappingProxyType({})
    """By partition, except for new partitions that the cluster will place."""
    own: Mapping[str, str] = MappingProxyType({})
    inherited: Mapping[str, str | None] = MappingProxyType({})
    is_new: bool = False
    """The topic does not exist in the cluster yet."""
    is_hidden: bool = False
    """The user cannot read the topic's settings, so the topic may or may not inherit a broker's setting."""

    def setting(self, name: str) -> str | None:
        return self.own.get(name, self.inherited.get(name))

    def number(self, name: str) -> int | None:
        """Return a setting as an integer; None if the value is unknown or no integer."""
        return as_integer(self.setting(name))

    @property
    def settings(self) -> dict[str, str]:
        return {name: value for name, value in {**self.inherited, **self.own}.items() if value is not None}


class TopicTransition(NamedTuple):
    """`before` is None for a creation. `edited`: the topic's settings that the step edits on the entity `source`."""

    before: TopicState | None
    after: TopicState
    source: Entity
    edited: frozenset[str] = frozenset()

    @property
    def is_measurable(self) -> bool:
        """Whether the topic exists and is visible, so that its records and readers can be examined."""
        return not (self.after.is_new or self.after.is_hidden)

    def changes(self, name: str) -> bool:
        """Return whether the setting may get another value."""
        value = self.after.setting(name)
        return name in self.edited and (self.before is None or value is None or value != self.before.setting(name))


def net_transitions(transitions: Iterable[TopicTransition]) -> list[TopicTransition]:
    """Return one transition for each topic, from its state before the first step to its last state. Hidden
    topics are left out unless a step names them."""
    net: dict[str, TopicTransition] = {}
    for last in transitions:
        if last.after.name != OTHER_TOPICS and (last.source.kind == "topic" or not last.after.is_hidden):
            first = net.get(last.after.name, last) if last.before else last
            net[last.after.name] = last._replace(before=first.before, edited=first.edited | last.edited)
    return list(net.values())
