"""Numbers that another tool may have rounded, and the values that Protobuf's JSON leaves out."""

import json

import pytest

from logctl.common.files import exact_json
from logctl.schemas.codecs.codec import NumberText
from logctl.schemas.codecs.protobuf_defaults import completed
from logctl.schemas.codecs.protobuf_json import ProtobufDocuments
from logctl.schemas.codecs.schema_files import codecs_of_file


def codec_of(path, text):
    path.write_text(text)
    return codecs_of_file(str(path)).plain


def proto(path, fields):
    return codec_of(path, f'syntax = "proto3"; message M {{ {fields} }}')


def test_a_long_with_an_exponent_is_refused_where_a_double_loses_digits(tmp_path):
    codec = codec_of(tmp_path / "a.avsc", '"long"')
    for exact in ("1e15", "100000000000000000"):
        codec.encode(exact_json.loads(exact))
    with pytest.raises(ValueError, match="rounded"):
        codec.encode(exact_json.loads("1e17"))


def test_a_comparison_sees_defaults_and_long_numbers_but_no_unset_field(tmp_path):
    codec = proto(tmp_path / "a.proto", "int64 a = 1; int64 b = 2; bool c = 3; optional bool d = 4; repeated M e = 5;")
    document = completed({"a": "-7", "b": "***"}, *codec.message_types())
    assert document == {"a": "-7", "b": "***", "c": False, "e": []}
    assert [name for name in document if isinstance(document[name], NumberText)] == ["a"]


def test_a_renamed_renumbered_or_optional_field_of_a_later_version_gets_no_default(tmp_path):
    old = proto(tmp_path / "a.proto", "int32 a = 1; int32 b = 2;")
    new = proto(tmp_path / "b.proto", "int32 renamed = 1; int32 B = 3; optional int32 c = 4; int32 added = 5;")
    assert [field.name for field in ProtobufDocuments(old, latest=new).added_fields(*old.message_types())] == ["added"]


def test_a_comparison_looks_into_wrappers_and_packed_messages(tmp_path):
    imports = "".join(f'import "google/protobuf/{name}.proto";' for name in ("any", "wrappers", "struct"))
    fields = "google.protobuf.Int64Value w = 1; repeated google.protobuf.Any a = 2; google.protobuf.Struct s = 3;"
    text = f'syntax = "proto3"; {imports} message M {{ {fields} }} message P {{ int64 value = 1; bool on = 2; }}'
    packed = [{"@type": "x/P", "value": "1"}, {"@type": "x/google.protobuf.Int64Value", "value": "2"}, {}]
    document = completed({"w": "5", "a": packed, "s": {}}, codec_of(tmp_path / "a.proto", text).message_types()[0])
    assert document == {"w": "5", "a": [packed[0] | {"on": False}, *packed[1:]], "s": {}}
    assert {type(number) for number in (document["w"], *(one["value"] for one in document["a"][:2]))} == {NumberText}


def test_a_comparison_sees_empty_maps_and_bytes_and_leaves_masks_in_place(tmp_path):
    codec = proto(tmp_path / "a.proto", "map<string, int32> m = 1; repeated int32 r = 2; bytes b = 3; M inner = 4;")
    [message] = codec.message_types()
    assert completed({}, message) == {"m": {}, "r": [], "b": ""}
    masked = dict.fromkeys(("m", "r", "b", "inner"), "***")
    assert completed(masked, message) == masked


def test_a_record_of_an_earlier_version_gets_the_defaults_of_added_fields(tmp_path):
    old = proto(tmp_path / "a.proto", "int32 a = 1;")
    new = proto(tmp_path / "b.proto", "int32 a = 1; int32 n = 2; bytes b = 3; repeated M r = 4; map<int32, M> m = 5;")
    document = json.loads(ProtobufDocuments(old, latest=new).declared_fields(old.indexed_class(b"\0")[0], b"\x08\x07"))
    assert document == {"a": 7, "n": 0, "b": "", "r": [], "m": {}}


def test_an_avro_string_that_ends_early_is_refused(tmp_path):
    with pytest.raises(ValueError, match="ends too early"):
        codec_of(tmp_path / "a.avsc", '"string"').readable(b"\x06\x02a")
