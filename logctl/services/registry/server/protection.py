"""Turns the options for HTTPS into TLS contexts. All functions raise UsageError."""

from __future__ import annotations

from collections.abc import Callable
from ssl import SSLContext
from typing import NamedTuple

from logctl.common.errors import UsageError
from logctl.security.tls import Store, TlsSettings, client_contexts, server_context
from logctl.services.runtime.login_options import secret_of_option


class HttpsOptions(NamedTuple):
    cert: str | None
    key: str | None
    password: str | None
    ca: str | None
    client_auth: bool


def tls_contexts(https: HttpsOptions, ask: Callable[[str], str]) -> tuple[SSLContext | None, SSLContext | None]:
    """For the listener, and for forwarding to the writer."""
    if https == HttpsOptions(None, None, None, None, False):
        return None, None
    if https.cert is None:
        raise UsageError(
            "--https-key, --https-password, --https-ca and --https-client-auth need --https-cert",
            "give the schema registry's certificate with --https-cert FILE",
        )
    if https.client_auth and https.ca is None:
        raise UsageError("--https-client-auth needs --https-ca")
    password = None if https.password is None else secret_of_option(https.password, "--https-password", ask)
    settings = TlsSettings(
        trust=None if https.ca is None else Store("--https-ca", https.ca),
        identity=Store("--https-cert", https.cert, password=password),
        key=None if https.key is None else Store("--https-key", https.key),
        key_password=password,
    )
    return server_context(settings, "required" if https.client_auth else "none"), client_contexts(settings)[0]
