"""`logctl up --nodes 3`: a small cluster in one word, its nodes alike and each replaceable."""

from __future__ import annotations

import json
import os
import shutil
import signal
import socket
import subprocess
import sys
from collections.abc import Callable
from pathlib import Path

import pytest
from support.fixtures.cli import CommandResult, command, environment, run
from support.own_output import own_output
from support.waiting import wait_until

from logctl.admin.nodes.start import start_node
from logctl.common.errors import OperationFailed
from logctl.common.node_description import LocalNode
from logctl.local import local_nodes

Logctl = Callable[..., CommandResult]


def up(folder: Path, *more: str) -> CommandResult:
    return run("up", "--nodes", "3", "--port", "0", "--detach", "--data", str(folder), *more)


def nodes(folder: Path) -> list[LocalNode]:
    return local_nodes.nodes_in(folder)


def test_three_nodes_are_one_cluster_and_go_together(folder: Path) -> None:
    started = up(folder)
    assert started.code == 0, started.err
    assert [node.state for node in nodes(folder)] == ["running"] * 3
    first = nodes(folder)[0].addresses[0]
    assert run("topic", "create", "orders", "--partitions", "6", bootstrap=first).code == 0
    listed = json.loads(run("node", "list", "-o", "json", bootstrap=nodes(folder)[2].addresses[0]).out)
    assert [one["id"] for one in listed["nodes"]] == [1, 2, 3]
    stopped = run("down", "--data", str(folder))
    assert stopped.code == 0
    assert [node.state for node in nodes(folder)] == ["stopped"] * 3


def test_a_killed_node_is_started_again_and_the_others_keep_running(folder: Path) -> None:
    assert up(folder).code == 0
    before = {node.node_id: node.pid for node in nodes(folder)}
    assert before[2] is not None
    os.kill(before[2], signal.SIGKILL)
    wait_until(lambda: not nodes(folder)[1].is_running, "node 2 to be gone")
    again = run("up", "--detach", "--data", str(folder))
    assert again.code == 0, again.err
    assert "node 1 is already running" in again.err
    after = {node.node_id: node.pid for node in nodes(folder)}
    assert (after[1], after[3]) == (before[1], before[3])
    assert after[2] not in (None, before[2])
    assert after[2] is not None
    os.kill(after[2], signal.SIGKILL)
    wait_until(lambda: not nodes(folder)[1].is_running, "node 2 to be gone")
    shutil.rmtree(folder / "node-2")
    emptied = run("up", "--detach", "--data", str(folder))
    assert "node 2 started with an empty log directory: it copies the partitions that have a replica on" in emptied.err
    assert run("down", "--data", str(folder)).code == 0


def test_disks_that_are_lost_one_after_the_other_leave_the_quorum_whole(folder: Path) -> None:
    assert up(folder).code == 0
    addresses = [node.addresses[0] for node in nodes(folder)]

    def voters() -> dict[int, str]:
        done = run("cluster", "quorum", "-o", "json", bootstrap=",".join(addresses))
        found = json.loads(done.out)["clusters"][0]["replicas"] if done.code == 0 else []
        return {one["id"]: one["directory_id"] for one in found if one["role"] != "observer"}

    first = voters()
    assert sorted(first) == [1, 2, 3]
    for node in nodes(folder):
        before = voters()
        assert node.pid is not None
        os.kill(node.pid, signal.SIGKILL)
        wait_until(
            lambda log_dir=node.log_dir: not local_nodes.describe(Path(log_dir)).is_running, "the node to be gone"
        )
        shutil.rmtree(node.log_dir)
        assert run("up", "--detach", "--data", str(folder)).code == 0
        wait_until(
            lambda lost=node.node_id, before=before: len(now := voters()) == 3 and now[lost] != before[lost],
            "the new directory to vote",
        )
    assert not set(first.values()) & set(voters().values())
    assert run("down", "--data", str(folder)).code == 0


def test_in_the_foreground_they_stop_with_the_command_even_when_it_is_killed(folder: Path) -> None:
    process = subprocess.Popen(
        command("up", "--nodes", "3", "--port", "0", "--data", str(folder)),
        env=environment(None), stderr=subprocess.DEVNULL, start_new_session=True,
    )  # fmt: skip
    try:
        wait_until(lambda: [node.state for node in nodes(folder)] == ["running"] * 3, "three nodes")
    finally:
        process.kill()
        process.wait()
    wait_until(lambda: [node.state for node in nodes(folder)] == ["stopped"] * 3, "the nodes to stop in order")


def test_nodes_leave_one_by_one_and_not_by_a_number(folder: Path) -> None:
    assert up(folder).code == 0
    assert run("down", "--data", str(folder)).code == 0
    other = run("up", "--nodes", "2", "--detach", "--data", str(folder))
    assert other.code == 2
    assert "holds 3 nodes, and --nodes 2 would drop some nodes" in other.err
    assert f"`logctl node decommission 3 --drain --data {folder}`" in other.err
    assert run("up", "--nodes", "10", "--detach", "--data", str(folder)).code == 2
    (folder / "nodes.json").write_text("{")
    damaged = run("up", "--detach", "--data", str(folder))
    assert damaged.code == 1
    assert "nodes.json cannot be read" in damaged.err


def test_a_restart_raises_the_nodes_error_and_prints_nothing(folder: Path, capfd: pytest.CaptureFixture[str]) -> None:
    assert run("up", "--port", "0", "--detach", "--data", str(folder)).code == 0
    port = int(nodes(folder)[0].addresses[0].rpartition(":")[2])
    assert run("down", "--data", str(folder)).code == 0
    with socket.create_server(("127.0.0.1", port)), pytest.raises(OperationFailed, match=f"127.0.0.1:{port}"):
        start_node(folder, 1, 60.0)
    start_node(folder, 1, 60.0)
    assert nodes(folder)[0].addresses == [f"127.0.0.1:{port}"]
    assert own_output(capfd) == ("", "")


INTERRUPTED_START = """
import os, pathlib, signal, sys
from logctl.admin.nodes import start

def interrupted(*arguments, start_folder=start.start_folder):
    os.kill(os.getpid(), signal.SIGINT)
    start_folder(*arguments)

start.start_folder = interrupted
start.start_node(pathlib.Path(sys.argv[1]), 1, 60.0)
"""


def test_ctrl_c_before_a_restarted_node_has_its_process_does_not_leave_the_node_down(folder: Path) -> None:
    assert run("up", "--port", "0", "--detach", "--data", str(folder)).code == 0
    assert run("down", "--data", str(folder)).code == 0
    ended = subprocess.run([sys.executable, "-c", INTERRUPTED_START, folder], capture_output=True, check=False)
    assert b"KeyboardInterrupt" in ended.stderr
    wait_until(lambda: nodes(folder)[0].addresses and nodes(folder)[0].is_running, "the node to run")
