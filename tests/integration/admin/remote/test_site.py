"""Clusters from an inventory, over a real sshd."""

from __future__ import annotations

import os
import shlex
import socket
import ssl
import subprocess
import sys
from pathlib import Path

import pytest
import yaml
from support.clusters.ssh_site import CLUSTER, SshSite, executable
from support.command_runner import run_command
from support.manual import Shell, blocks
from support.waiting import wait_until

from logctl.admin.contexts.contexts import path
from logctl.admin.journal.history import read_history
from logctl.admin.journal.journal import Journal
from logctl.admin.remote.executable import digest_of
from logctl.admin.remote.node_settings import BOOTSTRAP_SERVERS
from logctl.admin.remote.site_security import SiteSecurity
from logctl.security import authority


def create_topic(name: str, assignment: str) -> None:
    created = run_command("topic", "create", name, "--replica-assignment", assignment)
    assert created.code == 0, created.err


def stop(site: SshSite, name: str) -> None:
    assert run_command("node", "exec", name, "-y", "--", "systemctl", "stop", f"{name}.service").code == 0


def replace_disk(site: SshSite) -> None:
    """Of a broker, first with a replicated partition, then also with the only replica of another."""
    site.add(2, roles=["broker"])
    assert site.install("k2").code == 0
    data = site.folder / "k2" / "data"
    assert data.stat().st_mode & 0o777 == 0o700
    create_topic("copied", "1:2")
    create_topic("single", "2")
    stop(site, "k2")
    data.rename(data.with_name("unmounted"))
    found = run_command("node", "diff", "--exit-code", "-o", "json")
    assert (found.code, [(row["name"], row["machine"]) for row in found.json["differences"]]) == (
        3,
        [(str(data), "missing")],
    )
    wait_until(
        lambda: site.install("k2", "--dry-run", "--allow", "records-formatted").code == 0,
        "the quorum to miss the node",
        60,
    )
    shown = site.install("k2", "--dry-run")
    assert (f"and format {data}" in shown.out, "destructive, " in shown.out) == (True, True)
    assert "1 partition had no other in-sync replica: single:0." in shown.out + shown.err
    assert (shown.code, "--allow records-formatted" in shown.err) == (5, True)
    assert (site.install("k2", "-y").code, data.exists()) == (5, False)

    assert run_command("topic", "delete", "single", "-y").code == 0
    wait_until(lambda: "    disruptive, " in site.install("k2", "--dry-run").out, "the deletion", 60)
    assert site.install("k2").code == 5
    repaired = site.install("k2", "-y")
    assert repaired.code == 0, repaired.err


def test_a_secured_cluster_is_installed_extended_and_renewed(site: SshSite) -> None:
    site.add(1, rack="a")
    first = site.install("k1", "--secure")
    assert (first.code, "warning" in first.err) == (0, False), first.err
    assert run_command("user", "list", "-o", "json").json["users"][0]["name"] == "admin"
    keystore = site.folder / "k1/opt/tls/k1.keystore.pem"
    assert {file.name for file in keystore.parent.iterdir()} == {"ca.pem", keystore.name}
    assert keystore.stat().st_mode & 0o777 == (SiteSecurity(CLUSTER).folder / "ca.key").stat().st_mode & 0o777 == 0o600

    settings, first_text = site.settings("k1"), site.file("k1", "properties").read_text()
    site.add(0, roles=["broker", "controller"])  # the inventory alone would make this node the only voter
    second = site.install("k0")
    assert second.code == 0, second.err
    assert "the node on k0 is now a voter" in second.out + second.err
    voters = site.settings("k0")[BOOTSTRAP_SERVERS]
    assert voters.split(",")[1:] == [settings[BOOTSTRAP_SERVERS]]
    settings[BOOTSTRAP_SERVERS] = voters
    assert (site.settings("k1"), site.settings("k0")["ssl.keystore.type"]) == (settings, "PEM")
    assert run_command("node", "diff", "--exit-code").code == 0

    create_topic("orders", "0")
    undo_k1, undo_k0 = (("audit", "undo", plan.plan_id) for plan in read_history(Journal()).records[:2])
    refreshed_text = site.file("k1", "properties").read_text()
    site.file("k1", "properties").write_text(first_text)  # only files that are as the plan left them are removed
    kept = run_command(*undo_k1, "-y")
    site.file("k1", "properties").write_text(refreshed_text)
    assert (kept.code, "it has a vote in the quorum" in kept.err, len(site.pids())) == (5, True, 2), kept.err
    assert "logctl node decommission 1 --drain" in kept.err
    wait_until(lambda: "it has 1 replica of 1 topic" in run_command(*undo_k0, "--dry-run").err, "the refusal", 60)

    address = "127.0.0.1", int(site.addresses["k1"].rpartition(":")[2])
    before = ssl.get_server_certificate(address)
    renewed = run_command("node", "renew-certificates", "k1", "-y", "--timeout", "60")
    assert renewed.code == 0, renewed.err
    assert before != ssl.get_server_certificate(address) in keystore.read_text()
    printed = Journal().path.read_text() + first.out + first.err + second.out + second.err
    assert SiteSecurity(CLUSTER).password().reveal() not in printed
    assert "PRIVATE KEY" not in printed

    unit = site.file("k1", "service").rename(site.folder / "k1/opt/logctl.service")
    assert "add `service: logctl.service`" in run_command("node", "renew-certificates", "--dry-run").err
    unit.rename(site.file("k1", "service"))

    replace_disk(site)

    site.add(3, settings={"authorizer.class.name": ""})
    assert "the cluster is secured, but k3 would have no ACLs" in site.install("k3").err
    site.add(3)
    site.kill()
    refused = site.install("k3")
    assert (refused.code, "the cluster has data on k0, k1, k2" in refused.err) == (1, True), refused.err
    assert not (site.folder / "k3").exists()


def test_the_guide_prints_what_it_shows(site: SshSite) -> None:
    """The machines of the page are folders behind one sshd, and their services run as the present user."""
    page = "guides/remote.md"
    texts = {block.language: block.text for block in blocks(page)}
    context = yaml.safe_load(texts["yaml"])["contexts"]["prod"]
    site.defaults["settings"] = site.defaults.get("settings", {}) | context["node_defaults"]["settings"]
    for node in context["nodes"].values():
        site.add(node["node_id"], rack=node["rack"])

    class SiteShell(Shell):
        def run(self, script: str, stderr: int = subprocess.STDOUT) -> subprocess.CompletedProcess[str]:
            return super().run(script.replace("--executable dist/logctl", shlex.join(site.flags)), stderr)

    shell = SiteShell(site.folder / "operator")
    shell.environment["XDG_CONFIG_HOME"] = str(path().parents[1])
    shell.follow(page)
    assert "RemoteDone(" in shell.run(shlex.join([sys.executable, "-c", texts["python"]])).stdout


def test_all_machines_return_to_the_previous_build(site: SshSite) -> None:
    def builds() -> list[str]:
        return [row["running_digest"] for row in run_command("node", "diff", "-o", "json").json["builds"]]

    newer = executable(site.folder / "newer", "new.py")
    old, new = digest_of(Path(site.flags[1]).read_bytes()), digest_of(newer.read_bytes())
    site.add(1)
    assert site.install("k1").code == 0
    back = "node", "upgrade", "--rolling", "--previous", "--blocking", "-y"
    assert run_command(*back).code == 5
    site.add(2, roles=["broker"])
    added = site.install("k2", "--executable", str(newer))
    assert (added.code, f"[{old}] on k1" in added.err) == (0, True), added.err
    assert (run_command("node", "diff", "--exit-code").code, builds()) == (3, [old, new])

    upgrade = "node", "upgrade", "--rolling", "--executable", str(newer), "--blocking"
    preview = run_command(*upgrade, "--dry-run").out
    assert (old in preview, new in preview) == (True, True)
    assert run_command(*upgrade, "-y").code == 0
    undo = run_command("audit", "undo", "last", "--dry-run", "-o", "json").json
    assert [row["fields"] for row in undo["consequences"] if row["kind"] == "mixed-builds"] == [
        {"machines": ["k2"], "digest": new}
    ]
    for _ in range(2):  # k2 has never had the previous build, and gets it from k1
        done = run_command(*back)
        assert (done.code, builds()) == (0, [old, old]), done.err
    assert run_command("node", "diff", "--exit-code").code == 0


def test_a_ca_that_expires_soon_is_named_in_a_warning(site: SshSite, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(authority, "_AUTHORITY_DAYS", 20)
    own = authority.CertificateAuthority.create(site.folder / "ca")
    site.add(1)
    warning = f"expires on {own.valid_until:%F}, so the new certificates expire then"
    assert warning in site.install("k1", "--ca", str(own.folder)).err
    shown = run_command("node", "renew-certificates", "--dry-run")
    assert (warning in shown.err, "until the CA expires" in shown.out) == (True, True), shown.err
    assert warning in run_command("tls", "init", "--dir", str(own.folder), "--client", "ann").err


def test_the_inventory_changes_an_installed_node_by_line(site: SshSite) -> None:
    site.add(1)
    done = site.install("k1")
    assert "k1 has no TLS on listeners CLIENTS and CONTROLLER and INTERNAL" in done.err
    assert "--secure needs a new cluster" in site.install("k1", "--secure").err
    settings, unit = site.file("k1", "properties"), site.file("k1", "service")
    settings.write_text(settings.read_text() + "log.retention.hours=-1\nssl.key.password=open sesame\n")
    unit.write_text(unit.read_text().replace(".properties", ".properties --engine apache --translate"))
    before, switched = site.settings("k1"), unit.read_text()
    site.defaults["settings"] = {"num.partitions": 6}
    site.nodes["k1"]["rack"] = "b"
    site.save()

    found = run_command("node", "diff", "--exit-code", "-o", "json")
    rows = {row["name"]: (row["machine"], row["inventory"], row["applied"]) for row in found.json["differences"]}
    assert found.code == 3
    assert rows == {
        "engine": ("apache", "logctl", False),
        "log.retention.hours": ("-1", None, False),
        "ssl.key.password": ("(not shown)", None, False),
        "broker.rack": (None, "b", True),
        "num.partitions": (None, "6", True),
    }
    assert site.install("k1").code == 5
    assert "k1 keeps running Apache Kafka" in site.install("k1", "-y").err
    assert site.settings("k1") == {**before, "broker.rack": "b", "num.partitions": "6"}
    assert unit.read_text() == switched

    site.nodes["k1"]["settings"] = {"num.partitions": "many"}
    site.save()
    wrong = site.install("k1", "-y")
    assert (wrong.code, "num.partitions cannot be 'many'" in wrong.err) == (2, True), wrong.err
    del site.nodes["k1"]["settings"]
    site.save()
    (wrong_file := site.folder / "wrong.properties").write_text("num.network.threads=many\n")
    wrong = site.install("k1", "-y", "--config", str(wrong_file))
    assert (wrong.code, "would not start with the new settings" in wrong.err) == (1, True), wrong.err
    assert site.settings("k1")["num.partitions"] == "6"

    site.nodes["k1"]["settings"] = {"ssl.keystore.location": "/nope.pem"}
    site.save()
    assert "ssl.keystore.location names /nope.pem, which user" in site.install("k1", "-y").err
    assert "ssl.keystore.location" not in site.settings("k1")


@pytest.mark.skipif(os.geteuid() != 0, reason="only root can change the owner of files")
def test_a_stopped_node_gets_another_user_only_if_it_starts(site: SshSite) -> None:
    site.add(1)
    with socket.create_server(("127.0.0.1", int(site.nodes["k1"]["listeners"][1].rpartition(":")[2]))):
        assert "the address of listener CONTROLLER" in site.install("k1").err
    assert site.install("k1").code == 0
    stop(site, "k1")
    data, before = site.folder / "k1" / "data", site.settings("k1")
    (empty := site.folder / "empty.pem").touch()
    (bad := site.folder / "bad.properties").write_text(
        f"listener.security.protocol.map=CLIENTS:SSL,CONTROLLER:PLAINTEXT,INTERNAL:PLAINTEXT\n"
        f"ssl.keystore.type=PEM\nssl.keystore.location={empty}\n"
    )

    failed = site.install("k1", "--run-as", "daemon", "--config", str(bad), "-y")
    assert (failed.code, "k1.service ended during startup" in failed.err) == (1, True), failed.err
    assert (site.settings("k1"), {file.owner() for file in (data, *data.rglob("*"))}) == (before, {"root"})

    done = site.install("k1", "--run-as", "daemon", "-y")
    assert done.code == 0, done.err
    assert {(data / name).owner() for name in ("", "meta.properties", "__cluster_metadata-0")} == {"daemon"}
    assert run_command("audit", "undo", "last", "-y", "--timeout", "60").code == 0
    assert {file.owner() for file in (data, *data.rglob("*"))} == {"root"}
