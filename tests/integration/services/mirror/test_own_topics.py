"""Which topics count as a service's, which topics the mirror may write, and tiered sources."""

from __future__ import annotations

import json
import re
from collections.abc import Iterator
from pathlib import Path

import pytest
from support.allowances import FIRST_ACL
from support.clients.tier_commands import TierCommands
from support.clusters.mirrors import PATIENCE_S, ClusterPair, cluster_pair
from support.clusters.tier import stored_files, tier_settings
from support.command_runner import run_command

from logctl.client.deadline import Deadline
from logctl.client.service_topics import TopicEvidence, recognise_topics
from logctl.services.mirror.model.control import ControlWriter
from logctl.services.mirror.model.mirror_maker_records import heartbeat_record
from logctl.wire.records import NewRecord

OPEN_AUTHORIZER = {
    "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
    "allow.everyone.if.no.acl.found": "true",
}
COMPACT = {"cleanup.policy": "compact"}
STATUS = NewRecord(b"status-connector-files", b'{"state":"RUNNING","trace":null,"worker_id":"w:8083","generation":2}')
HEARTBEAT = heartbeat_record("a", "b", 5)


@pytest.fixture(scope="module")
def bucket(tmp_path_factory: pytest.TempPathFactory) -> Path:
    return tmp_path_factory.mktemp("store") / "bucket"


@pytest.fixture(scope="module")
def pair(tmp_path_factory: pytest.TempPathFactory, bucket: Path) -> Iterator[ClusterPair]:
    with cluster_pair(tmp_path_factory.mktemp("pair"), tier_settings(bucket) | OPEN_AUTHORIZER) as pair:
        yield pair


@pytest.fixture(autouse=True)
def _without_heartbeats(pair: ClusterPair) -> None:
    for side in pair:
        side.logctl("topic", "delete", "heartbeats", "--if-exists", "-y")


def only(name: str, pattern: str = "") -> tuple[str, ...]:
    return "--mirror", name, "--source-alias", name, "--topic", pattern or f"*{name}*"


def planned(pair: ClusterPair, *options: str) -> tuple[dict[str, dict], str]:
    """The rows of a dry run by topic, and its warnings."""
    done = run_command(*pair.run_words("--dry-run", "-o", "json", *options))
    return {row["topic"]: row for row in json.loads(done.out)["topics"]}, done.err


def status(pair: ClusterPair, name: str, code: int = 0) -> str:
    done = pair.target.logctl("mirror", "status", name, code=code)
    return done.out + done.err


def test_topics_are_copied_or_left_behind_by_their_records(pair: ClusterPair) -> None:
    applications = ["kind.heartbeats", "kind.connect.payout-status", "__kind_audit", "kind-connect-configs"]
    for topic in applications:
        pair.source.create(topic, 2, COMPACT if "config" in topic else {})
        pair.source.fill(topic, 3)
    for topic in ("kind-states", "kind-connect-status", "kind-connect-offsets"):
        pair.source.create(topic, 5, COMPACT)
    pair.source.produce("kind-states", [STATUS])
    for topic in ("kind.heartbeats", "kind-states"):
        pair.source.logctl("group", "reset", "kind", "--topic", topic, "--to-earliest", "--yes")
    rows, _ = planned(pair, *only("kind"))
    skipped = {topic: row["reason"] for topic, row in rows.items() if row["action"] == "skip"}
    assert skipped.keys() == {"kind-states", "kind-connect-status", "kind-connect-offsets"}
    assert "holds Kafka Connect's connector states" in skipped["kind-states"]
    assert "is empty" in skipped["kind-connect-status"]
    pair.run_once(*only("kind"))
    for topic in applications:
        pair.assert_equal(topic)
    groups = json.loads(pair.target.logctl("mirror", "groups", "kind", "-o", "json").out)
    assert "kind-states" not in json.dumps(groups["groups"])

    pair.source.fill("kind-connect-status", 1)
    pair.source.produce("kind-connect-offsets", [NewRecord(b'["files",{"filename":"a"}]', b'{"position":3}')])
    pair.run_once(*only("kind"))
    pair.assert_equal("kind-connect-status")
    assert not {"kind-states", "kind-connect-offsets"} & pair.target.topics()
    pair.run_once(*only("kind"), "--topic", "kind-states")
    pair.assert_equal("kind-states")


def test_a_topic_that_cannot_be_read_is_not_guessed(pair: ClusterPair) -> None:
    for topic in ("denied-connect-status", "denied-table"):
        pair.source.create(topic, 1, COMPACT)
        pair.source.fill(topic, 1)
        for rule in (
            ("--allow-principal", "User:*", "--operation", "all"),
            ("--deny-principal", "User:*", "--operation", "read"),
        ):
            pair.source.logctl("acl", "add", FIRST_ACL, "--topic", topic, *rule, "--yes")
    rows, _ = planned(pair, *only("denied"))
    assert {topic: row["action"] for topic, row in rows.items()} == {
        "denied-connect-status": "skip",
        "denied-table": "stop",
    }
    assert "cannot be read" in rows["denied-connect-status"]["reason"]


def test_an_empty_copy_of_another_source_is_not_taken_over(pair: ClusterPair) -> None:
    pair.source.create("twice")
    pair.run_once(*only("twice"))
    options = "--mirror", "second", "--topic", "twice"
    assert "takes over: twice" in run_command(*pair.run_words("--dry-run", *options)).out
    other = pair.target.control("twice").definition._replace(source_cluster_id="another")
    with pair.target.cluster() as target:
        ControlWriter(target, "twice").write_definition(other, Deadline(PATIENCE_S))
    row = planned(pair, *options)[0]["twice"]
    assert row["action"] == "stop"
    assert "mirror twice" in row["reason"]


def test_a_copied_topic_stays_copied(pair: ClusterPair) -> None:
    pair.source.create("stable", 1, COMPACT)
    pair.run_once(*only("stable"))
    pair.source.produce("stable", [STATUS])
    pair.run_once(*only("stable"))
    pair.assert_equal("stable")


def test_a_sample_finds_an_applications_newest_records_and_reads_large_batches(pair: ClusterPair) -> None:
    large = NewRecord(STATUS.key, STATUS.value.replace(b"null", b'"%s"' % (b"x" * 100_000)))
    contents = {
        "shared.heartbeats": [*[HEARTBEAT] * 200, NewRecord(b"device", b"{}")],
        "pure.heartbeats": [HEARTBEAT] * 200,
        "large-connect-status": [large],
        "larger-connect-status": [large],
        "large": [NewRecord(b"key", large.value)],
        "_confluent-command": [],
    }
    for topic, records in contents.items():
        pair.source.create(topic, 1, COMPACT)
        pair.source.produce(topic, records)
    with pair.source.cluster() as cluster:
        recognised = recognise_topics(cluster, [*contents, "absent-connect-status"], Deadline(PATIENCE_S))
    assert {topic: result.evidence for topic, result in recognised.items()} == {
        **dict.fromkeys(("pure.heartbeats", "large-connect-status", "larger-connect-status"), TopicEvidence.RECORDS),
        "_confluent-command": TopicEvidence.VENDOR_NAME,
    }


@pytest.mark.parametrize(("name", "count", "configs"), [("used", 2, {}), ("unused", 0, COMPACT)])
def test_an_existing_topic_of_the_target_gets_no_heartbeats(pair: ClusterPair, name, count, configs) -> None:
    pair.target.create("heartbeats", 1, configs)
    pair.target.fill("heartbeats", count)
    pair.source.create(name)
    before = pair.target.contents("heartbeats")
    pair.run_once(*only(name, name))
    assert pair.target.contents("heartbeats") == before
    assert pair.target.records(f"{name}.heartbeats")
    assert "not written to topic heartbeats" in status(pair, name)
    pair.target.logctl("topic", "delete", "heartbeats", "-y")
    pair.run_once(*only(name, name))
    assert pair.target.records("heartbeats")
    assert "not written" not in status(pair, name)


def test_mirror_makers_topics_can_be_switched_off(pair: ClusterPair) -> None:
    pair.source.create("plain")
    before = pair.target.topics()
    pair.run_once(*only("plain"), "--no-mirror-maker-topics")
    assert {topic for topic in pair.target.topics() - before if not topic.startswith("__")} == {"plain"}
    assert "--no-mirror-maker-topics" in status(pair, "plain")


def test_an_applications_heartbeats_replace_those_that_the_mirror_wrote(pair: ClusterPair) -> None:
    options = *only("beats", "heartbeat?"), "--topic", "beats"
    pair.source.create("beats")
    pair.run_once(*options)
    written = pair.target.contents("heartbeats")
    pair.source.create("heartbeats")
    pair.source.fill("heartbeats", 3)
    stopped = pair.run_once(*options, code=1)
    assert "holds MirrorMaker's heartbeats" in stopped.out + stopped.err
    assert pair.target.contents("heartbeats") == written
    pair.target.logctl("topic", "delete", "heartbeats", "-y")
    pair.run_once(*options)
    pair.assert_equal("heartbeats")


@pytest.mark.parametrize("suffix", ["control", "offsets"])
def test_a_new_mirror_refuses_a_state_topic_with_other_records(pair: ClusterPair, suffix: str) -> None:
    topic = f"__mirror.{suffix}.{suffix}"
    pair.target.create(topic, 1, COMPACT)
    pair.target.fill(topic, 1)
    pair.source.create(suffix)
    assert topic in pair.run_once(*only(suffix), code=2).err
    assert len(pair.target.records(topic)[0]) == 1
    pair.target.logctl("topic", "delete", topic, "-y", "--allow", "service-state")


def test_a_tiered_topic_is_counted_and_copied_with_its_remote_records(pair: ClusterPair, bucket: Path) -> None:
    TierCommands(pair.source.address, bucket.parent).fill("archive", 100, partitions=2)
    rows, warnings = planned(pair, *only("archive"))
    assert 200_000 < rows["archive"]["size_bytes"] < 240_000
    assert "`tier enable archive" in warnings
    assert re.search("warning +.*`tier enable archive", pair.run_once(*only("archive")).err)
    pair.assert_equal("archive")
    pair.target.logctl("tier", "enable", "archive", "-y")
    assert "tier enable" not in planned(pair, *only("archive"))[1]


def test_resume_skips_exactly_the_objects_that_the_store_has_lost(pair: ClusterPair, bucket: Path) -> None:
    values = TierCommands(pair.source.address, bucket.parent).fill("holed", 100)
    objects = stored_files(bucket, "holed")
    starts = [int(path.name[:20]) for path in objects]
    for number in (1, 2, 4):
        objects[number].unlink()
    for first, end in ((starts[1], starts[3]), (starts[4], starts[5])):
        pair.run_once(*only("holed"), code=1)
        shown = status(pair, "holed", code=1)
        assert f"offsets {first} to {end - 1}" in shown
        assert "`tier verify holed" in shown
        pair.target.logctl("mirror", "resume", "holed", "--mirror", "holed", "-y")
    pair.run_once(*only("holed"))
    kept = values[: starts[1]] + values[starts[3] : starts[4]] + values[starts[5] :]
    assert [record.value for record in pair.target.records("holed")[0]] == kept
