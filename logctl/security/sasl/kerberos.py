"""GSSAPI (RFC 4752) for clients and servers, by the system's Kerberos library.

    client    its ticket for the service
    server    its own proof, where the client has asked for one; the client answers with an empty message
    server    wrapped: the security layers that it offers
    client    wrapped: the layer that it takes, and an authorization id

Kafka uses no security layer. The authorization id is ignored, as Apache Kafka does: the user is the one of the ticket.
"""

from __future__ import annotations

import os
from collections.abc import Mapping
from typing import Final

from logctl.common.errors import AccessDenied, UsageError
from logctl.common.extras import install_command
from logctl.security.sasl.kerberos_rules import KerberosRules
from logctl.security.sasl.login_session import Authenticated, LoginFailed

try:
    import gssapi
    from gssapi.exceptions import GeneralError
    from gssapi.raw.misc import GSSError
except ImportError:
    raise UsageError(
        "Kerberos needs the Python package gssapi, which is not installed",
        f"run: {install_command('gssapi')} (the build needs the Kerberos headers; on Debian: libkrb5-dev)",
    ) from None

_NO_SECURITY_LAYER: Final = b"\1\0\0\0"


class KerberosLogin:
    """A login with a keytab, or with the tickets of `kinit`. `options`: `principal`, `keyTab` and `ticketCache`, as
    Java's Krb5LoginModule has them. The principal of a broker is SERVICE/HOST."""

    mechanism = "GSSAPI"
    refusal_hint = "compare sasl.kerberos.service.name and the broker's host name with the broker's Kerberos principal"

    def __init__(self, service: str, options: Mapping[str, str]) -> None:
        self._service = service
        self._principal = options.get("principal", "")
        self.user = self._principal
        self._store: dict[bytes | str, bytes | str] = {}
        if options.get("keyTab"):
            # The library gets new tickets from the keytab by itself; the user's own cache stays as it is.
            self._store = {"client_keytab": _readable(options["keyTab"]), "ccache": f"MEMORY:{os.urandom(8).hex()}"}
        elif options.get("ticketCache"):
            self._store = {"ccache": options["ticketCache"]}

    def dialogue(self, host: str) -> KerberosDialogue:
        try:
            credentials = gssapi.Credentials(name=_name(self._principal), usage="initiate", store=self._store or None)
            self.user = str(credentials.name)
            broker = gssapi.Name(f"{self._service}@{host}", gssapi.NameType.hostbased_service)
            return KerberosDialogue(gssapi.SecurityContext(name=broker, creds=credentials, usage="initiate"))
        except GSSError as error:
            raise AccessDenied(
                f"cannot get a Kerberos ticket for the service {self._service}/{host}: {_reason(error)}",
                "run `kinit`, or name a keytab with sasl.kerberos.keytab; also check sasl.kerberos.service.name",
            ) from None


class KerberosDialogue:
    """The client's side of one login."""

    def __init__(self, context: gssapi.SecurityContext) -> None:
        self._context = context
        self._ticket = context.step() or b""
        self._has_chosen = False

    def first(self) -> bytes:
        return self._ticket

    def respond(self, token: bytes) -> bytes | None:
        if self._has_chosen:
            return None
        try:
            if not self._context.complete:
                return self._context.step(token) or b""
            self._context.unwrap(token)
            self._has_chosen = True
            reply: bytes | None = self._context.wrap(_NO_SECURITY_LAYER, False).message
            return reply
        except (GSSError, GeneralError) as error:
            raise AccessDenied(f"the broker did not prove its Kerberos identity: {_reason(error)}") from None


class KerberosAcceptor:
    """The keys of a listener; calling it begins a login. Tickets are checked without a request to the KDC."""

    def __init__(self, principal: str, keytab: str, rules: str) -> None:
        """Raises UsageError."""
        try:
            self._credentials = gssapi.Credentials(
                name=_name(principal), usage="accept", store={"keytab": _readable(keytab)}
            )
        except GSSError as error:
            raise UsageError(f"the keytab {keytab} cannot be used for {principal}: {_reason(error)}") from None
        self._rules = KerberosRules(rules, default_realm=str(self._credentials.name).rpartition("@")[2])

    def __call__(self) -> KerberosServer:
        return KerberosServer(gssapi.SecurityContext(creds=self._credentials, usage="accept"), self._rules)


class KerberosServer:
    """The server's side of one login."""

    def __init__(self, context: gssapi.SecurityContext, rules: KerberosRules) -> None:
        self.result: Authenticated | None = None
        self._context = context
        self._rules = rules
        self._has_offered = False

    def respond(self, token: bytes, now_ms: int) -> bytes:
        try:
            return self._finish(token) if self._has_offered else self._accept(token)
        except (GSSError, GeneralError) as error:
            raise LoginFailed(f"the Kerberos ticket is not accepted: {_reason(error)}") from None

    def _accept(self, token: bytes) -> bytes:
        if not self._context.complete:
            proof = self._context.step(token)
            if not self._context.complete or proof:  # `complete` raises the error of the step
                return proof or b""
        self._has_offered = True
        return bytes(self._context.wrap(_NO_SECURITY_LAYER, False).message)

    def _finish(self, token: bytes) -> bytes:
        if self._context.unwrap(token).message[:1] != _NO_SECURITY_LAYER[:1]:
            raise LoginFailed("the broker supports only the SASL quality of protection 'auth'; encrypt with SASL_SSL")
        principal = str(self._context.initiator_name)
        user = self._rules.name_of(principal)
        if user is None:
            raise LoginFailed(f"no rule of sasl.kerberos.principal.to.local.rules applies to {principal!r}")
        self.result = Authenticated(user)
        return b""


def _name(principal: str) -> gssapi.Name | None:
    return gssapi.Name(principal, gssapi.NameType.kerberos_principal) if principal else None


def _readable(keytab: str) -> str:
    path = os.path.expanduser(keytab)
    if not os.access(path, os.R_OK):
        raise UsageError(f"the keytab {keytab} does not exist or is not readable")
    return path


def _reason(error: Exception) -> str:
    """The words of Kerberos, or those of GSSAPI where it has none."""
    if not isinstance(error, GSSError):
        return str(error)
    minor = "; ".join(error.get_all_statuses(error.min_code, False)) if error.min_code else "Success"
    return "; ".join(error.get_all_statuses(error.maj_code, True)) if minor == "Success" else minor
