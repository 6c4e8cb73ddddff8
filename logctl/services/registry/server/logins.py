"""HTTP basic authentication."""

from __future__ import annotations

import base64
import hashlib
import hmac
from collections.abc import Awaitable, Callable, Mapping

from aiohttp import web
from aiohttp.typedefs import Middleware

from logctl.security.secrets import Secret
from logctl.services.registry.server.api import error_response


def require_login(passwords: Mapping[str, Secret]) -> Middleware:
    """Compares digests, of all users, so the time taken shows neither a user's name nor a password's length."""
    logins = [f"{user}:{password.reveal()}" for user, password in passwords.items()]
    digests = [_digest(login.encode(errors="surrogateescape")) for login in logins]

    @web.middleware
    async def check(
        request: web.Request, handler: Callable[[web.Request], Awaitable[web.StreamResponse]]
    ) -> web.StreamResponse:
        given = _digest(_credentials(request.headers.get("Authorization", "")))
        if sum(hmac.compare_digest(given, digest) for digest in digests):
            return await handler(request)
        response = error_response(401, 401, "Unauthorized")
        response.headers["WWW-Authenticate"] = 'Basic realm="schema registry", charset="UTF-8"'
        return response

    return check


def _credentials(header: str) -> bytes:
    scheme, _, encoded = header.partition(" ")
    try:
        return base64.b64decode(encoded.strip(), validate=True) if scheme.lower() == "basic" else b""
    except ValueError:
        return b""


def _digest(credentials: bytes) -> bytes:
    return hashlib.sha256(credentials).digest()
