"""A machine that is lost for good is replaced while the inventory still lists it."""

from __future__ import annotations

import zipfile
from collections.abc import Iterator
from pathlib import Path

import pytest
from support.clusters.ssh_server import SshServer
from support.clusters.ssh_site import SshSite, executable
from support.command_runner import CommandResult, run_command
from support.waiting import wait_until

from logctl.client.names import JOURNAL_TOPIC


@pytest.fixture
def doomed(tmp_path: Path) -> Iterator[SshServer]:
    (tmp_path / "sshd").mkdir()
    made = SshServer(tmp_path / "sshd")
    made.trust()
    yield made
    made.stop()


@pytest.fixture
def site(server: SshServer, doomed: SshServer, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Iterator[SshSite]:
    monkeypatch.setenv("HOME", str(tmp_path))
    made = SshSite([server, doomed], tmp_path)
    yield made
    made.kill()


def ends(code: int, *words: str) -> CommandResult:
    result = run_command(*words)
    assert result.code == code, result.out + result.err
    return result


def test_one_playbook_replaces_a_lost_voter_that_is_still_listed(site: SshSite, doomed: SshServer) -> None:
    site.add(1)
    site.add(2, port=doomed.port, key=str(doomed.key))
    site.add(3)
    installed = site.install("k1", "k2", "k3", "--secure")
    assert installed.code == 0, installed.err
    ends(0, "topic", "create", "orders", "--partitions", "3", "--replication-factor", "3")
    doomed.crash()
    site.kill("k2")
    missed = check(site, "2 in cluster.missing_brokers")
    wait_until(lambda: run_command(*missed).code == 0, lambda: run_command(*missed).err)
    for command in (("renew-certificates",), ("restart", "--rolling")):
        assert "replace-dead-broker" in ends(7, "node", *command, "-y").err

    site.add(4, roles=["broker"], listeners=site_listeners(site))
    installed = site.install("k4", "-y")
    assert installed.code == 0, installed.err
    replace = "playbook", "run", "replace-dead-broker", "-p", "dead=2", "-p", "new=4", "-y"
    refusal = ends(1, *replace).err
    assert ("`roles`" in refusal, "node join" in refusal) == (True, False), refusal
    site.add(4, listeners=[*site.nodes["k4"]["listeners"], site.nodes["k2"]["listeners"][1]])

    for _ in range(2):
        done = ends(0, *replace)
        assert "delete k2 from the inventory" in done.out + done.err
        nodes = ends(0, "node", "list", "-o", "json").json["nodes"]
        assert [node["id"] for node in nodes] == [1, 3, 4]
        ends(0, *check(site, "cluster.voters == [1, 3, 4] && cluster.under_replicated == 0"))
    ends(0, "audit", "share", "-y")
    assert "k2 is left out" in ends(0, "node", "renew-certificates", "-y").err
    ends(0, "node", "renew-certificates", "k3", "-y")  # needs no broker for its plan
    assert "renew the certificates of k3" in ends(0, "record", "consume", JOURNAL_TOPIC).out
    assert "k2" not in ends(0, "node", "restart", "--rolling", "--dry-run").out
    newer = executable(site.folder / "new" / "logctl")
    with zipfile.ZipFile(newer, "a") as archive:
        archive.writestr("site-packages/logctl/__init__.py", '__version__ = "99.0.0"')
    upgrade = "node", "upgrade", "k4", "-y", "--executable", str(newer)
    assert "k4 now runs logctl 99.0.0" in ends(0, *upgrade).err
    pids = site.pids()
    ends(0, *upgrade)
    assert site.pids() == pids
    assert "node 2 on k2" not in ends(0, "node", "upgrade", "--rolling", *upgrade[4:], "--dry-run").out
    difference = run_command("node", "diff")
    assert "delete k2 from the inventory" in difference.err, difference.out + difference.err


def site_listeners(site: SshSite) -> list[str]:
    """Return the listeners of a broker without the role controller."""
    site.add(4)
    return [listener for listener in site.nodes["k4"]["listeners"] if "CONTROLLER" not in listener]


def check(site: SshSite, condition: str) -> tuple[str, ...]:
    """Return the words of a command that succeeds if the condition holds."""
    file = site.folder / "condition.yaml"
    file.write_text(f"name: condition\ndescription: For a test.\nsteps: [check: '{condition}']")
    return "playbook", "run", str(file), "-y"
