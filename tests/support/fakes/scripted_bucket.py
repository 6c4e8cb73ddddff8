"""Enough of S3 on loopback to write objects and read them, with responses that a test may replace or hold back."""

from __future__ import annotations

import ssl
import threading
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from email.message import Message
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from typing import Any, NamedTuple

Response = tuple[int, bytes]


class BucketRequest(NamedTuple):
    method: str
    path: str
    headers: Message
    size_bytes: int


class ScriptedBucket(NamedTuple):
    endpoint: str
    requests: list[BucketRequest]

    @property
    def url(self) -> str:
        return f"s3://bucket/prefix?endpoint={self.endpoint}"


def error(status: int, code: str, detail: str = "") -> Response:
    return status, f"<?xml version='1.0'?>\n<Error><Code>{code}</Code><Message>{detail}</Message></Error>".encode()


def _success(request: BucketRequest) -> Response:
    if request.method == "POST":
        return 200, b"<Result><UploadId>upload</UploadId><ETag>tag</ETag></Result>"
    return 200, b"content" if request.method == "GET" else b""


@contextmanager
def scripted_bucket(
    respond: Callable[[BucketRequest], Response | None] = lambda request: None, tls: ssl.SSLContext | None = None
) -> Iterator[ScriptedBucket]:
    """Where `respond` returns None, the request succeeds; every object holds b"content"."""
    requests: list[BucketRequest] = []

    class Handler(BaseHTTPRequestHandler):
        protocol_version = "HTTP/1.1"
        disable_nagle_algorithm = True

        def serve(self) -> None:
            size_bytes = len(self.rfile.read(int(self.headers.get("Content-Length", 0))))
            requests.append(request := BucketRequest(self.command, self.path, self.headers, size_bytes))
            status, body = respond(request) or _success(request)
            self.send_response(status)
            self.send_header("Content-Length", str(len(body)))
            self.send_header("ETag", "tag")
            self.send_header("Last-Modified", "Thu, 01 Jan 2026 00:00:00 GMT")
            self.end_headers()
            self.wfile.write(b"" if self.command == "HEAD" else body)

        do_GET = do_HEAD = do_POST = do_PUT = do_DELETE = serve  # noqa: N815

        def handle(self) -> None:
            with suppress(OSError):  # the client has given up
                super().handle()

        def log_message(self, *_: Any) -> None:
            pass

    with ThreadingHTTPServer(("127.0.0.1", 0), Handler) as server:
        if tls is not None:
            server.socket = tls.wrap_socket(server.socket, server_side=True)
        thread = threading.Thread(target=server.serve_forever, args=(0.005,))
        thread.start()
        try:
            yield ScriptedBucket(f"http{'s' if tls else ''}://127.0.0.1:{server.server_port}", requests)
        finally:
            server.shutdown()
            thread.join()
