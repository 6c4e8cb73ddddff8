"""Distinguishes an operator's topic settings from those that a compaction trigger, trim or move sets for a while."""

from __future__ import annotations

from collections.abc import Collection, Iterator, Sequence
from typing import NamedTuple

from logctl.admin.changes.snapshot import Topic
from logctl.admin.compaction.cleaner_settings import (
    TEMPORARY,
    UNKNOWN_TRIGGER,
    TopicSettings,
    operator_settings,
    triggers_in,
)
from logctl.admin.journal.cluster_plans import cluster_plans
from logctl.admin.journal.history import JournalledPlan
from logctl.admin.moves.lowered_minimum import SETTING, lowerings_in
from logctl.admin.restoring.interim import has_interim_settings
from logctl.admin.topics.seals import own_settings
from logctl.admin.topics.trim_policy import open_trims
from logctl.client.routing import Cluster
from logctl.common.advice import Command
from logctl.wire.primitives import uuid_text


class Replaced(NamedTuple):
    """`own`: the operator's values of the settings that now have temporary values. `plan_id` is empty if only the
    values show a trigger."""

    topic: str
    plan_id: str
    own: TopicSettings
    command: str
    is_trim: bool = False

    @property
    def sentence(self) -> str:
        origin = f"plan {self.plan_id}" if self.plan_id else "`compact trigger`"
        return f"topic {self.topic} has temporary values of {origin} in {', '.join(self.own)}"

    @property
    def advice(self) -> str:
        return f"if that change no longer runs, run {Command(self.command)}"


class TemporarySettings:
    """The temporary settings of these plans. `triggers_by_settings`: the cluster has no request for compaction.
    `restoring`: the topics to which an unfinished restore has given interim settings, according to its entry."""

    def __init__(self, records: Sequence[JournalledPlan] = (), *, triggers_by_settings: bool = False) -> None:
        self.restoring: Collection[str] = ()
        self._triggers, self._trims = triggers_in(records), open_trims(records)
        self._lowerings = lowerings_in(records)
        self._triggers_by_settings = triggers_by_settings

    @property
    def topics(self) -> set[str]:
        """The topics for which the plans have earlier values."""
        return {*self._triggers, *self._lowerings, *(topic for topic, _ in self._trims)}

    def is_restoring(self, topic: Topic) -> bool:
        """Return whether a topic that was read with its settings has the interim settings of a restore."""
        return topic.name in self.restoring or has_interim_settings(topic.configs or {})

    def plans_on(self, topic: str) -> list[str]:
        """Return the ids of the plans that have earlier values of the topic."""
        trims = [trim.plan_id for (name, _), trim in self._trims.items() if name == topic]
        moves = [self._lowerings[topic].record.plan_id] if topic in self._lowerings else []
        triggers = [self._triggers[topic].plan_id] if topic in self._triggers else []
        return [*triggers, *trims, *moves]

    def of(self, topic: Topic) -> Iterator[Replaced]:
        """Yield what is replaced on a topic that was read with its settings."""
        present = topic.configs or {}

        def differing(own: TopicSettings) -> TopicSettings:
            return {name: value for name, value in own.items() if value != present.get(name)}

        looks_triggered = self._triggers_by_settings and TEMPORARY.items() <= present.items()
        trigger = self._triggers.get(topic.name, UNKNOWN_TRIGGER if looks_triggered else None)
        if trigger and (own := differing(operator_settings(present, trigger))):
            yield Replaced(topic.name, trigger.plan_id, own, f"compact restore {topic.name}")
        trim = self._trims.get((topic.name, uuid_text(topic.topic_id))) if self._trims else None
        if trim and (own := differing(trim.own_settings(present))):
            yield Replaced(topic.name, trim.plan_id, own, f"audit resume {trim.plan_id}", is_trim=True)
        if (move := self._lowerings.get(topic.name)) and present.get(SETTING) == move.lowering["lowered"]:
            plan_id = move.record.plan_id
            yield Replaced(topic.name, plan_id, {SETTING: move.lowering["own"]}, f"audit resume {plan_id}")


def read_temporary_settings(cluster: Cluster) -> TemporarySettings:
    return TemporarySettings(cluster_plans(cluster), triggers_by_settings=not cluster.offers("CompactPartitions"))


def lasting_settings(cluster: Cluster, topic: Topic) -> dict[str, str]:
    """Return a topic's settings for its clone: the operator's values replace temporary values, with a warning."""
    settings: dict[str, str | None] = dict(own_settings(cluster, topic))
    for replaced in read_temporary_settings(cluster).of(topic):
        settings |= replaced.own
        instead = "the journal's earlier values" if replaced.plan_id else "the brokers' defaults"
        cluster.warn_operator(f"{replaced.sentence}: the clone gets {instead} instead")
    return {name: value for name, value in settings.items() if value is not None}
