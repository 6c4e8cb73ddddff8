"""A copy's settings and retention: purges of the source, an operator's values, and the end of a mirror."""

from __future__ import annotations

import json
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest
from support.allowances import ANY_ACL, LAST_ACL
from support.clusters.mirrors import PATIENCE_S, ClusterPair, MirrorProcess, MirrorSide, cluster_pair
from support.waiting import wait_until

from logctl.client.admin.configs import HELD_RETENTION
from logctl.client.deadline import now_ms
from logctl.services.mirror.server import copy_retention
from logctl.wire.records import NewRecord

SETTINGS = {
    "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
    "allow.everyone.if.no.acl.found": "true",
    "log.retention.check.interval.ms": "100",
    "log.initial.task.delay.ms": "0",
}
RETENTION, DAY_MS = "retention.ms", 86_400_000
WEEK = str(7 * DAY_MS)


@pytest.fixture(scope="module")
def pair(tmp_path_factory: pytest.TempPathFactory) -> Iterator[ClusterPair]:
    with cluster_pair(tmp_path_factory.mktemp("pair"), SETTINGS) as pair:
        yield pair


def run(pair: ClusterPair, name: str, code: int = 0) -> str:
    """One round of the mirror that has the name of its only topic."""
    done = pair.run_once("--mirror", name, "--topic", name, code=code)
    return done.out + done.err


def value(side: MirrorSide, topic: str, name: str = RETENTION) -> str | None:
    return side.admin.value("topic", topic, name)


def change(side: MirrorSide, topic: str, text: str, name: str = RETENTION) -> None:
    side.admin.change("topic", topic, {name: text})
    wait_until(lambda: value(side, topic, name) == text, "the setting", PATIENCE_S)


def count(side: MirrorSide, topic: str) -> int:
    return sum(map(len, side.records(topic).values()))


def produce(side: MirrorSide, topic: str, number: int, age_ms: int) -> None:
    side.produce(topic, [NewRecord(b"k", b"v", (), now_ms() - age_ms)] * number)


def purge(side: MirrorSide, topic: str) -> None:
    change(side, topic, "1")
    wait_until(lambda: not count(side, topic), "the purge", PATIENCE_S)


def differences(pair: ClusterPair, name: str) -> tuple[dict[str, str], dict[str, str]]:
    [row] = json.loads(pair.target.logctl("mirror", "status", name, "-o", "json").out)["topics"]
    return row["own_settings"], row["waiting_settings"]


def consequences(side: MirrorSide, *words: str) -> dict[str, Any]:
    plan = json.loads(side.logctl("mirror", *words, "--dry-run", "-o", "json").out)
    return {entry["kind"]: entry["fields"] for entry in plan.get("consequences", ())}


def test_a_purge_waits_lapses_and_deletes_only_when_it_is_accepted(pair: ClusterPair) -> None:
    source, target = pair
    source.create("purged")
    source.fill("purged", 30)
    run(pair, "purged")
    purge(source, "purged")
    assert "logctl mirror resume purged" in run(pair, "purged")
    assert differences(pair, "purged") == ({}, {RETENTION: "1"})
    assert "retention.ms=1 " in target.logctl("cluster", "health", "mirror", "-o", "json", code=1).out
    change(source, "purged", WEEK)
    source.fill("purged", 5)
    run(pair, "purged")
    assert (differences(pair, "purged"), count(target, "purged")) == (({}, {}), 35)
    purge(source, "purged")
    run(pair, "purged")
    resume = "resume", "purged", "--mirror", "purged"
    assert consequences(target, *resume)["records-deleted"]["records"] >= 35
    target.logctl("mirror", *resume, "--yes")
    run(pair, "purged")
    assert count(target, "purged") == 0
    change(source, "purged", WEEK)
    source.fill("purged", 5)
    run(pair, "purged")
    purge(source, "purged")
    run(pair, "purged")
    assert (differences(pair, "purged"), count(target, "purged")) == (({}, {RETENTION: "1"}), 5)
    done = target.logctl("mirror", "failover", "purged", "--quiet-period", "10ms", "--yes")
    assert "retention.ms=1 " in done.err
    assert (value(target, "purged"), count(target, "purged")) == (WEEK, 5)


def test_an_operators_settings_stay_until_they_are_given_up(pair: ClusterPair, tmp_path: Path) -> None:
    source, target = pair
    source.create("own", 1, {"segment.ms": "600000"})
    source.fill("own", 3)
    run(pair, "own")
    change(target, "own", "-1")
    change(target, "own", "700000", "segment.ms")
    change(source, "own", "1000000", "retention.bytes")
    resume = "mirror", "resume", "own", "--mirror", "own", "--yes"
    with MirrorProcess(tmp_path, source.address, target.address, "--mirror", "own", "--topic", "own") as mirror:
        mirror.wait_for_log("waits for `logctl mirror resume own`")
        assert differences(pair, "own") == ({RETENTION: "-1", "segment.ms": "700000"}, {"retention.bytes": "1000000"})
        assert "retention.byts" in target.logctl(*resume, "--keep", "retention.byts", code=1).err
        target.logctl(*resume, "--keep", "retention.bytes", "--follow", "segment.ms")
        mirror.stop()
    run(pair, "own")
    assert differences(pair, "own") == ({RETENTION: "-1", "retention.bytes": "-1"}, {})
    change(target, "own", "5000", "message.timestamp.after.max.ms")
    target.logctl("mirror", "failover", "own", "--source-lost", "--yes")
    names = RETENTION, "retention.bytes", "segment.ms", "message.timestamp.after.max.ms"
    assert [value(target, "own", name) for name in names] == ["-1", "-1", "600000", "5000"]


def old_and_new(pair: ClusterPair, topic: str) -> None:
    """Copy 20 expired records, which share the source's segment with 10 new records, in a transaction of their own."""
    pair.source.create(topic, 1, {RETENTION: "-1", "segment.ms": str(100 * DAY_MS)})
    produce(pair.source, topic, 20, 13 * DAY_MS)
    run(pair, topic)
    pair.source.fill(topic, 10)
    change(pair.source, topic, WEEK)
    run(pair, topic)
    pair.target.logctl("mirror", "resume", topic, "--mirror", topic, "--yes")
    run(pair, topic)


def test_the_copy_keeps_expired_records_while_the_source_does_and_the_failover_names_them(pair: ClusterPair) -> None:
    source, target = pair
    old_and_new(pair, "old")
    source.admin.delete_before("old", 0, 2)
    source.logctl("record", "consume", "old", "--group", "slow", "--max-messages", "3")
    run(pair, "old")
    assert value(target, "old") == HELD_RETENTION
    pair.assert_equal("old")
    assert consequences(target, "failover", "old", "--allow", "copies-expire")["copies-expire"] == {
        "topics": {"old": 18}, "records": 18, "unread": {"slow": 15}
    }  # fmt: skip


def test_the_mirror_deletes_only_the_expired_records_of_a_trimmed_source(pair: ClusterPair) -> None:
    old_and_new(pair, "aged")
    pair.source.admin.delete_before("aged", 0, 30)
    assert "expired records of topic aged" in run(pair, "aged")
    assert count(pair.target, "aged") == 10


def test_a_mirror_whose_clock_is_ahead_deletes_nothing_early(
    pair: ClusterPair, monkeypatch: pytest.MonkeyPatch
) -> None:
    pair.source.create("skewed")
    pair.source.fill("skewed", 5)
    run(pair, "skewed")
    pair.source.admin.delete_before("skewed", 0, 5)
    monkeypatch.setattr(copy_retention, "now_ms", lambda: now_ms() + 8 * DAY_MS)
    run(pair, "skewed")
    assert count(pair.target, "skewed") == 5


def test_records_without_a_timestamp_age_from_their_copying(pair: ClusterPair, monkeypatch: pytest.MonkeyPatch) -> None:
    pair.source.create("undated")
    with monkeypatch.context() as patch:
        patch.setattr("support.clusters.mirrors.now_ms", lambda: -1)
        pair.source.fill("undated", 400)
    run(pair, "undated")
    assert "copies-expire" not in consequences(pair.target, "failover", "undated")
    pair.source.admin.delete_before("undated", 0, 400)
    run(pair, "undated")
    assert count(pair.target, "undated") == 400
    change(pair.source, "undated", "1")
    run(pair, "undated")
    pair.target.logctl("mirror", "resume", "undated", "--mirror", "undated", "--yes")
    run(pair, "undated")
    assert count(pair.target, "undated") == 0


def test_records_without_a_timestamp_outlast_the_expired_records_of_their_batch(
    pair: ClusterPair, monkeypatch: pytest.MonkeyPatch
) -> None:
    pair.source.create("partly")
    change(pair.source, "partly", str(30 * DAY_MS))
    for timestamp_ms in (now_ms() - 8 * DAY_MS, -1, now_ms() - 8 * DAY_MS):
        with monkeypatch.context() as patch:
            patch.setattr("support.clusters.mirrors.now_ms", lambda time_ms=timestamp_ms: time_ms)
            pair.source.fill("partly", 10)
    run(pair, "partly")
    pair.source.admin.delete_before("partly", 0, 30)
    change(pair.source, "partly", WEEK)
    run(pair, "partly")
    pair.target.logctl("mirror", "resume", "partly", "--mirror", "partly", "--yes")
    run(pair, "partly")
    assert [record.timestamp for record in pair.target.records("partly").get(0, ())].count(-1) == 10


def test_without_the_right_delete_the_brokers_keep_the_retention(pair: ClusterPair) -> None:
    source, target = pair
    source.create("denied")
    source.fill("denied", 5)
    acl = "User:ANONYMOUS", "--topic", "denied", "--yes", "--force"
    target.logctl("acl", "grant", ANY_ACL, "--principal", *acl, "--operation", "all")
    deny = "acl", "grant", ANY_ACL, "--deny-principal", *acl, "--operation", "delete"
    target.logctl(*deny)
    assert "lacks Delete" in run(pair, "denied")
    purge(source, "denied")
    run(pair, "denied")
    assert (value(target, "denied"), count(target, "denied")) == (WEEK, 5)
    assert differences(pair, "denied") == ({}, {RETENTION: "1"})
    assert "lacks Delete" in target.logctl("mirror", "status", "denied").err
    target.logctl("acl", "revoke", LAST_ACL, "--deny-principal", *acl)
    assert "lacks Delete" not in run(pair, "denied")
    assert value(target, "denied") == HELD_RETENTION
    assert "logctl mirror status" in target.logctl("topic", "describe", "denied").out
    target.logctl(*deny)
    run(pair, "denied")
    assert (value(target, "denied"), differences(pair, "denied")) == (WEEK, ({}, {RETENTION: "1"}))


def test_an_excluded_copy_gets_its_retention_and_that_of_a_deleted_topic_is_reported(pair: ClusterPair) -> None:
    source, target = pair
    for topic in ("left.a", "left.b", "left.gone"):
        source.create(topic)
    mirror = "--mirror", "left", "--topic", "left.*"
    pair.run_once(*mirror)
    source.logctl("topic", "delete", "left.gone", "--yes")
    done = pair.run_once(*mirror, "--exclude", "left.a", code=1)
    assert f"{RETENTION}={WEEK}" in next(line for line in done.err.splitlines() if "--exclude left.gone" in line)
    assert [value(target, topic) for topic in ("left.a", "left.gone")] == [WEEK, HELD_RETENTION]
    change(source, "left.a", "-1")
    pair.run_once(*mirror, "--exclude", "left.gone")
    assert [value(target, topic) for topic in ("left.a", "left.b", "left.gone")] == ["-1", HELD_RETENTION, WEEK]


def test_a_deleted_mirror_leaves_the_retention_and_names_the_rest(pair: ClusterPair) -> None:
    source, target = pair
    source.create("ended", 1, {"message.timestamp.type": "LogAppendTime"})
    run(pair, "ended")
    assert consequences(target, "delete", "ended", "--apply", "none")["retention-held-back"] == {"topics": ["ended"]}
    assert not {"retention-held-back", "settings-held-back"} & {
        *consequences(target, "delete", "ended", "--apply", "all")
    }
    assert "message.timestamp.type=LogAppendTime" in target.logctl("mirror", "delete", "ended", "--yes").err
    assert (value(target, "ended"), value(target, "ended", "message.timestamp.type")) == (WEEK, "CreateTime")


def test_a_deleted_mirror_applies_its_settings_and_acls_on_request(pair: ClusterPair) -> None:
    source, target = pair
    source.create("given", 1, {"message.timestamp.type": "LogAppendTime"})
    source.logctl(
        "acl", "grant", ANY_ACL, "--principal", "User:ANONYMOUS", "--operation", "all", "--topic", "given", "-y"
    )
    target.logctl(
        "acl", "grant", ANY_ACL, "--principal", "User:*", "--operation", "all", "--topic", "given", "-y", "--force"
    )
    pair.run_once("--mirror", "given", "--topic", "given", "--acls")
    [rule] = consequences(target, "delete", "given")["acls-held-back"]["acls"]
    assert "User:ANONYMOUS" in rule
    target.logctl("mirror", "delete", "given", "--apply", "all", "--yes")
    assert (value(target, "given"), value(target, "given", "message.timestamp.type")) == (WEEK, "LogAppendTime")
    acls = json.loads(target.logctl("acl", "list", "--topic", "given", "-o", "json").out)["acls"]
    assert ("User:ANONYMOUS", "all") in {(acl["principal"], acl["operation"]) for acl in acls}


def test_a_deleted_topic_comes_back_from_its_copy_with_its_real_settings(pair: ClusterPair, tmp_path: Path) -> None:
    (source, target), name, limit = pair, "rescued", "message.timestamp.after.max.ms"
    settings = {RETENTION: str(90 * DAY_MS), limit: "60000"}
    source.create(name, 2, settings)
    source.fill(name, 3, 0)
    run(pair, name)
    source.logctl("topic", "delete", name, "-y")
    assert "delete the copy before you resume" in run(pair, name, 1)
    backup = ("--store", str(tmp_path), "--topic", name, "--no-schemas")
    target.logctl("backup", "create", *backup)
    source.logctl("backup", "restore", *backup)
    assert {setting: value(source, name, setting) for setting in settings} == settings
    resume = ("mirror", "resume", name, "--mirror", name, "-y")
    options = ("--mirror", name, "--topic", name, "--topic-interval", "2s")
    with MirrorProcess(tmp_path / "instance", source.address, target.address, *options) as mirror:
        mirror.wait_for_log("created again")
        target.logctl("backup", "create", *backup)
        assert (
            f"{RETENTION}={90 * DAY_MS}"
            in source.logctl("backup", "restore", *backup, "--as", "other", "--dry-run").out
        )
        target.logctl("topic", "delete", name, "-y", "--force")
        target.logctl(*resume)
        source.fill(name, 1, 1)
        pair.wait_until_equal(name)
        mirror.stop()
    target.logctl("mirror", "delete", name, "--apply", "none", "-y", "--force")
    target.logctl("backup", "create", *backup)
    assert "real settings are unknown" in source.logctl("backup", "restore", *backup, "--as", "other").err
    assert (value(source, "other"), value(source, "other", limit)) == ("-1", "3600000")
