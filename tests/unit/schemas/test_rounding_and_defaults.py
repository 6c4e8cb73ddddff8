"""Numbers that another tool may have rounded, and the values that Protobuf's JSON leaves out."""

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
