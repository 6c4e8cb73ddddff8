"""The status of an HTTP request, with or without basic authentication."""

from __future__ import annotations

from base64 import b64encode
from contextlib import closing
from http.client import HTTPConnection
from urllib.parse import urlsplit


def status_of(url: str, login: str | None = None, method: str = "GET", body: str | None = None) -> int:
    """`login`: USER:PASSWORD. `body`: JSON."""
    parts = urlsplit(url)
    headers = {"Content-Type": "application/json"} if body else {}
    headers |= {"Authorization": f"Basic {b64encode(login.encode()).decode()}"} if login else {}
    with closing(HTTPConnection(parts.netloc, timeout=120)) as connection:
        connection.request(method, parts.path, body, headers)
        return connection.getresponse().status
