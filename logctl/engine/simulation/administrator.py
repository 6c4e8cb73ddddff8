"""The client that creates, changes and deletes topics, one request at a time."""

from __future__ import annotations

from typing import Any, Protocol

from logctl.engine.simulation.client_ledger import ExpectedTopic
from logctl.engine.simulation.clients import BASE_TOPIC, SimulatedClient, SimulationContext
from logctl.wire import errors
from logctl.wire.messages.create_topics import CreatableTopic, CreatableTopicConfig, CreateTopicsRequest
from logctl.wire.messages.delete_topics import DeleteTopicsRequest, DeleteTopicState
from logctl.wire.messages.incremental_alter_configs import (
    AlterableConfig,
    AlterConfigsResource,
    IncrementalAlterConfigsRequest,
)

_TOPIC = 2
_TOPICS_MAX = 5
_SETTING = "max.message.bytes"
_COPIES_PASS_S = 12.0
"""Longer than a node retries a forwarded request whose client has disconnected."""


def configs_request(topic: ExpectedTopic, configs: dict[str, str]) -> IncrementalAlterConfigsRequest:
    changes = [AlterableConfig(name, 0, value) for name, value in configs.items()]
    return IncrementalAlterConfigsRequest(resources=[AlterConfigsResource(_TOPIC, topic.name, changes)])


class Administrator(SimulatedClient):
    """Keeps between one and five topics; `orders` is there from the beginning and stays."""

    def __init__(self, world: SimulationContext, name: str) -> None:
        super().__init__(world, name)
        self._number = 0
        self._changing = False

    def act(self) -> None:
        ledger = self.world.ledger
        if self.session.pending:
            return
        if BASE_TOPIC not in ledger.topics:
            if BASE_TOPIC not in ledger.perhaps:
                self.create(BASE_TOPIC, 3)
            return
        if self.random.random() > 0.1:
            return
        spare = [topic for topic in ledger.certain() if topic.name != BASE_TOPIC]
        chance = self.random.random()
        if chance < 0.4:
            if len(ledger.topics) < _TOPICS_MAX:
                self.create(self._new_name(), self.random.randint(1, 2))
        elif chance < 0.55 and spare:
            self.delete(self.random.choice(spare))
        else:
            self.configure(self.random.choice(ledger.certain()))

    def _new_name(self) -> str:
        """Reuses names, so that a topic may be created again after its deletion."""
        self._number += 1
        name = f"t-{self._number % 7}"
        taken = {*self.world.ledger.topics, *self.world.ledger.perhaps}
        return f"u-{self._number}" if name in taken else name

    def _has_succeeded(self, result: Any, what: str, name: str, details: str = "") -> bool:
        """Note the result of a request about the topic `name`, and count a success."""
        if result.error_code:
            self.note(f"not {what}", f"{name} {errors.describe(result.error_code).name}")
            return False
        self.note(what, name + details)
        self.progress += 1
        return True

    def create(self, name: str, partitions: int) -> None:
        ledger = self.world.ledger
        ledger.perhaps[name] = partitions
        configs = [CreatableTopicConfig(*setting) for setting in self.configs().items()]
        replica_count = self.replica_count()
        topic = CreatableTopic(name, partitions, replica_count, configs=configs)

        def answered(response: Any) -> None:
            [result] = response.topics
            if self._has_succeeded(result, "created", name, f" with {partitions} partitions"):
                ledger.perhaps.pop(name, None)
                if name not in ledger.topics:
                    ledger.created(name, result.topic_id, partitions, replica_count)

        self.session.ask(CreateTopicsRequest(topics=[topic]), 7, answered)

    def configs(self) -> dict[str, str]:
        """The settings of a new topic."""
        return {"internal.segment.bytes": str(self.random.choice((3000, 12_000, 1 << 20)))}

    def replica_count(self) -> int:
        return 1

    def wish(self, topic: ExpectedTopic) -> DeleteTopicState:
        return DeleteTopicState(name=topic.name)

    def delete(self, topic: ExpectedTopic) -> None:
        topic.may_be_gone = True

        def answered(response: Any) -> None:
            [result] = response.responses
            if self._has_succeeded(result, "deleted", topic.name) and self.world.ledger.topics.get(topic.name) is topic:
                self.world.ledger.deleted(topic.name)

        self.session.ask(DeleteTopicsRequest(topics=[self.wish(topic)]), 6, answered)

    def configure(self, topic: ExpectedTopic) -> None:
        self._number += 1
        setting, value = self.setting()
        topic.configs.setdefault(setting, {""}).add(value)

        def answered(response: Any) -> None:
            self._changing = False
            [result] = response.responses
            if self._has_succeeded(result, "configured", topic.name, f" {setting}={value}"):
                topic.configs[setting] = {value}

        self.session.ask(configs_request(topic, {setting: value}), 1, answered)

    def setting(self) -> tuple[str, str]:
        """The setting to change, and its new value."""
        return _SETTING, str(100_000 + self._number)


class AdministeredCluster(SimulationContext, Protocol):
    """What the administrator needs of a simulated cluster."""

    attempted: dict[str, int]

    @property
    def max_replicas(self) -> int: ...


class ClusterAdministrator(Administrator):
    """Sends its requests to any node. When a connection between nodes breaks, a forwarded request may be carried out
    twice: topics are therefore deleted by id, and after a change of configs without a response it waits until no copy
    of the request can be on its way."""

    world: AdministeredCluster

    def __init__(self, world: AdministeredCluster, name: str) -> None:
        super().__init__(world, name)
        self._again_s = 0.0

    def act(self) -> None:
        ledger = self.world.ledger
        if self.session.pending or self.world.time() < self._again_s:
            return
        unsure = [topic for topic in ledger.topics.values() if topic.may_be_gone]
        if unsure and self.random.random() < 0.1:
            self.delete(unsure[0])
        elif BASE_TOPIC not in ledger.topics:
            self._again_s = self.world.time() + 0.3
            self.create(BASE_TOPIC, 3)
        else:
            super().act()

    def replica_count(self) -> int:
        return self.random.choice((1, self.world.max_replicas))

    def create(self, name: str, partitions: int) -> None:
        self.world.attempted[name] = partitions
        super().create(name, partitions)

    def wish(self, topic: ExpectedTopic) -> DeleteTopicState:
        return DeleteTopicState(name=None, topic_id=topic.topic_id)

    def setting(self) -> tuple[str, str]:
        if self.random.random() < 0.5:
            return "min.insync.replicas", self.random.choice(("1", "2", "2"))
        return super().setting()

    def configure(self, topic: ExpectedTopic) -> None:
        self._changing = True
        super().configure(topic)

    def disconnected(self) -> None:
        if self._changing:
            self._again_s = self.world.time() + _COPIES_PASS_S
        self._changing = False
