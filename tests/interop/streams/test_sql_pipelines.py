"""Continuous queries write the updates that Kafka Streams writes without its cache, however the records arrive."""

from __future__ import annotations

import json
import random
from pathlib import Path

from support.clients.shop import Jvm
from support.clusters.apache import classpath
from support.clusters.engines import started
from support.clusters.sql_service import PATIENCE_S, SQL_NODE_SETTINGS, SqlServiceProcess, SqlTopics
from support.clusters.stream_libraries import streams_jars
from support.generators.sql_oracle import START_MS, OracleEvent
from support.java import compile_java
from support.waiting import wait_until

from logctl.client.admin.offsets import stable_offsets
from logctl.client.deadline import Deadline
from logctl.client.positions import ranges
from logctl.common.errors import OperationFailed

SOURCE = Path(__file__).parent / "java" / "SqlPipelines.java"
INPUTS = ("prices", "sales", "events", "visits", "readings")
STREAM = "CREATE STREAM {} (id STRING KEY, n BIGINT, shop STRING) WITH (KAFKA_TOPIC='{}', VALUE_FORMAT='JSON');"
QUERIES = f"""
    CREATE TABLE latest_prices AS SELECT id, LATEST_BY_OFFSET(n) AS n FROM prices GROUP BY id;
    CREATE STREAM priced AS SELECT s.id, p.n AS n FROM sales s JOIN latest_prices p ON s.id = p.id;
    CREATE TABLE seen AS SELECT id, COUNT(*) AS n FROM events GROUP BY id;
    {STREAM.format("updates", "SEEN")}
    CREATE STREAM once AS SELECT id, n FROM updates WHERE n = 1;
    CREATE TABLE hourly AS SELECT id, COUNT(*) AS n FROM visits WINDOW TUMBLING (SIZE 1 HOUR) GROUP BY id;
    CREATE TABLE by_value AS SELECT shop, COUNT(*) AS n FROM visits WINDOW TUMBLING (SIZE 1 HOUR) GROUP BY shop;
    CREATE TABLE closed AS SELECT id, COUNT(*) AS n FROM readings WINDOW TUMBLING (SIZE 10 SECONDS)
        GROUP BY id EMIT FINAL;
"""
PEERS = {name.upper(): f"streams_{name}" for name in ("priced", "once", "hourly", "closed")}
PEERS["BY_VALUE"] = "streams_hourly"


def trade(first: int, end: int) -> list[OracleEvent]:
    """Return prices and sales of ten items, and events of which some occur twice."""
    rng, events = random.Random(first), []
    for number in range(first, end):
        item, time_ms = number if number < 10 else rng.randrange(10), START_MS + number * 100
        topic = "prices" if number < 10 or rng.random() < 0.2 else "sales"
        events.append(OracleEvent(topic, item % 3, time_ms, f"item{item}", {"N": number}))
        events += [OracleEvent("events", number % 3, time_ms, f"event{number}", {"N": 0})] * rng.randint(1, 2)
    return events


def export(shop: int) -> list[OracleEvent]:
    """Return the visits and readings of a shop, which has its own partition. All shops cover the same period."""
    key = f"shop{shop}"
    return [
        OracleEvent(topic, shop, START_MS + number * interval_ms, key, {"shop": key})
        for topic, interval_ms in (("visits", 1_800_000), ("readings", 500))
        for number in range(240)
    ]


def wait_for_group(topics: SqlTopics, group: str, inputs: tuple[str, ...]) -> None:
    """Wait until the group has committed all records. A transaction's marker follows the last record."""
    with topics.cluster() as cluster:
        cluster.refresh(deadline := Deadline(PATIENCE_S), inputs)
        held = ranges(cluster, cluster.leaders, False, deadline)

        def has_caught_up() -> bool:
            try:
                offsets = stable_offsets(cluster, group, list(held), deadline)
            except OperationFailed as error:
                if error.kafka_name != "UNSTABLE_OFFSET_COMMIT":
                    raise
                return False
            return all(key in offsets and offsets[key].offset >= span.end - 1 for key, span in held.items() if span.end)

        wait_until(has_caught_up, f"the offsets of {group}", PATIENCE_S)


def wait_for_queries(topics: SqlTopics) -> None:
    for query in map(topics.query, PEERS):
        wait_for_group(topics, query.group_id, query.input_topics)


def updates(topics: SqlTopics, topic: str) -> dict[bytes, list[int]]:
    """Return the values of each key in their order."""
    values: dict[bytes, list[int]] = {}
    for key, value in topics.records(topic):
        is_windowed = topic in ("HOURLY", "BY_VALUE", "CLOSED")
        name = b"%b@%d" % (key[:-8], int.from_bytes(key[-8:], "big")) if is_windowed else key
        values.setdefault(name, []).append(json.loads(value)["N"])
    return values


def check_updates(topics: SqlTopics, sink: str) -> None:
    expected = updates(topics, PEERS[sink])
    assert len(expected) >= 10
    topics.wait_for(topics.query(sink), written=(count := sum(map(len, expected.values()))), late=0)
    wait_until(lambda: len(topics.records(sink)) >= count, f"the markers of {sink}", PATIENCE_S)
    assert updates(topics, sink) == expected, sink


def test_a_backlog_live_records_and_a_stop_give_the_updates_of_kafka_streams(tmp_path: Path) -> None:
    jars = [classpath(), *streams_jars(), compile_java([SOURCE], streams_jars())]
    with started("logctl", tmp_path / "node", SQL_NODE_SETTINGS) as node:
        topics = SqlTopics(node.address)
        for topic in {*INPUTS, *PEERS.values()}:
            topics.admin.create(topic, 3, {})
        topics.produce(trade(0, 200) + export(0))
        topics.sql(" ".join([*(STREAM.format(topic, topic) for topic in INPUTS), QUERIES]))
        with SqlServiceProcess(tmp_path / "service", node.address) as service:
            for sink, topic in (("HOURLY", "visits"), ("CLOSED", "readings")):  # until the other shops are idle
                last_ms = max(event.time_ms for event in export(0) if event.topic == topic)
                topics.wait_for(topics.query(sink), watermark_ms=last_ms)
            wait_for_queries(topics)
            for event in trade(200, 260):
                topics.produce([event])
            topics.produce(export(1))
            wait_for_queries(topics)
            service.stop()
            topics.produce(trade(260, 460) + export(2))
            service.launch()
            with Jvm(tmp_path / "jvm", "SqlPipelines", jars, node.address, str(tmp_path / "streams")):
                wait_for_group(topics, "pipelines", INPUTS)
            wait_for_queries(topics)
            for sink in PEERS:
                check_updates(topics, sink)
