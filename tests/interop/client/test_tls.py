"""TLS with stores that Java's keytool has made."""

from __future__ import annotations

import subprocess
from pathlib import Path

from support.generators.certificates import Authority, Identity
from support.shared.client_tls import (
    authority,
    broker_identity,
    listening,
    meet,
    refused,
)

from logctl.common.errors import UsageError
from logctl.local.apache import java

__all__ = ["authority", "broker_identity"]


def test_stores_that_javas_keytool_made(authority: Authority, broker_identity: Identity, tmp_path: Path) -> None:
    """A truststore made as in Java's documentation, and an identity that keytool has converted."""
    trust, identity = tmp_path / "trust.p12", tmp_path / "identity.p12"
    us = authority.issue("operator.example").p12("s3cret")
    keytool("-importcert", "-file", authority.trust, "-alias", "ca", "-keystore", trust, "-storepass", "s3cret")
    keytool(
        "-importkeystore", "-srckeystore", us, "-srcstorepass", "s3cret",
        "-destkeystore", identity, "-deststorepass", "s3cret",
    )  # fmt: skip
    with listening(broker_identity, trusted=authority.trust) as port:
        stores = {"ssl_truststore_location": trust, "ssl_truststore_password": "s3cret"}
        assert meet(port, **stores, ssl_keystore_location=identity, ssl_keystore_password="s3cret")
        error = refused(port, ssl_truststore_location=trust)
        assert isinstance(error, UsageError)
        assert error.hint == "set ssl.truststore.password"


def keytool(*arguments: object) -> None:
    tool = java().with_name("keytool")
    command = [str(one) for one in (tool, *arguments, "-noprompt", "-storetype", "PKCS12")]
    if "-importkeystore" in command:
        command[-2] = "-deststoretype"
    subprocess.run(command, check=True, capture_output=True)
