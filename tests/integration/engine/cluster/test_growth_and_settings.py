"""A grown cluster names what has one replica, and changes static settings in turn."""

import json
import re
import shlex
import shutil

from support.command_runner import run_command
from support.shared.cluster_engine_switch import folder

from logctl.local import start_options

__all__ = ["folder"]


def run_hint(text, start, *more):
    done = run_command(*shlex.split(re.search(f"`logctl ({start} [^`]*)`", text)[1]), "-y", *more)
    assert done.code == 0, done.err


def test_growth_without_consent_moves_nothing_and_a_loss_is_named(folder):
    folder.up("-c", "offsets.topic.num.partitions=2")
    folder.admin("topic", "create", "jobs", "--partitions", 1)
    folder.admin("record", "produce", "jobs", stdin=b"a\nb\n")
    folder.admin("group", "reset", "billing", "--topic", "jobs", "--to-latest", "-y")
    grown = folder.up("--nodes", 3)
    folder.admin("topic", "alter", "__consumer_offsets", "--replication-factor", 3, "-y")
    assert "1 topic with one replica" in folder.admin("cluster", "health", "--wait").out

    folder.manage("node", "stop", 1, "--blocking")
    shutil.rmtree(folder.path / "node-1")
    started = folder.up()
    assert "continue empty from offset 0: jobs:0\n" in started
    run_hint(started, "group reset billing", *folder.target)
    run_hint(grown, "reassign execute")
    assert "one replica" not in folder.admin("cluster", "health", "--wait").out


def test_a_static_setting_is_previewed_stored_and_applied(folder):
    folder.up("--nodes", 3, "-c", f"advertised.listeners=PLAINTEXT://localhost:{folder.port}")
    assert all(f"localhost:{folder.port + index}" in folder.admin("node", "list").out for index in range(3))
    folder.admin("topic", "create", "jobs")
    folder.admin("record", "produce", "jobs", stdin=b"a\n")
    preview = folder.admin("node", "restart", "--rolling", "-c", "log.retention.hours=1", "--dry-run")
    assert "destructive" in preview.out + preview.err
    assert "log.retention.hours" not in start_options.load(folder.path).settings

    refused = folder.admin("config", "set", "--broker-defaults", "num.partitions=4", "-y", code=1)
    run_hint(refused.err, "node restart", *folder.target)
    for node in (1, 2, 3):
        assert re.search(r"num\.partitions +4 ", folder.admin("config", "list", "--all", "--broker", node).out)
    status = run_command("node", "status", "-b", folder.address, "-o", "json")
    assert [node["settings"]["num.partitions"] for node in json.loads(status.out)["nodes"]] == ["4"] * 3
