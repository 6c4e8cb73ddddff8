"""Avro, Protobuf and JSON Schema in streams and tables, against confluent-kafka's serializers and deserializers."""

from __future__ import annotations

import json
from datetime import UTC, date, datetime, time
from decimal import Decimal

import pytest
from confluent_kafka.schema_registry import SchemaRegistryClient
from confluent_kafka.schema_registry.avro import AvroDeserializer, AvroSerializer
from confluent_kafka.schema_registry.json_schema import JSONDeserializer, JSONSerializer
from confluent_kafka.schema_registry.protobuf import ProtobufDeserializer, ProtobufSerializer
from confluent_kafka.serialization import SerializationContext
from google.protobuf import message_factory
from support.clusters.registry import running_registry
from support.fakes.sql_records import decoded, encoded, relation_of
from support.ports import free_port

from logctl.admin.contexts.session import open_session
from logctl.admin.contexts.target import ClusterTarget
from logctl.common.errors import OperationFailed, Unreachable
from logctl.schemas.formats import parse
from logctl.services.sql.admin.registry_schemas import registry_schemas
from logctl.services.sql.model.database import open_database
from logctl.services.sql.model.formats.decoding import UnreadableRecords
from logctl.services.sql.model.formats.encoding import RowEncoder
from logctl.services.sql.model.formats.rules import record_parts
from logctl.services.sql.model.schema_columns import CONNECT_DECIMAL
from logctl.wire.record_chunk import BinaryColumn

FORMATS = ["AVRO", "PROTOBUF", "JSON_SR"]


@pytest.fixture(scope="module")
def database(tmp_path_factory):
    with open_database(tmp_path_factory.mktemp("spill"), threads=1) as opened:
        yield opened


@pytest.fixture(scope="module")
def registry():
    with running_registry() as running:
        yield running


@pytest.fixture
def client(registry):
    with SchemaRegistryClient({"url": registry.url}) as opened:
        yield opened


@pytest.fixture
def schemas(registry):
    with open_session(ClusterTarget(services={"registry": registry.url}, broker_optional=True), 30) as session:
        yield registry_schemas(session)


@pytest.fixture
def topic(request) -> str:
    return "".join(filter(str.isalnum, request.node.name))


def record_schema(**fields) -> str:
    return json.dumps({"type": "record", "name": "R", "fields": [{"name": n, "type": t} for n, t in fields.items()]})


def message_class(text: str, name: str):
    return message_factory.GetMessageClass(parse("PROTOBUF", text).descriptor.message_types_by_name[name])


def declared(schemas, topic: str):
    data_format, columns = schemas.columns_of_subject(f"{topic}-value")
    return relation_of({name: kind for name, kind, _ in columns}, topic=topic, value_format=data_format)


def avro_case(client):
    schema = record_schema(
        id="long",
        price={"type": "bytes", "logicalType": "decimal", "precision": 30, "scale": 20},
        at={"type": "long", "logicalType": "timestamp-millis"},
        data=["null", "bytes"],
        tags={"type": "map", "values": {"type": "array", "items": {"type": "enum", "name": "E", "symbols": ["A"]}}},
    )
    price, at = Decimal("-0.12345678901234567891"), datetime(2026, 1, 31, tzinfo=UTC)
    value = {"id": 2**63 - 1, "price": price, "at": at, "data": b"\xff", "tags": {"t": ["A"]}}
    types = ["BIGINT", "DECIMAL(30,20)", "TIMESTAMP", "BLOB", "MAP(VARCHAR, VARCHAR[])"]
    row = (2**63 - 1, price, datetime(2026, 1, 31), b"\xff", {"t": ["A"]})
    return AvroSerializer(client, schema), AvroDeserializer(client), value, types, row


def protobuf_case(client):
    order = message_class(
        """syntax = "proto3"; import "google/protobuf/timestamp.proto"; import "google/protobuf/wrappers.proto";
        message Order {
          enum Tier { NONE = 0; GOLD = 1; }
          message Line { float rate = 1; }
          uint64 id = 1; int32 zero = 2; optional string unset = 3; Tier tier = 4; repeated Line lines = 5;
          google.protobuf.Timestamp at = 6; google.protobuf.BoolValue flag = 7; map<int32, bytes> parts = 8;
        }""",
        "Order",
    )
    value = order(id=2**64 - 1, tier=1, lines=[{"rate": 0.1}], at={"seconds": 1}, flag={}, parts={7: b"\xff"})
    types = ["DECIMAL(20,0)", "INTEGER", "VARCHAR", "VARCHAR", 'STRUCT("rate" DOUBLE)[]', "TIMESTAMP", "BOOLEAN"]
    row = (2**64 - 1, 0, None, "GOLD", [{"rate": 0.1}], datetime(1970, 1, 1, 0, 0, 1), False, {"7": b"\xff"})
    return ProtobufSerializer(order, client), ProtobufDeserializer(order), value, [*types, "MAP(VARCHAR, BLOB)"], row


def json_case(client):
    properties = {
        "id": {"type": "integer"},
        "rate": {"oneOf": [{"type": "null"}, {"type": "number"}]},
        "place": {"$ref": "#/definitions/place"},
        "tags": {"type": "array", "items": {"enum": ["a"]}},
        "absent": {"type": "boolean"},
    }
    place = {"type": "object", "properties": {"since": {"type": "string", "format": "date"}}}
    schema = json.dumps({"title": "Order", "type": "object", "properties": properties, "definitions": {"place": place}})
    value = {"id": 2**53 + 1, "rate": 0.5, "place": {"since": "2026-01-31"}, "tags": ["a"]}
    types = ["BIGINT", "DOUBLE", 'STRUCT("since" DATE)', "VARCHAR[]", "BOOLEAN"]
    row = (2**53 + 1, 0.5, {"since": date(2026, 1, 31)}, ["a"], None)
    return JSONSerializer(schema, client), JSONDeserializer(schema), value, types, row


@pytest.mark.parametrize("case", [avro_case, protobuf_case, json_case])
def test_a_serializers_records_are_read_and_rows_are_written_in_its_schema(database, client, schemas, topic, case):
    serialize, deserialize, value, types, row = case(client)
    context = SerializationContext(topic, "value")
    payload = serialize(value, context)
    relation = declared(schemas, topic)
    assert [column.type for column in relation.columns] == types
    relation = relation._replace(columns=tuple(one._replace(name=one.name.upper()) for one in relation.columns))
    rows, unreadable = decoded(database, relation, [payload, None, payload + b"\xff"], schemas=schemas)
    assert (rows, unreadable.count, unreadable.offset) == ([row, (None,) * len(row)], 1, 2)

    written, tombstone = RowEncoder(relation, schemas).encode(database, "decoded")
    assert (deserialize(written.value, context), tombstone.value) == (value, None)
    assert client.get_versions(f"{topic}-value") == [1]


@pytest.mark.parametrize("case", [avro_case, protobuf_case, json_case])
def test_json_transform_reads_every_field_with_the_types_of_a_schema_id(database, client, schemas, topic, case):
    serialize, _, value, _, row = case(client)
    payload = serialize(value, SerializationContext(topic, "value"))
    documents, errors = schemas.to_json(BinaryColumn.from_list([payload, b"plain", None]))
    document, *others = documents.to_list()
    assert (others, errors) == ([b"plain", None], {})
    structure = json.dumps({name: kind for name, kind, _ in schemas.columns_of_id(int.from_bytes(payload[1:5]))})
    [(fields,)] = database.execute("SELECT json_transform(?, ?)", [document.decode(), structure]).fetchall()
    assert [field is None for field in fields.values()] == [field is None for field in row]
    assert fields["id"] == row[0]


COLUMNS = {
    "B": ("BOOLEAN", "false"),
    "I": ("INTEGER", "0"),
    "L": ("BIGINT", "-9223372036854775808"),
    "X": ("DOUBLE", "0.1::DOUBLE + 0.2"),
    "S": ("VARCHAR", "'é\"'"),
    "Y": ("BLOB", "'\\xFF'"),
    "P": ("DECIMAL(30,20)", "'-0.12345678901234567891'"),
    "D": ("DATE", "'1969-12-31'"),
    "T": ("TIME", "'12:00:00.001'"),
    "AT": ("TIMESTAMP", "'2026-01-31 12:00:00.001'"),
    "N": ('STRUCT("M" MAP(VARCHAR, BIGINT), "A" STRUCT("X" DECIMAL(4,0))[])', "{M: MAP {'map': 1}, A: [{X: 128}]}"),
}


@pytest.mark.parametrize("data_format", FORMATS)
def test_every_type_gets_a_schema_that_a_deserializer_reads(database, client, schemas, topic, data_format):
    relation = relation_of({name: kind for name, (kind, _) in COLUMNS.items()}, topic=topic, value_format=data_format)
    rows = [", ".join(literal for _, literal in COLUMNS.values()), ", ".join(["NULL"] * len(COLUMNS))]
    values = [record.value for record in encoded(database, relation, rows, schemas=schemas)]
    written = database.execute("SELECT * EXCLUDE (ROWTIME, _is_tombstone, WINDOWSTART) FROM given").fetchall()
    assert schemas.declared_type(value := record_parts(relation)[1])[0] == data_format
    assert str(schemas.declared_type(value)[1]) == str(value.root_type)
    assert decoded(database, relation, values, schemas=schemas) == (written, UnreadableRecords())
    assert [record.value for record in encoded(database, relation, rows, schemas=schemas)] == values

    text, context = client.get_latest_version(f"{topic}-value").schema.schema_str, SerializationContext(topic, "value")
    if data_format == "AVRO":
        expected = dict(zip(COLUMNS, written[0], strict=True))
        assert AvroDeserializer(client)(values[0], context) == expected | {"AT": expected["AT"].replace(tzinfo=UTC)}
        assert AvroDeserializer(client)(values[1], context) == dict.fromkeys(COLUMNS)
    elif data_format == "JSON_SR":
        found, nulls = (JSONDeserializer(text)(value, context) for value in values)
        assert (found["L"], found["AT"], nulls) == (-(2**63), 1769860800001, dict.fromkeys(COLUMNS))
    else:
        found, nulls = (ProtobufDeserializer(message_class(text, "Value"))(value, context) for value in values)
        assert (found.L, found.D.year, found.AT.nanos, found.N.A[0].X.value) == (-(2**63), 1969, 10**6, b"\0\x80")
        assert (found.HasField("I"), nulls.HasField("I")) == (True, False)


def test_a_json_schema_is_annotated_for_java_and_an_earlier_spelling_is_kept(database, registry, schemas, topic):
    """Confluent's deserializer and converter 8.1.5 read these properties as a map, a decimal, bytes and a time."""
    kinds = {"M": "MAP(VARCHAR, BOOLEAN)", "P": "DECIMAL(4,2)", "Y": "BLOB", "T": "TIME"}
    decimal = {"title": CONNECT_DECIMAL, "connect.parameters": {"connect.decimal.precision": "4", "scale": "2"}}
    earlier = {
        "M": {"type": ["object", "null"], "additionalProperties": {"type": ["boolean", "null"]}},
        "P": {"type": ["number", "null"], **decimal},
        "Y": {"type": ["string", "null"], "contentEncoding": "base64"},
        "T": {"type": ["string", "null"], "format": "time"},
    }
    schema = {"title": "Value", "type": "object", "properties": earlier, "additionalProperties": False}
    prefix = b"\0" + registry.register(f"{topic}-value", schema, "JSON").to_bytes(4)

    def written(topic: str, columns: dict[str, str]) -> bytes:
        relation = relation_of(columns, topic=topic, value_format="JSON_SR")
        return encoded(database, relation, [", ".join(["NULL"] * len(columns))], schemas=schemas)[0].value

    assert written(topic, kinds) == prefix + b'{"M":null,"P":null,"Y":null,"T":null}'
    written(topic, kinds | {"B": "BOOLEAN"})
    assert registry.get(f"/subjects/{topic}-value/versions/2/schema")["properties"].items() > earlier.items()

    written(f"{topic}-new", kinds)
    properties = registry.get(f"/subjects/{topic}-new-value/versions/1/schema")["properties"]
    assert [properties[name]["oneOf"][1]["connect.type"] for name in "MPY"] == ["map", "bytes", "bytes"]
    assert properties["T"]["oneOf"][1]["title"] == "org.apache.kafka.connect.data.Time"


@pytest.mark.parametrize("data_format", FORMATS)
@pytest.mark.parametrize(
    ("keys", "literals", "expected"),
    [
        ({"K": "VARCHAR"}, "'{a,'", ("{a,",)),
        ({"K": "BLOB"}, "'a'", (b"a",)),
        ({"K": 'STRUCT("K" TIME)'}, "{K: '01:00'}", ({"K": time(1)},)),
        ({"K": "BIGINT", "L": "DOUBLE[]"}, "NULL, [1.5]", (None, [1.5])),
    ],
    ids=["text", "bytes", "struct", "two"],
)
def test_keys_are_read_as_they_were_written(database, schemas, topic, data_format, keys, literals, expected):
    relation = relation_of({"N": "BIGINT"}, keys, topic, key_format=data_format, window_size_ms=10)
    (record,) = encoded(database, relation, [f"{literals}, 1"], schemas=schemas)
    assert decoded(database, relation, [record.value], [record.key], schemas=schemas)[0] == [(*expected, 1)]


@pytest.mark.parametrize(
    ("schema", "value", "name"), [('"long"', 7, "ROWKEY"), (record_schema(id="long"), {"id": 7}, "id")]
)
def test_a_single_avro_key_is_a_primitive_or_a_record(database, client, schemas, schema, value, name):
    topic = f"key-{name}"
    key = AvroSerializer(client, schema)(value, SerializationContext(topic, "key"))
    assert schemas.columns_of_subject(f"{topic}-key") == ("AVRO", ((name, "BIGINT", False),))
    relation = relation_of({"N": "BIGINT"}, {"ID": "BIGINT"}, topic, key_format="AVRO")
    assert decoded(database, relation, [b"{}"], [key], schemas=schemas)[0] == [(7, None)]
    assert encoded(database, relation, ["7, 1"], schemas=schemas)[0].key == key


def test_records_of_several_versions_are_read_and_others_are_counted(database, client, schemas, topic):
    context = SerializationContext(topic, "value")
    old = AvroSerializer(client, record_schema(a="int", b="string"))({"a": 1, "b": "x"}, context)
    new = AvroSerializer(client, record_schema(a="long"))({"a": 2**40}, context)
    relation = relation_of({"A": "BIGINT", "B": "VARCHAR"}, value_format="AVRO")
    assert decoded(database, relation, [old, new], schemas=schemas)[0] == [(1, "x"), (2**40, None)]
    reasons = [decoded(database, relation, [bad], schemas=schemas)[1].reason for bad in (old[:-1], b"\0\1\0\0\0", b"x")]
    assert reasons == [
        "the record value cannot be decoded: the record data does not match its Avro schema: field $.b: "
        "the Avro data ends too early",
        "the record value cannot be decoded: the schema registry has no schema with the id 16777216",
        "the record value does not begin with a schema id, as the format AVRO needs",
    ]


@pytest.mark.parametrize("odd", ["none", "version", "damaged", "text"])
def test_thousands_of_avro_records_are_read_beside_an_odd_one(database, client, schemas, topic, odd):
    context = SerializationContext(topic, "value")
    usual = AvroSerializer(client, record_schema(a="int", b="string"))({"a": 1, "b": "x"}, context)
    other = AvroSerializer(client, record_schema(a="long"))({"a": 1}, context)
    values = [usual] * 3000 + [None, {"version": other, "damaged": usual[:-1], "text": usual[:-1] + b"\xff"}.get(odd)]
    relation = relation_of({"A": "BIGINT", "B": "VARCHAR"}, value_format="AVRO")
    rows, unreadable = decoded(database, relation, values, schemas=schemas, select="count(A), count(B), count(*)")
    expected = {"none": (3000, 3000, 3002), "version": (3001, 3000, 3002)}.get(odd, (3000, 3000, 3001))
    assert (rows, unreadable.count) == ([expected], 3002 - expected[2])


def test_the_columns_of_a_protobuf_id_are_those_of_the_message_in_use(client, schemas, topic):
    second = message_class('syntax = "proto3"; message A { bool a = 1; } message B { B next = 1; sint64 n = 2; }', "B")
    payload = ProtobufSerializer(second, client)(second(next={"n": -1}), SerializationContext(topic, "value"))
    documents, errors = schemas.to_json(BinaryColumn.from_list([payload, payload + b"\x18\x01"]))
    assert documents.to_list() == [b'{"next":{"next":null,"n":-1},"n":0}', None]
    assert errors == {1: "the record's key or value has fields that the Protobuf message B does not define"}
    assert [column[:2] for column in schemas.columns_of_id(int.from_bytes(payload[1:5]))] == [
        ("next", "JSON"),
        ("n", "BIGINT"),
    ]


@pytest.mark.parametrize(
    ("data_format", "column_type", "literal", "message"),
    [
        ("JSON_SR", "DOUBLE[]", "['inf']", "DOUBLE value Infinity"),
        ("PROTOBUF", "BIGINT[]", "[NULL]", r"field \$.A\[0\]"),
        ("AVRO", "DATE", "'12026-01-01'", "12026-01-01"),
    ],
    ids=["JSON_SR", "PROTOBUF", "AVRO"],
)
def test_a_row_outside_its_schema_is_an_error(database, schemas, topic, data_format, column_type, literal, message):
    relation = relation_of({"A": column_type}, topic=topic, value_format=data_format)
    with pytest.raises(OperationFailed, match=f"cannot be written as {data_format}: .*{message}"):
        encoded(database, relation, [literal], schemas=schemas)


def test_a_missing_subject_has_no_columns(schemas):
    assert schemas.columns_of_subject("missing-value") is None


def test_a_registry_that_is_away_is_no_fault_of_a_record(database):
    target = ClusterTarget(services={"registry": f"http://127.0.0.1:{free_port()}"}, broker_optional=True)
    relation = relation_of({"A": "BIGINT"}, value_format="AVRO")
    with open_session(target, 0.2) as session, pytest.raises(Unreachable):
        decoded(database, relation, [b"\0\0\0\0\1\2"], schemas=registry_schemas(session))
