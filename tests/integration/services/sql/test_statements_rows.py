"""INSERT INTO ... VALUES, SHOW and DESCRIBE, against a node. No SQL service runs."""

from __future__ import annotations

import json

from support.clients.sql_statements import ORDERS, TOTALS, order
from support.clusters.registry import running_registry

from logctl.services.sql.model.definitions import DEFINITIONS_TOPIC


def test_inserted_values_are_records_of_the_topic(operator) -> None:
    operator.apply(ORDERS.replace("VARCHAR", "VARCHAR KEY"))
    operator.sql("INSERT INTO orders VALUES ('x', 1)", "--dry-run")
    operator.sql("INSERT INTO orders VALUES ('x', 3000000000)", code=2)
    done = operator.sql("INSERT INTO orders (amount, customer, ROWTIME) VALUES (1 + 2, 'it''s;', 5000), (NULL, 'b', 6)")
    assert "wrote 2 rows to stream ORDERS" in done.err
    consumed = operator.run("record", "consume", "orders", "--from", "beginning", "--to", "end", "-o", "json").out
    records = sorted((r["key"], r["timestamp"], r["value"]) for r in map(json.loads, consumed.splitlines()))
    assert [(key, time, json.loads(value)) for key, time, value in records] == [
        ("b", 6, {"AMOUNT": None}),
        ("it's;", 5000, {"AMOUNT": 3}),
    ]
    insert = "INSERT INTO orders VALUES ('x', 1)"
    assert "sampled key" not in operator.sql(insert).err
    operator.run("topic", "alter", "orders", "--partitions", "11", "-y")
    assert "sampled keys in other partitions" in operator.sql(insert).err


def test_only_a_real_insert_registers_a_schema(operator) -> None:
    with running_registry() as registry:
        operator.environment["LOGCTL_REGISTRY_URL"] = registry.url
        operator.apply(ORDERS.replace("'JSON'", "'AVRO'"))
        operator.sql("INSERT INTO orders VALUES ('a', 1)", "--dry-run")
        assert registry.get("/subjects") == []
        operator.sql("INSERT INTO orders VALUES ('a', 1)")
        operator.apply("CREATE STREAM inferred WITH (KAFKA_TOPIC='orders', VALUE_FORMAT='AVRO')")
        script = "SET 'auto.offset.reset' = 'earliest'; SELECT customer, amount FROM inferred EMIT CHANGES LIMIT 1"
        assert operator.rows(script) == [["a", "1"]]


def test_a_definition_is_compared_with_its_schemas_if_there_is_a_registry(operator) -> None:
    declared = "CREATE STREAM {} (t TIMESTAMP, u STRUCT<`int` INT>) WITH (KAFKA_TOPIC='orders', VALUE_FORMAT='AVRO')"
    assert "microseconds" in operator.apply(declared.format("s"), "CREATE STREAM cut AS SELECT t FROM s").err
    with running_registry() as registry:
        operator.environment["LOGCTL_REGISTRY_URL"] = registry.url
        moment = {"type": "long", "logicalType": "timestamp-micros"}
        fields = [{"name": "t", "type": moment}, {"name": "u", "type": ["int", "string"]}]
        registry.register("orders-value", {"type": "record", "name": "R", "fields": fields}, "AVRO")
        assert "STRUCT U " in operator.sql(declared.format("other"), code=2).err
        assert "microseconds" not in operator.apply("CREATE STREAM kept AS SELECT t FROM s").err
        assert operator.query("KEPT").sink.value_options.keeps_microseconds


def test_a_refused_row_is_an_error(operator) -> None:
    operator.apply(ORDERS)
    operator.run("topic", "alter", "orders", "--config", "max.message.bytes=100", "-y", "--allow=batches-refused")
    said = operator.sql(f"INSERT INTO orders VALUES ('{'x' * 200}', 1)", code=1).err
    assert all(text in said for text in ("row 1: ", "MESSAGE_TOO_LARGE"))


def test_show_and_describe(operator) -> None:
    assert operator.rows("SHOW STREAMS") == []
    operator.produce("orders", order("a", 1))
    assert ["customer", "VARCHAR", ""] in operator.rows("DESCRIBE orders")
    operator.apply(ORDERS, TOTALS)
    query_id = operator.query("TOTALS").id
    assert operator.rows("SHOW STREAMS") == [["ORDERS", "orders", "KAFKA", "JSON", ""]]
    assert [row[0] for row in operator.rows("LIST TABLES")] == ["TOTALS"]
    assert operator.rows("SHOW TOPICS") == [["TOTALS", "2", "1"], ["orders", "2", "1"]]
    assert [DEFINITIONS_TOPIC, "1", "1"] in operator.rows("SHOW ALL TOPICS")
    assert [row[:4] for row in operator.rows("SHOW QUERIES")] == [[query_id, "TOTALS", "unassigned", "1"]]
    assert operator.rows("DESCRIBE totals")[0] == ["CUSTOMER", "VARCHAR", "primary key"]
    assert ["statement", TOTALS] in operator.rows("DESCRIBE totals EXTENDED")
    assert ["read by", query_id] in operator.rows("DESCRIBE EXTENDED orders")
    assert "did you mean the table TOTALS?" in operator.sql("DESCRIBE total", code=1).err
