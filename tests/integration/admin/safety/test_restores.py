"""A restore never mixes, repeats or loses records, and a deletion in a context with a store saves them first."""

from contextlib import closing
from unittest.mock import patch

import pytest
from confluent_kafka import Consumer
from support.allowances import FIRST_ACL
from support.change_laws.operator import Crash
from support.clients.librdkafka import SILENCE

from logctl.admin.contexts.session import ClusterTarget, open_session
from logctl.admin.restoring.denials import deny_only
from logctl.admin.restoring.left_closed import topics_left_closed
from logctl.admin.restoring.other_producers import OtherProducer, refuse_new_records
from logctl.services.backup.admin import restore_run

pytestmark = [pytest.mark.smoke, pytest.mark.xdist_group("safety rules")]

OWN = {"cleanup.policy": "compact,delete", "retention.ms": "2592000000"}


@pytest.fixture
def store(logctl, tmp_path):
    """Return the option of a store that has the records a to d, and a group at offset 1."""
    logctl("config set --topic @ -y " + " ".join(map("=".join, OWN.items())))
    logctl.write("abcd")
    logctl("group reset @ --topic @:0 --to-offset 1 -y")
    logctl(f"backup create --store {tmp_path} --topic @")
    return f"--store {tmp_path}"


@pytest.fixture
def restore(logctl, store):
    """Delete the saved topic, and return the command that restores it."""
    logctl("topic delete @ -y")
    return f"backup restore {store} --topic {logctl.topic} -y"


def produce(logctl, key, partition=0):
    line = f"record produce {logctl.topic} --partition {partition} --key-separator :"
    assert logctl.run(line, stdin=f"{key}:new\n".encode()).code == 0


@pytest.mark.parametrize("has_empty_successor", [False, True])
def test_records_settings_partitions_and_groups_come_back(logctl, restore, has_empty_successor):
    if has_empty_successor:
        logctl("topic create @ --partitions 1")
    logctl.plan(restore)
    logctl(restore)
    assert (logctl.keys(), logctl.settings(), logctl.offsets()[0]) == ("abcd", OWN, 1)
    produce(logctl, "e", partition=1)


@pytest.mark.parametrize(("partitions", "written"), [(2, 0), (2, 1), (3, None)])
def test_a_topic_with_other_records_or_more_partitions_is_refused_untouched(logctl, restore, partitions, written):
    logctl(f"topic create @ --partitions {partitions}")
    if written is not None:
        produce(logctl, "x", written)
    for line in f"{restore} --dry-run", restore:
        assert logctl.run(line).code in (1, 5)
        assert logctl.writes == []


def test_a_replacement_is_confirmed_and_keeps_the_new_records_behind_the_old(logctl, restore):
    logctl("topic create @ --partitions 2")
    produce(logctl, "x")
    logctl("group reset @-new --topic @:0 --to-latest -y")
    logctl(restore.replace(" -y", " --replace"), code=5)
    logctl(f"{restore} --replace")
    assert (logctl.keys(), logctl.offsets()[0], logctl.offsets("@-new")[0]) == ("abcdx", 2, 1)


def test_the_saved_topic_itself_is_never_replaced(logctl, store):
    logctl("topic trim @:0 --before-offset 2 -y")
    logctl(f"backup restore {store} --topic @ --replace -y", code=5)
    assert logctl.keys() == "cd"


def test_a_repeated_restore_repeats_no_record_and_rewinds_no_group(logctl, restore, new_operator):
    logctl(restore)
    logctl("group reset @ --topic @:0 --to-offset 3 -y")
    for operator in logctl, new_operator():
        operator(restore)
        assert (logctl.keys(), logctl.offsets()[0]) == ("abcd", 3)


def test_an_interrupted_restore_keeps_its_topic_closed_and_is_continued(logctl, restore):
    logctl(restore)
    records_sent = logctl.writes.index("Produce") + 1
    logctl("topic delete @ -y")
    with pytest.raises(Crash):
        logctl(restore, crash_after=records_sent)
    interim = logctl.settings()
    assert (interim["cleanup.policy"], interim["retention.ms"], len(interim["flush.ms"])) == ("delete", "-1", 19)
    assert "flush.ms" not in logctl("state export --kind topics --topic @").out
    logctl(restore)
    assert (logctl.keys(), logctl.settings(), logctl.offsets()[0]) == ("abcd", OWN, 1)


def test_a_restore_that_another_machine_has_finished_is_not_reported(logctl, restore, new_operator, monkeypatch):
    def reported():
        with open_session(ClusterTarget(logctl.bootstrap), 60) as session:
            session.cluster.refresh(session.deadline, [logctl.topic])
            return logctl.topic in [topic.name for topic in topics_left_closed(session.cluster, {}, session.deadline)]

    monkeypatch.setenv("XDG_STATE_HOME", logctl.environment["XDG_STATE_HOME"])
    with patch.object(restore_run, "move_groups", side_effect=Crash), pytest.raises(Crash):
        logctl(restore)
    assert reported()
    new_operator()(restore)
    assert not reported()


def test_a_group_continues_at_its_record_when_the_offsets_shift(logctl, store):
    logctl("group reset @ --topic @:0 --to-offset 3 -y")
    logctl("topic trim @:0 --before-offset 2 -y")
    logctl(f"backup create {store} --topic @")
    logctl("topic delete @ -y")
    logctl(f"backup restore {store} --topic @ -y")
    assert (logctl.keys(), logctl.offsets()[0]) == ("cd", 1)


def test_an_end_offset_is_exclusive_and_groups_can_be_left_out(logctl, restore):
    logctl(f"{restore} --end-offset 0=2 --no-groups")
    assert (logctl.keys(), logctl.offsets()) == ("ab", {})


def test_a_retention_that_would_delete_restored_records_is_raised(logctl, store):
    logctl("config set --topic @ retention.bytes=100 -y")
    logctl(f"backup create {store} --topic @")
    logctl("topic delete @ -y")
    logctl(f"backup restore {store} --topic @ -y")
    assert int(logctl.settings()["retention.bytes"]) > 800


def test_a_running_group_gets_no_offsets(logctl, store):
    settings = {"group.id": logctl.topic, "enable.auto.commit": False, "logger": SILENCE}
    with closing(Consumer({"bootstrap.servers": logctl.bootstrap, **settings})) as consumer:
        consumer.subscribe([logctl.topic])
        assert consumer.poll(60).offset() == 1
        logctl(f"backup restore {store} --topic @ --as @-copy -y", code=5)
        assert logctl.writes == []


def test_damaged_records_fail_the_verification_and_the_restore(logctl, store, restore, tmp_path):
    [path] = tmp_path.glob("data/*/*.log")
    path.write_bytes(path.read_bytes().replace(b"xxx", b"xyx", 1))
    assert logctl.run(f"backup verify {store}").code in (1, 4)
    assert logctl.run(restore).code in (1, 4)


def test_pruning_keeps_the_objects_that_the_last_point_needs(logctl, store):
    logctl.write("e")
    logctl(f"backup create {store} --topic @")
    logctl(f"backup prune {store} --older-than 1ms -y")
    logctl(f"backup restore {store} --topic @ --as @-copy --no-groups -y")
    assert logctl.keys("@-copy") == "abcde"


class TestContextWithStore:
    @pytest.fixture(autouse=True)
    def context(self, logctl, tmp_path):
        logctl.write("abc")
        logctl(f"context add saving -b {logctl.bootstrap} --backup-store {tmp_path}")

    def test_the_undo_of_a_deletion_restores_an_open_topic(self, logctl):
        logctl("topic delete @ -y -C saving")
        logctl("audit undo last -y -C saving")
        assert (logctl.keys(), logctl.settings()) == ("abc", {})

    def test_a_trim_saves_its_records(self, logctl):
        logctl("topic trim @ --to-latest -y -C saving")
        logctl("backup restore --topic @ --as @-copy -y -C saving")
        assert (logctl.keys(), logctl.keys("@-copy")) == ("", "abc")

    @pytest.mark.parametrize("line", ["topic delete @", "topic trim @ --to-latest"])
    def test_records_that_cannot_be_saved_stay(self, logctl, tmp_path, line):
        (tmp_path / "data").write_text("a file in place of the folder")
        logctl(f"{line} -y -C saving", code=1)
        assert (logctl.keys(), logctl.settings()) == ("abc", {})


def test_a_restore_removes_only_its_own_temporary_acls(logctl):
    def denied(topic):
        return {acl["principal"] for acl in logctl(f"acl list --topic {topic} -o json").json["acls"]}

    own, other = f"{logctl.topic}-own", f"{logctl.topic}-other"
    logctl(f"acl grant {FIRST_ACL} --deny-principal User:banned --operation write --topic {own} -y")
    with open_session(ClusterTarget(logctl.bootstrap), 60) as session:
        for topic, principals in (other, ["User:shop"]), (own, ["User:shop"]), (own, []):
            deny_only(session.cluster, topic, principals, session.deadline)
        assert (denied(own), denied(other)) == ({"User:banned"}, {"User:shop", "User:logctl-restore/User:shop"})
        deny_only(session.cluster, other, [], session.deadline)


def test_one_record_of_another_producer_stops_a_restore(logctl):
    logctl.write("ab")
    with open_session(ClusterTarget(logctl.bootstrap), 60) as session:
        session.cluster.refresh(session.deadline, [logctl.topic])
        refuse_new_records(session.cluster, {(logctl.topic, 0): 2}, session.deadline)
        with pytest.raises(OtherProducer):
            refuse_new_records(session.cluster, {(logctl.topic, 0): 1}, session.deadline)
