"""An HTTP server on loopback whose responses a test writes, for faults that a real service cannot be made to have."""

from __future__ import annotations

import json
import ssl
import threading
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from typing import Any, NamedTuple


class Request(NamedTuple):
    method: str
    path: str
    body: Any
    authorization: str | None
    client_port: int


class Scripted(NamedTuple):
    url: str
    requests: list[Request]


@contextmanager
def scripted_http(
    respond: Callable[[Request], tuple[int, Any] | None], tls: ssl.SSLContext | None = None
) -> Iterator[Scripted]:
    """`respond` returns a status and a document (bytes go as they are), or None to close the connection."""
    requests: list[Request] = []

    class Handler(BaseHTTPRequestHandler):
        protocol_version = "HTTP/1.1"
        disable_nagle_algorithm = True

        def serve(self) -> None:
            body = json.loads(self.rfile.read(int(self.headers.get("Content-Length", 0))) or "null")
            request = Request(self.command, self.path, body, self.headers["Authorization"], self.client_address[1])
            requests.append(request)
            response = respond(request)
            if response is None:
                self.close_connection = True
                return
            status, document = response
            data = document if isinstance(document, bytes) else json.dumps(document).encode()
            self.send_response(status)
            self.send_header("Content-Length", str(len(data)))
            self.end_headers()
            self.wfile.write(data)

        do_GET = do_POST = do_PUT = do_PATCH = do_DELETE = serve  # noqa: N815

        def log_message(self, *_: Any) -> None:
            pass

    with ThreadingHTTPServer(("127.0.0.1", 0), Handler) as server:
        if tls is not None:
            server.socket = tls.wrap_socket(server.socket, server_side=True)
        thread = threading.Thread(target=server.serve_forever, args=(0.02,))
        thread.start()
        try:
            yield Scripted(f"http{'s' if tls else ''}://127.0.0.1:{server.server_port}", requests)
        finally:
            server.shutdown()
            thread.join()
