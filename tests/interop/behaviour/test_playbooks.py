"""Ready-made playbooks on three Apache brokers; tests/integration/admin/playbooks runs them on logctl nodes."""

from __future__ import annotations

from collections.abc import Callable
from typing import Any

from support.clients.steady_load import steady_load
from support.clusters.engine_matrix import MatrixCluster, only
from support.command_runner import CommandResult

Logctl = Callable[..., CommandResult]
Fresh = Callable[[str], str]


@only("apache3")
def test_a_topic_gets_replicas_and_its_leaders_back_while_clients_work(
    logctl: Logctl, fresh: Fresh, cluster: MatrixCluster
) -> None:
    name = fresh("orders")
    logctl("topic", "create", name, "--partitions", "3", "--replication-factor", "1")

    def partitions() -> list[dict[str, Any]]:
        found: list[dict[str, Any]] = logctl("partition", "list", name, "-o", "json").json["partitions"]
        return found

    with steady_load(cluster.bootstrap, name):
        logctl("playbook", "run", "raise-replication-factor", "-p", f"topic={name}", "-y")
        assert [len(one["replicas"]) for one in partitions()] == [3] * 3
        logctl("node", "demote", "1", "-y")
        logctl("audit", "undo", "last", "-y")
        logctl("playbook", "run", "preferred-leaders", "-y")
        assert [one["leader"] for one in partitions()] == [one["replicas"][0] for one in partitions()]
