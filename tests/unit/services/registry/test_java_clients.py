"""Recorded runs of Confluent's Java serializers and Connect converters; `java_clients/README.md` describes the data."""

from __future__ import annotations

import json
import re
from base64 import b64decode
from collections.abc import Iterator
from decimal import Decimal
from pathlib import Path
from typing import Any

import pytest
import yaml
from google.protobuf.descriptor_pb2 import FileDescriptorProto
from support.clusters.registry import RegistryClient, running_registry
from support.fakes.scripted_http import Request, scripted_http

from logctl.admin.records.encoding import EncodingStyle, PayloadEncoder, SchemaChoice
from logctl.admin.records.schemas import RecordSchemas
from logctl.security.http_json import JsonService
from logctl.wire.records import NewRecord, Record

pytestmark = pytest.mark.slow

CASES = {
    name: case["steps"]
    for path in sorted(Path(__file__).with_name("java_clients").glob("*.yaml"))
    for name, case in yaml.load(path.read_text(encoding="utf-8"), yaml.CSafeLoader).items()
}


class Replay:
    """Sends recorded requests to a registry, which has its own ids and guids."""

    def __init__(self, registry: RegistryClient) -> None:
        self._registry = registry
        self._ids: dict[Any, Any] = {}

    def check(self, step: dict[str, Any]) -> None:
        method, path = step["request"].split()
        path = re.sub(r"(?<=/ids/)\d+|(?<=/guids/)[\w-]+", lambda match: self._ids[match[0]], path)
        recorded, response = step["response"], self._registry.send(method, path, step.get("body")).body
        if not isinstance(recorded, dict):
            assert response == recorded, step["request"]
            return
        recorded, response = with_known_differences(method, path, recorded), {"schemaType": "AVRO", **response}
        for name, expected in recorded.items():
            assert name in response, (step["request"], name, response)
            if name in ("id", "guid"):
                assert self._ids.setdefault(str(expected), str(response[name])) == str(response[name]), step["request"]
                assert len(set(self._ids.values())) == len(self._ids), step["request"]
            elif name == "schema":
                kind = recorded.get("schemaType", "AVRO")
                assert meaning(kind, response[name]) == meaning(kind, expected), step["request"]
            else:
                assert response[name] == expected, (step["request"], name)
        if "schema" in recorded:
            assert response.get("references", []) == recorded.get("references", []), step["request"]

    def own(self, data: str, header: str | None) -> tuple[str, str | None]:
        """Return a record's data and header, in hexadecimal, with this registry's id or guid."""
        if header is None:
            return f"00{int(self._ids[str(int(data[2:10], 16))]):08x}{data[10:]}", None
        guid = next(own for recorded, own in self._ids.items() if recorded.replace("-", "") == header[2:34])
        return data, f"01{guid.replace('-', '')}{header[34:]}"


def with_known_differences(method: str, path: str, recorded: dict[str, Any]) -> dict[str, Any]:
    """Return Confluent's response with the differences that docs/reference/schemas.md lists. Java accepts them."""
    if "error_code" in recorded:
        return {"error_code": 409} if recorded["error_code"] == 40901 else recorded
    if method == "POST" and "/versions" in path and "metadata" not in recorded:
        return {name: recorded[name] for name in ("id", "version", "guid") if name in recorded}
    if path.startswith("/schemas/ids/"):
        return {name: value for name, value in recorded.items() if name not in ("subject", "version")}
    return recorded


def meaning(schema_type: str, text: str) -> Any:
    """Return what two spellings of a schema share. For Protobuf these are the declared messages, by whose order Java
    counts indexes, and the numbered fields and enum values."""
    if schema_type != "PROTOBUF":
        return json.loads(text)
    if " " not in text:  # a descriptor in base64
        return [message_outline(message) for message in FileDescriptorProto.FromString(b64decode(text)).message_type]
    numbered = re.findall(r"(\w+)>? (\w+) = (\d+)\b|^ *(\w+) = (\d+)\b", text, re.MULTILINE)
    return re.findall(r"^( *message \w+)", text, re.MULTILINE), sorted(numbered)


def message_outline(message: Any) -> Any:
    fields = sorted((field.number, field.name) for field in message.field)
    return message.name, fields, [message_outline(nested) for nested in message.nested_type]


def schemas_of(url: str) -> RecordSchemas:
    schemas = RecordSchemas()
    schemas.use_registry(JsonService("the schema registry", [url]), 60)
    return schemas


def check_record(schemas: RecordSchemas, step: dict[str, Any], own=lambda data, header: (data, header)) -> None:
    """Decode the bytes that Java wrote, and encode the bytes that Java read."""
    part, message = step["record"], step.get("message", "")

    def stored(writer: str) -> tuple[bytes, tuple]:
        data, header = own(step.get(writer, step["java"]), step.get("header"))
        return bytes.fromhex(data), () if header is None else ((f"__{part}_schema_id", bytes.fromhex(header)),)

    data, headers = stored("java")
    decoded = schemas.decode(getattr(schemas.described(Record(0, 0, data, data, headers)), part))
    assert json.loads(decoded, parse_float=Decimal) == json.loads(step["json"], parse_float=Decimal)
    assert decoded.message == message

    choice = SchemaChoice(id=decoded.schema_id, message=message)
    encoder = PayloadEncoder(schemas, choice, EncodingStyle(id_in_header=bool(headers)))
    given = NewRecord(step["json"].encode(), step["json"].encode())
    if step.get("logctl", "") is None:
        with pytest.raises(ValueError, match=r"field \$"):
            encoder.encoded(given, part)
    else:
        encoded = encoder.encoded(given, part)
        assert (getattr(encoded, part), tuple(encoded.headers)) == stored("logctl")


@pytest.mark.parametrize("name", CASES)
def test_java_works_with_logctl_s_registry(name: str) -> None:
    with running_registry() as registry:
        replay, schemas = Replay(registry), schemas_of(registry.url)
        for step in CASES[name]:
            if "record" in step:
                check_record(schemas, step, replay.own)
            elif step.get("client") != "logctl":
                replay.check(step)


@pytest.fixture(scope="module")
def recorded_registry() -> Iterator[tuple[str, dict[str, Any]]]:
    """The URL of a server, and its responses by path."""
    responses: dict[str, Any] = {}

    def respond(request: Request) -> tuple[int, Any]:
        return 200, responses[request.path.partition("?")[0]]

    with scripted_http(respond) as server:
        yield server.url, responses


@pytest.mark.parametrize("name", CASES)
def test_records_are_read_and_written_with_confluent_s_registry(name: str, recorded_registry) -> None:
    url, responses = recorded_registry
    responses.clear()
    schemas = schemas_of(url)
    for step in CASES[name]:
        if "record" in step:
            check_record(schemas, step)
        elif step["request"].startswith("GET "):
            responses[step["request"].removeprefix("GET ").partition("?")[0]] = step["response"]
