"""`logctl node exec` and OpenSSH's `ssh` with the same `~/.ssh/config`, agent and server."""

from __future__ import annotations

import shutil
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import NamedTuple

import pytest
from support.clusters.ssh_server import SshServer, make_key
from support.command_runner import CommandResult, run_command
from support.waiting import wait_until

from logctl.admin.contexts.contexts import path

RELAY = """
import os, select, socket, sys
print(*sys.argv[1:], file=open(sys.argv[0] + ".arguments", "w"))
server = socket.create_connection(("127.0.0.1", {port}))
other = {{0: server.fileno(), server.fileno(): 1}}
while data := os.read(source := select.select(other, [], [])[0][0], 4096):
    os.write(other[source], data)
"""


class Agent(NamedTuple):
    """Holds six keys that the server refuses, then `locked`, which it accepts and whose file is encrypted."""

    socket: str
    locked: Path


@pytest.fixture(scope="module")
def agent(server: SshServer) -> Iterator[Agent]:
    with TemporaryDirectory() as folder:  # the path of a socket must be short
        socket = Path(folder, "agent")
        keys = [make_key(Path(folder, f"key-{number}")) for number in range(7)]
        with subprocess.Popen(["ssh-agent", "-D", "-a", socket], stdout=subprocess.DEVNULL) as process:
            try:
                add = [shutil.which("ssh-add"), "-q", *keys]
                wait_until(lambda: subprocess.call(add, env={"SSH_AUTH_SOCK": str(socket)}) == 0, "the agent")
                subprocess.run(["ssh-keygen", "-qp", "-a", "1", "-N", "open sesame", "-f", keys[-1]], check=True)
                with (server.folder / "authorized_keys").open("a") as file:
                    file.write(keys[-1].with_suffix(".pub").read_text())
                yield Agent(str(socket), keys[-1])
            finally:
                process.terminate()


class Operator(NamedTuple):
    folder: Path
    server: SshServer

    def configure(self, options: str, fields: str = "") -> None:
        defaults = f"Host *\nHostName 127.0.0.1\nPort {self.server.port}\n"
        (self.folder / "config").write_text(f"Host k1\n{options}\n{defaults}")
        path().parent.mkdir(parents=True, exist_ok=True)
        path().write_text(f"current: prod\ncontexts:\n  prod:\n    nodes:\n      k1: {{{fields}}}\n")
        path().chmod(0o600)

    def ssh_works(self, *options: str) -> bool:
        files = "-F", self.folder / "config", "-o", f"UserKnownHostsFile={self.folder}/known_hosts"
        command = ["ssh", *files, "-o", "BatchMode=yes", *options, "k1", "true"]
        return subprocess.run(command, stdin=subprocess.DEVNULL, capture_output=True, check=False).returncode == 0

    def exec(self) -> CommandResult:
        return run_command("node", "exec", "k1", "-y", "--", "true")


@pytest.fixture
def operator(server: SshServer, agent: Agent, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Operator:
    monkeypatch.setenv("HOME", str(tmp_path))
    monkeypatch.setenv("SSH_AUTH_SOCK", agent.socket)
    monkeypatch.setenv("SHELL", "/bin/sh")
    (tmp_path / ".ssh").mkdir()
    key = server.known_hosts.read_text()
    (tmp_path / ".ssh" / "known_hosts").write_text(f"{key}alias {key.partition(' ')[2]}")
    return Operator(tmp_path / ".ssh", server)


@pytest.mark.parametrize(
    ("options", "works"),
    [
        ("IdentityFile {key}", False),  # the server refuses the agent's first six keys, and closes
        ("IdentityFile {key}\nIdentitiesOnly yes # a comment", True),
        ("IdentityFile {key}\nIdentityAgent none", True),
        ("IdentityFile {locked}", True),
        ("IdentityFile {locked}.pub\nIdentitiesOnly yes", True),
        ("IdentityFile {locked}\nIdentityAgent none", False),
        ("IdentityFile {locked}\nIdentityFile {key}\nIdentityAgent none", True),
        ("IdentityFile {locked}\nHostKeyAlias alias", True),
        ("IdentityFile {locked}\nHostKeyAlias other", False),
        ("IdentityFile {locked}\nProxyCommand none\nProxyJump 127.0.0.1", True),
        ("IdentityFile {locked}\nProxyCommand false", False),
    ],
)
def test_logctl_logs_in_where_ssh_does(operator: Operator, agent: Agent, options: str, works: bool) -> None:
    operator.configure(options.format(key=operator.server.key, locked=agent.locked))
    done = operator.exec()
    assert (operator.ssh_works(), done.code == 0) == (works, works), done
    assert "warning" not in done.err


def test_an_encrypted_key_of_the_inventory_is_taken_from_the_agent(operator: Operator, agent: Agent) -> None:
    without_public_half = shutil.copy(agent.locked, operator.folder / "locked")
    operator.configure("", f"key: {without_public_half}")
    assert operator.ssh_works("-i", str(without_public_half))
    assert operator.exec().code == 0


def test_a_proxy_command_carries_the_connection(operator: Operator, agent: Agent) -> None:
    relay, arguments = operator.folder / "relay", operator.folder / "relay.arguments"
    relay.write_text(RELAY.format(port=operator.server.port))
    proxy = f"ProxyCommand {sys.executable} {relay} %h %p %r %n 100%%"
    operator.configure(f"IdentityFile {agent.locked}\n{proxy}")
    assert operator.ssh_works()
    of_ssh = arguments.read_text()
    arguments.unlink()
    assert operator.exec().code == 0
    assert arguments.read_text() == of_ssh


def test_the_error_of_a_proxy_command_is_shown(operator: Operator) -> None:
    operator.configure("ProxyCommand sh -c 'echo the tunnel is closed >&2'")
    failed = operator.exec()
    assert (failed.code, "through its ProxyCommand: the tunnel is closed" in failed.err) == (7, True)


def test_options_that_are_not_carried_out_are_named(operator: Operator, agent: Agent) -> None:
    options = "BindAddress 127.0.0.1\nForwardAgent no\nServerAliveInterval 5\nStrictHostKeyChecking no"
    operator.configure(f"IdentityFile {agent.locked}\n{options}")
    done = operator.exec()
    named = "BindAddress, StrictHostKeyChecking"
    assert (done.code, done.err) == (0, f"warning: logctl ignores these options of ~/.ssh/config for k1: {named}\n")


def test_an_unknown_jump_host_is_recorded(operator: Operator, agent: Agent) -> None:
    identity = f"IdentityFile {agent.locked}"
    operator.configure(f"{identity}\nProxyJump bastion\nHost bastion\n{identity}\nHostKeyAlias bastion")
    assert "bastion: the SSH host key is not known" in operator.exec().err
    refused = run_command("node", "ssh-check")
    assert (refused.code, "k1: not checked" in refused.err) == (5, True)
    fingerprint = refused.err.partition("--accept ")[2].split()[0]
    checked = run_command("node", "ssh-check", "--accept", fingerprint, "-o", "name")
    assert (checked.code, checked.out) == (0, "bastion\nk1\n")
    assert operator.exec().code == 0
    assert run_command("node", "ssh-check", "-o", "name").out == "k1\n"
