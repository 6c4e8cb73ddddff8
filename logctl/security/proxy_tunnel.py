"""A tunnel through a SOCKS5 proxy, or through an HTTP proxy's CONNECT method."""

from __future__ import annotations

import socket
from typing import Final, NamedTuple
from urllib.parse import unquote, urlsplit

from logctl.common.errors import UsageError
from logctl.security.route import TunnelDown, address_text, with_tcp_options
from logctl.security.secrets import Secret

_DEFAULT_PORTS: Final = {"socks5": 1080, "socks5h": 1080, "http": 80}
_LOGIN_REQUIRED: Final = (401, 407)
_FORBIDDEN: Final = (2, 403)  # SOCKS5, HTTP


class ProxyUrl(NamedTuple):
    scheme: str
    host: str
    port: int
    user: str | None


def parse_proxy_url(text: str) -> ProxyUrl:
    """Parse the URL of a proxy. Raises UsageError, which never repeats the URL, because it may hold a password."""
    invalid = UsageError("the proxy URL is not valid", "write socks5://[USER@]HOST:PORT or http://[USER@]HOST:PORT")
    try:
        parts = urlsplit(text.strip())
        default_port, port = _DEFAULT_PORTS[parts.scheme], parts.port
    except KeyError, ValueError:
        raise invalid from None
    if parts.password is not None:
        raise UsageError(
            "the proxy URL must not contain a password",
            "keep USER@ in the URL, and give the password's source with --proxy-password, such as env:PROXY_PASSWORD",
        )
    if not parts.hostname or port == 0 or parts.path.strip("/") or parts.query or parts.fragment:
        raise invalid
    return ProxyUrl(parts.scheme, parts.hostname, port or default_port, unquote(parts.username or "") or None)


class ProxyTunnel:
    """A `Tunnel` that makes one connection to the proxy for each connection to a server."""

    def __init__(self, url: ProxyUrl, password: Secret | None) -> None:
        from python_socks import ProxyType
        from python_socks.sync import Proxy

        self.name = f"the proxy {address_text(url.host, url.port)}"
        kind = ProxyType.HTTP if url.scheme == "http" else ProxyType.SOCKS5
        self._proxy = Proxy(kind, url.host, url.port, url.user, password.reveal() if password else None, rdns=True)

    def connect(self, host: str, port: int, timeout_s: float) -> socket.socket:
        from python_socks import ProxyConnectionError, ProxyError

        try:
            return with_tcp_options(self._proxy.connect(host, port, timeout_s))
        except ProxyConnectionError as error:
            reason = getattr(error.__cause__, "strerror", None) or "no answer"
            raise TunnelDown(
                f"{self.name} cannot be reached: {reason.lower()}",
                "start the proxy, or correct the context's proxy URL",
            ) from None
        except ProxyError as error:
            if error.error_code in _LOGIN_REQUIRED or "authentication" in str(error).lower():
                raise TunnelDown(
                    f"{self.name} refuses the login", "check the user in the context's proxy URL, and --proxy-password"
                ) from None
            if error.error_code in _FORBIDDEN:
                raise TunnelDown(
                    f"{self.name} forbids connections to {address_text(host, port)}",
                    "ask the proxy's administrator to allow the brokers' hosts and ports",
                ) from None
            if error.error_code is None:  # `ssh -D` closes the connection instead of answering
                raise ConnectionError("the proxy does not reach the address, or has another protocol") from None
            raise ConnectionError(f"the proxy answered: {error}") from None
