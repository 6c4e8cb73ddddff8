"""Reassignments and their accidents, on three Apache brokers, three logctl nodes, and five in two racks.

After each test Apache's own script sees no reassignment, and librdkafka no throttle but the operator's own.
"""

import itertools
import json
import os
import signal
import subprocess
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager, suppress
from pathlib import Path

import pytest
from confluent_kafka import KafkaException, Producer
from confluent_kafka.admin import AdminClient, AlterConfigOpType, ConfigEntry, ConfigResource, ConfigSource
from support.clients.steady_load import steady_load
from support.clients.tools import shared_tools
from support.clusters.apache import quick_environment
from support.clusters.real_cluster import running_nodes
from support.command_runner import run_command
from support.killed_commands import Kill, KillableCommands
from support.ports import free_ports_in_a_row
from support.waiting import settles

from logctl.local import local_nodes, start_options

CLUSTERS = {"apache3": ("apache", "   "), "ours3": ("logctl", "   "), "ours5": ("logctl", "ababb")}
"""The engine, and the rack of each node."""
EVERY_CLUSTER = [pytest.param(name, marks=pytest.mark.xdist_group(f"moving {name}")) for name in CLUSTERS]
on_three_nodes = pytest.mark.parametrize("nodes", EVERY_CLUSTER[:2], indirect=True, scope="module")
"""For tests that name every broker of a move, so that racks and further nodes change nothing."""
SETTINGS = {
    "replica.fetch.max.bytes": "65536",
    "replica.fetch.wait.max.ms": "100",
    "replica.fetch.backoff.ms": "100",
    "replication.quota.window.num": "2",
    "broker.heartbeat.interval.ms": "500",
    "broker.session.timeout.ms": "5000",
    "offsets.topic.replication.factor": "9",  # so that it is never created, and goals concern one topic
    "min.insync.replicas": "1",
}
OWN_RATE = {"leader.replication.throttled.rate": "777000777"}
OWN_LIST = {"follower.replication.throttled.replicas": "9:1,0:2"}
SLOW = ("--throttle", "20KiB")
ANY_DISK = ("--allow", "disk")
"""The disk of the machine may be nearly full."""
_numbers = itertools.count()


class MovingCluster:
    def __init__(self, commands, folder, ports):
        self.commands, self.folder, self.size = commands, folder, len(ports)
        self.address = ",".join(f"127.0.0.1:{port}" for port in ports)
        self.env = {"LOGCTL_BOOTSTRAP_SERVER": self.address, **quick_environment()}
        self.topic = ""
        self.connect()

    def connect(self):
        """Replace the admin client, which may remember a broker that an earlier test killed."""
        self.admin = AdminClient({"bootstrap.servers": self.address, "log_level": 0, "reconnect.backoff.max.ms": 200})

    def __call__(self, *words, code=0, kill=None, journal="here"):
        done = self.commands.run(*map(str, words), env=self.environment(journal), kill=kill)
        assert code in (None, done.code), done
        return done

    def environment(self, journal):
        return self.env | {"XDG_STATE_HOME": str(self.folder / journal / self.topic)}

    def create(self, assignment, records=1):
        """A new topic with so many records of 50 KB in each partition."""
        self.topic = f"moved-{next(_numbers)}"
        self(
            "topic",
            "create",
            self.topic,
            "--replica-assignment",
            assignment,
            "--config",
            *map("=".join, OWN_LIST.items()),
        )
        producer = Producer({"bootstrap.servers": self.address, "batch.num.messages": 1, "log_level": 0})
        for partition, _ in itertools.product(range(assignment.count(",") + 1), range(records)):
            producer.produce(self.topic, bytes(50_000), partition=partition)
        assert producer.flush(60) == 0

    def partitions(self):
        return [one for _, one in sorted(self.admin.list_topics(timeout=30).topics[self.topic].partitions.items())]

    def has(self, *replicas):
        settles(lambda: [one.replicas for one in self.partitions()], list(replicas))

    def throttles(self):
        resources = [
            ConfigResource("topic", self.topic),
            *(ConfigResource("broker", str(n + 1)) for n in range(self.size)),
        ]
        dynamic = ConfigSource.DYNAMIC_BROKER_CONFIG.value, ConfigSource.DYNAMIC_TOPIC_CONFIG.value
        return {
            (one.name, name): entry.value
            for one in resources
            for name, entry in self.admin.describe_configs([one])[one].result(30).items()
            if entry.source in dynamic and ("throttled" in name or "log.dirs" in name)
        }

    def status(self):
        done = run_command("reassign", "verify", "-o", "json", env=os.environ | self.environment("here"))
        return json.loads(done.out)["reassignments"][0] if done.out else {"state": done.err, "stuck": None}

    def begin_slowly(self, *goal):
        """Kill logctl while its first wave moves."""
        with ThreadPoolExecutor() as aside:
            run = aside.submit(self, "reassign", "execute", *goal, *SLOW, *ANY_DISK, "-y", code=-9)
            settles(lambda: run.result() if run.done() else self.status()["state"], "moving", 60)
            journal = (self.folder / "here" / self.topic / "logctl" / "journal.jsonl").read_text()
            pids = [entry["pid"] for entry in map(json.loads, journal.splitlines()) if entry["event"] == "planned"]
            os.kill(pids[-1], signal.SIGKILL)

    def lists(self, node_id):
        """None when librdkafka has asked the node that was killed."""
        with suppress(KafkaException):
            return node_id in self.admin.list_topics(timeout=2).brokers

    @contextmanager
    def without(self, node_id):
        data = self.folder / "data"
        os.kill(next(node.pid for node in local_nodes.nodes_in(data) if node.node_id == node_id), signal.SIGKILL)
        try:
            settles(lambda: self.lists(node_id), False, 60)
            yield
        finally:
            self("node", "start", node_id, "--data", data, "--detach", "--timeout", "120s")
        settles(lambda: self.lists(node_id), True, 60)


@pytest.fixture(scope="module")
def commands():
    with KillableCommands() as found:
        yield found


@pytest.fixture(scope="module")
def tools():
    return shared_tools()


@pytest.fixture(scope="module", params=EVERY_CLUSTER)
def nodes(request, commands, tmp_path_factory):
    engine, racks = CLUSTERS[request.param]
    port = free_ports_in_a_row(len(racks))
    cluster = MovingCluster(commands, tmp_path_factory.mktemp("moving"), range(port, port + len(racks)))
    data = cluster.folder / "data"
    of_nodes = {node_id: {"broker.rack": rack} for node_id, rack in enumerate(racks.strip(), 1)}
    start_options.save(data, start_options.StartOptions(settings=SETTINGS, of_nodes=of_nodes))
    try:
        cluster(
            "up",
            "--engine",
            engine,
            "--nodes",
            len(racks),
            "--port",
            port,
            "--data",
            data,
            "--detach",
            "--timeout",
            "3m",
        )
        cluster("config", "set", "--broker", "2", *map("=".join, OWN_RATE.items()), "-y")
        yield cluster
    finally:
        for node in local_nodes.nodes_in(data):
            with suppress(ProcessLookupError, TypeError):
                os.kill(node.pid, signal.SIGKILL)


@pytest.fixture
def logctl(nodes, tools):
    nodes.connect()
    yield nodes
    try:
        listed = tools.run("reassign.ReassignPartitionsCommand", "--bootstrap-server", nodes.address, "--list")
        assert "No partition reassignments found" in listed.stdout
        own = {("2", *OWN_RATE): "777000777", (nodes.topic, *OWN_LIST): "9:1,0:2"}
        settles(nodes.throttles, own)
    finally:
        nodes("topic", "delete", nodes.topic, "-y")


def test_a_node_is_drained_under_load_and_gets_its_replicas_back(logctl, tools, tmp_path):
    logctl.create("3:2,2:3,1:2,2:1", records=5)
    file = tmp_path / "drain.json"
    [plan] = json.loads(logctl("reassign", "plan", "--drain", 3, "--save", file, "-o", "json").out)["plans"]
    assert plan["copied_bytes"] == plan["least_bytes"] > 500_000
    assert "2 partitions in 2 waves" in logctl("reassign", "show", file, "--batch", 1, "--throttle", "none").out
    assert "not started" in logctl("reassign", "verify", file, code=6).out
    with steady_load(logctl.address, logctl.topic):
        logctl("reassign", "execute", file, "--batch", 1, *ANY_DISK, "-y")
        logctl.has([1, 2], [2, 1], [1, 2], [2, 1])
        verify = "--verify", "--preserve-throttles", "--reassignment-json-file", str(file)
        verified = tools.run("reassign.ReassignPartitionsCommand", "--bootstrap-server", logctl.address, *verify)
        assert verified.stdout.count("is completed") == 2
        assert "done, 2 of 2 partitions" in logctl("reassign", "verify").out
        logctl("reassign", "rollback", file, "--throttle", "none", *ANY_DISK, "-y", journal="elsewhere")
    logctl.has([3, 2], [2, 3], [1, 2], [2, 1])
    settles(lambda: [one.leader for one in logctl.partitions()], [3, 2, 1, 2])
    assert len(logctl("reassign", "list", "-o", "name").out.split()) == 1


def test_the_replication_factor_is_doubled_and_halved(logctl):
    logctl.create("1,2,3")
    logctl("topic", "alter", logctl.topic, "--replication-factor", 2, *ANY_DISK, "-y")
    settles(lambda: [len(one.isrs) for one in logctl.partitions()], [2, 2, 2])
    follower = logctl.partitions()[0].replicas[1]
    logctl("partition", "transfer-leader", f"{logctl.topic}:0", "--to", follower, "-y")
    settles(lambda: logctl.partitions()[0].leader, follower)
    logctl("topic", "alter", logctl.topic, "--replication-factor", 1, "--throttle", "none", "-y")
    logctl.has([follower], [2], [3])


def test_a_cordoned_node_gets_no_partition_until_it_is_undrained(logctl):
    logctl.create("3,1,1,1,1")
    logctl("node", "drain", 3, "--cordon", *ANY_DISK, "-y")

    def new_partitions_avoid_it():
        count = len(logctl.partitions())
        logctl("topic", "alter", logctl.topic, "--partitions", count + logctl.size, "-y")
        settles(lambda: len(logctl.partitions()), count + logctl.size)
        return not any(3 in one.replicas for one in logctl.partitions()[count:])

    settles(new_partitions_avoid_it, True)
    assert "cordoned" in logctl("node", "fill", 3, "-y", code=1).err
    logctl("node", "undrain", 3, *ANY_DISK, "-y")
    settles(lambda: any(3 in one.replicas for one in logctl.partitions()), True)


@on_three_nodes
def test_a_run_that_is_killed_at_any_step_is_finished_or_undone(logctl, tmp_path):
    """Each of the four steps has two entries in the journal; before the second it is done but not known to be."""
    logctl.create("1:2,2:1")
    plan = logctl("reassign", "execute", "--replace", "1=3", "--batch", 1, *ANY_DISK, "--dry-run", "-o", "json").out
    (tmp_path / "plan").write_text(plan)
    before = logctl.throttles()
    for entry, finishes in itertools.product((2, 4, 6, 8), (True, False)):
        logctl("reassign", "execute", "--plan", tmp_path / "plan", "-y", kill=Kill(entry, "before"), code=-9)
        if finishes:
            logctl("audit", "resume", "last", "-y")
            logctl.has([3, 2], [2, 3])
            settles(logctl.throttles, before)
        logctl("audit", "undo", "last", "-y")
        logctl.has([1, 2], [2, 1])
        settles(logctl.throttles, before)


@on_three_nodes
def test_the_next_run_removes_the_throttles_of_one_that_was_killed(logctl):
    logctl.create("1:2", records=100)
    logctl.begin_slowly("--replace", "1=3")
    assert {name for name, _ in logctl.throttles()} == {logctl.topic, "1", "2", "3"}
    [seen] = json.loads(logctl("reassign", "status", "-o", "json", code=6, journal="elsewhere").out)["reassignments"]
    assert (seen["throttle_bytes_per_second"], seen["total_bytes"]) == (20_480, logctl.status()["total_bytes"])
    assert seen["left_least_ms"] < seen["left_ms"] < seen["left_most_ms"]
    assert "is still running, so its throttles are kept" in logctl("reassign", "throttle", "clear").err
    logctl("reassign", "throttle", "set", "100MiB")
    rounds = logctl("reassign", "status", "--watch", "200ms", "-o", "json").out.splitlines()
    assert json.loads(rounds[-1])["reassignments"][0]["throttled_topics"] == [logctl.topic]
    assert "yes" in logctl("reassign", "throttle", "show", "--columns", "LEFT-OVER").out
    logctl("reassign", "execute", "--replace", "3=1", *ANY_DISK, "-y")


@on_three_nodes
def test_the_same_command_continues_its_plan_so_that_all_of_it_is_rolled_back(logctl, tmp_path):
    logctl.create("1:2,2:1")
    command = "reassign", "execute", "--replace", "1=3", "--batch", 1, *ANY_DISK, "-y"
    logctl(*command, kill=Kill(6, "before"), code=-9)
    assert "continuing the interrupted plan" in logctl(*command).err
    logctl.has([3, 2], [2, 3])
    saved = logctl("reassign", "plan", "--replace", "3=1", "--batch", 8, "--throttle", "none", "--save", tmp_path / "p")
    assert "--throttle none --batch 8" in saved.err
    logctl("reassign", "rollback", "last", "--throttle", "none", *ANY_DISK, "-y")
    logctl.has([1, 2], [2, 1])


@pytest.mark.parametrize("nodes", EVERY_CLUSTER[1:2], indirect=True, scope="module")
def test_a_killed_drain_and_its_killed_rollback_are_continued_by_the_same_commands(logctl):
    logctl.create("1:2,2:1")
    drain, rollback = ("node", "drain", 1), ("reassign", "rollback", "last")
    for command, held in ((drain, {2, 3}), (rollback, {1, 2})):
        words = *command, "--batch", 1, *ANY_DISK, "-y"
        logctl(*words, kill=Kill(6, "before"), code=-9)
        assert "continuing the interrupted plan" in logctl(*words).err
        settles(lambda: [set(partition.replicas) for partition in logctl.partitions()], [held, held])


@pytest.mark.parametrize("nodes", EVERY_CLUSTER[1:2], indirect=True, scope="module")
def test_another_operator_who_finishes_a_killed_run_is_told_of_its_throttles_and_clears_them(logctl):
    logctl.create("1:2", records=100)
    logctl.begin_slowly("--replace", "1=3")
    finish = "reassign", "execute", "--replace", "1=3", "--throttle", "100MiB", *ANY_DISK, "-y"
    closing_line = logctl(*finish, journal="elsewhere").err.splitlines()[-1]
    assert "another throttle stays on brokers 1, 2, 3 (lowest rate: 20.0 KiB/s)" in closing_line
    logctl("reassign", "throttle", "clear", "--all", "-y", journal="elsewhere")
    settles(logctl.throttles, {})
    logctl("audit", "undo", "last", "-y", journal="elsewhere")
    logctl("reassign", "throttle", "clear")


@on_three_nodes
def test_another_operator_sees_left_throttles_and_the_first_resumes_after_a_new_rate(logctl):
    logctl.create("1:2", records=20)
    logctl.begin_slowly("--replace", "1=3")
    logctl("reassign", "throttle", "set", "100MiB")
    logctl.has([3, 2])
    shown = json.loads(logctl("reassign", "throttle", "show", "-o", "json", journal="elsewhere").out)["throttles"]
    assert {(one["plan_id"], one["left_over"]) for one in shown if "replication" in one["setting"]} == {(None, True)}
    assert "on brokers 1, 2, 3 stays" in logctl("reassign", "throttle", "clear", journal="elsewhere").err
    assert "throttles of the reassignment are removed" in logctl("audit", "resume", "last", "-y").err


@pytest.mark.parametrize("undo", [("audit", "undo", "last"), ("reassign", "rollback", "last", "--throttle", "none")])
@on_three_nodes
def test_a_wave_that_is_moving_is_taken_back(logctl, undo):
    logctl.create("1:2", records=100)
    logctl.begin_slowly("--replace", "1=3")
    logctl(*undo, "-y")
    logctl.has([1, 2])


@on_three_nodes
def test_a_destination_dies_midway(logctl):
    logctl.create("1:2", records=100)
    logctl.begin_slowly("--replace", "1=3")
    with logctl.without(3):
        settles(lambda: logctl.status()["stuck"], "broker 3 is down")
        assert logctl.status()["left_ms"] is None
        assert "broker 3 does not answer and keeps the replication throttle" in logctl("reassign", "cancel", "-y").err
    settles(lambda: sorted(logctl.partitions()[0].replicas), [1, 2])
    settles(lambda: "throttles of the reassignment are removed" in logctl("reassign", "throttle", "clear").err, True)


def test_a_source_dies_so_that_cancelling_is_refused_and_it_is_replaced(logctl):
    logctl.create("2:1,1:2", records=100)
    logctl.begin_slowly("--replace", "1=3", "--batch", 1)
    with logctl.without(1):
        for verb in (["cancel"], ["rollback", "last", "--throttle", "none"]):
            assert "would return partitions to brokers that are down" in logctl("reassign", *verb, "-y", code=5).err
        logctl("reassign", "execute", "--replace", "1=3", "--throttle", "100MiB", *ANY_DISK, "-y")
        logctl.has([2, 3], [3, 2])
    settles(lambda: "throttles of the reassignment are removed" in logctl("reassign", "throttle", "clear").err, True)


@pytest.fixture
def small_disk(tmp_path):
    path = local_nodes.log_dir_of(tmp_path, 3)
    path.mkdir()
    if subprocess.call(["mount", "-t", "tmpfs", "-o", "size=64m", "tmpfs", path], stderr=subprocess.DEVNULL):
        pytest.skip("a small disk needs the right to mount")
    yield path
    subprocess.check_call(["umount", "-l", path])


def leave_free(folder: Path, free_bytes):
    volume = os.statvfs(folder)
    (folder / "ballast").write_bytes(bytes(volume.f_bavail * volume.f_frsize - free_bytes))


def test_a_destination_disk_is_full(commands, tmp_path, small_disk):
    with running_nodes(tmp_path, 3, SETTINGS) as running:
        logctl = MovingCluster(commands, tmp_path, [node.port for node in running.values()])
        logctl.create("1:2", records=200)
        before = logctl.throttles()
        logctl.begin_slowly("--replace", "1=3")
        leave_free(small_disk, 3 << 20)
        assert logctl.status()["stuck"] == "the disk of broker 3 has no room to finish copying a reassigned partition"
        logctl("reassign", "cancel", "-y")
        settles(logctl.throttles, before)
        refused = logctl("reassign", "execute", "--drain", 1, "-y", code=5).err
        assert "not enough disk space for 9.6 MiB of replicas for broker 3" in refused
        (small_disk / "ballast").unlink()
        logctl("reassign", "execute", "--drain", 1, "-y")
        settles(lambda: sorted(logctl.partitions()[0].replicas), [2, 3])


@on_three_nodes
def test_a_move_keeps_its_throttle_and_factor_and_outlives_a_deleted_topic(logctl, tmp_path):
    logctl.create("1", records=100)
    doomed, setting = logctl.topic, "leader.replication.throttled.replicas"
    logctl.create("1")
    partitions = [{"topic": topic, "partition": 0, "replicas": [3]} for topic in (doomed, logctl.topic)]
    (plan := tmp_path / "plan.json").write_text(json.dumps({"version": 1, "partitions": partitions}))
    removal = ConfigEntry(setting, None, incremental_operation=AlterConfigOpType.DELETE)
    resource = ConfigResource("topic", doomed, incremental_configs=[removal])

    def beside(*words):
        return run_command(*words, env=os.environ | logctl.environment("here"))

    with ThreadPoolExecutor() as aside:
        run = aside.submit(logctl, "reassign", "execute", plan, *SLOW, *ANY_DISK, "-y")
        try:
            settles(lambda: "being moved" in beside("topic", "alter", doomed, "--partitions=2", "--dry-run").err, True)
            assert "replication_factor: 1" in beside("state", "export", "--topic", doomed).out
            logctl.admin.incremental_alter_configs([resource])[resource].result(30)
            settles(lambda: "throttle-lost" in beside("audit", "show", "last", "-o", "json").out, True)
            settles(lambda: logctl.admin.describe_configs([resource])[resource].result(30)[setting].value, "0:1")
        finally:
            logctl.admin.delete_topics([doomed])[doomed].result(30)
    assert f"skipped partition {doomed}:0" in run.result().err
    logctl.has([3])
    assert f"topic {doomed} was deleted" in logctl("reassign", "rollback", "last", *ANY_DISK, "--dry-run").err
    assert f"topic {doomed} was deleted" in logctl("audit", "undo", "last", "-y").err
    logctl.has([1])
