"""Groups whose topics or topology have changed."""

from __future__ import annotations

import re
import shlex
from collections.abc import Callable
from functools import partial
from pathlib import Path
from typing import Any

import pytest
from support.clients.live_groups import share_member, streams_member
from support.clusters.engine_matrix import OURS, MatrixCluster, only
from support.clusters.node import running_node
from support.command_runner import CommandResult, run_command
from support.waiting import wait_until

from logctl.client.deadline import now_ms
from logctl.common.errors import LogctlError

Logctl = Callable[..., CommandResult]
Fresh = Callable[[str], str]


def lag(logctl: Logctl, name: str) -> Any:
    """A pattern, because groups that are listed as empty are read in another way."""
    [group] = logctl("group", "lag", f"{name}*", "-o", "json").json["groups"]
    return group


def stopped_group(bootstrap: str, logctl: Logctl, name: str, kind: str) -> None:
    """Create a topic of one partition, and a group without members that has read it."""
    logctl("topic", "create", name, "--partitions", "1")
    logctl("record", "produce", name, stdin=b"read\n")
    if kind != "classic":
        with (share_member if kind == "share" else streams_member)(bootstrap, name, name):
            pass
    logctl("group", "reset", name, "--topic", name, "--to-latest", "-y")


@only(OURS)
@pytest.mark.parametrize("kind", ["streams", "share", "classic"])
def test_new_partitions_are_not_called_read(cluster: MatrixCluster, logctl: Logctl, fresh: Fresh, kind: str) -> None:
    name = fresh("enlarged")
    stopped_group(cluster.bootstrap, logctl, name, kind)
    assert lag(logctl, name)["diagnosis"] == "ok"
    logctl("topic", "alter", name, "--partitions", "3", "--start-groups", "none", "-y")
    logctl("record", "produce", name, "--partition", "2", stdin=b"unread\n" * 500)
    group = lag(logctl, name)
    assert (group["diagnosis"], {row["partition"]: row["lag"] for row in group["partitions"]}) == {
        "streams": ("stopped", {0: 0, 1: 0, 2: 500}),
        "share": (None, {0: 0, 1: None, 2: None}),
        "classic": (None, {0: 0, 2: None}),
    }[kind]
    assert f"{name}:2" in logctl("group", "lag", name).out
    peeked = logctl("group", "peek", name)
    assert (f"{name}:2" in peeked.err, f"{name}:1" in peeked.err) == (True, False)
    assert "no unread" not in peeked.out + peeked.err
    assert f"{name}:2" not in logctl("group", "peek", name, "--topic", f"{name}:0").err
    if kind == "share":
        logctl("config", "set", "--group", name, "share.auto.offset.reset=earliest", "-y")
        [group] = logctl("group", "lag", name, "--fail-on", "warning", "-o", "json", code=1).json["groups"]
        assert (group["diagnosis"], group["total_lag"]) == ("stopped", 500)
    else:
        assert logctl("stream", "describe", name, "-o", "json").json["applications"][0]["lag"] == 500
    logctl("group", "delete", name, "-y")


@only(OURS)
def test_health_names_the_stopped_groups_of_new_partitions(logctl: Logctl, home: Path) -> None:
    """On a node of its own, because health names only a few of a cluster's stopped groups."""
    with running_node(home / "node", {"offsets.topic.num.partitions": "1"}) as node:
        on_node = partial(logctl, env={"LOGCTL_BOOTSTRAP_SERVER": node.address})
        on_node("config", "set", "--group", "share", "share.auto.offset.reset=earliest", "-y")
        for kind in ("share", "streams"):
            stopped_group(node.address, on_node, kind, kind)
            on_node("topic", "alter", kind, "--partitions", "2", "-y")
            on_node("record", "produce", kind, "--partition", "1", stdin=b"unread\n")
        causes = run_command("cluster", "health", "-o", "json", "-b", node.address).json["clusters"][0]["causes"]
    stopped = {cause["subject"] for cause in causes if cause["kind"] == "group-stopped"}
    assert stopped == {"group share", "group streams"}


@only(OURS)
def test_a_source_without_offsets_is_not_called_read(cluster: MatrixCluster, logctl: Logctl, fresh: Fresh) -> None:
    name, source = fresh("unstarted"), fresh("source")
    with streams_member(cluster.bootstrap, name, source):
        logctl("topic", "create", source, "--partitions", "1")
    logctl("record", "produce", source, stdin=b"unread\n")
    assert [(row["topic"], row["lag"]) for row in lag(logctl, name)["partitions"]] == [(source, None)]
    logctl("group", "delete", name, "-y")


@only(OURS)
def test_the_advised_commands_allow_another_topology(cluster: MatrixCluster, logctl: Logctl, fresh: Fresh) -> None:
    name, other = fresh("changed"), fresh("other")
    stopped_group(cluster.bootstrap, logctl, name, "streams")
    with pytest.raises(LogctlError), streams_member(cluster.bootstrap, name, other):
        pass
    preview = logctl("stream", "reset", name, "--dry-run", "-o", "json")
    [warning] = [text for text in preview.json["warnings"] if "topology" in text]
    delete, save, restore = re.findall(r"`logctl (group [^`]+)`", warning)
    for command in (save, delete, restore):
        logctl(*shlex.split(command), "-y")
    logctl("group", "delete", f"{name}-offsets", "-y")
    with streams_member(cluster.bootstrap, name, other):
        group = lag(logctl, name)
    assert group["partitions"][0]["committed"] == 1
    assert all(command in group["remedy"] for command in (save, delete, restore))
    logctl("group", "delete", name, "-y")


@only(OURS)
def test_a_colliding_internal_topic_is_named(cluster: MatrixCluster, logctl: Logctl, fresh: Fresh) -> None:
    name = fresh("colliding")
    logctl("topic", "create", name, f"{name}-a.b-changelog", "--partitions", "1")
    with streams_member(cluster.bootstrap, name, name, f"{name}-a_b-changelog"):
        wait_until(lambda: lag(logctl, name)["statuses"], "the group's status")
        [status] = logctl("group", "describe", name, "-o", "json").json["groups"][0]["statuses"]
    assert status["code"] == "missing-internal-topics"
    assert f"{name}-a.b-changelog" in status["detail"]
    logctl("group", "delete", name, "-y")


def test_the_expiry_of_offsets_is_found_behind_the_newest_records(logctl: Logctl, fresh: Fresh, monkeypatch) -> None:
    monkeypatch.setattr("logctl.admin.groups.offset_expiry._NEWEST_RECORDS", 1)
    name = fresh("monthly")
    logctl("topic", "create", name, "--partitions", "2")
    moments_ms = []
    for number in range(2):
        moments_ms.append(now_ms())
        logctl("group", "reset", name, "--topic", f"{name}:{number}", "--to-latest", "-y")
    expiry = lag(logctl, name)["offsets_expiry"]
    assert moments_ms[0] <= expiry["at_ms"] - expiry["retention_ms"] <= moments_ms[1]
    assert logctl("group", "describe", name, "-o", "json").json["groups"][0]["offsets_expiry"]["at_ms"]


def test_an_allowed_delay_decides_the_verdict(cluster: MatrixCluster, logctl: Logctl, fresh: Fresh) -> None:
    name = fresh("archive")
    stopped_group(cluster.bootstrap, logctl, name, "classic")
    logctl("record", "produce", name, stdin=b"unread\n")
    logctl("group", "delay", "set", name, "1d")
    assert name in logctl("group", "delay", "list").out
    assert lag(logctl, name)["progress"] == "delayed"
    logctl("group", "delay", "unset", name)
    assert lag(logctl, name)["diagnosis"] != "ok"


def test_a_record_behind_an_older_backlog_makes_the_expiry_a_warning(
    cluster: MatrixCluster, logctl: Logctl, fresh: Fresh, monkeypatch
) -> None:
    name = fresh("plain")
    monkeypatch.setattr(
        "logctl.admin.groups.offset_expiry._retentions_ms",
        lambda _, lags, __: {one.group.name: 1 for one in lags if one.group.name == name},
    )

    def severities():
        [report] = run_command("cluster", "health", "-o", "json", "-b", cluster.bootstrap).json["clusters"]
        return [one["severity"] for one in report["causes"] if one["name"] == f"group-offsets-expiring group {name}"]

    logctl("topic", "create", name, "--partitions", "1")
    logctl("record", "produce", name, stdin=b"old\n" * 5)
    logctl("group", "reset", name, "--topic", name, "--to-earliest", "-y")
    assert severities() == ["info"]
    logctl("record", "produce", name, stdin=b"new\n")
    assert severities() == ["warning"]
