"""A real schema registry in a thread, with its state in memory. It starts in milliseconds and needs no cluster.

with running_registry() as registry:
    schema_id = registry.register("orders-value", avro_record("id"))
    assert registry.get("/subjects") == ["orders-value"]
    run_command("schema", "list", "--registry", registry.url)
"""

from __future__ import annotations

import json
import ssl
from base64 import b64encode
from collections.abc import Iterable, Iterator
from contextlib import closing, contextmanager
from http.client import HTTPConnection, HTTPSConnection
from typing import Any, NamedTuple
from urllib.parse import quote, urlsplit

from logctl.embedded import SchemaRegistry


class Reply(NamedTuple):
    """`body`: the JSON, or the text if it is none."""

    status: int
    body: Any

    @property
    def code(self) -> int:
        """The error code, or 200."""
        return 200 if self.status == 200 else self.body["error_code"]


class RegistryClient(NamedTuple):
    """Plain HTTP requests to any registry. `login`: USER:PASSWORD."""

    url: str
    login: str = ""
    tls: ssl.SSLContext | None = None

    def send(self, method: str, path: str, body: Any = None, headers: dict[str, str] | None = None) -> Reply:
        """A body of bytes is sent as it is."""
        host = urlsplit(self.url).netloc
        headers = {"Content-Type": "application/vnd.schemaregistry.v1+json", **(headers or {})}
        if self.login:
            headers["Authorization"] = f"Basic {b64encode(self.login.encode()).decode()}"
        data = body if body is None or isinstance(body, bytes) else json.dumps(body).encode()
        connection = HTTPSConnection(host, context=self.tls) if self.tls else HTTPConnection(host)
        connection.timeout = 90
        with closing(connection):
            connection.request(method, path, data, headers)
            response = connection.getresponse()
            text = response.read().decode()
        try:
            return Reply(response.status, json.loads(text))
        except ValueError:
            return Reply(response.status, text)

    def call(self, method: str, path: str, body: Any = None) -> Any:
        """The body of a response that must have status 200."""
        reply = self.send(method, path, body)
        assert reply.status == 200, reply
        return reply.body

    def get(self, path: str) -> Any:
        return self.call("GET", path)

    def register(
        self, subject: str, schema: str | dict, schema_type: str = "AVRO", references: Iterable[tuple] = ()
    ) -> int:
        """Returns the id. A reference is (name, subject, version)."""
        body = {
            "schema": schema if isinstance(schema, str) else json.dumps(schema),
            "schemaType": schema_type,
            "references": [dict(zip(("name", "subject", "version"), found, strict=True)) for found in references],
        }
        return self.call("POST", f"/subjects/{quote(subject, safe='')}/versions", body)["id"]


@contextmanager
def running_registry(compatibility: str = "BACKWARD") -> Iterator[RegistryClient]:
    with SchemaRegistry(compatibility=compatibility) as registry:
        yield RegistryClient(registry.url)


def avro_record(*fields: str, name: str = "Order") -> str:
    """A record of int fields with defaults, so any two with the same name are compatible. In canonical form."""
    described = [{"name": field, "type": "int", "default": 0} for field in fields]
    return json.dumps({"type": "record", "name": name, "fields": described}, separators=(",", ":"))
