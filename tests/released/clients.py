"""Reads topics, the schema registry and metrics with other clients than logctl's, from a release and from today's."""

from __future__ import annotations

import json
import re
from typing import Any
from urllib.error import HTTPError
from urllib.request import ProxyHandler, Request, build_opener

from confluent_kafka import OFFSET_BEGINNING, Consumer, KafkaError, Producer, TopicPartition

TIMEOUT_S = 30


def values(address: str, topic: str, isolation: str = "read_committed") -> list[str]:
    """Returns the values of partition 0, up to its end for that isolation level."""
    settings = {"group.id": "reader", "enable.auto.commit": False, "enable.partition.eof": True}
    settings |= {"bootstrap.servers": address, "isolation.level": isolation, "fetch.wait.max.ms": 20}
    consumer = Consumer(settings)
    try:
        consumer.assign([TopicPartition(topic, 0, OFFSET_BEGINNING)])
        found = []
        while True:
            message = consumer.poll(TIMEOUT_S)
            assert message is not None, f"the end of {topic} was not reached"
            if message.error():
                assert message.error().code() == KafkaError._PARTITION_EOF, message.error()
                return found
            found.append(message.value().decode())
    finally:
        consumer.close()


def transactional_producer(address: str, transactional_id: str) -> Producer:
    """Returns an initialized producer, which has fenced the earlier producers of its id."""
    producer = Producer({"bootstrap.servers": address, "transactional.id": transactional_id})
    producer.list_topics(timeout=TIMEOUT_S)
    producer.init_transactions(TIMEOUT_S)
    return producer


def begin_with(producer: Producer, topic: str, *texts: str) -> None:
    """Begins a transaction, and returns when partition 0 has the records."""
    producer.list_topics(topic, timeout=TIMEOUT_S)
    producer.begin_transaction()
    for text in texts:
        producer.produce(topic, text.encode(), partition=0)
    assert producer.flush(TIMEOUT_S) == 0


def ask_registry(port: int, path: str, body: Any = None) -> dict[str, Any]:
    """Returns the status and the document of a GET, or of a POST of `body`. Of an error only the code is kept."""
    data = None if body is None else json.dumps(body).encode()
    try:
        return {"status": 200, "body": json.loads(_fetch(port, path, data))}
    except HTTPError as error:
        with error:
            return {"status": error.code, "body": json.load(error)["error_code"]}


def series(port: int) -> set[str]:
    """Returns 'NAME TYPE' for each metric of an endpoint, and 'NAME{LABEL}' for each label of its samples."""
    found = set()
    for line in _fetch(port, "/metrics").decode().splitlines():
        if line.startswith("# TYPE "):
            found.add(line.removeprefix("# TYPE "))
        elif not line.startswith("#"):
            found.update(f"{line.partition('{')[0]}{{{label}}}" for label in re.findall(r'[{,](\w+)="', line))
    return found


def _fetch(port: int, path: str, data: bytes | None = None) -> bytes:
    request = Request(f"http://127.0.0.1:{port}{path}", data, {"Content-Type": "application/json"})
    with build_opener(ProxyHandler({})).open(request, timeout=TIMEOUT_S) as response:
        return response.read()
