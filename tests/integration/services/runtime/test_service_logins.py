"""The services of a secured data folder refuse requests without their logins."""

from __future__ import annotations

import shutil
from pathlib import Path

import pytest
import yaml
from support.clients.http_status import status_of
from support.clusters.services import PATIENCE_S, PATIENT, log_of, logctl, service_named
from support.command_runner import run_command
from support.waiting import wait_until

from logctl.admin.contexts import contexts
from logctl.admin.contexts.session import ClusterTarget, open_session
from logctl.admin.nodes import cluster_view as health
from logctl.common.metrics_listener import parse_address
from logctl.local import local_nodes
from logctl.local.folder_logins import node_metrics_login


def test_a_start_adds_the_logins_to_running_services(folder: Path, tmp_path: Path) -> None:
    options = "--secure", "--with", "registry,metrics", "--metrics-port", 0
    logctl("up", "--detach", "--port", 0, "--no-service-logins", *options, *PATIENT)
    url = service_named("registry").url
    assert status_of(f"{url}/subjects") == 200

    added = logctl("up", "--detach", *PATIENT).err
    assert "node 1 was started without a login" in added
    assert str(folder / "logins/registry.properties") in added
    client = local_nodes.read_properties(folder / "logins/registry.properties")
    assert client["schema.registry.url"] == service_named("registry").url == url
    assert [status_of(f"{url}/subjects", login) for login in (None, client["basic.auth.user.info"])] == [401, 200]
    stored = contexts.load().contexts[folder.name].properties
    assert stored["schema.registry.basic.auth.user.info"] == f"file:{folder}/logins/registry.login"
    for choice in ((), ("--registry", url)):
        assert run_command("schema", "list", "-o", "json", *choice, *PATIENT).json["subjects"] == []

    logctl("down", *PATIENT)
    restarted = logctl("up", "--detach", *PATIENT).err
    assert "without a login" not in restarted
    assert run_command("metrics", "setup", str(tmp_path / "monitoring")).code == 0
    scrape_login = yaml.safe_load((tmp_path / "monitoring/prometheus.yml").read_text())["scrape_configs"][1][
        "basic_auth"
    ]
    login = f"{scrape_login['username']}:{Path(scrape_login['password_file']).read_text()}"
    for owner in (*local_nodes.nodes_in(folder), service_named("registry"), service_named("metrics")):
        assert [status_of(owner.metrics_url, given) for given in (None, login)] == [401, 200]
    (node,) = local_nodes.nodes_in(folder)
    host, port = parse_address(node.metrics_address)
    assert node_metrics_login(node.cluster_id, host, port).reveal() == login
    assert node_metrics_login(node.cluster_id, host, port + 1) is None

    assert {path.stat().st_mode & 0o777 for path in (folder / "logins").iterdir()} == {0o600}
    shown = added + restarted + log_of("registry") + log_of("metrics") + (folder / "node-1.log").read_text()
    assert not any(path.read_text() in shown for path in (folder / "logins").glob("*.password"))
    assert "Flink" in run_command("up", "--detach", "--with", "flink").err

    (folder / "logins/registry.password").write_text("edited-password\n")
    exporter_pid = service_named("metrics").pid
    logctl("context", "remove", folder.name)
    logctl("up", "--detach", *PATIENT)
    logins = client["basic.auth.user.info"], "admin:edited-password"
    assert [status_of(f"{service_named('registry').url}/subjects", given) for given in logins] == [401, 200]
    assert service_named("metrics").pid == exporter_pid
    assert contexts.load().contexts[folder.name].properties == stored

    shutil.rmtree(folder / "logins")
    assert f"old password at {node.metrics_url}" in logctl("up", "--detach", *PATIENT).err
    new_login = (folder / "logins/metrics.login").read_text()
    assert [status_of(service_named("metrics").metrics_url, given) for given in (login, new_login)] == [401, 200]

    logctl("metrics", "run", "--detach", "--name", "own", "--port", 0, *PATIENT)
    assert [status_of(service_named("own").metrics_url, given) for given in (None, new_login)] == [401, 200]
    assert run_command("service", "flink", "run").code == 5

    users = logctl("user", "list", "-o", "name", *PATIENT).out.split()
    assert users == ["admin", "logctl-metrics", "logctl-registry"]
    logctl("topic", "create", "payments", *PATIENT)
    logctl("record", "consume", "payments", "--command-config", folder / "tls/logctl-registry.properties", code=8)


def test_an_open_session_sees_a_certificate_that_was_replaced_by_an_expiring_one(folder: Path, monkeypatch) -> None:
    logctl("up", "--detach", "--port", 0, "--secure", *PATIENT)
    with open_session(ClusterTarget(context=folder.name), PATIENCE_S) as session:

        def expiring() -> list[int]:
            return list(health.look(session.cluster, session.renewed().deadline, ["certificates"]).certificate_days)

        assert expiring() == []
        logctl("tls", "init", "--replace", "--dir", folder / "tls", "--days", 1)
        monkeypatch.setattr("logctl.admin.nodes.certificate_expiry._CERTIFICATE_REUSE_S", 0.0)
        wait_until(lambda: expiring() == [1], "the new certificate", PATIENCE_S)


@pytest.mark.parametrize(
    ("options", "code"),
    [("--service-logins", 2), ("--secure --with registry,flink", 5), ("--service-logins --ephemeral", 2)],
)
def test_what_cannot_have_logins_is_refused_before_a_file_is_written(folder, options, code):
    assert (run_command("up", *options.split()).code, (folder / "logins").exists()) == (code, False)
