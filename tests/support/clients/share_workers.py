"""Members of share groups behind one interface: Java's, librdkafka's, franz-go's and logctl's share consumer."""

from __future__ import annotations

import json
import subprocess
from collections.abc import Callable, Sequence
from typing import Any, NamedTuple, Protocol

from confluent_kafka import AcknowledgeType, ShareConsumer
from support.clients.go import franz_program
from support.clients.java import Java
from support.clients.librdkafka import SILENCE

from logctl.client.connection.client import Client, parse_addresses
from logctl.client.consuming import share_consumer
from logctl.client.consuming.share_session import ShareOutcome
from logctl.client.routing import Cluster

POLL_MS = 50
_EXPLICIT = {"share.acknowledgement.mode": "explicit"}


class Job(NamedTuple):
    offset: int
    value: str
    delivery_count: int


class ShareWorker(Protocol):
    def poll(self) -> list[Job]:
        """Without explicit acknowledgement, this accepts the jobs of the last poll."""

    def acknowledge(self, outcomes: Sequence[ShareOutcome]) -> bool:
        """One outcome for each job of the last poll. Returns whether the leader confirmed all of them."""

    def close(self) -> None: ...


class ProgramWorker:
    """A member in another process, which answers the questions of ShareWorker.java."""

    def __init__(self, ask: Callable[..., dict[str, Any]], close: Callable[[], object]) -> None:
        self._ask, self.close = ask, close

    def poll(self) -> list[Job]:
        return [Job(*record) for record in self._ask(ask="poll", timeout_ms=POLL_MS)["records"]]

    def acknowledge(self, outcomes: Sequence[ShareOutcome]) -> bool:
        return self._ask(ask="acknowledge", outcomes=outcomes)["answered"]


def java_worker(java: Java, bootstrap: str, group: str, topic: str, explicit: bool) -> ProgramWorker:
    settings = {"bootstrap.servers": bootstrap, "group.id": group, **(_EXPLICIT if explicit else {})}
    handle = java.ask("share", settings=settings, topic=topic)["handle"]

    def ask(**question: Any) -> dict[str, Any]:
        return java.ask("worker", handle=handle, **question)

    return ProgramWorker(ask, lambda: ask(ask="close"))


def franz_worker(bootstrap: str, group: str, topic: str) -> ProgramWorker:
    """franz-go has one mode: it accepts the records that were not acknowledged before the next poll."""
    pipes = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE}
    process = subprocess.Popen([franz_program(), "share", bootstrap, group, topic], text=True, bufsize=1, **pipes)

    def ask(**question: Any) -> dict[str, Any]:
        process.stdin.write(json.dumps(question) + "\n")
        return json.loads(process.stdout.readline())

    return ProgramWorker(ask, process.communicate)


class LibrdkafkaWorker:
    def __init__(self, bootstrap: str, group: str, topic: str, explicit: bool) -> None:
        settings = {"bootstrap.servers": bootstrap, "group.id": group, "logger": SILENCE}
        self._consumer = ShareConsumer(settings | (_EXPLICIT if explicit else {}))
        self._consumer.subscribe([topic])
        self._polled: list[Any] = []
        self.close = self._consumer.close

    def poll(self) -> list[Job]:
        self._polled = list(self._consumer.poll(POLL_MS / 1000))
        assert not [message.error() for message in self._polled if message.error()]
        return [Job(message.offset(), message.value().decode(), message.delivery_count()) for message in self._polled]

    def acknowledge(self, outcomes: Sequence[ShareOutcome]) -> bool:
        for message, outcome in zip(self._polled, outcomes, strict=True):
            self._consumer.acknowledge(message, AcknowledgeType[outcome.name])
        results = self._consumer.commit_sync()
        return bool(results) and all(error is None for error in results.values())


class LogctlWorker:
    """Always acknowledges explicitly."""

    def __init__(self, bootstrap: str, group: str, topic: str) -> None:
        self._client = Client(parse_addresses(bootstrap))
        self._consumer = share_consumer.ShareConsumer(Cluster(self._client), group, [topic], 60.0)
        self._polled: list[share_consumer.LockedRecord] = []

    def poll(self) -> list[Job]:
        self._polled = self._consumer.poll(5)
        return [Job(record.offset, (record.value or b"").decode(), count) for _, record, count in self._polled]

    def acknowledge(self, outcomes: Sequence[ShareOutcome]) -> bool:
        return not self._consumer.acknowledge(zip(self._polled, outcomes, strict=True))

    def close(self) -> None:
        self._consumer.close()
        self._client.close()
