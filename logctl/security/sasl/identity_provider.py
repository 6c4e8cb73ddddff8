"""Requests to an OAuth identity provider, for tokens and signing keys.

The body of a refusal is in no message, because the address may be that of another service (CVE-2025-27817).
"""

from __future__ import annotations

import json
from collections.abc import Mapping
from contextlib import closing
from http.client import HTTPException
from typing import Any, Final
from urllib.parse import urlsplit
from urllib.request import url2pathname

from logctl.common.errors import UsageError
from logctl.security.http_json import LOOPBACK, HttpConnection
from logctl.security.tls import Store, https_context

_TIMEOUT_S: Final = 5.0
_RESPONSE_BYTES_MAX: Final = 4 << 20
_FORM: Final = {"Content-Type": "application/x-www-form-urlencoded"}


class HttpRefusal(ValueError):
    """The server answered with an error status; the text is '401 Unauthorized'."""

    def __init__(self, status: int, reason: str) -> None:
        super().__init__(f"{status} {reason}")
        self.is_temporary = status >= 500 or status == 429


class IdentityProvider:
    """`truststore`: the authorities that are trusted, in place of the system's. Raises UsageError."""

    def __init__(self, url: str, truststore: Store | None = None) -> None:
        parts = urlsplit(url)
        self._origin = f"{parts.scheme}://{parts.netloc}"
        self._path = (parts.path or "/") + (f"?{parts.query}" if parts.query else "")
        self._tls = https_context(truststore) if parts.scheme == "https" else None

    def request(self, headers: Mapping[str, str], form: bytes | None = None) -> dict[str, Any]:
        """GET the JSON object, or POST a form for it. Raises HttpRefusal, and ValueError with any other reason."""
        method, content_type = ("GET", {}) if form is None else ("POST", _FORM)
        try:
            connection = HttpConnection(self._origin, self._tls, _TIMEOUT_S)
            with closing(connection.http):
                connection.send(method, self._path, form, {**content_type, **headers})
                with connection.http.getresponse() as response:
                    is_refused = not 200 <= response.status < 300
                    document = None if is_refused else json.loads(response.read(_RESPONSE_BYTES_MAX))
        except OSError as error:
            raise ValueError(str(error)) from None
        except HTTPException, ValueError, RecursionError:
            raise ValueError("the response is not JSON over HTTP") from None
        if is_refused:
            raise HttpRefusal(response.status, response.reason)
        if not isinstance(document, dict):
            raise ValueError("the response is not a JSON object")
        return document


def provider_location(url: str, setting: str, truststore: Store | None = None) -> IdentityProvider | str:
    """The identity provider at a URL, or the path of a file: URL. Raises UsageError for an address at which others
    could read or change the traffic."""
    try:
        parts = urlsplit(url)
    except ValueError:
        raise UsageError(f"{setting} is not a valid URL") from None
    if parts.scheme == "file":
        return url2pathname(parts.path)
    is_private = parts.scheme == "https" or (parts.scheme == "http" and parts.hostname in LOOPBACK)
    if not is_private or not parts.hostname or parts.username is not None:
        raise UsageError(
            f"{setting} must be https://HOST/PATH or file:PATH", f"an http:// URL in {setting} must point to localhost"
        )
    return IdentityProvider(url, truststore)
