"""One company's pipeline with all services, on each engine: services are killed, and the site fails over and back.

    orders (Avro, tiered) + customers (Protobuf) -> join `billed` -> aggregate `takings`
    a file of refunds -> Connect source -> `credited`
    `billed` and `credited` -> Connect sink -> the ledger, a file that both sites append to

Each switch follows the mirror's guide, and runs the commands that the failover prints.
"""

from __future__ import annotations

import json
import os
import re
import shlex
import signal
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from pathlib import Path
from typing import Any

import pytest
from support.clients.company import Company
from support.clusters import services
from support.clusters.apache import apache_cluster
from support.clusters.connect_plugins import worker_environment
from support.clusters.engines import ENGINES
from support.clusters.mirrors import PATIENCE_S, MirrorProcess, MirrorSide
from support.clusters.node import running_node
from support.clusters.registry_process import NODE_SETTINGS, RegistryProcess
from support.clusters.sql_service import SqlServiceProcess
from support.clusters.tier import TIERED_TOPIC, tier_settings, wait_until_remote
from support.command_runner import CommandResult, run_command
from support.ports import free_port
from support.waiting import settles, wait_until

pytestmark = pytest.mark.timeout(900)

GUIDE = Path(__file__).parents[4] / "docs" / "guides" / "mirror.md"
SCRIPT = """
CREATE STREAM orders WITH (KAFKA_TOPIC='orders', VALUE_FORMAT='AVRO');
CREATE TABLE customers (name STRING PRIMARY KEY) WITH (KAFKA_TOPIC='customers', VALUE_FORMAT='PROTOBUF');
CREATE STREAM refunds (id BIGINT, amount BIGINT) WITH (KAFKA_TOPIC='refunds', VALUE_FORMAT='JSON');
CREATE STREAM billed WITH (KAFKA_TOPIC='billed', VALUE_FORMAT='JSON') AS
  SELECT o.customer, o.id AS id, o.amount AS amount, c.region AS region
  FROM orders o JOIN customers c ON o.customer = c.name;
CREATE STREAM credited WITH (KAFKA_TOPIC='credited') AS SELECT id, -amount AS amount, 'refund' AS region FROM refunds;
CREATE TABLE takings WITH (KAFKA_TOPIC='takings') AS SELECT region, SUM(amount) AS total FROM billed GROUP BY region;
"""
NODE = {
    **NODE_SETTINGS,
    "log.retention.check.interval.ms": "500",
    "rlmm.config.remote.log.metadata.topic.num.partitions": "1",
}
WORKER = {
    "key.converter": "org.apache.kafka.connect.storage.StringConverter",
    "value.converter": "org.apache.kafka.connect.storage.StringConverter",
    "consumer.session.timeout.ms": "6000",
    "offset.flush.interval.ms": "300",
    "offset.storage.partitions": "1",
    "status.storage.partitions": "1",
    "scheduled.rebalance.max.delay.ms": "0",
    "session.timeout.ms": "6000",
    "heartbeat.interval.ms": "1000",
}
REGISTRY_SETTING = "value.converter.schema.registry.url"


def mirror_options() -> list[str]:
    """Return the options that the guide gives for a pipeline."""
    [options] = re.findall(r"```text\n(--schemas .*?)```", GUIDE.read_text(), re.DOTALL)
    return shlex.split(options)


def lowered(line: bytes) -> dict[str, Any]:
    return {name.lower(): value for name, value in json.loads(line).items()}


class Site:
    """A cluster with its registry, SQL service and Connect worker. `name` is also its context."""

    def __init__(self, name: str, folder: Path, address: str, stack: ExitStack) -> None:
        self.name, self.side = name, MirrorSide(address)
        self.registry = stack.enter_context(RegistryProcess(folder, address, "--session-timeout", "3s"))
        self._connect_port = free_port()
        urls = f"schema.registry.url={self.registry.url}", f"connect.url=http://127.0.0.1:{self._connect_port}"
        assert run_command("context", "add", name, "-b", address, "-X", urls[0], "-X", urls[1]).code == 0
        self.sql = stack.enter_context(SqlServiceProcess(folder / "sql", address, "--registry", self.registry.url))

    def logctl(self, *words: str, stdin: bytes = b"") -> CommandResult:
        done = run_command(*words, "-C", self.name, "--timeout", "2m", stdin=stdin)
        assert done.code == 0, done.out + done.err
        return done

    def start_worker(self) -> None:
        settings = [word for name, value in WORKER.items() for word in ("-c", f"{name}={value}")]
        options = "--detach", "--name", f"connect-{self.name}", "--port", self._connect_port, "-C", self.name
        services.logctl("service", "connect", "run", *options, *settings, *services.PATIENT)

    def kill_worker(self) -> None:
        """The worker's supervisor starts another JVM."""
        name = f"connect-{self.name}"
        pids = services.jvm_pids(name)
        os.kill(pids[-1], signal.SIGKILL)
        wait_until(lambda: len(services.jvm_pids(name)) > len(pids), "another JVM", PATIENCE_S)

    def takings(self) -> dict[str, int]:
        records = [record for partition in self.side.records("takings").values() for record in partition]
        return {bytes(record.key).decode(): lowered(bytes(record.value))["total"] for record in records}

    def query_states(self) -> set[str]:
        return {query["state"] for query in self.logctl("sql", "query", "list", "-o", "json").json["queries"]}


@contextmanager
def running_site(engine: str, name: str, folder: Path) -> Iterator[Site]:
    settings = tier_settings(folder / "tier") | NODE
    with ExitStack() as stack:
        if engine == "apache":
            settings["log.initial.task.delay.ms"] = "500"
            (folder / "node").mkdir()
            address = stack.enter_context(apache_cluster(folder / "node", settings, nodes=1))
        else:
            address = stack.enter_context(running_node(folder / "node", settings)).address
        yield Site(name, folder, address, stack)


class Pipeline:
    def __init__(self, folder: Path) -> None:
        self._folder = folder
        self._refunds, self._ledger = folder / "refunds.txt", folder / "ledger.txt"
        self._ledger.touch()
        self.company = Company(self._refunds)

    def set_up(self, site: Site) -> None:
        site.side.create("orders", 2, TIERED_TOPIC)
        site.side.create("customers", 2, {"cleanup.policy": "compact"})
        site.side.create("refunds")
        self.trade(site, 1)
        site.logctl("sql", SCRIPT, "-y")
        site.start_worker()
        source = {"connector.class": "FileStreamSource", "file": str(self._refunds), "topic": "refunds"}
        sink = {"connector.class": "FileStreamSink", "file": str(self._ledger), "topics": "billed,credited"}
        for name, config in (("refunds", source), ("ledger", sink | {REGISTRY_SETTING: site.registry.url})):
            site.logctl("connector", "apply", "-", "-y", stdin=json.dumps({"name": name, "config": config}).encode())

    def trade(self, site: Site, version: int) -> None:
        self.company.trade(site.side.address, site.registry.url, version)

    def ledger(self) -> list[tuple[int, int, str]]:
        rows = map(lowered, self._ledger.read_bytes().split(b"\n")[:-1])
        return sorted((row["id"], row["amount"], row["region"]) for row in rows)

    def check(self, site: Site) -> None:
        """Wait for the calculated results. A doubled line never leaves the ledger."""
        expected = self.company.ledger()
        wait_until(lambda: len(self.ledger()) >= len(expected), lambda: f"the ledger: {len(self.ledger())}", PATIENCE_S)
        assert self.ledger() == expected
        settles(site.takings, self.company.takings(), PATIENCE_S)

    def await_connector_offsets(self, site: Site) -> None:
        """File connectors repeat what they have not committed."""

        def offsets() -> str:
            return site.logctl("connector", "offsets", "refunds", "-o", "json").out

        def sink_lag() -> object:
            return site.logctl("connector", "list", "ledger", "-o", "json").json["connectors"][0]["lag"]

        position = rf'"position": {self._refunds.stat().st_size}\b'
        wait_until(lambda: re.search(position, offsets()), offsets, PATIENCE_S)
        settles(sink_lag, 0, PATIENCE_S)

    def mirror(self, source: Site, target: Site) -> MirrorProcess:
        return MirrorProcess(self._folder / f"mirror-{source.name}", source.name, target.name, *mirror_options())

    def switch(self, source: Site, target: Site, mirror: MirrorProcess) -> None:
        source.logctl("sql", "query", "pause", "--all", "-y")
        settles(source.query_states, {"paused"}, PATIENCE_S)
        source.logctl("connector", "stop", "--matching", "*", "-y")
        services.logctl("service", "stop", f"connect-{source.name}")
        done = target.logctl("mirror", "failover", "-y")
        assert mirror.wait() == 0
        target.logctl("mirror", "verify")
        text = " ".join((done.out + done.err).split())
        commands = dict.fromkeys(re.findall("`logctl ((?:sql query restart|connector set) .*?)`", text))
        assert len(commands) == 4, text
        target.start_worker()
        for command in commands:
            target.logctl(*shlex.split(command), "-y")
        assert target.registry.url in target.logctl("connector", "export", "ledger").out
        target.logctl("connector", "resume", "--matching", "*", "-y")


@pytest.fixture
def workers(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Iterator[None]:
    for name, value in worker_environment("file").items():
        monkeypatch.setenv(name, value)
    yield
    services.kill_everything(tmp_path / "data")


@pytest.mark.usefixtures("workers")
@pytest.mark.parametrize("engine", ENGINES)
def test_the_ledger_stays_exact_through_kills_a_failover_and_a_failback(engine: str, tmp_path: Path) -> None:
    pipeline, store = Pipeline(tmp_path), tmp_path / "backup"
    store.mkdir()
    with (
        running_site(engine, "main", tmp_path / "main") as main,
        running_site(engine, "spare", tmp_path / "spare") as spare,
    ):
        pipeline.set_up(main)
        wait_until_remote(main.side.address, "orders", 1)  # the mirror and the backup read from the tier
        with pipeline.mirror(main, spare) as mirror:
            pipeline.check(main)
            main.logctl("backup", "create", "--store", str(store), "-y")
            pipeline.await_connector_offsets(main)
            main.kill_worker()
            pipeline.trade(main, 2)
            for service in (main.sql, mirror, main.registry):
                service.kill()
                service.launch()
            main.registry.wait_for_log(" is ready")
            pipeline.trade(main, 2)
            pipeline.check(main)
            pipeline.switch(main, spare, mirror)

        with pipeline.mirror(spare, main) as mirror:
            pipeline.trade(spare, 3)
            pipeline.check(spare)
            pipeline.trade(spare, 3)  # the queries and connectors stop with unread records
            spare.sql.kill()
            spare.sql.launch()
            pipeline.switch(spare, main, mirror)

        pipeline.trade(main, 4)
        pipeline.check(main)
        main.logctl("backup", "create", "--store", str(store), "-y")
        copy = "--topic", "orders", "--as", "restored", "--no-groups", "--config", "internal.segment.bytes=1048576"
        main.logctl("backup", "restore", "--store", str(store), *copy, "-y")
        assert main.side.contents("restored") == main.side.contents("orders")
        assert sum(map(len, main.side.records("restored").values())) == len(pipeline.company.orders)
        pipeline.await_connector_offsets(main)
        assert pipeline.ledger() == pipeline.company.ledger()
