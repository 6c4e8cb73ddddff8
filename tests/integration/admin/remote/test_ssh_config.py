"""What `~/.ssh/config` adds to the inventory."""

from __future__ import annotations

from pathlib import Path
from unittest.mock import ANY

import pytest
from support.clusters.ssh_server import SshServer, make_key

from logctl.admin.contexts.contexts import load, path
from logctl.admin.contexts.inventory import RemoteHost, inventory, jump_host, listed_nodes
from logctl.admin.contexts.known_hosts import KnownHosts
from logctl.admin.contexts.target import refuse_to_ask
from logctl.admin.remote.events import RemoteDone
from logctl.admin.remote.nodes import RemoteNodes
from logctl.common.errors import UsageError


@pytest.fixture
def folder(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    """`~/.ssh`."""
    monkeypatch.setenv("HOME", str(tmp_path))
    (tmp_path / ".ssh").mkdir()
    return tmp_path / ".ssh"


def hosts_with(nodes: str) -> dict[str, RemoteHost]:
    path().parent.mkdir(parents=True, exist_ok=True)
    path().write_text(f"contexts:\n  prod:\n    nodes:\n{nodes}", encoding="utf-8")
    path().chmod(0o600)
    return inventory("prod")[1]


def test_the_values_of_the_inventory_win(folder: Path) -> None:
    (folder / "config").write_text("""
Host kafka-* !kafka-9
    HostName %h.example.com
    User ops
    Port 2222
    IdentityFile ~/.ssh/kafka
    ProxyJump ann@bastion
""")
    hosts = hosts_with(
        "      kafka-1:\n      kafka-2: {port: 22, user: root, key: /k, jump: other}\n"
        "      kafka-3: {host: 10.0.0.3}\n      kafka-9:\n"
    )
    assert hosts["kafka-1"][1:6] == ("kafka-1.example.com", 2222, "ops", None, "ann@bastion")
    assert hosts["kafka-1"].identities == (str(folder / "kafka"),)
    assert hosts["kafka-2"][1:6] == ("kafka-2.example.com", 22, "root", "/k", "other")
    assert hosts["kafka-3"][1:6] == ("10.0.0.3", 22, ANY, None, None)
    assert hosts["kafka-9"][1:6] == ("kafka-9", 22, ANY, None, None)


def test_included_files_are_read(folder: Path) -> None:
    (folder / "config").write_text("User early\nInclude config.d/*\nPort 2200\nHost b\n  User late\n")
    (folder / "config.d").mkdir()
    (folder / "config.d" / "a").write_text("Host a\n  HostName 10.0.0.1\n")
    hosts = hosts_with("      a:\n      b:\n")
    assert hosts["a"][1:4] == ("10.0.0.1", 2200, "early")
    assert hosts["b"][1:4] == ("b", 2200, "early")


def test_a_file_that_makes_no_sense_is_named(folder: Path) -> None:
    (folder / "config").write_text("Host a\n  Port many\n")
    with pytest.raises(UsageError, match=r"~/.ssh/config cannot be applied to host a: .*'many'"):
        hosts_with("      a:\n")


def test_the_listed_nodes_are_known_without_a_working_ssh(folder: Path) -> None:
    hosts_with("      a: {node_id: 1, roles: [broker]}\n      b:\n")
    (folder / "config").write_text("Port many\n")
    [(node_id, name, roles)] = listed_nodes(load().named("prod"))
    assert (node_id, name, list(roles)) == (1, "a", ["broker"])


def test_a_machine_is_reached_through_those_that_the_file_names(server: SshServer, folder: Path) -> None:
    own = make_key(folder / "own")
    with (server.folder / "authorized_keys").open("a") as file:
        file.write(own.with_suffix(".pub").read_text())
    (folder / "config").write_text(f"""
Host *
    HostName 127.0.0.1
    Port {server.port}
    IdentityFile {folder}/missing
    IdentityFile {own}
Host kafka
    ProxyJump first,second
""")
    hosts = hosts_with("      kafka:\n")
    assert jump_host("first,second", hosts).jump == "first"
    with RemoteNodes(hosts, refuse_to_ask, known_hosts=KnownHosts(server.known_hosts, ())) as nodes:
        [done] = [event for event in nodes.run(None, ["true"]) if isinstance(event, RemoteDone)]
    assert done.code == 0


@pytest.mark.parametrize("host", ["bastion", "127.0.0.1"])
def test_the_user_of_a_jump_host_ends_at_the_last_at_sign(folder: Path, host: str) -> None:
    (folder / "config").write_text(f"Host a\n  ProxyJump ops@corp.example@{host}:2200\n")
    hosts = hosts_with("      a:\n")
    assert jump_host(hosts["a"].jump, hosts)[1:4] == (host, 2200, "ops@corp.example")
