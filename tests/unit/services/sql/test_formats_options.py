"""The format properties of WITH, header columns, SOURCE, and Kafka Connect's forms of maps, keys and decimals."""

from __future__ import annotations

import json
import random

import pytest
from support.fakes.ksql import declare, plan, sink_columns
from support.fakes.sql_records import chunk_of, decoded, encoded
from support.ksql_cases.registry import Registry

from logctl.common.errors import LogctlError, UsageError
from logctl.schemas.registry_client import SchemaSource
from logctl.services.sql.model.continuous.pipeline import QueryPipeline
from logctl.services.sql.model.database import open_database
from logctl.services.sql.model.definitions import relation_document, relation_from
from logctl.services.sql.model.flink.known_parts import refuse_unknown_parts
from logctl.services.sql.model.formats.decoding import RowDecoder
from logctl.services.sql.model.formats.rules import record_parts
from logctl.services.sql.model.ksql.parsing import parse_statement
from logctl.services.sql.model.ksql.planning import plan_query
from logctl.services.sql.model.ksql.relations import is_declared_by
from logctl.services.sql.model.ksql.rules import FormerRule, QueryRules
from logctl.services.sql.model.ksql.values import values_query
from logctl.wire.record_chunk import BinaryColumn
from logctl.wire.records import header_section

HEADERS = "ARRAY<STRUCT<key STRING, value BYTES>> HEADERS"
ID_1 = b"\0\0\0\0\1"


@pytest.fixture(scope="module")
def database(tmp_path_factory):
    with open_database(tmp_path_factory.mktemp("spill"), threads=1) as opened:
        yield opened


@pytest.fixture
def registry():
    return Registry()


def statement(columns: str, properties: str) -> str:
    return f"CREATE STREAM s {f'({columns})' if columns else ''} WITH (KAFKA_TOPIC='t', {properties})"


def stream(columns: str, properties: str, registry=None):
    return declare(statement(columns, properties), registry and registry.for_logctl())


def stored_by_first_release(relation):
    added = ("key_options", "value_options", "header_columns", "is_source", "version")
    return relation_from({name: value for name, value in relation_document(relation).items() if name not in added})


def record(name: str = "R", **fields) -> dict:
    return {"type": "record", "name": name, "fields": [{"name": field, "type": of} for field, of in fields.items()]}


def avro(schema) -> SchemaSource:
    return SchemaSource("AVRO", json.dumps(schema))


def values(database, relation, *rows: str, registry=None) -> list[bytes | None]:
    return [each.value for each in encoded(database, relation, rows, schemas=registry and registry.for_logctl())]


def types(relation) -> dict[str, str]:
    return {column.name: column.type for column in relation.columns}


# ---- properties ------------------------------------------------------------------------------------------------------


@pytest.mark.parametrize(
    ("columns", "properties", "named"),
    [
        ("a INT, b INT", "VALUE_FORMAT='JSON', WRAP_SINGLE_VALUE=true", "one column"),
        ("a INT", "VALUE_FORMAT='PROTOBUF', WRAP_SINGLE_VALUE=false", "WRAP_SINGLE_VALUE=false"),
        ("a INT", "VALUE_FORMAT='DELIMITED', WRAP_SINGLE_VALUE='true'", "WRAP_SINGLE_VALUE=true"),
        ("a INT", "VALUE_FORMAT='JSON', WRAP_SINGLE_VALUE='no'", "TRUE or FALSE"),
        ("a INT", "VALUE_FORMAT='JSON', VALUE_DELIMITER=';'", "VALUE_DELIMITER"),
        ("a INT", "VALUE_FORMAT='DELIMITED', KEY_DELIMITER=';'", "KEY_DELIMITER"),
        ("a INT", "VALUE_FORMAT='DELIMITED', VALUE_DELIMITER='||'", "not a delimiter"),
        ("a INT", "VALUE_FORMAT='AVRO', VALUE_SCHEMA_FULL_NAME='a-b'", "not a schema's name"),
        ("a INT", "VALUE_FORMAT='AVRO', VALUE_SCHEMA_FULL_NAME='A', VALUE_AVRO_SCHEMA_FULL_NAME='A'", "older name"),
        ("a INT", "VALUE_FORMAT='AVRO', VALUE_SCHEMA_ID=1", "also lists them"),
        ("", "VALUE_FORMAT='JSON', VALUE_SCHEMA_ID=1", "VALUE_SCHEMA_ID"),
        ("a INT", "VALUE_FORMAT='AVRO', VALUE_PROTOBUF_NULLABLE_REPRESENTATION='WRAPPER'", "NULLABLE_REPRESENTATION"),
        ("`a b` INT", "VALUE_FORMAT='PROTOBUF_NOSR'", "field name a b"),
        (f"a INT, h {HEADERS}, g BYTES HEADER('x')", "VALUE_FORMAT='JSON'", "the same header"),
        (f"h {HEADERS}", "VALUE_FORMAT='JSON'", "no value columns"),
    ],
)
def test_a_property_that_can_have_no_effect_is_refused(columns, properties, named):
    with pytest.raises(UsageError, match=named):
        stream(columns, properties)


def test_options_survive_the_record_and_a_former_record_has_none():
    text = statement("k INT KEY, h BYTES HEADER('x'), a INT", "FORMAT='DELIMITED', KEY_DELIMITER='TAB'")
    relation = declare(text.replace("STREAM", "SOURCE STREAM"))
    assert relation_from(json.loads(json.dumps(relation_document(relation)))) == relation
    plain = statement("a INT", "VALUE_FORMAT='JSON'")
    assert is_declared_by(stored_by_first_release(declare(plain)), parse_statement(plain))
    assert not is_declared_by(
        declare(plain), parse_statement(plain.replace("'JSON'", "'JSON', WRAP_SINGLE_VALUE=false"))
    )


@pytest.mark.parametrize(
    ("columns", "properties", "named"),
    [("a INT", ", WRAP_SINGLE_VALUE=false", "WRAP_SINGLE_VALUE"), (f"a INT, h {HEADERS}", "", "HEADERS")],
)
def test_flink_refuses_by_name(columns, properties, named):
    with pytest.raises(UsageError, match=named):
        refuse_unknown_parts(stream(columns, f"VALUE_FORMAT='JSON'{properties}"))


@pytest.mark.parametrize(
    ("data_format", "payload"), [("JSON", b"[7]"), ("JSON_SR", ID_1 + b"[7]"), ("AVRO", ID_1 + b"\2\2\x0e\0")]
)
def test_an_unwrapped_value_is_bare_and_its_null_is_no_payload(database, registry, data_format, payload):
    relation = stream("a ARRAY<INT>", f"VALUE_FORMAT='{data_format}', WRAP_SINGLE_VALUE=false")
    assert values(database, relation, "[7]", "NULL", registry=registry) == [payload, None]
    assert decoded(database, relation, [payload], schemas=registry.for_logctl())[0] == [([7],)]


def test_a_result_inherits_the_delimiter_but_not_the_wrapping():
    relation = stream("a INT", "VALUE_FORMAT='DELIMITED', VALUE_DELIMITER='|', WRAP_SINGLE_VALUE=false")
    options = plan("CREATE STREAM r AS SELECT * FROM s", {"S": relation}).sink.value_options
    assert (options.delimiter, options.is_wrapped) == ("|", None)
    as_json = plan("CREATE STREAM r WITH (VALUE_FORMAT='JSON') AS SELECT * FROM s", {"S": relation})
    assert as_json.sink.value_options.delimiter is None


@pytest.mark.slow
@pytest.mark.parametrize("delimiter", ["|", "TAB", "SPACE", ".", "\\", "^", "]", "é", "''"])
def test_delimited_rows_come_back_with_any_delimiter(database, delimiter):
    relation = stream("a STRING, b DOUBLE, c STRING", f"VALUE_FORMAT='DELIMITED', VALUE_DELIMITER='{delimiter}'")
    generator = random.Random(delimiter)
    texts = ["".join(generator.choices('a|\t .\\^]é",\n', k=generator.randrange(4))) for _ in range(12)]
    rows = [(text, -1.5, other) for text, other in zip(texts, reversed(texts), strict=True)]
    payloads = values(database, relation, *(f"'{a}', {b}, '{c}'" for a, b, c in rows))
    assert decoded(database, relation, payloads)[0] == rows


def test_delimited_has_the_quotes_of_commons_csv_unless_the_first_release_stored_the_relation(database):
    relation, row = stream("a INT, b DOUBLE, c STRING, d STRING", "VALUE_FORMAT='DELIMITED'"), "-1, -2e7, '#x', 'y '"
    assert values(database, relation, row) == [b'"-1",-2.0E7,"#x","y "']
    assert values(database, stored_by_first_release(relation), row) == [b"-1,-20000000.0,#x,y "]
    assert decoded(database, relation, [b'"",,"",'])[0] == [(None, None, "", None)]


@pytest.mark.parametrize(
    ("data_format", "parts"),
    [
        ("AVRO", ['"name": "com.shop.Order"', '"name": "com.shop.Order_A"']),
        ("PROTOBUF", ["package com.shop;", "message Order {"]),
        ("JSON_SR", ['"title": "com.shop.Order"']),
    ],
)
def test_a_named_schema_is_registered_even_if_the_subject_has_the_columns(database, registry, data_format, parts):
    for properties in ("", ", VALUE_SCHEMA_FULL_NAME='com.shop.Order'"):
        relation = stream("a STRUCT<b INT>", f"VALUE_FORMAT='{data_format}'{properties}")
        values(database, relation, "{'B': 1}", registry=registry)
    assert all(part in registry.version("t-value").source.text for part in parts)


def test_the_name_selects_a_protobuf_message(database, registry):
    text = 'syntax = "proto3"; package p; message A { int32 a = 1; } message B { string b = 1; }'
    registry.add("t-value", SchemaSource("PROTOBUF", text))
    relation = stream("", "VALUE_FORMAT='PROTOBUF', VALUE_SCHEMA_FULL_NAME='p.B'", registry)
    assert values(database, relation, "'x'", registry=registry) == [ID_1 + b"\2\2\n\1x"]
    with pytest.raises(LogctlError, match="no message type C"):
        stream("", "VALUE_FORMAT='PROTOBUF', VALUE_SCHEMA_FULL_NAME='C'", registry)


def test_a_schema_id_gives_the_columns_in_their_case_and_the_schema_of_writes(database, registry):
    schema = record(id="int", note=["null", "string"], tier="int")
    schema["fields"][2]["default"] = 3
    registry.add("other-value", avro(schema))
    registry.add("t-value", avro(record(later="int")))
    source = stream("", "VALUE_FORMAT='AVRO', VALUE_SCHEMA_ID=1", registry)
    assert list(types(source)) == ["id", "note", "tier"]

    def sink(items: str):
        return plan(f"CREATE STREAM r WITH (VALUE_SCHEMA_ID=1) AS SELECT {items} FROM s", {"S": source}).sink

    assert values(database, sink("`id`, `tier`"), "1, NULL", registry=registry) == [ID_1 + b"\2\0\6"]
    assert registry.version("R-value").id == 1
    for items, named in (("`tier`", "id needs a value"), ("`id`, 1 x", "no field X"), ("'a' id", "INTEGER, not")):
        with pytest.raises(UsageError, match=named):
            registry.for_logctl().check_schema_id(record_parts(sink(items))[1])


@pytest.mark.parametrize(
    ("nullable", "payload", "row"),
    [
        ("", b"\x1a\3\n\1k", (0, "", {"k": 0})),
        ("OPTIONAL", b"\x08\0\x1a\3\n\1k", (0, None, {"k": None})),
        ("WRAPPER", b"\n\0\x1a\5\n\3\n\1k", (0, None, {"k": None})),
    ],
)
def test_protobuf_has_each_form_of_nulls_with_and_without_a_registry(database, registry, nullable, payload, row):
    option = f", VALUE_PROTOBUF_NULLABLE_REPRESENTATION='{nullable}'" * bool(nullable)
    for data_format, head in (("PROTOBUF_NOSR", b""), ("PROTOBUF", ID_1 + b"\0"))[: 1 + bool(nullable)]:
        relation = stream("a INT, b STRING, m MAP<STRING, INT>", f"VALUE_FORMAT='{data_format}'{option}")
        assert values(database, relation, "0, NULL, MAP {'k': NULL}", registry=registry) == [head + payload]
        wanted = (*row[:2], {"k": 0}) if (data_format, nullable) == ("PROTOBUF_NOSR", "OPTIONAL") else row
        assert decoded(database, relation, [head + payload], schemas=registry.for_logctl())[0] == [wanted]


def test_protobuf_without_a_registry_skips_later_fields_but_not_another_type(database):
    relation = stream("a INT", "VALUE_FORMAT='PROTOBUF_NOSR'")
    rows, unreadable = decoded(database, relation, [b"\x08\7\x12\1x", b"\n\1x", b"", b"\xff"])
    assert (rows, unreadable.count) == ([(7,), (0,)], 2)
    assert "field 1 does not have the type of A" in unreadable.reason


# ---- Kafka Connect's forms -------------------------------------------------------------------------------------------

AVRO_ENTRY = record("E", key=["null", "string"], value=["null", "int"]) | {"connect.internal.type": "MapEntry"}
JSON_ENTRY = {"type": "object", "properties": {"key": {"type": "string"}, "value": {"type": "integer"}}}
JSON_MAP = {"type": "array", "connect.type": "map", "items": JSON_ENTRY}
PROTOBUF_MAP = (
    'syntax = "proto3"; message R { message XEntry { string key = 1; int32 value = 2; } repeated XEntry m = 1; }'
)


@pytest.mark.parametrize(
    ("data_format", "source", "payload"),
    [
        ("AVRO", avro(record(m={"type": "array", "items": AVRO_ENTRY})), b"\2\2\2k\2\x0e\0"),
        ("PROTOBUF", SchemaSource("PROTOBUF", PROTOBUF_MAP), b"\0\n\5\n\1k\x10\7"),
        (
            "JSON_SR",
            SchemaSource("JSON", json.dumps({"properties": {"m": JSON_MAP}})),
            b'{"m":[{"key":"k","value":7}]}',
        ),
    ],
    ids=["avro", "protobuf", "json"],
)
def test_an_array_of_entries_is_a_map_and_stays_an_array_where_declared(
    database, registry, data_format, source, payload
):
    registry.add("t-value", source)
    as_map = stream("", f"VALUE_FORMAT='{data_format}'", registry)
    as_array = stored_by_first_release(
        stream("m ARRAY<STRUCT<key STRING, value INT>>", f"VALUE_FORMAT='{data_format}'")
    )
    for relation, value in ((as_map, {"k": 7}), (as_array, [{"KEY": "k", "VALUE": 7}])):
        assert decoded(database, relation, [ID_1 + payload], schemas=registry.for_logctl())[0] == [(value,)]
        written = "MAP {'k': 7}" if relation is as_map else str(value)
        assert values(database, relation, written, registry=registry) == [ID_1 + payload]


def test_the_last_entry_of_a_key_counts_and_an_entry_needs_a_key(database, registry):
    registry.add("t-value", SchemaSource("JSON", "{}"))
    maps = [[{"key": 1, "value": {"a": 1}}, {"key": 1, "value": {"A": 2}}], [], [{"value": None}], [7]]
    payloads = [ID_1 + json.dumps({"m": entries}).encode() for entries in maps]
    relation = stream("m MAP<STRING, STRUCT<a INT>>", "VALUE_FORMAT='JSON_SR'")
    rows, unreadable = decoded(database, relation, payloads, schemas=registry.for_logctl())
    assert (rows, unreadable.count) == ([({"1": {"A": 2}},), ({},)], 2)
    assert "without a key" in unreadable.reason


def test_a_key_that_is_a_record_is_one_column_and_keeps_its_form(database, registry):
    registry.add("t-key", avro(record(id="int")))
    source = stream("a INT", "KEY_FORMAT='AVRO', VALUE_FORMAT='JSON'", registry)
    copy = plan("CREATE STREAM r AS SELECT *, ROWKEY->id FROM s", {"S": source})
    assert sink_columns(copy) == 'ROWKEY STRUCT("ID" INTEGER) KEY, A INTEGER, ID INTEGER'
    encoded(database, copy.sink, ["{'ID': 1}, 2, 1"], schemas=registry.for_logctl())
    assert json.loads(registry.version("R-key").source.text)["fields"][0]["name"] == "ID"


def test_a_schema_that_is_no_record_is_unwrapped_only_in_its_own_topic(database, registry):
    registry.add("t-value", avro("int"))
    source = stream("", "VALUE_FORMAT='AVRO'", registry)
    assert is_declared_by(source, parse_statement(statement("", "VALUE_FORMAT='AVRO'")))
    assert decoded(database, source, [ID_1 + b"\x0e"], schemas=registry.for_logctl())[0] == [(7,)]
    sink = plan("CREATE STREAM r AS SELECT * FROM s", {"S": source}).sink
    assert values(database, stored_by_first_release(sink), "7", registry=registry)[0][5:] == b"\x0e"
    assert values(database, sink, "7", registry=registry)[0][5:] == b"\2\x0e"


def test_a_decimal_without_a_precision_has_38_digits_and_a_longer_decimal_is_named(database, registry):
    registry.add("t-value", avro(record(d={"type": "bytes", "logicalType": "decimal", "precision": 64, "scale": 2})))
    relation = stream("", "VALUE_FORMAT='AVRO'", registry)
    assert types(relation) == {"D": "DECIMAL(38,2)"}
    assert values(database, stream("d DECIMAL(3,1)", "VALUE_FORMAT='AVRO'"), "0.5", registry=registry) == [
        ID_1 + b"\x022"
    ]
    _, unreadable = decoded(database, relation, [ID_1 + b"\x22" + b"\x7f" * 17], schemas=registry.for_logctl())
    assert "too long for the type DECIMAL(38,2)" in unreadable.reason


def test_connect_s_json_schema_gives_the_order_of_columns_and_times_as_numbers(database, registry):
    moment = {"type": "integer", "title": "org.apache.kafka.connect.data.Timestamp", "connect.index": 1}
    properties = {"at": moment, "id": {"oneOf": [{"type": "null"}, {"type": "string"}], "connect.index": 0}}
    registry.add("t-value", SchemaSource("JSON", json.dumps({"type": "object", "properties": properties})))
    relation = stream("", "VALUE_FORMAT='JSON_SR'", registry)
    assert list(types(relation).items()) == [("ID", "VARCHAR"), ("AT", "TIMESTAMP")]
    assert values(database, relation, "NULL, '1970-01-01 00:00:01'", registry=registry) == [
        ID_1 + b'{"id":null,"at":1000}'
    ]


def test_an_int_of_json_sr_has_the_form_in_which_connect_sees_its_size(database, registry):
    values(database, stream("a INT", "VALUE_FORMAT='JSON_SR'"), "1", registry=registry)
    [_, integer] = json.loads(registry.version("t-value").source.text)["properties"]["A"]["oneOf"]
    assert integer == {"type": "integer", "connect.type": "int32"}


def test_an_avro_time_is_its_number_in_an_integer_column(database, registry):
    moment = {"type": "long", "logicalType": "timestamp-micros"}
    registry.add(
        "t-value",
        avro(record(at=["null", moment], days={"type": "array", "items": {"type": "int", "logicalType": "date"}})),
    )
    relation = stream("at BIGINT, days ARRAY<INT>", "VALUE_FORMAT='AVRO'")
    assert decoded(database, relation, [ID_1 + b"\2\x0e\2\4\0"], schemas=registry.for_logctl())[0] == [(7, [2])]


def test_the_json_value_null_is_a_tombstone_unless_the_first_release_stored_the_relation(database):
    relation = stream("a INT", "VALUE_FORMAT='JSON'")
    assert decoded(database, relation, [b"null", b"{  }"], select="_is_tombstone")[0] == [(True,), (False,)]
    assert decoded(database, stored_by_first_release(relation), [b"null"])[1].count == 1


# ---- keys, headers and read-only relations ---------------------------------------------------------------------------


@pytest.mark.parametrize("is_former", [False, True])
def test_a_record_without_a_key_gives_a_record_without_a_key(tmp_path, is_former):
    copy = plan("CREATE STREAM r AS SELECT * FROM s", {"S": stream("a INT KEY, b INT KEY, c INT", "FORMAT='JSON'")})
    copy = copy._replace(sink=stored_by_first_release(copy.sink)) if is_former else copy
    nulls = b'{"A":null,"B":null}'
    with open_database(tmp_path, threads=1) as database:
        pipeline = QueryPipeline(database, copy, None)
        pipeline.step({"t": [chunk_of([b"{}", b"{}"], [None, nulls])]}, [("t", 0)], ())
        assert [each.key for each in pipeline.records()] == [nulls if is_former else None, nulls]


def test_header_columns_come_last_and_hold_the_last_value_or_all_headers(database):
    sections = BinaryColumn.from_list([header_section([("x", b"1"), ("y", None), ("x", b"\xff")]), header_section([])])
    chunk = chunk_of([b'{"a": 1, "h": 5}', b'{"a": 2}'])._replace(headers=sections)
    entries = [{"KEY": "x", "VALUE": b"1"}, {"KEY": "y", "VALUE": None}, {"KEY": "x", "VALUE": b"\xff"}]
    for declared, wanted in (("BYTES HEADER('x')", [b"\xff", None]), (HEADERS, [entries, []])):
        relation = stream(f"h {declared}, a INT", "VALUE_FORMAT='JSON'")
        assert list(types(relation)) == ["A", "H"]
        assert RowDecoder(relation, None).decode(database, [chunk], "decoded").count == 0
        assert database.execute("SELECT a, h FROM decoded").fetchall() == list(enumerate(wanted, 1))


def test_no_insert_writes_a_source_or_a_header_column():
    text = statement("a INT", "VALUE_FORMAT='JSON'")
    other = declare(text.replace(" s ", " o ").replace("'t'", "'o'"))
    with_header = stream("a INT, h BYTES HEADER('x')", "VALUE_FORMAT='JSON'")
    for target, named in ((declare(text.replace("STREAM", "SOURCE STREAM")), "read-only"), (with_header, "header")):
        with pytest.raises(UsageError, match=named):
            plan("INSERT INTO s SELECT * FROM o", {"S": target, "O": other})
        with pytest.raises(UsageError, match=named):
            values_query(parse_statement("INSERT INTO s (a, h) VALUES (1, NULL)"), target, 0)
    assert values_query(parse_statement("INSERT INTO s VALUES (1)"), with_header, 0)


def test_insert_into_takes_a_written_number_that_its_decimal_column_holds():
    relations = {"S": stream("d DECIMAL(3,1)", "VALUE_FORMAT='JSON'")}
    relations["O"] = relations["S"]._replace(name="O", topic="o")
    assert plan("INSERT INTO s SELECT -12 AS d FROM o", relations).outputs[0].type == "DECIMAL(3,1)"
    with pytest.raises(UsageError, match="DECIMAL"):
        plan("INSERT INTO s SELECT 123 AS d FROM o", relations)


@pytest.mark.parametrize(
    ("key", "columns", "former"),
    [
        ("y", "Y X Z K", "Y K X Z"),
        ("x + 1", "KSQL_COL_0 X Y Z K", "KSQL_COL_0 K X Y Z"),
        ("NULL", "X Y Z K", "K X Y Z"),
    ],
)
def test_with_partition_by_the_former_key_follows_the_values(key, columns, former):
    relations = {"S": stream("k INT KEY, x INT, y INT, z INT", "VALUE_FORMAT='JSON'")}
    query = parse_statement(f"CREATE STREAM r AS SELECT * FROM s PARTITION BY {key}")
    for version, wanted in ((2, columns), (1, former)):
        rules = QueryRules(version)
        assert list(types(plan_query(query, relations, rules).sink)) == wanted.split()
    assert rules.kept == {FormerRule.PARTITIONED_STAR}


def test_partition_by_names_a_key_that_is_rowtime_and_keeps_the_positions_of_a_join():
    assert sink_columns(plan("CREATE STREAM r AS SELECT * FROM clicks PARTITION BY ROWTIME")).startswith("KSQL_COL_0 ")
    joined = plan("CREATE STREAM r AS SELECT * FROM clicks c JOIN shops s ON c.shop = s.id PARTITION BY town")
    positions = "{0}_ROWTIME {0}_ROWPARTITION {0}_ROWOFFSET".format
    assert list(types(joined.sink)) == f"S_TOWN C_PAGE C_SHOP {positions('C')} {positions('S')} S_ID".split()


@pytest.mark.parametrize(
    ("columns", "data_format", "kept"),
    [
        ("a INT KEY, b INT KEY, c INT", "JSON", {FormerRule.KEY_OF_NULLS}),
        ("a INT", "DELIMITED", {FormerRule.FEWER_QUOTES}),
        ("k INT KEY, rowval INT", "AVRO", {FormerRule.BARE_ROWVAL}),
        ("k INT KEY, a INT", "AVRO", set()),
    ],
)
def test_a_former_query_names_the_bytes_that_would_differ(columns, data_format, kept):
    rules, source = QueryRules(1), stream(columns, f"FORMAT='{data_format}'")
    plan_query(parse_statement("CREATE STREAM r AS SELECT * FROM s"), {"S": source}, rules)
    assert rules.kept == kept
