"""The playbooks that restart nodes over SSH."""

import hashlib
import shutil
import ssl
from pathlib import Path

import pytest
from cryptography import x509
from support.untidy.machines import machines_of
from support.untidy.restarts import controller, restarts, rolling_restart

import logctl
from logctl.local import start_options
from logctl.security.authority import NODES, CertificateAuthority


@pytest.fixture
def site(new_untidy):
    cluster = new_untidy()
    with machines_of(cluster) as machines:
        yield cluster, machines


def served(cluster):
    """Return the certificate of each node, in DER."""
    addresses = {node: tuple(cluster.address(node).split(":")) for node in cluster.pids()}
    return {node: ssl.PEM_cert_to_DER_cert(ssl.get_server_certificate(at)) for node, at in addresses.items()}


def prepare_renewal(cluster, machines):
    """Give each machine its own keystore, and the program `renew`."""
    options, authority = start_options.load(cluster.data), CertificateAuthority(cluster.data / "tls")
    for node, machine in machines.items():
        keystore = shutil.copy(cluster.data / "tls/node.pem", machine.folder)
        options = options.with_settings_of(node, {"ssl.keystore.location": keystore})
        machine.program("renew", f"cp {authority.issue(f'renewed-{node}', NODES, ('127.0.0.1',), 90)} {keystore}")
    start_options.save(cluster.data, options)


def renewed(cluster):
    return {node for node, certificate in served(cluster).items() if b"renewed-%d" % node in certificate}


def prepare_upgrade(cluster, machines):
    """Give each machine the program `upgrade`, which installs this logctl with another commit."""
    package = shutil.copytree(Path(logctl.__file__).parent, cluster.home / "new" / "logctl")
    (package / "COMMIT").write_text("a" * 40)
    for machine in machines.values():
        machine.program("upgrade", f"ln -sf {package} {machine.folder}")


def upgraded(cluster):
    nodes = cluster.run("node", "list", "-o", "json").json["nodes"]
    return {node["id"] for node in nodes if node["build"]["commit"] == "a" * 40}


def test_the_fact_has_the_served_certificates(untidy, tmp_path):
    file = tmp_path / "show.yaml"
    loop = "{for_each: '${certificates}', steps: [tell: '${item.broker} ${item.fingerprint}', tell: '${item}']}"
    file.write_text(f"name: show\ndescription: For a test.\nsteps: [{loop}]")
    output = untidy.play(file).out
    for node, der in served(untidy).items():
        certificate = x509.load_der_x509_certificate(der)
        assert f"{node} {hashlib.sha256(der).hexdigest()}" in output
        assert certificate.subject.rfc4514_string() in output
        assert f"{certificate.not_valid_after_utc.timestamp():.0f}000" in output


@pytest.mark.judges("rolling-restart-ssh")
def test_every_node_restarts_in_each_run(site):
    cluster, _ = site
    with restarts(cluster, 0):
        assert "scratch" in cluster.play("rolling-restart-ssh", code=5).err
    for _ in range(2):
        with rolling_restart(cluster):
            cluster.play("rolling-restart-ssh", blocking="true")


@pytest.mark.judges("rotate-tls-certificates")
def test_a_rotation_stops_at_the_first_unchanged_certificate(site):
    cluster, machines = site
    prepare_renewal(cluster, machines)
    with restarts(cluster, 0):
        assert "scratch" in cluster.play("rotate-tls-certificates", install="renew", code=5).err
    with rolling_restart(cluster):
        cluster.play("rotate-tls-certificates", install="renew", blocking="true")
    assert renewed(cluster) == {1, 2, 3}
    with restarts(cluster, 0):
        assert "not restarted" in cluster.play("rotate-tls-certificates", install="renew", blocking="true").err
    with cluster.live_clients(), restarts(cluster, 1):
        assert (
            "same certificate" in cluster.play("rotate-tls-certificates", install="true", blocking="true", code=1).err
        )
    assert renewed(cluster) == {1, 2, 3}


@pytest.mark.judges("rotate-tls-certificates")
@pytest.mark.clusters("logctl")
@pytest.mark.parametrize("how", ["resume", "nodes"])
def test_a_stopped_rotation_continues_with_the_remaining_nodes(site, how):
    cluster, machines = site
    prepare_renewal(cluster, machines)
    last = controller(cluster)
    first, second = sorted(machines.keys() - {last})
    script = (machines[second].folder / "bin/renew").read_text()
    machines[second].program("renew", "true")
    with restarts(cluster, 2):
        cluster.play("rotate-tls-certificates", install="renew", blocking="true", code=4)
    assert cluster.run("playbook", "resume", "last", "-y", code=None).code != 0
    assert renewed(cluster) == {first}
    machines[second].program("renew", script)
    with restarts(cluster, 2):
        if how == "resume":
            cluster.run("playbook", "resume", "last", "-y")
        else:
            cluster.play("rotate-tls-certificates", install="renew", blocking="true", nodes=f"{second},{last}")
    assert renewed(cluster) == {1, 2, 3}


@pytest.mark.judges("rolling-upgrade")
@pytest.mark.clusters("logctl")
def test_an_upgrade_stops_at_the_first_unchanged_build(site):
    cluster, machines = site
    prepare_upgrade(cluster, machines)
    with restarts(cluster, 0):
        assert "scratch" in cluster.play("rolling-upgrade", install="upgrade", code=5).err
    with rolling_restart(cluster):
        cluster.play("rolling-upgrade", install="upgrade", blocking="true", release="4.4")
    assert upgraded(cluster) == {1, 2, 3}
    assert b"4.4-IV" in cluster.run("cluster", "features").data
    with cluster.live_clients(), restarts(cluster, 1):
        assert "same version" in cluster.play("rolling-upgrade", install="upgrade", blocking="true", code=1).err


@pytest.mark.judges("rolling-upgrade")
@pytest.mark.clusters("logctl")
def test_an_upgrade_that_began_on_one_node_is_done_when_all_builds_agree(site):
    cluster, machines = site
    prepare_upgrade(cluster, machines)
    cluster.run("node", "restart", "1", "--before", "upgrade", "--blocking", "-y")
    cluster.play("rolling-upgrade", install="true", blocking="true", code=1)
    assert upgraded(cluster) == {1}
    cluster.play("rolling-upgrade", install="upgrade", blocking="true")
    assert upgraded(cluster) == {1, 2, 3}


@pytest.mark.judges("rolling-upgrade")
@pytest.mark.clusters("logctl")
def test_a_repeated_upgrade_restarts_nodes_only_for_a_newer_build(site):
    cluster, machines = site
    prepare_upgrade(cluster, machines)
    cluster.play("rolling-upgrade", install="upgrade", blocking="true")
    with restarts(cluster, 0):
        assert "not restarted" in cluster.play("rolling-upgrade", install="upgrade", blocking="true").err
    (cluster.home / "new/logctl/COMMIT").write_text("b" * 40)
    with restarts(cluster, 3):
        cluster.play("rolling-upgrade", install="upgrade", blocking="true")


@pytest.mark.judges("rolling-upgrade")
@pytest.mark.clusters("apache")
def test_an_upgrade_that_cannot_be_seen_is_reported_as_unverified(site):
    cluster, _ = site
    with rolling_restart(cluster):
        result = cluster.play("rolling-upgrade", install="true", blocking="true")
    assert all(f"cannot verify that node {node}" in result.err for node in (1, 2, 3))
