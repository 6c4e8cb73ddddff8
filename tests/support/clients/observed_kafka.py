"""Runs commands against an earlier release of Apache Kafka, and checks their results with another client."""

from __future__ import annotations

from contextlib import closing

from confluent_kafka import Consumer, Producer, TopicPartition
from confluent_kafka.admin import AdminClient, ConfigResource, ConfigSource
from support.clients.librdkafka import SILENCE
from support.command_runner import CommandResult, run_command


class ObservedKafka:
    """Commands against a cluster, and what librdkafka sees of it."""

    def __init__(self, bootstrap: str) -> None:
        self.bootstrap = bootstrap
        self.settings = {"bootstrap.servers": bootstrap, "logger": SILENCE}

    def __call__(self, line: str, code: int = 0, stdin: bytes = b"") -> CommandResult:
        done = run_command(*line.split(), "--bootstrap-server", self.bootstrap, stdin=stdin)
        assert done.code == code, f"{line}: {done.out}{done.err}"
        return done

    def replicas(self, topic: str) -> list[list[int]]:
        found = AdminClient(self.settings).list_topics(timeout=30).topics.get(topic)
        return [partition.replicas for _, partition in sorted(found.partitions.items())] if found else []

    def configs(self, topic: str) -> dict[str, str]:
        admin = AdminClient(self.settings)
        [described] = admin.describe_configs([ConfigResource("topic", topic)]).values()
        own = ConfigSource.DYNAMIC_TOPIC_CONFIG.value
        return {name: entry.value for name, entry in described.result().items() if entry.source == own}

    def produce(self, topic: str, count: int, **settings: object) -> set[int | None]:
        """Records of five keys; returns the error codes."""
        producer, codes = Producer({**self.settings, **settings}), set()
        for number in range(count):
            value, key = b"%0100d" % number, b"%d" % (number % 5)
            producer.produce(topic, value, key, on_delivery=lambda error, _: codes.add(error and error.code()))
        assert not producer.flush(60)
        return codes

    def committed(self, group: str, topic: str) -> int:
        with closing(Consumer({**self.settings, "group.id": group})) as consumer:
            return consumer.committed([TopicPartition(topic, 0)], 60)[0].offset
