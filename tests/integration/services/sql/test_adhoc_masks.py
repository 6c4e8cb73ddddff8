"""A masking rule hides its field from an ad-hoc query, and changes no other field."""

from __future__ import annotations

import json
from datetime import UTC, datetime
from decimal import Decimal

import pytest
from confluent_kafka import Producer
from confluent_kafka.schema_registry import Schema, SchemaRegistryClient
from confluent_kafka.schema_registry.avro import AvroSerializer
from confluent_kafka.serialization import SerializationContext
from google.protobuf import message_factory
from support.clients.filled_topics import fill
from support.clusters.registry import running_registry

from logctl.admin.contexts.session import ClusterTarget, open_session
from logctl.common.errors import OperationFailed
from logctl.embedded import Node
from logctl.schemas.formats import parse
from logctl.services.sql.admin.adhoc_query import ask
from logctl.services.sql.admin.answer import SqlOptions
from logctl.services.sql.model.continuous.plan import SqlColumn, SqlRelation

PROTOBUF = """syntax = "proto3"; import "google/type/date.proto";
message M { uint64 u = 1; string card_no = 2; int32 z = 3; google.type.Date born = 4; map<string, int32> pins = 5; }"""
MONEY = {"type": "bytes", "logicalType": "decimal", "precision": 30, "scale": 2}


def record_type(name: str, **fields) -> dict:
    return {"type": "record", "name": name, "fields": [{"name": key, "type": kind} for key, kind in fields.items()]}


def avro_values(client: SchemaRegistryClient) -> list[bytes]:
    # The branches are alike, so that `record consume --decode` names the branch.
    payment = ["null", *(record_type(name, number="long", limit=MONEY) for name in ("Gift", "Card"))]
    moment = {"type": "long", "logicalType": "timestamp-millis"}
    owner = record_type("Owner", pin="int", credit=MONEY)
    schema = record_type("R", card="string", f="double", g="float", b="bytes", d=MONEY, t=moment, o=owner, p=payment)
    money = Decimal("1234567890123456789.01")
    datum = {"card": "4111", "g": 0.1, "b": b"\xff\0a", "d": money, "t": datetime(2026, 1, 1, tzinfo=UTC)}
    datum |= {"o": {"pin": 4111, "credit": money}, "p": ("Card", {"number": 4111, "limit": money})}
    serialize = AvroSerializer(client, json.dumps(schema))
    return [serialize(datum | {"f": f}, SerializationContext("av", "value")) for f in (1.5, float("inf"))]


def protobuf_values(client: SchemaRegistryClient) -> list[bytes]:
    header = b"\0" + client.register_schema("pb-value", Schema(PROTOBUF, "PROTOBUF")).to_bytes(4) + b"\0"
    message = message_factory.GetMessageClass(parse("PROTOBUF", PROTOBUF).descriptor.message_types_by_name["M"])
    full = message(u=2**63, card_no="4111", born={"year": 1987, "month": 1, "day": 2}, pins={"a": 4111, "b": 2})
    return [header + one.SerializeToString() for one in (message(u=1), full)]


@pytest.fixture(scope="module")
def target():
    with Node() as node, running_registry() as registry, SchemaRegistryClient({"url": registry.url}) as client:
        plain = [b'{"card": "4111", "n": 1}', b'{"card": "4111", "card": "4111", "n": 2}', b'{"card": "4111']
        for topic, values in (("av", avro_values(client)), ("pb", protobuf_values(client)), ("plain", plain)):
            fill(node.bootstrap_servers, topic, [(None, value) for value in values])
        producer = Producer({"bootstrap.servers": node.bootstrap_servers})
        schema = Schema(json.dumps(record_type("H", n="int", card="string")), "AVRO")
        fill(node.bootstrap_servers, "headed", [])
        header = b"\0" + client.register_schema("headed-value", schema).to_bytes(4)
        producer.produce("headed", b"\0\x084111", headers={"__value_schema_id": header})
        assert producer.flush(30) == 0
        yield ClusterTarget(node.bootstrap_servers, services={"registry": registry.url})


def answered(target, text, *masks, declared=lambda name: None, strict=False):
    with open_session(target, 30) as opened, ask(opened, text, SqlOptions(masks=masks, strict=strict), declared) as one:
        return [row for batch in one.batches() for row in batch], one.notices, one.columns


@pytest.mark.parametrize(
    ("text", "rule"),
    [
        ("SELECT * EXCLUDE (card) FROM av", "value:$.card"),
        ("SELECT o.credit, d FROM av", "value:$.o.pin"),
        ("SELECT * EXCLUDE (card_no) FROM pb", "value:$.card_no"),
        ("SELECT * EXCLUDE (card_no) FROM pb", "value:$.cardNo"),
    ],
)
def test_other_fields_keep_their_values_and_types(target, text, rule):
    assert answered(target, text, rule) == answered(target, text)


@pytest.mark.parametrize(
    ("value", "topic", "rule"),
    [
        ("o.pin", "av", "value:$..pin"),
        ("p ->> 'number'", "av", "value:$.p.number"),
        ("p ->> 'number'", "av", "value:$.p.Card.number"),
        ("card_no", "pb", "value:$.cardNo"),
        ("z", "pb", "value:$.z"),
        ("born", "pb", "value:$.born.year"),
        ("pins['a']", "pb", "value:$.pins.a"),
    ],
)
def test_each_spelling_of_a_rule_masks(target, value, topic, rule):
    assert answered(target, f"SELECT {value} FROM {topic} WHERE _offset = 1", rule)[:2] == ([("***",)], [])


@pytest.mark.parametrize("stream", [None, SqlRelation("PLAIN", "STREAM", "plain", (SqlColumn("N", "INTEGER"),))])
def test_values_that_are_masked_whole_are_counted(target, stream):
    query = target, "SELECT n FROM plain", "value:$.card"
    rows, [notice], _ = answered(*query, declared=lambda name: stream)
    assert rows == [(1,), (None,), (None,)]
    assert "2 records could not be read" in notice
    assert "offset 1: the whole value is masked" in notice
    with pytest.raises(OperationFailed, match="whole value is masked"):
        answered(*query, declared=lambda name: stream, strict=True)


@pytest.mark.parametrize(("masks", "card"), [((), "4111"), (("$.card",), "***"), (("header:*",), "4111")])
def test_a_declared_stream_finds_the_schema_id_in_a_header(target, masks, card):
    columns = SqlColumn("N", "INTEGER"), SqlColumn("CARD", "VARCHAR")
    stream = SqlRelation("HEADED", "STREAM", "headed", columns, value_format="AVRO")
    assert answered(target, "SELECT n, card FROM headed", *masks, declared=lambda name: stream)[0] == [(0, card)]
