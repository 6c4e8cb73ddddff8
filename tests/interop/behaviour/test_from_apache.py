"""Every line of docs/reference/apache-scripts.md does what the page says, as it stands and without a terminal.

Left out are lines that start, stop or prepare nodes, wait for records that never come, or measure for a while: other
tests run these commands.
"""

from __future__ import annotations

import re
import shlex
from collections.abc import Iterator
from pathlib import Path
from typing import Any, Final

import pytest
from support.allowances import NO_LOGINS
from support.clusters.engine_matrix import APACHE3, MatrixCluster, only
from support.command_runner import CommandResult, run_command

PAGE = (Path(__file__).parents[3] / "docs/reference/apache-scripts.md").read_text(encoding="utf-8")
ELSEWHERE: Final = (
    "--version", "up", "down", "node", "record perf", "cluster quorum-add", "cluster quorum-remove", "cluster feature-",
    "config set --broker 1", "partition elect --election-type unclean", "apache kafka-dump-log",
    "token ", "reassign execute", "reassign verify", "service connect run", "mirror run",
)  # fmt: skip
NOTHING_THERE: Final = {
    "txn abort": "no transaction begins at offset 42",
    "txn describe": "payments-1",
    "txn terminate": "payments-1",
    "topic describe --topic-id": "no topic has the id",
}
"""Lines about something that a cluster has only for a moment -> what they then say."""
CHANGES: Final = re.compile(r" (create|alter|delete|reset|delete-offsets|trim|verify|produce)\b")
"""What makes it necessary to prepare the next line, and the line itself."""
NEEDS_NEW_TOPIC: Final = re.compile("--broker-id|--key-format long")
"""Lines that need replicas on every broker, or a topic without the keys of earlier lines."""


def lines() -> Iterator[Any]:
    for section in PAGE.split("\n### ")[1:]:
        script = section.partition("\n")[0]
        spans = [span.replace(r"\|", "|") for span in re.findall(r"`([^`]*)`", section)]
        found = list(dict.fromkeys(span for span in spans if span.startswith("logctl ") and not left_out(span)))
        if found:
            yield pytest.param(found, id=script.partition(",")[0])


def left_out(line: str) -> bool:
    return line.removeprefix("logctl ").startswith(ELSEWHERE) or "--follow" in line or line == "logctl topic create"


@pytest.fixture(scope="module")
def folder(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """With the files that the page names."""
    folder = tmp_path_factory.mktemp("page")
    for name, text in {
        "client.properties": "client.id=page\n",
        "records.txt": "a\nb\n",
        "records.jsonl": '{"value": "a"}\n',
        "sent.txt": "{}\n" * 200,
        "photo.jpg": "\x01",
        "offsets.csv": '"billing","orders",0,0\n',
        "offsets.json": '{"partitions": [{"topic": "orders", "partition": 0, "offset": 1}]}',
        "moves.json": '{"partitions": [{"topic": "orders", "partition": 0, "replicas": [1]}]}',
        "partitions.json": '{"partitions": [{"topic": "orders", "partition": 0}]}',
    }.items():
        (folder / name).write_text(text, encoding="utf-8")
    return folder


def run(line: str, cluster: MatrixCluster, stdin: bytes = b"1:2\n") -> CommandResult:
    words = shlex.split(line.replace("localhost:9092", cluster.bootstrap).replace("kafka1:9092", cluster.bootstrap))
    env = {"LOGCTL_BOOTSTRAP_SERVER": cluster.bootstrap, "ADMIN_PASSWORD": "plum-7", "ALICE_PASSWORD": "plum-8"}
    return run_command(*words[1:], stdin=stdin, env={**env, "XDG_STATE_HOME": "state", "XDG_CONFIG_HOME": "config"})


def prepare(cluster: MatrixCluster, line: str) -> None:
    """What the line names is there: topics with records, a user, and groups with positions."""
    made_by_it = re.match(r"logctl (topic create|topic alter|record verify) orders", line)
    if made_by_it:
        run("logctl topic delete orders --if-exists -y", cluster)
    if NEEDS_NEW_TOPIC.search(line):
        run("logctl topic delete orders --if-exists -y", cluster)
    if not made_by_it or made_by_it[1] != "topic create":
        size = "--partitions 3 --replication-factor 3"
        run(f"logctl topic create orders payments between {size} --if-not-exists", cluster)
        run("logctl record produce orders --json", cluster, b'{"partition": 0, "value": "{}"}\n' * 200)
    if "--internal-topic" in line:
        run("logctl topic create my-app-counts-changelog --if-not-exists", cluster)
    for group in ("billing", "my-app", "my-share") if "group" in line or "stream" in line else ():
        run(f"logctl group reset {group} --topic orders --topic between --to-offset 20 -y", cluster)
    if "alice" in line:
        run("logctl user delete alice --if-exists -y", cluster)
    if "alice" in line and "create" not in line:
        run("logctl user create alice --password env:ALICE_PASSWORD", cluster)


@pytest.mark.parametrize("said", list(lines()))
@only(APACHE3)
def test_lines_of_the_page_work_as_they_stand(
    cluster: MatrixCluster, said: list[str], folder: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.chdir(folder)
    wrong = []
    before = ""
    for line in said:
        if not before or "alice" in line or NEEDS_NEW_TOPIC.search(line) or CHANGES.search(before + line):
            prepare(cluster, line)
        before = line
        done = run(f"{line} {NO_LOGINS}" if line.startswith("logctl quota set --user") else line, cluster)
        expected = next((text for start, text in NOTHING_THERE.items() if line.startswith(f"logctl {start}")), None)
        if done.code != 0 and not (done.code == 1 and expected and expected in done.err):
            wrong.append(f"$ {line}   # exits with {done.code}\n{done.err}")
    assert not wrong, "\n".join(wrong)
