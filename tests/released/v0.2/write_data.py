"""Writes the data of release 0.2 into the folder that is its argument. `make.py` runs it with that release.

compacted/       data folder of one node: a compacted log with a dirty tail, and the topics of a playbook run
secured/         data folder of `up --secure --nodes 3`, with users, ACLs and quotas; its keys protect nothing else
home/NAME/       contexts and journal for each of the two; home/inventory/ has a context with machines
answers/NAME/    arguments of commands, and the JSON that the release printed
playbooks/       the playbooks that the release shipped
secured.rec      a recording, and rows.json, the tables that the release showed for it
inventory.json   the machines as the release read them
"""

from __future__ import annotations

import getpass
import gzip
import json
import os
import shutil
import signal
import sys
from datetime import timedelta
from pathlib import Path
from unittest.mock import patch

from released.replay import VIEWS, replayed_rows
from released.shell import KEEP, STORED_FOLDER, Shell

from logctl.admin.access.certificates import WantedCertificate, make
from logctl.admin.contexts.inventory import inventory
from logctl.security import authority

COMPACTED_PORT, SECURED_PORT = 9594, 9595
CENTURY = timedelta(days=36500)
PLAYBOOK = """
name: interrupted
description: Create a topic before and after a step that kills logctl when INTERRUPT is set.
parameters:
  count: {type: integer, description: Number of partitions., default: 1}
steps:
  - change: topic create
    with: {topic: before}
  - run: [printf, after]
    hosts: localhost
    register: printed
  - for_each: broker
    steps:
      - run: [sh, -c, 'test -z "$INTERRUPT" || kill -9 $PPID']
        hosts: localhost
      - change: topic create
        with: {topic: "${printed.localhost.output}-${broker.id}", partitions: "${count}"}
"""
CONTEXTS = """
contexts:
  prod:
    bootstrap_servers: kafka-1.example:9092
    node_defaults: {user: ops, key: /keys/ops, sudo: true}
    nodes:
      kafka-1: {host: kafka-1.example, node_id: 1}
      kafka-2: {port: 2222, user: ann, sudo: false, service: node.service, directories: [/a, /b], home: /srv/logctl}
      old-kafka: {jump: ann@bastion.example, engine: apache, log: /var/log/kafka/server.log}
"""


def write(folder: Path) -> None:
    _compacted(folder)
    _secured(folder)
    _inventory(folder)
    _shipped_playbooks(folder)
    _anonymize(folder)
    (folder / "rows.json").write_text(json.dumps({view: replayed_rows(folder / "secured.rec", view) for view in VIEWS}))


def _compacted(folder: Path) -> None:
    shell = Shell(folder / "home" / "compacted", COMPACTED_PORT)
    shell.up(folder / "compacted")
    try:
        keep_tombstones = f"delete.retention.ms={CENTURY // timedelta(milliseconds=1)}"
        settings = ("cleanup.policy=compact", "min.cleanable.dirty.ratio=1.0", keep_tombstones)
        shell("topic", "create", "prices", *(word for setting in settings for word in ("--config", setting)))
        for codec, keys in (("none", 30), ("gzip", 20), ("zstd", 10)):
            lines = "".join(f"{key}:{codec}\n" for key in range(keys))
            shell("record", "produce", "prices", "-K", ":", "--compression", codec, given=lines)
        shell("record", "produce", "prices", "--json", given='{"key": "25", "value": null}\n')
        shell("compact", "trigger", "prices", "--wait", "-y")
        shell("record", "produce", "prices", "-K", ":", given="5:dirty\n15:dirty\n")
        _interrupt_playbook(shell, folder / "interrupted.yaml")
        commands = {"topics": ("topic", "describe"), "runs": ("playbook", "history")}
        shell.save_answers(folder / "answers" / "compacted", commands)
    finally:
        shell("down", "--data", str(folder / "compacted"))


def _interrupt_playbook(shell: Shell, path: Path) -> None:
    """The file is removed afterwards: a run resumes from the journal alone."""
    path.write_text(PLAYBOOK)
    shell("playbook", "lint", str(path))
    shell.env["INTERRUPT"] = "1"
    assert shell.code("playbook", "run", str(path), "-p", "count=3", "-y") == -signal.SIGKILL
    path.unlink()


def _secured(folder: Path) -> None:
    shell = Shell(folder / "home" / "secured", SECURED_PORT)
    del shell.env["LOGCTL_BOOTSTRAP_SERVER"]  # the context of `up --secure` has the login
    _lasting_certificates(folder / "secured" / "tls")
    shell.up(folder / "secured", "--secure", "--nodes", "3")
    try:
        shell("topic", "create", "orders", "--replication-factor", "3", "--config", "min.insync.replicas=3", *KEEP)
        shell("topic", "create", "prices", "--config", "cleanup.policy=compact")
        shell("record", "produce", "orders", given="one\ntwo\nthree\n")
        shell("group", "reset", "billing", "--topic", "orders", "--to-offset", "1", "-y")
        shell("user", "create", "shop", "--mechanism", "SCRAM-SHA-512", "--password", "-", given="secret\n")
        shell("acl", "grant", "--principal", "User:shop", "--operation", "all", "--topic", "*", "-y")
        deny = ("--deny-principal", "User:shop", "--operation", "all", "--topic", "pri", "--pattern", "prefixed")
        shell("acl", "grant", *deny, "-y")
        shell("quota", "set", "--user", "shop", "producer_byte_rate=1MiB", "-y")
        shell("quota", "set", "--client-defaults", "consumer_byte_rate=50MiB", "-y")
        shell.save_answers(folder / "answers" / "secured", {noun: (noun, "list") for noun in ("user", "acl", "quota")})
        shell("observe", "--record", str(folder / "secured.rec"), "--every", "1s", "--for", "12s")
    finally:
        shell("down", "--data", str(folder / "secured"))


def _lasting_certificates(tls: Path) -> None:
    """The certificates of `up --secure`, but valid from ten years ago for a century, so that the tests never expire."""
    with patch.multiple(authority, _AUTHORITY_DAYS=CENTURY.days, _CLOCKS_DIFFER=CENTURY / 10):
        make(tls, [WantedCertificate("node", ("localhost", "127.0.0.1", "::1"))], CENTURY.days, replace=False)


def _inventory(folder: Path) -> None:
    config = folder / "home" / "inventory" / "config"
    (config / "logctl").mkdir(parents=True)
    (config / "logctl" / "contexts.yaml").write_text(CONTEXTS)
    with patch.dict(os.environ, XDG_CONFIG_HOME=str(config)):
        _, hosts = inventory("prod")
    (folder / "inventory.json").write_text(json.dumps({name: host._asdict() for name, host in hosts.items()}))


def _shipped_playbooks(folder: Path) -> None:
    (folder / "playbooks").mkdir()
    for playbook in Shell(folder / "home" / "compacted", COMPACTED_PORT).json("playbook", "list")["playbooks"]:
        shutil.copy(playbook["path"], folder / "playbooks")


def _anonymize(folder: Path) -> None:
    """Replace this machine's folder, user and host name. Only text files and the recording hold them."""
    operator = f"{getpass.getuser()}@{os.uname().nodename}".encode()
    for node_log in folder.glob("*/node-*.log"):
        node_log.unlink()
    for path in filter(Path.is_file, folder.rglob("*")):
        opener = gzip.open if path.suffix == ".rec" else open
        with opener(path, "rb") as file:
            content = file.read()
        with opener(path, "wb") as file:
            file.write(content.replace(bytes(folder), STORED_FOLDER).replace(operator, b"operator@example"))


if __name__ == "__main__":
    write(Path(sys.argv[1]))
