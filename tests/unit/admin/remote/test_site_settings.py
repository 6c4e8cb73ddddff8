"""The settings, the quorum and the CA that `node install` derives from an inventory."""

from __future__ import annotations

from datetime import UTC, datetime, timedelta
from pathlib import Path

import pytest
from cryptography import x509
from cryptography.hazmat.primitives.asymmetric import rsa
from cryptography.hazmat.primitives.hashes import SHA256
from cryptography.hazmat.primitives.serialization import Encoding, NoEncryption, PrivateFormat

from logctl.admin.contexts.inventory import RemoteHost
from logctl.admin.remote.file_edits import masked
from logctl.admin.remote.membership import Membership, initial_voters
from logctl.admin.remote.node_files import files_in
from logctl.admin.remote.node_settings import (
    inventory_edits,
    missing_protections,
    missing_text,
    new_settings,
)
from logctl.admin.remote.site_security import SiteSecurity
from logctl.common.errors import LogctlError, OperationFailed, UsageError
from logctl.engine.config.config_file import ConfigFileEntry
from logctl.engine.config.settings import Settings
from logctl.security.authority import CertificateAuthority

BOTH = ("broker", "controller")


def host(node_id: int, **fields: object) -> RemoteHost:
    return RemoteHost(f"k{node_id}", f"10.0.0.{node_id}", node_id=node_id, **fields)


@pytest.mark.parametrize(("count", "voters"), [(1, [1]), (2, [1]), (3, [1, 2, 3]), (50, [1, 2, 3])])
def test_without_roles_the_lowest_ids_vote(count: int, voters: list[int]) -> None:
    assert [voter.node_id for voter in initial_voters([host(i) for i in range(count, 0, -1)])] == voters


def test_roles_choose_the_initial_voters() -> None:
    assert initial_voters([host(1), host(9, roles=("controller",))]) == [host(9, roles=("controller",))]
    with pytest.raises(UsageError, match="no node of the inventory has the role controller"):
        initial_voters([host(1, roles=("broker",))])


@pytest.mark.parametrize("roles", [BOTH, ("broker",), ("controller",)])
@pytest.mark.parametrize("listeners", [(), ("PUBLIC://0.0.0.0:1", "CONTROLLER://:2"), ("A://[::1]:1", "INTERNAL://:3")])
@pytest.mark.parametrize("secure", [False, True])
def test_a_node_accepts_its_settings(roles: tuple[str, ...], listeners: tuple[str, ...], secure: bool) -> None:
    texts = new_settings(host(1, listeners=listeners), roles, {}, secure=secure)
    texts |= Membership({1: "10.0.0.1:9093", 2: "10.0.0.2:9093"}).settings()
    settings = Settings.of([ConfigFileEntry(name, text, "test") for name, text in texts.items()])
    assert (bool(settings.listeners), bool(settings.controller_listeners)) == ("broker" in roles, "controller" in roles)
    assert (missing_protections(texts) == {}) == secure
    assert inventory_edits(host(1, listeners=listeners, roles=roles), texts) == {}


def test_only_an_initial_voter_is_formatted_with_the_voters() -> None:
    new = Membership({1: "a:1", 2: "b:1"}, is_new=True)
    assert new.format_flags(host(1), "id") == new.format_flags(host(2), "id") != new.format_flags(host(1), "other")
    assert new.format_flags(host(3), "id") == ["--no-initial-controllers"]
    assert new._replace(is_new=False).format_flags(host(1), "id") == ["--no-initial-controllers"]


def test_fixed_voters_take_brokers_only() -> None:
    fixed = Membership({1: "a:1"}, is_static=True)
    assert (fixed.settings(), fixed.roles_of(host(0))) == ({"controller.quorum.voters": "1@a:1"}, ("broker",))
    with pytest.raises(OperationFailed, match="k2 cannot have the role controller"):
        fixed.check_roles(host(2), BOTH)
    with pytest.raises(OperationFailed, match="node 1 is a quorum voter"):
        fixed.check_roles(host(1), ("broker",))


def test_a_new_role_adds_its_listener_and_keeps_the_others() -> None:
    present = {"process.roles": "broker", "listeners": "PLAINTEXT://public:1"}
    assert inventory_edits(host(1, roles=BOTH), present) == {
        "process.roles": "broker,controller",
        "listeners": "PLAINTEXT://public:1,CONTROLLER://10.0.0.1:9093",
    }


def test_only_missing_protections_are_named() -> None:
    settings = {"listeners": "PLAINTEXT://:1,SASL_PLAINTEXT://:2"}
    settings["listener.security.protocol.map"] = "PLAINTEXT:SASL_SSL"
    assert missing_text(missing_protections(settings)) == "no TLS on listener SASL_PLAINTEXT, no ACLs"


@pytest.mark.parametrize(
    ("name", "value", "shown"),
    [
        ("ssl.key.password", "${file:/a:b}", "${file:/a:b}"),
        ("sasl.jaas.config", 'a.B required password="x" user="${file:/a:b}";', "(not shown)"),
        ("Environment", '"KEY_PASSWORD=open sesame"', '"KEY_PASSWORD=(not shown)'),
        ("ExecStart", "start -c a=1 -c ssl.key.password=x", "start -c a=1 -c ssl.key.password=(not shown)"),
    ],
)
def test_secrets_in_a_line_are_hidden(name: str, value: str, shown: str) -> None:
    assert masked(name, value) == shown


def rsa_authority(folder: Path, *, is_ca: bool = True, issuer: str = "own") -> str:
    key, now = rsa.generate_private_key(65537, 2048), datetime.now(UTC)
    names = (x509.Name.from_rfc4514_string(f"CN={name}") for name in (issuer, "own"))
    builder = x509.CertificateBuilder(*names, key.public_key(), 1, now - timedelta(1), now + timedelta(1))
    certificate = builder.add_extension(x509.BasicConstraints(is_ca, None), True).sign(key, SHA256())
    pem = key.private_bytes(Encoding.PEM, PrivateFormat.PKCS8, NoEncryption())
    (folder / "ca.key").write_bytes(pem)
    (folder / "ca.pem").write_bytes(pem + certificate.public_bytes(Encoding.PEM))
    return str(folder)


def test_the_operators_ca_signs_later_certificates_and_its_key_is_not_copied(tmp_path: Path) -> None:
    given = SiteSecurity("id", rsa_authority(tmp_path))
    given.check({})
    given.create(with_admin=False)
    later = SiteSecurity("id")
    [authority] = x509.load_pem_x509_certificates(later.truststore())
    x509.load_pem_x509_certificate(later.keystore("k1", ["k1"])).verify_directly_issued_by(authority)
    assert (later.folder / "ca.key").is_symlink()
    assert b"PRIVATE" not in later.truststore() + (later.folder / "ca.pem").read_bytes()


def test_a_certificate_expires_with_its_ca_at_the_latest(tmp_path: Path) -> None:
    security = SiteSecurity("id", rsa_authority(tmp_path))
    end = x509.load_pem_x509_certificate((tmp_path / "ca.pem").read_bytes()).not_valid_after_utc
    [warning] = security.expiry_warnings()
    assert f"expires on {end:%F}, so the new certificates expire then, not in 825 days" in warning
    assert security.expiry_warnings(0) == SiteSecurity("id").expiry_warnings() == ()
    security.create(with_admin=False)
    assert x509.load_pem_x509_certificate(security.keystore("k1", ["k1"])).not_valid_after_utc == end


def test_the_files_that_settings_name_are_found() -> None:
    settings = {
        "listener.name.a.ssl.keystore.location": "/a.pem",
        "ssl.truststore.location": "${env:TRUST}",
        "ssl.key.password": "${file:/secrets:key}",
        "sasl.jaas.config": 'Krb5LoginModule required useKeyTab=true keyTab="/k.keytab";',
        "sasl.oauthbearer.jwks.endpoint.url": "file:///keys.json",
        "log.dirs": "/data",
    }
    assert [path for _, path in files_in(settings)] == ["/a.pem", "/secrets", "/k.keytab", "/keys.json"]


def test_an_unusable_ca_is_refused(tmp_path: Path) -> None:
    for fields, message in (({"is_ca": False}, "not that of a CA"), ({"issuer": "root"}, "chain .* incomplete")):
        with pytest.raises(UsageError, match=message):
            SiteSecurity("id", rsa_authority(tmp_path, **fields)).check({})
    CertificateAuthority.create(tmp_path / "other")
    trusted = {"k1": (tmp_path / "other" / "ca.pem").read_text()}
    with pytest.raises(UsageError, match="is not the CA of k1"):
        SiteSecurity("id", rsa_authority(tmp_path)).check(trusted)
    with pytest.raises(UsageError, match="its certificate authority \\(CA\\) files are not in"):
        SiteSecurity("id").check(trusted)
    (tmp_path / "other" / "ca.key").replace(tmp_path / "ca.key")
    with pytest.raises(LogctlError, match="is not the key of"):
        SiteSecurity("id", str(tmp_path)).check({})
