"""`service start` and `service restart` run a service again as it ran before."""

from __future__ import annotations

import signal
from collections.abc import Iterator
from pathlib import Path

import pytest
from support.clusters.node import running_node
from support.clusters.services import PATIENT, logctl, service_named, wait_for_states
from support.command_runner import run_command
from support.ports import free_port

from logctl.admin.contexts.local_services import restart_hint
from logctl.local import services

pytestmark = pytest.mark.usefixtures("folder", "scripted_java")


@pytest.fixture(scope="module")
def address(tmp_path_factory: pytest.TempPathFactory) -> Iterator[str]:
    with running_node(tmp_path_factory.mktemp("node")) as node:
        yield node.address


def test_a_service_keeps_its_options_folder_and_context(
    address: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    run_command("context", "add", "site", "-b", address)
    monkeypatch.setenv("LOGCTL_CONTEXT", "site")
    monkeypatch.chdir(tmp_path)
    Path("client.properties").write_text("client.id=${env:WORKER_ID}\n")
    monkeypatch.setenv("WORKER_ID", "worker")
    logctl("connect", "run", "--port", free_port(), "--command-config", "client.properties", "--detach", *PATIENT)
    first = service_named("connect")
    monkeypatch.setenv("LOGCTL_CONTEXT", "other")
    monkeypatch.chdir("/")
    assert "is already running" in run_command("service", "start", "connect").err
    monkeypatch.delenv("WORKER_ID")
    assert "WORKER_ID is not set" in logctl("service", "restart", "connect", code=2).err
    assert service_named("connect").pid == first.pid
    monkeypatch.setenv("WORKER_ID", "worker")
    logctl("service", "restart", "connect", *PATIENT)
    second = service_named("connect")
    assert (second.url, second.context, second.pid == first.pid) == (first.url, "site", False)
    services.signal_service(second, signal.SIGKILL)
    wait_for_states(connect="died")
    assert "`logctl service start connect`" in restart_hint(service_named("connect"))


def test_a_secret_in_an_option_is_not_stored(address: str) -> None:
    logctl("connect", "run", "-b", address, "--port", free_port(), "-c", "vault.key=hunter2", "--detach", *PATIENT)
    assert "hunter2" not in (services.service_folder("connect") / "launch.json").read_text()
    refused = run_command("service", "restart", "connect")
    assert (refused.code, "vault.key" in refused.err, service_named("connect").state) == (1, True, "running")


def test_a_service_of_an_earlier_release_gets_its_run_command() -> None:
    services.service_folder("old").mkdir(parents=True)
    services.publish_service(services.LocalService("old", "registry", bootstrap="127.0.0.1:1"))
    refused = run_command("service", "start", "old")
    assert (refused.code, "0.7.0" in refused.err, "registry run -b 127.0.0.1:1" in refused.err) == (1, True, True)
