"""The plan of one round: the topics that a mirror copies, stops or skips, and the changes that their copies need."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import Final

from logctl.client.admin.configs import TopicSettings
from logctl.client.admin.topics import TopicCreation
from logctl.common.errors import LogctlError
from logctl.services.mirror.model import topic_stops
from logctl.services.mirror.model.copy_settings import (
    CopySettings,
    effective_values,
    missing_delete_warnings,
    plan_copy,
)
from logctl.services.mirror.model.definition import MirrorDefinition
from logctl.services.mirror.model.failback import OppositeMirror
from logctl.services.mirror.model.progress import PartitionStop, StopCause
from logctl.services.mirror.model.topic_records import RecreatedSource, StoredTopic
from logctl.services.mirror.model.topic_settings import (
    RETENTION_MS,
    SettingsPlan,
    expires_by_time,
    harm_to_copies,
)
from logctl.tier.names import TOPIC_SWITCH

CANNOT_CREATE: Final = "cannot create topic {} on the target cluster"
CANNOT_CHANGE: Final = "cannot change the settings of topic {} on the target cluster"

_MIN_ISR: Final = "min.insync.replicas"


@dataclass
class PlannedTopic:
    """`target_id` is None for a topic to create; `target_settings` then has the target's defaults. `may_hold` is false
    if the target refuses the retention that copies have while they are mirrored."""

    source: str
    target: str
    source_id: bytes
    partitions: int
    replication_factor: int
    source_settings: TopicSettings
    target_id: bytes | None = None
    target_partitions: int = 0
    target_settings: TopicSettings = field(default_factory=lambda: TopicSettings({}))
    settings: SettingsPlan = field(default_factory=lambda: SettingsPlan({}, {}, {}))
    has_other_records: bool = False
    recreated: RecreatedSource | None = None
    memory: CopySettings = field(default_factory=CopySettings)
    may_hold: bool = True
    may_delete: bool = True
    source_firsts: tuple[int, ...] | None = None

    @property
    def is_new(self) -> bool:
        return self.target_id is None

    @property
    def is_tiered(self) -> bool:
        return self.source_settings.values.get(TOPIC_SWITCH) == "true"

    def plan_settings(
        self, held_back: Mapping[str, str], memory: CopySettings | None, *, is_empty: bool = False
    ) -> None:
        """Set `settings` and `memory` from those of the last round."""
        options = {"is_new": self.is_new, "is_empty": is_empty, "may_hold": self.may_hold and self.may_delete}
        self.settings, self.memory = plan_copy(self.source_settings, self.target_settings, held_back, memory, **options)
        if self.may_hold and not self.may_delete and RETENTION_MS not in self.memory.own:
            values = {**self.target_settings.values, **self.settings.changes}
            self.memory = self.memory._replace(lacks_delete=expires_by_time(values))

    def harm(self) -> str | None:
        """Return how the target would harm the copies after the planned changes, unless an operator has the say."""
        differing = {*self.memory.own, *self.memory.waiting}
        source = {name: value for name, value in self.source_settings.values.items() if name not in differing}
        return harm_to_copies(source, {**self.target_settings.values, **self.settings.changes})

    def is_followed(self, stored: StoredTopic | None) -> bool:
        """Whether the mirror has seen the present settings. The retention need not be held yet."""
        if stored is None or self.memory.waiting != (stored.settings or CopySettings()).waiting:
            return False
        present, (changes, held_back, _) = self.target_settings.values, self.settings
        before = effective_values(present, stored.held_back) | {
            name: value for name, value in stored.held_back.items() if name != RETENTION_MS
        }
        after = {**effective_values({**present, **changes}, held_back), **held_back}
        return all(before.get(name) == value for name, value in after.items() if name not in self.memory.own)

    def creation(self, settings: Mapping[str, str]) -> TopicCreation:
        """Return the request for the copy. It gets the source's min.insync.replicas where that is higher than the
        target's default, and the copy has that many replicas."""
        least = int(self.source_settings.values.get(_MIN_ISR) or 1)
        default = int(self.target_settings.values.get(_MIN_ISR) or least) if self.target_settings else least
        own = {_MIN_ISR: str(least)} if default < least <= self.replication_factor else {}
        return TopicCreation(self.target, self.partitions, self.replication_factor, {**settings, **own})


@dataclass
class TopicsPlan:
    """All keys are the source's names. A topic is in one of `topics`, `stops` and `skipped` (with the reason);
    internal topics are in none.

    `partitions` has the source's counts, also for stopped topics. `problems` stop no topic. `forgotten` topics have a
    stored record, and exist on neither cluster. `is_outdated`: another client created or changed a target topic
    meanwhile, so a new plan may not have that topic's stop."""

    definition: MirrorDefinition
    stored: Mapping[str, StoredTopic]
    topics: dict[str, PlannedTopic] = field(default_factory=dict)
    stops: dict[str, PartitionStop] = field(default_factory=dict)
    skipped: dict[str, str] = field(default_factory=dict)
    partitions: dict[str, int] = field(default_factory=dict)
    problems: list[str] = field(default_factory=list)
    forgotten: list[str] = field(default_factory=list)
    opposite: list[OppositeMirror] = field(default_factory=list)
    is_outdated: bool = False

    def outlived_copies(self) -> set[str]:
        """The target topics whose original was deleted, or was created again and awaits `mirror resume`."""
        deleted = [name for name, stop in self.stops.items() if stop.cause is StopCause.SOURCE_DELETED]
        recreated = [name for name, topic in self.topics.items() if topic.recreated is not None]
        return set(map(self.definition.target_topic, (*deleted, *recreated)))

    def adopted(self) -> list[PlannedTopic]:
        """The topics whose target topic exists without other records, and has not been this mirror's copy so far."""
        owned = {stored.target_id for stored in self.stored.values()}
        existing = (topic for topic in self.topics.values() if not topic.is_new and not topic.has_other_records)
        return [topic for topic in existing if topic.target_id not in owned]

    def warnings(self) -> list[str]:
        undeletable = [topic.target for topic in self.topics.values() if topic.memory.lacks_delete]
        return [*self._tiering_warnings(), *missing_delete_warnings(undeletable)]

    def _tiering_warnings(self) -> list[str]:
        """Return one sentence if tiered topics have copies that are not tiered."""
        tiered = (topic for topic in self.topics.values() if topic.is_tiered)
        copies = sorted(topic.target for topic in tiered if topic.target_settings.values.get(TOPIC_SWITCH) != "true")
        if not copies:
            return []
        return [
            f"the copies of tiered topics are not tiered, so all their records go to the target's disks: "
            f"{', '.join(copies)}; create them there as tiered topics beforehand, or run "
            f"`tier enable {copies[0] if len(copies) == 1 else 'TOPIC...'}` on the target cluster"
        ]

    def stop(self, topic: str, stop: PartitionStop) -> None:
        self.topics.pop(topic, None)
        self.stops[topic] = stop

    def stop_until_visible(self, topic: PlannedTopic) -> None:
        """The target topic exists, but the target has not reported its partitions and settings."""
        self.is_outdated = True
        self.stop(topic.source, topic_stops.not_visible(topic.target))

    def stop_for_refused_creation(self, topic: PlannedTopic, error: LogctlError) -> None:
        if error.kafka_name == "TOPIC_ALREADY_EXISTS":  # the next plan checks the topic's records
            self.stop_until_visible(topic)
        else:
            self.stop(topic.source, topic_stops.refused(error, "Create", topic.target))
