"""The host names in the certificate of an installed node."""

import json
from contextlib import nullcontext

import pytest
from support.fakes.fixed_results import commands_in, fix_results, offline_session
from support.fakes.move_snapshots import decided

from logctl.admin.changes.operation import Step
from logctl.admin.changes.snapshot import Resource, Snapshot
from logctl.admin.contexts.inventory import RemoteHost
from logctl.admin.nodes.restart import restart_plan
from logctl.admin.nodes.rolling import RollingFacts, RollingOptions
from logctl.admin.remote import programs, renewal, services
from logctl.admin.remote.node_settings import new_settings
from logctl.admin.remote.rolling_requests import EngineSwitch, RollingRestart, RollingTarget
from logctl.admin.remote.scripts import survey as survey_script
from logctl.admin.remote.site_security import SiteSecurity
from logctl.admin.remote.survey import MachineSurvey, SiteSurvey
from logctl.common.errors import Declined
from logctl.security.authority import NODES, CertificateAuthority

HOST = RemoteHost("k1", "k1.example", node_id=1)
SETTINGS = new_settings(HOST, ["broker"], {}, secure=True)


@pytest.fixture
def machine_with(tmp_path, capsys):
    def surveyed(*names):
        keystore = CertificateAuthority.create(tmp_path).issue("k1", NODES, names, 1)
        absent = str(tmp_path / "absent")
        survey_script.main(absent, absent, absent, absent, str(keystore), absent)
        answer = capsys.readouterr().out
        assert "PRIVATE KEY" not in answer
        return MachineSurvey(**json.loads(answer), settings=SETTINGS)

    return surveyed


def renewed_names(machine):
    node = renewal._RenewedNode(HOST, machine, "old", True)
    return renewal._Renewal((node,), SiteSecurity("c"), 1, None, ())._write_step(node).arguments["certificate"]["hosts"]


def test_a_renewal_keeps_the_names_of_the_present_certificate(machine_with):
    assert renewed_names(machine_with("10.0.0.1", "k1.example")) == ["k1.example", "10.0.0.1"]


def test_a_renewal_replaces_a_damaged_certificate(machine_with):
    damaged = "-----BEGIN CERTIFICATE-----\nAAAA\n-----END CERTIFICATE-----"
    assert renewed_names(machine_with("10.0.0.1")._replace(certificate=damaged)) == ["k1.example"]


def resolve(monkeypatch, machine, request=RollingRestart, blocking=False):
    """Resolve a rolling operation on the machine, and return its warnings."""
    options, session = RollingOptions(blocking), offline_session()
    nodes = services.InventoryNodes((HOST,), {"k1": ""}, RollingFacts(1, {}), options)
    calls = fix_results(
        monkeypatch, services, inventory_nodes=nodes, services_restart=None, machines_of=nullcontext(),
        survey=SiteSurvey({"k1": machine}, {}),
    )  # fmt: skip
    replacing = fix_results(monkeypatch, programs, replacement=None).replacement
    request(RollingTarget(("k1",), options, ssh=True)).resolve(session)
    checked = replacing.call_args.args[1] if replacing.called else calls.services_restart.call_args.args[0]
    steps = (Step("", "", {}, about=(Resource("restart", "k1"),)),)
    return decided(restart_plan("restart k1", steps, checked.consequences(Snapshot()), options)).consequences


@pytest.mark.parametrize("request_", [RollingRestart, lambda target: EngineSwitch(target, "logctl")])
def test_a_restart_needs_a_certificate_for_the_advertised_names(monkeypatch, machine_with, request_):
    with pytest.raises(Declined, match=r"k1\.example") as raised:
        resolve(monkeypatch, machine_with("10.0.0.1"), request_)
    assert commands_in(raised.value.hint) == ["node renew-certificates k1"]
    assert len(resolve(monkeypatch, machine_with("10.0.0.1"), request_, blocking=True)) == 1


def test_a_command_before_the_restart_may_replace_the_certificate(monkeypatch, machine_with):
    assert not resolve(monkeypatch, machine_with("10.0.0.1"), lambda target: RollingRestart(target, command=("new",)))


@pytest.mark.parametrize(
    ("name", "advertised"),
    [
        ("K1.example", "SASL_SSL://k1.EXAMPLE:1"),
        ("*.example", "SASL_SSL://k1.example:1"),
        ("::1", "SASL_SSL://[0:0:0:0:0:0:0:1]:1"),
        ("other", "SASL_SSL://:1"),
        ("other", "SASL_SSL://${env:HOST}:1"),
        ("other", "PLAINTEXT://k1.example:1"),
    ],
)
def test_a_name_that_is_covered_unknown_or_without_tls_allows_a_restart(monkeypatch, machine_with, name, advertised):
    listeners = {"listeners": f"{advertised.partition(':')[0]}://:1", "advertised.listeners": advertised}
    assert not resolve(monkeypatch, machine_with(name)._replace(settings=SETTINGS | listeners))
