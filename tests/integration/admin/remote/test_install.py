"""`logctl node install` over a real sshd; systemd is a script that starts the command of the unit, a real node."""

from __future__ import annotations

import getpass
import os
import random
import sys
import zipfile
from collections.abc import Iterator
from contextlib import suppress
from pathlib import Path

import pytest
from support.clusters.ssh_server import SshServer
from support.clusters.ssh_site import executable
from support.command_runner import run_command
from support.killed_commands import Kill, KillableCommands
from support.ports import free_port

from logctl.admin.contexts.contexts import path
from logctl.admin.contexts.inventory import RemoteHost
from logctl.admin.journal.journal import Journal
from logctl.admin.remote.executable import digest_of
from logctl.admin.remote.file_edits import edit_settings, settings_in
from logctl.admin.remote.node_files import EngineFlags, unit_text

CLUSTER = "4L6g3nShT-eMCtK--X86sw"

SYSTEMCTL = """
cd {folder}
case $1 in
    is-active) [ -e pid ] && kill -0 "$(cat pid)" 2>/dev/null && echo active || {{ echo inactive; exit 3; }} ;;
    enable) ln -sf "$2" unit ;;
    start)
        [ ! -e pid ] || exit 0
        env "$(sed -n s/^Environment=//p unit)" setsid $(sed -n s/^ExecStart=//p unit) >log 2>&1 </dev/null &
        echo $! >pid ;;
    show) [ -e pid ] && ps -o stat= "$(cat pid)" | grep -qv Z && echo "MainPID=$(cat pid)" || echo MainPID=0 ;;
    restart) kill "$(cat pid)"; while systemctl show | grep -qv =0; do sleep 0.05; done; rm pid; systemctl start ;;
    stop | disable) kill "$(cat pid)"; while kill -0 "$(cat pid)" 2>/dev/null; do sleep 0.05; done; rm pid unit ;;
esac
"""


class Machine:
    """A machine that the inventory names, and the flags to install a node there."""

    def __init__(self, server: SshServer, folder: Path) -> None:
        self.home, self.data = folder / "opt" / "logctl", folder / "data"
        self.port, inner = free_port(), free_port()
        (folder / "systemd").mkdir()
        server.program("systemctl", SYSTEMCTL.format(folder=folder / "systemd"))
        server.program("runuser", 'shift 3; exec "$@"')
        server.program("sh", 'umask 027; exec /bin/sh "$@"')  # as on a hardened machine
        server.program("python3", f'exec {sys.executable} "$@"')
        config = folder / "node.properties"
        config.write_text(
            f"listeners=PLAINTEXT://127.0.0.1:{self.port},CONTROLLER://127.0.0.1:{inner}\n"
            f"controller.quorum.voters=1@127.0.0.1:{inner}\n"
        )
        path().parent.mkdir(parents=True, exist_ok=True)
        path().write_text(
            f"current: prod\ncontexts:\n  prod:\n    bootstrap_servers: 127.0.0.1:{self.port}\n"
            f"    cluster_id: {CLUSTER}\n    nodes:\n"
            f"      kafka-1: {{host: 127.0.0.1, port: {server.port}, key: {server.key}, node_id: 1,"
            f" home: {self.home}, directories: [{self.data}]}}\n"
        )
        path().chmod(0o600)
        (folder / ".ssh").mkdir()
        (folder / ".ssh" / "known_hosts").write_text(server.known_hosts.read_text())
        file = executable(folder / "dist" / "logctl")
        self.flags = ["--executable", str(file), "--config", str(config), "--run-as", getpass.getuser()]


@pytest.fixture
def machine(server: SshServer, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Iterator[Machine]:
    monkeypatch.setenv("HOME", str(tmp_path))
    yield Machine(server, tmp_path)
    pid = tmp_path / "systemd" / "pid"
    if pid.exists():
        with suppress(ProcessLookupError):  # a node that failed to start leaves its pid file
            os.kill(int(pid.read_text()), 15)


def test_a_node_is_installed_found_installed_and_taken_back(machine: Machine) -> None:
    shown = run_command("node", "install", "kafka-1", *machine.flags, "--dry-run")
    assert shown.code == 0, shown.err
    assert f"ExecStart={sys.executable} {machine.home}/logctl node start --config" in shown.out
    assert f"install {machine.home}/logctl (" in shown.out
    assert not machine.home.exists()

    (machine.data / "lost+found").mkdir(0o700, parents=True)
    machine.data.chmod(0o755)  # as the root of a new file system
    done = run_command("node", "install", "kafka-1", *machine.flags, "--timeout", "60")
    assert done.code == 0, done.err
    assert f"{machine.data}/lost+found" in done.err
    modes = {file.name: file.stat().st_mode & 0o777 for file in (machine.home.parent, *machine.home.parent.rglob("*"))}
    assert modes == {"opt": 0o755, "logctl": 0o755, "cache": 0o700, "logctl.service": 0o644, "logctl.properties": 0o640}
    assert {file.stat().st_mode & 0o077 for file in (machine.data, *machine.data.glob("*/*.log"))} == {0}
    switch = run_command("node", "switch-engine", "--to", "apache", "--kafka-home", "/nowhere", "--dry-run")
    assert (switch.code, f"{machine.data}/lost+found" in switch.err) == (5, True), switch.err
    assert "\nUMask=0077\n" in (machine.home / "logctl.service").read_text()
    assert run_command("cluster", "health", "--wait", "--timeout", "60").code == 0
    assert run_command("context", "test", "-o", "json").json["contexts"][0]["cluster_id"] == CLUSTER

    again = run_command("node", "install", "1", *machine.flags)
    assert (again.code, "nothing to do" in again.err) == (0, True)

    inventory = path().read_text()
    path().write_text(inventory.replace("node_id: 1,", "node_id: 1, settings: {log.retention.huors: 1},"))
    refused, compared = run_command("node", "install", "1", *machine.flags), run_command("node", "diff")
    assert (refused.code, compared.code) == (2, 0)
    assert ("log.retention.hours" in refused.err, "log.retention.hours" in compared.err) == (True, True)
    assert run_command("node", "restart", "1", "--blocking", "--dry-run").code == 0
    path().write_text(inventory)

    machine.data.chmod(0o755)
    rows = run_command("node", "diff", "-o", "json").json["differences"]
    assert [(row["path"], row["machine"]) for row in rows if row["file"] != "settings"] == [
        (str(machine.data), "mode 0755")
    ]
    assert f"chmod 700 {machine.data}" in run_command("node", "install", "1", *machine.flags).err

    assert run_command("audit", "undo", "last").code == 5
    assert "the whole cluster stops; its data stays" in run_command("audit", "undo", "last", "--dry-run").out
    undone = run_command("audit", "undo", "last", "-y", "--timeout", "60")
    assert undone.code == 0, undone.err
    assert list(machine.home.iterdir()) == []
    assert (machine.data / "meta.properties").exists()


def files_of(machine: Machine) -> dict[str, bytes]:
    return {file.name: file.read_bytes() for file in machine.home.iterdir() if file.is_file()}


def test_an_installed_node_keeps_its_settings_and_takes_only_a_new_build(
    server: SshServer, machine: Machine, tmp_path: Path
) -> None:
    assert run_command("node", "install", "kafka-1", *machine.flags, "--timeout", "60").code == 0
    assert run_command("cluster", "health", "--wait", "--timeout", "60").code == 0
    settings, unit = machine.home / "logctl.properties", machine.home / "logctl.service"
    by_hand = b"# f\xfcr immer\nlog.retention.hours=-1\nssl.key.password=open sesame\nflush=acks\n"
    settings.write_bytes(settings.read_bytes() + by_hand)
    settings.chmod(0o600)
    unit.write_text(unit.read_text().replace("RestartSec=2", "RestartSec=9"))
    before = files_of(machine)
    newer = executable(tmp_path / "newer", "new.py")
    install = "node", "install", "kafka-1", "--timeout", "60"

    pid = tmp_path / "systemd" / "pid"
    first_pid, upgrade = pid.read_text(), (*install, "--executable", str(newer))
    done = run_command(*upgrade)
    assert (done.code, "needs -y" in done.err, files_of(machine)) == (5, True, before), done.err
    done = run_command(*upgrade, "--unset", "log.retention.hours", "-y")
    assert (done.code, files_of(machine)["logctl"]) == (0, newer.read_bytes()), done.err
    assert pid.read_text() != first_pid
    assert b"log.retention.hours" not in settings.read_bytes()
    undone = run_command("audit", "undo", "last", "-y", "--timeout", "60")
    assert (undone.code, files_of(machine)) == (0, before), undone.err

    assert run_command("topic", "create", "served").code == 0
    done = run_command(*install, "--executable", str(executable(tmp_path / "newest", "newest.py")), "-y")
    assert (done.code, "--allow not-upgraded" in done.err, files_of(machine)) == (5, True, before), done.err

    done = run_command(*upgrade)  # the node has left that build
    assert (done.code, digest_of(newer.read_bytes()) in done.err, "node upgrade" in done.err) == (0, True, True)
    assert files_of(machine) == before

    unset = "--unset", "log.retention.hours", "--unset", "ssl.key.password", "--unset", "log.flush.policy"
    preview = run_command(*install, *unset, "--dry-run").out
    assert "- log.retention.hours=-1\n    - ssl.key.password=(not shown)\n" in preview
    assert run_command(*install, *unset).code == 5
    assert run_command(*install, *unset, "-y").code == 0
    assert settings.read_bytes() == before[settings.name].replace(by_hand, b"# f\xfcr immer\n")
    assert settings.stat().st_mode & 0o777 == 0o600
    assert "open sesame" not in Journal().path.read_text()

    before["logctl"] = newer.read_bytes()
    (machine.home / "logctl").write_bytes(before["logctl"])  # as `node install` of earlier releases did
    pending = run_command("node", "diff", "--exit-code", "-o", "json")
    assert (pending.code, pending.json["builds"][0]["needs_restart"]) == (3, True)
    undone = run_command("audit", "undo", "last", "-y", "--timeout", "60")
    assert (undone.code, files_of(machine)) == (0, before), undone.err

    server.program("runuser", 'printf "error: no space left\\nhint: free some\\n" >&2; exit 1')
    assert "new settings: error: no space left" in run_command(*install, *unset, "-y").err
    assert files_of(machine) == before


def test_a_stopped_cluster_is_started_with_a_new_build(machine: Machine, tmp_path: Path) -> None:
    install = "node", "install", "kafka-1", *machine.flags, "--timeout", "60"
    assert run_command(*install).code == 0
    assert run_command("node", "exec", "kafka-1", "-y", "--", "systemctl", "stop", "logctl.service").code == 0
    before, newer = files_of(machine), executable(tmp_path / "newer", "new.py")

    done = run_command(*install, "--executable", str(newer))
    assert (done.code, files_of(machine)) == (0, {**before, "logctl": newer.read_bytes()}), done.err
    undone = run_command("audit", "undo", "last", "-y", "--timeout", "60")
    assert (undone.code, files_of(machine)) == (0, before), undone.err
    preview = run_command(*install, "--executable", str(newer), "--dry-run")
    assert "the node has left that build" in preview.out + preview.err


def test_an_upgrade_restarts_the_node_and_can_be_undone(machine: Machine, tmp_path: Path) -> None:
    assert run_command("node", "install", "kafka-1", *machine.flags, "--timeout", "60").code == 0
    assert run_command("cluster", "health", "--wait", "--timeout", "60").code == 0
    before, pid = files_of(machine), tmp_path / "systemd" / "pid"
    first_pid, newer = pid.read_text(), executable(tmp_path / "newer", "new.py")
    upgrade = "node", "upgrade", "--rolling", "-y", "--executable"

    done = run_command("playbook", "run", "rolling-upgrade", "-p", f"executable={newer}", "-y")
    assert done.code == 0, done.err
    assert files_of(machine) == {**before, "logctl": newer.read_bytes()}
    assert pid.read_text() != first_pid
    assert "already run the requested version" in run_command(*upgrade, str(newer)).err
    (unpacked := machine.home / "cache" / "logctl_0123abcd" / "site-packages").mkdir(parents=True)
    undone = run_command("audit", "undo", "last", "-y")
    assert (undone.code, files_of(machine), unpacked.parent.exists()) == (0, before, False), undone.err
    assert "already run the previous build" in run_command("node", "upgrade", "--rolling", "--previous").err

    features = "site-packages/logctl/engine/controller/versions.py"
    with zipfile.ZipFile(older := executable(tmp_path / "older"), "a") as archive:
        archive.writestr(features, 'NEWEST = 8\nSUPPORTED_FEATURES = {"metadata.version": (7, NEWEST)}\n')
    refused = run_command(*upgrade, str(older))
    assert (refused.code, "cannot read" in refused.err, files_of(machine)) == (5, True, before), refused.err

    with zipfile.ZipFile(broken := tmp_path / "broken", "w") as archive:
        archive.writestr("__main__.py", "raise SystemExit(1)")
    broken.write_bytes(b"#!/usr/bin/env python3\n" + broken.read_bytes())
    failed = run_command(*upgrade, str(broken))
    assert (failed.code, files_of(machine)) == (1, before)
    assert "started again with its previous engine and version" in failed.err
    assert run_command("cluster", "health", "--wait", "--timeout", "60").code == 0

    with KillableCommands() as commands:
        killed = commands.run(*upgrade, str(broken), env=os.environ, kill=Kill(1, "after"))
    assert killed.code == -9
    (machine.home / "logctl").write_bytes(broken.read_bytes())  # as if the kill had come after the upload
    failed = run_command("audit", "resume", "last", "-y")
    assert (failed.code, files_of(machine)) == (1, before), failed.err
    assert run_command("cluster", "health", "--wait", "--timeout", "60").code == 0

    refused = run_command("node", "switch-engine", "--to", "apache", "--kafka-home", str(tmp_path), "-y")
    assert (refused.code, "has no libs/kafka-clients-*.jar" in refused.err) == (1, True)


def test_a_machine_keeps_its_engine_if_apache_kafka_could_not_read_the_store(
    server: SshServer, machine: Machine, tmp_path: Path
) -> None:
    server.program("java", "exit 1")
    with (tmp_path / "node.properties").open("a") as config:
        config.write(f"remote.log.storage.url={tmp_path.as_uri()}\n")
        config.write("rlmm.config.remote.log.metadata.topic.num.partitions=1\n")
    assert run_command("node", "install", "kafka-1", *machine.flags, "--timeout", "60").code == 0
    assert run_command("cluster", "health", "--wait", "--timeout", "60").code == 0
    assert run_command("topic", "create", "orders", "--config", "remote.storage.enable=true").code == 0
    before = files_of(machine)
    for version, reason in (("4.4.0", "not 4.4.0"), ("4.3.1", "does not install on the inventory's machines")):
        (libs := tmp_path / version / "libs").mkdir(parents=True)
        (libs / f"kafka-clients-{version}.jar").touch()
        switch = "node", "switch-engine", "--to", "apache", "--kafka-home", str(libs.parent), "--blocking", "-y"
        refused = run_command(*switch)
        assert (refused.code, reason in " ".join(refused.err.split())) == (5, True), refused.err
    assert files_of(machine) == before


@pytest.mark.parametrize("home", ["/opt/kafka", '/opt/100% "new" $kafka'])
def test_the_engine_flags_of_a_unit_are_added_read_and_removed(home: str) -> None:
    plain, flags = "python3 logctl node start --config a.properties", EngineFlags("apache", home, translate=True)
    assert EngineFlags.in_command(plain) == EngineFlags()
    assert EngineFlags.in_command(flags.applied(plain)) == flags
    assert EngineFlags().applied(flags.applied(plain)) == plain


def test_an_installation_that_failed_is_resumed(server: SshServer, machine: Machine) -> None:
    server.program("runuser", 'echo "the disk is full" >&2; exit 1')
    failed = run_command("node", "install", "kafka-1", *machine.flags)
    assert failed.code == 1
    assert "kafka-1: the node could not be set up: the disk is full" in failed.err

    server.program("runuser", 'shift 3; exec "$@"')
    resumed = run_command("audit", "resume", "last", "-y", "--timeout", "60")
    assert resumed.code == 0, resumed.err


def test_a_malformed_listener_host_is_reported_as_a_failed_start(machine: Machine, tmp_path: Path) -> None:
    config = tmp_path / "node.properties"
    config.write_text(config.read_text().replace("PLAINTEXT://127.0.0.1", "PLAINTEXT://a..invalid"))
    failed = run_command("node", "install", "kafka-1", *machine.flags, "--timeout", "60")
    assert failed.code == 4, "the files were copied, and the start failed"
    assert "the process of systemd unit logctl.service ended during startup" in failed.err


def test_a_file_for_another_python_is_refused_before_anything_is_copied(machine: Machine, tmp_path: Path) -> None:
    other = executable(tmp_path / "other", "crc.cpython-39-riscv64-linux-gnu.so")
    done = run_command("node", "install", "kafka-1", *machine.flags, "--executable", str(other))
    assert done.code == 1
    assert "was built with type .cpython-39-riscv64-linux-gnu.so" in done.err
    assert not machine.home.exists()


def test_what_is_missing_is_found_before_connecting(machine: Machine, tmp_path: Path) -> None:
    plain = tmp_path / "plain"
    plain.write_text("#!/bin/sh\n")
    done = run_command("node", "install", "kafka-1", "--executable", str(plain))
    assert (done.code, "packaging/executable" in done.err) == (2, True)
    plain.write_text("ssl.key.password=x\n")
    done = run_command("node", "install", "kafka-1", *machine.flags, "--config", str(plain))
    assert (done.code, "ssl.key.password is a secret" in done.err) == (2, True)
    path().write_text(path().read_text().replace(f"    cluster_id: {CLUSTER}\n", ""))
    done = run_command("node", "install", "kafka-1", *machine.flags)
    assert (done.code, "`cluster_id: " in done.err) == (2, True)


# -- the files of a node -----------------------------------------------------------------------------------------------


def test_the_unit_of_apache_kafka_has_its_flags_and_escapes_what_systemd_reads() -> None:
    host = RemoteHost("k1", "10.0.0.1", node_id=1)
    text = unit_text(host, "/usr/bin/python3", "kafka", EngineFlags("apache", "/opt/kafka 100%"))
    assert '--engine apache --kafka-home "/opt/kafka 100%%"\n' in text
    assert "User=kafka\n" in text


def test_edits_change_the_named_settings_and_no_others() -> None:
    chance = random.Random(1)
    lines = ["a=1", "a : 2", "b=x,\\", "  c=y\\\\", "# a=3\\", "", "c", "d=ü"]
    for _ in range(2000):
        text = chance.choice(["\n", "\r\n"]).join(chance.choices(lines, k=chance.randrange(7)))
        edits = {name: chance.choice([None, "1", "ä\\"]) for name in chance.sample("abce", 2)}
        edited = edit_settings(text, edits, "test")
        wanted = {name: value for name, value in (settings_in(text, "test") | edits).items() if value is not None}
        assert settings_in(edited, "test") == wanted, text
        assert edit_settings(edited, edits, "test") == edited
