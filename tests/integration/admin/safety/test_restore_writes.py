"""A restore compares and appends records exactly, and stops at the record of another producer."""

import pytest
from support.allowances import FIRST_ACL, LAST_ACL
from support.waiting import wait_until

from logctl.admin.configs.closing_marker import marker_of
from logctl.admin.contexts.session import ClusterTarget, open_session
from logctl.admin.restoring.batches import built_batch
from logctl.admin.restoring.guard import RestoreGuard
from logctl.admin.restoring.other_producers import OtherProducer
from logctl.admin.restoring.target import OtherRecords, TargetRecords, awaited_topic, end_offsets
from logctl.admin.restoring.writer import PartitionAppender
from logctl.client.positions import LATEST, list_offsets
from logctl.client.producing.exact_writer import new_producer
from logctl.common.errors import LogctlError, OperationFailed
from logctl.wire.records import NewRecord

pytestmark = [pytest.mark.smoke, pytest.mark.xdist_group("safety rules"), pytest.mark.usefixtures("brief_watches")]

UNMERGED = "m" * 100


def batch(keys, timestamp=1000):
    return built_batch([NewRecord(key.encode(), b"x", (), timestamp) for key in keys], 0)


def write(appender, *words):
    for keys in words:
        appender.append(batch(keys))
    appender.flush()


class Partition:
    """Partition 0 of a topic, as a restore sees it."""

    def __init__(self, session, name):
        self.cluster, self.deadline, self.name, self.place = session.cluster, session.deadline, name, (name, 0)
        self.producer = new_producer(self.cluster, self.deadline)
        self.topic()

    def topic(self):
        return awaited_topic(self.cluster, self.name, self.deadline)

    def guard(self):
        return RestoreGuard(self.cluster, self.name, self.deadline)

    def appender(self, end_offset=0, **options):
        return PartitionAppender(self.cluster, self.place, self.producer, end_offset, self.deadline, **options)

    def closed_appender(self):
        (guard := self.guard()).close()
        return guard.appender(0, self.producer, 0)

    def end(self):
        return list_offsets(self.cluster, {self.place: LATEST}, False, self.deadline)[self.place]

    def records(self):
        return TargetRecords(self.cluster, self.place, (0, self.end()), self.deadline)


@pytest.fixture
def partition(logctl):
    logctl("config set --topic @ retention.ms=-1")
    with open_session(ClusterTarget(logctl.bootstrap), 60) as session:
        yield Partition(session, logctl.topic)
    logctl("topic delete @ -y")


def test_small_and_large_batches_keep_their_order(logctl, partition):
    write(appender := partition.appender(), "a", "b", UNMERGED, "c")
    assert logctl.keys() == f"ab{UNMERGED}c"
    assert [appender.offset_of(index) for index in (0, 102, 103, 200)] == [0, 102, 103, 103]


def test_records_are_compared_whatever_their_batches_are(partition):
    write(partition.appender(), "ab")
    write(partition.appender(2), "cd")
    for words in ("ab", "cd"), ("abcd",), ("a", "bc", "d"):
        present = partition.records()
        for keys in words:
            assert not present.is_exhausted
            present.expect(batch(keys))
        assert (present.is_exhausted, present.count, present.producer) == (True, 4, partition.producer)
    for other in batch("ax"), batch("abcx"), batch("abcde"), batch("ab", timestamp=1001):
        with pytest.raises(OtherRecords):
            partition.records().expect(other)


def test_a_trimmed_partition_cannot_keep_the_original_offsets(logctl, partition):
    logctl.write("ab")
    assert end_offsets(partition.cluster, partition.topic(), partition.deadline) == {0: 2, 1: 0}
    logctl("topic trim @:0 --before-offset 1 -y")
    with pytest.raises(OtherRecords):
        end_offsets(partition.cluster, partition.topic(), partition.deadline)


def test_nothing_is_sent_behind_a_record_that_came_after_the_comparison(logctl, partition):
    logctl.write("x")
    with pytest.raises(OtherProducer):
        write(partition.appender(), "a")
    assert logctl.keys() == "x"


def test_a_refused_batch_and_a_lower_end_offset_are_failures(logctl, partition):
    logctl("config set --topic @ max.message.bytes=200 -y --allow batches-refused")
    with pytest.raises(LogctlError) as refused:
        write(partition.appender(), UNMERGED)
    assert refused.value.kafka_name == "MESSAGE_TOO_LARGE"
    with pytest.raises(OperationFailed):
        write(partition.appender(5), "a")


def test_a_topic_stays_closed_after_a_failure_or_an_interruption(partition, monkeypatch):
    monkeypatch.setattr(partition.cluster, "warn_operator", (warnings := []).append)
    (guard := partition.guard()).seal()
    assert guard.stopped(OperationFailed("failed")).hint
    partition.guard().interrupted(is_unfinished=False)
    assert (len(warnings), marker_of(partition.topic().configs).closure) == (1, "closed")
    guard.open()
    guard.interrupted(is_unfinished=False)
    assert (len(warnings), partition.topic().configs) == (1, {"retention.ms": "-1"})


class TestBrokersThatCannotCloseTopics:
    @pytest.fixture(autouse=True)
    def brokers(self, monkeypatch):
        for module in "guard", "closing":
            monkeypatch.setattr(f"logctl.admin.restoring.{module}.honour_closed_topics", lambda *_: False)

    @pytest.mark.parametrize("has_conditions", [True, False], ids=["logctl", "other brokers"])
    def test_at_most_one_batch_follows_another_producers_record(self, logctl, partition, monkeypatch, has_conditions):
        if not has_conditions:
            monkeypatch.setattr("logctl.wire.append_conditions.at_end", lambda _: -1)
        write(appender := partition.closed_appender(), "ab")
        logctl.write("x")
        with pytest.raises(OtherProducer):
            write(appender, UNMERGED, UNMERGED.upper())
        assert logctl.keys() == "abx" + UNMERGED * (not has_conditions)

    def test_a_run_that_another_run_has_overtaken_writes_nothing(self, logctl, partition):
        write(overtaken := partition.closed_appender(), "ab")
        write(partition.appender(2), "cde")
        with pytest.raises(OperationFailed) as caught:
            write(overtaken, "cd")
        assert (type(caught.value), logctl.keys()) == (OperationFailed, "abcde")

    def test_a_producer_is_noticed_before_the_first_write(self, logctl, partition, monkeypatch):
        def offsets_before_a_write(*arguments):
            offsets = list_offsets(*arguments)
            logctl.write("x")
            return offsets

        monkeypatch.setattr("logctl.admin.restoring.guard.list_offsets", offsets_before_a_write)
        with pytest.raises(OtherProducer):
            partition.guard().close()

    def test_a_seal_lasts_until_the_restore_writes(self, partition):
        (guard := partition.guard()).seal()
        assert marker_of(partition.topic().configs).closure == "sealed"
        guard.close()
        assert partition.topic().configs == {"retention.ms": "-1"}

    def test_other_writers_are_denied_until_the_topic_is_opened(self, logctl, partition, monkeypatch):
        def denied():
            acls = logctl("acl list --topic @ -o json").json["acls"]
            return {acl["principal"] for acl in acls if acl["permission"] == "deny"}

        monkeypatch.setattr(type(partition.cluster.client), "principal", "User:ANONYMOUS")
        acls = "--principal User:ANONYMOUS --principal User:shop --operation all --topic @ -y"
        logctl(f"acl grant {FIRST_ACL} {acls}")
        guard = partition.guard()
        for begin in guard.close, guard.seal, lambda: guard.before_creation({}):
            begin()
            wait_until(lambda: denied() == {"User:shop", "User:logctl-restore/User:shop"}, "the denial")
            guard.open()
            wait_until(lambda: not denied(), "the end of the denial")
        logctl(f"acl revoke {LAST_ACL} {acls}")
