"""A login over a conversation, as a node or the administration suite makes it, to another implementation's server."""

from __future__ import annotations

from typing import Any

import pytest
from scramp import ScramMechanism
from support.fakes.scripted import response_frame

from logctl.common.errors import AccessDenied, LogctlError, UsageError
from logctl.security.sasl.client import Login
from logctl.security.sasl.exchange import SaslExchange
from logctl.security.secrets import Secret
from logctl.wire import errors
from logctl.wire.api import API
from logctl.wire.connection import ClientConversation
from logctl.wire.frames import read_request_header
from logctl.wire.messages.api_versions import ApiVersion, ApiVersionsResponse
from logctl.wire.messages.sasl_authenticate import SaslAuthenticateResponse
from logctl.wire.messages.sasl_handshake import SaslHandshakeResponse


class Broker:
    """Knows one user; `asked` are the names of the requests."""

    def __init__(self, mechanism: str, password: str) -> None:
        self.asked: list[str] = []
        self.mechanism = mechanism
        scram = ScramMechanism(mechanism)
        known = scram.make_auth_info(password, iteration_count=4096)
        self._server = scram.make_server(lambda name: known)

    def answer(self, frame: bytes) -> bytes:
        header, position = read_request_header(frame, 4)
        api = API[header.api_key]
        self.asked.append(api.name)
        response = getattr(self, api.name)(api.request.decode(frame, header.version, position)[0])
        return response_frame(header.api_key, header.version, header.correlation_id, response)

    def ApiVersions(self, request: Any) -> Any:  # noqa: N802
        rows = [ApiVersion(api_key=key, max_version=api.versions.highest) for key, api in API.items()]
        return ApiVersionsResponse(api_keys=rows)

    def SaslHandshake(self, request: Any) -> Any:  # noqa: N802
        known = request.mechanism == self.mechanism
        code = errors.NONE if known else errors.UNSUPPORTED_SASL_MECHANISM
        return SaslHandshakeResponse(error_code=code, mechanisms=[self.mechanism])

    def SaslAuthenticate(self, request: Any) -> Any:  # noqa: N802
        token = bytes(request.auth_bytes).decode()
        if token.startswith("n,,"):
            self._server.set_client_first(token)
            return SaslAuthenticateResponse(auth_bytes=self._server.get_server_first().encode())
        try:
            self._server.set_client_final(token)
        except Exception:
            return SaslAuthenticateResponse(error_code=errors.SASL_AUTHENTICATION_FAILED, error_message="not you")
        return SaslAuthenticateResponse(auth_bytes=self._server.get_server_final().encode(), session_lifetime_ms=5000)


def log_in(broker: Broker, login: Login) -> int:
    """For how long the login is valid."""
    client = ClientConversation("node-1", software=("logctl", "0"), peer="node 2")
    respond(client, broker, client.negotiate())
    exchange = SaslExchange(login, "localhost", "node 2")
    request = exchange.begin()
    while request is not None:
        request = exchange.proceed(respond(client, broker, client.send(request)))
    return exchange.lifetime_ms


def respond(client: ClientConversation, broker: Broker, parts: list[Any]) -> Any:
    response = broker.answer(b"".join(parts))
    client.room()[: len(response)] = response
    [answer] = client.arrived(len(response))
    return answer.response


@pytest.mark.parametrize("mechanism", ["SCRAM-SHA-256", "SCRAM-SHA-512"])
def test_a_login_takes_a_handshake_and_two_tokens(mechanism: str) -> None:
    broker = Broker(mechanism, "s3cret")
    assert log_in(broker, Login(mechanism, "ann", Secret("s3cret"))) == 5000
    assert broker.asked == ["ApiVersions", "SaslHandshake", "SaslAuthenticate", "SaslAuthenticate"]


def refused(login: Login) -> LogctlError:
    with pytest.raises(LogctlError) as caught:
        log_in(Broker("SCRAM-SHA-256", "s3cret"), login)
    assert "wr0ng" not in f"{caught.value.message} {caught.value.hint}"
    return caught.value


def test_a_wrong_password_and_a_mechanism_that_is_not_offered_are_refused() -> None:
    error = refused(Login("SCRAM-SHA-256", "ann", Secret("wr0ng")))
    assert isinstance(error, AccessDenied)
    assert error.message == "node 2: 'ann' could not log in with SCRAM-SHA-256: not you"
    assert error.kafka_name == "SASL_AUTHENTICATION_FAILED"
    error = refused(Login("PLAIN", "ann", Secret("wr0ng")))
    assert isinstance(error, AccessDenied)
    assert "does not offer PLAIN; it offers SCRAM-SHA-256" in error.message


def test_a_listener_without_sasl_is_an_error_of_the_settings() -> None:
    exchange = SaslExchange(Login("PLAIN", "ann", Secret("x")), "localhost", "node 2")
    exchange.begin()
    with pytest.raises(UsageError, match="node 2: the listener does not use SASL") as caught:
        exchange.proceed(SaslHandshakeResponse(error_code=errors.ILLEGAL_SASL_STATE))
    assert "security.protocol" in caught.value.hint
