"""A cluster of three grows to four and shrinks back, with its data in use; nodes that join, that vote, that may not."""

from __future__ import annotations

import json
import os
import signal
from collections.abc import Callable, Iterator
from pathlib import Path

import pytest
from support.command_runner import run_command
from support.fixtures.cli import CommandResult, environment, lines, run
from support.waiting import wait_until

from logctl.local import local_cluster, local_nodes


def ended(folder: Path) -> None:
    for node in local_nodes.nodes_in(folder):
        if node.pid is not None:
            os.kill(node.pid, signal.SIGKILL)


@pytest.fixture(scope="module")
def folder(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Path]:
    """A data folder with three nodes that run."""
    path = tmp_path_factory.mktemp("three") / "data"
    started = run("up", "--nodes", "3", "--port", "0", "--detach", "--data", str(path))
    assert started.code == 0, started.err
    yield path
    ended(path)


def bootstrap(folder: Path) -> str:
    return ",".join(local_nodes.addresses_in(folder))


def logctl_in(folder: Path, *arguments: str, code: int = 0, stdin: bytes = b"") -> CommandResult:
    """A command with the addresses of the folder's nodes: in this process, unless it starts others."""
    if arguments[0] == "up" or arguments[:2] == ("node", "join"):
        done = run(*arguments, bootstrap=bootstrap(folder))
    else:
        here = run_command(*arguments, stdin=stdin, env=environment(bootstrap(folder)))
        done = CommandResult(here.code, here.out, here.err)
    assert done.code == code, f"{arguments} ended with {done.code}: {done.out}{done.err}"
    return done


def quorum(folder: Path) -> dict[int, str]:
    """Node -> role. The leader lists a removed directory as an observer for some minutes, so a vote takes
    precedence."""
    [cluster] = json.loads(logctl_in(folder, "cluster", "quorum", "-o", "json").out)["clusters"]
    return {one["id"]: one["role"] for one in reversed(cluster["replicas"])}


def voters(folder: Path) -> set[int]:
    return {node for node, role in quorum(folder).items() if role != "observer"}


def replicas(folder: Path, topic: str) -> list[list[int]]:
    found = json.loads(logctl_in(folder, "partition", "list", topic, "-o", "json").out)["partitions"]
    return [one["replicas"] for one in found]


def test_three_grow_to_four_and_shrink_back(folder: Path) -> None:
    place = "--data", str(folder)
    grown = logctl_in(folder, "up", "--nodes", "4", "--detach", *place)
    assert "node 4 is ready at 127.0.0.1:" in grown.err
    assert quorum(folder)[4] == "observer", "it follows without a vote"
    logctl_in(folder, "topic", "create", "orders", "--replica-assignment", "4:1,1:4,1:2,1:3")
    logctl_in(folder, "record", "produce", "orders", stdin=lines(range(100)).encode())

    refused = logctl_in(folder, "node", "decommission", "4", *place, "-y", code=5)
    assert "node 4 holds 2 replicas of 1 topic: orders (2)" in refused.err
    preview = logctl_in(folder, "node", "decommission", "4", "--drain", *place, "--dry-run")
    assert preview.out.split("\n\n")[2].splitlines()[2:] == [  # after the spread of the topics
        "throttle replica moves to 10.0 MiB/s at first on brokers 1, 2, 3, 4",
        "move orders:0, orders:1 to brokers 1, 2, 3 [disruptive]",
        "restore the previous replication throttles",
        "stop node 4 [disruptive, cannot be undone]",
        "unregister broker 4 [disruptive, cannot be undone]",
        f"rename log directory {folder}/node-4 to take it out of use, keeping its files",
    ]
    assert "the cluster is left with 3 running brokers (1, 2, 3)" in preview.out
    slowly = ("--throttle", "50MiB", "--batch", "1")
    logctl_in(folder, "node", "decommission", "4", "--drain", *slowly, *place, "-y")
    rates = json.loads(logctl_in(folder, "config", "list", "--broker", "1", "-o", "json").out)["settings"]
    assert not [one for one in rates if "throttled" in one["name"]]
    assert {broker for row in replicas(folder, "orders") for broker in row} <= {1, 2, 3}
    assert [node.state for node in local_nodes.nodes_in(folder)] == ["running"] * 3
    assert (folder / "removed-node-4" / "meta.properties").exists(), "set aside, never deleted"
    read = logctl_in(folder, "record", "consume", "orders", "--from", "beginning", "--to", "end")
    assert sorted(map(int, read.out.split())) == list(range(100))
    listed = json.loads(logctl_in(folder, "node", "list", "-o", "json").out)["nodes"]
    assert [one["id"] for one in listed] == [1, 2, 3]
    logctl_in(folder, "cluster", "health", "--wait", "--timeout", "30s")
    gone = logctl_in(folder, "node", "decommission", "4", *place, code=1)
    assert "node 4 is not in the cluster" in gone.err


def test_a_node_that_joins_with_a_vote_can_replace_one_that_is_gone(folder: Path) -> None:
    joined = logctl_in(folder, "node", "join", "--voter", "--detach", "--data", str(folder))
    assert "node 4 is in the cluster and has caught up" in joined.err
    assert "node 4 is now a voter" in joined.err
    assert voters(folder) == {1, 2, 3, 4}
    again = logctl_in(folder, "node", "join", "--voter", "--node-id", "4", "--detach", "--data", str(folder))
    assert "node 4 is already running" in again.err
    assert "is already a voter" in again.err
    first = local_nodes.nodes_in(folder)[0]
    assert first.pid is not None
    os.kill(first.pid, signal.SIGKILL)
    wait_until(lambda: not local_nodes.nodes_in(folder)[0].is_running, "node 1 to be gone")
    logctl_in(folder, "topic", "create", "while-one-is-gone", "--partitions", "1")
    logctl_in(folder, "up", "--detach", "--data", str(folder))
    wait_until(lambda: quorum(folder).get(1) in ("voter", "leader"), "node 1 to vote again")
    logctl_in(folder, "cluster", "health", "--wait", "--timeout", "30s")
    logctl_in(folder, "node", "decommission", "4", "--drain", "--data", str(folder), "-y")
    assert voters(folder) == {1, 2, 3}


def test_a_join_that_was_cut_short_is_gone_on_with(folder: Path) -> None:
    layout = local_cluster.load_layout(folder)
    assert layout is not None
    from logctl.local.bundled.settings import new_member

    local_cluster.save_layout(folder, layout.with_member(new_member(layout)))  # as far as it came before it was killed
    logctl_in(folder, "node", "join", "--detach", "--data", str(folder))
    assert [node.node_id for node in local_nodes.nodes_in(folder)] == [1, 2, 3, 4], "and no fifth"
    logctl_in(folder, "node", "decommission", "4", "--drain", "--data", str(folder), "-y")


# -- a directory of its own --------------------------------------------------------------------------------------------


@pytest.fixture
def own(folder: Path, tmp_path: Path) -> Iterator[Callable[..., CommandResult]]:
    """`own(name, ...)`: join the cluster with that directory."""
    names = []

    def join(name: str, *more: str, code: int = 0) -> CommandResult:
        names.append(name)
        return logctl_in(folder, "node", "join", "--directory", str(tmp_path / name), "--detach", *more, code=code)

    yield join
    for name in names:
        ended(tmp_path / name)


def test_a_directory_of_its_own_gets_settings_that_it_can_be_started_with(
    folder: Path, own: Callable[..., CommandResult], tmp_path: Path
) -> None:
    joined = own("four", "-c", "default.replication.factor=2")
    assert "node 4 is in the cluster and has caught up" in joined.err
    config = local_nodes.read_properties(tmp_path / "four.properties")
    assert (config["node.id"], config["process.roles"]) == ("4", "broker")
    assert (config["min.insync.replicas"], config["default.replication.factor"]) == ("2", "2")

    def differences() -> list[str]:
        env = environment(bootstrap(folder))
        health = run_command("cluster", "health", "differing-settings", "-o", "json", env=env)
        return [finding["sentence"] for finding in json.loads(health.out)["clusters"][0]["findings"]]

    difference = "default.replication.factor differs between brokers: 3 on brokers 1, 2, 3; 2 on broker 4"
    wait_until(lambda: differences() == [difference], "health names the only difference")
    assert "node 4 is already running" in own("four").err
    assert "only after a restart" in own("four", "-c", "num.partitions=2").err
    assert f"{tmp_path}/four belongs to node 4, not to node 9" in own("four", "--node-id", "9", code=5).err
    assert "configures the node without the controller role" in own("four", "--voter", code=2).err
    elsewhere = logctl_in(folder, "node", "decommission", "4", "-y", code=5)
    assert "holds no replicas, but runs on 127.0.0.1" in elsewhere.err
    logctl_in(folder, "node", "decommission", "4", "-y", "--data", str(tmp_path / "four"))
    assert (tmp_path / "removed-four").exists()


def test_who_may_not_join_leaves_no_trace(folder: Path, own: Callable[..., CommandResult], tmp_path: Path) -> None:
    assert "node 2 is already a voter of this cluster" in own("other", "--node-id", "2", code=5).err
    (tmp_path / "strange").mkdir()
    (tmp_path / "strange" / "meta.properties").write_text("version=1\ncluster.id=another\nnode.id=4\n")
    assert "belongs to cluster another, but the connected cluster is" in own("strange", code=5).err
    assert "needs a listener for clients" in own("other", "--listener", "CONTROLLER://127.0.0.1:1", code=2).err
    wrong = own("other", "-c", "num.partitions=many", code=2)
    assert "num.partitions" in wrong.err
    assert [path.name for path in tmp_path.iterdir()] == ["strange"]
    nowhere = logctl_in(folder, "node", "join", "--data", str(tmp_path), "--detach", code=2)
    assert "is not the data folder of a multi-node cluster" in nowhere.err


# -- where a cluster begins --------------------------------------------------------------------------------------------


def test_a_directory_is_formatted_with_its_first_voters(tmp_path: Path) -> None:
    config = tmp_path / "one.properties"
    listeners = "listeners=PLAINTEXT://127.0.0.1:0,CONTROLLER://127.0.0.1:9093\ncontroller.listener.names=CONTROLLER\n"
    config.write_text(f"node.id=1\n{listeners}log.dirs={tmp_path}/one\n")
    both = run("node", "format", "--config", str(config), "--standalone", "--no-initial-controllers")
    assert both.code == 2
    assert "exclude each other" in both.err
    others = "2@127.0.0.1:9093:3Db5QLSqSZieL3rJBUUegA"
    stranger = run("node", "format", "--config", str(config), "--initial-controllers", others)
    assert "node 1 is not among the initial controllers" in stranger.err
    made = run("node", "format", "--config", str(config), "--standalone")
    assert made.code == 0, made.err
    assert (tmp_path / "one" / "__cluster_metadata-0").is_dir(), "the log begins with the voters"


def test_the_fourth_takes_the_vote_of_the_third(folder: Path) -> None:
    """Last, as node 3 does not come back."""
    logctl_in(folder, "up", "--nodes", "4", "--detach", "--data", str(folder))
    assert voters(folder) == {1, 2, 3}
    logctl_in(folder, "node", "decommission", "3", "--drain", "--data", str(folder), "-y")
    assert voters(folder) == {1, 2, 4}
    logctl_in(folder, "cluster", "health", "quorum-voters", "lagging-quorum")
