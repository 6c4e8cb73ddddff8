"""The dry run, ACLs, schemas and the failback through `logctl mirror run`."""

from __future__ import annotations

import json
from collections.abc import Iterator

import pytest
from support.clusters.mirrors import PATIENCE_S, ClusterPair, MirrorSide, cluster_pair
from support.clusters.registry import avro_record, running_registry
from support.command_runner import CommandResult, run_command

from logctl.client.deadline import Deadline
from logctl.services.mirror.model.topic_records import stored_topics

AUTHORIZER = {
    "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
    "super.users": "User:ANONYMOUS",
}


@pytest.fixture(scope="module")
def pair(tmp_path_factory: pytest.TempPathFactory) -> Iterator[ClusterPair]:
    with cluster_pair(tmp_path_factory.mktemp("pair"), AUTHORIZER) as pair:
        yield pair


def only(name: str) -> tuple[str, ...]:
    return "--mirror", name, "--topic", f"{name}*"


def dry_run(pair: ClusterPair, *options: str, code: int = 0) -> CommandResult:
    done = run_command(*pair.run_words("--dry-run", *options))
    assert done.code == code, done.out + done.err
    return done


def planned(pair: ClusterPair, *options: str) -> dict:
    return json.loads(dry_run(pair, *options, "-o", "json").out)


def resume(pair: ClusterPair, name: str) -> str:
    """Returns the preview."""
    words = "mirror", "resume", name, "--mirror", name
    preview = pair.target.logctl(*words, "--dry-run")
    pair.target.logctl(*words, "--yes")
    return preview.out + preview.err


def operations(side: MirrorSide, topic: str) -> set[str]:
    listing = json.loads(side.logctl("acl", "list", "--topic", topic, "-o", "json").out)
    return {acl["operation"] for acl in listing["acls"]}


def test_a_dry_run_writes_nothing_and_counts_what_is_left(pair: ClusterPair) -> None:
    pair.source.create("dry", 2, {"retention.ms": "-1", "message.timestamp.type": "LogAppendTime"})
    pair.source.create("dry.heartbeats", 1, {"cleanup.policy": "compact"})
    pair.source.fill("dry", 30)
    pair.source.logctl("group", "reset", "readers", "--topic", "dry", "--to-earliest", "--yes")
    before = pair.source.topics(), pair.target.topics()
    text = dry_run(pair, *only("dry")).out
    assert (pair.source.topics(), pair.target.topics()) == before
    assert "set: retention.ms=-1 (dry)" in text
    assert "set at failover: message.timestamp.type=LogAppendTime (dry)" in text
    assert "groups: readers" in text
    topic, skipped = planned(pair, *only("dry"))["topics"]
    assert (topic["action"], topic["records"], skipped["action"]) == ("create", 30, "skip")
    assert topic["size_bytes"] > 30 * len("k1v1")
    pair.run_once(*only("dry"))
    pair.source.fill("dry", 5)
    topic, _ = planned(pair, *only("dry"))["topics"]
    assert (topic["action"], topic["records"]) == ("keep", 5)


def test_a_dry_run_fails_for_a_target_with_other_records_and_a_missing_topic(pair: ClusterPair) -> None:
    for side in pair:
        side.create("taken")
        side.fill("taken", 1)
    said = dry_run(pair, *only("taken"), "--topic", "misspelt", code=4).err
    assert "topic taken on the target cluster has records that the mirror did not write; delete topic taken" in said
    assert "topic misspelt does not exist on the source" in said


def test_acls_schemas_and_held_back_settings_arrive_by_the_failover(pair: ClusterPair) -> None:
    pair.source.create("all", 1, {"message.timestamp.type": "LogAppendTime"})
    pair.source.fill("all", 3)
    rights = ("--operation", "read", "--operation", "write")
    pair.source.logctl("acl", "grant", "--principal", "User:ann", *rights, "--topic", "all", "--yes")
    with running_registry() as source, running_registry() as target:
        source.register("other-value", avro_record("x"))
        schema_id = source.register("all-value", avro_record("a"))
        registries = ("--source-registry", source.url, "--target-registry", target.url)
        options = (*only("all"), "--acls", "--schemas", *registries)
        text = dry_run(pair, *options).out
        assert "add ACL at failover: allow User:ann write on topic all" in text
        assert "schemas: 2 subjects; versions to add to the target registry: all-value:1, other-value:1" in text
        assert (operations(pair.target, "all"), target.get("/subjects")) == (set(), [])
        pair.run_once(*options)
        assert target.get("/subjects/all-value/versions/1")["id"] == schema_id
    pair.run_once(*only("all"), "--acls")  # a failover finds the registries only through contexts
    assert operations(pair.target, "all") == {"read"}
    pair.target.logctl("mirror", "failover", "all", "--yes")
    pair.assert_equal("all")
    assert operations(pair.target, "all") == {"read", "write"}
    assert pair.target.admin.value("topic", "all", "message.timestamp.type") == "LogAppendTime"


def test_the_failback_copies_only_new_records_and_is_a_loop_before_the_failover(pair: ClusterPair) -> None:
    pair.source.create("back", 3)
    pair.source.fill("back", 10, 0)
    pair.source.fill("back", 4, 1)
    pair.run_once(*only("back"))
    assert "would be a loop" in pair.back.run_once(*only("back"), code=1).err
    pair.target.logctl("mirror", "failover", "back", "--yes")
    pair.target.create("back-new")
    for topic, partition in (("back", 0), ("back", 2), ("back-new", 0)):
        pair.target.fill(topic, 5, partition, first=100)
    assert planned(pair.back, *only("back"))["reverses"] == "back"
    assert "copied 15 records" in pair.back.run_once(*only("back")).out
    for topic in ("back", "back-new"):
        pair.assert_equal(topic)


def test_the_failback_stops_at_records_that_never_reached_the_other_side(pair: ClusterPair) -> None:
    pair.source.create("lost")
    pair.source.fill("lost", 5)
    pair.run_once(*only("lost"))
    pair.source.fill("lost", 2, first=5)
    pair.target.logctl("mirror", "failover", "lost", "--source-lost", "--yes")
    pair.target.fill("lost", 3, first=100)
    pair.back.run_once(*only("lost"), code=1)
    assert pair.source.control("lost").partitions["lost", 0].stop.cause.value == "foreign_records"
    assert len(pair.source.records("lost")[0]) == 7


def test_a_deleted_copy_is_created_again_only_after_one_resume(pair: ClusterPair) -> None:
    pair.source.create("again", 2)
    pair.source.fill("again", 10, 0)
    pair.run_once(*only("again"))
    pair.target.logctl("topic", "delete", "again", "--yes", "--force")
    assert "was deleted on the target" in pair.run_once(*only("again"), code=1).err
    assert "again" not in pair.target.topics()
    pair.target.logctl("mirror", "resume", "again", "--mirror", "again", "--yes")
    pair.run_once(*only("again"))
    pair.assert_equal("again")


def test_a_source_topic_that_is_created_again_changes_its_copy_only_after_resume(pair: ClusterPair) -> None:
    options, ann = (*only("reborn"), "--acls"), ("--principal", "User:ann", "--topic", "reborn", "--yes")

    def copy() -> tuple[str | None, int, set[str]]:
        with pair.target.cluster() as target:
            partitions = len(target.refresh(Deadline(PATIENCE_S), ["reborn"]).topics[0].partitions)
        held_back = stored_topics(pair.target.control("reborn"))["reborn"].held_back
        retention_ms = held_back.get("retention.ms") or pair.target.admin.value("topic", "reborn", "retention.ms")
        return retention_ms, partitions, operations(pair.target, "reborn")

    pair.source.create("reborn", 1, {"retention.ms": "-1"})
    pair.source.fill("reborn", 3)
    pair.source.logctl("acl", "grant", *ann, "--operation", "describe")
    pair.run_once(*options)
    pair.source.logctl("topic", "delete", "reborn", "--yes", "--force")
    pair.source.logctl("acl", "revoke", *ann, "--force")
    pair.source.create("reborn", 2, {"retention.ms": "9000000"})
    pair.source.logctl("acl", "grant", *ann, "--operation", "read")
    pair.source.fill("reborn", 2, 1)
    pair.run_once(*options, code=1)
    assert copy() == ("-1", 1, {"describe"})
    preview = resume(pair, "reborn")
    assert "with retention.ms=9000000 the target will delete records copied before the topic was recreated" in preview
    pair.run_once(*options)
    assert copy() == ("9000000", 2, {"read"})


def test_a_copy_behind_foreign_records_starts_at_the_first_record_of_a_trimmed_source(pair: ClusterPair) -> None:
    for side in pair:
        side.create("behind")
        side.fill("behind", 5)
    pair.source.logctl("topic", "trim", "behind", "--before-offset", "2", "--yes", "--force")
    pair.run_once(*only("behind"), code=1)
    preview = resume(pair, "behind")
    assert "copied 3 records" in pair.run_once(*only("behind")).out
    assert "mirroring of partition behind:0 starts from the beginning" in preview


def test_a_second_migration_stops_at_the_records_that_the_failback_kept(pair: ClusterPair) -> None:
    pair.source.create("kept")
    pair.source.fill("kept", 5)
    pair.run_once(*only("kept"))
    pair.source.fill("kept", 2, first=5)
    pair.target.logctl("mirror", "failover", "kept", "--source-lost", "--yes")
    pair.back.run_once(*only("kept"), code=1)
    pair.source.logctl("mirror", "resume", "kept", "--mirror", "kept", "--yes")
    pair.back.run_once(*only("kept"))
    pair.source.logctl("mirror", "failover", "kept", "--source-lost", "--yes")
    pair.target.logctl("mirror", "delete", "kept", "--yes")
    pair.source.fill("kept", 1, first=7)
    named = "partition 0 of kept has up to 2 records within offsets 5 to 6 that the target lacks"
    assert named in dry_run(pair, *only("kept"), code=4).err
    assert named in pair.run_once(*only("kept"), code=1).err
    pair.target.logctl("mirror", "resume", "kept", "--mirror", "kept", "--yes")
    pair.run_once(*only("kept"))
    assert [record.value for record in pair.target.records("kept")[0]] == [b"v%d" % n for n in (0, 1, 2, 3, 4, 7)]
    pair.target.logctl("mirror", "failover", "kept", "--source-lost", "--yes")
    status = pair.target.logctl("mirror", "status", "kept", "-o", "json")
    assert '"skipped": 2' in status.out
    assert "has reversed the direction" not in status.err


def test_the_failback_stops_at_records_from_before_the_first_copy_and_a_new_topic_gets_them(pair: ClusterPair) -> None:
    for side, first in zip(pair, (0, 100), strict=True):
        side.create("prior")
        side.fill("prior", 3, first=first)
    pair.run_once(*only("prior"), code=1)
    pair.target.logctl("mirror", "resume", "prior", "--mirror", "prior", "--yes")
    pair.run_once(*only("prior"))
    pair.target.logctl("mirror", "failover", "prior", "--source-lost", "--yes")
    assert "within offsets 0 to 2 that the target lacks" in pair.back.run_once(*only("prior"), code=1).err
    pair.source.logctl("topic", "delete", "prior", "--yes", "--force")
    pair.back.run_once(*only("prior"))
    pair.assert_equal("prior")


def test_a_mirror_names_the_copies_with_a_prefix_that_have_no_failback(pair: ClusterPair) -> None:
    pair.source.create("pre")
    pair.run_once(*only("pre"), "--prefix")
    pair.target.logctl("mirror", "failover", "pre", "--source-lost", "--yes")
    pair.target.fill("source.pre", 1)
    said = pair.back.run_once("--mirror", "pre", "--topic", "*.pre", code=1).err
    reason = "mirror pre created it with --prefix, and such a mirror cannot be reversed"
    assert f"topic source.pre is not copied: {reason}" in said
