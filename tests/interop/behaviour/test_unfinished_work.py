"""A job is killed and loses its home. Another operator of the shared cluster sees its work, and ends it."""

import os
import shutil
import subprocess
from contextlib import contextmanager

import pytest
from confluent_kafka import Producer
from confluent_kafka.admin import AdminClient, ConfigResource
from support.clusters.engine_matrix import BESIDE_OTHER_TESTS, only
from support.fixtures.cli import command, environment
from support.team import Operator, share, team_table, wait_for_slow_brokers
from support.waiting import settles, wait_until

from logctl.admin.journal.lease import lease_owners
from logctl.admin.journal.tables import DocumentTable
from logctl.admin.journal.team_topics import JOURNAL_TOPIC, LEASE_PREFIX, OPEN_WORK, STATE_TOPIC
from logctl.client.consuming.group_member import ask_coordinator, leave_request
from logctl.client.coordinators import Coordinators, GroupMetadata
from logctl.client.deadline import Deadline
from logctl.client.routing import leaderless


class Site:
    """A cluster with an operator, jobs, and an independent client."""

    def __init__(self, cluster, folder):
        self.cluster, self.folder = cluster, folder
        self.operator = Operator(cluster.bootstrap, folder / "operator")
        self.admin = AdminClient({"bootstrap.servers": cluster.bootstrap})

    def settings(self, kind, name):
        self.cluster.settle()
        [described] = self.admin.describe_configs([ConfigResource(kind, name)]).values()
        return {entry.name: entry.value for entry in described.result(30).values() if entry.source in (1, 2)}

    def throttles(self, *topics):
        resources = [*(("broker", name) for name in "123"), *(("topic", name) for name in topics)]
        return {value for named in resources for name, value in self.settings(*named).items() if "throttled" in name}

    def replicas(self, topic):
        self.cluster.settle()
        return [
            entry.replicas for _, entry in sorted(self.admin.list_topics(topic, 30).topics[topic].partitions.items())
        ]

    def filled(self, topic):
        """Create a topic whose two partitions on broker 1 cannot be moved at 1 KiB/s."""
        self.operator("topic", "create", topic, "--replica-assignment", "1,1")
        producer = Producer({"bootstrap.servers": self.cluster.bootstrap})
        for number in range(16):
            producer.produce(topic, os.urandom(600_000), partition=number % 2)
        assert not producer.flush(60)
        return topic

    @contextmanager
    def job(self, *words):
        """Run a command with a new home. At the end, kill the process and delete the home."""
        job = Operator(self.cluster.bootstrap, self.folder / os.urandom(4).hex())
        with subprocess.Popen(command(*words), env=environment(job.bootstrap, job.env)) as process:
            try:
                yield process
            finally:
                process.kill()
        shutil.rmtree(job.home)

    def wait_for_move(self, topic):
        wait_until(lambda: max(map(len, self.replicas(topic))) == 2, "the move to begin")

    def open_ids(self):
        with team_table(self.cluster.bootstrap, OPEN_WORK) as (_, table):
            return {name.partition("/")[0] for name in table.names()}

    def expire_lease(self):
        """End the lease of the only open work, as the coordinator would after 15 s, and return the work's id."""
        [work_id] = self.open_ids()
        with team_table(self.cluster.bootstrap, OPEN_WORK) as (cluster, _):
            for group, owner in lease_owners(cluster, [LEASE_PREFIX + work_id], Deadline(30)).items():
                request = leave_request(GroupMetadata(group, "", -1, owner))
                ask_coordinator(Coordinators(cluster), group, request, Deadline(30), ())
        return work_id

    def remedies(self):
        [health] = self.operator.json("cluster", "health", code=None)["clusters"]
        causes = [cause for cause in health["causes"] if cause["kind"] == "change-abandoned"]
        return [remedy["command"].partition(" -b ")[0] for cause in causes for remedy in cause["remedies"]]


@pytest.fixture
def site(cluster, tmp_path, monkeypatch):
    wait_for_slow_brokers(monkeypatch)
    monkeypatch.setattr("logctl.admin.moves.facts._SAMPLE_S", 0.001)
    site = Site(cluster, tmp_path)
    share(site.operator)
    cluster.settle()
    yield site
    for deleted in site.admin.delete_topics([JOURNAL_TOPIC, STATE_TOPIC]).values():
        deleted.result(30)
    del site.admin


def move(topic, rate):
    return "reassign", "move", topic, "--to", "2", "--throttle", rate, "--batch", "1", *BESIDE_OTHER_TESTS, "-y"


@only("ours3", "apache3")
def test_a_killed_move_is_named_and_finished_by_a_new_command(site, fresh):
    topic = site.filled(fresh("moved"))
    with site.job(*move(topic, "1KiB")):
        site.wait_for_move(topic)
        assert site.remedies() == []
    plan_id = site.expire_lease()
    assert site.remedies() == [f"logctl audit {verb} {plan_id}" for verb in ("resume", "undo", "close")]
    assert plan_id in site.operator("reassign", "list").out
    site.operator(*move(topic, "1GiB"))
    assert (site.replicas(topic), site.throttles(topic), site.open_ids()) == ([[2], [2]], set(), set())


@only("ours3")
def test_overlapping_moves_keep_the_lower_rate_until_the_last_ends(site, fresh):
    topic, empty = site.filled(fresh("slow")), fresh("quick")
    site.operator("topic", "create", empty, "--replica-assignment", "2:1")
    with site.job(*move(topic, "1KiB")):
        site.wait_for_move(topic)
        second = site.operator("reassign", "move", empty, "--to", "2,3", *BESIDE_OTHER_TESTS, "-y")
        assert "both share 1.0 KiB/s" in second.err
        assert "stays for another reassignment" in second.err
        assert site.throttles(empty) == {"1024"}
    site.expire_lease()
    site.operator("reassign", "cancel", topic, "-y")
    assert (site.replicas(topic), site.throttles(topic), site.open_ids()) == ([[1], [1]], set(), set())


@only("apache")
@pytest.mark.parametrize("is_closed", [False, True])
def test_a_killed_trigger_is_restored_or_closed(site, fresh, is_closed, monkeypatch):
    topic, own = fresh("prices"), {"cleanup.policy": "compact", "segment.ms": "86400000"}
    site.operator("topic", "create", topic, *(f"--config={name}={value}" for name, value in own.items()))
    with site.job("compact", "trigger", topic, "--close-segments", "-y"):
        settles(lambda: site.settings("topic", topic)["segment.ms"], "10000")
    with monkeypatch.context() as unread:
        unread.setattr("logctl.admin.journal.merged.lease_owners", lambda _, groups, deadline: dict.fromkeys(groups))
        assert site.remedies() == []
    plan_id = site.expire_lease()
    assert "logctl compact restore" in site.remedies()
    assert site.operator.json("state", "export", "--topic", topic)["topics"][0]["configs"] == own
    with monkeypatch.context() as offline:
        offline.setattr(DocumentTable, "refresh", lambda table, *_: leaderless([table.place]))
        site.operator("compact", "restore", topic, "-y", code=5)
    if is_closed:
        assert "does not remove the temporary settings" in site.operator("audit", "close", plan_id, "-y").err
        del own["segment.ms"]
    site.operator("compact", "restore", topic, "-y")
    assert (site.settings("topic", topic), site.open_ids()) == (own, set())
