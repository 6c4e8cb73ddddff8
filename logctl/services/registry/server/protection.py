"""Turns the options for logins and HTTPS into passwords and TLS contexts. All functions raise UsageError."""

from __future__ import annotations

from collections.abc import Callable
from ssl import SSLContext
from typing import NamedTuple

from logctl.common.errors import UsageError
from logctl.security.secret_sources import WAYS, is_reference, resolve
from logctl.security.secrets import Secret
from logctl.security.tls import Store, TlsSettings, client_contexts, server_context


def read_passwords(logins: list[str], ask: Callable[[str], str]) -> dict[str, Secret]:
    passwords = {}
    for login in logins:
        user, equals, source = login.partition("=")
        if not (user and equals) or ":" in user:
            raise UsageError(
                "--login must have the form USER=SOURCE, such as ann=env:PASSWORD, without a colon in the user's name",
                f"in --login USER=SOURCE, SOURCE says where to read the password: {WAYS}",
            )
        if user in passwords:
            raise UsageError(f"--login names the user {user} twice")
        passwords[user] = _secret(source, f"--login {user}", ask)
    return passwords


def _secret(source: str, purpose: str, ask: Callable[[str], str]) -> Secret:
    if not is_reference(source):
        raise UsageError(
            f"{purpose} was given a literal password, not a source such as env:NAME; "
            "other users can see a password on the command line",
            f"use {WAYS} instead",
        )
    if not (secret := resolve(source, purpose, ask)):
        raise UsageError(f"{purpose}: the password is empty")
    return secret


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
    password = None if https.password is None else _secret(https.password, "--https-password", ask)
    settings = TlsSettings(
        trust=None if https.ca is None else Store("--https-ca", https.ca),
        identity=Store("--https-cert", https.cert, password=password),
        key=None if https.key is None else Store("--https-key", https.key),
        key_password=password,
    )
    return server_context(settings, "required" if https.client_auth else "none"), client_contexts(settings)[0]
