"""logctl mirror with each engine as the target: from the first copy to the deletion of the mirror."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from pathlib import Path

import pytest
from support.clients.live_groups import share_member, streams_member, take_shared
from support.clusters.engine_matrix import APACHE, OURS, MatrixCluster, only
from support.clusters.mirrors import ClusterPair, MirrorSide
from support.clusters.node import running_node
from support.clusters.registry_process import NODE_SETTINGS
from support.command_runner import CommandResult
from support.waiting import settles, wait_until

from logctl.client.admin import share_positions
from logctl.client.admin.share_positions import SharePosition
from logctl.client.deadline import Deadline
from logctl.common.errors import OperationFailed
from logctl.services.mirror.admin import actions
from logctl.services.mirror.model.control import ControlWriter
from logctl.services.mirror.model.group_records import GroupRecord, changed_entries

Logctl = Callable[..., CommandResult]
JOBS = [b"v6", b"v7", b"v8", b"v9"]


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
def test_share_and_streams_groups_move_to_logctl_once_its_features_are_raised(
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
        target.logctl("cluster", "feature-disable", "share.version", "streams.version", "-y")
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
        assert "group.protocol=classic" in target.logctl(*leaving, "--dry-run").out
        target.logctl("cluster", "feature-upgrade", "share.version=2", "streams.version=1", "-y")
        assert "group.protocol=classic" not in target.logctl(*failover).err
        target.fill(topic, 1, first=10)
        assert take_shared(target.address, workers, topic, 1) == [b"v10"]


@pytest.fixture
def lost_source(
    logctl: Logctl, fresh: Callable[[str], str], cluster: MatrixCluster, home: Path
) -> Iterator[tuple[str, str, MirrorSide]]:
    """The mirror, the topic and the target of a copy of the source offsets 3 to 9."""
    name, topic, target = fresh("old"), fresh("jobs"), MirrorSide(cluster.bootstrap)
    try:
        with running_node(home / "source", NODE_SETTINGS) as node:
            source = MirrorSide(node.address)
            source.create(topic)
            source.fill(topic, 10)
            source.admin.delete_before(topic, 0, 3)
            ClusterPair(source, target).run_once("--mirror", name, "--source-alias", name)
        yield name, topic, target
    finally:  # other tests expect a healthy cluster
        logctl("mirror", "delete", name, "--if-exists", "-y")
        mirror_maker = "heartbeats", f"{name}.heartbeats", f"{name}.checkpoints.internal"
        logctl("topic", "delete", *mirror_maker, "--if-exists", "-y")


def store_groups(target: MirrorSide, name: str, topic: str, records: dict[str, GroupRecord]) -> None:
    """Store what a mirror would have read from its source."""
    entries = changed_entries({}, {(group, (topic, 0)): record for group, record in records.items()})
    with target.cluster() as connection:
        ControlWriter(connection, name).write(entries, Deadline(120))


def group_row(logctl: Logctl, name: str, group: str) -> tuple[int | None, str]:
    [row] = logctl("mirror", "groups", name, "--source-lost", "--group", group, "-o", "json").json["groups"]
    return row["target_offset"], row["verdict"]


@only(OURS, APACHE)
def test_share_and_streams_groups_continue_on_the_target_without_the_source(
    logctl: Logctl, lost_source: tuple[str, str, MirrorSide]
) -> None:
    name, topic, target = lost_source
    workers, application = f"{topic}.workers", f"{topic}.application"
    records = {
        workers: GroupRecord(6, kind="share", share=SharePosition(6, 6, 2)),
        application: GroupRecord(5, kind="streams"),
    }
    store_groups(target, name, topic, records)
    warnings = logctl("mirror", "failover", name, "--source-lost", "-y", "--timeout", "2m").err
    assert "up to 2 records" in warnings
    assert take_shared(target.address, workers, topic, 4) == JOBS
    with streams_member(target.address, application, topic) as ready:
        wait_until(ready, "the member to get its tasks")
        assert group_row(logctl, name, application) == (2, "active_on_target")


@only(OURS, APACHE)
def test_a_failover_discards_unreported_acknowledgements_and_keeps_those_of_the_application(
    logctl: Logctl, lost_source: tuple[str, str, MirrorSide], monkeypatch: pytest.MonkeyPatch
) -> None:
    name, topic, target = lost_source
    workers, failover = f"{topic}.workers", ("mirror", "failover", name, "--source-lost", "-y", "--timeout", "2m")
    store_groups(target, name, topic, {workers: GroupRecord(6, kind="share", share=SharePosition(6, 6, 0))})

    def interrupt(*arguments: object) -> None:
        raise OperationFailed("interrupted before the moved groups were recorded")

    def accept_all() -> None:
        assert take_shared(target.address, workers, topic, 4) == JOBS
        settles(lambda: group_row(logctl, name, workers), (3, "foreign_offset"))

    with monkeypatch.context() as patch:
        patch.setattr(actions, "_committed_offsets", interrupt)
        target.logctl(*failover, code=4)
        accept_all()
        patch.setattr(share_positions, "share_position", lambda stored, *_: SharePosition(*[stored.offset] * 2, None))
        target.logctl(*failover, code=1)  # without a lag, as on Apache Kafka 4.1
    accept_all()
    assert "acknowledged" in logctl(*failover).err
    assert group_row(logctl, name, workers) == (3, "foreign_offset")
