"""The host names in the certificate of an installed node."""

import json

import pytest

from logctl.admin.contexts.inventory import RemoteHost
from logctl.admin.remote import renewal
from logctl.admin.remote.node_settings import new_settings
from logctl.admin.remote.scripts import survey as survey_script
from logctl.admin.remote.site_security import SiteSecurity
from logctl.admin.remote.survey import MachineSurvey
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
