"""The ready-made playbook that hands a node to Apache Kafka and takes it back."""

from __future__ import annotations

from support.clusters.apache import quick_environment
from support.fixtures.playbooks import PlaybookShell
from support.ports import free_port


def test_apache_kafka_takes_over_the_data_of_a_node_and_gives_it_back(shell: PlaybookShell) -> None:
    port, data = free_port(), f"{shell.home}/data"
    alone = PlaybookShell(shell.commands, f"127.0.0.1:{port}", shell.home)
    alone.env.update(quick_environment())
    alone("up", "--data", data, "--port", str(port), "--detach")
    try:
        alone("topic", "create", "orders")
        given = ("-p", f"data={data}", "-p", "options=--heap,256m")
        alone("playbook", "run", "from-logctl-to-apache", *given, "-y")
        assert [one["engine"] for one in alone.json("node", "status", "--data", data)["nodes"]] == ["apache"]
        assert alone.topic("orders") is not None
        alone("playbook", "rollback", "last", "-y")
        assert [one["engine"] for one in alone.json("node", "status", "--data", data)["nodes"]] == ["logctl"]
        assert alone.topic("orders") is not None
    finally:
        alone("down", "--data", data)
