"""Partitions with one replica stay writable while they move, and get their min.insync.replicas back."""

import os
import subprocess
import sys
from secrets import token_hex

import pytest
import yaml
from confluent_kafka.admin import ConfigResource, ConfigSource
from support.untidy.access import can_log_in
from support.waiting import wait_until

pytestmark = pytest.mark.judges("raise-replication-factor")
SETTING = "min.insync.replicas"
NO_RETRIES = {"enable.idempotence": False, "retries": 0}


@pytest.fixture
def topic(untidy):
    """A topic with one replica of 4 MB, and the cluster's minimum of 2."""
    untidy.create_topic(name := f"single-{token_hex(3)}", [(1,)])
    assert untidy.topic_settings(name)[SETTING] == "2"
    untidy.write(name, [(0, str(number), os.urandom(500_000)) for number in range(8)])
    yield name
    untidy.ask("delete_topics", [name])
    untidy.settle()


def state(cluster, topic):
    """Return the number of replicas, and the minimum that is set on the topic itself."""
    cluster.settle()
    [entries] = cluster.ask("describe_configs", [ConfigResource("topic", topic)])
    is_own = ConfigSource(entries[SETTING].source) is ConfigSource.DYNAMIC_TOPIC_CONFIG
    return len(cluster.partitions(topic)[topic, 0].replicas), entries[SETTING].value if is_own else None


def kill_during_move(cluster, topic, *command):
    """Kill a command whose move cannot finish, and return the id of its plan."""
    with subprocess.Popen(
        [sys.executable, "-m", "logctl", *command, "--throttle", "1KiB", "-y"], env=cluster.env
    ) as run:
        try:
            wait_until(lambda: run.poll() or len(cluster.partitions(topic)[topic, 0].replicas) > 1, "the move to begin")
        finally:
            run.kill()
    assert state(cluster, topic) == (3, "1")
    return cluster.run("audit", "list", "-o", "name").out.split()[-1]


def let_finish(cluster):
    cluster.run("reassign", "throttle", "set", "1GiB", "-y")
    cluster.await_in_sync()


def test_no_write_is_refused_and_no_replica_is_removed(untidy, topic):
    records = untidy.records(topic)
    preview = untidy.run("playbook", "plan", "raise-replication-factor", "-p", f"topic={topic}").out
    with untidy.live_clients(topic) as ledger:
        untidy.play("raise-replication-factor", topic=topic)
        ledger.await_progress()
    assert state(untidy, topic) == (3, None)
    assert sorted(untidy.partitions(topic)[topic, 0].isrs) == [1, 2, 3]
    assert records.items() <= untidy.records(topic).items()
    untidy.play("raise-replication-factor", topic=topic)
    untidy.play("raise-replication-factor", topic=topic, factor=2)
    assert state(untidy, topic) == (3, None)
    untidy.play("raise-replication-factor", topic="absent", code=1)
    assert f"lower {SETTING}" in preview


def test_writes_continue_after_a_kill_until_a_cancellation_restores_the_minimum(untidy, topic):
    kill_during_move(untidy, topic, "topic", "alter", topic, "--replication-factor", "3")
    with untidy.live_clients(topic, producer=NO_RETRIES):
        untidy.run("reassign", "throttle", "clear", "-y")
        assert state(untidy, topic) == (3, "1")
    untidy.run("reassign", "cancel", topic, "-y")
    assert state(untidy, topic) == (1, None)


@pytest.mark.parametrize("way", ["resume", "undo", "clear", "repeat", "colleague", "operator"])
def test_each_way_on_after_a_kill_restores_the_minimum(untidy, topic, way, tmp_path):
    declared = yaml.safe_load(untidy.run("state", "export", "--topic", topic).out)
    declared["topics"][0] |= {"replication_factor": 3, "configs": {SETTING: 2}}
    (tmp_path / "state.yaml").write_text(yaml.safe_dump(declared))
    command = "state", "apply", str(tmp_path / "state.yaml")
    plan_id = kill_during_move(untidy, topic, *command)
    if way == "undo":
        untidy.run("audit", "undo", plan_id, "-y")
        assert state(untidy, topic) == (1, None)
        return
    let_finish(untidy)
    if way == "colleague":
        machine = {"XDG_STATE_HOME": str(tmp_path)}
        wait_until(lambda: untidy.run("audit", "resume", plan_id, "-y", env=machine, code=None).code != 5, "the lease")
    elif way == "operator":
        untidy.run("config", "set", "--topic", topic, f"{SETTING}=3", "-y")
        untidy.run("reassign", "throttle", "clear", "-y")
    else:
        ways = {"resume": ("audit", "resume", plan_id), "clear": ("reassign", "throttle", "clear"), "repeat": command}
        untidy.run(*ways[way], "-y")
    assert state(untidy, topic) == (3, "3" if way == "operator" else "2")


def test_a_saved_move_and_its_undo_lower_the_minimum(untidy, topic):
    move = "reassign", "move", f"{topic}:0", "--to", "2", "--throttle", "none"
    saved = untidy.run(*move, "--dry-run", "-o", "json")
    untidy.run("reassign", "move", "--plan", "-", "-y", stdin=saved.out.encode())
    assert state(untidy, topic) == (1, None)
    for plan in saved.json, untidy.run("audit", "undo", "last", "--dry-run", "-o", "json").json:
        assert [step["action"] for step in plan["steps"]] == ["min-isr.lower", "replicas.move", "min-isr.restore"]
        assert [change["kind"] for change in plan["changes"]] == ["replicas"]
    untidy.run("config", "set", "--topic", topic, f"{SETTING}=1", "-y")
    untidy.settle()
    untidy.run("audit", "undo", untidy.run("audit", "list", "-o", "name").out.split()[-2], "-y")
    assert state(untidy, topic) == (1, "1")


def test_a_user_who_may_not_lower_the_minimum_must_accept_that_writes_stop(untidy, topic, tmp_path):
    untidy.add_user("mover", "alter broker kafka-cluster", "describe topic *", "describe_configs topic *")
    properties = (untidy.data / "tls" / "admin.properties").read_text()
    (login := tmp_path / "mover.properties").write_text(properties.replace('"admin"', '"mover"'))
    command = "topic", "alter", topic, "--replication-factor", 3, "-y", "--throttle", "none", "--command-config", login
    assert "--throttle none" in untidy.run(*command, "--allow", "min-isr", "--throttle", "auto", code=None).err
    assert "AlterConfigs" in untidy.run(*command, code=5).err
    assert state(untidy, topic) == (1, None)
    assert "will refuse writes" in untidy.run(*command, "--allow", "min-isr").err
    assert state(untidy, topic) == (3, None)
    untidy.create_topic(idle := f"{topic}-idle", [(1,)])
    untidy.write(idle, [(0, None, "yesterday")], 86_400_000)
    assert "will refuse writes" in untidy.run(*command[:2], idle, *command[3:]).err
    untidy.ask("delete_topics", [idle])


def test_the_rules_judge_the_temporary_minimum(untidy, topic, tmp_path):
    (rules := tmp_path / "rules.yaml").write_text(
        "topics: [{require: topic.min_insync_replicas >= 2, message: durable}]"
    )
    env = {"XDG_CONFIG_HOME": str(tmp_path), "LOGCTL_CONTEXT": "ruled"}
    login = "--command-config", untidy.data / "tls" / "admin.properties"
    untidy.run("context", "add", "ruled", "-b", untidy.bootstrap, *login, "--rules", rules, env=env)
    command = "topic", "alter", topic, "--replication-factor", 3, "-y", "--throttle", "none"
    assert "durable" in untidy.run(*command, env=env, code=5).err
    assert "min-isr.lower" not in untidy.run(*command, "--allow", "min-isr", "--dry-run", "-o", "json", env=env).out
    assert "overriding the rules" in untidy.run(*command, "--override-rules", "repair", env=env).err
    assert state(untidy, topic) == (3, None)


def test_emergencies_run_during_the_move_and_another_move_does_not(untidy, topic):
    untidy.add_user(topic, "write topic orders")
    untidy.create_topic(full := f"{topic}-full", [(1, 2, 3)])
    untidy.write(full, [(0, "key", "value")])
    words = "playbook", "run", "raise-replication-factor", "-p", f"topic={topic}", "-p", "throttle=1KiB", "-y"
    with subprocess.Popen([sys.executable, "-m", "logctl", *words], env=untidy.env) as run:
        try:
            wait_until(lambda: run.poll() or len(untidy.partitions(topic)[topic, 0].replicas) > 1, "the move to begin")
            second = untidy.play("raise-replication-factor", topic="scratch", allow="moving", code=5)
            assert "running on this cluster" in second.err
            untidy.play("lock-out-credential", "--approve", user=topic)
            assert not can_log_in(untidy, topic)
            untidy.play("disk-nearly-full", topic=full, keep="1ms", full=0.000001, patience="1s", code=1)
            assert (untidy.records(full), run.poll()) == ({}, None)
        finally:
            let_finish(untidy)
            untidy.ask("delete_topics", [full])
    assert run.returncode == 0
