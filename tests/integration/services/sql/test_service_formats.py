"""Header columns, and schema ids in headers, in pull, push and continuous queries."""

from __future__ import annotations

import json

from confluent_kafka import Producer
from confluent_kafka.schema_registry import SchemaRegistryClient, header_schema_id_serializer
from confluent_kafka.schema_registry.avro import AvroSerializer
from confluent_kafka.serialization import SerializationContext
from support.clusters.registry import running_registry
from support.clusters.sql_service import PATIENCE_S, SqlServiceProcess
from support.waiting import wait_until

SELECT = "SELECT ROWKEY->id AS id, amount, trace IS NOT NULL AS is_traced"


def produce(address: str, registry_url: str) -> None:
    """Write one order whose schema ids are in its headers."""
    headers = [("trace", b"t1")]
    settings = {"schema.id.serializer": header_schema_id_serializer}
    parts = {}
    with SchemaRegistryClient({"url": registry_url}) as client:
        for part, field in (("key", "id"), ("value", "amount")):
            schema = json.dumps({"type": "record", "name": part, "fields": [{"name": field, "type": "int"}]})
            serializer = AvroSerializer(client, schema, conf=settings)
            parts[part] = serializer({field: len(part)}, SerializationContext("orders", part, headers))
    assert parts == {"key": b"\x06", "value": b"\x0a"}
    producer = Producer({"bootstrap.servers": address})
    producer.produce("orders", headers=headers, **parts)
    assert producer.flush(PATIENCE_S) == 0


def test_each_kind_of_query_reads_headers_and_the_schema_ids_in_them(operator, tmp_path) -> None:
    with running_registry() as registry:
        produce(operator.address, registry.url)
        operator.environment["LOGCTL_REGISTRY_URL"] = registry.url
        operator.apply(
            "CREATE SOURCE STREAM orders (trace BYTES HEADER('trace')) WITH (KAFKA_TOPIC='orders', FORMAT='AVRO')",
            f"CREATE STREAM traced WITH (VALUE_FORMAT='PROTOBUF_NOSR') AS {SELECT}, ROWKEY FROM orders",
        )
        wanted = [["3", "5", "true"]]
        with SqlServiceProcess(tmp_path / "service", operator.address, "--registry", registry.url):
            assert operator.rows(f"{SELECT} FROM orders") == wanted
            pushed = f"SET 'auto.offset.reset' = 'earliest'; {SELECT} FROM orders EMIT CHANGES LIMIT 1"
            assert operator.rows(pushed) == wanted
            wait_until(
                lambda: operator.rows("SELECT id, amount, is_traced FROM traced") == wanted, "the row", PATIENCE_S
            )
    operator.sql("DROP STREAM traced", "--yes")
    assert "read-only" in operator.sql("DROP STREAM orders DELETE TOPIC", "--yes", code=1).err


def test_masks_hold_for_header_columns_and_for_protobuf_without_a_registry(operator) -> None:
    producer = Producer({"bootstrap.servers": operator.address})
    producer.produce("orders", b"\n\x044111", b"k", headers={"pin": b"1234"})
    assert producer.flush(PATIENCE_S) == 0
    operator.apply(
        "CREATE TABLE cards (k STRING PRIMARY KEY, card STRING, pin BYTES HEADER('pin')) "
        "WITH (KAFKA_TOPIC='orders', VALUE_FORMAT='PROTOBUF_NOSR', WRAP_SINGLE_VALUE=true)"
    )
    pull = "SELECT card, pin FROM cards WHERE k = 'k'"
    assert operator.rows(pull) == [["4111", "1234"]]
    for text in (pull, f"SET 'auto.offset.reset' = 'earliest'; {pull} EMIT CHANGES LIMIT 1"):
        masked = operator.sql(
            text, "--no-strict", "-o", "csv", "--no-headers", "-X", "logctl.mask=value:$.card header:pin"
        )
        assert masked.out.split() == [",***"]
