"""Passwords are rotated while clients are logged in with them."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import ExitStack
from pathlib import Path

import pytest
from support.clients.steady_load import steady_load
from support.clusters.node import Node
from support.fixtures.playbooks import PlaybookShell
from support.ports import free_port

from logctl.admin.contexts.session import ClusterTarget, open_session
from logctl.admin.playbooks.catalogue import open_playbook
from logctl.admin.playbooks.model import values_of
from logctl.admin.playbooks.planning import PlaybookPlanner
from logctl.admin.playbooks.run import PlaybookFront, PlaybookRun

PARAMETERS = {"user": "ann", "password": "env:NEW"}


@pytest.fixture
def guarded(shell: PlaybookShell, tmp_path: Path) -> Iterator[tuple[PlaybookShell, str]]:
    """Commands against a node where ann can log in, and the address of the listener that asks for a login."""
    port, login_port = free_port(), free_port()
    settings = {
        "listeners": f"PLAINTEXT://127.0.0.1:{port},SASL_PLAINTEXT://127.0.0.1:{login_port}",
        "sasl.enabled.mechanisms": "SCRAM-SHA-256,SCRAM-SHA-512",
    }
    node = Node(tmp_path / "guarded", port, settings)
    node.start()
    alone = PlaybookShell(shell.commands, node.address, shell.home)
    alone.env |= {"OLD": "open barley", "NEW": "open sesame"}
    alone("user", "create", "ann", "--mechanism", "SCRAM-SHA-256", "--password", "env:OLD")
    alone("topic", "create", "orders")
    yield alone, f"127.0.0.1:{login_port}"
    node.stop()


def login(mechanism: str, password: str) -> dict[str, str]:
    return {
        "security.protocol": "SASL_PLAINTEXT",
        "sasl.mechanism": mechanism,
        "sasl.username": "ann",
        "sasl.password": password,
    }


def test_clients_go_from_the_old_password_to_the_new_one_without_an_error(
    guarded: tuple[PlaybookShell, str], monkeypatch: pytest.MonkeyPatch
) -> None:
    shell, address = guarded
    for name, value in shell.env.items():
        monkeypatch.setenv(name, value)
    playbook = open_playbook("rotate-scram-password")
    values = values_of(playbook, PARAMETERS)
    with ExitStack() as old, ExitStack() as new, open_session(ClusterTarget(shell.address), 30) as session:
        old.enter_context(steady_load(address, "orders", login("SCRAM-SHA-256", "open barley")))

        def clients_change(question: str) -> bool:
            new.enter_context(steady_load(address, "orders", login("SCRAM-SHA-512", "open sesame")))
            old.close()
            return True

        planned = PlaybookPlanner(session).whole(playbook, dict(values))
        for _ in PlaybookRun(session, playbook, values, PlaybookFront(clients_change)).events(planned):
            pass
    [user] = shell.json("user", "list")["users"]
    assert [one["mechanism"] for one in user["credentials"]] == ["SCRAM-SHA-512"]


def test_a_rehearsal_has_the_users_of_the_cluster(guarded: tuple[PlaybookShell, str]) -> None:
    shell, _ = guarded
    given = [word for name, value in PARAMETERS.items() for word in ("-p", f"{name}={value}")]
    told = shell("playbook", "rehearse", "rotate-scram-password", *given).err
    assert "the rehearsal of playbook rotate-scram-password completed" in told
    [user] = shell.json("user", "list")["users"]
    assert [one["mechanism"] for one in user["credentials"]] == ["SCRAM-SHA-256"]
