"""Each writer of Protobuf gets an id under which its message indexes select its message."""

from __future__ import annotations

import base64
import json
from pathlib import Path

import pytest
from confluent_kafka.schema_registry import SchemaRegistryClient
from confluent_kafka.schema_registry.protobuf import ProtobufDeserializer, ProtobufSerializer
from confluent_kafka.serialization import MessageField, SerializationContext
from google.protobuf.descriptor_pb2 import FileDescriptorProto
from google.protobuf.message_factory import GetMessageClass
from support.clusters.registry import running_registry

from logctl.schemas.codecs.protobuf_codec import ProtobufCodec
from logctl.schemas.codecs.schema_files import codecs_of_file
from logctl.schemas.formats import parse
from logctl.schemas.protobuf.descriptors import pool_of

RELEASED = json.loads((Path(__file__).parents[3] / "released/f93c5efa/protobuf.json").read_text())["cases"]
MESSAGES = "message Created { string who = 1; } message Cancelled { string reason = 1; }"
ENTRY = "message LabelsEntry { option map_entry = true; string key = 1; string value = 2; }"
OUTER = 'syntax = "proto3"; package shop; message Outer {{ {} }}'
TEXT = OUTER.format(f"map<string, string> labels = 1; {MESSAGES}")
ENTRY_FIRST = OUTER.format(f"repeated .shop.Outer.LabelsEntry labels = 1; {ENTRY} {MESSAGES}")
ENTRY_LAST = OUTER.format(f"repeated .shop.Outer.LabelsEntry labels = 1; {MESSAGES} {ENTRY}")
DESCRIPTOR = RELEASED[0]["descriptor"]
"""What protoc makes of TEXT."""


@pytest.fixture(scope="module")
def registry():
    with running_registry() as client:
        yield client


@pytest.fixture
def client(registry):
    client = SchemaRegistryClient({"url": registry.url})
    with client:
        yield client


@pytest.fixture
def subject(request):
    return "".join(filter(str.isalnum, request.node.name)) + "-value"


def post(registry, path, text, normalize=False, **fields):
    body = {"schemaType": "PROTOBUF", "schema": text, **fields}
    return registry.send("POST", f"/subjects/{path}?normalize={str(normalize).lower()}", body).body.get("id")


def codec_of(registry, schema_id):
    return ProtobufCodec(parse("PROTOBUF", registry.get(f"/schemas/ids/{schema_id}")["schema"]).descriptor)


def indexes_of_created(registry, schema_id):
    return codec_of(registry, schema_id).encode({}, "Created")


@pytest.mark.parametrize(
    ("sent", "normalize", "index"),
    [
        (TEXT, "", 0),
        (ENTRY_FIRST, "", 1),
        (ENTRY_LAST, "", 0),
        (DESCRIPTOR, "", 1),
        (TEXT, "request", 0),
        (ENTRY_FIRST, "request", 0),
        (ENTRY_FIRST, "config", 1),
        (DESCRIPTOR, "request", 1),
        (parse("PROTOBUF", TEXT).text.replace("1;\n\n", "1;\n"), "", 1),
    ],
    ids=range(9),
)
def test_a_message_has_the_index_that_the_sender_counts(registry, subject, sent, normalize, index):
    registry.call("PUT", f"/config/{subject}", {"normalize": normalize == "config"})
    schema_id = post(registry, f"{subject}/versions", sent, normalize == "request")
    assert post(registry, subject, sent, normalize == "request") == schema_id
    assert indexes_of_created(registry, schema_id) == bytes([4, 0, 2 * index])
    text = registry.get(f"/schemas/ids/{schema_id}")["schema"]
    declared = [line.split()[1] for line in text.splitlines() if line.startswith("  message")]
    serialized = registry.get(f"/schemas/ids/{schema_id}?format=serialized")["schema"]
    nested = FileDescriptorProto.FromString(base64.b64decode(serialized)).message_type[0].nested_type
    assert declared[index] == nested[index].name == "Created"


def test_another_form_is_found_only_if_it_has_the_same_indexes(registry, subject):
    text_id = post(registry, f"{subject}/versions", TEXT)
    assert [post(registry, subject, sent) for sent in (ENTRY_LAST, ENTRY_FIRST, DESCRIPTOR)] == [text_id, None, None]
    assert post(registry, subject, ENTRY_FIRST, normalize=True) == text_id
    assert post(registry, subject, DESCRIPTOR, normalize=True) is None
    descriptor_id = post(registry, f"{subject}/versions", DESCRIPTOR)
    assert [post(registry, subject, sent) for sent in (TEXT, ENTRY_FIRST)] == [text_id, descriptor_id]


def test_the_text_of_java_finds_a_file_with_a_map_and_a_oneof_before_other_fields(registry, subject):
    oneof = "oneof kind { int32 a = 2; }"
    schema_id = post(registry, f"{subject}/versions", OUTER.format(f"{oneof} map<string, string> labels = 1;"))
    assert post(registry, subject, OUTER.format(f"repeated LabelsEntry labels = 1; {oneof} {ENTRY}")) == schema_id


@pytest.mark.parametrize("case", RELEASED, ids=lambda case: case["name"])
def test_the_records_of_pythons_serializer_are_read_as_their_message(registry, client, subject, case):
    pool = pool_of([FileDescriptorProto.FromString(base64.b64decode(case["descriptor"]))])
    context = SerializationContext(subject.removesuffix("-value"), MessageField.VALUE)
    for record in case["records"][:2]:
        message_class = GetMessageClass(pool.FindMessageTypeByName(record["message"]))
        message = message_class(**record["value"])
        data = ProtobufSerializer(message_class, client, {"normalize.schemas": case["normalize"]})(message, context)
        decoded = codec_of(registry, int.from_bytes(data[1:5])).decode(data[5:])
        assert (decoded.message, decoded.document) == (record["message"], record["value"])
        assert ProtobufDeserializer(message_class, {}, client)(data, context) == message


@pytest.mark.parametrize("case", RELEASED, ids=lambda case: case["name"])
def test_an_id_of_f93c5efa_keeps_its_meaning_and_its_clients(case):
    with running_registry() as registry:
        registry.call("PUT", "/mode/s", {"mode": "IMPORT"})
        assert post(registry, "s/versions", case["stored"], id=1, version=1) == 1
        registry.call("PUT", "/mode/s", {"mode": "READWRITE"})
        assert registry.get("/schemas/ids/1")["schema"] == case["stored"]
        assert registry.get("/schemas/ids/1?format=serialized")["schema"] == case["serialized"]
        codec = codec_of(registry, 1)
        for record in case["records"]:
            data = bytes.fromhex(record["hex"])[5:]
            assert codec.decode(data).message == record["message"]
            assert codec.encode(record["value"], record["message"]) == data
        for sent in (case["source"], case["descriptor"]):
            assert post(registry, "s/versions", sent, case["normalize"]) == 1
        # Java's deserializer would count the messages of the stored text, and its serializer those of its own.
        declared = parse("PROTOBUF", case["descriptor"]).text
        assert [post(registry, "s", declared, normalize) for normalize in (False, True)] == [None, None]
        registry.call("DELETE", "/subjects/s/versions/1")
        assert post(registry, "s/versions", case["descriptor"]) == 2
        assert registry.get("/schemas/ids/2")["schema"] == declared
        assert indexes_of_created(registry, 2) == indexes_of_created(registry, 1)


def test_a_local_file_does_not_guess_whether_an_index_counts_map_entries(tmp_path):
    path = tmp_path / "outer.proto"
    path.write_text(TEXT)
    codec = codecs_of_file(str(path)).after_id
    assert [codec.decode(indexes).message for indexes in (b"\4\0\0", b"\4\0\4")] == [
        "shop.Outer.Created",
        "shop.Outer.Cancelled",
    ]
    with pytest.raises(ValueError, match=r"shop\.Outer\.Created or shop\.Outer\.Cancelled"):
        codec.decode(b"\4\0\2")
    with pytest.raises(ValueError, match=r"index of the Protobuf message shop\.Outer\.Created is unknown"):
        codec.encode({}, "Created")
    for name in ("shop.Outer.Created", "shop.Outer.Cancelled"):
        assert codecs_of_file(f"{path}:{name}").after_id.decode(b"\4\0\2").message == name
