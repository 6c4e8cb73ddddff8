"""`logctl up --with`: services start after the nodes of a data folder, and stop before them."""

from __future__ import annotations

import signal
import socket
from pathlib import Path

import pytest
from support.clients.http_status import status_of
from support.clusters.services import PATIENCE_S, PATIENT, in_foreground, logctl, service_named, states, wait_for_states
from support.command_runner import run_command
from support.ports import free_port, free_ports_in_a_row
from support.waiting import wait_until

from logctl.local import local_nodes

pytestmark = pytest.mark.usefixtures("scripted_java")


def running_nodes(folder: Path) -> list[int]:
    return [node.node_id for node in local_nodes.nodes_in(folder) if node.is_running]


def test_services_of_a_secured_cluster_start_once_are_remembered_and_stop_first(folder: Path) -> None:
    wanted = f"registry:{free_port()},connect:{free_port()}"
    metrics_port = free_ports_in_a_row(5) + 2
    options = "--secure", "--with", wanted, "--metrics-port", metrics_port
    started = logctl("up", "--detach", "--nodes", 3, "--port", 0, *options, *PATIENT)
    registry_url, connect_url = (f"http://127.0.0.1:{metrics_port - below}/metrics" for below in (1, 2))
    assert f"metrics of service 'registry' are at {registry_url}" in started.err
    assert [status_of(registry_url, given) for given in (None, (folder / "logins/metrics.login").read_text())] == [
        401,
        200,
    ]
    assert states() == {"connect": "running", "registry": "running"}
    assert logctl("schema", "list", "-o", "json", *PATIENT).json["subjects"] == []
    registry = service_named("registry")
    logctl("service", "stop", "connect")
    assert "service 'registry' is already running" in logctl("up", "--detach", *PATIENT).err
    assert (service_named("registry"), states()["connect"]) == (registry, "running")
    assert service_named("connect").metrics_url == connect_url
    stopped = [line.split()[0] for line in logctl("down", *PATIENT).err.splitlines()]
    assert stopped == ["service", "service", "node", "node", "node"]
    assert (states(), running_nodes(folder)) == ({}, [])


@pytest.mark.parametrize("number", [signal.SIGINT, signal.SIGKILL], ids=["Ctrl-C", "killed"])
def test_nothing_outlives_the_command_in_the_foreground(folder: Path, number: int) -> None:
    with in_foreground("up", "--port", 0, "--with", f"connect:{free_port()}") as process:
        wait_for_states(connect="running")
        assert running_nodes(folder) == [1]
        process.send_signal(number)
        assert process.wait() == (0 if number == signal.SIGINT else -number)
    wait_until(lambda: not running_nodes(folder), "the node to stop", PATIENCE_S)
    assert states() == {}


def test_the_foreground_leaves_earlier_nodes_running_and_none_forgets_the_services(folder: Path) -> None:
    logctl("up", "--detach", "--port", 0, *PATIENT)
    with in_foreground("up", "--with", f"connect:{free_port()}") as process:
        wait_for_states(connect="running")
        process.terminate()
        assert process.wait() == 0
    assert (states(), running_nodes(folder)) == ({}, [1])
    logctl("up", "--detach", "--with", "none")
    logctl("up", "--detach")
    assert states() == {}


def test_a_service_that_cannot_start_is_reported_until_it_is_forgotten(folder: Path) -> None:
    with socket.create_server(("127.0.0.1", 0)) as taken:
        wanted = f"connect:{taken.getsockname()[1]}"
        failed = logctl("up", "--detach", "--port", 0, "--with", wanted, *PATIENT, code=2)
    assert "choose another port for service 'connect' with `--with connect:PORT`" in failed.err
    assert states() == {"connect": "failed"}
    health = run_command("cluster", "health", "-o", "json")
    [cause] = [cause for cause in health.json["clusters"][0]["causes"] if cause["kind"] == "service-down"]
    assert health.code == 1
    assert "the local service named connect has failed to start: port" in cause["detail"]
    assert "the local service named connect has failed to start: port" in run_command("connector", "list").err
    assert f"services kept from the last start: {wanted}" in logctl("up", "--detach", *PATIENT).err
    assert states() == {"connect": "running"}
    logctl("service", "stop", "connect")
    logctl("up", "--detach", "--with", "none", *PATIENT)
    assert states() == {}


def test_a_metrics_port_in_use_is_named_with_its_service(folder: Path) -> None:
    port = free_ports_in_a_row(3)
    with socket.create_server(("127.0.0.1", port)):
        options = "--with", f"connect:{free_port()}", "--metrics-port", port + 2
        failed = logctl("up", "--detach", "--port", 0, *options, *PATIENT, code=2)
    assert f"cannot serve metrics on 127.0.0.1:{port}" in failed.err
    assert f"the connect service serves its metrics on port {port} (--metrics-port minus 2)" in failed.err
    assert states() == {"connect": "failed"}


@pytest.mark.parametrize(
    ("words", "message"),
    [
        (["--with", "mirror"], "'mirror' is not a service"),
        (["--with", "connect:70000"], "'70000' is not a port"),
        (["--with", "connect,connect"], "names service 'connect' twice"),
        (["--with", "registry", "--ephemeral"], "cannot be combined with --ephemeral"),
    ],
)
def test_invalid_services_are_refused_before_a_node_starts(folder: Path, words: list[str], message: str) -> None:
    done = run_command("up", "--detach", "--port", "0", *words)
    assert (done.code, message in done.err, folder.exists()) == (2, True, False), done.err
