"""The second `logctl up` of a folder: its nodes come back as they were started, and what was printed works."""

from __future__ import annotations

import json
import os
import re
import shlex
import signal
import socket
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest
from support.fixtures.cli import CommandResult, run
from support.ports import free_port, free_ports_in_a_row

from logctl.local import local_nodes
from logctl.local.start_options import FILE, StartOptions


@pytest.fixture
def data(tmp_path: Path) -> Iterator[Path]:
    """A data folder; its nodes are stopped at the end. Its name needs quotes in a shell."""
    folder = tmp_path / "my data"
    yield folder
    for node in local_nodes.nodes_in(folder):
        if node.pid is not None:
            os.kill(node.pid, signal.SIGKILL)


def up(data: Path, *more: str) -> CommandResult:
    done = run("up", "--data", str(data), "--detach", *more)
    assert done.code == 0, done.err
    return done


def down(data: Path) -> None:
    assert run("down", "--data", str(data)).code == 0


def status(data: Path) -> list[dict[str, Any]]:
    found: list[dict[str, Any]] = json.loads(run("node", "status", "--data", str(data), "-o", "json").out)["nodes"]
    return found


def value_of(address: str, name: str) -> str:
    """The value of a setting that a node reports."""
    return run("config", "get", "--broker", "1", name, bootstrap=address).out.strip()


def test_port_and_settings_are_those_of_the_last_start(data: Path) -> None:
    port = free_port()
    up(data, "--port", str(port), "-c", "num.partitions=3", "-c", "log.roll.ms=7d", "--log-format", "json")
    down(data)
    again = up(data, "-c", "log.roll.ms=3600000")
    assert "kept from the last start: num.partitions=3, --log-format json; remove a setting with --unset" in again.err
    [node] = status(data)
    assert node["addresses"] == [f"127.0.0.1:{port}"]
    assert node["settings"] == {"num.partitions": "3", "log.roll.ms": "3600000"}
    assert value_of(node["addresses"][0], "num.partitions") == "3"
    assert all(json.loads(line) for line in (data / "node-1.log").read_text().splitlines())
    down(data)
    other = free_port()
    assert "num.partitions" not in up(data, "--unset", "num.partitions", "--port", str(other)).err
    [node] = status(data)
    assert (node["addresses"], node["settings"]) == ([f"127.0.0.1:{other}"], {"log.roll.ms": "3600000"})


@pytest.mark.parametrize(("saved", "other"), [("flush", "log.flush.policy"), ("log.flush.policy", "flush")])
def test_a_shorthand_and_its_full_name_are_one_setting(saved: str, other: str) -> None:
    options = StartOptions(settings={saved: "os"}, of_nodes={2: {saved: "os"}})
    assert options.without([other]).of(2) == {}
    assert options.with_settings({other: "acks"}).of(2) == {other: "acks"}


def test_a_password_is_neither_shown_nor_open_to_others(data: Path) -> None:
    first = up(data, "--port", "0", "-c", "ssl.key.password=hush")
    down(data)
    second = up(data, "--port", "0")
    assert "ssl.key.password=(not shown)" in second.err
    shown = run("node", "status", "--data", str(data)).out + json.dumps(status(data))
    assert "hush" not in first.err + second.err + shown
    [node] = local_nodes.nodes_in(data)
    assert b"hush" not in Path(f"/proc/{node.pid}/cmdline").read_bytes()
    holders = [path for path in data.rglob("*") if path.is_file() and b"hush" in path.read_bytes()]
    assert holders == [data / FILE]
    assert holders[0].stat().st_mode & 0o077 == 0


def test_a_running_node_is_not_reported_as_changed(data: Path) -> None:
    port = free_port()
    up(data, "--port", str(port), "-c", "num.partitions=3")
    assert "is already running" in up(data, "--port", str(port), "-c", "num.partitions=3").err
    for flags, says in (
        (("--port", str(free_port())), f"use ports starting at {port},"),
        (("-c", "num.partitions=4"), "is already running, so this command cannot change -c num.partitions"),
        (("--unset", "num.partitions"), "is already running, so this command cannot change -c num.partitions"),
        (("--log-format", "json"), "is already running, so this command cannot change --log-format"),
    ):
        refused = run("up", "--data", str(data), "--detach", *flags)
        assert (refused.code, says in refused.err) == (2, True), refused.err
    assert status(data)[0]["settings"] == {"num.partitions": "3"}


def test_a_start_that_fails_leaves_what_was_remembered(data: Path) -> None:
    port = free_port()
    up(data, "--port", str(port), "-c", "num.partitions=3")
    down(data)
    taken = free_port()
    with socket.create_server(("127.0.0.1", taken)):
        assert run("up", "--data", str(data), "--port", str(taken), "-c", "num.partitions=5").code == 2
    up(data)
    assert status(data)[0]["addresses"] == [f"127.0.0.1:{port}"]
    assert status(data)[0]["settings"] == {"num.partitions": "3"}


def test_a_folder_that_was_prepared_is_started_as_it_was_prepared(data: Path) -> None:
    port = free_port()
    assert run("node", "format", "--data", str(data), "--port", str(port), "-c", "num.partitions=3").code == 0
    up(data)
    assert status(data)[0]["addresses"] == [f"127.0.0.1:{port}"]
    assert status(data)[0]["settings"] == {"num.partitions": "3"}


def test_what_is_printed_as_the_next_step_works_as_it_stands(data: Path) -> None:
    """Also with a node in the default folder, which is not the one that is meant."""
    home = {"XDG_DATA_HOME": str(data)}
    assert run("up", "--port", "0", "--detach", env=home).code == 0
    folder = data / "other"
    said = run("up", "--data", str(folder), "--port", "0", "--detach", env=home).err
    create, stop = next_steps(said)
    assert run(*create, env=home).code == 0
    assert run("topic", "list", "-o", "name", env=home).out == "", "it was made on the other node"
    assert run(*stop, env=home).code == 0
    assert [node.is_running for node in local_nodes.nodes_in(folder)] == [False]
    assert run("down", env=home).code == 0


def next_steps(said: str) -> tuple[list[str], list[str]]:
    """The two command lines of the last line, without the program."""
    found = re.search(r"next: logctl (.*); stop the nodes with `logctl (.*)`$", said, re.MULTILINE)
    assert found, said
    return shlex.split(found[1]), shlex.split(found[2])


def test_several_nodes_move_restart_and_stay_alike(data: Path) -> None:
    """One test, because three nodes take long: a port that is taken, another one, a node that stops and returns."""
    first = free_ports_in_a_row(3)
    with socket.create_server(("127.0.0.1", first + 1)):
        refused = run("up", "--data", str(data), "--nodes", "3", "--port", str(first), "--detach")
        assert (refused.code, f"cannot listen on 127.0.0.1:{first + 1}" in refused.err) == (2, True)
        assert not data.exists()
    started = up(data, "--nodes", "3", "--port", str(first), "-c", "num.partitions=3")
    assert [line.split()[0] for line in started.err.splitlines()] == ["node", "node", "node", "next:"]

    assert run("node", "stop", "2", "--data", str(data)).code == 0
    returned = run("node", "start", "2", "--data", str(data), "--detach")
    assert returned.code == 0
    assert "next:" not in returned.err + (data / "node-2.log").read_text()
    assert run("node", "stop", "2", "--data", str(data)).code == 0
    assert "options kept from the last start: num.partitions=3" in up(data).err
    assert [node["settings"] for node in status(data)] == [{"num.partitions": "3"}] * 3

    create, stop = next_steps(started.err)
    assert run(*create).code == 0
    assert run(*stop).code == 0
    other = free_ports_in_a_row(3)
    inner = [member["inner_port"] for member in json.loads((data / "nodes.json").read_text())["nodes"]]
    with socket.create_server(("127.0.0.1", inner[2])):
        up(data, "--port", str(other))
    assert [node["addresses"] for node in status(data)] == [[f"127.0.0.1:{other + index}"] for index in range(3)]
    assert run("topic", "list", "-o", "name", bootstrap=f"127.0.0.1:{other + 2}").out == "NAME\n"
    down(data)


@pytest.mark.parametrize("arguments", ["up", "engine list"])
def test_without_a_home_folder_one_has_to_be_named(arguments: str) -> None:
    """A user id without an entry in /etc/passwd, as in many containers."""
    program = (
        "import pwd, sys\n"
        "def getpwuid(uid): raise KeyError(uid)\n"
        "pwd.getpwuid = getpwuid\n"
        f"sys.argv = ['logctl', *{arguments.split()}]\n"
        "from logctl.__main__ import main\n"
        "sys.exit(main())\n"
    )
    env = {name: text for name, text in os.environ.items() if not name.startswith(("HOME", "XDG_", "LOGCTL_"))}
    done = subprocess.run([sys.executable, "-c", program], capture_output=True, text=True, env=env, check=False)
    assert done.returncode == 2
    assert done.stderr.startswith("error: cannot determine the home folder\nhint: set HOME")


def test_with_a_folder_that_is_named_no_home_is_needed(data: Path) -> None:
    up(data, "--port", "0")
