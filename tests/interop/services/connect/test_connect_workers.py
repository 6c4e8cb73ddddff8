"""Apache's real worker under `logctl service connect run`: a secured cluster, and the manual's PostgreSQL example."""

from __future__ import annotations

import json
import os
import re
import shlex
import signal
from pathlib import Path

import pytest
from cryptography import x509
from cryptography.hazmat.primitives.serialization import BestAvailableEncryption, load_pem_private_key, pkcs12
from support.clients.scrape import scrape
from support.clients.service_metrics import assert_documented
from support.clusters.connect_plugins import worker_environment
from support.clusters.postgres import Postgres, running_postgres
from support.clusters.services import (
    PATIENCE_S,
    PATIENT,
    is_alive,
    jvm_pids,
    log_of,
    logctl,
    service_named,
    wait_for_states,
)
from support.command_runner import run_command
from support.manual import blocks, unprinted
from support.ports import free_port, free_ports_in_a_row
from support.waiting import wait_until

from logctl.local import local_nodes, services

pytestmark = pytest.mark.timeout(900)

PAGE = "guides/connect.md"
AT_ONCE = "-c", "group.initial.rebalance.delay.ms=0"


def use_plugins(monkeypatch: pytest.MonkeyPatch, *plugins: str) -> None:
    for name, value in worker_environment(*plugins).items():
        monkeypatch.setenv(name, value)


def write_https_settings(identity: Path, authority: Path) -> None:
    """The worker's HTTP server reads no PEM files."""
    pem = identity.read_bytes()
    key, certificate = load_pem_private_key(pem, None), x509.load_pem_x509_certificates(pem)[0]
    encryption = BestAvailableEncryption(b"store-secret")
    Path("keystore.p12").write_bytes(pkcs12.serialize_key_and_certificates(b"rest", key, certificate, None, encryption))
    trusted = pkcs12.PKCS12Certificate(x509.load_pem_x509_certificate(authority.read_bytes()), b"ca")
    Path("truststore.p12").write_bytes(pkcs12.serialize_java_truststore([trusted], encryption))
    settings = ["client.auth=required", "key.password=store-secret"]
    for store in ("keystore", "truststore"):
        settings += [f"{store}.location={store}.p12", f"{store}.password=store-secret"]
    Path("worker.properties").write_text("".join(f"listeners.https.ssl.{setting}\n" for setting in settings))


def test_two_workers_with_tls_copy_a_file_through_a_secured_cluster(folder: Path, tmp_path: Path, monkeypatch) -> None:
    use_plugins(monkeypatch, "file")
    monkeypatch.chdir(tmp_path)
    logctl("up", "--detach", "--secure", "--port", 0, *AT_ONCE, *PATIENT)
    keystore, truststore = folder / "tls/node.pem", folder / "tls/ca.pem"
    write_https_settings(keystore, truststore)
    for port in (free_port(), 0):
        options = "--port", port, "--metrics-port", 0, "--insecure", "--config", "worker.properties"
        logctl("connect", "run", "--detach", *options, *PATIENT)
    Path("in.txt").write_text("one\ntwo\n")
    Path("files.yaml").write_text(f"""
- {{name: in, connector.class: FileStreamSource, file: {tmp_path}/in.txt, topic: lines,
    topic.creation.default.partitions: 1, topic.creation.default.replication.factor: 1}}
- {{name: out, connector.class: FileStreamSink, file: {tmp_path}/out.txt, topics: lines}}
""")
    login = "-X", f"connect.ssl.ca.location={truststore}", "-X", f"connect.ssl.keystore.location={keystore}"
    logctl("connector", "apply", "files.yaml", "-y", "--connect", service_named("connect-2").url, *login, *PATIENT)
    wait_until(lambda: Path("out.txt").exists() and Path("out.txt").read_text() == "one\ntwo\n", "the copy", PATIENCE_S)
    seen = scrape(service_named("connect").metrics_url)
    assert (seen.value("logctl_service_ready"), seen.value("logctl_service_scrape_errors_total")) == (1, 0)
    assert_documented(seen, "JVM of Connect and Flink")
    logs = log_of("connect"), log_of("connect-2")
    assert len({re.findall(r"leader='([^']+)'", log)[-1] for log in logs}) == 1, "both workers are in one group"
    password = re.findall(r'password="(.+)"', (folder / "tls/admin.properties").read_text())[0]
    assert password not in "".join(logs)
    logctl("service", "stop", "--all", *PATIENT)
    assert [is_alive(pid) for name in ("connect", "connect-2") for pid in jvm_pids(name)] == [False, False]


def block_of(language: str) -> str:
    """The guide's blocks in that language, joined."""
    return "".join(block.text for block in blocks(PAGE) if block.language == language)


def change_rows(postgres: Postgres, turn: int) -> None:
    postgres.sql(
        f"""insert into orders select n, 'Zoë ' || n, n / 7.0 from generate_series({turn}001, {turn}500) n;
        update orders set total = total + 1, customer = nullif(customer, 'Zoë 3') where id % 3 = {turn % 3};
        delete from orders where id % 11 = {turn};""",
        "shop",
    )


def wait_for_equal_tables(postgres: Postgres) -> None:
    query = "select id, customer, customer is null, total::numeric(10, 2) from orders order by id"
    expected = postgres.sql(query, "shop")
    assert len(expected) > 400
    wait_until(lambda: postgres.run(query, "warehouse").stdout.splitlines() == expected, "equal tables", PATIENCE_S)


def has_stored_the_end_of_the_snapshot() -> bool:
    """Until then a restart repeats the snapshot, which lacks the rows that were deleted meanwhile."""
    offsets = run_command("connector", "offsets", "orders-source", "-o", "json", *PATIENT).out
    return "lsn" in offsets and "snapshot" not in offsets


def assert_the_sink_reads_encoded_records(postgres: Postgres) -> None:
    """A change event of the source, decoded and edited, becomes a row."""
    topic = "shop.public.orders"
    events = logctl("record", "consume", topic, "--decode", "-o", "json", *PATIENT).out.splitlines()
    event = next(value for line in events if (value := json.loads(line)["value"]) and value["op"] == "r")
    event["after"] = {"id": -1, "customer": "Åsa", "total": "-12.34"}
    record = json.dumps({"key": {"id": -1}, "value": event}).encode()
    produced = run_command("record", "produce", topic, "--json", "--encode", "--encode-key", *PATIENT, stdin=record)
    assert produced.code == 0, produced.err
    query = "select customer, total::numeric(10, 2) from orders where id = -1"
    wait_until(lambda: postgres.sql(query, "warehouse") == ["Åsa|-12.34"], "the encoded row", PATIENCE_S)


def test_a_postgresql_table_is_copied_although_the_worker_and_a_node_are_killed(folder, tmp_path, monkeypatch) -> None:
    use_plugins(monkeypatch, "postgres", "jdbc", "avro")
    monkeypatch.chdir(tmp_path)
    commands = [shlex.split(line, comments=True)[1:] for line in block_of("sh").splitlines()]
    install, up, apply, list_connectors, consume, down = commands
    registry_port = free_port()
    with_ports = f"registry:{registry_port},connect:{free_port()}"
    up = [*(with_ports if word == "registry,connect" else word for word in up), *AT_ONCE, *PATIENT]
    up += ["--metrics-port", "0"]
    with running_postgres("change-me") as postgres:
        postgres.sql(block_of("sql"))
        change_rows(postgres, 0)
        ports = {"5432": postgres.port, "8081": registry_port}
        Path("orders.yaml").write_text(re.sub(r"5432|8081", lambda port: str(ports[port[0]]), block_of("yaml")))
        logctl(*install)
        logctl(*up, "--port", free_ports_in_a_row(3))
        logctl(*apply, *PATIENT)
        wait_for_equal_tables(postgres)

        change_rows(postgres, 1)
        partitions = run_command("partition", "list", "shop.public.orders", "-o", "json", *PATIENT).json["partitions"]
        os.kill(local_nodes.describe(folder / f"node-{partitions[0]['leader']}").pid, signal.SIGKILL)
        change_rows(postgres, 2)
        wait_for_equal_tables(postgres)

        wait_until(has_stored_the_end_of_the_snapshot, "the source's offset", PATIENCE_S)
        change_rows(postgres, 3)
        services.signal_service(service_named("connect"), signal.SIGKILL)
        wait_for_states(connect="died", registry="running")
        change_rows(postgres, 4)
        logctl(*up)
        change_rows(postgres, 5)
        wait_for_equal_tables(postgres)

        wait_until(lambda: run_command(*list_connectors).out.lower().count("running") == 2, "both states", PATIENCE_S)
        assert unprinted("".join(block.shown for block in blocks(PAGE)), logctl(*list_connectors).out) == []
        seen = scrape(service_named("connect").metrics_url)
        assert seen.value("logctl_connect_connectors") == 2
        assert seen.value("kafka_connect_connector_status", connector="orders-source", status="running") == 1
        assert len(seen.select("kafka_connect_connector_task_status", task=0)) == 2
        assert_documented(seen, "JVM of Connect and Flink", "Connect")
        assert "Zoë" in logctl(*consume, *PATIENT).out
        assert_the_sink_reads_encoded_records(postgres)
        assert "change-me" not in log_of("connect")
        logctl(*down, *PATIENT)
