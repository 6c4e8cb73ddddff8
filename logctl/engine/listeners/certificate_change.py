"""Checks the new certificates of a listener before they replace those that clients and other nodes accept."""

from __future__ import annotations

import ssl
from contextlib import suppress
from datetime import UTC, datetime
from typing import TYPE_CHECKING

from cryptography import x509

from logctl.common.errors import UsageError
from logctl.engine.listeners.settings import ListenerSettings
from logctl.security.authority import host_names
from logctl.security.distinguished_name import subject
from logctl.security.tls import client_contexts

if TYPE_CHECKING:
    from logctl.engine.listeners.secured_listener import SecuredListener


def check_certificates(own: ListenerSettings, before: SecuredListener, after: SecuredListener) -> None:
    """Raises UsageError for a certificate that is not valid now, or lacks a host name."""
    old, new = ([x509.load_der_x509_certificate(der) for der in one.certificates] for one in (before, after))
    for certificate in set(new) - set(old):
        if not certificate.not_valid_before_utc <= datetime.now(UTC) <= certificate.not_valid_after_utc:
            period = f"{certificate.not_valid_before_utc:%F %R} to {certificate.not_valid_after_utc:%F %R} UTC"
            raise UsageError(
                f"listener {own.name}: the new certificate is valid only from {period}, not now",
                "Use a certificate that is valid now, or check the node's clock",
            )
    lost = {name for one in old for name in host_names(one)} - {name for one in new for name in host_names(one)}
    if lost and not own.value("ssl.allow.san.changes"):
        raise UsageError(
            f"listener {own.name}: the new certificate is not valid for these hosts: {', '.join(sorted(lost))}",
            "Issue the new certificate with the old one's host names; to drop host names, restart the node or set "
            "ssl.allow.san.changes=true",
        )


def check_subject(own: ListenerSettings, before: SecuredListener, after: SecuredListener) -> None:
    """Raises UsageError for another subject."""
    old, new = (" and ".join(sorted(map(subject, one.certificates))) for one in (before, after))
    if old != new and not own.value("ssl.allow.dn.changes"):
        raise UsageError(
            f"listener {own.name}: the new certificate is refused: it has the subject {new}, but the old one has {old}",
            "Keep the certificate's subject; to change it, restart the node or set ssl.allow.dn.changes=true",
        )


def check_between_nodes(own: ListenerSettings, before: SecuredListener, after: SecuredListener) -> None:
    """Raises UsageError where nodes with the new stores would lose their principal, or not trust each other."""
    old, new = ({one.rules.name_of(subject(der)) for der in one.certificates} for one in (before, after))
    if own.client_auth != "none" and not own.has_sasl and old != new:
        check_subject(own, before, after)
    assert after.context is not None
    clients = client_contexts(own.tls()._replace(check_host_name=False))
    if not any(_handshake_succeeds(client, after.context) for client in clients):
        raise UsageError(
            f"listener {own.name}: the new keystore and truststore are refused: with them, nodes would be unable to "
            "connect to each other",
            "Add a new certificate authority to the truststore of every node first, and remove the old authority last",
        )


def _handshake_succeeds(client: ssl.SSLContext, server: ssl.SSLContext) -> bool:
    to_client, to_server = ssl.MemoryBIO(), ssl.MemoryBIO()
    ends = client.wrap_bio(to_client, to_server), server.wrap_bio(to_server, to_client, server_side=True)
    try:
        for end in ends * 3:
            with suppress(ssl.SSLWantReadError):
                end.do_handshake()
    except ssl.SSLError:
        return False
    return True
