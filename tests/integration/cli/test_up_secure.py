"""`logctl up --secure`: nodes with TLS, passwords and ACLs, and a context that administers them."""

from __future__ import annotations

import io
import shlex
import socket
from pathlib import Path

import pytest
from support.shared.cli_up_secure import Logctl, logctl

from logctl.cli.main import main
from logctl.local import local_nodes

__all__ = ["logctl"]

pytestmark = pytest.mark.filterwarnings("ignore:subprocess .* is still running:ResourceWarning")
"""Nodes outlive the command that has started them."""


@pytest.mark.parametrize("count", ["1", "3"])
def test_the_context_administers_and_others_get_what_acls_allow(logctl: Logctl, tmp_path: Path, count: str) -> None:
    data = str(tmp_path / "data")
    started = logctl("up", "--secure", "--detach", "--nodes", count, "--data", data, "--port", "0")
    assert "next: logctl topic create NAME -C data" in started.err
    logctl("topic", "create", "orders", "-C", "data")
    logctl("topic", "create", "private", "-C", "data")
    logctl("user", "create", "ann", "--password", "env:PASSWORD", "-C", "data")
    logctl("acl", "grant", "--principal", "User:ann", "--operation", "read", "--topic", "orders", "-C", "data")
    [address, *_] = local_nodes.nodes_in(tmp_path / "data")[0].addresses
    ann = {
        "security.protocol": "SASL_SSL", "ssl.ca.location": f"{data}/tls/ca.pem",
        "sasl.mechanism": "SCRAM-SHA-256", "sasl.username": "ann", "sasl.password": "env:PASSWORD",
    }  # fmt: skip
    login = [word for name, text in ann.items() for word in ("-X", f"{name}={text}")]
    assert logctl("topic", "list", "-o", "name", "-b", address, *login).out.split() == ["orders"]
    assert "TLS" in logctl("topic", "list", "-b", address, "-X", "security.protocol=PLAINTEXT", code=7).err
    logctl("down", "--data", data)


def test_the_suggested_command_works_in_a_folder_whose_name_has_a_blank(logctl: Logctl, tmp_path: Path) -> None:
    started = logctl("up", "--secure", "--detach", "--data", str(tmp_path / "my data"), "--port", "0")
    suggested = started.err.partition("next: logctl ")[2].partition(";")[0]
    assert "created topic NAME" in logctl(*shlex.split(suggested)).err


def test_a_secured_data_folder_is_entered_through_its_context(logctl: Logctl, tmp_path: Path) -> None:
    data = str(tmp_path / "data")
    logctl("up", "--secure", "--detach", "--data", data, "--port", "0")
    restart = ("node", "restart", "--rolling", "--blocking", "--data", data)
    logctl(*restart, "--dry-run")
    logctl("context", "set", "data", "--guard", "read-only")
    assert "read-only" in logctl(*restart, "-y", code=5).err
    logctl("down", "--data", data)


def test_a_folder_with_open_nodes_is_not_secured_afterwards(logctl: Logctl, tmp_path: Path) -> None:
    data = tmp_path / "data"
    logctl("node", "format", "--data", str(data))
    refused = logctl("up", "--secure", "--detach", "--data", str(data), code=2)
    assert "were started without --secure" in refused.err
    assert not (data / "tls").exists()


def test_a_first_start_that_fails_does_not_leave_the_next_one_open(logctl: Logctl, tmp_path: Path) -> None:
    up = "up", "--secure", "--detach", "--data", str(tmp_path / "data")
    with socket.create_server(("127.0.0.1", 0)) as taken:
        logctl(*up, "--port", str(taken.getsockname()[1]), code=2)
    logctl(*up, "--port", "0")
    [address] = local_nodes.nodes_in(tmp_path / "data")[0].addresses
    logctl("topic", "list", "-b", address, code=7)
    logctl("topic", "list", "-C", "data")
    logctl("down", "--data", str(tmp_path / "data"))


def test_a_directory_can_be_formatted_with_a_first_user(logctl: Logctl, tmp_path: Path) -> None:
    config = tmp_path / "node.properties"
    config.write_text(f"node.id=1\nlog.dirs={tmp_path}/log\n", encoding="utf-8")
    command = "node", "format", "--config", str(config), "--user"
    assert "NAME=file:PATH" in logctl(*command, "admin=secret", code=2).err
    (tmp_path / "log").mkdir()
    (tmp_path / "log").chmod(0o755)
    logctl(*command, "admin=env:PASSWORD")
    assert (tmp_path / "log").stat().st_mode & 0o777 == 0o700
    (tmp_path / "log").chmod(0o755)
    assert f"chmod 700 {tmp_path}/log" in logctl(*command, "admin=env:PASSWORD").err
    bootstrap = (tmp_path / "log" / "bootstrap.checkpoint").read_bytes()
    assert bootstrap.count(b"admin") == 2, "for both mechanisms"
    assert b"sec,ret" not in bootstrap


def test_a_listener_beyond_loopback_without_a_login_is_asked_about(tmp_path, monkeypatch, capsys) -> None:
    monkeypatch.setattr("logctl.cli.shell.confirm.can_ask", lambda: True)
    monkeypatch.setattr("sys.stdin", io.StringIO("n\n"))
    start = ["up", "--data", str(tmp_path), "-c", "listeners=PLAINTEXT://:0", "-c", "num.partitions=none"]
    assert main(start) == 5
    assert "--insecure" in capsys.readouterr().err
    assert main([*start, "--insecure"]) == 2, "it goes on to the wrong setting, which keeps the port closed here"


def test_folders_outside_the_data_folder_are_closed_or_reported(logctl: Logctl, tmp_path: Path) -> None:
    data, mounted, new, store = (tmp_path / name for name in ("data", "mounted", "new", "store"))
    mounted.mkdir()
    mounted.chmod(0o755)
    outside = "-c", f"log.dirs={data}/node-1,{mounted},{new}", "--tier", str(store)
    logctl("up", "--secure", "--detach", "--data", str(data), "--port", "0", *outside)
    assert [folder.stat().st_mode & 0o777 for folder in (data, mounted, new, store)] == [0o700] * 4
    mounted.chmod(0o755)
    assert f"chmod 700 {mounted}" in logctl("up", "--detach", "--data", str(data)).err
    logctl("down", "--data", str(data))
