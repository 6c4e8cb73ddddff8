"""JKS stores that Java's own keytool wrote."""

from __future__ import annotations

import ssl
import subprocess
from pathlib import Path

import pytest
from support.generators.certificates import Authority

from logctl.common.errors import UsageError
from logctl.local.apache import java
from logctl.security.secrets import Secret
from logctl.security.tls import Store, TlsSettings, client_contexts, server_context

PASSWORD = "s3cret"


def keytool(*arguments: str) -> None:
    command = [str(java().with_name("keytool")), *arguments, "-storetype", "JKS", "-noprompt"]
    subprocess.run(command, check=True, capture_output=True, timeout=60)


def test_key_and_trust_are_read(tmp_path: Path) -> None:
    authority = Authority(tmp_path)
    identity = authority.issue("localhost")
    keystore, truststore = tmp_path / "key.jks", tmp_path / "trust.jks"
    source = "-srckeystore", str(identity.p12(PASSWORD)), "-srcstoretype", "PKCS12", "-srcstorepass", PASSWORD
    target = "-destkeystore", str(keystore), "-deststoretype", "JKS", "-deststorepass", PASSWORD
    command = [str(java().with_name("keytool")), "-importkeystore", *source, *target, "-noprompt"]
    subprocess.run(command, check=True, capture_output=True, timeout=60)
    keytool("-importcert", "-file", str(authority.trust), "-keystore", str(truststore), "-storepass", PASSWORD)

    def store(name: str, path: Path, password: str | None = PASSWORD) -> Store:
        return Store(name, path=str(path), password=None if password is None else Secret(password))

    ours = server_context(TlsSettings(identity=store("ssl.keystore.location", keystore)), "none")
    assert isinstance(ours, ssl.SSLContext)
    [trusted] = client_contexts(TlsSettings(trust=store("ssl.truststore.location", truststore, None)))[0].get_ca_certs()
    assert trusted["subject"] == trusted["issuer"]
    for name, path in (("ssl.keystore.location", keystore), ("ssl.truststore.location", truststore)):
        with pytest.raises(UsageError, match="the password is wrong") as refused:
            server_context(TlsSettings(identity=store(name, path, "wrong")), "none")
        assert refused.value.hint == f"set {name.removesuffix('.location')}.password"
    keystore.write_bytes(keystore.read_bytes()[:-200])
    with pytest.raises(UsageError, match="is not a valid JKS store: the file is truncated"):
        client_contexts(TlsSettings(trust=store("ssl.truststore.location", keystore, None)))
