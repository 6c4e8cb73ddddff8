"""The rotation of a password is rehearsed on a copy of the cluster."""

from __future__ import annotations

from collections.abc import Iterator
from pathlib import Path

import pytest
from support.clusters.node import Node
from support.fixtures.playbooks import PlaybookShell
from support.ports import free_port

PARAMETERS = {"user": "ann", "password": "env:NEW"}


@pytest.fixture
def guarded(shell: PlaybookShell, tmp_path: Path) -> Iterator[PlaybookShell]:
    """Commands against a node where ann can log in."""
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
    yield alone
    node.stop()


def test_a_rehearsal_has_the_users_of_the_cluster(guarded: PlaybookShell) -> None:
    shell = guarded
    given = [word for name, value in PARAMETERS.items() for word in ("-p", f"{name}={value}")]
    printed = shell("playbook", "rehearse", "rotate-scram-password", *given).err
    assert "the rehearsal of playbook rotate-scram-password completed" in printed
    [user] = shell.json("user", "list")["users"]
    assert [one["mechanism"] for one in user["credentials"]] == ["SCRAM-SHA-256"]
