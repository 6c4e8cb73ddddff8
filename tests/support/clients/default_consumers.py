"""Consumers with default settings that stop and start again while they read a topic."""

from __future__ import annotations

import re
import uuid
from contextlib import closing

from confluent_kafka import Consumer, KafkaError
from support.clients import PATIENCE_S
from support.clients.tools import shared_tools


def read_by_librdkafka(bootstrap: str, topic: str, per_turn: int) -> list[bytes]:
    """Return the values up to the topic's end. The consumer closes after so many records, and a new one goes on."""
    settings = {"bootstrap.servers": bootstrap, "group.id": uuid.uuid4().hex, "auto.offset.reset": "earliest"}
    values: list[bytes] = []
    while True:
        with closing(Consumer({**settings, "enable.partition.eof": True})) as consumer:
            consumer.subscribe([topic])
            unread, last = set(consumer.list_topics(topic, PATIENCE_S).topics[topic].partitions), len(values) + per_turn
            while unread and len(values) < last:
                message = consumer.poll(PATIENCE_S)
                if message.error():
                    assert message.error().code() == KafkaError._PARTITION_EOF, message.error()
                    unread.discard(message.partition())
                else:
                    values.append(message.value())
        if not unread:
            return values


def read_by_java(bootstrap: str, topic: str, count: int) -> list[bytes]:
    """Return the values that the console consumer prints in several runs, of which the last would exceed `count`.
    Values must be words, which tells them from the log."""
    words = "--bootstrap-server", bootstrap, "--topic", topic, "--group", uuid.uuid4().hex, "--from-beginning"
    limits = [(count // 2, 60_000), (count - count // 2, 60_000), (1, 2_000)]
    runs = (
        shared_tools().run(
            "consumer.ConsoleConsumer", *words, "--max-messages", str(most), "--timeout-ms", str(wait_ms)
        )
        for most, wait_ms in limits
    )
    return [line.encode() for done in runs for line in done.stdout.splitlines() if re.fullmatch(r"[\w-]+", line)]
