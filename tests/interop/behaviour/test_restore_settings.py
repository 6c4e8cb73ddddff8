"""A restore sets only what its records need, notices other clients' changes, and can be finished on any machine."""

import shlex
from contextlib import closing, contextmanager
from unittest.mock import patch

import pytest
from confluent_kafka import Producer, TopicPartition
from confluent_kafka.admin import AdminClient, AlterConfigOpType, ConfigEntry, ConfigResource
from support.change_laws.operator import Crash, Operator
from support.clients import PATIENCE_S
from support.clients.backups import read_topic
from support.clusters.engine_matrix import APACHE, ONE_NODE, OURS, only

from logctl.admin.restoring.guard import RestoreGuard
from logctl.admin.restoring.interim import UNFINISHED_SIGN
from logctl.client.deadline import now_ms
from logctl.client.producing.batch_sender import MAX_IN_FLIGHT
from logctl.common.errors import OperationFailed
from logctl.services.backup.admin import restore_settings
from logctl.services.backup.admin.restore_ledger import RestoreLedger
from logctl.services.backup.admin.retries import parallel_requests
from logctl.services.backup.model.store import BackupStore
from logctl.tier.folder_store import FolderStore
from logctl.tier.store import StoreFault

DAY_MS = 86_400_000
APPEND_TIME = "message.timestamp.type=LogAppendTime"


class Site:
    """A topic of two partitions, a store, and operators on several machines. `@` stands for the topic."""

    def __init__(self, cluster, topic, folder):
        address, self._barrier = cluster.bootstrap, cluster.barrier
        self.address, self.topic, self._folder = address, topic, folder
        self.admin = AdminClient({"bootstrap.servers": address})
        (folder / "store").mkdir()
        self.save, self.restore = (
            f"backup {verb} --store {folder}/store --topic @ -y" for verb in ("create", "restore")
        )

    def __call__(self, line, code=0, machine="first"):
        result = Operator(self._folder / machine, self.address).run(line.replace("@", self.topic))
        assert result.code == code, result.out + result.err
        self._barrier.wait()
        return result

    def lose(self, *settings, later="", keys="abc", age_ms=DAY_MS):
        """Create, fill, save and delete the topic. `later`: settings that follow the records. `-` is no key."""
        self("topic create @ --partitions 2 " + " ".join(f"--config {setting}" for setting in settings))
        with closing(Producer({"bootstrap.servers": self.address, "batch.num.messages": 1})) as producer:
            producer.list_topics(self.topic, PATIENCE_S)
            for number in range(2):
                for index, key in enumerate(keys):
                    producer.produce(
                        self.topic, b"%300d" % index, key.strip("-") or None, number, timestamp=now_ms() - age_ms
                    )
            assert not producer.flush(PATIENCE_S)
        if later:
            self(f"config set --topic @ {later} -y --allow batches-refused,keyless-records")
        self.saved = self.state()
        self(self.save)
        self("topic delete @ -y")

    def settings(self):
        return self("topic describe @ -o json").json["topics"][0]["configs"]

    def state(self):
        return self.settings(), read_topic(self.address, self.topic)

    def alter(self, name, value):
        """Change a setting as another tool does."""
        edit = ConfigEntry(name, value, incremental_operation=AlterConfigOpType.SET)
        resource = ConfigResource("topic", self.topic, incremental_configs=[edit])
        self.admin.incremental_alter_configs([resource])[resource].result(PATIENCE_S)
        self._barrier.wait()

    def crash(self):
        def crash():
            raise Crash

        with between_partitions(crash), pytest.raises(Crash):
            self(self.restore)

    def causes(self):
        [health] = Operator(self._folder / "first", self.address).run("cluster health -o json").json["clusters"]
        return [cause for cause in health["causes"] if cause["subject"] == f"topic {self.topic}"]


@contextmanager
def between_partitions(function):
    appender = RestoreGuard.appender

    def disturbed(guard, number, *arguments):
        if number == 1:
            function()
        return appender(guard, number, *arguments)

    with patch.object(RestoreGuard, "appender", disturbed):
        yield


@pytest.fixture
def site(cluster, fresh, tmp_path, monkeypatch):
    def close(guard, changes=None, close=RestoreGuard.close):
        close(guard, changes)
        cluster.barrier.wait()  # in place of the watch, during which a leader applies the settings

    monkeypatch.setattr(RestoreGuard, "close", close)
    monkeypatch.setattr("logctl.admin.restoring.guard._WATCH_S", 0.001)
    yield (site := Site(cluster, fresh("restored"), tmp_path))
    site("topic delete @ --if-exists -y")


@pytest.fixture
def without_markers(monkeypatch):
    """Make restores treat logctl's brokers as other brokers."""
    monkeypatch.setattr("logctl.client.admin.builds._all_brokers", lambda *_: False)


@ONE_NODE
def test_records_come_back_that_the_final_settings_would_refuse(site):
    limit = "message.timestamp.after.max.ms"
    later = f"{limit}=1000 max.message.bytes=200 cleanup.policy=compact {APPEND_TIME}"
    site.lose(f"{limit}=9d", later=later, keys="-ab", age_ms=-DAY_MS)
    site(site.restore)
    assert site.state() == site.saved


@only(OURS)
@pytest.mark.parametrize(("days", "age_days", "final_days"), [(30, 29.5, 30), (25, 26, 27), (30, 31, None)])
@pytest.mark.usefixtures("without_markers")
def test_the_plan_keeps_within_a_cap_on_retention(site, monkeypatch, days, age_days, final_days):
    def capped(session, topic, dry):
        is_allowed = 0 <= int(topic["configs"]["retention.ms"]) <= 30 * DAY_MS
        return {topic["name"]: None if is_allowed else OperationFailed("at most 30 days")}

    with patch("logctl.services.backup.admin.restore_settings.now_ms", lambda: now_ms() + int(age_days * DAY_MS)):
        site.lose(f"retention.ms={days}d", age_ms=0)
        monkeypatch.setattr(restore_settings, "create", capped)
        line = f"{site.restore} --dry-run -o json"
        if final_days is None:
            option = f"--config retention.ms={days * DAY_MS}"
            assert option in site(f"{site.restore} --dry-run", 1).err
            line += f" {option}"
        [step] = site(line).json["steps"]
    assert int(step["arguments"]["topic"]["configs"]["retention.ms"]) // DAY_MS == (final_days or days)
    assert step["arguments"]["interim_configs"] == {"compression.type": "producer", "max.message.bytes": "1048588"}


@ONE_NODE
def test_a_changed_setting_fails_the_restore_and_is_named(site, cluster):
    before = -1 if cluster.name == OURS else 7 * DAY_MS
    site.lose("retention.ms=7d")
    with between_partitions(lambda: site.alter("retention.ms", "500000000")):
        assert f"retention.ms from {before} to 500000000" in site(site.restore, 1).err
    site(site.restore)
    assert site.state() == site.saved


@ONE_NODE
def test_replaced_timestamps_fail_the_restore(site, cluster):
    site.lose("max.message.bytes=800", later=APPEND_TIME, keys="a" * 30)  # each record is a batch
    with between_partitions(lambda: site.alter(*APPEND_TIME.split("="))):
        error = site(site.restore, 1).err
    assert "has replaced the timestamps" in error
    assert "from CreateTime to LogAppendTime" in error
    assert len(site.state()[1][1]) <= (MAX_IN_FLIGHT + 1 if cluster.name == OURS else 1)
    site("topic delete @ -y")
    site(site.restore)
    assert site.state() == site.saved


@ONE_NODE
def test_lost_records_fail_the_restore_although_the_settings_look_right(site):
    site.lose()
    cut = TopicPartition(site.topic, 0, 2)
    with between_partitions(lambda: [done.result() for done in site.admin.delete_records([cut]).values()]):
        assert "has lost restored records" in site(site.restore, 1).err


@only(APACHE)
def test_the_store_shows_other_machines_an_unfinished_restore(site, tmp_path):
    site.lose("cleanup.policy=compact", "max.message.bytes=800", age_ms=400 * DAY_MS)
    site.crash()
    assert site.settings() == {**site.saved[0], "compression.type": "producer"}  # an interim value, but no sign
    assert "unfinished restore" in site(site.save, machine="job").err
    with patch.object(RestoreLedger, "unfinished_among", return_value=[]):  # a job of release 0.6.0
        site(site.save, machine="job")
    site(site.restore, machine="second")
    assert site.state() == site.saved
    assert "unfinished restore" not in site(site.save).err
    points = BackupStore(FolderStore(tmp_path / "store"), parallel_requests).points().points
    assert [point["unfinished"] for point in points] == [[], [site.topic], [site.topic], []]


@only(APACHE)
def test_another_machine_continues_from_a_read_only_store_after_a_confirmation(site):
    site.lose(APPEND_TIME)
    with patch.object(FolderStore, "put", side_effect=StoreFault("read-only")):
        site.crash()
        site(site.restore.removesuffix(" -y"), 5, "second")
        site(site.restore, machine="second")
    assert site.state() == site.saved


@only(APACHE)
def test_a_finished_restore_of_the_first_records_is_not_continued(site):
    site.lose()
    site(f"{site.restore} --end-offset 1=1")
    site(site.restore, 5, "second")


@only(OURS)
def test_a_killed_restore_stays_unfinished_when_another_client_reverts_the_settings(site):
    site.lose()
    site.crash()
    site(f"config unset --topic @ {' '.join(site.settings())} -y", machine="reconciler")
    assert len(site.causes()) == 1
    assert "unfinished restore" in site(site.save, machine="job").err
    site(site.restore, machine="second")
    assert site.state() == site.saved


@ONE_NODE
def test_the_first_machine_claims_no_work_that_another_machine_has_done(site):
    site.lose(APPEND_TIME)
    site.crash()
    site(site.restore, machine="second")
    assert "interim" not in str(site.causes())
    repeated = site(site.restore)
    assert "already has the backup's 6 records" in repeated.out + repeated.err
    assert site.causes() == []


@ONE_NODE
def test_health_shows_how_to_give_up(site):
    site.lose(APPEND_TIME)
    site.crash()
    assert "CreateTime" not in site("state export --kind topics --topic @").out
    [cause] = site.causes()
    for remedy in cause["remedies"][1:]:
        site(shlex.join([*shlex.split(remedy["command"])[1:], "-y"]))
    assert (site.causes(), site.settings()) == ([], site.saved[0])
    assert "unfinished restore" not in site(site.save, machine="job").err


@only(APACHE)
def test_a_restore_with_the_interim_settings_of_0_6_0_is_finished(site):
    site.lose("cleanup.policy=compact")
    with (
        patch("logctl.services.backup.admin.restore_topic.SettingsChoice.interim") as interim,
        patch.object(RestoreLedger, "begin"),
    ):
        interim.return_value = UNFINISHED_SIGN
        site.crash()
    site(site.restore.removesuffix(" -y"), machine="second")
    assert site.state() == site.saved


@only(OURS)
@pytest.mark.usefixtures("without_markers")
def test_a_restore_is_continued_after_a_compaction(site):
    site.lose("cleanup.policy=compact", "max.message.bytes=800", keys="aabcb")
    site.crash()
    site("compact trigger @ --wait -y")
    site(site.restore, machine="second")
    (_, present), (_, saved) = site.state(), site.saved
    assert (present[0], present[1]) == ([saved[0][index] for index in (1, 3, 4)], saved[1])


@ONE_NODE
@pytest.mark.usefixtures("without_markers")
def test_a_compacted_topic_comes_back_with_a_later_record_without_a_key(site):
    site.lose("max.message.bytes=800", later="cleanup.policy=compact", keys="ab-cd")
    site(site.restore)
    assert site.state() == site.saved


@only(OURS)
def test_a_seal_that_0_6_0_has_saved_is_not_restored(site):
    with patch("logctl.services.backup.admin.source.unmarked", lambda values, _: values):
        site.lose(later="max.message.bytes=78 compression.type=gzip")
    assert "while it was sealed" in site(site.restore).err
    assert site.state() == ({}, site.saved[1])
