"""Voters that Apache's tool adds to a running cluster and removes from it."""

from __future__ import annotations

from pathlib import Path

from support.clients.dump_log import dump
from support.clients.tools import shared_tools
from support.clusters.real_cluster import running_nodes
from support.shared.cluster_members import as_controller, directory_of, newcomer, quorum_seen_by, seeds_of
from support.waiting import wait_until

from logctl.wire.primitives import uuid_text


def test_apache_s_tool_adds_and_removes_voters_and_apache_s_reader_knows_the_records(tmp_path: Path) -> None:
    tools = shared_tools()
    with running_nodes(tmp_path, 1, named=True) as nodes:
        second = newcomer(tmp_path, 2, seeds_of(nodes))
        as_controller(second)
        with second:
            told = tmp_path / "second.properties"
            given = {
                "node.id": "2",
                "log.dirs": str(second.log_dir),
                "advertised.listeners": second.settings["listeners"],
                "listener.security.protocol.map": "CONTROLLER:PLAINTEXT,INTERNAL:PLAINTEXT,PLAINTEXT:PLAINTEXT",
                **second.settings,
            }
            told.write_text("".join(f"{name}={value}\n" for name, value in given.items()), encoding="utf-8")
            where = "--bootstrap-server", nodes[1].address
            added = tools.run("MetadataQuorumCommand", *where, "--command-config", str(told), "add-controller")
            assert added.stdout.startswith("Added controller 2 with directory id"), added
            seeds = "--bootstrap-controller", seeds_of(nodes)
            described = tools.run("MetadataQuorumCommand", *seeds, "describe", "--status")
            assert described.stdout.count('"directoryId"') == 2, described
            first = uuid_text(directory_of(nodes[1]))
            removal = "remove-controller", "--controller-id", "1", "--controller-directory-id", first
            removed = tools.run("MetadataQuorumCommand", *where, *removal)
            assert removed.stdout.startswith("Removed"), removed
            wait_until(lambda: quorum_seen_by(second).leader_id == 2, "the voter that is left to lead")
            second.stop()
        log_dir = second.log_dir / "__cluster_metadata-0"
        said = dump(sorted(log_dir.glob("*.log")), "--cluster-metadata-decoder")
        assert said.count("KRaftVoters") == 3, "one voter, two, and one again"
