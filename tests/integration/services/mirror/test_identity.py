"""A mirror keeps to its two clusters, to their topics, and to the history that it has read."""

from __future__ import annotations

import shutil
from collections.abc import Iterator
from pathlib import Path

import pytest
from support.clusters.mirrors import PATIENCE_S, ClusterPair, MirrorProcess, MirrorSide, cluster_pair
from support.waiting import wait_until

from logctl.client.deadline import Deadline
from logctl.services.mirror.admin.partition_progress import running_statuses
from logctl.services.mirror.model.control import MirrorControl
from logctl.services.mirror.model.progress import StopCause
from logctl.services.mirror.server.group_follower import GroupFollower


@pytest.fixture(scope="module")
def pair(tmp_path_factory: pytest.TempPathFactory) -> Iterator[ClusterPair]:
    with cluster_pair(tmp_path_factory.mktemp("pair")) as pair:
        yield pair


def exchange_data(side: MirrorSide, other: Path) -> None:
    """Restart the node at its address with the data in `other`, which gets the present data. A missing folder makes a
    new cluster."""
    node = side.node
    node.stop()
    present = node.log_dir.rename(other.with_suffix(".present"))
    if other.exists():
        other.rename(node.log_dir)
    present.rename(other)
    node.start()


def is_source_away(control: MirrorControl) -> bool:
    return any(status.away == "source" for status in running_statuses(control))


def test_another_cluster_at_either_address_counts_as_away(pair: ClusterPair, tmp_path: Path) -> None:
    pair.source.create("kept")
    pair.source.fill("kept", 3)
    pair.source.logctl("group", "reset", "readers", "--topic", "kept", "--to-latest", "--yes")
    with MirrorProcess(tmp_path, pair.source.address, pair.target.address, "--mirror", "kept") as mirror:
        wait_until(lambda: pair.target.control("kept").with_prefix("group/"), "the group's record", PATIENCE_S)
        pair.wait_until_equal("kept")

        exchange_data(pair.source, tmp_path / "other")
        pair.source.create("kept")
        pair.source.fill("kept", 9, first=100)
        refusal = "not the mirror's source cluster"
        wait_until(lambda: refusal in mirror.log or "created again" in mirror.log, "news", PATIENCE_S)
        assert "created again" not in mirror.log
        assert "but the source of mirror kept is" in pair.target.logctl("mirror", "groups", "kept").err
        assert "readers" in pair.target.logctl("mirror", "groups", "kept", "--source-lost").out
        wait_until(lambda: is_source_away(pair.target.control("kept")), "the status", PATIENCE_S)
        exchange_data(pair.source, tmp_path / "other")

        exchange_data(pair.target, tmp_path / "other")
        mirror.wait_for_log("not the mirror's target cluster")
        assert not any("mirror" in topic for topic in pair.target.topics())
        exchange_data(pair.target, tmp_path / "other")

        pair.source.fill("kept", 2, first=3)
        pair.wait_until_equal("kept")
        mirror.stop()


def test_a_source_restored_from_a_backup_stops_although_it_has_grown_again(pair: ClusterPair, tmp_path: Path) -> None:
    options = "--mirror", "restored", "--topic", "restored"
    pair.source.create("restored")
    pair.source.fill("restored", 10)
    pair.source.node.stop()
    shutil.copytree(pair.source.node.log_dir, tmp_path / "backup")
    pair.source.node.start()
    pair.source.fill("restored", 10, first=10)
    pair.run_once(*options)
    exchange_data(pair.source, tmp_path / "backup")
    pair.source.fill("restored", 10, first=100)
    assert "after a restore from a backup" in pair.target.logctl("mirror", "failover", "restored", "-y", code=1).err
    pair.source.fill("restored", 5, first=110)
    pair.source.logctl("group", "reset", "restorers", "--topic", "restored", "--to-offset", "12", "--yes")
    with pair.source.cluster() as source, pair.target.cluster() as target:  # before an instance reports the stop
        follower = GroupFollower(source, target, pair.target.control("restored").definition)
        assert follower.run_once(Deadline(PATIENCE_S)) == []
    assert "after a restore from a backup" in pair.run_once(*options, code=1).err
    assert "restorers" not in pair.target.logctl("group", "list").out
    assert pair.target.control("restored").partitions["restored", 0].stop.cause is StopCause.SOURCE_TRUNCATED
    assert len(pair.target.records("restored")[0]) == 20
    pair.target.logctl("mirror", "resume", "restored", "--mirror", "restored", "--yes")
    pair.run_once(*options)
    assert pair.target.contents("restored")[0][20:] == pair.source.contents("restored")[0][10:]
