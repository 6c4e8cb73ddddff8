"""Apache's scripts change what their command line names: all of it, and nothing else."""

from __future__ import annotations

import json
import shlex
from collections.abc import Callable, Iterator
from pathlib import Path

import pytest
from support.clusters.scram_node import ScramNode, scram_node
from support.command_runner import CommandResult, run_command
from support.waiting import wait_until

Script = Callable[..., CommandResult]
REASSIGN = "kafka-reassign-partitions --reassignment-json-file"


@pytest.fixture(scope="module")
def node(tmp_path_factory: pytest.TempPathFactory) -> Iterator[ScramNode]:
    folder = tmp_path_factory.mktemp("node")
    with scram_node(folder, {"log.dirs": f"{folder}/disk1,{folder}/disk2"}) as running:
        yield running


@pytest.fixture
def script(node: ScramNode) -> Script:
    def run(line: str, code: int = 0, stdin: bytes = b"") -> CommandResult:
        words = "apache", *shlex.split(line), "--bootstrap-server", node.address
        done = run_command(*words, stdin=stdin, env={"HOME": str(node.folder), "LOGCTL_DEBUG": "1"})
        assert done.code == code, done.out + done.err
        return done

    return run


def directories(script: Script, topic: str) -> list[str]:
    [broker] = json.loads(script(f"kafka-log-dirs --describe --topic-list {topic}").out.splitlines()[-1])["brokers"]
    return [log_dir["logDir"] for log_dir in broker["logDirs"] if log_dir["partitions"]]


def move_to_other_disk(script: Script, topic: str, folder: Path) -> tuple[Path, str, str]:
    """A new topic's reassignment file, the topic's directory, and the directory in the file."""
    script(f"kafka-topics --create --topic {topic}")
    wait_until(lambda: directories(script, topic), "the replica")
    [source] = directories(script, topic)
    target = source[:-1] + {"1": "2", "2": "1"}[source[-1]]
    entry = {"topic": topic, "partition": 0, "replicas": [1], "log_dirs": [target]}
    (folder / "move.json").write_text(json.dumps({"partitions": [entry]}))
    return folder / "move.json", source, target


def test_a_replica_moves_to_the_directory_in_the_file(node: ScramNode, script: Script, tmp_path: Path) -> None:
    file, source, target = move_to_other_disk(script, "moved", tmp_path)
    assert f"is not being moved from log dir {source} to {target}." in script(f"{REASSIGN} {file} --verify").out
    assert node.logctl("reassign", "verify", str(file)).code == 6
    script(f"{REASSIGN} {file} --execute --throttle -1")
    wait_until(lambda: "moved-0-1 completed successfully" in script(f"{REASSIGN} {file} --verify").out, "the move")
    assert directories(script, "moved") == [target]
    assert node.logctl("reassign", "verify", str(file)).code == 0


def test_a_throttled_move_between_directories_is_cancelled(script: Script, tmp_path: Path) -> None:
    file, source, _ = move_to_other_disk(script, "slow", tmp_path)
    script("kafka-console-producer --topic slow", stdin=(b"x" * 500_000 + b"\n") * 40)
    script(f"{REASSIGN} {file} --execute --replica-alter-log-dirs-throttle 1000")
    assert "slow-0-1 is still in progress" in script(f"{REASSIGN} {file} --verify").out
    assert "per.second=1000" in script("kafka-configs --describe --broker 1").out
    script(f"{REASSIGN} {file} --cancel")
    assert directories(script, "slow") == [source]
    assert "per.second" not in script("kafka-configs --describe --broker 1").out


def test_verify_leaves_the_throttles_of_other_topics(script: Script, tmp_path: Path) -> None:
    script("kafka-topics --create --topic other --config leader.replication.throttled.replicas=*")
    script(f"{REASSIGN} {move_to_other_disk(script, 'lag', tmp_path)[0]} --verify")
    assert "throttled.replicas=*" in script("kafka-configs --describe --topic other").out


def test_a_password_keeps_its_commas(node: ScramNode, script: Script) -> None:
    script("kafka-configs --alter --user u --add-config SCRAM-SHA-512=[password=ab,cd=ef]")
    assert [node.admits("u", password, "SCRAM-SHA-512") for password in ("ab", "ab,cd=ef")] == [False, True]


def test_the_group_in_a_consumers_properties_commits(script: Script, tmp_path: Path) -> None:
    script("kafka-topics --create --topic read")
    script("kafka-console-producer --topic read --sync --command-property acks=all", stdin=b"a\nb\n")
    (tmp_path / "client").write_text("group.id=readers\nauto.offset.reset=earliest")
    line = f"kafka-console-consumer --topic read --max-messages 1 --timeout-ms 20000 --command-config {tmp_path}/client"
    assert [script(line).out, script(line).out] == ["a\n", "b\n"]


@pytest.mark.parametrize(
    ("line", "message"),
    [
        ("kafka-acls --remove --force --topic t --operation Read", "--operation can only be used with"),
        ("kafka-acls --add --allow-principal User:a --deny-host 10.0.0.1 --topic t", "--deny-host can only be used"),
        ("kafka-consumer-groups --delete --group g --dry-run", "--dry-run can only be used with"),
        ("kafka-configs --alter --user '' --add-config producer_byte_rate=1", "--user is empty"),
        ("kafka-configs --alter --user u --add-config consumer_byte_rate=10MB", "Cannot parse quota"),
        ("kafka-configs --describe --entity-type users --entity-name a --entity-name b", "for every entity type"),
        ("kafka-cluster cluster-id --config /missing", "/missing cannot be read"),
        ("kafka-cluster cluster-id -i 1", "unrecognized arguments"),
        ("kafka-features describe --node 1", "no replacement"),
    ],
)
def test_an_option_that_would_be_lost_is_refused(script: Script, line: str, message: str) -> None:
    assert message in script(line, code=1).err


def test_a_harmless_option_without_effect_causes_a_warning(script: Script) -> None:
    assert "--force has no effect without --remove" in script("kafka-acls --list --force").err


@pytest.mark.parametrize(
    ("entry", "message"), [("2024", "put the name in quotes"), ('"a",', ":1: the text is not JSON")]
)
def test_a_wrong_file_of_topics_is_explained(script: Script, tmp_path: Path, entry: str, message: str) -> None:
    (tmp_path / "topics").write_text(f'{{"topics": [{{"topic": {entry}}}]}}')
    line = f"kafka-reassign-partitions --generate --broker-list 1 --topics-to-move-json-file {tmp_path}/topics"
    assert message in script(line, code=1).out
