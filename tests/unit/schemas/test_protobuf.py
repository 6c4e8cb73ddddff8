"""Protobuf schemas: text and descriptors, imports, and the rules of compatibility."""

from __future__ import annotations

import base64
import json
from importlib.resources import files
from pathlib import Path

import pytest
from google.protobuf import api_pb2, struct_pb2
from google.protobuf.descriptor_pb2 import FieldDescriptorProto, FileDescriptorProto, FileDescriptorSet
from google.protobuf.message_factory import GetMessageClass
from grpc_tools import protoc
from support.own_output import own_output

from logctl.schemas.codecs.protobuf_codec import ProtobufCodec
from logctl.schemas.compatibility import incompatibilities
from logctl.schemas.formats import InvalidSchema, parse
from logctl.schemas.protobuf.built_in import BUILT_IN_FILES, CONFLUENT_SOURCES
from logctl.schemas.protobuf.descriptors import scopes_of

CONFLUENT = json.loads(Path(__file__).with_name("protobuf_of_confluent.json").read_text())
DEFAULTS = r"""message M {
  optional float a = 1 [default = 0.1]; optional float b = 2 [default = 16777217];
  optional double c = 3 [default = 1e100]; optional double d = 4 [default = 0.30000000000000004];
  optional int64 e = 010 [default = -0x10];
  optional bytes f = 6 [default = "a'\x01é" '\n']; optional string g = 7 [default = "\u00e9\ud83d\ude00"];
}"""
EVERY_PROTO2_FEATURE = r"""
package shop.v1;
import "google/protobuf/descriptor.proto";
import public "confluent/meta.proto";
option java_package = "a \"b\" é\n";
option optimize_for = CODE_SIZE;
message Order {
  option (confluent.message_meta) = { doc: "d" params { key: "a" value: "1" } params { key: "b" value: "2" } };
  message Before { optional int32 a = 1; }
  map<string, Before> by_name = 9 [(confluent.field_meta).tags = "PII", deprecated = true];
  message shop { optional .shop.v1.string hidden = 1; }
  required bytes raw = 1 [default = "\000\377\"", json_name = "RAW"];
  optional double ratio = 2 [default = -inf, (weights) = 0.5, (weights) = 1e30];
  optional State state = 3 [default = PAID];
  repeated group Line = 4 { optional .shop.v1.Before outer = 1; }
  oneof payment { string card = 7 [default = "é\t"]; group Cash = 6 { optional int32 cents = 1; } }
  extensions 100 to 199, 1000 to max;
  extend Order { optional group Note = 100 { optional bool urgent = 1; } }
  message After {}
  reserved 20 to 22, 15;
  reserved "old", "gone";
}
message Before {}
message string {}
enum State { option allow_alias = true; PAID = 2; NEW = -1; SETTLED = 2 [deprecated = true]; reserved 5 to max; }
extend google.protobuf.FieldOptions { repeated float weights = 50000; }
service Orders { rpc Order (stream .shop.v1.Order) returns (Before) { option deprecated = true; } }
"""
EVERY_PROTO3_FEATURE = """
syntax = "proto3";
import "google/protobuf/timestamp.proto";
message Event {
  optional string note = 5;
  oneof at { google.protobuf.Timestamp time = 2; int64 offset = 1; }
  map<int32, Event> children = 4;
  message Tag {}
  map<string, bool> flags = 3;
  repeated sint32 deltas = 6 [packed = false];
}
"""


def proto(body, *references, syntax="proto3"):
    return parse("PROTOBUF", f'syntax = "{syntax}";\n{body}', references)


def encoded(file):
    return base64.b64encode(file.SerializeToString()).decode()


def reasons(reader, writer):
    return [f"{found.kind} {found.path}".strip() for found in incompatibilities("BACKWARD", reader, [(1, writer)])]


@pytest.mark.parametrize("source", [EVERY_PROTO2_FEATURE, EVERY_PROTO3_FEATURE], ids=["proto2", "proto3"])
def test_text_and_descriptor_give_one_schema(source, capfd):
    schema = parse("PROTOBUF", source)
    assert parse("PROTOBUF", schema.text).text == schema.text
    from_descriptor = parse("PROTOBUF", schema.serialized)
    assert parse("PROTOBUF", from_descriptor.serialized).text == from_descriptor.text
    for normalize in (False, True):
        assert {*from_descriptor.as_request(normalize, normalize).identities} & {*schema.identities(normalize)}
    normalized = parse("PROTOBUF", schema.normalized_text)
    assert normalized.normalized_text == schema.normalized_text
    assert incompatibilities("FULL", normalized, [(1, schema)]) == []
    assert own_output(capfd) == ("", "")


@pytest.mark.parametrize("source", [EVERY_PROTO2_FEATURE, EVERY_PROTO3_FEATURE, DEFAULTS], ids=["2", "3", "defaults"])
def test_a_text_gives_the_descriptor_that_protoc_makes(source, tmp_path):
    (tmp_path / "confluent").mkdir()
    (tmp_path / "confluent/meta.proto").write_text(CONFLUENT_SOURCES["confluent/meta.proto"])
    (tmp_path / "default").write_text(source)
    includes = [f"-I{tmp_path}", f"-I{files('grpc_tools') / '_proto'}"]
    assert protoc.main(["protoc", *includes, f"-o{tmp_path / 'set'}", "default"]) == 0
    compiled = FileDescriptorSet.FromString((tmp_path / "set").read_bytes()).file[0]
    from_protoc, schema = parse("PROTOBUF", encoded(compiled)), parse("PROTOBUF", source)
    # protoc adds each field's JSON name, and the bytes of options have no fixed order.
    own = FileDescriptorProto.FromString(schema.source_descriptor.serialized_pb)
    assert from_protoc.text == parse("PROTOBUF", encoded(own)).text
    for file in (own, compiled):
        for _, owner in scopes_of(file):
            for field in (*getattr(owner, "field", ()), *owner.extension):
                field.ClearField("json_name")
                field.ClearField("options")
            owner.ClearField("options")
    assert own == compiled


def finds(sent, stored, normalize=False):
    wanted = parse("PROTOBUF", sent).as_request(normalize, normalize).identities
    return not set(wanted).isdisjoint(parse("PROTOBUF", stored).identities(normalize))


@pytest.mark.parametrize("case", CONFLUENT["texts"], ids=lambda case: case["sent"][19:70])
def test_a_text_is_accepted_if_confluent_accepts_it(case):
    if case["stored"] is None:
        with pytest.raises(InvalidSchema):
            parse("PROTOBUF", case["sent"])
        return
    schema = parse("PROTOBUF", case["sent"])
    assert parse("PROTOBUF", schema.text).text == schema.text
    assert finds(case["sent"], case["stored"])
    for message in schema.descriptor.message_types_by_name.values():
        assert GetMessageClass(message)().SerializeToString() == b""


@pytest.mark.slow
@pytest.mark.parametrize("case", CONFLUENT["forms"], ids=range(len(CONFLUENT["forms"])))
def test_the_forms_that_confluent_stores_have_its_indexes_and_find_each_other(case):
    for form in ("sent", "stored", "normalized", "stored_descriptor"):
        codec = ProtobufCodec(parse("PROTOBUF", case[form]).descriptor)
        for name, indexes in case["indexes"].items():
            message_class, _ = codec.indexed_class(bytes(2 * number for number in (len(indexes), *indexes)))
            assert message_class.DESCRIPTOR.full_name == f"p.{name}"
        assert finds(case[form], case["sent"], normalize=form == "normalized")


@pytest.mark.parametrize(
    ("body", "named"),
    [
        ("google.protobuf.Timestamp a = 1;", "google/protobuf/timestamp.proto"),
        ("int32 a = 1 [(validate.rules).int32.gt = 0];", "(validate.rules).int32.gt"),
        ("enum A { X = 0; } enum B { X = 0; }", "M.X"),
        ("int32 a = 1; int32 b = 1;", "duplicate field number"),
        ("map<string, string> a = 1; message N {}", "M.N"),
    ],
)
def test_what_other_tools_refuse_or_misread_is_warned_of(body, named):
    (warning,) = proto(f"message M {{ {body} }}").warnings
    assert named in warning
    assert proto("message M { message N {} map<string, string> a = 1; }").warnings == []


@pytest.mark.parametrize(
    ("kind", "literal", "is_misread"),
    [
        ("bytes", r"\377\0", True),
        ("bytes", "é", True),
        ("bytes", r"a\\", True),
        ("bytes", r"\\n", True),
        ("string", "\u00a0", True),
        ("bytes", r"\x01\n\"'\177", False),
        ("string", r"é\\302\001", False),
    ],
)
def test_a_default_that_java_misreads_is_warned_of(kind, literal, is_misread):
    schema = parse("PROTOBUF", f'message M {{ optional {kind} a = 1 [default = "{literal}"]; }}')
    assert ["M.a" in warning for warning in schema.warnings] == [True] * is_misread


def test_enums_of_two_files_that_share_a_value_name_keep_their_names_in_records():
    colour = ("colour.proto", proto("enum Other { UNKNOWN = 0; } enum Colour { UNKNOWN = 0; RED = 1; }"))
    schema = proto("enum Size { UNKNOWN = 0; RED = 2; } message M { Colour colour = 1; Size size = 2; }", colour)
    codec, document = ProtobufCodec(schema.descriptor), {"colour": "RED", "size": "RED"}
    assert codec.encode(document) == b"\0\x08\1\x10\2"
    assert codec.decode(b"\0\x08\1\x10\2").document == document


def test_a_schema_of_one_public_import_has_the_messages_of_that_file():
    schema = proto('import public "m.proto";', ("m.proto", proto("package p; message A {} message B {}")))
    assert ProtobufCodec(schema.descriptor).decode(b"\2\2").message == "p.B"
    imported = proto("package p; message A { map<bool, bool> m = 1; message B {} }")
    schema = proto('import public "m.proto";', ("m.proto", imported))
    assert ProtobufCodec(schema.descriptor).encode({}, "B") == b"\4\0\0"


def test_a_reference_is_read_with_the_version_of_its_import_that_the_schema_names():
    old, new = (("id.proto", proto(text)) for text in ("message Id {}", "enum Id { NONE = 0; }"))
    inner = ("inner.proto", proto('import "id.proto"; message Inner { Id id = 1; }', old))
    schema = proto('import "inner.proto"; message M { Inner inner = 1; }', inner, new)
    assert schema.descriptor.pool.FindFieldByName("Inner.id").enum_type.name == "Id"
    with pytest.raises(InvalidSchema, match=r'in the import "inner\.proto": "Id" is not defined'):
        proto('import "inner.proto";', inner, ("id.proto", proto("")))


@pytest.mark.parametrize("module", [api_pb2, struct_pb2])
def test_the_descriptor_of_generated_code_is_stored_as_text_that_compiles_to_it(module):
    sent = FileDescriptorProto.FromString(module.DESCRIPTOR.serialized_pb)
    compiled = parse("PROTOBUF", parse("PROTOBUF", encoded(sent)).text).file
    sent.name = compiled.name
    for message in sent.message_type:
        for field in [*message.field, *(field for nested in message.nested_type for field in nested.field)]:
            field.ClearField("json_name")
    assert compiled == sent


def test_the_stored_text_keeps_the_order_and_the_normalized_text_sorts():
    schema = proto("package p; /* note */ message M { reserved 9, 7; .p.M b = 2; int32 a = 1; }")
    head = 'syntax = "proto3";\npackage p;\n\nmessage M {\n'
    assert schema.text == head + "  reserved 9, 7;\n  M b = 2;\n  int32 a = 1;\n}\n"
    assert schema.normalized_text == head + "  reserved 7, 9;\n  int32 a = 1;\n  .p.M b = 2;\n}\n"


def test_the_spelling_and_order_of_options_do_not_change_the_text():
    a, b = (f'params {{ key: "{key}" value: "" }}' for key in "ab")
    first = f'(confluent.field_meta) = {{ {a} {b} doc: "d" }}, deprecated = true, json_name = "myId"'
    second = f"deprecated = true, (confluent.field_meta) = {{ {b} {a} }}, (confluent.field_meta).doc = 'd'"
    texts = {
        proto(f'import "confluent/meta.proto"; message M {{ int32 my_id = 1 [{x}]; }}').text for x in (first, second)
    }
    assert len(texts) == 1


def test_numbers_are_written_short_and_without_the_plus_sign_that_java_clients_refuse():
    option = 'import "google/protobuf/descriptor.proto";'
    option += "extend google.protobuf.FieldOptions { optional float f = 5000; }"
    schema = proto(option + "message M { optional double a = 1 [default = 2e+40, (f) = 1.1e+30]; }", syntax="proto2")
    assert "[default = 2e40, (.f) = 1.1e30]" in schema.text


def test_normalizing_keeps_the_index_of_a_nested_message_and_the_default_of_an_enum():
    proto3 = parse("PROTOBUF", parse("PROTOBUF", EVERY_PROTO3_FEATURE).normalized_text).file
    assert [nested.name for nested in proto3.message_type[0].nested_type] == ["FlagsEntry", "Tag", "ChildrenEntry"]
    proto2 = parse("PROTOBUF", parse("PROTOBUF", EVERY_PROTO2_FEATURE).normalized_text).file
    assert [value.name for value in proto2.enum_type[0].value] == ["PAID", "NEW", "SETTLED"]


def test_all_built_in_files_can_be_imported_together():
    imports = "".join(f'import "{name}";' for name in sorted(BUILT_IN_FILES))
    schema = proto(imports + "message M { google.type.Money a = 1; confluent.type.Decimal b = 2; }")
    message = GetMessageClass(schema.descriptor.message_types_by_name["M"])(a={"units": 3}, b={"scale": 2})
    assert message.SerializeToString() == b"\n\x02\x10\x03\x12\x02\x18\x02"


def test_references_that_share_an_import_are_compiled_together():
    base = ("shop/base.proto", proto("message Id { int32 n = 1; }"))
    left = ("left.proto", proto('import "shop/base.proto"; message L { Id id = 1; }', base))
    right = ("default", proto('import public "shop/base.proto";', base))
    schema = proto('import "left.proto"; import "default"; message M { L l = 1; Id id = 2; }', left, right)
    assert schema.descriptor.message_types_by_name["M"].fields_by_name["id"].message_type.file.name == base[0]
    assert parse("PROTOBUF", schema.serialized, [left, right]).text == schema.text


def test_an_import_is_never_read_from_a_file(tmp_path, monkeypatch):
    (tmp_path / "secret.proto").write_text('syntax = "proto3"; message Secret {}')
    monkeypatch.chdir(tmp_path)
    for name in ("secret.proto", str(tmp_path / "secret.proto")):
        with pytest.raises(InvalidSchema, match=r'"Secret" is not defined, and the import .* is not among'):
            proto(f'import "{name}"; message M {{ Secret s = 1; }}')


@pytest.mark.parametrize(
    ("text", "message"),
    [
        ('syntax = "proto3";\nmessage M {\n  Nope a = 1;\n}', 'line 3, column 3: "Nope" is not defined'),
        ("message M {\n  int32 a = 1;\n}", 'line 2, column 3: expected "required"'),
        ('edition = "2023";', "line 1, column 1: Protobuf editions are not supported"),
        ("\n/* open", "line 2, column 1: a Protobuf comment is not closed"),
        ('option a = "b;', "line 1, column 12: a Protobuf string is not closed"),
        ('option a = "\\ud800";', "line 1, column 12: a Protobuf string has an invalid Unicode escape"),
        ("message É {}", "line 1, column 9: unexpected character"),
        ("message M {} enum M {}", '"M" is already defined'),
        ("option (a) = " + "{ a " * 200, "nested deeper than 64 levels"),
        ("option (a)" + ".a" * 200 + " = 1;", "nested deeper than 64 levels"),
        (
            f"message {'M' * 600} {{ message {'N' * 600} {{}} }}",
            "the fully qualified name of a Protobuf message, enum or other declaration is longer than 1024",
        ),
        (f"message {'M' * 1000} {{" + "optional M m = 1;" * 9000, "bytes of fully qualified names"),
        (f"message M {{ extensions {', '.join(map(str, range(1, 12)))} [(a) = 1]; }}", "options may list at most"),
        ('message M {} syntax = "proto3";', "line 1, column 14: expected a top-level statement"),
        ("nonsense", "neither .proto text nor a FileDescriptorProto"),
    ],
    ids=lambda value: value[:30],
)
def test_invalid_text_is_refused_with_its_line_and_without_output(text, message, capfd):
    with pytest.raises(InvalidSchema, match=message):
        parse("PROTOBUF", text)
    assert own_output(capfd) == ("", "")


def test_an_invalid_descriptor_is_refused_with_the_name():
    file = FileDescriptorProto(name="m.proto", syntax="proto3")
    field = file.message_type.add(name="M").field.add(name="a", number=1, type_name=".Missing")
    field.type, field.label = FieldDescriptorProto.TYPE_MESSAGE, FieldDescriptorProto.LABEL_OPTIONAL
    with pytest.raises(InvalidSchema, match="Missing"):
        parse("PROTOBUF", encoded(file))
    file.dependency.append("other.proto")
    with pytest.raises(InvalidSchema, match=r'in the Protobuf descriptor: .* the import "other\.proto" is not among'):
        parse("PROTOBUF", encoded(file))


@pytest.mark.parametrize(
    ("writer", "reader", "expected"),
    [
        ("int32 a = 1;", "string b = 2;", ""),
        ("int32 a = 1;", "bool renamed = 1;", ""),
        ("uint64 a = 1;", "E a = 1;", ""),
        ("sint32 a = 1; fixed64 b = 2; string c = 3;", "sint64 a = 1; sfixed64 b = 2; bytes c = 3;", ""),
        ("int32 a = 1;", "sint32 a = 1;", "FIELD_SCALAR_KIND_CHANGED M.a"),
        ("float a = 1;", "double a = 1;", "FIELD_SCALAR_KIND_CHANGED M.a"),
        ("fixed32 a = 1;", "float a = 1;", "FIELD_SCALAR_KIND_CHANGED M.a"),
        ("int32 a = 1;", "A a = 1;", "FIELD_KIND_CHANGED M.a"),
        ("A a = 1;", "B a = 1;", "FIELD_NAMED_TYPE_CHANGED M.a"),
        ("string a = 1; repeated A b = 2;", "repeated string a = 1; A b = 2;", ""),
        ("int32 a = 1;", "optional int32 a = 1;", ""),
        ("repeated E a = 1;", "E a = 1;", "FIELD_NUMERIC_LABEL_CHANGED M.a"),
        ("map<string, int32> a = 1;", "map<string, int64> renamed = 1;", ""),
        ("map<string, int32> a = 1;", "", ""),
        ("map<string, int32> a = 1;", "map<int32, int32> a = 1;", "FIELD_SCALAR_KIND_CHANGED M.a.key"),
        ("map<string, A> a = 1;", "map<string, B> a = 1;", "FIELD_NAMED_TYPE_CHANGED M.a.value"),
        ("map<string, int32> a = 1;", "repeated A a = 1;", ""),
        ("map<string, int32> a = 1;", "A a = 1;", "FIELD_KIND_CHANGED M.a"),
        ("int32 a = 1;", "oneof o { int32 a = 1; int32 b = 2; }", ""),
        ("oneof o { int32 a = 1; int32 b = 2; }", "oneof renamed { int32 a = 1; int32 b = 2; int32 c = 3; }", ""),
        ("oneof o { int32 a = 1; int32 b = 2; }", "int32 a = 1; int32 b = 2;", ""),
        ("oneof o { int32 a = 1; int32 b = 2; }", "oneof o { int32 a = 1; }", "ONEOF_FIELD_REMOVED M.b"),
        ("oneof o { int32 a = 1; }", "oneof o { string a = 1; }", "FIELD_SCALAR_KIND_CHANGED M.a"),
        ("optional E a = 1; E b = 2;", "oneof o { E a = 1; E b = 2; }", "MULTIPLE_FIELDS_MOVED_TO_ONEOF M.o"),
        ("oneof o { E a = 1; } E b = 2;", "oneof o { E a = 1; E b = 2; }", "FIELD_MOVED_TO_EXISTING_ONEOF M.o"),
        ("message N {} message O {}", "message O {} message P {} message N {}", ""),
        ("message N {}", "", "MESSAGE_REMOVED M.N"),
        (
            "message N { M m = 1; int32 a = 2; }",
            "message N { M m = 1; bytes a = 2; }",
            "FIELD_SCALAR_KIND_CHANGED M.N.a",
        ),
        ("enum F { X = 0; Y = 1; } F f = 1;", "enum G { Z = 0; } G f = 1;", ""),
    ],
)
def test_changes_of_a_message(writer, reader, expected):
    types = "package p; enum E { ZERO = 0; } message A { string key = 1; int32 value = 2; } message B {}"
    old, new = (proto(f"{types} message M {{ {body} }}") for body in (writer, reader))
    assert reasons(new, old) == ([expected] if expected else [])


@pytest.mark.parametrize(
    ("writer", "reader", "expected"),
    [
        ("", "required int32 a = 1;", ["REQUIRED_FIELD_ADDED M.a"]),
        ("optional int32 a = 1;", "required int32 a = 1;", ["REQUIRED_FIELD_ADDED M.a"]),
        ("required int32 a = 1;", "optional int32 a = 1;", []),
        ("required int32 a = 1;", "", ["REQUIRED_FIELD_REMOVED M.a"]),
        ("optional group G = 1 {}", "message G {} optional G g = 1;", ["FIELD_KIND_CHANGED M.g"]),
        (
            "extensions 1; extend M { optional int32 a = 1; }",
            "optional bytes a = 1;",
            ["FIELD_SCALAR_KIND_CHANGED M.a"],
        ),
    ],
)
def test_changes_in_proto2(writer, reader, expected):
    old, new = (proto(f"message M {{ {body} }}", syntax="proto2") for body in (writer, reader))
    assert reasons(new, old) == expected


def test_a_changed_package_is_the_only_reason():
    old, new = (proto(f"package {name}; message M {{ M next = 1; }}") for name in ("a", "b"))
    assert reasons(new, old) == ["PACKAGE_CHANGED"]


def test_an_imported_message_is_compared_by_its_fields():
    def order(package, cents):
        money = proto(f"package {package}; message Money {{ {cents} cents = 1; }} message Unused {{ {cents} a = 1; }}")
        return proto(f'import "m.proto"; message Order {{ {package}.Money total = 1; }}', ("m.proto", money))

    assert reasons(order("v2", "int64"), order("v1", "int32")) == []
    assert reasons(order("v1", "string"), order("v1", "int32")) == ["FIELD_SCALAR_KIND_CHANGED v1.Money.cents"]
