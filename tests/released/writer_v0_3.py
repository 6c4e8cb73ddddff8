"""Writes the data of release 0.3. The writers of later releases add to this data.

source/          data folder of `up --with registry,sql,metrics --tier`: transactions, schemas, queries, a tiered topic
target/          data folder of the target of the mirror `source`
store/           the tiered objects
home/NAME/       contexts, journal and service folders; the service `killed` has died; home/inventory/ has machines
answers/NAME/    arguments of commands, and the JSON that the release printed
plans/           plan files of changes that were not carried out
journal.json     ids of the journal's plans that tests undo
registry.json    the registry's answers by path
series.json      names, types and labels of the metrics by port
inventory.json   the machines as the release read them
"""

from __future__ import annotations

import getpass
import json
import os
import signal
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Any
from unittest.mock import patch

from confluent_kafka import Consumer, TopicPartition
from released.clients import TIMEOUT_S, ask_registry, begin_with, series, transactional_producer, values
from released.shell import STORED_FOLDER, Shell
from support.waiting import wait_until

from logctl.admin.contexts.inventory import inventory

SOURCE_PORT, TARGET_PORT, REGISTRY_PORT, EXPORTER_PORT, MIRROR_METRICS_PORT = 9600, 9601, 9602, 9603, 9604
NODE_METRICS_PORT, REGISTRY_METRICS_PORT, SQL_METRICS_PORT = 9610, 9609, 9606
NEVER_MS = 2**31 - 1
SETTINGS = (
    "log.retention.ms=-1",
    f"offsets.retention.minutes={NEVER_MS}",
    "transaction.state.log.num.partitions=2",
    f"transaction.abort.timed.out.transaction.cleanup.interval.ms={NEVER_MS}",
    f"transaction.remove.expired.transaction.cleanup.interval.ms={NEVER_MS}",
    f"producer.id.expiration.check.interval.ms={NEVER_MS}",
)
"""The data folders remember these settings, so nothing expires, however old the archive is."""
FAST_TIERING = (
    "remote.log.manager.task.interval.ms=200",
    "log.retention.check.interval.ms=200",
    "log.initial.task.delay.ms=0",
)
ORDER = '{"type": "record", "name": "Order", "fields": [{"name": "to", "type": "Address"}%s]}'
SCHEMAS = (
    ("address", "avsc", '{"type": "record", "name": "Address", "fields": [{"name": "city", "type": "string"}]}', ""),
    ("order", "avsc", ORDER % "", "Address=address:1"),
    ("order", "avsc", ORDER % ', {"name": "count", "type": "int", "default": 1}', "Address=address:1"),
    ("money", "proto", 'syntax = "proto3"; message Money { int64 cents = 1; }', ""),
    ("bill", "proto", 'syntax = "proto3"; import "m.proto"; message Bill { Money sum = 1; }', "m.proto=money:1"),
    ("name", "json", '{"type": "string", "maxLength": 20}', ""),
    ("person", "json", '{"type": "object", "properties": {"name": {"$ref": "name.json"}}}', "name.json=name:1"),
    *((subject, "avsc", '"string"', "") for subject in ("deleted", "frozen", "strict", "unwanted", "loose", "thawed")),
    ("mistake", "avsc", '"boolean"', ""),
    ("purged", "avsc", '"double"', ""),
)
"""Subject, file type, text and reference."""
STATEMENTS = """
CREATE STREAM sales (customer VARCHAR, amount INT, placed BIGINT)
  WITH (KAFKA_TOPIC = 'sales', VALUE_FORMAT = 'JSON', TIMESTAMP = 'placed');
CREATE TABLE totals WITH (VALUE_FORMAT = 'AVRO') AS SELECT customer, SUM(amount) AS total FROM sales GROUP BY customer;
CREATE TABLE per_minute AS SELECT customer, SUM(amount) AS total
  FROM sales WINDOW TUMBLING (SIZE 1 MINUTE, GRACE PERIOD 0 SECONDS) GROUP BY customer EMIT FINAL;
CREATE STREAM clicks (page VARCHAR) WITH (KAFKA_TOPIC = 'clicks', VALUE_FORMAT = 'JSON');
CREATE TABLE views AS SELECT page, COUNT(*) AS total FROM clicks GROUP BY page;
"""
PLANS = {
    "schema-delete": ("schema", "delete", "unwanted"),
    "schema-compatibility": ("schema", "compatibility", "NONE", "loose"),
    "schema-mode": ("schema", "mode", "READONLY", "thawed"),
    "sql": ("sql", "CREATE STREAM planned AS SELECT page FROM clicks"),
    "tier-enable": ("tier", "enable", "untiered", "--local-retention", "1h"),
    "txn-terminate": ("txn", "terminate", "stuck"),
}
AGES, SENTENCES = ("open_ms", "age_ms"), ("problem", "advice", "rule", "unlisted", "sentence", "undo")
CONTEXTS = """
contexts:
  prod:
    bootstrap_servers: kafka-1.example:9092
    node_defaults: {user: ops, key: /keys/ops, sudo: true, settings: {log.retention.hours: 72}}
    nodes:
      kafka-1: {host: kafka-1.example, node_id: 1, rack: a, roles: [broker, controller]}
      kafka-2: {node_id: 2, roles: [broker], listeners: ["PLAINTEXT://:9192"], settings: {num.partitions: 6}}
      old-kafka: {jump: ann@bastion.example, engine: apache, log: /var/log/kafka/server.log}
"""


def write(folder: Path) -> None:
    with source_and_target(folder):
        pass
    anonymize(folder)


@contextmanager
def source_and_target(folder: Path, *settings: str) -> Iterator[tuple[Shell, dict[str, str]]]:
    """Writes all data. The writer of a later release adds to the running source, and to the ids of `journal.json`."""
    source, target = Shell(folder / "home" / "source", SOURCE_PORT), Shell(folder / "home" / "target", TARGET_PORT)
    (folder / "plans").mkdir()
    (folder / "store").mkdir()
    services = ("--with", f"registry:{REGISTRY_PORT},sql,metrics:{EXPORTER_PORT}")
    more = ("--tier", str(folder / "store"), "--metrics-port", str(NODE_METRICS_PORT))
    try:
        source.up(folder / "source", *services, *more, *each("-c", *SETTINGS, *FAST_TIERING, *settings))
        target.up(folder / "target", *each("-c", *SETTINGS))
        journal = _tier(source) | _schemas(source, folder) | _queries(source)
        _transactions(source)
        scraped = _mirror(source, target)
        ports = NODE_METRICS_PORT, REGISTRY_METRICS_PORT, SQL_METRICS_PORT, EXPORTER_PORT
        save(folder / "series.json", {**{port: sorted(series(port)) for port in ports}, MIRROR_METRICS_PORT: scraped})
        yield source, journal
        save(folder / "journal.json", journal)
        save(folder / "registry.json", {path: ask_registry(REGISTRY_PORT, path) for path in _registry_paths()})
        for name, arguments in PLANS.items():
            save(folder / "plans" / f"{name}.json", source.json(*arguments, "--dry-run"))
        _answers(source, target, folder / "answers")
        _kill_a_service(target)
    finally:
        source("down", "--data", str(folder / "source"))
        target.code("service", "stop", "copier")
        target("down", "--data", str(folder / "target"))
    _inventory(folder)


def each(option: str, *settings: str) -> list[str]:
    return [word for setting in settings for word in (option, setting)]


def save(path: Path, document: Any) -> None:
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_text(json.dumps(document), encoding="utf-8")


def change(shell: Shell, *arguments: str) -> str:
    """Makes a change, and returns the id of its plan in the journal."""
    shell(*arguments, "-y")
    return max(shell.json("audit", "list")["plans"], key=lambda plan: plan["at"])["name"]


def _tier(shell: Shell) -> dict[str, str]:
    """Uploads segments of `archive` with committed and aborted transactions, and waits until they left the disk."""
    shell("topic", "create", "archive", "--config", "internal.segment.bytes=1024")
    shell("topic", "create", "tiered", "untiered")
    producer = transactional_producer(shell.address, "archiver")
    for number in range(6):
        begin_with(producer, "archive", f"{number:0600}")
        (producer.abort_transaction if number == 2 else producer.commit_transaction)(TIMEOUT_S)
    shell("tier", "enable", "archive", "--local-size", "1", "-y")
    status = ("tier", "status", "archive", "--partitions")
    wait_until(lambda: shell.json(*status)["tiers"][0]["local_start_offset"] >= 10, "the uploads")
    return {"tier enable": change(shell, "tier", "enable", "tiered", "--local-retention", "1h")}


def _schemas(shell: Shell, folder: Path) -> dict[str, str]:
    journal = {}
    for subject, suffix, text, reference in SCHEMAS:
        path = folder / f"schema.{suffix}"
        path.write_text(text)
        arguments = ("schema", "register", subject, str(path), *(("--reference", reference) if reference else ()))
        if subject == "mistake":
            journal["schema register"] = change(shell, *arguments)
            save(folder / "plans" / "schema-register.json", shell.json(*arguments[:2], "new", str(path), "--dry-run"))
        else:
            shell(*arguments, "-y")
        path.unlink()
    shell("schema", "delete", "order", "--version", "1", "-y")
    shell("schema", "delete", "purged", "--permanent", "-y")
    shell("schema", "compatibility", "BACKWARD_TRANSITIVE", "--global", "-y")
    journal["schema delete"] = change(shell, "schema", "delete", "deleted")
    journal["schema compatibility"] = change(shell, "schema", "compatibility", "FULL", "strict")
    journal["schema mode"] = change(shell, "schema", "mode", "READONLY", "frozen")
    return journal


def _registry_paths() -> list[str]:
    paths = ["/subjects", "/subjects?deleted=true", "/schemas?deleted=true", "/schemas/types", "/config", "/mode"]
    for subject in dict.fromkeys(subject for subject, *_ in SCHEMAS):
        below = ("", "?deleted=true", "/1", "/1?deleted=true", "/latest", "/1/referencedby")
        paths += [f"/config/{subject}", f"/mode/{subject}", *(f"/subjects/{subject}/versions{end}" for end in below)]
    return paths + [f"/schemas/ids/{number}{end}" for number in range(1, 13) for end in ("", "/versions")]


def _queries(shell: Shell) -> dict[str, str]:
    """Runs three queries. The records of `sales` are deleted afterwards, so that only the state has their sums."""
    shell("topic", "create", "sales", "clicks")
    sales = (("alice", 30, 10_000), ("bob", 5, 40_000), ("alice", 12, 80_000))
    lines = [json.dumps({"customer": name, "amount": amount, "placed": placed}) for name, amount, placed in sales]
    shell("record", "produce", "sales", given="\n".join(lines) + "\n")
    shell("record", "produce", "clicks", given='{"page": "home"}\n' * 2)
    shell("sql", STATEMENTS, "-y")
    for table, count in (("totals", 2), ("per_minute", 2), ("views", 1)):
        wait_until(lambda: len(shell.json("sql", f"SELECT * FROM {table}")["rows"]) == count, table)  # noqa: B023
    shell("topic", "trim", "sales", "--before-offset", "3", "-y")
    spare = "CREATE STREAM spare (page VARCHAR) WITH (KAFKA_TOPIC='clicks', FORMAT='JSON')"
    return {"query pause": change(shell, "query", "pause", "views"), "sql": change(shell, "sql", spare)}


def _transactions(shell: Shell) -> None:
    """Leaves a transaction in each state. Those of `open` and `stuck` stay open, each before a plain record."""
    shell("topic", "create", "payments", "blocked")
    group = Consumer({"bootstrap.servers": shell.address, "group.id": "ledger"})
    for offset, name in enumerate(("committed", "aborted", "open"), 1):
        producer = transactional_producer(shell.address, name)
        begin_with(producer, "payments", f"{name} 1", f"{name} 2")
        position = [TopicPartition("clicks", 0, offset)]
        producer.send_offsets_to_transaction(position, group.consumer_group_metadata(), TIMEOUT_S)
        if name != "open":
            (producer.commit_transaction if name == "committed" else producer.abort_transaction)(TIMEOUT_S)
    group.close()
    begin_with(transactional_producer(shell.address, "stuck"), "blocked", "stuck")
    for topic in ("payments", "blocked"):
        shell("record", "produce", topic, given="plain\n")


def _mirror(source: Shell, target: Shell) -> list[str]:
    """Copies the orders 10 to 39, with an aborted transaction before order 30. Returns the mirror's series."""
    source("topic", "create", "orders")
    source("record", "produce", "orders", given="".join(f"order {number}\n" for number in range(30)))
    source("topic", "trim", "orders", "--before-offset", "10", "-y")
    source("group", "reset", "billing", "--topic", "orders", "--to-offset", "25", "-y")
    producer = transactional_producer(source.address, "shop")
    begin_with(producer, "orders", "aborted")
    producer.abort_transaction(TIMEOUT_S)
    source("record", "produce", "orders", given="".join(f"order {number}\n" for number in range(30, 40)))
    target("context", "add", "source", "-b", source.address)
    target("context", "add", "target", "-b", target.address)
    mirror = ("mirror", "run", "--from", "source", "--to", "target", "--topic", "orders")
    target(*mirror, "--once")
    target(*mirror, "--detach", "--name", "copier", "--metrics-port", str(MIRROR_METRICS_PORT))
    wait_until(lambda: "logctl_mirror_lag_offsets gauge" in series(MIRROR_METRICS_PORT), "the mirror's lag")
    scraped = sorted(series(MIRROR_METRICS_PORT))
    target("service", "stop", "copier")
    assert values(target.address, "orders") == [f"order {number}" for number in range(10, 40)]
    return scraped


def _answers(source: Shell, target: Shell, folder: Path) -> None:
    of_source = {
        "transactions": ("txn", "describe", "committed", "aborted", "open", "stuck"),
        "producers": ("txn", "producers", "--topic", "payments"),
        "subjects": ("schema", "list", "--deleted"),
        "versions": ("schema", "versions", "order"),
        "settings": ("schema", "settings"),
        "streams": ("sql", "SHOW STREAMS"),
        "tables": ("sql", "SHOW TABLES"),
        "totals": ("sql", "SELECT customer, total FROM totals ORDER BY 1"),
        "per_minute": ("sql", "SELECT windowstart, customer, total FROM per_minute ORDER BY 1, 2"),
        "journal": ("audit", "list"),
    }
    of_target = {
        "translated": ("mirror", "translate", "orders:0=25", "--to", "target"),
        "translated-after-abort": ("mirror", "translate", "orders:0=35", "--to", "target"),
    }
    save_answers(source, folder / "source", of_source)
    save_answers(target, folder / "target", of_target)


def save_answers(shell: Shell, folder: Path, commands: dict[str, tuple[str, ...]]) -> None:
    for title, arguments in commands.items():
        save(folder / f"{title}.json", {"arguments": arguments, "document": _lasting(shell.json(*arguments))})


def _lasting(document: Any) -> Any:
    """Returns the document without the fields that count the time until now, or whose wording may improve."""
    if isinstance(document, dict):
        return {name: _lasting(value) for name, value in document.items() if name not in AGES + SENTENCES}
    return [_lasting(value) for value in document] if isinstance(document, list) else document


def _kill_a_service(shell: Shell) -> None:
    shell("metrics", "run", "--detach", "--name", "killed", "--port", "9605")
    [service] = shell.json("service", "list")["services"]
    os.kill(service["pid"], signal.SIGKILL)
    wait_until(lambda: shell.json("service", "list")["services"][0]["state"] == "died", "the end of the service")


def _inventory(folder: Path) -> None:
    config = folder / "home" / "inventory" / "config"
    (config / "logctl").mkdir(parents=True)
    (config / "logctl" / "contexts.yaml").write_text(CONTEXTS)
    with patch.dict(os.environ, XDG_CONFIG_HOME=str(config)):
        _, hosts = inventory("prod")
    save(folder / "inventory.json", {name: host._asdict() for name, host in hosts.items()})


def anonymize(folder: Path) -> None:
    """Removes the logs of processes, and replaces this machine's folder, user and host name in the text files."""
    operator = f"{getpass.getuser()}@{os.uname().nodename}".encode()
    for log in (*folder.glob("*/node-*.log"), *folder.glob("home/**/service.log")):
        log.unlink()
    for path in filter(Path.is_file, folder.rglob("*")):
        if b"\0" not in (content := path.read_bytes()):
            path.write_bytes(content.replace(bytes(folder), STORED_FOLDER).replace(operator, b"operator@example"))
