"""Kafka Streams with exactly_once_v2, Connect and quixstreams give exactly the computed result, also when killed."""

from __future__ import annotations

import json
import shutil
import subprocess
import urllib.request
from contextlib import contextmanager
from pathlib import Path

import pytest
from support.clients.shop import DIES_WITH_PARENT, PATIENCE_S, Jvm, Shop, ShopJvm, logctl, read_topic
from support.clusters.stream_libraries import connect_jars, quixstreams_python
from support.ports import free_port
from support.waiting import wait_until


def test_streams_aggregates_joins_and_restores_from_compacted_changelogs(bootstrap, tmp_path):
    shop = Shop(bootstrap, "shop.")
    shop.order(1000)
    with ShopJvm(tmp_path) as jvm:
        jvm.start("first", shop, "shop")
        shop.check_output(lambda: jvm.threads("first"))
        changelogs = ["shop-totals-changelog", _window_changelog(bootstrap)]
        for topic in changelogs:
            logctl(bootstrap, "config", "set", "--topic", topic, "segment.ms=100", "min.cleanable.dirty.ratio=0", "-y")

        def are_compacted() -> bool:
            shop.order(5)  # a segment is closed by a later record
            return all(len(read_topic(bootstrap, topic)) < len(shop.orders) - 900 for topic in changelogs)

        wait_until(are_compacted, "the compaction of the changelogs", PATIENCE_S)
        jvm.stop("first")
        shop.order(500)
        jvm.start("without-state", shop, "shop")
        shop.check_output(lambda: jvm.threads("without-state"))


def _window_changelog(bootstrap: str) -> str:
    return logctl(bootstrap, "topic", "list", "shop-KSTREAM-AGGREGATE-*-changelog", "-o", "name").out.strip()


def _written_count(bootstrap: str, topic: str) -> int:
    return len(read_topic(bootstrap, topic, "read_uncommitted"))


# -- Connect -----------------------------------------------------------------------------------------------------------


def test_connects_file_source_writes_each_line_once_across_a_kill(bootstrap, tmp_path):
    """The first worker then commits only once an hour, so it is killed inside a transaction."""
    source, port = tmp_path / "lines.txt", free_port()
    lines = [f"line {number}" for number in range(3000)]
    connector = {"connector.class": "FileStreamSource", "file": str(source), "topic": "lines"}
    logctl(bootstrap, "topic", "create", "lines")
    _append(source, lines[:1000])
    with _worker(bootstrap, tmp_path, port):
        _configure(port, connector)
        wait_until(lambda: len(read_topic(bootstrap, "lines")) >= 1000, "the first lines", PATIENCE_S)
        hourly = {"transaction.boundary": "interval", "transaction.boundary.interval.ms": "3600000"}
        _configure(port, {**connector, **hourly})
        wait_until(lambda: "interval" in _request(port, "/tasks"), "the task's new settings", PATIENCE_S)
        _append(source, lines[1000:2000])
        wait_until(lambda: _written_count(bootstrap, "lines") >= 2000, "an open transaction", PATIENCE_S)
        assert len(read_topic(bootstrap, "lines")) == 1000
    _append(source, lines[2000:])
    with _worker(bootstrap, tmp_path, port):
        _configure(port, connector)
        wait_until(lambda: len(read_topic(bootstrap, "lines")) >= len(lines), "all lines", PATIENCE_S)
        assert [value for _, value in read_topic(bootstrap, "lines")] == lines


def _append(path: Path, lines: list[str]) -> None:
    with path.open("a") as file:
        file.writelines(f"{line}\n" for line in lines)


def _worker(bootstrap: str, folder: Path, port: int) -> Jvm:
    settings = {
        "bootstrap.servers": bootstrap,
        "group.id": "connect",
        "exactly.once.source.support": "enabled",
        "listeners": f"http://127.0.0.1:{port}",
        "plugin.discovery": "service_load",
        "session.timeout.ms": "6000",
        "heartbeat.interval.ms": "500",
        "scheduled.rebalance.max.delay.ms": "0",
        "offset.storage.partitions": "2",
        "status.storage.partitions": "1",
        **{f"{part}.converter": "org.apache.kafka.connect.storage.StringConverter" for part in ("key", "value")},
        **{f"{kind}.storage.topic": f"connect-{kind}" for kind in ("config", "offset", "status")},
        **{f"{kind}.storage.replication.factor": "1" for kind in ("config", "offset", "status")},
    }
    path = folder / "worker.properties"
    path.write_text("".join(f"{name}={value}\n" for name, value in settings.items()))
    return Jvm(folder, "org.apache.kafka.connect.cli.ConnectDistributed", connect_jars(), str(path))


def _configure(port: int, config: dict[str, str]) -> None:
    body = json.dumps({**config, "exactly.once.support": "required"}).encode()
    wait_until(lambda: _request(port, "/config", body), "the worker to accept the connector", PATIENCE_S)


def _request(port: int, path: str, body: bytes | None = None) -> str:
    """The worker's answer; empty while it starts or rebalances."""
    url, headers = f"http://127.0.0.1:{port}/connectors/lines{path}", {"Content-Type": "application/json"}
    request = urllib.request.Request(url, body, headers, method="PUT" if body else "GET")
    try:
        with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(request, timeout=PATIENCE_S) as response:
            return response.read().decode()
    except urllib.error.HTTPError as error:
        with error:
            if error.code == 400:
                pytest.fail(error.read().decode())
    except OSError:
        pass
    return ""


# -- quixstreams -------------------------------------------------------------------------------------------------------


def test_quixstreams_sums_each_order_once_across_a_kill(bootstrap, tmp_path):
    """The first process commits only after 300 records, so it is killed inside the transaction of the next 100."""
    shop = Shop(bootstrap, "quix.", "totals")
    shop.order(300)
    with _quixstreams(bootstrap, tmp_path, commit_every=300, commit_interval_s=3600) as check:
        shop.check_output(check)
        shop.order(100)
        repartition = "repartition__quix--quix.orders--customer"
        wait_until(lambda: _written_count(bootstrap, repartition) == 400, "an open transaction", PATIENCE_S)
        assert len(read_topic(bootstrap, repartition)) == 300
    shutil.rmtree(tmp_path / "state")
    shop.order(500)
    with _quixstreams(bootstrap, tmp_path, commit_every=0, commit_interval_s=0.2) as check:
        shop.check_output(check)


@contextmanager
def _quixstreams(bootstrap: str, folder: Path, commit_every: int, commit_interval_s: float):
    """Yields a check that the application is running, and kills it at the end."""
    program, log = Path(__file__).with_name("quixstreams_totals.py"), folder / "quixstreams.log"
    command = [*DIES_WITH_PARENT, quixstreams_python(), program, bootstrap, str(commit_every), str(commit_interval_s)]

    def is_running() -> bool:
        assert process.poll() is None, log.read_text()
        return True

    with log.open("ab") as output, subprocess.Popen(command, cwd=folder, stdout=output, stderr=output) as process:
        try:
            yield is_running
        finally:
            process.kill()
