"""What all formats share: limits, missing libraries, threads, and the seven levels."""

from __future__ import annotations

import json
import sys
from concurrent.futures import ThreadPoolExecutor

import pytest

from logctl.common.errors import UsageError
from logctl.schemas.compatibility import LEVELS, incompatibilities
from logctl.schemas.formats import InvalidSchema, MissingLibrary, parse


def record(*names):
    fields = [{"name": name, "type": "int"} for name in names]
    return parse("AVRO", json.dumps({"type": "record", "name": "R", "fields": fields}))


@pytest.mark.parametrize("schema_type", ["AVRO", "JSON"])
@pytest.mark.parametrize(
    ("text", "message"),
    [
        (" \n", "the schema is empty"),
        ('{\n"type": }', "line 2, column 9: the schema is not JSON"),
        ("\n" + "[" * 100_000, "line 2: the schema is nested deeper than 128 levels"),
        ('{"a": "' + "é" * 600_000 + '"}', "the limit is 1048576"),
        ('{"type": "string", "a":\n1e999}', "line 2: the number 1e999 in the schema is out of range"),
        ('{"a": NaN, "type": "string"}', "line 1: the number NaN"),
        ('{"a": ' + "9" * 5000 + "}", "out of range"),
        ('{"a":\n"\\ud800"}', "line 2: a JSON string has half of a UTF-16 surrogate pair"),
        ('"\ud800"', "line 1: the schema is not valid Unicode"),
    ],
    ids=lambda value: ascii(value[:20]),
)
def test_invalid_json_is_refused(schema_type, text, message):
    with pytest.raises(InvalidSchema, match=message):
        parse(schema_type, text)


@pytest.mark.parametrize(("schema_type", "opening"), [("AVRO", '{"type":"array","items":'), ("JSON", '{"items":')])
def test_the_deepest_allowed_schema_is_parsed_normalized_and_compared(schema_type, opening):
    old, new = (parse(schema_type, f'{opening * 127}{{"type":"{leaf}"}}{"}" * 127}') for leaf in ("null", "string"))
    assert parse(schema_type, old.normalized_text).text == old.text
    assert len(incompatibilities("FULL", new, [(1, old)])) == 2


def test_references_are_checked():
    number, text = parse("AVRO", '"int"'), parse("AVRO", '"string"')
    with pytest.raises(
        InvalidSchema, match="the schema reference a has the type AVRO, but the referring schema has the type JSON"
    ):
        parse("JSON", "{}", [("a", number)])
    with pytest.raises(InvalidSchema, match="two references to different schemas have the name a"):
        parse("AVRO", '"int"', [("a", number), ("a", text)])
    many = parse("AVRO", '"int"', [(str(index), number) for index in range(1000)])
    with pytest.raises(InvalidSchema, match="more than 1000 direct and indirect references"):
        parse("AVRO", '"int"', [("many", many)])


def test_an_unknown_type_or_level_is_refused():
    with pytest.raises(InvalidSchema, match="the schema type XML is not one of AVRO, JSON, PROTOBUF"):
        parse("XML", "<a/>")
    with pytest.raises(UsageError, match="the compatibility level BOTH is not one of NONE"):
        incompatibilities("BOTH", record(), [])


@pytest.mark.parametrize(
    ("schema_type", "module", "package"),
    [("JSON", "jsonschema", "jsonschema"), ("PROTOBUF", "google.protobuf", "protobuf")],
)
def test_a_missing_library_is_named_with_its_install_command(schema_type, module, package, monkeypatch):
    monkeypatch.setitem(sys.modules, module, None)
    with pytest.raises(MissingLibrary, match=f"install it with: .* {package}$"):
        parse(schema_type, "{}")


def test_threads_compile_their_own_schemas():
    def compiled(number):
        reference = parse("PROTOBUF", f'message Inner {{ optional int32 a = {number}; reserved "a warning"; }}')
        schema = parse(
            "PROTOBUF", 'import "i.proto"; message M { optional Inner inner = 1; }', [("i.proto", reference)]
        )
        return schema.descriptor.pool.FindFieldByName("Inner.a").number

    with ThreadPoolExecutor(8) as threads:
        assert list(threads.map(compiled, range(1, 41))) == list(range(1, 41))


def test_each_level_compares_its_versions_in_its_directions():
    earlier = [(1, record("a")), (4, record("b"))]
    found = {
        level: [f"{reason.direction} {reason.version}" for reason in incompatibilities(level, record("c"), earlier)]
        for level in LEVELS
    }
    assert found == {
        "NONE": [],
        "BACKWARD": ["BACKWARD 4"],
        "BACKWARD_TRANSITIVE": ["BACKWARD 4", "BACKWARD 1"],
        "FORWARD": ["FORWARD 4"],
        "FORWARD_TRANSITIVE": ["FORWARD 4", "FORWARD 1"],
        "FULL": ["BACKWARD 4", "FORWARD 4"],
        "FULL_TRANSITIVE": ["BACKWARD 4", "FORWARD 4", "BACKWARD 1", "FORWARD 1"],
    }


def test_a_message_names_the_field_and_both_schemas():
    assert [reason.message for reason in incompatibilities("FULL", record("new"), [(3, record("old"))])] == [
        "new: the field has no default in the new schema and is missing in schema version 3",
        "old: the field has no default in schema version 3 and is missing in the new schema",
    ]


def test_a_message_has_no_control_characters_of_the_schema():
    new = parse("JSON", json.dumps({"properties": {"\x1b[2J": {"const": "\x9b\0reader"}}}))
    old = parse("JSON", json.dumps({"properties": {"\x1b[2J": {}}}))
    (reason,) = incompatibilities("BACKWARD", new, [(1, old)])
    assert reason.message.isprintable()


def test_another_schema_type_is_incompatible():
    (reason,) = incompatibilities("BACKWARD", parse("JSON", "{}"), [(1, record())])
    assert reason.message == "the schema type is JSON in the new schema and AVRO in schema version 1"
