"""`logctl schema` against a real registry, and a proxy that gives the registry the gaps and faults of others."""

from __future__ import annotations

import json
import os
import threading
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from typing import Any
from urllib.parse import quote

from support.clusters.registry import RegistryClient, Reply
from support.command_runner import CommandResult, hold_to_schema, run_command

Intercept = Callable[[str, str], Reply | None]
"""(method, path) -> the response in place of the registry's."""

ADDRESS = json.dumps({"type": "record", "name": "Address", "fields": [{"name": "city", "type": "string"}]})
CUSTOMER = json.dumps({"type": "record", "name": "Customer", "fields": [{"name": "home", "type": "Address"}]})
NOT_FOUND = Reply(404, {"error_code": 404, "message": "HTTP 404 Not Found"})


def logctl(*arguments: object, code: int = 0, stdin: bytes = b"") -> CommandResult:
    words = tuple(map(str, arguments))
    done = run_command(*words, stdin=stdin)
    assert done.code == code, done.err
    hold_to_schema(words, done, dict(os.environ))
    return done


def order_file(folder: Path, name: str = "order.avsc", **fields: str) -> Path:
    """An Avro record whose fields have no defaults."""
    described = [{"name": field, "type": kind} for field, kind in fields.items()]
    (folder / name).write_text(json.dumps({"type": "record", "name": "Order", "fields": described}, indent=4))
    return folder / name


def contents(registry: RegistryClient) -> dict[str, Any]:
    """Everything that an export must keep, read without logctl's client."""
    found: dict[str, Any] = {"": (registry.get("/config"), registry.get("/mode"))}
    for subject in registry.get("/subjects?deleted=true"):
        name = quote(subject, safe="").replace(".", "%2E")
        stored = registry.get(f"/subjects/{name}/versions?deleted=true")
        found[subject] = (
            [registry.get(f"/subjects/{name}/versions/{version}?deleted=true") for version in stored],
            *(
                registry.send("GET", path)
                for path in (f"/subjects/{name}/versions", f"/config/{name}", f"/mode/{name}")
            ),
        )
    return found


@contextmanager
def proxy(registry: RegistryClient, intercept: Intercept, prefix: str = "", allowed: str = "GET, PUT") -> Iterator[str]:
    """Yields the URL, including the prefix below which the registry's paths are served. `allowed`: for OPTIONS."""

    class Handler(BaseHTTPRequestHandler):
        protocol_version = "HTTP/1.1"
        disable_nagle_algorithm = True

        def forward(self) -> None:
            body = self.rfile.read(int(self.headers.get("Content-Length", 0))) or None
            path = self.path.removeprefix(prefix)
            reply = intercept(self.command, path) if self.path.startswith(prefix) else NOT_FOUND
            reply = reply or registry.send(self.command, path, body)
            if reply.status == 0:
                self.close_connection = True
                return
            data = json.dumps(reply.body).encode()
            self.send_response(reply.status)
            self.send_header("Content-Length", str(len(data)))
            self.end_headers()
            self.wfile.write(data)

        def do_OPTIONS(self) -> None:
            self.rfile.read(int(self.headers.get("Content-Length", 0)))
            self.send_response(405)
            if allowed:
                self.send_header("Allow", allowed)
            self.send_header("Content-Length", "0")
            self.end_headers()

        do_GET = do_POST = do_PUT = do_DELETE = forward  # noqa: N815

        def log_message(self, *arguments: object) -> None:
            pass

    with ThreadingHTTPServer(("127.0.0.1", 0), Handler) as server:
        thread = threading.Thread(target=server.serve_forever, args=(0.02,))
        thread.start()
        try:
            yield f"http://127.0.0.1:{server.server_port}{prefix}"
        finally:
            server.shutdown()
            thread.join()
