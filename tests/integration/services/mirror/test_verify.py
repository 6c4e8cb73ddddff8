"""`mirror verify`, the health check and the dashboard's views, on two nodes."""

from __future__ import annotations

import json

import pytest
from support.allowances import FIRST_ACL
from support.clients.committed import Committed
from support.clusters.mirrors import PATIENCE_S, MirrorProcess, cluster_pair
from support.command_runner import run_command
from support.dashboard import dashboard
from support.waiting import wait_until

from logctl.admin.contexts.session import open_session
from logctl.admin.contexts.target import ClusterTarget
from logctl.admin.playbooks.facts import observed
from logctl.client.deadline import Deadline, now_ms
from logctl.services.mirror.admin.verify.fetching import FetchedLog
from logctl.services.mirror.model.control import ControlWriter, create_state_topics
from logctl.services.mirror.model.definition import MirrorDefinition
from logctl.services.mirror.model.names import control_topic, offsets_topic, positions_topic
from logctl.services.mirror.model.positions import PositionLog, PositionUpdate
from logctl.services.mirror.model.progress import CopyPosition, OffsetRun
from logctl.wire.records import NewRecord

STARTED_MS = now_ms()
AUTHORIZER = {
    "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
    "allow.everyone.if.no.acl.found": "true",
}
COMPACTED = {"cleanup.policy": "compact", "segment.ms": "1", "min.cleanable.dirty.ratio": "0.0001"}


@pytest.fixture(scope="module")
def pair(tmp_path_factory):
    with cluster_pair(tmp_path_factory.mktemp("pair"), AUTHORIZER) as pair:
        yield pair


def verify(side, mirror, *options, code=0):
    return json.loads(side.logctl("mirror", "verify", mirror, "-o", "json", *options, code=code).out)["topics"]


def figures(row, *fields):
    return tuple(row[field] for field in ("verdict", "equal", *fields))


def copy_once(pair, name, code=0):
    pair.run_once("--mirror", name, "--topic", name, code=code)


def records(text):
    return [NewRecord(word[:1].encode(), f"secret {word}".encode(), (), STARTED_MS) for word in text.split()]


def claim_copy(pair, name, runs):
    """The state of a faulty mirror, which claims one run for each partition of topic `name`."""
    deadline = Deadline(PATIENCE_S)
    with pair.source.cluster() as source, pair.target.cluster() as target:
        ids = [cluster.refresh(deadline, [name]).topics[0].topic_id for cluster in (source, target)]
        create_state_topics(target, name, deadline)
        definition = MirrorDefinition(name, pair.source.address, source.cluster_id, "a", "b", topics=(name,))
        ControlWriter(target, name).write_definition(definition, deadline)
    log = PositionLog()
    log.prepare(
        {
            (name, number): PositionUpdate(
                CopyPosition(*ids, run.source_offset + run.length, run.target_offset + run.length), [run]
            )
            for number, run in enumerate(runs)
        }
    )
    pair.target.produce(positions_topic(name), log.position_records([]), 0)


def test_each_fault_of_a_copy_is_named_without_the_data(pair):
    copies = {"a1 b2 c3": (0, 0, 3), "a1 c3": (0, 0, 3), "a1 a1 b2": (0, 0, 3), "a1 b9 c3": (0, 0, 3)}
    copies |= {"b2 a1 c3": (0, 0, 3), "b2 c3": (1, 0, 2)}
    for side in pair:
        side.create("faulty", len(copies))
    for number, text in enumerate(copies):
        pair.source.produce("faulty", records("a1 b2 c3"), number)
        pair.target.produce("faulty", records(text), number)
    claim_copy(pair, "faulty", [OffsetRun(*run) for run in copies.values()])
    rows = verify(pair.target, "faulty", "--partitions", code=1)
    kinds = [row["first_difference"] and row["first_difference"]["kind"] for row in rows]
    assert kinds == [None, "missing", "doubled", "changed", "reordered", "missing"]
    done = pair.target.logctl("mirror", "verify", "faulty", "-o", "wide", code=1)
    assert "partition 1: the record at source offset 1 is missing on the target" in done.out
    assert "secret" not in done.out + done.err + json.dumps(rows)
    assert "faulty matches x*" in pair.target.logctl("mirror", "verify", "faulty", "--topic", "x*", code=1).err


def test_retention_that_overtakes_the_comparison_is_counted(pair, monkeypatch):
    for side in pair:
        side.create("overtaken")
        side.produce("overtaken", records("a1 b2 c3 d4"))
    claim_copy(pair, "overtaken", [OffsetRun(0, 0, 4)])
    read = FetchedLog.read

    def read_after_retention(log, start, end):
        pair.source.admin.delete_before("overtaken", 0, 3)
        return read(log, start, end)

    monkeypatch.setattr(FetchedLog, "read", read_after_retention)
    [row] = verify(pair.target, "overtaken")
    assert figures(row, "expired") == ("partly-compared", 1, 3)
    verify(pair.target, "overtaken", "--strict", code=1)


def test_a_topic_that_was_not_copied_or_was_created_again_is_not_reported_as_equal(pair):
    for side in pair:
        side.create("unfinished", 2)
    pair.source.fill("unfinished", 3, partition=1)
    claim_copy(pair, "unfinished", [OffsetRun(0, 0, 0)])
    [row] = verify(pair.target, "unfinished", code=6)
    problem = "partition 1: the mirror has copied no record to the target cluster"
    assert figures(row, "lag", "problem") == ("incomplete", 0, 3, problem)
    pair.target.logctl("topic", "delete", "unfinished", "--yes")
    pair.target.create("unfinished", 2)
    [row] = verify(pair.target, "unfinished", code=4)
    assert figures(row, "lag") == ("unknown", 0, None)
    assert "created again on the target" in row["problem"]


def test_a_copy_is_equal_before_and_after_the_failover_and_after_the_failback(pair):
    pair.source.create("trip", 2)
    pair.source.fill("trip", 500)
    copy_once(pair, "trip")
    pair.source.fill("trip", 20)
    assert figures(*verify(pair.target, "trip", code=6), "lag") == ("incomplete", 500, 20)
    verify(pair.target, "trip", "--strict", code=1)
    copy_once(pair, "trip")
    pair.target.logctl("mirror", "failover", "trip", "--quiet-period", "10ms", "--yes")
    pair.target.fill("trip", 30)
    assert figures(*verify(pair.target, "trip", "--strict")) == ("equal", 520)
    pair.back.run_once("--mirror", "back", "--topic", "trip")
    assert figures(*verify(pair.source, "back", "--strict")) == ("equal", 550)
    assert figures(*verify(pair.target, "trip")) == ("equal", 520)


def test_a_foreign_record_behind_the_last_copy_is_a_difference(pair):
    pair.source.create("intruded", 3)
    pair.source.fill("intruded", 2, partition=0)
    copy_once(pair, "intruded")
    for number in (0, 1):
        pair.target.fill("intruded", 2, partition=number)
    rows = verify(pair.target, "intruded", "--partitions", code=1)
    assert [figures(row, "different") for row in rows] == [("differs", 2, 2), ("differs", 0, 2), ("equal", 0, 0)]
    assert rows[0]["first_difference"]["kind"] == "extra"


def commit(side, group, topic, offset):
    Committed(side.address, group).put(topic, {0: offset})


def test_a_new_partition_a_group_offset_and_writes_after_the_failover_are_missed(pair):
    old, new = pair
    old.create("late")
    old.fill("late", 10)
    commit(old, "late-reader", "late", 3)
    copy_once(pair, "late")
    commit(old, "late-reader", "late", 4)
    assert figures(*verify(new, "late", code=6), "unmoved_groups") == ("incomplete", 10, ["late-reader"])
    old.logctl("topic", "alter", "late", "--partitions", "2", "--yes")
    assert "does not exist on the target" in verify(new, "late", "--partitions", code=6)[1]["problem"]
    copy_once(pair, "late")
    new.logctl("mirror", "failover", "late", "--quiet-period", "10ms", "--leave-open", "--yes")
    commit(new, "late-reader", "late", 1)
    assert figures(*verify(new, "late", "--strict")) == ("equal", 10)
    commit(old, "late-reader", "late", 6)
    commit(old, "later-reader", "late", 2)
    assert figures(*verify(new, "late", code=6), "unmoved_groups") == (
        "incomplete",
        10,
        ["late-reader", "later-reader"],
    )
    old.fill("late", 3, partition=1)
    [row] = verify(new, "late", code=1)
    assert (figures(row, "different"), row["first_difference"]["kind"]) == (("differs", 10, 3), "missing")


def test_a_topic_that_is_left_behind_keeps_the_whole_from_being_equal(pair):
    def whole(*options, code):
        return pair.target.logctl("mirror", "verify", "part", "-o", "json", *options, code=code).json["verdict"]

    pair.source.create_registry_topic("part.state")
    pair.source.create("part.orders")
    pair.source.fill("part.orders", 2)
    pair.run_once("--mirror", "part", "--topic", "part.*")
    assert (whole(code=6), whole("--strict", code=1)) == ("incomplete", "incomplete")
    assert whole("--topic", "part.orders", "--strict", code=0) == "equal"
    assert whole("--topic", "part.s*", code=6) == "incomplete"
    pair.run_once("--mirror", "part", "--topic", "part.*", "--exclude", "part.state")
    assert whole("--strict", code=0) == "equal"
    pair.target.admin.delete_before("part.orders", 0, 2)
    assert whole(code=6) == "incomplete"


def test_the_dashboard_shows_the_account_and_fails_over_once_the_operator_names_what_is_left(pair):
    pair.source.create_registry_topic("dash.state")
    pair.source.create("dash.orders")
    pair.source.fill("dash.orders", 2)
    pair.run_once("--mirror", "dash", "--topic", "dash.*")
    with dashboard(pair.target.address, "mirrors", size=(140, 40)) as dash:
        dash.wait_for("source cluster id")
        dash.burst(*"/dash", "enter")
        dash.wait_for("topic dash.state")
        assert dash.rows()[0]["LEFT-BEHIND"] == "1"
        dash.press("F")
        dash.wait_for("Leave")
        dash.press("enter")
        dash.wait_for("--leave")  # the line can wrap between these words
        dash.wait_for("topic:dash.state")
        assert not pair.target.control("dash").phase.is_failed_over
        dash.press("enter", "I")
        dash.wait_for("left_behind")
        assert dash.rows()[0]["NAME"] == "dash.state"
        dash.press("F")
        dash.wait_for("topic:dash.state")
        dash.press("enter")
        dash.wait_for("go ahead")
        dash.press("y")
        dash.wait_for("has failed over")
    assert [row["topic"] for row in verify(pair.target, "dash", "--strict")] == ["dash.orders"]


def test_a_running_mirror_is_awaited_and_a_reading_group_is_no_fault(pair, tmp_path):
    pair.source.create("busy")
    pair.source.fill("busy", 5)
    options = "--mirror", "busy", "--topic", "busy", "--group-interval", "1s"
    with MirrorProcess(tmp_path, pair.source.address, pair.target.address, *options):
        wait_until(lambda: listed(pair.target).get("busy", {}).get("state") == "running", "the mirror", PATIENCE_S)
        for count in (10, 15):
            pair.source.fill("busy", 5)
            commit(pair.source, "busy-reader", "busy", count)
            assert figures(*verify(pair.target, "busy", "--strict")) == ("equal", count)


def test_a_running_mirror_of_a_compacted_topic_has_no_difference(pair, tmp_path):
    pair.source.create("table", 1, COMPACTED)

    def is_compacted():
        pair.source.fill("table", 5)
        [row] = verify(pair.target, "table")
        return all(side.records("table")[0][0].offset > 0 for side in pair) and row["equal"]

    pair.source.fill("table", 5)
    with MirrorProcess(tmp_path, pair.source.address, pair.target.address, "--mirror", "table", "--topic", "table"):
        pair.wait_until_equal("table")
        wait_until(is_compacted, "compaction on both sides", PATIENCE_S)


def test_a_stop_is_shown_by_verify_and_health_and_is_resumed_in_the_dashboard(pair):
    pair.source.create("lossy", 2)
    pair.source.fill("lossy", 5, partition=1)
    pair.source.logctl("group", "reset", "billing", "--topic", "lossy:1", "--to-offset", "3", "--yes")
    copy_once(pair, "lossy")
    pair.source.fill("lossy", 5, partition=1)
    pair.source.admin.delete_before("lossy", 1, 8)
    copy_once(pair, "lossy", code=1)
    [row] = verify(pair.target, "lossy", code=6)
    assert row["problem"].startswith("partition 1: copying has stopped")
    [health] = json.loads(pair.target.logctl("cluster", "health", "-o", "json", code=1).out)["clusters"]
    [stop] = [cause for cause in health["causes"] if cause["title"] == "Mirror lossy has stopped partitions"]
    assert stop["remedies"][1]["command"] == f"logctl mirror resume lossy --mirror lossy -b {pair.target.address}"
    assert not [cause for cause in health["causes"] if "billing" in cause["title"]]
    with dashboard(pair.target.address, "mirrors", size=(140, 30)) as dash:
        dash.wait_for("source cluster id")
        dash.burst(*"/lossy", "enter")
        dash.wait_for("─ lossy ─")
        dash.press(":", *"mirrors.verify", "enter")
        assert dash.app.clipboard.startswith("logctl mirror verify lossy")
        dash.press("l")
        dash.wait_for("in_sync")
        assert [(row["GROUP"], row["TARGET-OFFSET"]) for row in dash.rows()] == [("billing", "3")]
        dash.press("shift+tab")
        dash.wait_for("records_expired")
        dash.press("down", "U")
        dash.wait_for("logctl mirror resume lossy:1 --mirror lossy")
        dash.press("enter")
        dash.wait_for("mirroring of partition lossy:1 continues at source offset 8")
        dash.press("y")
        wait_until(lambda: pair.target.control("lossy").acceptances, "the acceptance", PATIENCE_S)
    copy_once(pair, "lossy")
    [row] = verify(pair.target, "lossy")
    assert figures(row, "expired", "skipped") == ("partly-compared", 2, 5, 3)


def listed(side):
    return {row["name"]: row for row in json.loads(side.logctl("mirror", "list", "-o", "json").out)["mirrors"]}


@pytest.mark.parametrize(
    ("topic_of", "is_replaced"), [(control_topic, False), (positions_topic, False), (offsets_topic, True)]
)
def test_a_deleted_state_topic_is_named_and_is_not_created_again(pair, topic_of, is_replaced):
    name = topic_of.__name__
    pair.source.create(name)
    pair.source.fill(name, 3)
    copy_once(pair, name)
    pair.target.logctl("topic", "delete", topic_of(name), "--allow=service-state", "--yes")
    if is_replaced:
        pair.target.create(topic_of(name), 1, {"cleanup.policy": "compact"})
    sentence, topics = f"mirror {name} has lost its state in topic {topic_of(name)}", pair.target.topics()
    assert sentence in pair.run_once("--mirror", name, "--topic", name, code=2).err
    assert sentence in run_command(*pair.run_words("--mirror", name, "--dry-run")).err
    assert pair.target.topics() == topics
    assert sentence in pair.target.logctl("mirror", "status", name, code=2).err
    assert sentence in pair.target.logctl("cluster", "health", "mirror", "-o", "json", code=1).out
    assert listed(pair.target)[name]["state"] == "unreadable"
    pair.target.logctl("mirror", "delete", name, "--yes")
    assert name not in listed(pair.target)


def test_a_running_instance_ends_when_its_positions_are_deleted(pair, tmp_path):
    pair.source.create("bereft")
    options = "--mirror", "bereft", "--topic", "bereft"
    with MirrorProcess(tmp_path, pair.source.address, pair.target.address, *options) as mirror:
        mirror.wait_for_log("Copying 1 of 1")
        pair.target.logctl("topic", "delete", positions_topic("bereft"), "--allow=service-state", "--yes")
        assert (mirror.wait(), "has lost its state" in mirror.log) == (1, True)
    pair.target.logctl("mirror", "delete", "bereft", "--yes")


def test_a_mirror_without_a_definition_is_listed_and_leaves_the_facts_of_others(pair):
    with pair.target.cluster() as target:
        create_state_topics(target, "begun", Deadline(PATIENCE_S))
    row = listed(pair.target)["begun"]
    assert (row["state"], row["source"], row["stopped"]) == ("undefined", None, None)
    with open_session(ClusterTarget(pair.target.address), PATIENCE_S) as session:
        assert "begun" in [one["name"] for one in observed(session, ["mirrors", "mirrored_topics"])["mirrors"]]


def test_a_topic_that_was_deleted_on_both_sides_is_forgotten(pair):
    for topic in ("gone", "gone.not"):
        pair.source.create(topic)
        pair.source.fill(topic, 2)
    pair.run_once("--mirror", "gone", "--topic", "gone*")
    for side in pair:
        side.logctl("topic", "delete", "gone", "--yes")
    pair.run_once("--mirror", "gone", "--topic", "gone*")
    assert [row["topic"] for row in verify(pair.target, "gone")] == ["gone.not"]
    assert listed(pair.target)["gone"]["topics"] == 1


def test_an_accepted_skip_is_named_by_status_and_verify(pair):
    pair.source.create("keyless", 1, {"cleanup.policy": "delete"})
    pair.source.produce("keyless", [NewRecord(b"a", b"1"), NewRecord(None, b"2"), NewRecord(b"c", b"3")])
    pair.source.logctl(
        "topic", "alter", "keyless", "--config", "cleanup.policy=compact", "--allow=keyless-records", "--yes"
    )
    copy_once(pair, "keyless", code=1)
    pair.target.logctl("mirror", "resume", "keyless", "--mirror", "keyless", "--yes")
    notes = pair.target.logctl("mirror", "status", "keyless", code=1).err
    assert ("the partition is resumed" in notes, "mirror resume" in notes) == (True, False)
    copy_once(pair, "keyless")
    [row] = verify(pair.target, "keyless", code=1)
    assert row["problem"].endswith(
        "offset 1 is missing on the target; the cause may be the 1 offset skipped by `mirror resume`"
    )
    wrong = pair.target.logctl("mirror", "verify", "keyless", "--from", pair.target.address, code=2).err
    assert ("but the source of mirror" in wrong, "--source-lost" in wrong) == (True, False)


def test_a_missing_right_is_named_with_its_side(pair):
    for side in pair:
        side.create("denied")
        side.produce("denied", records("a1"))
    claim_copy(pair, "denied", [OffsetRun(0, 0, 1)])
    grant = (
        "acl",
        "grant",
        FIRST_ACL,
        "--principal",
        "User:ANONYMOUS",
        "--topic",
        "denied",
        "--operation",
        "describe",
        "--yes",
    )
    pair.target.logctl(*grant, "--force")
    [row] = verify(pair.target, "denied", code=4)
    assert figures(row, "problem") == ("unknown", 0, "partition 0: the target cluster denies Read on topic denied")
