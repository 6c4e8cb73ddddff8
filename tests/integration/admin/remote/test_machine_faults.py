"""Stops of machines, a machine that returns after its replacement, and settings that lock the operator out."""

from __future__ import annotations

import subprocess
import sys

from support.clusters.ssh_server import SshServer
from support.clusters.ssh_site import SshSite
from support.command_runner import CommandResult, run_command
from support.ports import free_port
from support.waiting import wait_until

MECHANISMS = "sasl.enabled.mechanisms"


def ends(code: int, *words: str) -> CommandResult:
    result = run_command(*words)
    assert result.code == code, result.out + result.err
    return result


def installed(site: SshSite, *words: str) -> str:
    result = site.install(*words, "-y")
    assert result.code == 0, result.out + result.err
    return result.out + result.err


def test_a_replaced_machine_that_takes_the_id_is_named(site: SshSite, server: SshServer) -> None:
    site.add(1)
    site.add(2, roles=["broker"])
    installed(site, "k1", "k2")
    ends(0, "topic", "create", "orders", "--replication-factor", "2")
    old_address = site.addresses["k2"]
    site.kill("k2")
    site.add(2, roles=["broker"], service="new", home=f"{site.folder}/new/opt", directories=[f"{site.folder}/new/data"])
    wait_until(lambda: site.install("k2", "--dry-run").code == 0, "the quorum to miss node 2", 60)
    warnings = installed(site, "k2")

    # The old machine boots, and gets the id, while the restart has stopped the new machine.
    systemctl = server.folder / "bin" / "systemctl"
    script = systemctl.read_text()
    returns = f'stop; "$0" start k2.service; until [ -e {site.folder}/taken ]; do sleep 0.05; done; start'
    systemctl.write_text(script.replace("restart) stop; start", f"restart) {returns}"))
    logctl = [sys.executable, "-m", "logctl", "node", "restart", "k2", "--blocking", "-y"]
    with subprocess.Popen(logctl, stderr=subprocess.PIPE, text=True) as restart:
        try:
            wait_until(lambda: old_address in run_command("node", "list").out, "the old machine to register", 60)
        finally:
            (site.folder / "taken").touch()
        errors = restart.communicate()[1]
    assert (restart.returncode, "another machine" in errors, old_address in errors) == (1, True, True), errors
    difference = ends(3, "node", "diff", "--exit-code")
    text = difference.out + difference.err
    assert ("another machine" in text, "restart is pending" in text) == (True, False), text
    assert "must stay off" in warnings


def test_machines_are_stopped_with_the_checks_of_a_restart(site: SshSite) -> None:
    site.add(1)
    site.add(2, roles=["broker"])
    installed(site, "k1", "k2")
    ends(0, "topic", "create", "orders", "--replication-factor", "2")
    assert "--allow outage" in ends(5, "node", "stop", "k1", "k2", "-y").err
    ends(0, "node", "stop", "2", "--dry-run")
    assert len(site.pids()) == 2
    ends(0, "node", "stop", "k2", "-C", "prod", "-y")
    assert len(site.pids()) == 1
    ends(0, "node", "stop", "k2")
    ends(0, "audit", "undo", "last", "-y")
    assert len(site.pids()) == 2
    ends(0, "node", "stop", "1", "2", "--blocking", "-y")
    assert not site.pids()
    ends(0, "node", "diff", "--exit-code")


def test_a_lost_login_is_refused_and_can_be_repaired(site: SshSite) -> None:
    site.add(1)
    installed(site, "k1", "--secure")
    site.nodes["k1"]["settings"] = {MECHANISMS: "SCRAM-SHA-256"}
    site.save()
    refused = site.install("k1", "-y")
    assert (refused.code, "SCRAM-SHA-512" in refused.err) == (5, True), refused.err

    installed(site, "k1", "-X", "sasl.mechanism=SCRAM-SHA-256")
    ends(0, "node", "exec", "k1", "-y", "--", "systemctl", "restart", "k1.service")
    wait_until(lambda: run_command("topic", "list").code == 8, "the refusal of the login", 60)
    assert "were not compared" in ends(4, "node", "diff", "--exit-code").err
    undone = ends(0, "audit", "undo", "last", "-y")
    assert "until `node restart k1`" in undone.out + undone.err
    hint = ends(8, "node", "restart", "k1", "--blocking", "-y").err.split("`")[-2].split()
    ends(0, *hint[1:4], "-y", *hint[4:])
    wait_until(lambda: run_command("topic", "list").code == 0, "the login", 60)


def test_certificates_are_listed_and_a_moved_controller_needs_a_second_installation(site: SshSite) -> None:
    site.add(1)
    installed(site, "k1", "--secure")
    site.nodes["k1"]["listeners"][1] = f"CONTROLLER://:{free_port()}"
    site.save()
    warnings, listed = installed(site, "k1"), run_command("tls", "list", "-o", "json")
    assert ("`logctl node install k1` again" in warnings, listed.code) == (True, 0), warnings + listed.err
    names = sorted(row["name"] for row in listed.json["certificates"])
    assert (len(names), names[0].endswith("ca.pem"), names[1].startswith("k1:")) == (2, True, True)
