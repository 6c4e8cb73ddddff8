"""What Kafka Connect and ksqlDB need of records: base64 decimals, the bytes of keys, milliseconds, and unions."""

from __future__ import annotations

import json
import random
from base64 import b64encode
from datetime import date, datetime, time
from decimal import Decimal

import pytest
from support.fakes.ksql import declare, plan
from support.fakes.sql_records import chunk_of, decoded, encoded, relation_of
from support.ksql_cases.registry import Registry

from logctl.common.errors import OperationFailed, UsageError
from logctl.schemas.registry_client import SchemaSource
from logctl.services.sql.admin.definitions.schema_checks import (
    precision_warnings,
    refuse_union_structs,
    with_input_precision,
)
from logctl.services.sql.model.continuous.pipeline import QueryPipeline
from logctl.services.sql.model.database import open_database
from logctl.services.sql.model.definitions import relation_document, relation_from
from logctl.services.sql.model.formats.column_types import ColumnType
from logctl.services.sql.model.formats.json_keys import with_java_escapes, with_java_numbers
from logctl.services.sql.model.ksql.parsing import parse_statement
from logctl.services.sql.model.ksql.planning import plan_query
from logctl.services.sql.model.ksql.rules import FIRST_VERSION, FormerRule, QueryRules
from logctl.services.sql.model.ksql.value_texts import value_text
from logctl.services.sql.model.schema_columns import CONNECT_DECIMAL

ID_1 = b"\0\0\0\0\1"
FINE = "1970-01-01T00:00:01.002003"


@pytest.fixture(scope="module")
def database(tmp_path_factory):
    with open_database(tmp_path_factory.mktemp("spill"), threads=1) as opened:
        yield opened


@pytest.fixture
def registry():
    return Registry()


def stream(columns: str, properties: str):
    return declare(f"CREATE STREAM s ({columns}) WITH (KAFKA_TOPIC='t', {properties})")


def avro_record(name: str = "R", **fields) -> dict:
    return {"type": "record", "name": name, "fields": [{"name": field, "type": of} for field, of in fields.items()]}


def json_object(**properties) -> dict:
    return {"type": "object", "properties": properties}


def source(data_format: str, schema) -> SchemaSource:
    return SchemaSource(data_format.removesuffix("_SR"), schema if isinstance(schema, str) else json.dumps(schema))


def test_base64_decimals_are_read_at_any_depth_and_in_keys(database, registry):
    money = {"type": "number", "title": CONNECT_DECIMAL, "connect.type": "bytes", "connect.parameters": {"scale": "2"}}
    entries = {"type": "array", "connect.type": "map", "items": json_object(key={"type": "string"}, value=money)}
    by_name = {"type": "object", "additionalProperties": {"oneOf": [{"type": "null"}, money]}}
    schema = json_object(p=money, raw=money, a={"type": "array", "items": json_object(m=by_name)}, e=entries)
    registry.add("t-value", source("JSON_SR", schema))
    registry.add("t-key", source("JSON_SR", money))
    columns = "k DECIMAL(4,2) KEY, p DECIMAL(38,2), raw BYTES, a ARRAY<STRUCT<m MAP<STRING, DOUBLE>>>"
    relation = stream(f"{columns}, e MAP<STRING, DECIMAL(4,2)>", "FORMAT='JSON_SR'")
    long = b64encode((10**37 + 1).to_bytes(16)).decode()
    nested = {"raw": "BBo=", "a": [{"m": {"x": "/w==", "y": None}}], "e": [{"key": "x", "value": "BBo="}]}
    documents = [{"p": long, **nested}, {"p": 1.5}, {"p": "1.50"}, {"p": "?"}]
    payloads = [ID_1 + json.dumps(document).encode() for document in documents] + [ID_1 + b"{"]
    rows, unreadable = decoded(database, relation, payloads, [b'\0\0\0\0\2"BBo="'] * 5, schemas=registry.for_logctl())
    assert rows[0] == (10.5, Decimal(f"{10**35}.01"), b"\4\x1a", [{"M": {"x": -0.01, "y": None}}], {"x": 10.5})
    assert ([row[1] for row in rows[1:]], unreadable.count) == ([1.5, 1.5], 2)


@pytest.mark.parametrize(("data_format", "start"), [("JSON", 0), ("JSON_SR", 5)])
def test_json_keys_have_the_bytes_of_ksqldb_unless_the_first_release_stored_them(
    database, registry, data_format, start
):
    def key(columns: dict[str, str], row: str, **settings) -> bytes:
        relation = relation_of({"N": "INTEGER"}, columns, "".join(columns), key_format=data_format, **settings)
        return encoded(database, relation, [f"{row}, 1"], schemas=registry.for_logctl())[0].key[start:]

    columns = {"M": "DECIMAL(10,8)", "S": 'STRUCT("A" DOUBLE[], "B" BIGINT)'}
    row = "0, {'A': [1e-4, NULL, -12.5e9, 2.5], 'B': 10000000}"
    assert key(columns, row) == b'{"M":0E-8,"S":{"A":[1.0E-4,null,-1.25E10,2.5],"B":10000000}}'
    assert key({"D": "DOUBLE"}, "1e10") == b"1.0E10"
    assert key({"D": "DOUBLE"}, "'-0.0'") == b"0.0"
    assert key({"D": "DOUBLE"}, "'-0.0'", version=FIRST_VERSION) == b"-0.0"
    assert key({"D": "DOUBLE"}, "1e10", version=FIRST_VERSION) == b"10000000000.0"
    assert key({"T": "VARCHAR"}, "'é\U0001f600\x1f\\u00ff'") == r'"é\uD83D\uDE00\u001F\\u00ff"'.encode()
    assert key({"T": "VARCHAR"}, "'\U0001f600'", version=FIRST_VERSION) == '"\U0001f600"'.encode()


def test_a_key_keeps_its_value_and_has_the_doubles_of_a_cast(database):
    generator = random.Random(1)
    numbers = [generator.choice((1, -1.25, generator.random())) * 10.0 ** generator.randint(-9, 24) for _ in range(200)]
    select = f"SELECT to_json(n), {value_text('n', 'DOUBLE', QueryRules())} FROM unnest(?::DOUBLE[]) t(n)"
    for document, wanted in database.execute(select, [numbers]).fetchall():
        assert with_java_numbers(document, ColumnType("DOUBLE")) == wanted
    for _ in range(200):
        text = "".join(generator.choices('\\u0af"\n\x1fé\U0001f600', k=8))
        assert json.loads(with_java_escapes(json.dumps(text, ensure_ascii=False).encode())) == text


@pytest.mark.slow
@pytest.mark.parametrize(
    ("data_format", "payload", "parts"),
    [
        ("AVRO", b"\2\xd4\x0f\2\2\xd4\x0f\2\4", ("timestamp-millis", "time-millis")),
        ("JSON_SR", b'{"T":1002,"S":{"C":1002,"D":2}}', ("data.Timestamp", "data.Time", "data.Date")),
    ],
)
def test_a_new_schema_has_milliseconds_and_only_a_query_cuts_a_value(tmp_path, registry, data_format, payload, parts):
    relations = {"S": stream("t TIMESTAMP, s STRUCT<c TIME, d DATE>", "VALUE_FORMAT='JSON'")}
    copy = plan(f"CREATE STREAM r WITH (VALUE_FORMAT='{data_format}') AS SELECT * FROM s", relations)
    schemas, document = registry.for_logctl(), json.dumps({"t": FINE, "s": {"c": FINE[11:], "d": 2}}).encode()
    with open_database(tmp_path, threads=1) as database:
        pipeline = QueryPipeline(database, copy, schemas)
        pipeline.step({"t": [chunk_of([document])]}, [("t", 0)], ())
        assert [record.value for record in pipeline.records()] == [ID_1 + payload]
        assert all(f'{part}"' in registry.version("R-value").source.text for part in parts)
        row = (datetime(1970, 1, 1, 0, 0, 1, 2000), {"C": time(0, 0, 1, 2000), "D": date(1970, 1, 3)})
        assert decoded(database, copy.sink, [ID_1 + payload], schemas=schemas)[0] == [row]
        with pytest.raises(OperationFailed, match="microseconds"):
            encoded(database, copy.sink, [f"'{FINE}', NULL"], schemas=schemas)
        text = f"CREATE STREAM k WITH (KEY_FORMAT='{data_format}') AS SELECT * FROM s PARTITION BY t"
        pipeline = QueryPipeline(database, plan(text, relations), schemas)
        pipeline.step({"t": [chunk_of([document])]}, [("t", 0)], ())
        with pytest.raises(OperationFailed, match=r"record key .* microseconds"):
            pipeline.records()


@pytest.mark.parametrize("data_format", ["AVRO", "JSON_SR"])
def test_the_first_release_and_its_subjects_keep_microseconds(database, registry, data_format):
    first = relation_of({"T": "TIMESTAMP"}, value_format=data_format, version=FIRST_VERSION)
    wider = relation_of({"T": "TIMESTAMP", "N": "INTEGER"}, value_format=data_format)
    for relation, row in ((first, f"'{FINE}'"), (wider, f"'{FINE}', 1")):
        [record] = encoded(database, relation, [row], schemas=registry.for_logctl())
        rows, _ = decoded(database, relation, [record.value], schemas=registry.for_logctl(), select="T")
        assert rows == [(datetime.fromisoformat(FINE),)]


@pytest.mark.parametrize(
    ("data_format", "schema", "keeps", "warns"),
    [
        ("AVRO", avro_record(t={"type": "long", "logicalType": "timestamp-millis"}), False, False),
        ("AVRO", avro_record(t=["null", {"type": "long", "logicalType": "timestamp-micros"}]), True, False),
        ("JSON_SR", json_object(t={"type": "string", "format": "date-time"}), True, False),
        ("AVRO", None, False, True),
        ("JSON", None, False, True),
    ],
)
def test_a_result_keeps_the_microseconds_of_a_schema_and_warns_of_others(registry, data_format, schema, keeps, warns):
    if schema:
        registry.add("t-value", source(data_format, schema))
    relations, lookup = {"S": stream("t TIMESTAMP", f"VALUE_FORMAT='{data_format}'")}, registry.for_logctl().latest_type
    copy = plan("CREATE STREAM r WITH (VALUE_FORMAT='AVRO') AS SELECT * FROM s", relations)
    copy = with_input_precision(copy, lookup)
    assert relation_from(relation_document(copy.sink)).value_options.keeps_microseconds == keeps
    assert ["R-value" in warning for warning in precision_warnings(copy, lookup)] == [True] * warns


def test_a_stored_query_names_its_former_keys_and_times():
    query = parse_statement("CREATE STREAM r WITH (VALUE_FORMAT='AVRO') AS SELECT * FROM s")
    rules = QueryRules(FIRST_VERSION)
    plan_query(query, {"S": stream("d DOUBLE KEY, t TIME", "FORMAT='JSON'")}, rules)
    assert rules.kept == {FormerRule.KEY_SPELLING, FormerRule.SCHEMA_TIMES}


ONEOF = 'syntax = "proto3"; message V { repeated W w = 1; } message W { oneof o { string p = 4; int32 q = 5; } }'
RECORDS = avro_record(u=["null", avro_record("n.Card", number="int"), avro_record("Gift", code="int")])
CHOICE = json_object(u={"oneOf": [json_object(a={"type": "integer"}), {"type": "string"}]})


@pytest.mark.parametrize(
    ("data_format", "schema", "refused", "named", "accepted"),
    [
        ("PROTOBUF", ONEOF, "w ARRAY<STRUCT<o_0 STRUCT<p STRING>>>", "W->O_0", "w ARRAY<STRUCT<p STRING, q INT>>"),
        ("PROTOBUF", ONEOF, "w ARRAY<STRUCT<o STRUCT<p STRING>>>", "W->O", "w ARRAY<STRUCT<o STRING, q INT>>"),
        ("AVRO", RECORDS, "u STRUCT<card STRUCT<number INT>>", "U", "u STRUCT<number INT, code INT>"),
        ("AVRO", avro_record(u=["int", "string"]), "u STRUCT<`int` INT>", "U", "u STRING, later STRUCT<a INT>"),
        ("JSON_SR", CHOICE, "u STRUCT<`io.confluent.connect.json.OneOf.field.1` STRING>", "U", "u STRUCT<a INT>"),
    ],
)
def test_a_struct_that_stands_for_a_union_is_refused(registry, data_format, schema, refused, named, accepted):
    registry.add("t-value", source(data_format, schema))
    lookup, properties = registry.for_logctl().latest_type, f"VALUE_FORMAT='{data_format}'"
    refuse_union_structs(stream(accepted, properties), lookup)
    with pytest.raises(UsageError, match=f"STRUCT {named} "):
        refuse_union_structs(stream(refused, properties), lookup)


def test_a_struct_that_was_declared_before_its_oneof_makes_records_unreadable(database, registry):
    registry.add("t-value", source("PROTOBUF", ONEOF))
    relation, schemas = stream("o STRUCT<p STRING, q INT>", "VALUE_FORMAT='PROTOBUF'"), registry.for_logctl()
    with_oneof, without_oneof = ID_1 + b"\2\2\x28\7", ID_1 + b"\0"
    rows, unreadable = decoded(database, relation, [with_oneof, without_oneof, with_oneof], schemas=schemas)
    assert (rows, unreadable.count) == ([(None,)], 2)
    assert "STRUCT O " in unreadable.reason
    assert decoded(database, relation._replace(version=FIRST_VERSION), [with_oneof], schemas=schemas)[0] == [(None,)]
