"""The inventory finds the cluster, starts its machines, and takes a voter's machine out of use and back."""

from __future__ import annotations

import yaml
from support.clusters.ssh_site import CLUSTER, SshSite
from support.command_runner import CommandResult, run_command
from support.ports import free_port
from support.waiting import wait_until

from logctl.admin.contexts.contexts import path
from logctl.admin.remote.node_settings import BOOTSTRAP_SERVERS


def succeeds(*words: str) -> CommandResult:
    result = run_command(*words, "--timeout", "60")
    assert result.code == 0, result.out + result.err
    return result


def edit_context(**fields: str | None) -> None:
    document = yaml.safe_load(path().read_text())
    context = document["contexts"]["prod"] | fields
    document["contexts"]["prod"] = {name: value for name, value in context.items() if value is not None}
    path().write_text(yaml.safe_dump(document))


def controllers(site: SshSite, *names: str) -> str:
    return ",".join(site.defaults["host"] + site.nodes[name]["listeners"][1].partition("://")[2] for name in names)


def find_and_start(site: SshSite) -> None:
    site.kill("k1")
    edit_context(bootstrap_servers=site.addresses["k1"], cluster_id="AAAAAAAAAAAAAAAAAAAAAQ")
    other = run_command("topic", "list")
    assert (other.code, CLUSTER in other.err) == (7, True), other.err
    edit_context(cluster_id=CLUSTER)
    succeeds("topic", "list")
    assert run_command("topic", "list", "-C", "prod", "-b", site.addresses["k1"]).code == 7

    site.kill()
    edit_context(bootstrap_servers=None)
    succeeds("node", "start", "k1", "2", "k3", "k4")
    assert len(site.pids()) == 4


def test_a_voter_is_replaced_by_a_spare_machine_and_installed_again(site: SshSite) -> None:
    for node_id in (1, 2, 3, 4):
        site.add(node_id)
    assert site.install("k1", "k2", "k3", "k4").code == 0
    find_and_start(site)

    succeeds("node", "decommission", "1", "--drain", "-y")
    undo = run_command("audit", "undo", "last", "-y")
    assert (undo.code, "cannot be undone" in undo.err) == (1, True), undo.err
    assert len(site.pids()) == 3
    assert not (site.systemd / "k1.service.enabled").exists()
    assert [folder.parent.name for folder in (site.folder / "k1").glob("*/meta.properties")] == ["removed-data"]
    voters = controllers(site, "k2", "k3", "k4")
    assert [site.settings(name)[BOOTSTRAP_SERVERS] for name in ("k2", "k3", "k4")] == [voters] * 3
    assert "k1" in succeeds("node", "diff", "--exit-code").err
    assert "k1" not in succeeds("node", "restart", "--rolling", "--dry-run").out
    assert (run_command("node", "start", "k1").code, len(site.pids())) == (1, 3)
    succeeds("node", "decommission", "1")

    file = site.file("k2", "properties")
    file.write_text(file.read_text().replace(voters, controllers(site, "k1")))
    assert BOOTSTRAP_SERVERS in run_command("node", "diff", "k2").out
    wait_until(lambda: site.install("k1", "k2", "--dry-run").code == 0, "the quorum to miss node 1", 60)
    assert site.install("k1", "k2", "-y").code == 0
    assert [site.settings(name)[BOOTSTRAP_SERVERS] for name in ("k1", "k2")] == [voters] * 2
    assert "restart node 1 on k1" in succeeds("node", "decommission", "2", "--drain", "--dry-run").out

    site.kill("k1")
    site.nodes["k1"]["port"] = free_port()
    site.save()
    wait_until(lambda: "(2, 3, 4)" in run_command("node", "decommission", "1", "--dry-run").out, "the preview", 60)
    lost = run_command("node", "decommission", "1", "-y", "--timeout", "60")
    assert (lost.code, "k1.service on k1" in lost.out + lost.err) == (0, True), lost.err
    del site.nodes["k1"]["port"]
    site.save()
    succeeds("node", "decommission", "1", "--drain", "-y")
    assert (site.folder / "k1/removed-data.2/meta.properties").exists()
