"""The messages about a wiped machine, a broker that is down, and the site's own login."""

from __future__ import annotations

import os
import shutil

import pytest
from support.clusters.ssh_site import CLUSTER, SshSite
from support.command_runner import run_command
from support.waiting import wait_until

from logctl.admin.contexts.contexts import site_folder


@pytest.fixture
def site(site):
    site.add(1)
    return site


def printed(code: int, *words: str) -> str:
    result = run_command(*words, env={**os.environ, "NEW": "open sesame"})
    assert result.code == code, result.out + result.err
    return result.out + result.err


@pytest.mark.usefixtures("site")
@pytest.mark.parametrize(("code", "words"), [(0, ()), (2, ("-C", "prod"))])
def test_the_status_of_machines_names_the_commands_for_machines(code: int, words: tuple[str, ...]) -> None:
    text = printed(code, "node", "status", *words)
    assert ("logctl node list" in text, "logctl node diff" in text, "logctl up" in text) == (True, True, False), text


def test_a_wiped_machine_is_named_and_then_left_out(site: SshSite) -> None:
    site.add(2, roles=["broker"])
    site.add(3, roles=["broker"])
    assert site.install("k1", "k2", "k3", "-y").code == 0
    printed(0, "topic", "create", "orders", "--replica-assignment", "1:2")
    site.kill("k2")
    shutil.rmtree(site.folder / "k2")
    wait_until(lambda: run_command("cluster", "health").code != 0, "the loss of broker 2", 60)
    wait_until(lambda: site.install("k2", "--dry-run").code == 0, "the quorum to miss node 2", 60)

    start = run_command("node", "start", "2", "--detach", "-y").err
    assert ("nothing is installed on k2" in start, "`logctl node install k2`" in start) == (True, True), start
    drain = run_command("playbook", "run", "drain-and-decommission", "-p", "node=2", "-y").err
    for advice in ("broker 2 is down", "`logctl node decommission 2 --drain`", "replace-dead-broker"):
        assert advice in drain
    printed(0, "node", "decommission", "2", "--drain", "-y")
    assert "k2 is left out" in printed(0, "node", "upgrade", "--rolling", *site.flags[:2], "--dry-run")


def test_a_changed_password_of_the_site_names_its_file(site: SshSite) -> None:
    assert site.install("k1", "--secure", "-y").code == 0
    file = str(site_folder(CLUSTER) / "tls" / "admin.properties")
    mechanisms = "-p", "old=SCRAM-SHA-256", "-p", "new=SCRAM-SHA-512"
    rotation = "playbook", "run", "rotate-scram-password", "-p", "user=admin", "-p", "password=env:NEW", *mechanisms
    assert file in printed(0, *rotation, "--dry-run")
    assert file in printed(0, "user", "alter", "admin", "--password", "env:NEW", "-y")
    assert file in printed(8, "topic", "list")
