"""Another operator's copy of a site folder."""

import shutil

import pytest

from logctl.admin.contexts.contexts import Context, site_folder
from logctl.admin.contexts.target import of_context
from logctl.admin.remote.site_security import SiteSecurity

CONTEXT = Context("site", cluster_id="c", nodes={"k1": {"node_id": 1}})


@pytest.fixture
def original(tmp_path, monkeypatch):
    """The installer's folder, which the current operator has copied."""
    monkeypatch.setenv("XDG_CONFIG_HOME", str(tmp_path / "installer"))
    SiteSecurity("c").create(with_admin=True)
    folder = site_folder("c")
    monkeypatch.setenv("XDG_CONFIG_HOME", str(tmp_path / "colleague"))
    shutil.copytree(folder, site_folder("c"))
    return folder


def truststore():
    return {given.name: given.value for given in of_context(CONTEXT)[0]}["ssl.truststore.location"]


def test_a_copy_uses_its_own_ca_certificate(original):
    assert original.as_posix() in SiteSecurity("c").login.read_text()
    assert truststore() == str(site_folder("c") / "tls" / "ca.pem")


def test_a_copy_without_a_ca_certificate_uses_that_of_the_original(original):
    (site_folder("c") / "tls" / "ca.pem").unlink()
    assert truststore() == (original / "tls" / "ca.pem").as_posix()


def test_a_truststore_that_the_operator_chose_stays(original):
    SiteSecurity("c").login.write_text("ssl.truststore.location=/etc/tls/ca.pem\n")
    assert truststore() == "/etc/tls/ca.pem"
