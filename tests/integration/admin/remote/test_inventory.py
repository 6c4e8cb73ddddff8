"""The inventory in the file of contexts."""

from __future__ import annotations

from pathlib import Path

import pytest
from support.command_runner import run_command

from logctl.admin.contexts.contexts import load, path
from logctl.admin.contexts.inventory import RemoteHost, hosts_of, inventory, jump_host, select
from logctl.admin.contexts.ssh_config import SshDestination
from logctl.common.errors import UsageError

WHOLE = """
current: prod
contexts:
  prod:
    bootstrap_servers: kafka-1:9092
    node_defaults: {user: ops, key: /keys/ops, sudo: yes}
    nodes:
      kafka-1:
      kafka-2:
        host: "fe80::2%eth0"
        port: 2222
        user: root
        sudo: no
        jump: ann@bastion:22
        engine: apache
        directories: [/data/a, /data/b]
        log: /var/log/kafka/server.log
        node_id: 012
  old:
    bootstrap_servers: localhost:9092
"""


@pytest.fixture(autouse=True)
def _no_ssh_config(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("HOME", str(tmp_path))


def written(text: str) -> None:
    path().parent.mkdir(parents=True, exist_ok=True)
    path().write_text(text, encoding="utf-8")
    path().chmod(0o600)


def test_fields_of_a_node_win_over_the_defaults() -> None:
    written(WHOLE)
    assert hosts_of(load().named("prod")) == {
        "kafka-1": RemoteHost(
            "kafka-1", "kafka-1", user="ops", key="/keys/ops", sudo=True, destination=SshDestination("kafka-1", "ops")
        ),
        "kafka-2": RemoteHost(
            "kafka-2",
            "fe80::2%eth0",
            2222,
            "root",
            "/keys/ops",
            "ann@bastion:22",
            False,
            "apache",
            "kafka.service",
            ("/data/a", "/data/b"),
            "/var/log/kafka/server.log",
            12,
            destination=SshDestination("fe80::2%eth0", "root", 2222),
        ),
    }


@pytest.mark.parametrize(
    ("line", "sentence"),
    [
        ("kafka-1: {prot: 22}", "has no field prot"),
        ("kafka-1: {port: 22, port: 23}", "port is given twice"),
        ("kafka-1: {port: 0}", "port must be a port from 1 to 65535, not '0'"),
        ("kafka-1: {port: [22]}", "port must be a single value"),
        ("kafka-1: {host: '-oProxyCommand=x'}", "host must be a host name or an address"),
        ("kafka-1: {host: 'a b'}", "host must be a host name or an address"),
        ("kafka-1: {sudo: perhaps}", "sudo must be true or yes or false or no"),
        ("kafka-1: {service: 'a;b'}", "service must be the name of a systemd unit"),
        ("kafka-1: {directories: [data]}", "directories must be an absolute path"),
        ("kafka-1: {node_id: -1}", "node_id must be a node id"),
        ("kafka-1: {rack: ''}", "rack must be the name of a rack"),
        ("kafka-1: {roles: [voter]}", "roles must be broker or controller, not 'voter'"),
        ("kafka-1: {roles: []}", "roles is empty"),
        ("kafka-1: {listeners: ['A://h:70000']}", "listeners must be NAME://HOST:PORT or NAME://:PORT"),
        ("kafka-1: {listeners: ['A://:1', 'a://:2']}", "listeners has A twice"),
        ("kafka-1: {listeners: ['A://:1', 'B://:1']}", "listeners has :1 twice"),
        ("kafka-1: {settings: [a]}", "settings must be a mapping"),
        ("kafka-1: {settings: {'a=b': c}}", "'a=b' cannot be the name of a node setting"),
        ("kafka-1: {settings: {broker.rack: a}}", "broker.rack cannot be given as a setting"),
        ("kafka-1: {settings: {ssl.key.password: x}}", "ssl.key.password is a secret"),
        ("kafka-1: text", "must be a mapping of fields"),
        ("'a b': {port: 22}", "'a b' cannot be the name of a node"),
    ],
)
def test_a_wrong_value_is_named_with_its_line(line: str, sentence: str) -> None:
    written(f"contexts:\n  prod:\n    nodes:\n      {line}\n")
    with pytest.raises(UsageError) as caught:
        load()
    assert "line 4: " in caught.value.message
    assert sentence in caught.value.message


def test_the_settings_of_a_node_merge_over_the_defaults() -> None:
    written(
        "contexts:\n  prod:\n    node_defaults: {rack: a, roles: broker, settings: {a: 1, b: 2}}\n"
        "    nodes:\n      k1: {roles: [controller, broker], settings: {b: 3}}\n"
    )
    host = inventory("prod")[1]["k1"]
    assert (host.rack, host.roles, host.settings) == ("a", ("broker", "controller"), {"a": "1", "b": "3"})


def test_a_node_is_found_by_name_and_by_id() -> None:
    written(WHOLE)
    _, hosts = inventory("prod")
    assert select(hosts, []) == ["kafka-1", "kafka-2"]
    assert select(hosts, ["12", "kafka-2"]) == ["kafka-2"]
    with pytest.raises(UsageError, match="no node kafka-3"):
        select(hosts, ["kafka-3"])


def test_a_jump_host_is_a_node_or_any_other_machine() -> None:
    written(WHOLE)
    _, hosts = inventory(None)
    assert jump_host("kafka-1", hosts) is hosts["kafka-1"]
    assert jump_host("ann@[::1]:2200", hosts)[1:4] == ("::1", 2200, "ann")


def test_a_context_without_an_inventory_says_what_is_missing() -> None:
    written(WHOLE)
    with pytest.raises(UsageError, match="context old lists no machines"):
        inventory("old")


def test_commands_that_write_the_file_keep_the_inventory() -> None:
    written(WHOLE)
    before = load().named("prod").nodes
    assert run_command("context", "use", "old").code == 0
    assert run_command("context", "add", "prod", "-b", "other:9092", "--replace").code == 0
    after = load().named("prod")
    assert (after.bootstrap_servers, after.nodes) == ("other:9092", before)
