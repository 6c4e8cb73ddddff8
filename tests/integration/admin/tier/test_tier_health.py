"""Sizes, health, the dashboard and the playbook for a full disk, on a node with tiered storage."""

from __future__ import annotations

from contextlib import contextmanager

import pytest
from support.clusters.node import running_node
from support.clusters.tier import (
    EARLIEST,
    create_tiered,
    fill_tiered,
    listed_offset,
    numbered,
    read_values,
    tier_settings,
    wait_until_remote,
    write_values,
)
from support.command_runner import run_command
from support.dashboard import dashboard
from support.waiting import wait_until

from logctl.admin.contexts.session import open_session
from logctl.admin.contexts.target import ClusterTarget
from logctl.admin.health.causes.retention import read_retention, tiered_sizes, with_uploads

ALWAYS_FULL = ("-p", "full=0.000000001")


@pytest.fixture(scope="module")
def bucket(tmp_path_factory):
    return tmp_path_factory.mktemp("store") / "bucket"


@pytest.fixture(scope="module")
def address(tmp_path_factory, bucket):
    with running_node(tmp_path_factory.mktemp("node"), tier_settings(bucket)) as node:
        fill_tiered(node.address, "orders", retention_bytes="1000000000")
        assert run_command("topic", "create", "plain", "-b", node.address).code == 0
        yield node.address


@pytest.fixture
def logctl(address):
    return lambda *words: run_command(*words, "-b", address)


@contextmanager
def store_away(bucket):
    away = bucket.rename(bucket.with_name("away"))
    try:
        yield
    finally:
        away.rename(bucket)


def test_only_tiered_topics_have_remote_sizes(logctl):
    orders, plain = logctl("topic", "size", "orders", "plain", "-o", "json").json["topics"]
    assert orders["leader_size_bytes"] < 20_000 < 80_000 < orders["remote_bytes"]
    assert 100_000 < orders["total_bytes"] < 110_000
    assert "remote_bytes" not in plain
    assert logctl("topic", "size", "--sort", "-remote").out.split()[4:8] == [
        "REMOTE", "TOTAL", "REMOTE-ONLY-RECORDS", "orders",
    ]  # fmt: skip
    assert logctl("topic", "size", "plain").out.split()[:5] == ["NAME", "PARTITIONS", "SIZE", "ON-DISK", "plain"]


def test_sizes_health_and_facts_read_no_tiers_of_a_cluster_without_a_store(tmp_path, monkeypatch):
    monkeypatch.delattr("logctl.admin.topics.sizes.tier_status")
    monkeypatch.delattr("logctl.admin.health.causes.tier._read_status")
    monkeypatch.delattr("logctl.admin.nodes.cluster_view.tiered_topics")
    monkeypatch.delattr("logctl.admin.tier.status_view.tier_status")
    with running_node(tmp_path) as node:
        for command in (
            "topic create plain", "record produce plain", "topic size", "cluster health --full 100",
            "playbook plan disk-nearly-full -p topic=plain -p keep=1ms -p full=0.000000001",
        ):  # fmt: skip
            done = run_command(*command.split(), "-b", node.address, stdin=b"record\n")
            assert done.code == 0, done.err


def test_remote_bytes_count_towards_the_retention_that_threatens_a_group(address):
    with open_session(ClusterTarget(address), 60) as session:
        rules = read_retention(session.cluster, ["orders", "plain"], session.deadline)
        assert (rules["orders"].disk_limit_bytes, rules["plain"].local) == (1, None)
        assert tiered_sizes(session.cluster, rules, session.deadline)["orders", 0] > 100_000


def test_the_dashboard_shows_the_tier(address):
    with dashboard(address, "tiers") as dash:
        dash.wait_for("orders")
        dash.press("enter")
        dash.wait_for("orders:0")
        dash.press("m")
        assert "local retention 7 d or 1 B" in dash.wait_for("KiB remote")


def test_the_dashboard_edits_all_four_limits(address):
    with dashboard(address, "tiers") as dash:
        dash.wait_for("orders")
        dash.press("e")
        form = dash.wait_for("Local retention")
        assert [label for label in ("Local size", "Retention size") if label not in form] == []


def test_the_playbook_lowers_only_the_local_retention(logctl, address, tmp_path):
    create_tiered(address, "kept", local_retention_bytes="-2")
    write_values(address, "kept", values := numbered(100))
    shown = run_command("playbook", "show", "disk-nearly-full").out
    (playbook := tmp_path / "full.yaml").write_text(shown.partition("  - name: the disks have room")[0])
    assert "destructive" not in logctl("playbook", "plan", str(playbook), "-p", "topic=kept", *ALWAYS_FULL).out
    for keep in ("keep=1h", "keep=30d"):
        run = logctl("playbook", "run", str(playbook), "-p", "topic=kept", "-p", keep, *ALWAYS_FULL, "-y")
        [tier] = logctl("tier", "status", "kept", "-o", "json").json["tiers"]
        assert (run.code, tier["local_retention_ms"], tier["retention_ms"]) == (0, 3_600_000, 604_800_000)
    run = logctl("playbook", "run", str(playbook), "-p", "topic=kept", "-p", "keep=1ms", *ALWAYS_FULL, "-y")
    assert run.code == 0, run.err
    wait_until_remote(address, "kept", 80)
    assert read_values(address, "kept") == values


def test_failing_uploads_degrade_the_cluster_and_stop_the_playbook(logctl, address, bucket):
    def health():
        return logctl("cluster", "health", "tier", "-o", "json")

    assert "tier" in logctl("cluster", "health", "-o", "json").out
    create_tiered(address, "stuck")
    with store_away(bucket):
        write_values(address, "stuck", numbered(40))
        wait_until(lambda: "topic stuck" in health().out, "a finding")
        done = logctl("cluster", "health")
        assert (done.code, "warning: Segment uploads to remote storage fail" in done.out) == (1, True)
        with open_session(ClusterTarget(address), 60) as session:
            rules = read_retention(session.cluster, ["stuck"], session.deadline)["stuck"]
            assert with_uploads(session.cluster, "stuck", rules, session.deadline).disk_limit_bytes == -1
        run = logctl("playbook", "run", "disk-nearly-full", "-p", "topic=stuck", "-p", "keep=1ms", *ALWAYS_FULL, "-y")
        assert run.code != 0
        assert "the uploads of stuck fail or are stopped" in run.err
        assert listed_offset(address, "stuck", EARLIEST) == 0
    wait_until(lambda: health().code == 0, "the end of the finding")
