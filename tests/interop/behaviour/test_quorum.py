"""logctl cluster quorum-add and quorum-remove: who votes. A second controller joins the one node of Apache Kafka."""

from __future__ import annotations

import json
from collections.abc import Callable, Iterator
from pathlib import Path

import pytest
from support.clients.tools import shared_tools
from support.clusters.apache import new_apache_node
from support.clusters.engine_matrix import APACHE, APACHE3, OURS, OURS3, MatrixCluster, ReferenceClients, only
from support.command_runner import CommandResult
from support.waiting import wait_until

from logctl.local.apache import ApacheNode

Logctl = Callable[..., CommandResult]


@pytest.fixture
def second(cluster: MatrixCluster, logctl: Logctl, tmp_path: Path) -> Iterator[ApacheNode]:
    """A controller that follows the quorum, without a vote."""
    [reported] = logctl("cluster", "quorum", "-o", "json").json["clusters"]
    first = reported["replicas"][0]["address"].partition("://")[2]
    node = new_apache_node(tmp_path, {"controller.quorum.bootstrap.servers": first}, heap="128m")
    node.node_id, node.cluster_id, node.roles, node.voters_in_log = 2, reported["name"], ("controller",), True
    node.write_files()
    format_ = "kafka.tools.StorageTool", "format", "--no-initial-controllers"
    made = shared_tools().run(*format_, "-t", node.cluster_id, "-c", str(node.paths.properties))
    assert made.code == 0, made.stderr
    with node:
        yield node


def roles(logctl: Logctl) -> dict[int, str]:
    [reported] = logctl("cluster", "quorum", "-o", "json").json["clusters"]
    return {one["id"]: one["role"] for one in reported["replicas"]}


def is_caught_up_observer(logctl: Logctl, node_id: int) -> bool:
    """A node is listed from its first fetch on, but can become a voter only after it has reached the log's end."""
    [reported] = logctl("cluster", "quorum", "-o", "json").json["clusters"]
    observers = [replica for replica in reported["replicas"] if replica["role"] == "observer"]
    return any(replica["id"] == node_id and replica["lag_ms"] is not None for replica in observers)


@only(APACHE)
def test_a_vote_is_given_taken_away_and_given_back(
    logctl: Logctl, reference: ReferenceClients, second: ApacheNode, home: Path
) -> None:
    wait_until(lambda: is_caught_up_observer(logctl, 2), "the second controller to catch up")
    config = str(second.paths.properties)
    assert "no controller listener was given for node 2" in logctl("cluster", "quorum-add", "2", code=2).err
    preview = logctl("cluster", "quorum-add", "--config", config, "--dry-run")
    assert "add node 2 to the quorum's voters, at CONTROLLER://127.0.0.1:" in preview.out
    assert "the metadata quorum then has 2 voters (1, 2)" in preview.out
    assert roles(logctl)[2] == "observer"
    added = logctl("cluster", "quorum-add", "--config", config)
    assert "the metadata quorum needs 2 of 2 voters" in added.err
    assert roles(logctl) == {1: "leader", 2: "voter"}
    assert '"id": 2' in reference.script("kafka-metadata-quorum", "describe", "--status")
    assert "is already a voter" in logctl("cluster", "quorum-add", "--config", config).err
    assert "without a confirmation" in logctl("cluster", "quorum-remove", "2", code=5).err
    logctl("cluster", "quorum-remove", "--controller-id", "2", "-y")
    assert roles(logctl)[2] == "observer"
    [undone] = json.loads(logctl("audit", "undo", "last", "-o", "json").out)["changes"]
    assert (undone["kind"], undone["name"]) == ("voter", "2")
    assert roles(logctl)[2] == "voter"
    logctl("cluster", "quorum-remove", "2", "-y")


@only(APACHE)
def test_the_only_voter_keeps_its_vote(logctl: Logctl) -> None:
    assert "node 1 is the only voter" in logctl("cluster", "quorum-remove", "1", "-y", code=5).err
    assert "node 7 is not a voter; nothing to do" in logctl("cluster", "quorum-remove", "7").err
    assert (
        "node 7 is not fetching the metadata log"
        in logctl("cluster", "quorum-add", "7", "--listener", "CONTROLLER://localhost:1", code=1).err
    )


@only(OURS, APACHE3)
def test_voters_that_are_fixed_stay(logctl: Logctl) -> None:
    refused = logctl("cluster", "quorum-remove", "1", "-y", code=1)
    assert "the voters of this cluster are fixed by controller.quorum.voters (kraft.version 0)" in refused.err


@only(OURS3)
def test_one_of_three_gives_its_vote_away_and_gets_it_back(logctl: Logctl, reference: ReferenceClients) -> None:
    logctl("cluster", "quorum-remove", "3", "-y")
    wait_until(lambda: is_caught_up_observer(logctl, 3), "node 3 to follow without a vote")
    assert '"id": 3' not in _voters_of(reference.script("kafka-metadata-quorum", "describe", "--status"))
    logctl("audit", "undo", "last")
    assert roles(logctl)[3] != "observer"
    assert '"id": 3' in _voters_of(reference.script("kafka-metadata-quorum", "describe", "--status"))


def _voters_of(status: str) -> str:
    [line] = [line for line in status.splitlines() if line.startswith("CurrentVoters:")]
    return line
