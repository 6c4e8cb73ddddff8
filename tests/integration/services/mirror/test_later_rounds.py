"""A standby that is set up again: after a drill, after a deleted copy, and on a replacement cluster."""

from __future__ import annotations

from collections.abc import Iterator
from pathlib import Path

import pytest
from support.clusters.mirrors import PATIENCE_S, ClusterPair, MirrorProcess, cluster_pair
from support.waiting import wait_until

from logctl.client.deadline import now_ms


@pytest.fixture
def pair(tmp_path: Path) -> Iterator[ClusterPair]:
    """Only the first of the source topic's partitions has records."""
    with cluster_pair(tmp_path) as pair:
        pair.source.create("rides", 3)
        pair.source.fill("rides", 10, partition=0)
        yield pair


def fail_over(pair: ClusterPair, name: str) -> None:
    pair.run_once("--mirror", name)
    pair.target.logctl("mirror", "failover", name, "--quiet-period", "1ms", "-y")


def drill(pair: ClusterPair) -> None:
    """Fail over and back, and start the mirror `second`."""
    fail_over(pair, "first")
    pair.target.fill("rides", 2, partition=0, first=10)
    fail_over(pair.back, "back")
    pair.source.fill("rides", 2, partition=0, first=12)
    pair.run_once("--mirror", "second")


def test_the_empty_partitions_of_a_second_copy_belong_to_the_new_topic(pair: ClusterPair) -> None:
    pair.source.logctl("group", "reset", "billing", "--topic", "rides", "--to-latest", "-y")
    pair.run_once("--mirror", "first")
    pair.target.logctl("topic", "delete", "rides", "-y")
    pair.run_once("--mirror", "first", code=1)
    pair.target.logctl("mirror", "resume", "rides", "-y")
    pair.run_once("--mirror", "first")
    assert pair.target.logctl("mirror", "verify", "-o", "json").json["verdict"] == "equal"
    fail_over(pair, "first")
    pair.target.fill("rides", 1, partition=1)
    fail_over(pair.back, "back")
    pair.back.assert_equal("rides")


def test_the_heartbeats_and_checkpoints_of_a_deleted_mirror_block_no_failover(pair: ClusterPair) -> None:
    pair.source.logctl("group", "reset", "billing", "--topic", "rides", "--to-latest", "-y")
    fail_over(pair, "first")
    assert "heartbeats" in pair.target.topics()
    pair.target.logctl("mirror", "delete", "first", "-y")
    pair.source.logctl("topic", "delete", "rides", "-y")
    pair.back.run_once("--mirror", "replacement")
    for options in (), ("--source-lost",):
        pair.source.logctl("mirror", "failover", "--dry-run", *options)


def test_without_a_name_the_mirror_that_has_not_failed_over_is_taken(pair: ClusterPair) -> None:
    drill(pair)
    assert (
        "fail over mirror second" in pair.target.logctl("mirror", "failover", "--source-lost", "--dry-run").out.lower()
    )
    pair.source.create("docks")
    pair.run_once("--mirror", "third", "--topic", "docks")
    refusal = pair.target.logctl("mirror", "groups", code=2).err
    assert "have not failed over: second, third" in " ".join(refusal.split())


def test_older_records_are_left_to_the_mirror_that_copied_them(pair: ClusterPair) -> None:
    drill(pair)
    words = "mirror", "translate", "rides:0=5", "rides:0=10", "-o", "json"
    old, copied_back = pair.target.logctl(*words, "--mirror", "second", code=1).json["offsets"]
    assert (old["target_offset"], copied_back["target_offset"]) == (None, None)
    assert "`logctl mirror translate rides:0=5 --mirror first" in old["problem"]
    assert "`logctl mirror verify first" in pair.target.logctl("mirror", "verify", "second").err
    pair.target.logctl("mirror", "delete", "first", "-y")
    assert "mirror verify first" not in pair.target.logctl("mirror", "verify", "second").err


def test_the_last_report_has_the_time_at_which_idle_partitions_were_last_read(
    pair: ClusterPair, tmp_path: Path
) -> None:
    def seen_ms() -> int:
        return min((status.seen_ms or 0 for status in pair.target.control("idle").partitions.values()), default=0)

    with MirrorProcess(tmp_path / "mirror", pair.source.address, pair.target.address, "--mirror", "idle") as mirror:
        pair.wait_until_equal("rides")
        wait_until(seen_ms, "the first report", PATIENCE_S)
        idle_since_ms = now_ms()
        wait_until(lambda: seen_ms() > idle_since_ms, "a later report", PATIENCE_S)
        mirror.stop()
    assert seen_ms() > idle_since_ms
