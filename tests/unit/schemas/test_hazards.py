"""Changes that pass the compatibility rules and corrupt values."""

from __future__ import annotations

import io
import json
import random
from decimal import Decimal

import fastavro
import pytest
from google.protobuf.message_factory import GetMessageClass

from logctl.schemas.compatibility import incompatibilities
from logctl.schemas.formats import parse
from logctl.schemas.hazards import hazards


def record(*fields, name="Order"):
    return {"type": "record", "name": name, "fields": list(fields)}


def avro(field_type, **attributes):
    return parse("AVRO", json.dumps(record({"name": "f", "type": field_type, **attributes})))


def decimal(precision, scale):
    return {"type": "bytes", "logicalType": "decimal", "precision": precision, "scale": scale}


def logical(name, kind="long"):
    return {"type": kind, "logicalType": name}


def connect(name):
    return {"type": "long", "connect.name": name}


def enum(*symbols, default):
    return {"type": "enum", "name": "State", "symbols": list(symbols), "default": default}


def proto(body, syntax="proto3"):
    return parse("PROTOBUF", f'syntax = "{syntax}"; package shop; message M {{ {body} }}')


def json_schema(subschema, **keywords):
    return parse("JSON", json.dumps({"type": "object", "properties": {"f": subschema}, **keywords}))


def places(*versions):
    """Return the kind and path of the last version's hazards. That version must be compatible."""
    *earlier, new = versions
    assert incompatibilities("BACKWARD", new, list(enumerate(earlier, 1))) == []
    return [(hazard.kind, hazard.path) for hazard in hazards(new, list(enumerate(earlier, 1)))]


@pytest.mark.parametrize(
    ("old", "new", "kind"),
    [
        (decimal(9, 2), decimal(9, 4), "DECIMAL_SCALE_CHANGED"),
        (decimal(9, 2), ["null", decimal(9, 0)], "DECIMAL_SCALE_CHANGED"),
        (decimal(9, 2), decimal(5, 2), "DECIMAL_PRECISION_REDUCED"),
        (decimal(9, 2), "string", "LOGICAL_TYPE_CHANGED"),
        ("bytes", decimal(9, 2), "LOGICAL_TYPE_CHANGED"),
        (logical("timestamp-millis"), logical("timestamp-micros"), "LOGICAL_TYPE_CHANGED"),
        (logical("timestamp-millis"), logical("local-timestamp-millis"), "LOGICAL_TYPE_CHANGED"),
        (["null", logical("date", "int")], ["null", logical("timestamp-millis")], "LOGICAL_TYPE_CHANGED"),
        (connect("io.debezium.time.Timestamp"), connect("io.debezium.time.MicroTimestamp"), "LOGICAL_TYPE_CHANGED"),
        ("long", "float", "TYPE_NARROWED"),
        ("bytes", "string", "TYPE_NARROWED"),
        (enum("A", "B", default="A"), enum("A", default="A"), "ENUM_SYMBOL_REPLACED"),
        (enum("A", "B", default="A"), enum("A", "B", default="B"), "ENUM_DEFAULT_CHANGED"),
        (decimal(9, 2), decimal(12, 2), None),
        ("int", "long", None),
        ("long", ["null", "double", "long"], None),
        ("long", logical("timestamp-millis"), None),
        (connect("io.debezium.time.Timestamp"), logical("timestamp-millis"), None),
        (enum("A", "B", default="A"), enum("B", "C", "A", default="A"), None),
    ],
)
def test_avro_types(old, new, kind):
    assert places(avro(old), avro(new)) == ([(kind, "f")] if kind else [])


def test_avro_defaults_aliases_and_inner_types():
    assert places(avro("string", default="EUR"), avro("string", default="USD")) == [("DEFAULT_CHANGED", "f")]
    assert places(avro("string"), avro("string", default="USD")) == []
    assert places(avro("int"), avro(["null", "int"], name="g", default=None)) == [("FIELD_RENAMED_WITHOUT_ALIAS", "g")]
    assert places(avro("int"), avro("string", name="g", default="")) == []
    x, y = {"name": "x", "type": "int"}, {"name": "y", "type": "int", "default": 0}
    point = avro(record(x, name="Point"), default={"x": 1})
    assert places(point, avro(record(x, y, name="Point"), default={"x": 1, "y": 0})) == []
    assert places(point, avro(record(x, y, name="Point"), default={"x": 2, "y": 0})) == [("DEFAULT_CHANGED", "f")]
    assert places(avro("int"), avro("int", name="F", default=0)) == [("FIELD_RENAMED_WITHOUT_ALIAS", "F")]
    assert places(avro(decimal(9, 2)), avro(decimal(9, 3), name="g", aliases=["f"])) == [("DECIMAL_SCALE_CHANGED", "g")]

    def lines(scale):
        line = record(
            {"name": "next", "type": ["null", "Line"]}, {"name": "net", "type": decimal(9, scale)}, name="Line"
        )
        return avro({"type": "map", "values": {"type": "array", "items": line}})

    assert places(lines(2), lines(3)) == [("DECIMAL_SCALE_CHANGED", "f{}[].net")]


def test_the_factor_in_the_message_is_what_a_reader_does_to_the_value():
    old, new, data = avro(decimal(9, 2)), avro(decimal(9, 4)), io.BytesIO()
    fastavro.schemaless_writer(data, json.loads(old.text), {"f": Decimal("123.45")})
    assert fastavro.schemaless_reader(io.BytesIO(data.getvalue()), json.loads(new.text)) == {"f": Decimal("1.2345")}
    assert "smaller by a factor of 10^2" in hazards(new, [(1, old)])[0].message


@pytest.mark.parametrize(
    ("old", "new", "expected"),
    [
        (
            "int32 a = 1; int32 b = 2;",
            "int32 a = 2; int32 b = 1;",
            [("NUMBER_CHANGED", "M.a"), ("NUMBER_CHANGED", "M.b")],
        ),
        ("int32 a = 1;", "int32 a = 2;", [("NUMBER_CHANGED", "M.a")]),
        ("string mail = 1;", "string phone = 1;", [("NUMBER_REUSED", "M.phone")]),
        ("reserved 2 to 3;", "string phone = 3; string fax = 4;", [("NUMBER_REUSED", "M.phone")]),
        ("int64 a = 1;", "int32 a = 1;", [("TYPE_NARROWED", "M.a")]),
        ("int32 a = 1;", "uint64 a = 1;", [("TYPE_NARROWED", "M.a")]),
        ("map<string, int64> a = 1;", "map<string, bool> a = 1;", [("TYPE_NARROWED", "M.AEntry.value")]),
        ("repeated string a = 1;", "string a = 1;", [("LIST_TO_SINGLE_VALUE", "M.a")]),
        ("enum E { A = 0; B = 1; }", "enum E { A = 0; C = 1; }", [("NUMBER_REUSED", "M.E.C")]),
        ("enum E { A = 0; } E e = 1;", "enum F { B = 0; } F e = 1;", [("ENUM_TYPE_CHANGED", "M.e")]),
        ("enum E { A = 0; B = 1; }", "enum E { option allow_alias = true; A = 0; B = 1; C = 1; D = 2; }", []),
        ("string user_id = 1; int32 gone = 2;", "string userId = 1; reserved 2; int32 more = 3;", []),
        ("uint32 a = 1; string b = 2;", "int64 a = 1; repeated bytes b = 2;", []),
    ],
)
def test_protobuf(old, new, expected):
    assert places(proto(old), proto(new)) == expected


def test_the_scale_that_connect_gives_a_protobuf_decimal():
    def money(scale):
        meta = f'[(confluent.field_meta) = {{params: [{{key: "scale", value: "{scale}"}}]}}]'
        body = f'import "confluent/type/decimal.proto"; message M {{ confluent.type.Decimal a = 1 {meta}; }}'
        return parse("PROTOBUF", f'syntax = "proto3"; {body}')

    assert places(money(2), money(4)) == [("DECIMAL_SCALE_CHANGED", "M.a")]
    assert places(money(2), money(2)) == []


def test_a_group_that_becomes_a_message():
    group = proto("optional group G = 1 { optional int32 a = 2; }", "proto2")
    message = proto("message G { optional int32 a = 2; } optional G g = 1;", "proto2")
    assert [(hazard.kind, hazard.path) for hazard in hazards(message, [(1, group)])] == [("GROUP_CHANGED", "M.g")]


def test_protobuf_defaults():
    def field(default):
        return proto(f"optional int32 a = 1 {default};", "proto2")

    assert places(field(""), field("[default = 5]")) == [("DEFAULT_CHANGED", "M.a")]
    assert places(field(""), field("[default = 0]")) == []
    first, second = (proto(f"enum E {{ {values} }}", "proto2") for values in ("A = 1; B = 2;", "B = 2; A = 1;"))
    assert places(first, second) == [("DEFAULT_CHANGED", "M.E")]


def test_a_hazard_is_found_in_any_earlier_version_and_only_when_it_is_introduced():
    versions = [
        proto("string mail = 2;"),
        proto(""),
        proto("string phone = 2;"),
        proto("string phone = 2; bool a = 3;"),
    ]
    [hazard] = hazards(versions[2], list(enumerate(versions[:2], 1)))
    assert (hazard.version, hazard.kind) == (1, "NUMBER_REUSED")
    assert places(*versions) == []
    assert places(avro(decimal(9, 2)), avro(decimal(9, 4)), avro(decimal(9, 2))) == [("DECIMAL_SCALE_CHANGED", "f")]


def test_json_schema():
    def titled(name, **more):
        return {"oneOf": [{"type": "null"}, {"type": "number", "title": name, **more}]}

    def money(scale):
        return json_schema(titled("org.apache.kafka.connect.data.Decimal", **{"connect.parameters": {"scale": scale}}))

    assert places(money("2"), money("4")) == [("DECIMAL_SCALE_CHANGED", "f")]
    times = (json_schema(titled(f"io.debezium.time.{name}")) for name in ("Timestamp", "MicroTimestamp"))
    assert places(*times) == [("LOGICAL_TYPE_CHANGED", "f")]
    assert places(json_schema({"format": "date"}), json_schema({"format": "date-time"})) == [
        ("LOGICAL_TYPE_CHANGED", "f")
    ]
    patterns = (json_schema({"patternProperties": {"^a": {"then": {"format": name}}}}) for name in ("date", "time"))
    assert places(*patterns) == [("LOGICAL_TYPE_CHANGED", "f{}")]
    assert places(json_schema({"format": "int32"}), json_schema({"format": "int64"})) == []
    branches = [{"type": "string", "format": "date"}, {"type": "string", "format": "time"}]
    assert places(json_schema({"anyOf": branches}), json_schema({"anyOf": branches[::-1]})) == []
    assert places(json_schema({"default": 1}), json_schema({"default": True})) == [("DEFAULT_CHANGED", "f")]
    referring = json_schema({"items": {"$ref": "#/definitions/a"}}, definitions={"a": {"default": 2}})
    assert places(json_schema({"items": {"default": 1}}), referring) == [("DEFAULT_CHANGED", "f[]")]
    assert places(json_schema({"default": 1, "title": "a"}), json_schema({"default": 1.0, "title": "b"})) == []


def test_a_compatible_protobuf_change_without_a_hazard_keeps_every_value():
    extremes = {
        "bool": [True],
        "int32": [-(2**31), 2**31 - 1],
        "uint32": [2**32 - 1],
        "int64": [-(2**63), 2**63 - 1],
        "uint64": [2**64 - 1],
    }
    rng, harmless = random.Random(1), 0
    fields = [
        {
            name: (rng.choice(list(extremes)), number)
            for name, number in zip(rng.sample("abc", 2), rng.sample([1, 2, 3], 2), strict=True)
        }
        for _ in range(25)
    ]
    schemas = [proto("".join(f"{kind} {name} = {number};" for name, (kind, number) in one.items())) for one in fields]
    classes = [GetMessageClass(schema.descriptor.message_types_by_name["M"]) for schema in schemas]
    for old in range(len(schemas)):
        for new in range(len(schemas)):
            is_intact = True
            for name, (kind, _) in fields[old].items():
                for value in extremes[kind]:
                    read = classes[new].FromString(classes[old](**{name: value}).SerializeToString())
                    is_intact &= all(getattr(read, other) == (value if other == name else 0) for other in fields[new])
            assert (places(schemas[old], schemas[new]) == []) == is_intact, (fields[old], fields[new])
            harmless += is_intact and old != new
    assert harmless
