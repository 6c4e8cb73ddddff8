"""logctl mirror with each engine as the target: from the first copy to the deletion of the mirror."""

from __future__ import annotations

from collections.abc import Callable
from pathlib import Path

from support.clients.live_groups import share_member, streams_member, take_shared
from support.clusters.engine_matrix import APACHE, OURS, MatrixCluster, only
from support.clusters.mirrors import ClusterPair, MirrorSide
from support.clusters.node import running_node
from support.clusters.registry_process import NODE_SETTINGS
from support.command_runner import CommandResult
from support.waiting import settles, wait_until

from logctl.client.deadline import Deadline
from logctl.services.mirror.model.control import ControlWriter
from logctl.services.mirror.model.group_records import GroupRecord, changed_entries
from logctl.services.mirror.model.share_groups import SharePosition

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
            items = logctl("mirror", "account", "-o", "json").json["items"]
            assert {item["name"] for item in items if item["status"] == "copied"} == {orders, billing}
            logctl("mirror", "verify")
            assert "nothing to do" in logctl("mirror", "resume", orders).err
            logctl("mirror", "failover", "--quiet-period", "1ms", "-y")
            [group] = logctl("mirror", "groups", "-o", "json").json["groups"]
            assert (group["name"], group["target_offset"]) == (billing, 2)
        finally:  # other tests expect a healthy cluster
            logctl("mirror", "delete", name, "--if-exists", "-y")
            logctl("topic", "delete", "heartbeats", f"{name}.checkpoints.internal", "--if-exists", "-y")
    settles(lambda: logctl("mirror", "list", "-o", "json").json["mirrors"], [])


@only(APACHE)
def test_share_and_streams_groups_of_the_source_are_read_and_named(
    fresh: Callable[[str], str], cluster: MatrixCluster, home: Path
) -> None:
    topic, source = fresh("jobs"), MirrorSide(cluster.bootstrap)
    workers, application = f"{topic}.workers", f"{topic}.application"
    source.create(topic)
    source.fill(topic, 10)
    source.logctl("config", "set", "--group", workers, "share.auto.offset.reset=earliest", "-y")
    assert len(take_shared(source.address, workers, topic, 10)) == 10
    source.logctl("group", "reset", application, "--topic", topic, "--to-offset", "4", "-y")
    with running_node(home / "target", NODE_SETTINGS) as node:
        target, failover = MirrorSide(node.address), ("mirror", "failover", "--quiet-period", "1ms", "-y")
        leaving = (*failover, "--leave", f"group:{workers}")
        with streams_member(source.address, application, topic) as ready:
            wait_until(ready, "the member to get its tasks")
            ClusterPair(source, target).run_once("--topic", topic, "--group", f"{topic}.*")
            assert f"group {application} has members" in target.logctl(*leaving, code=1).err
        rows = target.logctl("mirror", "groups", "-o", "json").json["groups"]
        assert [(row["type"], row["source_offset"], row["verdict"]) for row in rows] == [
            ("streams", 4, "in_sync"),
            ("share", 10, "left_behind"),
        ]
        with share_member(source.address, workers, topic):
            assert f"group {workers} has members" in target.logctl(*leaving, code=1).err
        assert f"group:{workers}" in target.logctl(*failover, code=1).err
        assert "group.protocol=classic" in target.logctl(*leaving).err


@only(APACHE)
def test_share_and_streams_groups_continue_on_the_target_without_the_source(
    logctl: Logctl, fresh: Callable[[str], str], cluster: MatrixCluster, home: Path
) -> None:
    """A logctl node has no such groups, so the test stores what a mirror reads from Apache Kafka."""
    name, topic, target = fresh("old"), fresh("jobs"), MirrorSide(cluster.bootstrap)
    workers, application = f"{topic}.workers", f"{topic}.application"
    try:
        with running_node(home / "source", NODE_SETTINGS) as node:
            source = MirrorSide(node.address)
            source.create(topic)
            source.fill(topic, 10)
            source.admin.delete_before(topic, 0, 3)
            ClusterPair(source, target).run_once("--mirror", name, "--source-alias", name)
        records = {
            (workers, (topic, 0)): GroupRecord(6, kind="share", share=SharePosition(6, 6, 2)),
            (application, (topic, 0)): GroupRecord(5, kind="streams"),
        }
        with target.cluster() as connection:
            ControlWriter(connection, name).write(changed_entries({}, records), Deadline(120))
        warnings = logctl("mirror", "failover", name, "--source-lost", "-y", "--timeout", "2m").err
        assert "up to 2 records" in warnings
        assert "share.isolation.level=read_committed" in warnings
        assert take_shared(target.address, workers, topic, 4) == [b"v6", b"v7", b"v8", b"v9"]
        with streams_member(target.address, application, topic) as ready:
            wait_until(ready, "the member to get its tasks")
            [row] = logctl("mirror", "groups", name, "--source-lost", "--group", application, "-o", "json").json[
                "groups"
            ]
            assert (row["target_offset"], row["verdict"]) == (2, "active_on_target")
    finally:  # other tests expect a healthy cluster
        logctl("mirror", "delete", name, "--if-exists", "-y")
        mirror_maker = "heartbeats", f"{name}.heartbeats", f"{name}.checkpoints.internal"
        logctl("topic", "delete", *mirror_maker, "--if-exists", "-y")
