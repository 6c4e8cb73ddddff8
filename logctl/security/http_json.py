"""JSON from identity providers and schema registries.

Redirects are not followed, because credentials are for the address that was named, and the body of a refusal is in no
message, because the address may be that of another service (CVE-2025-27817).
"""

from __future__ import annotations

import json
import ssl
import urllib.error
import urllib.request
from base64 import b64encode
from collections.abc import Mapping
from http.client import HTTPException
from typing import Any, Final
from urllib.parse import urlsplit

from logctl.errors import UsageError
from logctl.files.sizes import KEYS_MAX_BYTES, read_file

_TIMEOUT_S: Final = 5.0
_RESPONSE_BYTES_MAX: Final = 4 << 20
_LOOPBACK: Final = ("localhost", "127.0.0.1", "::1")


class HttpRefusal(ValueError):
    """The server answered with an error status; the text is '401 Unauthorized'."""


class JsonEndpoint:
    """An HTTP address. `ca_file`: the authorities that are trusted, in place of the system's."""

    def __init__(self, url: str, ca_file: str = "") -> None:
        """Raises UsageError."""
        self.url = url
        parts = urlsplit(url)
        try:
            if ca_file and parts.scheme == "https":
                read_file(ca_file, KEYS_MAX_BYTES)  # OpenSSL reads without a limit
            context = ssl.create_default_context(cafile=ca_file or None) if parts.scheme == "https" else None
        except OSError as error:
            raise UsageError(f"the certificates in {ca_file} cannot be read: {error}") from None
        proxies = urllib.request.ProxyHandler({} if parts.hostname in _LOOPBACK else None)
        self._opener = urllib.request.build_opener(_NoRedirect, proxies, urllib.request.HTTPSHandler(context=context))

    def request(self, headers: Mapping[str, str], path: str = "", body: bytes | None = None) -> dict[str, Any]:
        """GET, or POST with a body. Raises HttpRefusal, and ValueError with any other reason."""
        try:
            request = urllib.request.Request(self.url + path, body, dict(headers))
            with self._opener.open(request, timeout=_TIMEOUT_S) as response:
                document = json.loads(response.read(_RESPONSE_BYTES_MAX))
        except urllib.error.HTTPError as error:
            with error:
                raise HttpRefusal(f"{error.code} {error.reason}") from None
        except OSError as error:
            raise ValueError(str(getattr(error, "reason", error))) from None
        except (HTTPException, ValueError, RecursionError):
            raise ValueError("the response is not JSON over HTTP") from None
        if not isinstance(document, dict):
            raise ValueError("the response is not a JSON object")
        return document


def basic_authorization(user_and_password: str) -> dict[str, str]:
    """The header for 'user:password' (RFC 7617)."""
    return {"Authorization": f"Basic {b64encode(user_and_password.encode()).decode()}"}


def provider_location(url: str, setting: str, ca_file: str = "") -> JsonEndpoint | str:
    """The endpoint of an identity provider, or the path of a file: URL. Raises UsageError for an address at which
    others could read or change the traffic."""
    try:
        parts = urlsplit(url)
    except ValueError:
        raise UsageError(f"{setting} is not a valid URL") from None
    if parts.scheme == "file":
        return urllib.request.url2pathname(parts.path)
    is_private = parts.scheme == "https" or (parts.scheme == "http" and parts.hostname in _LOOPBACK)
    if not is_private or not parts.hostname or parts.username is not None:
        raise UsageError(f"{setting} must be https://HOST/PATH or file:PATH", "http is accepted for localhost only")
    return JsonEndpoint(url, ca_file)


class _NoRedirect(urllib.request.HTTPRedirectHandler):
    def redirect_request(self, *_: Any) -> None:
        return None
