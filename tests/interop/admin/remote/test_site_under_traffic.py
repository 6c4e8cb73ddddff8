"""The life of a cluster on four machines, as docs/guides/remote.md describes it, while a producer and a group go on.

Each machine has a network namespace and a real sshd. Every command is killed midway and then resumed, unless
LOGCTL_SITE_KILLS=0. With `-s` the test prints the slowest write of each stage.
"""

from __future__ import annotations

import os
import ssl
import subprocess
import sys
from collections.abc import Iterator
from contextlib import ExitStack
from pathlib import Path

import pytest
from support.clients.traffic import FOR_APACHE_LEADERS, PATIENCE_S, Traffic, checked_traffic
from support.clusters.apache import classpath, quick_environment
from support.clusters.namespaces import Namespaces
from support.clusters.ssh_server import SshServer
from support.clusters.ssh_site import CLUSTER, SshSite, executable
from support.command_runner import CommandResult, run_command
from support.killed_commands import Kill, KillableCommands
from support.waiting import wait_until

from logctl.admin.remote.site_security import SiteSecurity

pytestmark = pytest.mark.timeout(1500)

KILLS = os.environ.get("LOGCTL_SITE_KILLS") != "0"
CONFIRMED = "-y", "--timeout", f"{PATIENCE_S}s"
RACKS = {1: "a", 2: "b", 3: "c", 4: "a"}
LISTENERS = ["CLIENTS://:9092", "CONTROLLER://:9093", "INTERNAL://:9094"]


class Operator:
    def __init__(self, site: SshSite, servers: dict[int, SshServer], commands: KillableCommands) -> None:
        self.site, self._servers, self._commands = site, servers, commands

    def add_machine(self, node_id: int) -> None:
        server = self._servers[node_id]
        login = {"host": server.host, "port": server.port, "key": str(server.key)}
        self.site.add(node_id, **login, rack=RACKS[node_id], listeners=LISTENERS)

    def change(self, *words: str) -> None:
        """The command is killed when its first step is done, and before the journal has the step's result."""
        if not KILLS:
            logctl(*words, *CONFIRMED)
            return
        killed = self._commands.run(*words, *CONFIRMED, env=os.environ, kill=Kill(2, "before"))
        assert killed.code == -9, killed
        logctl("audit", "resume", "last", *CONFIRMED)

    def roll(self, *words: str) -> None:
        """The command is killed while the second node starts."""
        before = self.site.pids()
        if KILLS:
            with subprocess.Popen([sys.executable, "-m", "logctl", *words, *CONFIRMED]) as command:
                try:
                    wait_until(lambda: len(self.site.pids() - before) > 1 or command.poll(), "a second restart", 600)
                finally:
                    command.kill()
            assert command.returncode == -9
        logctl(*(("audit", "resume", "last") if KILLS else words), *CONFIRMED)
        assert len(self.site.pids() - before) == len(before)

    def certificates(self) -> set[str]:
        return {ssl.get_server_certificate((node["host"], 9092)) for node in self.site.nodes.values()}

    def engines(self) -> set[str]:
        lines = (Path(f"/proc/{pid}/cmdline").read_bytes() for pid in self.site.pids())
        return {"apache" if b"--engine\0apache" in line else "logctl" for line in lines}


def logctl(*words: str) -> CommandResult:
    done = run_command(*words)
    assert done.code == 0, f"{words}: {done.out}{done.err}"
    return done


@pytest.fixture
def operator(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Iterator[Operator]:
    environment = quick_environment()
    monkeypatch.setenv("HOME", str(tmp_path))
    with ExitStack() as stack:
        networks, servers = stack.enter_context(Namespaces(len(RACKS))), {}
        for node_id in RACKS:
            (folder := tmp_path / f"sshd-{node_id}").mkdir()
            servers[node_id] = SshServer(folder, networks.host(node_id), networks.launcher(node_id))
            stack.callback(servers[node_id].stop)
            servers[node_id].trust()
        site = SshSite(list(servers.values()), tmp_path, environment)
        stack.callback(site.kill)
        site.defaults = {"settings": {"offsets.topic.num.partitions": 4, "group.initial.rebalance.delay.ms": 0}}
        yield Operator(site, servers, stack.enter_context(KillableCommands()))


def kafka_home(folder: Path) -> str:
    (folder / "libs").mkdir(parents=True)
    for jar in map(Path, classpath().split(os.pathsep)):
        (folder / "libs" / jar.name).symlink_to(jar)
    return str(folder)


def client_settings(site: SshSite) -> dict[str, str]:
    """A user with the rights of a producer and a consumer."""
    logctl("topic", "create", "orders", "--partitions", "12", "--config", "min.insync.replicas=2")
    created = run_command("user", "create", "shop", "--password", "env:P", "-y", env={**os.environ, "P": "open sesame"})
    assert created.code == 0, created.err
    grant = "acl", "grant", "--principal", "User:shop", "-y", "--operation", "read"
    logctl(*grant, "--operation", "write", "--topic", "orders")
    logctl(*grant, "--group", "billing")
    return {
        "bootstrap.servers": ",".join(site.addresses.values()),
        "security.protocol": "SASL_SSL",
        "ssl.ca.location": str(SiteSecurity(CLUSTER).folder / "ca.pem"),
        "sasl.mechanism": "SCRAM-SHA-512",
        "sasl.username": "shop",
        "sasl.password": "open sesame",
    }


def finish_stage(stage: str, traffic: Traffic, seen: set[bytes]) -> None:
    """The group has read a record that was sent after the stage."""
    count = len(traffic.read) + 30
    wait_until(lambda: len(traffic.read) > count, f"records after the {stage}", PATIENCE_S)
    latencies_s = {value: latency_s for value, latency_s in traffic.latencies_s.copy().items() if value not in seen}
    seen.update(latencies_s)
    print(f"{stage}: the slowest of {len(latencies_s)} writes took {max(latencies_s.values()):.1f} s")


def test_no_record_is_lost_doubled_or_refused_in_the_life_of_a_cluster(operator: Operator, tmp_path: Path) -> None:
    site, seen = operator.site, set()
    for node_id in (1, 2, 3):
        operator.add_machine(node_id)
    operator.change("node", "install", "k1", "k2", "k3", "--secure", *site.flags)
    with checked_traffic(client_settings(site) | FOR_APACHE_LEADERS, "orders") as traffic:
        finish_stage("start", traffic, seen)

        newer = executable(tmp_path / "newer" / "logctl", "newer.txt")
        operator.roll("node", "upgrade", "--rolling", "--executable", str(newer))
        assert {(Path(node["home"]) / "logctl").read_bytes() for node in site.nodes.values()} == {newer.read_bytes()}
        finish_stage("upgrade", traffic, seen)

        certificates = operator.certificates()
        operator.change("node", "renew-certificates")
        assert len(operator.certificates() - certificates) == 3
        finish_stage("renewal", traffic, seen)

        operator.add_machine(4)
        operator.change("node", "install", "k4", *site.flags, "--executable", str(newer))
        operator.change("reassign", "execute", "--balance", "replicas", "--leaders")
        partitions = logctl("topic", "describe", "orders", "-o", "json").json["topics"][0]["partitions"]
        assert [sum(node_id in row["replicas"] for row in partitions) for node_id in RACKS] == [6, 12, 12, 6]
        assert [sum(node_id == row["replicas"][0] for row in partitions) for node_id in RACKS] == [3, 3, 3, 3]
        finish_stage("fourth node", traffic, seen)

        operator.roll("node", "switch-engine", "--to", "apache", "--kafka-home", kafka_home(tmp_path / "kafka"))
        assert operator.engines() == {"apache"}
        finish_stage("switch to Apache Kafka", traffic, seen)

        operator.roll("node", "switch-engine", "--to", "logctl")
        assert operator.engines() == {"logctl"}
        finish_stage("switch back", traffic, seen)
    logctl("node", "diff", "--exit-code")
    assert logctl("reassign", "throttle", "show", "-o", "json").json["throttles"] == []
