"""The fixtures: the clusters have their brokers, a command runs as in a shell, reference clients see its changes."""

from __future__ import annotations

import os
import signal
import sys
from collections.abc import Callable

import jsonschema
import pytest
from support.clusters.engine_matrix import MatrixCluster, ReferenceClients
from support.command_runner import CommandResult, hold_to_schema, run_command


def test_a_cluster_has_its_brokers(cluster: MatrixCluster, reference: ReferenceClients) -> None:
    assert len(reference.admin.describe_cluster()["brokers"]) == cluster.nodes


def test_the_tests_of_a_cluster_run_in_one_process(cluster: MatrixCluster, request: pytest.FixtureRequest) -> None:
    """Otherwise every process that runs some of them would start its own cluster."""
    [group] = request.node.iter_markers("xdist_group")
    assert group.args == (f"cluster-{cluster}",)


def test_a_cluster_reports_the_apis_that_it_offers(cluster: MatrixCluster) -> None:
    assert cluster.offers("AddPartitionsToTxn")
    assert cluster.offers("DescribeCompaction") == cluster.name.startswith("ours")


def test_reference_clients_see_what_a_command_did(
    logctl: Callable[..., CommandResult], fresh: Callable[[str], str], reference: ReferenceClients
) -> None:
    name = fresh("orders")
    logctl("topic", "create", name, "--partitions", "3")
    assert name in reference.admin.list_topics()
    assert f"Topic: {name}" in reference.script("kafka-topics", "--describe", "--topic", name)
    [described] = logctl("topic", "describe", name, "-o", "json").json["topics"]
    assert (described["name"], len(described["partitions"])) == (name, 3)
    read = logctl("record", "produce", name, stdin=b"one\ntwo\n")
    assert read.out == ""
    assert sorted(logctl("record", "consume", name, "-n", "2").out.split()) == ["one", "two"]
    answer = reference.java("offset_at", topic=name, partition=0, timestamp_ms=0)
    assert set(answer) >= {"offset"}
    logctl("topic", "create", name, "--partitions", "5", code=1)


def test_nothing_of_the_command_stays(logctl: Callable[..., CommandResult]) -> None:
    before = dict(os.environ), sys.stdin, sys.stdout, sys.stderr, signal.getsignal(signal.SIGINT)
    logctl("topic", "list", env={"LOGCTL_READ_ONLY": "1"})
    assert (dict(os.environ), sys.stdin, sys.stdout, sys.stderr, signal.getsignal(signal.SIGINT)) == before


def test_a_document_is_held_to_its_schema(cluster: MatrixCluster) -> None:
    env = {**os.environ, "LOGCTL_BOOTSTRAP_SERVER": cluster.bootstrap}
    arguments = "topic", "list", "-o", "json"
    done = run_command(*arguments, env=env)
    hold_to_schema(arguments, done, env)
    wrong = CommandResult(0, done.data.replace(b'"cluster_id"', b'"cluster"'), "")
    with pytest.raises(jsonschema.ValidationError, match="cluster"):
        hold_to_schema(arguments, wrong, env)
