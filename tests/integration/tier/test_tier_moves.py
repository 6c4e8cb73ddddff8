"""Reassignments of tiered partitions, and the metadata topic of a cluster that has more brokers than replicas."""

from __future__ import annotations

from pathlib import Path

from support.clients.tier_commands import TierCommands
from support.clusters.real_cluster import running_nodes
from support.clusters.tier import create_tiered, numbered, read_values, tier_settings, write_values
from support.waiting import wait_until

from logctl.admin.listings.units import size_text


def test_a_move_counts_and_copies_only_the_local_part(tmp_path: Path) -> None:
    settings = tier_settings(tmp_path / "bucket") | {"rlmm.config.remote.log.metadata.topic.replication.factor": "1"}
    with running_nodes(tmp_path, 2, settings) as nodes:
        logctl = TierCommands(nodes[1].address, tmp_path)
        values = logctl.fill("orders", 100, replicas=[[1]])
        before = logctl.tier("orders", "--partitions")
        planned = logctl.text("reassign plan --replication-factor orders=2")
        assert f"the reassignment copies {size_text(before['local_bytes'])}" in planned
        logctl("reassign move orders:0 --to 2 -y")
        after = logctl.tier("orders", "--partitions")
        assert (after["leader"], after["start_offset"]) == (2, 0)
        assert after["local_start_offset"] == before["local_start_offset"]
        assert read_values(logctl.address, "orders") == values

        remedy = "--replication-factor __remote_log_metadata=2"
        assert remedy in logctl("cluster health", code=None).out


def test_the_preview_of_disabling_counts_the_replica_with_the_shortest_local_log(tmp_path: Path) -> None:
    with running_nodes(tmp_path, 2, tier_settings(tmp_path / "bucket")) as nodes:
        logctl = TierCommands(nodes[1].address, tmp_path)
        create_tiered(logctl.address, "uneven", replicas=[[1, 2]], local_retention_bytes="-2")
        logctl("config unset --topic uneven local.retention.bytes -y")
        logctl("config set --broker 2 log.local.retention.bytes=1 -y")
        write_values(logctl.address, "uneven", numbered(40))
        preview = "tier disable uneven --delete --dry-run"
        wait_until(lambda: "loses no record" not in logctl.text(preview), "the follower to remove a segment", 20)
        assert "which some replicas have only in remote storage" in logctl.text(preview)
        assert logctl.tier("uneven")["remote_only_records"] == 0
