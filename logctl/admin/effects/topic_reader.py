"""Reads what a forecast starts from: the topics with their settings, and the brokers' defaults. Each is read once."""

from __future__ import annotations

from collections.abc import Collection, Iterable, Mapping
from contextlib import suppress
from functools import cached_property
from typing import Final

from logctl.admin.changes.snapshot import Snapshot, SnapshotRequest, Topic, observe
from logctl.admin.changes.topic_transition import OTHER_TOPICS, TopicState
from logctl.admin.configs.inheritance import OTHER_UNITS, TOPIC_SETTINGS, BrokerDefaults, broker_defaults, inherited
from logctl.admin.contexts.session import Session
from logctl.admin.journal.team_topics import TEAM_TOPICS
from logctl.client.admin.configs import Entity, describe_each, settings_from, topic_configs
from logctl.client.deadline import Deadline
from logctl.common.errors import LogctlError

PARTITIONS: Final = "num.partitions"
FACTOR: Final = "default.replication.factor"
_PATIENCE_S: Final = 5.0
_TOPICS_COMPARED: Final = 200


class TopicReader:
    """`seen`: the planner's snapshot, whose topics and settings are not read again."""

    def __init__(self, session: Session, seen: Snapshot | None = None) -> None:
        self._session, self._seen = session, seen or Snapshot()
        self.topics: dict[str, TopicState | None] = {}
        """None for a topic that does not exist."""
        self.hidden_brokers: Mapping[str, Collection[int]] = {}
        self._brokers: dict[int, BrokerDefaults] = {}
        self._inherited: dict[str, str | None] = {}
        self._validated: dict[tuple[bool, bool], dict[str, str]] = {}

    def load(self, names: Iterable[str], settings: list[str] | None) -> None:
        """Read these topics with these settings, or with all settings. Raises if no broker answers."""
        due = [name for name in names if name not in self.topics]
        snapshot = self._seen
        if not snapshot.topics.keys() >= {*due}:
            snapshot = observe(self._session, SnapshotRequest(tuple(due)))
        self.topics |= {name: TopicState(name, is_hidden=True) if name in snapshot.failures else None for name in due}
        self._describe([snapshot.topics[name] for name in due if name in snapshot.topics], settings)

    def load_all(self, settings: list[str] | None) -> None:
        """Read every topic, and find the hidden topics."""
        if OTHER_TOPICS in self.topics:
            return
        snapshot = observe(self._session, SnapshotRequest(None, hidden=True))
        self._describe([topic for name, topic in snapshot.topics.items() if name not in self.topics], settings)
        self.hidden_brokers = snapshot.hidden.brokers
        self.topics |= {name: TopicState(name, is_hidden=True) for name in (*self.hidden_brokers, *snapshot.failures)}
        self.topics[OTHER_TOPICS] = None if snapshot.hidden.is_complete else TopicState(OTHER_TOPICS, is_hidden=True)
        for name in TEAM_TOPICS:  # `audit share` gives these topics settings of their own
            if (state := self.topics.get(name)) and state.is_hidden:
                del self.topics[name]

    def _describe(self, topics: list[Topic], settings: list[str] | None) -> None:
        unseen = [topic.name for topic in topics if Entity("topic", topic.name) not in self._seen.settings]
        described, refused = topic_configs(self._session.cluster, unseen, self._session.deadline, settings)
        for topic in topics:
            values, overrides, _ = settings_from(described.get(topic.name, ()))
            own = {name: value for name, value in values.items() if name in overrides}
            below: dict[str, str | None] = {name: value for name, value in values.items() if name not in overrides}
            for config in self._seen.settings.get(Entity("topic", topic.name), ()):
                below[config.name] = inherited(config) if config.is_set else config.value
                if config.is_set:
                    own[config.name] = config.shown
            leaving = topic.leaving or {}
            replicas = {
                entry.number: tuple(broker for broker in entry.replicas if broker not in leaving.get(entry.number, ()))
                for entry in topic.partitions
            }
            state = TopicState(topic.name, len(replicas), topic.replication_factor, replicas, own, below)
            self.topics[topic.name] = state._replace(is_hidden=topic.name in refused)

    @cached_property
    def is_answering(self) -> bool:
        """Whether a broker answers. The files of machines can be changed while the cluster is down."""
        from logctl.admin.nodes.listening import has_listening_server

        with suppress(LogctlError):
            cluster = self._session.cluster
            return has_listening_server(cluster) and bool(cluster.refresh(self._patience(), ()).brokers)
        return False

    @cached_property
    def running(self) -> list[int]:
        cluster = self._session.cluster
        return sorted(cluster.brokers or cluster.refresh(self._session.deadline, ()).brokers)

    def defaults(self, brokers: Collection[int]) -> dict[int, BrokerDefaults]:
        """Return the defaults of each broker; they are empty for a broker that refuses or does not answer."""
        if due := [Entity("broker", str(broker)) for broker in brokers if broker not in self._brokers]:
            names = (*TOPIC_SETTINGS, *OTHER_UNITS, PARTITIONS, FACTOR)
            self._brokers |= {int(entity.name): {} for entity in due}
            with suppress(LogctlError):
                answers = describe_each(self._session.cluster, due, self._patience(), names).answers
                self._brokers |= {int(entity.name): broker_defaults(answers[entity]) for entity in answers}
        return {broker: self._brokers[broker] for broker in brokers}

    def inherited_value(self, topic: str, name: str) -> str | None:
        """Return the value below a topic's own value, without reading a broker's settings. Where the topic does not
        report that value, another topic without an own value shows it."""
        if name not in self._inherited:
            cluster, deadline = self._session.cluster, self._session.deadline
            others = [entry.name for entry in cluster.refresh(deadline, None).topics][:_TOPICS_COMPARED]
            answers = describe_each(cluster, [Entity("topic", entry) for entry in (topic, *others)], deadline, [name])
            configs = (config for configs in answers.answers.values() for config in configs if config.name == name)
            values = (inherited(config) if config.is_set else config.value for config in configs)
            self._inherited[name] = next(filter(None, values), None)
        return self._inherited[name]

    def validated_defaults(self, topic: str, partitions: int, factor: int) -> dict[str, str]:
        """Return what the controller would give a new topic, if the controller validates the creation."""
        from logctl.client.admin.topics import CreatedTopic, TopicCreation, create_topics

        key, creation = (partitions > 0, factor > 0), TopicCreation(topic, partitions or -1, factor or -1, {})
        if key not in self._validated:
            self._validated[key] = {}
            with suppress(LogctlError):
                created = create_topics(self._session.cluster, [creation], self._patience(), validate_only=True)[topic]
                if isinstance(created, CreatedTopic) and created.settings.values:
                    counts = {PARTITIONS: str(created.partitions), FACTOR: str(created.replication_factor)}
                    self._validated[key] = {**created.settings.values, **counts}
        return self._validated[key]

    def _patience(self) -> Deadline:
        return self._session.deadline.at_most(min(_PATIENCE_S, self._session.deadline.left_s / 4))
