"""Each writer of Protobuf gets an id under which its message indexes select its message."""

from __future__ import annotations

import base64
import json
from itertools import permutations
from pathlib import Path

import pytest
from confluent_kafka.schema_registry import SchemaRegistryClient
from confluent_kafka.schema_registry.protobuf import ProtobufDeserializer, ProtobufSerializer
from confluent_kafka.serialization import MessageField, SerializationContext
from google.protobuf.descriptor_pb2 import FileDescriptorProto
from google.protobuf.message_factory import GetMessageClass
from support.clusters.registry import running_registry
from support.clusters.subjects import logctl

from logctl.admin.contexts.record_settings import RecordSettings
from logctl.admin.records.encoding import PayloadEncoder, SchemaChoice
from logctl.admin.records.file_reading import FileReading
from logctl.admin.records.schemas import RecordSchemas
from logctl.schemas.codecs.protobuf_codec import ProtobufCodec
from logctl.schemas.codecs.schema_files import codecs_of_file
from logctl.schemas.formats import parse
from logctl.schemas.protobuf.descriptors import pool_of
from logctl.security.http_json import JsonService
from logctl.wire.records import Record

pytestmark = pytest.mark.slow

RELEASED = json.loads((Path(__file__).parents[3] / "released/v0.3/protobuf.json").read_text())["cases"]
MESSAGES = "message Created { string who = 1; } message Cancelled { string reason = 1; }"
ENTRY = "message LabelsEntry { option map_entry = true; string key = 1; string value = 2; }"
OUTER = 'syntax = "proto3"; package shop; message Outer {{ {} }}'
TEXT = OUTER.format(f"map<string, string> labels = 1; {MESSAGES}")
ENTRY_FIRST = OUTER.format(f"repeated .shop.Outer.LabelsEntry labels = 1; {ENTRY} {MESSAGES}")
ENTRY_LAST = OUTER.format(f"repeated .shop.Outer.LabelsEntry labels = 1; {MESSAGES} {ENTRY}")
DESCRIPTOR = RELEASED[0]["descriptor"]
"""What protoc makes of TEXT."""
PROTO2 = 'syntax = "proto2"; package shop; {}'
GROUP = PROTO2.format("message Outer { optional group G = 1 { optional int32 n = 1; } message Created {} }")
GROUP_OF_JAVA = PROTO2.format(
    "message Outer { optional .shop.Outer.G g = 1; message G { optional int32 n = 1; } message Created {} }"
)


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


def descriptor_of(text):
    return base64.b64encode(parse("PROTOBUF", text).source_descriptor.serialized_pb).decode()


def store_as_v0_3(registry, subject, schema_id):
    registry.call("PUT", f"/mode/{subject}", {"mode": "IMPORT"})
    assert post(registry, f"{subject}/versions", RELEASED[0]["stored"], id=schema_id, version=1) == schema_id
    registry.call("DELETE", f"/mode/{subject}")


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


@pytest.mark.parametrize("normalize", [False, True])
@pytest.mark.parametrize(
    ("text", "message", "of_text", "of_descriptor"),
    [
        (GROUP, "Created", b"\4\0\0", b"\4\0\2"),
        (
            PROTO2.format(
                "message M { extensions 1; } extend M { optional group G = 1 {} } message Created {} message Last {}"
            ),
            "Created",
            b"\2\2",
            b"\2\4",
        ),
        (PROTO2.format("message M { optional group G = 1 {} map<bool, bool> m = 2; }"), "G", b"\4\0\0", b"\4\0\0"),
    ],
    ids=["field", "extension", "before a map"],
)
def test_a_descriptor_counts_its_groups(registry, subject, normalize, text, message, of_text, of_descriptor):
    ids = [post(registry, f"{subject}/versions", sent, normalize) for sent in (text, descriptor_of(text))]
    assert [codec_of(registry, schema_id).encode({}, message) for schema_id in ids] == [of_text, of_descriptor]


@pytest.mark.parametrize("forms", list(permutations([GROUP, GROUP_OF_JAVA, descriptor_of(GROUP)])), ids=range(6))
def test_the_forms_of_a_group_may_follow_each_other(registry, subject, forms):
    registry.call("PUT", f"/config/{subject}", {"compatibility": "FULL_TRANSITIVE"})
    assert all(post(registry, f"{subject}/versions", sent) for sent in forms)


def test_a_group_that_becomes_a_message_is_still_compared(registry, subject, tmp_path):
    post(registry, f"{subject}/versions", GROUP)
    for old, new in (("int32", "string"), ("proto2", "proto3"), ("G g", "G other")):
        assert post(registry, f"{subject}/versions", GROUP_OF_JAVA.replace(old, new)) is None
    (path := tmp_path / "outer.proto").write_text(GROUP_OF_JAVA)
    check = "schema", "check", path, "--subject", subject, "--registry", registry.url
    assert "Outer.g" in logctl(*check, code=1).err
    logctl(*check, "--level", "BACKWARD", code=1)


def test_a_schema_is_found_with_another_form_of_its_import(registry, subject):
    imported, text = f"{subject}.proto", 'syntax = "proto3"; import "o.proto"; message M { shop.Outer o = 1; }'
    only_import = 'syntax = "proto3"; import public "o.proto";'

    def sent(path, text, version):
        return post(registry, path, text, references=[{"name": "o.proto", "subject": imported, "version": version}])

    store_as_v0_3(registry, imported, 1000)
    schema_id = sent(f"{subject}/versions", text, 1)
    assert sent("only-import/versions", only_import, 1)
    for form in (ENTRY_FIRST, ENTRY_LAST, TEXT.replace("who = 1;", "who = 1; bool more = 2;")):
        post(registry, f"{imported}/versions", form)
    assert [sent(subject, text, version) for version in (2, 3, 4)] == [schema_id, schema_id, None]
    assert sent(f"{subject}/versions", text, 2) == schema_id
    assert sent(subject, text.replace("o = 1", "o = 2"), 2) is None
    assert sent("only-import", only_import, 3) is None
    registry.call("DELETE", f"/subjects/{subject}")
    assert sent(f"{subject}/versions", text, 2) not in (None, schema_id)


def test_register_and_check_warn_of_an_id_with_ambiguous_indexes(registry, subject, tmp_path):
    store_as_v0_3(registry, subject, 2000)
    (path := tmp_path / "outer.proto").write_text(TEXT)
    register = "schema", "register", subject, path, "--registry", registry.url
    for command in (register, ("schema", "check", path, "--subject", subject, "--registry", registry.url)):
        assert f"logctl schema delete {subject} --version 1" in logctl(*command).err
    logctl("schema", "delete", subject, "--version", "1", "-y", "--registry", registry.url)
    logctl(*register)
    assert "warning" not in logctl(*register).err
    assert indexes_of_created(registry, post(registry, subject, TEXT)) == b"\4\0\0"


def test_records_with_an_ambiguous_index_are_warned_of_once(registry, subject):
    store_as_v0_3(registry, subject, 3000)
    warnings, schemas = [], RecordSchemas()
    schemas.use_registry(JsonService("the schema registry", [registry.url]), 60, warnings.append)
    prefix = b"\0" + (3000).to_bytes(4)
    assert [schemas.decode(prefix + indexes).message for indexes in (b"\0", b"\4\0\4")] == [
        "shop.Outer",
        "shop.Outer.Cancelled",
    ]
    PayloadEncoder(schemas, SchemaChoice(subject)).encode(b"{}")
    assert warnings == []
    for _ in range(2):
        assert schemas.decode(prefix + b"\4\0\2").message == "shop.Outer.Created"
        data = PayloadEncoder(schemas, SchemaChoice(subject, message="Cancelled")).encode(b"{}")
        assert data == prefix + b"\4\0\4"
    reading, writing = warnings
    assert all(word in reading for word in ("3000", "shop.Outer.Created", "shop.Outer.Cancelled"))
    assert all(word in writing for word in ("3000", "shop.Outer.Cancelled"))
    with pytest.raises(ValueError, match=r"Java .* shop\.Outer\.Created"):
        schemas.decode(prefix + b"\4\0\0")


@pytest.mark.parametrize("text", [TEXT, TEXT.replace("who", "name")], ids=["same", "other"])
def test_an_ambiguous_index_is_warned_of_beside_a_schema_file(registry, subject, tmp_path, text):
    store_as_v0_3(registry, subject, schema_id := 4000 + len(text))
    warnings, schemas = [], RecordSchemas()
    schemas.use_registry(JsonService("the schema registry", [registry.url]), 60, warnings.append)
    (tmp_path / "outer.proto").write_text(text)
    location = f"{tmp_path / 'outer.proto'}:Created"
    reading = FileReading("value", location, codecs_of_file(location), schemas, RecordSettings())
    record = Record(0, 0, None, b"\0" + schema_id.to_bytes(4) + b"\4\0\2\n\1x", ())
    assert [reading.decode(record, False) for _ in range(2)] == [b'{"who":"x"}'] * 2
    [warning] = warnings
    assert "shop.Outer.Cancelled" in warning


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
def test_an_id_of_v0_3_keeps_its_meaning_and_its_clients(case):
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


@pytest.mark.parametrize(
    "text",
    [TEXT, PROTO2.format("message Outer { optional group G = 1 {} message Created {} message Cancelled {} }")],
    ids=["map", "group"],
)
def test_a_local_file_does_not_guess_whether_an_index_counts_implied_types(tmp_path, text):
    path = tmp_path / "outer.proto"
    path.write_text(text)
    codec = codecs_of_file(str(path)).after_id
    assert codec.decode(b"\4\0\4").message == "shop.Outer.Cancelled"
    if text == TEXT:  # the index of a group's message could be meant too
        assert codec.decode(b"\4\0\0").message == "shop.Outer.Created"
    with pytest.raises(ValueError, match=r"shop\.Outer\.Created or shop\.Outer\.Cancelled"):
        codec.decode(b"\4\0\2")
    with pytest.raises(ValueError, match=r"index of the Protobuf message shop\.Outer\.Created is unknown"):
        codec.encode({}, "Created")
    for name in ("shop.Outer.Created", "shop.Outer.Cancelled"):
        assert codecs_of_file(f"{path}:{name}").after_id.decode(b"\4\0\2").message == name
