"""`logctl tier status|enable|disable`, the other nouns and the readers of logctl, on a node with a folder store."""

from __future__ import annotations

import json
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

import pytest
from support.clients.tier_commands import TierCommands
from support.clusters.node import running_node
from support.clusters.tier import (
    SEGMENT_BYTES,
    fill_tiered,
    numbered,
    read_values,
    stored_files,
    tier_settings,
    wait_until_remote,
    write_values,
)
from support.waiting import wait_until

from logctl.admin.topics import tier_status
from logctl.client.routing import Cluster
from logctl.common.errors import AccessDenied

METADATA = "__remote_log_metadata"


@pytest.fixture(scope="module")
def bucket(tmp_path_factory: pytest.TempPathFactory) -> Path:
    return tmp_path_factory.mktemp("store") / "bucket"


@pytest.fixture(scope="module")
def address(tmp_path_factory: pytest.TempPathFactory, bucket: Path) -> Iterator[str]:
    """The topic `orders` has two partitions of 100 records, and is never changed."""
    with running_node(tmp_path_factory.mktemp("node"), tier_settings(bucket)) as node:
        TierCommands(node.address, bucket.parent).fill("orders", 100, partitions=2)
        yield node.address


@pytest.fixture
def logctl(address: str, tmp_path: Path) -> TierCommands:
    return TierCommands(address, tmp_path)


@pytest.fixture
def without_own_request(monkeypatch: pytest.MonkeyPatch) -> None:
    """The node is asked as Apache Kafka is."""
    offers = Cluster.offers
    monkeypatch.setattr(Cluster, "offers", lambda self, name: name != "DescribeTieredStorage" and offers(self, name))


@contextmanager
def replaced_by_file(folder: Path) -> Iterator[None]:
    away = folder.rename(folder.with_name("away"))
    folder.touch()
    try:
        yield
    finally:
        folder.unlink()
        away.rename(folder)


# ---- status ----


def test_status_has_the_sizes_of_the_store_and_the_offsets_of_each_partition(logctl, bucket) -> None:
    topic = logctl("tier status orders -o json").json["tiers"][0]
    stored = [path.stat().st_size for path in stored_files(bucket, "orders")]
    assert (topic["state"], topic["remote_bytes"], topic["remote_segments"]) == ("ok", sum(stored), len(stored))
    assert 0 < topic["local_bytes"] <= 2 * SEGMENT_BYTES
    first, second = logctl("tier status ord* --partitions -o json").json["tiers"]
    assert (first["name"], second["name"]) == ("orders:0", "orders:1")
    assert (first["start_offset"], first["end_offset"]) == (0, 100)
    assert first["remote_only_records"] == first["local_start_offset"] == first["tiered_end_offset"] > 80


def test_other_brokers_give_the_same_offsets_and_no_remote_size(logctl, request) -> None:
    exact = logctl.tier("orders", "--partitions")
    request.getfixturevalue("without_own_request")
    unknown = ("remote_bytes", "remote_only_bytes", "remote_segments", "backlog_bytes", "backlog_segments")
    unknown += ("local_only_bytes", "local_only_since_ms")
    assert logctl.tier("orders", "--partitions") == exact | dict.fromkeys(unknown) | {"state": "enabled"}
    assert "records (size not reported) only in remote storage" in logctl.text("topic delete orders --dry-run")
    assert ", about " not in logctl.text("topic trim orders --before-offset 50 --dry-run")
    assert "cannot estimate" in logctl.text("config set --topic orders retention.bytes=1000 --dry-run")
    assert "deletes up to 200 records" in logctl.text("config set --topic orders retention.ms=1 --dry-run")


def test_without_the_right_to_read_settings_the_figures_are_shown_as_incomplete(logctl, monkeypatch) -> None:
    denied = {"orders": AccessDenied("settings of topic orders: TOPIC_AUTHORIZATION_FAILED")}
    monkeypatch.setattr(tier_status, "topic_configs", lambda *_: ({}, denied))
    for line in "tier status", "topic size orders":
        assert "TOPIC_AUTHORIZATION_FAILED" in logctl.text(line, code=4)
    tier = logctl.tier("orders")
    assert (tier["state"], tier["retention_ms"], tier["remote_bytes"] > 0) == ("enabled", None, True)
    assert "only in remote storage" in logctl.text("topic delete orders --dry-run")


def test_a_store_that_is_away_is_an_error_of_status_and_of_readers(logctl, bucket) -> None:
    logctl.fill("away", 40)
    with replaced_by_file(bucket):
        write_values(logctl.address, "away", numbered(40, 40))
        wait_until(lambda: logctl.tier("away")["state"] == "failing", "the upload to fail")
        assert logctl.tier("away")["backlog_bytes"] > 0
        assert "storage upload task of away:0 fails since" in logctl.text("tier status away", code=1)
        failed = logctl("record consume away --idle 10ms --timeout 1s", code=1)
    assert "offset 0: KAFKA_STORAGE_ERROR" in failed.err
    assert "logctl tier status away" in failed.err


# ---- enable and disable ----


def test_enable_uploads_and_its_undo_stops_without_a_loss(logctl) -> None:
    logctl(f"topic create plain --partitions 1 --config internal.segment.bytes={SEGMENT_BYTES}")
    write_values(logctl.address, "plain", values := numbered(50))
    enable = "tier enable plain --local-size 1 --retention 30d"
    preview = logctl.text(f"{enable} --dry-run")
    assert "records beyond the total retention (30 d) are deleted from the disks and from remote storage" in preview
    assert "are deleted locally, in whole segments, after upload to remote storage" in preview
    logctl(f"{enable} -y")
    wait_until_remote(logctl.address, "plain", 30)
    assert "already uses tiered storage" in logctl.text(enable)
    assert "destructive" not in logctl.text("audit undo last --dry-run")
    assert "not undone: retention.ms of topic plain" in logctl.text("audit undo last -y")
    tier = logctl.tier("plain")
    assert (tier["state"], tier["retention_ms"]) == ("stopped", 30 * 86_400_000)
    assert read_values(logctl.address, "plain") == values


def test_an_undo_restores_only_the_total_limits_that_were_higher(logctl) -> None:
    logctl("topic create limits --config remote.storage.enable=true")
    logctl("tier enable limits --retention unlimited -y")
    assert "not undone: retention.ms" in logctl.text("audit undo last -y")
    logctl("tier enable limits --retention-size 1GB --retention 1d -y")
    logctl("tier enable limits --retention-size 2GB --retention 1h --local-size 1 -y")
    logctl("audit undo last -y")
    limits = {"retention.ms": "86400000", "retention.bytes": "2000000000"}
    assert logctl.own_settings("limits") == {"remote.storage.enable": "true", **limits}


def test_an_undo_does_not_return_to_a_default_that_was_lowered_since(logctl) -> None:
    logctl("topic create inheriting")
    plan_id = logctl("tier enable inheriting --retention-size 2GB -y -o json").json["id"]
    logctl("config set --broker-defaults log.retention.bytes=1GB -y")
    try:
        logctl(f"audit undo {plan_id} -y")
        assert logctl.tier("inheriting")["retention_bytes"] == 2_000_000_000
    finally:
        logctl("config unset --broker-defaults log.retention.bytes -y")


def test_disable_keeps_the_records_and_can_be_undone_or_resumed(logctl) -> None:
    values = fill_tiered(logctl.address, "paused", 40)
    before = logctl.own_settings("paused")
    logctl("tier disable paused -y")
    assert logctl.tier("paused")["uploads"] is False
    assert read_values(logctl.address, "paused") == values
    assert "already stopped" in logctl.text("tier disable paused")
    logctl("audit undo last -y")
    assert logctl.own_settings("paused") == before
    logctl("tier disable paused -y")
    assert "uploads to remote storage free no disk space" in logctl.text("tier enable paused")
    assert logctl.tier("paused")["uploads"] is True


def test_disable_with_delete_counts_the_loss_and_needs_a_confirmation(logctl, bucket) -> None:
    values = logctl.fill("dropped", 40)
    lost = logctl.tier("dropped")["remote_only_records"]
    assert f"topic dropped loses {lost} records (" in logctl.text("tier disable dropped --delete --dry-run")
    assert logctl("tier disable dropped --delete", code=None).code != 0
    assert stored_files(bucket, "dropped")
    logctl("tier disable dropped --delete -y")
    wait_until(lambda: not stored_files(bucket, "dropped"), "the objects to be deleted")
    assert read_values(logctl.address, "dropped") == values[lost:]
    assert "irreversible" in logctl.text("audit undo last -y", code=1)
    logctl("tier enable dropped -y")
    assert "remote.log.delete.on.disable" not in logctl.own_settings("dropped")


@pytest.mark.parametrize(
    ("line", "code", "message"),
    [
        ("enable orders --retention 30", 2, "not a duration with a unit"),
        ("enable orders --local-size lots", 2, "not a size"),
        ("enable orders --retention-size 99999999999TB", 2, "too large"),
        ("enable orders --local-retention 8d", 1, "(8 d) would be above its total retention (7 d)"),
        ("enable orders --local-retention unlimited", 1, "(unlimited) would be above"),
        (f"enable {METADATA}", 1, "is an internal topic"),
        ("disable order", 1, "did you mean the topic orders"),
        (f"status {METADATA}", 1, "does not use tiered storage"),
    ],
)
def test_refusals(logctl, line: str, code: int, message: str) -> None:
    assert message in logctl(f"tier {line}", code=code).err


def test_a_playbook_plans_a_step_after_enable_and_sees_the_fact(logctl, tmp_path) -> None:
    logctl("topic create planned")
    steps = [
        {"name": "check", "check": "tiers.exists(t, t.name == 'orders' && t.remote_bytes > 0)"},
        {"name": "enable", "change": "tier enable", "with": {"topics": ["planned"], "local_retention": "1d"}},
        {"name": "disable", "change": "tier disable", "with": {"topics": ["planned"]}},
    ]
    playbook = tmp_path / "tier.yaml"
    playbook.write_text(json.dumps({"name": "tier", "description": "On and off.", "steps": steps}))
    assert "remote.log.copy.disable=true" in logctl.text(f"playbook plan {playbook}")


# ---- other nouns ----


@pytest.mark.parametrize(
    "line",
    [
        "config set --topic orders remote.storage.enable=false remote.log.delete.on.disable=true",
        "topic alter orders --delete-config remote.storage.enable --config remote.log.delete.on.disable=true",
        "state apply {file}",
    ],
)
def test_switching_off_is_destructive_in_every_command(logctl, tmp_path, line: str) -> None:
    configs = {"remote.storage.enable": "false", "remote.log.delete.on.disable": "true"}
    declared = {"owner": "shop", "topics": [{"name": "orders", "configs": configs}]}
    (file := tmp_path / "state.json").write_text(json.dumps(declared))
    preview = logctl.text(f"{line.format(file=file)} --dry-run")
    assert "destructive" in preview
    assert f"topic orders loses {logctl.tier('orders')['remote_only_records']} records" in preview


def test_the_undo_of_switching_on_by_a_setting_is_destructive(logctl) -> None:
    logctl("topic create by-setting --config remote.log.delete.on.disable=true")
    logctl("config set --topic by-setting remote.storage.enable=true")
    assert "destructive" in logctl.text("audit undo last --dry-run")


def test_previews_count_the_remote_part(logctl) -> None:
    assert "KiB) only in remote storage" in logctl.text("topic delete orders --dry-run")
    assert "100 records of topic orders, about 10" in logctl.text("topic trim orders --before-offset 50 --dry-run")
    assert "topic orders holds 20" in logctl.text("config set --topic orders retention.bytes=50000 --dry-run")


def test_previews_of_topics_that_are_not_tiered_send_no_tier_request(tmp_path, monkeypatch) -> None:
    asked: list[object] = []
    monkeypatch.setattr(tier_status, "described_tiers", lambda *arguments: asked.append(arguments) or {})
    with running_node(tmp_path / "node") as node:
        logctl = TierCommands(node.address, tmp_path)
        logctl("topic create local")
        for line in "topic delete local", "config set --topic local retention.ms=1h local.retention.ms=1m":
            assert "topic local holds 0 B" in logctl.text(f"{line} --dry-run")
    assert asked == []


def test_a_clone_of_a_stopped_topic_uploads(logctl) -> None:
    logctl("topic create halted --config remote.storage.enable=true --config remote.log.copy.disable=true")
    assert "remote.log.copy.disable of topic halted" in logctl.text("topic clone halted running")
    assert logctl.own_settings("running") == {"remote.storage.enable": "true"}


def test_a_clone_and_an_export_keep_the_tier_and_leave_out_the_metadata_topic(logctl, tmp_path) -> None:
    logctl("topic clone orders copy")
    assert logctl.own_settings("copy") == logctl.own_settings("orders")
    exported = logctl("state export").out
    assert "remote.storage.enable" in exported
    assert METADATA not in exported
    (file := tmp_path / "state.yaml").write_text(exported)
    logctl("topic delete copy -y")
    logctl(f"state apply {file} -y")
    assert logctl.tier("copy")["local_retention_bytes"] == 1


def test_the_metadata_topic_is_internal(logctl) -> None:
    assert METADATA in logctl("topic list").out
    assert METADATA not in logctl("topic list --exclude-internal").out
    assert "add --allow internal-topic" in logctl(f"topic delete {METADATA} -y", code=None).err
    for option in "--dry-run", "-y":
        refused = logctl(f"topic delete {METADATA} --internal {option}", code=None)
        assert refused.code
        assert "still lists" in refused.out + refused.err


def test_the_metadata_topic_is_kept_until_the_objects_of_a_deleted_topic_are_gone(tmp_path) -> None:
    with running_node(tmp_path / "node", tier_settings(tmp_path / "bucket")) as node:
        logctl, delete = TierCommands(node.address, tmp_path), f"topic delete {METADATA} --internal -y"
        logctl.fill("orders", 30)
        with replaced_by_file(tmp_path / "bucket"):
            logctl("topic delete orders -y")
            assert "still lists" in logctl.text(delete, code=5)
        wait_until(lambda: logctl(delete, code=None).code == 0, "the deletion of the metadata topic")
        assert not stored_files(tmp_path / "bucket", "orders")


# ---- readers ----


@pytest.mark.parametrize("command", ["record consume {} --format %o", "sql"])
def test_a_slow_store_is_waited_for_and_no_record_is_skipped(logctl, command: str) -> None:
    topic = f"slow_{command[:3]}"
    fill_tiered(logctl.address, topic, 30)
    quota = "remote.log.manager.fetch.max.bytes.per.second"
    logctl(f"config set --broker-defaults {quota}=15000 remote.fetch.max.wait.ms=1 -y")
    try:
        if command == "sql":
            assert logctl("sql", f"SELECT count(*) AS n FROM {topic}", "-o", "csv").out.split() == ["n", "30"]
        else:
            assert logctl(command.format(topic) + "\\n").out.split() == [str(offset) for offset in range(30)]
    finally:
        logctl(f"config unset --broker-defaults {quota} -y")


def test_a_missing_object_is_an_error_of_every_reader(logctl, bucket) -> None:
    logctl.fill("holed", 40)
    stored_files(bucket, "holed")[0].unlink()
    logctl("group reset late --topic holed --to-earliest -y")
    for words in (
        ["record", "consume", "holed"],
        ["record", "consume", "holed", "--from", "1h ago"],
        ["record", "offsets", "holed", "--time", "1h ago"],
        ["sql", "SELECT count(*) FROM holed"],
        ["group", "peek", "late"],
    ):
        failed = logctl("", *words, code=None)
        assert failed.code != 0
        assert "CORRUPT_MESSAGE: the stored records are damaged, or missing in remote storage" in failed.err
    assert logctl("group lag late -o json", code=None).json["groups"][0]["partitions"][0]["lag"] == 40
    assert logctl.tier("holed")["errors"][0]["task"] == "read"


def test_enable_warns_of_a_local_size_below_the_segment_size(logctl: TierCommands) -> None:
    logctl("topic create coarse --config segment.bytes=4MiB")
    assert "segment.bytes (4.0 MiB)" in logctl.text("tier enable coarse --local-size 2MiB --dry-run")
    assert "segment.bytes" not in logctl.text("tier enable coarse --local-size 4MiB --dry-run")


def test_create_and_config_set_warn_of_a_local_size_below_the_segment_size(logctl: TierCommands) -> None:
    create = "topic create rough --config remote.storage.enable=true --config local.retention.bytes=2MiB"
    assert "segment.bytes (1.0 GiB)" in logctl.text(f"{create} --dry-run")
    assert "warning" not in logctl.text(f"{create} --config segment.bytes=2MiB")
    for change in ("set --topic rough local.retention.bytes=1MiB", "unset --topic rough segment.bytes"):
        assert "below its segment.bytes" in logctl.text(f"config {change} --dry-run")
    assert logctl("tier enable rough --local-size 1MiB --dry-run").out.count("below its segment.bytes") == 1
