"""A cluster with TLS and SCRAM that listens only on the loopback of a network namespace, behind a real sshd."""

from __future__ import annotations

import os
import shutil
import signal
import socket
import subprocess
import sys
from pathlib import Path
from typing import NamedTuple

import pytest
from support.clusters.namespaces import Namespaces
from support.clusters.ssh_server import SshServer
from support.command_runner import run_command
from support.dashboard import dashboard
from support.ports import free_port
from support.waiting import wait_until

from logctl.admin.contexts.ssh_tunnel import close_tunnels
from logctl.admin.contexts.target import ClusterTarget, resolve_connection
from logctl.client.deadline import Deadline
from logctl.client.producing.producer import ProduceOptions, Producer
from logctl.client.routing import Cluster
from logctl.common.errors import Unreachable
from logctl.wire.records import NewRecord

pytestmark = pytest.mark.xdist_group("tunnels")


class Site(NamedTuple):
    bastion: SshServer
    port: int
    login: Path

    def add_context(self, route: str) -> None:
        logctl(f"context add far -b localhost:{self.port} --command-config {self.login} --use --replace {route}")


def logctl(line, code=0, **options):
    result = run_command(*line.split(), **options)
    assert result.code == code, result.out + result.err
    return result


@pytest.fixture(scope="module")
def site(tmp_path_factory):
    folder, port = tmp_path_factory.mktemp("far"), free_port()
    with Namespaces(1) as network:

        def inside(*words):
            command = [*network.launcher(1), sys.executable, "-m", "logctl", *words, "--data", str(folder / "data")]
            subprocess.run(command, env={"HOME": str(folder), "PATH": os.environ["PATH"]}, check=True)

        bastion = SshServer(tmp_path_factory.mktemp("sshd"), network.host(1), network.launcher(1))
        bastion.trust()
        try:
            inside("up", "--nodes", "2", "--secure", "--detach", "--port", str(port))
            yield Site(bastion, port, folder / "data/tls/admin.properties")
        finally:
            bastion.stop()
            inside("down")


@pytest.fixture(autouse=True)
def ssh_folder(site, tmp_path, monkeypatch):
    for name in ("HOME", "XDG_CONFIG_HOME", "XDG_STATE_HOME"):
        monkeypatch.setenv(name, str(tmp_path))
    monkeypatch.delenv("SSH_AUTH_SOCK", raising=False)
    folder, bastion = tmp_path / ".ssh", site.bastion
    folder.mkdir()
    shutil.copy(bastion.known_hosts, folder)
    shutil.copy(bastion.key, folder)
    (folder / "config").write_text(
        "Host inner\nProxyJump bastion\n"
        f"Host *\nHostName {bastion.host}\nPort {bastion.port}\nIdentityFile {folder}/key"
    )
    yield folder
    close_tunnels()


@pytest.fixture(params=["ssh", "proxy"])
def tunnel(request, site, ssh_folder):
    if request.param == "ssh":
        site.add_context("--ssh bastion")
        yield request.param
        return
    port = free_port()
    options = ["-F", ssh_folder / "config", f"-oUserKnownHostsFile={ssh_folder}/known_hosts"]
    with subprocess.Popen(["ssh", *options, "-N", "-D", f"127.0.0.1:{port}", "bastion"]) as process:
        try:
            wait_until(lambda: is_listening(port), "ssh -D")
            site.add_context(f"--proxy socks5://127.0.0.1:{port}")
            yield request.param
        finally:
            process.terminate()


def is_listening(port):
    with socket.socket() as probe:
        return probe.connect_ex(("127.0.0.1", port)) == 0


def test_the_six_duties_and_the_dashboard_work_through_the_tunnel(site, tunnel):
    assert not is_listening(site.port)
    [tested] = logctl("context test -o json").json["contexts"]
    assert [broker["tls_version"] for broker in tested["broker_tests"]] == ["TLSv1.3"] * 2
    assert [duty["possible"] for duty in tested["duties"]] == ["yes"] * 6
    name = f"through-{tunnel}"
    records = b"".join(b"%d:%s\n" % (number % 3, b"x" * 100_000) for number in range(60))  # above SSH's window

    logctl(f"topic create {name} --replica-assignment 1 -c cleanup.policy=compact")
    logctl(f"record produce {name} --key-separator :", stdin=records)
    assert len(logctl(f"record consume {name} --from-beginning").data) > 6_000_000
    logctl(f"group reset {name} --topic {name} --to-offset 50 -y")
    assert logctl(f"group lag {name} -o json").json["groups"][0]["total_lag"] == 10
    logctl(f"compact trigger {name} --wait -y")
    assert "now on broker 2" in logctl(f"reassign execute --topic {name} --to-brokers 2 --throttle 50MiB -y").err
    assert logctl(f"record consume {name} --from-beginning").out.count("\n") == 3
    logctl(f"quota set --user {name} producer_byte_rate=1MiB -y")
    logctl(f"acl grant --principal User:{name} --operation read --topic {name} -y")
    assert name in logctl("quota list").out
    assert name in logctl("acl list").out
    with dashboard("", "groups", context="far") as dash:
        dash.wait_for(name)


def test_the_dashboard_survives_a_restart_of_sshd_and_logs_in_once(site):
    site.add_context("--ssh bastion")
    with dashboard("", "overview", context="far") as dash:
        dash.wait_for("2 brokers")
        site.bastion.crash()
        try:
            dash.wait_for("The tunnel to the cluster is down")
        finally:
            site.bastion.start()
        dash.wait_until_gone("The tunnel to the cluster is down")
        logctl("topic create after-the-restart")
        dash.press("2")
        dash.wait_for("after-the-restart")
    assert site.bastion.login_count == 1


def test_a_producer_gives_the_hint_of_a_lost_tunnel(site, monkeypatch):
    for name in ("_FIRST_BACKOFF_S", "_MAX_BACKOFF_S"):  # so that no second attempt is under way at the deadline
        monkeypatch.setattr(f"logctl.client.producing.batch_sender.{name}", 600)
    site.add_context("--ssh bastion")
    logctl("topic create cut-off --partitions 1")
    with resolve_connection(ClusterTarget()).client() as client:
        producer = Producer(Cluster(client), "cut-off", ProduceOptions(timeout_s=5), now_ms=lambda: 0)
        producer.open(Deadline(30))
        site.bastion.crash()
        try:
            with pytest.raises(Unreachable):
                Cluster(client).refresh(Deadline(30))
            producer.add(NewRecord(None, b"late"), 1)
            with pytest.raises(Unreachable, match="the SSH tunnel is down") as raised:
                producer.flush()
        finally:
            site.bastion.start()
    assert raised.value.hint == "check that `ssh bastion` logs in"


def test_a_tunnel_with_a_jump_host_is_opened_again_without_asking_for_the_passphrase(site, ssh_folder):
    subprocess.run(["ssh-keygen", "-p", "-a", "1", "-N", "secret", "-f", ssh_folder / "key"], check=True)
    site.add_context("--ssh inner")
    answers, before = ["secret"], site.bastion.login_count
    with resolve_connection(ClusterTarget(), lambda purpose: answers.pop()).client() as client:
        cluster = Cluster(client)
        cluster.refresh(Deadline(30))
        site.bastion.break_connections()
        assert len(cluster.refresh(Deadline(30)).brokers) == 2
    assert site.bastion.login_count == before + 4


@pytest.mark.parametrize("has_master", [True, False])
def test_a_silent_connection_is_replaced(site, monkeypatch, has_master):
    monkeypatch.setattr("logctl.admin.contexts.ssh_connection.SILENCE_S", 2)
    monkeypatch.setattr("logctl.admin.contexts.openssh_login.HAS_UNIX_SOCKETS", has_master)
    site.add_context("--ssh bastion")
    with resolve_connection(ClusterTarget()).client() as client:
        cluster, before = Cluster(client), site.bastion.login_count
        cluster.refresh(Deadline(30))
        site.bastion.break_connections(signal.SIGSTOP)
        try:
            assert len(cluster.refresh(Deadline(30)).brokers) == 2
        finally:
            site.bastion.break_connections()
    assert site.bastion.login_count > before


def test_an_unknown_host_key_is_refused_before_the_login(site, ssh_folder):
    (ssh_folder / "known_hosts").rename(ssh_folder / "other_hosts")
    site.add_context("--ssh bastion")
    before = site.bastion.login_count
    assert "run `ssh bastion`" in logctl("topic list", code=8).err
    assert site.bastion.login_count == before
    with (ssh_folder / "config").open("a") as config:
        config.write("\nUserKnownHostsFile ~/.ssh/other_hosts")
    logctl("topic list")


def test_tls_verifies_the_name_that_was_mapped(site):
    site.add_context(f"--ssh bastion --map-address kafka.invalid:1=localhost:{site.port}")
    error = logctl("topic list -C far -b kafka.invalid:1", code=7).err
    assert "certificate" in error
    assert "kafka.invalid" in error


def test_the_doctor_names_an_address_that_leads_to_another_broker_or_nowhere(site):
    second = f"--ssh bastion --map-address 127.0.0.1:{site.port + 1}=127.0.0.1"
    site.add_context(f"{second}:{site.port}")
    assert "of broker 2 leads to broker 1" in logctl("context test", code=4).err
    site.add_context(f"{second}:1")
    assert "at 127.0.0.1:1 through the SSH host bastion: the connection is refused" in logctl("context test").err
    health = logctl("cluster health", code=1).out
    assert "--map-address" in health
    assert "under-replicated" not in health


def test_the_doctor_names_the_rights_that_a_user_lacks(site, monkeypatch):
    site.add_context("--ssh bastion")
    monkeypatch.setenv("PASSWORD", "a long password")
    logctl("user create ann --password env:PASSWORD -y")
    logctl("topic create team.a")
    logctl("acl grant --principal User:ann --operation all --topic team. --pattern prefixed -y")
    site.add_context("--ssh bastion -X sasl.username=ann -X sasl.password=env:PASSWORD")
    [tested] = logctl("context test -o json").json["contexts"]
    assert [f"{duty['possible']}: {duty['reason']}" for duty in tested["duties"]] == [
        "partly: this user lacks create, delete, alter, alter-configs on all but 1 topic",
        "no: this user lacks alter, alter-configs on the cluster",
        "no: this user lacks alter-configs on the cluster",
        "no: this user lacks alter on the cluster",
        "partly: this user lacks alter on all but 1 topic",
        "partly: this user sees no group, but may have rights on a name or prefix that is not in use; "
        "this user lacks describe on all but 1 topic",
    ]
