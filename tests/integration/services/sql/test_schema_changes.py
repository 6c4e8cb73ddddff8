"""Streams, tables and queries over subjects whose schemas change, against a node and a registry."""

from __future__ import annotations

import json
import re
import shlex
from collections.abc import Iterator

import pytest
from confluent_kafka import Producer
from confluent_kafka.schema_registry import Schema, SchemaRegistryClient
from confluent_kafka.schema_registry.protobuf import ProtobufSerializer
from confluent_kafka.serialization import SerializationContext
from google.protobuf import message_factory
from support.clients.sql_statements import ORDERS, order
from support.clusters.registry import running_registry
from support.clusters.sql_service import PATIENCE_S, SqlServiceProcess
from support.waiting import wait_until

from logctl.schemas.formats import parse

FIRST = """syntax = "proto3"; package shop;
message Customer { message Home { string city = 1; } string name = 1; Home home = 2; int32 old = 3; }"""
SECOND = """syntax = "proto3"; package shop;
enum Tier { BASIC = 0; GOLD = 1; }
message Contact { string mail = 1; }
message Customer {
  message Home { string city = 1; int32 floor = 2; }
  string name = 1; Home home = 2; int32 renamed = 3; Tier tier = 4; repeated Contact contacts = 5; bool blocked = 6;
  optional int32 age = 7;
}"""
CUSTOMERS = "CREATE TABLE c (id STRING PRIMARY KEY) WITH (KAFKA_TOPIC='orders', VALUE_FORMAT='PROTOBUF')"
NAMED = CUSTOMERS.replace("'PROTOBUF'", "'PROTOBUF', VALUE_SCHEMA_FULL_NAME='shop.Customer'")


@pytest.fixture
def registry_url(operator) -> Iterator[str]:
    with running_registry() as registry:
        yield registry.url


@pytest.fixture
def client(registry_url) -> Iterator[SchemaRegistryClient]:
    with SchemaRegistryClient({"url": registry_url}) as opened:
        yield opened


@pytest.fixture
def sql(operator, registry_url):
    return lambda text, *flags, code=0: operator.sql(text, "--registry", registry_url, *flags, code=code)


@pytest.fixture
def customers(operator, client) -> None:
    client.set_compatibility("orders-value", "NONE")
    producer = Producer({"bootstrap.servers": operator.address})
    for text, name, fields in ((FIRST, "a", {"old": 7}), (SECOND, "b", {"renamed": 8})):
        customer = message_factory.GetMessageClass(parse("PROTOBUF", text).descriptor.message_types_by_name["Customer"])
        value = customer(name=name, home={"city": "x"}, **fields)
        payload = ProtobufSerializer(customer, client)(value, SerializationContext("orders", "value"))
        producer.produce("orders", payload, name)
    assert producer.flush(PATIENCE_S) == 0


def test_older_protobuf_records_get_the_defaults_of_added_fields(sql, customers) -> None:
    sql(NAMED, "-y")
    for source, floor, count in (("orders", "home.floor", "len"), ("c", "home->floor", "ARRAY_LENGTH")):
        columns = f"name, tier, {floor}, {count}(contacts), age, renamed"
        found = sql(f"SELECT {columns} FROM {source} WHERE blocked = false", "-o", "csv", "--no-headers")
        assert sorted(found.out.split()) == ["a,BASIC,0,0,,", "b,BASIC,0,0,,8"]
    alone = sql("SELECT blocked, home.floor FROM orders WHERE _key = 'a' LIMIT 1", "-o", "csv", "--no-headers")
    assert alone.out.split() == ["false,0"]


def test_a_declaration_with_a_message_that_no_record_has_names_the_right_message(sql, customers) -> None:
    assert "VALUE_SCHEMA_FULL_NAME='shop.Customer'" in sql(CUSTOMERS, "-y").err
    assert "SCHEMA_FULL_NAME" not in sql(NAMED.replace("CREATE", "CREATE OR REPLACE"), "-y").err
    listed = CUSTOMERS.replace("c (id STRING PRIMARY KEY", "d (id STRING PRIMARY KEY, name STRING")
    assert "SCHEMA_FULL_NAME" not in sql(listed, "-y").err


def result(column: str) -> str:
    return f"CREATE STREAM owed WITH (VALUE_FORMAT='AVRO') AS SELECT {column} AS total FROM orders"


def follow(operator, advice: str, registry_url: str) -> None:
    [command] = re.findall(r"`logctl (schema [^`]+)`", advice)
    operator.run(*shlex.split(command), "--registry", registry_url, "-y")


@pytest.mark.parametrize("deletion", ["DELETE TOPIC", ""])
def test_a_new_query_that_its_subject_would_refuse_is_refused(operator, sql, registry_url, deletion) -> None:
    sql(f"{ORDERS}; {result('amount')}; INSERT INTO owed VALUES (5)", "-y")
    sql("TERMINATE owed", "-y")
    sql(f"DROP STREAM owed {deletion}", "-y")
    refused = sql(result("customer"), "-y", code=1).err
    assert "incompatible with subject OWED-value" in refused
    follow(operator, refused, registry_url)
    sql(f"{result('customer')}; INSERT INTO owed VALUES ('a')", "-y")


def test_a_query_whose_schema_is_refused_says_why(operator, sql, client, registry_url, tmp_path) -> None:
    sql(f"{ORDERS}; {result('amount')}", "-y")
    client.register_schema("OWED-value", Schema('"string"', "AVRO"))
    operator.produce("orders", order("a", 5))
    with SqlServiceProcess(tmp_path / "service", operator.address, "--registry", registry_url):
        wait_until(lambda: "refused" in json.dumps(operator.listed()), "the refusal")
        described = operator.run("query", "describe", "owed", "-o", "json").out
        assert "incompatible" in described
        assert "check the brokers" not in described
        follow(operator, described, registry_url)
        wait_until(
            lambda: sql("SELECT total FROM owed", "--no-strict", "-o", "csv").out.split()[1:] == ["5"], "the row"
        )


def test_a_declaration_loses_the_fields_that_no_query_reads(operator, sql, client) -> None:
    def register(*removed: str) -> None:
        def record(name: str, **types: object) -> dict[str, object]:
            fields = [{"name": field, "type": type_} for field, type_ in types.items() if field not in removed]
            return {"type": "record", "name": name, "fields": fields}

        home = record("Home", city="string", floor="int")
        schema = record("Order", amount="int", paid="boolean", note="string", home=home)
        client.register_schema("orders-value", Schema(json.dumps(schema), "AVRO"))

    declaration = "CREATE OR REPLACE STREAM orders WITH (KAFKA_TOPIC='orders', VALUE_FORMAT='AVRO')"
    totals = (
        "CREATE OR REPLACE TABLE totals AS SELECT home->city, SUM(amount) FROM orders WHERE paid GROUP BY home->city"
    )
    register()
    sql(f"{declaration}; {totals}; CREATE STREAM star AS SELECT * FROM orders", "-y")
    before = operator.query("TOTALS")
    register("note", "floor")
    refused = sql(declaration, "-y", code=1).err
    assert "stream STAR" in refused
    assert "TOTALS" not in refused
    sql("TERMINATE star", "-y")
    sql(f"{declaration}; {totals}", "-y")
    assert operator.query("TOTALS") == before
    assert len(operator.definitions().relations["ORDERS"].columns) == 3
    operator.run("query", "restart", "totals", "--from", "earliest", "-y")
    register("note", "floor", "paid")
    assert "table TOTALS" in sql(declaration, "-y", code=1).err
