"""The SQL service as a process that a test may pause and kill, and the topics and definitions that it works on."""

from __future__ import annotations

import os
import shutil
import signal
import subprocess
import sys
from collections.abc import Iterable, Iterator, Sequence
from contextlib import contextmanager
from pathlib import Path

from support.clients.admins import Librdkafka
from support.clusters.registry_process import NODE_SETTINGS
from support.command_runner import CommandResult, run_command
from support.generators.sql_oracle import FIELDS, PARTITIONS, OracleEvent, declarations
from support.waiting import wait_until

from logctl.client.connection.client import Client
from logctl.client.connection.link import Address
from logctl.client.consuming.consumer import ConsumeOptions, Consumer, Delivered
from logctl.client.deadline import Deadline
from logctl.client.positions import BEGINNING, END, ranges
from logctl.client.producing.producer import ProduceOptions
from logctl.client.producing.transactions import TransactionalProducer
from logctl.client.routing import Cluster
from logctl.client.service_records import is_query_outbox
from logctl.services.sql.admin.definitions.store import read_definitions, read_statuses
from logctl.services.sql.model.definitions import QueryDefinition
from logctl.services.sql.model.status import CHANGELOG_PREFIX, QueryStatus
from logctl.wire.records import NewRecord

PATIENCE_S = 120.0
SQL_NODE_SETTINGS = {**NODE_SETTINGS, "log.retention.ms": "-1", "log.roll.ms": str(1 << 50)}
"""The oracle's records are years old, and must be neither deleted nor compacted."""


class SqlTopics:
    """The oracle's topics and their declarations on one node. Each call makes its own connections."""

    def __init__(self, address: str, partitions: int = PARTITIONS) -> None:
        self.address = address
        self.admin = Librdkafka(address)
        for topic in FIELDS:
            self.admin.create(topic, partitions, {})
        with self.cluster() as cluster:  # Apache Kafka lists a new topic a moment later
            wait_until(
                lambda: all(one.partitions for one in cluster.refresh(Deadline(PATIENCE_S), FIELDS).topics),
                "the topics",
            )
        self.sql(" ".join(declarations()))

    def client(self) -> Client:
        host, port = self.address.split(":")
        return Client([Address(host, int(port))], "test")

    @contextmanager
    def cluster(self) -> Iterator[Cluster]:
        with self.client() as client:
            yield Cluster(client)

    def logctl(self, *words: str) -> CommandResult:
        done = run_command(*words, "-b", self.address, "--yes", "--timeout", "2m")
        assert done.code == 0, done.err
        return done

    def sql(self, statements: str) -> CommandResult:
        return self.logctl("sql", statements)

    def query(self, sink: str) -> QueryDefinition:
        with self.cluster() as cluster:
            queries = read_definitions(cluster, Deadline(PATIENCE_S)).queries.values()
        [query] = [query for query in queries if query.sink.topic == sink]
        return query

    def statuses(self) -> dict[str, QueryStatus]:
        with self.cluster() as cluster:
            return read_statuses(cluster, Deadline(PATIENCE_S))

    def wait_for(self, query: QueryDefinition, **fields: object) -> QueryStatus:
        found: list[QueryStatus | None] = [None]

        def has_fields() -> bool:
            found[0] = status = self.statuses().get(query.id)
            return status is not None and status._replace(**fields) == status

        try:
            wait_until(has_fields, f"a status with {fields}", PATIENCE_S)
        except AssertionError as error:
            raise AssertionError(f"{error}; the last was {found[0]}") from None
        return found[0]

    def produce(self, events: Iterable[OracleEvent], *, aborts: bool = False) -> None:
        """In one transaction."""
        with self.cluster() as cluster:
            producer = TransactionalProducer(cluster, "test", ProduceOptions(), lambda: 0)
            producer.init(Deadline(PATIENCE_S))
            producer.begin()
            for event in events:
                record = NewRecord(event.key_bytes, event.value_bytes, (), event.time_ms)
                producer.topic(event.topic, Deadline(PATIENCE_S)).add(record, 1, event.partition)
            producer.flush()
            producer.abort() if aborts else producer.commit()
            type(producer)(cluster, "test", ProduceOptions(), lambda: 0).init(Deadline(PATIENCE_S))  # awaits markers

    def expire(self, topic: str) -> None:
        """Delete all records, as retention would. A query may not have passed the last marker, so that stays."""
        with self.cluster() as cluster:
            cluster.refresh(Deadline(PATIENCE_S), [topic])
            held = ranges(cluster, cluster.leaders, True, Deadline(PATIENCE_S))
        for (_, number), offsets in held.items():
            self.admin.delete_before(topic, number, max(offsets.end - 1, 0))

    def changelogs(self) -> set[str]:
        with self.cluster() as cluster:
            topics = cluster.refresh(Deadline(PATIENCE_S), None).topics
        return {one.name for one in topics if one.name.startswith(CHANGELOG_PREFIX) and not is_query_outbox(one.name)}

    def records(self, topic: str) -> list[tuple[bytes | None, bytes | None]]:
        """The committed keys and values."""
        with self.cluster() as cluster:
            consumer = Consumer(cluster, [topic], ConsumeOptions(start=BEGINNING, stop=END, committed=True))
            consumer.open(Deadline(PATIENCE_S))
            delivered = [event for event in consumer.read() if isinstance(event, Delivered)]
        return [(record.key, record.value) for event in delivered for record in event.records]


class SqlServiceProcess:
    def __init__(self, folder: Path, bootstrap: str, *options: str) -> None:
        folder.mkdir(exist_ok=True)
        self.state_dir = folder / "state"
        self._command = [sys.executable, "-m", "logctl", "sql", "run", "-b", bootstrap, *options]
        self._command += ["--state-dir", str(self.state_dir)]
        self._env = {**os.environ, "XDG_STATE_HOME": str(folder / "home")}
        self._log_path = folder / "sql.log"

    @property
    def log(self) -> str:
        """Of all starts."""
        return self._log_path.read_text()

    def launch(self, options: Sequence[str] = ()) -> None:
        with self._log_path.open("a") as log:
            self.process = subprocess.Popen([*self._command, *options], env=self._env, stdout=log, stderr=log)

    def wait_for_log(self, text: str) -> None:
        wait_until(lambda: text in self.log or self.process.poll() is not None, f"{text!r} in the log", PATIENCE_S)
        assert text in self.log, self.log

    def stop(self) -> None:
        self.process.terminate()
        assert self.process.wait(PATIENCE_S) == 0, self.log
        assert "Traceback" not in self.log, self.log

    def kill(self) -> None:
        self.process.kill()
        self.process.wait()

    def lose_state(self) -> None:
        """The instance keeps its name, so that its session need not expire."""
        for folder in self.state_dir.glob("*/*/query-*"):
            shutil.rmtree(folder)

    def pause(self) -> None:
        self.process.send_signal(signal.SIGSTOP)

    def resume(self) -> None:
        self.process.send_signal(signal.SIGCONT)

    def __enter__(self) -> SqlServiceProcess:
        self.launch()
        return self

    def __exit__(self, *_: object) -> None:
        self.kill()
        print(self.log[-20_000:])
