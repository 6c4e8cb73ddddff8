"""Apache Kafka as an engine: a real broker from formatting to SIGKILL."""

from __future__ import annotations

import socket
from pathlib import Path

import pytest
from support.clusters.apache import apache_node, classpath, new_apache_node
from support.ports import free_port

from logctl.common.errors import DeadlineExceeded, LogctlError, UsageError
from logctl.local import apache

# A broker's life ------------------------------------------------------------------------------------------------------


def test_a_broker_keeps_its_topics_through_stop_and_kill(tmp_path: Path) -> None:
    topics = "org.apache.kafka.tools.TopicCommand", "--bootstrap-server"
    with apache_node(tmp_path / "node") as node:
        identity = (node.data / "meta.properties").read_text()
        assert apache.run_tool(*topics, node.address, "--create", "--topic", "kept").code == 0
        node.stop()
        assert not node.running
        node.start()
        node.kill()
        assert not apache.answers(node.address, 2.0)
        node.start()
        listed = apache.run_tool(*topics, node.address, "--list")
    assert listed.stdout.split() == ["kept"]
    assert (node.data / "meta.properties").read_text() == identity
    assert not node.running


def test_settings_take_precedence_and_a_bad_one_is_reported(tmp_path: Path) -> None:
    node = new_apache_node(tmp_path / "node", {"num.partitions": "7", "log.dirs": str(tmp_path / "elsewhere")})
    assert node.properties()["num.partitions"] == "7"
    assert node.properties()["log.dirs"] == str(tmp_path / "elsewhere")
    node = new_apache_node(tmp_path / "node", {"num.io.threads": "many"})
    with pytest.raises(LogctlError, match=r"Invalid value many for configuration num\.io\.threads"):
        node.start()
    assert not node.running


def test_a_port_in_use_is_found_before_the_jvm_starts(tmp_path: Path) -> None:
    node = new_apache_node(tmp_path / "node")
    with (
        socket.create_server(("127.0.0.1", node.port)),
        pytest.raises(UsageError, match=f"cannot listen on 127.0.0.1:{node.port}: Address already in use"),
    ):
        node.start()
    assert node.process is None


def test_a_tool_that_does_not_end_is_killed() -> None:
    classpath()
    unused = f"127.0.0.1:{free_port()}"
    with pytest.raises(DeadlineExceeded, match="did not end within 2 s"):
        apache.run_tool("org.apache.kafka.tools.TopicCommand", "--bootstrap-server", unused, "--list", timeout_s=2)
