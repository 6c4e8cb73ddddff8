"""Payloads in a form that can be read, with schemas of a registry and of files."""

from __future__ import annotations

import json
import sys
import threading
from base64 import b64encode
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from io import BytesIO
from pathlib import Path
from typing import Any

import pytest

from logctl.admin.records.decoding import PAGE_BYTES, PayloadDecoder
from logctl.admin.records.masks import parse_masks
from logctl.admin.records.schemas import RecordSchemas
from logctl.common.errors import UsageError
from logctl.security.http_json import JsonService, basic_authorization
from logctl.wire.records import Record

fastavro = pytest.importorskip("fastavro")
descriptor_pb2 = pytest.importorskip("google.protobuf.descriptor_pb2")

CUSTOMER = {"type": "record", "name": "shop.Customer", "fields": [{"name": "name", "type": "string"}]}
ORDER = {
    "type": "record",
    "name": "shop.Order",
    "fields": [{"name": "id", "type": "long"}, {"name": "customer", "type": "shop.Customer"}],
}
AVRO, PROTOBUF, ABSENT = 1, 2, 9


def avro_payload() -> bytes:
    named: dict[str, Any] = {}
    fastavro.parse_schema(CUSTOMER, named_schemas=named)
    stream = BytesIO()
    fastavro.schemaless_writer(stream, fastavro.parse_schema(ORDER, named_schemas=named), ITEM)
    return stream.getvalue()


ITEM = {"id": 5, "customer": {"name": "Ann"}}


def protobuf_file() -> Any:
    """message Other {}  message Order { message Line { int64 id = 1; google.protobuf.Timestamp at = 2; } }"""
    file = descriptor_pb2.FileDescriptorProto(name="order.proto", package="shop", syntax="proto3")
    file.dependency.append("google/protobuf/timestamp.proto")
    file.message_type.add(name="Other")
    line = file.message_type.add(name="Order").nested_type.add(name="Line")
    line.field.add(name="id", number=1, type=3, label=1)
    line.field.add(name="at", number=2, type=11, label=1, type_name=".google.protobuf.Timestamp")
    return file


LINE = b"\x08\x05\x12\x02\x08\x01"
"""id 5, at 1 s after 1970."""


class Registry(BaseHTTPRequestHandler):
    asked: list[str] = []  # noqa: RUF012

    def do_GET(self) -> None:
        self.asked.append(self.path)
        reference = {"name": "shop.Customer", "subject": "customer", "version": 1}
        answers = {
            "/schemas/ids/1": {"schema": json.dumps(ORDER), "references": [reference]},
            "/subjects/customer/versions/1?deleted=true": {**reference, "id": 3, "schema": json.dumps(CUSTOMER)},
            "/schemas/ids/2": {
                "schemaType": "PROTOBUF",
                "schema": b64encode(protobuf_file().SerializeToString()).decode(),
            },
        }
        is_known = self.path in answers and self.headers["Authorization"] == "Basic YW5uOnNlY3JldA=="
        self.send_response(200 if is_known else 404)
        self.end_headers()
        self.wfile.write(json.dumps(answers.get(self.path, {"error_code": 40403})).encode())

    def log_message(self, *_: object) -> None: ...


@pytest.fixture
def decoder(monkeypatch: pytest.MonkeyPatch):
    monkeypatch.setenv("no_proxy", "127.0.0.1")
    server = ThreadingHTTPServer(("127.0.0.1", 0), Registry)
    thread = threading.Thread(target=server.serve_forever)
    thread.start()
    Registry.asked = []
    url, schemas = f"http://127.0.0.1:{server.server_port}", RecordSchemas()
    schemas.use_registry(JsonService("the schema registry", [url], basic_authorization("ann:secret")), 30)
    yield PayloadDecoder(schemas)
    server.shutdown()
    thread.join()
    server.server_close()


def framed(number: int, payload: bytes) -> bytes:
    return b"\x00" + number.to_bytes(4, "big") + payload


def test_avro_with_a_schema_that_another_one_is_part_of(decoder: PayloadDecoder) -> None:
    data = framed(AVRO, avro_payload())
    found = decoder.decode(data)
    assert (found.form, json.loads(found.text)) == ("schema", ITEM)
    assert decoder.prefix(data) == '{"id":5,"customer":{"name":"Ann"}}'
    assert len(Registry.asked) == 2


def test_protobuf_with_a_message_inside_of_another(decoder: PayloadDecoder) -> None:
    found = decoder.decode(framed(PROTOBUF, b"\x04\x02\x00" + LINE))
    assert json.loads(found.text) == {"id": "5", "at": "1970-01-01T00:00:01Z"}


def test_masks_reach_into_decoded_payloads(decoder: PayloadDecoder) -> None:
    rules = parse_masks(["$.customer.name"], decoder.exact)
    assert rules is not None
    assert rules(Record(0, 0, None, framed(AVRO, avro_payload()), ())).value == b'{"id":5,"customer":{"name":"***"}}'
    assert rules(Record(0, 0, None, framed(ABSENT, avro_payload()), ())).value == b"***"


def test_what_cannot_be_decoded_is_shown_with_the_reason_and_asked_for_once(decoder: PayloadDecoder) -> None:
    for _ in range(2):
        found = decoder.decode(framed(ABSENT, b"\x01"))
        assert found.form == "hex"
        assert found.reason == "not decoded: the schema registry has no schema with the id 9"
    assert len(Registry.asked) == 1
    assert "does not match its Avro schema" in decoder.decode(framed(AVRO, avro_payload() + b"x")).reason


def test_schemas_in_files(tmp_path: Path) -> None:
    avro = tmp_path / "customer.avsc"
    avro.write_text(json.dumps(CUSTOMER))
    found = PayloadDecoder(RecordSchemas(file=str(avro))).decode(b"\x06Ann")
    assert json.loads(found.text) == {"name": "Ann"}
    compiled = tmp_path / "shop.desc"
    compiled.write_bytes(descriptor_pb2.FileDescriptorSet(file=[protobuf_file()]).SerializeToString())
    found = PayloadDecoder(RecordSchemas(file=f"{compiled}:shop.Order.Line")).decode(LINE)
    assert json.loads(found.text)["id"] == "5"
    with pytest.raises(UsageError, match=r"the Protobuf schema has no message type shop\.None"):
        RecordSchemas(file=f"{compiled}:shop.None")


def test_a_missing_library_is_named(decoder: PayloadDecoder, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setitem(sys.modules, "google.protobuf", None)
    found = decoder.decode(framed(PROTOBUF, b"\x04\x02\x00" + LINE))
    assert f"protobuf is missing; install it with: {sys.executable} -m pip install protobuf" in found.reason


@pytest.mark.parametrize(
    ("data", "form", "text"),
    [
        (b"plain", "text", "plain"),
        (b'{"b": 1.50}', "json", '{\n  "b": 1.50\n}'),
        (b"\x00\x01", "hex", "00000000 00 01" + " " * 43 + ".."),
        (b"\x1b[31mred", "text", "\x1b[31mred"),
        (b"{no json", "text", "{no json"),
        (b"\xff\xfe", "hex", "00000000 ff fe" + " " * 43 + ".."),
        (b"", "text", ""),
    ],
)
def test_a_payload_is_shown_as_what_it_is(data: bytes, form: str, text: str) -> None:
    assert PayloadDecoder().decode(data)[:2] == (form, text)


def test_numbers_are_those_of_the_usual_serializers() -> None:
    decoder = PayloadDecoder()
    assert decoder.decode((-5).to_bytes(8, "big", signed=True), "numbers").text.splitlines()[0] == "long    -5"
    assert decoder.decode(b"\x3f\xf8\0\0\0\0\0\0", "numbers").text.splitlines()[1] == "double  1.5"
    assert decoder.decode(b"abc", "numbers").reason.endswith(
        "decoding as a number needs 1, 2, 4 or 8 bytes, but the record data has 3 bytes"
    )


def test_a_page_has_the_beginning_of_a_large_payload() -> None:
    found = PayloadDecoder().decode(b"x" * (3 * PAGE_BYTES))
    assert len(found.text) == PAGE_BYTES
    assert found.reason == "showing the first 1,024 of 3,072 KiB; export the record to see all"
