"""OAUTHBEARER (RFC 7628), the client's side: where the token comes from, and the message that carries it.

A token is kept for all connections until three quarters of its lifetime have passed. That is before a connection renews
its login, so a renewal has a new token.
"""

from __future__ import annotations

import base64
import json
import re
import shutil
import subprocess
import threading
import time
from collections.abc import Callable, Mapping
from typing import Any, Final
from urllib.parse import urlencode

from logctl.common.errors import AccessDenied, Unreachable, UsageError
from logctl.common.files.sizes import SETTINGS_MAX_BYTES
from logctl.common.files.text import read_text, reason
from logctl.common.system import shell_words
from logctl.security.http_json import basic_authorization
from logctl.security.sasl.client import SingleMessage
from logctl.security.sasl.identity_provider import HttpRefusal, provider_location
from logctl.security.secrets import Secret
from logctl.security.tls import Store

TokenSource = Callable[[], str]
"""Gets a new token. Raises LogctlError."""

ENDPOINT: Final = "sasl.oauthbearer.token.endpoint.url"
_UNTRUSTED: Final = "CERTIFICATE_VERIFY_FAILED"
_REACH_HINT: Final = (
    f"check {ENDPOINT}; the endpoint is not reached through a context's --ssh, --proxy or --map-address, so use "
    "logctl.oauth.token.command for an endpoint behind a tunnel"
)
_TRUST_HINT: Final = (
    "to trust the OAuth token endpoint's certificate authority, set https.ca.location in a client, or the environment "
    "variable SSL_CERT_FILE of a node; the certificate must name the endpoint's host"
)
_TOKEN: Final = re.compile(r"[\w.~+/-]+=*", re.ASCII)
_KEPT_SHARE: Final = 0.75
_OPAQUE_LIFETIME_S: Final = 60
"""Assumed for a token that is no JWT."""
_COMMAND_TIMEOUT_S: Final = 60


class OAuthLogin:
    """`extensions` are sent with the token (KIP-342), such as the logicalCluster of Confluent Cloud."""

    mechanism = "OAUTHBEARER"
    refusal_hint = "compare the token's issuer, audience and expiry with the broker's sasl.oauthbearer settings"

    def __init__(self, source: TokenSource, extensions: Mapping[str, str]) -> None:
        self.user = "the holder of the OAuth token"
        self._source = source
        self._extensions = extensions
        self._token = Secret("")
        self._kept_until_s = self._kept_until_monotonic_s = 0.0
        """By both clocks: the wall clock may be set back, and the monotonic clock stops with a suspended machine."""
        self._lock = threading.Lock()

    def dialogue(self, host: str) -> OAuthDialogue:
        with self._lock:
            if time.time() >= self._kept_until_s or time.monotonic() >= self._kept_until_monotonic_s:
                self._renew()
            return bearer_dialogue(self._token.reveal(), self._extensions)

    def _renew(self) -> None:
        token = self._source().strip()
        if not _TOKEN.fullmatch(token):
            raise AccessDenied(
                "the OAuth token endpoint or command returned no token",
                f"check that {ENDPOINT} or logctl.oauth.token.command returns a token; "
                "a command must print the token and nothing else",
            )
        claims, now_s = _unverified_claims(token), time.time()
        expires_s = claims.get("exp")
        lifetime_s = expires_s - now_s if isinstance(expires_s, int | float) else _OPAQUE_LIFETIME_S
        self._token, self._kept_until_s = Secret(token), now_s + lifetime_s * _KEPT_SHARE
        self._kept_until_monotonic_s = time.monotonic() + lifetime_s * _KEPT_SHARE
        self.user = str(claims.get("sub", self.user))


class OAuthDialogue(SingleMessage):
    def respond(self, token: bytes) -> bytes | None:
        """A challenge is a refusal, which the server makes final once it is acknowledged."""
        return b"\1" if token else None


def bearer_dialogue(token: str, extensions: Mapping[str, str]) -> OAuthDialogue:
    """Return the dialogue that presents a token."""
    pairs = {"auth": f"Bearer {token}", **extensions}
    return OAuthDialogue("\1".join(["n,,", *map("=".join, pairs.items()), "\1"]).encode())


def _unverified_claims(token: str) -> dict[str, Any]:
    try:
        return dict(json.loads(base64.urlsafe_b64decode(token.split(".")[1] + "==")))
    except IndexError, TypeError, ValueError:
        return {}


def from_endpoint(url: str, client_id: str, secret: Secret, scope: str, truststore: Store | None = None) -> TokenSource:
    """Tokens by the client credentials grant (RFC 6749, section 4.4), or from a file: URL. Raises UsageError."""
    endpoint = provider_location(url, ENDPOINT, truststore)
    if isinstance(endpoint, str):
        return lambda: _from_file(endpoint)
    if not client_id or not secret:
        hint = "set sasl.oauthbearer.client.credentials.client.id and sasl.oauthbearer.client.credentials.client.secret"
        raise UsageError(f"{ENDPOINT} needs a client id and its secret", hint)
    form = urlencode({"grant_type": "client_credentials"} | ({"scope": scope} if scope else {})).encode()

    def fetch() -> str:
        headers = {"Accept": "application/json"} | basic_authorization(f"{client_id}:{secret.reveal()}")
        try:
            return str(endpoint.request(headers, form).get("access_token") or "")
        except HttpRefusal as status:
            if status.is_temporary:
                problem = f"the OAuth token endpoint {url} is unavailable: {status}"
                raise Unreachable(problem, "check the identity provider, and try the login again later") from None
            raise AccessDenied(
                f"the OAuth token endpoint {url} refuses client {client_id!r}: {status}",
                "check the OAuth client id, client secret and scope",
            ) from None
        except ValueError as error:
            problem = f"the OAuth token endpoint {url} did not return a token: {error}"
            raise Unreachable(problem, _TRUST_HINT if _UNTRUSTED in str(error) else _REACH_HINT) from None

    return fetch


def _from_file(path: str) -> str:
    """Only a JWT: the content of any other file would be sent to the broker."""
    token = read_text(path, ENDPOINT, max_bytes=SETTINGS_MAX_BYTES).strip()
    if not _unverified_claims(token):
        raise UsageError(
            f"{ENDPOINT}: {path} holds no JWT",
            f"{path} must contain an OAuth access token (a JSON Web Token) and nothing else",
        )
    return token


def from_command(line: str) -> TokenSource:
    """Tokens that a program prints. It is run without a shell, and its errors go to stderr. Raises UsageError."""
    try:
        program, *arguments = shell_words.configured_words(line)
    except ValueError:
        raise UsageError("logctl.oauth.token.command is empty, or has an unclosed quotation mark") from None

    def run() -> str:
        try:
            printed = subprocess.check_output(
                [shutil.which(program) or program, *arguments],  # Windows itself would not find az.cmd for `az`
                stdin=subprocess.DEVNULL,
                timeout=_COMMAND_TIMEOUT_S,
            )
        except OSError as error:
            raise UsageError(f"the OAuth token command {program} cannot be run: {reason(error)}") from None
        except subprocess.CalledProcessError as error:
            raise AccessDenied(f"the OAuth token command {program} ended with exit code {error.returncode}") from None
        except subprocess.TimeoutExpired:
            message = f"the OAuth token command {program} did not end within {_COMMAND_TIMEOUT_S} s"
            raise AccessDenied(message) from None
        return printed.decode(errors="replace")

    return run
