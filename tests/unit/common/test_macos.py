"""The branches for macOS, with stand-ins for that system's answers."""

import socket
import ssl
from types import SimpleNamespace

import pytest
import trustme

from logctl.common.system import certificates, process_usage, sockets


@pytest.fixture(autouse=True)
def macos(monkeypatch):
    for module in (certificates, process_usage, sockets):
        monkeypatch.setattr(module, "sys", SimpleNamespace(platform="darwin"))


def test_the_limit_of_open_files_is_the_one_that_the_kernel_enforces(monkeypatch):
    monkeypatch.setattr("ctypes.CDLL", lambda name: SimpleNamespace(getdtablesize=lambda: 10_240))
    assert process_usage.max_open_files() == 10_240


def test_a_port_that_answers_is_taken_even_if_it_can_be_bound():
    willing = SimpleNamespace(family=socket.AF_INET, setsockopt=lambda *_: None, bind=lambda address: None)
    with socket.create_server(("127.0.0.1", 0)) as other, pytest.raises(OSError, match="in use"):
        sockets.bind_unused(willing, *other.getsockname())


@pytest.mark.parametrize("has_defaults", [False, True])
def test_apples_authorities_are_trusted_only_by_a_python_without_any(monkeypatch, tmp_path, has_defaults):
    trustme.CA(organization_name="Bundled").cert_pem.write_to_path(tmp_path / "cert.pem")
    paths = ssl.DefaultVerifyPaths("own.pem" if has_defaults else None, None, "UNSET_FILE", "", "UNSET_DIR", "")
    monkeypatch.setattr(certificates, "_MACOS_BUNDLE", str(tmp_path / "cert.pem"))
    monkeypatch.setattr(ssl, "get_default_verify_paths", lambda: paths)
    assert ("Bundled" in str(certificates.default_client_context().get_ca_certs())) != has_defaults
