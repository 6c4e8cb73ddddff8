"""Writes folders of data with the released logctl: one node, three nodes, and what an operator keeps beside them.

    python tests/released/v0.1/write_data.py FOLDER

FOLDER/
  one/             the data folder of a node that was stopped in order
  three/           of three nodes, one of which was killed
  home/one/        XDG_CONFIG_HOME (contexts) and XDG_STATE_HOME (the journal); home/three/ likewise
  plan.json        a plan that --dry-run wrote, and state.yaml, a state file with more than the cluster has
  answers/*.json   arguments of commands, and the JSON that the released version printed
  exit_codes.json  command lines on one/, and their exit codes

Runs in the virtual environment of the released version, with its checkout's `tests` on PYTHONPATH (`make.py`).
"""

from __future__ import annotations

import json
import os
import shutil
import signal
import sys
import time
from collections.abc import Callable
from pathlib import Path

import yaml
from confluent_kafka import Consumer, TopicPartition
from released.shell import KEEP, Shell
from support.killed_commands import Kill, KillableCommands

ONE, THREE = 9590, 9591
CODECS = ("none", "gzip", "snappy", "lz4", "zstd")
ASKED = {
    "topics": ("topic", "describe"),
    "partitions": ("partition", "list"),
    "settings": ("config", "list", "--broker-defaults"),
    "offsets": ("record", "offsets", "gzip", "shapes"),
    "producers": ("txn", "producers", "idempotent"),
    "groups": ("group", "describe"),
    "journal": ("audit", "list"),
    "last_plan": ("audit", "show", "last"),
    "contexts": ("context", "list"),
}

LINES = """
topic describe gzip
topic describe missing
topic create gzip
topic create gzip --if-not-exists
topic create new --dry-run
topic create new --dry-run --exit-code
topic create new --replication-factor 3
topic create new --exit-code
topic delete gzip
topic delete gz* --dry-run
topic add-partitions zstd 4
topic nothing
topic list --no-such-flag
topic list -b 127.0.0.1:1 --timeout 1
topic list -C missing
config get retention.ms --topic gzip
config set --topic gzip no.such.setting=1
config set --topic snappy retention.ms=1000
config append --topic lz4 cleanup.policy=compact
config unset --topic gzip flush.ms
config unset --topic gzip no.such.setting
group list --state lost
group describe missing
group delete moved
group delete mov* --dry-run
group reset classic --topic none --to-earliest --dry-run
record consume missing
record consume gzip --count
state plan missing.yaml
audit show missing
context show missing
"""
"""Whose exit codes are kept: one for each way to end that one node can show."""


def write(folder: Path) -> None:
    one, three = Shell(folder / "home" / "one", ONE), Shell(folder / "home" / "three", THREE)
    one.up(folder / "one")
    try:
        _records(one)
        _idempotent(one)
        _compacted(one)
        _groups(one)
        one("config", "set", "--broker-defaults", "message.max.bytes=2000000")
        _kept_by_the_operator(one, folder)
        _deleted(one)
        one.save_answers(folder / "answers" / "one", ASKED)
    finally:
        one("down", "--data", str(folder / "one"))
    _exit_codes(folder)
    three.up(folder / "three", "--nodes", "3")
    try:
        _records(three, "--replication-factor", "3")
        _groups(three)
        commands = {name: ASKED[name] for name in ("topics", "settings", "offsets", "groups")}
        three.save_answers(folder / "answers" / "three", commands)
        _kill_one(three, folder / "three")
    finally:
        three("down", "--data", str(folder / "three"))


def _records(shell: Shell, *more: str) -> None:
    """A topic for each codec, whose producer is idempotent, and one with settings and records of every shape."""
    for codec in CODECS:
        shell("topic", "create", codec, "--partitions", "2", *KEEP, *more)
        lines = "".join(f"{number}:{codec} {number} {'x' * 50}\n" for number in range(200))
        shell("record", "produce", codec, "--key-separator", ":", "--compression", codec, given=lines)
    settings = ("segment.bytes=1048576", "max.message.bytes=900000", "compression.type=zstd")
    shell("topic", "create", "shapes", *KEEP, *(word for one in settings for word in ("--config", one)), *more)
    records = [
        {"key": None, "value": ""},
        {"key": "", "value": None},
        {"key": "ключ", "value": "значение 🗝", "headers": [{"key": "a", "value": None}, {"key": "a", "value": "1"}]},
        {"key": "/wA=", "key_encoding": "base64", "value": "AAEC", "value_encoding": "base64"},
        {"value": "dated", "timestamp": 1_500_000_000_000},
    ]
    shell("record", "produce", "shapes", "--json", given="".join(json.dumps(one) + "\n" for one in records))


def _idempotent(shell: Shell) -> None:
    """A producer that is not forgotten a day later, because its records are dated far ahead."""
    ahead = ("--config", f"message.timestamp.after.max.ms={2**63 - 1}")
    shell("topic", "create", "idempotent", *KEEP, *ahead)
    shell("record", "produce", "idempotent", "--timestamp", "2200-01-01T00:00:00Z", given="one\ntwo\nthree\n")


def _compacted(shell: Shell) -> None:
    """A topic that is to be compacted: several values for each key, in several segments."""
    settings = ("cleanup.policy=compact", "segment.ms=100")
    shell("topic", "create", "compacted", *(word for one in settings for word in ("--config", one)))
    for turn in range(3):
        lines = "".join(f"{number}:turn {turn}\n" for number in range(20))
        shell("record", "produce", "compacted", "--key-separator", ":", given=lines)
        time.sleep(0.2)


def _groups(shell: Shell) -> None:
    """Offsets that members of groups have committed, by both protocols, and offsets that were set."""
    for protocol in ("classic", "consumer"):
        settings = {"bootstrap.servers": shell.address, "group.id": protocol, "group.protocol": protocol}
        consumer = Consumer({**settings, "auto.offset.reset": "earliest", "enable.auto.commit": False})
        consumer.subscribe(["none"])
        _wait(lambda consumer=consumer: consumer.poll(0.2) is not None, f"a record for the group {protocol}")
        consumer.commit(offsets=[TopicPartition("none", 0, 7, metadata="seven")], asynchronous=False)
        consumer.close()
    shell("group", "reset", "moved", "--topic", "gzip", "--to-offset", "5", "--yes")


def _kept_by_the_operator(shell: Shell, folder: Path) -> None:
    """Contexts, a plan, a state file, and a journal with a change that can be undone and one that was interrupted."""
    cluster = shell.json("cluster", "info")["cluster_id"]
    shell("context", "add", "one", "-b", shell.address, "--cluster-id", cluster, "--guard", "confirm", "--use")
    shell("context", "add", "three", "-b", f"127.0.0.1:{THREE}", "-X", "client.id=operator", "--colour", "red")
    create = ("topic", "create", "planned", "--partitions", "3", *KEEP)
    (folder / "plan.json").write_text(shell(*create, "--dry-run", "-o", "json"), encoding="utf-8")
    state = yaml.safe_load(shell("state", "export"))
    state["topics"] = [topic for topic in state["topics"] if topic["name"] != "gzip"]  # it is changed next
    state["topics"].append({"name": "declared", "partitions": 2, "configs": {"retention.ms": "-1"}})
    (folder / "state.yaml").write_text(yaml.safe_dump(state, sort_keys=False), encoding="utf-8")
    shell("config", "set", "--topic", "gzip", "segment.ms=3600000")
    with KillableCommands() as commands:
        kill = Kill(1, "after")  # the step is begun, and nothing was sent
        done = commands.run("topic", "create", "interrupted", *KEEP, env=shell.env, kill=kill)
    assert done.code == -signal.SIGKILL, done


def _deleted(shell: Shell) -> None:
    shell("topic", "create", "deleted", *KEEP)
    shell("record", "produce", "deleted", given="gone\n")
    shell("topic", "delete", "deleted", "--yes")


def _kill_one(shell: Shell, data: Path) -> None:
    """End a node without a chance to write anything more."""
    [victim] = [node for node in shell.json("node", "status", "--data", str(data))["nodes"] if node["node_id"] == 3]
    os.kill(victim["pid"], signal.SIGKILL)


def _exit_codes(folder: Path) -> None:
    """On a copy, which what succeeds may change."""
    copy, shell = folder / "copy", Shell(folder / "copy" / "home", ONE)
    shutil.copytree(folder / "one", copy / "one")
    shell.up(copy / "one")
    try:
        codes = {line: shell.code(*line.split()) for line in LINES.strip().splitlines()}
    finally:
        shell("down", "--data", str(copy / "one"))
    shutil.rmtree(copy)
    (folder / "exit_codes.json").write_text(json.dumps(codes), encoding="utf-8")


def _wait(condition: Callable[[], bool], what: str) -> None:
    until = time.monotonic() + 60
    while not condition():
        if time.monotonic() > until:
            raise SystemExit(f"no {what} within a minute")
        time.sleep(0.1)


if __name__ == "__main__":
    write(Path(sys.argv[1]))
