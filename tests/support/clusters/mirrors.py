"""Two clusters for the tests of mirrors, `logctl mirror run` as a process, and comparisons of topics.

    @pytest.fixture(scope="module")
    def pair(tmp_path_factory):
        with cluster_pair(tmp_path_factory.mktemp("pair")) as pair:
            yield pair

Tests share the nodes, so each test takes its own mirror name and topics.
"""

from __future__ import annotations

import os
import signal
import subprocess
import sys
from collections.abc import Iterable, Iterator, Mapping
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, contextmanager
from pathlib import Path
from typing import NamedTuple

from support.clients.admins import Librdkafka
from support.clusters.node import Node
from support.clusters.registry_process import NODE_SETTINGS
from support.command_runner import CommandResult, run_command
from support.ports import free_port
from support.waiting import wait_until

from logctl.client.connection.client import Client, parse_addresses
from logctl.client.consuming.consumer import ConsumeOptions, Consumer, Delivered
from logctl.client.deadline import Deadline, now_ms
from logctl.client.producing.producer import ProduceOptions, Producer
from logctl.client.routing import Cluster
from logctl.services.mirror.model.control import MirrorControl, read_control
from logctl.wire.records import NewRecord, Record

PATIENCE_S = 120.0
QUICK = ("--topic-interval", "300ms", "--group-interval", "300ms", "--status-interval", "200ms")
"""Options of `mirror run`."""


class MirrorSide:
    """One cluster. Each call makes its own connections. `node` is None for a cluster that the test started itself."""

    def __init__(self, address: str, node: Node | None = None) -> None:
        self.address = address
        self.node = node
        self.admin = Librdkafka(address)

    @contextmanager
    def cluster(self) -> Iterator[Cluster]:
        with Client(parse_addresses(self.address), "test") as client:
            yield Cluster(client)

    def create(self, topic: str, partitions: int = 1, configs: Mapping[str, str] | None = None) -> None:
        self.admin.create(topic, partitions, configs or {})

    def create_registry_topic(self, topic: str) -> None:
        """A schema registry's topic with one record, which a mirror leaves behind."""
        self.create(topic, 1, {"cleanup.policy": "compact"})
        self.produce(topic, [NewRecord(b'{"keytype":"NOOP","magic":0}', b"{}")])

    def topics(self) -> set[str]:
        with self.cluster() as cluster:
            return {topic.name for topic in cluster.refresh(Deadline(PATIENCE_S), None).topics}

    def produce(self, topic: str, records: Iterable[NewRecord], partition: int | None = None) -> None:
        with self.cluster() as cluster:
            producer = Producer(cluster, topic, ProduceOptions(timeout_s=PATIENCE_S), now_ms)
            producer.open(Deadline(PATIENCE_S))
            for number, record in enumerate(records, 1):
                producer.add(record, number, partition)
            producer.flush()
        assert not producer.tally.failures

    def fill(self, topic: str, count: int, partition: int | None = None, first: int = 0) -> None:
        """Numbered records with a key and a header."""
        numbers = range(first, first + count)
        self.produce(topic, (NewRecord(b"k%d" % n, b"v%d" % n, [("n", b"%d" % n)]) for n in numbers), partition)

    def records(self, topic: str) -> dict[int, list[Record]]:
        """The committed records of each partition that has some."""
        found: dict[int, list[Record]] = {}
        with self.cluster() as cluster:
            if cluster.refresh(Deadline(PATIENCE_S), (topic,)).topics[0].error_code:
                return found
            consumer = Consumer(cluster, [topic], ConsumeOptions(committed=True, timeout_s=PATIENCE_S))
            consumer.open(Deadline(PATIENCE_S))
            for event in consumer.read():
                if isinstance(event, Delivered) and event.records:
                    found.setdefault(event.partition, []).extend(event.records)
        return found

    def contents(self, topic: str) -> dict[int, list[tuple[object, ...]]]:
        """All that a copy must keep: key, value, headers and timestamp."""
        return {
            partition: [(one.key, one.value, list(one.headers), one.timestamp) for one in records]
            for partition, records in self.records(topic).items()
        }

    def control(self, mirror: str) -> MirrorControl:
        with self.cluster() as cluster:
            return read_control(cluster, mirror, Deadline(PATIENCE_S))

    def logctl(self, *words: str, code: int = 0) -> CommandResult:
        done = run_command(*words, "-b", self.address, "--timeout", "2m")
        assert done.code == code, done.err
        return done


class ClusterPair(NamedTuple):
    source: MirrorSide
    target: MirrorSide

    @property
    def back(self) -> ClusterPair:
        return ClusterPair(self.target, self.source)

    def run_words(self, *options: str) -> list[str]:
        return ["mirror", "run", "--from", self.source.address, "--to", self.target.address, *options]

    def run_once(self, *options: str, code: int = 0) -> CommandResult:
        """`mirror run --once` in this process."""
        done = run_command(*self.run_words("--once", *options))
        assert done.code == code, done.out + done.err
        return done

    def assert_equal(self, topic: str, copy: str | None = None) -> None:
        assert self.target.contents(copy or topic) == self.source.contents(topic)

    def wait_until_equal(self, topic: str, copy: str | None = None) -> None:
        """The source must have stopped growing. Fails as soon as the copy has as many records, but other ones."""
        count = sum(map(len, self.source.records(topic).values()))
        copy = copy or topic
        wait_until(lambda: sum(map(len, self.target.records(copy).values())) >= count, f"topic {copy}", PATIENCE_S)
        self.assert_equal(topic, copy)


@contextmanager
def cluster_pair(folder: Path, settings: Mapping[str, str] | None = None) -> Iterator[ClusterPair]:
    """Two clusters of one node each."""
    nodes = [Node(folder / side, free_port(), {**NODE_SETTINGS, **(settings or {})}) for side in ("source", "target")]
    with ExitStack() as stack:
        with ThreadPoolExecutor() as pool:
            list(pool.map(stack.enter_context, nodes))
        yield ClusterPair(*(MirrorSide(node.address, node) for node in nodes))


class MirrorProcess:
    """One instance, which keeps its identity when it is launched again. Instances need a folder each."""

    def __init__(self, folder: Path, source: str, target: str, *options: str) -> None:
        folder.mkdir(parents=True, exist_ok=True)
        self._command = [sys.executable, "-m", "logctl", "mirror", "run", "--from", source, "--to", target]
        self._command += [*QUICK, *options]
        self._env = {**os.environ, "XDG_STATE_HOME": str(folder / "home")}
        self._log_path = folder / "mirror.log"

    @property
    def log(self) -> str:
        """Of all starts."""
        return self._log_path.read_text()

    def launch(self, *options: str) -> None:
        with self._log_path.open("a") as log:
            self.process = subprocess.Popen([*self._command, *options], env=self._env, stdout=log, stderr=log)

    def wait_for_log(self, text: str, times: int = 1) -> None:
        def is_logged() -> bool:
            return self.log.count(text) >= times

        wait_until(lambda: is_logged() or self.process.poll() is not None, f"{text!r} in the log", PATIENCE_S)
        assert is_logged(), self.log

    def wait(self) -> int:
        """The exit code of an instance that ends by itself."""
        code = self.process.wait(PATIENCE_S)
        assert "Traceback" not in self.log, self.log
        return code

    def stop(self) -> None:
        self.process.terminate()
        assert self.wait() == 0, self.log

    def kill(self) -> None:
        self.process.kill()
        self.process.wait()

    def pause(self) -> None:
        self.process.send_signal(signal.SIGSTOP)

    def resume(self) -> None:
        self.process.send_signal(signal.SIGCONT)

    def __enter__(self) -> MirrorProcess:
        self.launch()
        return self

    def __exit__(self, *_: object) -> None:
        self.kill()
        print(self.log[-20_000:])
