"""Starts of a data folder with other settings, at another path, or with an older Apache Kafka."""

from __future__ import annotations

import shutil
from types import SimpleNamespace

import pytest
from support.fixtures.cli import run, run_in_process

from logctl.admin.nodes.features import Feature, Features
from logctl.admin.remote import programs
from logctl.admin.remote.node_files import EngineFlags
from logctl.cli.local import foreground
from logctl.common.errors import Declined
from logctl.local import local_nodes, start_options
from logctl.local.node_engines import load_engines


@pytest.fixture
def up(tmp_path):
    def start(name, *flags):
        return run("up", "--data", str(tmp_path / name), "--port", "0", "--detach", *flags, env=home_of(tmp_path))

    yield start
    for folder in tmp_path.iterdir():
        for node in local_nodes.running_in(folder):
            local_nodes.kill(node)


def home_of(tmp_path):
    return {"XDG_CONFIG_HOME": str(tmp_path / "config"), "XDG_STATE_HOME": str(tmp_path / "state")}


def down(folder):
    assert run_in_process("down", "--data", str(folder)).code == 0


@pytest.fixture
def stopped(up, tmp_path):
    assert up("data").code == 0
    [address] = local_nodes.addresses_in(tmp_path / "data")
    assert run_in_process("topic", "create", "orders", bootstrap=address).code == 0
    assert run_in_process("topic", "create", "kept", "-c", "retention.ms=30d", bootstrap=address).code == 0
    down(tmp_path / "data")
    return tmp_path / "data"


def test_a_lower_retention_is_named_and_needs_a_confirmation(up, stopped):
    assert (up("data", "-c", "log.retention.hours=24").code, local_nodes.running_in(stopped)) == (5, [])
    started = up("data", "-c", "log.retention.hours=24", "-y")
    assert started.code == 0
    [warning] = [line for line in started.err.splitlines() if "permanently deletes" in line]
    assert "orders" in warning
    assert "kept" not in warning
    assert "--unset log.retention.hours" in started.err
    down(stopped)
    assert "permanently" not in up("data", "--unset", "log.retention.hours").err


@pytest.mark.parametrize("setting", ["log.retention.bytes=1MiB", "log.cleanup.policy=compact"])
def test_the_answer_no_starts_and_stores_nothing(stopped, monkeypatch, setting):
    monkeypatch.setattr("logctl.cli.shell.confirm.can_ask", lambda: True)
    monkeypatch.setattr("logctl.cli.shell.confirm.ask_line", lambda question: "n")
    assert "not confirmed" in run_in_process("up", "--data", str(stopped), "--detach", "-c", setting).err
    assert not start_options.load(stopped).settings
    assert not local_nodes.running_in(stopped)


@pytest.mark.parametrize("transfer", [shutil.move, shutil.copytree])
def test_generated_paths_follow_a_secured_folder(up, tmp_path, transfer):
    old, new = tmp_path / "old", tmp_path / "new"
    assert up("old", "--secure").code == 0
    down(old)
    transfer(old, new)
    assert up("new", *["--as-copy"] * old.exists()).code == 0
    for name in ("options.json", "tls/admin.properties"):
        assert f"{old}/" not in (new / name).read_text()
    assert run("topic", "list", "-C", "new", env=home_of(tmp_path)).code == 0
    [contexts] = (tmp_path / "config").rglob("contexts.y*ml")
    assert (f"{old}/" in contexts.read_text()) == old.exists()


def test_an_older_apache_kafka_is_refused_before_the_switch(up, stopped, tmp_path):
    (tmp_path / "kafka/libs").mkdir(parents=True)
    for name in ("kafka-clients-4.3.1.jar", "kafka_2.13-4.3.1.jar"):
        (tmp_path / "kafka/libs" / name).touch()
    assert "needs Apache Kafka 4.4" in up("data", "--engine", "apache", "--kafka-home", str(tmp_path / "kafka")).err
    assert load_engines(stopped).engine == "logctl"


def test_factors_above_the_number_of_brokers_are_named(up):
    started = up("data", "-c", "default.replication.factor=3", "-c", "offsets.topic.replication.factor=2")
    assert started.code == 0
    assert "default.replication.factor=3 needs 3 brokers" in started.err
    assert "offsets.topic.replication.factor=2 needs 2 brokers" in started.err


@pytest.mark.parametrize("command", [["up"], ["node", "start", "--config", "absent.properties"]])
def test_the_quick_start_leaves_a_retention_to_the_full_command(command, monkeypatch):
    monkeypatch.setattr(foreground, "guarded", lambda start: 0)
    assert foreground.quick_start([*command, "-c", "log.retention.hours=1"]) is None


def test_a_config_file_with_a_lower_retention_is_confirmed_once(stopped, monkeypatch):
    started = []
    monkeypatch.setattr("logctl.local.bundled.single_node.run_config", lambda *arguments: started.append(arguments))
    (config := stopped / "server.properties").write_text(f"node.id=1\nlog.dirs={stopped}/node-1\n")
    command = "node", "start", "--config", str(config), "-c", "log.retention.ms=1h"
    assert "topic orders" in run_in_process(*command).err
    assert not started
    assert run_in_process(*command, "-y").code == 0
    assert started
    assert run_in_process(*command).code == 0, "a service manager repeats the command"
    assert run_in_process(*command[:-1], "log.retention.ms=1m").code == 5
    assert run_in_process(*command[:-2]).code == 0
    assert run_in_process(*command).code == 5


def test_a_machine_with_an_older_apache_kafka_is_refused(monkeypatch):
    features = Features((Feature("metadata.version", 7, 33, 33),), 1, {}, None)
    monkeypatch.setattr(programs, "places_of", lambda host: SimpleNamespace(settings="node.properties"))
    monkeypatch.setattr(programs, "node_texts", lambda *arguments: {})
    monkeypatch.setattr(programs, "query_machine", lambda *arguments: {"version": "4.3.1"})
    monkeypatch.setattr(programs, "list_features", lambda *arguments: features)
    with pytest.raises(Declined, match=r"needs Apache Kafka 4\.4"):
        programs._tier_warnings(None, None, SimpleNamespace(name="kafka-1"), EngineFlags("apache", "/opt/kafka", True))
