"""Keys and values from and to JSON by their schemas: equal data both ways, refusals that name the field, and limits."""

from __future__ import annotations

import json
import random
from contextlib import suppress
from io import BytesIO
from pathlib import Path

import fastavro
import pytest
from support.clusters.registry import running_registry
from support.shared.admin_record_codecs import encode, json_schema

from logctl.admin.records.browse import BrowsedRecord
from logctl.admin.records.decoding import PayloadDecoder
from logctl.admin.records.encoding import PayloadEncoder, SchemaChoice
from logctl.admin.records.schemas import RecordSchemas
from logctl.common.errors import UsageError
from logctl.common.files import exact_json
from logctl.schemas.codecs import json_codec
from logctl.schemas.codecs.avro_codec import AvroCodec
from logctl.schemas.codecs.codec import zigzag
from logctl.schemas.codecs.protobuf_codec import ProtobufCodec
from logctl.schemas.formats import parse
from logctl.security.http_json import JsonService
from logctl.tui.records.record_draft import DraftField, new_source, source_of
from logctl.tui.records.record_rows import row
from logctl.wire.records import Record


def record(name, /, **fields):
    return {"type": "record", "name": name, "fields": [{"name": key, "type": kind} for key, kind in fields.items()]}


def logical(base, name, **more):
    return {"type": base, "logicalType": name, **more}


def avro(schema):
    return AvroCodec([json.dumps(record("Top", v=schema))])


def decode(codec, payload):
    return exact_json.compact(codec.decode(payload).document)


MONEY = logical("bytes", "decimal", precision=30, scale=2)
MILLIS = logical("long", "timestamp-millis")
TWINS = [record("a.Card", n="int"), record("a.Cash", n="int")]
LIST = record("Node", next=["null", "Node"])


@pytest.mark.parametrize(
    ("schema", "stored", "text"),
    [
        ("long", -(2**63), "-9223372036854775808"),
        ("float", 0.1, "0.1"),
        ("double", -0.0, "-0.0"),
        ("double", float("-inf"), '"-Infinity"'),
        ("bytes", b"ab\xff", '"YWL/"'),
        (MONEY, (-(10**29) - 1).to_bytes(13, signed=True), '"-1000000000000000000000000000.01"'),
        (logical("fixed", "decimal", precision=4, scale=2, size=3) | {"name": "F"}, b"\xff\xff\x80", '"-1.28"'),
        (MILLIS, -1, '"1969-12-31T23:59:59.999000+00:00"'),
        (MILLIS, 2**62, str(2**62)),
        (logical("long", "local-timestamp-micros"), 1, '"1970-01-01T00:00:00.000001"'),
        (logical("int", "date"), 1, '"1970-01-02"'),
        (logical("int", "time-millis"), 86_400_000, "86400000"),
        (["null", "string"], "x", '"x"'),
        (["int", "long"], ("long", 5), '{"long":5}'),
        (["int", "long"], 2**40, str(2**40)),
        (["string", "bytes"], b"abc", '{"bytes":"YWJj"}'),
        (["string", MONEY], b"09", '{"bytes":"123.45"}'),
        (["string", "double"], float("nan"), '{"double":"NaN"}'),
        (TWINS, ("a.Card", {"n": 1}), '{"n":1}'),
        (TWINS, ("a.Cash", {"n": 1}), '{"a.Cash":{"n":1}}'),
        (["string", {"type": "map", "values": "string"}], {"string": "x"}, '{"map":{"string":"x"}}'),
    ],
)
def test_avro_is_printed_so_that_the_same_bytes_are_written_again(schema, stored, text):
    stream = BytesIO()
    fastavro.schemaless_writer(stream, record("Top", v=schema), {"v": stored})
    assert decode(avro(schema), stream.getvalue()) == f'{{"v":{text}}}'
    assert encode(avro(schema), f'{{"v":{text}}}') == stream.getvalue()


@pytest.mark.parametrize(
    ("schema", "text", "message"),
    [
        ("int", "2147483648", "$.v: expected an integer from -2147483648 to 2147483647"),
        ("long", "1.5", "$.v: expected an integer, found 1.5"),
        ("long", "true", "$.v: expected an integer, found true"),
        ("long", "1e999999999", "$.v: expected an integer from"),
        ("float", "16777217", "$.v: a floating-point number of 32 bits would round 16777217 to 16777216.0"),
        ("double", "9007199254740993", "$.v: a floating-point number of 64 bits would round"),
        ("double", "1e-999", "$.v: a floating-point number of 64 bits would round"),
        ("bytes", '"a b!"', "$.v: expected bytes as a base64 string"),
        ("string", '"\\ud800"', "$.v: the string has an unpaired surrogate"),
        (MONEY, "0.001", "$.v: expected a decimal with at most 2 digits after the point"),
        (MONEY, "1e999999999", "$.v: expected a decimal with at most 28 digits before the point"),
        (MILLIS, '"2026-01-31T12:00:00"', "$.v: expected a timestamp-millis like"),
        (MILLIS, '"2026-01-31T12:00:00.0000001Z"', "is more precise than the type timestamp-millis allows"),
        (["null", record("R", name="string")], '{"nam":"x"}', '$.v.nam: the schema has no field "nam"; did you mean'),
        ({"type": "array", "items": record("R", n="int")}, '[{"n":1},{}]', "$.v[1].n: the field is missing"),
        (["null", MONEY], '{"bytes":"09"}', "--avro-json"),
        (["string", MONEY], '{"bytes":"09"}', "--avro-json"),
        (["null", "bytes"], '{"bytes":"test"}', "--avro-json"),
        (logical("string", "uuid"), '""', "$.v: expected a UUID"),
        (logical("string", "uuid"), '"x"', "--avro-json"),
        (MONEY, "1e30", "--avro-json"),
        (["null", "int"], '"x"', '$.v: "x" fits no branch of the union [null, int]'),
        (LIST, '{"next":' * 150 + "null" + "}" * 150, "nested more than 100 levels deep"),
    ],
    ids=lambda value: str(value)[:30],
)
def test_avro_that_does_not_fit_names_the_field(schema, text, message):
    with pytest.raises(ValueError, match=r"^field \$") as refusal:
        encode(avro(schema), f'{{"v":{text}}}')
    assert message in str(refusal.value)


@pytest.mark.parametrize(
    ("schema", "stored", "text"),
    [
        (logical("string", "uuid"), b"\0", '""'),
        (logical("bytes", "decimal", precision=2, scale=1), b"\x0409", '"1234.5"'),
    ],
)
def test_logical_types_are_not_validated_when_read(schema, stored, text):
    assert decode(avro(schema), stored) == f'{{"v":{text}}}'


@pytest.mark.parametrize(
    ("codec", "payload", "message"),
    [
        (avro("string"), b"\4a\xff", "not valid UTF-8"),
        (avro("boolean"), b"\2", "neither 0 nor 1"),
        (avro({"type": "map", "values": "int"}), b"\4\2k\2\2k\4\0", "duplicate key"),
        (json_codec.JsonCodec(parse("JSON", "{}")), b'{"k":1,"k":2}', "not JSON"),
    ],
)
def test_data_that_java_reads_with_loss_is_undecodable(codec, payload, message):
    with pytest.raises(ValueError, match=message):
        codec.decode(payload)


def test_sql_is_told_of_a_decimal_that_its_column_cannot_hold():
    with pytest.raises(ValueError, match="more than 2 digits"):
        avro(logical("bytes", "decimal", precision=2)).within_precision().decode(b"\x0409")


def test_avro_s_json_encoding_is_that_of_java():
    """logctl also writes the default of a missing field and reads "NaN", both of which JsonDecoder refuses."""
    lines = Path(__file__).with_name("avro_json_of_java.tsv").read_text(encoding="utf-8").split("\n")
    for schema, given, stored, printed in (line.split("\t") for line in lines if line and line[0] != "#"):
        codec = AvroCodec([schema], has_id=False).in_avro_json()
        if stored != "refused":
            assert json.loads(decode(codec, bytes.fromhex(stored)), parse_float=str) == json.loads(
                printed, parse_float=str
            )
            assert given == "-" or encode(codec, given).hex() == encode(codec, printed).hex() == stored
        elif given == '{"shop.pay.Card":{"n":1}}':
            assert encode(codec, given) == b"\2\2\0"
        else:
            with pytest.raises(ValueError, match="expected"):
                encode(codec, given)


def test_a_missing_avro_field_gets_its_default():
    fields = [{"name": "b", "type": MONEY, "default": "\u00ff"}, {"name": "u", "type": ["null"], "default": None}]
    codec = AvroCodec([json.dumps({"type": "record", "name": "R", "fields": fields})])
    assert decode(codec, encode(codec, "{}")) == '{"b":"-0.01","u":null}'


def doubling(levels):
    """A record that takes no bytes, and has 2**levels fields."""
    schema = record("L0")
    for level in range(1, levels + 1):
        schema = record(f"L{level}", **{"a" * 200: schema, "b" * 200: f"L{level - 1}"})
    return schema


@pytest.mark.parametrize(
    ("schema", "payload", "message"),
    [
        ({"type": "array", "items": "null"}, zigzag(2**60) + b"\0", "expands to more values than"),
        (doubling(40), b"", "expands to more values than"),
        ("string", zigzag(2**60), "the Avro data ends too early"),
        (LIST, b"\2" * 100_000, "nested more than 100 levels deep"),
        (MONEY, zigzag(9999) + b"\1" * 9999, "more than 13,000 bits"),
    ],
    ids=range(5),
)
def test_hostile_avro_is_refused(schema, payload, message):
    with pytest.raises(ValueError, match=message):
        avro(schema).decode(payload)


PROTO = """
syntax = "proto3";
package shop;
import "google/protobuf/any.proto";
import "google/protobuf/struct.proto";
import "google/protobuf/timestamp.proto";
import "google/protobuf/wrappers.proto";
message Order {
  int64 order_id = 1;
  float share = 2;
  bytes blob = 3;
  map<int32, Line> lines = 4;
  oneof pay { string card = 5; bool cash = 6; }
  google.protobuf.Timestamp at = 7;
  google.protobuf.Any extra = 8;
  google.protobuf.Struct free = 9;
  google.protobuf.UInt64Value big = 10;
  repeated Colour colours = 11;
  enum Colour { RED = 0; BLUE = 1; }
}
message Line { int32 n = 1; }
"""
ORDER = (
    '{"order_id":"9007199254740993","share":0.1,"blob":"YWL/","lines":{"1":{"n":2}},"cash":false,'
    '"at":"2026-01-31T12:00:00.000000001Z","extra":{"@type":"type.googleapis.com/shop.Line","n":1},'
    '"free":{"a":[1.5,null]},"big":"18446744073709551615","colours":["BLUE",7]}'
)


@pytest.fixture(scope="module")
def protobuf():
    return ProtobufCodec(parse("PROTOBUF", PROTO).descriptor)


def test_protobuf_comes_back_as_it_was_given(protobuf):
    assert json.loads(decode(protobuf, encode(protobuf, ORDER))) == json.loads(ORDER)
    assert decode(protobuf, encode(protobuf, '{"orderId":9007199254740993.0}')) == '{"order_id":"9007199254740993"}'
    assert encode(protobuf, '{"n":1}', "Line") == b"\2\2\x08\1"


@pytest.mark.parametrize(
    ("text", "message"),
    [
        ('{"lines":{"1":{"m":1}}}', '$.lines["1"].m: the schema has no field "m"'),
        ('{"lines":{"1":{},"01":{}}}', '$.lines["01"]: the Protobuf map has a duplicate key'),
        ('{"order_id":1,"orderId":2}', "$.orderId: the field cannot be given together with the field 'order_id'"),
        ('{"card":"x","cash":true}', "$.cash: the field cannot be given together with the field 'card'"),
        ('{"share":16777217}', "$.share: a floating-point number of 32 bits would round"),
        ('{"blob":"a!b"}', "$.blob: expected bytes as a base64 string"),
        ('{"at":"today"}', "$.at: expected a Timestamp like"),
        ('{"free":{"id":9007199254740993}}', "$.free.id: a floating-point number of 64 bits would round"),
        ('{"extra":{"@type":"x/shop.None"}}', '$.extra["@type"]: expected the type URL of a message'),
        ('{"colours":["RED","BLU"]}', '$.colours[1]: the schema has no symbol "BLU"'),
    ],
)
def test_protobuf_that_does_not_fit_names_the_field(protobuf, text, message):
    with pytest.raises(ValueError, match=r"^field \$") as refusal:
        encode(protobuf, text)
    assert message in str(refusal.value)


@pytest.mark.parametrize("payload", [b"\0\xf8\x07\1", b"\0\x42\x11\x0a\x0bx/shop.Line\x12\2\x10\1"])
def test_unknown_protobuf_fields_are_not_dropped(protobuf, payload):
    with pytest.raises(ValueError, match=r"has fields that the Protobuf message shop\.Order does not define"):
        protobuf.decode(payload)


@pytest.mark.parametrize("indexes", [b"\2\4", b"\4\0\0"], ids=["beyond the file", "the entry of a map"])
def test_protobuf_indexes_must_select_a_message(protobuf, indexes):
    with pytest.raises(ValueError, match="a Protobuf message that its schema does not define"):
        protobuf.decode(indexes)


@pytest.mark.slow
def test_damaged_data_is_refused_or_can_be_written_again(protobuf):
    wide = MONEY | {"precision": 99}  # digits beyond the precision are read, but not written
    schema = record("R", a=TWINS, b=["null", wide, MILLIS, "float"], c={"type": "map", "values": ["string", "bytes"]})
    samples = [(avro(schema), '{"v":{"a":{"n":1},"b":1.5,"c":{"k":"some text"}}}'), (protobuf, ORDER)]
    chance, decoded = random.Random(1), 0
    for codec, text in samples * 400:
        data = bytearray(encode(codec, text))
        data[chance.randrange(len(data))] = chance.choice((chance.randrange(8), chance.randrange(256)))
        found = None
        with suppress(ValueError):
            found = codec.decode(bytes(data))
        if found is not None:
            decoded += 1
            assert codec.decode(encode(codec, exact_json.compact(found.document), found.message)) == found
    assert decoded > 100


def test_json_keeps_its_digits_and_names_the_field():
    codec = json_schema({"properties": {"sums": {"items": {"type": "number", "multipleOf": 0.01}}}})
    text = '{"sums":[19.99,0.10,123456789012345678901234567890.01]}'
    assert decode(codec, encode(codec, text)) == text
    with pytest.raises(ValueError, match=r"field \$\.sums\[1\]: .*multiple of 0\.01"):
        encode(codec, '{"sums":[1,0.001]}')


def test_a_pattern_with_exponential_time_is_stopped(monkeypatch):
    monkeypatch.setattr(json_codec, "CPU_LIMIT_S", 0.1)
    with pytest.raises(ValueError, match="the JSON Schema validation was stopped"):
        encode(json_schema({"pattern": "^(a+)+$"}), f'"{"a" * 80}!"')


def test_the_editor_keeps_a_record_s_schema_and_gives_a_new_record_the_latest():
    with running_registry("NONE") as registry:
        first = registry.register("t-value", record("R", n="int"))
        latest = registry.register("t-value", record("R", s="string"))
        schemas = RecordSchemas()
        schemas.use_registry(JsonService("the schema registry", [registry.url]), 60)
        stored = PayloadEncoder(schemas, SchemaChoice(id=first)).encode(b'{"n":1}')
        source = source_of("t", 0, Record(0, 0, None, stored, ()), PayloadDecoder(schemas), schemas)

        def written(source, text):
            return source.encoded(source.draft._replace(value=DraftField(text, "schema")), schemas)[0].value

        assert source.draft.value == DraftField('{\n  "n": 1\n}', "schema")
        assert written(source, '{"n": 2}') == b"\0" + first.to_bytes(4) + b"\4"
        assert written(new_source("t", None, "schema"), '{"s": "x"}') == b"\0" + latest.to_bytes(4) + b"\2x"
        with pytest.raises(UsageError, match=r"the value does not fit the schema .* field \$\.n: expected an integer"):
            written(source, '{"n": "two"}')

        headers = (("__value_schema_id", b"\1" + schemas.guid_of(first).bytes),)
        original = Record(0, 0, None, b"\0", headers)
        assert row("0:0", BrowsedRecord(0, original, 1), PayloadDecoder(schemas))["value"] == '{"n":0}'
        source = source_of("t", 0, original, PayloadDecoder(schemas), schemas)
        edited = source.encoded(source.draft._replace(value=DraftField('{"n": 2}', "schema")), schemas)[0]
        assert (edited.value, edited.headers) == (b"\4", headers)
