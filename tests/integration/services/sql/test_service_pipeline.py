"""A change-data pipeline as a user of ksqlDB writes it, on a node with a registry and the SQL service."""

from __future__ import annotations

import json
from decimal import Decimal

from confluent_kafka import Producer
from confluent_kafka.schema_registry import SchemaRegistryClient
from confluent_kafka.schema_registry.avro import AvroSerializer
from confluent_kafka.serialization import SerializationContext
from support.clients.sql_statements import SqlOperator
from support.clusters.registry import running_registry
from support.clusters.sql_service import PATIENCE_S, SqlServiceProcess
from support.waiting import wait_until

from logctl.embedded import Node

TIME = "timestamp = 'noted', timestamp_format = 'yyyy-MM-dd''T''HH:mm'"
PIPELINE = f"""
SET 'auto.offset.reset' = 'earliest';
CREATE STREAM shipChanges WITH (kafka_topic = 'port-db.fleet.ships', value_format = 'avro');
CREATE STREAM arrivals (voyage VARCHAR KEY, ship VARCHAR, fee DECIMAL(8, 2), noted VARCHAR)
  WITH (kafka_topic = 'arrivals', partitions = 3, value_format = 'avro', {TIME});
CREATE STREAM departures (voyage VARCHAR, bound VARCHAR, noted VARCHAR)
  WITH (kafka_topic = 'departures', partitions = 1, value_format = 'json', {TIME});
INSERT INTO arrivals (ship, voyage, noted, fee) VALUES ('tern', 'v1', '2021-06-01T08:10', 10.25),
  ('tern', 'v2', '2021-06-01T08:40', 4.50), ('auk', 'v3', '2021-06-01T09:05', 7.00);
INSERT INTO departures VALUES ('v3', 'Bergen', '2021-06-03T10:00'), ('v1', 'Kiel', '2021-06-02T07:00');
CREATE TABLE ships AS
  SELECT after->ship AS ship, latest_by_offset(after->lat) AS lat, count_distinct(after->lat) AS places
  FROM shipChanges GROUP BY after->ship EMIT CHANGES;
CREATE TABLE rings AS
  SELECT round(geo_distance(lat, 10, 54, 10), -2) AS km, collect_list(ship) AS names, count(*) AS count
  FROM ships GROUP BY round(geo_distance(lat, 10, 54, 10), -2);
CREATE STREAM berthed AS
  SELECT a.voyage, s.ship AS ship, s.places FROM arrivals AS a LEFT JOIN ships s ON a.ship = s.ship EMIT CHANGES;
CREATE STREAM stays AS
  SELECT b.voyage, b.ship, b.places, d.bound
  FROM berthed b INNER JOIN departures d WITHIN 5 DAYS ON d.voyage = b.voyage;
CREATE TABLE busy WITH (kafka_topic = 'busy', value_avro_schema_full_name = 'org.example.port.Busy') AS
  SELECT ship AS `key`, as_value(ship) AS `ship`, sum(fee) AS `fees`, collect_list(voyage) AS `voyages`,
         WINDOWEND AS `until`
  FROM arrivals WINDOW TUMBLING (SIZE 1 HOUR, RETENTION 90 DAYS) GROUP BY ship HAVING count(*) > 1 EMIT CHANGES;
"""
HOUR_MS, EIGHT_MS = 3_600_000, 1_622_534_400_000
ANSWERS = {
    "SELECT ship, places, places / 2 AS half FROM ships WHERE ship = 'auk'": [["auk", 1, 0]],
    "SELECT * FROM rings WHERE count > 0 ORDER BY km": [[0, ["tern"], 1], [200, ["auk"], 1]],
    # The arrival of v1 is older than both changes of its ship, and so gets the ship's first row.
    "SELECT * FROM stays ORDER BY 1": [["v1", "tern", 1, "Kiel"], ["v3", "auk", 1, "Bergen"]],
    "SELECT ship, fees, ARRAY_SORT(voyages), until FROM busy WHERE WINDOWSTART = '2021-06-01T10:00:00+02:00'": [
        ["tern", Decimal("14.75"), ["v1", "v2"], EIGHT_MS + HOUR_MS]
    ],
}


def write_changes(node: Node, client: SchemaRegistryClient, topic: str) -> None:
    def optional(**types: object) -> list[dict]:
        return [{"name": name, "type": ["null", type_], "default": None} for name, type_ in types.items()]

    row = {"type": "record", "name": "Value", "fields": optional(ship="string", lat="double")}
    envelope = {"type": "record", "name": "Envelope", "fields": optional(before=row, after="Value", op="string")}
    serializer = AvroSerializer(client, json.dumps(envelope))
    node.create_topic(topic, partitions=1)
    producer = Producer({"bootstrap.servers": node.bootstrap_servers})
    for hour, ship, latitude in ((2, "tern", 58.0), (3, "auk", 56.0), (4, "tern", 54.1)):
        change = {"after": {"ship": ship, "lat": latitude}, "op": "u"}
        value = serializer(change, SerializationContext(topic, "value"))
        producer.produce(topic, value, timestamp=EIGHT_MS + hour * HOUR_MS)
    assert producer.flush(60) == 0


def test_an_answer_without_a_notice_has_the_results_of_the_whole_pipeline(tmp_path):
    with (
        Node(settings={"log.retention.ms": "-1"}) as node,
        running_registry() as registry,
        SchemaRegistryClient({"url": registry.url}) as client,
        SqlServiceProcess(tmp_path, node.bootstrap_servers, "--registry", registry.url),
    ):
        operator, flags = SqlOperator(node.bootstrap_servers, tmp_path), ("--registry", registry.url, "-o", "json")
        write_changes(node, client, "port-db.fleet.ships")
        operator.sql(PIPELINE, *flags, "--yes")
        answers = {}

        def is_answered(query: str) -> bool:
            answers[query] = json.loads(operator.sql(query, "--no-strict", *flags).out, parse_float=Decimal)
            return not answers[query]["notices"]

        for query, rows in ANSWERS.items():
            wait_until(lambda query=query: is_answered(query), f"a current answer to {query}", PATIENCE_S)
            assert [list(row.values()) for row in answers[query]["rows"]] == rows
        printed = operator.sql("PRINT 'busy' FROM BEGINNING LIMIT 1", *flags).json
        assert (printed["KEY"], json.loads(printed["VALUE"])["ship"]) == (f"[tern@{EIGHT_MS}/-]", "tern")
        assert "org.example.port" in client.get_latest_version("busy-value").schema.schema_str
