"""SaslAuthenticate (36), versions 0 to 2: the tokens of a login with PLAIN, SCRAM, OAUTHBEARER or GSSAPI.

A failed login is SASL_AUTHENTICATION_FAILED, with the same words for an unknown user and a wrong password; the answer
is held back for `connection.failed.authentication.delay.ms`, and closes the connection. From version 1 on, the answer
has the time after which the client must log in again (KIP-368): at the latest when its token expires.

Not implemented: unsigned tokens of OAUTHBEARER.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from logctl.engine.broker.request import Request
from logctl.security.sasl.login_session import LoginFailed
from logctl.wire import errors
from logctl.wire.messages.sasl_authenticate import SaslAuthenticateRequest, SaslAuthenticateResponse

if TYPE_CHECKING:
    from logctl.engine.broker.broker import Broker

API_KEY = 36
VERSIONS = (0, 2)


def handle(broker: Broker, request: Request[SaslAuthenticateRequest], now_ms: int) -> SaslAuthenticateResponse:
    peer = request.peer
    login = peer.login
    if login is None or not login.chosen:
        message = "SaslAuthenticate must follow SaslHandshake on a SASL listener"
        return SaslAuthenticateResponse(error_code=errors.ILLEGAL_SASL_STATE, error_message=message, auth_bytes=b"")
    try:
        token = login.respond(bytes(request.body.auth_bytes), now_ms, broker.wall.ahead_ms)
    except LoginFailed as failure:
        code = errors.SASL_AUTHENTICATION_FAILED
        return SaslAuthenticateResponse(error_code=code, error_message=str(failure), auth_bytes=b"")
    response = SaslAuthenticateResponse(error_message=None, auth_bytes=token)
    if not login.chosen:
        peer.principal, peer.by_token = f"User:{login.user}", login.by_token
        response.session_lifetime_ms = 0 if login.ends_ms is None else login.ends_ms - now_ms
    return response
