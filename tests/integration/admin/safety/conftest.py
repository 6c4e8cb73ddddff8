"""One node for the safety rules that need a cluster. Commands run in the test's process."""

import json
import time
from contextlib import contextmanager
from itertools import count

import pytest
from confluent_kafka import ConsumerGroupTopicPartitions, Producer
from confluent_kafka.admin import AdminClient
from support.change_laws.operator import Operator
from support.clients.librdkafka import SILENCE
from support.clusters.node import running_node

SETTINGS = {
    "log.retention.hours": "240",
    "offsets.topic.num.partitions": "1",
    "group.initial.rebalance.delay.ms": "0",
    "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
    "allow.everyone.if.no.acl.found": "true",
}
_numbers = count()


class TopicOperator(Operator):
    """An operator with a new topic of two partitions. In a command, `@` stands for the topic's name."""

    def __init__(self, home, bootstrap, producer):
        super().__init__(home, bootstrap)
        self.topic, self._producer = f"orders{next(_numbers)}", producer
        self("topic create @ --partitions 2")

    def __call__(self, line, code=0, crash_after=None):
        result = self.run(line.replace("@", self.topic), crash_after)
        assert result.code == code, result.err
        return result

    def write(self, keys):
        """Write a record for each letter to partition 0, an hour apart and the last an hour ago. `-` is no key."""
        for index, key in enumerate(keys):
            at_ms = int(time.time() - 3600 * (len(keys) - index)) * 1000
            self._producer.produce(self.topic, b"x" * 200, key.strip("-") or None, partition=0, timestamp=at_ms)
        self._producer.list_topics(self.topic, 30)
        assert not self._producer.flush(30)

    def plan(self, line):
        plan = self(f"{line} --dry-run -o json").json
        assert self.writes == []
        return plan

    def consequences(self, line):
        return {entry["kind"]: entry for entry in self.plan(line)["consequences"]}

    def keys(self, topic="@"):
        """Return the keys of the topic's records as one word."""
        lines = self(f"record consume {topic} --from beginning -o json").out.splitlines()
        return "".join(json.loads(line)["key"] for line in lines)

    def offsets(self, group="@"):
        """Return the group's committed offset by the number of the partition."""
        admin, name = AdminClient({"bootstrap.servers": self.bootstrap}), group.replace("@", self.topic)
        found = admin.list_consumer_group_offsets([ConsumerGroupTopicPartitions(name)])[name].result(60)
        return {entry.partition: entry.offset for entry in found.topic_partitions}

    def settings(self):
        return self("topic describe @ -o json").json["topics"][0]["configs"]


@contextmanager
def _operators_of_new_node(tmp_path_factory):
    with running_node(tmp_path_factory.mktemp("node"), SETTINGS) as node:
        producer = Producer({"bootstrap.servers": node.address, "logger": SILENCE})
        yield lambda: TopicOperator(tmp_path_factory.mktemp("home"), node.address, producer)
        producer.close()


@pytest.fixture(scope="package")
def new_operator(tmp_path_factory):
    with _operators_of_new_node(tmp_path_factory) as create:
        yield create


@pytest.fixture(scope="module")
def new_colleague(tmp_path_factory):
    """Return a factory of operators on a second node, which keeps a shared journal."""
    with _operators_of_new_node(tmp_path_factory) as create:
        create()("audit share -y")
        yield create


@pytest.fixture
def logctl(new_operator):
    return new_operator()


@pytest.fixture
def brief_watches(monkeypatch):
    """Shorten the pauses in which a restore looks for producers, for tests that write only at known moments."""
    monkeypatch.setattr("logctl.admin.restoring.closing._QUIET_S", 0.001)
    monkeypatch.setattr("logctl.admin.restoring.guard._WATCH_S", 0.001)
    monkeypatch.setattr("logctl.services.backup.admin.replacing._WATCH_S", 0.001)
