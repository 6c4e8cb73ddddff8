"""Causes on real nodes: each fault is found, and its remedy fixes it."""

import os
import shlex
import shutil
import signal
import threading
from contextlib import suppress

import pytest
from confluent_kafka import Consumer, KafkaException, TopicPartition
from support.clusters.data_folder import data_folder
from support.command_runner import run_command
from support.waiting import wait_until

from logctl.admin.changes.registry import find
from logctl.admin.contexts.session import ClusterTarget, open_session
from logctl.admin.groups.changes import observe_groups, set_offsets
from logctl.admin.groups.consequences import new_offset_consequences
from logctl.admin.health.causes.unreachable import unreachable_cause
from logctl.admin.playbooks.facts import observed
from logctl.admin.runner import Confirmation, plan_change
from logctl.client.connection.client import parse_addresses
from logctl.common.errors import Unreachable
from logctl.local import known_folders, local_nodes


@pytest.fixture(scope="module")
def folder(tmp_path_factory):
    with data_folder(tmp_path_factory.mktemp("causes") / "my data") as folder:
        folder.up("--nodes", 3, "-c", "num.partitions=2", "-c", "offsets.topic.num.partitions=3")
        folder.admin("topic", "create", "orders")
        folder.admin("topic", "create", "single", "--replica-assignment", "3")
        yield folder


def cause_titled(folder, title):
    def found():
        [health] = folder.admin("cluster", "health", "-o", "json", code=None).json["clusters"]
        seen[:] = [cause for cause in health["causes"] if cause["title"].startswith(title)]
        return seen

    seen = []
    wait_until(found, f"the cause {title!r}")
    return seen[0]


def apply(folder, remedy):
    return folder.admin(*shlex.split(remedy["command"])[1:], "-y")


def node(folder, node_id):
    return local_nodes.describe(local_nodes.log_dir_of(folder.path, node_id))


def test_a_dead_node_starts_with_its_options_from_an_unknown_folder(folder, monkeypatch, tmp_path):
    monkeypatch.setenv("XDG_STATE_HOME", str(tmp_path))
    assert folder.path not in list(known_folders.candidates())
    folder.kill(2)
    apply(folder, cause_titled(folder, "Broker 2 is down (2 of 3 up)")["remedies"][0])
    assert folder.admin("config", "get", "--broker", 2, "num.partitions").out == "2\n"
    assert "start node 2" in run_command("audit", "list", env=dict(os.environ)).out
    assert "node 2 is already running" in folder.admin("node", "start", 2).err
    folder.wait_in_sync()


def test_a_node_that_has_lost_its_log_directory_is_started_with_an_empty_one(tmp_path):
    with data_folder(tmp_path / "data") as folder:
        folder.up("--nodes", 3)
        folder.admin("topic", "create", "orders", "--replication-factor", 3)
        folder.kill(3)
        shutil.rmtree(local_nodes.log_dir_of(folder.path, 3))
        assert "start node 3 with an empty log directory" in folder.admin("node", "start", 3, "--dry-run").out
        cause = cause_titled(folder, "Broker 3 is down")
        assert f"log directory {local_nodes.log_dir_of(folder.path, 3)} is missing or empty" in cause["hint"]
        assert cause["remedies"][0]["label"] == "start broker 3 with an empty log directory"
        folder.admin(*shlex.split(cause["remedies"][0]["command"])[1:], "--timeout", 120)
        folder.wait_in_sync()


def test_a_majority_without_log_directories_gets_the_recovery_and_no_start(tmp_path):
    with data_folder(tmp_path / "data") as folder:
        folder.up("--nodes", 3)
        folder.admin("topic", "create", "orders", "--replication-factor", 3)
        folder.wait_in_sync()
        for node_id in (2, 3):
            folder.kill(node_id)
            shutil.rmtree(local_nodes.log_dir_of(folder.path, node_id))
        cause = cause_titled(folder, "Broker 3 ")
        assert f"`logctl cluster quorum-recover --data {folder.path}`" in cause["hint"]
        assert not cause["remedies"]


def test_a_dead_node_is_restarted_without_data_or_blocking(folder):
    folder.kill(3)
    folder.admin("node", "restart", 3, "-y")
    assert node(folder, 3).is_running


def test_the_folder_of_another_cluster_is_refused(folder, tmp_path):
    (tmp_path / "node-2").mkdir()
    (tmp_path / "node-2" / "meta.properties").write_text("node.id=2\ncluster.id=another\n")
    assert "there is no node 2 of this cluster" in folder.admin("node", "start", 2, "--data", tmp_path, code=2).err
    assert "the local nodes are 1, 2, 3" in folder.admin("node", "start", 7, code=2).err


def test_a_suspended_node_is_resumed(folder):
    pid = node(folder, 2).pid
    os.kill(pid, signal.SIGSTOP)
    try:
        wait_until(lambda: local_nodes.is_suspended(node(folder, 2)), "the process to be suspended")
        assert "resume node 2" in folder.admin("node", "start", 2, "--dry-run").out
        folder.admin("node", "start", 2)
        assert (node(folder, 2).pid, local_nodes.is_suspended(node(folder, 2))) == (pid, False)
    finally:
        os.kill(pid, signal.SIGCONT)


def test_all_nodes_are_started_while_no_broker_answers(folder):
    known_folders.remember(folder.path)
    for node_id in (1, 2, 3):
        folder.kill(node_id)
    assert "a majority of the voters" in folder.admin("node", "start", 1, "--dry-run").err
    cause = unreachable_cause(Unreachable("refused"), parse_addresses(folder.address))
    assert cause["detail"] == "nodes 1, 2, 3 are down"
    with open_session(ClusterTarget(folder.address), 60) as session:
        operation = find("node", "start").operation(cause["remedies"][0]["arguments"])
        list(plan_change(session, operation).events(Confirmation()))
        assert set(session.cluster.refresh(session.deadline).brokers) == {1, 2, 3}


def test_a_playbook_sees_the_causes(folder):
    folder.admin("record", "produce", "single", stdin=b"a\nb\n")
    folder.admin("group", "reset", "late", "--topic", "single", "--to-earliest", "-y")
    with open_session(ClusterTarget(folder.address), 30) as session:
        assert "group-stopped group late" in [cause["name"] for cause in observed(session, ["causes"])["causes"]]
    [show, _] = cause_titled(folder, "Group late has no members")["remedies"]
    assert folder.admin(*shlex.split(show["command"])[1:]).out == "a\n"
    folder.admin("group", "reset", "late", "--topic", "single", "--to-offset", "1", "-y")
    assert cause_titled(folder, "Group late has no members")["remedies"][0]["record"]["offset"] == 1
    [named] = folder.admin("cluster", "health", "controller", "-o", "json").json["clusters"]
    assert named["causes"] == []


def test_deleted_records_are_not_counted_as_skipped(folder):
    folder.admin("topic", "create", "trimmed", "--partitions", 1)
    folder.admin("record", "produce", "trimmed", stdin=b"a\nb\nc\n")
    folder.admin("group", "reset", "behind", "--topic", "trimmed", "--to-earliest", "-y")
    preview = folder.admin("config", "set", "retention.bytes=1", "--topic", "trimmed", "--dry-run").out
    assert "not yet read by group behind (3 records)" in preview
    folder.admin("topic", "trim", "trimmed", "--before-offset", 2, "-y")
    with open_session(ClusterTarget(folder.address), 30) as session:
        [moved] = new_offset_consequences(session, {"behind": {("trimmed", 0): 2}})
        assert moved.fields["skipped"] == 0


def test_a_default_quota_of_this_machine_is_a_cause_until_it_is_removed(folder):
    assert "ALL producers" in folder.admin("quota", "set", "producer_byte_rate=20KiB", "--client-defaults", "-y").err
    apply(folder, cause_titled(folder, "A low default producer quota is set")["remedies"][0])
    assert "quota" not in folder.admin("cluster", "health", code=None).out


@pytest.mark.parametrize("protocol", ["classic", "consumer"])
def test_a_record_is_skipped_under_a_consumer_that_rejoins_at_once(folder, protocol):
    folder.admin("topic", "create", protocol, "--partitions", 1)
    folder.admin("record", "produce", protocol, stdin=b"poison\ngood\n")
    folder.admin("group", "reset", protocol, "--topic", protocol, "--to-earliest", "-y")
    seen, done = set(), threading.Event()

    def consume():
        settings = {"group.id": protocol, "group.protocol": protocol, "enable.auto.commit": False}
        consumer = Consumer({"bootstrap.servers": folder.address, "fetch.wait.max.ms": 10, **settings})
        consumer.subscribe([protocol])
        while not done.is_set():
            if (record := consumer.poll(0.05)) is not None and not record.error():
                seen.add(record.value())
                with suppress(KafkaException):
                    position = TopicPartition(protocol, 0, record.offset() + (record.value() == b"good"))
                    consumer.seek(position)
                    consumer.commit(offsets=[position], asynchronous=False)
        consumer.close()

    thread = threading.Thread(target=consume)
    thread.start()
    try:
        wait_until(lambda: seen, "the consumer to reach the record")
        words = ("group", "reset", protocol, "--topic", protocol, "--to-offset", 1, "--remove-members")
        assert "instance" not in folder.admin(*words, "--dry-run").out
        folder.admin(*words, "-y")
        wait_until(lambda: b"good" in seen, "the consumer to continue")
    finally:
        done.set()
        thread.join()


def test_a_skip_leaves_an_offset_that_the_group_has_passed(folder):
    folder.admin("topic", "create", "read", "--partitions", 1)
    folder.admin("record", "produce", "read", stdin=b"a\nb\n")
    folder.admin("group", "reset", "ahead", "--topic", "read", "--to-latest", "-y")
    arguments = {"group": "ahead", "offsets": [["read", 0, 1]], "remove_members": True, "before": {"read-0": 0}}
    with open_session(ClusterTarget(folder.address), 30) as session:
        assert "already passed" in str(set_offsets(session, arguments, False).sentences)
        observed_groups = observe_groups(session, ("ahead",))
    assert observed_groups.states["ahead"]["offsets"] == {"read-0": 2}


@pytest.mark.parametrize(
    ("text", "shown"),
    [
        ("parameters: {causes: {type: text, description: A., default: X}}\nsteps: [{tell: 'are ${causes}'}]", "are X"),
        ("steps: [{tell: 'are ${causes.all(c, c.title != \"\")}'}]", "are true"),
    ],
    ids=["a parameter", "the fact"],
)
def test_a_playbook_may_have_its_own_variable_named_causes(folder, tmp_path, text, shown):
    (tmp_path / "book.yaml").write_text(f"name: book\ndescription: A test.\n{text}\n")
    done = folder.admin("playbook", "run", tmp_path / "book.yaml", "-y")
    assert shown in done.out + done.err
