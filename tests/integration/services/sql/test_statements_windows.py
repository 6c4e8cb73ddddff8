"""RETENTION, RETENTION_MS and pull queries over windows, against a node. No SQL service runs."""

from __future__ import annotations

import json
import struct
import time

from confluent_kafka import Producer
from support.clients.sql_statements import ORDERS

from logctl.admin.changes.snapshot import SnapshotRequest, observe

DAY_MS = 86_400_000
COUNTS = "CREATE TABLE {} AS SELECT customer, COUNT(*) AS n FROM orders WINDOW {} GROUP BY customer"


def retention(operator, topic: str) -> tuple[str | None, str | None]:
    with operator.session() as session:
        settings = observe(session, SnapshotRequest((topic,), configs=True)).topics[topic].configs
    return settings.get("cleanup.policy"), settings.get("retention.ms")


def test_retention_reaches_the_new_topic_and_is_checked_on_an_existing_topic(operator) -> None:
    hourly = "TUMBLING (SIZE 1 HOUR, RETENTION 2 DAYS)"
    operator.apply(
        ORDERS,
        COUNTS.format("kept", "SESSION (1 HOUR)"),
        COUNTS.format("clause", hourly),
        COUNTS.format(f"longer WITH (RETENTION_MS={3 * DAY_MS})", hourly),
        "CREATE STREAM short WITH (RETENTION_MS=5000) AS SELECT * FROM orders",
    )
    assert [retention(operator, topic) for topic in ("KEPT", "CLAUSE", "LONGER", "SHORT")] == [
        ("compact", None),
        ("compact,delete", str(2 * DAY_MS)),
        ("compact,delete", str(3 * DAY_MS)),
        ("delete", "5000"),
    ]
    declared = "CREATE STREAM again (n INT) WITH (KAFKA_TOPIC='SHORT', VALUE_FORMAT='JSON', RETENTION_MS={})"
    assert "retention.ms=5000" in operator.sql(declared.format(-1), code=1).err
    operator.sql(declared.format(5000))
    unwindowed = "CREATE TABLE t WITH (RETENTION_MS=1) AS SELECT customer, COUNT(*) FROM orders GROUP BY customer"
    assert "RETENTION_MS" in operator.sql(unwindowed, code=2).err


def test_pull_query_gives_the_current_sessions_within_the_retention(operator, node) -> None:
    window = "SESSION (1 SECOND, RETENTION 10 SECONDS, GRACE PERIOD 1 SECOND)"
    operator.apply(ORDERS, COUNTS.format("visits WITH (PARTITIONS=1)", window))
    producer = Producer({"bootstrap.servers": node.bootstrap_servers})
    sessions = [
        ("a", 0, 1000, 1),
        ("a", 900, 900, 1),
        ("a", 900, 900, None),
        ("a", 900, 1001, 2),
        ("b", 11000, 11000, 1),
    ]
    for customer, start_ms, end_ms, count in sessions:
        value = count and json.dumps({"N": count})
        key = customer.encode() + struct.pack(">qq", end_ms, start_ms)
        producer.produce("VISITS", value, key, timestamp=int(time.time() * 1000))
    assert producer.flush(60) == 0
    current = [["a", "900", "1001", "2"], ["b", "11000", "11000", "1"]]
    assert sorted(operator.rows("SELECT * FROM visits")) == current
    assert operator.rows("SELECT * FROM visits WHERE customer = 'a'") == current[:1]
    described = operator.rows("DESCRIBE visits EXTENDED")
    assert all(row in described for row in (["window_type", "SESSION"], ["window_retention_ms", "10000"]))
