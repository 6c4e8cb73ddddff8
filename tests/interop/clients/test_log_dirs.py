"""A partition moves to another log directory under a producer that never stops, and nothing is lost or doubled."""

from __future__ import annotations

import json
from collections.abc import Callable
from contextlib import closing
from pathlib import Path

import pytest
from interop.clients.test_kill import final_read, make_progress
from kafka.admin import KafkaAdminClient
from kafka.errors import NoError
from support.clients import Client
from support.clusters.engines import Node, started
from support.command_runner import run_command
from support.fixtures.clients import create_topic
from support.history import check
from support.waiting import wait_until

from logctl.local import local_nodes


def home(admin: KafkaAdminClient) -> dict[str, bool]:
    """Directories that hold partition 0 of the topic, and whether it is on its way into them."""
    [answer] = admin.describe_log_dirs({"orders": [0]})
    return {
        result["log_dir"]: partition["is_future_key"]
        for result in answer["log_dirs"]
        for topic in result["topics"]
        for partition in topic["partitions"]
    }


def move(admin: KafkaAdminClient, target: str) -> None:
    [outcome] = admin.alter_replica_log_dirs({("orders", 0, 1): target}).values()
    assert outcome is NoError
    wait_until(lambda: home(admin) == {target: False}, f"the partition to arrive in {target}")


def test_there_and_back_again(engine: str, tmp_path: Path, cast: Callable[[str], Client]) -> None:
    writer = cast("librdkafka")
    usual = local_nodes.log_dir_of(tmp_path, 1) if engine == "logctl" else tmp_path / "data"
    dirs = [str(usual), str(tmp_path / "second")]
    with started(engine, tmp_path, {"log.dirs": ",".join(dirs)}) as node:
        create_topic(node.address, "orders", 1)
        stream = writer.stream(node.address, "librdkafka", "orders", 1)
        try:
            moves_there_and_back(node, dirs, lambda: make_progress([stream]))
        finally:
            sends = stream.stop()
        node.stop()
        node.start()
        assert check(sends, [final_read(node, cast("kafka-python"), 0)]) == []


def moves_there_and_back(node: Node, dirs: list[str], progress: Callable[[], None]) -> None:
    with closing(KafkaAdminClient(bootstrap_servers=node.address)) as admin:
        wait_until(lambda: len(home(admin)) == 1, "the partition to be listed")
        [first] = home(admin)
        [other] = [path for path in dirs if path != first]
        for target in (other, first, other):
            progress()
            move(admin, target)
        progress()


@pytest.mark.on_both
def test_logctl_moves_levels_and_follows_a_file(engine: str, tmp_path: Path) -> None:
    usual = local_nodes.log_dir_of(tmp_path, 1) if engine == "logctl" else tmp_path / "data"
    first, second = str(usual), str(tmp_path / "second")
    with started(engine, tmp_path, {"log.dirs": f"{first},{second}"}) as node:

        def logctl(*words, code=0, stdin=b""):
            done = run_command(*words, "-b", node.address, stdin=stdin)
            assert done.code == code, done.err
            return done.out + done.err

        def in_second():
            return sorted(path.name for path in Path(second).glob("orders-?"))

        create_topic(node.address, "orders", 2)
        for partition in "01":
            logctl("record", "produce", "orders", "--partition", partition, stdin=b"record\n" * 1000)
        move = "logdir", "move", "--broker", "1", "--allow", "disk", "-y"
        assert f"usable log directories: {first}, {second}" in logctl(*move, "orders", "--to", "/absent", code=1)
        logctl(*move, "orders", "--to", second, "--throttle", "10MiB")
        assert (in_second(), logctl("reassign", "throttle", "show", "-o", "name")) == (["orders-0", "orders-1"], "")
        logctl(*move)
        assert len(in_second()) == 1
        entries = [{"topic": "orders", "partition": one, "replicas": [1], "log_dirs": [first]} for one in (0, 1)]
        logctl("reassign", "execute", "-", "--allow", "disk", "-y", stdin=json.dumps({"partitions": entries}).encode())
        assert in_second() == []
