"""logctl mirror with each engine as the target: from the first copy to the deletion of the mirror."""

from __future__ import annotations

from collections.abc import Callable
from pathlib import Path

from support.clusters.engine_matrix import APACHE, OURS, MatrixCluster, only
from support.clusters.mirrors import MirrorSide
from support.clusters.node import running_node
from support.clusters.registry_process import NODE_SETTINGS
from support.command_runner import CommandResult
from support.waiting import settles

Logctl = Callable[..., CommandResult]


@only(OURS, APACHE)
def test_a_mirror_from_its_first_copy_to_its_deletion(
    logctl: Logctl, fresh: Callable[[str], str], cluster: MatrixCluster, home: Path
) -> None:
    name, orders, billing = fresh("old"), fresh("orders"), fresh("billing")
    with running_node(home / "source", NODE_SETTINGS) as node:
        source = MirrorSide(node.address)
        source.create(orders)
        source.fill(orders, 10)
        source.admin.delete_before(orders, 0, 3)
        source.logctl("group", "reset", billing, "--topic", orders, "--to-offset", "5", "-y")
        sides = ("--from", source.address, "--to", cluster.bootstrap)
        try:
            logctl("mirror", "run", *sides, "--mirror", name, "--source-alias", name, "--once")
            assert [one["name"] for one in logctl("mirror", "list", "-o", "json").json["mirrors"]] == [name]
            assert [one["behind"] for one in logctl("mirror", "status", "-o", "json").json["topics"]] == [0]
            [offset] = logctl("mirror", "translate", f"{orders}:0=5", "-o", "json").json["offsets"]
            assert offset["target_offset"] == 2
            logctl("mirror", "verify")
            assert "nothing to do" in logctl("mirror", "resume", orders).err
            logctl("mirror", "failover", "--quiet-period", "1ms", "-y")
            [group] = logctl("mirror", "groups", "-o", "json").json["groups"]
            assert (group["name"], group["target_offset"]) == (billing, 2)
        finally:  # other tests expect a healthy cluster
            logctl("mirror", "delete", name, "--if-exists", "-y")
            logctl("topic", "delete", "heartbeats", f"{name}.checkpoints.internal", "--if-exists", "-y")
    settles(lambda: logctl("mirror", "list", "-o", "json").json["mirrors"], [])
